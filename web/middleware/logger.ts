import { reportCallback } from "../failures/callbacks.ts";
import { callSafely } from "../../_internal/call_safely.ts";
import { authorityOf } from "../../_internal/net/address.ts";
import { systemClock } from "../../_internal/time.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { escapeControls, formatTime } from "../../_internal/log_text.ts";
import { writeLine } from "../../_internal/line_writer.ts";
import { finalResponse, requestIds } from "../request/request_labels.ts";
import type { Middleware } from "../context.ts";
import { type Log, type LogEntry, logEntry } from "../../_internal/log.ts";
import { fieldsOf } from "../response/text_response.ts";

const RULES: OptionRules<LoggerOptions> = { write: "function", log: "log" };

/**
 * Options of {@linkcode logger}.
 *
 * @category Middleware
 */
export interface LoggerOptions {
  /**
   * Takes a line, without its line break.
   *
   * @default {standard output, without ever waiting for its reader}
   */
  write?: (line: string) => void;
  /**
   * Takes an entry with fields instead of a line; see {@linkcode consoleLog}.
   *
   * @default {lines go to `write`}
   */
  log?: Log;
}

/**
 * One request in the access log.
 *
 * @category Middleware
 */
export interface AccessLogEntry {
  /** When the request came. */
  time: Date;
  /** The client's address. */
  remoteAddr: Deno.Addr;
  /** The method. */
  method: string;
  /** The raw path, without the query, which may hold secrets. */
  path: string;
  /** The status of the response. */
  status: number;
  /** How long the response took to begin, in milliseconds. */
  durationMs: number;
  /** The request's id, as {@linkcode requestId} gave it. */
  requestId?: string | undefined;
}

/**
 * Writes an entry as `[2025-01-10 14:32:01] 127.0.0.1:52341 - GET /index.html - 200 - 2ms`: local
 * time, milliseconds rounded. A request's id follows at the end, if it has one. Control characters are
 * escaped, so a request makes exactly one line.
 *
 * @example Usage
 * ```ts
 * import { formatAccessLog } from "@groundwork/std/web";
 * import { assertEquals } from "@std/assert";
 *
 * const line = formatAccessLog({
 *   time: new Date(2025, 0, 10, 14, 32, 1),
 *   remoteAddr: { transport: "tcp", hostname: "127.0.0.1", port: 52341 },
 *   method: "GET",
 *   path: "/index.html",
 *   status: 200,
 *   durationMs: 1.7,
 * });
 * assertEquals(line, "[2025-01-10 14:32:01] 127.0.0.1:52341 - GET /index.html - 200 - 2ms");
 * ```
 *
 * @category Middleware
 */
export function formatAccessLog(entry: AccessLogEntry): string {
  const request = escapeControls(`${entry.method} ${entry.path}`);
  return `[${formatTime(entry.time)}] ${formatAddress(entry.remoteAddr)} - ${request} - ` +
    `${entry.status} - ${Math.round(entry.durationMs)}ms` +
    (entry.requestId === undefined ? "" : ` - ${escapeControls(entry.requestId)}`);
}

/** Returns the entry for a request, with the fields that {@linkcode logger} gives it. */
export function accessLogEntry(
  { durationMs, remoteAddr, ...fields }: AccessLogEntry & Readonly<Record<string, unknown>>,
): LogEntry {
  return logEntry("info", "request", {
    ...fields,
    durationMs: Math.round(durationMs * 10) / 10,
    remoteAddr: formatAddress(remoteAddr),
  });
}

const reportWrite = reportCallback("write");

function formatAddress(address: Deno.Addr): string {
  if ("hostname" in address) return authorityOf(address.hostname, address.port);
  return "path" in address ? `unix:${escapeControls(address.path ?? "")}` : address.transport;
}

/**
 * Logs each request when its response begins, in the form of {@linkcode formatAccessLog}. Register
 * it first: it turns errors from later handlers into responses, so that it can log the status that
 * the client sees.
 *
 * @example Usage
 * ```ts
 * import { App, logger } from "@groundwork/std/web";
 * import { assertMatch } from "@std/assert";
 *
 * const lines: string[] = [];
 * const app = new App();
 * app.use(logger({ write: (line) => lines.push(line) }));
 * await app.request("/missing");
 * assertMatch(lines[0]!, /^\[[\d :-]{19}\] 127\.0\.0\.1:0 - GET \/missing - 404 - \d+ms$/);
 * ```
 *
 * @category Middleware
 */
export function logger(options: LoggerOptions | ((line: string) => void) = {}): Middleware {
  if (typeof options === "function") options = { write: options };
  options = checkOptions("logger()", options, RULES);
  const { write, log } = options;
  return async (c, next) => {
    const time = new Date(systemClock.now());
    const started = systemClock.monotonic();
    const response = await finalResponse(c, next);
    const { method, path, info } = c;
    const { status } = response;
    const durationMs = systemClock.monotonic() - started;
    const requestId = c.get("requestId");
    if (log !== undefined) {
      const length = fieldsOf(response).get("content-length");
      log(accessLogEntry({
        time,
        ...requestIds(c),
        method,
        path,
        status,
        durationMs,
        sizeBytes: length === null ? undefined : Number(length),
        remoteAddr: info.remoteAddr,
        user: c.get("username"),
      }));
    }
    if (write !== undefined || log === undefined) {
      const { remoteAddr } = info;
      const line = formatAccessLog({
        time,
        remoteAddr,
        method,
        path,
        status,
        durationMs,
        requestId,
      });
      // A server of ours waits for the last lines when it ends; others have console.log.
      const print = write ?? (info.closing === undefined ? console.log : writeLine);
      callSafely(() => print(line), reportWrite);
    }
    return response;
  };
}
