/** The type `interval` and its four output styles (PostgreSQL 15, section 8.5.5). */
import { binaryForm } from "./binary.ts";
import { clockOf, MINUTE, SECOND } from "./calendar.ts";
import { checkPrecision, roundMicros } from "./datetime.ts";
import { formatTime } from "./datetime_output.ts";
import {
  infiniteInterval,
  infinitySign,
  type Interval,
  intervalOf,
  spanOf,
  UNIT_MICROS,
  UNIT_MONTHS,
} from "./duration.ts";
import * as exact from "./exact.ts";
import { identity } from "./identity.ts";
import { IntervalParser } from "./interval_input.ts";
import type { Modifier, Type } from "./type.ts";
import { needsVersion } from "../versions.ts";
import { invalidSyntax } from "./errors.ts";
import { SqlError } from "../sql_error.ts";

const LABELS = ["year", "mon", "day", "hour", "min", "sec"];

/** Years, months, days, hours, minutes and fractional seconds. */
function amountsOf({ months, days, micros }: Interval): number[] {
  const { hour, minute } = clockOf(micros);
  return [
    months / 12 | 0,
    months % 12,
    days,
    hour,
    minute,
    Number(exact.remainder(micros, MINUTE)) / SECOND,
  ];
}

function labelled(amount: number, at: number): string {
  return `${amount} ${LABELS[at]}${amount === 1 || amount === -1 && at === 5 ? "" : "s"}`;
}

/** The printers, by the value of the setting `IntervalStyle`. */
export const INTERVAL_STYLES: Readonly<Record<string, (value: Interval) => string>> = {
  postgres(value) {
    const parts = amountsOf(value).slice(0, 3).flatMap((amount, at) =>
      amount ? [labelled(amount, at)] : []
    );
    if (value.micros !== 0 || parts.length === 0) {
      parts.push((value.micros < 0 ? "-" : "") + formatTime(exact.abs(value.micros)));
    }
    return parts.map((part, at) =>
      parts[at - 1]?.[0] === "-" && part[0] !== "-" ? `+${part}` : part
    ).join(" ");
  },
  postgres_verbose(value) {
    const amounts = amountsOf(value);
    const sign = Math.sign(amounts.find(Boolean) ?? 1);
    const parts = amounts.flatMap((amount, at) => amount ? [labelled(amount * sign, at)] : []);
    return `@ ${parts.join(" ") || 0}${sign < 0 ? " ago" : ""}`;
  },
  sql_standard({ months, days, micros }) {
    const amounts = [months, days, Number(micros)];
    const parts = [
      `${Math.abs(months) / 12 | 0}-${Math.abs(months) % 12}`,
      Math.abs(days),
      formatTime(exact.abs(micros), 1),
    ];
    if (days * Number(micros) < 0 || months && (days || micros)) {
      return parts.map((part, at) => (amounts[at]! < 0 ? "-" : "+") + part).join(" ");
    }
    const shown = months ? parts[0] : days ? parts.slice(1).join(" ") : micros ? parts[2] : 0;
    return (Math.min(...amounts) < 0 ? "-" : "") + shown;
  },
  iso_8601(value) {
    const parts = amountsOf(value).map((amount, at) => amount ? amount + "YMDHMS"[at]! : "");
    if (value.micros !== 0) parts.splice(3, 0, "T");
    return `P${parts.join("") || "T0S"}`;
  },
};

/** Drops the fields that are less significant than `unit`. */
export function truncateInterval(value: Interval, unit: string): Interval {
  if (infinitySign(value)) return value;
  const { months, days, micros } = value;
  if (unit in UNIT_MONTHS) return intervalOf(months - months % UNIT_MONTHS[unit]!, 0, 0);
  return intervalOf(
    months,
    days,
    unit === "day" ? 0 : exact.subtract(micros, exact.remainder(micros, UNIT_MICROS[unit]!)),
  );
}

const ALL_FIELDS = 0x7fff;
const ANY_PRECISION = 0xffff;
const FIELD_BITS = Object.entries({ year: 2, month: 1, day: 3, hour: 10, minute: 11, second: 12 });

/** The masks of the ranges of fields that SQL can name: within years and months, or within days to seconds. */
const FIELD_MASKS = new Set([
  ALL_FIELDS,
  ...[FIELD_BITS.slice(0, 2), FIELD_BITS.slice(2)].flatMap((fields) =>
    fields.flatMap((_, first) => {
      let mask = 0;
      return fields.slice(first).map(([, bit]) => mask |= 1 << bit);
    })
  ),
]);

/** The fields that a modifier restricts the type to; none if it does not. */
function fieldsOf(typmod: number): string[] {
  if (typmod < 0 || typmod >> 16 === ALL_FIELDS) return [];
  return FIELD_BITS.filter(([, bit]) => typmod >> 16 + bit & 1).map(([name]) => name);
}

const modifier: Modifier<Interval> = {
  encode([mask = ALL_FIELDS, precision], context) {
    if (precision === undefined) return mask === ALL_FIELDS ? -1 : mask << 16 | ANY_PRECISION;
    return mask << 16 | checkPrecision(precision, `INTERVAL(${precision})`, context);
  },
  format(typmod) {
    const [first, ...rest] = fieldsOf(typmod);
    if (!FIELD_MASKS.has(typmod >> 16)) {
      throw new SqlError("XX000", `invalid INTERVAL typmod: 0x${typmod.toString(16)}`);
    }
    const precision = typmod & ANY_PRECISION;
    const range = (first ? ` ${first}` : "") + (rest.length > 0 ? ` to ${rest.at(-1)}` : "");
    return `interval${range}${precision === ANY_PRECISION ? "" : `(${precision})`}`;
  },
  apply(value, typmod) {
    const last = fieldsOf(typmod).at(-1) ?? "second";
    if (last !== "second" || infinitySign(value)) return truncateInterval(value, last);
    return intervalOf(value.months, value.days, roundMicros(value.micros, typmod & ANY_PRECISION));
  },
};

export const interval: Type<Interval> = {
  ...identity("interval", [1186, 1187], "T", 16),
  preferred: true,
  modifier,
  parse(input, context, typmod = -1) {
    const sign = /^\s*([+-]?)\s*infinity\s*$/i.exec(input)?.[1];
    if (sign === undefined) {
      return new IntervalParser(input, fieldsOf(typmod)).parse(context.setting("intervalstyle"));
    }
    if (context.version < 17) throw needsVersion(invalidSyntax("interval", input, "22007"), 17);
    return infiniteInterval(sign === "-" ? -1 : 1);
  },
  format(value, context) {
    const sign = context.version >= 17 ? infinitySign(value) : 0;
    if (sign !== 0) return sign > 0 ? "infinity" : "-infinity";
    return INTERVAL_STYLES[context.setting("intervalstyle")]!(value);
  },
  ...binaryForm<Interval>(
    (reader) => ({ micros: reader.int64(), days: reader.int(4), months: reader.int(4) }),
    (writer, { months, days, micros }) => writer.int64(micros).int(4, days).int(4, months),
  ),
  compare: (a, b) => exact.compare(spanOf(a), spanOf(b)),
  hashKey: spanOf,
};
