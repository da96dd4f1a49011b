import { assertLess, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "./testing/permissions.ts";

async function run(flag: string, code: string) {
  const head = `import { compileFunction } from "${import.meta.resolve("./generated_code.ts")}";`;
  const args = ["eval", "--no-config", `--v8-flags=${flag}`, head + code];
  const { stdout } = await new Deno.Command(Deno.execPath(), { args }).output();
  return new TextDecoder().decode(stdout);
}

ifAllowed.test("`compileFunction()` keeps nothing of 50 MB of sources", async () => {
  const output = await run(
    "--expose-gc",
    `for (let i = 0; i < 500; i++) compileFunction([], " ".repeat(1e5) + "return " + i)();
    gc();
    console.log(String(Deno.memoryUsage().heapUsed));`,
  );
  assertLess(parseInt(output), 25e6);
});

ifAllowed.test("`compileFunction()` fails where code generation is forbidden", async () => {
  const code = `try { compileFunction([], "") } catch ({ name }) { console.log(name) }`;
  assertStringIncludes(await run("--disallow-code-generation-from-strings", code), "EvalError");
});
