/** Turns source into functions of a state, and knows what functions are made of. */
import { TextEncodingError } from "../../_internal/decode_text.ts";
import { compileFunction } from "../../_internal/generated_code.ts";
import { type CompiledChunk, compileLua, type Prototype } from "./_compiler.ts";
import { chunkName } from "./_errors.ts";
import { LuaSyntaxFault } from "./_lexer.ts";
import { GlobalSite, type LuaFunction, type Operators, power } from "./_operators.ts";
import { parseLua } from "./_parser.ts";
import { LuaTable } from "./table.ts";

/** A list without values. */
export const EMPTY: unknown[] = [];
/** Programs with these words look at functions from outside: then each one keeps what it was made of. */
const REFLECTIVE = /\b(?:[gs]etfenv|debug|dump)\b/;
/** The same without the library `debug`, where the bare words are common in comments and commands. */
const REFLECTIVE_IN_SANDBOX = /\b(?:[gs]etfenv|string\.dump)\b/;
/** The prefix of the result of `string.dump`, the same as that of bytecode. */
const DUMP_MARK = "\x1bLua";

/** The details of a function that was made by a reflective chunk, or of a chunk itself. */
export interface FunctionInfo {
  prototype: Prototype;
  /** The table of its global variables. */
  environment: { t: LuaTable };
  /** Cells of variables from outside. */
  cells: { v: unknown }[];
  /** Name of the chunk as it was given, and its text. */
  name: string;
  source: string;
}

/** A call of a reflective function that is open. */
export interface Activation {
  info: FunctionInfo;
  /** The function. */
  value: LuaFunction;
  outer: Activation | undefined;
  /** Line that runs. */
  line: number;
  /** The name of the function that it is calling: `global 'f'`. */
  callee: string | undefined;
  /** The name by which it was called. */
  name: string | undefined;
}

/** A statement that is about to run. */
export interface LuaLine {
  /** Its line. */
  line: number;
  /** The local variables and upvalues that it sees. */
  variables: Map<string, unknown>;
  /** Lines of the open calls, innermost first; at most 100. */
  callers: number[];
}

type OnLine = (at: LuaLine) => boolean;
type Factory = (environment: { t: LuaTable }, ...cells: { v: unknown }[]) => LuaFunction;

/**
 * Removes the byte order mark that an editor may put before a program. Any other bytes stay as they
 * are, since Lua has no encoding.
 *
 * @throws {LuaSyntaxFault} If the mark is that of UTF-16.
 */
export function withoutByteOrderMark(source: string, name: string): string {
  if (source.startsWith("\xff\xfe") || source.startsWith("\xfe\xff")) {
    throw new LuaSyntaxFault(new TextEncodingError(chunkName(name)).message, false);
  }
  return source.startsWith("\xef\xbb\xbf") ? source.slice(3) : source;
}

/** Loads chunks, and remembers what their functions are made of. */
export class Loader {
  /** Global variables of chunks that are loaded. */
  readonly environment: { t: LuaTable };
  readonly #infos = new WeakMap<LuaFunction, FunctionInfo>();
  /** Functions by their environment: in reflective chunks each has one of its own. */
  readonly #byEnvironment = new WeakMap<
    { t: LuaTable },
    { info: FunctionInfo; value: LuaFunction }
  >();
  readonly #runtime: Record<string, unknown>;
  /** The innermost open call. */
  top: Activation | undefined;
  #isReflective = false;

  /**
   * @param operators Operators of the state.
   * @param next The function `next`, which loops call without a call.
   * @param globals The global variables.
   * @param hasSystem Whether there is `debug`, and what `string.dump` has made can be loaded.
   */
  constructor(
    readonly operators: Operators,
    next: LuaFunction,
    globals: LuaTable,
    readonly hasSystem: boolean,
  ) {
    const { machine } = operators;
    this.environment = { t: globals };
    this.#runtime = {
      S: machine.counters,
      SIG: machine.signal,
      LuaTable,
      EMPTY,
      next,
      power,
      array: LuaTable.take,
      global: (name: string) => new GlobalSite(operators, name),
      save: machine.save.bind(machine),
      left: machine.left.bind(machine),
      enter: machine.enter.bind(machine),
      tick: machine.tick.bind(machine),
      list: (value: unknown) => value instanceof Array ? value : [value],
      activate: (environment: { t: LuaTable }) => this.#activate(environment),
      at: (activation: Activation, line: number, callee?: string) => {
        activation.line = line;
        activation.callee = callee;
        this.top = activation;
      },
    };
    for (
      const name of [
        "callee",
        "index",
        "setIndex",
        "arithmetic",
        "negate",
        "length",
        "concat",
        "equals",
        "less",
        "atMost",
        "loopNumber",
        "badNext",
        "argTable",
        "append",
        "table",
      ]
    ) this.#runtime[name] = operators[name as keyof Operators];
  }

  /**
   * The function of a chunk.
   *
   * @throws {LuaSyntaxFault}
   */
  load(source: string, name: string, onLine?: OnLine): LuaFunction {
    const environment = { t: this.environment.t };
    if (this.hasSystem && source.startsWith(DUMP_MARK)) return this.#undump(source, environment);
    // From the first program on that looks at functions, all of them can be looked at.
    this.#isReflective ||= (this.hasSystem ? REFLECTIVE : REFLECTIVE_IN_SANDBOX).test(source);
    const shown = chunkName(name);
    const chunk = compileLua(
      parseLua(source, shown),
      shown,
      this.#isReflective,
      onLine !== undefined,
    );
    const [main] = this.#instantiate(chunk, name, source, onLine);
    const value = main!(environment);
    const prototype = chunk.prototypes[0]!;
    this.#remember(value, { prototype, environment, cells: [], name, source });
    return value;
  }

  #instantiate(chunk: CompiledChunk, name: string, source: string, onLine?: OnLine): Factory[] {
    const runtime = {
      ...this.#runtime,
      trace: ({ outer }: Activation, line: number, entries: [string, unknown][]): void => {
        const { machine } = this.operators;
        const callers: number[] = [];
        for (; outer !== undefined && callers.length < 100; outer = outer.outer) {
          callers.push(outer.line);
        }
        if (machine.canPause && onLine!({ line, variables: new Map(entries), callers })) {
          machine.pause();
        }
      },
      closure: (
        prototype: Prototype,
        factory: Factory,
        { t }: { t: LuaTable },
        cells: { v: unknown }[],
      ): LuaFunction => {
        const environment = { t };
        const value = factory(environment, ...cells);
        this.#remember(value, { prototype, environment, cells, name, source });
        return value;
      },
    };
    const { prototypes } = chunk;
    const { P, G } = compileFunction(["$", "F"], chunk.text)(runtime, prototypes) as {
      P: Factory[];
      G: GlobalSite[];
    };
    for (const prototype of prototypes) {
      prototype.resume = (slots, pc, value) => {
        const make = compileFunction(["$", "F", "P", "G"], chunk.header + prototype.resumeText);
        prototype.resume = make(runtime, prototypes, P, G) as Prototype["resume"];
        return prototype.resume(slots, pc, value);
      };
    }
    return P;
  }

  #remember(value: LuaFunction, info: FunctionInfo): void {
    this.#infos.set(value, info);
    this.#byEnvironment.set(info.environment, { info, value });
  }

  /** Returns the details of a function; undefined for those of the library and of chunks that do not look at functions. */
  infoOf(value: LuaFunction): FunctionInfo | undefined {
    return this.#infos.get(value);
  }

  /** `string.dump`: the source of the function, since there is no bytecode. */
  dump(value: LuaFunction): string | undefined {
    const info = this.#infos.get(value);
    if (info === undefined) return undefined;
    const { prototype: { line, start, end, upvalues }, name, source } = info;
    const body = line === 0 ? source : `function${source.slice(start, end)}`;
    return DUMP_MARK + JSON.stringify({ name, line, upvalues, body });
  }

  #undump(text: string, environment: { t: LuaTable }): LuaFunction {
    let parts: { name: string; line: number; upvalues: string[]; body: string };
    try {
      parts = JSON.parse(text.slice(DUMP_MARK.length));
    } catch {
      throw new LuaSyntaxFault("bad header in precompiled chunk", false);
    }
    const { name, line, upvalues, body } = parts;
    if (line === 0) return this.load(body, name);
    // The function is made anew inside a chunk that declares the variables from outside.
    const locals = upvalues.length === 0 ? "" : `local ${upvalues.join(",")};`;
    const source = `${"\n".repeat(line - 1)}${locals}return ${body} -- dump`;
    const chunk = compileLua(parseLua(source, chunkName(name)), chunkName(name), true);
    const [main] = this.#instantiate(chunk, name, source);
    const made = { prototype: chunk.prototypes[0]!, environment, cells: [], name, source };
    const outer = main!(environment);
    this.#remember(outer, made);
    return outer() as LuaFunction;
  }

  /** Notes that a function begins. */
  #activate(environment: { t: LuaTable }): Activation {
    const { info, value } = this.#byEnvironment.get(environment)!;
    const outer = this.top;
    const { line } = info.prototype;
    return { info, value, outer, line, callee: undefined, name: outer?.callee };
  }

  /** The open call that many levels up; 1 is the one that has called the library. */
  activation(level: number): Activation | undefined {
    let activation = this.top;
    for (let i = 1; i < level; i++) activation = activation?.outer;
    return level < 1 ? undefined : activation;
  }

  /** Places of the open calls from a level on. */
  places(level: number): string[] {
    const places: string[] = [];
    for (let at = this.activation(level); at !== undefined && places.length < 22; at = at.outer) {
      places.push(`${at.info.prototype.chunk}:${at.line}`);
    }
    return places;
  }
}
