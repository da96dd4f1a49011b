/** Says what introspection has guessed, and what it cannot see of the previous ORM's models. */
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { builderOf, chosenKind, postgresType, sqliteType } from "./column_sources.ts";
import type { ModelSourceOptions } from "../migrations/schema/model_source.ts";
import type {
  ColumnDescription,
  SchemaDescription,
  TableDescription,
} from "../ddl/schema_description.ts";
import { isTimeType } from "../migrations/check/held_kinds.ts";
import { columnNamed, parseTable } from "../sqlite/sqlite_table.ts";

const UPDATED = /^(?:last|date)?_?(?:updated?|modified|changed)_?(?:at|on|date|time)?$/i;
const CREATED = /^(?:date)?_?(?:created?|inserted|added)_?(?:at|on|date|time)?$/i;

// floor-ignore: source text for the user's models
const CLOCK = { date: "new Date()", milliseconds: "Date.now()" };

function sqliteGuess(column: ColumnDescription, options: ModelSourceOptions): string | undefined {
  const { holds, resembles, type } = column;
  if (!isTimeType(type) && (holds === "timestamp" || holds === "datetime")) {
    return "Guessed timestamp(), since all their rows hold times. For a string, write text()";
  }
  if (resembles === undefined) return undefined;

  const builder = builderOf(resembles);
  if (isTimeType(type)) {
    if (options.dateFormat !== undefined) return undefined;
    return `Guessed ${builder}, since the rows do not settle the format. To change it, add ` +
      "--date-format offset (Prisma's driver adapters), milliseconds (Prisma without one), " +
      "seconds, iso or datetime";
  }
  if (resembles !== "seconds" && resembles !== "milliseconds") {
    return `These may be meant as ${builder}. If so, write that as their type`;
  }
  return chosenKind(column, options) === resembles
    ? `Guessed ${builder}. Drizzle's mode timestamp is "seconds", and timestamp_ms is ` +
      '"milliseconds". For a plain number, write integer()'
    : `These integers may be dates. For a Date, add --dates or write ${builder}`;
}

/** The note for a column that the previous ORM probably filled in the program. */
function fillingNote(
  table: TableDescription,
  column: ColumnDescription,
  builder: string,
): string | undefined {
  if (column.generated) return undefined;

  const present = presentSource(column, builder);
  if (present !== undefined && UPDATED.test(column.name)) {
    return `If your previous ORM set these at each update, add .onUpdateWith(() => ${present})`;
  }
  if (column.default !== null) return undefined;
  if (present !== undefined && CREATED.test(column.name)) {
    return `If your previous ORM set these at each insert, add .defaultWith(() => ${present})`;
  }

  const isOnlyKey = table.columns.every((other) => other.primaryKey > 0 === (other === column));
  const isReference = table.references.some((reference) => reference.column === column.name);
  if (!isOnlyKey || isReference || !/^(?:text|varchar|uuid)\(/.test(builder)) return undefined;
  return "If your previous ORM made these ids, add .defaultWith(() => crypto.randomUUID()), " +
    "or your own generator";
}

/** The present moment as a value for a column. */
function presentSource({ resembles }: ColumnDescription, builder: string): string | undefined {
  if (builder.endsWith(".array()")) return undefined;
  if (builder.startsWith("timestamp(")) return CLOCK.date;
  if (builder === "instant()" || builder === "text()") return `${CLOCK.date}.toISOString()`;
  if (resembles === "seconds") return `Math.floor(${CLOCK.milliseconds} / 1000)`;
  return resembles === "milliseconds" ? CLOCK.milliseconds : undefined;
}

function postgresGuess(builder: string): string | undefined {
  if (!builder.startsWith("instant(")) return undefined;
  return "These are instant(), which is a string with microseconds. For a Date, add --dates";
}

/** Returns the notes on a description's models. Each lists its columns on the lines below it. */
export function modelNotes(schema: SchemaDescription, options: ModelSourceOptions): string[] {
  const isSqlite = schema.types === undefined;
  const columnsByNote = new Map<string, string[]>();
  for (const [key, table] of schema.tables) {
    const parsed = isSqlite ? parseTable(table.sql) : undefined;
    for (const column of table.columns) {
      const recorded = parsed && columnNamed(parsed, column.name);
      const { builder } = parsed
        ? sqliteType(column, undefined, recorded, options)
        : postgresType(column.type, schema, options);
      const guess = isSqlite ? sqliteGuess(column, options) : postgresGuess(builder);
      const doubt = recorded?.kind === undefined ? guess : undefined;

      for (const note of [doubt, fillingNote(table, column, builder)]) {
        if (note) getOrInsert(columnsByNote, note, () => []).push(`${key}.${column.name}`);
      }
    }
  }

  return [...columnsByNote].map(([note, columns]) => [`${note}:`, ...columns].join("\n  "));
}
