// @ts-nocheck: tests need no type annotations
/**
 * The column types of Prisma's schema reference and of Drizzle's builders. `value(n)` rises with
 * `n`, in the other ORM's form, and `ours` converts it. `model` is the edit that the guide asks for.
 */
import { Buffer } from "node:buffer";

const DAY_MS = 86_400_000;
const START_MS = Date.parse("2020-02-27T00:00:00Z");

export const LABELS = ["A", "B", "C", "D", "E", "F"];

const integer = { value: (n) => n * 4 - 3 };
const bigint = { value: (n) => 2n ** 60n + BigInt(n) };
const real = { value: (n) => n * 4 + 0.5 };
const decimal = { value: (n) => `${n * 4}.25` };
const text = { value: (n) => `it's ${n}` };
const label = { value: (n) => LABELS[n] };
const boolean = { value: (n) => n > 2, repeats: true };
const uuid = { value: (n) => `00000000-0000-4000-8000-00000000000${n}` };
const moment = { value: (n) => new Date(START_MS + n * 1_250), isMoment: true };
const second = { value: (n) => new Date(START_MS + n * 1_000), isMoment: true };
const day = { value: (n) => new Date(START_MS + n * DAY_MS), ours: isoPart(0, 10) };
const clock = { value: (n) => new Date(n * 3_600_000), ours: isoPart(11, 19) };
const inet = { value: (n) => `10.0.0.${n * 4}` };
const bits = { value: (n) => n.toString(2).padStart(3, "0") };

/** These take neither defaults nor arrays here. */
const bare = (type) => ({ ...type, isBare: true });
/** These have no order, or the other ORM cannot filter by them. */
const opaque = (value, ours) => ({ value, ours, isBare: true, isOpaque: true });

const json = opaque((n) => ({ list: [n, "é"] }));
const bytes = opaque((n) => Buffer.from([0, n, 255]), (value) => new Uint8Array(value));

function isoPart(from, to) {
  return (date) => date.toISOString().slice(from, to);
}

const PRISMA_SCALARS = {
  String: text,
  Boolean: boolean,
  Int: integer,
  BigInt: bigint,
  Float: real,
  DateTime: moment,
  Json: json,
  Bytes: bytes,
  Grade: label,
};

export const PRISMA_TYPES = {
  sqlite: {
    ...PRISMA_SCALARS,
    // Prisma's adapter reads no integer beyond 53 bits.
    BigInt: { value: (n) => 2n ** 50n + BigInt(n), model: "bigint()" },
    Decimal: { ...decimal, ours: String },
  },
  postgres: {
    ...PRISMA_SCALARS,
    "Decimal": { ...decimal, ours: (value) => `${value}${"0".repeat(28)}` },
    "String @db.Text": text,
    "String @db.Char(6)": text,
    "String @db.VarChar(20)": text,
    "String @db.Bit(3)": bare(bits),
    "String @db.VarBit": bare(bits),
    "String @db.Uuid": uuid,
    "String @db.Xml": opaque((n) => `<a>${n}</a>`),
    "String @db.Inet": inet,
    "String @db.Citext": bare(text),
    "Int @db.SmallInt": integer,
    "Int @db.Oid": bare({ value: (n) => n }),
    "Float @db.Real": real,
    "Decimal @db.Decimal(10, 2)": { ...decimal, ours: String },
    "Decimal @db.Money": opaque(decimal.value, (value) => `$${value}`),
    "DateTime @db.Timestamp(6)": moment,
    "DateTime @db.Timestamptz(3)": moment,
    "DateTime @db.Timestamptz(6)": moment,
    "DateTime @db.Date": day,
    "DateTime @db.Time(3)": bare(clock),
    "DateTime @db.Timetz(3)": bare({ ...clock, ours: (date) => `${clock.ours(date)}+00` }),
    "Json @db.Json": json,
  },
};

const inMode = (mode, type, model) => ({ ...type, options: { mode }, model });
const serial = { value: (n) => 100 + n, isBare: true };
const utf8 = (content) => new TextEncoder().encode(content);

/** The first word of a key is the builder. */
export const DRIZZLE_TYPES = {
  sqlite: {
    "integer": integer,
    "integer boolean": inMode("boolean", boolean, "boolean()"),
    "integer timestamp": inMode("timestamp", second, 'timestamp({ format: "seconds" })'),
    "integer timestamp_ms": inMode("timestamp_ms", moment, 'timestamp({ format: "milliseconds" })'),
    "real": real,
    "numeric": decimal,
    "text": text,
    "text length": { ...text, options: { length: 20 } },
    "text enum": { ...label, options: { enum: LABELS } },
    "text json": inMode("json", json, "json()"),
    "blob": inMode("buffer", bytes),
    "blob json": inMode("json", opaque(json.value, (value) => utf8(JSON.stringify(value)))),
    "blob bigint": inMode("bigint", opaque(bigint.value, utf8)),
  },
  postgres: {
    "smallint": integer,
    "integer": integer,
    "bigint": inMode("bigint", bare(bigint)),
    "bigint number": inMode("number", { ...integer, ours: BigInt }),
    "smallserial": serial,
    "serial": serial,
    "bigserial": inMode("number", { ...serial, ours: BigInt }),
    "boolean": boolean,
    "text": text,
    "varchar": text,
    "varchar length": { ...text, options: { length: 20 } },
    "char": { ...text, options: { length: 6 } },
    "numeric": decimal,
    "numeric scale": { ...decimal, options: { precision: 10, scale: 2 } },
    "real": real,
    "doublePrecision": real,
    "json": json,
    "jsonb": json,
    "uuid": uuid,
    "time": { value: (n) => `0${n}:30:00` },
    "timestamp": moment,
    "timestamp zone": { ...moment, options: { withTimezone: true } },
    "timestamp precision": { ...moment, options: { precision: 3 } },
    "date": { value: (n) => `2020-02-0${n + 1}` },
    "date date": inMode("date", bare(day)),
    "interval": { value: (n) => `${n + 2} days`, ours: (value) => `P${parseInt(value)}D` },
    "inet": inet,
    "cidr": { value: (n) => `10.${n}.0.0/16` },
    "macaddr": { value: (n) => `08:00:2b:01:02:0${n}` },
    "macaddr8": { value: (n) => `08:00:2b:01:02:03:04:0${n}` },
    "bit": bare({ ...bits, options: { dimensions: 3 } }),
    "point": opaque((n) => [n, 2], (value) => `(${value})`),
    "line": opaque((n) => [1, 2, n], (value) => `{${value}}`),
    "enum": label,
  },
};
