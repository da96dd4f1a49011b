/**
 * Blobs of files that are too large to hold in memory.
 *
 * @module
 */
import { type ByteString, fromByteString, toHex } from "../_bytes.ts";
import {
  movePath,
  nativePath,
  readPieces,
  removeFile,
  syncDirectory,
  temporaryName,
  writeAll,
} from "../_files.ts";
import { GitError } from "../errors.ts";
import { deflatePieces } from "./_deflate.ts";
import type { FileObjectStore } from "./file_object_store.ts";
import type { HashAlgorithm, Hasher, ObjectId } from "./hash_algorithm.ts";

function* blobPieces(
  path: ByteString,
  size: number,
  hasher: Hasher,
  pieces: Iterable<Uint8Array> = readPieces(path),
): Generator<Uint8Array> {
  const header = fromByteString(`blob ${size}\0`);
  hasher.update(header);
  yield header;
  for (const piece of pieces) {
    size -= piece.length;
    hasher.update(piece);
    yield piece;
  }
  if (size !== 0) throw new GitError("io", `'${path}' changed while it was read`);
}

/** The id that a file would have as a blob. */
export function hashBigFile(
  algorithm: HashAlgorithm,
  path: ByteString,
  size: number,
  pieces?: Iterable<Uint8Array>,
): ObjectId {
  const hasher = algorithm.create(size);
  for (const _ of blobPieces(path, size, hasher, pieces));
  return toHex(hasher.digest());
}

/** Stores a file as a loose blob. */
export function storeBigFile(store: FileObjectStore, path: ByteString, size: number): ObjectId {
  const hasher = store.algorithm.create(size, true);
  const temporary = temporaryName(`${store.directory}/tmp_obj_`);
  try {
    {
      using file = Deno.openSync(nativePath(temporary), {
        write: true,
        createNew: true,
        mode: 0o444,
      });
      for (const piece of deflatePieces(blobPieces(path, size, hasher), 1)) writeAll(file, piece);
      file.syncSync();
    }
    const id = toHex(hasher.digest());
    if (store.renew(id)) return id;
    const directory = `${store.directory}/${id.slice(0, 2)}`;
    movePath(temporary, `${directory}/${id.slice(2)}`);
    syncDirectory(directory);
    syncDirectory(store.directory);
    return id;
  } finally {
    removeFile(temporary);
  }
}
