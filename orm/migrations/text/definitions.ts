/** Reads what a generated statement does. Statements in any other form are not interpreted. */
import { withoutConcurrently } from "../generate/concurrent_indexes.ts";
import { QUOTED } from "./postgres_names.ts";
import { withoutCasts } from "./printed_text.ts";
import { itemsOf, namesIn, normalize, tokensOf, unquote } from "../../sql_text/sql_tokens.ts";

const WORD = String.raw`(?:${QUOTED}|[\p{Ll}_][\p{Ll}\d_$]*)`;
const TABLE = String.raw`(?<table>(?:${QUOTED}\.)?${QUOTED})`;
const RELATION = String.raw`(?:${WORD}\.)?${WORD}`;
const LABEL = "'(?:[^']|'')*'";
const CAST = /::[a-z_][a-z_ ]*(?:\(\d+(?:,\d+)?\))?(?:\[\])?/g;

const pattern = (source: string) => new RegExp(`^${source};?$`, "su");
const alter = (action: string) => pattern(`ALTER TABLE ${TABLE} ${action}`);

const SET_TYPE = alter(`ALTER COLUMN (?<column>${QUOTED}) TYPE (?<value>.*?) USING .*?`);
const SET_DEFAULT = alter(
  `ALTER COLUMN (?<column>${QUOTED}) (?:SET DEFAULT (?<value>.*?)|DROP DEFAULT)`,
);
const SET_NULLABLE = alter(`ALTER COLUMN (?<column>${QUOTED}) (?<value>SET|DROP) NOT NULL`);
const ADD_COLUMN = alter(`ADD COLUMN (?<column>${QUOTED}) (?<value>.*?)`);
const ADD_CONSTRAINT = alter(
  `ADD (?:CONSTRAINT (?<name>${QUOTED}) )?(?<type>CHECK|UNIQUE|PRIMARY KEY|FOREIGN KEY) (?<value>.*?)`,
);
const CREATE_INDEX = pattern(
  `CREATE (?:UNIQUE )?INDEX (?:CONCURRENTLY )?(?<name>${RELATION}) ` +
    `ON (?<table>${RELATION}) (?<value>.*?)`,
);
const CREATE_VIEW = pattern(`CREATE VIEW (?<name>${RELATION}) .*?`);
const CREATE_POLICY = pattern(
  `CREATE POLICY (?<name>${WORD}) ON (?<table>${RELATION}) AS (?<value>.*?)`,
);
const DROP_POLICY = pattern(`DROP POLICY (?<name>${WORD}) ON ${TABLE}`);
const DROP_PART = alter(`DROP (?<type>COLUMN|CONSTRAINT) (?<name>${QUOTED})`);
const DROP_RELATION = pattern(
  String.raw`DROP (?<type>TABLE|INDEX|VIEW) (?<name>(?:${QUOTED}\.)?${QUOTED})`,
);
const SWITCHES_GUARD = pattern(
  String.raw`ALTER (?:TABLE|VIEW) (?:${QUOTED}\.)?${QUOTED} ` +
    String.raw`(?:[A-Z ]+ ROW LEVEL SECURITY|(?:RE)?SET \([\w=]+\))`,
);
const RENAME = alter(`RENAME (?:COLUMN (?<column>${QUOTED}) )?TO (?<name>${QUOTED})`);
/** The check of an enumeration as PostgreSQL prints it, with several labels or with one. */
const LABELS = pattern(
  String
    .raw`\(\((?<column>${WORD}) = (?:ANY \(ARRAY\[(?:${LABEL}::text(?:, )?)+\]\)|${LABEL}::text)\)\)`,
);
/** The names that PostgreSQL gives to checks. */
export const AUTOMATIC_CHECK_NAME: RegExp = /_check\d*$/;

/** A statement that gives something a definition. */
export interface Definition {
  readonly type:
    | "type"
    | "default"
    | "nullability"
    | "column"
    | "constraint"
    | "index"
    | "view"
    | "policy";
  /** Names what is defined, for people too: `the default of users.name`. */
  readonly subject: string;
  /** The same for definitions that mean the same. */
  readonly value: string;
  readonly statement: string;
  /** The table; a view's own name. */
  readonly table: string;
  /** The columns that it defines or uses. */
  readonly columns: readonly string[];
  /** The labels of an enumeration, as SQL. */
  readonly labels?: readonly string[];
}

/** A statement that drops something. */
export interface Drop {
  readonly type: "table" | "index" | "view" | "column" | "constraint" | "policy";
  readonly name: string;
  /** The table of a column, a constraint or a policy. */
  readonly table?: string;
}

/** A statement that renames a table, or one of its columns. */
export interface Rename {
  readonly table: string;
  readonly column: string | undefined;
  readonly name: string;
}

/** The name of a relation as it is in a description: `auth.users`. */
const keyIn = (written: string) => namesIn(written).filter((name) => name !== "").join(".");

/** The columns in an expression or a list that the catalog has printed. */
function columnsIn(sql: string): string[] {
  const tokens = tokensOf(sql.replaceAll(CAST, " "));
  const names = tokens.filter((token, at) => /^["\p{Ll}_]/u.test(token) && tokens[at + 1] !== "(");
  return [...new Set(names.map(unquote))].sort();
}

function readConstraint(statement: string, groups: Record<string, string>): Definition {
  const { name = "", type, value: sql } = groups;
  const table = keyIn(groups.table!);
  const columns = columnsIn(type === "FOREIGN KEY" ? sql!.split(" REFERENCES ")[0]! : sql!);
  const common = { type: "constraint", statement, table, columns } as const;

  const isNamed = type === "CHECK" && name !== "" && !AUTOMATIC_CHECK_NAME.test(unquote(name));
  if (type === "CHECK" && !isNamed && LABELS.test(sql!)) {
    const labels = sql!.match(new RegExp(`${QUOTED}|${LABEL}`, "g"))!
      .filter((token) => token.startsWith("'"));
    const subject = `the labels of ${table}.${columns[0]}`;
    return { ...common, subject, value: labels.toSorted().join(), labels };
  }

  const subject = isNamed
    ? `the check ${unquote(name)} of ${table}`
    : `the ${type!.toLowerCase()} constraint on ${table} (${columns.join(", ")})`;
  return { ...common, subject, value: normalize(sql!) };
}

/** Reads a statement that defines something. */
export function readDefinition(statement: string): Definition | undefined {
  const view = CREATE_VIEW.exec(statement)?.groups;
  if (view !== undefined) {
    const table = keyIn(view.name!);
    const value = normalize(statement);
    return { type: "view", subject: `the view ${table}`, value, statement, table, columns: [] };
  }

  const index = CREATE_INDEX.exec(statement)?.groups;
  if (index !== undefined) {
    return {
      type: "index",
      subject: indexSubject(index.name!),
      value: normalize(withoutConcurrently(statement)),
      statement,
      table: keyIn(index.table!),
      columns: columnsIn(index.value!),
    };
  }

  const policy = CREATE_POLICY.exec(statement)?.groups;
  if (policy !== undefined) {
    const table = keyIn(policy.table!);
    return {
      type: "policy",
      subject: policySubject(table, unquote(policy.name!)),
      // The catalog adds or drops casts when a column's type changes.
      value: normalize(withoutCasts(policy.value!)),
      statement,
      table,
      columns: columnsIn(policy.value!),
    };
  }

  // A person may have written several actions in one statement.
  if (!statement.startsWith("ALTER TABLE") || itemsOf(`(${statement})`).items.length > 1) {
    return undefined;
  }
  const constraint = ADD_CONSTRAINT.exec(statement)?.groups;
  if (constraint !== undefined) return readConstraint(statement, constraint);

  const forms = [["type", SET_TYPE], ["default", SET_DEFAULT], ["nullability", SET_NULLABLE], [
    "column",
    ADD_COLUMN,
  ]] as const;
  for (const [type, form] of forms) {
    const groups = form.exec(statement)?.groups;
    if (groups === undefined) continue;
    const [table, column] = [keyIn(groups.table!), unquote(groups.column!)];
    const subject = `the ${type === "column" ? "definition" : type} of ${table}.${column}`;
    const value = normalize((groups.value ?? "").replaceAll(CAST, " "));
    return { type, subject, value, statement, table, columns: [column] };
  }
  return undefined;
}

/** The subject of an index's definition. */
export function indexSubject(written: string): string {
  return `the index ${namesIn(written).at(-1)}`;
}

/** The subject of a policy's definition. */
export function policySubject(table: string, name: string): string {
  return `the policy ${name} of ${table}`;
}

/** Reads a statement that drops something. */
export function readDrop(statement: string): Drop | undefined {
  const policy = DROP_POLICY.exec(statement)?.groups;
  if (policy !== undefined) {
    return { type: "policy", name: unquote(policy.name!), table: keyIn(policy.table!) };
  }

  const groups = (DROP_PART.exec(statement) ?? DROP_RELATION.exec(statement))?.groups;
  if (groups === undefined) return undefined;
  return {
    type: groups.type!.toLowerCase() as Drop["type"],
    name: keyIn(groups.name!),
    ...groups.table && { table: keyIn(groups.table) },
  };
}

/** Reads a statement that renames something. */
export function readRename(statement: string): Rename | undefined {
  const groups = RENAME.exec(statement)?.groups;
  if (groups === undefined) return undefined;
  const column = groups.column === undefined ? undefined : unquote(groups.column);
  return { table: keyIn(groups.table!), column, name: unquote(groups.name!) };
}

/** Whether a statement that none of these functions reads may replace a definition. */
export function mayRedefine(statement: string): boolean {
  return /^(?:ALTER|DROP|DO|CREATE\s+OR)\b/i.test(statement) &&
    !/^(?:ALTER (?:TYPE|SEQUENCE) |ALTER INDEX .* RENAME TO |DO \$enum\$)/.test(statement) &&
    !SWITCHES_GUARD.test(statement);
}

/** Returns the statement of an enumeration's check with other labels. */
export function withLabels({ statement }: Definition, labels: readonly string[]): string {
  const { value } = ADD_CONSTRAINT.exec(statement)!.groups!;
  const { column } = LABELS.exec(value!)!.groups!;
  const head = statement.slice(0, statement.lastIndexOf(value!));
  const list = labels.map((label) => `${label}::text`).join(", ");
  return `${head}((${column} = ${labels.length === 1 ? list : `ANY (ARRAY[${list}])`}));`;
}

/** The names of the columns that a text creates a table with; `undefined` if it does not create it. */
export function createdColumns(statements: readonly string[], table: string): string[] | undefined {
  const create = pattern(String.raw`CREATE TABLE (?<name>${RELATION}) \(.*`);
  const statement = statements.find((one) => keyIn(create.exec(one)?.groups?.name ?? "") === table);
  return statement && itemsOf(statement).written.map((item) => unquote(tokensOf(item)[0] ?? "")) ||
    undefined;
}
