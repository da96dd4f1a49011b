/** The variables that packages set as they load. A package loads once, so we set them for each later file. */
import { createRequire } from "node:module";

const { process } = globalThis;
const { cache: requireCache } = createRequire(process.execPath);

export type Variables = Record<string, string | undefined>;

/** A variable with the value that it had, and the one that it got. */
export interface VariableChange {
  readonly name: string;
  readonly before: string | undefined;
  readonly after: string | undefined;
}

export function compareVariables(before: Variables, after: Variables): VariableChange[] {
  return Object.keys({ ...before, ...after }).filter((name) => before[name] !== after[name])
    .map((name) => ({ name, before: before[name], after: after[name] }));
}

export function setVariable(variables: Variables, name: string, value: string | undefined): void {
  if (value === undefined) delete variables[name];
  else variables[name] = value;
}

export class PackageVariables {
  /** The changes of each module, with those of the modules that it has loaded. */
  readonly #changes = new Map<string, readonly VariableChange[]>();
  /** The modules that would have loaded by now, if this file had a new process. */
  readonly #reached = new Set<string>();

  get isEmpty(): boolean {
    return this.#changes.size === 0;
  }

  beginFile(): void {
    this.#reached.clear();
  }

  /** Call this before a module first loads, and its result afterwards. That tells whether it has set any. */
  beforeModule(path: string): () => boolean {
    const before = { ...process.env };
    this.#reached.add(path);

    return () => {
      const changes = compareVariables(before, { ...process.env });
      if (changes.length > 0) this.#changes.set(path, changes);
      return changes.length > 0;
    };
  }

  /** Sets the variables that a module, and those that it requires, would set if they loaded now. */
  repeat(path: string): void {
    if (this.isEmpty) return;

    const paths = [path];
    for (const next of paths) {
      if (this.#reached.has(next)) continue;
      this.#reached.add(next);

      for (const { name, before, after } of this.#changes.get(next) ?? []) {
        if (process.env[name] === before) setVariable(process.env, name, after);
      }
      paths.push(...requireCache[next]?.children?.map(({ filename }) => filename) ?? []);
    }
  }
}
