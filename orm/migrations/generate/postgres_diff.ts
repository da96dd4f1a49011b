import { flattenCondition, withoutCasts } from "../text/printed_text.ts";
import { joinConversions } from "../text/conversions.ts";
import { labelsOf, REPLACED } from "./enum_values.ts";
import { isMisnamed, keyOf, refuseWithoutValue, renameStatements } from "../schema_diff.ts";
import {
  namesIn,
  normalize,
  qualified,
  quote,
  quoteText,
  tokensOf,
  unquote,
} from "../../sql_text/sql_tokens.ts";
import { dropView, ownerOf, reads, RECREATES, withDependents } from "../schema/views.ts";
import type { Dialect } from "../../dialect.ts";
import type {
  ColumnDescription,
  ConstraintDescription,
  OtherDescription,
  Renames,
  SchemaDescription,
  SchemaDiff,
  TableDescription,
} from "../../ddl/schema_description.ts";
import { createEnum } from "../../postgres/postgres_create.ts";

/** A column as CREATE TABLE and ADD COLUMN define it. */
export function columnDefinition(column: ColumnDescription): string {
  const parts = [quote(column.name), column.type];
  if (column.collation !== undefined) parts.push(`COLLATE ${column.collation}`);
  if (column.identity) {
    parts.push(`GENERATED ${column.always ? "ALWAYS" : "BY DEFAULT"} AS IDENTITY`);
  } else if (column.generated) {
    parts.push(`GENERATED ALWAYS AS (${column.default}) ${column.virtual ? "VIRTUAL" : "STORED"}`);
  } else if (column.default !== null) parts.push(`DEFAULT ${column.default}`);
  if (column.notNull) parts.push("NOT NULL");
  return parts.join(" ");
}

/** The statements that tie the sequences of serial columns to them. */
export function ownSequences(
  table: TableDescription,
  columns: readonly ColumnDescription[],
): string[] {
  return columns.filter(({ sequence }) => sequence !== undefined)
    .map(({ sequence, name }) =>
      `ALTER SEQUENCE ${sequence} OWNED BY ${qualified(table)}.${quote(name)}`
    );
}

const TEXTS = /^(?:text|character)\b/;
const NUMBERS = /^(?:bigint|integer|smallint|numeric.*|double precision|real)$/;

/** Whether a type is one of the built-in types that have a collation. */
export const isText = (type: string): boolean => TEXTS.test(type);

/** Whether a text column gets another collation. */
function changesCollation(
  target: TableDescription | undefined,
  { name, collation }: ColumnDescription,
): boolean {
  const wanted = target?.columns.find((column) => column.name === name);
  return wanted !== undefined && isText(wanted.type) && wanted.collation !== collation;
}

const SIZE = /\([\d,]+\)/;

/** Whether two types differ at most in their length or precision. */
const isSameBase = (from: string, to: string) => from.replace(SIZE, "") === to.replace(SIZE, "");

/** How the values of a column become those of another type. */
function conversion(name: string, from: string, to: string): string {
  // A cast by way of text would hide from PostgreSQL that a wider type needs no rewrite.
  if (isSameBase(from, to) || (NUMBERS.test(from) && NUMBERS.test(to))) return `${name}::${to}`;
  if (from === "boolean" && NUMBERS.test(to)) return `${name}::integer::${to}`;
  if (NUMBERS.test(from) && to === "boolean") return `${name} <> 0`;
  return from === "text" || to === "text" ? `${name}::${to}` : `${name}::text::${to}`;
}

/** Types of which each holds all values of those before it. */
const WIDENING = [
  ["smallint", "integer", "bigint", "numeric"],
  ["real", "double precision"],
  ["date", "timestamp without time zone"],
  ["json", "jsonb"],
];

/** Whether every value of one type is one of another. */
function isWider(from: string, to: string): boolean {
  if (from === to || to === "text") return true;
  if (WIDENING.some((list) => list.includes(from) && list.indexOf(from) < list.indexOf(to))) {
    return true;
  }
  const [one, other] = [from, to].map((type) =>
    /^([a-z ]+?)(?:\((\d+)(?:,(\d+))?\))?( with.*)?$/.exec(type)
  );
  if (!one || !other || one[1] !== other[1] || one[4] !== other[4]) return false;
  if (other[2] === undefined) return true;
  if (one[2] === undefined) return false;
  const [digits, scale, moreDigits, moreScale] = [one[2], one[3], other[2], other[3]]
    .map((part) => Number(part ?? 0)) as [number, number, number, number];
  return moreScale >= scale && moreDigits - moreScale >= digits - scale;
}

/** A default in a form that is the same for the same: sequences differ in their names only. */
function defaultOf({ default: content, type }: ColumnDescription): string | null {
  if (content === null) return null;
  if (/^nextval\('.*'::regclass\)$/.test(content)) return "nextval";
  // The text of a constant's type depends on how it was written.
  const literal = /^('(?:[^']|'')*')::(?:text|character varying|bpchar)$/.exec(content)?.[1];
  if (literal !== undefined && TEXTS.test(type)) return literal;
  return content.replace(`::${type}`, "").replace(/^\((.*)\)$/, "$1").replace(
    /^'(-?[\d.]+)'$/,
    "$1",
  );
}

/** What changes in one table. */
interface TableChange {
  readonly table: string;
  readonly source: TableDescription | undefined;
  readonly target: TableDescription | undefined;
  /** Columns that other things must let go of: their type changes, or they go. */
  readonly touched: ReadonlySet<string>;
  /** Columns that are dropped and computed anew. */
  readonly anew: ReadonlySet<string>;
}

function changeOf(
  table: string,
  source: TableDescription | undefined,
  target: TableDescription | undefined,
): TableChange {
  const touched = new Set<string>();
  const anew = new Set<string>();
  const wantedOf = (name: string) => target?.columns.find((one) => one.name === name);
  const changesType = (column: ColumnDescription) =>
    wantedOf(column.name)?.type !== column.type || changesCollation(target, column);
  // A generated column stops those that it reads from changing, and can itself only grow.
  const changing = source?.columns.filter(changesType).map(({ name }) => name) ?? [];
  const mustGo = (column: ColumnDescription, { type }: ColumnDescription) =>
    namesIn(withoutCasts(column.default ?? "")).some((name) => changing.includes(name)) ||
    !isSameBase(column.type, type) || !isWider(column.type, type);
  for (const column of source?.columns ?? []) {
    const wanted = wantedOf(column.name);
    const isAnew = wanted?.generated && (!column.generated || mustGo(column, wanted) ||
      flattenCondition(column.default ?? "") !== flattenCondition(wanted.default ?? ""));
    if (isAnew) anew.add(column.name);
    if (isAnew || changesType(column)) touched.add(column.name);
  }
  return { table, source, target, touched, anew };
}

const CONSTRAINT_OPTIONS =
  /(?: DEFERRABLE| INITIALLY DEFERRED| NO INHERIT| NOT VALID| NOT ENFORCED)+$/;

/** A constraint without what models cannot say: it stays as it is. */
export const constraintMeaning = ({ sql, type }: ConstraintDescription): string =>
  (type === "check" ? flattenCondition(sql) : sql).replace(
    / MATCH FULL\b| NULLS NOT DISTINCT| INCLUDE \(.*?\)|(?<=SET NULL|SET DEFAULT) \(.*?\)/g,
    "",
  )
    .replace(CONSTRAINT_OPTIONS, "");

/** Whether models can declare a constraint; migrations leave the others alone. */
export const isDeclarable = ({ type, sql }: ConstraintDescription): boolean =>
  type === "check" || (type !== "exclusion" && !/ WITHOUT OVERLAPS\)|, PERIOD /.test(sql));

/**
 * PostgreSQL prints `x IN (…)` on a varchar with a cast of the array, and that text, once parsed again,
 * with a cast of each element. This gives the second form.
 */
export function stableText(sql: string): string {
  const element = /'(?:[^']|'')*'::character varying/g;
  const list = String.raw`ARRAY\[((?:${element.source}(?:, )?)+)\]`;
  return sql
    .replaceAll(
      new RegExp(String.raw`\(${list}\)::text\[\]`, "g"),
      (_, all: string) => `ARRAY[${all.replaceAll(element, "($&)::text")}]`,
    )
    .replaceAll(
      new RegExp(String.raw`${list}::text\[\]`, "g"),
      (_, all: string) => `ARRAY[${all.replaceAll(element, "$&::text")}]`,
    );
}

/** The columns that a foreign key's `SET NULL` clears. */
function clearedBy({ sql, columns }: ConstraintDescription): readonly string[] {
  const list = / ON DELETE SET NULL \((?<list>(?:"[^"]*"|[^")])+)\)/.exec(sql)?.groups?.list;
  return list === undefined ? columns : tokensOf(list).filter((one) => one !== ",").map(unquote);
}

/** Whether a constraint does what a wanted one says. A key may clear fewer columns, but no others. */
function fulfills(constraint: ConstraintDescription, wanted: ConstraintDescription): boolean {
  return constraintMeaning(constraint) === constraintMeaning(wanted) &&
    (!isForeign(wanted) || clearedBy(constraint).every((name) => clearedBy(wanted).includes(name)));
}

/** Whether a constraint's name was chosen by a person, not by PostgreSQL. */
export const isNamed = (name: string): boolean => !/_(?:check|pkey|fkey|key)\d*$/.test(name);

/** Whether the target has a constraint of the source, and gives its name no other meaning. */
function staysIn(
  target: TableDescription | undefined,
  name: string,
  constraint: ConstraintDescription,
): boolean {
  const namesake = isNamed(name) ? target?.constraints.get(name) : undefined;
  const candidates = namesake === undefined ? [...target?.constraints.values() ?? []] : [namesake];
  return candidates.some((wanted) => fulfills(constraint, wanted));
}

/** The meaning of an index, whatever its name; whether it has only columns; those if it is unique. */
export function indexMeaning(
  sql: string,
): { meaning: string; isPlain: boolean; unique: string | undefined } {
  const tokens = tokensOf(sql);
  const on = tokens.findIndex((token) => token.toUpperCase() === "ON");
  const isUnique = tokens[1]?.toUpperCase() === "UNIQUE";
  // A space within a name must not look like the one before an option.
  const words = tokens.slice(tokens.indexOf("(", on)).map((token) =>
    token[0] === '"' ? spaceless(token) : token
  );
  const rest = normalize(words.join(" "));
  const method = tokens.slice(on, tokens.indexOf("(", on)).join(" ").toLowerCase();
  const columns = /^\( ([^()]*) \)$/.exec(rest)?.[1];
  const isPlain = /using btree$/.test(method) &&
    /^\( [^() ]+(?: , [^() ]+)* \)(?: where .*)?$/.test(rest);
  // Storage parameters do not change what it finds.
  const content = rest.replace(/ with \( [^()]* \)(?= where |$)/, "");
  return {
    meaning: `${isUnique ? "unique " : ""}${method.replace(/^.* using/, "using")} ${content}`,
    isPlain,
    unique: isUnique && isPlain ? columns : undefined,
  };
}

const spaceless = (name: string) => name.replaceAll(/[ ()]/g, "\0");

/** Some columns in the form of a unique index's. */
export const columnsKey = (columns: readonly string[]): string =>
  columns.map((name) => spaceless(name).toLowerCase()).join(" , ");

/**
 * The indexes that stay, go and come. One stays if it says the same under another name, or sees to a
 * column that is to be unique. See also `listsAllIndexes`.
 */
function diffIndexes({ source, target, anew }: TableChange): {
  kept: Set<string>;
  added: string[];
  uniques: Set<string>;
  /** The new names of those that stay. */
  renamed: Map<string, string>;
} {
  const renamed = new Map<string, string>();
  const kept = new Set<string>();
  const uniques = new Set<string>();
  if (source === undefined) {
    return { kept, uniques, renamed, added: [...target?.indexes.values() ?? []] };
  }
  const free = new Map([...source.indexes].map(([name, sql]) => [name, indexMeaning(sql)]));
  const added: string[] = [];
  for (const [name, sql] of target?.indexes ?? []) {
    const { meaning } = indexMeaning(sql);
    const same = [...free].filter(([, one]) => one.meaning === meaning).map(([other]) => other);
    const found = same.includes(name) ? name : same[0];
    if (found === undefined) added.push(sql);
    else {
      free.delete(found);
      kept.add(found);
      if (isMisnamed(found, name) && !target!.indexes.has(found)) renamed.set(found, name);
    }
  }
  const wanted = new Set(
    [...target?.constraints.values() ?? []].filter(({ type }) => type === "unique")
      .map(({ columns }) => columnsKey(columns)),
  );
  const gone = source.columns.filter(({ name }) =>
    !target?.columns.some((one) => one.name === name)
  );
  for (const [name, { isPlain, unique }] of free) {
    const isWanted = unique !== undefined && wanted.has(unique);
    const usesGone = tokensOf(source.indexes.get(name)!)
      .some((token) => gone.some((one) => one.name === unquote(token)));
    const isLeftAlone = !isPlain && !target?.listsAllIndexes;
    if ((isWanted || isLeftAlone) && !usesGone && !target?.indexes.has(name)) kept.add(name);
  }
  for (const name of kept) {
    const sql = source.indexes.get(name)!;
    if (namesIn(sql).some((word) => anew.has(word))) {
      kept.delete(name);
      added.push(renamed.has(name) ? target!.indexes.get(renamed.get(name)!)! : sql);
      renamed.delete(name);
    }
    const { unique } = indexMeaning(sql);
    if (unique !== undefined) uniques.add(unique);
  }
  return { kept, added, uniques, renamed };
}

/** The schemas and enums that the models bring, and the labels that an enum lacks. */
function diffTypes(from: SchemaDescription, to: SchemaDescription): string[] {
  return [...to.types ?? []].flatMap(([name, sql]) => {
    const [there, wanted] = [labelsOf(from.types?.get(name)), labelsOf(sql)];
    if (sql.startsWith("CREATE SCHEMA") && !from.types?.has(name)) return [sql];
    if (wanted === undefined) return [];
    if (there === undefined) return [createEnum(sql)];
    return wanted.flatMap((label, at) => {
      if (there.includes(label)) return [];
      const next = wanted.slice(at).find((later) => there.includes(later));
      return `ALTER TYPE ${name} ADD VALUE ${quoteText(label)}${
        next === undefined ? "" : ` BEFORE ${quoteText(next)}`
      }`;
    });
  });
}

type Changes = ReadonlyMap<string, TableChange>;

/** A constraint of the source that is dropped, permanently or until its columns have changed. */
interface Drop {
  readonly change: TableChange;
  readonly name: string;
  readonly constraint: ConstraintDescription;
}

const isForeign = ({ type }: ConstraintDescription) => type === "foreign key";

/** Whether models cannot declare a unique or exclusion constraint, and all its columns stay. */
function isHandWritten(constraint: ConstraintDescription, target: TableDescription): boolean {
  const hasOptions = constraint.type === "unique" &&
    constraintMeaning(constraint) !== constraint.sql;
  return (hasOptions || constraint.type === "exclusion") &&
    constraint.columns.every((column) => target.columns.some(({ name }) => name === column));
}

/** The constraints that go, foreign keys first. */
function droppedConstraints(changes: Changes): Drop[] {
  const all = [...changes.values()].flatMap((change) =>
    [...change.source?.constraints ?? []].map(([name, constraint]) => ({
      change,
      name,
      constraint,
    }))
  )
    .filter(({ change: { target }, constraint }) =>
      isDeclarable(constraint) ||
      (constraint.type === "exclusion" && target !== undefined && isHandWritten(constraint, target))
    );
  const isWanted = ({ change, name, constraint }: Drop) => staysIn(change.target, name, constraint);
  const own = all.filter((one) => {
    const { change: { target, touched, anew }, constraint } = one;
    if (isForeign(constraint) || target === undefined) return false;
    // The server rebuilds keys for a new type by itself.
    const blocked = constraint.type === "check" ? touched : anew;
    const stays = isWanted(one) || isHandWritten(constraint, target);
    return !stays || constraint.columns.some((column) => blocked.has(column));
  });
  const foreign = all.filter((one) => {
    const { columns, target, targetColumns = [] } = one.constraint;
    const parent = target === null ? undefined : changes.get(target);
    // One to a table that the models do not know stays.
    if (parent === undefined) return false;
    return !isWanted(one) || columns.some((column) => one.change.touched.has(column)) ||
      targetColumns.some((column) => parent.touched.has(column)) ||
      own.some(({ change, constraint }) =>
        change === parent && constraint.type !== "check" &&
        columnsKey(constraint.columns.toSorted()) === columnsKey(targetColumns.toSorted())
      );
  });
  return [...foreign, ...own];
}

/** The statements that add a table's missing constraints; one that was only lifted returns as it was. */
function addConstraints(change: TableChange, drops: readonly Drop[], foreign: boolean): string[] {
  const { source, target } = change;
  const { uniques } = diffIndexes(change);
  const staying = [...source?.constraints ?? []].filter((entry) => staysIn(target, ...entry));
  // Several constraints may have the same meaning, and each returns only once.
  const lifted = new Set(drops.filter((drop) => drop.change === change));
  if (target === undefined) return [];

  const add = `ALTER TABLE ${qualified(target)} ADD`;
  const handWritten = [...lifted].filter(({ name, constraint }) =>
    !foreign && !staysIn(target, name, constraint) && isHandWritten(constraint, target)
  ).map(({ name, constraint }) => `${add} CONSTRAINT ${quote(name)} ${constraint.sql}`);

  const declared = [...target.constraints].flatMap(([name, constraint]) => {
    const { type, sql, columns } = constraint;
    if (isForeign(constraint) !== foreign) return [];
    const meaning = constraintMeaning(constraint);
    const same = staying.filter(([, one]) => constraintMeaning(one) === meaning).map(([key]) =>
      key
    );
    if (same.length > 0) {
      const returning = [...lifted].filter((drop) => same.includes(drop.name));
      for (const drop of returning) lifted.delete(drop);
      return returning.map((drop) =>
        `${add} CONSTRAINT ${quote(drop.name)} ${drop.constraint.sql}`
      );
    }
    if (type === "unique" && uniques.has(columnsKey(columns))) return [];
    const recast = [...lifted].find((drop) =>
      type === "check" && drop.constraint.columns.some((column) => change.touched.has(column)) &&
      (drop.name === name || !isNamed(name)) && !staysIn(target, drop.name, drop.constraint) &&
      withoutCasts(constraintMeaning(drop.constraint)) === withoutCasts(meaning)
    );
    if (recast !== undefined) {
      lifted.delete(recast);
      const options = CONSTRAINT_OPTIONS.exec(recast.constraint.sql)?.[0] ?? "";
      return `${add} CONSTRAINT ${quote(recast.name)} ${
        sql.replace(CONSTRAINT_OPTIONS, "")
      }${options}`;
    }

    const replaced = drops.find((drop) =>
      drop.change === change && type !== "check" &&
      drop.constraint.type === type && columnsKey(drop.constraint.columns) === columnsKey(columns)
    );
    const kept = isNamed(name) ? name : replaced?.name;
    // A key that only clears other columns stays as deferrable as it was.
    const isSameKey = foreign && replaced && constraintMeaning(replaced.constraint) === meaning;
    const options = isSameKey ? CONSTRAINT_OPTIONS.exec(replaced.constraint.sql)?.[0] : undefined;
    const definition = options === undefined ? sql : sql.replace(CONSTRAINT_OPTIONS, "") + options;
    return `${add} ${kept === undefined ? "" : `CONSTRAINT ${quote(kept)} `}${definition}`;
  });
  return [...declared, ...handWritten];
}

const ATTACHED = /^CREATE (?:CONSTRAINT )?((?:TRIGGER|POLICY|RULE) (?:"(?:[^"]|"")*"|\S+))/;

/** A table's key and those of its partitions. */
function withPartitions({ others }: SchemaDescription, table: string): Set<string> {
  const keys = new Set([table]);
  for (const parent of keys) {
    for (const [key, other] of others) {
      if (other.type === "partition" && ownerOf(other) === parent) keys.add(key);
    }
  }
  return keys;
}

/**
 * Drops the views, triggers, rules and policies that would keep columns from changing, whichever
 * table they belong to, and creates them again.
 */
function liftDependents(
  schema: SchemaDescription,
  changes: Changes,
): { drops: string[]; creates: string[] } {
  const altered = [...changes.values()].filter(({ target, touched }) => target && touched.size > 0)
    .map(({ table, touched }) => ({ touched, keys: [...withPartitions(schema, table)] }));
  const usesAltered = (other: OtherDescription) =>
    altered.some(({ touched, keys }) =>
      keys.some((key) =>
        key === ownerOf(other) ||
        reads(other, schema.tables.get(key)?.name ?? key.split(".").at(-1)!)
      ) && namesIn(other.sql).some((name) => touched.has(name))
    );
  const views = withDependents(schema, usesAltered);
  const drops = views.toReversed().map((view) => RECREATES + dropView(view));
  const creates = views.map(({ sql }) => sql);

  for (const other of schema.others.values()) {
    const what = ATTACHED.exec(other.sql)?.[1];
    const owner = ownerOf(other);
    // What is attached to one of those views goes and returns with it.
    if (what === undefined || views.some((view) => ownerOf(view) === owner)) continue;
    if (!usesAltered(other) && !views.some(({ table }) => reads(other, table))) continue;

    drops.unshift(`DROP ${what} ON ${qualified({ name: other.table, schema: other.schema })}`);
    const isTableDropped = changes.has(owner) && changes.get(owner)!.target === undefined;
    if (!isTableDropped) creates.push(other.sql);
  }
  return { drops, creates };
}

function changeTable(
  dialect: Dialect,
  { source, target, anew }: TableChange,
  losses: string[],
): string[] {
  if (target === undefined) return [];
  const serials = target.columns.filter(({ name, sequence, generated }) =>
    sequence !== undefined && !generated &&
    !source?.columns.some((one) => one.name === name && numbersItself(one))
  );
  return [
    ...serials.map(({ sequence, type }) => `CREATE SEQUENCE IF NOT EXISTS ${sequence} AS ${type}`),
    ...source === undefined ? [target.sql] : changeColumns(dialect, source, target, anew, losses),
    ...ownSequences(target, serials),
    ...source === undefined
      ? []
      : serials.map(({ name }) => dialect.advanceIdentity(target.name, name, target.schema)!),
  ];
}

/** A sequence numbers a key as well as an identity does. */
const numbersItself = (column: ColumnDescription) =>
  column.identity === true || defaultOf(column) === "nextval";

/** Drops the indexes that go, and then renames those that stay. */
function changeIndexes(change: TableChange): string[] {
  const { source, target } = change;
  if (source === undefined || target === undefined) return [];
  const { kept, renamed } = diffIndexes(change);
  const index = (name: string) => `INDEX ${qualified({ ...source, name })}`;
  return [
    ...[...source.indexes.keys()].filter((name) => !kept.has(name)).map((name) =>
      `DROP ${index(name)}`
    ),
    ...[...renamed].map(([old, name]) => `ALTER ${index(old)} RENAME TO ${quote(name)}`),
  ];
}

/** `default(now())` in both of its stored forms: plain, and cut to milliseconds. */
const NOW = /^(?:CURRENT_TIMESTAMP|date_trunc\('milliseconds'(?:::text)?, CURRENT_TIMESTAMP\))$/;

/** The wanted schema with the spellings of `now()` that are there, so that neither needs a migration. */
function keepingNow(from: SchemaDescription, to: SchemaDescription): SchemaDescription {
  const tables = [...to.tables].map(([key, table]) => {
    const columns = table.columns.map((column) => {
      const present = from.tables.get(key)?.columns.find(({ name }) => name === column.name);
      const isSame = present?.type === column.type &&
        [present, column].every((each) => NOW.test(each.default ?? ""));
      return isSame ? { ...column, default: present.default } : column;
    });
    return [key, { ...table, columns }] as const;
  });
  return { ...to, tables: new Map(tables) };
}

/** The statements that turn one schema into another. */
export async function diffPostgres(
  dialect: Dialect,
  from: SchemaDescription,
  wanted: SchemaDescription,
  renames: Renames,
  describeAfter: (statements: readonly string[]) => Promise<SchemaDescription>,
): Promise<SchemaDiff> {
  const to = keepingNow(from, wanted);
  const renaming = renameStatements(dialect, from, to, renames);
  const middle = renaming.length === 0 ? from : await describeAfter(renaming);
  const all = [...new Set([...middle.tables.keys(), ...to.tables.keys()])]
    .map((key) => changeOf(key, middle.tables.get(key), to.tables.get(key)));
  const changes = new Map(all.map((change) => [change.table, change]));
  const gone = all.filter(({ target }) => target === undefined);
  const losses = gone.map(({ table }) => `table ${table}`);
  const replaced = [...middle.types?.keys() ?? []].filter((name) =>
    name.includes(REPLACED) && to.types?.has(name.replace(REPLACED, "")) && !to.types.has(name)
  );
  const withNewTypes = (sql: string) =>
    replaced.reduce((text, name) => text.replaceAll(name, name.replace(REPLACED, "")), sql);
  const drops = droppedConstraints(changes);
  const dependents = liftDependents(middle, changes);
  const statements = [
    ...renaming,
    ...diffTypes(middle, to),
    ...dependents.drops,
    ...drops.map(({ change, name }) =>
      `ALTER TABLE ${qualified(change.source!)} DROP CONSTRAINT ${quote(name)}`
    ),
    ...gone.map(({ source }) => `DROP TABLE ${qualified(source!)}`),
    ...all.flatMap(changeIndexes),
    ...all.flatMap((change) => changeTable(dialect, change, losses)),
    ...all.flatMap((
      change,
    ) => [...addConstraints(change, drops, false), ...diffIndexes(change).added]),
    ...all.flatMap((change) => addConstraints(change, drops, true)),
    ...dependents.creates.map(withNewTypes),
    ...replaced.map((name) => `DROP TYPE ${name}`),
  ];
  return { statements, losses };
}

function changeColumns(
  dialect: Dialect,
  source: TableDescription,
  target: TableDescription,
  anew: ReadonlySet<string>,
  losses: string[],
): string[] {
  const here = qualified(target);
  const drops: string[] = [];
  const alters: string[][] = [];
  const adds: string[] = [];
  const computed: string[] = [];
  const gone: string[] = [];
  const drop = (name: string) => `ALTER TABLE ${here} DROP COLUMN ${quote(name)}`;
  const add = (column: ColumnDescription) =>
    (column.generated ? computed : adds).push(
      `ALTER TABLE ${here} ADD COLUMN ${columnDefinition(column)}`,
    );
  for (const column of source.columns) {
    const wanted = target.columns.find((one) => one.name === column.name);
    if (wanted === undefined || anew.has(column.name)) {
      if (!column.generated) losses.push(`column ${keyOf(target)}.${column.name}`);
      if (!column.generated && wanted === undefined) {
        drops.push(drop(column.name));
        gone.push(column.name);
      } else drops.unshift(drop(column.name)); // It goes first: it stops others from changing.
      if (wanted !== undefined) add(wanted);
      continue;
    }
    if (!isWider(column.type, wanted.type)) {
      const isReplaced = column.type.replace(REPLACED, "") === wanted.type;
      const change = isReplaced
        ? `${wanted.type} loses labels`
        : `${column.type} to ${wanted.type}`;
      losses.push(`type of ${keyOf(target)}.${column.name}: ${change}`);
    }
    alters.push(changeColumn(dialect, source, column, wanted, changesCollation(target, column)));
  }
  for (const column of target.columns) {
    if (source.columns.some((one) => one.name === column.name)) continue;
    refuseWithoutValue(keyOf(target), column, gone);
    add(column);
  }
  return [...drops, ...joinConversions(alters), ...adds, ...computed];
}

function changeColumn(
  dialect: Dialect,
  table: TableDescription,
  from: ColumnDescription,
  to: ColumnDescription,
  isCollated: boolean,
): string[] {
  const here = qualified(table);
  const name = quote(to.name);
  const result: string[] = [];
  const change = (what: string) => result.push(`ALTER TABLE ${here} ALTER COLUMN ${name} ${what}`);
  let content = defaultOf(from);
  if (from.generated && !to.generated) {
    change("DROP EXPRESSION");
    content = null;
  }
  const isNumbered = numbersItself(from) && numbersItself(to);
  // Models declare an identity only as the key of one column; any other stays.
  const wasKey = table.columns.every((column) => column.primaryKey > 0 === (column === from));
  if (from.identity && !isNumbered && wasKey) change("DROP IDENTITY");
  if (from.type !== to.type || isCollated) {
    if (content !== null && !to.generated && !isNumbered && !isSameBase(from.type, to.type)) {
      change("DROP DEFAULT");
      content = null;
    }
    const { collation } = to;
    const type = collation === undefined ? to.type : `${to.type} COLLATE ${collation}`;
    const using = from.type === to.type || to.generated
      ? ""
      : ` USING ${conversion(name, from.type, to.type)}`;
    change(`TYPE ${type}${using}`);
    if (isNumbered && from.sequence) result.push(`ALTER SEQUENCE ${from.sequence} AS ${to.type}`);
  }
  if (!to.generated && !isNumbered && content !== defaultOf(to)) {
    change(to.default === null ? "DROP DEFAULT" : `SET DEFAULT ${to.default}`);
  }
  if (to.notNull && !from.notNull) {
    if (to.default !== null && !to.generated) {
      result.push(`UPDATE ${here} SET ${name} = ${to.default} WHERE ${name} IS NULL`);
    }
    change("SET NOT NULL");
  } else if (from.notNull && !to.notNull) change("DROP NOT NULL");
  if (to.identity && !from.identity && !isNumbered) {
    change("ADD GENERATED BY DEFAULT AS IDENTITY");
    result.push(dialect.advanceIdentity(table.name, to.name, table.schema)!);
  }
  return result;
}
