/**
 * An ordered, crash-safe key-value store in LevelDB's on-disk format.
 *
 * Begin with these:
 *
 * - {@linkcode Database} maps bytes to bytes, in the order of the keys.
 * - {@linkcode Namespace} is a part of it with typed keys and values.
 * - {@linkcode Transaction} reads and writes as if nobody else did, and runs again after a conflict.
 * - {@linkcode codecs} has the encodings of texts, numbers, tuples and JSON.
 * - {@linkcode KvError} is the base of its errors.
 *
 * LevelDB, and what is built on it, opens the files too, unless `ttl` or zstd was asked for when the
 * database was created. One process writes at a time, others may use `readOnly`. Needs `--allow-read` and
 * `--allow-write` for its folder. There is no server, replication, secondary index or encryption.
 *
 * @example
 * ```ts
 * import { Database } from "@groundwork/std/kv";
 * import { assertEquals } from "@std/assert";
 *
 * await using db = await Database.open(await Deno.makeTempDir());
 * const stock = db.namespace("stock", { keyEncoding: "utf8", valueEncoding: "number" });
 * const orders = db.namespace("orders", { keyEncoding: "tuple", valueEncoding: "json" });
 * await stock.put("apple", 3);
 *
 * const order = (customer: string, id: number, item: string) =>
 *   db.transaction({ sync: true }, async (tx) => {
 *     const left = await tx.namespace(stock).get(item) ?? 0;
 *     if (left === 0) return false;
 *     await tx.namespace(stock).put(item, left - 1);
 *     await tx.namespace(orders).put([customer, id], { item });
 *     return true;
 *   });
 *
 * assertEquals(await order("ada", 1, "apple"), true);
 * assertEquals(await order("ada", 2, "pear"), false);
 * assertEquals(stock.getSync("apple"), 2);
 * assertEquals([...orders.iterator({ prefix: ["ada"] })], [[["ada", 1], { item: "apple" }]]);
 * ```
 *
 * @module
 */
export type { CutLog } from "./engine/engine.ts";
export type { SortedRun } from "./engine/ingest.ts";
export type { RepairReport } from "./recovery/repair.ts";
export type { DatabaseStats, LevelStats, VerifyReport } from "./engine/maintenance.ts";
export { Batch } from "./batch.ts";
export type { ChangesOptions, WatchEvent, WatchOptions } from "./changes.ts";
export { type Codec, codecs, type CodecTypes, type Tuple, type TupleElement } from "./codec.ts";
export { Database, type DatabaseOptions, type LongOptions } from "./database.ts";
export {
  ChangesGoneError,
  ComparatorError,
  CorruptionError,
  DatabaseClosedError,
  DatabaseExistsError,
  DatabaseLockedError,
  DatabaseNotFoundError,
  DatabaseOptionsError,
  EncodingError,
  KvError,
  type KvErrorCode,
  LimitError,
  OrderError,
  ReadOnlyError,
  TransactionConflictError,
  WriteError,
} from "./errors.ts";
export {
  type FileSystem,
  RealFileSystem,
  type StorageFile,
  type StorageLock,
} from "../_internal/disk/file_system.ts";
export {
  DatabaseIterator,
  type IteratorOptions,
  type IteratorSource,
  type KeyRange,
  type ReadOptions,
} from "./iterator.ts";
export {
  exportJsonLines,
  type ExportOptions,
  importJsonLines,
  type ImportOptions,
  type JsonLinesProgress,
} from "./json_lines.ts";
export {
  type Encoded,
  type Encoding,
  Namespace,
  type NamespaceEvent,
  type NamespaceIteratorOptions,
  type NamespaceOptions,
  type NamespaceRange,
  type NamespaceTarget,
} from "./namespace.ts";
export {
  type FileCall,
  type FileFailure,
  MemoryFileSystem,
} from "../_internal/disk/memory_file_system.ts";
export {
  type CommittedBatch,
  type CommittedOperation,
  type DeleteOperation,
  type DeleteRangeOperation,
  type Operation,
  type PutOperation,
  type PutOptions,
  type WriteOptions,
} from "./operation.ts";
export { Snapshot } from "./snapshot.ts";
export { Transaction, type TransactionIsolation, type TransactionOptions } from "./transaction.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../_internal/coded_error.ts";
export type { Log, LogEntry } from "../_internal/log.ts";
export type { Clock, Timer } from "../_internal/time.ts";
