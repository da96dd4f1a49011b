/** PostgreSQL drops the indexes and constraints that use a column along with it, without a word. */
import { readDefinition, readDrop, readRename } from "../text/definitions.ts";
import { statementsOf, type Step } from "../_step.ts";
import { lossesOf } from "../schema_diff.ts";
import { namesIn } from "../../sql_text/sql_tokens.ts";
import type { Dialect } from "../../dialect.ts";
import type { DriverConnection } from "../../driver.ts";
import { schemaDialectOf } from "../schema/schema_dialect.ts";

/** The columns that a generated step drops for good, by the keys that their tables have before it. */
function droppedColumns({ text, inverse }: Step): Map<string, string[]> {
  const computed = statementsOf(inverse, "postgres").flatMap((one) => readDefinition(one) ?? [])
    .filter(({ type, value }) => type === "column" && value.includes("generated always as"));
  const added = statementsOf(text, "postgres").flatMap((one) => readDefinition(one) ?? [])
    .filter(({ type }) => type === "column");
  const oldKeys = new Map<string, string>();
  const dropped = new Map<string, string[]>();

  for (const statement of statementsOf(text, "postgres")) {
    const rename = readRename(statement);
    if (rename !== undefined && rename.column === undefined) {
      oldKeys.set(rename.table.replace(/[^.]*$/, () => rename.name), rename.table);
    }

    const drop = readDrop(statement);
    if (drop?.type !== "column") continue;
    // Whatever uses a column that is computed anew is restored with it.
    if (added.some(({ table, columns }) => table === drop.table && columns[0] === drop.name)) {
      continue;
    }

    const key = oldKeys.get(drop.table!) ?? drop.table!;
    const isGenerated = lossesOf(text).includes(`column ${drop.table}.${drop.name}`) ||
      computed.some(({ table, columns }) => table === key && columns[0] === drop.name);
    if (isGenerated) dropped.set(key, [...dropped.get(key) ?? [], drop.name]);
  }
  return dropped;
}

/**
 * Names, as losses, the indexes and constraints of the database that a generated step would drop
 * without having seen them, although they also cover a column that stays. `history` has the texts of
 * the applied migrations.
 */
export async function unseenDependents(
  dialect: Dialect,
  connection: DriverConnection,
  step: Step,
  history: readonly string[],
): Promise<string[]> {
  const dropped = dialect.name === "sqlite" ? new Map<string, string[]>() : droppedColumns(step);
  if (dropped.size === 0) return [];
  const schemas = [...dropped.keys()].flatMap((key) => key.split(".").slice(0, -1));
  const { tables } = await schemaDialectOf(dialect).introspect(connection, schemas);

  const named = namesIn(step.text);
  // A generated migration does not mention the exclusion constraints that it has seen.
  const knowsExclusions = history.some((text) => /\bEXCLUDE\b/i.test(text));

  return [...dropped].flatMap(([key, gone]) => {
    const table = tables.get(key);
    if (table === undefined) return [];
    const staying = table.columns.map(({ name }) => name)
      .filter((name) => !gone.includes(name));
    const isTakenAlong = (name: string, sql: string, used: readonly string[]) =>
      gone.some((column) => used.includes(column)) &&
      staying.some((column) => used.includes(column)) &&
      !named.includes(name) && !step.inverse.includes(sql);

    const indexes = [...table.indexes].filter(([name, sql]) =>
      isTakenAlong(name, sql, namesIn(sql.slice(sql.indexOf("("))))
    );
    const constraints = [...table.constraints].filter(([name, { type, sql, columns }]) =>
      isTakenAlong(name, sql, columns) && !(type === "exclusion" && knowsExclusions)
    );
    return [
      ...indexes.map(([name]) => `index ${name}`),
      ...constraints.map(([name]) => `constraint ${key}.${name}`),
    ];
  });
}
