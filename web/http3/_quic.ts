/** Deno's QUIC, as far as HTTP/3 needs it. */
import { messageOf } from "../../_internal/message_of.ts";
import { errorCodeOf, Http3Error } from "./http3_error.ts";
import type { Http3Limits } from "./http3_limits.ts";

/** The three critical streams, and room for those of unknown types. */
const UNIDIRECTIONAL_STREAMS = 16;
/** QUIC allocates for each stream that a peer may open. */
const MAX_STREAMS = 10_000;

/**
 * Checks that the runtime has QUIC.
 *
 * @throws {Http3Error} `unsupported`, with the remedy.
 */
export function requireQuic(): void {
  if ("QuicEndpoint" in Deno) return;
  const remedy = Deno.version?.deno
    ? 'run Deno with --unstable-net, or add "unstable": ["net"] to deno.json'
    : "Node.js has no QUIC, so this needs Deno with --unstable-net";
  throw new Http3Error("unsupported", `Cannot use HTTP/3: ${remedy}`);
}

/** The transport parameters that follow from limits. */
export function transportOf(limits: Http3Limits, isServer: boolean): Deno.QuicTransportOptions {
  const whole = (value: number): number => Math.ceil(Math.min(value, 2 ** 31));
  return {
    keepAliveInterval: whole(limits.keepaliveMs),
    maxIdleTimeout: whole(limits.keepaliveMs + limits.keepaliveTimeoutMs),
    maxConcurrentBidirectionalStreams: isServer ? whole(Math.min(limits.streams, MAX_STREAMS)) : 0,
    maxConcurrentUnidirectionalStreams: UNIDIRECTIONAL_STREAMS,
  };
}

/** Translates the failure of a stream or connection. The peer's code shows only in the message. */
export function transportError(cause: unknown): Http3Error {
  if (cause instanceof Http3Error) return cause;
  const text = messageOf(cause);
  const number = /by peer: error (\d+)/.exec(text)?.[1];
  if (number === undefined) {
    return new Http3Error("connection_lost", `The connection was lost: ${text}`, { cause });
  }
  const named = errorCodeOf(Number(number));
  const code = named === "no_error" ? "request_cancelled" : named;
  return new Http3Error(code, `The peer ended the request: ${code}`, { cause, remote: true });
}

/** Tells whether a stream has failed with its connection. Only the connection's end says why. */
export function isConnectionLoss(error: unknown): boolean {
  return error instanceof Deno.errors.NotConnected;
}

/** The receiving half of a stream. */
export class QuicInput {
  /** The bytes that were read. A read may replace it with an equal one. */
  buffer: Uint8Array<ArrayBuffer> = new Uint8Array(0);
  readonly #reader: ReadableStreamBYOBReader;

  constructor(stream: Deno.QuicReceiveStream) {
    this.#reader = stream.getReader({ mode: "byob" });
  }

  /** Reads into the buffer from an offset on, and returns the number of bytes; 0 at the end. */
  async read(offset: number): Promise<number> {
    const { value } = await this.#reader.read(this.buffer.subarray(offset));
    if (value === undefined) throw new Http3Error("request_cancelled", "The stream was stopped");
    this.buffer = new Uint8Array(value.buffer);
    return value.length;
  }

  /** Asks the peer to stop sending. */
  stop(): void {
    this.#reader.cancel().catch(() => {});
  }
}

/**
 * The sending half of a stream. It cannot be reset: both `abort()` and the garbage collector end it
 * as if it were complete. To leave it incomplete, keep this object until the connection closes.
 */
export class QuicOutput {
  readonly #writer: WritableStreamDefaultWriter<Uint8Array>;

  constructor(stream: Deno.QuicSendStream) {
    this.#writer = stream.getWriter();
  }

  /** Sends bytes after those of earlier calls. Rejects once the peer has stopped the stream. */
  write(bytes: Uint8Array): Promise<void> {
    return this.#writer.write(bytes);
  }

  /** Ends the stream. All writes must have finished. */
  finish(): void {
    this.#writer.close().catch(() => {});
  }
}
