import process from "node:process";
import { checkOptions } from "../../_internal/options.ts";
import { systemClock } from "../../_internal/time.ts";
import { POLICY } from "../internal.ts";
import { Abort, Coroutine, type Frame, listOf, Machine } from "./_machine.ts";
import { Raised } from "./_errors.ts";
import { LuaError, LuaLimitError } from "./errors.ts";
import { bitLibrary, structLibrary } from "./_bit_struct.ts";
import { cjsonLibrary } from "./_cjson.ts";
import { cmsgpackLibrary } from "./_cmsgpack.ts";
import { baseLibrary, coroutineLibrary, next } from "./_lib_base.ts";
import { Drand48, mathLibrary } from "./_lib_math.ts";
import { stringLibrary } from "./_lib_string.ts";
import { debugLibrary, ioLibrary, osLibrary, packageLibrary } from "./_lib_system.ts";
import { tableLibrary } from "./_lib_table.ts";
import { LuaSyntaxFault } from "./_lexer.ts";
import { Loader, type LuaLine, withoutByteOrderMark } from "./_loader.ts";
import { type LuaFunction, Operators } from "./_operators.ts";
import { LuaTable } from "./table.ts";

/** Limits of a {@linkcode Lua} state. */
export interface LuaLimits {
  /** The approximate limit on calls and loop iterations in one run. Default unlimited. */
  maxSteps?: number;
  /** The maximum call depth. Default 20,000, as in Lua 5.1. */
  maxDepth?: number;
  /** Bytes that a run may add to the memory of the process, as far as the engine has not freed them. Default unlimited. */
  maxBytes?: number;
}

/** Options of a {@linkcode Lua} state. */
export interface LuaOptions {
  /** Limits. */
  limits?: LuaLimits;
  /** Receives the output of programs, a line at a time, in bytes. Default `console.log`, as UTF-8. */
  print?: (line: string) => void;
  /**
   * Whether programs get `io`, `os` and `debug`: they can then do anything that the process can. Default false.
   */
  system?: boolean;
  /** Returns how much memory the process uses, in bytes; needed for `maxBytes` and `collectgarbage("count")`. */
  memoryUsage?: () => number;
}

/** Options of a run. */
export interface LuaRunOptions {
  /** Ends the run when it is aborted. */
  signal?: AbortSignal;
  /**
   * The processor time by which {@linkcode LuaRun.step} may exceed its budget where the program cannot pause: in a pattern, a
   * metamethod or a callback of the library. The run then ends with the code `time`. Default unlimited.
   */
  maxOverrunMs?: number;
}

const RUN_OPTIONS = { signal: "signal", maxOverrunMs: "nonNegative" } as const;

/** Steps between two checks of the memory. */
const MEMORY_STEPS = 40_000;

/**
 * A state of Lua 5.1: global variables, and the programs that share them.
 *
 * Strings are bytes: a JavaScript string with one character (0 to 255) per byte. {@linkcode encodeLua} makes one from
 * text. Numbers are doubles, tables are {@linkcode LuaTable}, nil is `undefined`.
 *
 * @example
 * ```ts
 * import { Lua } from "@groundwork/std/parser/lua";
 * import { assertEquals } from "@std/assert";
 *
 * const lua = new Lua();
 * lua.globals.set("double", (value: number) => value * 2);
 * assertEquals(lua.run("local x = double(4) return x, x / 3"), [8, 8 / 3]);
 * ```
 */
export class Lua {
  /** Frozen options that passed the check. A server gives the same to every run, which saves 0.4 µs. */
  #checkedOptions: LuaRunOptions | undefined;
  /** The global variables. */
  readonly globals: LuaTable = new LuaTable();
  readonly #machine: Machine;
  readonly #operators: Operators;
  readonly #loader: Loader;
  readonly #options: LuaOptions;
  /** The run that has the thread. */
  #run: Run | undefined;

  /**
   * Makes a state with the libraries of Lua that touch nothing outside (base, coroutine, table, string, math), and
   * those that Redis adds: `bit`, `cjson`, `cmsgpack` and `struct`.
   */
  constructor(options: LuaOptions = {}) {
    options = checkOptions("Lua", options, {
      limits: "object",
      print: "function",
      system: "boolean",
      memoryUsage: "function",
    }, POLICY);
    checkOptions("the limits of Lua", options.limits, {
      maxSteps: "nonNegative",
      maxDepth: "nonNegative",
      maxBytes: "nonNegative",
    }, POLICY);
    if (options.limits?.maxBytes !== undefined && options.memoryUsage === undefined) {
      throw new TypeError("Cannot limit the memory of Lua: limits.maxBytes needs memoryUsage");
    }
    this.#options = options;
    const machine = this.#machine = new Machine({
      maxDepth: options.limits?.maxDepth ?? 20_000,
      maxSteps: options.limits?.maxSteps ?? Infinity,
      maxBytes: options.limits?.maxBytes ?? Infinity,
    });
    machine.onSlice = () => this.#run !== undefined && this.#onSlice(this.#run);
    const operators = this.#operators = new Operators(machine);
    this.#loader = new Loader(operators, next, this.globals, options.system === true);
    const host = {
      operators,
      machine,
      globals: this.globals,
      loader: () => this.#loader,
      memoryUsage: options.memoryUsage ?? (() => 0),
      print: options.print ?? ((line: string) => console.log(decodeLua(line))),
    };
    for (const [name, value] of Object.entries(baseLibrary(host))) this.globals.set(name, value);
    const strings = this.#library(
      "string",
      stringLibrary(operators, machine, (value) => this.#loader.dump(value)),
    );
    this.#library("table", tableLibrary(operators, machine));
    this.#library("math", mathLibrary(new Drand48()));
    this.#library("coroutine", coroutineLibrary(host));
    this.#library("bit", bitLibrary());
    this.#library("struct", structLibrary());
    this.#library("cmsgpack", cmsgpackLibrary(machine));
    this.#library("cjson", cjsonLibrary(machine));
    const metatable = new LuaTable();
    metatable.set("__index", strings);
    operators.setMetatable("", metatable);
    if (options.system === true) {
      this.#library("io", ioLibrary(operators));
      this.#library("os", osLibrary());
      this.#library("debug", debugLibrary(operators, machine, this.#loader));
      const files = packageLibrary(operators, this.#loader, this.globals);
      for (const [name, value] of Object.entries(files)) this.globals.set(name, value);
    }
  }

  #library(name: string, functions: Record<string, unknown>): LuaTable {
    const table = new LuaTable();
    for (const [key, value] of Object.entries(functions)) table.set(key, value);
    this.globals.set(name, table);
    return table;
  }

  #checkSignal(run: Run): void {
    const { signal } = run.options;
    if (signal?.aborted) {
      throw new Abort(
        new LuaLimitError("aborted", "the program was aborted", { cause: signal.reason }),
      );
    }
  }

  #onSlice(run: Run): boolean {
    this.#checkSignal(run);
    const { steps, limits: { maxBytes } } = this.#machine;
    if (maxBytes < Infinity && steps >= run.memoryCheckAt) {
      run.memoryCheckAt = steps + MEMORY_STEPS;
      const bytes = this.#options.memoryUsage!();
      run.leastBytes = Math.min(run.leastBytes, bytes);
      if (bytes - run.leastBytes > maxBytes) {
        throw new Abort(new LuaLimitError("memory", "not enough memory"));
      }
    }
    return run.isOverdue();
  }

  /** Counts the work of a host function as that many steps, so that limits and pauses come in time. */
  spend(steps: number): void {
    this.#machine.spend(steps);
  }

  /**
   * Compiles a program; its function takes its arguments as `...`.
   *
   * @param source The program, as text or as bytes. It may begin with the byte order mark of UTF-8.
   * @param name Its name in messages: `@file`, `=name`, or the source itself by default.
   * @throws {LuaError} With the code `syntax`.
   */
  load(source: string | Uint8Array, name?: string): LuaFunction {
    const given = typeof source === "string" ? encodeLua(source) : byteString(source);
    return this.loadBytes(
      compiling(() => withoutByteOrderMark(given, name ?? "=the program")),
      name,
    );
  }

  /**
   * Like {@linkcode Lua.load}, for a program that is a Lua string already.
   *
   * @param onLine For debuggers: called before each statement at which the program can pause; `true` pauses it.
   * @throws {LuaError} With the code `syntax`.
   */
  loadBytes(bytes: string, name?: string, onLine?: (at: LuaLine) => boolean): LuaFunction {
    return compiling(() => this.#loader.load(bytes, name ?? bytes, onLine));
  }

  /**
   * Runs a program, or a function of one, to its end; returns its results.
   *
   * @throws {LuaError} When the program is not valid Lua, or raises an error.
   * @throws {LuaLimitError} When it reaches a limit, or is aborted.
   */
  run(
    program: string | Uint8Array | LuaFunction,
    args: readonly unknown[] = [],
    options: LuaRunOptions = {},
  ): unknown[] {
    const run = this.start(program, args, options);
    while (!run.step(Infinity));
    return run.results;
  }

  /**
   * Starts a program that can be run a piece at a time, so that other work can run in between.
   *
   * @throws {LuaError} When it is not valid Lua.
   */
  start(
    program: string | Uint8Array | LuaFunction,
    args: readonly unknown[] = [],
    options: LuaRunOptions = {},
  ): LuaRun {
    if (options !== this.#checkedOptions) {
      options = checkOptions("Lua.run()", options, RUN_OPTIONS, POLICY);
      if (Object.isFrozen(options)) this.#checkedOptions = options;
    }
    const main = typeof program === "function" ? program : this.load(program);
    return new Run(this.#step, () => main(...args), options);
  }

  /** Goes on with a run; returns its results, or undefined when it has paused. */
  readonly #step = (run: Run, start: (() => unknown) | undefined): unknown[] | undefined => {
    const machine = this.#machine;
    const outer = this.#run;
    const activation = this.#loader.top;
    // A run that a host function starts counts towards the run that called it.
    if (outer === undefined) machine.reset(run.steps, run.nested);
    this.#run = run;
    try {
      this.#checkSignal(run);
      return listOf(machine.go(run.frames, start, undefined));
    } catch (error) {
      if (error === machine.signal) return undefined;
      throw hostError(error, this.#operators);
    } finally {
      run.steps = machine.steps;
      run.nested = machine.nested;
      this.#run = outer;
      this.#loader.top = activation;
    }
  };
}

/** A program that runs a piece at a time; see {@linkcode Lua.start}. */
export interface LuaRun {
  /** The values that the program returned; empty while it runs. */
  readonly results: unknown[];
  /**
   * Continues for about that many milliseconds; true when the program has ended.
   *
   * @throws {LuaError} When the program raises an error.
   * @throws {LuaLimitError} When it reaches a limit, or is aborted.
   */
  step(budgetMs: number): boolean;
}

type Go = (run: Run, start: (() => unknown) | undefined) => unknown[] | undefined;

class Run implements LuaRun {
  results: unknown[] = [];
  readonly frames: Frame[] = [];
  /** The counters of the machine when it paused. */
  steps = 0;
  nested = 0;
  /** The count of steps at which the memory is checked next, and the least that was in use so far. */
  memoryCheckAt = 0;
  leastBytes = Infinity;
  readonly #go: Go;
  #start: (() => unknown) | undefined;
  #budgetMs = 0;
  /** When the budget ends, and the processor time at which that was noticed. */
  #endMs: number | undefined;
  #overdueCpuMs: number | undefined;

  constructor(go: Go, start: () => unknown, readonly options: LuaRunOptions) {
    this.#go = go;
    this.#start = start;
  }

  step(budgetMs: number): boolean {
    const start = this.#start;
    this.#start = this.#endMs = this.#overdueCpuMs = undefined;
    this.#budgetMs = budgetMs;
    const results = this.#go(this, start);
    if (results === undefined) return false;
    this.results = results;
    return true;
  }

  /** Whether the budget is used up. Time counts from the first call, so short runs never read the clock. */
  isOverdue(): boolean {
    if (this.#budgetMs === Infinity) return false;
    const now = systemClock.monotonic();
    if (now < (this.#endMs ??= now + this.#budgetMs)) return false;
    const { maxOverrunMs } = this.options;
    if (maxOverrunMs === undefined) return true;
    // Not the wall clock: a busy machine must not make a program fail.
    const { user, system } = process.cpuUsage();
    const cpuMs = (user + system) / 1000;
    if (cpuMs - (this.#overdueCpuMs ??= cpuMs) < maxOverrunMs) return true;
    const message = `a pattern, metamethod or callback ran for more than ${maxOverrunMs} ms`;
    throw new Abort(new LuaLimitError("time", message));
  }
}

function hostError(error: unknown, operators: Operators): unknown {
  if (error instanceof Abort) return error.error;
  if (!(error instanceof Raised)) return error;
  const { value } = error;
  const message = typeof value === "string" || typeof value === "number"
    ? decodeLua(operators.toText(value))
    : `(error object is a ${
      value instanceof LuaTable ? "table" : value instanceof Coroutine ? "thread" : typeof value
    } value)`;
  return new LuaError("runtime", message, value, error.places());
}

/** Runs a step of compilation, and throws its syntax errors as `LuaError`s. */
function compiling<T>(step: () => T): T {
  try {
    return step();
  } catch (error) {
    if (!(error instanceof LuaSyntaxFault)) throw error;
    throw new LuaError("syntax", decodeLua(error.message), error.message, [], error.incomplete);
  }
}

function byteString(bytes: Uint8Array): string {
  let text = "";
  for (let i = 0; i < bytes.length; i += 8192) {
    text += String.fromCharCode(...bytes.subarray(i, i + 8192));
  }
  return text;
}

/** Text as a Lua string: its bytes in UTF-8, one character per byte. */
export function encodeLua(text: string): string {
  return /^[\0-\x7f]*$/.test(text) ? text : byteString(new TextEncoder().encode(text));
}

/** A Lua string as text; bytes that are not UTF-8 become U+FFFD. */
export function decodeLua(bytes: string): string {
  if (/^[\0-\x7f]*$/.test(bytes)) return bytes;
  return new TextDecoder().decode(Uint8Array.from(bytes, (char) => char.charCodeAt(0)));
}

/**
 * Raises an error from a function that the host gives to programs.
 *
 * @param value The error value. A string is prefixed with the position of the call.
 */
export function raiseLuaError(value: unknown): never {
  throw new Raised(value, 0, typeof value === "string" ? 1 : 0);
}
