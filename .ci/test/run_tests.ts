/**
 * Runs one kind of tests. It ends with the reasons for skips, the plain line
 * `N passed, N failed, N skipped`, and a line about outside suites that did not run.
 * `docs/contributing/tests.md` describes the kinds.
 * The first argument is the kind.
 */
import { join } from "@std/path";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { deno, ROOT } from "../_project.ts";
import { printTimings, saveTimings } from "./_durations.ts";
import { CONFORMANCE_FILE, type Kind, SYSTEM_FILE } from "./kinds.ts";
import { hasQuickTests, planTests, selectFiles } from "./_plan.ts";
import { count, describeSkips, line } from "./_report.ts";
import { type Results, runBatches } from "./_run_batches.ts";
import { filesOfShard, parseShard } from "./_shards.ts";
import { injectStalls } from "./_stalls.ts";
import { writeStandIn } from "./_stand_in_command.ts";
import { describeMissingSuites, findSuites } from "./_suites.ts";
import { FullSizeRun } from "./soak/full_size.ts";
import { joinValues, readSoakOptions, SOAK_FLAG, SOAK_USAGE } from "./soak/options.ts";

const USAGE = `Takes files and folders, flags of \`deno test\` with their value after "=", and:

  --filter TEXT      Only the tests with this in their names
  --quick            Leave out the slow unit tests, as a run without a folder does
  --verbose          Show the output of passing tests, as naming a single file does
  --times            List the slower files and tests
  --save-times       Also record the files' times, for later plans
  --shard=2/3        The second of three parts that take about the same time
  --stalls[=SEED]    Keep a core busy, and pause the tests' processes now and then
  --check-arguments  Only check the arguments, and run nothing
  --package=FOLDER   e2e: start the commands of this build, in place of a new one
  --runtime=PROGRAM  e2e: start them with this program, in place of node
  --source           e2e: start the clone's commands, on Deno
  --skip=SUITE,…     conformance: the published suites that may be missing
${SOAK_USAGE}`;

const OWN_FLAG = /^--(?:skip|shard|stalls|package|runtime)=/;
const OWN_SWITCH = /^--(?:source|stalls|quick|verbose|times|save-times|check-arguments)$/;
const FILE_NAME = /\.(?:ts|md)$/;
const QUICK_SHARE = { share: "quick" } as const;

const [kind = "unit", ...args] = joinValues(Deno.args) as [Kind?, ...string[]];
const flags = args.filter((argument) => argument.startsWith("--"))
  .filter((argument) => !OWN_FLAG.test(argument) && !OWN_SWITCH.test(argument))
  .filter((argument) => kind !== "soak" || !SOAK_FLAG.test(argument));
const targets = args.filter((argument) => !argument.startsWith("--"));
const isFiltered = flags.some((argument) => argument.startsWith("--filter="));
const isQuick = kind === "unit" && !args.includes("--save-times") &&
  (targets.length === 0 || args.includes("--quick"));
const isWholeE2e = kind === "e2e" && targets.length === 0;

function flag(name: string): string | undefined {
  return args.find((argument) => argument.startsWith(`--${name}=`))?.slice(name.length + 3);
}

/** Returns the folder of the package whose commands the tests start, unless those are the clone's. */
async function findPackage(): Promise<string | undefined> {
  const given = flag("package");
  if (given !== undefined) return given;
  // The stand-in for Deno is a shell script.
  if (kind !== "e2e" || args.includes("--source") || Deno.build.os === "windows") return undefined;

  const std = flags.filter((argument) => argument.startsWith("--import-map="));
  if (!await deno(["run", "-A", ...std, ".ci/build/pack.ts", "--build", ...std])) Deno.exit(1);
  return join(ROOT, "dist");
}

/** `deno task test` runs all tests of a file that is named, and the unit tests of a folder. */
function chooseFiles(): Map<Kind, string[]> {
  const files = selectFiles(targets);
  // Times are recorded by kind, also those of a file that is named.
  if (args.includes("--save-times")) return new Map([[kind, files]]);

  if (isWholeE2e) {
    const systems = files.filter((path) => SYSTEM_FILE.test(path) && hasQuickTests(path));
    return new Map([[kind, files], ["unit", systems]]);
  }
  if (kind !== "unit") return new Map([[kind, files]]);

  if (isQuick) {
    console.log("Leaving out the slow tests; `deno task test .` runs them too.");
    const quick = files.filter((path) => !SYSTEM_FILE.test(path) && hasQuickTests(path));
    return new Map([[kind, quick]]);
  }
  const names = targets.filter((target) => FILE_NAME.test(target));
  const named = names.length > 0 ? selectFiles(names) : [];
  return Map.groupBy(files, (path): Kind => named.includes(path) ? "file" : "unit");
}

async function runFiles(filesByKind: Map<Kind, string[]>): Promise<Results> {
  using folder = temporaryFolder();
  const root = await findPackage();
  const standIn = root && writeStandIn(folder.path, flag("runtime") ?? "node", root);
  const isVerbose = args.includes("--verbose") ||
    (targets.length === 1 && FILE_NAME.test(targets[0]!));
  const commands = { standIn, root };
  await using _stalls = stallSeed === undefined ? undefined : injectStalls(Number(stallSeed));

  const all: Results = { cases: [], timings: [] };
  for (const [kind, files] of filesByKind) {
    const chosen = shard ? filesOfShard(kind, files, shard) : files;
    const isQuickShare = kind === "unit" && (isQuick || isWholeE2e);
    const options = { kind, flags, isVerbose, ...isQuickShare ? QUICK_SHARE : commands };
    const results = kind === "soak"
      ? await new FullSizeRun(readSoakOptions(args), options).run(chosen)
      : await runBatches(planTests(kind, chosen), options);
    all.cases.push(...results.cases);
    all.timings.push(...results.timings);
  }
  return all;
}

if (args.includes("--help")) {
  console.log(USAGE);
  Deno.exit(0);
}
if (isFiltered && args.includes("--save-times")) {
  console.error("--save-times records whole files, so it cannot go with --filter.");
  Deno.exit(2);
}
const shard = parseShard(flag("shard") ?? "");
if (shard === undefined && args.some((argument) => argument.startsWith("--shard"))) {
  console.error("Name a part and the number of parts, as in --shard=2/3.");
  Deno.exit(2);
}
const stallSeed = flag("stalls") ?? (args.includes("--stalls") ? `${Date.now() % 1e6}` : undefined);
if (stallSeed !== undefined && (!/^\d+$/.test(stallSeed) || !isInstalled("ps"))) {
  console.error("--stalls needs the program ps, and its seed is a whole number, as in --stalls=7.");
  Deno.exit(2);
}
const missing = targets.filter((target) => selectFiles([target]).length === 0);
if (missing.length > 0) {
  console.error(
    `The project has no file or folder ${missing.join(", ")}. Paths start at its root.`,
  );
  Deno.exit(2);
}
// A mistyped `--resume` would otherwise start anew, and erase the record.
if (kind === "soak" && !await deno(["test", ...flags, "--help"], { stdout: "null" })) {
  console.error("`deno task soak --help` lists the flags.");
  Deno.exit(2);
}
if (args.includes("--check-arguments")) Deno.exit(0);

const suiteReaders = kind === "conformance"
  ? selectFiles(targets)
  : targets.filter((target) => CONFORMANCE_FILE.test(target));
const hasSuites = findSuites(suiteReaders, args);

const { cases, timings } = await runFiles(chooseFiles());
if (args.includes("--times") || args.includes("--save-times")) printTimings(timings);
if (args.includes("--save-times")) saveTimings(kind, timings);

// Deno reports what a filter leaves out as skipped too.
for (const outcome of isFiltered ? ["failed"] : ["skipped", "failed"]) {
  for (const { file, name } of cases.filter((test) => test.outcome === outcome)) {
    console.log(`${outcome}: ${file}: ${name}`);
  }
}
const counts = count(cases);
// With few files, a shard may get none.
const foundNone = shard === undefined && cases.length === (isFiltered ? counts.skipped : 0);
if (foundNone) {
  const hint = kind === "unit" ? " `deno task e2e` runs a folder's end-to-end tests." : "";
  console.error(`No matching tests were found in ${targets.join(", ") || "the project"}.${hint}`);
}
if (counts.failed === 0 && (!hasSuites || foundNone)) counts.failed = 1;
if (counts.skipped > 0 && !isFiltered) {
  console.log(["Skipped tests, by reason:", ...describeSkips(cases)].join("\n"));
}
console.log(line(counts));

const aboutSuites = kind === "unit" && targets.length === 0
  ? "The outside suites were not part of this run; `deno task conformance` runs them."
  : describeMissingSuites(kind === "soak" ? selectFiles(targets) : suiteReaders);
if (aboutSuites !== undefined) console.log(aboutSuites);
Deno.exit(counts.failed === 0 ? 0 : 1);
