// @ts-nocheck: tests need no type annotations
/** The runner's side of `--reuse-workers`: the second try, `--fresh`, files that hang, and the check. */
import {
  assertEquals,
  assertMatch,
  assertNotMatch,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { PROGRAMS } from "../installed/_test_programs.ts";
import { globalSetup } from "../testing/global_setup.ts";
import { packageOf } from "./_test_leaks.ts";
import { runProject } from "./_test_project.ts";
import { GENERATIONS, Installations } from "./_test_runners.ts";

const ignore = Deno.build.os !== "linux";
const TIMEOUT_MS = 200_000;
const FIRST_NODE_WITH_SQLITE = 22;
const REUSE = "--parallel=1 --reuse-workers";
const VITEST = "vitest run --reporter=verbose --reporter=json --outputFile=report.json";
const VERSIONS = GENERATIONS.map(({ node, vitest }) => ({ node, vitest }))
  .filter(({ vitest }) => vitest >= 2);

const installations = new Installations();
globalThis.addEventListener("unload", () => installations[Symbol.dispose]());

/** Defines a test for each version of Vitest. All but one are soak tests. */
function test(name, quickMajor, run, isPossible = true) {
  for (const packages of VERSIONS) {
    const isQuick = packages.vitest === quickMajor;
    const title = `${name}, in Vitest ${packages.vitest}${isQuick ? "" : " (soak)"}`;
    const options = { ignore: ignore || !isPossible || !(isQuick || IS_SOAK) };
    ifAllowed.test(title, options, () => run(packages));
  }
}

function configOf(settings) {
  const test = { globals: true, fileParallelism: false, testTimeout: TIMEOUT_MS, ...settings };
  return `const pathOf = (file) => file.moduleId ?? file[1];
    class sequencer {
      sort(files) { return [...files].sort((a, b) => pathOf(a).localeCompare(pathOf(b))); }
    }
    export default { test: { ...${JSON.stringify(test)}, sequence: { sequencer } } };`;
}

/**
 * Runs test files, given by their names, in alphabetical order. `shared` is a package's state. Returns the
 * names of those that have failed, and for each try its file's name and the number of its process.
 */
async function run(packages, options, tests, { script = VITEST, files, config, reads = [] } = {}) {
  const testFiles = Object.entries(tests).map(([name, code]) => [
    `test/${name}.test.mjs`,
    `import fs from "node:fs";
    import shared from "shared";
    import kit from "../kit.cjs";
    fs.appendFileSync("ran.log", "${name} " + process.pid + "\\n");
    ${code}`,
  ]);
  const { code, output, texts } = await runProject({
    options,
    script,
    files: {
      ...packageOf("shared", "module.exports = { count: 0, rows: new Set() };"),
      ...Object.fromEntries(testFiles),
      ...files,
      "vitest.config.mjs": configOf(config),
    },
    modules: await installations.modulesFor(packages),
    reads: ["ran.log", "report.json", ...reads],
  });

  const tries = (texts["ran.log"]?.match(/.+/g) ?? []).map((line) => line.split(" "));
  const pids = [...new Set(tries.map(([, pid]) => pid))];
  const report = JSON.parse(texts["report.json"] ?? "{}");
  const failed = (report.testResults ?? []).filter(({ status }) => status === "failed")
    .map(({ name }) => /(\w+)\.test/.exec(name)[1]);
  const ran = tries.map(([name, pid]) => `${name} ${pids.indexOf(pid)}`);
  return { code, output, texts, report, failed, ran };
}

const testOf = (body) => `test("runs", async () => { ${body} });`;
/** It fails in a process where an earlier file has done the same, as the registration of a metric does. */
const REGISTERS = "expect(++shared.count).toBe(1);";
const SCRIPT_ID = "e0e1f9fabfc9d4800c877a703b823ac0578ff8db";

const SNAPSHOTS = `
  test("order", () => {
    expect({ id: 1, lines: ["tea", "milk"] }).toMatchInlineSnapshot();
  });
  test("total", () => {
    expect({ total: 7 }).toMatchInlineSnapshot();
  });
  test("tax", () => {
    expect({ tax: 1 }).toMatchInlineSnapshot();
  });`;
const WRITTEN = /"milk",\s+\],\s+\}\s+`[^`]+`\s+\{\s+"total": 7,\s+\}\s+`[^`]+`\s+\{\s+"tax": 1,/;

test("a second try begins as the first did, of which nothing is left", 3, async (packages) => {
  const tests = {
    a: testOf(`${REGISTERS} await kit.redis("SET earlier 1");`),
    b: `${SNAPSHOTS}
      test("files", async () => {
        console.log("count is", shared.count);
        expect(shared.count).toMatchSnapshot();
        await expect("text").toMatchFileSnapshot("count_" + shared.count + ".txt");
      });
      test("row", async () => {
        expect(await kit.redis("DEL earlier")).toBe(":1");
        expect(await kit.redis("SCRIPT EXISTS ${SCRIPT_ID}")).toBe(":0");
        await kit.redis('SCRIPT LOAD "return 1"');
        await kit.redis("INCR row");
        ${REGISTERS}
        expect(await kit.redis("DECR row")).toBe(":0");
        await kit.redis("SET later 1");
      });`,
    c: testOf(
      `expect([await kit.redis("GET row"), await kit.redis("GET later")]).toEqual(["0", "1"]);
      await kit.redis("SET schema_" + process.pid + " 1");
      shared.zone = "Asia/Tokyo";`,
    ),
    d: `afterEach(() => delete shared.zone);
      test("zone", () => expect(shared.zone).toBe(undefined));
      test("schema", async () => expect(await kit.redis("SETNX schema_" + process.pid + " 1")).toBe(":1"));
      test("hooks", () => {
        const { snapshotEnvironment } = __vitest_worker__.config.snapshotOptions;
        expect(Object.keys({ ...__vitest_mocker__, ...snapshotEnvironment }).join())
          .not.toMatch(/queueMock|saveSnapshotFile/);
      });`,
    e: testOf('await kit.redis("INCR users");'),
    // The earlier file's row fails it in any process.
    f: testOf(`const count = Number((await kit.redis("INCR users")).slice(1));
      for (let row = 0; row < count; row++) shared.rows.add(Math.random());
      expect(shared.rows.size).toBe(1);`),
    g: testOf(REGISTERS),
    h_named: testOf(REGISTERS),
    i: SNAPSHOTS,
  };
  const [inB, inI, snap, obsolete, ...raw] = [
    "b.test.mjs",
    "i.test.mjs",
    "__snapshots__/b.test.mjs.snap",
    "__snapshots__/g.test.mjs.snap",
    "count_0.txt",
    "count_1.txt",
  ].map((name) => `test/${name}`);
  const project = {
    script: `${VITEST} --update`,
    files: { [obsolete]: "// Vitest Snapshot v1\n\nexports[`gone 1`] = `1`;\n" },
    reads: [inB, inI, snap, obsolete, ...raw],
  };

  const reused = await run(packages, `${REUSE} --fresh test/*_named redis`, tests, project);
  const plain = IS_SOAK ? [await run(packages, "--parallel=1 redis", tests, project)] : [];
  for (const { code, output, texts, report, failed } of [...plain, reused]) {
    assertEquals([code, failed, report.numTotalTests], [1, ["f"], 17], output);
    assertStringIncludes(output, "AssertionError: expected 2 to be 1");
    assertEquals(output.match(/count is \d/g), ["count is 0"], output);

    assertMatch(texts[inB], WRITTEN);
    assertMatch(texts[inI], WRITTEN);
    assertStringIncludes(texts[snap], "exports[`files 1`] = `0`;");
    assertEquals([obsolete, ...raw].map((name) => texts[name]), [undefined, "text", undefined]);
    assertMatch(output, /Snapshots +8 written/);
  }

  const { ran, output } = reused;
  assertEquals(ran.join(), "a 0,b 0,b 1,c 2,d 2,d 3,e 4,f 4,f 5,g 6,h_named 7,i 6", output);
  assertEquals(output.match(/(?<=^groundwork: )(?:test\/|To give).*/gm), [
    "test/b.test.mjs failed in a reused worker, and passed in a new process, which counts. " +
    "The first error was: expected 2 to be 1 // Object.is equality",
    "test/d.test.mjs failed in a reused worker, and passed in a new process, which counts. " +
    "The first error was: expected 'Asia/Tokyo' to be undefined // Object.is equality",
    "test/f.test.mjs failed in a reused worker, and again in a new process.",
    "To give those files a new process from the start, add --fresh test/b.test.mjs --fresh test/d.test.mjs",
  ]);
});

test(
  "every kind of failure gets a second try, on a fork that is new if the first was",
  0,
  async (packages) => {
    const isNew = 'expect(await kit.redis("INCR tries")).toBe(":1");';
    const tests = {
      a: testOf(REGISTERS),
      b: `${isNew} ${REGISTERS} ${testOf("")}`,
      c: testOf(REGISTERS),
      d: `afterAll(() => { ${REGISTERS} }); ${testOf(isNew)}`,
      e: testOf(REGISTERS),
      f: testOf(`if (shared.count) Promise.reject(new Error("Unheard")); ${isNew}`),
    };
    const { code, output, ran } = await run(packages, `${REUSE} --isolate file redis`, tests);
    assertEquals([code, ran.join()], [0, "a 0,b 0,b 1,c 2,d 2,d 3,e 4,f 4,f 5"], output);
  },
);

test(
  "a failure stands if a second try would see what the first has left elsewhere",
  4,
  async (packages) => {
    const files = {
      "job.txt": "",
      "server.cjs": `let count = 0;
      require("node:http").createServer((_, response) => response.end(String(++count)))
        .listen(process.env.FIXED_PORT, "127.0.0.1", () => require("node:fs").mkdirSync("listens"));`,
    };
    const tests = {
      a: testOf(REGISTERS),
      b: testOf(`const wasThere = fs.existsSync("marker");
      fs.writeFileSync("marker", "");
      expect(wasThere).toBe(true);`),
      c: testOf(`const jobs = (await fs.promises.readdir(".")).filter((name) => name === "job.txt");
      fs.rmSync("job.txt", { force: true });
      expect(jobs).toEqual([]);`),
      d: testOf('expect(await kit.get(process.env.FIXED_PORT)).not.toBe("1");'),
      // Files that it writes before it reads them, or removes again, make no difference to a second try.
      e: testOf(`fs.writeFileSync("draft", "text");
      fs.readFileSync("draft");
      fs.mkdirSync("scratch");
      fs.rmdirSync("scratch");
      // Nor does the port through which the test helpers control a fork.
      const { connect, Socket } = await import("node:net");
      const run = Socket[Symbol.for("groundwork.parallel")];
      const { controlPort } = run.findFork(Number(new URL(process.env.REDIS_URL).port)).descriptor;
      await new Promise((resolve) => connect(controlPort, "127.0.0.1", resolve).end());
      ${REGISTERS}`),
    };
    const script = `node server.cjs & trap "kill $!" EXIT
    until [ -e listens ]; do sleep 0.1; done; ${VITEST}`;

    const { output, failed, ran } = await run(packages, `${REUSE} redis`, tests, { files, script });
    assertEquals([failed, ran.join()], [["b", "c", "d"], "a 0,b 0,c 0,d 0,e 0,e 1"], output);
    assertEquals(output.match(/(?<=cannot be restored: )\D*?(?=\d|\.$)/gm), [
      "marker has changed after the file read it",
      "the project's folder has changed after the file read it",
      "groundwork does not run the server at localhost:",
    ], output);
  },
);

test("a failure stands if its file has since made what it lacked", 3, async (packages) => {
  const lacks = (use, make) =>
    `test("uses", async () => { ${use} }); test("makes", () => { ${make} });`;
  const tests = {
    a: lacks(
      'const path = "./client"; await import(path);',
      'fs.writeFileSync("test/client.mjs", "");',
    ),
    b: lacks('fs.writeFileSync("out/report", "");', 'fs.mkdirSync("out", { recursive: true });'),
    c: lacks('fs.copyFileSync("kit.cjs", "to/kit");', 'fs.mkdirSync("to", { recursive: true });'),
    d: lacks('fs.chmodSync("tool", 0o755);', 'fs.writeFileSync("tool", "");'),
    e: lacks('require("./built");', 'fs.writeFileSync("test/built.json", "1");'),
  };
  if (packages.node >= FIRST_NODE_WITH_SQLITE) {
    tests.f = `const db = new (require("node:sqlite").DatabaseSync)("shop.db");
      ${lacks('db.exec("SELECT * FROM t");', 'db.exec("CREATE TABLE IF NOT EXISTS t (a)");')}`;
  }

  // A file before each makes sure that its worker is a reused one.
  const pairs = Object.entries(tests).flatMap((
    [name, code],
  ) => [[`${name}0`, testOf("")], [`${name}1`, code]]);
  const { output, failed } = await run(packages, `${REUSE} redis`, Object.fromEntries(pairs));
  assertEquals(failed, Object.keys(tests).map((name) => `${name}1`), output);
});

test("a pattern of --fresh that matches no file is named", 0, async (packages) => {
  const tests = { a: testOf(""), b: testOf("") };
  const { output, ran } = await run(
    packages,
    `${REUSE} --fresh b.test --fresh tset/a redis`,
    tests,
  );
  assertEquals(
    output.match(/No test file.*/g),
    ["No test file of this run matches --fresh tset/a"],
    output,
  );
  assertEquals(ran, ["a 0", "b 1"], output);
});

/** In these, the worker has no fork when `b` begins, `d` does not use it, and `f` does. */
const WITHOUT_CHECKPOINTS = {
  a: testOf(REGISTERS),
  b: testOf(`expect(await kit.redis("INCR tries")).toBe(":1"); ${REGISTERS}`),
  c: testOf(REGISTERS),
  d: testOf(REGISTERS),
  e: testOf(REGISTERS),
  f: testOf(`expect(await kit.redis("INCR tries")).toBe(":2"); ${REGISTERS}`),
};

function assertStands({ code, output, failed, ran }, reason) {
  assertEquals([code, failed, ran.join()], [1, ["f"], "a 0,b 0,b 1,c 2,d 2,d 3,e 4,f 4"], output);
  assertStringIncludes(
    output,
    "groundwork: test/f.test.mjs failed in a reused worker, which may be the cause. It got no " +
      `second try, since the data that it began with cannot be restored: ${reason}`,
  );
  assertStringIncludes(output, "--fresh test/f.test.mjs\n");
}

test(
  "under --real, a failure stands if its file has used an earlier file's fork",
  0,
  async (packages) => {
    const result = await run(packages, `${REUSE} --real=any redis`, WITHOUT_CHECKPOINTS);
    assertStands(result, "an installed server is too slow to copy");
  },
  PROGRAMS.redis !== undefined,
);

test(
  "under --docker, a failure stands if its file has used an earlier file's fork",
  0,
  async (packages) => {
    const script = `docker run -d --name db -p 6379 redis:7
    REDIS_URL=redis://$(docker port db 6379 | head -1) ${VITEST}`;
    const result = await run(packages, `${REUSE} --docker`, WITHOUT_CHECKPOINTS, { script });
    assertStands(result, "a container is too slow to copy");
  },
);

test("a container that the first try has started is removed", 0, async (packages) => {
  const tests = {
    a: testOf(REGISTERS),
    b: testOf(`const { execSync } = await import("node:child_process");
      execSync("docker run -d --name own -p 6379 redis:7");
      process.env.REDIS_URL = "redis://" + String(execSync("docker port own 6379")).split("\\n")[0];
      expect(await kit.redis("INCR tries")).toBe(":1");
      ${REGISTERS}`),
  };
  const { code, output, ran } = await run(packages, `${REUSE} --docker`, tests);
  assertEquals([code, ran.join()], [0, "a 0,b 0,b 1"], output);
});

const HANGS = {
  a: testOf(""),
  b: `test("fails", () => { console.log("Before the hang"); throw new Error("Failed early"); }, ${TIMEOUT_MS});
    test("waits", () => new Promise((resolve) => setTimeout(resolve, 500)), ${TIMEOUT_MS});
    test("hangs", async () => {
      // The runner answers once it has taken the earlier reports.
      await __vitest_worker__.rpc.getCountOfFailedTests();
      fs.writeFileSync("hangs", "");
      await new Promise(() => setInterval(() => {}, 1000));
    }, ${TIMEOUT_MS});`,
};
const HELD_OUTPUT = "Its output so far:\n  Before the hang\n  FAIL fails: Failed early\n";

test("an interrupted file is named, with its output and its failures", 4, async (packages) => {
  const script = `(until [ -e hangs ]; do sleep 0.1; done; kill $PPID) & exec ${VITEST}`;
  const { code, output } = await run(packages, `${REUSE} redis`, HANGS, { script });
  assertEquals(code, 143, output);
  assertStringIncludes(output, `groundwork: test/b.test.mjs had not finished. ${HELD_OUTPUT}`);
  assertNotMatch(output, /a.test.mjs had not/);
});

test("a file that hangs is named while the run goes on", 0, async (packages) => {
  const script = `${VITEST} 2>errors & runner=$!
    for wait in $(seq 600); do grep -q "no progress" errors && break; sleep 0.1; done
    kill $runner; wait $runner || cat errors`;
  const tests = { ...HANGS, a: `test("runs", () => {}, ${TIMEOUT_MS});` };
  const config = { testTimeout: 1, hookTimeout: 1 };
  const { output } = await run(packages, `${REUSE} redis`, tests, { script, config });
  assertStringIncludes(
    output,
    "groundwork: test/b.test.mjs has made no progress for 5 s in a reused worker. " +
      `If it hangs, name it with --fresh. ${HELD_OUTPUT}`,
  );
});

const CHECKED = {
  a: testOf(`${REGISTERS} expect(await kit.redis("INCR runs")).toBe(":1");`),
  b: `describe("suite", () => {
      test("needs a", () => expect(shared.count).toBe(1));
      test.skipIf(shared.count)("skips", () => {});
      test("at " + Math.random(), () => {});
    });`,
};

test("the check lists each test whose result differs", 4, async (packages) => {
  const { code, output, ran } = await run(packages, `${REUSE}=check redis`, CHECKED);
  assertEquals([code, ran.join()], [1, "a 0,b 1,a 2,b 2"], output);
  assertEquals(output.match(/(?<=^groundwork: ).*/gm).slice(-4), [
    "test/b.test.mjs > suite > needs a fails in a new process, but passes with --reuse-workers.",
    "test/b.test.mjs > suite > skips passes in a new process, but is skipped with --reuse-workers.",
    "The exit code is 1, but 0 with --reuse-workers.",
    "The check has failed. Unless those tests are flaky, name their files with --fresh, " +
    "or run without --reuse-workers.",
  ], output);
});

test("the check ignores a try that does not count", 0, async (packages) => {
  const tests = { a: CHECKED.a, b: testOf(REGISTERS) };
  const { code, output } = await run(packages, `${REUSE}=check redis`, tests);
  assertEquals(code, 0, output);
  assertMatch(output, /with and without --reuse-workers agree in 2 results\.\n$/);
});

ifAllowed.test("wrong uses of --fresh and of the check are refused", { ignore }, async () => {
  const refusals = {
    "--parallel --fresh a": "--fresh needs --reuse-workers.",
    "--parallel --reuse-workers=chek": '--reuse-workers takes no value or "check", not "chek".',
  };
  for (const [options, refusal] of Object.entries(refusals)) {
    const { code, output } = await runProject({ options: `${options} redis`, script: "true" });
    assertEquals(code, 2, output);
    assertStringIncludes(output, refusal);
  }

  const options = { redis: true, parallel: true, fresh: ["a"] };
  assertThrows(() => globalSetup(options), TypeError, "fresh needs reuseWorkers");
});
