/** Fields whose values are ranges. A range's term is its least and its greatest value, with a space between. */
import { parseIp } from "../../../_internal/net/parse_ip.ts";
import { isContainer } from "../_exact_json.ts";
import type { FieldInfo } from "../_field_info.ts";
import { beside, type Long, toLong } from "../_longs.ts";
import { type DateOptions, isInteger, toExact, toNumber } from "../_values.ts";

export type Interval = [least: Long, greatest: Long];

const BOUNDS = ["gt", "gte", "lt", "lte"];

/** Reads a CIDR block. */
export function blockOf(text: string): Interval | undefined {
  const [, start = "", length] = /^([^/]*)\/(\d+)$/.exec(text) ?? [];
  const address = parseIp(start);
  const free = (start.includes(":") ? 128 : 32) - Number(length);
  if (address === undefined || free < 0) return undefined;
  const mask = (1n << BigInt(free)) - 1n;
  return [address & ~mask, address | mask];
}

/** Reads `{ gte, lt, … }` as bounds that are inside; undefined if it does not fit the field. */
export function intervalOf(
  field: FieldInfo,
  given: unknown,
  dates?: DateOptions,
): Interval | undefined {
  const type = field.definition.of!;
  if (type === "ip" && typeof given === "string") return blockOf(given);
  if (!isContainer(given) || Object.keys(given).some((key) => !BOUNDS.includes(key))) {
    return undefined;
  }
  const element = { ...field, type };
  const { gt, gte, lt, lte } = given as Record<string, unknown>;
  const read = (inside: unknown, outside: unknown, direction: 1 | -1): Long => {
    const value = inside ?? outside ?? undefined;
    const isOutside = value !== inside;
    if (value === undefined) return -direction * Infinity;
    const roundUp = isOutside === direction > 0;
    const exact = type === "ip"
      ? parseIp(`${value}`) ?? NaN
      : toExact(element, value, toNumber(element, value, { ...dates, roundUp }));
    if (typeof exact === "bigint") return toLong(exact + BigInt(isOutside ? direction : 0));
    if (!isInteger(type) && type !== "date") return isOutside ? beside(exact, direction) : exact;
    return Math.trunc(exact) + (isOutside ? direction : 0);
  };
  const interval: Interval = [read(gte, gt, 1), read(lte, lt, -1)];
  return interval.some(Number.isNaN) ? undefined : interval;
}

export function termInterval(term: string): Interval {
  return term.split(" ").map((bound) =>
    /^-?\d{16,}$/.test(bound) ? BigInt(bound) : Number(bound)
  ) as Interval;
}
