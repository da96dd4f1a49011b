/** The items that a JSON path yields, their methods and their order. */
import { SqlError } from "../sql_error.ts";
import { SECOND, timestampOf } from "../types/calendar.ts";
import { timetz, zonedTime } from "../types/datetime.ts";
import { formatDate, formatTime, formatTimestamp } from "../types/datetime_output.ts";
import { Decimal } from "../types/decimal.ts";
import * as exact from "../types/exact.ts";
import { type Jsonb, kindOf } from "../types/json.ts";
import * as t from "../types/mod.ts";
import { numericFromFloat } from "../types/numeric.ts";
import { formatOffset, fromLocal, sessionZone } from "../types/time_zone.ts";
import { parseDateTemplate } from "./datetime_format.ts";
import { TemplateReader } from "./datetime_scan.ts";

/** The result of `.datetime()`. */
export class DateTimeItem {
  constructor(
    readonly days: number | undefined,
    readonly time: number | undefined,
    readonly offset: number | undefined,
  ) {}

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
  if (from.offset === undefined && !useZone) {
    throw new SqlError(
      "0A000",
      `cannot convert value from ${from.type.name} to ${to.type.name} without time zone usage`,
      { hint: "Use *_tz() function for time zone support." },
    );
  }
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
    hint: "Use a datetime template argument to specify the input data format.",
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

/** Applies one of the methods that take a scalar. */
export function applyScalarMethod(
  name: string,
  item: Item,
  template: string | undefined,
  context: t.CallContext,
): Item {
  const method = `item method .${name}()`;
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
  return typeof item === "string" || item instanceof Decimal
    ? toDouble(item, context)
    : misapplied("22036", method, "a string or numeric value");
}
