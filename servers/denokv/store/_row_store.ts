import { equals } from "@std/bytes";
import { dirname } from "@std/path";
import type { Log } from "../../../_internal/log.ts";
import { isDiskFull } from "../../../_internal/disk/disk_full.ts";
import type { FileSystem } from "../../../_internal/disk/file_system.ts";
import {
  type CommittedOperation,
  CorruptionError,
  Database,
  DatabaseLockedError,
} from "../../../kv/mod.ts";
import type { RowIterator } from "./contract.ts";
import { damagedStore, ShardedError } from "./sharded_error.ts";

export type RowChange = CommittedOperation;
export type Row = readonly [name: Uint8Array, value: Uint8Array];

/** The rows of all regions of a store, and its own records. A crash loses only the latest writes. */
export interface RowStore {
  get(row: Uint8Array): Uint8Array | undefined;
  /** Later writes do not show in the result. */
  rows(from: Uint8Array, to: Uint8Array, reverse?: boolean): RowIterator;
  /** The changes are visible at once. The promise is slow when writers should be. */
  write(changes: readonly RowChange[]): Promise<void>;
  /** Throws if a write has been lost. No later one is accepted then. */
  check(): void;
  sync(): Promise<void>;
  /** Adds many rows, which come in order. */
  ingest(rows: AsyncIterable<Row>): Promise<void>;
  /** Gives back the space of deleted rows. */
  reclaim(from: Uint8Array, to: Uint8Array): Promise<void>;
  close(): Promise<void>;
}

/** Opens a `kv` database as a {@linkcode RowStore}. */
export async function openRowStore(
  path: string,
  fileSystem: FileSystem,
  memoryBytes: number,
  log?: Log,
): Promise<RowStore> {
  const options = { fileSystem, memoryBytes, retainLogBytes: 0, pooledReads: true, log };
  const database = await Database.open(path, options).catch((cause) => {
    if (cause instanceof CorruptionError) {
      throw damagedStore(dirname(path), `${cause.file}: ${cause.reason}`, cause);
    }
    if (!(cause instanceof DatabaseLockedError)) throw cause;
    throw new ShardedError("in_use", `Cannot open the store: ${cause.message}`, { cause });
  });
  let last: RowChange | undefined;
  let failure: unknown;

  // `kv` undoes a write that fails, accepts the next, and reports the failure only afterwards.
  function check(): void {
    if (failure !== undefined) throw failure;
    if (last === undefined) return;
    const value = database.getSync(last.key);
    if (last.type === "put" ? value && equals(value, last.value) : value === undefined) return;
    throw failure = new ShardedError("disk_full", "The disk has refused a write");
  }

  return {
    get: (row) => database.getSync(row),
    rows: (from, to, reverse) => database.iterator({ from, to, reverse }),
    check,
    write(changes) {
      check();
      last = changes.at(-1);
      return database.write(changes);
    },
    async sync() {
      await database.write([], { sync: true });
      check();
    },
    async ingest(rows) {
      check();
      last = undefined;
      await database.ingest(rows);
    },
    reclaim: (from, to) => database.compactRange({ from, to }),
    close: () => database.close(),
  };
}

/** Tells whether a store that failed with this error may work again once there is room. */
export function needsRoom(error: unknown): boolean {
  return isDiskFull(error) || error instanceof ShardedError && error.code === "disk_full";
}
