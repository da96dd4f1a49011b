/** A batch that is built call by call. */
import { checkOperations } from "./_arguments.ts";
import { DatabaseClosedError } from "./errors.ts";
import type { KeyRange } from "./iterator.ts";
import { copyOperation, putOperation, rangeOperation } from "./engine/operations.ts";
import type { Operation, PutOptions, WriteOptions } from "./operation.ts";
import { shareOwner } from "./engine/owners.ts";

/**
 * Operations that are written all or not at all, in the order of the calls. Keys and values are
 * copied when they are added.
 *
 * @example
 * ```ts
 * import { Database } from "@groundwork/std/kv";
 * import { assertEquals } from "@std/assert";
 *
 * const bytes = (text: string) => new TextEncoder().encode(text);
 * await using db = await Database.open(await Deno.makeTempDir());
 * await db.batch().put(bytes("a"), bytes("1")).put(bytes("b"), bytes("2")).delete(bytes("a")).write();
 * assertEquals(db.hasSync(bytes("a")), false);
 * assertEquals(db.hasSync(bytes("b")), true);
 * ```
 *
 * @category Batches and transactions
 */
export class Batch {
  #operations: Operation[] = [];
  #written = false;
  #write: (operations: readonly Operation[], options?: WriteOptions) => Promise<void>;

  /** Made by `Database.batch()`; `write` takes the finished list. */
  constructor(write: (operations: readonly Operation[], options?: WriteOptions) => Promise<void>) {
    this.#write = write;
  }

  /** How many operations it holds. */
  get length(): number {
    return this.#operations.length;
  }

  /** Adds an operation, such as one that a namespace has made. */
  add(operation: Operation): this {
    if (this.#written) throw new DatabaseClosedError("batch");
    checkOperations([operation]);
    this.#operations.push(shareOwner(operation, copyOperation(operation)));
    return this;
  }

  /** Sets a key. `ttlMs` and `expires` are for a database opened with `ttl`. */
  put(key: Uint8Array, value: Uint8Array, options?: Omit<PutOptions, "sync">): this {
    return this.add(putOperation(key, value, options));
  }

  /** Removes a key. */
  delete(key: Uint8Array): this {
    return this.add({ type: "delete", key });
  }

  /** Removes the keys from `from` (inclusive) to `to` (exclusive). */
  deleteRange(from: Uint8Array, to: Uint8Array): this;
  /** Removes the keys of a range that has a bound. */
  deleteRange(range: KeyRange): this;
  deleteRange(first: Uint8Array | KeyRange, to?: Uint8Array): this {
    return this.add(rangeOperation(first, to));
  }

  /** Forgets the operations so far. */
  clear(): this {
    if (this.#written) throw new DatabaseClosedError("batch");
    this.#operations = [];
    return this;
  }

  /** Writes the batch, once. Errors as `Database.write()`. */
  write(options: WriteOptions = {}): Promise<void> {
    if (this.#written) return Promise.reject(new DatabaseClosedError("batch"));
    this.#written = true;
    return this.#write(this.#operations, options);
  }
}
