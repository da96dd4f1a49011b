/** The parts of JSON values. */
import type { JsonDialect } from "../dialect.ts";
import type { ValueKind } from "../values/value_kind.ts";
import { DatabaseError } from "../errors.ts";
import { Sql, value } from "../sql.ts";
import { spelled, typed } from "../values/kinds.ts";
import { asOperand, asPostgresOperand, BINDING } from "../values/precedence.ts";
import { text } from "./operands.ts";
import type { NullableBy } from "./nulls.ts";
import { markPlain } from "../values/units.ts";

/**
 * A step into JSON: the name of an object's member, or an array's index; -1 is the last one.
 *
 * @category Expressions
 */
export type JsonStep = string | number;

function jsonPart<T>(
  what: Exclude<keyof JsonDialect, "contains">,
  column: Sql,
  path: readonly JsonStep[],
  kind: ValueKind,
): Sql<T> {
  if (column.kind !== "json") {
    throw new DatabaseError("bad_query", "A part of JSON needs a column or an expression of JSON");
  }
  if (column.chunks.some((chunk) => typeof chunk === "object" && "value" in chunk)) {
    throw new DatabaseError("bad_query", "A part of JSON cannot be taken from a parameter");
  }
  const whole = asOperand(column, BINDING.value);
  return new Sql<T>([text((dialect) => {
    return dialect.json[what](whole.prepare(dialect).text, path);
  })], kind);
}

/**
 * A part of a JSON column as JSON (`->`); null where there is none.
 *
 * @example
 * ```ts
 * import { json, jsonGet, jsonHas, jsonLength, memory, table } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const events = table("events", { data: json<{ tags: string[] }>() });
 * await using db = memory();
 * await db.createTables(events);
 * await db.insert(events).values({ data: { tags: ["a", "b"] } }).run();
 *
 * const { data } = events;
 * const row = await db.select({ tags: jsonGet(data, "tags"), size: jsonLength(data, "tags") })
 *   .from(events).where(jsonHas(data, "tags")).first();
 * assertEquals(row, { tags: ["a", "b"], size: 2 });
 * ```
 *
 * @category Expressions
 */
export function jsonGet<T = unknown>(column: Sql, ...path: JsonStep[]): NullableBy<T | null, null> {
  return jsonPart("value", column, path, "json");
}

/**
 * A part of a JSON column as text (`->>`): a string without its quotes, a number or a truth value as
 * it is written; null for JSON's null and where there is none.
 *
 * @example
 * ```ts
 * import { assertEquals } from "@std/assert";
 * import { integer, json, jsonContains, jsonNumber, jsonText, memory, table } from "@groundwork/std/orm";
 *
 * const events = table("events", {
 *   id: integer().primaryKey(),
 *   data: json<{ tags: string[]; size: number }>().notNull(),
 * });
 * await using db = memory();
 * await db.createTables(events);
 * await db.insert(events).values({ data: { tags: ["a", "b"], size: 3 } }).run();
 * const rows = await db.select({
 *   tag: jsonText(events.data, "tags", 1),
 *   size: jsonNumber(events.data, "size"),
 * }).from(events).where(jsonContains(events.data, { tags: ["a"] })).find();
 * assertEquals(rows, [{ tag: "b", size: 3 }]);
 * ```
 *
 * @category Expressions
 */
export function jsonText(column: Sql, ...path: JsonStep[]): Sql<string | null> {
  return jsonPart("text", column, path, "text");
}

/**
 * A number in a JSON column; null where there is none.
 *
 * @see {@linkcode jsonText} for an example.
 *
 * @category Expressions
 */
export function jsonNumber(column: Sql, ...path: JsonStep[]): Sql<number | null> {
  return markPlain(jsonPart("number", column, path, "real"));
}

/**
 * Whether a JSON column has this part.
 *
 * @see {@linkcode jsonGet} for an example.
 *
 * @category Expressions
 */
export function jsonHas(column: Sql, ...path: JsonStep[]): Sql<boolean> {
  return jsonPart("has", column, path, "boolean");
}

/**
 * How many elements an array in a JSON column has; null where there is none.
 *
 * @see {@linkcode jsonGet} for an example.
 *
 * @category Expressions
 */
export function jsonLength(column: Sql, ...path: JsonStep[]): Sql<number | null> {
  return markPlain(jsonPart("length", column, path, "integer"));
}

/**
 * Whether JSON contains other JSON (`@>`): an object the members of another, an array the elements
 * of another in any order. On SQLite it reads each row's JSON, on PostgreSQL an index may help.
 *
 * @see {@linkcode jsonText} for an example.
 *
 * @category Expressions
 */
export function jsonContains<L extends Sql, R>(column: L, part: R): NullableBy<boolean, L | R> {
  const piece = (index: 0 | 1 | 2) => text((dialect) => dialect.json.contains[index]);
  const left = asPostgresOperand(typed(column)).chunks;
  const right = asPostgresOperand(value(part, "json")).chunks;
  return new Sql([piece(0), ...left, piece(1), ...right, piece(2)], "boolean");
}

/**
 * An object with the members of both, where those of `patch` replace the others. Only the top level
 * is merged, and a member that is `null` stays. Two arrays are joined. NULL counts as `{}`.
 *
 * @example
 * ```ts
 * import { json, jsonMerge, memory, table } from "@groundwork/std/orm";
 * import { assertEquals } from "@std/assert";
 *
 * const users = table("users", { settings: json<{ theme: string; size: number }>() });
 * await using db = memory();
 * await db.createTables(users);
 * await db.insert(users).values({ settings: { theme: "dark", size: 12 } }).run();
 *
 * await db.update(users).set({ settings: jsonMerge(users.settings, { size: 14 }) }).all().run();
 * assertEquals(await db.select().from(users).first(), { settings: { theme: "dark", size: 14 } });
 * ```
 *
 * @category Expressions
 */
export function jsonMerge<T>(
  column: Sql<T>,
  patch: NoInfer<Partial<NonNullable<T>>> | Sql,
): Sql<NonNullable<T>> {
  const sides = [column, value<unknown>(patch, "json")];
  if (sides.some(({ kind }) => kind !== "json")) {
    throw new DatabaseError("bad_query", "jsonMerge() takes columns or expressions of JSON");
  }

  const spellings = {
    sqlite: ["json_extract(json_merge(coalesce(", ", '{}'), coalesce(", ", '{}')), '$')"],
    postgres: ["(coalesce(CAST(", " AS jsonb), '{}') || coalesce(CAST(", " AS jsonb), '{}'))"],
  };
  return spelled(spellings, sides.map((side) => typed(side)), "json");
}
