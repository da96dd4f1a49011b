import { assertEquals } from "@std/assert";
import { findCopies } from "./_floor.ts";

Deno.test("`findCopies()` names the replacement of each private copy", () => {
  assertEquals(findCopies("kv/a.ts", "const a = 1;\nconst now = Date.now();"), [
    { range: [25, 33], message: "instead of `Date.now` use a clock of _internal/time.ts" },
  ]);
  for (
    const line of [
      "await new Promise((resolve) => setTimeout(resolve, 5));",
      "const listener = Deno.listen({ port });",
      "const waitMs = baseMs * 2 ** this.#failures;",
      "function checkOptions(options) {",
      "file.tryLockSync(true);",
      'const text = raw.replace(/^\\ufeff/, "");',
      'new TextDecoder("utf-16le");',
      String.raw`text.replace(/[.*+?]/g, "\\$&");`,
      "const smallest = fraction * 2 ** -24;",
      "function concatBytes(parts: Uint8Array[]) {",
      "function formatSize(bytes) {",
      'const DIGITS = "0123456789ABCDEFGHJKMNPQRSTVWXYZ";',
      "function readCsv(text) {",
      "const isWide = code <= 0x115f;",
      "this.#siftDown(0);",
      "const POLYNOMIAL = 0xedb88320;",
    ]
  ) assertEquals(findCopies("kv/a.ts", line).length, 1, line);
});

Deno.test("`findCopies()` passes over the floor, comments and lines with a reason", () => {
  assertEquals(findCopies("_internal/a.ts", "Date.now()"), []);
  assertEquals(
    findCopies("kv/a.ts", " * Date.now()\n// floor-ignore: runs in a page\nDate.now()"),
    [],
  );
  assertEquals(findCopies("kv/a.ts", "// floor-ignore:\nDate.now()").length, 1);
});

Deno.test("`findCopies()` finds a test's own helpers, and lets it use real timers", () => {
  for (
    const line of [
      "seed = seed * 48_271 % 0x7fffffff;",
      "async function until(holds) {",
      'const folder = Deno.env.get("GROUNDWORK_SUITES");',
      'const folders = (Deno.env.get("PATH") ?? "").split(":");',
    ]
  ) {
    assertEquals(findCopies("kv/a_test.ts", line).length, 1, line);
    assertEquals(findCopies("kv/_test_rig.ts", line).length, 1, line);
  }
  assertEquals(findCopies("kv/a_test.ts", "setTimeout(done, 5);"), []);
});
