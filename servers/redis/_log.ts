/** The server's log: one function that takes entries, and Redis' text of them. */
import { logEntry } from "../../_internal/log.ts";
import type { Clock } from "../../_internal/time.ts";

/** An entry of the log of a {@linkcode RedisServer}. */
export interface RedisLogEntry {
  /** How much it matters, by the names of the parameter `loglevel`. */
  level: "debug" | "verbose" | "notice" | "warning";
  /** When it happened. */
  time: Date;
  /** When it happened, epoch milliseconds. */
  timeMs: number;
  /** The message, on one line. */
  message: string;
}

/** Makes an entry of the common form, with Redis' name for its level. */
export function redisLogEntry(
  level: RedisLogEntry["level"],
  message: string,
  clock: Clock,
): RedisLogEntry {
  const entry = logEntry("info", message, {}, clock);
  return { ...entry, level, timeMs: entry.time.getTime() };
}

const MONTHS = "Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec".split(" ");
const MARKS = { debug: ".", verbose: "-", notice: "*", warning: "#" } as const;

/**
 * The line of an entry as Redis writes it: `4312:M 18 Dec 2026 16:43:12.345 # message`.
 *
 * @internal
 */
export function formatLogEntry(
  { level, timeMs, message }: Omit<RedisLogEntry, "time">,
  pid: number,
): string {
  const time = new Date(timeMs);
  const two = (number: number): string => String(number).padStart(2, "0");
  const day = `${two(time.getDate())} ${MONTHS[time.getMonth()]} ${time.getFullYear()}`;
  const clock = `${two(time.getHours())}:${two(time.getMinutes())}:${two(time.getSeconds())}.${
    String(time.getMilliseconds()).padStart(3, "0")
  }`;
  return `${pid}:M ${day} ${clock} ${MARKS[level]} ${message}`;
}

const LEVELS = ["debug", "verbose", "notice", "warning", "nothing"];

/** Whether entries of a level pass the parameter `loglevel`. */
export function isLogged(level: RedisLogEntry["level"], loglevel: string): boolean {
  return LEVELS.indexOf(level) >= LEVELS.indexOf(loglevel);
}

/** The file that `logfile` names. */
export class LogFile {
  private constructor(readonly path: string) {}

  /** Makes sure that the file can be written. @throws {Error} */
  static open(path: string): LogFile {
    try {
      Deno.writeTextFileSync(path, "", { append: true });
    } catch (error) {
      throw new Error(`logfile ${path} cannot be written: ${(error as Error).message}`, {
        cause: error,
      });
    }
    return new LogFile(path);
  }

  /** Adds a line; the file is opened anew each time, so that it can be rotated. */
  write(entry: RedisLogEntry): void {
    try {
      Deno.writeTextFileSync(this.path, `${formatLogEntry(entry, Deno.pid)}\n`, { append: true });
    } catch {
      // A full disk must not end the server.
    }
  }
}

/** Writes warnings to the console: a server inside a program is quiet about the rest. */
export function logWarnings(entry: RedisLogEntry): void {
  if (entry.level === "warning") console.warn(`redis: ${entry.message}`);
}
