// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { pinnedVersion } from "../../_internal/testing/pinned.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { runProject, twoFiles } from "./_test_project.ts";
import { PROJECTS, TIMEOUT_MS } from "./_test_runner_projects.ts";
import { GENERATIONS, install } from "./_test_runners.ts";

const ignore = Deno.build.os !== "linux";

const WITH_ALL_CHECKS = GENERATIONS[2];
/** These have both kinds of Vitest's pools, and the newest version of each runner. */
const QUICK_GENERATIONS = [WITH_ALL_CHECKS, ...GENERATIONS.slice(3)];
/** In the first of them, `checkForkPerFile()` and `verdicts_e2e_test.ts` need these runners lifted too. */
const LIFTED_ELSEWHERE = IS_SOAK ? [] : ["node", "vitest", "jest", "mocha"];

function run(modules, options, { script, files }) {
  return runProject({ options, script: `node seed.cjs; ${script}`, files, modules });
}

const IS_READY = "await kit.checkForkIsReady();";
const check = (name) => `await kit.check("${name}")`;

/** Adds a file that follows another in a worker. */
function withThirdFile({ script, files }) {
  const [name, text] = Object.entries(files).find(([name]) => name.startsWith("test/a"));
  return { script, files: { ...files, [name.replace("/a", "/c")]: text.replaceAll('"a"', '"c"') } };
}

async function checkLifting(modules, runner, major) {
  const { code, output } = await run(
    modules,
    "--parallel=2 redis",
    withThirdFile(PROJECTS[runner]((name) => `${IS_READY} ${check(name)}`, major)),
  );
  assertEquals(code, 0, output);
  assertMatch(output, /^groundwork: 2 workers, 2 forks, [\d.]+ s$/m);
}

/** The arguments and the file that give a runner a global teardown which empties Redis. */
const TEARDOWNS = {
  vitest: ["--config teardown.config.mjs", 'module.exports = () => () => kit.redis("FLUSHALL");'],
  jest: ["--globalTeardown ./teardown.cjs", 'module.exports = () => kit.redis("FLUSHALL");'],
  mocha: ["--require ./teardown.cjs", 'exports.mochaGlobalTeardown = () => kit.redis("FLUSHALL");'],
};

async function checkChanges(modules, runner, major, options = "--parallel=2 redis") {
  const body = () =>
    'await kit.redis("INCR count"); await kit.meet("used", "tests"); await kit.meet("swept", "tests");';
  const { script, files } = PROJECTS[runner](body, major);
  const [args, teardown] = TEARDOWNS[runner];
  const { code, output } = await run(modules, options, {
    script: `node sweep.cjs & ${script} ${args}`,
    files: {
      ...files,
      "teardown.cjs": `const kit = require("./kit.cjs"); ${teardown}`,
      "teardown.config.mjs":
        `export default { test: { globals: true, testTimeout: ${TIMEOUT_MS}, globalSetup: "./teardown.cjs" } };`,
      "sweep.cjs": `const kit = require("./kit.cjs");
        kit.meet("used", "sweep").then(() => kit.redis("DEL seed")).then(() => kit.meet("swept", "sweep"));`,
    },
  });
  assertEquals(code, 1, output);
  assertEquals(
    output.match(/(?<=^groundwork: ).*(?= the original)/gm),
    ["sweep.cjs changed"],
    output,
  );
}

async function checkThreads(modules, major) {
  const { script, files } = PROJECTS.vitest(() => IS_READY, major);
  const { code, output } = await run(modules, "--parallel=2 redis", {
    script: `${script} --pool=threads`,
    files,
  });
  assertEquals(code, 0, output);
}

async function checkFailsWithoutForks(modules) {
  const { script, files } = PROJECTS.node(check);
  const atOnce = { files, script: script.replace("concurrency=1", "concurrency=2") };
  const { code, output } = await run(modules, "redis", atOnce);
  assertEquals(code, 1, output);
  assertMatch(output, /ERR_ASSERTION/);
}

async function checkForkPerFile(modules, runner, major) {
  const isNew = 'if (await kit.redis("INCR files") !== ":1") throw new Error("Not new");';
  const body = (name) => `${IS_READY} ${isNew} ${check(name)}`;
  const project = withThirdFile(PROJECTS[runner](body, major));
  const { code, output } = await run(modules, "--parallel=2 --isolate file redis", project);
  assertEquals(code, 0, output);
  assertMatch(output, /, 3 forks/);
}

/** Each file covers a half of a module, with the file system mocked as mock-fs does it. */
async function checkJestCoverage(modules) {
  const files = {
    "jest.config.js": `module.exports = { transform: {}, testTimeout: ${TIMEOUT_MS} };`,
    "halves.js": 'exports.a = () => "a";\nexports.b = () => "b";',
    ...twoFiles("js", (name) =>
      `const halves = require("../halves.js");
      const binding = process.binding("fs");
      const { lstat, open } = binding;
      const refuse = () => { throw new Error("This file system is a mock"); };
      beforeAll(() => { Object.assign(binding, { lstat: refuse, open: refuse }); });
      afterAll(() => { Object.assign(binding, { lstat, open }); });
      test("${name}", () => { halves.${name}(); });`),
  };
  const script = "jest --runInBand --no-cache --coverage --coverageProvider=v8";
  const { code, output } = await runProject({
    options: "--parallel=2 redis",
    script,
    files,
    modules,
  });
  assertEquals(code, 0, output);
  assertMatch(output, /halves\.js(?: +\| +100){4}/);
  assertMatch(output, /2 workers/);
}

async function checkMochaReport(modules) {
  const files = {
    "fixtures.cjs": `const kit = require("./kit.cjs");
      exports.mochaGlobalSetup = async () => { await kit.redis("INCR setups"); };
      exports.mochaHooks = { async beforeAll() { global.setups = await kit.redis("GET setups"); } };`,
    "index.js":
      'require("./test/a.test.js"); require("./test/b.test.js"); it("is outside", () => {});',
    ...twoFiles("js", (name) =>
      `const assert = require("node:assert");
      describe("${name}", function () {
        let attempts = 0;
        it("sees one set-up", () => assert.equal(setups, "1"));
        it("differs", () => assert.deepStrictEqual({ id: 1n }, { id: 2n }));
        it("passes again", function () { this.retries(1); assert.equal(++attempts, 2); });
        it.skip("waits");
        describe("inner", () => { before(() => { throw new TypeError("no"); }); it("never runs", () => {}); });
      });`),
  };
  const script = "mocha --timeout 0 --require ./fixtures.cjs --reporter json index.js";
  const reportOf = async (options) => {
    const { code, output } = await runProject({
      options,
      script,
      files,
      modules,
    });
    const { stats, ...lists } = JSON.parse(output.slice(0, output.lastIndexOf("\n}") + 2));
    const { start: _start, end: _end, duration: _duration, ...counts } = stats;
    const tests = Object.values(lists).map((list) =>
      list.map(({ fullTitle, currentRetry, err }) =>
        [fullTitle, currentRetry, err.message, err.actual].join()
      ).sort()
    );
    return { code, counts, tests };
  };

  const serial = await reportOf("redis");
  assertEquals([serial.code, serial.counts.passes], [4, 5]);
  assertEquals(await reportOf("--parallel=2 redis"), serial);
}

for (const [index, generation] of GENERATIONS.entries()) {
  const names = Object.entries(generation).map((entry) => entry.join(" ")).join(", ");
  const isQuick = QUICK_GENERATIONS.includes(generation);
  const title = `run --parallel with ${names}${isQuick ? "" : " (soak)"}`;

  ifAllowed.test(title, { ignore: ignore || !(isQuick || IS_SOAK) }, async (t) => {
    using installed = await install(generation);
    const { modules } = installed;
    for (const [runner, major] of Object.entries(generation)) {
      if (GENERATIONS[index - 1]?.[runner] === major) continue;
      if (generation === WITH_ALL_CHECKS && LIFTED_ELSEWHERE.includes(runner)) continue;
      await t.step(
        `lifts ${runner}, and gives each worker a fork`,
        () => checkLifting(modules, runner, major),
      );
    }
    // Vitest 4 has replaced Tinypool with pools of its own.
    if ([3, 4].includes(generation.vitest)) {
      await t.step(
        "Vitest's threads find their forks ready",
        () => checkThreads(modules, generation.vitest),
      );
    }
    if (generation !== WITH_ALL_CHECKS) return;

    await t.step("that project fails without forks", () => checkFailsWithoutForks(modules));
    await t.step("Jest adds up the workers' coverage", () => checkJestCoverage(modules));
    await t.step("Mocha reports as in a serial run", () => checkMochaReport(modules));
    for (const runner of ["vitest", "jest", "mocha"]) {
      await t.step(
        `a deletion is named during the tests of ${runner}, but not in its teardown`,
        () => checkChanges(modules, runner, generation[runner]),
      );
      // `verdicts_e2e_test.ts` isolates Mocha's files too.
      if (runner === "mocha" && !IS_SOAK) continue;
      await t.step(
        `--isolate file gives each file of ${runner} a fork`,
        () => checkForkPerFile(modules, runner, generation[runner]),
      );
    }
  });
}

for (const { node, vitest } of GENERATIONS) {
  ifAllowed.test(`Vitest ${vitest}'s teardown is told from its tests (soak)`, {
    ignore: ignore || !IS_SOAK,
  }, async () => {
    using installed = await install({ node, vitest });
    await checkChanges(installed.modules, "vitest", vitest);
    await checkChanges(installed.modules, "vitest", vitest, "--parallel=2 --reuse-workers redis");
  });
}

// The lowest version that the manual promises, and the newest.
for (const node of ["20.10", "26"]) {
  ifAllowed.test(`run --parallel lifts node:test on Node.js ${node} (soak)`, {
    ignore: ignore || !IS_SOAK,
  }, async () => {
    using installed = await install({ node: pinnedVersion("node", node) });
    await checkLifting(installed.modules, "node", parseInt(node));
  });
}
