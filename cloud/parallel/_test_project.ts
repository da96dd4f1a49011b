// @ts-nocheck: tests need no type annotations
/** Small projects whose tests pass only if they run at the same time, each on its own fork. */
import { fromFileUrl, join } from "@std/path";
import { existsSync } from "node:fs";
import { freePort } from "../../_internal/testing/free_port.ts";
import { folderWith } from "../testing/_test_folder.ts";

const ENTRY = fromFileUrl(new URL("../groundwork.ts", import.meta.url));
const IMPORT_MAP = fromFileUrl(new URL("../../import_map.json", import.meta.url));

export const KIT = `
const assert = require("node:assert");
const fs = require("node:fs");
const http = require("node:http");
const net = require("node:net");

/** Sends one command on a new connection, and returns the last line of the reply. */
exports.redis = (command) => new Promise((resolve, reject) => {
  const socket = net.connect(new URL(process.env.REDIS_URL).port, "localhost");
  socket.on("error", reject).on("close", () => reject(new Error("Redis has hung up")));
  socket.on("data", (reply) => {
    resolve(String(reply).trim().split("\\r\\n").pop());
    socket.destroy();
  });
  socket.write(command + "\\r\\n");
});

/** Returns the ports of the forks that listen now. */
exports.forkPorts = () => {
  const { folder } = net.Socket[Symbol.for("groundwork.parallel")].settings;
  return fs.readdirSync(folder + "/listeners").flatMap((name) => /^fork.(.+)/.exec(name)?.[1] ?? []);
};

/** Fails unless this worker's fork of Redis exists before its first connection. */
exports.checkForkIsReady = async () => {
  const ports = exports.forkPorts();
  const socket = net.connect(new URL(process.env.REDIS_URL).port, "localhost");
  await require("node:events").once(socket, "connect");
  const port = String(socket.remotePort);
  socket.destroy();
  assert.ok(ports.includes(port), "The fork was made during the test");
};

/** Waits until two test files have come to a point. */
exports.meet = async (point, name) => {
  fs.writeFileSync(__dirname + "/" + point + "." + name, "");
  const count = () => fs.readdirSync(__dirname).filter((file) => file.startsWith(point + ".")).length;
  for (let waits = 0; count() < 2; waits++) {
    if (waits === 10000) throw new Error("No other file runs");
    await new Promise((resolve) => setTimeout(resolve, 10));
  }
};

exports.get = (port) => new Promise((resolve, reject) => {
  http.get({ port, agent: false }, (response) => response.on("data", (text) => resolve(String(text))))
    .on("error", reject);
});

exports.check = async (name) => {
  await exports.redis("SET owner " + name);
  await exports.meet("written", name);
  const seen = [await exports.redis("GET owner"), await exports.redis("GET seed")];
  await exports.meet("read", name);
  assert.deepStrictEqual(seen, [name, "migrated"]);

  // The workers take turns at this port.
  const port = Number(process.env.FIXED_PORT);
  const server = http.createServer((_request, response) => response.end(name));
  await require("node:events").once(server.listen(port, "127.0.0.1"), "listening");
  try {
    assert.strictEqual(await exports.get(port), name);
  } finally {
    server.close();
  }
};`;

/** The files of every project. Its `test` script should begin with `node seed.cjs`. */
const COMMON = {
  "kit.cjs": KIT,
  "seed.cjs": 'require("./kit.cjs").redis("SET seed migrated");',
};

/** Returns the test files `a` and `b`, with the text that a function gives for each name. */
export function twoFiles(extension: string, textOf: (name: string) => string) {
  return Object.fromEntries(
    ["a", "b"].map((name) => [`test/${name}.test.${extension}`, textOf(name)]),
  );
}

/** Whether this line appears depends on the machine's speed. `_summary_test.ts` checks it. */
const WAIT_FOR_FORK = /^groundwork: (?:\d+ workers?|Tests) waited up to .*\n/gm;
/** This one depends on the machine's own servers. */
const TAKEN_PORT = /^groundwork: Port (?:5432|6379) belongs to .*\n/gm;

/**
 * Runs `groundwork run OPTIONS -- sh -c SCRIPT` in a new project.
 *
 * @param modules A `node_modules` folder for the project.
 * @param reads The files whose `texts` are returned, if the run has written them.
 */
export async function runProject(
  { options, script, files, modules = undefined, reads = [] },
) {
  using folder = folderWith({ "package.json": "{}", ...COMMON, ...files });
  if (modules) Deno.symlinkSync(modules, join(folder.path, "node_modules"));
  const path = [modules && join(modules, ".bin"), Deno.env.get("PATH")];

  const { code, stdout, stderr } = await new Deno.Command(Deno.execPath(), {
    args: [
      ...["run", "-A", "--no-check", "--no-config", `--import-map=${IMPORT_MAP}`, ENTRY, "run"],
      ...[...options.split(" ").filter(Boolean), "--", "sh", "-ec", script],
    ],
    cwd: folder.path,
    stdin: "null",
    env: {
      PATH: path.filter(Boolean).join(":"),
      FIXED_PORT: String(freePort()),
      NO_COLOR: "1",
      ...modules && { NODE_COMPILE_CACHE: join(modules, ".compiled") },
    },
  }).output();
  const decoder = new TextDecoder();
  const texts = reads.filter((name) => existsSync(join(folder.path, name)))
    .map((name) => [name, Deno.readTextFileSync(join(folder.path, name))]);
  const output = decoder.decode(stdout) +
    decoder.decode(stderr).replaceAll(WAIT_FOR_FORK, "").replaceAll(TAKEN_PORT, "");
  return { code, output, texts: Object.fromEntries(texts) };
}
