// @ts-nocheck: tests need no type annotations
// Needs Deno: it runs Deno's tasks.
import { assertEquals } from "@std/assert";
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { listenSockets } from "../../_internal/net/listen.ts";
import { STD_FLAGS } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

const ENTRY = import.meta.resolve("../groundwork.ts");
const onUnix = (name, run) => ifAllowed.test(name, { ignore: Deno.build.os === "windows" }, run);

/** `TAKEN` stands for the port of the developer's Redis. The installed client only dials it. */
const FILES = {
  ".git": "",
  "compose.yaml": 'services: { cache: { image: redis, ports: ["TAKEN:6379"] } }',
  "ping.cjs": `const socket = require("node:net").connect(process.argv[2], "127.0.0.1");
    socket.on("error", () => {}).on("data", () => socket.destroy()).write("PING\\r\\n");`,
  "bin/redis-cli": '#!/bin/sh\nNODE_OPTIONS= exec /usr/bin/env -i "$REAL_NODE" ping.cjs TAKEN',
  "bin/python3": "#!/bin/sh\necho python",
};

/** Tells whether the run has stopped, and whether anything has reached the developer's server. */
async function runBeside(files, command) {
  let isReached = false;
  const server = await listenSockets({ port: freePort() }, (socket) => {
    isReached = true;
    socket.destroy();
  });
  await using _ = { [Symbol.asyncDispose]: () => server.close() };
  using folder = temporaryFolder();
  for (const [name, text] of Object.entries({ ...FILES, ...files })) {
    const path = join(folder.path, name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(path, text.replaceAll("TAKEN", server.port));
    chmodSync(path, 0o700);
  }

  const options = ["redis", "--allow-port=6379"];
  const node = await new Deno.Command("node", { args: ["-p", "process.execPath"] }).output();
  const { code } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--no-check", ...STD_FLAGS, ENTRY, "run", ...options, "--", ...command],
    env: {
      PATH: [`${folder.path}/bin`, dirname(Deno.execPath()), Deno.env.get("PATH")].join(":"),
      REAL_NODE: new TextDecoder().decode(node.stdout).trim(),
    },
    cwd: folder.path,
  }).output();
  if (isReached) return "reached";
  return code === 0 ? "ran" : "stopped";
}

onUnix("a client in a task of `deno.json` does not reach the developer's server", async () => {
  const tasks = { reset: "redis-cli -p TAKEN flushall", test: { dependencies: ["reset"] } };
  const files = { "deno.json": JSON.stringify({ tasks }) };
  assertEquals(await runBeside(files, ["deno", "task", "test"]), "ran");
});

onUnix("another runtime stops a run, whatever its source says", async () => {
  const files = { "a.py": 'url = os.environ["REDIS_URL"]' };
  assertEquals(await runBeside(files, ["python3", "a.py"]), "stopped");
});

onUnix("a filter, and a client in a branch that never runs, stop no run", async () => {
  assertEquals(await runBeside({}, ["sh", "-c", "node ping.cjs | sort | uniq -c"]), "ran");

  const script = 'if [ -n "$RESET" ]; then redis-cli -p TAKEN flushall; fi';
  assertEquals(await runBeside({ "a.sh": script }, ["sh", "a.sh"]), "ran");
});
