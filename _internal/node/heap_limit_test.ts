// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { execFileSync } from "node:child_process";
import process from "node:process";
import { isDeno } from "../runtime.ts";

const PROGRAM = `import(${JSON.stringify(import.meta.resolve("../memory.ts"))})
  .then(({ heapLimitBytes }) => console.log(heapLimitBytes() / 2 ** 20))`;

function limitMib(flags, options = "") {
  const args = ["--max-old-space-size=256", ...flags, "-e", PROGRAM];
  return Number(execFileSync(process.execPath, args, { env: { NODE_OPTIONS: options } }));
}

Deno.test({
  name: "`heapLimitBytes()` is the old generation's size, whatever the young one's" +
    (isDeno() ? " (left out: Deno hides V8's flags)" : ""),
  ignore: isDeno(),
  fn() {
    const limits = [
      limitMib([]),
      limitMib(["--max-semi-space-size=0"]),
      limitMib(["--max-semi-space-size=1"]),
      limitMib([], "--max_semi_space_size=100"),
      limitMib(["--max-semi-space-size=8"], "--max-semi-space-size=128"),
      limitMib([], "--max-semi-space-size=512"),
    ];
    assertEquals(limits, Array(limits.length).fill(256));
  },
});
