// @ts-nocheck: tests need no type annotations
/** The ways in which a file of Vitest can change its process, for the tests of `--reuse-workers`. */

/** Returns the files of a package that a project's tests can import. */
export function packageOf(name, code, type = "commonjs") {
  return {
    [`test/node_modules/${name}/package.json`]: JSON.stringify({ name, type, main: "index.js" }),
    [`test/node_modules/${name}/index.js`]: code,
  };
}

/**
 * For each kind of state: the code that leaves it behind, and a condition that holds in a new process. Both may
 * use `kit` and Vitest's globals. A reused worker must undo all of these.
 */
export const LEAKS = {
  variable: {
    leave:
      'process.env.LEAKED = "1"; delete process.env.NO_COLOR; process.env = { ...process.env, COPY: "1" };',
    isGone: '!process.env.LEAKED && !process.env.COPY && process.env.NO_COLOR === "1"',
  },
  global: {
    leave: 'globalThis.leaked = globalThis[Symbol.for("leaked")] = 1; globalThis.fetch = "mine";',
    isGone:
      '!("leaked" in globalThis || Symbol.for("leaked") in globalThis) && typeof fetch === "function"',
  },
  stub: {
    leave: 'vi.stubGlobal("structuredClone", "stub"); vi.stubEnv("STUBBED", "1");',
    isGone: 'typeof structuredClone === "function" && !process.env.STUBBED',
  },
  clock: {
    leave: 'vi.useFakeTimers({ now: 0, toFake: ["Date", "setInterval", "clearInterval"] });',
    isGone: "!vi.isFakeTimers() && Date.now() > 1e12",
  },
  interval: {
    leave: `setInterval(() => globalThis.hasTicked = true, 1);
      setInterval(() => globalThis.hasTicked = true, 1).unref();
      await kit.sleep(5);`,
    // Timers fire in the order of their times.
    isGone: "await kit.sleep(5) ?? !globalThis.hasTicked",
  },
  port: {
    leave: "await kit.listen();",
    isGone: "await kit.listen().then((server) => server?.close() !== undefined)",
  },
  listener: {
    leave: 'process.on("unhandledRejection", function leaked() {}).once("SIGUSR2", () => {});',
    isGone: `process.listenerCount("SIGUSR2") === 0 &&
      process.listeners("unhandledRejection").every(({ name }) => name !== "leaked")`,
  },
  folder: {
    leave: "process.chdir(kit.root + '/test');",
    isGone: "process.cwd() === kit.root",
  },
  connection: {
    leave: 'await kit.subscribe("leaked");',
    isGone: 'await kit.hasNoSubscriber("leaked")',
  },
  matcher: {
    leave:
      "expect.extend({ toLeak: () => ({ pass: true }) }); expect.addEqualityTesters([kit.isOne]);",
    isGone: '!("toLeak" in expect) && !kit.passes(() => expect("one").toEqual("other"))',
  },
  required: {
    leave: "kit.requireState().isUsed = true;",
    isGone: "!kit.requireState().isUsed",
  },
};

/** The files that the code of {@linkcode LEAKS} needs. A test gets `kit` from `leak_kit.cjs`. */
export const LEAK_FILES = {
  ...packageOf(
    "counter",
    `class Base { send() {} }
    module.exports = { count: 0, name: () => "real", client: new class extends Base {}, a: { b: { c() {} } } };`,
  ),
  "state.cjs": "module.exports = {};",
  "leak_kit.cjs": `
    const fs = require("node:fs");
    const net = require("node:net");
    const { redis } = require("./kit.cjs");
    const { setTimeout } = globalThis;

    module.exports = {
      redis,
      root: __dirname,
      sleep: (ms) => new Promise((resolve) => setTimeout(resolve, ms)),
      requireState: () => require("./state.cjs"),
      isOne: (value) => value === "one" || undefined,
      passes(check) { try { check(); return true; } catch { return false; } },
      /** Returns the server, unless the port is taken. */
      listen: () => new Promise((resolve) => {
        const server = net.createServer().on("error", () => resolve());
        server.listen(Number(process.env.FIXED_PORT), "127.0.0.1", () => resolve(server));
      }),
      /** Like a real client, it connects again when it loses its connection. */
      subscribe: (channel) => new Promise((resolve) => {
        const socket = net.connect(new URL(process.env.REDIS_URL).port, "localhost");
        socket.on("data", resolve).on("close", () => module.exports.subscribe(channel));
        socket.write("SUBSCRIBE " + channel + "\\r\\n");
        globalThis.hasSubscribed = true;
      }),
      /** The server hears of a closed connection a little later. */
      async hasNoSubscriber(channel) {
        if (globalThis.hasSubscribed) return false;
        while (await redis("PUBLISH " + channel + " hello") !== ":0") await module.exports.sleep(5);
        return true;
      },
      /** Tells whether this is the first call with a name in the whole run. */
      isFirstCall(name) {
        const path = __dirname + "/" + name + ".called";
        return !fs.existsSync(path) && (fs.writeFileSync(path, "") ?? true);
      },
    };`,
};
