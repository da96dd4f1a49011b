/**
 * Generated migrations record the guards that models have declared. Only such a guard is removed
 * when the models no longer have it; any other was written by hand.
 *
 * @module
 */
import { guardKey, guardsOf, readGuardKey } from "./_guards.ts";
import { readTableChange } from "./_outside_tables.ts";
import { statementsOf } from "./_step.ts";
import type { SchemaDescription } from "./schema_description.ts";
import { keyOf } from "./schema_diff.ts";

const DECLARES = "-- declares guard: ";
const RELEASES = "-- no longer declares guard: ";

/** The keys of some guards after their tables are renamed. */
export function renameGuards(
  keys: Iterable<string>,
  tables: Readonly<Record<string, string>> = {},
): Set<string> {
  return new Set(Array.from(keys, (key) => {
    const [relation, name] = readGuardKey(key);
    return Object.hasOwn(tables, relation) ? guardKey(tables[relation]!, name) : key;
  }));
}

/** The keys of the guards that the texts of migrations leave declared. */
export function recordedGuards(texts: readonly string[]): Set<string> {
  let keys = new Set<string>();
  for (const text of texts) {
    for (const statement of keys.size === 0 ? [] : statementsOf(text, "postgres")) {
      const change = readTableChange(statement);
      if (change?.newName === undefined) continue;
      const schema = change.schema === "public" ? undefined : change.schema;
      const [old, name] = [change.name, change.newName].map((name) => keyOf({ name, schema }));
      keys = renameGuards(keys, { [old!]: name! });
    }

    for (const line of text.split(/\r?\n/)) {
      if (line.startsWith(DECLARES)) keys.add(line.slice(DECLARES.length).trim());
      if (line.startsWith(RELEASES)) keys.delete(line.slice(RELEASES.length).trim());
    }
  }
  return keys;
}

/**
 * The lines with which a migration records the models' guards. A policy becomes the models' own by
 * its name. A switch that was on already stays that of whoever turned it on.
 */
export function guardRecords(
  recorded: ReadonlySet<string>,
  present: ReadonlySet<string>,
  models: SchemaDescription,
): string {
  const wanted = guardsOf(models);
  const declared = [...wanted]
    .filter(([key, { policy }]) => !recorded.has(key) && (policy || !present.has(key)))
    .map(([key]) => `${DECLARES}${key}\n`);
  const released = [...recorded].filter((key) => !wanted.has(key))
    .map((key) => `${RELEASES}${key}\n`);
  return [...declared, ...released].join("");
}
