import { labelsOf } from "../migrations/generate/enum_values.ts";
import { affinityOf, type ParsedColumn } from "../sqlite/sqlite_table.ts";
import { isTimeType } from "../migrations/check/held_kinds.ts";
import type { ValueKind } from "../values/value_kind.ts";
import type { ModelSourceOptions } from "../migrations/schema/model_source.ts";
import { normalize } from "../sql_text/sql_tokens.ts";
import { elementOf } from "../values/encode.ts";
import type { ColumnDescription, SchemaDescription } from "../ddl/schema_description.ts";

/** How a column's declaration begins: the builder that reads it, and the type if that is another. */
export interface TypeSource {
  /** The call: `text()`, `numeric(10, 2)`. */
  readonly builder: string;
  /** The database's own name for the type, where the builder would make another. */
  readonly databaseType: string | undefined;
}

const POSTGRES: readonly (readonly [pattern: RegExp, builder: string, own?: string])[] = [
  [/^bigint$/, "bigint()", "bigint"],
  [/^(?:integer|smallint|oid)$/, "integer()"],
  [/^(?:real|double precision)$/, "real()", "double precision"],
  [/^text$/, "text()", "text"],
  [/^boolean$/, "boolean()", "boolean"],
  [/^bytea$/, "blob()", "bytea"],
  [/^jsonb?$/, "json()", "jsonb"],
  [/^timestamp\([0-3]\) with/, "timestamp()", "timestamp(3) with time zone"],
  [/^timestamp\b/, "instant()", "timestamp with time zone"],
  [/^date$/, "date()", "date"],
  [/^time(?:\(\d\))? without time zone$/, "time()", "time without time zone"],
  [/^interval\b/, "interval()", "interval"],
  [/^uuid$/, "uuid()", "uuid"],
  [/^numeric\b/, "numeric()", "numeric"],
];

/** The builder of a column of PostgreSQL's. */
export function postgresType(
  type: string,
  schema: SchemaDescription,
  options: ModelSourceOptions = {},
): TypeSource {
  const element = /^(.*)\[\]$/.exec(type)?.[1];
  if (element !== undefined) {
    const { builder, databaseType } = postgresType(element, schema, options);
    // The elements of box[] are separated by semicolons, and those of a domain may be lists.
    if (element === "box" || builder.endsWith(".array()")) {
      return { builder: "text()", databaseType: type };
    }
    const isOwn = databaseType === undefined && !builder.startsWith("varchar");
    return { builder: `${builder}.array()`, databaseType: isOwn ? undefined : type };
  }
  const length = /^character varying\((\d+)\)$/.exec(type)?.[1];
  if (length !== undefined) return { builder: `varchar(${length})`, databaseType: undefined };
  const digits = /^numeric\((\d+),(\d+)\)$/.exec(type);
  if (digits !== null && Number(digits[2]) <= Number(digits[1])) {
    return { builder: `numeric(${digits[1]}, ${digits[2]})`, databaseType: undefined };
  }
  const labels = labelsOf(schema.types?.get(type));
  if (labels !== undefined) {
    const list = labels.map((label) => JSON.stringify(label)).join(", ");
    return { builder: `enumeration(${list})`, databaseType: type };
  }
  const domain = schema.types?.get(type);
  const base = domain &&
    /^CREATE DOMAIN .+? AS (.*?)(?: (?:CONSTRAINT|NOT NULL|DEFAULT|COLLATE)\b.*)?$/s.exec(domain)
      ?.[1];
  if (base) {
    // An enumeration would be created as a type of the domain's name.
    const builder = postgresType(base, schema, options).builder.replace(
      /^enumeration\(.*"\)/s,
      "text()",
    );
    return { builder, databaseType: type };
  }
  const found = POSTGRES.find(([pattern]) => pattern.test(type));
  if (found === undefined) return { builder: "text()", databaseType: type };
  if (options.dates && found[1] === "instant()") {
    return { builder: "timestamp()", databaseType: type };
  }
  return { builder: found[1], databaseType: found[2] === type ? undefined : type };
}

const HELD: Readonly<Record<string, string>> = {
  integer: "integer()",
  bigint: "bigint()",
  real: "real()",
  text: "text()",
  boolean: "boolean()",
  blob: "blob()",
  date: "date()",
  timestamp: "timestamp()",
  datetime: 'timestamp({ format: "datetime" })',
  offset: 'timestamp({ format: "offset" })',
  milliseconds: 'timestamp({ format: "milliseconds" })',
  seconds: 'timestamp({ format: "seconds" })',
  json: "json()",
  mixed: "dynamic()",
};

/** The builder of a kind. */
export const builderOf = (kind: ValueKind): string => HELD[kind] ?? `${kind}()`;

/** The kind that a column of SQLite's holds, or the guess that its model follows. */
export function chosenKind(
  { type, holds, resembles }: ColumnDescription,
  { dates, dateFormat }: ModelSourceOptions,
): ColumnDescription["holds"] {
  if (isTimeType(type)) {
    return dateFormat === "iso" ? "timestamp" : dateFormat ?? resembles ?? holds;
  }
  return dates && (resembles === "seconds" || resembles === "milliseconds") ? resembles : holds;
}

/** What a type promises where there are no rows that say more. */
function promised(type: string): string {
  if (/BOOL/i.test(type)) return "boolean()";
  if (/JSON/i.test(type)) return "json()";
  if (/^DATE$/i.test(type)) return "date()";
  if (/DATE|TIME/i.test(type)) return 'timestamp({ format: "datetime" })';
  const affinity = affinityOf(type);
  return affinity === "numeric" || affinity === "blob"
    ? affinity === "blob" ? "blob()" : "numeric()"
    : `${affinity}()`;
}

/** The types that the builders give a column of SQLite's. */
const MADE: Readonly<Record<string, string>> = {
  integer: "INTEGER",
  bigint: "INTEGER",
  boolean: "INTEGER",
  real: "REAL",
  blob: "BLOB",
  dynamic: "",
};

/** The builder of a column of SQLite's, by its recorded kind or else by what it holds. */
export function sqliteType(
  column: ColumnDescription,
  collation: string | undefined,
  { kind, size }: Partial<Pick<ParsedColumn, "kind" | "size">> = {},
  options: ModelSourceOptions = {},
): TypeSource {
  const { type } = column;
  const holds = chosenKind(column, options);
  let builder = promised(type);
  // Decimals that were stored as numbers are read as the digits that they show.
  const isNumber = holds === "integer" || holds === "real" || holds === "bigint";
  const fits = builder === "numeric()" && isNumber;
  if (holds !== undefined && !fits) {
    builder = HELD[holds] ?? "text()";
    if (affinityOf(type) === "real" && isNumber) builder = "real()";
  }
  const element = kind && elementOf(kind);
  if (kind !== undefined) builder = builderOf(element ?? kind);
  if (size?.length !== undefined) builder = `varchar(${size.length})`;
  if (size?.precision !== undefined) builder = `numeric(${size.precision}, ${size.scale})`;
  const word = builder.slice(0, builder.indexOf("("));
  const made = /format: "(?:milli)?seconds"/.test(builder) ? "INTEGER" : MADE[word] ?? "TEXT";
  const own = collation === undefined ? type : `${type} ${collation}`;
  if (element !== undefined) {
    return { builder: `${builder}.array()`, databaseType: own === "TEXT" ? undefined : own };
  }
  return { builder, databaseType: normalize(own) === normalize(made) ? undefined : own };
}
