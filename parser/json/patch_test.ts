import { assert, assertEquals, assertThrows } from "@std/assert";
import {
  applyPatch,
  diff,
  equal,
  JsonPatchError,
  mergePatch,
  parse,
  type PatchOperation,
  stringify,
} from "./mod.ts";

Deno.test("`applyPatch()` does every operation, on a copy", () => {
  const before = { list: [1, 3], old: { n: 1 }, gone: null };
  const after = applyPatch(before, [
    { op: "test", path: "/gone", value: null },
    { op: "remove", path: "/gone" },
    { op: "add", path: "/list/1", value: 2 },
    { op: "copy", from: "/old", path: "/list/-" },
    { op: "move", from: "/old", path: "/new" },
    { op: "replace", path: "/new/n", value: 5 },
  ]);
  assertEquals(after, { list: [1, 2, 3, { n: 1 }], new: { n: 5 } });
  assertEquals(before, { list: [1, 3], old: { n: 1 }, gone: null });
});

Deno.test("`applyPatch()` names the operation that fails, and why", () => {
  const value = parse('{"a": [1.0]}', { numbers: "source" });
  const cases: [unknown, JsonPatchError["code"]][] = [
    [null, "invalid"],
    [{ op: "set", path: "/a" }, "invalid"],
    [{ op: "add", path: "/b" }, "invalid"],
    [{ op: "move", from: "/a", path: "/a/0" }, "invalid"],
    [{ op: "add", path: "/a/2", value: 1 }, "not_found"],
    [{ op: "replace", path: "/a/0/source", value: "x" }, "not_found"],
    [{ op: "add", path: "/__proto__/x", value: 1 }, "not_found"],
    [{ op: "test", path: "/a", value: [2] }, "test_failed"],
    [{ op: "copy", from: "", path: "/b" }, "too_large"],
  ];
  for (const [operation, code] of cases) {
    const patch = [{ op: "test", path: "/a/0", value: 1 }, operation] as PatchOperation[];
    const error = assertThrows(
      () => applyPatch(value, patch, { maxCopiedNodes: 2 }),
      JsonPatchError,
    );
    assertEquals([error.code, error.index], [code, 1]);
  }
});

Deno.test("`diff()` gives a patch from any value to any other", () => {
  const values = parse(
    `[null, 1, "1", [], {}, [1], [1, 2, 3], [3], [0, 1, [2], 3], [[1], [2, 2], 4, 4, 3],
    {"a/b": 1, "~": null}, {"a/b": [1], "": {}}, {"__proto__": {"x": 1}}, {"constructor": 1}]`,
  ) as unknown[];
  for (const a of values) {
    assertEquals(diff(a, a), []);
    for (const b of values) assert(equal(applyPatch(a, diff(a, b)), b), stringify([a, b]));
  }
});

Deno.test("`mergePatch()` merges objects, removes with null and replaces the rest", () => {
  const before = { a: { b: 1, c: 2 }, d: [1], e: 1 };
  const after = mergePatch(before, { a: { b: null }, d: [null], e: { f: null } });
  assertEquals([after, before.a], [{ a: { c: 2 }, d: [null], e: {} }, { b: 1, c: 2 }]);
  assertEquals(mergePatch(before, null), null);
  assertEquals(stringify(mergePatch([], parse('{"__proto__":{"x":1}}'))), '{"__proto__":{"x":1}}');
});

Deno.test("Patches work on 30,000 levels", () => {
  const [a, b] = [1, 2].map((n) => parse('{"a":'.repeat(30_000) + n + "}".repeat(30_000)));
  assert(equal(applyPatch(a, diff(a, b)), b));
  assert(equal(mergePatch(a, b), b));
});
