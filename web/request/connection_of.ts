/** The connection of a request, from whatever its host passes to a fetch handler. */
import { isOwnHandler } from "../../_internal/net/request_stand_in.ts";
import type { Bindings, ConnectionInfo, ExecutionContext } from "../handler.ts";
import { linkedConnectionOf, servedConnectionOf } from "./request_link.ts";

/** The address of a client whose host does not tell it. It must not pass for a local one. */
export const UNKNOWN_ADDRESS = "0.0.0.0";

/** The error of a feature that cannot work without the client's address. */
export function unknownAddressError(feature: string): TypeError {
  return new TypeError(
    `Cannot use ${feature}: the client's address is unknown. A wrapper must pass on both ` +
      "arguments: app.fetch(request, info). In a test, call app.request(). If only your proxy " +
      "can reach this server, set the App's fallbackAddress to its address",
  );
}

const IN_PROCESS: ConnectionInfo = { remoteAddr: addressOf("127.0.0.1") };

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

/** Returns the address of a peer whose port is unknown. */
export function addressOf(hostname: string): Deno.NetAddr {
  return { transport: "tcp", hostname, port: 0 };
}

/** Returns the IP address, or an empty text for a Unix socket. */
export function hostnameOf(address: Deno.Addr): string {
  return "hostname" in address ? address.hostname : "";
}

/** A connection that the host has not passed as such. */
export class HostConnection implements ConnectionInfo {
  readonly #request: Request;
  /** The connection that a wrapper has dropped, if it has passed on the very same request. */
  readonly #source: ConnectionInfo | undefined;
  readonly #fallbackAddress: string;
  readonly env: Bindings | undefined;
  readonly executionCtx: ExecutionContext | undefined;

  constructor(
    request: Request,
    env: Bindings | undefined,
    executionCtx: ExecutionContext | undefined,
    source: ConnectionInfo | undefined = HostConnection.#sourceOf(request, env),
    fallbackAddress: string = UNKNOWN_ADDRESS,
  ) {
    this.#request = request;
    this.#source = source;
    this.#fallbackAddress = fallbackAddress;
    this.env = env;
    this.executionCtx = executionCtx;
  }

  static #sourceOf(request: Request, env: Bindings | undefined): ConnectionInfo | undefined {
    const served = servedConnectionOf(request);
    // A request that is used again and again must not build a chain.
    const addsNothing = served instanceof HostConnection && served.env === env &&
      (served.#request === request || served.#fallbackAddress === UNKNOWN_ADDRESS);
    return addsNothing ? served.#source : served;
  }

  /** Returns the same connection with an address of last resort. */
  withFallback(address: string): HostConnection {
    return new HostConnection(this.#request, this.env, this.executionCtx, this.#source, address);
  }

  /** Returns the `closing` of a connection's server, even if a wrapper has dropped it. */
  static closingOf(info: ConnectionInfo | undefined): AbortSignal | undefined {
    return info instanceof HostConnection ? HostConnection.closingOf(info.#source) : info?.closing;
  }

  /** The end of a request's exchange, also behind a wrapper that has passed on only the request. */
  static completedOf(info: ConnectionInfo): Promise<void> | undefined {
    return (info instanceof HostConnection ? linkedConnectionOf(info.#request) : info)?.completed;
  }

  waitUntil(work: Promise<unknown>): void {
    this.#source?.waitUntil?.(work);
  }

  get remoteAddr(): Deno.Addr {
    const request = this.#request;
    // Bun passes its server. Only on Cloudflare is the header not the client's own.
    const address = (request as { cf?: object }).cf
      ? request.headers.get("cf-connecting-ip")
      : this.env?.requestIP?.(request)?.address;
    if (address) return addressOf(address);

    const peer = this.#source?.remoteAddr;
    const isKnown = peer !== undefined && hostnameOf(peer) !== UNKNOWN_ADDRESS;
    return isKnown ? peer : addressOf(this.#fallbackAddress);
  }
}
