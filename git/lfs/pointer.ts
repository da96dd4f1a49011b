/**
 * Git LFS: pointer files, and the objects that they stand for in `lfs/objects/` (git-lfs,
 * docs/spec.md).
 *
 * @module
 */
import { type ByteString, fromByteString, toByteString, toHex } from "../_bytes.ts";
import { directoryName, movePath, stat, syncDirectory, temporaryName } from "../_files.ts";
import type { Config } from "../config.ts";
import { corrupt } from "../errors.ts";
import { LockFile } from "../lock_file.ts";
import { type ObjectId, SHA256 } from "../objects/hash_algorithm.ts";
import { type ObjectStore, readBlob } from "../objects/object_store.ts";

/** The name of a large file's content. */
export interface LfsPointer {
  /** Its SHA-256 in hexadecimal. */
  readonly oid: string;
  readonly size: number;
}

/** Pointer files are smaller than this. */
export const MAX_POINTER_BYTES = 1024;
/** The media type of the LFS API. */
export const LFS_MEDIA_TYPE = "application/vnd.git-lfs+json";
const VERSION = "version https://git-lfs.github.com/spec/v1";

/** Reads a pointer file; `undefined` for any other content. */
export function parsePointer(data: Uint8Array): LfsPointer | undefined {
  if (data.length >= MAX_POINTER_BYTES) return undefined;
  const match = /^(.*)\r?\noid sha256:([0-9a-f]{64})\r?\nsize (\d{1,15})\r?\n?$/.exec(
    toByteString(data),
  );
  return match?.[1] === VERSION ? { oid: match[2]!, size: Number(match[3]) } : undefined;
}

/** The pointer that a blob holds, if it is one. */
export function pointerOfBlob(store: ObjectStore, id: ObjectId): LfsPointer | undefined {
  const info = store.describe(id);
  return info?.type === "blob" && info.size < MAX_POINTER_BYTES
    ? parsePointer(readBlob(store, id))
    : undefined;
}

/** Where a repository keeps an object. */
export function lfsObjectPath(commonDir: ByteString, oid: string): ByteString {
  return `${commonDir}/lfs/objects/${oid.slice(0, 2)}/${oid.slice(2, 4)}/${oid}`;
}

/** Whether a repository has an object. */
export function hasLfsObject(commonDir: ByteString, { oid, size }: LfsPointer): boolean {
  return stat(lfsObjectPath(commonDir, oid))?.size === size;
}

/** An object that is being written; it counts once it is finished. */
export class LfsObjectWriter {
  readonly #commonDir: ByteString;
  readonly #lock: LockFile;
  readonly #hasher = SHA256.create();
  #size = 0;

  constructor(commonDir: ByteString) {
    this.#commonDir = commonDir;
    this.#lock = LockFile.takeIn(temporaryName(`${commonDir}/lfs/tmp/`));
  }

  /** Appends a piece; returns the size so far. */
  write(piece: Uint8Array): number {
    this.#hasher.update(piece);
    this.#lock.write(piece);
    return this.#size += piece.length;
  }

  /** Moves it into place. Throws `GitError` ("corrupt") when it is not the expected object. */
  finish(expectedOid?: string): LfsPointer {
    const oid = toHex(this.#hasher.digest());
    if (expectedOid !== undefined && oid !== expectedOid) {
      throw corrupt(`LFS object ${expectedOid} has the hash ${oid}`);
    }
    const path = lfsObjectPath(this.#commonDir, oid);
    this.#lock.close();
    movePath(`${this.#lock.path}.lock`, path);
    syncDirectory(directoryName(path));
    return { oid, size: this.#size };
  }

  [Symbol.dispose](): void {
    this.#lock.rollback();
  }
}

/** Stores content; returns its pointer file. */
export function storeLfsObject(commonDir: ByteString, pieces: Iterable<Uint8Array>): Uint8Array {
  using writer = new LfsObjectWriter(commonDir);
  for (const piece of pieces) writer.write(piece);
  const { oid, size } = writer.finish();
  return fromByteString(`${VERSION}\noid sha256:${oid}\nsize ${size}\n`);
}

/** Whether the `lfs` filter is this module's: no program is configured for it. */
export function usesOwnLfs(config: Config): boolean {
  return !config.get("filter.lfs.clean") && !config.get("filter.lfs.process");
}
