/**
 * The process that runs a data folder's engine, and answers on `engine.sock` there. The launcher
 * starts it, and it ends a few seconds after its last client and container.
 */
import { statSync } from "node:fs";
import { messageOf } from "../../../_internal/message_of.ts";
import { systemClock } from "../../../_internal/time.ts";
import { type HttpServer, serve } from "../../../web/server/mod.ts";
import { isDiscarding } from "../_discard.ts";
import { socketPathOf } from "../_socket_path.ts";
import { API_LIMITS } from "../api/engine_api.ts";
import { linuxApi, type Owners } from "../api/linux_api.ts";
import { json, queryOf } from "../api/http.ts";
import { raw } from "../linux/sys.ts";
import { Launcher } from "./container_process.ts";
import { Engine } from "./engine.ts";

const IDLE_CHECK_MS = 1_000, IDLE_CHECKS = 4;
/** The requests that are still served once the data folder has vanished. */
const ENDS_CONTAINER =
  /^(?:DELETE \S*\/containers\/[^/]+|POST \S*\/containers\/[^/]+\/(?:stop|kill|wait))$/;
async function main([data, lock, ready, mode, link]: string[]): Promise<void> {
  for (const fd of [lock, ready, link]) raw("fcntl", Number(fd), 2, 1);
  // One container's trouble must not end the others' ports and logs.
  globalThis.addEventListener("unhandledrejection", (event) => {
    event.preventDefault();
    console.error(event.reason);
  });
  const engine = new Engine(
    data!,
    mode === "rootless",
    new Launcher(Number(link), () => Deno.exit(1)),
  );
  await engine.recover();
  const owners: Owners = new Map();
  const [app, api] = linuxApi(engine, owners), lockId = Deno.statSync(`/proc/self/fd/${lock}`).ino;
  const handler: typeof api = (request, info) => {
    const isThere = statSync(`${data}/engine.lock`, { throwIfNoEntry: false })?.ino === lockId;
    if (isThere || ENDS_CONTAINER.test(`${request.method} ${new URL(request.url).pathname}`)) {
      return api(request, info);
    }
    const message = `${data} or its engine.lock was deleted or replaced while in use`;
    return json({ message, code: "failed" }, 500);
  };
  const listen = (path: string): HttpServer<Deno.UnixAddr> => {
    const before = raw("umask", 0o177);
    try {
      return serve({ path, limits: API_LIMITS, lazyRequests: true, fixedAddress: true }, handler);
    } finally {
      raw("umask", before);
    }
  };
  let idleChecks = 0;
  // A connection that says nothing: its containers, and its socket for others, end when it does.
  app.post("/groundwork/lease", (c) => {
    const { owner = "", socket } = queryOf(c),
      server = socket === undefined ? undefined : listen(socket);
    owners.set(owner, new Set());
    return c.info.upgrade!({ connection: "Upgrade", upgrade: "tcp" }, async (connection) => {
      await connection.read(new Uint8Array(1)).catch(() => {});
      const owned = [...owners.get(owner)!];
      owners.delete(owner);
      idleChecks = 0;
      await Promise.allSettled([
        ...owned.map((container) => container.remove(true, true)),
        server?.close(),
      ]);
      connection.close();
    });
  });
  const server = listen(socketPathOf(data!).path);
  raw("write", Number(ready), "1", 1);
  raw("close", Number(ready));
  systemClock.every(IDLE_CHECK_MS, () => {
    const isBusy = owners.size > 0 || isDiscarding() || server.stats().active > 0 ||
      engine.containers.values().some(({ isActive, record }) =>
        isActive || record.run || record.isOwned
      );
    idleChecks = isBusy ? 0 : idleChecks + 1;
    if (idleChecks < IDLE_CHECKS) return;
    try {
      engine.networks.lowerUnused();
    } finally {
      Deno.exit(0);
    }
  });
}

if (import.meta.main) {
  await main(Deno.args).catch((error) => {
    console.error(messageOf(error));
    Deno.exit(1);
  });
}
