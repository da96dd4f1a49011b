// @ts-nocheck: tests need no type annotations.
/** Each stop of `run` prints a command. These tests paste it into a shell. */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertNotEquals, assertStringIncludes } from "@std/assert";
import { chmodSync } from "node:fs";
import { listenSockets } from "../../_internal/net/listen.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { commandLine } from "../stack/_test_cli.ts";
import { folderWith } from "./_test_folder.ts";

const ENTRY = new URL("../groundwork.ts", import.meta.url).href;

/** In files and arguments, `TAKEN` stands for the port of the developer's server. */
const FILES = {
  ".git": "",
  "bin/redis-cli": "#!/bin/sh\necho installed",
  // This stands for a system that allows no network of one's own.
  "bin/unshare": "#!/bin/sh\nexit 1",
  "bin/unknown": '#!/bin/sh\nexec "$@"',
  "ping.cjs": `const port = process.argv[2] ?? new URL(process.env.REDIS_URL).port;
    const socket = require("node:net").connect(port, "127.0.0.1");
    socket.on("data", (reply) => { console.log(/\\w+/.exec(reply)[0]); socket.destroy(); });
    socket.write("PING\\r\\n");`,
};
const COMPOSE = { "compose.yaml": 'services: { cache: { image: redis, ports: ["TAKEN:6379"] } }' };
const JOBS = {
  ".github/workflows/ci.yml": `jobs:
    a:
      strategy: { matrix: { store: [redis] } }
      services: { cache: { image: redis, ports: [6379] } }
    b:
      services: { mail: { image: axllent/mailpit, ports: [1025] } }`,
};

const CASES = {
  "a client that ours cannot replace, in a branch that never runs": {
    files: {
      ...COMPOSE,
      "test.sh": 'if [ -n "$RESET" ]; then keydb-cli -p TAKEN; fi; node ping.cjs TAKEN',
    },
    given: "redis",
    command: "sh test.sh",
    says: "keydb-cli in test.sh connects to port",
    advised: "redis --tests-read-env",
  },
  "a program that a test starts": {
    files: {
      ...COMPOSE,
      "seed.sh": "perl -e 1",
      "a.cjs": 'require("child_process").execSync("sh seed.sh"); require("./ping.cjs")',
    },
    given: "redis",
    command: "node a.cjs",
    says: "sh, which a test starts, is not redirected",
    advised: "redis --tests-read-env",
  },
  "a taken --port, with a password": {
    files: COMPOSE,
    given: "redis --port=TAKEN --password sesame",
    command: "node ping.cjs TAKEN",
    advised: "redis --password PASSWORD --tests-read-env",
    reply: "NOAUTH",
  },
  "a taken --port, with an installed client": {
    files: COMPOSE,
    given: "redis --redis-port TAKEN",
    command: "redis-cli -p TAKEN PING",
    advised: "redis --tests-read-env",
  },
  "a taken --port, with an unknown program": {
    files: COMPOSE,
    given: "redis --port TAKEN",
    command: "unknown node ping.cjs TAKEN",
    advised: "redis --tests-read-env",
  },
  "a forgotten service, which only an env file names": {
    files: { ".env": "REDIS_URL=redis://localhost:TAKEN" },
    given: "postgres --user postgres --port 0",
    command: "node ping.cjs TAKEN",
    says: "To start ours, add redis to the services of groundwork run. To let the tests change",
    advised: "postgres redis --postgres-user postgres --postgres-port 0",
  },
  "a forgotten service of the Compose file": {
    files: {
      "compose.yaml":
        'services: { cache: { image: redis, ports: ["TAKEN:6379"] }, post: { image: axllent/mailpit } }',
    },
    given: "-f compose.yaml post",
    command: "node ping.cjs TAKEN",
    advised: "mail redis",
  },
  "a forgotten service, and a client that is not redirected": {
    files: { ".env": "REDIS_URL=redis://localhost:TAKEN" },
    given: "postgres",
    command: "unknown node ping.cjs",
    says: "unknown in the command is not redirected",
    advised: "postgres redis --tests-read-env",
  },
  "a taken --port that is not a known one": {
    given: "redis --port TAKEN",
    advised: "redis --tests-read-env",
  },
  "a missing env_file": {
    files: {
      "compose.yaml": "services: { cache: { image: redis, env_file: .env } }",
      "package.json": '{ "dependencies": { "ioredis": "5" } }',
    },
    advised: "redis",
  },
  "a command that calls docker": { command: "docker ps -q", advised: "--docker", reply: "" },
  "several jobs": { files: JOBS, advised: "--job ci.yml:a" },
  "an unknown job": { files: JOBS, given: "--job c", advised: "--job ci.yml:a" },
  "an unknown matrix entry": {
    files: JOBS,
    given: "--matrix=store=disk",
    advised: "--matrix store=redis",
  },
  "--real without the program": {
    files: { "compose.yaml": 'services: { cache: { image: "redis:99" } }' },
    given: "--compose --real --real-path bin",
    advised: "--compose",
  },
};

async function runLine(line, cwd) {
  const { code, stdout, stderr } = await new Deno.Command("sh", {
    args: ["-c", `exec "$@" ${line}`, "sh", Deno.execPath(), ...commandLine(["run"], ENTRY)],
    env: { NO_COLOR: "1", PATH: `${cwd}/bin:${Deno.env.get("PATH")}` },
    cwd,
  }).output();
  const decoder = new TextDecoder();
  return { code, stdout: decoder.decode(stdout), stderr: decoder.decode(stderr) };
}

for (const [name, stop] of Object.entries(CASES)) {
  const { given = "", command = "node ping.cjs", says = "", advised, reply = "PONG" } = stop;
  const ignore = Deno.build.os === "windows";

  Deno.test(`\`run\` gives a command that works: ${name}`, { ignore }, async () => {
    let visits = 0;
    const server = await listenSockets({ port: freePort() }, (socket) => {
      visits++;
      socket.destroy();
    });
    await using _ = { [Symbol.asyncDispose]: () => server.close() };
    const fill = (text) => text.replaceAll("TAKEN", server.port);
    using folder = folderWith(JSON.parse(fill(JSON.stringify({ ...FILES, ...stop.files }))));
    for (const name of ["redis-cli", "unknown", "unshare"]) {
      chmodSync(`${folder.path}/bin/${name}`, 0o700);
    }

    const { code, stderr } = await runLine(fill(`${given} -- ${command}`), folder.path);
    const lines = [...stderr.matchAll(/^.* run (.* -- .*)$/gm)].map(([, line]) => line);
    assertNotEquals(code, 0);
    assertEquals(lines, [fill(`${advised} -- ${command}`)], stderr);
    assertStringIncludes(stderr, says);

    const next = await runLine(lines[0], folder.path);
    assertEquals([next.code, next.stdout.trim(), visits], [0, reply, 0], next.stderr);
  });
}
