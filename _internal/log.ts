import { callSafely } from "./call_safely.ts";
import { describeError, escapeControls, formatTime } from "./log_text.ts";
import { writeLine } from "./line_writer.ts";
import { checkOptions, oneOf } from "./options.ts";
import { type Clock, systemClock } from "./time.ts";
import { activeSpan } from "./trace/active_trace.ts";

/**
 * Something that an operator may want to know, with its details as fields.
 *
 * @category Metrics, tracing and logs
 */
export interface LogEntry {
  /** When it happened. */
  time: Date;
  /** The severity. */
  level: "debug" | "info" | "warn" | "error";
  /** The event, in the same words each time that it happens. */
  message: string;
  /** The request's id, as {@linkcode requestId} gave it. */
  requestId?: string | undefined;
  /** The id of the request's trace, as {@linkcode trace} gave it. */
  traceId?: string;
  /** The id of the request's span. */
  spanId?: string;
  /** The request's method. */
  method?: string;
  /** The request's raw path, without the query, which may hold secrets. */
  path?: string;
  /** The response's status. */
  status?: number;
  /** How long the response took to begin, in milliseconds. */
  durationMs?: number;
  /** The length of the response's body, where it is known. */
  sizeBytes?: number | undefined;
  /** The client's address. */
  remoteAddr?: string;
  /** Who was logged in, as {@linkcode basicAuth} found it. */
  user?: string | undefined;
  /** The error that was thrown. */
  error?: unknown;
  /** Other details. */
  [detail: string]: unknown;
}

/**
 * Receives log entries. It is not awaited, and an entry for which it fails is dropped.
 *
 * @category Metrics, tracing and logs
 */
export type Log = (entry: LogEntry) => void;

/**
 * An entry whose level has another program's names, as those of the Redis server have.
 *
 * @category Metrics, tracing and logs
 */
export interface NativeLogEntry extends Pick<LogEntry, "time" | "message"> {
  /** The severity, such as `notice`. */
  level: string;
}

/** Makes an entry with the time and the ids of the active trace. Every module's entries come from here. */
export function logEntry<Details extends object>(
  level: LogEntry["level"],
  message: string,
  details: Details,
  clock: Clock = systemClock,
): LogEntry & Details {
  const span = activeSpan();
  const ids = span && { traceId: span.traceId, spanId: span.spanId };
  return { time: new Date(clock.now()), level, message, ...ids, ...details } as LogEntry & Details;
}

/** Wraps a user's `log`, so that its throwing or rejecting neither fails a request nor ends the process. */
export function safeLog<Entry>(log: (entry: Entry) => unknown): (entry: Entry) => void;
export function safeLog<Entry>(
  log: ((entry: Entry) => unknown) | undefined,
): ((entry: Entry) => void) | undefined;
export function safeLog<Entry>(
  log: ((entry: Entry) => unknown) | undefined,
): ((entry: Entry) => void) | undefined {
  return log && ((entry) => callSafely(() => log(entry)));
}

/** Logs that the incomplete end of a file, which no client was told to be stored, has been cut off. */
export function logTornTail(log: Log | undefined, file: string, droppedBytes: number): void {
  log?.(logEntry("warn", "cut off the incomplete end of a file", { file, droppedBytes }));
}

/**
 * Writes an entry as one line of JSON: the time in ISO form, an error as its text and trace.
 *
 * @example
 * ```ts
 * import { formatJsonLog } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const entry = { time: new Date(0), level: "info", message: "started", port: 80 } as const;
 * assertEquals(
 *   formatJsonLog(entry),
 *   '{"time":"1970-01-01T00:00:00.000Z","level":"info","message":"started","port":80}',
 * );
 * ```
 *
 * @category Metrics, tracing and logs
 */
export function formatJsonLog(entry: LogEntry): string {
  return JSON.stringify(entry, toJsonValue);
}

function toJsonValue(_name: string, value: unknown): unknown {
  if (value instanceof Error) return describeError(value);
  return typeof value === "bigint" ? String(value) : value;
}

/**
 * Writes an entry for people: the time, the message, and the details as `name=value`.
 *
 * @example
 * ```ts
 * import { formatTextLog } from "@groundwork/std/web";
 * import { assertStringIncludes } from "@std/assert";
 *
 * const entry = { time: new Date(0), level: "info", message: "started", port: 80 } as const;
 * assertStringIncludes(formatTextLog(entry), "port=80");
 * ```
 *
 * @category Metrics, tracing and logs
 */
export function formatTextLog(entry: LogEntry): string {
  const { time, level, message, error, ...details } = entry;
  const fields = Object.entries(details)
    .filter(([, value]) => value !== undefined)
    .map(([name, value]) => {
      const text = typeof value === "string" ? value : JSON.stringify(value, toJsonValue) ?? "";
      return ` ${name}=${/[\s"=]/.test(text) ? JSON.stringify(text) : text}`;
    });
  const trace = error === undefined ? "" : `: ${describeError(error)}`;
  const line = `${level === "info" ? "" : `${level}: `}${message}${fields.join("")}`;
  return `[${formatTime(time)}] ${escapeControls(line)}${trace}`;
}

/**
 * A log that writes lines to standard output, JSON unless told otherwise. It never waits: if nobody
 * reads the output, lines beyond 1 MiB are dropped, and their number is logged later.
 *
 * @example
 * ```ts
 * import { App, consoleLog, logger, serve } from "@groundwork/std/web";
 *
 * const log = consoleLog();
 * const app = new App({ log });
 * app.use(logger({ log }));
 * await using _server = serve({ port: 0, log }, app);
 * ```
 *
 * @category Metrics, tracing and logs
 */
export function consoleLog(
  options: {
    /** The format of each line. @default {"json"} */
    format?: "json" | "text";
  } = {},
): (entry: LogEntry | NativeLogEntry) => void {
  checkOptions("consoleLog()", options, { format: oneOf("json", "text") });
  const format = options.format === "text" ? formatTextLog : formatJsonLog;
  return (entry) => writeLine(format(entry as LogEntry));
}
