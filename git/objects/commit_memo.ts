/**
 * Remembers what was parsed from commits, across the calls of `Git`.
 *
 * @module
 */
import { equalBytes } from "../_bytes.ts";
import type { ObjectId } from "./hash_algorithm.ts";

const MAX_COMMITS = 4096;
const MAX_COMMIT_BYTES = 2048;

/**
 * The results of one parser. A result counts only for the bytes that it was made from, so the
 * caller still reads the commit, and notices if it has been pruned or replaced.
 */
export class CommitMemo<Parsed> {
  readonly #entries = new Map<ObjectId, { data: Uint8Array; parsed: Parsed }>();
  #missesWhenFull = 0;

  /** Returns the remembered result, which must not be changed, or else calls `parse`. */
  get(id: ObjectId, data: Uint8Array, parse: () => Parsed): Parsed {
    const entry = this.#entries.get(id);
    if (entry !== undefined && equalBytes(entry.data, data)) return entry.parsed;

    const parsed = parse();
    if (data.length <= MAX_COMMIT_BYTES && this.#makeRoom()) {
      this.#entries.set(id, { data: data.slice(), parsed });
    }
    return parsed;
  }

  /** Evicting at each miss would make a long history pay for entries that it never finds again. */
  #makeRoom(): boolean {
    if (this.#entries.size < MAX_COMMITS) return true;
    if (++this.#missesWhenFull < 8 * MAX_COMMITS) return false;

    this.#entries.clear();
    this.#missesWhenFull = 0;
    return true;
  }
}
