/**
 * The handshake under `Deno.serve`, which keeps its connections and offers `Deno.upgradeWebSocket()`.
 *
 * That function cannot be undone: if the handler then returns another response, Deno closes the whole
 * server. So inside an `App` the request is upgraded only when the 101 has passed all middleware.
 */
import { defersUpgrades } from "../request/request_link.ts";
import type { ConnectionInfo } from "../handler.ts";
import { deferUpgrade, originOf } from "../request/request_origin.ts";
import { DenoSocket } from "./_deno_socket.ts";
import type { Terms } from "./_endpoint.ts";
import type { WebSocketConnection } from "./websocket_connection.ts";

/** Whether this runtime has WebSockets of its own to offer. */
export function canUpgradeInDeno(): boolean {
  return typeof Deno !== "undefined" && typeof Deno.upgradeWebSocket === "function";
}

/** Accepts a request of `Deno.serve`, and returns the response for the handler to return. */
export function acceptInDeno(
  request: Request,
  info: ConnectionInfo,
  terms: Terms,
  onOpen: (socket: WebSocketConnection) => unknown,
): Response {
  const origin = originOf(request);
  const upgrade = (): Response => {
    const ended = new AbortController();
    keepReadable(origin, info, ended.signal);

    const { heartbeatMs } = terms.limits;
    const { socket, response } = Deno.upgradeWebSocket(origin, {
      protocol: terms.protocol,
      // In seconds; 0 turns the pings off.
      idleTimeout: heartbeatMs === Infinity ? 0 : heartbeatMs / 1_000,
    });
    new DenoSocket(socket, terms, onOpen).closed.then(() => ended.abort());
    return response;
  };

  if (!(defersUpgrades(request) || defersUpgrades(origin))) return upgrade();
  return deferUpgrade(origin, upgrade);
}

/** Deno forgets the headers and the address of an upgraded request, and aborts its signal at once. */
function keepReadable(request: Request, info: ConnectionInfo, signal: AbortSignal): void {
  const fix = (owner: object, name: string, value: unknown) =>
    Object.defineProperty(owner, name, { value, configurable: true, writable: true });
  fix(request, "url", request.url);
  fix(request, "headers", new Headers(request.headers));
  fix(request, "signal", signal);
  fix(info, "remoteAddr", info.remoteAddr);
}
