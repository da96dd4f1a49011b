import { assertEquals } from "@std/assert";
import { Choice } from "./_choice.ts";
import { Names } from "./_names.ts";
import { judge } from "./_verdict.ts";

const RELEASED: Record<string, string> = {
  "kv/mod.ts": 'export { Store as Database } from "./store.ts";\nexport * from "./keys.ts";',
  "kv/store.ts": "export class Store {}\nexport function secret() {}",
  "kv/keys.ts": "export const key = 1;",
  "kv/_test_open.ts": 'import { secret } from "./store.ts";',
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

Deno.test("`judge()` requires exactly the listed tests to fail", () => {
  const corrections = [
    { file: TEST, tests: ["listed", "of another part (e2e)"], reason: "" },
    { file: "kv/not_run_test.ts", tests: ["listed"], reason: "" },
  ];
  const problemsOf = (...lines: string[]) =>
    judge({ part: "unit", files: [TEST], output: lines.join("\n") }, corrections).problems;

  assertEquals(problemsOf(`failed: ${TEST}: listed`, "3 passed, 1 failed, 0 skipped"), []);
  assertEquals(problemsOf(`skipped: ${TEST}: listed`, "3 passed, 0 failed, 1 skipped"), []);
  assertEquals(problemsOf(`failed: ${TEST}: other`, "3 passed, 1 failed, 0 skipped"), [
    `No longer works: ${TEST}: other`,
    `Is in corrections.ts, but did not fail: ${TEST}: listed`,
  ]);
  for (const last of ["error: Uncaught", "3 passed, 2 failed, 0 skipped"]) {
    assertEquals(problemsOf(`failed: ${TEST}: listed`, last), [
      'The run of "unit" did not complete.',
    ]);
  }
});
