/** `$((…))`: C's expressions on 64-bit integers. */
import { Failure } from "../errors.ts";
import type { Scope } from "./scope.ts";

const MAX_TOKENS = 500;
const TOKEN = /\d+#\w+|\w+|\+\+|--|\*\*|&&|\|\||<<|>>|[-+*/%<>=!]=|\S/g;

/** A part of an expression. It is evaluated late, since `&&`, `||` and `?:` skip some. */
type Term = () => bigint;

const OPERATORS: Readonly<
  Record<string, [precedence: number, (a: bigint, b: Term) => bigint | boolean]>
> = {
  "||": [1, (a, b) => a !== 0n || b() !== 0n],
  "&&": [2, (a, b) => a !== 0n && b() !== 0n],
  "|": [3, (a, b) => a | b()],
  "^": [4, (a, b) => a ^ b()],
  "&": [5, (a, b) => a & b()],
  "==": [6, (a, b) => a === b()],
  "!=": [6, (a, b) => a !== b()],
  "<": [7, (a, b) => a < b()],
  "<=": [7, (a, b) => a <= b()],
  ">": [7, (a, b) => a > b()],
  ">=": [7, (a, b) => a >= b()],
  "<<": [8, (a, b) => a << (b() & 63n)],
  ">>": [8, (a, b) => a >> (b() & 63n)],
  "+": [9, (a, b) => a + b()],
  "-": [9, (a, b) => a - b()],
  "*": [10, (a, b) => a * b()],
  "/": [10, (a, b) => a / divisorOf(b)],
  "%": [10, (a, b) => a % divisorOf(b)],
  "**": [11, (a, b) => a ** BigInt.asUintN(12, b())],
};

function divisorOf(term: Term): bigint {
  const value = term();
  if (value === 0n) throw new Failure("division by 0");
  return value;
}

function apply(operator: string, left: bigint, right: Term): bigint {
  return BigInt.asIntN(64, BigInt(OPERATORS[operator]![1](left, right)));
}

function integerOf(text: string): bigint {
  if (/^-/.test(text)) return -integerOf(text.replace(/^-(?!-)/, "").replace(/^-/, "?"));
  if (/^0[0-7]+$/.test(text)) return BigInt(`0o${text}`);
  if (/^(?:0x[\da-f]+|[1-9]\d*|0?|10#\d+)$/i.test(text)) return BigInt(text.replace("10#", ""));
  // A name that is not set counts as zero.
  if (/^[a-z_]\w*$/i.test(text)) return 0n;
  throw new Failure(`${text}: syntax error in expression`);
}

class Expression {
  readonly #text: string;
  readonly #tokens: string[];
  readonly #scope: Scope;

  constructor(text: string, scope: Scope) {
    this.#text = text;
    this.#tokens = text.match(TOKEN) ?? ["0"];
    this.#scope = scope;
  }

  evaluate(): bigint {
    if (this.#tokens.length > MAX_TOKENS) this.#fail();
    const terms = [this.#assignment()];
    while (this.#take(/^,$/)) terms.push(this.#assignment());
    if (this.#tokens.length > 0) this.#fail();
    return terms.map((term) => term()).at(-1)!;
  }

  #assignment(): Term {
    if (/^[-+*/%]?=$/.test(this.#tokens[1] ?? "")) {
      const name = this.#name();
      const operator = this.#tokens.shift()!.slice(0, -1);
      const value = this.#assignment();
      return () => this.#store(name, operator ? apply(operator, this.#load(name), value) : value());
    }

    const condition = this.#binary(1);
    if (!this.#take(/^\?$/)) return condition;
    const ifTrue = this.#assignment();
    if (!this.#take(/^:$/)) this.#fail();
    const ifFalse = this.#assignment();
    return () => condition() !== 0n ? ifTrue() : ifFalse();
  }

  #binary(lowest: number): Term {
    let term = this.#unary();
    for (let precedence; (precedence = OPERATORS[this.#tokens[0]!]?.[0] ?? 0) >= lowest;) {
      const operator = this.#tokens.shift()!;
      const left = term;
      const right = this.#binary(operator === "**" ? precedence : precedence + 1);
      term = () => apply(operator, left(), right);
    }
    return term;
  }

  #unary(): Term {
    const sign = this.#take(/^[-+!~]$/);
    if (sign !== undefined) {
      const operand = this.#unary();
      return () => sign === "~" ? ~operand() : apply(sign === "!" ? "==" : sign, 0n, operand);
    }
    if (this.#take(/^\($/)) {
      const inner = this.#assignment();
      return this.#take(/^\)$/) ? inner : this.#fail();
    }
    const digits = this.#take(/^\d/);
    if (digits !== undefined) return () => integerOf(digits);

    const before = this.#take(/^(?:\+\+|--)$/);
    const name = this.#name();
    const step = before ?? this.#take(/^(?:\+\+|--)$/);
    return () => {
      const old = this.#load(name);
      if (step === undefined) return old;
      const changed = this.#store(name, step === "++" ? old + 1n : old - 1n);
      return before ? changed : old;
    };
  }

  #name(): string {
    return this.#take(/^[a-z_]/i) ?? this.#fail();
  }

  #load(name: string): bigint {
    return integerOf(this.#scope.get(name)?.trim() ?? "");
  }

  #store(name: string, value: bigint): bigint {
    this.#scope.set(name, String(value));
    return value;
  }

  #take(pattern: RegExp): string | undefined {
    return pattern.test(this.#tokens[0] ?? "") ? this.#tokens.shift() : undefined;
  }

  #fail(): never {
    throw new Failure(`${this.#text.trim()}: syntax error in expression`);
  }
}

/** @throws {Failure} */
export function calculate(text: string, scope: Scope): bigint {
  return new Expression(text, scope).evaluate();
}
