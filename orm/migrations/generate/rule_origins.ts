/**
 * Tells the rules that models once declared from those that were written by hand.
 *
 * The records of generated migrations say so. A folder without records is read by the form of its
 * files: its last generated migration left only declared rules, except for those that a statement in
 * another form made. Where the form leaves a doubt, dropping a rule needs consent.
 *
 * @module
 */
import { readDefinition, readDrop, readRename } from "../text/definitions.ts";
import { grantKey } from "./grants.ts";
import { isCovered } from "./kept_rules.ts";
import { hasRuleRecords, readRuleRecords, type RuleRecords } from "../text/rule_records.ts";
import { definitionKey, type Origins, type Rule, rulesOf } from "./rules.ts";
import { statementsOf } from "../_step.ts";
import { describeHistory } from "../trial/trial.ts";
import type { TrialSite } from "../trial/trial_site.ts";
import { BEFORE_BASELINE } from "../schema/underscore_tables.ts";
import type { Migration } from "../migration.ts";
import { keyOf, REBUILD } from "../schema_diff.ts";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import type { SchemaDescription } from "../../ddl/schema_description.ts";
import { namesIn } from "../../sql_text/sql_tokens.ts";

/** The word that a statement needs to make a rule of each kind. */
const KEYWORDS: Readonly<Record<Rule["kind"], string>> = {
  "index": "index",
  "check": "check",
  "unique": "unique",
  "primary key": "primary",
  "foreign key": "references",
  "default": "default",
  "not null": "null",
};
const CREATES_TABLE =
  /^CREATE TABLE (?:"(?:[^"]|"")+"\.)?"(?:[^"]|"")+" \((?: ?\/\*.*\*\/)?\r?\n {2}\S/;
const MAY_MAKE_RULE = /^(?:CREATE\s+(?:\w+\s+)?(?:TABLE|INDEX)|ALTER\s+TABLE|DO)\b/i;
/** An index as each database's generated migrations write it. */
const INDEX_FORM = {
  sqlite: /^CREATE (?:UNIQUE )?INDEX "\S.*" ON ".*" \("/,
  postgres: / USING btree \(/,
};

function isGenerated(statement: string, dialect: string): boolean {
  if (CREATES_TABLE.test(statement) || readDrop(statement) || readRename(statement)) return true;

  const { type } = readDefinition(statement) ?? {};
  if (type === "index") {
    const form = dialect === "sqlite" ? INDEX_FORM.sqlite : INDEX_FORM.postgres;
    return form.test(statement) && !statement.includes(" CONCURRENTLY ");
  }
  // The catalog prints a condition in parentheses of its own, and no space before a key's columns.
  const isSpelledByHand = / NOT VALID;?$| CHECK \((?:\w+|"[^"]+") [<>=!]| REFERENCES \S+ \(/;
  return type !== undefined && !(type === "constraint" && isSpelledByHand.test(statement));
}

/** Whether a statement, given by its names in lower case, may have made a rule. */
function mayHaveMade(names: readonly string[], table: string, rule: Rule): boolean {
  const has = (name: string) => names.includes(name.toLowerCase());
  if (rule.name !== undefined && has(rule.name)) return true;

  const isUnnamed = rule.kind === "index" ? /_idx\d*$/.test(rule.name!) : rule.name === undefined;
  return isUnnamed && has(KEYWORDS[rule.kind]) && has(table.split(".").at(-1)!) &&
    rule.columns.every(has);
}

/** The origins where there is no history, as in a push. */
export const unknownOrigins: Origins = (table, { kind, name, isSpecial }) => {
  // Every model says whether its column may be NULL.
  if (kind === "not null") return "models";
  const hasDefaultName = name?.startsWith(`${table.split(".").at(-1)}_`) && name.endsWith("_index");
  if (kind === "index" && hasDefaultName) return "models";
  return isSpecial ? "hand" : "unknown";
};

const isBaseline = ({ down }: Migration) => down?.includes(BEFORE_BASELINE) ?? false;

/** A migration without records, read by the form of its statements. */
interface UnrecordedFile {
  readonly isGenerated: boolean;
  readonly byHand: readonly string[];
  /** Its statements if they only add rules in the generated form, which a person may use too. */
  readonly doubtful: readonly string[];
}

function readUnrecorded(migration: Migration, dialect: string): UnrecordedFile {
  const { up, down = "" } = migration;
  const statements = isBaseline(migration) ? [] : statementsOf(up, dialect);
  const generated = down.trim() === "" ? [] : statements.filter((one) => isGenerated(one, dialect));
  const others = statements.filter((one) => MAY_MAKE_RULE.test(one) && !generated.includes(one));
  const addsRule = (statement: string) =>
    ["index", "constraint", "default"].includes(readDefinition(statement)?.type ?? "");
  return {
    isGenerated: generated.length > 0,
    // SQLite's rebuilds repeat the indexes of an adopted table as they were written.
    byHand: up.includes(REBUILD) ? [] : others,
    doubtful: generated.every(addsRule) ? generated : [],
  };
}

async function unrecordedOrigins(
  migrations: readonly Migration[],
  history: SchemaDescription,
  site: TrialSite,
): Promise<Origins> {
  const files = migrations.map((one) => readUnrecorded(one, site?.dialect.name ?? "sqlite"));
  const namesOf = (statement: string) => namesIn(statement.toLowerCase());
  const byHand = files.flatMap((file) => file.byHand).map(namesOf);
  const doubtful = files.flatMap((file) => file.doubtful).map(namesOf);

  const lastGenerated = files.findLastIndex((file) => file.isGenerated);
  const count = Math.max(lastGenerated, migrations.findIndex(isBaseline)) + 1;
  const isWhole = files.slice(count).every((file) => file.byHand.length === 0);
  const made = isWhole ? history : await describeHistory(migrations.slice(0, count), site);

  const setsNotNull = migrations.some(({ up }) => /\bSET\s+NOT\s+NULL\b/i.test(up));
  return (table, rule) => {
    // The NOT NULL of a table that was created by hand is part of what its model describes.
    if (rule.kind === "not null" && !setsNotNull) return "models";

    const isMadeBy = (names: readonly string[]) => mayHaveMade(names, table, rule);
    const isLater = !rulesOf(made, table).some(({ key }) => key === rule.key);
    if (isLater || rule.isSpecial || byHand.some(isMadeBy)) return "hand";
    return lastGenerated < 0 || doubtful.some(isMadeBy) ? unknownOrigins(table, rule) : "models";
  };
}

/** The origins of the rules in `history`, which the migrations make. */
export async function originsOf(
  migrations: readonly Migration[],
  history: SchemaDescription,
  site: TrialSite,
): Promise<Origins> {
  const texts = migrations.map(({ up }) => up);
  if (!texts.some(hasRuleRecords)) return await unrecordedOrigins(migrations, history, site);

  const recorded = readRuleRecords(texts);
  return (table, rule) => isRecorded(rule, recorded.get(table)) ? "models" : "hand";
}

/** Whether a table's records have a rule. Those without its definition go by its name. */
function isRecorded(rule: Rule, keys: ReadonlySet<string> | undefined): boolean {
  if (!keys?.has(rule.key)) return false;
  const definitions = [...keys].filter((key) => key.startsWith(`${rule.key} = `));
  return definitions.length === 0 || definitions.includes(definitionKey(rule));
}

/** The rules of a schema that the models declare, and their grants. */
export function declaredRules(schema: SchemaDescription, models: SchemaDescription): RuleRecords {
  const records = new Map<string, Set<string>>();
  for (const table of models.tables.keys()) {
    const declared = rulesOf(models, table);
    const rules = rulesOf(schema, table);
    // Of several indexes with one meaning, a model declares the one that has its name.
    const isNamed = ({ key }: Rule) => declared.some((rule) => rule.key === key);
    const isDouble = (rule: Rule) =>
      rules.some((one) => one.meaning === rule.meaning && isNamed(one));
    const own = rules.filter((rule) =>
      isNamed(rule) || (isCovered(rule, declared) && !isDouble(rule))
    );
    const definitions = own.filter(({ name }) => name !== undefined).map(definitionKey);
    records.set(table, new Set([...own.map(({ key }) => key), ...definitions]));
  }
  for (const grant of models.grants ?? []) {
    getOrInsert(records, keyOf(grant.table), () => new Set()).add(grantKey(grant));
  }
  return records;
}
