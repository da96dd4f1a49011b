// @ts-nocheck: tests need no type annotations
/** `run` keeps Node.js and Deno from the Unix sockets of servers that it has not started. */
import { assertEquals, assertMatch } from "@std/assert";
import { once } from "node:events";
import { createServer } from "node:net";
import { join } from "node:path";
import { freePort } from "../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { isInstalled } from "../../_internal/testing/programs.ts";
import { runProject } from "../parallel/_test_project.ts";
import { folderWith } from "./_test_folder.ts";

const ignore = Deno.build.os !== "linux" || !isInstalled("node");

/** Prints the server that each path leads to. It passes the path as `pg` does. */
const PROBE = `const net = require("node:net");
  const names = { [process.env.PGPORT]: "postgres" };
  if (process.env.REDIS_URL) names[new URL(process.env.REDIS_URL).port] = "redis";
  const reach = (path) => new Promise((resolve) => {
    const socket = new net.Socket().on("error", (error) => resolve(error.message));
    socket.connect(path, () => {
      resolve(names[socket.remotePort] ?? "socket");
      socket.destroy();
    });
  });
  (async () => {
    const own = net.createServer((socket) => socket.destroy());
    await new Promise((resolve) => own.listen("redis.sock", resolve));
    for (const path of [...process.argv.slice(2), "redis.sock"]) console.log(await reach(path));
    own.close();
  })();`;

async function probe(services, programs) {
  using folder = folderWith({});
  const port = freePort();
  const paths = [`.s.PGSQL.${port}`, "cache.sock", "redis-server.sock"]
    .map((name) => join(folder.path, name));
  let clientCount = 0;
  const decoys = paths.map((path) =>
    createServer((socket) => {
      clientCount++;
      socket.destroy();
    }).listen(path)
  );
  await Promise.all(decoys.map((decoy) => once(decoy, "listening")));

  try {
    const env = `DB_HOST="${folder.path}"\nDB_PORT=${port}\nREDIS_SOCKET="${paths[1]}"\n`;
    const words = [...paths, `${folder.path}/.s.PGSQL.$PGPORT`].map((path) => `"${path}"`).join(
      " ",
    );
    const script = programs.map((program) => `${program} probe.cjs ${words}`).join("; ");
    const files = { ".env": env, "probe.cjs": PROBE };
    const { output } = await runProject({ options: services, script, files });
    assertEquals(clientCount, 0, output);
    return output;
  } finally {
    await Promise.all(decoys.map((decoy) => new Promise((resolve) => decoy.close(resolve))));
  }
}

ifAllowed.test("a socket leads to our server, unless the tests have made it", {
  ignore,
}, async () => {
  const output = await probe("postgres redis", ["node", "deno run -A"]);
  assertMatch(output, /^(?:postgres\nredis\nredis\npostgres\nsocket\n){2}/);
});

ifAllowed.test("the socket of a service that the run lacks is refused", { ignore }, async () => {
  assertMatch(await probe("postgres", ["node"]), /cache.sock: .* add redis to the services/);
});
