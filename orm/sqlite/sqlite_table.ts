import { itemsOf, normalize, tokensOf, unquote, writeTokens } from "../sql_text/sql_tokens.ts";
import type { ValueKind } from "../values/value_kind.ts";
import {
  commentedKinds,
  impliedKind,
  kindComment,
  KINDS_VERSIONS,
  kindsMark,
  kindsVersion,
} from "./sqlite_kinds.ts";
import { isLimited, isSameSize, type Size } from "./sqlite_sizes.ts";
import { quotedExpression } from "./_decimal_definition.ts";
import { portable } from "./sqlite_portable.ts";

/** Something that a column's definition or a table's says: a part of its text, and what it means. */
export interface Clause {
  readonly kind:
    | "primary key"
    | "not null"
    | "unique"
    | "check"
    | "default"
    | "collate"
    | "references"
    | "generated"
    | "null";
  /** The text, with the constraint's name where it has one. */
  readonly written: string;
  /** The same for clauses that mean the same. */
  readonly meaning: string;
  /** For an exact generated column, the meaning of the plain one that it need not replace. */
  readonly plainMeaning?: string | undefined;
}

/** A column as a CREATE TABLE defines it. */
export interface ParsedColumn {
  readonly name: string;
  /** The name as it is written. */
  readonly written: string;
  readonly type: string;
  /** The kind of its values, where the table records it. */
  readonly kind: ValueKind | undefined;
  /** Their size, where the table records it. */
  readonly size: Size | undefined;
  readonly clauses: readonly Clause[];
}

/** A CREATE TABLE in parts. */
export interface ParsedTable {
  readonly columns: readonly ParsedColumn[];
  readonly constraints: readonly Clause[];
  /** What follows the definitions: STRICT, WITHOUT ROWID. */
  readonly tail: string;
  /** What its comments record; one of `KINDS_VERSIONS`. */
  readonly version: number;
}

const STARTS =
  /^(?:CONSTRAINT|PRIMARY|NOT|NULL|UNIQUE|CHECK|DEFAULT|COLLATE|REFERENCES|GENERATED|AS|FOREIGN)$/i;

/** A place in a list of tokens. */
class Reader {
  readonly tokens: readonly string[];
  at = 0;

  constructor(tokens: readonly string[]) {
    this.tokens = tokens;
  }

  /** The next word in capitals; empty at the end. */
  get next(): string {
    return this.tokens[this.at]?.toUpperCase() ?? "";
  }

  /** Passes over the word, if it is next. */
  skip(...words: string[]): boolean {
    if (!words.every((word, index) => this.tokens[this.at + index]?.toUpperCase() === word)) {
      return false;
    }
    this.at += words.length;
    return true;
  }

  /** Passes over what stands in parentheses, and gives it without them. */
  parentheses(): string {
    const start = this.at;
    let depth = 0;
    do {
      if (this.tokens[this.at] === "(") depth++;
      else if (this.tokens[this.at] === ")") depth--;
      this.at++;
    } while (depth > 0 && this.at < this.tokens.length);
    return writeTokens(this.tokens.slice(start + 1, this.at - 1));
  }

  conflict(): void {
    if (this.skip("ON", "CONFLICT")) this.at++;
  }

  from(start: number): string {
    return writeTokens(this.tokens.slice(start, this.at));
  }
}

/** An expression in a form that is the same whatever the parentheses around it. */
function meaningOf(expression: string): string {
  let text = normalize(portable(expression));
  for (;;) {
    const tokens = text.split(" ");
    if (tokens[0] !== "(" || tokens.at(-1) !== ")") return text;
    let depth = 0;
    const end = tokens.findIndex((token) =>
      token === "(" ? ++depth === 0 : token === ")" && --depth === 0
    );
    if (end !== tokens.length - 1) return text;
    text = tokens.slice(1, -1).join(" ");
  }
}

/** Spellings of the present moment: what is a default stays one. */
const PRESENT =
  /^(?:current_timestamp|datetime \( 'now' \)|strftime \( '%Y-%m-%dT%H:%M:%fZ' , 'now' \))$/;

/** The present day and time of day, in whose place a stored default may have the present moment. */
const PRESENT_PART =
  /^(?:date \( 'now' \)|rtrim \( rtrim \( strftime \( '%H:%M:%f' , 'now' \) , '0' \) , '\.' \))$/;

function defaultMeaning(text: string): string {
  // SQLite takes a default in double quotes as a text.
  const meaning = meaningOf(text.replace(/^"([^']*)"$/, "'$1'")).replace(/^([+-]) (?=[\d.])/, "$1");
  if (PRESENT.test(meaning) || PRESENT_PART.test(meaning)) return "now";
  return { false: "0", true: "1" }[meaning] ?? meaning.replace(/^'(-?\d+(?:\.\d+)?)'$/, "$1");
}

const names = (list: string) =>
  tokensOf(list).filter((token) => !/^(?:,|ASC|DESC)$/i.test(token))
    .map((token) => unquote(token).toLowerCase()).join(",");

/** Reads a foreign key from REFERENCES on; `columns` are those here. */
function readReference(reader: Reader, columns: string): string {
  reader.at++;
  const table = unquote(reader.tokens[reader.at++] ?? "").toLowerCase();
  const targets = reader.next === "(" ? names(reader.parentheses()) : "";
  const actions: Record<string, string> = {};
  for (;;) {
    if (reader.skip("ON")) {
      const event = reader.next;
      reader.at++;
      const start = reader.at;
      reader.at += reader.next === "SET" || reader.next === "NO" ? 2 : 1;
      actions[event] = reader.from(start).toUpperCase();
    } else if (reader.skip("MATCH")) reader.at++;
    else if (reader.skip("NOT", "DEFERRABLE") || reader.skip("DEFERRABLE")) {
      if (reader.skip("INITIALLY")) reader.at++;
    } else break;
  }
  const action = (event: string) =>
    actions[event] === undefined || actions[event] === "NO ACTION"
      ? ""
      : ` ${event} ${actions[event]}`;
  return `${columns} to ${table}(${targets})${action("DELETE")}${action("UPDATE")}`;
}

function readClause(reader: Reader, column: string): Clause {
  const start = reader.at;
  if (reader.skip("CONSTRAINT")) reader.at++;
  const done = (kind: Clause["kind"], meaning: string): Clause => ({
    kind,
    meaning,
    written: reader.from(start),
  });
  const list = () => reader.next === "(" ? names(reader.parentheses()) : column;
  if (reader.skip("PRIMARY", "KEY")) {
    const columns = list();
    if (reader.next === "ASC" || reader.next === "DESC") reader.at++;
    reader.conflict();
    reader.skip("AUTOINCREMENT");
    return done("primary key", columns);
  }
  if (reader.skip("NOT", "NULL")) {
    reader.conflict();
    return done("not null", "");
  }
  if (reader.skip("NULL")) return done("null", "");
  if (reader.skip("UNIQUE")) {
    const columns = list();
    reader.conflict();
    return done("unique", columns);
  }
  if (reader.skip("CHECK")) {
    const condition = reader.parentheses();
    reader.conflict();
    // A stored check may call our functions, which other programs lack; a rebuild replaces them.
    return { kind: "check", meaning: meaningOf(condition), written: portable(reader.from(start)) };
  }
  if (reader.skip("DEFAULT")) {
    const from = reader.at;
    if (reader.next === "(") reader.parentheses();
    else reader.at += /^[+-]$/.test(reader.next) ? 2 : 1;
    return done("default", defaultMeaning(reader.from(from)));
  }
  if (reader.skip("COLLATE")) {
    reader.at++;
    return done("collate", unquote(reader.tokens[reader.at - 1] ?? "").toUpperCase());
  }
  if (reader.next === "REFERENCES") return done("references", readReference(reader, column));
  if (reader.skip("FOREIGN", "KEY")) {
    const columns = names(reader.parentheses());
    return done("references", readReference(reader, columns));
  }
  reader.skip("GENERATED", "ALWAYS");
  if (reader.skip("AS")) {
    const expression = reader.parentheses();
    reader.skip("VIRTUAL");
    const stored = reader.skip("STORED");
    const meaning = (text: string) => `${meaningOf(text)}${stored ? " stored" : ""}`;
    const quoted = quotedExpression(expression);
    return { ...done("generated", meaning(expression)), plainMeaning: quoted && meaning(quoted) };
  }
  // Something of a later SQLite: it is kept as it is.
  reader.at++;
  return done("null", reader.from(start));
}

/** Generated names are always quoted, which tells them from most that people write. */
const isQuoted = (written: string) => written.startsWith('"');

const TABLE_CLAUSE = /^(?:CONSTRAINT|PRIMARY|UNIQUE|CHECK|FOREIGN)$/i;

/** Reads a CREATE TABLE as SQLite keeps it. */
export function parseTable(sql: string): ParsedTable {
  const { written, tail } = itemsOf(sql);
  const kinds = commentedKinds(sql);
  const version = kindsVersion(sql);
  const columns: ParsedColumn[] = [];
  const constraints: Clause[] = [];
  for (const item of written) {
    const reader = new Reader(tokensOf(item));
    if (columns.length > 0 && TABLE_CLAUSE.test(reader.next)) {
      // Constraints may follow each other without a comma.
      while (reader.at < reader.tokens.length) constraints.push(readClause(reader, ""));
      continue;
    }
    const name = (reader.tokens[reader.at++] ?? "").replace(/^'(\w+)'$/, '"$1"');
    const start = reader.at;
    while (reader.at < reader.tokens.length && !STARTS.test(reader.next)) {
      if (reader.next === "(") reader.parentheses();
      else reader.at++;
    }
    const type = reader.from(start);
    const clauses: Clause[] = [];
    while (reader.at < reader.tokens.length) {
      clauses.push(readClause(reader, unquote(name).toLowerCase()));
    }
    // A column that was added by hand may hold any kind.
    const isRecorded = version >= KINDS_VERSIONS.kinds && isQuoted(name);
    const commented = kinds.get(unquote(name));
    const kind = commented?.kind ?? (isRecorded ? impliedKind(type) : undefined);
    const hasKnownSize = kind !== undefined && version >= KINDS_VERSIONS.sizes;
    const size = commented?.size ?? (hasKnownSize ? {} : undefined);
    columns.push({ name: unquote(name), written: name, type, kind, size, clauses });
  }
  return { columns, constraints, tail, version };
}

/** The parts of a table that several columns may share, wherever they are written. */
const SHARED: ReadonlySet<Clause["kind"]> = new Set([
  "primary key",
  "unique",
  "check",
  "references",
]);

/** Everything that a table's keys, uniques, checks and foreign keys mean. */
export function sharedClauses(table: ParsedTable): Clause[] {
  return [...table.columns.flatMap(({ clauses }) => clauses), ...table.constraints]
    .filter(({ kind }) => SHARED.has(kind));
}

const keyOf = ({ kind, meaning }: Clause) => `${kind} ${meaning}`;

/** Whether a clause says what others say. */
export function isAmong(clause: Clause, others: readonly Clause[]): boolean {
  // A foreign key that names no columns of its target means the primary key.
  const implied = (one: Clause) =>
    one.kind === "references" && keyOf(one).replace(/\([^()]*\)(?=[A-Z ]*$)/, "()");
  const key = keyOf(clause);
  return others.some((other) =>
    keyOf(other) === key || implied(other) === key || keyOf(other) === implied(clause)
  );
}

/** A table's column, whatever the case of its name. */
export function columnNamed(table: ParsedTable, name: string): ParsedColumn | undefined {
  return table.columns.find((one) => one.name.toLowerCase() === name.toLowerCase());
}

/** Whether the database computes a column. */
export const isGenerated = (column: ParsedColumn): boolean =>
  find(column, "generated") !== undefined;

function find(column: ParsedColumn, kind: Clause["kind"]): Clause | undefined {
  return column.clauses.find((clause) => clause.kind === kind);
}

/** Whether a column's size may change. Nothing is assumed of a column whose kind is not recorded. */
export function changesSize(source: ParsedColumn, target: ParsedColumn): boolean {
  if (source.kind === undefined || target.size === undefined) return false;
  return source.size === undefined ? isLimited(target.size) : !isSameSize(source.size, target.size);
}

function isSameExpression(source: Clause | undefined, target: Clause | undefined): boolean {
  if (source === undefined || target === undefined) return source === target;
  return source.meaning === target.meaning || source.meaning === target.plainMeaning ||
    source.plainMeaning === target.meaning;
}

/** Whether a column is what a model says, but for what a model cannot say. */
export function isSameColumn(source: ParsedColumn, target: ParsedColumn, inKey: boolean): boolean {
  const collation = find(target, "collate");
  return normalize(source.type) === normalize(target.type) &&
    (source.kind ?? target.kind) === (target.kind ?? source.kind) &&
    !changesSize(source, target) &&
    (inKey ||
      (find(source, "not null") === undefined) === (find(target, "not null") === undefined)) &&
    find(source, "default")?.meaning === find(target, "default")?.meaning &&
    isSameExpression(find(source, "generated"), find(target, "generated")) &&
    (collation === undefined || collation.meaning === find(source, "collate")?.meaning);
}

/** The clauses of one column that the merged table gets: those that are there, where they say the same. */
function mergeColumn(
  source: ParsedColumn | undefined,
  target: ParsedColumn,
  keeps: (clause: Clause) => boolean,
  adds: (clause: Clause) => boolean,
): string {
  const clauses: Clause[] = [];
  for (const clause of source?.clauses ?? []) {
    const other = find(target, clause.kind);
    if (
      SHARED.has(clause.kind) ? keeps(clause) : clause.kind === "collate" && other === undefined
    ) {
      clauses.push(clause);
    } else if (
      !SHARED.has(clause.kind) && other?.meaning === clause.meaning &&
      (clause.kind !== "default" || normalize(clause.written) === normalize(other.written))
    ) clauses.push(clause);
  }
  for (const clause of target.clauses) {
    const isThere = clauses.some((one) =>
      one.kind === clause.kind && one.meaning === clause.meaning
    );
    if (!isThere && (!SHARED.has(clause.kind) || adds(clause))) clauses.push(clause);
  }
  const isSameType = source !== undefined && normalize(source.type) === normalize(target.type);
  const type = isSameType ? source.type : target.type;
  const fitted = isSameType ? clauses : clauses.map((clause) => numberedLike(target, clause));
  return writeColumn({ ...target, type, clauses: fitted });
}

const AUTOINCREMENT = /\s+AUTOINCREMENT$/i;

/** A key whose type changes keeps its clause, but numbers itself only if the new column does. */
function numberedLike(target: ParsedColumn, clause: Clause): Clause {
  if (clause.kind !== "primary key") return clause;
  const ending = find(target, "primary key")?.written.match(AUTOINCREMENT)?.[0] ?? "";
  // SQLite refuses to number a descending key.
  if (/\bKEY DESC\b/i.test(clause.written)) return clause;
  return { ...clause, written: clause.written.replace(AUTOINCREMENT, "") + ending };
}

/** The definition of a column. */
export function writeColumn({ written, type, kind, size, clauses }: ParsedColumn): string {
  const parts = [
    written,
    kindComment(kind, size, type),
    type,
    ...clauses.map((one) => one.written),
  ];
  return parts.filter((part) => part !== "").join(" ");
}

/** The part of a CREATE TABLE after the name. */
export function writeTable(lines: readonly string[], tail: string, version: number): string {
  const mark = kindsMark(version);
  return `(${mark}\n  ${lines.join(",\n  ")}\n) ${tail.toUpperCase()}`.trimEnd();
}

/**
 * The definitions of `wanted`, with everything that `present` has beyond `known`: a three-way merge of a
 * migration and of changes made by hand. Where both changed the same thing, the migration wins.
 */
export function withDrift(wanted: ParsedTable, known: ParsedTable, present: ParsedTable): string {
  const shared = [...sharedClauses(known), ...sharedClauses(wanted)];
  const columns = present.columns.flatMap((column) => {
    const [target, base] = [columnNamed(wanted, column.name), columnNamed(known, column.name)];
    if (base === undefined) return target ?? column;
    if (target === undefined) return [];
    const own = column.clauses.filter((clause) =>
      !isAmong(clause, [...base.clauses, ...shared]) &&
      (SHARED.has(clause.kind) ||
        find(base, clause.kind)?.meaning === find(target, clause.kind)?.meaning)
    );
    const kept = target.clauses.filter(({ kind }) =>
      SHARED.has(kind) || own.every((one) => one.kind !== kind)
    );
    const type = normalize(target.type) === normalize(base.type) ? column.type : target.type;
    return { ...target, type, clauses: [...kept, ...own] };
  });
  const added = wanted.columns.filter(({ name }) => !columnNamed(present, name));
  const constraints = [
    ...wanted.constraints,
    ...present.constraints.filter((one) => !isAmong(one, shared)),
  ];
  const lines = [
    ...[...columns, ...added].map(writeColumn),
    ...constraints.map((one) => one.written),
  ];
  return writeTable(
    lines,
    present.tail === known.tail ? wanted.tail : present.tail,
    wanted.version,
  );
}

/**
 * The definitions of a table that has what a model says, and beside it what is there and a model cannot
 * say: names of constraints, collations, STRICT. Columns keep their order; new ones follow. `indexed` is
 * what unique indexes see to.
 */
export function mergeTables(
  source: ParsedTable,
  target: ParsedTable,
  indexed: readonly Clause[],
): string {
  const wanted = sharedClauses(target);
  const kept: Clause[] = [];
  const keeps = (clause: Clause) => {
    if (!isAmong(clause, wanted) || isAmong(clause, kept)) return false;
    kept.push(clause);
    return true;
  };
  const present = source.columns.filter(({ name }) => columnNamed(target, name) !== undefined);
  const added = target.columns.filter(({ name }) => columnNamed(source, name) === undefined);
  // What the table as a whole says is asked first for what its columns do not.
  const own = present.flatMap(({ clauses }) => clauses);
  const available = [...own, ...source.constraints, ...indexed];
  const whole = source.constraints.filter((clause) => !isAmong(clause, own) && keeps(clause));
  const adds = (clause: Clause) => {
    if (isAmong(clause, kept) || isAmong(clause, available)) return false;
    kept.push(clause);
    return true;
  };
  // A table written by hand keeps its text; comments come once a kind is known or a type changes.
  const isByHand = source.columns.every(({ kind }) => kind === undefined) &&
    !source.columns.every(({ written }) => isQuoted(written)) &&
    present.every(({ name, type }) =>
      normalize(type) === normalize(columnNamed(target, name)!.type)
    );
  const lines = [
    ...present.map((column) => {
      const one = columnNamed(target, column.name)!;
      return mergeColumn(column, isByHand ? { ...one, kind: undefined } : one, keeps, adds);
    }),
    ...added.map((column) => mergeColumn(undefined, column, keeps, adds)),
    ...whole.map(({ written }) => written),
    ...target.constraints.filter(adds).map(({ written }) => written),
  ];
  return writeTable(lines, source.tail, isByHand ? KINDS_VERSIONS.none : target.version);
}

/** How SQLite treats what is stored in a column of this type (section 3.1 of "Datatypes In SQLite"). */
export function affinityOf(type: string): "integer" | "text" | "blob" | "real" | "numeric" {
  if (/INT/i.test(type)) return "integer";
  if (/CHAR|CLOB|TEXT/i.test(type)) return "text";
  if (type === "" || /BLOB/i.test(type)) return "blob";
  return /REAL|FLOA|DOUB/i.test(type) ? "real" : "numeric";
}

/** Whether every value of one type is the same, or the same digits, in another. */
export function isWider(from: string, to: string): boolean {
  const [one, other] = [affinityOf(from), affinityOf(to)];
  return one === other || other === "blob" || (one === "integer" && other !== "real");
}
