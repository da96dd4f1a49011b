// Plans and expressions become JavaScript generator functions, in which a slot is a local variable.
// The source consists of this folder's templates and generated names only: every value and name from
// SQL reaches it as a reference to a constant.
import { compileFunction } from "../../../_internal/generated_code.ts";
import { rowBytes } from "../storage/sizes.ts";
import { memoize } from "../types/memoize.ts";
import type { Value } from "../types/mod.ts";
import { Basis } from "./basis.ts";

/** A piece of JavaScript source. */
export type Code = string;

/** A generated function. It takes the execution `x`, then the slots that it reads and does not fill. */
export interface Subroutine {
  name: Code;
  inputs: number[];
}

class Frame {
  readonly read = new Set<number>();
  readonly filled = new Set<number>();
  readonly locals: Code[] = [];
  readonly temporaries: Code[] = [];
  temporariesInUse = 0;
}

/** These are parameters, which V8 folds into optimized code. The rest is read from an array. */
const MAX_NAMED_CONSTANTS = 1000;
const MAX_SHORT_SOURCE_LENGTH = 1000;
const MAX_CACHED_SOURCE_LENGTH = 20_000;

/** The memory that the plan, its closures and V8's code take for each character of source. */
const BYTES_PER_CHARACTER = 12;
/** Smaller values are counted with the source. */
const BYTES_PER_VALUE = 1024;

type Factory = (...constants: unknown[]) => unknown;

let evaluations = 0;

/** How many sources V8 has had to compile on this thread. */
export function evaluationCount(): number {
  return evaluations;
}

function evaluate(source: Code): Factory {
  evaluations++;
  return compileFunction<Factory>([], source.replaceAll("undefined", "(void 0)"))();
}

/** Statements that differ only in tables and constants have the same source. */
const evaluateShort = memoize(evaluate, 1024);
const evaluateLong = memoize(evaluate);

function factoryOf(source: Code): Factory {
  if (source.length <= MAX_SHORT_SOURCE_LENGTH) return evaluateShort(source);
  return source.length <= MAX_CACHED_SOURCE_LENGTH ? evaluateLong(source) : evaluate(source);
}

/** Collects the functions and constants of one statement. */
export class CodeBuilder {
  readonly #constants: unknown[] = [];
  readonly #names = new Map<unknown, Code>();
  readonly #functions: Code[] = [];
  readonly #basis = Basis.current;
  #frame = new Frame();
  #labels = 0;

  /** A template in which strings and numbers are code, and anything else is passed as a constant. */
  js(parts: TemplateStringsArray, ...values: unknown[]): Code {
    let code = parts[0]!;
    for (let i = 0; i < values.length; i++) {
      const value = values[i];
      const isCode = typeof value === "string" || typeof value === "number";
      code += (isCode ? value : this.constant(value)) + parts[i + 1]!;
    }
    return code;
  }

  constant(value: unknown): Code {
    if (value === null || value === undefined || typeof value === "boolean") return `${value}`;
    if (this.#names.has(value)) return this.#names.get(value)!;
    const index = this.#constants.push(value) - 1;
    const name = index < MAX_NAMED_CONSTANTS ? `k${index}` : `k[${index}]`;
    if (value instanceof Object) this.#names.set(value, name);
    return name;
  }

  /** Counts a value that the code keeps towards its size in the cache. */
  kept<T extends Value>(value: T): T {
    const bytes = rowBytes([value]);
    if (bytes > BYTES_PER_VALUE) this.#basis?.grow(bytes);
    return value;
  }

  local(): Code {
    const { locals } = this.#frame;
    return locals[locals.length] = `v${locals.length}`;
  }

  label(): Code {
    return `l${this.#labels++}`;
  }

  /** A variable that is reserved until the enclosing `withTemporaries()` returns. */
  temporary(): Code {
    return this.#frame.temporaries[this.#frame.temporariesInUse++] ??= this.local();
  }

  withTemporaries(build: () => Code): Code {
    const { temporariesInUse } = this.#frame;
    const code = build();
    this.#frame.temporariesInUse = temporariesInUse;
    return code;
  }

  read(slot: number): Code {
    this.#frame.read.add(slot);
    return `s${slot}`;
  }

  /** The variable of a slot, to be assigned. */
  fill(slot: number): Code {
    this.#frame.filled.add(slot);
    return `s${slot}`;
  }

  /** Whether the current function reads the slot so far. Consumers are compiled before producers. */
  isRead(slot: number): boolean {
    return this.#frame.read.has(slot);
  }

  /** Assigns to those of the slots that are read. */
  assign(slots: readonly number[], value: (index: number) => Code): Code {
    let code = "";
    for (let i = 0; i < slots.length; i++) {
      if (this.isRead(slots[i]!)) code += `${this.fill(slots[i]!)} = ${value(i)};`;
    }
    return code;
  }

  /** Fills slots from a row, starting at its value `from`. */
  load(slots: readonly number[], row: Code, from = 0): Code {
    return this.assign(slots, (i) => `${row}[${from + i}]`);
  }

  subroutine(build: () => Code, keyword = "function*"): Subroutine {
    const outer = this.#frame;
    const { read, filled, locals } = this.#frame = new Frame();
    const body = build();
    this.#frame = outer;
    const name = `f${this.#functions.length}`;
    const inputs = [...read].filter((slot) => !filled.has(slot));
    for (const slot of filled) locals.push(`s${slot}`);
    // The parentheses make V8 compile it at once instead of parsing it twice.
    this.#functions.push(`const ${name} = (${keyword} (x, ${inputs.map((slot) => `s${slot}`)}) {
      ${locals.length > 0 ? `var ${locals};` : ""} ${body}
    });`);
    return { name, inputs };
  }

  call({ name, inputs }: Subroutine): Code {
    return `${name}(x, ${inputs.map((slot) => this.read(slot))})`;
  }

  /** Evaluates the source, and returns one of its functions. It ends the use of the builder. */
  link<T>({ name, inputs }: Subroutine): T {
    if (inputs.length > 0) throw new Error(`No plan node fills the slots ${inputs}`);
    const named = this.#constants.slice(0, MAX_NAMED_CONSTANTS);
    const source = `return (function (k, ${named.map((_, i) => `k${i}`)}) {
      ${this.#functions.join("\n")} return ${name};
    });`;
    this.#basis?.grow(source.length * BYTES_PER_CHARACTER);
    // A plan keeps its builder, and these take several times the memory of the joined source.
    this.#functions.length = 0;
    this.#names.clear();

    const make = factoryOf(source);
    return make(this.#constants, ...named) as T;
  }
}
