/**
 * A replicated store of your own: Raft with its state in `kv`.
 *
 * You write one function that applies a command to a transaction. The state may be larger than
 * memory, a command with an id takes effect once, and entries expire by the log's time.
 *
 * - {@linkcode ReplicatedStore} is a member, with `propose()` and `read()`.
 * - {@linkcode KvStateMachine} is its state machine, for `restoreBackup()` and `simulate()`.
 *
 * @example
 * ```ts
 * import { ReplicatedStore, type StoreTransaction } from "@groundwork/std/raft/kv";
 * import { assertEquals } from "@std/assert";
 *
 * function apply(tx: StoreTransaction, page: string): number {
 *   const visits = tx.namespace("visits", { keyEncoding: "utf8", valueEncoding: "number" });
 *   const count = (visits.get(page) ?? 0) + 1;
 *   visits.put(page, count);
 *   return count;
 * }
 *
 * const members = new Map([[1n, "127.0.0.1:0"]]);
 * await using store = await ReplicatedStore.start({ id: 1n, members, inMemory: true, apply });
 * assertEquals(await store.propose("/home"), 1);
 * ```
 *
 * @module
 */
export { type CommandOptions, encodeCommand } from "./kv/encode_command.ts";
export { KvStateMachine, type KvStateMachineOptions } from "./kv/kv_state_machine.ts";
export { ReplicatedStore, type ReplicatedStoreOptions } from "./kv/replicated_store.ts";
export type {
  CommandOutcome,
  ErrorClass,
  Expiry,
  NamespaceReader,
  NamespaceWriter,
  ScanOptions,
  StoreChange,
  StoreEvent,
  StoreIterator,
  StoreReader,
  StoreTransaction,
  StoreWatchOptions,
} from "./kv/types.ts";

// Types that the signatures above name.
export type { Codec, CodecTypes, Tuple, TupleElement } from "../kv/codec.ts";
export type { Encoded, Encoding, NamespaceOptions, NamespaceRange } from "../kv/namespace.ts";
