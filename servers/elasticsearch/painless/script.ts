/**
 * Painless, Elasticsearch's language for scripts: the part that applications write. A script sees only
 * the variables that it is given, and each run has a {@linkcode Budget} of steps and memory.
 *
 * Unlike in Painless, types are checked when a script runs, and integers are computed with 64 bits.
 */
import { SearchError } from "../errors.ts";
import {
  defaultOf,
  type Evaluate,
  type Expression,
  ExpressionCompiler,
  type Frame,
  type Variable,
} from "./_expressions.ts";
import {
  asBoolean,
  Budget,
  cannotCast,
  cast,
  Exception,
  itemsOf,
  ScriptError,
  toText,
  type Value,
} from "./values.ts";

export type HostFunctions = Frame["host"];

/** Runs a script with the values of its variables, in the order of their names, and its functions. */
export type Script = (values: Value[], budget?: Budget, host?: HostFunctions) => Value;

/** Returns the way in which it leaves the statements around it, if it does. */
type Statement = (frame: Frame) => "break" | "continue" | "return" | undefined;

/** Elasticsearch's limit. */
const MAX_SOURCE_LENGTH = 65_535;
const MAX_CALL_DEPTH = 100;
const MAX_CACHED_SCRIPTS = 256;
/** The length of a loop body that costs one more step. */
const TOKENS_PER_STEP = 64;

class Compiler extends ExpressionCompiler {
  readonly #functions = new Map<string, { parameters: Variable[]; body: Evaluate }>();
  readonly #called = new Set<string>();
  #hostNames: readonly string[] = [];
  #loops = 0;

  compile(names: readonly string[], hostNames: readonly string[]): Evaluate {
    this.#hostNames = hostNames;
    const globals = this.scopes;
    for (const name of names) this.declare(name, "def");
    this.scopes = [];
    while (this.#atDeclaration() && this.ahead(this.typeLength() + 1) === "(") this.#function();
    this.scopes = globals;
    const script = this.#returning(this.#statements("end"));
    this.check();
    const unknown = [...this.#called].find((name) => !this.#functions.has(name));
    if (unknown) throw new ScriptError(`Unknown call [${unknown}]`);
    return script;
  }

  #function(): void {
    const type = this.type();
    const name = this.take();
    this.expect("(");
    this.nested(() => {
      const parameters = this.parameters();
      const run = this.body();
      const body: Evaluate = (frame) => cast(run(frame), type, false);
      this.#functions.set(`${name}/${parameters.length}`, { parameters, body });
    });
  }

  protected userCall(name: string, parts: Expression[]): Evaluate {
    const key = `${name}/${parts.length}`;
    const mayBeOfHost = this.#hostNames.includes(name);
    if (!mayBeOfHost) this.#called.add(key);
    return (outer) => {
      if (mayBeOfHost && !this.#functions.has(key)) {
        outer.budget.step();
        return outer.host[name]!(...parts.map(({ run }) => run(outer)));
      }
      const { parameters, body } = this.#functions.get(key)!;
      const frame: Frame = {
        slots: [],
        budget: outer.budget,
        host: outer.host,
        depth: outer.depth + 1,
        result: null,
      };
      if (frame.depth > MAX_CALL_DEPTH) throw tooDeep();
      frame.budget.step();
      for (const [at, { slot, type }] of parameters.entries()) {
        frame.slots[slot] = cast(parts[at]!.run(outer), type, false);
      }
      return body(frame);
    };
  }

  protected body(): Evaluate {
    const loops = this.#loops;
    this.#loops = 0;
    const block = this.#costing(() => this.#block());
    this.#loops = loops;
    return this.#returning(block);
  }

  /** The result is that of `return`, or else of the last statement, if that is an expression. */
  #returning(statement: Statement): Evaluate {
    return (frame) => {
      frame.result = null;
      statement(frame);
      return frame.result;
    };
  }

  #costing(compile: () => Statement): Statement {
    const start = this.stream.index;
    const statement = compile();
    const steps = Math.floor((this.stream.index - start) / TOKENS_PER_STEP);
    if (steps === 0) return statement;
    return (frame) => {
      frame.budget.step(steps);
      return statement(frame);
    };
  }

  #statements(close: string): Statement {
    const statements: Statement[] = [];
    while (!this.stream.at(close) && !this.stream.atEnd) statements.push(this.#statement());
    return (frame) => {
      for (const statement of statements) {
        const exit = statement(frame);
        if (exit !== undefined) return exit;
      }
    };
  }

  #block(): Statement {
    this.expect("{");
    const block = this.nested(() => this.#statements("}"));
    this.expect("}");
    return block;
  }

  #inner(): Statement {
    return this.nested(() => this.#statement());
  }

  #statement(): Statement {
    const { stream } = this;
    if (stream.at("{")) return this.#block();
    if (stream.accept(";")) return () => undefined;
    if (stream.accept("if")) return this.#if();
    if (stream.accept("for")) return this.nested(() => this.#for());
    if (stream.accept("try")) return this.#try();
    if (stream.accept("while")) return loop(this.#condition(), this.#loopBody());
    const statement = this.#simple();
    if (!stream.at("}") && !stream.atEnd) this.expect(";");
    return statement;
  }

  #simple(): Statement {
    const { stream } = this;
    if (stream.at("break") || stream.at("continue")) {
      const exit = this.take() as "break" | "continue";
      if (this.#loops === 0) throw new ScriptError(`[${exit}] outside of a loop`);
      return () => exit;
    }
    if (stream.accept("do")) {
      const body = this.#loopBody();
      this.expect("while");
      const test = this.#condition();
      const rest = loop(test, body);
      return (frame) => {
        const exit = body(frame);
        return exit === "break" ? undefined : exit === "return" ? exit : rest(frame);
      };
    }
    if (stream.accept("throw")) {
      const { run } = this.expression();
      return (frame) => {
        const thrown = run(frame);
        if (!(thrown instanceof Exception)) throw cannotCast(thrown, "Exception");
        throw new ScriptError(toText(thrown.message, frame.budget), thrown.type);
      };
    }
    if (this.#atDeclaration()) return this.#declaration();
    const exit = stream.accept("return") ? "return" : undefined;
    const isBare = exit && (stream.at(";") || stream.at("}") || stream.atEnd);
    const run = isBare ? () => null : this.expression().run;
    return (frame) => {
      frame.result = run(frame);
      return exit;
    };
  }

  #atDeclaration(): boolean {
    const length = this.typeLength();
    return length > 0 && this.ahead(length) === "name";
  }

  #declaration(): Statement {
    const type = this.type();
    const variables: [slot: number, initial: Evaluate][] = [];
    do {
      const name = this.expect("name");
      const initial = this.stream.accept("=") ? this.expression().run : () => defaultOf(type);
      variables.push([this.declare(name, type).slot, initial]);
    } while (this.stream.accept(","));
    return (frame) => {
      for (const [slot, run] of variables) frame.slots[slot] = cast(run(frame), type, false);
      return undefined;
    };
  }

  #condition(): Evaluate {
    this.expect("(");
    const { run } = this.expression();
    this.expect(")");
    return run;
  }

  #if(): Statement {
    const test = this.#condition();
    const yes = this.#inner();
    const no = this.stream.accept("else") ? this.#inner() : undefined;
    return (frame) => asBoolean(test(frame)) ? yes(frame) : no?.(frame);
  }

  #loopBody(): Statement {
    this.#loops++;
    const body = this.#costing(() => this.#inner());
    this.#loops--;
    return body;
  }

  #for(): Statement {
    const { stream } = this;
    this.expect("(");
    if (this.ahead(1) === "in" || this.ahead(this.typeLength() + 1) === ":") return this.#forEach();
    const start = stream.at(";") ? undefined : this.#simple();
    this.expect(";");
    const test = stream.at(";") ? () => true : this.expression().run;
    this.expect(";");
    const next = stream.at(")") ? undefined : this.expression().run;
    this.expect(")");
    const turns = loop(test, this.#loopBody(), next);
    return (frame) => start?.(frame) ?? turns(frame);
  }

  #forEach(): Statement {
    const type = this.ahead(1) === "in" ? "def" : this.type();
    const name = this.expect("name");
    this.take();
    const { run } = this.expression();
    this.expect(")");
    const { slot } = this.declare(name, type);
    const body = this.#loopBody();
    return (frame) => {
      for (const item of itemsOf(run(frame), frame.budget)) {
        frame.budget.step();
        frame.slots[slot] = cast(item, type, true);
        const exit = body(frame);
        if (exit === "return") return exit;
        if (exit === "break") break;
      }
    };
  }

  #try(): Statement {
    const body = this.#block();
    const handlers: [caught: Variable, handler: Statement][] = [];
    do {
      this.expect("catch");
      this.expect("(");
      handlers.push(this.nested(() => {
        const [caught] = this.parameters();
        if (caught === undefined) throw new ScriptError("[catch] needs an exception");
        return [caught, this.#block()];
      }));
    } while (this.stream.at("catch"));
    return (frame) => {
      try {
        return body(frame);
      } catch (error) {
        // The end of the budget is an error, which unlike an exception cannot be caught.
        if (!(error instanceof ScriptError) || !error.exception.endsWith("exception")) throw error;
        frame.budget.step(STEPS_PER_EXCEPTION);
        const name = error.exception.replaceAll("_", "");
        const found = handlers.find(([{ type }]) =>
          /^(?:Runtime)?Exception$/.test(type) || type.toLowerCase() === name
        );
        if (found === undefined) throw error;
        const [{ slot }, handler] = found;
        frame.slots[slot] = new Exception(error.exception, error.message);
        return handler(frame);
      }
    };
  }
}

/** An exception takes as long as this many steps, for its stack trace. */
const STEPS_PER_EXCEPTION = 100;

function loop(test: Evaluate, body: Statement, next?: Evaluate): Statement {
  return (frame) => {
    for (; asBoolean(test(frame)); next?.(frame)) {
      frame.budget.step();
      const exit = body(frame);
      if (exit === "return") return exit;
      if (exit === "break") break;
    }
  };
}

function tooDeep(): ScriptError {
  return new ScriptError("The script's calls are nested too deeply", "stack_overflow_error");
}

function described(error: unknown, source: string, phase: ScriptError["phase"]): unknown {
  // Deep expressions inside deep calls can fill the stack before either limit is reached.
  if (error instanceof RangeError) error = tooDeep();
  const isArgument = error instanceof SearchError && error.code === "invalid_argument";
  if (!isArgument) return error;
  const own = error instanceof ScriptError ? error : new ScriptError((error as Error).message);
  return Object.assign(own, { source, phase });
}

const compiled = new Map<string, Script>();

/**
 * Compiles a script that may use some variables and functions, or returns it from a cache.
 *
 * @throws {ScriptError} If it is malformed. The script throws one when it fails or has used its budget.
 */
export function compileScript(
  source: string,
  names: readonly string[],
  functions: readonly string[] = [],
): Script {
  const key = `${names} ${functions} ${source}`;
  const known = compiled.get(key);
  if (known) return known;
  let run: Evaluate;
  try {
    if (source.length > MAX_SOURCE_LENGTH) {
      throw new ScriptError(`The script is longer than ${MAX_SOURCE_LENGTH} characters`);
    }
    run = new Compiler(source).compile(names, functions);
  } catch (error) {
    throw described(error, source, "compile");
  }
  const script: Script = (values, budget = new Budget(), host = {}) => {
    try {
      return run({ slots: [...values], budget, host, depth: 0, result: null });
    } catch (error) {
      throw described(error, source, "runtime");
    }
  };
  if (compiled.size === MAX_CACHED_SCRIPTS) compiled.clear();
  compiled.set(key, script);
  return script;
}
