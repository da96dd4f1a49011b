/**
 * Runs the previous release's tests of the public API, and its manual's examples, on the current
 * source. The arguments are files and folders of either version, and:
 *
 * - `--unit`, `--examples`, `--e2e`: only these parts.
 * - `--list`: runs nothing, and names each file with the reason, if any, to leave it out.
 */
import { normalize } from "@std/path/posix";
import process from "node:process";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { currentPathOf } from "../../_internal/testing/moved_paths.ts";
import { type Config, listFiles, ROOT } from "../_project.ts";
import { Choice } from "./_choice.ts";
import { Names } from "./_names.ts";
import { applyCorrections, readerOf, RELEASE, replaceSource, unpackRelease } from "./_tree.ts";
import { judge, type Part, PARTS, type Verdict } from "./_verdict.ts";
import { CORRECTIONS } from "./corrections.ts";

const FLAGS = [...PARTS, "list"].map((name) => `--${name}`);
/** The tree has its own copy of the import map, which leads to its own modules. */
const STD = STD_FLAGS[0]!.startsWith("--import-map=") ? ["--import-map=.ci/std_npm.json"] : [];
const EXAMPLE = /^ *```(?:[jt]s|typescript|javascript)$/m;
/** The runner counts a run without tests as one failure, but a file need not have tests of each part. */
const NO_TESTS = "No matching tests were found";

/**
 * The variables that the previous release's tests read, each with the variable of `.ci/releases`
 * that supplies its value. The keys are fixed by those tests.
 */
const RENAMED_VARIABLES = {
  GROUNDWORK_PREVIOUS: "GROUNDWORK_V0_1_0_BUILD_1",
  GROUNDWORK_RELEASED: "GROUNDWORK_V0_1_0_BUILD_2",
  GROUNDWORK_LATEST: "GROUNDWORK_V0_1_0",
  GROUNDWORK_WITHOUT_BIN: "GROUNDWORK_V0_2_0",
  GROUNDWORK_FIRST_BIN: "GROUNDWORK_V0_3_0",
  GROUNDWORK_LAST_RELEASE: "GROUNDWORK_V0_3_0",
};

function releasedVariables(): Record<string, string> {
  const variables: Record<string, string> = {};
  for (const [released, current] of Object.entries(RENAMED_VARIABLES)) {
    const folder = Deno.env.get(current);
    if (folder !== undefined) variables[released] = folder;
  }
  return variables;
}

/** Either path may be of either layout, so `servers` selects the released tests of the servers. */
function isWithin(path: string, target: string): boolean {
  const folder = currentPathOf(normalize(`${target}/`));
  return folder === "./" || `${currentPathOf(path)}/`.startsWith(folder);
}

/** Returns the test files that run, and prints how many are left out for each reason. */
function chooseTests(files: readonly string[], choice: Choice, namesEach: boolean): string[] {
  const tests = files.filter((path) => path.endsWith("_test.ts"))
    .map((path) => ({ path, ...choice.exclusionOf(path) }));
  const chosen = tests.filter(({ reason }) => reason === undefined);

  console.log(`Of ${tests.length} test files of ${RELEASE}:`);
  for (const [reason, group] of Map.groupBy(tests, (test) => test.reason)) {
    console.log(`  ${group.length} ${reason ? `are left out, since they ${reason}` : "run"}`);
    for (const { path, cause } of namesEach ? group : []) {
      console.log(`    ${path}${cause ? ` (${cause.name} of ${cause.path})` : ""}`);
    }
  }
  return chosen.map(({ path }) => path);
}

async function echo(stream: ReadableStream<BufferSource>): Promise<string> {
  let output = "";
  for await (const text of stream.pipeThrough(new TextDecoderStream())) {
    process.stdout.write(text);
    output += text;
  }
  return output;
}

async function runPart(folder: string, part: Part, files: readonly string[]): Promise<Verdict> {
  const none = { summary: `${part}: none`, problems: [] };
  if (files.length === 0) return none;

  // `unit` would run all kinds of tests of a named file, and `e2e` the current examples of a folder.
  const selection = part === "unit" ? ["unit", "."] : ["e2e", "--source", ...files];
  const child = new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", ...STD, ".ci/test/run_tests.ts", ...selection, ...STD],
    cwd: folder,
    env: { NO_COLOR: "1", ...releasedVariables() },
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();
  const [output, errors] = await Promise.all([
    echo(child.stdout),
    echo(child.stderr),
    child.status,
  ]);
  return errors.includes(NO_TESTS) ? none : judge(part, output);
}

async function main(): Promise<number> {
  const targets = Deno.args.filter((argument) => !FLAGS.includes(argument));
  const namedParts = PARTS.filter((part) => Deno.args.includes(`--${part}`));
  const onlyLists = Deno.args.includes("--list");

  using folder = temporaryFolder();
  const releasedFiles = unpackRelease(folder.path);
  const knownFiles = [...releasedFiles, ...listFiles()];
  const unknown = targets.filter((target) => !knownFiles.some((path) => isWithin(path, target)));
  if (unknown.length > 0) {
    console.error(`Unknown: ${unknown.join(", ")}. Pass files, folders, or ${FLAGS.join(", ")}.`);
    return 2;
  }

  const read = readerOf(folder.path);
  const { exports }: Config = JSON.parse(read("deno.json")!);
  const entryPoints = Object.values(exports).map((path) => normalize(path));
  const choice = new Choice(new Names(read), new Names(readerOf(ROOT)), entryPoints);
  const files = releasedFiles
    .filter((path) => targets.length === 0 || targets.some((target) => isWithin(path, target)));
  const tests = chooseTests(files, choice, onlyLists);
  const pages = files.filter((path) => path.endsWith(".md") && EXAMPLE.test(read(path)!));
  console.log(`${pages.length} pages have examples.`);
  if (onlyLists) return 0;

  const isLeftOut = (file: string) => file.endsWith("_test.ts") && choice.exclusionOf(file);
  const problems = CORRECTIONS
    .filter(({ file }) => !releasedFiles.includes(file) || isLeftOut(file))
    .map(({ file }) => `Is in corrections.ts, but never runs: ${file}`);
  const summaries: string[] = [];
  replaceSource(folder.path, releasedFiles, tests, choice);
  applyCorrections(folder.path, CORRECTIONS);
  for (const part of namedParts.length > 0 ? namedParts : PARTS) {
    const verdict = await runPart(folder.path, part, part === "examples" ? pages : tests);
    problems.push(...verdict.problems);
    summaries.push(verdict.summary);
  }

  summaries.push(`corrections.ts has ${CORRECTIONS.length} steps and assertions.`);
  console.log(["", ...problems, ...summaries].join("\n"));
  return problems.length === 0 ? 0 : 1;
}

Deno.exitCode = await main();
