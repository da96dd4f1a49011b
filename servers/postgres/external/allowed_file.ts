import { Buffer } from "node:buffer";
import {
  closeSync,
  fstatSync,
  openSync,
  readSync,
  realpathSync,
  type Stats,
  statSync,
} from "node:fs";
import { resolve, sep } from "node:path";
import { SqlError } from "../sql_error.ts";
import type { ExternalContext } from "./context.ts";

function isWithin(path: string, folder: string): boolean {
  return path === folder || path.startsWith(folder.endsWith(sep) ? folder : folder + sep);
}

function notReadable(name: string): SqlError {
  return new SqlError("42501", `permission denied to read file "${name}"`, {
    hint: "List its folder in the engine's readableFolders option, or with --folder.",
  });
}

/** The real path of a name in a readable folder. For a missing file there, it throws the system's error. */
export function allowedPath({ database }: ExternalContext, name: string): string {
  const folders = database.config.readableFolders.filter((one) => isWithin(resolve(name), one));
  const path = folders.length > 0 ? realpathSync(resolve(name)) : "";
  if (!folders.some((one) => isWithin(path, realpathSync(one)))) throw notReadable(name);
  return path;
}

/** A file under one of the engine's readable folders. It is open only during a read, so nothing closes it. */
export class AllowedFile {
  readonly #path: string;
  readonly #stats: Stats;

  constructor(readonly backend: ExternalContext, readonly name: string) {
    this.#path = this.#attempt(() => allowedPath(backend, name));
    this.#stats = this.#attempt(() => statSync(this.#path));
    if (!this.#stats.isFile()) throw notReadable(name);
  }

  get size(): number {
    return this.#stats.size;
  }

  /** Reads a range, or the part of it that lies within the file. */
  read(position = 0, length = this.size): Buffer {
    length = Math.max(0, Math.min(length, this.size - position));
    this.backend.checkMemory(length);
    const bytes = Buffer.allocUnsafe(length);
    const descriptor = this.#attempt(() => openSync(this.#path, "r"));
    try {
      for (let done = 0; done < length;) {
        const count = fstatSync(descriptor).ino === this.#stats.ino &&
          this.#attempt(() => readSync(descriptor, bytes, done, length - done, position + done));
        if (!count) throw new SqlError("58030", `file "${this.name}" changed while it was read`);
        done += count;
      }
      return bytes;
    } finally {
      closeSync(descriptor);
    }
  }

  #attempt<T>(work: () => T): T {
    try {
      return work();
    } catch (error) {
      if (error instanceof SqlError) throw error;
      throw new SqlError("58P01", `could not open file "${this.name}" for reading`, {
        detail: (error as Error).message,
      });
    }
  }
}
