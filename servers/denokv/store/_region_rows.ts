import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import { compare } from "../_keys.ts";
import { CallError } from "../../multi_raft/internal.ts";
import type { Progress } from "./_records.ts";
import type { RowChange, RowStore } from "./_row_store.ts";
import type { RegionWriter, RowIterator, Span, Timestamp } from "./contract.ts";
import { rowsOf } from "./row_keys.ts";

/** A failure of the disk, on its way through a command that must not be blamed for it. */
class StorageFailure extends Error {}

function hashOf(row: Uint8Array): number {
  return crc32c(row) >>> 2;
}

/**
 * The rows of a region, as commands see them. The writes of a run of commands go to the database as
 * one batch, which is written early only if a command may be about to read one of them.
 */
export class RegionRows implements RegionWriter {
  readonly span: Span;
  /** A row that a recent command has touched, to tell where the load is. */
  sample: Uint8Array | undefined;
  readonly #store: RowStore;
  readonly #progress: Progress;
  readonly #save: () => void;
  #waiting: RowChange[] = [];
  readonly #waitingHashes = new Set<number>();
  /** Those of the command that is running. */
  readonly #changes: RowChange[] = [];
  #safePoint = 0;
  #cachedBounds: { end: Uint8Array; from: Uint8Array; to: Uint8Array } | undefined;

  constructor(store: RowStore, span: Span, progress: Progress, save: () => void) {
    this.#store = store;
    this.span = span;
    this.#progress = progress;
    this.#save = save;
  }

  get safePoint(): Timestamp {
    return this.#progress.safePoint;
  }

  get(row: Uint8Array): Uint8Array | undefined {
    this.sample = row;
    try {
      if (this.#waiting.length > 0 && this.#waitingHashes.has(hashOf(row))) this.#save();
      return this.#store.get(row);
    } catch (cause) {
      throw new StorageFailure("", { cause });
    }
  }

  rows(from: Uint8Array, to: Uint8Array | undefined, reverse = false): RowIterator {
    const guarded = <Result>(run: () => Result): Result => {
      try {
        return run();
      } catch (cause) {
        throw new StorageFailure("", { cause });
      }
    };
    this.sample = from;
    const bounds = this.#bounds();
    if (compare(from, bounds.from) < 0) from = bounds.from;
    let end = to === undefined || compare(to, bounds.to) > 0 ? bounds.to : to;
    if (compare(from, end) > 0) end = from;
    if (this.#waiting.length > 0) guarded(this.#save);
    const rows = guarded(() => this.#store.rows(from, end, reverse));
    const next = () => rows.nextSync();
    return {
      nextSync: () => guarded(next),
      seek: (row) => guarded(() => rows.seek(row)),
      [Symbol.dispose]: () => rows[Symbol.dispose](),
    };
  }

  #checkOwn(row: Uint8Array): void {
    const { from, to } = this.#bounds();
    if (compare(row, from) < 0 || compare(row, to) >= 0) {
      throw new RangeError("A key of the request is not in its region");
    }
  }

  #bounds(): { from: Uint8Array; to: Uint8Array } {
    const { end } = this.span;
    if (this.#cachedBounds?.end !== end) this.#cachedBounds = { end, ...rowsOf(this.span) };
    return this.#cachedBounds;
  }

  put(key: Uint8Array, value: Uint8Array): void {
    this.#checkOwn(key);
    this.#changes.push({ type: "put", key: this.sample = key, value });
  }

  delete(key: Uint8Array): void {
    this.#checkOwn(key);
    this.#changes.push({ type: "delete", key });
  }

  raiseSafePoint(timestamp: Timestamp): void {
    this.#safePoint = Math.max(this.#safePoint, timestamp);
  }

  /** Runs a command, and keeps its writes unless it throws. A failure of the disk is thrown on. */
  run(command: () => Uint8Array): Uint8Array | CallError {
    try {
      const response = command();
      this.#keep();
      return response;
    } catch (error) {
      if (error instanceof StorageFailure) throw error.cause;
      return new CallError("invalid_argument", (error as Error).message);
    } finally {
      this.#changes.length = 0;
      this.#safePoint = 0;
    }
  }

  #keep(): void {
    const progress = this.#progress;
    for (const change of this.#changes) {
      this.#waiting.push(change);
      this.#waitingHashes.add(hashOf(change.key));
      if (change.type === "delete") progress.deletions++;
      else {
        progress.sizeBytes += change.key.length + change.value.length;
        progress.rows++;
      }
    }
    if (this.#safePoint > progress.safePoint) progress.safePoint = this.#safePoint;
  }

  takeChanges(): RowChange[] {
    const changes = this.#waiting;
    this.#waiting = [];
    if (changes.length > 0) this.#waitingHashes.clear();
    return changes;
  }
}
