/** The items that a JSON path yields, their methods and their order. */
import { SqlError } from "../sql_error.ts";
import { dayOf, SECOND, timeOf, timestampOf } from "../types/calendar.ts";
import { timetz, zonedTime } from "../types/datetime.ts";
import { formatDate, formatTime, formatTimestamp } from "../types/datetime_output.ts";
import { Decimal } from "../types/decimal.ts";
import * as exact from "../types/exact.ts";
import { type Jsonb, kindOf } from "../types/json.ts";
import * as t from "../types/mod.ts";
import { numericFromFloat } from "../types/numeric.ts";
import { formatOffset, fromLocal, sessionZone, toLocal } from "../types/time_zone.ts";
import { parseDateTemplate } from "./datetime_format.ts";
import { TemplateReader } from "./datetime_scan.ts";
import type { PathMethod } from "../types/jsonpath_syntax.ts";
import { dateTimeCast } from "./datetime_casts.ts";

/** The result of `.datetime()`. */
export class DateTimeItem {
  constructor(
    readonly days: number | undefined,
    readonly time: number | undefined,
    readonly offset: number | undefined,
  ) {}

  /** The item for a finite value of one of the five types. */
  static of({ oid }: t.Type, value: t.Value, offset = 0): DateTimeItem {
    if (oid === t.date.oid) return new DateTimeItem(value as number, undefined, undefined);
    if (oid === t.time.oid) return new DateTimeItem(undefined, value as number, undefined);
    if (oid === t.timetz.oid) {
      const zoned = value as { time: number; offset: number };
      return new DateTimeItem(undefined, zoned.time, zoned.offset);
    }
    const local = exact.add(value as exact.Exact, offset * SECOND);
    return new DateTimeItem(
      dayOf(local),
      timeOf(local),
      oid === t.timestamp.oid ? undefined : offset,
    );
  }

  /** The item as a value of its type. */
  value(context: t.CallContext): t.Value {
    return this.type.parse(String(this), context);
  }

  get type(): t.Type {
    if (this.time === undefined) return t.date;
    if (this.days === undefined) return this.offset === undefined ? t.time : t.timetz;
    return this.offset === undefined ? t.timestamp : t.timestamptz;
  }

  toString(): string {
    const { days, time, offset } = this;
    if (time === undefined) return formatDate(days ?? 0, "XSD");
    const local = days === undefined
      ? formatTime(time)
      : formatTimestamp(timestampOf(days, time), "XSD");
    return offset === undefined ? local : local + formatOffset(offset, true);
  }
}

export type Item = Jsonb | DateTimeItem;

export function typeOfItem(item: Item): string {
  return item instanceof DateTimeItem ? item.type.sqlName : kindOf(item);
}

/** Runs `code`; NULL if it fails because of the data, which is what predicates and `silent` suppress. */
export function suppressing<T>(code: () => T): T | null {
  try {
    return code();
  } catch (error) {
    if (error instanceof SqlError && error.code.startsWith("22") && error.code !== "2201B") {
      return null;
    }
    throw error;
  }
}

function zoneNeeded(from: t.Type, to: t.Type): SqlError {
  return new SqlError(
    "0A000",
    `cannot convert value from ${from.name} to ${to.name} without time zone usage`,
    {
      hint: "Call the form of this function whose name ends in _tz.",
    },
  );
}

/** NULL if one has a date and the other has none. Without `useZone`, the session's zone must not matter. */
export function compareDateTimes(
  a: DateTimeItem,
  b: DateTimeItem,
  context: t.CallContext,
  useZone: boolean,
): number | null {
  if ((a.days === undefined) !== (b.days === undefined)) return null;
  const local = ({ days = 0, time }: DateTimeItem) => timestampOf(days, time);
  if (a.offset === b.offset) return exact.compare(local(a), local(b));
  const [from, to] = a.offset === undefined ? [a, b] : [b, a];
  if (from.offset === undefined && !useZone) throw zoneNeeded(from.type, to.type);
  const zoned = ({ time = 0, offset }: DateTimeItem) =>
    offset === undefined ? zonedTime(time, context) : { time, offset };
  const instant = (item: DateTimeItem) =>
    item.offset === undefined
      ? fromLocal(local(item), sessionZone(context))
      : exact.subtract(local(item), item.offset * SECOND);
  return a.days === undefined
    ? timetz.compare!(zoned(a), zoned(b))
    : exact.compare(instant(a), instant(b));
}

const ISO_TIMES = [".US", ""].flatMap((fraction) =>
  ["TZH:TZM", "TZH", ""].map((zone) => `HH24:MI:SS${fraction}${zone}`)
);
const ISO_TEMPLATES = [
  "YYYY-MM-DD",
  ...["", "YYYY-MM-DD ", 'YYYY-MM-DD"T"'].flatMap((date) => ISO_TIMES.map((time) => date + time)),
];

function parseDateTime(text: string, template?: string): DateTimeItem {
  if (template !== undefined) {
    const { days, time, offset } = new TemplateReader(text, true).read(template);
    const timed = parseDateTemplate(template).filter(({ key }) => key !== "").map(({ key }) =>
      /^(HH|MI|SS|[MU]S|FF|[AP]\.?M|TZ)/.test(key)
    );
    return new DateTimeItem(
      timed.includes(false) ? days : undefined,
      timed.includes(true) ? time : undefined,
      offset,
    );
  }
  for (const candidate of ISO_TEMPLATES) {
    const item = suppressing(() => parseDateTime(text, candidate));
    if (item !== null) return item;
  }
  throw new SqlError("22031", `datetime format is not recognized: "${text}"`, {
    hint: "Describe the format in the argument of .datetime().",
  });
}

export function misapplied(code: string, what: string, to: string): never {
  throw new SqlError(code, `jsonpath ${what} can only be applied to ${to}`);
}

function toDouble(item: string | Decimal, context: t.CallContext): Decimal {
  const value = numericFromFloat(suppressing(() => t.float8.parse(String(item), context)) ?? NaN);
  if (value instanceof Decimal) return item instanceof Decimal ? item : value;
  throw new SqlError(
    "22036",
    item instanceof Decimal
      ? "numeric argument of jsonpath item method .double() is out of range for type double precision"
      : "string argument of jsonpath item method .double() is not a valid representation of a double precision number",
  );
}

const NUMBER_METHODS: Record<string, t.Type> = {
  integer: t.int4,
  bigint: t.int8,
  number: t.numeric,
  decimal: t.numeric,
};
export const DATE_TIME_METHODS: Record<string, t.Type> = {
  date: t.date,
  time: t.time,
  time_tz: t.timetz,
  timestamp: t.timestamp,
  timestamp_tz: t.timestamptz,
};

function invalidArgument(name: string, item: Item, type: t.Type): never {
  throw new SqlError(
    "22036",
    `argument "${item}" of jsonpath item method .${name}() is invalid for type ${type.sqlName}`,
  );
}

function toNumber(
  { name, modifiers }: PathMethod,
  item: string | Decimal,
  context: t.CallContext,
): Item {
  const type = NUMBER_METHODS[name]!;
  const typmod = modifiers.length > 0 && t.numeric.modifier!.encode(modifiers, context);
  const value = suppressing(() => {
    const isRounded = item instanceof Decimal && type !== t.numeric;
    const parsed = type.parse(String(isRounded ? item.round(0) : item), context);
    return typmod === false ? parsed : type.modifier!.apply(parsed, typmod, true);
  });
  if (value === null) invalidArgument(name, item, type);
  const number = Decimal.parse(String(value));
  if (number) return number;
  throw new SqlError("22036", `NaN or Infinity is not allowed for jsonpath item method .${name}()`);
}

function toBoolean(item: string | Decimal, context: t.CallContext): boolean {
  const value = suppressing(() =>
    typeof item === "string"
      ? t.bool.parse(item, context)
      : t.int4.parse(String(item), context) !== 0
  );
  return value ?? invalidArgument("boolean", item, t.bool);
}

function toDateTime(
  { name, modifiers }: PathMethod,
  text: string,
  context: t.CallContext,
  useZone: boolean,
): Item {
  const type = DATE_TIME_METHODS[name]!;
  const item = suppressing(() => parseDateTime(text));
  const convert = item && item.type !== type ? dateTimeCast(item.type, type) : undefined;
  if (!item || (item.type !== type && !convert)) {
    throw new SqlError("22031", `${name} format is not recognized: "${text}"`);
  }
  if (!useZone && (item.offset !== undefined) !== name.endsWith("_tz")) {
    throw zoneNeeded(item.type, type);
  }
  let value = convert ? convert(item.value(context), context) : item.value(context);
  if (modifiers.length > 0) {
    value = type.modifier!.apply(value, type.modifier!.encode(modifiers, context), true);
  }
  if (type !== t.timestamptz) return DateTimeItem.of(type, value);
  const instant = value as exact.Exact;
  const localOffset = Number(exact.subtract(toLocal(instant, sessionZone(context)), instant)) /
    SECOND;
  return DateTimeItem.of(type, value, item.offset ?? localOffset);
}

/** Applies one of the methods that take a scalar. */
export function applyScalarMethod(
  step: PathMethod,
  item: Item,
  context: t.CallContext,
  useZone: boolean,
): Item {
  const { name, template } = step;
  const method = `item method .${name}()`;
  const isTextOrNumber = typeof item === "string" || item instanceof Decimal;
  if (name in NUMBER_METHODS) {
    return isTextOrNumber
      ? toNumber(step, item, context)
      : misapplied("22036", method, "a string or numeric value");
  }
  if (name in DATE_TIME_METHODS) {
    return typeof item === "string"
      ? toDateTime(step, item, context, useZone)
      : misapplied("22031", method, "a string");
  }
  if (name === "boolean") {
    if (typeof item === "boolean") return item;
    return isTextOrNumber
      ? toBoolean(item, context)
      : misapplied("22036", method, "a boolean, string, or numeric value");
  }
  if (name === "string") {
    return isTextOrNumber || typeof item === "boolean" || item instanceof DateTimeItem
      ? String(item)
      : misapplied("22036", method, "a boolean, string, numeric, or datetime value");
  }
  if (name === "datetime") {
    return typeof item === "string"
      ? parseDateTime(item, template)
      : misapplied("22031", method, "a string");
  }
  if (name !== "double") {
    return item instanceof Decimal
      ? item[name as "abs" | "floor" | "ceiling"]()
      : misapplied("22036", method, "a numeric value");
  }
  return isTextOrNumber
    ? toDouble(item, context)
    : misapplied("22036", method, "a string or numeric value");
}
