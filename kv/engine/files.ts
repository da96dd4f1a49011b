/** The files of a database: their names and numbers, and the tables that are open. */
import { BlockCache, TableCache } from "../tables/caches.ts";
import type { TableSink } from "../compaction/compaction.ts";
import { TableReader } from "../tables/table_reader.ts";
import { logName } from "../recovery/losses.ts";
import type { Table } from "../recovery/version.ts";
import { CorruptionError } from "../errors.ts";
import type { FileSystem, StorageFile } from "../../_internal/disk/file_system.ts";
import type { Inventory } from "../../_internal/disk/inventory.ts";

/** How much of the tables stays in memory. */
export interface FileLimits {
  readonly blockBytes: number;
  readonly tableBytes: number;
  readonly openTables: number;
}

/** What a table that is held open for its readers can't do by itself. */
const NOT_WRITTEN = {
  append(): never {
    throw new Error("the table is only read");
  },
  sync() {},
  syncLater: () => Promise.resolve(),
  close() {},
};

/** The files of a database. */
export class DatabaseFiles {
  readonly path: string;
  readonly fs: FileSystem;
  readonly blockCache: BlockCache;
  readonly tableCache: TableCache<TableReader>;
  /** Absent while the database is only read. */
  inventory: Inventory | undefined;
  /** The number of the next file. */
  next = 2;
  /** The tables of a database that is only read, which may be gone from its folder. */
  readonly held: Map<number, StorageFile> = new Map();
  /** The open files of cached tables, oldest first. An index stays cached when its descriptor has to go. */
  readonly #descriptors = new Map<number, StorageFile>();
  readonly #maxDescriptors: number;

  constructor(path: string, fs: FileSystem, limits: FileLimits) {
    this.path = path;
    this.fs = fs;
    this.blockCache = new BlockCache(limits.blockBytes);
    this.tableCache = new TableCache(limits.tableBytes);
    this.#maxDescriptors = limits.openTables;
  }

  nameOf(number: number, kind: "ldb" | "log" | "sst"): string {
    return `${this.path}/${String(number).padStart(6, "0")}.${kind}`;
  }

  /** Takes the number of a new log, and passes over any that another program's log has. */
  takeLogNumber(): number {
    const names = this.fs.list(this.path);
    while (names.includes(logName(this.next))) this.next++;
    return this.next++;
  }

  /** The open table, from the cache or the file. */
  reader(table: Table): TableReader {
    const { reader } = table;
    if (reader !== undefined) {
      reader.used = true;
      return reader;
    }
    return this.#openReader(table);
  }

  #openReader(table: Table): TableReader {
    const { number } = table;
    const { name } = this.#acquire(number);
    const open = () => this.#descriptors.get(number) ?? this.#acquire(number).file;
    const file: StorageFile = {
      ...NOT_WRITTEN,
      read: (target, position) => open().read(target, position),
      size: () => open().size(),
      close: () => this.#closeDescriptor(number),
    };
    let reader: TableReader;
    try {
      reader = new TableReader(file, name, table.number, this.blockCache);
      if (reader.fileBytes !== table.sizeBytes) {
        throw new CorruptionError(name, reader.fileBytes, "the size is not that of the manifest");
      }
    } catch (error) {
      file.close();
      throw error;
    }
    reader.onEvict = () => {
      if (table.reader === reader) table.reader = undefined;
    };
    table.reader = reader;
    this.tableCache.add(reader);
    return reader;
  }

  /** Opens the file of a table, in place of the oldest one when there are too many. */
  #acquire(number: number): { name: string; file: StorageFile } {
    this.#closeDescriptor(number);
    if (this.#descriptors.size >= this.#maxDescriptors) {
      this.#closeDescriptor(this.#descriptors.keys().next().value!);
    }
    const opened = this.openTable(number);
    this.#descriptors.set(number, opened.file);
    return opened;
  }

  #closeDescriptor(number: number): void {
    const file = this.#descriptors.get(number);
    this.#descriptors.delete(number);
    file?.close();
  }

  /** Closes a table that nobody reads any more. */
  release(table: Table): void {
    if (table.reader !== undefined) this.tableCache.remove(table.reader);
  }

  openTable(number: number): { name: string; file: StorageFile } {
    const name = this.nameOf(number, "ldb");
    const held = this.held.get(number);
    if (held !== undefined) {
      const read = (target: Uint8Array, position: number) => held.read(target, position);
      return { name, file: { ...NOT_WRITTEN, read, size: () => held.size() } };
    }
    try {
      return { name, file: this.fs.open(name) };
    } catch (error) {
      const old = this.nameOf(number, "sst"); // the name of LevelDB before 1.14
      const names = this.fs.list(this.path);
      const has = (name: string) => names.includes(name.slice(this.path.length + 1));
      if (has(old)) return { name: old, file: this.fs.open(old) };
      if (has(name)) throw error;
      throw new CorruptionError(name, 0, "the table is missing");
    }
  }

  /** Throws if the folder was deleted or replaced: its path may now be another database's. */
  assertPresent(): void {
    const vanished = this.inventory?.vanished(true);
    if (vanished !== undefined) throw new Error(vanished);
  }

  createTable(): { number: number; file: StorageFile } {
    this.assertPresent();
    const number = this.next++;
    return { number, file: this.fs.create(this.nameOf(number, "ldb")) };
  }

  /** Creates the tables of a job and notes their numbers in `created`. */
  tableSink(created: number[]): TableSink {
    return {
      create: () => {
        const table = this.createTable();
        created.push(table.number);
        return table;
      },
    };
  }

  /** Removes a file that is not needed. Failing is harmless: the next open tries again. */
  remove(name: string): void {
    try {
      this.assertPresent();
      this.fs.remove(name);
    } catch {
      // still there, or called `.sst`
    }
  }
}
