/**
 * The record of which files a store needs, and how long each must be. A log that was deleted or cut
 * short looks like one that a crash interrupted; only a second file can tell them apart.
 *
 * The file `INVENTORY` is text. Each line ends in a space and the CRC-32C of the rest, in hexadecimal:
 *
 *     inventory 1 BOOT          the first line: the version, and the system's boot ID or "-"
 *     SYNCED WRITTEN "NAME"     the bytes that are durable, and those that the system has been given
 *     -1 -1 "NAME"              the file is no longer needed
 *
 * A later line replaces an earlier one. Growth is appended without a sync, so a power cut may leave the
 * inventory behind the files, but never ahead of their durable bytes. An inventory that is missing or
 * damaged claims nothing, which is also how folders from before it open.
 */
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { crc32c } from "../bytes/crc32c.ts";
import { type Log, logEntry } from "../log.ts";
import { systemClock } from "../time.ts";
import {
  type FileSystem,
  RealFileSystem,
  type StorageFile,
  type StorageLock,
} from "./file_system.ts";

/** The name of the inventory in its folder. A copy or a backup of the folder can leave it out. */
export const INVENTORY_FILE = "INVENTORY";

const HEADING = "inventory 1 ";
const UNKNOWN_BOOT = "-";
const FORGOTTEN = -1;
/** The file is written anew once this many lines, or as many as it has files, are outdated. */
const OUTDATED_LINES = 8_192;
/** Up to this many files, forgetting one writes the file anew, so that no cut can bring it back. */
const FEW_FILES = 256;
/** How long an answer of `vanished()` holds, and how long a failed write waits for the next try. */
const RECHECK_MS = 200;

interface Sizes {
  syncedBytes: number;
  writtenBytes: number;
}

/** A file that holds less than the store has acknowledged. */
export interface Loss {
  /** The file's name within the folder. */
  readonly name: string;
  /** The file's path. */
  readonly path: string;
  /** Its size, or undefined if it is missing. */
  readonly foundBytes: number | undefined;
  /** A sentence without the name, such as "the file is missing". */
  readonly reason: string;
}

/** Where an inventory is, and which of its files matter. */
export interface InventoryPlace {
  /** The store's folder. Names are relative to it, with "/" between their parts. */
  readonly folder: string;
  /** By default the real one. */
  readonly fileSystem?: FileSystem | undefined;
  /**
   * Whether the store would read this file; by default all are needed. A folder that another program,
   * or an older version, may have written to needs it: that program has removed files without a word.
   */
  readonly isNeeded?: (name: string) => boolean;
}

/** Options of {@linkcode Inventory.open}. */
export interface InventoryOptions extends InventoryPlace {
  /** The lock that the store holds on the folder. */
  readonly lock: StorageLock;
  /** Makes the store's own error, whose message has the path, the reason and the way to repair. */
  readonly refuse: (loss: Loss) => Error;
  /** Is told of writes that a power cut took before they were synced, and of a vanished folder. */
  readonly log?: Log | undefined;
}

let systemBoot: string | undefined;

/** Identifies the life of the page cache: within one boot, what was written is there without a sync. */
function bootOf(fileSystem: FileSystem): string {
  if (!(fileSystem instanceof RealFileSystem)) return UNKNOWN_BOOT;
  if (systemBoot !== undefined) return systemBoot;
  const path = "/proc/sys/kernel/random/boot_id";
  try {
    // Asked first, because using a permission that was not granted prompts on a terminal.
    const mayRead = Deno.permissions.querySync({ name: "read", path }).state === "granted";
    systemBoot = mayRead ? fs.readFileSync(path, "utf8").trim() : UNKNOWN_BOOT;
  } catch {
    systemBoot = UNKNOWN_BOOT;
  }
  return systemBoot;
}

function seal(text: string): string {
  const bytes = Buffer.from(text);
  return `${text} ${(crc32c(bytes, 0, bytes.length) >>> 0).toString(16)}\n`;
}

function lineOf(name: string, { syncedBytes, writtenBytes }: Sizes): string {
  return seal(`${syncedBytes} ${writtenBytes} ${JSON.stringify(name)}`);
}

function isMissing(error: unknown): boolean {
  const { code } = error as { code?: string };
  return code === "ENOENT" || code === "ENOTDIR" || error instanceof Deno.errors.NotFound;
}

/** Calls `use` with an open file; undefined if there is none. */
function withFile<T>(
  fileSystem: FileSystem,
  path: string,
  use: (file: StorageFile) => T,
): T | undefined {
  let file: StorageFile;
  try {
    file = fileSystem.open(path);
  } catch (error) {
    if (isMissing(error)) return undefined;
    throw error;
  }
  try {
    return use(file);
  } finally {
    file.close();
  }
}

function readText(file: StorageFile): string {
  const bytes = new Uint8Array(file.size());
  return new TextDecoder().decode(bytes.subarray(0, file.read(bytes, 0)));
}

/** Reads an inventory's text; undefined if it is damaged or of another version. */
function parse(text: string): { boot: string; files: Map<string, Sizes> } | undefined {
  const lines = text.split("\n");
  if (lines.pop() !== "") return undefined;
  const texts = lines.map((line) => line.slice(0, line.lastIndexOf(" ")));
  if (texts.some((text, index) => seal(text) !== `${lines[index]}\n`)) return undefined;
  const heading = texts.shift();
  if (!heading?.startsWith(HEADING)) return undefined;
  const files = new Map<string, Sizes>();
  for (const text of texts) {
    const [syncedBytes, writtenBytes] = text.split(" ", 2).map(Number) as [number, number];
    const name: string = JSON.parse(text.slice(text.indexOf('"')));
    if (syncedBytes === FORGOTTEN) files.delete(name);
    else files.set(name, { syncedBytes, writtenBytes });
  }
  return { boot: heading.slice(HEADING.length), files };
}

/** The outcome of comparing a folder with its inventory. */
interface Survey {
  readonly files: Map<string, Sizes>;
  readonly losses: Loss[];
  /** Bytes that were never synced, and are gone after a restart of the system. */
  readonly unsynced: { file: string; droppedBytes: number }[];
  /** The number of lines, if all of them still hold and more can be added; 0 without a file. */
  readonly reusableLines: number | undefined;
}

function survey({ folder, isNeeded }: InventoryPlace, fileSystem: FileSystem): Survey {
  const text = withFile(fileSystem, `${folder}/${INVENTORY_FILE}`, readText);
  const found = text === undefined ? undefined : parse(text);
  const boot = bootOf(fileSystem);
  const isSameBoot = found?.boot === boot && boot !== UNKNOWN_BOOT;
  const files = new Map<string, Sizes>();
  const losses: Loss[] = [];
  const unsynced: Survey["unsynced"] = [];
  for (const [name, { syncedBytes, writtenBytes }] of found?.files ?? []) {
    if (isNeeded?.(name) === false) continue;
    const path = `${folder}/${name}`;
    const foundBytes = withFile(fileSystem, path, (file) => file.size());
    const neededBytes = isSameBoot ? writtenBytes : syncedBytes;
    if (foundBytes === undefined || foundBytes < neededBytes) {
      const reason = foundBytes === undefined
        ? "the file is missing"
        : `the file has only ${foundBytes} of its ${neededBytes} bytes`;
      losses.push({ name, path, foundBytes, reason });
      continue;
    }
    if (foundBytes < writtenBytes) {
      unsynced.push({ file: path, droppedBytes: writtenBytes - foundBytes });
    }
    files.set(name, { syncedBytes, writtenBytes: neededBytes });
  }
  const isReusable = found?.boot === boot && found.files.size === files.size &&
    [...files].every(([name, sizes]) => sizes.writtenBytes === found.files.get(name)!.writtenBytes);
  const reusableLines = text === undefined ? 0 : isReusable ? text.split("\n").length : undefined;
  return { files, losses, unsynced, reusableLines };
}

/**
 * The inventory of an open store.
 *
 * A file may be recorded once its name is durable (`syncDirectory()`). Record growth after the write
 * and before acknowledging it; record a smaller size, or `forget()`, before cutting or removing the file.
 */
export class Inventory {
  readonly #options: InventoryOptions;
  readonly #fileSystem: FileSystem;
  readonly #path: string;
  readonly #files: Map<string, Sizes>;
  /** Undefined after a failed write, until the file has been written anew. */
  #file: StorageFile | undefined;
  #lines = 0;
  #retryAtMs = 0;
  /** The files that have grown since `vanished()` last looked. */
  readonly #active = new Set<string>();
  #checkAtMs = 0;
  #vanished: string | undefined;
  #isClosed = false;

  private constructor(options: InventoryOptions, fileSystem: FileSystem, found: Survey) {
    this.#options = options;
    this.#fileSystem = fileSystem;
    this.#path = `${options.folder}/${INVENTORY_FILE}`;
    this.#files = found.files;
    if (found.reusableLines === undefined) this.#rewriteOrRemove();
    else this.#resume(found.reusableLines);
  }

  /** Lists the files that have lost acknowledged data, for a `verify` command. It changes nothing. */
  static losses(place: InventoryPlace): Loss[] {
    return survey(place, place.fileSystem ?? new RealFileSystem()).losses;
  }

  /** Whether a folder has a sound inventory, without which a file may have lost its end unnoticed. */
  static isPresent({ folder, fileSystem = new RealFileSystem() }: InventoryPlace): boolean {
    const text = withFile(fileSystem, `${folder}/${INVENTORY_FILE}`, readText);
    return (parse(text ?? "")?.files.size ?? 0) > 0;
  }

  /** Removes the inventory, as a repair does: the store then opens with whatever is left. */
  static discard(folder: string, fileSystem: FileSystem = new RealFileSystem()): void {
    try {
      fileSystem.remove(`${folder}/${INVENTORY_FILE}`);
    } catch (error) {
      if (!isMissing(error)) throw error;
      return;
    }
    fileSystem.syncDirectory(folder);
  }

  /**
   * Checks a folder, before recovery has changed anything in it, and goes on recording.
   *
   * @throws {Error} The one that `refuse` makes for the first file that has lost data.
   */
  static open(options: InventoryOptions): Inventory {
    const fileSystem = options.fileSystem ?? new RealFileSystem();
    const found = survey(options, fileSystem);
    if (found.losses[0] !== undefined) throw options.refuse(found.losses[0]);
    for (const details of found.unsynced) {
      options.log?.(logEntry("warn", "writes that were not yet synced are lost", details));
    }
    return new Inventory(options, fileSystem, found);
  }

  /** Records that this many bytes of a file are durable. Growth costs one write and never throws. */
  synced(name: string, sizeBytes: number): void {
    const old = this.#files.get(name);
    const writtenBytes = Math.max(sizeBytes, old?.writtenBytes ?? 0);
    if (sizeBytes > (old?.syncedBytes ?? -1)) this.#grow(name, sizeBytes, writtenBytes);
  }

  /**
   * Records that the system has been given this many bytes of a file. They must be there after a crash
   * of the process. After a restart of the system, or where that can't be told, their loss is only logged.
   */
  written(name: string, sizeBytes: number): void {
    const old = this.#files.get(name);
    if (sizeBytes > (old?.writtenBytes ?? -1)) this.#grow(name, old?.syncedBytes ?? 0, sizeBytes);
  }

  /** Durably lowers the claim on a file that is about to be cut to this size. */
  shrink(name: string, sizeBytes: number): void {
    const old = this.#files.get(name);
    if (old === undefined || old.writtenBytes <= sizeBytes) return;
    const sizes = { syncedBytes: Math.min(old.syncedBytes, sizeBytes), writtenBytes: sizeBytes };
    this.#files.set(name, sizes);
    this.#commit([lineOf(name, sizes)]);
  }

  /** Durably gives up files that are about to be removed or replaced. It syncs once for all of them. */
  forget(names: Iterable<string>): void {
    const known = [...names].filter((name) => this.#files.delete(name));
    const sizes = { syncedBytes: FORGOTTEN, writtenBytes: FORGOTTEN };
    if (known.length > 0) this.#commit(known.map((name) => lineOf(name, sizes)));
  }

  /** Gives up a file that `isNeeded` will reject from now on. It writes nothing. */
  release(name: string): void {
    this.#files.delete(name);
  }

  /** Whether bytes of a file from an offset on were acknowledged. A bad record there is damage, not a torn tail. */
  hasAcknowledged(name: string, offset: number): boolean {
    return (this.#files.get(name)?.writtenBytes ?? 0) > offset;
  }

  /** The names of the recorded files. */
  names(): string[] {
    return [...this.#files.keys()];
  }

  /**
   * Tells whether the folder, its lock or a file that is being written has been deleted or replaced.
   * Ask before each write and in the health check; it looks at the disk five times a second at most.
   * Once it has, the store must write nothing more by path, also when it closes: the path may be another's.
   *
   * @returns A sentence for the error, or undefined if all is there.
   */
  vanished(isUrgent = false): string | undefined {
    if (this.#vanished !== undefined) return this.#vanished;
    const nowMs = systemClock.monotonic();
    if (nowMs < this.#checkAtMs && !isUrgent) return undefined;
    this.#checkAtMs = nowMs + RECHECK_MS;
    const path = this.#findVanished();
    if (path === undefined) return undefined;
    this.#options.log?.(logEntry("error", "data was deleted while in use", { path }));
    this.#vanished = `${path} was deleted or replaced while in use`;
    return this.#vanished;
  }

  /** Closes the file. Nothing is recorded after that. */
  close(): void {
    this.#isClosed = true;
    this.#drop();
  }

  #findVanished(): string | undefined {
    const { folder, lock } = this.#options;
    if (lock.isLost?.()) return folder;
    const names = [...this.#active].filter((name) => this.#files.has(name));
    this.#active.clear();
    if (!(this.#fileSystem instanceof RealFileSystem)) return undefined;
    return names.map((name) => `${folder}/${name}`).find((path) => !fs.existsSync(path));
  }

  #resume(lines: number): void {
    try {
      this.#lines = lines;
      if (lines > 0) this.#file = this.#fileSystem.openToAppend(this.#path);
      else {
        this.#file = this.#fileSystem.create(this.#path);
        this.#append([this.#heading()]);
      }
    } catch {
      this.#drop();
    }
  }

  #heading(): string {
    return seal(HEADING + bootOf(this.#fileSystem));
  }

  #grow(name: string, syncedBytes: number, writtenBytes: number): void {
    if (this.#isClosed) return;
    const sizes = { syncedBytes, writtenBytes };
    this.#files.set(name, sizes);
    this.#active.add(name);
    const isLong = this.#lines > Math.max(OUTDATED_LINES, 2 * this.#files.size);
    try {
      if (this.#file !== undefined && !isLong) this.#append([lineOf(name, sizes)]);
      else if (systemClock.monotonic() >= this.#retryAtMs) this.#rewrite();
    } catch {
      // The data is stored all the same. An inventory that lags or is torn claims less, never more.
      this.#retryAtMs = systemClock.monotonic() + RECHECK_MS;
      this.#drop();
    }
  }

  #append(lines: string[]): void {
    this.#file!.append(Buffer.from(lines.join("")));
    this.#lines += lines.length;
  }

  /** Makes lines that lower a claim durable. */
  #commit(lines: string[]): void {
    if (this.#file === undefined || this.#files.size <= FEW_FILES) return this.#rewriteOrRemove();
    try {
      this.#append(lines);
      this.#file.sync();
    } catch {
      this.#rewriteOrRemove();
    }
  }

  /** On a full disk the old claims must still go, or removing a file to make room would look like a loss. */
  #rewriteOrRemove(): void {
    try {
      this.#rewrite();
    } catch {
      this.#drop();
      Inventory.discard(this.#options.folder, this.#fileSystem);
    }
  }

  #rewrite(): void {
    this.#drop();
    if (this.#isClosed || this.#options.lock.isLost?.()) return;
    const temporary = `${this.#path}.new`;
    const lines = [
      this.#heading(),
      ...[...this.#files].map(([name, sizes]) => lineOf(name, sizes)),
    ];
    this.#file = this.#fileSystem.create(temporary);
    this.#lines = 0;
    this.#append(lines);
    this.#file.sync();
    this.#drop(); // Windows does not rename an open file.
    this.#fileSystem.rename(temporary, this.#path);
    this.#fileSystem.syncDirectory(this.#options.folder);
    this.#file = this.#fileSystem.openToAppend(this.#path);
  }

  #drop(): void {
    this.#file?.close();
    this.#file = undefined;
  }
}
