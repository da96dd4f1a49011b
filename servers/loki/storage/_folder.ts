/**
 * The files of a store.
 *
 *     FORMAT         "groundwork logs 1"
 *     LOCK           held by the owner
 *     INVENTORY      the sizes of the other files, by which a lost or shortened one is noticed
 *     00000012.seg   the lines of the logs up to number 12 that no earlier segment has
 *     00000013.wal   the lines since
 *     lost/          damaged files, as they were before they were cut, rewritten or removed
 *
 * A segment appears by a rename, and makes the logs up to its number obsolete. So the names alone
 * say what is live, and freeing space on a full disk needs no write.
 */
import { Buffer } from "node:buffer";
import { commandLine } from "../../../_internal/cli/command_name.ts";
import type { FileSystem, StorageFile, StorageLock } from "../../../_internal/disk/file_system.ts";
import { Inventory, type Loss } from "../../../_internal/disk/inventory.ts";
import { LogWriter } from "../../common/disk/log_writer.ts";
import { OpenFiles } from "../../common/disk/open_files.ts";
import { readContents } from "../../common/disk/read_contents.ts";
import { prepareContents } from "../../../_internal/disk/replace_contents.ts";
import { type Log, logEntry } from "../../../_internal/log.ts";
import { guardFiles } from "../../common/disk/guard_files.ts";
import { copyToLost, LOST_FOLDER } from "../../../_internal/disk/lost_folder.ts";
import { StateFile } from "../../series/internal.ts";
import { LogsError } from "../errors.ts";
import type { SegmentFiles } from "./segment.ts";

const FORMAT = "groundwork logs 1\n";
const MAX_OPEN_FILES = 32;
/** The files that a crash leaves of a replacement. */
const UNFINISHED = /^(?:FORMAT|INVENTORY|\d{8,}\.(?:seg|wal))\.tmp$/;
/** A folder with only these counts as empty. */
const HARMLESS = /^(?:LOCK.*|FORMAT\.tmp|lost\+found|\..*)$/;

/** Returns the end of the message about a lost file. */
export function repairAdvice(): string {
  const command = commandLine("loki serve --repair");
  return `restore it from a backup, or give up its lines with "${command}" (the option "repair")`;
}

type Kind = "seg" | "wal";

function fileName(number: number, kind: Kind): string {
  return `${String(number).padStart(8, "0")}.${kind}`;
}

export class Folder implements SegmentFiles {
  readonly #fs: FileSystem;
  readonly #lock: StorageLock;
  #inventory: Inventory | undefined;
  readonly #segments = new OpenFiles<number, StorageFile>(MAX_OPEN_FILES);

  private constructor(fs: FileSystem, readonly path: string, lock: StorageLock) {
    this.#fs = fs;
    this.#lock = lock;
  }

  /** @throws {LogsError} If it has an owner, is not a store of this format, or has lost data. */
  static async open(
    fs: FileSystem,
    path: string,
    { repair, log }: { repair: boolean; log: Log },
  ): Promise<Folder> {
    const refuse = (code: "locked" | "unsupported", reason: string) =>
      new LogsError(code, `Cannot open the log store in ${path}: ${reason}`);
    const names = fs.list(path), foreign = names.find((name) => !HARMLESS.test(name));
    const hasLines = names.some((name) => /^\d{8,}\.wal$/.test(name));
    if (foreign !== undefined && !names.includes("FORMAT") && !hasLines) {
      throw refuse(
        "unsupported",
        `the folder has other files, such as ${foreign}; use an empty one`,
      );
    }
    fs.makeDirectory(path);
    const lock = fs.lock(`${path}/LOCK`);
    if (typeof lock === "number") {
      throw refuse("locked", `it is in use by ${lock < 0 ? "another process" : `process ${lock}`}`);
    }
    const folder = new Folder(fs, path, lock);
    try {
      const format = fs.list(path).includes("FORMAT")
        ? folder.#readAll(`${path}/FORMAT`).toString()
        : "";
      const isDamaged = hasLines && !/^groundwork logs \d+\n$/.test(format);
      if (!FORMAT.startsWith(format) && !isDamaged) {
        throw refuse("unsupported", `its format is ${JSON.stringify(format.trim().slice(0, 40))}`);
      }
      if (format !== FORMAT) {
        const reason = "the file is missing, incomplete or damaged";
        if (hasLines && !repair) throw folder.#lossError({ path: `${path}/FORMAT`, reason });
        await folder.#replace("FORMAT", Buffer.from(FORMAT));
      }
      folder.#openInventory(repair, log);
      for (const name of fs.list(path)) if (UNFINISHED.test(name)) fs.remove(`${path}/${name}`);
    } catch (error) {
      folder.close();
      throw error;
    }
    return folder;
  }

  #lossError({ path, reason }: Pick<Loss, "path" | "reason">): LogsError {
    return new LogsError(
      "corrupt",
      `Cannot open the log store: ${path}: ${reason}; ${repairAdvice()}`,
    );
  }

  /** Returns the refusal of a log whose acknowledged lines cannot be read from this offset on. */
  damageError(number: number, offset: number): LogsError {
    const reason = `it is damaged at offset ${offset}`;
    return this.#lossError({ path: this.nameOf(number, "wal"), reason });
  }

  #openInventory(repair: boolean, log: Log): void {
    const segments = this.list("seg"), flushed = segments.at(-1) ?? 0;
    const isNeeded = (name: string) => !name.endsWith(".wal") || parseInt(name) > flushed;
    const place = { folder: this.path, fileSystem: this.#fs, isNeeded };
    const losses = repair ? Inventory.losses(place) : [];
    for (const { path: file, reason } of losses) {
      log(logEntry("warn", "gave up the lost lines of a file", { file, reason }));
    }
    if (losses.length > 0) Inventory.discard(this.path, this.#fs);
    const refuse = (loss: Loss) => this.#lossError(loss);
    this.#inventory = Inventory.open({ ...place, lock: this.#lock, log, refuse });
    // Files that the inventory lacks are recorded too, so a killed process must have synced their names.
    this.#fs.syncDirectory(this.path);
    for (const number of segments) {
      this.#inventory.synced(fileName(number, "seg"), this.sizeOf(number));
    }
  }

  /** The reason for which nothing can be stored any more: the folder was deleted or replaced. */
  failure(isUrgent = false): string | undefined {
    return this.#inventory?.vanished(isUrgent);
  }

  /** A change by path must be urgent, since the path may have become another store's. */
  checkPresent(isUrgent = true): void {
    const reason = this.failure(isUrgent);
    if (reason !== undefined) throw new LogsError("unavailable", `Cannot store lines: ${reason}`);
  }

  stateFile<State>(name: string): StateFile<State> {
    return new StateFile(guardFiles(this.#fs, () => this.checkPresent()), this.path, name);
  }

  nameOf(number: number, kind: Kind = "seg"): string {
    return `${this.path}/${fileName(number, kind)}`;
  }

  /** The numbers of the files of a kind, in ascending order. */
  list(kind: Kind): number[] {
    return this.#fs.list(this.path).filter((name) => /^\d+\.(\w+)$/.exec(name)?.[1] === kind)
      .map((name) => parseInt(name)).sort((a, b) => a - b);
  }

  #readAll(path: string): Buffer {
    const { buffer, byteOffset, length } = readContents(this.#fs, path);
    return Buffer.from(buffer, byteOffset, length);
  }

  async #replace(name: string, bytes: Uint8Array, adopt?: () => void): Promise<void> {
    const files = guardFiles(this.#fs, () => this.checkPresent());
    try {
      const commit = await prepareContents(`${this.path}/${name}`, bytes, files);
      this.checkPresent();
      this.#inventory?.shrink(name, bytes.length);
      commit(adopt);
    } catch (error) {
      this.checkPresent();
      throw error;
    }
    this.#inventory?.synced(name, bytes.length);
  }

  #segment(number: number): StorageFile {
    return this.#segments.get(number) ??
      this.#segments.add(number, this.#fs.open(this.nameOf(number)));
  }

  sizeOf(number: number): number {
    return this.#segment(number).size();
  }

  write(number: number, bytes: Uint8Array, adopt: () => void): Promise<void> {
    return this.#replace(fileName(number, "seg"), bytes, () => {
      this.#segments.close(number);
      adopt();
    });
  }

  read(number: number, offset: number, length: number): Uint8Array {
    const bytes = Buffer.allocUnsafe(length);
    try {
      return bytes.subarray(0, this.#segment(number).read(bytes, offset));
    } catch (error) {
      // A bad sector and a file that somebody removed are damage like any other.
      if (/^(?:EIO|ENOENT)$/.test((error as { code?: string }).code ?? "")) return Buffer.alloc(0);
      throw error;
    }
  }

  remove(number: number): void {
    this.checkPresent();
    this.#inventory!.forget([fileName(number, "seg")]);
    this.#segments.close(number);
    if (this.list("seg").includes(number)) this.#fs.remove(this.nameOf(number));
    this.#fs.syncDirectory(this.path);
  }

  /** Keeps a copy of a damaged file that is going to be changed or removed, unless it has one. */
  keepCopy(number: number, kind: Kind): void {
    const copies = this.#fs.list(`${this.path}/${LOST_FOLDER}`);
    const bytes = this.#readAll(this.nameOf(number, kind));
    const hasCopy = copies.some((name) =>
      name.startsWith(fileName(number, kind)) &&
      this.#readAll(`${this.path}/${LOST_FOLDER}/${name}`).equals(bytes)
    );
    if (!hasCopy) copyToLost(this.#fs, this.path, this.nameOf(number, kind));
  }

  /** Whether lines from this offset of a log on were acknowledged. */
  hasAcknowledged(number: number, offset: number): boolean {
    return this.#inventory!.hasAcknowledged(fileName(number, "wal"), offset);
  }

  readWal(number: number): Buffer {
    return this.#readAll(this.nameOf(number, "wal"));
  }

  /** Goes on with a log whose whole records end at `sizeBytes`. */
  continueWal(number: number, sizeBytes: number): LogWriter {
    this.#inventory!.shrink(fileName(number, "wal"), sizeBytes);
    const wal = this.#openWal(number, sizeBytes);
    try {
      // It cuts a torn tail, and syncs what a killed process left, whose repetitions are now acknowledged.
      wal.rollBack();
    } catch (error) {
      wal.close();
      throw error;
    }
    return wal;
  }

  async createWal(number: number, checkpoint: Uint8Array): Promise<LogWriter> {
    await this.#replace(fileName(number, "wal"), checkpoint);
    return this.#openWal(number, checkpoint.length);
  }

  /** Records that a log has so many bytes of whole records. */
  noteWal(number: number, sizeBytes: number): void {
    this.#inventory!.synced(fileName(number, "wal"), sizeBytes);
  }

  #openWal(number: number, sizeBytes: number): LogWriter {
    return new LogWriter().open(this.#fs.openToAppend(this.nameOf(number, "wal")), sizeBytes);
  }

  removeWalsUpTo(last: number): void {
    const obsolete = this.list("wal").filter((number) => number <= last);
    if (obsolete.length === 0) return;
    this.checkPresent();
    // The segment that replaces them must be durable first.
    this.#fs.syncDirectory(this.path);
    this.#inventory!.forget(obsolete.map((number) => fileName(number, "wal")));
    for (const number of obsolete) this.#fs.remove(this.nameOf(number, "wal"));
    this.#fs.syncDirectory(this.path);
  }

  close(): void {
    this.#segments.closeAll();
    this.#inventory?.close();
    this.#lock.release();
  }
}
