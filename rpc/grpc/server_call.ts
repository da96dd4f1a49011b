import type { ClientCertificate } from "../../web/http2/mod.ts";
import type { Metadata } from "./metadata.ts";

/** How a connection is secured. */
export interface AuthContext {
  /** `ssl` where the connection is encrypted. */
  readonly transportSecurityType?: "ssl";
  /** The client's certificate. */
  readonly sslPeerCertificate?: ClientCertificate;
}

/** The events of a call, as grpc-js has them. */
export interface CallEvents<Request> {
  /** A request waits for `read()`. */
  readable: () => unknown;
  /** A request of the client's stream. Listening for it starts the reading. */
  data: (request: Request) => unknown;
  /** All requests have been read. */
  end: () => unknown;
  /** The client left, or the deadline passed. */
  cancelled: () => unknown;
  /** The call was failed by `destroy()`, a listener or a request that cannot be read. */
  error: (error: unknown) => unknown;
  /** The status has been sent. */
  finish: () => unknown;
  /** The same as `finish`. */
  close: () => unknown;
  /** Never emitted: `write()` returns a promise to wait for instead of `false`. */
  drain: () => unknown;
  /** Never emitted; a Node.js stream listens for it when it is piped to the call. */
  unpipe: () => unknown;
}

/** A writable stream of Node.js, or another call. */
export interface PipeDestination<Message> {
  /** Takes a message. `false` or a promise holds back the next. */
  write(message: Message): unknown;
  /** Ends the stream. */
  end(): unknown;
  /** Calls back when there is room after a `write()` that returned `false`. */
  once(name: "drain", listener: () => void): unknown;
}

/**
 * The call that a handler is given. The names are those of grpc-js; the requests of a client's stream come by
 * `for await (const request of call)`.
 */
export interface ServerCall<Request, Response> extends AsyncIterable<Request> {
  /** The request, where there is a single one. */
  readonly request: Request;
  /** What the client sent beside its messages. */
  readonly metadata: Metadata;
  /** Aborted when the client leaves or cancels, or the deadline passes. */
  readonly signal: AbortSignal;
  /** Whether {@linkcode signal} is aborted. */
  readonly cancelled: boolean;
  /** The client's address: `127.0.0.1:50312`. */
  getPeer(): string;
  /** How the connection is secured, and the client's certificate where it was asked for one. */
  getAuthContext(): AuthContext;
  /** When the client gives up; `Infinity` if it said nothing. */
  getDeadline(): Date | number;
  /** The method's path: `/package.Service/Method`. */
  getPath(): string;
  /** The host that the client called. */
  getHost(): string;
  /** Sends metadata before the first message; else it goes with that. */
  sendMetadata(metadata: Metadata): void;
  /** Sets the metadata that follows the last message. */
  setTrailer(metadata: Metadata): void;
  /** Sends a message of a stream. Resolves, and calls `callback`, when there is room for more. */
  write(message: Response, callback?: (error?: unknown) => unknown): Promise<void>;
  /** Ends a stream, for handlers that return before they are done; `trailer` follows the last message. */
  end(trailer?: Metadata): void;
  /** Fails the call as throwing the error from the handler would. */
  destroy(error?: unknown): void;
  /** The same as {@linkcode destroy}. */
  emit(name: "error", error: unknown): boolean;
  /** Listens for an event. A stream with a listener ends at {@linkcode end}, not when its handler's promise resolves. */
  on<Name extends keyof CallEvents<Request>>(name: Name, listener: CallEvents<Request>[Name]): this;
  /** Listens for an event once. */
  once<Name extends keyof CallEvents<Request>>(
    name: Name,
    listener: CallEvents<Request>[Name],
  ): this;
  /** Takes the request that the event `readable` has announced; `null` if there is none. */
  read(): Request | null;
  /** Holds back `data` and `end` until {@linkcode resume}. */
  pause(): this;
  /** Lets `data` and `end` go on. */
  resume(): this;
  /** Writes the requests to a stream, and then ends it unless `end` is false. */
  pipe<Destination extends PipeDestination<Request>>(
    destination: Destination,
    options?: { end?: boolean },
  ): Destination;
  /** The same as {@linkcode on}. */
  addListener: this["on"];
  /** The same as {@linkcode off}. */
  removeListener: this["off"];
  /** Removes a listener. */
  off<Name extends keyof CallEvents<Request>>(
    name: Name,
    listener: CallEvents<Request>[Name],
  ): this;
}

/** Called by a handler in the style of grpc-js: with an error, or with the response. */
export type SendUnaryData<Response> = (
  error: unknown,
  response?: Response | null,
  trailer?: Metadata,
) => void;

/**
 * A method's implementation.
 *
 * - One response: it is returned. Only a handler of `addService()` gives it to `callback`.
 * - A stream: an async generator yields the responses; or a function calls `call.write()`, and the
 *   stream ends when its promise resolves, or, if it returns nothing, at `call.end()`.
 *
 * The error that it throws is the status: a `GrpcError`, or an object with a gRPC `code`. The `code` of
 * a `DOMException` or of a child process does not count. The client reads the message only of a
 * `GrpcError`, an `RpcError`, a plain status object or an error with `expose: true`.
 */
export type MethodHandler<Request, Response, Result = unknown> = (
  call: ServerCall<Request, Response>,
  callback: SendUnaryData<Response>,
) => Result;

/** The values that a handler may return, where the type of its responses is generated. */
export type HandlerResult<Response, IsStream extends boolean> =
  (IsStream extends true ? AsyncIterable<Response> | Iterable<Response> : Response) extends
    infer Given ? Given | void | PromiseLike<Given | void>
    : never;

/**
 * Runs around the handlers of a server: `next()` runs the handler, or the next interceptor, and
 * throws the status of a call that fails.
 */
export type ServerInterceptor = (
  call: ServerCall<unknown, unknown>,
  next: () => Promise<void>,
) => Promise<void>;
