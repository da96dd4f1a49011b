/**
 * Runs all that `.ci/run` shortens or leaves out, for some files and folders or for the whole project:
 * every test at its full size on Deno, the unit tests on each version of Node.js, the previous release's
 * tests and examples, and plain `deno test` in each module, which also checks the types of its tests.
 */
import { deno, EXPORTED } from "../_project.ts";

const std = Deno.args.filter((argument) => argument.startsWith("--import-map="));
const targets = Deno.args.filter((argument) => !argument.startsWith("--"))
  .map((target) => target.replace(/\/$/, ""));
const folders = [...EXPORTED].filter((path) => path.includes("/")).map((path) =>
  path.split("/")[0]!
);
const modules = [...new Set(["_internal", ...folders])]
  .filter((module) => targets.length === 0 || targets.includes(module));

const parts = new Map<string, string[]>();
parts.set("full size", ["run", "-A", ...std, ".ci/test/run_tests.ts", "soak", ...Deno.args]);
if (modules.length > 0) {
  parts.set("Node.js", ["run", "-A", ...std, ".ci/test/test_node.ts", ...std, ...targets]);
}
parts.set("the previous release", ["run", "-A", ...std, ".ci/compatibility/run.ts", ...targets]);
for (const module of modules) {
  parts.set(`deno test ${module}/`, [
    "test",
    "--no-prompt",
    "--reporter=dot",
    ...std,
    `${module}/`,
  ]);
}

const lines: string[] = [];
for (const [name, args] of parts) {
  const success = await deno(args);
  if (!success) Deno.exitCode = 1;
  lines.push(`${success ? "ok    " : "FAILED"} ${name}`);
}
console.log(lines.join("\n"));
