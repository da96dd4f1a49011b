/**
 * Deno runs all test files in one process, so they would see each other's variables. Each file keeps its changes
 * to itself instead. `process.env` goes through `Deno.env`, and so follows.
 */
import { readFileSync } from "node:fs";
import { parseEnv } from "node:util";
import { isPermitted } from "../permissions.ts";
import { NATIVE_VARIABLE } from "../variables.ts";
import { wrapMethod } from "../wrappers.ts";
import type { SharedState } from "./shared_state.ts";

/** The variables that a test file has set, or with `null`, deleted. */
export type Changes = Readonly<Record<string, string | null>>;

/** A change of one of these must also reach the process. */
const READ_NATIVELY = new RegExp(`^${NATIVE_VARIABLE.source}$`, "i");

/** A child process's settings that decide its variables. */
interface ChildOptions {
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly clearEnv?: boolean;
}

/** Windows ignores the case of a name. */
function keyOf(name: string): string {
  return Deno.build.os === "windows" ? name.toUpperCase() : name;
}

/** Converts a name or a value as Deno does, since nothing checks types at run time. */
function textOf(given: unknown): string {
  return `${given}`.toWellFormed();
}

/** Tells whether Deno would accept a change without a prompt. If not, it should answer in its own words. */
function isAccepted(name: string, value: string): boolean {
  return /^[^=\0]+$/.test(name) && !value.includes("\0") &&
    isPermitted({ name: "env", variable: name });
}

/** Returns the variables of an env file, or `undefined` if Deno should say why it cannot load them. */
function readEnvFile(path: unknown): Record<string, string | undefined> | undefined {
  const isPath = typeof path === "string" || path instanceof URL;
  if (!isPath || !isPermitted({ name: "env" })) return undefined;
  try {
    return parseEnv(readFileSync(path, "utf8"));
  } catch {
    return undefined;
  }
}

export class Environment {
  readonly #changes: Map<string, string | null>;
  readonly #shared = { ...Deno.env };
  /** The variables of the process at the last deletion, for a test that may not list them. */
  #snapshot: Record<string, string> | undefined;
  readonly #state: SharedState | undefined;
  /** Whether the file has several threads, which see each other's changes only through the process. */
  #hasThreads: boolean;

  /**
   * Replaces the methods of `Deno.env`.
   *
   * @param state Absent in a file that may not connect to the run.
   * @param inherited In a `Worker`, the changes of its parent that the process lacks.
   */
  constructor(state: SharedState | undefined, inherited?: Changes) {
    this.#state = state;
    this.#hasThreads = inherited !== undefined && state !== undefined;
    this.#changes = new Map(Object.entries(inherited ?? {}));

    Object.assign(Deno.env, {
      get: (name: string) => this.#get(textOf(name)),
      has: (name: string) => this.#get(textOf(name)) !== undefined,
      set: (name: string, value: string) => this.#set(textOf(name), textOf(value)),
      delete: (name: string) => this.#delete(textOf(name)),
      toObject: () => this.#applyTo(this.#shared.toObject()),
    });

    // Deno's function writes to the process, and replaces variables that are set.
    wrapMethod(globalThis.process, "loadEnvFile", (load) => (path = ".env") => {
      const variables = readEnvFile(path);
      if (variables === undefined) return load(path);
      for (const [name, value] of Object.entries(variables)) this.#set(name, value!);
    });
  }

  get changes(): Changes {
    return Object.fromEntries(this.#changes);
  }

  /** The variables of the process that this file has deleted. */
  get deleted(): string[] {
    return [...this.#changes.keys()].filter((name) => this.#changes.get(name) === null);
  }

  /** Moves this file's variables into the process, before it starts a `Worker`. */
  share(): void {
    if (this.#state === undefined || this.#hasThreads) return;
    this.#hasThreads = true;
    this.#restoreAtEnd();
    for (const [name, value] of this.#changes) {
      if (isAccepted(name, value ?? "")) this.#changeProcess(name, value);
    }
  }

  /** Returns the options with which Deno gives a child this file's variables. */
  passOn(options: ChildOptions): ChildOptions {
    if (options.clearEnv) return options;

    // Only `clearEnv` keeps a variable of the process from a child.
    const inherited = this.deleted.length > 0 ? this.#listShared() : undefined;
    const clearEnv = inherited !== undefined;
    const variables = this.#applyTo({ ...inherited });
    return { ...options, clearEnv, env: { ...variables, ...options.env } };
  }

  /** Takes out of the process what was there only for this file's threads. */
  #restoreAtEnd(): void {
    if (!isPermitted({ name: "env" })) return;
    const first = this.#shared.toObject();

    globalThis.addEventListener("unload", () => {
      // A test may have revoked the permission.
      const last = isPermitted({ name: "env" }) ? this.#shared.toObject() : first;
      for (const name of Object.keys({ ...first, ...last })) {
        if (last[name] === first[name] || READ_NATIVELY.test(name)) continue;
        this.#changeProcess(name, first[name] ?? null);
      }
    });
  }

  /** Sets a variable of the process, or with `null`, deletes it. */
  #changeProcess(name: string, value: string | null): void {
    const read = () => this.#shared.get(name) ?? null;
    const write = () => value === null ? this.#shared.delete(name) : this.#shared.set(name, value);
    if (this.#state === undefined || !isAccepted(name, value ?? "")) write();
    else this.#state.change(`the variable ${name}`, () => JSON.stringify(read()), write);
    this.#changes.delete(keyOf(name));
  }

  #listShared(): Record<string, string> | undefined {
    return isPermitted({ name: "env" }) ? this.#shared.toObject() : this.#snapshot;
  }

  #get(name: string): string | undefined {
    // This also checks the name and the permission.
    const shared = this.#shared.get(name);
    const changed = this.#changes.get(keyOf(name));
    return changed === undefined ? shared : changed ?? undefined;
  }

  #set(name: string, value: string): void {
    if (this.#isShared(name, value)) this.#changeProcess(name, value);
    else this.#changes.set(keyOf(name), value);
  }

  #delete(name: string): void {
    // Without the permission to list all variables, `passOn()` could not keep this one from a child.
    const isShared = this.#isShared(name, "") ||
      (this.#shared.has(name) && !isPermitted({ name: "env" }));

    if (isShared) {
      this.#changeProcess(name, null);
    } else if (this.#shared.has(name)) {
      this.#changes.set(keyOf(name), null);
      this.#snapshot = this.#listShared();
    } else {
      this.#changes.delete(keyOf(name));
    }
  }

  /** Tells whether a change must go to the process. */
  #isShared(name: string, value: string): boolean {
    return this.#hasThreads || !isAccepted(name, value) || READ_NATIVELY.test(name);
  }

  #applyTo(variables: Record<string, string>): Record<string, string> {
    for (const name of Object.keys(variables)) {
      if (this.#changes.has(keyOf(name))) delete variables[name];
    }
    for (const [name, value] of this.#changes) {
      if (value !== null) variables[name] = value;
    }
    return variables;
  }
}
