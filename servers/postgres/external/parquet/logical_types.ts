// The SQL type of each primitive column (parquet-format, LogicalTypes.md).
import type { Buffer } from "node:buffer";
import { unsupported } from "../../sql_error.ts";
import { decodeText } from "../../syntax/lexer.ts";
import {
  checkTimestamp,
  DAY,
  JULIAN_EPOCH,
  timestampOf,
  UNIX_EPOCH,
} from "../../types/calendar.ts";
import { checkDate } from "../../types/datetime.ts";
import * as exact from "../../types/exact.ts";
import * as t from "../../types/mod.ts";
import { ByteReader, damaged } from "./bytes.ts";
import {
  BOOLEAN,
  BYTE_ARRAY,
  DOUBLE,
  FIXED,
  FLOAT,
  INT32,
  INT64,
  INT96,
  type Storage,
  type Stored,
} from "./encodings.ts";
import type { Struct } from "./thrift.ts";

const ELEMENT = { type: 1, length: 2, converted: 6, scale: 7, logical: 10 };
const WIDTHS = [0, 4, 8, 12, 4, 8, 0];
const MILLIS = 1;
const MICROS = 2;

/** The meaning of an annotation. Without a unit here, a time has one in its `LogicalType`. */
interface Meaning {
  readonly kind: string;
  readonly unit?: number;
}

/** The members of `LogicalType`, by number. */
const LOGICAL: readonly Meaning[] = [
  { kind: "-" }, // none
  { kind: "text" }, // STRING
  { kind: "map" }, // MAP
  { kind: "list" }, // LIST
  { kind: "text" }, // ENUM
  { kind: "decimal" }, // DECIMAL
  { kind: "date" }, // DATE
  { kind: "time" }, // TIME
  { kind: "timestamp" }, // TIMESTAMP
  { kind: "-" }, // reserved
  { kind: "integer" }, // INTEGER
  { kind: "null" }, // UNKNOWN
  { kind: "json" }, // JSON
  { kind: "bson" }, // BSON
  { kind: "uuid" }, // UUID
  { kind: "float16" }, // FLOAT16
];

/** The members of the older `ConvertedType`, by number. */
const CONVERTED: readonly Meaning[] = [
  { kind: "text" }, // UTF8
  { kind: "map" }, // MAP
  { kind: "map" }, // MAP_KEY_VALUE
  { kind: "list" }, // LIST
  { kind: "text" }, // ENUM
  { kind: "decimal" }, // DECIMAL
  { kind: "date" }, // DATE
  { kind: "time", unit: MILLIS }, // TIME_MILLIS
  { kind: "time", unit: MICROS }, // TIME_MICROS
  { kind: "timestamp", unit: MILLIS }, // TIMESTAMP_MILLIS
  { kind: "timestamp", unit: MICROS }, // TIMESTAMP_MICROS
  { kind: "integer" }, // UINT_8
  { kind: "integer" }, // UINT_16
  { kind: "unsigned" }, // UINT_32
  { kind: "unsigned" }, // UINT_64
  { kind: "integer" }, // INT_8
  { kind: "integer" }, // INT_16
  { kind: "integer" }, // INT_32
  { kind: "integer" }, // INT_64
  { kind: "json" }, // JSON
  { kind: "bson" }, // BSON
  { kind: "interval" }, // INTERVAL
];

interface Annotation {
  kind: string;
  unit: number;
  isUtc: boolean;
  scale: number;
}

interface Conversion {
  type: t.Type;
  convert(stored: Stored, context: t.CallContext): t.Value;
}

export type Primitive = Storage & Conversion;

export function annotationOf(element: Struct): Annotation {
  const logical = element.struct(ELEMENT.logical);
  const details = logical.struct(logical.variant);
  const meaning = LOGICAL[logical.variant] ?? CONVERTED[element.number(ELEMENT.converted, -1)];
  const kind = meaning?.kind ?? "";
  const unit = meaning?.unit ?? details.struct(2).variant;
  return {
    kind: kind === "integer" && !details.flag(2, true) ? "unsigned" : kind,
    unit,
    isUtc: details.flag(1, true),
    scale: details.number(1, element.number(ELEMENT.scale, 0)),
  };
}

function parsed<T extends Stored>(type: t.Type, text: (stored: T) => string): Conversion {
  return { type, convert: (stored, context) => type.parse(text(stored as T), context) };
}

function micros(stored: exact.Exact, unit: number): exact.Exact {
  const count = exact.of(BigInt(stored));
  if (unit === MICROS) return count;
  return unit === MILLIS ? exact.multiply(count, 1000) : exact.divideFloor(count, 1000);
}

function timeOfDay(count: exact.Exact): exact.Exact {
  if (count < 0 || count > DAY) throw damaged("a time is out of range");
  return count;
}

function integerConversion(physical: number, { kind, unit, isUtc, scale }: Annotation): Conversion {
  switch (kind) {
    case "decimal":
      return parsed(t.numeric, (units) => `${units}e-${scale}`);
    case "date":
      return { type: t.date, convert: (days) => checkDate(Number(days) + UNIX_EPOCH / DAY) };
    case "time":
      return { type: t.time, convert: (count: exact.Exact) => timeOfDay(micros(count, unit)) };
    case "timestamp":
      return {
        type: isUtc ? t.timestamptz : t.timestamp,
        convert: (count: exact.Exact) => checkTimestamp(exact.add(micros(count, unit), UNIX_EPOCH)),
      };
    case "unsigned":
      return physical === INT32
        ? { type: t.int8, convert: (bits: number) => bits >>> 0 }
        : parsed(t.numeric, (bits: bigint) => String(BigInt.asUintN(64, bits)));
    default:
      return physical === INT32
        ? { type: t.int4, convert: Number }
        : { type: t.int8, convert: exact.of };
  }
}

function intervalText(bytes: Buffer): string {
  const reader = new ByteReader(bytes);
  return ["months", "days", "ms"].map((unit) => `${reader.take(4).readUInt32LE()} ${unit}`).join(
    " ",
  );
}

const halfScratch = new DataView(new ArrayBuffer(2));

function halfFloat([low = 0, high = 0]: Buffer): number {
  halfScratch.setUint16(0, high << 8 | low);
  return halfScratch.getFloat16(0);
}

function bytesConversion({ kind, scale }: Annotation): Conversion {
  switch (kind) {
    case "text":
      return { type: t.text, convert: (bytes: Buffer) => decodeText(bytes) };
    case "json":
      return parsed<Buffer>(t.jsonb, decodeText);
    case "uuid":
      return parsed(t.uuid, (bytes: Buffer) => bytes.toString("hex"));
    case "interval":
      return parsed(t.interval, intervalText);
    case "float16":
      return { type: t.float4, convert: halfFloat };
    case "decimal":
      return parsed(
        t.numeric,
        (bytes: Buffer) =>
          `${BigInt.asIntN(bytes.length * 8, BigInt(`0x0${bytes.toString("hex")}`))}e-${scale}`,
      );
    case "timestamp":
      throw unsupported("a 12-byte Parquet timestamp");
    default:
      return { type: t.bytea, convert: (bytes: Buffer) => new Uint8Array(bytes) };
  }
}

/** Nanoseconds and a Julian day, as Spark and Impala write timestamps. */
function int96(bytes: Buffer): t.Value {
  return checkTimestamp(
    timestampOf(bytes.readInt32LE(8) - JULIAN_EPOCH, exact.of(bytes.readBigInt64LE() / 1000n)),
  );
}

function conversionOf(physical: number, annotation: Annotation): Conversion {
  if (physical === BOOLEAN) return { type: t.bool, convert: Boolean };
  if (physical === INT32 || physical === INT64) return integerConversion(physical, annotation);
  if (physical === INT96) return { type: t.timestamp, convert: int96 };
  if (physical === FLOAT) return { type: t.float4, convert: Number };
  if (physical === DOUBLE) return { type: t.float8, convert: Number };
  if (physical === BYTE_ARRAY || physical === FIXED) return bytesConversion(annotation);
  throw unsupported(`Parquet type ${physical}`);
}

export function primitiveOf(element: Struct): Primitive {
  const physical = element.number(ELEMENT.type);
  return {
    ...conversionOf(physical, annotationOf(element)),
    physical,
    width: WIDTHS[physical] ?? element.number(ELEMENT.length),
  };
}
