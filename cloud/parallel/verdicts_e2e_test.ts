// @ts-nocheck: tests need no type annotations
/** Suites whose result a parallel run could change. `generated_e2e_test.ts` tries their combinations. */
import { assertEquals, assertMatch, assertNotMatch, assertStringIncludes } from "@std/assert";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { until } from "../../_internal/testing/until.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { runProject, twoFiles } from "./_test_project.ts";
import { Installations } from "./_test_runners.ts";

const ignore = Deno.build.os !== "linux";
const TIMEOUT_MS = 200_000;
const KIT = 'const kit = require("../kit.cjs");';
const PACKAGES = { node: 22, jest: 29, mocha: 11, mochawesome: 7, portfinder: 1, "dotenv-cli": 8 };

const installations = new Installations();
globalThis.addEventListener("unload", () => installations[Symbol.dispose]());

function test(name, run) {
  ifAllowed.test(name, { ignore: ignore || (name.includes("(soak)") && !IS_SOAK) }, run);
}

async function run(script, files, { options = "", packages = PACKAGES, reads = [] } = {}) {
  const modules = await installations.modulesFor(packages);
  return runProject({ options: `--parallel=2 ${options}redis`, script, files, modules, reads });
}

const ISOLATED = { options: "--isolate file " };
const IS_NEW = 'if (await kit.redis("INCR files") !== ":1") throw new Error("Not new");';

function filesNamed(names, extension, textOf) {
  return Object.fromEntries(
    [...names].map((name) => [`test/${name}.test.${extension}`, textOf(name)]),
  );
}

function runJest(flags, files, config = {}, options = {}) {
  const text = JSON.stringify({ transform: {}, testTimeout: TIMEOUT_MS, ...config });
  const all = { ...files, "jest.config.js": `module.exports = ${text};` };
  return run(`jest --no-cache ${flags}`, all, options);
}

test("a list before Jest's --runInBand does not take the filter after it (soak)", async () => {
  const files = {
    ...twoFiles("js", () => 'test("passes", () => {});'),
    ...filesNamed(["db/c", "db/d"], "js", () => 'test("fails", () => expect(1).toBe(2));'),
  };
  const { code, output } = await runJest(
    "--testPathIgnorePatterns dist --runInBand test/db",
    files,
  );
  assertEquals(code, 1, output);
  assertMatch(output, /Tests: +2 failed, 2 total/);
});

test("Jest shows a failure with a BigInt, and one with a circular error", async () => {
  const bodies = {
    a: "expect(41n).toBe(42n);",
    b: `const request = {};
      request.res = { req: request };
      throw Object.assign(new Error("Status 500"), { request });`,
  };
  const files = twoFiles(
    "js",
    (name) => `test("passes", () => {}); test("fails", () => { ${bodies[name]} });`,
  );
  const { output } = await runJest("-i", files);
  assertMatch(output, /Tests: +2 failed, 2 passed/);
  assertMatch(output, /Expected: 42n/);
  assertMatch(output, /^ +Status 500$/m);
});

test("a file that ends its worker of Jest gets no second try, and the other worker ends too", async () => {
  const bodies = {
    a: `await kit.meet("started", "a");
      if (await kit.redis("INCR tries") === ":1") process.exit(3);
      fs.writeFileSync("retried", "");`,
    b: `fs.writeFileSync("pid", String(process.pid));
      await kit.meet("started", "b");
      while (!fs.existsSync("retried")) await new Promise((resolve) => setTimeout(resolve, 10));`,
  };
  const files = twoFiles(
    "js",
    (name) =>
      `${KIT} const fs = require("node:fs"); test("runs", async () => { ${bodies[name]} });`,
  );
  const { code, output, texts } = await runJest("-i", files, {}, { reads: ["pid"] });
  assertEquals(code, 3, output);
  assertStringIncludes(output, "groundwork: A test ended its process with exit code 3");
  // A process that has ended has no command line, even before it is reaped.
  await until(() =>
    Deno.readTextFile(`/proc/${texts.pid}/cmdline`).then((text) => !text, () => true)
  );
});

test("a log after the end of a file fails Jest, as in a serial run (soak)", async () => {
  const files = {
    "test/a.test.js": `${KIT} test("is late", () => {
      kit.meet("late", "a").then(() => {});
      const timer = setInterval(() => {
        console.log("late");
        if (require("node:fs").existsSync("ended")) clearInterval(timer);
      }, 10);
    });`,
    "test/b.test.js": `${KIT} test("outlasts it", async () => {
      const fs = require("node:fs");
      await kit.meet("late", "b");
      while (!fs.readFileSync("output", "utf8").includes("Cannot log after tests are done")) {
        await new Promise((resolve) => setTimeout(resolve, 10));
      }
      fs.writeFileSync("ended", "");
    });`,
  };
  const { code, output } = await runJest("-i 2>output || { grep ^Tests: output; exit 7; }", files);
  assertEquals(code, 7, output);
  assertMatch(output, /Tests: +2 passed/);
});

test("a check in Jest's globalTeardown fails the run, although all tests pass (soak)", async () => {
  const files = {
    ...twoFiles("js", (name) => `${KIT} test("leaks", () => kit.redis("SET ${name} 1"));`),
    "teardown.js": `module.exports = async () => {
      if (await require("./kit.cjs").redis("DBSIZE") !== ":0") throw new Error("Rows leaked");
    };`,
  };
  const { code, output } = await runJest("-i", files, { globalTeardown: "./teardown.js" });
  assertEquals(code, 1, output);
  assertStringIncludes(output, "groundwork: Jest's own process used the original redis");
});

test("--isolate file gives Jest 27 workers even where it would use none (soak)", async () => {
  const files = twoFiles("js", () => `${KIT} test("is new", async () => { ${IS_NEW} });`);
  const options = { options: "--parallel=1 --isolate file ", packages: { node: 20, jest: 27 } };
  const { code, output } = await runJest("-i", files, {}, options);
  assertEquals(code, 0, output);
});

function runVitest(major, flags, files, config = {}, options = {}) {
  const text = JSON.stringify({ test: { globals: true, testTimeout: TIMEOUT_MS, ...config } });
  const all = { ...files, "vitest.config.mjs": `export default ${text};` };
  return run(`vitest run ${flags}`, all, { ...options, packages: { node: 22, vitest: major } });
}

const vitestFile = (body) => `import kit from "../kit.cjs"; test("runs", async () => { ${body} });`;

test("an optional value before Vitest's serial flag does not take the filter after it (soak)", async () => {
  const files = filesNamed(["f1", "f2", "f3"], "mjs", () => vitestFile(""));
  const { code, output } = await runVitest(3, "--silent --no-file-parallelism f1 f2", files);
  assertEquals(code, 0, output);
  assertMatch(output, /Tests +2 passed/);
});

for (const major of [3, 4]) {
  test(`--isolate file isolates the vmThreads of Vitest ${major} (soak)`, async () => {
    const files = filesNamed("abcd", "mjs", () => vitestFile(IS_NEW));
    const { code, output } = await runVitest(major, "", files, { pool: "vmThreads" }, ISOLATED);
    assertEquals(code, 0, output);
    assertMatch(output, /, 4 forks/);
  });
}

test("--isolate file is refused if a project of Vitest keeps its files in one worker (soak)", async () => {
  const projects = [{ test: { globals: true, poolOptions: { forks: { singleFork: true } } } }];
  const files = twoFiles("mjs", () => vitestFile(""));
  const { code, output } = await runVitest(3, "", files, { projects }, ISOLATED);
  assertEquals(code, 1, output);
  assertStringIncludes(output, "groundwork: Cannot give each test file its own forks: Vitest");
});

test("the groupOrder of Vitest's projects keeps its files on one fork", async () => {
  const projects = ["seed", "[ab]"].map((files, index) => ({
    test: {
      name: `group${index}`,
      globals: true,
      testTimeout: TIMEOUT_MS,
      include: [`test/${files}.test.mjs`],
      sequence: { groupOrder: index + 1 },
    },
  }));
  const files = {
    "test/seed.test.mjs": vitestFile('await kit.redis("SET table 1");'),
    ...twoFiles("mjs", () => vitestFile('expect(await kit.redis("GET table")).toBe("1");')),
  };
  const { code, output } = await runVitest(4, "", files, { projects });
  assertEquals(code, 0, output);
  assertStringIncludes(output, "serially: Vitest's sequence.groupOrder orders the files");
});

const MOCHA = "mocha --timeout 0";
/** True in exactly one of the processes that load a file. */
const IS_FIRST = `(() => {
  try { return require("node:fs").mkdirSync("first") ?? true; } catch { return false; }
})()`;

function titlesOf(output) {
  return [...output.matchAll(/✔ (?<title>\w+)/g)].map(({ groups }) => groups.title).sort().join();
}

test("Mocha runs each file once, in whatever order its copies load them", async () => {
  const files = {
    ...twoFiles(
      "js",
      (name) =>
        `${KIT} describe("suite", () => it("${name}", () => kit.meet("started", String(process.pid))));`,
    ),
    "rotate.cjs": `const names = process.env.GROUNDWORK_WORKER?.endsWith(".1") ? "ba" : "ab";
      module.exports = { spec: [...names].map((name) => "test/" + name + ".test.js") };`,
  };
  const { code, output } = await run(`${MOCHA} --config rotate.cjs`, files);
  assertEquals([code, titlesOf(output)], [0, "a,b"], output);
});

test("Mocha fails if the copy that runs a file lacks some of its tests", async () => {
  const files = {
    "test/a.test.js": `${KIT} const isFirst = ${IS_FIRST};
      if (isFirst) describe("extra", () => it("extra", () => {}));
      before(() => isFirst && kit.meet("ran", "first"));
      describe("a", () => it("a", () => kit.meet("ran", "second")));`,
  };
  const { code, output } = await run(MOCHA, files);
  assertEquals(code, 1, output);
  assertStringIncludes(
    output,
    "test/a.test.js has 2 tests in one worker, but 1 in the one that ran it",
  );
});

test("Mocha runs the suites of a root before() once", async () => {
  const files = {
    ...twoFiles("js", (name) => `describe("suite", () => it("${name}", () => {}));`),
    "test/late.js":
      'before(async () => { await null; describe("late", () => it("c", () => {})); });',
  };
  const { code, output } = await run(MOCHA, files);
  assertEquals([code, titlesOf(output)], [0, "a,b,c"], output);
});

test("Mocha runs an it.only outside of all suites once", async () => {
  const files = { "test/a.js": 'it.only("a", () => {});', "test/b.js": 'it("b", () => {});' };
  const { code, output } = await run(MOCHA, files);
  assertEquals([code, titlesOf(output)], [0, "a"], output);
});

test("--isolate file isolates Mocha's files whose suites come from a helper", async () => {
  const files = {
    "helper.cjs": 'module.exports = (test) => describe("suite", () => it("runs", test));',
    ...twoFiles("js", () => `${KIT} require("../helper.cjs")(async () => { ${IS_NEW} });`),
  };
  const { code, output } = await run(MOCHA, files, ISOLATED);
  assertEquals(code, 0, output);
});

test("--isolate file is refused for the files inside one suite of Mocha", async () => {
  const files = {
    "all.cjs":
      'describe("all", () => { require("./test/a.test.js"); require("./test/b.test.js"); });',
    ...twoFiles("js", () => 'it("runs", () => {});'),
  };
  const { code, output } = await run(`${MOCHA} all.cjs`, files, ISOLATED);
  assertEquals(code, 1, output);
  assertStringIncludes(output, "groundwork: Cannot give each test file its own forks: Mocha has");
});

test("mochawesome reports the contexts of tests, and the hooks with their errors", async () => {
  const files = {
    "test/a.js": `const addContext = require("mochawesome/addContext");
      describe("a", () => {
        afterEach(function () { addContext(this, "from the hook"); });
        it("runs", function () { addContext(this, "from the test"); });
      });`,
    "test/b.js":
      'describe("b", () => { before(() => { throw new Error("No table"); }); it("waits"); });',
  };
  const script = `${MOCHA} -R mochawesome -O reportDir=.,html=false`;
  const { texts } = await run(script, files, { reads: ["mochawesome.json"] });
  const [a, b] = JSON.parse(texts["mochawesome.json"]).results[0].suites;
  assertEquals(JSON.parse(a.tests[0].context), ["from the test", "from the hook"]);
  assertEquals(a.afterHooks.length, 1);
  assertEquals(b.beforeHooks.map(({ err }) => err.message), ["Error: No table"]);
});

test("a root after() of Mocha may end the process", async () => {
  const files = {
    ...twoFiles("js", (name) => `describe("suite", () => it("${name}", () => {}));`),
    "test/exit.js": "after(() => process.exit(0));",
  };
  const { code, output } = await run(MOCHA, files);
  assertEquals([code, titlesOf(output)], [0, "a,b"], output);
});

test("a working folder that a file of Mocha leaves fails the run, but not a restored one", async () => {
  for (const [last, expected] of [["", 1], ['process.chdir("..");', 0]]) {
    const body = `process.chdir("test"); await null; ${last}`;
    const files = twoFiles("js", (name) => `it("t", async () => { ${name === "a" ? body : ""} });`);
    const { code, output } = await run(MOCHA, files);
    assertEquals(code, expected, output);
    assertEquals(output.includes("changed the working folder"), expected === 1, output);
  }
});

const NODE_TEST = "node --test --test-concurrency=1 test/a.test.js test/b.test.js";

function nodeTests(body) {
  return twoFiles("js", (name) =>
    `${KIT} const assert = require("node:assert/strict");
    const name = "${name}";
    require("node:test")(name, async () => { ${body} });`);
}

test("the programs that use the original after a test has written fail the run, but no clean-up", async () => {
  const files = {
    ...nodeTests('await kit.redis("INCR drafts"); await kit.meet("polled", "tests");'),
    "audit.cjs": 'require("./kit.cjs").redis("GET drafts");',
    "clean.cjs": 'require("./kit.cjs").redis("FLUSHALL");',
    "beside.cjs": `const kit = require("./kit.cjs");
      const socket = require("node:net").connect(new URL(process.env.REDIS_URL).port, "localhost");
      socket.write(process.argv[2] + "\\r\\n");
      socket.once("data", () => kit.meet("ready", process.argv[2][0])).on("error", () => {});
      process.on("SIGTERM", () => socket.end("QUIT\\r\\n"));`,
    "subscriber.cjs": 'require("./beside.cjs");',
    "poller.cjs": `const kit = require("./kit.cjs");
      (async () => {
        while (!require("node:fs").existsSync("polled.tests")) await kit.redis("LPOP mails");
        await kit.redis("LPOP mails");
        await kit.meet("polled", "poller");
      })();`,
  };
  const script =
    `node beside.cjs PING & idle=$!; node subscriber.cjs "SUBSCRIBE mails" & subscriber=$!
    until [ -e ready.P ] && [ -e ready.S ]; do sleep 0.1; done
    node poller.cjs & ${NODE_TEST}; node audit.cjs; node clean.cjs; kill $idle $subscriber; wait`;
  const { code, output } = await run(script, files);
  assertEquals(code, 1, output);
  assertEquals(output.match(/(?<=^groundwork: ).*(?= the original redis)/gm), [
    "subscriber.cjs waited for messages from",
    "poller.cjs used",
    "audit.cjs used",
  ], output);
});

test("a check after tests that have only read does not fail the run", async () => {
  const files = nodeTests('await kit.redis("GET seed");');
  const { output } = await run(`node seed.cjs; ${NODE_TEST} >/dev/null; node seed.cjs`, files);
  assertMatch(output, /^groundwork: 2 workers, 2 forks, [\d.]+ s\n$/);
});

/** Starts a server that the preload cannot reach, as it cannot reach `redis-server`, and counts there. */
const COUNT_ON_OWN_SERVER = `
  const code = "let count = 0; http.createServer((_, r) => r.end(String(++count)))" +
    ".listen(" + port + ", console.log).on('error', console.log)";
  const server = require("node:child_process").spawn("env", ["-i", process.execPath, "-e", code]);
  await require("node:events").once(server.stdout, "data");
  const count = await kit.get(port);`;

test("two workers that have found the same free port do not share the program there", async () => {
  const files = nodeTests(`
    const port = await require("portfinder").getPortPromise({ port: ${freePort()}, host: "127.0.0.1" });
    await kit.meet("found", name);
    ${COUNT_ON_OWN_SERVER}
    server.kill();
    assert.equal(count, "1");`);
  const { code, output } = await run(NODE_TEST, files);
  assertEquals(code, 0, output);
});

test("the wait for a fixed port does not count against a timeout of Mocha", async () => {
  // The copy that gets the port keeps it for longer than the other one's hook may take.
  const files = {
    "test/a.js": `const server = require("node:http").createServer();
      before(function (done) { this.timeout(1500); server.listen(process.env.FIXED_PORT, done); });
      after(() => { server.close(); });
      it("a", () => new Promise((resolve) => setTimeout(resolve, 2500)));`,
  };
  const { code, output } = await run(MOCHA, files);
  assertEquals([code, titlesOf(output)], [0, "a"], output);
});

for (const start of ["node --env-file=.env.test", "dotenv -e .env.test -- node"]) {
  test(`the NODE_OPTIONS of a file apply under ${start}`, async () => {
    const files = {
      ...nodeTests("assert.equal(globalThis.isPrepared, true); await kit.check(name);"),
      ".env.test": 'NODE_OPTIONS="--require ./prepare.cjs"',
      "prepare.cjs": "globalThis.isPrepared = true;",
    };
    const { code, output } = await run(`node seed.cjs; ${NODE_TEST.replace("node", start)}`, files);
    assertEquals(code, 0, output);
  });
}

test("the run ends after a client has left at once", async () => {
  const files = {
    "probe.cjs": `const socket = require("node:net").connect(process.env.PGPORT, "127.0.0.1");
      socket.on("connect", () => socket.destroy());`,
  };
  const { code, output } = await runProject({
    options: "--parallel postgres",
    script: "node probe.cjs",
    files,
  });
  assertEquals(code, 0, output);
  assertNotMatch(output, /original/);
});
