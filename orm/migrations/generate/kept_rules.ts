/** Adds the rules that were written by hand to the models' schema, so that a diff leaves them alone. */
import { type Origins, type Rule, rulesOf } from "./rules.ts";
import { ruleLoss } from "../text/losses.ts";
import { isDeclarable } from "./postgres_diff.ts";
import type { SchemaDescription, TableDescription } from "../../ddl/schema_description.ts";

/** The target of a diff, and the rules that it drops although a person may have written them. */
export interface KeptRules {
  readonly target: SchemaDescription;
  readonly losses: readonly string[];
  /** Whether the source has any rule that the models lack. */
  readonly hasSurplus: boolean;
}

/** Makes a diff to this schema drop every index that it lacks. */
export function listingAllIndexes(schema: SchemaDescription): SchemaDescription {
  const tables = Array.from(
    schema.tables,
    ([key, table]) => [key, { ...table, listsAllIndexes: true }] as const,
  );
  return { ...schema, tables: new Map(tables) };
}

const hasName = (names: Iterable<string>, name: string) =>
  [...names].some((other) => other.toLowerCase() === name.toLowerCase());

/** Whether some of a rule's columns are dropped, and others stay without the rule. */
function isCutApart(columns: readonly string[], table: TableDescription): boolean {
  const staying = table.columns.map(({ name }) => name);
  const count = columns.filter((column) => hasName(staying, column)).length;
  return count > 0 && count < columns.length;
}

/** Whether a rule goes with a column or a table. */
function losesPart(
  { columns, parent }: Rule,
  table: TableDescription,
  source: SchemaDescription,
  models: SchemaDescription,
): boolean {
  const staying = table.columns.map(({ name }) => name);
  return columns.some((column) => !hasName(staying, column)) ||
    (!!parent && hasName(source.tables.keys(), parent) && !hasName(models.tables.keys(), parent));
}

/** Whether a rule is a default that gives way to the model's identity or expression. */
function isComputed({ kind, columns }: Rule, table: TableDescription): boolean {
  return kind === "default" &&
    table.columns.some(({ name, identity, generated }) =>
      name === columns[0] && (identity || generated)
    );
}

/** Whether one of a model's rules says the same as a rule, or takes its place. */
export function isCovered(rule: Rule, declared: readonly Rule[]): boolean {
  return declared.some(({ meaning, subject }) =>
    meaning === rule.meaning || (subject !== undefined && subject === rule.subject)
  );
}

const isNamesake = (rule: Rule, other: Rule) =>
  rule.name !== undefined && rule.name === other.name &&
  (rule.kind === "index") === (other.kind === "index");

/** Whether a check without a name is probably an earlier form of one that the model adds. */
const isEarlierForm = (rule: Rule, other: Rule) =>
  rule.kind === "check" && other.kind === "check" && rule.name === undefined &&
  other.name === undefined && rule.columns.join() === other.columns.join();

/**
 * Decides about each rule of `present` that the models lack. `renamed` is `present` after the
 * renames, of which `newKeys` are those of tables.
 */
export function keepRules(
  present: SchemaDescription,
  models: SchemaDescription,
  origins: Origins,
  renamed: SchemaDescription = present,
  newKeys: Readonly<Record<string, string>> = {},
): KeptRules {
  const tables = new Map(models.tables);
  const losses: string[] = [];
  let hasSurplus = false;
  for (const oldKey of present.tables.keys()) {
    const key = Object.hasOwn(newKeys, oldKey) ? newKeys[oldKey]! : oldKey;
    const table = models.tables.get(key);
    if (table === undefined) continue;

    const declared = rulesOf(models, key);
    const rules = rulesOf(renamed, key);
    const oldRules = renamed === present ? rules : rulesOf(present, oldKey);
    const added = declared.filter((rule) => !isCovered(rule, rules));
    for (const [at, rule] of rules.entries()) {
      if (isCutApart(rule.columns, table)) {
        hasSurplus = true;
        if (origins(oldKey, oldRules[at]!) !== "models") losses.push(ruleLoss(key, rule.key));
      }
      if (losesPart(rule, table, renamed, models) || isComputed(rule, table)) continue;
      // A second index of the same meaning is a rule of its own.
      const isDouble = rule.kind === "index" && !declared.some((one) => isNamesake(rule, one)) &&
        rules.some((other) =>
          other.meaning === rule.meaning && declared.some((one) => isNamesake(other, one))
        );
      if (isCovered(rule, declared) && !isDouble) continue;

      hasSurplus = true;
      const origin = origins(oldKey, oldRules[at]!);
      if (origin === "models") continue;

      const hasNamesake = declared.some((other) => isNamesake(rule, other));
      if (origin === "hand" && !hasNamesake) {
        tables.set(key, rule.addTo(tables.get(key)!));
      } else if (
        origin === "hand" || !(hasNamesake || added.some((one) => isEarlierForm(rule, one)))
      ) {
        losses.push(ruleLoss(key, rule.key));
      }
    }

    for (const [name, constraint] of renamed.tables.get(key)?.constraints ?? []) {
      if (isDeclarable(constraint) || !isCutApart(constraint.columns, table)) continue;
      losses.push(ruleLoss(key, `${constraint.type} ${name}`));
    }
  }
  return { target: listingAllIndexes({ ...models, tables }), losses, hasSurplus };
}
