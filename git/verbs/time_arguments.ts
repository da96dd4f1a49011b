/**
 * Times as arguments and settings give them, such as `2.weeks.ago`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { approximateDate, currentTime, isApproximateDate, parseDate } from "../text/date.ts";
import { type Context, die } from "./context.ts";

/** A time given as text. */
export function timeArgument(context: Context, text: ByteString): number {
  return approximateDate(text, currentTime(context.env));
}

/** The time before which something expires, by a text such as `2.weeks.ago`, `now` or `never`. */
export function expiryTime(context: Context, text: ByteString): number {
  if (text === "now" || text === "all") return Infinity;
  if (text === "never" || text === "false") return -Infinity;
  if (parseDate(text) === undefined && !isApproximateDate(text)) {
    die(`Cannot read '${text}' as a time`);
  }
  return timeArgument(context, text);
}
