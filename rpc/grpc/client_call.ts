import type { Compression } from "./_compression.ts";
import type { Metadata, MetadataInit } from "./metadata.ts";
import type { StatusObject } from "./status.ts";

/** Options of a single call. */
export interface CallOptions {
  /** Sent beside the request. */
  metadata?: MetadataInit;
  /** Makes what proves who calls, for each call: an `authorization`, say. Use it with `tls` only. */
  credentials?: (call: { path: string; target: string }) => MetadataInit | Promise<MetadataInit>;
  /** When to give up: a date, or milliseconds since 1970. */
  deadline?: Date | number;
  /** When to give up, in milliseconds from now. */
  timeoutMs?: number;
  /** Cancels the call when it aborts. */
  signal?: AbortSignal;
  /** Waits for a server that can't be reached, instead of failing at once. */
  waitForReady?: boolean;
  /** For a `BalancedChannel` whose policy sends the same key to the same server. */
  key?: string;
  /** How messages are compressed. */
  compression?: Compression;
  /** Called with what the server sends before its first message. */
  onMetadata?: (metadata: Metadata) => void;
  /** Called with how the call ended, `OK` too. */
  onStatus?: (status: StatusObject) => void;
}

/** A call that a client is about to make. */
export interface OutgoingCall {
  /** The method's path: `/package.Service/Method`. */
  readonly path: string;
  /** The metadata to send; an interceptor may change it before `next()`. */
  readonly metadata: Metadata;
}

/**
 * Runs around the calls of a client, streams included. `next()` sends the call, resolves when it has
 * ended, and throws the status of one that failed. What the interceptor throws is the call's status.
 */
export type ClientInterceptor = (call: OutgoingCall, next: () => Promise<void>) => Promise<void>;

/**
 * A call whose response is a stream: `for await (const response of call)`. Leaving the loop cancels
 * the call; a status other than `OK` is thrown there.
 */
export interface ClientReadableStream<Response> extends AsyncIterableIterator<Response> {
  /** What the server sends before its first message. */
  readonly metadata: Promise<Metadata>;
  /** How the call ended, once its responses are read; never rejects. */
  readonly status: Promise<StatusObject>;
  /** Gives up. */
  cancel(): void;
  /** The server's address. */
  getPeer(): string;
}

/** A call with streams both ways. */
export interface ClientDuplexStream<Request, Response> extends ClientReadableStream<Response> {
  /**
   * Sends a message. Resolves when there is room for more.
   *
   * @throws {GrpcError} If the call is over.
   */
  write(message: Request): Promise<void>;
  /** Ends this end's stream. */
  end(): Promise<void>;
}
