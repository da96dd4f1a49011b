// PostgreSQL 15, chapter 43.
import { SqlError } from "../sql_error.ts";
import type { ColumnTarget, Of } from "../syntax/ast.ts";
import { indirections } from "../syntax/expressions.ts";
import { parseWhole } from "../syntax/grammar.ts";
import { columnTarget } from "../syntax/modifications.ts";
import {
  dottedNames,
  identifier,
  label,
  type Parser,
  qualifiedName,
  signedNumber,
  syntaxError,
  words,
} from "../syntax/parser.ts";
import type { Statement } from "../syntax/statement_ast.ts";
import { builtinType, typeName } from "../syntax/type_names.ts";
import {
  type Action,
  type BoundCursor,
  CASE_SUBJECT,
  type CursorArgument,
  type Declaration,
  type DeclaredType,
  type Iteration,
  type Program,
  type Query,
  type Source,
  type Step,
} from "./ast.ts";
import { conditionCode } from "./conditions.ts";
import { CURRENT_ITEMS, STACKED_ITEMS } from "./diagnostics.ts";
import {
  deferSyntaxErrors,
  errorAt,
  expression,
  expressionBefore,
  expressionOf,
  parseSql,
  passageBefore,
  readUntil,
  rowSourceOf,
  statementOf,
} from "./queries.ts";

const LIST_ENDS = words("end else elsif elseif when exception");
const RESERVED = words(
  `all begin by case declare else end execute for foreach from if in into loop not null or strict
  then to using when while`,
);
const RAISE_OPTIONS = words("message detail hint errcode column constraint datatype table schema");

function usingList(p: Parser, end: string): Query[] {
  return p.accept("using") ? p.list(() => expression(p, ",", "using", end)) : [];
}

/** `parse` reads a statement that is not dynamic. */
function source(p: Parser, parse = statementOf): Source {
  if (!p.accept("execute")) return parse(p, readUntil(p, "loop"));
  return { command: expression(p, "using", "loop"), using: usingList(p, "loop") };
}

/** A variable, a part of one, or a parameter by its number. */
function target(p: Parser): ColumnTarget {
  if (p.peek().kind !== "param") return columnTarget(p);
  return { pos: p.pos, name: `$${p.next().text}`, path: indirections(p) };
}

function into(p: Parser): { strict: boolean; into: ColumnTarget[] } | undefined {
  return p.optional("into", () => ({ strict: p.accept("strict"), into: p.list(target) }));
}

function variableNames(p: Parser): string[] {
  return p.peek().kind === "param" ? [`$${p.next().text}`] : dottedNames(p);
}

function declaredType(p: Parser): DeclaredType {
  if (p.at(";") || p.at(":=")) throw errorAt(p, "missing data type declaration");
  const copied = p.attempt(() => {
    const names = variableNames(p);
    const kind = p.accept("%") ? p.choose("type", "rowtype") : undefined;
    return kind && { kind, names };
  });
  if (!copied) return { kind: "named", name: typeName(p) };
  return { ...copied, array: p.acceptSince(17, "[ ]") || p.acceptSince(17, "array") };
}

function canScroll(p: Parser): boolean {
  return p.choose("scroll", "no scroll") !== "no scroll";
}

function boundCursor(p: Parser): BoundCursor {
  const scroll = canScroll(p);
  p.expect("cursor");
  const parameters = p.at("(")
    ? p.tuple(() => ({ pos: p.pos, name: identifier(p), type: declaredType(p) }))
    : [];
  if (!p.accept("is")) p.expect("for");
  return { scroll, parameters, query: statementOf(p, readUntil(p)) };
}

function cursorArgument(p: Parser): CursorArgument {
  const isNamed = p.at(":=", 1) || (p.version >= 18 && p.at("=>", 1));
  const name = isNamed ? label(p) : undefined;
  if (isNamed) p.next();

  // Only PostgreSQL's simple expressions have no line in a context, and arguments are never those.
  return { name, value: { ...expression(p, ",", ")"), isSimple: false } };
}

function cursorCall(p: Parser): { name: string; args: CursorArgument[] } {
  return { name: target(p).name, args: p.at("(") ? p.tuple(cursorArgument) : [] };
}

function declaration(p: Parser): Declaration {
  if (p.at("<<")) throw syntaxError("block label must be placed before DECLARE, not after", p.pos);
  if (RESERVED.has(p.keyword())) p.fail();
  const head = { pos: p.pos, name: label(p) };
  if (p.accept("alias for")) return { ...head, kind: "alias", original: variableNames(p) };

  const variable = { ...head, kind: "variable", constant: p.accept("constant") } as const;
  if (p.at("cursor") || p.at("scroll") || p.at("no scroll")) {
    const type = { kind: "named", name: builtinType("refcursor") } as const;
    return { ...variable, type, notNull: false, cursor: boundCursor(p) };
  }
  return {
    ...variable,
    type: declaredType(p),
    collation: p.optional("collate", qualifiedName),
    notNull: p.accept("not null"),
    initial: p.choose(":=", "=", "default") && expression(p),
  };
}

function steps(p: Parser): Step[] {
  const list = [];
  while (!LIST_ENDS.has(p.keyword())) {
    if (!p.accept("null")) list.push(step(p));
    p.expect(";");
  }
  return list;
}

/** The name of a condition, or an SQLSTATE. */
function condition(p: Parser): string {
  if (!p.accept("sqlstate")) return label(p);
  if (p.peek().kind !== "string") p.fail();
  if (!/^[\dA-Z]{5}$/.test(p.peek().text)) throw errorAt(p, "invalid SQLSTATE code");
  return p.next().text;
}

function handler(p: Parser): { conditions: string[]; body: Step[] } {
  const conditions = [];
  p.expect("when");
  do conditions.push(p.choose("others") ?? conditionCode(condition(p))); while (p.accept("or"));
  return { conditions, body: p.required("then", steps) };
}

function endLabel(p: Parser, name: string | undefined): void {
  if (!p.atIdentifier()) return;
  const { pos } = p, given = identifier(p);
  if (given === name) return;
  const problem = name ? `differs from block's label "${name}"` : "specified for unlabeled block";
  throw syntaxError(`end label "${given}" ${problem}`, pos);
}

function block(p: Parser, name: string | undefined): Action {
  const declarations = [];
  if (!p.at("begin")) p.expect("declare");
  while (!p.accept("begin")) {
    if (p.accept("declare")) continue;
    declarations.push(declaration(p));
    p.expect(";");
  }

  const body = steps(p), handlers = [];
  if (p.accept("exception")) {
    do handlers.push(handler(p)); while (p.at("when"));
  }

  p.expect("end");
  endLabel(p, name);
  return { kind: "block", label: name, declarations, body, handlers };
}

/** The test of a WHEN clause of a simple CASE. */
function caseTest(p: Parser): Query {
  const list = passageBefore(p, "then"), start = `"${CASE_SUBJECT}" IN (`;
  return expressionOf(p, { ...list, text: `${start}${list.text})`, pos: list.pos - start.length });
}

function branch(p: Parser, word: "if" | "case"): Action {
  const subject = word === "case" && !p.at("when") ? expressionBefore(p, "when") : undefined;
  const conditions = [], bodies = [];
  if (word === "case") p.expect("when");
  do {
    conditions.push(subject ? caseTest(p) : expressionBefore(p, "then"));
    bodies.push(p.required("then", steps));
  } while (word === "if" ? p.choose("elsif", "elseif") : p.accept("when"));

  const otherwise = p.optional("else", steps) ?? (word === "if" ? [] : undefined);
  p.expect(`end ${word}`);
  return { kind: "branch", subject, conditions, bodies, otherwise };
}

/** What follows `FOR targets IN`. */
function forIteration(p: Parser, targets: ColumnTarget[]): Iteration {
  const { pos } = p, reverse = p.accept("reverse");
  const first = p.attempt(() => {
    const passage = readUntil(p, "..", "loop");
    return p.accept("..") ? passage : undefined;
  });
  if (first) {
    const bounds = [expressionOf(p, first), expression(p, "by", "loop")];
    if (p.accept("by")) bounds.push(expressionBefore(p, "loop"));
    return { kind: "range", targets, reverse, bounds };
  }
  if (reverse) throw syntaxError("cannot specify REVERSE in query FOR loop", pos);

  const isCursor = p.atIdentifier() && !["values", "execute", "explain"].includes(p.keyword()) &&
    (p.at("(", 1) || p.at("loop", 1));
  if (isCursor) return { kind: "cursor", targets, ...cursorCall(p) };
  return { kind: "query", targets, source: source(p, rowSourceOf) };
}

function iteration(p: Parser): Iteration {
  const word = p.choose("for", "foreach");
  if (!word) {
    return { kind: "while", condition: p.optional("while", () => expressionBefore(p, "loop")) };
  }

  const targets = p.list(target);
  const slice = Number(p.optional("slice", signedNumber) ?? 0);
  p.expect("in");
  if (word === "for") return forIteration(p, targets);

  p.expect("array");
  return { kind: "array", slice, targets, array: expressionBefore(p, "loop") };
}

function loop(p: Parser, name: string | undefined): Action {
  const head = iteration(p), body = p.required("loop", steps);
  p.expect("end loop");
  endLabel(p, name);
  return { kind: "loop", label: name, iteration: head, body };
}

function raiseOption(p: Parser): [string, Query] {
  if (!RAISE_OPTIONS.has(p.keyword())) throw errorAt(p, "unrecognized RAISE statement option");
  return [p.next().text, p.choose("=", ":=") ? expression(p, ",") : p.fail()];
}

function raise(p: Parser): Action {
  const level = p.choose("debug", "log", "info", "notice", "warning", "exception");
  const format = p.peek().kind === "string" ? p.next().text : undefined;
  const isNamed = format === undefined && !p.at("using") && (level || !p.at(";"));
  const name = isNamed ? condition(p) : undefined;
  if (name) conditionCode(name);

  const args = p.accept(",") ? p.list(() => expression(p, ",", "using")) : [];
  const wanted = format?.match(/%%?/g)?.filter((mark) => mark === "%").length ?? 0;
  if (args.length !== wanted) {
    const amount = args.length < wanted ? "few" : "many";
    throw syntaxError(`too ${amount} parameters specified for RAISE`);
  }

  const options = p.accept("using") ? p.list(raiseOption) : [];
  return { kind: "raise", level: level ?? "exception", format, condition: name, args, options };
}

function diagnostics(p: Parser): Action {
  const area = p.choose("current", "stacked") ?? "current", stacked = area === "stacked";
  const item = () => {
    const name = p.keyword(), { pos } = p;
    const isCurrent = CURRENT_ITEMS.has(name) && (name !== "pg_routine_oid" || p.version >= 16);
    if (!isCurrent && !STACKED_ITEMS.has(name)) {
      throw errorAt(p, "unrecognized GET DIAGNOSTICS item");
    }
    if (isCurrent === stacked && name !== "pg_context") {
      const command = `GET ${area.toUpperCase()} DIAGNOSTICS`;
      throw syntaxError(`diagnostics item ${name.toUpperCase()} is not allowed in ${command}`, pos);
    }
    return p.next().text;
  };

  p.expect("diagnostics");
  const items = p.list((): [ColumnTarget, string] => [
    target(p),
    p.choose("=", ":=") ? item() : p.fail(),
  ]);
  return { kind: "diagnostics", stacked, items };
}

/** FETCH, MOVE or CLOSE. */
function cursorUse(p: Parser): Action {
  const { pos } = p, verb = p.next().text;
  const hasWord = ["next", "prior", "first", "last", "all", "from", "in"].includes(p.keyword());
  const direction = p.choose("absolute", "relative", "forward", "backward");
  const isLast = p.at(";", 1) || p.at("into", 1);
  const hasCount = !hasWord && !isLast && !p.at("all") && !p.at("from") && !p.at("in");
  const count = hasCount ? expression(p, "from", "in") : undefined;

  const words = [verb, direction, count && "1"];
  while (!p.atStatementEnd() && !p.at(";", 1) && !p.at("into", 1)) words.push(p.next().text);
  const { name } = target(p);
  const sql = `${words.filter(Boolean).join(" ")} cursor_name`;
  const statement = parseSql(p, sql, pos) as Of<Statement, "fetch" | "close">;
  if (verb !== "fetch") return { kind: "useCursor", name, statement, count };

  const targets = into(p) ?? p.fail();
  if (statement.kind === "fetch" && statement.mode === "scan" && (count || words.includes("all"))) {
    throw new SqlError("0A000", "FETCH statement cannot return multiple rows", { position: pos });
  }
  return { kind: "useCursor", name, statement, count, into: targets.into };
}

function execute(p: Parser): Action {
  const command = expression(p, "into", "using");
  const targets = into(p), using = usingList(p, "into");
  return { kind: "sql", source: { command, using }, discard: true, ...targets ?? into(p) };
}

function perform(p: Parser): Action {
  const { pos } = p;
  p.expect("perform");
  readUntil(p);

  const text = `SELECT${p.textFrom(pos).slice("perform".length)}`;
  return { kind: "sql", source: statementOf(p, { text, pos: pos + 1 }), discard: true };
}

function sqlStatement(p: Parser): Action {
  if (p.at("table")) p.fail();
  const { pos } = p;
  readUntil(p, ...p.at("call") || p.at("import") ? [] : ["into"]);
  if (!p.at("into")) {
    return { kind: "sql", source: statementOf(p, { text: p.textFrom(pos), pos }) };
  }

  // Blanks take the place of the INTO clause, so that the rest keeps its positions.
  const before = p.source.slice(pos - 1, p.pos - 1);
  const targets = into(p), rest = readUntil(p, "into");
  if (p.at("into")) throw errorAt(p, "INTO specified more than once");

  const text = (before.padEnd(rest.pos - pos) + rest.text).trimEnd();
  return { kind: "sql", source: rowSourceOf(p, { text, pos }), ...targets };
}

function assignment(p: Parser): Action {
  const assigned = target(p);
  if (!p.choose(":=", "=")) p.fail();

  const { pos } = p, value = expression(p);
  return {
    kind: "assign",
    target: assigned,
    value: {
      ...value,
      role: "assignment",
      text: p.textFrom(assigned.pos),
      shift: value.shift + pos - assigned.pos,
    },
  };
}

function blockLabel(p: Parser): string | undefined {
  const name = p.optional("<<", label);
  if (name) p.expect(">>");
  return name;
}

function action(p: Parser, name: string | undefined): Action {
  if (p.at("declare") || p.at("begin")) return block(p, name);
  if (["loop", "while", "for", "foreach"].includes(p.keyword())) return loop(p, name);
  if (name) p.fail();
  if ([":=", "=", ".", "["].includes(p.keyword(1))) return assignment(p);
  if (p.at("fetch") || p.at("move") || p.at("close")) return cursorUse(p);
  if (p.at("perform")) return perform(p);

  const word = p.choose(
    "if",
    "case",
    "exit",
    "continue",
    "return query",
    "return next",
    "return",
    "raise",
    "assert",
    "get",
    "open",
    "execute",
    "commit",
    "rollback",
  );
  switch (word) {
    case "if":
    case "case":
      return branch(p, word);
    case "exit":
    case "continue":
      return {
        kind: word,
        label: p.at(";") || p.at("when") ? undefined : label(p),
        condition: p.optional("when", expression),
      };
    case "return query":
      return { kind: "returnQuery", source: source(p) };
    case "return":
    case "return next":
      return {
        kind: word === "return" ? word : "returnNext",
        value: p.at(";") ? undefined : expression(p),
      };
    case "raise":
      return raise(p);
    case "assert":
      return { kind: word, condition: expression(p, ","), message: p.optional(",", expression) };
    case "get":
      return diagnostics(p);
    case "open":
      return {
        kind: word,
        ...cursorCall(p),
        scroll: canScroll(p),
        source: p.optional("for", source),
      };
    case "execute":
      return execute(p);
    case "commit":
    case "rollback":
      return { kind: word, chain: p.choose("and chain", "and no chain") === "and chain" };
    default:
      return sqlStatement(p);
  }
}

function step(p: Parser): Step {
  const name = blockLabel(p);
  return { pos: p.pos, keyword: p.keyword(), ...action(p, name) };
}

function program(p: Parser): Program {
  let conflict, printsParameters;
  while (p.accept("#")) {
    if (p.accept("variable_conflict")) {
      conflict = p.choose("error", "use_variable", "use_column") ?? p.fail();
    } else if (p.accept("print_strict_params")) {
      printsParameters = (p.choose("on", "off") ?? p.fail()) === "on";
    } else {
      // It makes PostgreSQL write the syntax tree to its log, and changes nothing else.
      p.expect("option dump");
    }
  }

  const name = blockLabel(p);
  const root = { pos: p.pos, keyword: p.keyword(), ...block(p, name) };
  p.accept(";");
  return { root, conflict, printsParameters };
}

/** Without `checksSql`, only the syntax of PL/pgSQL itself must be right. */
export function parseProgram(body: string, version: number, checksSql: boolean): Program {
  return parseWhole(body, (p) => {
    if (!checksSql) deferSyntaxErrors(p);
    return program(p);
  }, version);
}
