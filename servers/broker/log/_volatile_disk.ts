import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import type { StorageFile } from "../../../_internal/disk/file_system.ts";
import type { Disk } from "./_files.ts";

const failure = (code: string, text: string): Error => Object.assign(new Error(text), { code });

/**
 * Files in memory, up to a size. `MemoryFileSystem` has no limit and lists a folder by a pass over all
 * files; with both mended, it still took half as long again to create and delete logs.
 */
export class VolatileDisk implements Disk {
  readonly #folders = new Map<string, Map<string, ByteWriter>>();
  #freeBytes: number;

  constructor(maxBytes: number) {
    this.#freeBytes = maxBytes;
  }

  #place(path: string): [folder: Map<string, ByteWriter> | undefined, name: string] {
    const slash = path.lastIndexOf("/");
    return [this.#folders.get(path.slice(0, slash)), path.slice(slash + 1)];
  }

  #find(path: string): ByteWriter {
    const [folder, name] = this.#place(path);
    const data = folder?.get(name);
    if (data === undefined) throw failure("ENOENT", `${path} does not exist`);
    return data;
  }

  #put(path: string, data: ByteWriter | undefined): void {
    const [folder, name] = this.#place(path);
    this.#freeBytes += (folder!.get(name)?.length ?? 0) - (data?.length ?? 0);
    if (data === undefined) folder!.delete(name);
    else folder!.set(name, data);
  }

  makeDirectory(path: string): void {
    if (!this.#folders.has(path)) this.#folders.set(path, new Map());
  }

  list(path: string): string[] {
    return [...this.#folders.get(path)?.keys() ?? []];
  }

  create(path: string): StorageFile {
    this.#put(path, new ByteWriter());
    return this.open(path);
  }

  open(path: string): StorageFile {
    const data = this.#find(path);
    return {
      read(target, position) {
        const part = data.view().subarray(position, position + target.length);
        target.set(part);
        return part.length;
      },
      append: (bytes) => {
        // Small files record what is dropped, which must be possible when the memory is full.
        if (bytes.length > this.#freeBytes && !path.endsWith(".tmp")) {
          throw failure("ENOSPC", "the broker's memory for messages is full");
        }
        this.#freeBytes -= bytes.length;
        data.append(bytes);
      },
      truncate: (sizeBytes) => {
        this.#freeBytes += data.length - sizeBytes;
        data.length = sizeBytes;
      },
      size: () => data.length,
      sync() {},
      syncLater: () => Promise.resolve(),
      close() {},
    };
  }

  openToAppend(path: string): StorageFile {
    return this.open(path);
  }

  rename(from: string, to: string): void {
    this.#put(to, this.#find(from));
    this.#put(from, undefined);
  }

  remove(path: string): void {
    this.#find(path);
    this.#put(path, undefined);
  }

  removeDirectory(path: string): void {
    this.#folders.delete(path);
  }

  syncDirectory(): void {}
}
