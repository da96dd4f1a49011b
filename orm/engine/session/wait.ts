import type { Lock } from "../storage/locks.ts";

/**
 * Thrown when a statement cannot go on. Statements run synchronously, so the session undoes the
 * statement's changes, keeps its locks, waits, and runs it again.
 */
export class Wait {
  /** `until` is a lock, or milliseconds to sleep. */
  constructor(readonly until: Lock | number) {}
}

/** Keeps the effects that no rollback undoes, such as `nextval`, from happening again in a rerun. */
export class ReplayLog {
  readonly #entries = new Map<unknown, { results: unknown[]; used: number }>();

  /** The result that the same call had in an earlier run of the statement, or else that of `effect`. */
  once<T>(key: unknown, effect: () => T): T {
    let entry = this.#entries.get(key);
    if (!entry) this.#entries.set(key, entry = { results: [], used: 0 });
    if (entry.used === entry.results.length) entry.results.push(effect());
    return entry.results[entry.used++] as T;
  }

  rewind(): void {
    for (const entry of this.#entries.values()) entry.used = 0;
  }

  clear(): void {
    if (this.#entries.size > 0) this.#entries.clear();
  }
}
