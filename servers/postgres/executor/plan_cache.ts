/**
 * The cache of parsed statements and compiled plans.
 *
 * Statements share a plan if they differ only in literals that are stored by INSERT or UPDATE.
 * Literals that are compared with a column are shared if a unique key finds the row or no table has
 * more than 300 rows, unless there is a partial index. Other literals may decide the plan.
 *
 * Unlike in PostgreSQL, a prepared statement notices at once a new table that hides its own, and a
 * role that has gained or lost BYPASSRLS.
 */
import { heapLimitBytes } from "../../../_internal/memory.ts";
import type { Names } from "../catalog/names.ts";
import type { Based } from "./basis.ts";

/** The estimated memory that all plans and parsed statements of an engine and its forks may take. */
export const MAX_CACHE_BYTES: number = Math.min(64 * 1024 * 1024, heapLimitBytes() / 32);
/** The plans under one key, for forks and transactions whose definitions or table sizes differ. */
const MAX_VARIANTS = 4;

/** A place in the cache. Whoever keeps it saves hashing the key, and finds it empty once it is evicted. */
export class Entry<T> {
  isUsed = false;

  constructor(public value: T | undefined, readonly sizeBytes: number) {}

  use(): T | undefined {
    this.isUsed = true;
    return this.value;
  }
}

/** A map that is bounded in bytes. It evicts the oldest entry, but gives one that was used a second chance. */
class BoundedMap<T> {
  sizeBytes = 0;
  evictions = 0;
  readonly #entries = new Map<string, Entry<T>>();

  constructor(readonly maxBytes: number) {}

  get(key: string): Entry<T> | undefined {
    return this.#entries.get(key);
  }

  set(key: string, value: T, valueBytes: number): void {
    this.#delete(key);
    const entry = new Entry(value, valueBytes + 2 * key.length);
    // One entry must not push out all the others.
    if (entry.sizeBytes > this.maxBytes / 4) return;

    this.#entries.set(key, entry);
    this.sizeBytes += entry.sizeBytes;
    if (this.sizeBytes > this.maxBytes) this.#evict();
  }

  #delete(key: string): void {
    const entry = this.#entries.get(key);
    if (!entry) return;
    this.#entries.delete(key);
    this.sizeBytes -= entry.sizeBytes;
    entry.value = undefined;
  }

  /** Frees an eighth at once, since finding the first entry of a Map takes as long as its deleted ones. */
  #evict(): void {
    for (const [key, entry] of this.#entries) {
      if (this.sizeBytes <= this.maxBytes * 7 / 8) return;
      if (entry.isUsed) {
        entry.isUsed = false;
        this.#entries.delete(key);
        this.#entries.set(key, entry);
      } else {
        this.#delete(key);
        this.evictions++;
      }
    }
  }
}

/** How often a plan, a writer or a routine had to be compiled, by reason. */
export interface Compilations {
  /** The cache had nothing for the statement, with this role and these settings. */
  absent: number;
  /** A definition that the earlier plans read has changed. */
  definitions: number;
  /** A table has grown, shrunk or been analyzed. */
  tableSizes: number;
  /** The plan depends on its session or on the clock. */
  unshared: number;
  /** The cache does not take such a statement: a very long one, or one within a routine. */
  uncached: number;
}

function reasonBeside(earlier: readonly Based<unknown>[], names: Names): keyof Compilations {
  if (earlier.length === 0) return "absent";
  if (earlier.some(({ basis }) => basis.holdsIn(names))) return "tableSizes";
  return earlier[0]!.basis.isShared ? "definitions" : "unshared";
}

/** The parsed statements and the compiled plans, writers and routines that all sessions of an engine share. */
export class PlanCache {
  readonly compilations: Compilations = {
    absent: 0,
    definitions: 0,
    tableSizes: 0,
    unshared: 0,
    uncached: 0,
  };
  /** Syntax trees and templates by their texts. They depend on no definition. */
  readonly parsed = new BoundedMap<unknown>(MAX_CACHE_BYTES / 8);
  /** The syntax trees of PL/pgSQL by their texts. A body is compiled for each role and each trigger. */
  readonly programs = new BoundedMap<unknown>(MAX_CACHE_BYTES / 8);
  /** The entries of `parsed` that were last found by their keys. */
  readonly recent: Entry<unknown>[] = [];
  readonly #compiled = new BoundedMap<Based<unknown>[]>(MAX_CACHE_BYTES * 3 / 4);

  get sizeBytes(): number {
    return this.parsed.sizeBytes + this.programs.sizeBytes + this.#compiled.sizeBytes;
  }

  get evictions(): number {
    return this.parsed.evictions + this.programs.evictions + this.#compiled.evictions;
  }

  /** Everything under one key has the same type. */
  entryOf<T>(key: string): Entry<Based<T>[]> | undefined {
    return this.#compiled.get(key) as Entry<Based<T>[]> | undefined;
  }

  find<T>(key: string, names: Names): Based<T> | undefined {
    return this.entryOf<T>(key)?.use()?.find(({ basis }) => basis.holdsIn(names));
  }

  keep<T>(key: string, based: Based<T>, names: Names): Based<T> {
    const variants = () => this.#compiled.get(key)?.value ?? [];
    this.compilations[reasonBeside(variants(), names)]++;
    this.#store(key, [based, ...variants()].slice(0, MAX_VARIANTS));
    based.basis.onGrowth = () => this.#store(key, variants());
    return based;
  }

  #store(key: string, variants: Based<unknown>[]): void {
    this.#compiled.set(key, variants, variants.reduce((sum, one) => sum + one.basis.sizeBytes, 0));
  }
}
