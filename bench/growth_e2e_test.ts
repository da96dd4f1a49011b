import { assert, assertEquals } from "@std/assert";
import { STD_FLAGS } from "../_internal/testing/deno.ts";
import { IS_SOAK } from "../_internal/testing/settings.ts";
import { fastGrowing, haveGrownBy } from "./growth/_work.ts";

Deno.test("`fastGrowing()` names a loop over all items, and allows for a search", () => {
  const small = new Map([["loop", 10], ["search", 400], ["pairs", 100]]);
  const large = new Map([["loop", 100], ["search", 800], ["pairs", 10_000], ["rare", 20]]);
  const loop = { key: "loop", before: 10, after: 100 };
  const pairs = { key: "pairs", before: 100, after: 10_000 };
  assertEquals(fastGrowing(small, large, [10, 100], false), [loop, pairs]);
  assertEquals(fastGrowing(small, large, [10, 100], true), [pairs]);
});

Deno.test("`haveGrownBy()` accepts only the stated functions and factors", () => {
  const read = { key: "page.ts read (120)", before: 10, after: 308 };
  const loop = { key: "page.ts loop (400)", before: 10, after: 640 };
  assert(haveGrownBy([], {}));
  assert(haveGrownBy([read], { "page.ts read": 31 }));

  assert(!haveGrownBy([read], {}));
  assert(!haveGrownBy([read], { "page.ts read": 32 }));
  assert(!haveGrownBy([read, loop], { "page.ts read": 31 }));
  assert(!haveGrownBy([], { "page.ts read": 31 }));
});

async function checkGrowth(choice: string): Promise<void> {
  const flags = ["-A", "--v8-flags=--no-turbofan,--no-maglev", ...STD_FLAGS];
  const args = ["run", ...flags, import.meta.resolve("./growth.ts"), choice];
  const { success, stdout, stderr } = await new Deno.Command(Deno.execPath(), { args }).output();

  const output = new TextDecoder().decode(stdout) + new TextDecoder().decode(stderr);
  assert(success, output.replaceAll(/^ {2}ok .*\n/gm, ""));
}

if (IS_SOAK) {
  const { SUITES } = await import("./growth/_suites.ts");
  for (const { name } of SUITES) {
    Deno.test(`No operation grows faster than its job: ${name}`, () =>
      checkGrowth(`--suite=${name}`));
  }
} else {
  Deno.test("No operation grows faster than its job", () => checkGrowth("--quick"));
}
