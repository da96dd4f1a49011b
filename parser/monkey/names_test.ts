/**
 * Names as "Writing An Interpreter In Go" has them: a call of a function has one environment, which `let` writes wherever it
 * stands; a name that is not in it is looked up in the environment in which the function was made.
 */
import { assert, assertEquals } from "@std/assert";
import { rounds } from "../../_internal/testing/depth.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import {
  type BlockNode,
  type Expression,
  inspect,
  Monkey,
  type MonkeyEngine,
  MonkeyError,
  parseMonkey,
  type Statement,
} from "./mod.ts";
import { SourceText } from "../mod.ts";

const PROGRAMS = rounds(60);
const ENGINES: MonkeyEngine[] = ["eval", "vm", "jit", "wasm"];

class Environment {
  readonly store = new Map<string, Value>();
  constructor(readonly outer: Environment | undefined) {}
  get(name: string): Value {
    const own = this.store.get(name);
    if (own !== undefined) return own;
    if (this.outer === undefined) throw new Failure(`identifier not found: ${name}`);
    return this.outer.get(name);
  }
}

interface Closure {
  readonly parameters: readonly string[];
  readonly body: BlockNode;
  readonly environment: Environment;
}
type Value = number | boolean | null | Closure;

class Failure extends Error {}
class Return {
  constructor(readonly value: Value) {}
}
class TooLong extends Error {}

/** The books' evaluator, and `while`. */
class Reference {
  readonly lines: string[] = [];
  #steps = 0;

  run(statements: readonly Statement[], environment: Environment): Value | Return {
    let result: Value | Return = null;
    for (const statement of statements) {
      result = this.#statement(statement, environment);
      if (result instanceof Return) return result;
    }
    return result;
  }

  #statement(node: Statement, environment: Environment): Value | Return {
    switch (node.kind) {
      case "Let":
        environment.store.set(node.name.name, this.value(node.value, environment));
        return null;
      case "Return":
        return new Return(node.value === null ? null : this.value(node.value, environment));
      case "ExpressionStatement":
        return this.#expression(node.expression, environment);
      case "While":
        while (isTrue(this.value(node.condition, environment))) {
          this.#step();
          const result = this.run(node.body.statements, environment);
          if (result instanceof Return) return result;
        }
        return null;
      default:
        throw new Error(node.kind);
    }
  }

  #step(): void {
    if (++this.#steps > 2000) throw new TooLong();
  }

  value(node: Expression, environment: Environment): Value {
    const result = this.#expression(node, environment);
    if (result instanceof Return) throw result; // out of the middle of an expression
    return result;
  }

  #expression(node: Expression, environment: Environment): Value | Return {
    switch (node.kind) {
      case "Integer":
        return Number(node.value);
      case "Boolean":
        return node.value;
      case "Identifier":
        return environment.get(node.name);
      case "Function": {
        const parameters = node.parameters.map((parameter) => parameter.name);
        return { parameters, body: node.body, environment };
      }
      case "If": {
        const block = isTrue(this.value(node.condition, environment))
          ? node.consequence
          : node.alternative;
        return block === null ? null : this.run(block.statements, environment);
      }
      case "Infix": {
        const left = this.value(node.left, environment);
        const right = this.value(node.right, environment);
        if (typeof left !== "number" || typeof right !== "number") throw new Failure("error");
        return node.operator === "+"
          ? left + right
          : node.operator === "-"
          ? left - right
          : left < right;
      }
      case "Call": {
        if (node.callee.kind === "Identifier" && node.callee.name === "puts") {
          for (const arg of node.args) this.lines.push(show(this.value(arg, environment)));
          return null;
        }
        const callee = this.value(node.callee, environment);
        const args = node.args.map((arg) => this.value(arg, environment));
        this.#step();
        if (callee === null || typeof callee !== "object") throw new Failure("error");
        if (callee.parameters.length !== args.length) throw new Failure("error");
        const inner = new Environment(callee.environment);
        callee.parameters.forEach((name, i) => inner.store.set(name, args[i]!));
        try {
          const result = this.run(callee.body.statements, inner);
          return result instanceof Return ? result.value : result;
        } catch (error) {
          if (error instanceof Return) return error.value;
          throw error;
        }
      }
      default:
        throw new Error(node.kind);
    }
  }
}

function isTrue(value: Value): boolean {
  return value !== false && value !== null;
}

function show(value: Value): string {
  return typeof value === "object" && value !== null ? "fn" : String(value);
}

function expected(source: string): string | undefined {
  const reference = new Reference();
  const { program, diagnostics } = parseMonkey(new SourceText(source));
  assertEquals(diagnostics, [], source);
  let end: string;
  try {
    const result = reference.run(program.statements, new Environment(undefined));
    end = show(result instanceof Return ? result.value : result);
  } catch (error) {
    if (error instanceof TooLong || error instanceof RangeError) return undefined;
    if (error instanceof Return) end = show(error.value);
    else if (error instanceof Failure) end = error.message;
    else throw error;
  }
  return [...reference.lines, end].join("\n");
}

function observed(source: string, engine: MonkeyEngine): string {
  const lines: string[] = [];
  const short = (text: string) => text.startsWith("fn") ? "fn" : text;
  const output = (line: string) => lines.push(short(line));
  let end: string;
  try {
    const monkey = new Monkey({ engine, hotAfter: 1, output, maxSteps: 100_000 });
    end = short(inspect(monkey.run(source)));
  } catch (error) {
    if (!(error instanceof MonkeyError)) throw error;
    const { message } = error;
    end = /^identifier not found: \w+/.exec(message)?.[0] ?? "error";
  }
  return [...lines, end].join("\n");
}

/** Writes programs in which few names mean many things. */
class Writer {
  readonly below: (limit: number) => number;
  #loops = 0;

  constructor(seed: number) {
    this.below = randomIntegers(seed);
  }

  /** A name for a number, or for a function of one parameter; seldom for the other. */
  name(callable = false): string {
    return (callable !== (this.below(60) === 0) ? "def" : "abc")[this.below(3)]!;
  }

  program(): string {
    const first = ["a", "b", "c"].map((name, i) => `let ${name} = ${i};`);
    for (const name of "def") {
      first.push(`let ${name} = fn(${this.name()}) { ${this.expression(1)} };`);
    }
    // Now and then one is missing.
    if (this.below(4) === 0) first.splice(this.below(6), 1);
    return [...first, this.statements(3, 2 + this.below(5)), `${this.expression(3)};`].join("\n");
  }

  statements(depth: number, count: number): string {
    return Array.from({ length: count }, () => this.statement(depth)).join(" ");
  }

  statement(depth: number): string {
    const kind = this.below(depth > 0 ? 11 : 5);
    if (kind < 4) return `let ${this.name()} = ${this.expression(depth)};`;
    if (kind === 4) return `puts(${this.expression(depth)});`;
    if (kind < 7) {
      const other = this.below(2) === 0 ? "" : ` else { ${this.statements(depth - 1, 2)} }`;
      const body = this.statements(depth - 1, 1 + this.below(2));
      return `if (${this.condition()}) { ${body} }${other};`;
    }
    if (kind === 7) {
      const name = `n${this.#loops++}`;
      const body = this.statements(depth - 1, 1 + this.below(3));
      const turns = 1 + this.below(3);
      return `let ${name} = 0; while (${name} < ${turns}) { let ${name} = ${name} + 1; ${body} }`;
    }
    if (kind < 10) return `let ${this.name(true)} = ${this.closure(depth)};`;
    return `if (${this.condition()}) { return ${this.expression(1)}; }`;
  }

  condition(): string {
    return `${this.expression(1)} < ${this.expression(0)}`;
  }

  closure(depth: number): string {
    const body = this.statements(depth - 1, this.below(3));
    return `fn(${this.name()}) { ${body} ${this.expression(depth - 1)} }`;
  }

  expression(depth: number): string {
    const kind = this.below(depth > 0 ? 11 : 3);
    if (kind < 2) return this.name();
    if (kind === 2) return String(this.below(9));
    if (kind < 6) {
      return `(${this.expression(depth - 1)} ${"+-"[this.below(2)]} ${this.expression(0)})`;
    }
    if (kind < 9) return `${this.name(true)}(${this.expression(0)})`;
    if (kind === 9) {
      const body = this.statements(0, 1);
      return `if (${this.condition()}) { ${body} ${this.expression(0)} } else { ${
        this.expression(0)
      } }`;
    }
    return `${this.closure(depth)}(${this.expression(0)})`;
  }
}

Deno.test("`let` in a block of a function writes the variable that is there, on all engines", () => {
  const programs: [string, string][] = [
    ["let clamp = fn(x) { if (x > 10) { let x = 10; } x }; clamp(5)", "5"],
    ["let clamp = fn(x) { if (x > 10) { let x = 10; } x }; clamp(50)", "10"],
    ["let f = fn() { let i = 0; while (i < 3) { let i = i + 1; } i }; f()", "3"],
    ["let i = 0; let f = fn() { while (i < 3) { let i = i + 1; } i }; f() + i", "3"],
    ["let x = 1; let f = fn(c) { if (c) { let x = 2; } x }; f(true) * 10 + f(false)", "21"],
    [
      "let x = 1; let f = fn(c) { if (c) { let x = 2; } x = x + 5; x }; f(true) * 100 + f(false) * 10 + x",
      "766",
    ],
    ["let f = fn() { let a = 1; let g = fn() { a }; let a = 2; g() }; f()", "2"],
    ["let f = fn(a) { let g = fn() { let a = 9; a }; g() + a }; f(1)", "10"],
    ["let f = fn(c) { let g = fn() { len }; if (c) { let len = 4; } g() }; f(true)", "4"],
  ];
  for (const engine of ENGINES) {
    for (const [source, value] of programs) {
      assertEquals(
        inspect(new Monkey({ engine, hotAfter: 1 }).run(source)),
        value,
        `${engine}: ${source}`,
      );
    }
  }
});

Deno.test("Random programs have the names that the books give them, on all engines (seeded)", () => {
  let ran = 0;
  let whole = 0;
  for (const seed of drawSeeds(PROGRAMS)) {
    const source = new Writer(seed).program();
    const result = expected(source);
    if (result === undefined) continue;
    ran++;
    if (!/not found|error$/.test(result)) whole++;
    for (const engine of IS_SOAK ? ENGINES : [ENGINES[0]!, ENGINES[1 + seed % 3]!]) {
      assertEquals(observed(source, engine), result, `engine ${engine}, seed ${seed}:\n${source}`);
    }
  }
  // Some recurse for ever, some fail: most must get somewhere.
  if (IS_SHORT_FORM) {
    assert(ran > PROGRAMS * 0.75 && whole > ran / 2, `${ran} ran, ${whole} to their end`);
  }
});
