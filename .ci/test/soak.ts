/**
 * Runs all that `.ci/run` shortens or leaves out, for some files and folders or for the whole project:
 * every test at its full size on Deno, the unit tests on each version of Node.js, and plain
 * `deno test` in each module, which also checks the types of its tests.
 *
 * `docs/contributing/soak.md` describes the parts and the flags.
 */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { deno, EXPORTED, ROOT } from "../_project.ts";
import { LOWEST_VERSIONS, MAJOR_VERSIONS } from "./_node_versions.ts";
import { supervise } from "./_supervise.ts";
import { FULL_PARTS, joinValues, PARTS, readSoakOptions } from "./soak/options.ts";
import { currentCommit, type Result, SoakRecord } from "./soak/record.ts";

const args = joinValues(Deno.args);
const { parts: wanted, resumes, recordFolder } = readSoakOptions(args);
const std = args.filter((argument) => argument.startsWith("--import-map="));
const targets = args.filter((argument) => !argument.startsWith("--"))
  .map((target) => target.replace(/\/$/, ""));
const folders = [...EXPORTED].filter((path) => path.includes("/")).map((path) =>
  path.split("/")[0]!
);
const modules = [...new Set(["_internal", ...folders])]
  .filter((module) => targets.length === 0 || targets.includes(module));

const fullSize = ["run", "-A", ...std, ".ci/test/run_tests.ts", "soak", ...args];
if (args.includes("--help")) Deno.exit(await deno(fullSize) ? 0 : 1);
if (!await deno([...fullSize, "--check-arguments"])) Deno.exit(2);
if (args.includes("--check-arguments")) Deno.exit(0);

const fullParts = FULL_PARTS.filter((part) => wanted.includes(part));
const runs = new Map<string, string[]>();
if (wanted.includes("node") && modules.length > 0) {
  const onNode = ["run", "-A", ...std, ".ci/test/test_node.ts", ...std];
  runs.set("Node.js", [...onNode, `--node=${MAJOR_VERSIONS.join()}`, ...targets]);

  for (const { version, feature, paths } of LOWEST_VERSIONS) {
    const chosen = paths.filter((path) => modules.includes(path.split("/")[0]!));
    if (chosen.length === 0) continue;
    runs.set(`${feature} on Node.js ${version}`, [...onNode, `--node=${version}`, ...chosen]);
  }
}
for (const module of wanted.includes("plain") ? modules : []) {
  runs.set(`deno test ${module}/`, ["test", "--no-prompt", "--reporter=dot", ...std, `${module}/`]);
}
if (runs.size === 0 && fullParts.length === 0) {
  console.error("The parts node and plain run only for whole modules, such as cache.");
  Deno.exit(2);
}

if (resumes && !existsSync(recordFolder)) {
  console.log(`There is no record in ${recordFolder}, so the run starts from the beginning.`);
}
const record = new SoakRecord(recordFolder);
const commit = currentCommit();

async function run(name: string, command: string[]): Promise<Result> {
  const startMs = performance.now();
  const options = { args: command, cwd: ROOT, stdin: "null" } as const;
  const { success } = await supervise(new Deno.Command(Deno.execPath(), options)).status;
  const outcome = success ? "passed" : "failed";
  return { file: "", name, outcome, commit, seconds: (performance.now() - startMs) / 1_000 };
}

/** The command has the run's files and folders, which its name lacks. */
function keyOf(command: readonly string[]): [string, string] {
  return ["other", createHash("sha256").update(command.join(" ")).digest("hex")];
}

for (const command of resumes ? [] : runs.values()) record.forget(...keyOf(command));

const results = fullParts.length > 0 ? [await run(fullParts.join(", "), fullSize)] : [];
for (const [name, command] of runs) {
  const [earlier] = record.read(...keyOf(command)) ?? [];
  const result = earlier?.outcome === "passed" ? earlier : await run(name, command);
  record.write(...keyOf(command), [result]);
  results.push(result);
}

for (const { name, outcome, seconds, commit } of results) {
  const verdict = outcome === "passed" ? "ok    " : "FAILED";
  console.log(`${verdict} ${name} (${Math.round(seconds)} s, at ${commit})`);
  if (outcome === "passed") continue;

  Deno.exitCode = 1;
  if (runs.has(name)) console.log(`  deno ${runs.get(name)!.join(" ")}`);
}

const needsModule = modules.length === 0 ? ["node", "plain"] : [];
const leftOut = PARTS.filter((part) => !wanted.includes(part) || needsModule.includes(part));
if (leftOut.length > 0) console.log(`Parts that did not run: ${leftOut.join(", ")}.`);
