/** The connection of a request, from whatever its host passes to a fetch handler. */
import { isOwnHandler } from "../../_internal/net/request_stand_in.ts";
import type { Bindings, ConnectionInfo, ExecutionContext } from "../handler.ts";
import { servedConnectionOf } from "./request_link.ts";

/** The address of a client whose host does not tell it. It must not pass for a local one. */
export const UNKNOWN_ADDRESS = "0.0.0.0";

const IN_PROCESS: ConnectionInfo = {
  remoteAddr: { transport: "tcp", hostname: "127.0.0.1", port: 0 },
};

export function connectionOf(
  request: Request,
  env: Bindings | undefined,
  executionCtx: ExecutionContext | undefined,
): ConnectionInfo {
  if (typeof env !== "object" || env === null) {
    return new HostConnection(request, undefined, executionCtx);
  }
  return "remoteAddr" in env
    ? env as ConnectionInfo
    : new HostConnection(request, env, executionCtx);
}

/** The connection of `app.request()`: a local one, unless it passes on a client's request. */
export function testConnection(
  input: string | URL | Request,
  executionCtx: ExecutionContext | undefined,
): ConnectionInfo {
  if (input instanceof Request && servedConnectionOf(input) !== undefined) {
    return new HostConnection(input, undefined, executionCtx);
  }
  return executionCtx ? { ...IN_PROCESS, executionCtx } : IN_PROCESS;
}

/** Calls a client's `fetch`. A handler of ours, such as `app.fetch`, also gets a local address. */
export function sendFromClient(
  send: (request: Request) => Promise<Response>,
  request: Request,
): Promise<Response> {
  if (!isOwnHandler(send)) return send(request);
  const handler: (request: Request, info: ConnectionInfo) => Promise<Response> = send;
  return handler(request, IN_PROCESS);
}

class HostConnection implements ConnectionInfo {
  readonly #request: Request;
  /** Known if a wrapper has passed on the request, but not the second argument. */
  readonly #served: ConnectionInfo | undefined;
  readonly env: Bindings | undefined;
  readonly executionCtx: ExecutionContext | undefined;

  constructor(
    request: Request,
    env: Bindings | undefined,
    executionCtx: ExecutionContext | undefined,
  ) {
    this.#request = request;
    const served = servedConnectionOf(request);
    // A request that is used again and again must not build a chain.
    this.#served = served instanceof HostConnection && served.env === env ? served.#served : served;
    this.env = env;
    this.executionCtx = executionCtx;
  }

  waitUntil(work: Promise<unknown>): void {
    this.#served?.waitUntil?.(work);
  }

  get remoteAddr(): Deno.Addr {
    const request = this.#request;
    // Bun passes its server. Only on Cloudflare is the header not the client's own.
    const address = (request as { cf?: object }).cf
      ? request.headers.get("cf-connecting-ip")
      : this.env?.requestIP?.(request)?.address;
    if (!address && this.#served !== undefined) return this.#served.remoteAddr;
    return { transport: "tcp", hostname: address ?? UNKNOWN_ADDRESS, port: 0 };
  }
}
