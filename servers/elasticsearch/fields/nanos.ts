/** Dates as nanoseconds since the epoch. The formats know only milliseconds, so the rest is read and written here. */
import { datePrinter } from "../_dates.ts";
import type { FieldInfo } from "../_field_info.ts";
import { type Long, toLong } from "../_longs.ts";
import { type DateOptions, toNumber } from "../_values.ts";

const NANOS_PER_MS = 1_000_000n;
const BELOW_MILLISECONDS = /(?::\d\d[.,]\d{3}|^\d+\.)(\d{1,6})/;
const DEFAULT_FORMAT = "strict_date_optional_time_nanos";

/** Joins the milliseconds of a date with the further digits of its text. */
export function nanosOf(ms: number, text: string, roundsUp = false): Long {
  if (!Number.isFinite(ms)) return NaN;
  const isOpen = roundsUp && !/:\d\d[.,]\d|^\d+\./.test(text);
  const rest = BELOW_MILLISECONDS.exec(text)?.[1]?.padEnd(6, "0") ?? (isOpen ? 999_999 : 0);
  return toLong(BigInt(Math.floor(ms)) * NANOS_PER_MS + BigInt(rest));
}

/** Reads a value of a date field; NaN if it is not one. */
export function toNanos(field: FieldInfo, value: unknown, dates?: DateOptions): Long {
  return nanosOf(toNumber(field, value, dates), `${value}`, dates?.roundUp);
}

export function printNanos(nanos: bigint, format = DEFAULT_FORMAT): string {
  const text = datePrinter(format)(Number(nanos / NANOS_PER_MS));
  const rest = `${nanos % NANOS_PER_MS}`.padStart(6, "0");
  const digits = rest.replace(/0+$/, "");
  if (format.startsWith("epoch_millis")) return digits === "" ? text : `${text}.${rest}`;
  if (!/nanos|S{4}/.test(format.split("||")[0]!)) return text;
  return text.replace(
    /(:\d\d\.\d{3})(0*)/,
    (_, head: string, zeros: string) => head + (zeros ? rest.slice(0, zeros.length) : digits),
  );
}
