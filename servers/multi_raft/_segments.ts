/**
 * The files of the shared log: `000001.log`, `000002.log` and so on, each a run of records.
 *
 * ```text
 * record: CRC-32C of the rest | length of the body | offset of the record | bytes of the file that
 *         were durable when it was written | body
 * ```
 *
 * Each number has four bytes, little-endian. A bad record in the last file is the torn end of a
 * write, unless a later record says that it had been durable: then the file is damaged. On the
 * machine's file system, an inventory has the synced sizes, by which a file that was deleted or cut short shows.
 */
import { writeFixed32 } from "../../_internal/bytes/byte_writer.ts";
import { crc32c } from "../../_internal/bytes/crc32c.ts";
import {
  type FileSystem,
  RealFileSystem,
  type StorageFile,
} from "../../_internal/disk/file_system.ts";
import { Inventory } from "../../_internal/disk/inventory.ts";
import { lockFile, type StorageLock } from "../../_internal/disk/lock_file.ts";
import { type Log, logTornTail } from "../../_internal/log.ts";
import { RaftError } from "../../raft/internal.ts";

export const HEADER_BYTES = 16;
/** A place is the number of a file times this, plus an offset. */
export const FILE_PLACES = 2 ** 32;

function nameOf(number: number): string {
  return `${String(number).padStart(6, "0")}.log`;
}

/** Returns the names that a folder's inventory has. */
function recordedIn(folder: string): Set<string> {
  const names = new Set<string>();
  const collect = (name: string) => {
    names.add(name);
    return false;
  };
  Inventory.losses({ folder, isNeeded: collect });
  return names;
}

/** Returns the length of the record at an offset; 0 if there is no sound one. */
function recordAt(bytes: Uint8Array, view: DataView, at: number): number {
  if (at + HEADER_BYTES > bytes.length || view.getUint32(at + 8, true) !== at) return 0;
  const length = HEADER_BYTES + view.getUint32(at + 4, true);
  if (at + length > bytes.length) return 0;
  return crc32c(bytes, at + 4, length - 4) === view.getUint32(at, true) ? length : 0;
}

function wasDurable(bytes: Uint8Array, view: DataView, offset: number): boolean {
  for (let at = offset + 1; at < bytes.length; at++) {
    if (recordAt(bytes, view, at) > 0 && view.getUint32(at + 12, true) > offset) return true;
  }
  return false;
}

export class Segments {
  readonly #fs: FileSystem;
  readonly #folder: string;
  /** The files, oldest first. */
  readonly #files: { number: number; reader: StorageFile; sizeBytes: number }[] = [];
  #writer: StorageFile | undefined;
  #durableBytes = 0;
  #lock: StorageLock | undefined;
  #inventory: Inventory | undefined;

  constructor(fs: FileSystem, folder: string) {
    this.#fs = fs;
    this.#folder = folder;
  }

  #pathOf(number: number): string {
    return `${this.#folder}/${nameOf(number)}`;
  }

  #openInventory(numbers: readonly number[], log: Log | undefined): void {
    const folder = this.#folder;
    const lock = lockFile(`${folder}/LOCK`);
    if (typeof lock === "number") throw new RaftError("locked", `The log in ${folder} is in use`);
    this.#lock = lock;
    const recorded = recordedIn(folder);
    // An inventory that lacks the newest segment is out of date, and may list removed files.
    const isOutdated = numbers.length > 0 && !recorded.has(nameOf(numbers.at(-1)!));
    this.#inventory = Inventory.open({
      folder,
      lock,
      log,
      fileSystem: this.#fs,
      isNeeded: (name) => !isOutdated || parseInt(name) >= numbers[0]!,
      refuse: ({ path, reason }) => new RaftError("corrupted", `Cannot read ${path}: ${reason}`),
    });
  }

  /** Throws if the files were deleted or replaced: writes to them would succeed, and be lost. */
  check(isUrgent = false): void {
    const reason = this.#inventory?.vanished(isUrgent);
    if (reason !== undefined) throw new RaftError("disk", reason);
  }

  #noteDurable(sizeBytes: number): void {
    this.#durableBytes = sizeBytes;
    const last = this.#files.at(-1);
    if (last !== undefined) this.#inventory?.synced(nameOf(last.number), sizeBytes);
  }

  /** Hands over the body of each record, with its place, and cuts off a torn end. */
  replay(take: (body: Uint8Array, place: number) => void, log?: Log): void {
    this.#fs.makeDirectory(this.#folder);
    const numbers = this.#fs.list(this.#folder).filter((name) => /^\d+\.log$/.test(name))
      .map((name) => parseInt(name)).sort((a, b) => a - b);
    if (this.#fs instanceof RealFileSystem) this.#openInventory(numbers, log);
    let buffer = new Uint8Array(0);
    for (const [i, number] of numbers.entries()) {
      const path = this.#pathOf(number);
      if (number !== numbers[0]! + i) {
        throw new RaftError("corrupted", `The log file ${this.#pathOf(number - 1)} is missing`);
      }
      const file = { number, reader: this.#fs.open(path), sizeBytes: 0 };
      this.#files.push(file);
      const size = file.reader.size();
      if (size > buffer.length) buffer = new Uint8Array(size);
      const bytes = buffer.subarray(0, file.reader.read(buffer.subarray(0, size), 0));
      const view = new DataView(buffer.buffer);
      let at = 0;
      for (let length; (length = recordAt(bytes, view, at)) > 0; at += length) {
        const start = at + HEADER_BYTES;
        take(bytes.subarray(start, at + length), number * FILE_PLACES + start);
      }
      const isLast = i === numbers.length - 1;
      const isAcknowledged = this.#inventory?.hasAcknowledged(nameOf(number), at);
      if (at < size && (!isLast || isAcknowledged || wasDurable(bytes, view, at))) {
        throw new RaftError("corrupted", `The log file ${path} is damaged at byte ${at}`);
      }
      file.sizeBytes = at;
      if (!isLast) {
        this.#inventory?.synced(nameOf(number), at);
        continue;
      }
      this.#writer = this.#fs.openToAppend(path);
      if (at < size) {
        this.#writer.truncate!(at);
        logTornTail(log, path, size - at);
      }
      // A process that was killed may have left records that are only in the system's cache.
      this.#writer.sync();
      if (this.#inventory !== undefined) this.#fs.syncDirectory(this.#folder);
      this.#noteDurable(at);
    }
  }

  get count(): number {
    return this.#files.length;
  }

  /** The size of the file that is being written. */
  get lastBytes(): number {
    return this.#files.at(-1)?.sizeBytes ?? 0;
  }

  get sizeBytes(): number {
    return this.#files.reduce((sum, file) => sum + file.sizeBytes, 0);
  }

  /** The place of the next record. */
  get end(): number {
    const last = this.#files.at(-1)!;
    return last.number * FILE_PLACES + last.sizeBytes;
  }

  /** The first place after the oldest file. */
  get oldestEnd(): number {
    return (this.#files[0]!.number + 1) * FILE_PLACES;
  }

  /** Appends a record, whose first {@linkcode HEADER_BYTES} are filled in here. */
  append(record: Uint8Array): void {
    this.check();
    const last = this.#files.at(-1)!;
    writeFixed32(record, 4, record.length - HEADER_BYTES);
    writeFixed32(record, 8, last.sizeBytes);
    writeFixed32(record, 12, this.#durableBytes);
    writeFixed32(record, 0, crc32c(record, 4));
    this.#writer!.append(record);
    last.sizeBytes += record.length;
  }

  async sync(): Promise<void> {
    const writer = this.#writer!;
    const sizeBytes = this.lastBytes;
    await writer.syncLater();
    if (writer === this.#writer) this.#noteDurable(Math.max(this.#durableBytes, sizeBytes));
  }

  syncNow(): void {
    this.#writer?.sync();
    this.#noteDurable(this.lastBytes);
  }

  /** Starts the next file. */
  rotate(): void {
    this.check(true);
    this.syncNow();
    const number = (this.#files.at(-1)?.number ?? 0) + 1;
    const writer = this.#fs.create(this.#pathOf(number));
    this.#writer?.close();
    this.#writer = writer;
    this.#files.push({ number, reader: this.#fs.open(this.#pathOf(number)), sizeBytes: 0 });
    this.#fs.syncDirectory(this.#folder);
    this.#noteDurable(0);
  }

  read(place: number, length: number): Uint8Array {
    const number = Math.floor(place / FILE_PLACES);
    const bytes = new Uint8Array(length);
    const { reader } = this.#files[number - this.#files[0]!.number]!;
    if (reader.read(bytes, place % FILE_PLACES) === length) return bytes;
    throw new RaftError("corrupted", `The log file ${this.#pathOf(number)} was cut short`);
  }

  removeOldest(): void {
    this.check(true);
    const { number, reader } = this.#files.shift()!;
    reader.close();
    this.#inventory?.forget([nameOf(number)]);
    this.#fs.remove(this.#pathOf(number));
    this.#fs.syncDirectory(this.#folder);
  }

  close(): void {
    this.#writer?.close();
    for (const { reader } of this.#files) reader.close();
    this.#inventory?.close();
    this.#lock?.release();
  }
}
