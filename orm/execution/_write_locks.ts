/**
 * Gives the check of a write the same row locks as the write. PostgreSQL locks a row `FOR UPDATE` if
 * a column changes that a foreign key could reference, and otherwise `FOR NO KEY UPDATE`. Both a
 * weaker lock that is raised later and a stronger one can deadlock with the insert of a child row.
 */
import type { Column } from "../column.ts";
import type { Dialect } from "../dialect.ts";
import { identifier, join, Sql, sql, SqlSource } from "../sql.ts";
import { callsAreHarmless } from "../sql_text/harmless_calls.ts";
import { assignments, isSet } from "../statements/assignments.ts";
import { nameOf } from "../table.ts";
import type { RowWrite } from "./executor.ts";
import type { Key } from "./_row_keys.ts";

/** A unique index, as the catalog describes it. */
export interface UniqueIndex {
  readonly names: readonly string[];
  /** Whether it has neither a condition nor an expression. */
  readonly isReferenceable: boolean;
}

const LOCKED = "groundwork.locked";

/** The value that the program gives a column; `undefined` if the database computes it. */
export function plainOf(content: unknown, values: RowWrite["values"]): unknown {
  if (!(content instanceof Sql)) return content instanceof SqlSource ? undefined : content;

  const [only, more] = content.chunks;
  if (typeof only !== "object" || more !== undefined) return undefined;
  if (only.type === "placeholder") return values[only.name];
  return only.type === "parameter" ? only.value : undefined;
}

/** Whether the check may evaluate a part of a write a second time. */
export function isRepeatable(dialect: Dialect, text: string): boolean {
  // The text of a schema spells `now()` plainly.
  const plain = dialect.schemaText?.(text) ?? text;
  return callsAreHarmless(plain) && !/\brandom\s*\(/i.test(plain);
}

/**
 * Returns a field that locks its row `FOR UPDATE` if the write will; `undefined` if it never does.
 * The server computes a row's fields before it takes the select's own lock.
 */
export function lockChangedKey(
  dialect: Dialect,
  write: RowWrite,
  indexes: readonly UniqueIndex[],
  { unique, tested }: Key,
): Sql | undefined {
  const { info, set } = write;
  const names = indexes.flatMap(({ names, isReferenceable }) => isReferenceable ? names : []);
  const changes = [...info.columns.values()]
    .filter(({ key, name }) => isSet(set, key) && names.includes(name))
    .map((column) => testChange(dialect, write, column));
  if (changes.length === 0) return undefined;

  const inner = (name: string) => sql`${identifier(LOCKED)}.${identifier(name)}`;
  const outer = (name: string) => sql`${identifier(info.alias)}.${identifier(name)}`;
  const tests = [
    ...unique.map((name) => sql`${inner(name)} = ${outer(name)}`),
    ...tested.map((name) => sql`${inner(name)} IS NOT DISTINCT FROM ${outer(name)}`),
    sql`(${join(changes, " OR ")})`,
  ];
  return sql`(SELECT 1 FROM ${nameOf(info)} AS ${identifier(LOCKED)}
    WHERE ${join(tests, " AND ")} LIMIT 1 FOR UPDATE)`;
}

/** Returns the condition under which a write counts as changing a column. */
function testChange(dialect: Dialect, write: RowWrite, { key, name }: Column): Sql {
  // An upsert locks its row before it knows the new values.
  if (write.watch !== undefined) return sql`TRUE`;

  const content = write.set[key];
  const plain = plainOf(content, write.values);
  if (plain === null) return sql`${identifier(name)} IS NOT NULL`;
  if (plain !== undefined) return sql`(${assignments(write.info, { [key]: content })}) IS NOT TRUE`;

  const test = sql`${identifier(name)}::text IS DISTINCT FROM (${content}\n)::text`;
  const { text } = test.prepare(dialect);
  return isRepeatable(dialect, text) && !/\bDEFAULT\b/i.test(text) ? test : sql`TRUE`;
}
