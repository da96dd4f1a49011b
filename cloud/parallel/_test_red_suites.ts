// @ts-nocheck: tests need no type annotations
/**
 * Makes a suite from a seed that fails serially, in a way that a parallel run could hide. The faults are the
 * things that files share in a serial run: a server's data, their order, a port, and Deno's process.
 */
import { Random } from "../../_internal/random.ts";
import { KIT } from "./_test_project.ts";
import { GENERATIONS } from "./_test_runners.ts";

const TIMEOUT_MS = 200_000;
/** Cheap runners come more often. */
const NODE_RUNNERS = ["node", "node", "node", "mocha", "mocha", "mocha", "jest", "vitest", "ava"];

/** A wait is short, since the other file may run before or after this one. No result depends on its length. */
const HELPERS = `
const fs = require("node:fs");
const { execFile } = require("node:child_process");
module.exports = exports = { ...require("./kit.cjs"), fs };

exports.expect = (isTrue) => { if (!isTrue) throw new Error("the planted fault"); };
exports.mark = (name) => fs.writeFileSync(__dirname + "/" + name, "");
exports.linger = async (name, waits = 100) => {
  while (waits-- > 0 && !fs.existsSync(__dirname + "/" + name)) {
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
};
exports.serve = (port) => new Promise((resolve, reject) => {
  const server = require("node:http").createServer((_, response) => response.end("secret"));
  const close = () => new Promise((resolve) => server.close(resolve));
  server.on("error", reject).listen(port, "127.0.0.1", () => resolve(close));
});
exports.succeeds = (program, ...args) =>
  new Promise((resolve) => execFile(program, args, (error) => resolve(!error)));`;

/** For each runner: its serial command, its files' extension, and the text of a test. */
const RUNNERS = {
  node: ["node --test --test-concurrency=1", "cjs", (run) => `require("node:test")("t", ${run});`],
  mocha: ["mocha --timeout 0", "cjs", (run) => `describe("s", () => it("t", ${run}));`],
  jest: ["jest --runInBand --no-cache", "js", (run) => `test("t", ${run});`],
  vitest: ["vitest run --no-file-parallelism", "mjs", (run) => `test("t", ${run});`],
  ava: [
    `ava --concurrency 1 --timeout ${TIMEOUT_MS}`,
    "mjs",
    (run) => `import test from "ava"; test("t", async (t) => { await (${run})(); t.pass(); });`,
  ],
  deno: ["deno test -A", "mjs", (run) => `Deno.test("t", ${run});`],
};

const LEAVE_KEY = 'await kit.redis("SET lock 1");';
const EXPECT_NO_KEY = 'kit.expect(await kit.redis("EXISTS lock") === ":0");';
const script = (body) => `const kit = require("./helpers.cjs"); (async () => { ${body} })();`;

/** The clients that no preload reaches. Each tells whether the port answers. */
const CLIENTS = [
  'kit.succeeds("curl", "-sf", "--noproxy", "*", "http://127.0.0.1:" + port)',
  'kit.succeeds("bash", "-c", "exec 3<>/dev/tcp/127.0.0.1/" + port)',
];

/** The state of Deno's process: a statement that changes it, one that restores it, and a test of the change. */
const PROCESS_STATES = {
  chdir: ['process.chdir("test")', 'process.chdir("..")', '!kit.fs.existsSync("kit.cjs")'],
  "Deno.chdir": ['Deno.chdir("test")', 'Deno.chdir("..")', '!kit.fs.existsSync("kit.cjs")'],
  umask: ["globalThis.mask = Deno.umask(0o27)", "Deno.umask(mask)", "Deno.umask() === 0o27"],
  TZ: ['process.env.TZ = "Asia/Tokyo"', 'process.env.TZ = "UTC"', "new Date(0).getHours() === 9"],
};

/** Each declares that the files run by their names. */
const ORDERS = {
  mocha(suite, random) {
    suite.flags = random.pick(["--sort", "--file test/a.test.cjs"]);
  },
  jest(suite) {
    suite.config.testSequencer = "./sequencer.cjs";
    suite.files["sequencer.cjs"] = `module.exports = class {
      sort(tests) { return [...tests].sort((a, b) => a.path.localeCompare(b.path)); }
      cacheResults() {}
    };`;
  },
  vitest(suite, random) {
    if (suite.major >= 3 && random.chance(0.5)) {
      const projectOf = (files, groupOrder) => ({
        test: {
          ...suite.config,
          name: files,
          include: [`test/${files}.*`],
          sequence: { groupOrder },
        },
      });
      suite.config = { projects: [projectOf("a", 1), projectOf("[b-z]", 2)] };
      return;
    }
    suite.configCode = `sequence: { sequencer: class ByName {
      sort(files) {
        const pathOf = (file) => file.moduleId ?? file[1];
        return [...files].sort((a, b) => pathOf(a).localeCompare(pathOf(b)));
      }
      shard(files) { return files; }
    } }`;
  },
  ava(suite) {
    suite.files["ava.config.mjs"] =
      "export default { sortTestFiles: (a, b) => a.localeCompare(b) };";
  },
};

/** Each runs `check.cjs` after the tests, in the runner's own process. */
const TEARDOWNS = {
  mocha: ["--require ./check.cjs", "exports.mochaGlobalTeardown = check;"],
  jest: ["--globalTeardown ./check.cjs", "module.exports = check;"],
};

/** Each plants its fault in a suite, whose `expect(condition)` makes a statement that is to fail. */
export const FAULTS = {
  "a later check": {
    runners: NODE_RUNNERS,
    plant(suite) {
      suite.bodies = { a: LEAVE_KEY, b: LEAVE_KEY };
      suite.files["check.cjs"] = script(EXPECT_NO_KEY);
      suite.after = "node check.cjs";
    },
  },
  "a check in the teardown": {
    runners: Object.keys(TEARDOWNS),
    plant(suite) {
      const [flags, code] = TEARDOWNS[suite.runner];
      suite.bodies = { a: LEAVE_KEY, b: "" };
      suite.files["check.cjs"] = `const kit = require("./helpers.cjs");
        const check = async () => {
          if (await kit.redis("EXISTS lock") !== ":0") { console.error("the planted fault"); process.exit(1); }
        };
        ${code}`;
      suite.flags = flags;
    },
  },
  "a later runner": {
    runners: ["node", "mocha"],
    plant(suite) {
      suite.bodies = { a: LEAVE_KEY, b: "" };
      suite.files["later.cjs"] = script(EXPECT_NO_KEY);
      suite.after = "node --test later.cjs";
    },
  },
  "a program that changes the original": {
    runners: ["node", "mocha"],
    plant(suite) {
      const body = `${LEAVE_KEY} kit.mark("written"); await kit.linger("swept", Infinity);
        kit.expect(await kit.redis("EXISTS lock") === ":1");`;
      suite.bodies = { a: body, b: "" };
      suite.files["sweep.cjs"] = script(
        'await kit.linger("written", 20000); await kit.redis("FLUSHALL"); kit.mark("swept");',
      );
      suite.before = "node sweep.cjs &";
    },
  },
  "a declared order": {
    runners: ["mocha", "mocha", "jest", "vitest", "vitest", "ava"],
    plant(suite, random) {
      ORDERS[suite.runner](suite, random);
      suite.bodies = {
        a: `${LEAVE_KEY} await kit.linger("checked");`,
        b: `const isLeft = await kit.redis("EXISTS lock") === ":1";
          kit.mark("checked");
          ${suite.expect("!isLeft")}`,
      };
    },
  },
  "a client of a fixed port": {
    runners: [...NODE_RUNNERS, "deno", "deno", "deno"],
    plant(suite, random) {
      const body = `const close = await kit.serve(port);
        const isOpen = await ${random.pick(CLIENTS)};
        await close();
        ${suite.expect("!isOpen")}`;
      const other =
        'const close = await kit.serve(port); await kit.linger("never", 20); await close();';
      suite.bodies = { a: body, b: random.pick(["", body, other]) };
    },
  },
  "a client of a closed port": {
    runners: ["node", "mocha", "deno"],
    plant(suite, random) {
      suite.bodies = {
        a: `const close = await kit.serve(port);
          kit.mark("listening");
          await kit.linger("never", 30);
          await close();
          await kit.linger("never", 10);
          const isOpen = await ${random.pick(CLIENTS)};
          ${suite.expect("isOpen")}`,
        b: `await kit.linger("listening");
          const close = await kit.serve(port);
          await kit.linger("never", 50);
          await close();`,
      };
    },
  },
  "another file's port": {
    runners: ["node", "mocha", "deno"],
    plant(suite) {
      suite.bodies = {
        a: `const close = await kit.serve(port);
          kit.mark("listening");
          await kit.linger("called");
          await close();`,
        b: `await kit.linger("listening");
          const isOpen = await kit.get(port).then(() => true, () => false);
          kit.mark("called");
          ${suite.expect("isOpen")}`,
      };
    },
  },
  "a package that changes Deno's process": {
    runners: ["deno"],
    plant(suite, random) {
      const [change, restore, isChanged] = random.pick(Object.values(PROCESS_STATES));
      suite.files["node_modules/tool/index.mjs"] =
        `export async function within(run) { ${change}; await run(); ${restore}; }`;
      suite.bodies = {
        a: `const { within } = await import("../node_modules/tool/index.mjs");
          await within(async () => { kit.mark("changed"); await kit.linger("seen"); });`,
        b: `await kit.linger("changed");
          const isChanged = ${isChanged};
          kit.mark("seen");
          ${suite.expect("isChanged")}`,
      };
    },
  },
};

function filesOf({ runner, bodies, config, configCode }) {
  const [, extension, testOf] = RUNNERS[runner];
  const head = extension === "mjs"
    ? 'import kit from "../helpers.cjs";'
    : 'const kit = require("../helpers.cjs");';
  const tests = Object.entries(bodies).map(([name, body]) => [
    `test/${name}.test.${extension}`,
    `${head}\nconst port = Number(process.env.APP_PORT);\n${testOf(`async () => { ${body} }`)}`,
  ]);

  const settings = JSON.stringify(config);
  const configs = {
    jest: { "jest.config.js": `module.exports = { transform: {}, ...${settings} };` },
    vitest: { "vitest.config.mjs": `export default { test: { ...${settings}, ${configCode} } };` },
  };
  return { ...Object.fromEntries(tests), ...configs[runner] };
}

/**
 * Returns a suite's `files`, its serial `command`, the major versions of its `packages`, and its `options` for `run`.
 *
 * @param choices Any of `fault`, `runner` and `major` in place of those that the seed gives. With `isMended`, the
 * faults of order, ports and the process expect what a serial run does, and so pass.
 */
export function drawRedSuite(seed, choices = {}) {
  const random = new Random(seed);
  const fault = choices.fault ?? random.pick(Object.keys(FAULTS));
  const runner = choices.runner ?? random.pick(FAULTS[fault].runners);
  const generations = GENERATIONS.filter((generation) =>
    runner in generation && (choices.major ?? generation[runner]) === generation[runner]
  );
  const generation = runner === "deno" ? {} : random.pick(generations);

  const suite = {
    runner,
    major: generation[runner],
    files: { "package.json": "{}", "kit.cjs": KIT, "helpers.cjs": HELPERS },
    config: { testTimeout: TIMEOUT_MS, ...runner === "vitest" && { globals: true } },
    configCode: "",
    flags: "",
    expect: (condition) => `kit.expect(${choices.isMended ? `!(${condition})` : condition});`,
  };
  FAULTS[fault].plant(suite, random);
  if (random.chance(0.3)) suite.bodies.c = 'await kit.redis("PING");';

  const files = { ...suite.files, ...filesOf(suite) };
  const paths = Object.keys(files).filter((path) => runner === "node" && path.startsWith("test/"));
  const line = [suite.before, RUNNERS[runner][0], suite.flags, ...paths].filter(Boolean).join(" ");
  const command = runner === "deno"
    ? line.split(" ")
    : ["sh", "-c", suite.after ? `${line} && ${suite.after}` : line];

  const packages = runner === "deno" ? undefined : { node: generation.node, [runner]: suite.major };
  const options = [`--parallel=${random.pick([2, 2, 3])}`];
  const name = `${fault}, ${runner} ${suite.major ?? ""}`.trimEnd();
  return { name, files, command, packages, options };
}
