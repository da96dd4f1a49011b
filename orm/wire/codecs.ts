import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { findJsonLoss } from "../../_internal/json_loss.ts";
import { DatabaseError } from "../errors.ts";
import { stringifyExactly } from "../base/json_numbers.ts";
import { readText } from "./bytes.ts";
import {
  EPOCH_MS,
  readArrayBinary,
  READERS,
  readMultirangeBinary,
  readMultirangeText,
  readRangeBinary,
  readRangeText,
  readRecordBinary,
  readRecordText,
} from "./readers.ts";
import type { MessageWriter } from "./writer.ts";
import type { IntegerMode } from "./options.ts";
import type { TypeCodec, TypeInfo, TypeRegistryOptions } from "./types.ts";
import { Interval, JsonParameter, Range } from "./values.ts";
import { OID, plainReader, type Reader, TEXT_ONLY } from "./plain_readers.ts";
import { type CatalogQuery, type Types, writePlainBinary } from "./plain_types.ts";
import { readDuration } from "./interval_text.ts";
import { readArrayText } from "./array_text.ts";

interface BaseType {
  readonly name: string;
  readonly oid: number;
  /** The OID of its array type, if it has one. */
  readonly array?: number;
}

/** The OIDs of a range type, of its multirange, of their arrays, and of the type of its bounds. */
interface RangeFamily {
  /** The start of the types' names. */
  readonly stem: string;
  readonly range: number;
  readonly rangeArray: number;
  readonly multi: number;
  readonly multiArray: number;
  readonly bound: number;
}

/** The built-in types that are not read as text only (pg_type.dat). */
const BASE: readonly BaseType[] = [
  { name: "bool", oid: 16, array: 1000 },
  { name: "bytea", oid: 17, array: 1001 },
  { name: "char", oid: 18, array: 1002 },
  { name: "name", oid: 19, array: 1003 },
  { name: "int8", oid: 20, array: 1016 },
  { name: "int2", oid: 21, array: 1005 },
  { name: "int4", oid: 23, array: 1007 },
  { name: "regproc", oid: 24, array: 1008 },
  { name: "text", oid: 25, array: 1009 },
  { name: "oid", oid: 26, array: 1028 },
  { name: "tid", oid: 27, array: 1010 },
  { name: "xid", oid: 28, array: 1011 },
  { name: "cid", oid: 29, array: 1012 },
  { name: "json", oid: 114, array: 199 },
  { name: "xml", oid: 142, array: 143 },
  { name: "point", oid: 600, array: 1017 },
  { name: "lseg", oid: 601, array: 1018 },
  { name: "path", oid: 602, array: 1019 },
  { name: "box", oid: 603, array: 1020 },
  { name: "polygon", oid: 604, array: 1027 },
  { name: "line", oid: 628, array: 629 },
  { name: "cidr", oid: 650, array: 651 },
  { name: "float4", oid: 700, array: 1021 },
  { name: "float8", oid: 701, array: 1022 },
  { name: "unknown", oid: 705 },
  { name: "circle", oid: 718, array: 719 },
  { name: "macaddr8", oid: 774, array: 775 },
  { name: "money", oid: 790, array: 791 },
  { name: "macaddr", oid: 829, array: 1040 },
  { name: "inet", oid: 869, array: 1041 },
  { name: "bpchar", oid: 1042, array: 1014 },
  { name: "varchar", oid: 1043, array: 1015 },
  { name: "date", oid: 1082, array: 1182 },
  { name: "time", oid: 1083, array: 1183 },
  { name: "timestamp", oid: 1114, array: 1115 },
  { name: "timestamptz", oid: 1184, array: 1185 },
  { name: "interval", oid: 1186, array: 1187 },
  { name: "timetz", oid: 1266, array: 1270 },
  { name: "bit", oid: 1560, array: 1561 },
  { name: "varbit", oid: 1562, array: 1563 },
  { name: "numeric", oid: 1700, array: 1231 },
  { name: "refcursor", oid: 1790, array: 2201 },
  { name: "regprocedure", oid: 2202, array: 2207 },
  { name: "regoper", oid: 2203, array: 2208 },
  { name: "regoperator", oid: 2204, array: 2209 },
  { name: "regclass", oid: 2205, array: 2210 },
  { name: "regtype", oid: 2206, array: 2211 },
  { name: "cstring", oid: 2275, array: 1263 },
  { name: "void", oid: 2278 },
  { name: "uuid", oid: 2950, array: 2951 },
  { name: "txid_snapshot", oid: 2970, array: 2949 },
  { name: "pg_lsn", oid: 3220, array: 3221 },
  { name: "tsvector", oid: 3614, array: 3643 },
  { name: "tsquery", oid: 3615, array: 3645 },
  { name: "regconfig", oid: 3734, array: 3735 },
  { name: "regdictionary", oid: 3769, array: 3770 },
  { name: "jsonb", oid: 3802, array: 3807 },
  { name: "jsonpath", oid: 4072, array: 4073 },
  { name: "regnamespace", oid: 4089, array: 4090 },
  { name: "regrole", oid: 4096, array: 4097 },
  { name: "regcollation", oid: 4191, array: 4192 },
  { name: "pg_snapshot", oid: 5038, array: 5039 },
  { name: "xid8", oid: 5069, array: 271 },
];

const RANGES: readonly RangeFamily[] = [
  { stem: "int4", range: 3904, rangeArray: 3905, multi: 4451, multiArray: 6150, bound: 23 },
  { stem: "num", range: 3906, rangeArray: 3907, multi: 4532, multiArray: 6151, bound: 1700 },
  { stem: "ts", range: 3908, rangeArray: 3909, multi: 4533, multiArray: 6152, bound: 1114 },
  { stem: "tstz", range: 3910, rangeArray: 3911, multi: 4534, multiArray: 6153, bound: 1184 },
  { stem: "date", range: 3912, rangeArray: 3913, multi: 4535, multiArray: 6155, bound: 1082 },
  { stem: "int8", range: 3926, rangeArray: 3927, multi: 4536, multiArray: 6157, bound: 20 },
];

/** `int2vector` and `oidvector`: the catalog lists them as arrays, but they are printed without braces. */
const VECTORS = [22, 30];
const RECORD = 2249;
const RECORD_ARRAY = 2287;

function info(
  oid: number,
  name: string,
  kind: TypeInfo["kind"] = "base",
  element = 0,
  delimiter = ",",
): TypeInfo {
  return { oid, name, kind, element, delimiter, fields: [] };
}

function builtIn(): Map<number, TypeInfo> {
  const types = new Map<number, TypeInfo>();
  const add = (type: TypeInfo) => types.set(type.oid, type);

  for (const { name, oid, array } of BASE) {
    add(info(oid, name));
    // A box has commas of its own.
    const delimiter = name === "box" ? ";" : ",";
    if (array !== undefined) add(info(array, `_${name}`, "array", oid, delimiter));
  }

  for (const { stem, range, rangeArray, multi, multiArray, bound } of RANGES) {
    add(info(range, `${stem}range`, "range", bound));
    add(info(rangeArray, `_${stem}range`, "array", range));
    add(info(multi, `${stem}multirange`, "multirange", bound));
    add(info(multiArray, `_${stem}multirange`, "array", multi));
  }

  add(info(RECORD, "record", "composite"));
  add(info(RECORD_ARRAY, "_record", "array", RECORD));
  return types;
}

/** Made for the first catalog, and shared by all. */
let builtInTypes: ReadonlyMap<number, TypeInfo> | undefined;

/** The text of `pg_type` for types that are not built in; `$1` is their object identifiers. */
const TYPE_QUERY: string = `\
SELECT t.oid::int8::text, t.typname::text, t.typtype::text, t.typelem::int8::text,
  t.typbasetype::int8::text, coalesce(r.rngsubtype, m.rngsubtype, 0)::int8::text,
  t.typcategory::text, t.typdelim::text,
  (SELECT json_agg(json_build_array(a.attname, a.atttypid::int8) ORDER BY a.attnum)
    FROM pg_catalog.pg_attribute a
    WHERE t.typrelid <> 0 AND a.attrelid = t.typrelid AND a.attnum > 0 AND NOT a.attisdropped)::text
FROM pg_catalog.pg_type t
LEFT JOIN pg_catalog.pg_range r ON r.rngtypid = t.oid
LEFT JOIN pg_catalog.pg_range m ON m.rngmultitypid = t.oid
WHERE t.oid = ANY ($1::oid[])`;

/** The same for servers before version 14, which have no multiranges. */
const TYPE_QUERY_13: string = TYPE_QUERY
  .replace("LEFT JOIN pg_catalog.pg_range m ON m.rngmultitypid = t.oid\n", "")
  .replace(", m.rngsubtype", "");

/** The letters of `pg_type.typtype`. */
const KINDS: Readonly<Record<string, TypeInfo["kind"]>> = {
  b: "base",
  c: "composite",
  d: "domain",
  e: "enum",
  r: "range",
  m: "multirange",
};

/** How deep types may be built of types. */
const MAX_TYPE_DEPTH = 16;
/** How deep types may be built of types: so often are they looked up for one query. */
const MAX_TYPE_LOOKUPS = 16;
/** How many types are remembered. */
const MAX_TYPES = 10_000;

const TEXT_TYPES: readonly unknown[] = ["text", "varchar", "bpchar", "name", "citext", "json"];

/** Bytes as `pg` sends them: a parameter of a text type takes them as its text, any other as `bytea`. */
export class UntypedBytes {
  readonly #bytes: Uint8Array;

  constructor(bytes: Uint8Array) {
    this.#bytes = bytes;
  }

  /** The text form for the type of this name. */
  textFor(type: string | undefined): string {
    if (!TEXT_TYPES.includes(type)) return `\\x${this.#bytes.toHex()}`;
    try {
      return new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(this.#bytes);
    } catch (cause) {
      throw new DatabaseError("bad_value", "Cannot use bytes as text: they are not UTF-8", {
        cause,
      });
    }
  }
}

/** The known types, with the readers and writers of their values. */
export class TypeCatalog implements Types {
  readonly #plain: boolean;
  readonly #builtIn = builtInTypes ??= builtIn();
  readonly #types = new Map<number, TypeInfo>();
  readonly #codecs = new Map<number, TypeCodec>();
  readonly #modes = new Map<IntegerMode, Map<number, Reader>>();
  #version = 0;
  #serializers = false;

  /** Makes a registry that knows the built-in types. */
  constructor(options: TypeRegistryOptions = {}) {
    this.#plain = options.plain ?? false;
  }

  /** Goes up whenever what was read before would now be read in another way. */
  get version(): number {
    return this.#version;
  }

  /** Whether a codec writes values in a way of its own. */
  get hasSerializers(): boolean {
    return this.#serializers;
  }

  /** Sets how a type's values are read and written, arrays of it too. */
  register(oid: number, codec: TypeCodec): void {
    if (codec.serialize !== undefined) this.#serializers = true;
    this.#codecs.set(oid, codec);
    this.#forget();
  }

  /** What is known about a type. */
  info(oid: number): TypeInfo | undefined {
    return this.#builtIn.get(oid) ?? this.#types.get(oid);
  }

  #forget(): void {
    this.#modes.clear();
    this.#version++;
  }

  /** Which of these types have to be looked up. */
  unknown(oids: Iterable<number>): number[] {
    if (this.#plain) return [];
    const missing = new Set<number>();
    for (const oid of oids) {
      if (!this.#isSettled(oid)) missing.add(oid);
    }
    return [...missing];
  }

  /** A composite's fields change without notice, so types that contain one are looked up each time. */
  #isSettled(oid: number, depth = 0): boolean {
    if (oid === 0 || this.#builtIn.has(oid) || this.#codecs.has(oid) || depth > MAX_TYPE_DEPTH) {
      return true;
    }
    const type = this.#types.get(oid);
    return type !== undefined && type.kind !== "composite" &&
      this.#isSettled(type.element, depth + 1);
  }

  /** Looks types up, together with the types that they are built of. */
  async lookUp(oids: readonly number[], serverVersion: string, query: CatalogQuery): Promise<void> {
    const text = parseInt(serverVersion, 10) < 14 ? TYPE_QUERY_13 : TYPE_QUERY;
    let asked = oids;
    for (let lookups = 0; asked.length > 0 && lookups < MAX_TYPE_LOOKUPS; lookups++) {
      asked = this.learn(asked, await query(text, `{${asked.join(",")}}`));
    }
  }

  /**
   * Takes the rows of {@linkcode TYPE_QUERY} for the types that were asked for; gives those that
   * these are built of and that are not known yet.
   */
  learn(asked: readonly number[], rows: readonly (readonly (string | null)[])[]): number[] {
    if (this.#types.size + asked.length > MAX_TYPES) this.#types.clear();
    const snapshot = () => JSON.stringify(asked.map((oid) => this.#types.get(oid)));
    const before = snapshot();
    const parts: number[] = [];
    for (const row of rows) {
      const [oid, name = "", letter = "", element, base, bound, category, delimiter, attributes] =
        row;
      let kind = KINDS[letter ?? ""] ?? "base";
      let inner = 0;
      if (kind === "domain") inner = Number(base);
      else if (kind === "range" || kind === "multirange") inner = Number(bound);
      else if (category === "A" && element !== "0" && !VECTORS.includes(Number(oid))) {
        kind = "array";
        inner = Number(element);
      }
      const fields = ((JSON.parse(attributes ?? "null") ?? []) as [string, number][])
        .map(([name, oid]) => ({ name, oid: Number(oid) }));
      this.#types.set(Number(oid), {
        oid: Number(oid),
        name: name ?? "",
        kind,
        element: inner,
        delimiter: delimiter ?? ",",
        fields,
      });
      parts.push(inner, ...fields.map((field) => field.oid));
    }
    // What the server does not know either is text.
    for (const oid of asked) if (!this.#types.has(oid)) this.#types.set(oid, info(oid, "unknown"));
    if (snapshot() !== before) this.#forget();
    return this.unknown(parts);
  }

  /** How a type's values are read. */
  reader(oid: number, integers: IntegerMode = "bigint", depth = 0): Reader {
    let known = this.#modes.get(integers);
    if (known === undefined) this.#modes.set(integers, known = new Map());
    return getOrInsert(known, oid, () => this.#makeReader(oid, integers, depth));
  }

  #makeReader(oid: number, integers: IntegerMode, depth: number): Reader {
    const codec = this.#codecs.get(oid);
    if (codec !== undefined) return { text: (text) => codec.parse(text) };
    const type = this.info(oid);
    if (type === undefined || depth > MAX_TYPE_DEPTH) return TEXT_ONLY;
    const plain = plainReader(oid, integers);
    if (plain !== undefined || this.#plain) return plain ?? TEXT_ONLY;
    const inner = (part: number) => this.reader(part, integers, depth + 1);
    switch (type.kind) {
      case "base":
        // A type of an extension may bear the name of one that is built in.
        return this.#builtIn.has(oid) ? READERS[type.name] ?? TEXT_ONLY : TEXT_ONLY;
      case "enum":
        return { text: (text) => text, binary: readText, inline: "text" };
      case "domain":
        return inner(type.element);
      case "array": {
        const element = inner(type.element);
        const { binary } = element;
        return {
          text: (text) => readArrayText(text, type.delimiter, element.text),
          ...(binary === undefined ? {} : {
            binary: (bytes, start, end) => readArrayBinary(bytes, start, end, binary),
            prefersBinary: element.prefersBinary ?? false,
          }),
        };
      }
      case "range":
      case "multirange": {
        const { text: readBound, binary } = inner(type.element);
        const single = type.kind === "range";
        const fromText = single ? readRangeText : readMultirangeText;
        const fromBinary = single ? readRangeBinary : readMultirangeBinary;
        return {
          text: (text) => fromText(text, readBound),
          ...(binary === undefined
            ? {}
            : { binary: (bytes, start, end) => fromBinary(bytes, start, end, binary) }),
        };
      }
      case "composite":
        return this.#compositeReader(type, integers, depth);
    }
  }

  #compositeReader(type: TypeInfo, integers: IntegerMode, depth: number): Reader {
    const { fields } = type;
    const readers = fields.map((field) => this.reader(field.oid, integers, depth + 1));
    const name = (values: unknown[]): unknown =>
      fields.length === 0 ? values : Object.fromEntries(
        fields.map((field, index) => [field.name, values[index] ?? null]),
      );
    const reader: Reader = {
      text: (text) =>
        name(
          readRecordText(text).map((part, index) =>
            part === null ? null : readers[index]?.text(part) ?? part
          ),
        ),
    };
    // An anonymous record tells its fields' types in binary only, so that is read when asked for.
    if (readers.every((one) => one.binary !== undefined)) {
      reader.binary = (bytes, start, end) =>
        name(
          readRecordBinary(
            bytes,
            start,
            end,
            (oid) => this.reader(oid, integers, depth + 1).binary,
          ),
        );
    }
    return reader;
  }

  /**
   * Writes a parameter with its length, and gives its format: 0 for text, 1 for binary.
   *
   * @throws {DatabaseError} With code `bad_value` if the value cannot stand for one of the type.
   */
  write(writer: MessageWriter, oid: number, value: unknown, textOnly: boolean): 0 | 1 {
    if (value === null) {
      writer.u32(-1);
      return 0;
    }
    if (typeof value === "string" && !this.#serializers) {
      writer.sizedText(value);
      return 0;
    }
    if (!textOnly && this.#codecs.get(oid)?.serialize === undefined) {
      if (writePlainBinary(writer, oid, value)) return 1;
      if (value instanceof Date && (oid === OID.timestamptz || oid === OID.timestamp)) {
        writer.u32(8);
        writer.int64(BigInt(timeOf(value) - EPOCH_MS) * 1000n);
        return 1;
      }
    }
    writer.sizedText(this.serialize(oid, value));
    return 0;
  }

  /**
   * A value other than `null` in its type's text form.
   *
   * @throws {DatabaseError} With code `bad_value` if the value cannot stand for one of the type.
   */
  serialize(oid: number, value: unknown, depth = 0): string {
    if (value instanceof UntypedBytes) return value.textFor(this.info(oid)?.name);
    const codec = this.#codecs.get(oid);
    if (codec?.serialize !== undefined) return codec.serialize(value);
    const type = this.info(oid);
    if (value instanceof JsonParameter) return jsonText(value.value);
    switch (typeof value) {
      case "string":
        return value;
      case "number":
      case "bigint":
      case "boolean":
        return String(value);
      case "undefined":
        return refuseValue("undefined", type);
      case "object":
        break;
      default:
        return refuseValue(`a ${typeof value}`, type);
    }
    if (value === null) return refuseValue("null", type);
    if (depth > MAX_TYPE_DEPTH) return refuseValue("a value nested this deep", type);
    if (type?.kind === "domain") return this.serialize(type.element, value, depth + 1);
    const isJson = type?.name === "json" || type?.name === "jsonb";
    if (isJson) return jsonText(value);
    if (value instanceof Date) {
      if (type?.name === "date") return dateText(value, true);
      return type?.name === "text" || type?.name === "varchar"
        ? value.toISOString()
        : dateText(value, false);
    }
    if (value instanceof Uint8Array) return `\\x${value.toHex()}`;
    if (value instanceof ArrayBuffer) return `\\x${new Uint8Array(value).toHex()}`;
    if (value instanceof Interval) return value.toString();
    if (value instanceof Range) return this.#rangeText(type, value, depth);
    if (Array.isArray(value)) {
      if (type?.kind === "multirange") {
        return `{${value.map((one) => this.#rangeText(type, one as Range, depth)).join(",")}}`;
      }
      if (type?.kind === "array") return this.#arrayText(type, value, 0, depth);
      if (type?.kind === "composite") return this.#recordText(type, value, depth);
      // A batch cannot stop to look a type up; the server checks the literal.
      if (type === undefined && oid !== 0) {
        return this.#arrayText(info(oid, "unknown"), value, 0, depth);
      }
      return refuseValue("an array", type);
    }
    if (type?.kind === "composite" && type.fields.length > 0) {
      const record = value as Record<string, unknown>;
      const values = type.fields.map((field) => record[field.name] ?? null);
      return this.#recordText(type, values, depth);
    }
    // Temporal's objects write themselves as ISO 8601.
    const tag = Object.prototype.toString.call(value);
    if (tag === "[object Temporal.Duration]" && type?.name === "interval") {
      // The server takes a sign before each number, but not one before all of them.
      return readDuration(String(value)).toString();
    }
    if (tag.startsWith("[object Temporal.")) {
      return String(value).replace(/\[.*$/, "");
    }
    return refuseValue("an object", type);
  }

  #rangeText(type: TypeInfo | undefined, range: Range, depth: number): string {
    if (!(range instanceof Range)) return refuseValue("a value that is not a Range", type);
    if (range.isEmpty) return "empty";
    const bound = (value: unknown): string =>
      value === null ? "" : quote(this.serialize(type?.element ?? 0, value, depth + 1));
    return `${range.lowerInclusive ? "[" : "("}${bound(range.lower)},${bound(range.upper)}${
      range.upperInclusive ? "]" : ")"
    }`;
  }

  #arrayText(type: TypeInfo, values: readonly unknown[], dimension: number, depth: number): string {
    if (dimension >= 6) return refuseValue("an array of more than six dimensions", type);
    // An element of an array of JSON may be an array itself; one of it is the whole value then.
    const element = this.info(type.element);
    const ownWay = this.#codecs.get(type.element)?.serialize !== undefined;
    const nests = !ownWay && element?.name !== "json" && element?.name !== "jsonb" &&
      element?.kind !== "composite" && element?.kind !== "multirange";
    let text = "{";
    for (let i = 0; i < values.length; i++) {
      const value = values[i];
      if (i > 0) text += type.delimiter;
      if (value === null) text += "NULL";
      else if (nests && Array.isArray(value)) {
        text += this.#arrayText(type, value, dimension + 1, depth);
      } else if (typeof value === "number" || typeof value === "bigint") text += value;
      else {
        const isJson = element?.name === "json" || element?.name === "jsonb";
        text += quote(
          isJson && typeof value === "string"
            ? jsonText(value)
            : this.serialize(type.element, value, depth + 1),
        );
      }
    }
    return text + "}";
  }

  #recordText(type: TypeInfo, values: readonly unknown[], depth: number): string {
    const parts = values.map((value, index) =>
      value === null || value === undefined
        ? ""
        : quote(this.serialize(type.fields[index]?.oid ?? 25, value, depth + 1))
    );
    return `(${parts.join(",")})`;
  }
}

/** In quotes, as an element of an array, a range or a record. */
function quote(text: string): string {
  return `"${text.replace(/["\\]/g, "\\$&")}"`;
}

function jsonText(value: unknown): string {
  let text: string | undefined;
  try {
    text = stringifyExactly(value);
  } catch (cause) {
    throw new DatabaseError("bad_value", "Cannot write a parameter as JSON", { cause });
  }
  if (text === undefined) return refuseValue("a value that JSON cannot represent", undefined);

  const loss = findJsonLoss(value);
  if (loss === undefined) return text;
  throw new DatabaseError("bad_value", `Cannot write a parameter as JSON: ${loss}`);
}

function refuseValue(what: string, type: TypeInfo | undefined): never {
  const target = type === undefined ? "" : ` for a parameter of type ${type.name}`;
  throw new DatabaseError("bad_value", `Cannot use ${what}${target}`);
}

function timeOf(date: Date): number {
  const timeMs = date.getTime();
  if (Number.isNaN(timeMs)) refuseValue("an invalid Date", undefined);
  return timeMs;
}

/** A Date in UTC as PostgreSQL reads it, with BC for years before 1. */
function dateText(date: Date, dayOnly: boolean): string {
  timeOf(date);
  const year = date.getUTCFullYear();
  const rest = date.toISOString().replace(
    /^[+-]?\d+(-\d\d-\d\d)T(.*)Z$/,
    dayOnly ? "$1" : "$1 $2+00",
  );
  const shown = String(year > 0 ? year : 1 - year).padStart(4, "0");
  return `${shown}${rest}${year > 0 ? "" : " BC"}`;
}

/** The catalogs of registries, which are not for programs to see. */
const CATALOGS = new WeakMap<object, TypeCatalog>();

/** Sets a registry's catalog. */
export function setCatalog(registry: object, catalog: TypeCatalog): void {
  CATALOGS.set(registry, catalog);
}

/** A registry's catalog. */
export function catalogOf(registry: object): TypeCatalog {
  return CATALOGS.get(registry)!;
}
