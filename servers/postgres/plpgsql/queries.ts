// Finds where a piece of SQL in a routine ends, and parses it.
import { VERSION_COLUMN } from "../analyzer/system_columns.ts";
import { SqlError } from "../sql_error.ts";
import { parseWhole } from "../syntax/grammar.ts";
import { type Parser, syntaxError } from "../syntax/parser.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import { statement } from "../syntax/statements.ts";
import type { Query } from "./ast.ts";

const SELECT = "SELECT ";
const SYSTEM_FIELD = /\.\s*(?:tableoid|ctid|[xc]min|[xc]max)\b/i;
const deferringParsers = new WeakSet<Parser>();

/** A piece of the body, and its position there. */
export interface Passage {
  text: string;
  pos: number;
  hasSubquery: boolean;
}

/** An error that quotes the next token. */
export function errorAt(p: Parser, problem: string): SqlError {
  const { kind, start, end } = p.peek();
  const place = kind === "end" ? "end of input" : `or near "${p.source.slice(start, end)}"`;
  return syntaxError(`${problem} at ${place}`, p.pos);
}

/** The SQL up to a semicolon or one of `ends` outside of brackets. */
export function readUntil(p: Parser, ...ends: string[]): Passage {
  const { pos } = p;
  const isEnd = () =>
    p.at(";") ||
    (ends.includes(p.keyword()) && !p.at("insert into", -1) && !p.at("merge into", -1));

  // Only the actions of a rule have semicolons within parentheses.
  const isCreation = p.at("create");
  let hasSubquery = false;
  /** The open BEGIN ATOMIC of a routine that it creates, and each open CASE within that. */
  let blocks = 0;
  for (let depth = 0; depth > 0 || blocks > 0 || !isEnd(); p.next()) {
    if (depth === 0 && isCreation) {
      if (p.at("begin atomic") || (blocks > 0 && p.at("case"))) blocks++;
      else if (blocks > 0 && p.at("end")) blocks--;
    }
    if (p.at("(") || p.at("[")) depth++;
    else if (p.at(")") || p.at("]")) depth--;
    if (depth < 0 || (depth > 0 && p.at(";") && !isCreation)) {
      throw errorAt(p, "mismatched parentheses");
    }
    hasSubquery ||= p.at("select") || p.at("( values") || p.at("( table");
  }
  return { text: p.textFrom(pos), pos, hasSubquery };
}

/** Makes the syntax errors in a body's queries wait until those queries run. */
export function deferSyntaxErrors(p: Parser): void {
  deferringParsers.add(p);
}

/** Parses `text`, in which position 1 is `pos` of the body. */
export function parseSql(p: Parser, text: string, pos: number): Statement {
  try {
    return parseWhole(text, statement, p.version);
  } catch (error) {
    if (error instanceof SqlError && error.fields.position) error.fields.position += pos - 1;
    throw error;
  }
}

function parseQuery(p: Parser, text: string, pos: number): Query["statement"] {
  if (!deferringParsers.has(p)) return parseSql(p, text, pos);

  try {
    return parseWhole(text, statement, p.version);
  } catch (error) {
    if (error instanceof SqlError) return error;
    throw error;
  }
}

/**
 * The record that `SELECT * FROM table` fills has the system columns of its row. They are fetched
 * only for routines that may read one.
 */
function withRowVersion(p: Parser, parsed: Statement): Statement {
  if (parsed.kind !== "plannable" || parsed.query.kind !== "select") return parsed;
  const { query, query: { targets, from } } = parsed, first = targets[0]?.expr;
  const isWholeRow = targets.length === 1 && first?.kind === "column" && first.star &&
    from.length === 1 && from[0]!.kind === "table" && !query.distinct && !query.groupBy;
  if (!isWholeRow || !SYSTEM_FIELD.test(p.source)) return parsed;

  const expr = { ...first, names: [VERSION_COLUMN], star: false };
  return { ...parsed, query: { ...query, targets: [...targets, { expr, alias: VERSION_COLUMN }] } };
}

export function statementOf(p: Parser, { text, pos }: Omit<Passage, "hasSubquery">): Query {
  const parsed = parseQuery(p, text, pos);
  return { statement: parsed, role: "statement", text, shift: 0, isSimple: false };
}

/** A statement whose rows are assigned to variables. */
export function rowSourceOf(p: Parser, passage: Omit<Passage, "hasSubquery">): Query {
  const query = statementOf(p, passage);
  if (query.statement instanceof SqlError) return query;
  return { ...query, statement: withRowVersion(p, query.statement) };
}

export function expressionOf(p: Parser, { text, pos, hasSubquery }: Passage): Query {
  const parsed = parseQuery(p, SELECT + text, pos - SELECT.length);
  const isSimple = !hasSubquery && !(parsed instanceof SqlError) && parsed.kind === "plannable" &&
    parsed.query.kind === "select" &&
    parsed.query.from.length === 0 && !parsed.query.where;
  return { statement: parsed, role: "expression", text, shift: -SELECT.length, isSimple };
}

/** An expression that ends at a semicolon or one of `ends`. */
export function expression(p: Parser, ...ends: string[]): Query {
  const passage = readUntil(p, ...ends);
  if (!passage.text) throw errorAt(p, "missing expression");
  return expressionOf(p, passage);
}

/** An expression that the keyword `end` must follow. */
export function passageBefore(p: Parser, end: string): Passage {
  const passage = readUntil(p, end);
  if (!p.at(end)) {
    throw syntaxError(`missing "${end.toUpperCase()}" at end of SQL expression`, p.pos);
  }
  if (!passage.text) throw errorAt(p, "missing expression");
  return passage;
}

export function expressionBefore(p: Parser, end: string): Query {
  return expressionOf(p, passageBefore(p, end));
}
