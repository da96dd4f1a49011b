// @ts-nocheck: tests need no type annotations
// Needs Deno: it runs the source of earlier releases.
import { chmodSync, mkdirSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { listenSockets } from "../../../_internal/net/listen.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { acrossReleases, corrected } from "./releases.ts";

const onUnix = (name, run) => Deno.test(name, { ignore: Deno.build.os === "windows" }, run);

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
async function runBeside(release, files, command) {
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

  const entry = join(release.root, "cloud/groundwork.ts");
  const options = ["redis", "--allow-port=6379"];
  const node = await new Deno.Command("node", { args: ["-p", "process.execPath"] }).output();
  const { code } = await new Deno.Command(Deno.execPath(), {
    args: ["run", "-A", "--no-check", ...release.flags, entry, "run", ...options, "--", ...command],
    env: {
      PATH: [`${folder.path}/bin`, dirname(Deno.execPath()), Deno.env.get("PATH")].join(":"),
      REAL_NODE: new TextDecoder().decode(node.stdout).trim(),
    },
    cwd: folder.path,
  }).output();
  if (isReached) return "reached";
  return code === 0 ? "ran" : "stopped";
}

corrected(
  "A task of `deno.json` could empty your own server",
  { "0.5.0": "reached", now: "ran" },
  (release) => {
    const tasks = { reset: "redis-cli -p TAKEN flushall", test: { dependencies: ["reset"] } };
    return runBeside(release, { "deno.json": JSON.stringify({ tasks }) }, ["deno", "task", "test"]);
  },
  onUnix,
);

corrected(
  "A fixed address passed the guard if its file had the name of our variable",
  { "0.5.0": "ran", now: "stopped" },
  (release) =>
    runBeside(release, { "a.py": 'REDIS_URL = "redis://localhost:TAKEN"' }, ["python3", "a.py"]),
  onUnix,
);

acrossReleases(
  "a port in a comment, and a client in a branch that never runs, stop no run",
  { "0.5.0": ["stopped", "stopped"], now: ["ran", "ran"] },
  async (release) => [
    await runBeside(release, { "a.py": "TIMEOUT = 5  # see localhost:TAKEN" }, ["python3", "a.py"]),
    await runBeside(
      release,
      { "a.sh": 'if [ -n "$RESET" ]; then redis-cli -p TAKEN flushall; fi' },
      [
        "sh",
        "a.sh",
      ],
    ),
  ],
  onUnix,
);
