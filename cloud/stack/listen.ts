/** How the HTTP services of a stack listen, unless they have a driver. */
import { type Handler, type HttpServer, serve } from "../../web/server/mod.ts";
import { type PortChoice, PortMemory, portProblemOf } from "./ports.ts";
import type { ServiceContext } from "./service.ts";
import type { ProtocolHandler } from "../../web/mod.ts";

/** How an HTTP service listens. */
export interface HttpChoice extends PortChoice {
  /** Largest body of a request (bytes); the server's default where it is left out. */
  readonly bodyBytes?: number;
  /** What speaks HTTP/2 on the same port. */
  readonly http2?: ProtocolHandler;
}

/** Requests that run get this share of the stack's time to stop; the rest is for the other services. */
const SHUTDOWN_SHARE = 0.8;
const DEFAULT_STOP_MS = 5_000;

/** Returns how long the requests of a service may go on once it stops. */
export function shutdownTimeoutOf(context: ServiceContext | undefined): number {
  return (context?.stopTimeoutMs ?? DEFAULT_STOP_MS) * SHUTDOWN_SHARE;
}

/** Listens on the port that the choice and the folder's memory give. */
export function listenHttp(
  context: ServiceContext,
  { bodyBytes, http2, ...choice }: HttpChoice,
  handler: Handler,
): Promise<HttpServer> {
  const { hostname, dataDir, log, ports = new PortMemory(dataDir, log) } = context;
  const options = {
    hostname,
    limits: { ...bodyBytes !== undefined && { bodyBytes } },
    shutdownTimeoutMs: shutdownTimeoutOf(context),
    ...http2 && { http2 },
  };
  const listen = (port: number) => serve({ ...options, port, fixedAddress: true }, handler);
  return ports.claim(choice, listen, (server) => server.addr.port, portProblemOf);
}

/** Returns the statistics of an HTTP service's server. */
export function httpStats(server: Pick<HttpServer, "stats"> | undefined): Record<string, number> {
  if (server === undefined) return {};
  const { connections, active, refused } = server.stats();
  return { connections, requests_active: active, connections_refused: refused };
}
