import type { Column, ColumnBuilder, ColumnDefinition, InsertMode } from "./column.ts";
import type { Dialect } from "./dialect.ts";
import { DatabaseError } from "./errors.ts";
import { describe, dialectText, expressionOf, Sql, sql } from "./sql.ts";
import { quoteText } from "./sql_text/sql_tokens.ts";

const SETTING_NAME = /^[\p{L}_][\p{L}\w$]*(?:\.[\p{L}_][\p{L}\w$]*)*$/u;

/** The names that are not types, or that mean a length of one, each with the type to cast to. */
const CAST_TYPES: readonly (readonly [RegExp, string])[] = [
  [/^(?:smallserial|serial2)$/i, "smallint"],
  [/^serial4?$/i, "integer"],
  [/^(?:bigserial|serial8)$/i, "bigint"],
  [/^n?char(?:acter)?(?=$|\[)/i, "bpchar"],
  [/^bit(?=$|\[)/i, "varbit"],
  [/^(?:varchar|character varying)$/i, "text"],
];

/** The types that are known not to cut or round a text. Any other may be a domain that does. */
const EXACT_TYPE = /^(?:text|bpchar|citext|uuid|varbit|numeric|decimal)$/i;

/** A column's type without its size. A cast to `varchar(3)` would make "redwood" equal "red". */
export function castType(dialect: Dialect, { kind, databaseType }: ColumnDefinition): string {
  const type = (databaseType ?? dialect.castName(kind)).replace(/ COLLATE .*/is, "")
    .replace(/(?<!float)\s*\([\d\s,]+\)/i, "");
  const [pattern, replacement] = CAST_TYPES.find(([pattern]) => pattern.test(type)) ?? [];
  return pattern === undefined ? type : type.replace(pattern, replacement!);
}

/** Casts a text to a column's type, and gives NULL if that has shortened it. */
function castWhole(text: string, dialect: Dialect, definition: ColumnDefinition): string {
  const type = castType(dialect, definition);
  const cast = `CAST(${text} AS ${type})`;
  const mayBeShortened = definition.kind === "text" || definition.kind === "numeric";
  if (!mayBeShortened || EXACT_TYPE.test(type)) return cast;
  return `CASE WHEN length(CAST(${cast} AS text)) >= length(${text}) THEN ${cast} END`;
}

/**
 * The value of one of PostgreSQL's settings, such as `app.tenant`. It is NULL if the setting is
 * absent or empty, as it is after the transaction that set it. On SQLite it is always NULL.
 *
 * It is a text, or has the type of `like`, without that type's length or scale. A setting that is
 * not a value of the type makes the statement fail. One that a domain would cut is NULL.
 *
 * @throws {DatabaseError} With code `bad_query` if the name is not a setting's.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { currentSetting, integer, open, sql, table, text } from "@groundwork/std/orm";
 *
 * const notes = table("notes", {
 *   tenant: integer().default(currentSetting("app.tenant", integer())),
 *   body: text(),
 * });
 * await using db = open("engine::memory:");
 * await db.createTables(notes);
 * await db.transaction(async (tx) => {
 *   await tx.run(sql`SET LOCAL app.tenant = 7`);
 *   await tx.insert(notes).values({ body: "Hello" }).run();
 * });
 * assertEquals(await db.select().from(notes).find(), [{ tenant: 7, body: "Hello" }]);
 * ```
 *
 * @category Expressions
 */
export function currentSetting<T = string>(
  name: string,
  like?: Column<T> | ColumnBuilder<T, InsertMode>,
): Sql<T | null> {
  if (typeof name !== "string" || !SETTING_NAME.test(name)) {
    throw new DatabaseError("bad_query", "Expected the name of a setting, such as app.tenant");
  }
  const definition = like === undefined ? { kind: "text" } as const : like?.definition;
  if (definition === undefined) {
    throw new DatabaseError("bad_query", `Expected a column, not ${describe(like)}`);
  }

  const text = `nullif(current_setting(${quoteText(name)}, true), '')`;
  const { chunks } = dialectText((dialect) =>
    dialect.name === "sqlite" ? "NULL" : castWhole(text, dialect, definition)
  );
  return new Sql(chunks, definition.kind, like?.definition.codec);
}

/**
 * Whether a column equals a setting, which is read as the column's stored type. No row matches
 * while the setting is absent or empty. An index on the column serves the comparison.
 *
 * @see {@linkcode policy} for an example, and {@linkcode currentSetting} for the errors.
 *
 * @category Expressions
 */
export function matchesSetting(column: Column, name: string): Sql<boolean> {
  return sql`(${expressionOf(column)} = ${currentSetting(name, column)})`.reads<boolean>("boolean");
}
