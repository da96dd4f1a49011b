import { decodeBase64Url } from "@std/encoding";
import { captureContext } from "../../_internal/async_context.ts";
import { reportCallback, unawaited } from "../failures/callbacks.ts";
import { type Clock, systemClock } from "../../_internal/time.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import type { ProtocolHost, UpgradedConnection, UpgradedRequest } from "../handler.ts";
import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import { Connection, type ConnectionOwner } from "./_connection.ts";
import { HTTP1_FIELDS } from "./fetch_fields.ts";
import { FetchExchange, handlerFor } from "./fetch_handler.ts";
import type { HeaderField } from "./hpack.ts";
import { completeLimits, type Http2Limits } from "./http2_limits.ts";
import type { StreamCore } from "./stream_core.ts";
import type { Http2ServerStream } from "./stream.ts";

const RULES: OptionRules<Http2Options> = { limits: "object", onStream: "function" };

/** Options of {@linkcode http2}. */
export interface Http2Options {
  /** Bounds on what clients may do; those not given are {@linkcode DEFAULT_HTTP2_LIMITS}. */
  limits?: Partial<Http2Limits>;
  /**
   * Takes a request as a stream, below the level of `Request` and `Response`: for protocols that
   * send trailers or talk both ways, such as gRPC. Returns whether it did; the handler gets the others.
   */
  onStream?: (stream: Http2ServerStream, connection: ByteStream) => boolean;
}

/**
 * Makes the HTTP/2 side of a server (RFC 9113): a function that serves one connection.
 *
 * @throws {RangeError} If a limit is unknown or not a positive number.
 */
export function http2(
  options: Http2Options = {},
): (stream: UpgradedConnection, host: ProtocolHost, first?: UpgradedRequest) => Promise<void> {
  options = checkOptions("http2()", options, RULES);
  const limits = completeLimits(options.limits);
  return async (bytes, host, first) => {
    const connection: Connection = new Connection(bytes, new Owner(bytes, limits, host, options));
    const onAbort = () => connection.shutdown();
    // SETTINGS go first, also where the server is shutting down already.
    const running = connection.run(first === undefined ? undefined : readUpgraded(first));
    if (host.signal.aborted) onAbort();
    host.signal.addEventListener("abort", onAbort, { once: true });
    try {
      await running;
    } finally {
      host.signal.removeEventListener("abort", onAbort);
    }
  };
}

function readUpgraded(first: UpgradedRequest): { settings: Uint8Array; fields: HeaderField[] } {
  const { method, target, host, settings } = first;
  const fields: HeaderField[] = [
    [":method", method],
    [":scheme", "http"],
    [":authority", host],
    [":path", target],
  ];
  const options = first.fields.filter(([name]) => name.toLowerCase() === "connection")
    .flatMap(([, value]) => value.toLowerCase().split(/[\t ]*,[\t ]*/));
  for (const [name, value] of first.fields) {
    const lowered = name.toLowerCase();
    if (lowered === "host" || options.includes(lowered) || HTTP1_FIELDS.has(lowered)) continue;
    if (lowered === "te" && value !== "trailers") continue;
    fields.push([lowered, value]);
  }
  try {
    return { settings: decodeBase64Url(settings), fields };
  } catch {
    // The client's SETTINGS frame repeats these.
    return { settings: new Uint8Array(0), fields };
  }
}

class Owner implements ConnectionOwner {
  readonly limits: Http2Limits;
  readonly clock: Clock;
  readonly isServer = true;
  readonly #bytes: ByteStream;
  readonly #host: ProtocolHost;
  readonly #onStream: Http2Options["onStream"];
  /** The server's async context, in which each request starts. */
  readonly #context = captureContext();
  /** Handlers that run, those of cancelled streams too. */
  #running = 0;

  constructor(bytes: ByteStream, limits: Http2Limits, host: ProtocolHost, options: Http2Options) {
    this.limits = limits;
    this.clock = host.clock ?? systemClock;
    this.#bytes = bytes;
    this.#host = host;
    this.#onStream = options.onStream;
  }

  accept(stream: StreamCore, isTooLarge: boolean): void {
    if (isTooLarge) {
      stream.respond(431, [], true);
      return stream.discard();
    }
    // A client that cancels its requests must not get more handlers running than one that waits.
    if (this.#running >= this.limits.streams) return stream.cancel("refused_stream");
    this.#context.run(() => this.#start(stream));
  }

  #start(stream: StreamCore): void {
    this.#running++;
    this.#host.requestStarted();
    const ended = () => {
      this.#running--;
      this.#host.requestEnded();
    };
    if (this.#takes(stream)) {
      stream.closed.then(ended, ended);
      return;
    }
    const handler = handlerFor(stream.request, this.#host);
    new FetchExchange(stream, this.#bytes, this.#host, this.limits).run(handler).then(ended);
  }

  /** Offers a stream to `onStream`. If that throws, only this stream fails. */
  #takes(stream: Http2ServerStream): boolean {
    try {
      const isTaken: unknown = unawaited(this.#onStream?.(stream, this.#bytes));
      return Boolean(isTaken) && !(isTaken instanceof Promise);
    } catch (error) {
      reportCallback("onStream")(error);
      stream.cancel("internal_error");
      return true;
    }
  }

  changed(): void {}
}
