import {
  collectGarbage,
  heapGuard,
  heapLimitBytes,
  heapUsedBytes,
} from "../../../_internal/memory.ts";
import { SqlError } from "../sql_error.ts";
import { heapIsFull } from "../types/room.ts";
import type { StateContext } from "./context.ts";

/** A session may always use this much, so that a full database can still be read and emptied. */
const RESERVE_BYTES = 256 * 1024;
/** A session within its reserve is refused only once the heap is this much over its limit. */
const HEAP_RESERVE_BYTES = heapGuard.limitBytes / 16;
/** Opening a folder takes more memory for a while than its rows do afterwards. */
const LOADING_LIMIT_BYTES = heapLimitBytes() * 0.87;
/** The least that a row counts for between two measurements. */
const MIN_ROW_BYTES = 256;
/** Rows take up to this many times their estimate. */
const MAX_UNDERESTIMATE = 5;

function outOfMemory(subject: string, option: string, limit: number): SqlError {
  return new SqlError("53200", "out of memory", {
    detail: `The ${subject} needs more than ${option} (${limit}).`,
  });
}

/** The estimated memory and the temporary files of one session. */
export class MemoryAccount {
  fileBytes = 0;
  /** Held by the sorts, hash tables and results of open queries. */
  #workingBytes = 0;
  /** The rows and messages that the current statement has written. */
  #writtenBytes = 0;
  #uncheckedBytes = 0;
  /** The latest argument of `check()`. */
  #checkedBytes = 0;

  constructor(readonly backend: StateContext) {}

  /** Fails if the statement cannot have `bytes` on top of what it holds. */
  check(bytes: number): void {
    this.#checkStatement(bytes);
    // Callers pass running totals, of which most is on the heap already.
    this.#checkHeap(Math.max(0, bytes - this.#checkedBytes));
    this.#checkedBytes = bytes;
  }

  allocate(bytes: number): void {
    this.#workingBytes += bytes;
    this.#grown(bytes);
  }

  free(bytes: number): void {
    this.#workingBytes -= bytes;
  }

  write(bytes: number): void {
    this.#writtenBytes += bytes;
    this.#grown(bytes);
  }

  /** So much of what the statement has written is in pages now, by default all. */
  spilled(bytes = this.#writtenBytes): void {
    this.#writtenBytes -= bytes;
  }

  endStatement(): void {
    this.#writtenBytes = this.#checkedBytes = 0;
  }

  /** Fails if a commit may not add `bytes` to the stored rows. */
  checkCommit(bytes: number): void {
    this.#checkDatabase(bytes);
    if (heapGuard.excessBytes(bytes) > 0) throw this.#refusal();
    // Stored rows must stay out of the reserve, or no statement could delete them.
    heapGuard.kept(bytes * MAX_UNDERESTIMATE);
  }

  /**
   * For memory that no limit counts, such as that of a deletion or an index being built. It may take the
   * heap beyond its limit, so that a full database can be emptied, but not near its end.
   */
  checkHeadroom(bytes: number): void {
    const excessBytes = heapGuard.excessBytes(bytes);
    if (excessBytes <= HEAP_RESERVE_BYTES) return;
    heapGuard.released(Math.max(0, excessBytes - bytes));
    throw this.#refusal();
  }

  /** Whether `checkHeadroom()` can be expected to allow this much. */
  hasRoomFor(bytes: number): boolean {
    return bytes < HEAP_RESERVE_BYTES / 4 || heapGuard.excessBytes(bytes) === 0;
  }

  /** For opening a folder, which may fill most of the heap. */
  checkLoading(bytes: number): void {
    if ((this.#uncheckedBytes += Math.max(MIN_ROW_BYTES, bytes)) < RESERVE_BYTES) return;
    this.#uncheckedBytes = 0;
    // The gap between the two tests keeps collections apart.
    if (heapUsedBytes() + bytes < LOADING_LIMIT_BYTES * 1.04) return;
    collectGarbage();
    if (heapUsedBytes() + bytes > LOADING_LIMIT_BYTES) throw heapIsFull();
  }

  #checkStatement(bytes: number): void {
    const limit = this.backend.database.config.maxQueryBytes;
    if (this.#workingBytes + this.#writtenBytes + bytes > limit) {
      throw outOfMemory("statement", "maxQueryBytes", limit);
    }
  }

  /** Estimates are several times too low, and the heap has other owners, so it is measured too. */
  #checkHeap(growthBytes: number): void {
    const excessBytes = heapGuard.excessBytes(growthBytes);
    if (excessBytes === 0) return;
    const isSmall = this.#heldBytes + growthBytes < RESERVE_BYTES;
    if (isSmall && excessBytes <= HEAP_RESERVE_BYTES) return;
    // The locks and logs of a failed deletion are in no estimate, and must not count against a smaller one.
    heapGuard.released(Math.max(0, excessBytes - growthBytes - HEAP_RESERVE_BYTES / 2));
    throw this.#refusal();
  }

  /** The failure frees what this session holds, which must not count against the next statement. */
  #refusal(): SqlError {
    heapGuard.released(this.#heldBytes);
    return heapIsFull();
  }

  #checkDatabase(bytes: number): void {
    const { residentBytes, preparedTransactions, config: { maxDatabaseBytes } } =
      this.backend.database;
    for (const { growthBytes } of preparedTransactions.values()) bytes += growthBytes;
    if (residentBytes + bytes > maxDatabaseBytes) {
      throw outOfMemory("database", "maxDatabaseBytes", maxDatabaseBytes);
    }
  }

  get #heldBytes(): number {
    const { backend } = this;
    if (!backend.database.pager) return this.#workingBytes + Math.max(0, backend.uncommittedBytes);
    const isOpen = backend.transactionId !== undefined;
    return this.#workingBytes + (isOpen ? backend.transaction.writes.pendingBytes : 0);
  }

  #grown(bytes: number): void {
    this.#checkStatement(0);
    this.#checkHeap(bytes);
    if ((this.#uncheckedBytes += bytes) < RESERVE_BYTES) return;
    this.#uncheckedBytes = 0;
    if (this.#heldBytes < RESERVE_BYTES) return;
    let held = 0;
    for (const { memory } of this.backend.database.backends.values()) held += memory.#heldBytes;
    this.#checkDatabase(held);
  }
}
