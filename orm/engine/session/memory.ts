import { SqlError } from "../sql_error.ts";
import { bytesOfForest } from "../storage/versions.ts";
import type { Backend } from "./backend.ts";

/** A session may always use this much, so that a full database can still be read and emptied. */
const RESERVE_BYTES = 256 * 1024;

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

  constructor(readonly backend: Backend) {}

  /** Fails if the statement cannot have `bytes` on top of what it holds. */
  check(bytes: number): void {
    const limit = this.backend.database.config.maxQueryBytes;
    if (this.#workingBytes + this.#writtenBytes + bytes > limit) {
      throw outOfMemory("statement", "maxQueryBytes", limit);
    }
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

  endStatement(): void {
    this.#writtenBytes = 0;
  }

  /** Fails if the stored rows would not fit with `bytes` more. */
  checkDatabase(bytes: number): void {
    const { forest, preparedTransactions, config: { maxDatabaseBytes } } = this.backend.database;
    for (const { growthBytes } of preparedTransactions.values()) bytes += growthBytes;
    if (bytesOfForest(forest) + bytes > maxDatabaseBytes) {
      throw outOfMemory("database", "maxDatabaseBytes", maxDatabaseBytes);
    }
  }

  get #heldBytes(): number {
    return this.#workingBytes + Math.max(0, this.backend.uncommittedBytes);
  }

  #grown(bytes: number): void {
    this.check(0);
    if ((this.#uncheckedBytes += bytes) < RESERVE_BYTES) return;
    this.#uncheckedBytes = 0;
    if (this.#heldBytes < RESERVE_BYTES) return;
    let held = 0;
    for (const { memory } of this.backend.database.backends.values()) held += memory.#heldBytes;
    this.checkDatabase(held);
  }
}
