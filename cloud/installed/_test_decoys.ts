/** A developer's own PostgreSQL and Redis, on the usual ports and sockets. Only for `testInNamespaces()`. */
import { once } from "node:events";
import { chmodSync } from "node:fs";
import { connect, createServer } from "node:net";
import { pipeline } from "node:stream";
import { startInstalled } from "./_test_programs.ts";

const HOST = "127.0.0.1";
const ADDRESSES = {
  postgres: [5_432, "/run/postgresql/.s.PGSQL.5432", "/tmp/.s.PGSQL.5432"],
  redis: [6_379, "/run/redis/redis-server.sock", "/tmp/redis.sock"],
};

/**
 * Listens for both, which take any login. `visits` gets the address of each connection. Most tests
 * expect none, so a server starts only for its first client.
 *
 * @param otherPorts The ports of further servers, which hang up.
 */
export async function startDecoys(
  otherPorts: readonly number[] = [],
): Promise<AsyncDisposable & { visits: (string | number)[] }> {
  await using resources = new AsyncDisposableStack();
  const visits: (string | number)[] = [];

  for (const kind of ["postgres", "redis"] as const) {
    let server: ReturnType<typeof startInstalled> | undefined;
    resources.defer(async () => await (await server)?.stop());

    for (const address of ADDRESSES[kind]) {
      const door = createServer(async (client) => {
        visits.push(address);
        client.on("error", () => {});
        const { port } = await (server ??= startInstalled(kind));
        pipeline(client, connect(port, HOST), client, () => {});
      });
      const isPath = typeof address === "string";
      await once(
        door.listen(isPath ? { path: address } : { host: HOST, port: address }),
        "listening",
      );
      resources.defer(() => void door.close());
      if (isPath) chmodSync(address, 0o777);
    }
  }

  for (const port of otherPorts) {
    const door = createServer((client) => {
      visits.push(port);
      client.destroy();
    });
    await once(door.listen({ host: "::", port }), "listening");
    resources.defer(() => void door.close());
  }
  return Object.assign(resources.move(), { visits });
}
