import type { Implementation } from "../functions/mod.ts";
import { SqlError } from "../sql_error.ts";
import type { Lock } from "../storage/locks.ts";

/**
 * Work that can be suspended. It yields promises, which never reject, and is resumed when they resolve.
 * Only the scheduler makes them; everything else passes them on with `yield*`.
 */
export type Task<T = void> = Generator<Promise<void>, T, void>;

/** A function that may wait. Plans run it as a task; other callers run it to completion. */
export function pausing<T>(
  backend: { complete<R>(task: Task<R>): R },
  task: Implementation<Task<T>>,
): Implementation<T> {
  return Object.assign((...args: unknown[]) => backend.complete(task(...args)), { task });
}

export function taskOf<T>(run: Implementation<T>): Implementation<Task<T>> | undefined {
  return (run as { task?: Implementation<Task<T>> }).task;
}

/**
 * Thrown where code that cannot be suspended, such as a change of the catalog, has to wait. The innermost
 * statement is undone, keeps its locks, waits, and runs again.
 */
export class Wait {
  /** `until` is a lock, or milliseconds to sleep. */
  constructor(readonly until: Lock | number) {}
}

const MAX_LOGGED_EFFECTS = 1_000_000;

/** For a statement that would have to run again, but has gone too far. */
export function cannotRestart(): SqlError {
  return new SqlError("40001", "could not restart the statement after a lock conflict", {
    hint: "Run the transaction again.",
  });
}

/** Keeps the effects that no rollback undoes, such as `nextval`, from happening again in a rerun. */
export class ReplayLog {
  readonly #past: { key: unknown; result: unknown }[] = [];
  /** The results that a rerun will get, for each key last first. */
  readonly #undone = new Map<unknown, unknown[]>();
  /** No rerun may start before this length. */
  #floor = 0;

  get length(): number {
    return this.#past.length;
  }

  /** The result that the same call had in an earlier run of the statement, or else that of `effect`. */
  once<T>(key: unknown, effect: () => T): T {
    const earlier = this.#undone.get(key);
    const result = earlier?.length ? earlier.pop() as T : effect();
    if (this.#past.length < MAX_LOGGED_EFFECTS) this.#past.push({ key, result });
    return result;
  }

  /** For an effect whose result is not kept, such as reading a stream. */
  noteUnrepeatable(): void {
    this.once(this, () => {});
    this.#floor = this.length;
  }

  /** Prepares a rerun from the point at which the log had this length. */
  rewind(length: number): void {
    if (this.#past.length === MAX_LOGGED_EFFECTS || length < this.#floor) throw cannotRestart();
    for (const { key, result } of this.#past.splice(length).reverse()) {
      if (!this.#undone.get(key)?.push(result)) this.#undone.set(key, [result]);
    }
  }

  clear(): void {
    if (this.#past.length > 0) this.#floor = this.#past.length = 0;
    if (this.#undone.size > 0) this.#undone.clear();
  }
}
