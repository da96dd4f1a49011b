import { checkOptions, describeValue } from "../../_internal/options.ts";
import { systemClock } from "../../_internal/time.ts";
import { LogsError } from "./errors.ts";
import { parseSeconds } from "./logql/units.ts";
import type { TimeInput } from "./protocol.ts";

/** The options of {@linkcode parseTime}. */
export interface ParseTimeOptions {
  /** The time that `"now"` stands for. Default: the system's. */
  nowMs?: number | undefined;
  /** Reads text without a zone in this machine's zone. Default: false, for UTC. */
  local?: boolean | undefined;
}

const DATE = /^(\d{4}-\d\d-\d\d)(?:[T ](\d\d:\d\d)(:\d\d(?:\.\d+)?)? ?(Z|[+-]\d\d:?\d\d)?)?$/i;
const UNIT_WORD = /\s*(?:(s)ec(?:ond)?|(m)in(?:ute)?|(h)(?:ou)?r|(d)ay|(w)eek|(y)ear)s?\s*/g;
const MAX_TIME_MS = 8.64e15;

function startOfDay(nowMs: number, daysBack: number, local: boolean): number {
  if (!local) return (Math.floor(nowMs / 86_400_000) - daysBack) * 86_400_000;
  const now = new Date(nowMs);
  return new Date(now.getFullYear(), now.getMonth(), now.getDate() - daysBack).getTime();
}

function readText(text: string, nowMs: number, local: boolean): number {
  if (text === "now") return nowMs;
  if (text === "today" || text === "yesterday") {
    return startOfDay(nowMs, Number(text !== "today"), local);
  }
  if (/^\d{9,10}$/.test(text)) return 1000 * Number(text);
  if (/^\d{12,13}$/.test(text)) return Number(text);
  const [, day, minute = "00:00", second = ":00", zone = local ? "" : "Z"] = DATE.exec(text) ?? [];
  if (day !== undefined) {
    // `Date` takes 30 February for a day in March.
    if (!new Date(day).toJSON()?.startsWith(day)) return NaN;
    return Date.parse(
      `${day}T${minute}${second}${zone.toUpperCase().replace(/(\d\d)(\d\d)$/, "$1:$2")}`,
    );
  }
  const span = text.replace(/^(?:now)?-| ago$/g, "").replace(UNIT_WORD, "$1$2$3$4$5$6");
  return /^\d.*[a-z]$/.test(span) ? nowMs - Math.round(1000 * (parseSeconds(span) ?? NaN)) : NaN;
}

/**
 * Reads a time as epoch milliseconds. Text is `now`, `today`, `yesterday`, a span such as `1h ago`,
 * `2 days ago` or `15m`, a date with or without a time, or epoch seconds or milliseconds.
 *
 * @throws {LogsError} With the code `bad_data`, if it is none of these.
 *
 * @example
 * ```ts
 * import { parseTime } from "@groundwork/std/servers/loki";
 * import { assertEquals } from "@std/assert";
 *
 * assertEquals(parseTime("2025-01-10 14:32"), Date.UTC(2025, 0, 10, 14, 32));
 * assertEquals(parseTime("1h ago", { nowMs: 7_200_000 }), 3_600_000);
 * ```
 */
export function parseTime(time: TimeInput, options: ParseTimeOptions = {}): number {
  const rules = { nowMs: "number", local: "boolean" } as const;
  const { nowMs = systemClock.now(), local = false } = checkOptions("parseTime()", options, rules);
  const timeMs = typeof time === "string"
    ? readText(time.slice(0, 100).trim().toLowerCase(), nowMs, local)
    : typeof time === "number"
    ? time
    : (time as Partial<Date> | undefined)?.getTime?.() ?? NaN;
  if (Math.abs(timeMs) <= MAX_TIME_MS) return Math.floor(timeMs);
  const advice = 'write "1h ago", "yesterday", "2025-01-10" or "2025-01-10 14:32"';
  throw new LogsError("bad_data", `${describeValue(time)} is not a time: ${advice}`);
}
