/** The parser of PromQL: https://prometheus.io/docs/prometheus/latest/querying/basics/ */
import {
  formatDecimal,
  MAX_DURATION_MS,
  parsePrometheusDuration,
  quote,
} from "../../../_internal/go_text.ts";
import { Re2Error } from "../../../parser/regexp/mod.ts";
import { METRIC_NAME } from "../labels.ts";
import { Matcher, type MatchOperator } from "../matcher.ts";
import {
  childrenOf,
  COMPARISONS,
  type Expr,
  type Matching,
  type NumberLiteral,
  type Selector,
  type Subquery,
} from "./_ast.ts";
import { check, MAX_DEPTH, TOO_DEEP } from "./_check.ts";
import { AGGREGATIONS, FUNCTIONS } from "./_signatures.ts";
import { Tokens } from "./_tokens.ts";

const LEVELS = [
  ["or"],
  ["and", "unless"],
  [...COMPARISONS, "</", ">/"],
  ["+", "-"],
  ["*", "/", "%", "atan2"],
  ["^"],
];
const PRECEDENCE = new Map(LEVELS.flatMap((names, i) => names.map((name) => [name, i] as const)));
const POWER = LEVELS.length - 1;
const RESERVED = ["on", "ignoring", "group_left", "group_right", "bool", "atan2"];
const DURATION_FUNCTIONS = ["step", "range", "min_of", "max_of"];
const DURATION = "number, duration, step(), or range()";
const MODIFIABLE =
  "must be preceded by an instant vector selector or range vector selector or a subquery";

class Parser {
  readonly #tokens: Tokens;
  #depth = 0;

  constructor(tokens: Tokens) {
    this.#tokens = tokens;
  }

  /** An expression whose binary operators have at least a precedence. */
  expression(least = 0): Expr {
    const tokens: Tokens = this.#tokens;
    if (++this.#depth > MAX_DEPTH) tokens.fail(TOO_DEEP);
    let left = this.#operand();
    for (let level; (level = PRECEDENCE.get(tokens.key) ?? -1) >= least;) {
      const operator = tokens.key;
      tokens.advance();
      const matching = this.#matching();
      const right = this.expression(level === POWER ? level : level + 1);
      const type = left.type === "scalar" && right.type === "scalar" ? "scalar" : "vector";
      left = { kind: "binary", type, operator, left, right, matching, ...this.#from(left.start) };
    }
    this.#depth--;
    return left;
  }

  #from(start: number): { start: number; end: number } {
    return { start, end: this.#tokens.previousEnd };
  }

  #operand(): Expr {
    const tokens: Tokens = this.#tokens, { start, key } = tokens;
    if (tokens.accept("-") || tokens.accept("+")) {
      return this.#signed(key, this.expression(POWER), start);
    }
    for (let expr = this.#atom();;) {
      if (tokens.at("[")) expr = this.#range(expr);
      else if (tokens.take("offset")) expr = this.#offset(expr);
      else if (tokens.accept("@")) expr = this.#at(expr);
      else if (tokens.take("anchored")) expr = this.#edges(expr, "anchored");
      else if (tokens.take("smoothed")) expr = this.#edges(expr, "smoothed");
      else return expr;
    }
  }

  #signed(operator: string, operand: Expr, start: number): Expr {
    if (operand.kind === "number") {
      return { ...operand, start, value: operator === "-" ? -operand.value : operand.value };
    }
    return { kind: "unary", type: operand.type, operator, operand, ...this.#from(start) };
  }

  #atom(): Expr {
    const tokens: Tokens = this.#tokens, { start, key } = tokens;
    const number = this.#number();
    if (number) return number;
    if (tokens.at("string")) {
      return { kind: "string", type: "string", value: tokens.takeString(), ...this.#from(start) };
    }
    if (tokens.accept("(")) {
      const operand = this.expression();
      tokens.require(")");
      return { kind: "parentheses", type: operand.type, operand, ...this.#from(start) };
    }
    if (!tokens.at("{") && (!tokens.at("word") || RESERVED.includes(key))) tokens.refuse();
    const next = tokens.at("word") ? tokens.text(tokens.index + 1).toLowerCase() : "";
    if (AGGREGATIONS.has(key) && ["(", "by", "without"].includes(next)) return this.#aggregation();
    if (next !== "(") return this.selector();
    const written = tokens.text(tokens.advance());
    const name = DURATION_FUNCTIONS.includes(key) ? key : written, args = this.#arguments();
    const { result } = FUNCTIONS.get(name) ??
      tokens.fail(`unknown function with name ${quote(name)}`, start);
    return { kind: "call", type: result, name, args, ...this.#from(start) };
  }

  #number(): NumberLiteral | undefined {
    const tokens: Tokens = this.#tokens,
      { start, key } = tokens,
      isDuration = tokens.at("duration");
    let value: number;
    if (isDuration) {
      value =
        (parsePrometheusDuration(key) ?? tokens.fail(`not a valid duration string: "${key}"`)) /
        1000;
    } else if (key === "inf" || key === "nan") value = key === "inf" ? Infinity : NaN;
    else if (!tokens.at("number")) return undefined;
    else value = Number(key.replaceAll("_", "").replace(/^0(?=[0-7]+$)/, "0o"));
    tokens.advance();
    return { kind: "number", type: "scalar", value, isDuration, ...this.#from(start) };
  }

  #signedNumber(context?: string, expected?: string): number {
    const tokens: Tokens = this.#tokens, isNegative = tokens.accept("-");
    if (!isNegative) tokens.accept("+");
    const { value } = this.#number() ?? tokens.refuse(context, expected);
    return isNegative ? -value : value;
  }

  #arguments(): Expr[] {
    const tokens: Tokens = this.#tokens, args: Expr[] = [];
    tokens.require("(", "aggregation");
    if (tokens.accept(")")) return args;
    for (;;) {
      args.push(this.expression());
      if (tokens.accept(")")) return args;
      const { start } = tokens;
      tokens.require(",");
      if (tokens.at(")")) tokens.fail("trailing commas not allowed in function call args", start);
    }
  }

  #aggregation(): Expr {
    const tokens: Tokens = this.#tokens, { start, key: name } = tokens;
    const clause = () => {
      const without = tokens.take("without");
      return without || tokens.take("by") ? { without, grouping: this.#labelNames() } : undefined;
    };
    tokens.advance();
    const before = clause(), args = this.#arguments();
    const groups = before ?? clause() ?? { without: false, grouping: [] };
    const count = AGGREGATIONS.get(name) ? 2 : 1;
    if (args.length === 0) tokens.fail("no arguments for aggregate expression provided", start);
    if (args.length !== count) {
      const counts = `expected ${count}, got ${args.length}`;
      tokens.fail(`wrong number of arguments for aggregate expression provided, ${counts}`, start);
    }
    const operands = { operand: args.at(-1)!, parameter: args.at(-2) };
    return {
      kind: "aggregation",
      type: "vector",
      name,
      ...operands,
      ...groups,
      ...this.#from(start),
    };
  }

  #labelNames(): string[] {
    const tokens: Tokens = this.#tokens, names: string[] = [];
    tokens.require("(", "grouping opts", '"("');
    while (!tokens.accept(")")) {
      if (tokens.at("word")) names.push(tokens.text(tokens.advance()));
      else if (tokens.at("string")) names.push(tokens.takeString());
      else tokens.refuse("grouping opts", "label");
      if (names.at(-1) === "") tokens.fail('invalid label name for grouping: ""');
      if (!tokens.at(")")) tokens.require(",", "grouping opts", '"," or ")"');
    }
    return names;
  }

  #matching(): Matching {
    const tokens: Tokens = this.#tokens, isBool = tokens.take("bool"), isOn = tokens.take("on");
    const matching: Matching = { isBool, isOn, labels: [], include: [] };
    if (isOn || tokens.take("ignoring")) {
      matching.labels = this.#labelNames();
      if (tokens.take("group_left")) matching.group = "left";
      else if (tokens.take("group_right")) matching.group = "right";
      if (matching.group && tokens.at("(")) matching.include = this.#labelNames();
    }
    while (/^fill(?:_left|_right)?$/.test(tokens.key) && tokens.text(tokens.index + 1) === "(") {
      const { key } = tokens;
      tokens.advance();
      tokens.advance();
      const value = this.#signedNumber();
      tokens.require(")");
      if (key !== "fill_right") matching.fillLeft = value;
      if (key !== "fill_left") matching.fillRight = value;
    }
    return matching;
  }

  selector(): Selector {
    const tokens: Tokens = this.#tokens, { start } = tokens, matchers: Matcher[] = [];
    const name = tokens.at("word") ? tokens.text(tokens.advance()) : "";
    if (name === "" && !tokens.at("{")) tokens.refuse();
    if (tokens.accept("{")) {
      while (!tokens.accept("}")) {
        matchers.push(this.#matcher());
        if (!tokens.at("}")) tokens.require(",", "label matching", '"," or "}"');
      }
    }
    if (name !== "") matchers.push(new Matcher(METRIC_NAME, "=", name));
    return { kind: "selector", type: "vector", name, matchers, ...this.#from(start) };
  }

  #matcher(): Matcher {
    const tokens: Tokens = this.#tokens, { start } = tokens, isQuoted = tokens.at("string");
    if (!isQuoted && !tokens.at("word")) tokens.refuse("label matching", 'identifier or "}"');
    const name = isQuoted ? tokens.takeString() : tokens.text(tokens.advance());
    if (!isQuoted && name.includes(":")) {
      tokens.fail("unexpected character inside braces: ':'", start);
    }
    const operator = (["=", "!=", "=~", "!~"] as MatchOperator[]).find((one) => tokens.accept(one));
    if (!operator && isQuoted) return new Matcher(METRIC_NAME, "=", name);
    if (!operator) tokens.refuse("label matching", "label matching operator");
    if (!tokens.at("string")) tokens.refuse("label matching", "string");
    try {
      return new Matcher(name, operator, tokens.takeString());
    } catch (error) {
      if (!(error instanceof Re2Error)) throw error;
      tokens.fail(`error parsing regexp: ${error.message}`, start);
    }
  }

  #duration(read: () => Expr, context: string): Expr {
    const tokens: Tokens = this.#tokens, first = tokens.mark();
    const starts = ["number", "duration", "(", "+", "-"].some((kind) => tokens.at(kind));
    if (!starts && !DURATION_FUNCTIONS.includes(tokens.key)) tokens.refuse(context, DURATION);
    const duration = read();
    const visit = (expr: Expr, depth: number): void => {
      if (depth > MAX_DEPTH) tokens.fail(TOO_DEEP, expr.start);
      const isAllowed = expr.kind === "binary"
        ? "+-*/%^".includes(expr.operator)
        : expr.kind !== "call" || DURATION_FUNCTIONS.includes(expr.name);
      if (!isAllowed || expr.type !== "scalar") {
        tokens.rewind(first);
        tokens.refuse(context, DURATION);
      }
      if (expr.kind === "number" && !(Math.abs(expr.value) * 1000 <= MAX_DURATION_MS)) {
        tokens.fail("duration out of range", expr.start);
      }
      for (const child of childrenOf(expr)) visit(child, depth + 1);
    };
    visit(duration, 0);
    check(duration, (reason, offset) => tokens.fail(reason, offset));
    return duration;
  }

  #positiveDuration(context: string): Expr {
    const duration = this.#duration(() => this.expression(), context);
    if (duration.kind !== "number" || duration.value > 0) return duration;
    this.#tokens.fail("duration must be greater than 0", duration.start);
  }

  #range(operand: Expr): Expr {
    const tokens: Tokens = this.#tokens, bracket = tokens.startOf(tokens.advance());
    const range = this.#positiveDuration("subquery or range selector");
    if (tokens.accept(":")) {
      const step = tokens.at("]") ? undefined : this.#positiveDuration("subquery selector");
      tokens.require("]", "subquery selector", '"]"');
      return {
        kind: "subquery",
        type: "matrix",
        operand,
        range,
        step,
        ...this.#from(operand.start),
      };
    }
    tokens.require("]", "subquery or range", '":" or "]"');
    if (operand.kind !== "selector" || operand.range) {
      tokens.fail("ranges only allowed for vector selectors", bracket);
    }
    if (operand.offset) tokens.fail("no offset modifiers allowed before range", bracket);
    if (operand.at !== undefined) tokens.fail("no @ modifiers allowed before range", bracket);
    return { ...operand, type: "matrix", range, ...this.#from(operand.start) };
  }

  #modified(expr: Expr, modifier: string): Selector | Subquery {
    if (expr.kind === "selector" || expr.kind === "subquery") return expr;
    this.#tokens.fail(`${modifier} modifier ${MODIFIABLE}`, expr.start);
  }

  #offset(expr: Expr): Expr {
    const tokens: Tokens = this.#tokens, target = this.#modified(expr, "offset");
    if (target.offset) tokens.fail("offset may not be set multiple times", expr.start);
    const offset = this.#duration(() => {
      const { start, key } = tokens, hasSign = tokens.accept("-") || tokens.accept("+");
      return hasSign ? this.#signed(key, this.#atom(), start) : this.#atom();
    }, "offset");
    return { ...target, offset, ...this.#from(expr.start) };
  }

  #at(expr: Expr): Expr {
    const tokens: Tokens = this.#tokens, target = this.#modified(expr, "@");
    if (target.at !== undefined) {
      tokens.fail("@ <timestamp> may not be set multiple times", expr.start);
    }
    const end = (["start", "end"] as const).find((name) => tokens.take(name));
    if (end) { for (const symbol of "()") tokens.require(symbol, "@", "timestamp"); }
    const at = end ?? Math.round(this.#signedNumber("@", "timestamp") * 1000);
    if (typeof at === "number" && !Number.isSafeInteger(at)) {
      tokens.fail(
        `timestamp out of bounds for @ modifier: ${formatDecimal(at / 1000)}`,
        expr.start,
      );
    }
    return { ...target, at, ...this.#from(expr.start) };
  }

  #edges(expr: Expr, edges: "anchored" | "smoothed"): Expr {
    const tokens: Tokens = this.#tokens;
    if (expr.kind !== "selector") {
      const reason = expr.kind === "subquery"
        ? "is not supported for subqueries"
        : "not implemented";
      tokens.fail(`${edges} modifier ${reason}`, expr.start);
    }
    if (expr.edges && expr.edges !== edges) {
      tokens.fail("anchored and smoothed modifiers cannot be used together", expr.start);
    }
    return { ...expr, edges };
  }
}

/**
 * Parses and checks a query.
 *
 * @throws {TimeSeriesError} With the code `bad_data`, and the line and column in its message.
 */
export function parseQuery(query: string): Expr {
  const tokens: Tokens = new Tokens(query);
  if (tokens.atEnd) tokens.fail("no expression found in input", 0);
  const expr = new Parser(tokens).expression();
  if (!tokens.atEnd) tokens.refuse();
  check(expr, (reason, offset) => tokens.fail(reason, offset));
  return expr;
}

/**
 * Parses a selector such as `up{job="api"}`. Unlike in a query, it may match everything.
 *
 * @throws {TimeSeriesError} With the code `bad_data`.
 */
export function parseSelector(selector: string): readonly Matcher[] {
  const tokens: Tokens = new Tokens(selector), { matchers } = new Parser(tokens).selector();
  return tokens.atEnd ? matchers : tokens.refuse();
}
