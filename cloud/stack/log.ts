/**
 * The log of the stack: entries with fields, written as text or JSON lines without ever waiting for
 * who reads them.
 *
 * @module
 */
import { checkOptions, oneOf } from "../../_internal/options.ts";
import { systemClock } from "../../_internal/time.ts";
import { LineSink } from "./log_sink.ts";

/** How serious an entry is. */
export type LogLevel = "info" | "warn" | "error";

/** One event. Only what is known is there. */
export interface LogEntry {
  /** When it happened; now unless given. */
  readonly time?: Date;
  /** How serious it is. */
  readonly level: LogLevel;
  /** The service that it concerns, or `"stack"`. */
  readonly service: string;
  /** What happened, in one line. */
  readonly message: string;
  /** The id that the response's `x-request-id` names. */
  readonly requestId?: string;
  /** The request's method. */
  readonly method?: string;
  /** The request's raw path, without the query, which may hold secrets. */
  readonly path?: string;
  /** The response's status. */
  readonly status?: number;
  /** Time until the response began, in milliseconds. */
  readonly durationMs?: number;
  /** Size of the response's body, where it is known beforehand. */
  readonly bytes?: number;
  /** The client's address. */
  readonly remoteAddress?: string;
  /** The name that the client gave with the password. */
  readonly user?: string;
  /** The trace of an error. */
  readonly stack?: string;
}

/** How entries are written: a line for people, or a JSON object on each line. */
export type LogFormat = "text" | "json";

/** Options of {@linkcode Log}. */
export interface LogOptions {
  /**
   * Path of a file that is appended to, or `"-"` for standard output.
   *
   * @default {"-"}
   */
  target?: string;
  /**
   * How entries are written.
   *
   * @default {"text"}
   */
  format?: LogFormat;
  /**
   * Size from which on a file is renamed to `FILE.1`, in place of the last one of that name, and begun
   * anew.
   *
   * @default {67108864}
   */
  maxFileBytes?: number;
  /**
   * Lines waiting for a slow target, in characters; what comes beyond is dropped and counted.
   *
   * @default {1048576}
   */
  maxPendingCharacters?: number;
}

// deno-lint-ignore no-control-regex
const CONTROLS = /[\x00-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/** Writes control characters, and those that turn the direction of text, as escapes. */
function escapeControls(text: string): string {
  return text.replace(
    CONTROLS,
    (char) => `\\u${char.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
}

/**
 * Writes an entry as one line of text: time, level, service, message, then what is known of the
 * request. A trace follows on lines of its own that are indented, so that nothing in a message can
 * pass for an entry.
 *
 * @example
 * ```ts
 * import { formatLogEntry } from "@groundwork/std/cloud";
 * import { assertEquals } from "@std/assert";
 *
 * const entry = {
 *   time: new Date(Date.UTC(2025, 0, 10, 14, 32, 1)),
 *   level: "info",
 *   service: "files",
 *   message: "GET /a.txt 200",
 *   durationMs: 1.7,
 *   requestId: "7f3a",
 * } as const;
 * assertEquals(
 *   formatLogEntry(entry),
 *   "2025-01-10T14:32:01.000Z info  files: GET /a.txt 200 1.7ms id=7f3a",
 * );
 * ```
 */
export function formatLogEntry(entry: LogEntry, format: LogFormat = "text"): string {
  const { time = new Date(systemClock.now()), level, service, message, ...fields } = entry;
  if (format === "json") {
    return JSON.stringify({ time: time.toISOString(), level, service, message, ...fields });
  }
  const { durationMs, bytes, remoteAddress, user, requestId, stack } = fields;
  const parts = [`${time.toISOString()} ${level.padEnd(5)} ${service}: ${escapeControls(message)}`];
  if (durationMs !== undefined) parts.push(`${Number(durationMs.toFixed(1))}ms`);
  if (bytes !== undefined) parts.push(`${bytes}B`);
  if (remoteAddress !== undefined) parts.push(`from=${escapeControls(remoteAddress)}`);
  if (user !== undefined) parts.push(`user=${JSON.stringify(escapeControls(user))}`);
  if (requestId !== undefined) parts.push(`id=${escapeControls(requestId)}`);
  const line = parts.join(" ");
  if (stack === undefined) return line;
  return [line, ...stack.split("\n").map((part) => `    ${escapeControls(part)}`)].join("\n");
}

/**
 * A log on standard output or in a file.
 *
 * {@linkcode Log.write} never waits and never throws: lines leave in batches, and while a reader stands
 * still or a disk is full they are kept up to a limit, then dropped. How many were is the next line
 * that can be written.
 *
 * @example
 * ```ts
 * import { Log } from "@groundwork/std/cloud";
 * import { assertEquals } from "@std/assert";
 *
 * const folder = await Deno.makeTempDir();
 * {
 *   await using log = new Log({ target: `${folder}/stack.log`, format: "json" });
 *   log.write({ level: "info", service: "stack", message: "hello" });
 * }
 * const line = await Deno.readTextFile(`${folder}/stack.log`);
 * assertEquals(JSON.parse(line).message, "hello");
 * await Deno.remove(folder, { recursive: true });
 * ```
 */
export class Log implements AsyncDisposable {
  /** How entries are written. */
  readonly format: LogFormat;
  readonly #sink: LineSink;

  /** Opens the log; a file that cannot be opened is tried again with each batch. */
  constructor(options: LogOptions = {}) {
    options = checkOptions("Log", options, {
      target: "string",
      format: oneOf("text", "json"),
      maxFileBytes: "nonNegative",
      maxPendingCharacters: "nonNegative",
    });
    const { target = "-", format = "text" } = options;
    this.format = format;
    this.#sink = new LineSink(target === "-" ? Deno.stdout : target, {
      maxFileBytes: options.maxFileBytes ?? 67_108_864,
      maxPendingCharacters: options.maxPendingCharacters ?? 1_048_576,
      describeDropped: (count) =>
        formatLogEntry({
          level: "warn",
          service: "log",
          message: `${count} lines were dropped, as they could not be written in time`,
        }, this.format),
    });
  }

  /** Lines that were dropped since the start. */
  get dropped(): number {
    return this.#sink.dropped;
  }

  /** Writes an entry, soon. */
  write(entry: LogEntry): void {
    this.#sink.write(formatLogEntry(entry, this.format));
  }

  /** Opens the file again by its name, after another program has renamed it. */
  reopen(): void {
    this.#sink.reopen();
  }

  /** Writes what waits, for a second at most, and closes the file. */
  close(): Promise<void> {
    return this.#sink.close();
  }

  /** The same as {@linkcode Log.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
