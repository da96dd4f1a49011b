/** Corrects the dates that a schema has made of a time without an offset, as `new Date()` does. */
import type { SchemaIssue, SchemaResult } from "../../_internal/standard_schema.ts";
import type { TimeZone } from "../../_internal/time_zone.ts";
import { readLocalTime, Unreadable } from "./_scalars.ts";
import { parseLocalTime } from "./local_time.ts";

/** Ends the search in an output that contains itself. */
const MAX_DEPTH = 64;

/** Whether a value has a colon where a local time has one. */
function mayBeLocalTime(value: unknown): value is string {
  return typeof value === "string" && value.length > 13 && value[13] === ":";
}

/** Reads each such time in `zone`, or replaces the result by an issue. */
export function placeParsedTimes(
  input: unknown,
  result: SchemaResult<unknown>,
  zone: TimeZone | undefined,
): SchemaResult<unknown> {
  if (result.issues !== undefined) return result;
  const issues: SchemaIssue[] = [];
  const path: (string | number)[] = [];

  function place(text: string, date: Date): void {
    // Any other instant comes from a transform that knows the zone.
    const localMs = text.includes(":") ? parseLocalTime(text) : NaN;
    if (Number.isNaN(localMs) || ![localMs, Date.parse(text)].includes(date.getTime())) return;

    const time = readLocalTime(text, zone)!;
    if (time instanceof Unreadable) issues.push({ message: time.message, path: [...path] });
    else date.setTime(time.getTime());
  }

  function visit(sent: unknown, made: unknown): void {
    if (typeof made !== "object" || made === null || made === sent) return;
    if (typeof sent === "string" && made instanceof Date) return place(sent, made);
    if (typeof sent !== "object" || sent === null || path.length > MAX_DEPTH) return;

    for (const key of Array.isArray(sent) ? sent.keys() : Object.keys(sent)) {
      const part = (sent as Record<string, unknown>)[key];
      if (typeof part !== "object" && !mayBeLocalTime(part)) continue;
      path.push(key);
      visit(part, (made as Record<string, unknown>)[key]);
      path.pop();
    }
  }

  visit(input, result.value);
  return issues.length > 0 ? { issues } : result;
}
