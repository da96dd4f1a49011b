import type { KeyRange, Operation, PutOptions, TransactionIsolation } from "../../kv/mod.ts";
import { noteFailure, startWrite, toEpochMs } from "../../kv/internal.ts";
import { type Access, rangeOperation } from "./_access.ts";
import { BYTES } from "./_layout.ts";
import { type ShardedNamespace, within } from "./sharded_namespace.ts";
import { ShardedReader } from "./sharded_reader.ts";

/**
 * The reads and writes of one attempt. Reads see one snapshot and the transaction's own writes,
 * which stay in the client until the commit. A write that fails makes the transaction fail with its
 * error, unless the program catches that.
 */
export class ShardedTransaction extends ShardedReader<Uint8Array, Uint8Array> {
  /** The isolation level. */
  readonly isolation: TransactionIsolation;
  /** Whether writes are refused. */
  readonly readOnly: boolean;
  readonly #access: Access;

  /** @internal */
  constructor(access: Access, isolation: TransactionIsolation, readOnly: boolean) {
    super(access, BYTES);
    this.#access = access;
    this.isolation = isolation;
    this.readOnly = readOnly;
  }

  /** Notes a failure, in case the program does not catch it. */
  #write(operations: () => readonly Operation[]): void {
    try {
      void this.#access.write(operations());
    } catch (error) {
      throw noteFailure(this.#access, error);
    }
  }

  /** Stores a value. A TTL counts from the commit. */
  put(key: Uint8Array, value: Uint8Array, options?: Omit<PutOptions, "sync">): void {
    const expires = toEpochMs(options?.expires);
    this.#write(() => [{ ...options, type: "put", key, value, expires }]);
  }

  /** Removes a key. */
  delete(key: Uint8Array): void {
    this.#write(() => [{ type: "delete", key }]);
  }

  /** Removes the keys of a range, or those from the first argument up to `to`. Each counts as a write. */
  deleteRange(range: KeyRange | Uint8Array, to?: Uint8Array): void {
    this.#write(() => [rangeOperation(range, to)]);
  }

  /** Applies several operations in order. */
  write(operations: readonly Operation[]): Promise<void> {
    return startWrite(this.#access, () => this.#access.write(operations));
  }

  /** Returns a namespace of the client whose reads and writes belong to this transaction. */
  namespace<K, V>(namespace: ShardedNamespace<K, V>): ShardedNamespace<K, V> {
    return within(namespace, this.#access);
  }
}
