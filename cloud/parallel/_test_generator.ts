// @ts-nocheck: tests need no type annotations
/**
 * Makes a small project from a seed: a runner and its version, a serial command with its flags in any
 * order, and tests of Redis that pass, fail or crash. It knows nothing of the flags of `run`.
 */
import { Random } from "../../_internal/random.ts";
import { LEAK_FILES, LEAKS } from "./_test_leaks.ts";
import { GENERATIONS } from "./_test_runners.ts";

/** Each test adds its title to this file. */
export const RAN_FILE = "ran.log";
/** Reporters that can write a file write this one. */
export const REPORT_FILE = "report.json";

const TIMEOUT_MS = 200_000;
/** Cheap runners with much code of ours around them come more often. */
export const RUNNERS = [
  "mocha",
  "mocha",
  "mocha",
  "jest",
  "jest",
  "vitest",
  "vitest",
  "node",
  "node",
  "ava",
];

/** The bodies of tests and hooks. A title, such as `f0t1_fail`, names a file, a place and a body. */
const CASES = `
const fs = require("node:fs");
const { redis } = require("./kit.cjs");
const { setTimeout } = globalThis;
const why = (title) => new Error("why_" + title);
const attempts = new Map();

const BODIES = {
  /** It fails if another test uses the same server at the same time. */
  async pass(title) {
    await redis("SET owner " + title);
    await new Promise((resolve) => setTimeout(resolve, 20));
    if (await redis("GET owner") !== title || await redis("GET seed") !== "migrated") throw why(title);
  },
  fail(title) { throw why(title); },
  bigint(title) { throw Object.assign(why(title), { actual: 1n, expected: 2n }); },
  circular(title) {
    const request = {};
    request.res = { req: request };
    throw Object.assign(why(title), { request });
  },
  flaky(title) {
    attempts.set(title, (attempts.get(title) ?? 0) + 1);
    if (attempts.get(title) === 1) throw why(title);
  },
  leak: () => redis("INCR leaked"),
  async follow(title) { if (await redis("EXISTS leaked") === ":0") throw why(title); },
  /** A second try would pass. */
  async exit(title) { if (await redis("INCR " + title) === ":1") process.exit(3); },
  quit() { process.exit(0); },
  kill() { process.kill(process.pid, "SIGKILL"); },
};

exports.run = async (title) => {
  fs.appendFileSync(__dirname + "/${RAN_FILE}", title + "\\n");
  await BODIES[title.split("_")[1]](title);
};`;

/** The further bodies of a project with leaks. Each kind of leak is one too. */
const LEAK_CASES = `
const kit = require("./leak_kit.cjs");
const counter = require("./test/node_modules/counter");

Object.assign(BODIES, {
  ${Object.entries(LEAKS).map(([kind, { leave }]) => `async ${kind}() { ${leave} },`).join("\n")}
  /** It fails after a leak, which in a serial run can only be one of its own file. */
  async clean(title) {
    const checks = [${Object.values(LEAKS).map(({ isGone }) => isGone).join(",\n")}];
    if (checks.includes(false)) throw why(title);
  },
  count() { counter.count++; },
  uncounted(title) { if (counter.count > 0) throw why(title); },
  /** A second try on other data would pass. */
  async row(title) { if (await redis("INCR " + title) === ":1") throw why(title); },
});`;

const AUDIT = `require("./kit.cjs").redis("EXISTS leaked").then((reply) => {
  process.exitCode = reply === ":0" ? 0 : 9;
});`;

/** The choices for one project. */
class Draft {
  /** The files besides the tests. */
  files = { "cases.cjs": CASES };
  /** Groups of words, which the command has in any order. */
  flags = [];
  /** The reasons for which a run of several files at once cannot be the same as a serial one. */
  traits = new Set();

  constructor(random, major, hasLeaks) {
    this.random = random;
    this.major = major;
    this.hasLeaks = hasLeaks;
    const length = hasLeaks ? 3 + random.below(2) : 2 + random.below(3);
    this.tests = Array.from({ length }, (_, index) => this.#draftFile(index));
  }

  #draftFile(index) {
    const { random } = this;
    const name = `f${index}`;
    // A file that fails gets a new process, where it meets no leak.
    const bodyOf = () =>
      random.chance(this.hasLeaks ? 0.95 : 0.8)
        ? "pass"
        : random.pick(["fail", "bigint", "circular", "flaky"]);
    const tests = Array.from({ length: 1 + random.below(3) }, (_, place) => ({
      title: `${name}t${place}_${bodyOf()}`,
      modifier: random.chance(this.hasLeaks ? 0.04 : 0.12) ? random.pick([".skip", ".only"]) : "",
    }));
    const hooks = ["before", "beforeEach", "afterEach", "after"].filter(() => random.chance(0.15))
      .map((type, place) => ({
        type,
        title: `${name}h${place}_${random.chance(this.hasLeaks ? 0.1 : 0.3) ? "fail" : "pass"}`,
      }));
    const folder = random.pick(["test/db", "test/unit"]);
    return { name, folder, tests, hooks, isBroken: random.chance(0.02) };
  }

  /** Adds one of some flags, or none. */
  maybe(probability, ...choices) {
    const flag = this.random.chance(probability) ? this.random.pick(choices) : undefined;
    if (flag !== undefined) this.flags.push(flag);
    return flag;
  }

  addTest(file, body) {
    file.tests.push({ title: `${file.name}t${file.tests.length}_${body}`, modifier: "" });
  }

  /** Adds tests that change their process, and tests that would notice. */
  addLeaks() {
    const { random } = this;
    Object.assign(this.files, LEAK_FILES, { "cases.cjs": CASES + LEAK_CASES });
    for (const file of this.tests) {
      const leaks = [random.pick(Object.keys(LEAKS)), random.pick(Object.keys(LEAKS))];
      const chances = { uncounted: 0.1, count: 0.3, row: 0.05 };
      const others = Object.keys(chances).filter((body) => random.chance(chances[body]));
      const bodies = ["clean", ...others, ...leaks];
      for (const body of random.chance(0.15) ? random.shuffled(bodies) : bodies) {
        this.addTest(file, body);
      }
    }
  }

  maybeCrash(...bodies) {
    if (!this.random.chance(0.12)) return;
    this.addTest(this.random.pick(this.tests), this.random.pick(bodies));
    this.traits.add("crash");
  }

  maybeBail(...choices) {
    if (this.maybe(0.1, ...choices)) this.traits.add("bail");
  }

  /** Makes the last file need the first, and tells whether it has. The caller declares that order. */
  maybeDepend() {
    if (!this.random.chance(0.08)) return false;
    for (const file of this.tests) file.folder = "test/db";
    this.addTest(this.tests[0], "leak");
    this.addTest(this.tests.at(-1), "follow");
    this.traits.add("order");
    return true;
  }

  pathsOf(extension) {
    return this.tests.map(({ folder, name }) => `${folder}/${name}.test.${extension}`);
  }

  /** Adds the test files, with the text that a function gives for each. */
  writeTests(extension, textOf) {
    for (const [index, path] of this.pathsOf(extension).entries()) {
      const file = this.tests[index];
      const head = extension === "mjs"
        ? 'import cases from "../../cases.cjs";'
        : 'const cases = require("../../cases.cjs");';
      const tail = file.isBroken ? `throw new Error("why_${file.name}");` : "";
      this.files[path] = [head, textOf(file), tail].join("\n");
    }
  }
}

/** Returns a file's hooks and tests as calls of a runner's functions. */
function callsOf({ tests, hooks }, names = {}) {
  return [
    ...hooks.map(({ type, title }) => `${names[type] ?? type}(() => cases.run("${title}"));`),
    ...tests.map(({ title, modifier }) =>
      `it${modifier}("${title}", () => cases.run("${title}"));`
    ),
  ].join("\n");
}

function suiteOf(file, names) {
  return `describe("${file.name}", () => {\n${callsOf(file, names)}\n});`;
}

const JEST_HOOKS = { before: "beforeAll", after: "afterAll" };

function draftJest(draft) {
  const { random, major } = draft;
  const config = { transform: {}, testTimeout: TIMEOUT_MS, cacheDirectory: "<rootDir>/.cache" };
  const spellings = [
    "--runInBand",
    "-i",
    "--runInBand=true",
    "--runInBand true",
    "-ie",
    "-w 1",
    "--maxWorkers=1",
  ];
  if (!draft.maybe(0.9, ...spellings)) config.maxWorkers = 1;
  draft.maybe(0.15, "--detectOpenHandles");
  draft.maybe(
    0.4,
    "--testPathIgnorePatterns dist",
    "--modulePathIgnorePatterns dist build",
    "--roots test",
  );
  // A pattern must not match the random name of the project's folder.
  draft.maybe(0.4, "test/db", "test/unit", "/f0 /f1");
  draft.maybe(0.15, "-t t0", "--testNamePattern=pass");
  draft.maybe(0.3, "--forceExit", "--ci", "--silent", "--passWithNoTests", "--logHeapUsage");
  // Even a serial Jest cannot write such errors as JSON.
  const isPlain = draft.tests.flatMap(({ tests }) => tests).every(({ title }) =>
    !/bigint|circular/.test(title)
  );
  draft.maybe(1, isPlain ? `--json --outputFile=${REPORT_FILE}` : "--verbose", "--verbose");
  draft.maybeBail("--bail=1", "-b");
  if (major >= 28) draft.maybe(0.05, "--shard=1/2");

  config.workerThreads = major >= 29 && random.chance(0.15) || undefined;
  draft.maybeCrash("exit", "quit", ...config.workerThreads ? [] : ["kill"]);
  if (draft.maybeDepend()) {
    config.testSequencer = "./sequencer.cjs";
    draft.files["sequencer.cjs"] = `module.exports = class {
      sort(tests) { return [...tests].sort((a, b) => a.path.localeCompare(b.path)); }
      shard(tests) { return tests; }
      cacheResults() {}
    };`;
  }

  const retries = random.chance(0.2) ? "jest.retryTimes(1);" : "";
  draft.writeTests("js", (file) => retries + suiteOf(file, JEST_HOOKS));
  draft.files["jest.config.js"] = `module.exports = ${JSON.stringify(config)};`;
  return "jest";
}

function draftVitest(draft) {
  const { random, major } = draft;
  // On Node.js 20, which runs the older versions, even a serial run of a VM pool may crash.
  const pools = ["forks", "forks", "threads", major < 3 ? "threads" : "vmThreads"];
  const pool = draft.hasLeaks ? "forks" : random.pick(pools);
  const shared = { globals: true, pool, testTimeout: TIMEOUT_MS, hookTimeout: TIMEOUT_MS };
  const config = { ...shared, cache: false, allowOnly: true };
  const spellings = ["--no-file-parallelism", "--fileParallelism=false"];
  spellings.push(major < 4 ? "--maxWorkers 1 --minWorkers 1" : "--maxWorkers 1");
  // Where a serial run shares its process among the files, their order decides what leaks.
  const mayShare = !draft.hasLeaks;
  if (mayShare && major < 4 && pool === "forks") spellings.push("--poolOptions.forks.singleFork");
  if (!draft.maybe(0.9, ...spellings)) config.fileParallelism = false;
  draft.maybe(0.3, "--silent", "--passWithNoTests", "--exclude dist", "--logHeapUsage");
  // A filter leaves fewer files and tests that could meet a leak.
  draft.maybe(draft.hasLeaks ? 0.1 : 0.4, "test/db", "test/unit", "f0.test f1.test");
  draft.maybe(draft.hasLeaks ? 0.05 : 0.15, "-t t0", "--testNamePattern=pass");
  draft.maybe(0.15, "--retry 1");
  draft.maybe(1, `--reporter=json --outputFile=${REPORT_FILE}`, "--reporter tap-flat");
  if (mayShare && pool !== "vmThreads") draft.maybe(0.15, "--no-isolate");
  draft.maybeBail("--bail 1");
  draft.maybeCrash("exit", "quit");

  if (major >= 4 && draft.maybeDepend()) {
    const projectOf = (name, files, groupOrder) => ({
      test: { ...shared, name, include: [`test/db/${files}.*`], sequence: { groupOrder } },
    });
    config.projects = [projectOf("first", "f0", 1), projectOf("others", "f[1-9]", 2)];
    draft.flags = draft.flags.filter((flag) => !flag.startsWith("--maxWorkers"));
    for (const { test } of config.projects) test.maxWorkers = 1;
  }

  if (draft.hasLeaks) draft.addLeaks();

  draft.writeTests("mjs", (file) => suiteOf(file, JEST_HOOKS));
  draft.files["vitest.config.mjs"] = `export default ${JSON.stringify({ test: config })};`;
  return "vitest run";
}

/** The ways in which a file of Mocha can define its tests. */
const MOCHA_LAYOUTS = [
  (file) => suiteOf(file),
  (file) => suiteOf(file),
  (file) => `describe("outer", () => { ${suiteOf(file)} });`,
  (file) => callsOf({ ...file, hooks: [] }),
  (file) => `require("../../helper.cjs")("${file.name}", () => { ${callsOf(file)} });`,
  (file) => `before(async () => { await null; ${suiteOf(file).replaceAll(".only", "")} });`,
];

function draftMocha(draft) {
  const { random } = draft;
  draft.flags.push("--timeout 0");
  draft.maybe(0.15, "--grep t0", "-g pass --invert", "--fgrep f1");
  draft.maybe(0.15, "--retries 1");
  draft.maybe(0.3, "--exit", "--no-warnings", "--forbid-pending", "--fail-zero", "--check-leaks");
  draft.maybe(
    1,
    `--reporter json --reporter-option output=${REPORT_FILE}`,
    "-R mochawesome -O reportDir=.,reportFilename=report,html=false,quiet=true,consoleReporter=none",
    "--reporter tap",
    "--reporter=xunit",
    "-R spec",
  );
  draft.maybeBail("--bail", "-b");
  draft.maybeCrash("exit", "quit", "kill");

  if (draft.maybe(0.2, "--require ./hooks.cjs")) {
    const type = random.pick(["beforeAll", "beforeEach", "afterEach", "afterAll"]);
    const body = random.pick(["", "", 'throw new Error("why_root")']);
    const ending = type === "afterAll" && random.chance(0.5) ? "process.exit(0)" : body;
    draft.files["hooks.cjs"] = `exports.mochaHooks = { ${type}() { ${ending} } };`;
    if (body !== "" && type.endsWith("Each")) draft.traits.add("bail");
  }

  const isOrdered = draft.maybeDepend();
  draft.files["helper.cjs"] = "module.exports = (title, define) => describe(title, define);";
  draft.writeTests("js", (file) => (isOrdered ? suiteOf : random.pick(MOCHA_LAYOUTS))(file));

  const paths = JSON.stringify(draft.pathsOf("js").map((path) => `./${path}`));
  const listing = isOrdered
    ? "--sort --recursive"
    : random.pick(["--recursive", "shuffle", "index.cjs"]);
  if (listing === "shuffle") {
    // Each process that reads it starts with another file.
    draft.files[".mocharc.cjs"] = `const spec = ${paths};
      module.exports = { spec: [...spec.splice(process.pid % spec.length), ...spec] };`;
  } else {
    draft.flags.push(listing);
    draft.files["index.cjs"] = `for (const path of ${paths}) require(path);`;
  }
  return "mocha";
}

function draftNodeTest(draft) {
  draft.flags.push("--test");
  draft.maybe(1, "--test-concurrency=1", "--test-concurrency 1");
  draft.maybe(0.15, "--test-name-pattern t0", "--test-name-pattern=pass");
  draft.maybe(0.3, "--test-only", "--no-warnings", "--test-force-exit", "--enable-source-maps");
  draft.maybe(1, "--test-reporter tap", "--test-reporter=spec", "--test-reporter=junit");
  draft.maybeCrash("exit", "quit", "kill");
  // Each file has a process of its own anyway.
  draft.traits.delete("crash");

  const names = "{ after, afterEach, before, beforeEach, describe, it }";
  const head = draft.maybe(0.2, "--env-file=.env.test", "--env-file .env.test")
    ? `const ${names} = globalThis.fromEnvFile;`
    : `const ${names} = require("node:test");`;
  draft.files[".env.test"] = 'NODE_OPTIONS="--require ./globals.cjs"\n';
  draft.files["globals.cjs"] = 'globalThis.fromEnvFile = require("node:test");';
  draft.writeTests("js", (file) => head + suiteOf(file));

  // Node.js takes no option after a file.
  draft.lastWords = draft.random.shuffled(draft.pathsOf("js"));
  return "node";
}

function draftAva(draft) {
  draft.flags.push(`--timeout=${TIMEOUT_MS}`);
  draft.maybe(1, "-c 1", "--concurrency=1", "--concurrency 1", "-c1");
  draft.maybe(0.3, "test/db", "test/unit");
  draft.maybe(0.15, "--match=*t0*", "-m=*pass");
  draft.maybe(0.5, "--tap");
  draft.maybeBail("--fail-fast");
  draft.maybeCrash("exit");

  draft.writeTests("mjs", ({ tests, hooks }) =>
    [
      'import test from "ava";',
      ...hooks.map(({ type, title }) => `test.serial.${type}(() => cases.run("${title}"));`),
      ...tests.map(({ title, modifier }) =>
        `test.serial${modifier}("${title}", async (t) => { await cases.run("${title}"); t.pass(); });`
      ),
    ].join("\n"));
  return "ava";
}

const DRAFTERS = {
  jest: draftJest,
  vitest: draftVitest,
  mocha: draftMocha,
  node: draftNodeTest,
  ava: draftAva,
};

/**
 * Returns a project for `runProject()`, with `runner`, the major versions of its `packages`, and its `traits`:
 * `crash`, `bail`, `order` (a file needs an earlier one) and `audit` (a check follows the tests).
 *
 * @param hasLeaks Asks for Vitest 2 or later, with files that change their process.
 */
export function generateProject(seed, hasLeaks = false) {
  const random = new Random(seed);
  const runner = hasLeaks ? "vitest" : random.pick(RUNNERS);
  const generations = GENERATIONS.filter((generation) => runner in generation);
  const generation = random.pick(generations.filter(({ vitest }) => !hasLeaks || vitest >= 2));
  const packages = { node: generation.node, [runner]: generation[runner] };
  if (runner === "mocha") packages.mochawesome = 7;

  const draft = new Draft(random, generation[runner], hasLeaks);
  const hasAudit = random.chance(0.1);
  if (hasAudit) {
    draft.traits.add("audit");
    draft.files["audit.cjs"] = AUDIT;
    if (random.chance(0.7)) draft.addTest(random.pick(draft.tests), "leak");
  }

  const program = DRAFTERS[runner](draft);
  const words = [program, ...random.shuffled(draft.flags), ...draft.lastWords ?? []];
  const script = [
    "set -f",
    "node seed.cjs",
    words.join(" "),
    ...hasAudit ? ["node audit.cjs"] : [],
  ];
  return { runner, packages, traits: draft.traits, files: draft.files, script: script.join("; ") };
}
