import type { FileSystem, StorageFile } from "../../../../_internal/disk/file_system.ts";
import { MemoryFileSystem } from "../../../../_internal/disk/memory_file_system.ts";
import { partitionPoint } from "../../../../_internal/partition_point.ts";
import { sleep } from "../../../../_internal/time.ts";
import type { Random } from "../../../../_internal/random.ts";
import { compare } from "../../_keys.ts";
import type { Row, RowChange, RowStore } from "../_row_store.ts";
import type { RowIterator } from "../contract.ts";
import type { Process } from "./process.ts";

function countBefore(rows: readonly Row[], name: Uint8Array): number {
  return partitionPoint(0, rows.length, (at) => compare(rows[at]![0], name) < 0);
}

function isAt(rows: readonly Row[], at: number, name: Uint8Array): boolean {
  return at < rows.length && compare(rows[at]![0], name) === 0;
}

/** Makes a change, and returns the one that undoes it. */
function change(rows: Row[], change: RowChange): RowChange {
  const { key } = change;
  const at = countBefore(rows, key);
  const old = isAt(rows, at, key) ? rows[at] : undefined;
  if (change.type === "put") rows.splice(at, old ? 1 : 0, [key, change.value]);
  else if (old) rows.splice(at, 1);
  return old ? { type: "put", key, value: old[1] } : { type: "delete", key };
}

/** The disk of a simulated machine. A sorted array stands in for `kv`, whose own tests cut its power. */
export class Disk {
  files = new MemoryFileSystem();
  rows: Row[] = [];
  freeBytes = Infinity;
  /** The share of fsyncs that take up to 200 ms instead of up to 4. */
  stalls = 0.02;
  /** For each batch that is not durable yet, the changes that undo it. */
  #undo: RowChange[][] = [];
  #durableBatches = 0;

  /** Returns what is left after the process is killed or, with `isPowerCut`, the machine loses power. */
  after(random: Random, isPowerCut: boolean): Disk {
    const disk = new Disk();
    disk.files = this.files.crash(isPowerCut ? (outcomes) => random.below(outcomes) : () => 1);
    disk.rows = this.rows.slice();
    disk.freeBytes = this.freeBytes;
    const lost = isPowerCut ? random.below(this.#undo.length + 1) : 0;
    for (const batch of this.#undo.slice(this.#undo.length - lost).reverse()) {
      for (const undo of batch.toReversed()) change(disk.rows, undo);
    }
    return disk;
  }

  #syncTime(process: Process): Promise<void> {
    const isSlow = process.random() < this.stalls;
    return sleep(process.random() * (isSlow ? 200 : 4), { clock: process });
  }

  fileSystem(process: Process): FileSystem {
    const { files } = this;
    const slow = (file: StorageFile): StorageFile => ({
      ...file,
      syncLater: () => this.#syncTime(process).then(() => file.sync()),
    });
    return {
      makeDirectory: (path) => files.makeDirectory(path),
      list: (path) => files.list(path),
      create: (path) => slow(files.create(path)),
      open: (path) => files.open(path),
      openToAppend: (path) => slow(files.openToAppend(path)),
      rename: (from, to) => files.rename(from, to),
      link: (from, to) => files.link(from, to),
      remove: (path) => files.remove(path),
      removeDirectory: (path) => files.removeDirectory(path),
      syncDirectory: (path) => files.syncDirectory(path),
      lock: (path) => files.lock(path),
    };
  }

  #iterator(from: Uint8Array, to: Uint8Array, reverse: boolean): RowIterator {
    const rows = this.rows.slice(countBefore(this.rows, from), countBefore(this.rows, to));
    let next = reverse ? rows.length - 1 : 0;
    return {
      nextSync: () => rows[reverse ? next-- : next++] as [Uint8Array, Uint8Array] | undefined,
      seek(name) {
        next = countBefore(rows, name);
        if (reverse && !isAt(rows, next, name)) next--;
      },
      [Symbol.dispose]: () => {},
    };
  }

  rowStore(process: Process): RowStore {
    this.files.makeDirectory("/store/rows");
    const write = (changes: readonly RowChange[]) => {
      this.#undo.push(changes.map((one) => change(this.rows, one)));
      return Promise.resolve();
    };
    const sync = async () => {
      const batches = this.#durableBatches + this.#undo.length;
      await this.#syncTime(process);
      this.#durableBatches += this.#undo.splice(0, batches - this.#durableBatches).length;
    };
    return {
      get: (name) => {
        const at = countBefore(this.rows, name);
        return isAt(this.rows, at, name) ? this.rows[at]![1] : undefined;
      },
      rows: (from, to, reverse = false) => this.#iterator(from, to, reverse),
      write,
      sync,
      async ingest(rows) {
        await write(
          (await Array.fromAsync(rows)).map(([key, value]) => ({ type: "put", key, value })),
        );
        await sync();
      },
      check: () => {},
      reclaim: () => Promise.resolve(),
      close: () => Promise.resolve(),
    };
  }
}
