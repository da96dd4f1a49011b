// The page files of a folder, which are named like `000001.pages`. New pages go to the latest.
import type { FileSystem, StorageFile } from "../../../_internal/disk/file_system.ts";
import { getOrInsert } from "../../../_internal/get_or_insert.ts";
import { systemClock } from "../../../_internal/time.ts";
import { PageCache } from "./page_cache.ts";
import { type Descriptors, fileError, PageFile } from "./page_file.ts";

const LOOK_INTERVAL_MS = 200;
const FILE_NAME = /^(?<number>\d{6,})\.pages$/;

/** A node keeps its file open, also once that is deleted. So does any snapshot or fork that has the node. */
const unreachableFiles = new FinalizationRegistry<Descriptors>((descriptors) =>
  descriptors.close()
);

export class Pager {
  readonly cache: PageCache;
  /** Throws if the folder may no longer be changed. */
  checkFolder: () => void = () => {};
  #current: PageFile | undefined;
  /** The files that are in the folder and have been opened. */
  readonly #files = new Map<number, PageFile>();
  readonly #missing = new Map<number, PageFile>();
  readonly #open = new Set<Descriptors>();
  #lastNumber: number;
  /** The engine of the folder and its forks. */
  #users = 1;
  #loss: Error | undefined;
  #lookAtMs = 0;

  constructor(readonly fileSystem: FileSystem, readonly folder: string, cacheBytes: number) {
    this.cache = new PageCache(cacheBytes);
    this.#lastNumber = Math.max(0, ...this.numbers());
  }

  /** The memory of the changes that a statement collects before it writes pages. V8 frees so few of them young. */
  get spillBytes(): number {
    return this.cache.capacityBytes / 64;
  }

  /** The memory of changed nodes at which they are written. */
  get dirtyBytes(): number {
    return this.cache.capacityBytes / 4;
  }

  /** The file for new pages. */
  get current(): PageFile {
    return this.#current ??= this.create();
  }

  set current(file: PageFile) {
    this.#current = file;
  }

  /** The size of the files that are in use. */
  get sizeBytes(): number {
    let sum = 0;
    for (const { sizeBytes } of this.#files.values()) sum += sizeBytes;
    return sum;
  }

  /** The number of files that are deleted, but still open for the nodes that may refer to them. */
  get deletedFiles(): number {
    return this.#open.size - this.#files.size;
  }

  pathOf(number: number): string {
    return `${this.folder}/${String(number).padStart(6, "0")}.pages`;
  }

  has(number: number): boolean {
    return this.numbers().includes(number);
  }

  /** The error if the current file has been deleted. Unless `isUrgent`, it looks five times a second at most. */
  loss(isUrgent = false): Error | undefined {
    const file = this.#current, nowMs = systemClock.monotonic();
    if (!file || this.#loss || (nowMs < this.#lookAtMs && !isUrgent)) return this.#loss;
    this.#lookAtMs = nowMs + LOOK_INTERVAL_MS;
    if (!this.has(file.number)) this.#loss = new Error(`${file.path} was deleted while in use`);
    return this.#loss;
  }

  /** Opens a file that a root refers to, if it is there. The latest of them takes the new pages. */
  open(number: number): PageFile | undefined {
    if (!this.#files.has(number) && !this.has(number)) return undefined;
    const file = this.#files.get(number) ?? this.#openFile(number);
    if (number > (this.#current?.number ?? 0)) this.#current = file;
    return file;
  }

  /** Stands in for a file that is not there, so that a repair can read what refers to it. Its pages are damaged. */
  missing(number: number): PageFile {
    return getOrInsert(this.#missing, number, () => {
      const empty = { size: () => 0, read: () => 0 } as Partial<StorageFile> as StorageFile;
      const descriptors = { reader: () => empty, writer: () => empty, close() {} };
      return new PageFile(number, this.pathOf(number), descriptors, this.cache);
    });
  }

  /** Adds an empty file with a durable name. */
  create(isDurable = true): PageFile {
    const number = ++this.#lastNumber;
    const path = this.pathOf(number);
    try {
      this.checkFolder();
      this.fileSystem.create(path).close();
      if (isDurable) this.fileSystem.syncDirectory(this.folder);
      return this.#openFile(number);
    } catch (error) {
      throw fileError("create", path, error);
    }
  }

  /** A file without a name, for the caller to close. */
  scratch(): PageFile {
    const file = this.create(false);
    this.remove(file.number);
    return file;
  }

  remove(number: number): void {
    this.checkFolder();
    this.#files.delete(number);
    this.fileSystem.remove(this.pathOf(number));
  }

  /** The numbers of the files that have not been opened. */
  unused(): number[] {
    return this.numbers().filter((number) => !this.#files.has(number));
  }

  /** The files that have been opened. */
  files(): PageFile[] {
    return [...this.#files.values()];
  }

  /** Deletes the files before the current one. */
  removeEarlier(): void {
    for (const number of [...this.#files.keys()]) {
      if (number < this.current.number) this.remove(number);
    }
  }

  /** Keeps the files open until another call of `release()`. */
  retain(): void {
    this.#users++;
  }

  release(): void {
    if (--this.#users > 0) return;
    this.cache.clear();
    for (const descriptors of this.#open) descriptors.close();
  }

  /** The numbers of all page files in the folder. */
  numbers(): number[] {
    return this.fileSystem.list(this.folder)
      .flatMap((name) => FILE_NAME.exec(name)?.groups?.["number"] ?? []).map(Number);
  }

  #openFile(number: number): PageFile {
    const path = this.pathOf(number);
    const descriptors = openDescriptors(this.fileSystem, path, this.#open);
    const file = new PageFile(number, path, descriptors, this.cache);
    unreachableFiles.register(file, descriptors);
    this.#files.set(number, file);
    return file;
  }
}

/** It is not a method, since its closures must not keep the pager and its files alive. */
function openDescriptors(files: FileSystem, path: string, open: Set<Descriptors>): Descriptors {
  const reader = files.open(path);
  const writer = files.openToAppend(path);
  const whileOpen = (file: StorageFile) => {
    // The system may have given its number to another file.
    if (!open.has(descriptors)) throw new Error("the database is closed");
    return file;
  };
  const descriptors = {
    reader: () => whileOpen(reader),
    writer: () => whileOpen(writer),
    close() {
      if (!open.delete(descriptors)) return;
      reader.close();
      writer.close();
    },
  };
  open.add(descriptors);
  return descriptors;
}
