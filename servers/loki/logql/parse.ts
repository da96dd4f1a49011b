/**
 * Parses LogQL. A metric query becomes a PromQL tree whose leaves are range aggregations over lines,
 * so that operators and aggregations are those of the time-series database.
 */
import { Buffer } from "node:buffer";
import { Re2 } from "../../../parser/regexp/mod.ts";
import {
  type Call,
  COMPARISONS,
  type Expr,
  type Matching,
  SET_OPERATORS,
} from "../../series/promql/internal.ts";
import { LogsError } from "../errors.ts";
import { type LogQuery, PipelineParser, type Unwrap } from "./parse_pipeline.ts";
import { Tokens } from "./_tokens.ts";
import { parseSeconds } from "./units.ts";

export interface Grouping {
  readonly grouping: readonly string[];
  readonly without: boolean;
}

/** A range aggregation such as `rate({app="api"}[5m])`. */
export interface LogRange extends Call {
  readonly query: LogQuery;
  readonly unwrap: Unwrap | undefined;
  readonly rangeMs: number;
  readonly offsetMs: number;
  readonly quantile: number;
  /** The labels that its series keep. */
  groups: Grouping | undefined;
}

export type Query = { readonly logs: LogQuery } | { readonly metric: Expr };

const MAX_DEPTH = 64, MAX_OPERATORS = 256;
/** From the loosest to the tightest. */
const PRECEDENCE = [["or"], ["and", "unless"], COMPARISONS, ["+", "-"], ["*", "/", "%"], ["^"]];
const AGGREGATIONS =
  /^(?:sum|avg|count|min|max|stddev|stdvar|(?:approx_)?topk|bottomk|sort(?:_desc)?)$/;
const OF_LINES = /^(?:rate|bytes_rate|(?:count|bytes|absent)_over_time)$/;
const OF_VALUES = /^(?:rate|rate_counter|(?:sum|absent)_over_time)$/;
const GROUPS_VALUES = /^(?:avg|min|max|stddev|stdvar|quantile|first|last)_over_time$/;
/** A sum of their results is the result for all lines together. */
const ADDITIVE = /^(?:rate|bytes_rate|(?:count|bytes|sum)_over_time)$/;
const SPAN = { start: 0, end: 0 };

export function isLogRange(expr: Expr): expr is LogRange {
  return "query" in expr;
}

export function isAdditive({ name }: LogRange): boolean {
  return ADDITIVE.test(name);
}

function numberNode(value: number): Expr {
  return { ...SPAN, kind: "number", type: "scalar", value, isDuration: false };
}

function callNode(name: string, ...args: Expr[]): Call {
  return { ...SPAN, kind: "call", type: "vector", name, args };
}

class Parser {
  readonly #tokens: Tokens;
  readonly #detectsLevel: boolean;
  #depth = 0;
  #operators = 0;

  constructor(source: string) {
    this.#tokens = new Tokens(source);
    this.#detectsLevel = source.includes("detected_level");
  }

  parse(): Query {
    const tokens = this.#tokens;
    let open = 0;
    while (tokens.peek(open).text === "(") open++;
    const query = tokens.peek(open).text === "{"
      ? { logs: this.#logs(open) }
      : { metric: this.#binary(0) };
    if (tokens.peek().kind !== "end") tokens.unexpected("the end of the query");
    return query;
  }

  #logs(parentheses: number): LogQuery {
    for (let i = 0; i < parentheses; i++) this.#tokens.next();
    const pipeline = new PipelineParser(this.#tokens, this.#detectsLevel);
    pipeline.parseStages(false);
    for (let i = 0; i < parentheses; i++) this.#tokens.expect(")");
    return pipeline.query;
  }

  #binary(level: number): Expr {
    const tokens = this.#tokens, operators = PRECEDENCE[level];
    if (!operators) return this.#operand();
    let left = this.#binary(level + 1);
    for (let token = tokens.peek(); tokens.accept(...operators); token = tokens.peek()) {
      if (++this.#operators > MAX_OPERATORS) tokens.fail("the query has too many operators", token);
      const operator = token.text === "/" ? "div" : token.text, matching = this.#matching(operator);
      const right = this.#binary(operator === "^" ? level : level + 1);
      const scalars = [left, right].filter(({ type }) => type === "scalar").length;
      if (scalars > 0 && SET_OPERATORS.includes(operator)) {
        tokens.fail(
          `unexpected literal for ${
            left.type === "scalar" ? "left" : "right"
          } leg of logical/set binary operation (${operator})`,
          token,
        );
      }
      const type = scalars === 2 ? "scalar" : "vector";
      left = { ...SPAN, kind: "binary", type, operator, left, right, matching };
    }
    return left;
  }

  #matching(operator: string): Matching {
    const tokens = this.#tokens;
    const isBool = tokens.accept("bool") !== undefined && COMPARISONS.includes(operator);
    const kind = tokens.accept("on", "ignoring"), labels = kind ? this.#labels() : [];
    const matching = { isBool, isOn: kind === "on", labels, include: [] };
    const side = kind && tokens.accept("group_left", "group_right");
    if (!side) return matching;
    const hasList = tokens.peek().text === "(" &&
      (tokens.peek(1).text === ")" ||
        (tokens.peek(1).kind === "name" && /^[,)]$/.test(tokens.peek(2).text)));
    return {
      ...matching,
      group: side === "group_left" ? "left" : "right",
      include: hasList ? this.#labels() : [],
    };
  }

  #labels(): string[] {
    const tokens = this.#tokens;
    tokens.expect("(");
    const names = tokens.peek().text === ")" ? [] : tokens.list(() => tokens.name());
    tokens.expect(")");
    return names;
  }

  #grouping(): Grouping | undefined {
    const kind = this.#tokens.accept("by", "without");
    return kind ? { grouping: this.#labels(), without: kind === "without" } : undefined;
  }

  #number(): number {
    const tokens = this.#tokens, sign = tokens.accept("-", "+") === "-" ? -1 : 1;
    return sign * tokens.number();
  }

  #durationMs(): number {
    const tokens = this.#tokens, sign = tokens.accept("-") ? -1 : 1;
    const seconds = parseSeconds(tokens.peek().text) ?? tokens.unexpected("a duration such as 5m");
    tokens.next();
    return sign * Math.round(seconds * 1000);
  }

  #inParentheses<Result>(parse: () => Result): Result {
    this.#tokens.expect("(");
    if (++this.#depth > MAX_DEPTH) this.#tokens.fail("the query is nested too deeply");
    const result = parse();
    this.#depth--;
    this.#tokens.expect(")");
    return result;
  }

  #vector(): Expr {
    const expr = this.#binary(0);
    return expr.type === "scalar" ? callNode("vector", expr) : expr;
  }

  #operand(): Expr {
    const tokens = this.#tokens, { kind, text } = tokens.peek();
    if (text === "(") return this.#inParentheses(() => this.#binary(0));
    if (kind === "number" || text === "-" || text === "+") return numberNode(this.#number());
    if (tokens.accept("vector")) {
      return callNode(
        text,
        numberNode(this.#inParentheses(() => this.#number())),
      );
    }
    if (tokens.accept("label_replace")) return this.#inParentheses(() => this.#labelReplace());
    if (AGGREGATIONS.test(text)) return this.#aggregation(tokens.next().text);
    if ([OF_LINES, OF_VALUES, GROUPS_VALUES].some((names) => names.test(text))) {
      return this.#range();
    }
    return tokens.unexpected(
      this.#depth + this.#operators > 0
        ? "a metric query such as rate({…}[5m])"
        : 'a stream selector such as {app="api"}, or a metric query',
    );
  }

  #labelReplace(): Expr {
    const tokens = this.#tokens, args = [this.#vector()];
    for (let i = 0; i < 4; i++) {
      tokens.expect(",");
      const value = i === 3 ? tokens.compiled((text) => new Re2(text).source) : tokens.string();
      args.push({ ...SPAN, kind: "string", type: "string", value });
    }
    return callNode("label_replace", ...args);
  }

  #aggregation(given: string): Expr {
    const tokens = this.#tokens, name = given.replace("approx_", ""), before = this.#grouping();
    const [parameter, operand] = this.#inParentheses(() => {
      if (!name.endsWith("k")) return [undefined, this.#vector()];
      if (tokens.peek().kind === "name") tokens.fail(`parameter required for operation ${given}`);
      const token = tokens.peek(), count = this.#number();
      if (!Number.isInteger(count) || count < 1) {
        tokens.fail(`invalid parameter for ${name}`, token);
      }
      tokens.expect(",");
      return [numberNode(count), this.#vector()];
    });
    const groups = before ?? this.#grouping() ?? { grouping: [], without: false };
    if (name !== given && (groups.without || groups.grouping.length > 0)) {
      tokens.fail(`grouping not allowed for ${given} aggregation`);
    }
    if (name.startsWith("sort")) return callNode(name, operand);
    // Fields that a parser extracted would otherwise make a series of almost every line.
    if (name === "sum" && isLogRange(operand) && isAdditive(operand)) operand.groups = groups;
    return { ...SPAN, kind: "aggregation", type: "vector", name, parameter, operand, ...groups };
  }

  #range(): LogRange {
    const tokens = this.#tokens, token = tokens.next(), name = token.text;
    let quantile = NaN;
    const range = this.#inParentheses(() => {
      if (name === "quantile_over_time") {
        quantile = tokens.number();
        tokens.expect(",");
      }
      return this.#logRange();
    });
    const groups = this.#grouping(), isGrouping = GROUPS_VALUES.test(name);
    if (groups && !isGrouping) tokens.fail(`grouping not allowed for ${name} aggregation`, token);
    if (range.unwrap ? !isGrouping && !OF_VALUES.test(name) : !OF_LINES.test(name)) {
      tokens.fail(`invalid aggregation ${name} ${range.unwrap ? "with" : "without"} unwrap`, token);
    }
    return { ...callNode(name), ...range, quantile, groups };
  }

  /** The range may stand before or after the pipeline, and parentheses around either. */
  #logRange() {
    const tokens = this.#tokens;
    let open = 0;
    while (tokens.accept("(")) open++;
    const pipeline = new PipelineParser(tokens, this.#detectsLevel);
    pipeline.parseStages(true);
    while (open > 0 && tokens.accept(")")) open--;
    tokens.expect("[");
    const token = tokens.peek(), rangeMs = this.#durationMs();
    if (rangeMs <= 0) tokens.fail("the range must be at least 1ms", token);
    tokens.expect("]");
    const offsetMs = tokens.accept("offset") ? this.#durationMs() : 0;
    pipeline.parseStages(true);
    for (; open > 0; open--) tokens.expect(")");
    return { query: pipeline.query, unwrap: pipeline.unwrap, rangeMs, offsetMs };
  }
}

/** @throws {LogsError} If a query or a pattern is longer than the limit. */
export function checkQuerySize(text: string, maxBytes: number): string {
  if (Buffer.byteLength(text) <= maxBytes) return text;
  throw new LogsError("bad_data", `the query is longer than maxQueryBytes, ${maxBytes} bytes`);
}

/** @throws {LogsError} With the code `bad_data`, and the line and column in its message. */
export function parseQuery(source: string, maxBytes: number): Query {
  return new Parser(checkQuerySize(source, maxBytes)).parse();
}

/** Parses labels as Loki's protobuf has them: `{app="api", env="prod"}`. */
export function parseLabels(source: string): [name: string, value: string][] {
  const tokens = new Tokens(source), pairs: [string, string][] = [];
  tokens.expect("{");
  while (!tokens.accept("}")) {
    const name = tokens.name();
    tokens.expect("=");
    pairs.push([name, tokens.string()]);
    if (tokens.peek().text !== "}") tokens.expect(",");
  }
  if (tokens.peek().kind !== "end") tokens.unexpected("the end of the labels");
  return pairs;
}
