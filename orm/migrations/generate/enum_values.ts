/** Renames and removes the values of enumerations. */
import { objectNameOf } from "../text/postgres_names.ts";
import { qualified, quote, quoteText } from "../../sql_text/sql_tokens.ts";
import type { Renames, SchemaDescription } from "../../ddl/schema_description.ts";
import { DatabaseError } from "../../errors.ts";

/** Ends the name that a native enum has while a new one with fewer labels takes its place. */
export const REPLACED = "_replaced";

/** Holds the place of a value while others are exchanged. */
const SPARE = "(being renamed)";

/** The labels in the definition of an enum; `undefined` for any other definition. */
export function labelsOf(sql = ""): string[] | undefined {
  const list = /^CREATE TYPE .*? AS ENUM (.*)$/s.exec(sql)?.[1];
  if (list === undefined) return undefined;
  return [...list.matchAll(/'((?:[^']|'')*)'/g)].map(([, label]) =>
    label!.replaceAll(/(['\\])\1/g, "$1")
  );
}

/** Finds the column of each renamed value in the schema that has the new one. */
export function resolveValues(to: SchemaDescription, { values = {} }: Renames) {
  const columns = [...to.tables].flatMap(([key, table]) =>
    table.columns.map((column) => ({ table, column, prefix: `${key}.${column.name}.` }))
  );
  return Object.entries(values).map(([key, value]) => {
    const refusal = (reason: string) =>
      new DatabaseError("bad_query", `Cannot rename the value ${key} to ${value}: ${reason}`);
    const found = columns.find(({ prefix }) => key.startsWith(prefix));
    if (found === undefined) throw refusal("the models have no such column");

    const type = found.column.type.replace(/\[\]$/, "");
    const isNative = labelsOf(to.types?.get(type)) !== undefined;
    return { ...found, old: key.slice(found.prefix.length), value, type, isNative, refusal };
  });
}

type Move = readonly [old: string, value: string];

/** Orders renames so that none takes up the result of another. A cycle goes by way of a spare value. */
function orderMoves(moves: Iterable<Move>): Move[] {
  const left = new Map([...moves].filter(([old, value]) => old !== value));
  const ordered: Move[] = [];
  while (left.size > 0) {
    const [old, value] = [...left].find(([, value]) => !left.has(value)) ?? [...left][0]!;
    const isCycle = left.has(value);
    left.delete(old);
    if (isCycle) left.set(SPARE, value);
    ordered.push([old, isCycle ? SPARE : value]);
  }
  return ordered;
}

/** The statements that rename the labels of native enums, and set aside those that lose a label. */
export function renameEnums(
  from: SchemaDescription,
  to: SchemaDescription,
  renames: Renames,
): string[] {
  const renamed = resolveValues(to, renames);
  return [...to.types ?? []].flatMap(([name, sql]) => {
    const [there, wanted] = [labelsOf(from.types?.get(name)), labelsOf(sql)];
    if (there === undefined || wanted === undefined) return [];

    const own = renamed.filter(({ type }) => type === name);
    const moves = new Map(own.map(({ old, value }) => [old, value]));
    const labels = there.map((label) => moves.get(label) ?? label);
    for (const { old, value, refusal } of own) {
      const isTaken = labels.indexOf(value) !== labels.lastIndexOf(value);
      if (!there.includes(old) || isTaken || !wanted.includes(value)) {
        throw refusal(
          `the migrations make ${there.join(", ")}, and the models ${wanted.join(", ")}`,
        );
      }
    }

    const statements = orderMoves(moves).map(([old, value]) =>
      `ALTER TYPE ${name} RENAME VALUE ${quoteText(old)} TO ${quoteText(value)}`
    );
    const aside = `ALTER TYPE ${name} RENAME TO ${quote(objectNameOf(name).name + REPLACED)}`;
    return labels.every((label) => wanted.includes(label)) ? statements : [...statements, aside];
  });
}

/** The statements that put the renamed values of the other enumerations into the rows, one a column. */
function updateValues(to: SchemaDescription, renames: Renames): string[] {
  const renamed = resolveValues(to, renames).filter(({ isNative }) => !isNative);
  return Array.from(Map.groupBy(renamed, ({ prefix }) => prefix).values(), (own) => {
    const { table, column } = own[0]!;
    const name = quote(column.name);
    const rules = [table.sql, ...Array.from(table.constraints.values(), ({ sql }) => sql)].join();
    const writeItem = (value: string) => quoteText(JSON.stringify(value));
    const isJson = rules.includes(`replace(${name}, ${writeItem(own[0]!.value)}, '')`);
    const write = isJson ? writeItem : quoteText;
    for (const { value, refusal } of own) {
      if (!rules.includes(write(value))) {
        throw refusal("the model's enumeration lacks the new value");
      }
    }

    const moves = own.map(({ old, value }): Move => [old, value]);
    const update = `UPDATE ${qualified(table)} SET ${name} =`;
    if (!isJson && !column.type.endsWith("[]")) {
      const cases = moves.map(([old, value]) => `WHEN ${write(old)} THEN ${write(value)}`);
      const olds = moves.map(([old]) => write(old));
      return `${update} CASE ${name} ${cases.join(" ")} END WHERE ${name} IN (${olds.join(", ")})`;
    }

    const replace = isJson ? "replace" : "array_replace";
    const replaced = orderMoves(moves)
      .reduce(
        (inner, [old, value]) => `${replace}(${inner}, ${write(old)}, ${write(value)})`,
        name,
      );
    return `${update} ${replaced} WHERE ${name} <> ${replaced}`;
  });
}

/** Whether renames only exchange values, so that they change rows though the schema stays. */
export function exchangesValues(to: SchemaDescription, renames: Renames): boolean {
  const renamed = resolveValues(to, renames);
  return renamed.length > 0 &&
    renamed.every(({ prefix, old }) =>
      renamed.some((other) => other.prefix === prefix && other.value === old)
    );
}

/** Adds those statements to a migration's, ahead of the checks that would refuse the old values. */
export function withRenamedValues(
  statements: readonly string[],
  to: SchemaDescription,
  renames: Renames,
): readonly string[] {
  const updates = updateValues(to, renames);
  if (updates.length > 0 && to.types === undefined) {
    // SQLite's old check goes only with its table.
    updates.unshift("PRAGMA ignore_check_constraints = ON");
    updates.push("PRAGMA ignore_check_constraints = OFF");
  }

  const addsCheck = /^-- rebuilds: |^ALTER TABLE .* ADD (?:CONSTRAINT ".*" )?CHECK /;
  const at = statements.findIndex((statement) => addsCheck.test(statement));
  return statements.toSpliced(at < 0 ? statements.length : at, 0, ...updates);
}
