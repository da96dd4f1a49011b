/**
 * The clock of all servers of `groundwork run --time`, and the URL by which any language moves it.
 */
import { messageOf } from "../../_internal/message_of.ts";
import { systemClock } from "../../_internal/time.ts";
import { serve } from "../../web/server/mod.ts";
import { type Descriptor, HOSTNAME, send } from "../drivers/control.ts";
import { Handle } from "./_handle.ts";
import { readTime } from "./_read_time.ts";
import { TestServiceError } from "../drivers/test_service_error.ts";

const MAX_BODY_BYTES = 256;

/** The time at which a run starts. Without `timeMs`, it is the real one. */
export interface RunTime {
  readonly timeMs: number | undefined;
  readonly isFrozen: boolean;
}

/** Reads digits as a number, and leaves all else for the server's handle to judge. */
function valueOf(body: string): number | string {
  return /^\d+$/.test(body) ? Number(body) : body;
}

const ACTIONS = new Map<string, (server: Handle, body: string) => Promise<void>>([
  ["set", (server, body) => server.setTime(valueOf(body))],
  ["freeze", (server, body) => body ? server.freezeTime(valueOf(body)) : server.freezeTime()],
  ["advance", (server, body) => server.advanceTime(valueOf(body) as number)],
]);

/** Sets the servers' clocks, so that forks and resets begin at that time too. */
export async function setStartTime(servers: readonly Descriptor[], time: RunTime): Promise<void> {
  const { timeMs = systemClock.now(), isFrozen } = time;
  for (const server of servers) {
    await send(server, { name: "setTime", timeMs, isFrozen });
    await send(server, { name: "keepAsBaseline" });
  }
}

/** Serves `POST …/set`, `…/freeze` and `…/advance`. The secret in its URL keeps web pages out. */
export function serveClock(servers: readonly Descriptor[]): { url: string } & AsyncDisposable {
  const base = `/${crypto.randomUUID()}/`;
  const options = { port: 0, hostname: HOSTNAME, limits: { bodyBytes: MAX_BODY_BYTES } };
  const http = serve({ ...options, fixedAddress: true }, async (request) => {
    const { pathname } = new URL(request.url);
    const action = pathname.startsWith(base) && ACTIONS.get(pathname.slice(base.length));
    if (!action) return new Response("Not Found\n", { status: 404 });
    if (request.method !== "POST") {
      return new Response("Method Not Allowed\n", { status: 405, headers: { allow: "POST" } });
    }

    const body = (await request.text()).trim();
    try {
      // A time that one server refuses must move no other.
      if (action !== ACTIONS.get("advance") && body !== "") {
        const timeMs = readTime(valueOf(body));
        for (const server of servers) await send(server, { name: "checkTime", timeMs });
      }
      for (const server of servers) await action(new Handle(server), body);
      return new Response(null, { status: 204 });
    } catch (error) {
      const status = error instanceof TestServiceError ? 409 : 400;
      return new Response(`${messageOf(error)}\n`, { status });
    }
  });

  return {
    url: `http://${HOSTNAME}:${http.port}${base.slice(0, -1)}`,
    [Symbol.asyncDispose]: () => http.close(),
  };
}
