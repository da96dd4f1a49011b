/**
 * Finds the objects that a generated migration drops and creates again. It goes by the form of the
 * statements, which releases have not changed, so it also reads the files that those wrote.
 *
 * @module
 */
import { splitConversions } from "../text/conversions.ts";
import { readRename, type Rename } from "../text/definitions.ts";
import type { Address, ObjectKind } from "./_live_objects.ts";
import {
  FULL_NAME,
  IF,
  NAME,
  nameOf,
  type ObjectName,
  objectNameOf,
  QUOTED,
} from "../text/postgres_names.ts";
import { statementsOf } from "../_step.ts";
import { RECREATES } from "../schema/views.ts";
import { qualified, quote } from "../../sql_text/sql_tokens.ts";

const TABLE = String.raw`(?<relation>(?:${QUOTED}\.)?${QUOTED})`;
const ANY_RELATION = `(?<relation>${FULL_NAME})`;
const ATTACHED = "(?<kind>POLICY|TRIGGER|RULE)";
const VIEW = String.raw`(?:MATERIALIZED\s+)?(?<kind>VIEW)\s+`;

const form = (source: string, flags = "") => new RegExp(`^${source}`, `su${flags}`);

const DROPS = [
  form(String.raw`DROP\s+${VIEW}${IF}${ANY_RELATION}(?:\s+CASCADE)?\s*;?$`, "i"),
  form(`DROP ${ATTACHED} (?<name>${NAME}) ON ${TABLE};?$`),
  form(`DROP (?<kind>INDEX) ${TABLE};?$`),
  form(`ALTER TABLE ${TABLE} DROP (?<kind>COLUMN|CONSTRAINT) (?<name>${QUOTED});?$`),
];
const CREATES = [
  form(String.raw`CREATE\s+(?:OR\s+REPLACE\s+)?${VIEW}${IF}${ANY_RELATION}`, "i"),
  form(
    String.raw`CREATE (?:CONSTRAINT )?(?<kind>POLICY|TRIGGER) (?<name>${NAME})\s` +
      String.raw`(?:${QUOTED}|[^"])*?(?<=\s)ON ${ANY_RELATION}`,
  ),
  form(String.raw`CREATE (?<kind>RULE) (?<name>${NAME}) AS\s+ON \w+ TO ${ANY_RELATION}`),
  form(`CREATE (?:UNIQUE )?(?<kind>INDEX) ${ANY_RELATION} ON ${FULL_NAME} USING `),
  form(`ALTER TABLE ${TABLE} ADD (?<kind>CONSTRAINT) (?<name>${QUOTED}) `),
  form(`ALTER TABLE ${TABLE} ADD (?<kind>COLUMN) (?<name>${QUOTED}) .* GENERATED ALWAYS AS \\(`),
];
const ADDS_PART = form(`ALTER TABLE ${TABLE} ADD (?:COLUMN|CONSTRAINT) ${QUOTED} `);
const SETS_TYPE = form(
  String
    .raw`ALTER TABLE ${TABLE} ALTER (?<kind>COLUMN) (?<name>${QUOTED}) TYPE .* USING \k<name>(?:::| <> 0)`,
);
/** The comments of a generated migration that has had to get objects out of its way. */
const GENERATED_LINE = /^-- (?:loses: (?:column|guard)|(?:no longer )?declares guard:) /m;

/** An object that a statement names. */
interface Mention {
  readonly kind: ObjectKind;
  readonly relation: ObjectName;
  readonly name: string;
}

/** An object that a text drops and creates again. */
export interface Recreation {
  readonly address: Address;
  /** Its address before the text's renames. */
  readonly oldAddress: Address;
  /** The positions of its two statements. */
  readonly dropAt: number;
  readonly createAt: number;
  /** The statement that creates it. */
  readonly written: string;
  /** The same statement in the opposite direction, which tells what the author saw. */
  readonly base: string | undefined;
  /** Whether only this direction touches it, as when it is in the way of a column's drop. */
  readonly isIncidental: boolean;
}

/** The parts of a generated text that take objects along. */
export interface Recreations {
  readonly objects: readonly Recreation[];
  /** The columns whose type changes, by the positions of their statements. */
  readonly retyped: ReadonlyMap<number, readonly Address[]>;
  /** The names of the columns that are dropped for good. */
  readonly droppedColumns: readonly string[];
  /** The statements that rename tables and columns. */
  readonly renaming: readonly string[];
  /** The new names of tables and columns by their old ones. */
  readonly renamed: ReadonlyMap<string, string>;
}

function mentionIn(statement: string, forms: readonly RegExp[]): Mention | undefined {
  const groups = forms.map((one) => one.exec(statement)?.groups).find(Boolean);
  return groups && {
    kind: groups.kind!.toLowerCase() as ObjectKind,
    relation: objectNameOf(groups.relation!),
    name: groups.name === undefined ? "" : nameOf(groups.name),
  };
}

/** The catalog leaves out a schema that is on the search path. */
function isSame(a: Mention, b: Mention | undefined): boolean {
  const schemas = [a.relation.schema, b?.relation.schema];
  return a.kind === b?.kind && a.name === b.name && a.relation.name === b.relation.name &&
    (schemas[0] === schemas[1] || schemas.includes(undefined));
}

function addressOf({ kind, relation, name }: Mention): Address {
  return { kind, relation: qualified(relation), name };
}

const bareName = (key: string) => key.split(".").at(-1)!;

function beforeRenames({ kind, relation, name }: Mention, renames: readonly Rename[]): Mention {
  const ofTable = renames.find((one) => one.column === undefined && one.name === relation.name);
  const ofColumn = renames.find((one) =>
    kind === "column" && one.name === name && bareName(one.table) === relation.name
  );
  return {
    kind,
    relation: ofTable === undefined ? relation : { ...relation, name: bareName(ofTable.table) },
    name: ofColumn?.column ?? name,
  };
}

/** The statements among some that create an object. */
export function creationsOf({ kind, relation, name }: Address, statements: string[]): string[] {
  const wanted = { kind, relation: objectNameOf(relation), name };
  return statements.filter((statement) => isSame(wanted, mentionIn(statement, CREATES)));
}

/** Whether the statements of the opposite direction exist, and leave an object alone. */
function isOneWay({ kind, name }: Mention, restoring: readonly string[]): boolean {
  const isAltered = kind === "column" &&
    restoring.some((statement) => statement.includes(` ALTER COLUMN ${quote(name)} `));
  return restoring.length > 0 && !isAltered;
}

/** Whether a statement repeats a definition of an earlier migration, so that nobody has edited it. */
function isRepeated(written: string, history: readonly string[]): boolean {
  const definition = written.replace(ADDS_PART, "").replace(/;$/, "");
  return history.some((text) => text.includes(definition));
}

/**
 * Reads a step's text, its inverse, and the texts of the applied migrations. Finds nothing in a text
 * that was written by hand.
 */
export function findRecreations(
  text: string,
  inverse: string | undefined,
  history: readonly string[],
): Recreations {
  const statements = statementsOf(text, "postgres");
  const renames = statements.flatMap((statement) => readRename(statement) ?? []);
  const created = statements.map((statement) => mentionIn(statement, CREATES));
  const restoring = statementsOf(inverse ?? "", "postgres");
  const hasViews = text.includes(RECREATES.trim());

  const retyped = new Map<number, Address[]>();
  const objects: Recreation[] = [];
  const droppedColumns: string[] = [];
  for (const [dropAt, statement] of statements.entries()) {
    const columns = splitConversions(statement).flatMap((one) => mentionIn(one, [SETS_TYPE]) ?? []);
    if (columns.length > 0) retyped.set(dropAt, columns.map(addressOf));

    const dropped = mentionIn(statement, DROPS);
    if (dropped === undefined || (dropped.kind === "view" && !hasViews)) continue;
    const createAt = created.findIndex((other, at) => at > dropAt && isSame(dropped, other));
    if (createAt < 0 && dropped.kind === "column") droppedColumns.push(dropped.name);
    if (createAt < 0) continue;

    const old = beforeRenames(dropped, renames);
    const [address, oldAddress] = [addressOf(dropped), addressOf(old)];
    const written = statements[createAt]!;
    const seen = creationsOf(oldAddress, restoring).at(-1);
    const isIncidental = seen === undefined && isOneWay(old, restoring);
    const base = isIncidental && isRepeated(written, history) ? written : seen;
    objects.push({ address, oldAddress, dropAt, createAt, written, base, isIncidental });
  }

  // A push has no inverse, and nobody has edited its text.
  const isGenerated = inverse === undefined || hasViews || retyped.size > 0 ||
    GENERATED_LINE.test(text) ||
    objects.some(({ address, base }) => address.kind === "column" && base !== undefined);
  return {
    objects: isGenerated ? objects : [],
    retyped,
    droppedColumns,
    renaming: statements.filter((statement) => readRename(statement) !== undefined),
    renamed: new Map(renames.map(({ table, column, name }) => [column ?? bareName(table), name])),
  };
}
