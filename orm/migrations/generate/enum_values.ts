/** Renames and removes the values of enumerations. */
import { objectNameOf } from "../text/postgres_names.ts";
import { qualified, quote, quoteText } from "../../sql_text/sql_tokens.ts";
import type { Renames, SchemaDescription } from "../../ddl/schema_description.ts";
import { DatabaseError } from "../../errors.ts";

/** Ends the name that a native enum has while a new one with fewer labels takes its place. */
export const REPLACED = "_replaced";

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

    const statements = new Map<string, string>();
    for (const { old, value, refusal } of renamed.filter(({ type }) => type === name)) {
      if (!there.includes(old) || there.includes(value) || !wanted.includes(value)) {
        throw refusal(
          `the migrations make ${there.join(", ")}, and the models ${wanted.join(", ")}`,
        );
      }
      statements.set(
        old,
        `ALTER TYPE ${name} RENAME VALUE ${quoteText(old)} TO ${quoteText(value)}`,
      );
    }

    const keepsAll = there.every((label) => wanted.includes(label) || statements.has(label));
    const aside = `ALTER TYPE ${name} RENAME TO ${quote(objectNameOf(name).name + REPLACED)}`;
    return [...statements.values(), ...keepsAll ? [] : [aside]];
  });
}

/** The statements that put the renamed values of the other enumerations into the rows. */
function updateValues(to: SchemaDescription, renames: Renames): string[] {
  const renamed = resolveValues(to, renames).filter(({ isNative }) => !isNative);
  return renamed.map(({ table, column, old, value, refusal }) => {
    const name = quote(column.name);
    const rules = [table.sql, ...Array.from(table.constraints.values(), ({ sql }) => sql)].join();
    const [oldItem, item] = [old, value].map((text) => quoteText(JSON.stringify(text)));
    const [before, after] = [old, value].map(quoteText);
    const update = `UPDATE ${qualified(table)} SET ${name} =`;
    if (rules.includes(`replace(${name}, ${item}, '')`)) {
      return `${update} replace(${name}, ${oldItem}, ${item}) WHERE instr(${name}, ${oldItem})`;
    }

    if (!rules.includes(after!)) throw refusal("the model's enumeration lacks the new value");
    return column.type.endsWith("[]")
      ? `${update} array_replace(${name}, ${before}, ${after}) WHERE ${before} = ANY (${name})`
      : `${update} ${after} WHERE ${name} = ${before}`;
  });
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
