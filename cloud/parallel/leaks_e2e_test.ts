// @ts-nocheck: tests need no type annotations
/** What a reused worker resets, what it keeps whole, and what ends it. */
import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { API_HEAD, apiFilesIn, blindUseOf, USES } from "./_test_api.ts";
import { catalogOf } from "./_test_catalog.ts";
import { packageOf } from "./_test_leaks.ts";
import { COUNTER, installations, REUSE, run, test } from "./_test_reuse.ts";
import { SAFE_API } from "./preload/vitest_api.ts";

const SAFE_NAMES = Object.entries(SAFE_API).flatMap(([part, names]) =>
  names.map((name) => part === "vitest" ? name : `${part}.${name}`)
);
/** Gives a file a `require()`, and the modules of Node.js as `node.NAME`. */
const REQUIRE = `import { createRequire } from "node:module";
  const require = createRequire(import.meta.url);
  const node = new Proxy({}, { get: (_, name) => require("node:" + name) });`;

/** Returns the names of the files that were the last of their process, apart from the last of all. */
function listEnding(runs) {
  const pairs = runs.map((run) => run.split(" "));
  return pairs.slice(0, -1).filter(([, process], index) => pairs[index + 1][1] !== process)
    .map(([name]) => name);
}

/** Asserts that all files pass at their first try, in one process. */
async function assertKept(packages, tests, options) {
  const { code, output, runs } = await run(packages, REUSE, tests, options);
  assertEquals([code, listEnding(runs), runs.length], [0, [], tests.length], output);
}

/** Asserts that all files pass at their first try, and that each is the last of its process. */
async function assertReplaced(packages, tests, options) {
  const { code, output, runs } = await run(packages, REUSE, [...tests, ["last", ""]], options);
  assertEquals([code, listEnding(runs)], [0, tests.map(([name]) => name)], output);
  assertEquals(runs.length, tests.length + 1, output);
}

ifAllowed.test("each part of Vitest's API that counts as safe has a use to test", () => {
  assertEquals(Object.keys(USES).sort(), SAFE_NAMES.toSorted());
});

/** Runs the uses of some functions, each in a file that first compares itself with the first file. */
async function assertSafe(packages, names) {
  const compares = (hasMock) =>
    `test("sees nothing", async () => {
      const seen = JSON.stringify(await observe());
      if (kit.isFirstCall("observed")) writeFileSync(kit.root + "/observed", seen);
      expect(seen).toBe(readFileSync(kit.root + "/observed", "utf8"));
      if (!${hasMock}) expect([early.rate(), vi.isMockFunction(early.rate)]).toEqual([91, false]);
    });`;
  const fileOf = (name, { top = "", body = "" }) => [
    name.replace(".", "_"),
    body,
    `import { readFileSync, writeFileSync } from "node:fs";
    ${API_HEAD} ${compares(top.includes("early"))} ${top}`,
  ];

  const uses = names.flatMap((name) =>
    USES[name].filter(({ since = 0 }) => packages.vitest >= since).map((use) => fileOf(name, use))
  );
  const tests = [fileOf("first", {}), ...uses, fileOf("last", {})];
  await assertKept(packages, tests, { files: apiFilesIn("test"), config: { allowOnly: true } });
}

test("no safe part of Vitest's API reaches the next file", [], async (packages) => {
  const { api } = await catalogOf(await installations.modulesFor(packages));
  await assertSafe(packages, SAFE_NAMES.filter((name) => api.includes(name)));
});

test("mock factories, spies and settings do not reach the next file", [3], async (packages) => {
  const names = ["mock", "importMock", "spyOn", "restoreAllMocks", "setConfig"];
  await assertSafe(packages, [...names.map((name) => `vi.${name}`), "expect.setState"]);
});

test("any other part of Vitest's API ends the worker", [], async (packages) => {
  const { api } = await catalogOf(await installations.modulesFor(packages));
  const tests = api.filter((name) => !SAFE_NAMES.includes(name))
    .map((
      name,
    ) => [name.replace(".", "_"), blindUseOf(name).body, 'import * as api from "vitest";']);
  await assertReplaced(packages, [
    ...tests,
    [
      "local_expect",
      "",
      'test("adds", ({ expect }) => expect.addSnapshotSerializer({ test: () => false }));',
    ],
    ["global", "globalThis.expect.addSnapshotSerializer({ test: () => false });"],
    ["other_module", 'await import("vitest/config");'],
  ]);
});

const PACKAGES = {
  ...packageOf("mailer", 'module.exports = { send: () => "sent" };'),
  ...packageOf("guard", 'process.on("unhandledRejection", () => {});'),
  ...packageOf(
    "late_guard",
    'exports.start = () => process.on("uncaughtException", console.error);',
  ),
  ...packageOf("timed_hook", "afterEach(() => {}, 1000);"),
  ...packageOf("late_hook", "await new Promise(setImmediate); afterEach(() => {});", "module"),
  ...packageOf("tester", "expect.addEqualityTesters([() => undefined]);"),
  ...packageOf("even", 'module.exports = (chai) => chai.Assertion.addMethod("even", () => {});'),
  ...packageOf("settings", 'process.env.SHOP_URL = "set";'),
  ...packageOf("shop", 'require("settings");'),
  ...packageOf("store", 'require("settings"); exports.url = process.env.SHOP_URL;'),
  ...packageOf("es_shop", 'import "settings";', "module"),
  ...packageOf("copier", "exports.fetch = fetch;"),
  ...packageOf(
    "patcher",
    "exports.start = () => { globalThis.fetch = async (patched) => patched; };",
  ),
  ...packageOf(
    "lazy",
    'exports.start = () => { globalThis[Symbol.for("registry of lazy")] = {}; };',
  ),
  ...packageOf(
    "batch",
    `let timer, waiting = [];
    const flush = () => { timer = undefined; waiting.splice(0).forEach((resolve) => resolve()); };
    exports.add = (delayMs) => new Promise((resolve) => {
      waiting.push(resolve);
      timer ??= setTimeout(flush, delayMs);
    });`,
  ),
  ...packageOf(
    "tidy",
    `exports.start = () => {
      exports.timer = setInterval(() => exports.count++, 60_000).unref();
      process.on("exit", exports.onExit = () => exports.count--);
    };`,
  ),
  ...packageOf("mock-adapter", "module.exports = (client) => { client.a = () => 200; };"),
  "test/state.mjs": "export const items = [];",
};

/** Files that must be the last of their process. The first of each kind is in the quick run. */
const KINDS = [
  [
    ["random_uuid", 'crypto.randomUUID = vi.fn(() => "id-1");'],
    ["now", "performance.now = () => 0;"],
    ["lookup", "node.dns.promises.lookup = vi.fn();", REQUIRE],
    ["readline", "node.readline.createInterface = vi.fn();", REQUIRE],
    ["intl", "Intl.DateTimeFormat.prototype.resolvedOptions = () => ({});"],
    ["agent", "node.http.globalAgent = new node.http.Agent();", REQUIRE],
    ["agent_table", "node.https.globalAgent.freeSockets.fake = [];", REQUIRE],
    ["freezes", "Object.freeze(Math);"],
    ["iterator", "Object.getPrototypeOf([].values()).first = () => {};"],
  ],
  [
    ["result_order", 'node.dns.setDefaultResultOrder("ipv4first");', REQUIRE],
    ["channel", 'node.diagnostics_channel.subscribe("orders", () => {});', REQUIRE],
    ["marks", 'performance.mark("start");'],
  ],
  [
    ["inherited", "counter.client.send = vi.fn();", COUNTER],
    ["nested", "counter.a.b.c = vi.fn();", COUNTER],
    ["required", 'require("mailer").send = vi.fn();', REQUIRE],
    ["inside", "counter.client = { send: vi.fn() };", COUNTER],
    ["plain_stub", 'counter.name = () => "stub";', COUNTER],
  ],
  [
    ["cache", 'require.cache[require.resolve("mailer")] = { loaded: true, exports: {} };', REQUIRE],
    [
      "cached_exports",
      'require("mailer"); require.cache[require.resolve("mailer")].exports = {};',
      REQUIRE,
    ],
    ["own_module", 'require("./state.mjs").items.push(1);', REQUIRE],
  ],
  [["adapter", "adapt(counter);", `import adapt from "mock-adapter"; ${COUNTER}`]],
  [
    [
      "hashes",
      '(function hash() { node.crypto.pbkdf2("a", "b", 1e4, 8, "sha256", hash); })();',
      REQUIRE,
    ],
    ["zips", '(function zip() { node.zlib.gzip("a", zip); })();', REQUIRE],
    [
      "digests",
      '(function hash() { crypto.subtle.digest("SHA-256", new Uint8Array(1e6)).then(hash); })();',
    ],
    ["dozes", 'node["timers/promises"].setTimeout(100_000, 0, { ref: false });', REQUIRE],
  ],
  [
    ["guard", "", 'import "guard";'],
    ["late_guard", 'require("late_guard").start();', REQUIRE],
  ],
  [
    ["timed_hook", "", 'import "timed_hook";'],
    ["late_hook", "", 'import "late_hook";'],
    ["required_hook", "", `${REQUIRE} require("timed_hook");`],
    ["tester", "", 'import "tester";'],
    ["es_variable", "", 'import "es_shop";'],
  ],
  [
    ["plug_in", "chai.use(even); expect(2).to.be.even();", 'import even from "even";'],
    ["copies", 'vi.stubGlobal("fetch", vi.fn()); await import("copier");'],
    ["patches", 'require("patcher").start();', REQUIRE],
    ["registers", 'require("lazy").start();', REQUIRE],
  ],
  [
    ["batch", "batch.add(100_000);", 'import batch from "batch";'],
    ["sleeps", 'node["timers/promises"].setTimeout(100_000);', REQUIRE],
    [
      "busy_batch",
      "for (let count = 0; count < 5000; count++) clearTimeout(setTimeout(() => {})); batch.add(100_000);",
      'import batch from "batch";',
    ],
  ],
];

test("what cannot be restored or kept whole ends the worker", [3], async (packages) => {
  const tests = KINDS.flatMap((kind) => IS_SOAK ? kind : kind.slice(0, 1));
  await assertReplaced(packages, tests, { files: PACKAGES });
});

test(
  "settings are restored, and a package's variables and timers stay whole",
  [3],
  async (packages) => {
    const hasUrl = 'expect(process.env.SHOP_URL).toBe("set");';
    const settings =
      "[node.https.globalAgent.options.rejectUnauthorized, node.util.inspect.defaultOptions.depth]";
    await assertKept(packages, [
      ["shop", hasUrl, 'import "shop";'],
      ["settings", hasUrl, 'import "settings";'],
      ["neither", "expect(process.env.SHOP_URL).toBe(undefined);"],
      ["requires", `require("shop"); ${hasUrl}`, REQUIRE],
      ["store", 'expect(store.url).toBe("set");', 'import store from "store";'],
      ["store_again", hasUrl, 'import "store";'],
      [
        "sets",
        "node.https.globalAgent.options.rejectUnauthorized = false; node.util.inspect.defaultOptions.depth = 9;",
        REQUIRE,
      ],
      ["reads", `expect(${settings}).toEqual([undefined, 2]);`, REQUIRE],
      ["tidies", "tidy.start();", 'import tidy from "tidy";'],
      [
        "still_tidies",
        'expect(tidy.timer._destroyed).toBe(false); expect(process.listeners("exit")).toContain(tidy.onExit);',
        'import tidy from "tidy";',
      ],
    ], { files: PACKAGES });
  },
);

test("what a set-up file's packages do as they load stays", [], async (packages) => {
  const files = {
    ...PACKAGES,
    "test/setup.mjs": 'import "guard"; import "es_shop"; import "tester";',
  };
  const isSetUp = `expect(process.env.SHOP_URL).toBe("set");
    expect(process.listenerCount("unhandledRejection")).toBe(2);`;
  const config = { setupFiles: ["./test/setup.mjs"] };
  await assertKept(packages, [["a", isSetUp], ["b", isSetUp]], { files, config });
});

const MOCKING = { sinon: "21.0.0", nock: "14.0.10", testdouble: "3.20.2" };
const SINON = `import sinon from "sinon"; ${COUNTER}`;
const NOCK = 'import nock from "nock";';
const INTERCEPTS = 'nock("http://127.0.0.1:" + process.env.FIXED_PORT).get("/").reply(200);';

test("a mock that another library has left ends the worker", [], async (packages) => {
  await assertReplaced({ ...packages, ...MOCKING }, [
    ["sinon", 'sinon.stub(counter.client, "send");', SINON],
    ["sinon_inside", "counter.client = { send: sinon.stub() };", SINON],
    ["testdouble", 'td.replace(counter, "name");', `import * as td from "testdouble"; ${COUNTER}`],
    ["node_test", 'node.test.mock.method(counter, "name");', `${REQUIRE} ${COUNTER}`],
    ["bound", "counter.name = Promise.resolve.bind(Promise);", COUNTER],
    ["nock", INTERCEPTS, NOCK],
  ]);
});

test("an interceptor of nock's ES module ends the worker", [], async (packages) => {
  await assertReplaced({ ...packages, nock: "15.0.2" }, [["nock", INTERCEPTS, NOCK]]);
});

test("a restored mock and a package's plug-in keep the worker", [], async (packages) => {
  const files = packageOf(
    "plug_in",
    `module.exports = (counter) => {
      counter.name = () => "extended";
      counter.client.send = counter.client.send.bind(counter.client);
    };`,
  );
  await assertKept({ ...packages, ...MOCKING }, [
    ["sinon", 'sinon.stub(counter.client, "send"); sinon.restore();', SINON],
    ["nock", `${INTERCEPTS} nock.cleanAll();`, NOCK],
    ["plug_in", "extend(counter);", `import extend from "plug_in"; ${COUNTER}`],
    ["last", ""],
  ], { files });
});

test("a timeout signal fires only in its own file", [4], async (packages) => {
  const starts = `const signal = AbortSignal.timeout(1);
    await new Promise((resolve) => signal.onabort = resolve);
    expect(signal.reason.name).toBe("TimeoutError");
    counter.signal = AbortSignal.timeout(500);`;
  const waits = `const { aborted } = counter.signal;
    await kit.sleep(501);
    expect(counter.signal.aborted).toBe(aborted);`;
  // Neither of these is still at work when the file ends.
  const hashes = `await node.util.promisify(node.crypto.pbkdf2)("a", "b", 1, 8, "sha256");
    expect(() => node.crypto.randomBytes(-1, () => {})).toThrow();`;
  await assertKept(packages, [
    ["hashes", hashes, REQUIRE],
    ["starts", starts, COUNTER],
    ["waits", waits, COUNTER],
  ]);
});

test("timers take few stack traces, and promises have no hook", [3], async (packages) => {
  // With a hook, Node.js gives each promise an ID. Each stack trace of the preload sets the formatter twice.
  const body = `expect(Object.getOwnPropertySymbols(Promise.resolve())).toEqual([]);
    const before = Object.getOwnPropertyDescriptor(Error, "prepareStackTrace");
    let [count, format] = [0, before.value];
    Object.defineProperty(Error, "prepareStackTrace", { get: () => format, set: (value) => { count++; format = value; } });
    for (let index = 0; index < 20_000; index++) clearTimeout(setTimeout(() => {}));
    Object.defineProperty(Error, "prepareStackTrace", before);
    expect(count).toBeLessThan(20_000);`;
  await assertKept(packages, [["a", ""], ["b", body]]);
});

test("a file that starts many timers keeps its worker", [4], async (packages) => {
  const tests = Object.entries({ same: "1000", varied: "index % 7", last: "1" }).map((
    [name, delay],
  ) => [
    name,
    `for (let index = 0; index < 50_000; index++) clearTimeout(setTimeout(() => {}, ${delay}));`,
  ]);
  await assertKept(packages, tests);
});
