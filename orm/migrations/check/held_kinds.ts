import { quote } from "../../sql_text/sql_tokens.ts";
import type { DriverConnection } from "../../driver.ts";
import type { ValueKind } from "../../values/value_kind.ts";
import type {
  ColumnDescription,
  SchemaDescription,
  TableDescription,
} from "../../ddl/schema_description.ts";
import { read } from "../schema_diff.ts";
import { withKind } from "../../sqlite/sqlite_kinds.ts";
import { type Size, writeLabel } from "../../sqlite/sqlite_sizes.ts";
import { changesSize, columnNamed, parseTable } from "../../sqlite/sqlite_table.ts";

/** What is counted of a column; the names are those of {@linkcode Counts}. */
const MEASURES: Readonly<Record<keyof Counts, (column: string) => string>> = {
  integers: (c) => `sum(typeof(${c}) = 'integer')`,
  reals: (c) => `sum(typeof(${c}) = 'real')`,
  texts: (c) => `sum(typeof(${c}) = 'text')`,
  blobs: (c) => `sum(typeof(${c}) = 'blob')`,
  least: (c) => `min(CASE WHEN typeof(${c}) = 'integer' THEN ${c} END)`,
  most: (c) => `max(CASE WHEN typeof(${c}) = 'integer' THEN ${c} END)`,
  documents: (c) => `sum(json_valid(${c}) AND ${c} <> 'null')`,
  moments: (c) => `sum(strftime('%Y-%m-%dT%H:%M:%fZ', ${c}) = ${c})`,
  offsets: (c) =>
    `sum(${c} IN (strftime('%Y-%m-%dT%H:%M:%f+00:00', ${c}),
    strftime('%Y-%m-%dT%H:%M:%S+00:00', ${c})))`,
  readableTimes: (c) => `sum(${c} GLOB '????-??-??*' AND datetime(${c}) IS NOT NULL)`,
  containers: (c) => `sum(substr(${c}, 1, 1) IN ('{', '[') AND json_valid(${c}))`,
  datetimes: (c) => `sum(datetime(${c}) = ${c})`,
  days: (c) => `sum(date(${c}) = ${c})`,
};

interface Counts {
  integers: bigint;
  reals: bigint;
  texts: bigint;
  blobs: bigint;
  least: bigint;
  most: bigint;
  documents: bigint;
  moments: bigint;
  offsets: bigint;
  readableTimes: bigint;
  containers: bigint;
  datetimes: bigint;
  days: bigint;
}

const LARGEST = BigInt(Number.MAX_SAFE_INTEGER);
/** Integers in a column of dates: seconds up to the year 2286, then milliseconds. */
const FIRST_MILLISECONDS = 10_000_000_000n;

/** Seconds from 1990 to 2100, among which an integer is likely to be a date. */
const LIKELY_SECONDS = { least: 631_152_000n, most: 4_102_444_800n };

const DATE_NAME =
  /[a-z](?:At|Date)$|_(?:at|date)$|^date[A-Z_]|^(?:date|timestamp|expires|email_?[vV]erified)$/;
const NUMBER_NAME = /(?:_id|Id|[sS]ize|[bB]ytes|[qQ]uota|[cC]ount|[aA]mount|[lL]imit|[tT]otal)$/;
const FLAG_NAME = /^(?:is|has|can)[A-Z_]|(?:ed|[aA]ctive|[pP]ublic)$/;
/** The layout of Prisma's tables. `prisma db push` leaves no other trace. */
const PRISMA_TABLE = /^CREATE TABLE "[^"]+" \(\r?\n {4}"/;

/** Whether a type of SQLite's promises a day with a time. */
export const isTimeType = (type: string): boolean => /DATETIME|TIMESTAMP/i.test(type);

function kindOf({ type }: ColumnDescription, counts: Counts): ValueKind | "mixed" | undefined {
  const { integers, reals, texts, blobs, least, most } = counts;
  const kinds = [integers + reals, texts, blobs].filter((count) => count > 0n).length;
  if (kinds === 0) return undefined;
  if (kinds > 1) return "mixed";
  if (blobs > 0n) return "blob";
  const isTime = /DATE|TIME/i.test(type);
  if (texts > 0n) {
    if (counts.documents === texts && /JSON/i.test(type)) return "json";
    if (counts.moments === texts) return "timestamp";
    if (counts.offsets === texts && isTime) return "offset";
    if (counts.datetimes === texts) return "datetime";
    return counts.days === texts && isTime ? "date" : "text";
  }
  // Only a column of decimals turns a whole double back into an integer and keeps large ones.
  if (reals > 0n) return integers > 0n && !/NUM|DEC|MONEY/i.test(type) ? "mixed" : "real";
  if (isTime) {
    return least >= FIRST_MILLISECONDS || least <= -FIRST_MILLISECONDS
      ? "milliseconds"
      : most < FIRST_MILLISECONDS
      ? "seconds"
      : "integer";
  }
  if (/BOOL/i.test(type) && least >= 0n && most <= 1n) return "boolean";
  return least < -LARGEST || most > LARGEST ? "bigint" : "integer";
}

async function count(connection: DriverConnection, table: string, column: string): Promise<Counts> {
  const names = Object.keys(MEASURES) as (keyof Counts)[];
  const picks = names.map((name) => `coalesce(${MEASURES[name](quote(column))}, 0)`);
  const text = `SELECT ${picks.join(", ")} FROM ${quote(table)}`;
  const { rows } = await connection.execute({ text, parameters: [] }, { wide: true });

  const entries = names.map((name, at) => [name, BigInt(rows[0]![at] as bigint)]);
  return Object.fromEntries(entries);
}

/** The format that a column's own rows suggest, if they hold times. */
function suggestedFormat(column: ColumnDescription, counts: Counts): ValueKind | undefined {
  const { integers, reals, texts, blobs, offsets, least, most } = counts;
  if (reals + blobs > 0n || counts.readableTimes < texts) return undefined;

  if (isTimeType(column.type)) {
    // Prisma went from milliseconds to text, so text is the newer. Defaults add SQLite's own form.
    if (offsets > 0n) return "offset";
    if (most >= FIRST_MILLISECONDS || least <= -FIRST_MILLISECONDS) return "milliseconds";
    return (["timestamp", "datetime", "seconds"] as const).find((kind) => kind === column.holds);
  }

  if (integers === 0n || texts > 0n || !/INT/i.test(column.type)) return undefined;
  const fits = (unit: bigint) =>
    most >= LIKELY_SECONDS.least * unit && most <= LIKELY_SECONDS.most * unit &&
    (least >= LIKELY_SECONDS.least * unit || DATE_NAME.test(column.name));
  return fits(1n) ? "seconds" : fits(1_000n) ? "milliseconds" : undefined;
}

/** The formats that a database's columns suggest, each as often as it occurs. */
type Formats = readonly ValueKind[];

/** The candidate that occurs most often; the first if none does. */
function usualFormat(formats: Formats, candidates: Formats): ValueKind {
  const uses = (candidate: ValueKind) => formats.filter((format) => format === candidate).length;
  return candidates.toSorted((a, b) => uses(b) - uses(a))[0]!;
}

function guessFormat(
  column: ColumnDescription,
  counts: Counts,
  formats: Formats,
  isPrismas: boolean,
): ValueKind | undefined {
  const suggested = suggestedFormat(column, counts);
  if (suggested === "offset" || suggested === "milliseconds") return suggested;

  // Rows in other forms come from migrations and seeds, and say nothing of what Prisma writes.
  if (isPrismas && counts.readableTimes === counts.texts && counts.reals + counts.blobs === 0n) {
    return counts.integers > 0n ? "milliseconds" : usualFormat(formats, ["offset", "milliseconds"]);
  }
  if (column.holds !== undefined) return undefined;
  return usualFormat(formats, ["datetime", "offset", "milliseconds", "timestamp", "seconds"]);
}

/** Drizzle declares dates and booleans as integers, and JSON as text. */
function guessMeaning(
  column: ColumnDescription,
  counts: Counts,
  formats: Formats,
): ValueKind | undefined {
  const { name, type, holds } = column;
  const preset = column.default ?? "";
  if (holds === "text" && counts.containers === counts.texts) return "json";
  if (/JSON/i.test(type) && holds !== undefined) return "json";
  if (/^BIGINT$/i.test(type)) return "bigint";

  const isInteger = /INT/i.test(type) && (holds ?? "integer") === "integer";
  if (!isInteger || column.primaryKey > 0 || NUMBER_NAME.test(name)) return undefined;
  if (/^(?:true|false)$/i.test(preset)) return "boolean";

  if (holds === undefined && /unixepoch|julianday|strftime/i.test(preset)) {
    return /000\b/.test(preset) ? "milliseconds" : "seconds";
  }
  if (holds === undefined && DATE_NAME.test(name)) {
    return usualFormat(formats, ["seconds", "milliseconds"]);
  }
  const isFlag = FLAG_NAME.test(name) && counts.least >= 0n && counts.most <= 1n;
  return isFlag ? "boolean" : suggestedFormat(column, counts);
}

/** A description that tells what each column of SQLite's really holds. It reads every row. */
export async function withHeldKinds(
  connection: DriverConnection,
  schema: SchemaDescription,
): Promise<SchemaDescription> {
  const findings = new Map<ColumnDescription, { column: ColumnDescription; counts: Counts }>();
  for (const table of schema.tables.values()) {
    for (const column of table.columns) {
      const counts = await count(connection, table.name, column.name);
      const holds = kindOf(column, counts);
      findings.set(column, { column: { ...column, ...holds && { holds } }, counts });
    }
  }

  const formatsOf = (isTime: boolean) =>
    [...findings.values()].filter(({ column }) => isTimeType(column.type) === isTime)
      .flatMap(({ column, counts }) => suggestedFormat(column, counts) ?? []);
  const timeFormats = formatsOf(true);
  const integerFormats = formatsOf(false);
  const query = "SELECT 1 FROM sqlite_master WHERE name = '_prisma_migrations'";
  const hasPrisma = (await read(connection, query)).length > 0;

  const tables = new Map<string, TableDescription>();
  for (const [key, table] of schema.tables) {
    const parsed = parseTable(table.sql);
    const columns = table.columns.map((described) => {
      const { column, counts } = findings.get(described)!;
      if (columnNamed(parsed, column.name)?.kind !== undefined) return column;

      // The layout alone is too weak a sign to overrule the only format that the rows have.
      const isPrismas = column.type === "DATETIME" && (hasPrisma ||
        (PRISMA_TABLE.test(table.sql) && !timeFormats.includes("datetime") && !column.holds));
      const resembles = isTimeType(column.type)
        ? guessFormat(column, counts, timeFormats, isPrismas)
        : guessMeaning(column, counts, integerFormats);
      return resembles && resembles !== column.holds ? { ...column, resembles } : column;
    });
    tables.set(key, { ...table, columns });
  }
  return { ...schema, tables };
}

/**
 * Returns the wanted size if all values are stored in it, and no limit if some would be cut.
 * Otherwise they only need to be written anew, as they are for a size that is not known.
 */
async function heldSize(
  connection: DriverConnection,
  table: string,
  column: string,
  kind: ValueKind,
  wanted: Size,
): Promise<Size | undefined> {
  const name = quote(column);
  const fitted = `fit_size(${name}, '${writeLabel({ kind, size: wanted })}', 0)`;
  const text = `SELECT count(*), count(${fitted}) FROM ${quote(table)}
    WHERE ${fitted} IS NOT ${name}`;
  const { rows } = await connection.execute({ text, parameters: [] }, { wide: false });

  const [differing, fitting] = rows[0]!;
  if (differing === 0) return wanted;
  return fitting === differing ? undefined : {};
}

/**
 * A description in which columns that record no size have the one that their rows suggest, so that a
 * table from before sizes were recorded differs from its model only if its rows do.
 */
export async function withHeldSizes(
  connection: DriverConnection,
  present: SchemaDescription,
  target: SchemaDescription,
): Promise<SchemaDescription> {
  const tables = new Map(present.tables);
  for (const [key, table] of present.tables) {
    const model = target.tables.get(key);
    if (model === undefined) continue;

    const modelled = parseTable(model.sql);
    let { sql } = table;
    for (const column of parseTable(sql).columns) {
      const wanted = columnNamed(modelled, column.name);
      const { name, kind } = column;
      if (kind === undefined || column.size !== undefined || wanted?.kind !== kind) continue;
      if (!changesSize(column, wanted)) continue;

      const size = await heldSize(connection, table.name, name, kind, wanted.size!);
      sql = withKind(sql, name, { kind, size }) ?? sql;
    }
    tables.set(key, { ...table, sql });
  }
  return { ...present, tables };
}
