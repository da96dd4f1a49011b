// @ts-nocheck: tests need no type annotations
/** `--reuse-workers`. `generated_e2e_test.ts` tries the combinations of these cases. */
import {
  assertEquals,
  assertMatch,
  assertNotMatch,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { globalSetup } from "../testing/global_setup.ts";
import { LEAKS, packageOf } from "./_test_leaks.ts";
import { runProject } from "./_test_project.ts";
import { COUNTER, expectThat, ignore, REUSE, run, test } from "./_test_reuse.ts";

const FIRST_WITH_WORKER_FIXTURES = 3;
const FIRST_WITH_PROJECTS = 3;

test(
  "a file sees nothing of the file before it, in either order",
  [4],
  async (packages) => {
    // The file that leaks makes sure that it does, and so also runs after one that has looked.
    const tests = Object.entries(LEAKS).flatMap(([kind, { leave, isGone }]) => [
      [`${kind}_before`, expectThat(isGone)],
      [`${kind}_leak`, `${leave} expect(${isGone}).toBe(false);`],
      [`${kind}_after`, expectThat(isGone)],
    ]);
    if (IS_SOAK) {
      const serial = await run(packages, "", tests);
      assertEquals(serial.code, 0, serial.output);
    }

    const { code, output, runs } = await run(packages, REUSE, tests);
    assertEquals(code, 0, output);
    assertEquals(runs, tests.map(([name]) => `${name} 0`), output);
    assertStringIncludes(
      output,
      `${tests.length - 1} of ${tests.length} files ran in a reused worker.\n`,
    );
  },
);

test("mocks and modules are reset, and what a package sets up stays", [4, 5], async (packages) => {
  const files = {
    "module.mjs": "export const state = { count: 0 };",
    ...packageOf("polyfill", 'process.env.FROM_FILE ??= "read"; Reflect.polyfilled = () => true;'),
  };
  const module = 'import { state } from "../module.mjs";';
  const polyfill = 'import "polyfill";';
  const isSetUp = expectThat('Reflect.polyfilled() && process.env.FROM_FILE === "read"');
  const fetches = `const server = await kit.listen();
    server.on("connection", (socket) => socket.on("data", () =>
      socket.write("HTTP/1.1 200 OK\\r\\nContent-Length: 2\\r\\n\\r\\nok")));
    expect(await (await fetch("http://127.0.0.1:" + process.env.FIXED_PORT)).text()).toBe("ok");`;
  const tests = [
    ["counts", "state.count++;", module],
    [
      "mocks",
      "expect(state).toBe(1);",
      `${module} vi.mock("../module.mjs", () => ({ state: 1 }));`,
    ],
    ["mocks_late", 'vi.doMock("../module.mjs", () => ({ state: 2 }));'],
    ["counts_again", "expect(state.count).toBe(0);", module],
    ["exits", "expect(() => process.exit(1)).toThrow();"],
    ["loads", isSetUp, polyfill],
    ["does_not_load", "expect(process.env.FROM_FILE).toBe(undefined);"],
    ["loads_again", isSetUp, polyfill],
    ["fetches", fetches],
    ["fetches_again", fetches],
  ];
  const { code, output, runs } = await run(packages, REUSE, tests, { files });
  assertEquals(code, 0, output);
  assertEquals(runs, tests.map(([name]) => `${name} 0`), output);
});

test("a worker in doubt is replaced", [3], async (packages) => {
  const files = {
    ...packageOf("hooks", "globalThis.beforeEach(() => {});"),
    ...packageOf("clock", "exports.Date = Date;"),
  };
  // Each costs a process, and the quick run of `leaks_e2e_test.ts` has one of the same kind.
  const repeats = [
    ["changes_package", "counter.name = vi.fn();", COUNTER],
    ["changes_built_in", "Array.prototype.last = () => {};"],
    ["has_hooks", "", 'import "hooks";'],
  ];
  const doubts = [
    ["mocks_package", "", 'vi.mock("counter", () => ({}));'],
    ...IS_SOAK ? repeats : [],
    ["changes_module", '(await import("node:os")).default.hostname = () => "mine";'],
    ["has_child", '(await import("node:child_process")).spawn("cat").unref();'],
    ["has_watcher", '(await import("node:fs")).watch(kit.root).unref();'],
    [
      "has_thread",
      'new (await import("node:worker_threads")).Worker("setInterval(() => {}, 1e3)", { eval: true });',
    ],
    ["has_serializer", "expect.addSnapshotSerializer({ test: () => false, print: String });"],
    ["fakes_clock", 'vi.useFakeTimers({ toFake: ["Date"] }); await import("clock");'],
  ];
  const tests = [...doubts, ["last", ""]];
  const { code, output, runs } = await run(packages, REUSE, tests, { files });
  assertEquals(code, 0, output);
  assertEquals(runs, tests.map(([name], index) => `${name} ${index}`), output);
  assertStringIncludes(output, `${doubts.length} workers had to be replaced, 1 of them because`);
});

test("a worker is replaced once its heap has grown too far", [], async (packages) => {
  // The limit of the heap includes the young generation, whose default size depends on Node.js.
  const execArgv = ["--max-old-space-size=256", "--max-semi-space-size=8"];
  const config = packages.vitest < 4 ? { poolOptions: { forks: { execArgv } } } : { execArgv };
  const grows = "counter.kept = Array.from({ length: 21 }, () => new Array(1e6).fill(0.5));";
  const tests = [["small", ""], ["grows", grows, COUNTER], ["last", ""]];
  const { output, runs } = await run(packages, REUSE, tests, { config });
  assertEquals(runs, ["small 0", "grows 0", "last 1"], output);
  assertStringIncludes(output, "1 worker had to be replaced because the heap had grown too far.");
});

test("a fixture with the scope of a worker is torn down", [], async (packages) => {
  const head = `const test = globalThis.test.extend({ shared: [async ({}, use) => {
    await use(1);
    appendFileSync(kit.root + "/ran.log", "teardown " + process.pid + "\\n");
  }, { scope: "worker", auto: true }] });`;
  const { output, runs } = await run(packages, REUSE, [["first", ""], ["uses", "", head]]);
  assertEquals(runs, ["first 0", "uses 0", "teardown 0"], output);
}, FIRST_WITH_WORKER_FIXTURES);

test("reuse ends when many files have failed because of it", [], async (packages) => {
  const tests = [..."abcdefgh"].map((name) => [name, "expect(++counter.count).toBe(1);", COUNTER]);
  const { code, output, runs } = await run(packages, REUSE, tests);
  assertEquals(code, 0, output);
  assertEquals(runs.slice(-4), ["f 4", "f 5", "g 6", "h 7"], output);
  assertStringIncludes(output, "were not reused: too many files had failed in a reused worker.");
});

test("a package's own client learns of its closed connection when used", [4], async (packages) => {
  const client = `let socket;
    exports.connect = () => new Promise((resolve) => {
      socket = require("node:net").connect(new URL(process.env.REDIS_URL).port, "127.0.0.1", resolve);
      socket.on("close", () => exports.closeCount++);
    });
    exports.closeCount = 0;
    exports.use = (run) => run(socket);`;
  const head = 'import client from "client";';
  const uses = ["end()", 'write("PING")', "destroy()", "writable"].map((use, index) => [
    `use${index}`,
    `await kit.sleep(5);
    expect(client.closeCount).toBe(${index});
    client.use((socket) => socket.${use});
    await kit.sleep(5);
    expect(client.closeCount).toBe(${index + 1});
    await client.connect();`,
    head,
  ]);
  const tests = [["first", "await client.connect();", head], ...uses];
  const files = packageOf("client", client);
  const { code, output, runs } = await run(packages, REUSE, tests, { files });
  assertEquals([code, runs], [0, tests.map(([name]) => `${name} 0`)], output);
});

test("a crash of a reused worker stays a failure", [3], async (packages) => {
  const crashes = 'if (kit.isFirstCall("crash")) process.kill(process.pid, "SIGKILL");';
  const { code, output, runs } = await run(packages, REUSE, [["first", ""], ["crashes", crashes]]);
  assertEquals([code, runs], [1, ["first 0", "crashes 0"]], output);
  assertStringIncludes(output, "01_crashes.test.mjs ended the process of a reused worker");
});

test("--isolate file gives new forks to each file of a reused worker", [4], async (packages) => {
  const isNew = 'expect(await kit.redis("INCR files")).toBe(":1");';
  const tests = [..."abcde"].map((name) => [name, isNew]);
  const options = "--parallel=2 --reuse-workers --isolate file";
  // Files with a sequencer of their own must share their forks.
  const { code, output, runs } = await run(packages, options, tests, { config: { sequence: {} } });
  assertEquals([code, runs.length], [0, 5], output);
  assertMatch(output, /3 of 5 files ran in a reused worker.\n.*2 workers, 5 forks/);
});

for (const provider of ["v8", "istanbul"]) {
  test(`the coverage of ${provider} is that of the serial run`, [], async (packages) => {
    const files = {
      "src/parts.mjs": ["a", "b", "c", "unused"].map((name) =>
        `export function ${name}(flag) {\n  if (flag) {\n    return 1;\n  }\n  return 2;\n}\n`
      ).join(""),
    };
    const head = `import * as parts from "../src/parts.mjs"; ${COUNTER}`;
    const tests = [
      ["covers_nothing", ""],
      ["a", "parts.a(true); counter.count++;", head],
      ["b", "parts.b(true); parts.a(false);", head],
      // Only the attempt that counts may add to the coverage.
      ["c", "parts.c(counter.count); expect(counter.count).toBe(0);", head],
    ];
    const coverage = { enabled: true, provider, include: ["src/**"], reporter: ["json-summary"] };
    const withProvider = { ...packages, [`@vitest/coverage-${provider}`]: packages.vitest };

    const totals = [];
    for (const options of ["", REUSE]) {
      const { code, output, texts } = await run(withProvider, options, tests, {
        files,
        config: { coverage },
      });
      assertEquals(code, 0, output);
      if (options !== "") assertStringIncludes(output, "3 of 4 files ran in a reused worker");
      totals.push(JSON.parse(texts["coverage/coverage-summary.json"]).total);
    }
    assertEquals([totals[0].functions.covered, totals[1]], [3, totals[0]]);
  });
}

test("another project gets a new worker, and the run says so", [], async (packages) => {
  const projects = ["one", "other"].map((name) => ({ test: { name, globals: true } }));
  const { output, runs } = await run(packages, REUSE, [["a", ""]], { config: { projects } });
  assertEquals(runs, ["a 0", "a 1"], output);
  assertStringIncludes(output, "because the next file had another project or other settings.");
}, FIRST_WITH_PROJECTS);

test("another pool gets new workers, and the run says so", [], async (packages) => {
  const reasons = {
    "--pool=threads": "they are threads",
    // On Node.js 20, Vitest 2's vmForks crashes by itself when a collection comes at the wrong time.
    ...packages.vitest > 2 && { "--pool=vmForks": "the pool is vmForks" },
    "--no-isolate": "Vitest does not isolate the files",
  };
  for (const [flags, reason] of Object.entries(reasons)) {
    const { code, output } = await run(packages, REUSE, [["a", ""], ["b", ""]], { flags });
    assertEquals(code, 0, output);
    assertStringIncludes(output, `groundwork: Workers were not reused: ${reason}`);
  }
});

ifAllowed.test(
  "--reuse-workers says that it cannot reuse the workers of another runner",
  { ignore },
  async () => {
    const { code, output } = await runProject({
      options: `${REUSE} redis`,
      script: "node --test a.test.js",
      files: { "a.test.js": 'require("node:test")("passes", () => {});' },
    });
    assertEquals(code, 0, output);
    assertStringIncludes(output, "Workers were not reused: only those of Vitest 2 to 5 can be.");
    assertNotMatch(output, /ran in a reused/);
  },
);

ifAllowed.test("--reuse-workers needs --parallel", { ignore }, async () => {
  const { code, output } = await runProject({ options: "--reuse-workers redis", script: "true" });
  assertEquals(code, 2);
  assertStringIncludes(output, "--reuse-workers needs --parallel.");

  const options = { redis: true, reuseWorkers: true };
  assertThrows(() => globalSetup(options), TypeError, "reuseWorkers needs parallel");
});
