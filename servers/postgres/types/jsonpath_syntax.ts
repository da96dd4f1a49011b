/** The syntax of the SQL/JSON path language (PostgreSQL 15, section 9.16.2). */
import { SqlError } from "../sql_error.ts";
import { Decimal } from "./decimal.ts";
import { tooDeep } from "./errors.ts";
import { JSON_NULL, type Jsonb } from "./json.ts";
import { RegexSyntax } from "./regex_syntax.ts";
import { Scanner } from "./scanner.ts";
import { needsVersion } from "../versions.ts";

export type PathStep =
  | { kind: "key"; name: string }
  | { kind: ".*" | "[*]" }
  | { kind: "descendants"; first: number; last: number }
  | { kind: "subscripts"; ranges: PathNode[][] }
  | { kind: "filter"; predicate: PathNode }
  | PathMethod;

/** `modifiers` are a precision and a scale. */
export type PathMethod = {
  kind: "method";
  name: string;
  template: string | undefined;
  modifiers: number[];
};

export type PathNode =
  | { kind: "$" | "@" | "last" }
  | { kind: "literal"; value: Jsonb }
  | { kind: "variable"; name: string }
  | { kind: "access"; operand: PathNode; step: PathStep }
  | { kind: "sign"; operator: string; operand: PathNode }
  | { kind: "not" | "exists" | "unknown"; operand: PathNode }
  | { kind: "regex"; operand: PathNode; pattern: string; flags: string }
  | {
    kind: "arithmetic" | "comparison" | "logic";
    operator: string;
    left: PathNode;
    right: PathNode;
  };

export interface JsonPath {
  readonly strict: boolean;
  readonly root: PathNode;
}

/** The binary operators, from the loosest to the tightest. */
export const PRECEDENCE: readonly (readonly string[])[] = [
  ["||"],
  ["&&"],
  ["==", "!=", "<>", "<", "<=", ">", ">=", "starts with"],
  ["+", "-"],
  ["*", "/", "%"],
];

const COMPARISON_LEVEL = 2;
const MAX_DEPTH = 250;
const METHODS = ["abs", "ceiling", "datetime", "double", "floor", "keyvalue", "size", "type"];
/** The methods of version 17, and the most numbers that each takes. */
const LATER_METHODS = new Map(Object.entries({
  bigint: 0,
  boolean: 0,
  date: 0,
  decimal: 2,
  integer: 0,
  number: 0,
  string: 0,
  time: 1,
  time_tz: 1,
  timestamp: 1,
  timestamp_tz: 1,
}));
const CONSTANTS = new Map<string, Jsonb>([["null", JSON_NULL], ["true", true], ["false", false]]);
const LETTER = String.raw`(?:\\u\{\w+\}|\\.|[^\s?%$.[\]{}()|&!=<>@#,*:+/"\\-])`;
const NUMBER = String.raw`(?:(?:0|[1-9]\d*)(?:\.\d*)?|\.\d+)(?:[eE][+-]?\d+)?`;
const TOKEN = new RegExp(
  String
    .raw`\$?"(?:\\.|[^"\\])*"|${NUMBER}|starts\s+with\b|\$?${LETTER}+|&&|\|\||[=!<>]=|<>|\*\*|.|$`,
  "isy",
);
const NAME = new RegExp(`^(".|(?!\\d)${LETTER})`, "s");

export function isPredicate({ kind }: PathNode): boolean {
  return ["not", "exists", "unknown", "regex", "comparison", "logic"].includes(kind);
}

function unescape(token: string): string {
  const text = token.replace(/^"(.*)"$/s, "$1").replace(
    /\\(x\p{AHex}{2}|u\p{AHex}{4}|u\{(?:10|\p{AHex})?\p{AHex}{1,4}\}|.)/gsu,
    (_, escape: string) => {
      if (/^[xu]/.test(escape)) {
        return String.fromCodePoint(
          parseInt(`0${escape.replace(/[xu{]/g, "")}`, 16),
        );
      }
      return "\b\f\n\r\t\v"["bfnrtv".indexOf(escape)] ?? escape;
    },
  );
  if (text.includes("\0") || !text.isWellFormed()) {
    throw new SqlError("22P05", "unsupported Unicode escape sequence");
  }
  return text;
}

export class JsonPathParser extends Scanner {
  #token = "";
  #filters = 0;
  #subscripts = 0;

  constructor(text: string, readonly version: number, readonly checksPatterns: boolean) {
    super(text);
  }

  parse(): JsonPath {
    this.#advance();
    const strict = !this.#take("lax") && this.#take("strict");
    const root = this.#binary(0, 0);
    this.#expect("");
    return { strict, root };
  }

  #binary(level: number, depth: number): PathNode {
    if (level === PRECEDENCE.length) return this.#unary(depth);
    const kind = level < COMPARISON_LEVEL
      ? "logic"
      : level === COMPARISON_LEVEL
      ? "comparison"
      : "arithmetic";
    let left = this.#binary(level + 1, depth);
    if (kind === "comparison" && this.#take("like_regex")) return this.#regex(left);
    for (;;) {
      const operator = this.#token.toLowerCase().replace(/\s+/, " ").replace("<>", "!=");
      if (!PRECEDENCE[level]!.includes(operator)) return left;
      this.#require(left, kind === "logic");
      this.#advance();
      left = {
        kind,
        operator,
        left,
        right: this.#require(this.#binary(level + 1, ++depth), kind === "logic"),
      };
    }
  }

  #regex(operand: PathNode): PathNode {
    const pattern = this.#string();
    const flags = this.#take("flag") ? this.#string() : "";
    const stray = /[^ismxq]/u.exec(flags);
    if (stray) {
      throw new SqlError("42601", "invalid input syntax for type jsonpath", {
        detail: `like_regex has no flag "${stray}".`,
      });
    }
    if (flags.includes("x") && !flags.includes("q")) {
      throw new SqlError(
        "0A000",
        'XQuery "x" flag (expanded regular expressions) is not implemented',
      );
    }
    if (this.checksPatterns && !flags.includes("q")) new RegexSyntax(pattern, "", false);
    return {
      kind: "regex",
      operand,
      pattern,
      flags: [..."ismxq"].filter((flag) => flags.includes(flag)).join(""),
    };
  }

  #unary(depth: number): PathNode {
    if (++depth > MAX_DEPTH) throw tooDeep();
    if (this.#take("!")) return { kind: "not", operand: this.#require(this.#unary(depth), true) };
    if (this.#take("exists")) return { kind: "exists", operand: this.#parenthesized(depth, false) };
    if (this.#token === "+" || this.#token === "-") {
      const operator = this.#advance();
      const operand = this.#require(this.#unary(depth), false);
      if (operand.kind !== "literal" || !(operand.value instanceof Decimal)) {
        return { kind: "sign", operator, operand };
      }
      return operator === "+" ? operand : { kind: "literal", value: operand.value.negate() };
    }
    let operand = this.#token === "(" ? this.#parenthesized(depth) : this.#primary();
    if (isPredicate(operand) && this.#take("is")) {
      this.#expect("unknown");
      return { kind: "unknown", operand };
    }
    for (let step; (step = this.#step(++depth));) operand = { kind: "access", operand, step };
    return operand;
  }

  #parenthesized(depth: number, predicate?: boolean): PathNode {
    this.#expect("(");
    const node = this.#binary(0, depth);
    if (predicate !== undefined) this.#require(node, predicate);
    this.#expect(")");
    return node;
  }

  #primary(): PathNode {
    if (this.#take("$")) return { kind: "$" };
    if (this.#take("@")) {
      if (this.#filters === 0) throw new SqlError("42601", "@ is not allowed in root expressions");
      return { kind: "@" };
    }
    if (this.#take("last")) {
      if (this.#subscripts === 0) {
        throw new SqlError("42601", "LAST is allowed only in array subscripts");
      }
      return { kind: "last" };
    }
    if (this.#token[0] === "$") {
      return { kind: "variable", name: unescape(this.#advance().slice(1)) };
    }
    const value = CONSTANTS.get(this.#token) ?? Decimal.parse(this.#token);
    if (value !== undefined) this.#advance();
    return { kind: "literal", value: value ?? this.#string() };
  }

  #step(depth: number): PathStep | undefined {
    if (depth > MAX_DEPTH) throw tooDeep();
    if (this.#take(".")) {
      return this.#take("*")
        ? { kind: ".*" }
        : this.#take("**")
        ? this.#descendants()
        : this.#member();
    }
    if (this.#take("[")) {
      const step = this.#take("*") ? { kind: "[*]" as const } : this.#ranges(depth);
      this.#expect("]");
      return step;
    }
    if (!this.#take("?")) return undefined;
    this.#filters++;
    const predicate = this.#parenthesized(depth, true);
    this.#filters--;
    return { kind: "filter", predicate };
  }

  #ranges(depth: number): PathStep {
    const index = () => this.#binary(COMPARISON_LEVEL + 1, depth);
    const ranges: PathNode[][] = [];
    this.#subscripts++;
    do ranges.push([index(), ...this.#take("to") ? [index()] : []]); while (this.#take(","));
    this.#subscripts--;
    return { kind: "subscripts", ranges };
  }

  #descendants(): PathStep {
    if (!this.#take("{")) return { kind: "descendants", first: 0, last: Infinity };
    const level = () =>
      this.#take("last")
        ? Infinity
        : /^\d{1,9}$/.test(this.#token)
        ? Number(this.#advance())
        : this.#fail();
    const first = level();
    const last = this.#take("to") ? level() : first;
    this.#expect("}");
    return { kind: "descendants", first, last };
  }

  #member(): PathStep {
    const token = NAME.test(this.#token) ? this.#advance() : this.#fail();
    const name = token.toLowerCase();
    const most = LATER_METHODS.get(name);
    if (most !== undefined && this.version < 17 && this.#token === "(") {
      throw needsVersion(
        new SqlError("42601", 'syntax error at or near "(" of jsonpath input'),
        17,
      );
    }
    const isMethod = most !== undefined || METHODS.includes(name);
    if (!isMethod || !this.#take("(")) return { kind: "key", name: unescape(token) };
    const modifiers: number[] = [];
    while (modifiers.length < (most ?? 0) && this.#token !== ")") {
      if (modifiers.length > 0) this.#expect(",");
      const sign = name === "decimal" && /^[+-]$/.test(this.#token) ? this.#advance() : "";
      modifiers.push(/^\d+$/.test(this.#token) ? Number(sign + this.#advance()) : this.#fail());
    }
    const template = name === "datetime" && this.#token !== ")" ? this.#string() : undefined;
    this.#expect(")");
    return { kind: "method", name, template, modifiers };
  }

  #string(): string {
    return /^"./s.test(this.#token) ? unescape(this.#advance()) : this.#fail();
  }

  #require(node: PathNode, predicate: boolean): PathNode {
    return isPredicate(node) === predicate ? node : this.#fail();
  }

  #advance(): string {
    const taken = this.#token;
    while (this.skipSpace().match(/\/\*.*?\*\//sy));
    this.#token = this.match(TOKEN)![0];
    return taken;
  }

  #take(word: string): boolean {
    const found = this.#token.toLowerCase() === word;
    if (found) this.#advance();
    return found;
  }

  #expect(word: string): void {
    if (!this.#take(word)) this.#fail();
  }

  #fail(): never {
    const atEnd = this.#token === "" || this.done && NAME.test(this.#token);
    throw new SqlError(
      "42601",
      `syntax error at ${atEnd ? "end" : `or near "${this.#token}"`} of jsonpath input`,
    );
  }
}
