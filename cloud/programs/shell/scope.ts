/** The state of a shell that a subshell copies: variables, functions, options and the working directory. */
import { systemClock } from "../../../_internal/time.ts";
import type { Files } from "../_files.ts";
import { SHELL_OPTIONS, type ShellOption } from "./options.ts";
import type { Command } from "./syntax.ts";

/** A plain variable is an array with the one key `0`, as in bash. */
interface Variable {
  readonly values: ReadonlyMap<string, string>;
  readonly isExported?: boolean;
  readonly isAssociative?: boolean;
}

export const DEFAULT_IFS = " \t\n";
const UNSET: Variable = { values: new Map() };

export class Scope {
  functions = new Map<string, Command>();
  options = new Set<ShellOption>();
  positional: readonly string[] = [];
  /** `$0` */
  name = "sh";
  /** `$?` */
  status = 0;
  /** The time from which `$SECONDS` counts. */
  startedMs: number = systemClock.monotonic();
  #variables = new Map<string, Variable>();
  /** For each running function, the variables that its local ones hide. */
  #frames: Map<string, Variable | undefined>[] = [];

  constructor(public files: Files, env: Readonly<Record<string, string>> = {}) {
    for (const [name, value] of Object.entries(env)) {
      this.#variables.set(name, { values: new Map([["0", value]]), isExported: true });
    }
    this.set("IFS", DEFAULT_IFS);
    this.set("PWD", files.workingDir);
  }

  fork(): Scope {
    const copy = Object.assign(new Scope(this.files), this);
    copy.functions = new Map(this.functions);
    copy.options = new Set(this.options);
    copy.#variables = new Map(this.#variables);
    copy.#frames = this.#frames.map(() => new Map());
    return copy;
  }

  get(name: string, key = "0"): string | undefined {
    if (/^\d/.test(name)) return name === "0" ? this.name : this.positional[Number(name) - 1];
    switch (name) {
      case "?":
        return String(this.status);
      case "#":
        return String(this.positional.length);
      case "$":
        return "1";
      case "-":
        return [...this.options].map((option) => SHELL_OPTIONS[option]).join("");
      case "SECONDS":
        return String(Math.floor((systemClock.monotonic() - this.startedMs) / 1_000));
      case "RANDOM":
        return String(crypto.getRandomValues(new Uint16Array(1))[0]! >>> 1);
      default:
        return this.#variables.get(name)?.values.get(key);
    }
  }

  /** Returns the keys and values of an array, in their order. */
  entries(name: string): [string, string][] {
    const { values, isAssociative } = this.#variables.get(name) ?? UNSET;
    return isAssociative ? [...values] : [...values].sort(([a], [b]) => Number(a) - Number(b));
  }

  isAssociative(name: string): boolean {
    return this.#variables.get(name)?.isAssociative ?? false;
  }

  set(name: string, value: string, key = "0"): void {
    if (name === "SECONDS") this.startedMs = systemClock.monotonic() - (Number(value) || 0) * 1_000;
    const values = new Map(this.#variables.get(name)?.values).set(key, value);
    this.change(name, { values, ...this.options.has("allexport") && { isExported: true } });
  }

  setArray(name: string, values: readonly string[]): void {
    this.change(name, { values: new Map(values.map((value, at) => [String(at), value])) });
  }

  change(name: string, changes: Partial<Variable>): void {
    this.#variables.set(name, { ...this.#variables.get(name) ?? UNSET, ...changes });
  }

  unset(name: string): void {
    this.#variables.delete(name);
  }

  /** Makes a variable local to the running function. Returns `false` outside of one. */
  makeLocal(name: string): boolean {
    const frame = this.#frames.at(-1);
    if (frame?.has(name) === false) frame.set(name, this.#variables.get(name));
    return frame !== undefined;
  }

  /** Begins a function. Disposing of the result restores what its local variables hide. */
  enter(): Disposable {
    this.#frames.push(new Map());
    return { [Symbol.dispose]: () => this.#restore(this.#frames.pop()!) };
  }

  /** Disposing of the result gives the variables their present values again. */
  preserve(names: readonly string[]): Disposable {
    const saved = new Map(names.map((name) => [name, this.#variables.get(name)]));
    return { [Symbol.dispose]: () => this.#restore(saved) };
  }

  environment(): Record<string, string> {
    const exported = [...this.#variables]
      .filter(([, { isExported, values }]) => isExported && values.has("0"));
    return Object.fromEntries(exported.map(([name, { values }]) => [name, values.get("0")!]));
  }

  #restore(saved: ReadonlyMap<string, Variable | undefined>): void {
    for (const [name, variable] of saved) {
      if (variable === undefined) this.#variables.delete(name);
      else this.#variables.set(name, variable);
    }
  }
}
