import type { Expression, Indirection, Query, Subscript } from "./ast.ts";
import { builtinCall, functionCall, specialFunction, stringConstant } from "./calls.ts";
import {
  dottedNames,
  label,
  operatorReference,
  type Parser,
  qualifiedName,
  syntaxError,
  toName,
  words,
} from "./parser.ts";
import { atQuery, atQueryTail, query, queryTail } from "./queries.ts";
import { quoteIdentifier } from "./quote.ts";
import {
  atStandardType,
  builtinType,
  intervalFields,
  scalarTypeName,
  typeName,
} from "./type_names.ts";
import { jsonPredicate } from "./sql_json.ts";

// Binding powers (PostgreSQL 15, table 4.2).
const NOT = 3, IS = 4, COMPARISON = 5, PATTERN = 6, OTHER = 7, SIGN = 13;
const POWERS = new Map(Object.entries({
  or: 1,
  and: 2,
  is: IS,
  isnull: IS,
  notnull: IS,
  "<": COMPARISON,
  ">": COMPARISON,
  "=": COMPARISON,
  "<=": COMPARISON,
  ">=": COMPARISON,
  "<>": COMPARISON,
  between: PATTERN,
  in: PATTERN,
  like: PATTERN,
  ilike: PATTERN,
  overlaps: OTHER,
  "+": 8,
  "-": 8,
  "*": 9,
  "/": 9,
  "%": 9,
  "^": 10,
  collate: 12,
  "::": 14,
}));
const NEGATABLE = words("between in like ilike similar");
const PATTERN_OPERATORS = { like: "~~", ilike: "~~*", "similar to": "~" };

function infixPower(p: Parser): number {
  if (p.at("similar to") || (p.at("not") && NEGATABLE.has(p.keyword(1)))) return PATTERN;
  if (p.at("at time zone") || (p.version >= 17 && p.at("at local"))) return 11;
  // A keyword that ends an item of a select list is its name.
  if (
    p.peek().kind === "word" && !p.keyword().endsWith("null") && (p.at(",", 1) || p.at("from", 1))
  ) return 0;
  return POWERS.get(p.keyword()) ??
    (p.peek().kind === "operator" || p.at("operator (") ? OTHER : 0);
}

/** An expression whose operators bind more tightly than `minimum`. */
export function expression(p: Parser, minimum = 0): Expression {
  // Long lists consist of these.
  const next = p.keyword(1);
  if ((next === "," || next === ")") && p.keyword() === "") return primary(p);
  const start = p.index;
  const [node, end] = p.nesting.call(start, () => {
    p.index = start;
    return [operations(p, minimum), p.index];
  });
  p.index = end;
  return node;
}

function operations(p: Parser, minimum: number): Expression {
  let left = prefix(p);
  for (let power; (power = infixPower(p)) > minimum;) {
    left = power === IS
      ? isTest(p, left)
      : power === PATTERN
      ? predicate(p, left)
      : infix(p, left, power);
    if (power === COMPARISON && left.kind === "operator" && infixPower(p) === power) p.fail();
  }
  return left;
}

/** An expression that ends before a comparison or IN. */
export function operand(p: Parser): Expression {
  return expression(p, PATTERN);
}

function operatorName(p: Parser): string {
  if (!p.accept("operator")) return p.next().text;
  const { schema, name } = p.parenthesized(operatorReference);
  return schema ? `${quoteIdentifier(schema)}.${name}` : name;
}

function prefix(p: Parser): Expression {
  const { pos } = p;
  if (p.accept("not")) return { kind: "not", pos, args: [expression(p, NOT)] };
  const sign = p.choose("-", "+");
  if (!sign && (infixPower(p) !== OTHER || p.at("overlaps"))) return primary(p);
  const operator = sign ?? operatorName(p);
  const arg = expression(p, sign ? SIGN : OTHER);
  if (sign === "-" && arg.kind === "literal" && arg.type === "number") {
    return { ...arg, pos, text: arg.text[0] === "-" ? arg.text.slice(1) : `-${arg.text}` };
  }
  return { kind: "operator", pos, operator, args: [arg] };
}

function infix(p: Parser, arg: Expression, power: number): Expression {
  const { pos } = p;
  const kind = p.choose("and", "or");
  if (kind) {
    // BETWEEN, whose parts all have one position, stays a unit.
    const args = arg.kind === kind && arg.pos !== arg.args[0]!.pos ? [...arg.args] : [arg];
    do args.push(expression(p, power)); while (p.accept(kind));
    return { kind, pos, args };
  }
  if (p.accept("::")) return { kind: "cast", pos, arg, type: typeName(p) };
  if (p.accept("collate")) return { kind: "collate", pos, arg, collation: qualifiedName(p) };
  if (p.accept("at time zone")) return builtinCall("timezone", [expression(p, power), arg], pos);
  if (p.accept("at local")) return builtinCall("timezone", [arg], pos);
  if (p.accept("overlaps")) {
    const right = primary(p);
    if (arg.kind === "row" && right.kind === "row") {
      return builtinCall("overlaps", [...arg.args, ...right.args], pos);
    }
    throw syntaxError("OVERLAPS takes two rows", pos);
  }
  const operator = operatorName(p);
  return quantified(p, arg, operator, pos) ??
    { kind: "operator", pos, operator, args: [arg, expression(p, power)] };
}

function quantified(
  p: Parser,
  arg: Expression,
  operator: string,
  pos: number,
): Expression | undefined {
  const quantifier = p.choose("any", "some", "all");
  if (!quantifier) return undefined;
  const common = { pos, arg, operator, all: quantifier === "all" };
  const right = listOrQuery(p);
  if (!Array.isArray(right)) return { kind: "anyQuery", ...common, query: right };
  return right.length === 1 ? { kind: "anyArray", ...common, array: right[0]! } : p.fail();
}

function negate(negated: boolean, expr: Expression): Expression {
  return negated ? { kind: "not", pos: expr.pos, args: [expr] } : expr;
}

function isTest(p: Parser, arg: Expression): Expression {
  const { pos } = p;
  const word = p.next().text;
  if (word !== "is") return { kind: "is", pos, arg, test: "null", negated: word === "notnull" };
  const negated = p.accept("not");
  const test = p.choose("null", "true", "false", "unknown");
  if (test) return { kind: "is", pos, arg, test, negated };
  if (p.accept("distinct from")) {
    const args = [arg, expression(p, IS)];
    const nullAt = args.findLastIndex((side) => side.kind === "literal" && side.type === "null");
    if (nullAt < 0) return negate(negated, { kind: "distinct", pos, args });
    return {
      kind: "is",
      pos,
      arg: args[1 - nullAt]!,
      test: "null",
      negated: !negated,
      isOfWhole: true,
    };
  }
  if (p.accept("document")) return negate(negated, builtinCall("xmlisdocument", [arg], pos));
  const json = jsonPredicate(p, arg, pos);
  if (json) return negate(negated, json);
  const form = p.choose("nfc", "nfd", "nfkc", "nfkd");
  p.expect("normalized");
  const args = form ? [arg, stringConstant(form.toUpperCase(), pos)] : [arg];
  return negate(negated, builtinCall("is_normalized", args, pos));
}

function between(p: Parser, arg: Expression, pos: number): Expression {
  const symmetric = p.choose("symmetric", "asymmetric") === "symmetric";
  const low = operand(p);
  const high = p.required("and", operand);
  const compare = (operator: string, bound: Expression): Expression => ({
    kind: "operator",
    pos,
    operator,
    args: [arg, bound],
  });
  const within = (a: Expression, b: Expression): Expression => ({
    kind: "and",
    pos,
    args: [compare(">=", a), compare("<=", b)],
  });
  return symmetric
    ? { kind: "or", pos, args: [within(low, high), within(high, low)] }
    : within(low, high);
}

function predicate(p: Parser, arg: Expression): Expression {
  const { pos } = p;
  const negated = p.accept("not");
  if (p.accept("between")) {
    const within = between(p, arg, pos);
    return negated ? { kind: "not", pos, args: [within], isOfBetween: true } : within;
  }
  if (p.accept("in")) {
    const list = listOrQuery(p);
    if (Array.isArray(list)) return { kind: "in", pos, arg, list, negated };
    return negate(negated, { kind: "anyQuery", pos, arg, operator: "=", all: false, query: list });
  }
  const word = p.choose("like", "ilike", "similar to") ?? p.fail();
  const operator = (negated ? "!" : "") + PATTERN_OPERATORS[word];
  const any = word !== "similar to" && quantified(p, arg, operator, pos);
  if (any) return any;
  const args = [operand(p)];
  if (p.accept("escape")) args.push(operand(p));
  const escaper = word === "similar to" ? "similar_to_escape" : args.length > 1 && "like_escape";
  return {
    kind: "operator",
    pos,
    operator,
    args: [arg, escaper ? builtinCall(escaper, args, pos) : args[0]!],
  };
}

function listOrQuery(p: Parser): Expression[] | Query {
  return p.parenthesized(() => {
    if (atQuery(p)) return query(p);
    const list = p.list(expression);
    const first = list[0]!;
    const isQuery = list.length === 1 && first.kind === "subquery" && first.mode === "scalar";
    return isQuery && atQueryTail(p) ? queryTail(p, first.query) : list;
  });
}

function subscript(p: Parser): Subscript {
  const first = p.at(":") ? undefined : expression(p);
  const slice = p.accept(":");
  const result = slice
    ? { slice, lower: first, upper: p.at("]") ? undefined : expression(p) }
    : { slice, upper: first };
  p.expect("]");
  return result;
}

/** Field selections and subscripts. */
export function indirections(p: Parser): Indirection[] {
  const steps: Indirection[] = [];
  while (p.at("[") || (p.at(".") && !p.at(". *"))) {
    const subscripts = [];
    while (p.accept("[")) subscripts.push(subscript(p));
    steps.push(subscripts.length > 0 ? subscripts : p.required(".", label));
  }
  return steps;
}

function withIndirections(p: Parser, arg: Expression): Expression {
  const { pos } = arg;
  for (const step of indirections(p)) arg = { kind: "indirection", pos, arg, step };
  return p.accept(". *") ? { kind: "expand", pos, arg } : arg;
}

function arrayConstructor(p: Parser, pos = p.pos): Expression {
  p.expect("[");
  const args = p.at("]") ? [] : p.list(p.at("[") ? arrayConstructor : expression);
  p.expect("]");
  return { kind: "array", pos, args };
}

function caseExpression(p: Parser, pos: number): Expression {
  const subject = p.at("when") ? undefined : expression(p);
  const branches: [Expression, Expression][] = [];
  do branches.push([p.required("when", expression), p.required("then", expression)]); while (
    p.at("when")
  );
  const otherwise = p.optional("else", expression);
  p.expect("end");
  return { kind: "case", pos, subject, branches, otherwise };
}

function typedLiteral(p: Parser): Expression | undefined {
  const { pos } = p;
  const type = scalarTypeName(p, true);
  if (p.peek().kind !== "string") return undefined;
  const arg = primary(p);
  if (type.name === "interval" && type.modifiers.length === 0) type.modifiers = intervalFields(p);
  return { kind: "cast", pos, arg, type };
}

function named(p: Parser): Expression {
  const { pos } = p;
  const special = specialFunction(p) ?? (atStandardType(p) ? p.attempt(typedLiteral) : undefined);
  if (special) return special;
  if (!p.atIdentifier() && !p.at("(", 1)) p.fail();
  const names = dottedNames(p);
  if (p.at("(")) return functionCall(p, toName(names, pos), pos);
  if (p.peek().kind === "string") {
    return {
      kind: "cast",
      pos,
      arg: primary(p),
      type: { ...toName(names, pos), modifiers: [], array: false },
    };
  }
  return withIndirections(p, { kind: "column", pos, names, star: p.accept(". *") });
}

/** An expression without operators. */
export function primary(p: Parser): Expression {
  const { pos } = p;
  const { kind, text } = p.peek();
  if (kind === "string" && /n/i.test(p.source[p.peek().start]!)) {
    const arg = { kind: "literal", pos: pos + 1, type: kind, text: p.next().text } as const;
    return { kind: "cast", pos, arg, type: builtinType("bpchar") };
  }
  if (kind === "number" || kind === "string" || kind === "bits") {
    return { kind: "literal", pos, type: kind, text: p.next().text };
  }
  if (kind === "param") {
    return withIndirections(p, { kind: "param", pos, number: Number(p.next().text) });
  }
  if (p.at("(")) {
    const inner = listOrQuery(p);
    if (!Array.isArray(inner)) {
      return withIndirections(p, { kind: "subquery", pos, mode: "scalar", query: inner });
    }
    return inner.length > 1 ? { kind: "row", pos, args: inner } : withIndirections(p, inner[0]!);
  }
  if (p.choose("true", "false", "null")) {
    return { kind: "literal", pos, type: text === "null" ? "null" : "boolean", text };
  }
  if (p.accept("default")) return { kind: "default", pos };
  if (p.accept("case")) return caseExpression(p, pos);
  if (p.at("(", 1)) {
    const mode = p.choose("exists", "array");
    if (mode) return { kind: "subquery", pos, mode, query: p.parenthesized(query) };
    if (p.accept("row")) return { kind: "row", pos, args: p.tupleOrEmpty(expression) };
    if (p.accept("cast")) {
      return p.parenthesized(() => ({
        kind: "cast",
        pos,
        arg: expression(p),
        type: p.required("as", typeName),
      }));
    }
    const kind = p.choose("coalesce", "nullif", "greatest", "least", "grouping");
    if (kind) return { kind, pos, args: p.tuple(expression) };
  }
  return p.accept("array") ? arrayConstructor(p, pos) : named(p);
}
