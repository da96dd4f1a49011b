import { assertEquals, assertThrows } from "@std/assert";
import { Choice } from "./_choice.ts";
import { correct } from "./_correct.ts";
import { Names } from "./_names.ts";
import { judge } from "./_verdict.ts";

const RELEASED: Record<string, string> = {
  "kv/mod.ts": 'export { Store as Database } from "./store.ts";\nexport * from "./keys.ts";',
  "kv/store.ts": "export class Store {}\nexport function secret() {}",
  "kv/keys.ts": "export const key = 1;",
  "kv/_test_open.ts": 'import { secret } from "./store.ts";',
  "rpc/broker/amqp/client.ts": "export class AmqpClient {}",
  "_internal/time.ts": "export function delay() {}",
};
const TEST = "kv/a_test.ts";

function choiceOf(test: string, changes: Record<string, string> = {}): Choice {
  const released = new Names((path) => path === TEST ? test : RELEASED[path]);
  return new Choice(released, new Names((path) => changes[path] ?? RELEASED[path]), ["kv/mod.ts"]);
}

Deno.test("a released test runs if it and its helpers import only exported names", () => {
  const causes = [
    ['import { Database, key } from "./mod.ts";', undefined],
    ['import * as kv from "./mod.ts";', undefined],
    ['import {\n  Store as S,\n  type Inner,\n} from "./store.ts";', undefined],
    ['import { key } from "./keys.ts";', undefined],
    ['import { delay } from "../_internal/time.ts";', undefined],
    ['import { secret, Store } from "./store.ts";', "secret"],
    ['import { open } from "./_test_open.ts";', "secret"],
    ['await import("./store.ts");', "*"],
  ] as const;
  for (const [test, name] of causes) {
    assertEquals(choiceOf(test).exclusionOf(TEST)?.cause?.name, name, test);
  }
});

Deno.test("a public name may move, but its loss does not excuse a test", () => {
  const moved = choiceOf('import { Store } from "./store.ts";', { "kv/store.ts": "" });
  assertEquals(moved.movedNames([TEST]), [
    {
      used: { path: "kv/store.ts", name: "Store" },
      entry: { path: "kv/mod.ts", name: "Database" },
    },
  ]);

  const lost = choiceOf('import { Database } from "./mod.ts";', { "kv/mod.ts": "" });
  assertEquals([lost.exclusionOf(TEST), lost.movedNames([TEST])], [undefined, []]);
});

Deno.test("a tool is found in the folder that it has moved to", () => {
  const test = 'import { AmqpClient } from "../rpc/broker/amqp/client.ts";';
  const [released, current] = ["rpc/broker/amqp/client.ts", "servers/broker/amqp/client.ts"];
  const moved = choiceOf(test, { [released]: "", [current]: RELEASED[released]! });
  assertEquals(moved.exclusionOf(TEST), undefined);
  assertEquals(moved.movedNames([TEST]), [
    { used: { path: released, name: "AmqpClient" }, entry: { path: current, name: "AmqpClient" } },
  ]);
});

Deno.test("`judge()` excuses no failure, and no run that has ended early", () => {
  const problemsOf = (...lines: string[]) => judge("unit", lines.join("\n")).problems;

  assertEquals(problemsOf(`skipped: ${TEST}: one`, "3 passed, 0 failed, 1 skipped"), []);
  assertEquals(problemsOf(`failed: ${TEST}: one`, "3 passed, 1 failed, 0 skipped"), [
    `No longer works: ${TEST}: one`,
  ]);
  for (const last of ["error: Uncaught", "3 passed, 2 failed, 0 skipped"]) {
    assertEquals(problemsOf(`failed: ${TEST}: one`, last), ['The run of "unit" did not complete.']);
  }
});

const PLACE = { file: TEST, reason: "It was wrong." };
const ASSERTIONS = "assertEquals(a, 1);\nassertEquals(a, 1);\nassertEquals(b, 2);\n";
const CASES = `# Recorded from a server.
== keys
get a => 1
  differs: Old. => 2
get b => 3
  differs: Old. => 4
get c => 5
  differs: Old. => 6
get d => 7
`;

Deno.test("`correct()` changes the listed assertions, and leaves the others", () => {
  assertEquals(
    correct(ASSERTIONS, [
      { ...PLACE, line: 2, was: "a, 1", now: 'a,\n"$&"' },
      { ...PLACE, line: 3, was: "assertEquals(b, 2)", now: "assertEquals(b, 3)" },
    ]),
    'assertEquals(a, 1);\nassertEquals(a,\n"$&");\nassertEquals(b, 3);\n',
  );
});

Deno.test("`correct()` changes the listed steps of a case, and leaves the others", () => {
  assertEquals(
    correct(CASES, [
      { ...PLACE, line: 3, step: "get a" },
      { ...PLACE, line: 5, step: "get b", ours: "8" },
    ]),
    CASES.replace("  differs: Old. => 2\n", "").replace("Old. => 4", "It was wrong. => 8"),
  );
});

Deno.test("`correct()` moves a row of a table into a test of its new result", () => {
  const table = "const cases = [\n  [1, 2],\n  [3, 4],\n];\n";
  const entry = { ...PLACE, line: 2, row: "[1, 2],", now: "assertThrows(() => f(1))" };
  assertEquals(
    correct(table, [entry]),
    "const cases = [\n  [3, 4],\n];\n" +
      'Deno.test("the corrected row at line 2", async () => { assertThrows(() => f(1)); });\n',
  );

  assertThrows(() => correct(table, [{ ...entry, line: 3 }]), Error, "not there");
  assertThrows(() => correct(table, [{ ...entry, line: 4, row: "];" }]), Error, "not a row");
  assertThrows(() => correct(table, [{ ...entry, now: "f(1)" }]), Error, "the new result");
});

Deno.test("`correct()` refuses an entry that is misplaced, or excuses more than one result", () => {
  const assertions = [
    ["b, 2", "b, 3", "not there"],
    [ASSERTIONS, "assertEquals(a, 2);", "a single assertion"],
    ["assertEquals(a, 1)", "a", "the new result"],
    ["a, 1", "", "the new result"],
    ["a, 1", "a, 1", "the new result"],
    ["assertEquals(a, 1)", "return assertEquals(a, 2)", "the whole test"],
    ["assertEquals(a, 1)", "// assertEquals(a, 2)", "the whole test"],
  ] as const;
  for (const [was, now, problem] of assertions) {
    assertThrows(() => correct(ASSERTIONS, [{ ...PLACE, line: 1, was, now }]), Error, problem);
  }

  const steps = [
    [3, "get b", "8", "not there"],
    [3, "get a", "2", "the same"],
    [9, "get d", "7", "the same"],
  ] as const;
  for (const [line, step, ours, problem] of steps) {
    assertThrows(() => correct(CASES, [{ ...PLACE, line, step, ours }]), Error, problem);
  }
});
