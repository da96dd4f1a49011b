/**
 * Deno runs all test files in one process, so they would see each other's variables. Each file keeps its changes
 * to itself instead. `process.env` goes through `Deno.env`, and so follows.
 */
import { isPermitted } from "../permissions.ts";

/** The variables that a test file has set, or with `null`, deleted. */
export type Changes = Readonly<Record<string, string | null>>;

/** The variables that Deno itself or the system's libraries read, which must also reach the process. */
const READ_NATIVELY =
  /^(?:TZ|HOME|USERPROFILE|PATH|TMPDIR|TE?MP|LANG|NO_COLOR|\w+_PROXY|(?:DENO|NODE|SSL|LC|XDG)_(?!ENV$)\w+)$/i;

/** A child process's settings that decide its variables. */
interface ChildOptions {
  readonly env?: Readonly<Record<string, string | undefined>>;
  readonly clearEnv?: boolean;
}

/** Windows ignores the case of a name. */
function keyOf(name: string): string {
  return Deno.build.os === "windows" ? name.toUpperCase() : name;
}

/** Tells whether Deno would accept a change without a prompt. If not, it should answer in its own words. */
function isAccepted(name: unknown, value: unknown): boolean {
  return typeof name === "string" && /^[^=\0]+$/.test(name) &&
    typeof value === "string" && !value.includes("\0") &&
    isPermitted({ name: "env", variable: name });
}

export class Environment {
  readonly #changes: Map<string, string | null>;
  readonly #shared = { ...Deno.env };

  /** Replaces the methods of `Deno.env`. A `Worker` begins with the changes of its parent. */
  constructor(inherited: Changes = {}) {
    this.#changes = new Map(Object.entries(inherited));
    Object.assign(Deno.env, {
      get: (name: string) => this.#get(name),
      has: (name: string) => this.#get(name) !== undefined,
      set: (name: string, value: string) => this.#set(name, value),
      delete: (name: string) => this.#delete(name),
      toObject: () => this.#applyTo(this.#shared.toObject()),
    });
  }

  get changes(): Changes {
    return Object.fromEntries(this.#changes);
  }

  /** The variables of the process that this file has deleted. */
  get deleted(): string[] {
    return [...this.#changes.keys()].filter((name) => this.#changes.get(name) === null);
  }

  /** Returns the options with which Deno gives a child this file's variables. */
  passOn(options: ChildOptions): ChildOptions {
    if (options.clearEnv) return options;

    // Only `clearEnv` keeps a variable of the process from a child.
    const clearEnv = this.deleted.length > 0 && isPermitted({ name: "env" });
    const variables = this.#applyTo(clearEnv ? this.#shared.toObject() : {});
    return { ...options, clearEnv, env: { ...variables, ...options.env } };
  }

  #get(name: string): string | undefined {
    // This also checks the name and the permission.
    const shared = this.#shared.get(name);
    const changed = this.#changes.get(keyOf(name));
    return changed === undefined ? shared : changed ?? undefined;
  }

  #set(name: string, value: string): void {
    if (!isAccepted(name, value) || READ_NATIVELY.test(name)) this.#shared.set(name, value);
    this.#changes.set(keyOf(name), value);
  }

  #delete(name: string): void {
    // Without the permission to list all variables, `passOn()` could not keep this one from a child.
    const isShared = !isAccepted(name, "") || READ_NATIVELY.test(name) ||
      !isPermitted({ name: "env" });
    if (isShared) this.#shared.delete(name);

    // A name that the process lacks stays open for `process.loadEnvFile()`, which writes there.
    if (this.#shared.has(name)) this.#changes.set(keyOf(name), null);
    else this.#changes.delete(keyOf(name));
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
