/** The options and counts that `RpcServer` and `RpcHandler` share. */
import type { LogEntry } from "../../_internal/log.ts";
import type { Clock } from "../../_internal/time.ts";
import type { Tracer } from "../../_internal/trace/tracer.ts";
import { CODECS, FUNCTIONS, TRACER } from "../_options.ts";
import type { RpcCodec } from "../codec.ts";
import type { RpcContext } from "../context.ts";
import type { RpcServerInterceptor } from "../interceptors.ts";
import type { RpcServerLimits } from "../limits.ts";

/**
 * An entry in a server's log.
 *
 * @category Server
 */
export interface RpcLogEntry extends Pick<LogEntry, "time" | "traceId" | "spanId"> {
  /** `info` for routine events, and `error` for those that need attention. */
  level: "info" | "error";
  /** The event. */
  message: string;
  /** The client's address. */
  remoteAddr?: Deno.Addr | undefined;
  /** The error that was thrown. */
  error?: unknown;
}

/**
 * Options of an {@linkcode RpcServer} or an {@linkcode RpcHandler}.
 *
 * @category Server
 */
export interface RpcServerOptions {
  /** Services by name, as {@linkcode RpcServer.register} takes them. @default {none} */
  services?: Readonly<Record<string, object>>;
  /**
   * The password that each call must have in its metadata, as `authorization: "Bearer …"`. A call without it fails with the code
   * `unauthenticated`, before any interceptor. @default {anybody who connects may call}
   */
  password?: string;
  /** Codecs that clients may choose from. @default {MessagePack, JSON, CBOR} */
  codecs?: readonly RpcCodec[];
  /**
   * Run around every call, the first one outermost. For a stream they return before its first item:
   * see `mapError`.
   *
   * @default {none}
   */
  interceptors?: readonly RpcServerInterceptor[];
  /**
   * Returns the error that the client gets in place of one that a method, its stream, a schema or
   * an interceptor threw. Unlike an interceptor, it also sees errors in the middle of a stream.
   * The message of a new error is sent as it is.
   *
   * @default {the message is "The call failed", except for an `RpcError` or an error with `expose: true`}
   */
  mapError?: (error: unknown, context: RpcContext) => unknown;
  /** The properties of a thrown error that are sent beside its name, `code` and `kind`, even if its message is not, such as `status` or `cause`; `true` for all own enumerable ones but `cause` of an error whose message is sent. @default {none} */
  errorFields?: readonly string[] | true;
  /**
   * Bounds on what clients may do; those not given are {@linkcode DEFAULT_RPC_SERVER_LIMITS}.
   *
   * @default {each limit's own default}
   */
  limits?: Partial<RpcServerLimits>;
  /**
   * Receives the events of connections, and each error that a method throws.
   *
   * @default {errors whose message the client does not get go to standard error}
   */
  log?: (entry: RpcLogEntry) => void;
  /** The time for deadlines, timeouts, latencies and the log. @default {the system's clock} */
  clock?: Clock;
  /**
   * Records a span for each call. A caller's trace is continued without one too.
   *
   * @default {none}
   */
  tracer?: Tracer;
  /**
   * Whether the calls of a connection start with the `AsyncLocalStorage` stores of the code that
   * passed it to `serve()`, or opened it with `RpcClient.connect(server)`. Set it only if each such
   * connection has one user. By default, they start with the stores that the server was created with.
   *
   * @default {false}
   */
  inheritContext?: boolean;
  /**
   * Whether `close()` at once ends the streams that methods have returned: their `signal` aborts,
   * and their clients get `unavailable`. By default they run on like other calls, until the limit
   * `shutdownTimeoutMs`. To end only some streams, use `shutdownSignal()`.
   *
   * @default {false}
   */
  endStreamsOnClose?: boolean;
}

export const SERVER_RULES = {
  services: "object",
  password: "secret",
  codecs: CODECS,
  interceptors: FUNCTIONS,
  mapError: "function",
  errorFields: {
    expected: "an array of strings, or true",
    test: (value: unknown) =>
      value === true || Array.isArray(value) && value.every((name) => typeof name === "string"),
  },
  limits: "object",
  log: "log",
  clock: "clock",
  tracer: TRACER,
  inheritContext: "boolean",
  endStreamsOnClose: "boolean",
} as const;
/** A password from an unset variable must not open the server. */
export const POLICY = { guards: ["password"] };
export const CLOSE_RULES = { timeoutMs: "nonNegative" } as const;
