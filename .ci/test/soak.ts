/**
 * Runs all that `.ci/run` shortens or leaves out, for some files and folders or for the whole project:
 * every test at its full size on Deno, the unit tests on each version of Node.js, the previous release's
 * tests and examples, and plain `deno test` in each module, which also checks the types of its tests.
 *
 * `--only=full,node,release,plain` runs some of these four parts. Other flags go to the first, and
 * `--shard=2/3` runs nothing else, or each shard would repeat the other parts.
 */
import { deno, EXPORTED } from "../_project.ts";
import { LOWEST_VERSIONS, MAJOR_VERSIONS } from "./_node_versions.ts";

const std = Deno.args.filter((argument) => argument.startsWith("--import-map="));
const targets = Deno.args.filter((argument) => !argument.startsWith("--"))
  .map((target) => target.replace(/\/$/, ""));
const folders = [...EXPORTED].filter((path) => path.includes("/")).map((path) =>
  path.split("/")[0]!
);
const modules = [...new Set(["_internal", ...folders])]
  .filter((module) => targets.length === 0 || targets.includes(module));

const PARTS = ["full", "node", "release", "plain"];
const only = Deno.args.find((argument) => argument.startsWith("--only"));
const forRunner = Deno.args.filter((argument) => argument !== only);
const isShard = Deno.args.some((argument) => argument.startsWith("--shard="));
const wanted = only?.replace("--only=", "").split(",") ?? (isShard ? ["full"] : PARTS);
if (!wanted.every((part) => PARTS.includes(part))) {
  console.error(`Name some of the parts ${PARTS.join(", ")}, as in --only=node,plain.`);
  Deno.exit(2);
}

const runs = new Map<string, string[]>();
if (wanted.includes("full")) {
  runs.set("full size", ["run", "-A", ...std, ".ci/test/run_tests.ts", "soak", ...forRunner]);
}
if (wanted.includes("node") && modules.length > 0) {
  const onNode = ["run", "-A", ...std, ".ci/test/test_node.ts", ...std];
  runs.set("Node.js", [...onNode, `--node=${MAJOR_VERSIONS.join()}`, ...targets]);

  for (const { version, feature, paths } of LOWEST_VERSIONS) {
    const chosen = paths.filter((path) => modules.includes(path.split("/")[0]!));
    if (chosen.length === 0) continue;
    runs.set(`${feature} on Node.js ${version}`, [...onNode, `--node=${version}`, ...chosen]);
  }
}
if (wanted.includes("release")) {
  runs.set("the previous release", ["run", "-A", ...std, ".ci/compatibility/run.ts", ...targets]);
}
for (const module of wanted.includes("plain") ? modules : []) {
  runs.set(`deno test ${module}/`, ["test", "--no-prompt", "--reporter=dot", ...std, `${module}/`]);
}
if (runs.size === 0) {
  console.error("The parts node and plain run only for whole modules, such as cache.");
  Deno.exit(2);
}

const lines: string[] = [];
for (const [name, args] of runs) {
  const startMs = performance.now();
  const success = await deno(args);
  if (!success) Deno.exitCode = 1;
  const seconds = Math.round((performance.now() - startMs) / 1_000);
  lines.push(`${success ? "ok    " : "FAILED"} ${name} (${seconds} s)`);
}
console.log(lines.join("\n"));
