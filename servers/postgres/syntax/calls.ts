// Function calls, the standard's special forms of them, and window definitions.
import { SqlError, unsupported } from "../sql_error.ts";
import type {
  Call,
  Direction,
  Expression,
  Frame,
  FrameBound,
  Name,
  SortItem,
  Window,
} from "./ast.ts";
import {
  identifier,
  label,
  operatorReference,
  optionValue,
  type Parser,
  syntaxError,
  words,
} from "./parser.ts";
import { expression, operand } from "./recursion.ts";
import { builtinType, typeModifiers } from "./type_names.ts";
import { xmlFunction } from "./xml.ts";
import { jsonFunction } from "./sql_json.ts";

const CLOCK_TYPES = new Map(
  Object.entries({
    current_date: "date",
    current_time: "timetz",
    current_timestamp: "timestamptz",
    localtime: "time",
    localtimestamp: "timestamp",
  }),
);
const SESSION_FUNCTIONS = new Map(
  Object.entries({
    current_user: "current_user",
    current_role: "current_user",
    user: "current_user",
    session_user: "session_user",
    current_catalog: "current_database",
    current_schema: "current_schema",
  }),
);
const TRIMS = { both: "btrim", leading: "ltrim", trailing: "rtrim" };
const WINDOW_CLAUSES = words("partition rows range groups");

export function builtinCall(name: string, args: Expression[], pos: number): Call {
  return { kind: "call", pos, name: { schema: "pg_catalog", name }, args, standard: true };
}

export function stringConstant(text: string, pos: number): Expression {
  return { kind: "literal", pos, type: "string", text };
}

function substringClauses(p: Parser): Expression[] {
  if (p.accept("similar")) return [expression(p), p.required("escape", expression)];
  let from = p.optional("from", expression);
  const count = p.optional("for", expression);
  if (count) {
    from ??= p.optional("from", expression) ??
      { kind: "literal", pos: p.pos, type: "number", text: "1" };
  }
  return [from, count].filter((arg) => arg !== undefined);
}

function overlayClauses(p: Parser): Expression[] {
  return ["placing", "from", "for"].flatMap((word) => p.optional(word, expression) ?? []);
}

/** SUBSTRING or OVERLAY, whose arguments are separated by keywords or else by commas. */
function keyedCall(p: Parser, name: "substring" | "overlay", pos: number): Call {
  const args = p.list(expression);
  if (args.length > 1) return { kind: "call", pos, name: { schema: "pg_catalog", name }, args };
  const clauses = name === "substring" ? substringClauses(p) : overlayClauses(p);
  return builtinCall(name, [...args, ...clauses], pos);
}

const SPECIAL_ARGUMENTS = new Map<string, (p: Parser) => Expression[]>([
  ["extract", (p) => [stringConstant(optionValue(p), p.pos), p.required("from", expression)]],
  ["position", (p) => [operand(p), p.required("in", operand)].reverse()],
  [
    "normalize",
    (p) => [expression(p), ...p.accept(",") ? [stringConstant(label(p).toUpperCase(), p.pos)] : []],
  ],
]);

function trim(p: Parser, pos: number): Call {
  const name = TRIMS[p.choose("both", "leading", "trailing") ?? "both"];
  const args = p.at("from") ? [] : p.list(expression);
  return builtinCall(name, p.accept("from") ? [...p.list(expression), ...args] : args, pos);
}

/** A function with syntax of its own, if one comes next. */
export function specialFunction(p: Parser): Expression | undefined {
  const { pos } = p;
  const name = p.keyword();
  const keyword = (value: Expression): Expression => ({
    kind: "keyword",
    pos,
    name,
    text: p.textFrom(pos).toUpperCase(),
    value,
  });
  if (p.accept("collation for")) {
    return builtinCall("pg_collation_for", [p.parenthesized(expression)], pos);
  }
  const clock = CLOCK_TYPES.get(name);
  if (clock && p.accept(name)) {
    return keyword({
      kind: "cast",
      pos,
      arg: builtinCall("now", [], pos),
      type: builtinType(clock, typeModifiers(p)),
    });
  }
  if (!p.at("(", 1)) {
    const target = name === "system_user" && p.version >= 16 ? name : SESSION_FUNCTIONS.get(name);
    return target && p.accept(name) ? keyword(builtinCall(target, [], pos)) : undefined;
  }
  p.refuse("treat");
  if (name.startsWith("xml")) return xmlFunction(p);
  const json = name.startsWith("json") && jsonFunction(p, orderBy);
  if (json) return json.kind === "call" && name.endsWith("agg") ? filterAndWindow(p, json) : json;
  if (p.acceptSince(17, "merge_action ( )")) return { kind: "mergeAction", pos };
  if (p.accept("trim")) return p.parenthesized(() => trim(p, pos));
  const keyed = p.choose("substring", "overlay");
  if (keyed) return p.parenthesized(() => keyedCall(p, keyed, pos));
  const args = SPECIAL_ARGUMENTS.get(name);
  return args && p.accept(name) ? builtinCall(name, p.parenthesized(args), pos) : undefined;
}

function callArguments(p: Parser, call: Call): void {
  call.star = p.accept("*");
  if (call.star || p.at(")")) return;
  call.distinct = p.choose("distinct", "all") === "distinct";
  do {
    call.variadic = p.accept("variadic");
    if (p.at("=>", 1) || p.at(":=", 1)) {
      (call.argNames ??= [])[call.args.length] = label(p);
      p.next();
    } else if (call.argNames) {
      throw syntaxError("positional argument cannot follow named argument", p.pos);
    }
    call.args.push(expression(p));
  } while (!call.variadic && p.accept(","));
  call.order = orderBy(p);
}

export function functionCall(p: Parser, name: Name, pos: number): Call {
  const call: Call = { kind: "call", pos, name, args: [] };
  p.parenthesized(() => callArguments(p, call));
  if (call.order && p.at("within group")) {
    throw syntaxError("cannot use multiple ORDER BY clauses with WITHIN GROUP", p.pos);
  }
  call.withinGroup = p.accept("within group");
  if (call.withinGroup) call.order = p.parenthesized(() => orderBy(p) ?? p.fail());
  return filterAndWindow(p, call);
}

function filterAndWindow(p: Parser, call: Call): Call {
  if (p.accept("filter")) call.filter = p.parenthesized(() => p.required("where", expression));
  if (p.accept("over")) call.over = p.at("(") ? windowDefinition(p) : identifier(p);
  return call;
}

export function direction(p: Parser): Direction {
  return withNulls(p, p.choose("asc", "desc") === "desc");
}

function withNulls(p: Parser, descending: boolean): Direction {
  const nulls = p.choose("nulls first", "nulls last");
  return { descending, nullsFirst: nulls ? nulls === "nulls first" : descending };
}

function sortItem(p: Parser): SortItem {
  const expr = expression(p);
  if (!p.accept("using")) return { expr, ...direction(p) };

  const { pos } = p;
  const { schema = "pg_catalog", name } = p.accept("operator")
    ? p.parenthesized(operatorReference)
    : operatorReference(p);
  if (schema === "pg_catalog" && (name === "~<~" || name === "~>~")) {
    return { expr, patternOperator: name, ...withNulls(p, name === "~>~") };
  }
  if (schema === "pg_catalog" && (name === "<" || name === ">")) {
    return { expr, ...withNulls(p, name === ">") };
  }
  if (!["=", "<>", "<=", ">=", "~<=~", "~>=~"].includes(name)) {
    throw unsupported("ORDER BY USING with this operator", pos);
  }
  throw new SqlError("42809", `operator ${name} is not a valid ordering operator`, {
    hint: "USING takes the less-than or greater-than operator of a btree family.",
    position: pos,
  });
}

export function orderBy(p: Parser): SortItem[] | undefined {
  return p.optional("order by", () => p.list(sortItem));
}

function frameBound(p: Parser): FrameBound {
  if (p.accept("current row")) return { side: 0 };
  const offset = p.choose("unbounded preceding", "unbounded following") ?? expression(p);
  if (typeof offset === "string") return { side: offset.endsWith("preceding") ? -1 : 1 };
  return {
    offset,
    side: (p.choose("preceding", "following") ?? p.fail()) === "preceding" ? -1 : 1,
  };
}

function frame(p: Parser): Frame | undefined {
  const unit = p.choose("rows", "range", "groups");
  if (!unit) return undefined;
  const between = p.accept("between");
  const position = p.pos;
  const start = frameBound(p);
  const end: FrameBound = between ? p.required("and", frameBound) : { side: 0 };
  const invalid = (message: string) => new SqlError("42P20", message, { position });
  if (start.side > 0 && !start.offset) throw invalid("frame start cannot be UNBOUNDED FOLLOWING");
  if (end.side < 0 && !end.offset) throw invalid("frame end cannot be UNBOUNDED PRECEDING");
  if (start.side > end.side) {
    throw invalid(
      `frame starting from ${start.side ? "following" : "current"} row cannot have preceding rows`,
    );
  }
  const exclude = p.accept("exclude")
    ? p.choose("current row", "group", "ties", "no others") ?? p.fail()
    : "no others";
  return { unit, start, end, exclude, isShort: !between };
}

export function windowDefinition(p: Parser): Window {
  const { pos } = p;
  return p.parenthesized(() => ({
    pos,
    base: p.atIdentifier() && !WINDOW_CLAUSES.has(p.keyword()) ? identifier(p) : undefined,
    partition: p.accept("partition by") ? p.list(expression) : [],
    order: orderBy(p) ?? [],
    frame: frame(p),
  }));
}
