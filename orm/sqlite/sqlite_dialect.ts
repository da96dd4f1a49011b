import { withoutKey, withScale, writeDecimal } from "../base/decimal.ts";
import { check, checkStep, elementOf, readJson, safeInteger } from "../values/encode.ts";
import {
  isFar,
  readBoolean,
  readInstant,
  readMoment,
  readStoredDay,
  readTime,
  writeMoment,
} from "../values/times.ts";
import { quote, quoteText, unquote } from "../sql_text/sql_tokens.ts";
import { DECIMAL_OPERATORS } from "./_stored_forms.ts";
import { UNREADABLE_SUM } from "./sqlite_functions.ts";
import { portable } from "./sqlite_portable.ts";
import type { Dialect, DriverValue, Wrapping } from "../dialect.ts";
import type { ScalarKind, ValueKind } from "../values/value_kind.ts";
import { DatabaseError } from "../errors.ts";
import { conversionSql } from "./convert_kind.ts";
import { kindComment, KINDS_VERSIONS, kindsMark } from "./sqlite_kinds.ts";
import { ForeignValues } from "./foreign_values.ts";
import { compareDecimals } from "./_decimal_template.ts";
import { refuseDifference } from "./_differences.ts";
import { createTables } from "./_create_tables.ts";

/** A default that is written like a name, which SQLite takes for a text. */
const NAME_AS_DEFAULT =
  /^(?:["`[]|(?!(?:NULL|TRUE|FALSE|CURRENT_(?:TIME|DATE|TIMESTAMP))$)[\p{L}_][\p{L}\w$]*$)/iu;

const TYPE_NAMES: Readonly<Record<ScalarKind, string>> = {
  integer: "INTEGER",
  bigint: "INTEGER",
  real: "REAL",
  // TEXT affinity keeps every digit; SQLite's NUMERIC would turn them into a double.
  numeric: "TEXT",
  text: "TEXT",
  boolean: "INTEGER",
  timestamp: "TEXT",
  blob: "BLOB",
  json: "TEXT",
  milliseconds: "INTEGER",
  seconds: "INTEGER",
  datetime: "TEXT",
  offset: "TEXT",
  instant: "TEXT",
  date: "TEXT",
  time: "TEXT",
  interval: "TEXT",
  uuid: "TEXT",
  dynamic: "",
};

/** Arrays are kept as JSON. */
const typeName = (kind: ValueKind) =>
  elementOf(kind) === undefined ? TYPE_NAMES[kind as ScalarKind] : "TEXT";

/** Texts and blobs sort after all numbers, so an index finds them at once. */
const notNumber = (value: string) => `${value} >= ''`;

/** Conditions that values are not in the form that compares, by their kinds. */
const FOREIGN: Partial<Record<ValueKind, (value: string) => string>> = {
  timestamp: (value) => `${value} NOT GLOB '????-??-??T??:??:??.???Z'`,
  offset: (value) => `${value} NOT GLOB '????-??-??T??:??:??.???+00:00'`,
  instant: (value) => `${value} NOT GLOB '????-??-??T??:??:??.??????Z'`,
  date: (value) => `${value} NOT GLOB '????-??-??'`,
  time: (value) => `${value} GLOB '????-??-??T??:??:??.???Z'`,
  datetime: (value) =>
    `${value} NOT GLOB '????-??-?? ??:??:??' AND ` +
    `(${value} NOT GLOB '????-??-?? ??:??:??.???' OR ${value} GLOB '*.000')`,
  boolean: (value) => `(${value} < 0 OR ${value} > 1)`,
  milliseconds: notNumber,
  seconds: notNumber,
  integer: notNumber,
  bigint: notNumber,
  real: notNumber,
};

/** The condition that a decimal has another scale than its column, as SQL by hand may leave it. */
function lacksScale(value: string, scale: number): string {
  const other = scale === 0 ? "GLOB '*.*'" : `NOT GLOB '*.${"?".repeat(scale)}'`;
  return `${value} GLOB '*[0-9]' AND (${value} ${other} OR ${value} GLOB '*[eE]*')`;
}

const NOW: Partial<Record<ValueKind, string>> = {
  date: "date('now')",
  time: "rtrim(rtrim(strftime('%H:%M:%f', 'now'), '0'), '.')",
  datetime: "datetime('now')",
  offset: "strftime('%Y-%m-%dT%H:%M:%f+00:00', 'now')",
  instant: "strftime('%Y-%m-%dT%H:%M:%f000Z', 'now')",
  milliseconds: "CAST(round((julianday('now') - 2440587.5) * 86400000) AS INTEGER)",
  seconds: "CAST(strftime('%s', 'now') AS INTEGER)",
};

// The functions are those of sqlite_functions.ts.
const FOREIGN_KEYS: Partial<Record<ValueKind, Wrapping>> = {
  timestamp: ["moment_key(", ", 'iso')"],
  datetime: ["moment_key(", ", 'datetime')"],
  milliseconds: ["moment_key(", ", 'milliseconds')"],
  seconds: ["moment_key(", ", 'seconds')"],
  offset: ["moment_key(", ", 'offset')"],
  instant: ["moment_key(", ", 'instant')"],
  date: ["moment_key(", ", 'date')"],
  time: ["moment_key(", ", 'time')"],
  boolean: ["boolean_key(", ")"],
  integer: ["number_key(", ")"],
  bigint: ["number_key(", ")"],
  real: ["number_key(", ")"],
};
const KEYS: Partial<Record<ValueKind, Wrapping>> = {
  numeric: ["decimal_key(", ")"],
  interval: ["interval_key(", ")"],
  json: ["json_key(", ")"],
  "numeric[]": ["list_key(", ", 'numeric')"],
  "interval[]": ["list_key(", ", 'interval')"],
  "json[]": ["list_key(", ", 'json')"],
};

/**
 * The dialect of SQLite. Booleans are stored as 0 and 1, timestamps as ISO 8601 text in UTC with
 * milliseconds (which sorts by time), decimals and JSON as text. Decimals are compared, sorted and
 * summed by functions that the driver adds.
 *
 * @category Drivers
 */
export const sqliteDialect: Dialect = {
  name: "sqlite",
  maxParameters: 32_766,
  hasRowLocks: false,
  identity: "PRIMARY KEY AUTOINCREMENT",
  numbersItself: (type) => /^INTEGER$/i.test(type),
  hasEnums: false,
  now: "strftime('%Y-%m-%dT%H:%M:%fZ', 'now')",
  advanceIdentity: () => undefined,
  noLimit: "LIMIT -1",
  hasTable: "SELECT 1 FROM sqlite_master WHERE type = 'table' AND name = ?",
  hasTableInSchema:
    "SELECT 1 FROM pragma_table_list WHERE type = 'table' AND name = ? AND schema = ?",
  nowAs: (kind) => NOW[kind],
  columnNames: "SELECT name FROM pragma_table_info(?)",
  conflictNeedsColumns: false,
  async readDefaults({ name, schema = null }, read): Promise<(column: string) => string> {
    // A primary key without an index is the rowid, which ignores its default.
    const rows = await read(
      `SELECT lower(name), dflt_value FROM pragma_table_info(?, ?) WHERE dflt_value NOT NULL
        AND (NOT pk OR EXISTS (SELECT 1 FROM pragma_index_list(?, ?) WHERE origin = 'pk'))`,
      [name, schema, name, schema],
    );
    const defaults = new Map(rows as [string, string][]);
    return (column) => {
      const text = defaults.get(column.replace(/[A-Z]/g, (letter) => letter.toLowerCase()));
      if (text === undefined) return "NULL";
      // The expression may end in a line comment.
      return NAME_AS_DEFAULT.test(text) ? quoteText(unquote(text)) : `(${text}\n)`;
    };
  },
  // A transaction that may write takes the lock now: taking it later may fail without remedy.
  begin: ({ readOnly }) => readOnly ? "PRAGMA query_only = ON; BEGIN" : "BEGIN IMMEDIATE",
  allowWrites: "PRAGMA query_only = OFF",
  explain: "EXPLAIN QUERY PLAN",
  createTables: (models, options) => createTables(sqliteDialect, models, options),
  placeholder: () => "?",
  storedValueChecks: (database) => ForeignValues.of(database),
  fromText: (
    table,
    column,
    kind,
  ) => [
    `(SELECT ${conversionSql(table, column, "text", kind)} FROM (SELECT `,
    ` AS ${quote(column)}))`,
  ],
  kindComment: (definition, type) => kindComment(definition.kind, definition, type),
  decimalTemplate: (strings, isDecimal) =>
    compareDecimals(strings, isDecimal, sqliteDialect.comparable("numeric")!, refuseDifference),
  kindsMark: () => kindsMark(KINDS_VERSIONS.sizes),
  identifier: quote,
  onDifference: refuseDifference,
  typeName,
  castName: typeName,
  generated: (stored) => stored ? "STORED" : "VIRTUAL",
  isPlain: (kind, wide, declared) =>
    kind === "text" || kind === "uuid" ||
    (declared && !wide && (kind === "real" || kind === "integer")),
  // A column takes any value, whatever its type.
  plainType: (kind) => kind === "real" || kind === "integer" ? "number" : "string",
  foreign: (kind, value, scale) =>
    kind === "numeric" && scale !== undefined ? lacksScale(value, scale) : FOREIGN[kind]?.(value),
  foreignKey: (kind, scale) =>
    kind === "numeric" && scale !== undefined
      ? ["decimal_scaled(", `, ${scale})`]
      : FOREIGN_KEYS[kind],
  nullOrder: (direction) => direction === "ASC" ? " NULLS LAST" : " NULLS FIRST",
  comparable: (kind) => KEYS[kind],
  sortable(kind) {
    if (kind === "json") return ["json_sort_key(", ")"];
    const element = elementOf(kind);
    return element && ["list_sort_key(", `, '${element}')`];
  },
  like: (insensitive) => insensitive ? ["", " LIKE ", " ESCAPE '\\'"] : ["text_like(", ", ", ")"],
  fastLike(column, ignoresCase) {
    // Only a value that is not text in ASCII costs a call of JavaScript. Texts sort between numbers
    // and blobs, which is quicker to test than typeof().
    const isAscii = ` BETWEEN '' AND x'' AND length(${column}) = octet_length(${column})`;
    const rest = `THEN ${column} ELSE like_subject(${column}, ${Number(ignoresCase)}) END`;
    if (!ignoresCase) return ["(CASE WHEN ", `${isAscii} ${rest} GLOB like_glob(`, "))"];

    // The first condition fails under `PRAGMA case_sensitive_like`.
    const start = "(CASE WHEN 'a' LIKE 'A' AND ";
    return [start, `${isAscii} ${rest} LIKE unicode_lower(`, ") ESCAPE '\\')"];
  },

  schemaText: viewText,

  arithmetic(operator, kind) {
    if (kind === "interval") return ["json_extract(interval_add(", `, '${operator}', `, "), '$')"];
    if (kind !== "numeric") return undefined;
    const [name] = DECIMAL_OPERATORS.find(([, sign]) => sign === operator)!;
    // unistr() leaves decimals as they are, and fails for what stands for an error.
    return [`unistr(${name}(`, ", ", "))"];
  },

  fitting: (precision, scale) => ["unistr(decimal_fit(", `, ${precision}, ${scale}))`],

  aggregate(name, kind) {
    if (kind === "interval" && name !== "avg") {
      return name === "sum" ? ["interval_sum(", ")"] : [`${name}(interval_order(`, "))"];
    }
    const element = kind && elementOf(kind);
    if (element !== undefined && (name === "min" || name === "max")) {
      return [`${name}(list_order(`, `, '${element}'))`];
    }
    if (kind === "interval" || element !== undefined) {
      throw new DatabaseError("bad_query", `Cannot use ${name}() of ${kind} on SQLite`);
    }
    if (kind !== "numeric") return [`${name}(`, ")"];
    if (name === "sum" || name === "avg") return [`decimal_${name}(`, ")"];
    return [`${name}(decimal_order(`, "))"];
  },

  literal(content) {
    if (content === null) return "NULL";
    if (typeof content === "string") return `'${content.replaceAll("'", "''")}'`;
    if (content instanceof Uint8Array) return `X'${content.toHex()}'`;
    if (content === Infinity) return "9e999";
    if (content === -Infinity) return "-9e999";
    return String(content);
  },

  encode(kind, value): DriverValue {
    return encodeChecked(kind, check(kind, value));
  },

  encodeList(kind, values): DriverValue {
    return listText(values.map((item) => sqliteDialect.encode(kind, item)));
  },

  membership(kind, negated, placeholder) {
    const wrapping = KEYS[kind] ?? ["", ""];
    const item = kind === "blob" ? "unhex(value)" : `${wrapping[0]}value${wrapping[1]}`;
    return `${negated ? " NOT" : ""} IN (SELECT ${item} FROM json_each(${placeholder}))`;
  },

  decode(kind, value, scale): unknown {
    switch (kind) {
      case "integer":
        return safeInteger(wholeNumber(kind, value));
      case "bigint":
        return BigInt(wholeNumber(kind, value));
      case "real": {
        const isNumber = typeof value === "string" && value.trim() !== "" ||
          typeof value !== "string";
        const number = isNumber && !(value instanceof Uint8Array) ? Number(value) : NaN;
        return Number.isNaN(number) ? unreadable(kind, value) : number;
      }
      case "boolean":
        return readBoolean(value) ?? unreadable("boolean", value);
      case "timestamp":
      case "milliseconds":
      case "seconds":
      case "datetime":
      case "offset":
        return readMoment(value, kind) ?? unreadable(kind, value);
      case "instant":
        return readInstant(value) ?? unreadable(kind, value);
      case "date":
        return readStoredDay(value) ?? unreadable(kind, value);
      case "time":
        return value instanceof Uint8Array
          ? unreadable(kind, value)
          : readTime(value) ?? String(value);
      case "interval":
        return value instanceof Uint8Array ? unreadable(kind, value) : readSpan(String(value));
      case "numeric": {
        const text = withoutKey(String(value));
        const written = PLAIN_DECIMAL.test(text) ? text : writeDecimal(text);
        if (written === undefined || value instanceof Uint8Array) return unreadable(kind, value);
        return scale === undefined ? written : withScale(written, scale);
      }
      case "dynamic":
        return value;
      case "json":
        return readJson(value);
      case "blob":
        return value instanceof Uint8Array ? value : unreadable(kind, value);
      default: {
        const element = elementOf(kind);
        if (element !== undefined) {
          return readList(element, typeof value === "string" ? withoutKey(value) : value);
        }
        // Text, and what is kept as text.
        return value instanceof Uint8Array ? unreadable(kind, value) : String(value);
      }
    }
  },

  readPlan(rows) {
    const depths = new Map<unknown, number>();
    return rows.map(([id, parent, , detail]) => {
      const depth = (depths.get(parent) ?? -1) + 1;
      depths.set(id, depth);
      return "  ".repeat(depth) + String(detail);
    });
  },

  json: {
    contains: ["json_includes(", ", ", ")"],
    value: (column, path) => step(column, path, "->"),
    text: (column, path) => `json_as_text(${step(column, path, "->")})`,
    number: (column, path) => {
      const part = step(column, path, "->");
      return `CASE WHEN json_type(${part}) IN ('integer', 'real') ` +
        `THEN CAST(json_extract(${part}, '$') AS REAL) END`;
    },
    has: (column, path) => `(${step(column, path, "->")} IS NOT NULL)`,
    length: (column, path) => {
      const part = step(column, path, "->");
      return `CASE json_type(${part}) WHEN 'array' THEN json_array_length(${part}) END`;
    },
  },
};

/** A view keeps SQLite's own functions for these, so that other programs can read it. */
function viewText(query: string): string {
  if (/\bjson_as_text\(/.test(query)) {
    refuseDifference("jsonText() in a view", "it prints objects in its own way; select jsonGet()");
  }
  if (/, 'text', '(?:interval|time)'\)/.test(query)) {
    refuseDifference("cast() from text in a view", "it keeps the text; cast it in the query");
  }
  return portable(query);
}

/** A part of a JSON text. SQLite's own paths have no way to write quotes within a name. */
function step(column: string, path: readonly (string | number)[], operator: "->"): string {
  for (const one of path) checkStep(one);
  if (path.length === 0) return `${column} ${operator} '$'`;
  if (path.some((one) => typeof one === "string" && /["\\\p{Cc}]/u.test(one))) {
    return `json_part(${column}, ${sqliteDialect.literal(JSON.stringify(path))})`;
  }
  const text = path.map((one) =>
    typeof one === "string" ? `."${one}"` : one < 0 ? `[#${one}]` : `[${one}]`
  );
  return `(${column} ${operator} ${sqliteDialect.literal(`$${text.join("")}`)})`;
}

/** As decimals are written, by us at least. */
const PLAIN_DECIMAL = /^-?\d+(?:\.\d+)?$/;

function unreadable(kind: string, value: unknown): never {
  const shown = value instanceof Uint8Array
    ? `${value.length} bytes`
    : JSON.stringify(String(value));
  throw new DatabaseError("bad_value", `Cannot read ${shown.slice(0, 60)} as ${kind}`);
}

function readSpan(stored: string): string {
  return stored === UNREADABLE_SUM ? unreadable("interval", stored) : withoutKey(stored);
}

function wholeNumber(kind: ValueKind, value: unknown): bigint | number | string {
  if (typeof value === "bigint" || (typeof value === "number" && Number.isInteger(value))) {
    return value;
  }
  return typeof value === "string" && /^\s*[+-]?\d+\s*$/.test(value)
    ? value.trim().replace("+", "")
    : unreadable(kind, value);
}

function encodeChecked(kind: ValueKind, checked: unknown): DriverValue {
  switch (kind) {
    case "integer":
      // A JavaScript number would be bound as REAL.
      return BigInt(checked as number | bigint);
    case "text":
      return checked as string;
    case "boolean":
      return checked ? 1n : 0n;
    case "timestamp":
      return (checked as Date).toISOString();
    case "milliseconds":
    case "seconds":
    case "datetime":
    case "offset":
      return writeMoment(checked as Date, kind);
    case "real":
      if (Number.isNaN(checked)) {
        throw new DatabaseError("bad_value", "Cannot store NaN: SQLite would make it NULL");
      }
      return checked as number;
    case "numeric":
    case "date":
    case "instant":
      if (!/^-?\d/.test(checked as string) || isFar(checked as string)) {
        throw new DatabaseError(
          "bad_value",
          `Cannot store this as ${kind}: SQLite would not sort it`,
        );
      }
      return checked as string;
    default: {
      const element = elementOf(kind);
      if (element === undefined) return checked as DriverValue;
      const items = checked as unknown[];
      if (element === "json") return `[${items.map(String).join(",")}]`;
      if (items.some(Array.isArray)) {
        throw new DatabaseError("bad_value", "Cannot store nested arrays in SQLite: use json()");
      }
      return listText(items.map((one) => one === null ? null : encodeChecked(element, one)));
    }
  }
}

/** A list as JSON; bytes are written in hexadecimal. */
function listText(items: readonly DriverValue[]): string {
  const texts = items.map((item) => {
    if (typeof item === "bigint") return String(item);
    if (item instanceof Uint8Array) return `"${item.toHex()}"`;
    // Numbers that JSON lacks, as SQLite reads them.
    if (item === Infinity) return "9e999";
    if (item === -Infinity) return "-9e999";
    return JSON.stringify(item);
  });
  return `[${texts.join(",")}]`;
}

function readList(element: ScalarKind, value: unknown): unknown {
  // Integers past 2^53 would be rounded as numbers.
  const text = element === "bigint" && typeof value === "string"
    ? value.replaceAll(/-?\d+/g, '"$&"')
    : value;
  const list = readJson(text);
  if (!Array.isArray(list)) return unreadable(`${element}[]`, value);
  return list.map((one) => {
    if (one === null || element === "json") return one;
    return element === "blob"
      ? Uint8Array.fromHex(one as string)
      : sqliteDialect.decode(element, one);
  });
}
