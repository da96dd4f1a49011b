/**
 * Runs the unit tests and the manual's examples on each version of Node.js that is supported. They run
 * against a build like the package's, in which the private modules that they import are files too.
 * `docs/contributing/tests.md` states which tests are skipped.
 *
 * Arguments are files and folders, what `.ci/std.ts` printed, and:
 *
 * - `--node=20`: only this version.
 * - `--brief`: repeats only what may differ between runtimes; see {@linkcode runBriefly}.
 * - `--filter=TEXT`: only the tests with this in their names.
 * - `--deadline-ms=N`: the longest that one test may take.
 * - `--keep`: keeps the compiled files.
 */
import { join } from "@std/path";
import { dirname, join as joinPosix } from "@std/path/posix";
import { fixedEnvironment } from "../../_internal/testing/environment.ts";
import { SUITES } from "../../_internal/testing/suites.ts";
import { examplesOf } from "./_examples.ts";
import { findNode, NODE_VERSIONS } from "../_programs.ts";
import { addTests, compileTests } from "./_node_tree.ts";
import { readConfig, ROOT } from "../_project.ts";
import { NODE_FOLDER } from "../build/rewrite.ts";
import { DEADLINES_MS, NEEDS_DENO_COMMENT, QUICK_MARK } from "./kinds.ts";
import { expectedSeconds } from "./_durations.ts";
import { groupByTime, isSlow, planTests, PROCESSES, selectFiles, testsAmong } from "./_plan.ts";
import { runBatches } from "./_run_batches.ts";
import { type Case, count, line } from "./_report.ts";
import { importsOf } from "../_imports.ts";
import { bundleModules, NEEDS_DENO, writeManifest, writeModules } from "../build/pack.ts";

/** Tests of the project's tools, which are not in the package. */
const TOOLS = /^\.ci\/|^bench\//;
const THE_STACK =
  /^cloud\/(?!ml\/|programs\/|testing\/|services\/\w+\/(?:testing|_migrations|init_scripts)_test\.ts)/;
/** The stand-in for Deno, the classes of `fetch()`, async contexts, and the helpers' threads. */
const NEAR_THE_VERSION =
  /^_internal\/(?:node|net)\/|^web\/|^rpc\/tests\/several_users|context\w*_test|^cloud\/testing\/start_test/;
/** Tests of sockets, TLS, files, threads and the classes of `fetch()`, which each runtime has its own of. */
const NEAR_THE_RUNTIME: readonly RegExp[] = [
  NEAR_THE_VERSION,
  /^(?:_internal|servers\/common|web|rpc\/concurrency|cache\/redis_client|orm\/sqlite)\//,
  /^cloud\/(?!ml\/)/,
  // And the answers of the two servers that most users run.
  /^servers\/(?:postgres|redis)\/cases_test/,
  /(?:contract|tls|lock|worker|thread|connection|persistence|server)\w*_test\.ts$/,
];
/** `deno task test` has the quick share of this file's cases, so a brief run takes only the others. */
const DIVIDED_FILE = "servers/postgres/cases_test.ts";
const WHOLE_FILE = "(the whole file)";
/** Node.js 20's counterparts of those in `_run_batches.ts`. */
const SHORT_RUN_FLAGS = ["--interrupt-budget=2000000", "--single-threaded-gc"];
const IS_BRIEF = Deno.args.includes("--brief");

interface Result extends Case {
  /** The error, or the reason for skipping. */
  detail?: string;
}

/** A line from `node_harness.mjs`. */
type Message = Result | { started: string } | { finished: string };

const ONLY_ON_DENO = new Set(
  Object.entries(readConfig().exports).filter(([name]) =>
    NEEDS_DENO.test(name) || name.endsWith("/cli")
  )
    .map(([, path]) => joinPosix(path)),
);

function flag(name: string): string | undefined {
  return Deno.args.find((argument) => argument.startsWith(`--${name}=`))?.slice(name.length + 3);
}

/** Says why a whole file of tests cannot run on Node.js, if it cannot. */
function reasonToSkip(path: string, source: string): string | undefined {
  if (TOOLS.test(path)) return "a tool of the project";
  const imports = importsOf(source).map((specifier) => joinPosix(dirname(path), specifier));
  return THE_STACK.test(path) || imports.some((target) => ONLY_ON_DENO.has(target))
    ? "the stack or a command line"
    : NEEDS_DENO_COMMENT.exec(source)?.groups?.["reason"];
}

/** Runs files in one process, and in another if that ends early. */
async function runBatch(node: string[], tree: string, files: string[]): Promise<Result[]> {
  const path = Deno.makeTempFileSync({ dir: tree });
  // Examples write to the working directory.
  const cwd = files[0]!.endsWith("_test.ts") ? tree : Deno.makeTempDirSync({ dir: tree });
  const deadlineMs = Number(flag("deadline-ms") ?? DEADLINES_MS.unit);
  const { stderr } = await new Deno.Command(node[0]!, {
    args: [...node.slice(1), join(tree, "node_harness.mjs"), path, String(deadlineMs), ...files],
    cwd,
    stdin: "null",
    stdout: "null",
    // The harness cannot end a test that never yields.
    signal: AbortSignal.timeout(3 * DEADLINES_MS.unit),
    clearEnv: true,
    env: {
      ...fixedEnvironment(Deno.makeTempDirSync({ dir: tree })),
      ...IS_BRIEF && !files.some(isSlow) && { GROUNDWORK_BRIEF: "1" },
      ...IS_BRIEF && { GROUNDWORK_SHARE_OF: DIVIDED_FILE },
      GROUNDWORK_SUITES: SUITES,
      GROUNDWORK_TEST_FILTER: flag("filter") ?? "",
      NODE_COMPILE_CACHE: join(tree, "compile_cache"),
      NO_COLOR: "1",
    },
  }).output();
  const messages: Message[] = Deno.readTextFileSync(path).split("\n").filter(Boolean)
    .map((text) => JSON.parse(text));
  const results = messages.filter((message) => "outcome" in message);
  const [file, ...rest] = files.slice(messages.filter((message) => "finished" in message).length);
  if (file === undefined) return results;
  const name = `ended early, in "${messages.findLast((one) => "started" in one)?.started}"`;
  results.push({ file, name, outcome: "failed", detail: new TextDecoder().decode(stderr) });
  return rest.length > 0 ? [...results, ...await runBatch(node, tree, rest)] : results;
}

/** The files of one process share their modules, and the code that V8 has optimized. */
function batchesOf(files: string[]): string[][] {
  const groups = Map.groupBy(files, (path) => path.endsWith("_test.ts") ? isSlow(path) : "example");
  return [...groups.values()].flatMap((group) => groupByTime("unit", group))
    .sort((a, b) => expectedSeconds("unit", b) - expectedSeconds("unit", a));
}

async function runAll(
  tree: string,
  versions: readonly string[],
  files: string[],
): Promise<Map<string, Result[]>> {
  const nodes = await Promise.all(versions.map(findNode));
  const all = new Map(versions.map((version) => [version, [] as Result[]]));
  const jobs = batchesOf(files).flatMap((batch) =>
    versions.map((version, index) => ({ batch, version, node: nodes[index]! }))
  );
  const waiting = jobs.values();
  let finished = 0;
  await Promise.all(Array.from({ length: PROCESSES }, async () => {
    for (const { batch, version, node } of waiting) {
      const flags = IS_BRIEF && version === "20" ? SHORT_RUN_FLAGS : [];
      const startMs = performance.now();
      const results = await runBatch([node, ...flags], tree, batch);
      const seconds = ((performance.now() - startMs) / 1_000).toFixed(1);
      for (const { file, name, outcome, detail } of results) {
        if (outcome === "failed") {
          console.log(`FAILED on Node.js ${version}: ${file}: ${name}\n${detail}`);
        }
      }
      console.log(
        `[${++finished}/${jobs.length}] Node.js ${version}, ${batch[0]} and ${
          batch.length - 1
        } more: ` +
          `${line(count(results))} (${seconds} s)`,
      );
      all.get(version)!.push(...results);
    }
  }));
  return all;
}

/**
 * Runs the files on the first version. The others get what is near the version, and the quick files
 * and the examples that the first could not run.
 */
async function runBriefly(
  tree: string,
  [first, ...later]: readonly string[],
  files: string[],
): Promise<Map<string, Result[]>> {
  const results = await runAll(tree, [first!], files);
  const lacking = results.get(first!)!.filter(({ file, outcome, detail }) =>
    outcome === "skipped" && !isSlow(file) && /sqlite|WebSocket/i.test(detail ?? "")
  );
  const incomplete = new Set(lacking.map(({ file }) => file));
  const chosen = files.filter((file) => incomplete.has(file) || NEAR_THE_VERSION.test(file));

  if (later.length > 0) {
    console.log(`Node.js ${later.join(" and ")}: ${chosen.length} of ${files.length} files`);
  }
  return new Map([...results, ...await runAll(tree, later, chosen)]);
}

/** `deno task test` has only the quick tests of slow files. This runs the others, unless Node.js has. */
async function runRestOnDeno(results: Result[], std: string[]): Promise<Case[]> {
  const skipped = results.filter(({ file, name, outcome }) =>
    outcome === "skipped" && isSlow(file) && !name.includes(QUICK_MARK)
  );
  const starts = skipped.map(({ file, name }) => `${file}: ${name === WHOLE_FILE ? "" : name}`);
  const filter = starts.map((start) => start.replaceAll(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|");
  const batches = planTests("unit", [...new Set(skipped.map(({ file }) => file))].sort());

  const flags = [...std, `--filter=/^(?:${filter})/`];
  const { cases } = await runBatches(batches, { kind: "unit", flags, share: "slow" });
  for (const [index, start] of starts.entries()) {
    const hasResult = cases.some(({ file, name }) => `${file}: ${name}`.startsWith(start));
    if (!hasResult) cases.push({ ...skipped[index]!, outcome: "failed" });
  }

  for (const { file, name, outcome } of cases) {
    if (outcome !== "passed") console.log(`${outcome} on Deno: ${file}: ${name}`);
  }
  console.log(`The rest of the slow files, on Deno: ${line(count(cases))}`);
  return cases;
}

const std = Deno.args.filter((argument) => argument.startsWith("--import-map="));
const targets = Deno.args.filter((argument) => !argument.startsWith("--"));
const sources = new Map<string, string>();
const leftOut: Result[] = [];
for (const file of testsAmong(selectFiles(targets), "unit")) {
  const isWanted = !IS_BRIEF || NEAR_THE_RUNTIME.some((pattern) => pattern.test(file));
  if (!isSlow(file) && (TOOLS.test(file) || !isWanted)) continue;
  const source = Deno.readTextFileSync(join(ROOT, file));
  const detail = isWanted ? reasonToSkip(file, source) : "--brief";
  if (detail === undefined) sources.set(file, source);
  else leftOut.push({ file, name: WHOLE_FILE, outcome: "skipped", detail });
}
for (const page of selectFiles(targets).filter((path) => /^(?:docs\/.*|README)\.md$/.test(path))) {
  for (const [line, source] of examplesOf(page)) {
    const file = `${page}.${line}.ts`;
    if (!source.includes('from "npm:')) sources.set(file, source);
    else {leftOut.push({
        file,
        name: WHOLE_FILE,
        outcome: "skipped",
        detail: "it imports from npm",
      });}
  }
}

const folder = Deno.makeTempDirSync({ prefix: "groundwork-node-" });
const all: Result[] = [];
try {
  const tree = join(folder, "package");
  const tests = compileTests(sources);
  writeModules(tree, await bundleModules(std, [...tests.modules, `${NODE_FOLDER}/features.ts`]));
  writeManifest(tree);
  await addTests(tree, tests, std);
  Deno.copyFileSync(join(ROOT, ".ci", "test", "node_harness.mjs"), join(tree, "node_harness.mjs"));
  const versions = flag("node")?.split(",") ?? NODE_VERSIONS;
  const runFiles = IS_BRIEF ? runBriefly : runAll;
  for (const [version, results] of await runFiles(tree, versions, [...sources.keys()])) {
    results.push(...leftOut);
    for (const { file, name, outcome, detail } of results) {
      if (outcome === "skipped") console.log(`skipped on ${version} (${detail}): ${file}: ${name}`);
      if (outcome === "failed") console.log(`failed on ${version}: ${file}: ${name}`);
    }
    console.log(`Node.js ${version}: ${line(count(results))}`);
    all.push(...results);
  }
} finally {
  if (Deno.args.includes("--keep")) console.log(`The compiled files are in ${folder}`);
  else Deno.removeSync(folder, { recursive: true });
}
if (IS_BRIEF) all.push(...await runRestOnDeno(all, std));
if (all.length === 0) console.error(`No tests were found in ${targets.join(", ")}`);
console.log(line(count(all)));
Deno.exit(all.length > 0 && count(all).failed === 0 ? 0 : 1);
