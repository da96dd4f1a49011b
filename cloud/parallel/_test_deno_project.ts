// @ts-nocheck: tests need no type annotations
/** Small Deno projects, and a stand-in for the developer's own server at their declared port. */
import { fromFileUrl, join } from "@std/path";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { folderWith } from "../testing/_test_folder.ts";

const ENTRY = fromFileUrl(new URL("../groundwork.ts", import.meta.url));
const IMPORT_MAP = fromFileUrl(new URL("../../import_map.json", import.meta.url));
const RUN_LIMIT_MS = 300_000;

/** The helpers of a project's tests. Each client sends one command, and returns the reply's last line. */
const KIT = String.raw`
import net from "node:net";

const lastLine = (text) => text.trim().split("\r\n").pop();

export async function redis(port, command, hostname = "localhost") {
  using connection = await Deno.connect({ hostname, port });
  await connection.write(new TextEncoder().encode(command + "\r\n"));
  const reply = new Uint8Array(1024);
  return lastLine(new TextDecoder().decode(reply.subarray(0, await connection.read(reply))));
}

export function nodeRedis(port, command, host = "localhost") {
  return new Promise((resolve, reject) => {
    let reply = "";
    const socket = net.connect(port, host, () => socket.write(command + "\r\n"));
    socket.on("error", reject).on("close", () => resolve(lastLine(reply)));
    socket.on("data", (text) => {
      reply += text;
      socket.destroy();
    });
  });
}

export function same(actual, expected) {
  const [left, right] = [actual, expected].map((value) => JSON.stringify(value));
  if (left !== right) throw new Error(left + " is not " + right);
}

export function strictTest(name, fn) {
  Deno.test({ name, fn, sanitizeOps: true, sanitizeResources: true });
}`;

/**
 * Starts a server that counts its clients. It stands for the developer's own, and also lets two test files wait
 * for each other on a second port, without any permission but the network's.
 */
export function startDecoy() {
  const listener = Deno.listen({ hostname: "127.0.0.1", port: 0 });
  const decoy = { port: listener.addr.port, requests: 0 };
  const serving = (async () => {
    for await (using connection of listener) {
      // The guard's probe sends nothing.
      if (await connection.read(new Uint8Array(1024)).catch(() => null) === null) continue;
      decoy.requests++;
      await connection.write(new TextEncoder().encode("+decoy\r\n")).catch(() => {});
    }
  })();

  return Object.assign(decoy, {
    async [Symbol.asyncDispose]() {
      listener.close();
      await serving;
    },
  });
}

/** Starts a server whose responses come once two clients have asked for the same path. */
export function startMeetingPoint() {
  const waiting = new Map();
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (request) => {
    const { pathname } = new URL(request.url);
    if (waiting.has(pathname)) waiting.get(pathname).resolve();
    else waiting.set(pathname, Promise.withResolvers());

    const { promise, resolve } = waiting.get(pathname);
    const timer = setTimeout(resolve, 120_000, "alone");
    const verdict = await promise.finally(() => clearTimeout(timer));
    return new Response(verdict ?? "met");
  });
  const url = `http://127.0.0.1:${server.addr.port}`;
  return {
    /** The code of a function for a test file. */
    code:
      `const meet = async (point) => same(await (await fetch("${url}/" + point)).text(), "met");`,
    [Symbol.asyncDispose]: () => server.shutdown(),
  };
}

export function composeWith(services) {
  const entries = Object.entries(services).map((
    [image, ports],
    at,
  ) => [`s${at}`, { image, ports }]);
  return JSON.stringify({ services: Object.fromEntries(entries) });
}

/** Returns a module that has the kit's functions. */
export function withKit(code) {
  return `import { nodeRedis, redis, same, strictTest } from "./kit.js";\n${code}`;
}

/**
 * Runs `groundwork run ARGS` in a new project.
 *
 * @param reads The files whose `texts` are returned, if the run has written them.
 */
export async function runDenoProject({ args, files, reads = [] }) {
  const start = ["--no-config", `--import-map=${IMPORT_MAP}`, ENTRY];
  using folder = folderWith({ "kit.js": KIT, "deno.json": "{}", ...files });
  const limit = new AbortController();
  const timer = setTimeout(() => limit.abort(), RUN_LIMIT_MS);
  const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--unstable-lazy-dynamic-imports", ...start, "run", ...args],
    cwd: folder.path,
    stdin: "null",
    signal: limit.signal,
    env: { PATH: `${dirname(Deno.execPath())}:${Deno.env.get("PATH")}`, NO_COLOR: "1" },
  }).output().finally(() => clearTimeout(timer));

  const [output, errors] = [stdout, stderr].map((bytes) => new TextDecoder().decode(bytes));
  const texts = reads.filter((name) => existsSync(join(folder.path, name)))
    .map((name) => [name, Deno.readTextFileSync(join(folder.path, name))]);
  return { code, output: output + errors, errors, texts: Object.fromEntries(texts) };
}
