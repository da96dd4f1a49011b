/**
 * The file `packed-refs`: after a header comment, a line `<id> <name>` for each ref in sorted order.
 * The line of an annotated tag is followed by `^<id>`, the object that the tag leads to.
 *
 * @module
 */
import { throwIfDenial } from "../../_internal/permissions.ts";
import { type ByteString, fromByteString } from "../_bytes.ts";
import { directoryName, nativePath, publishFile, syncDirectory, writeAll } from "../_files.ts";
import { GitError } from "../errors.ts";
import { reason } from "../lock_file.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { isHex } from "../objects/objects.ts";

/** An entry of `packed-refs`. */
export interface PackedRef {
  id: ObjectId;
  peeled?: ObjectId;
}

/** Parses the file at `path`. Throws `GitError` ("corrupt"). */
export function parsePackedRefs(
  text: ByteString,
  hexSize: number,
  path: ByteString,
): Map<ByteString, PackedRef> {
  const map = new Map<ByteString, PackedRef>();
  let last: PackedRef | undefined;
  let at = 0;
  while (at < text.length) {
    const end = text.indexOf("\n", at);
    if (end < 0) {
      throw new GitError("corrupt", `The last line of ${path} is cut short: ${text.slice(at)}`);
    }
    const line = text.slice(at, end);
    at = end + 1;
    if (line.startsWith("#")) continue;
    if (line.startsWith("^")) {
      const id = line.slice(1);
      if (last === undefined || !isHex(id, hexSize)) {
        throw new GitError("corrupt", `${path} has a malformed line: ${line}`);
      }
      last.peeled = id;
      continue;
    }
    const id = line.slice(0, hexSize);
    const name = line.slice(hexSize + 1);
    if (!isHex(id, hexSize) || line[hexSize] !== " " || name === "") {
      throw new GitError("corrupt", `${path} has a malformed line: ${line}`);
    }
    last = { id };
    map.set(name, last);
  }
  return map;
}

/** Formats the file; `peel` is called for entries without a peeled id. */
export function formatPackedRefs(
  map: ReadonlyMap<ByteString, PackedRef>,
  peel: ((id: ObjectId) => ObjectId | undefined) | undefined,
): ByteString {
  let text = "# pack-refs with: peeled fully-peeled sorted \n";
  for (const name of [...map.keys()].sort()) {
    const entry = map.get(name)!;
    let peeled = entry.peeled;
    if (peeled === undefined) {
      const id = peel?.(entry.id);
      if (id !== undefined && id !== entry.id) peeled = id;
    }
    text += `${entry.id} ${name}\n`;
    if (peeled !== undefined) text += `^${peeled}\n`;
  }
  return text;
}

/** Replaces the file atomically. The caller holds its lock. */
export function writePackedRefs(path: ByteString, text: ByteString, fsync: boolean): void {
  // Written beside the lock so that the lock itself is only ever a lock.
  let file: Deno.FsFile;
  try {
    file = Deno.openSync(nativePath(`${path}.new`), { write: true, createNew: true });
  } catch (error) {
    throwIfDenial(error);
    throw new GitError("locked", `Cannot create ${path}.new: ${reason(error)}`);
  }
  try {
    writeAll(file, fromByteString(text));
    if (fsync) file.syncSync();
  } finally {
    file.close();
  }
  publishFile(`${path}.new`, path);
  if (fsync) syncDirectory(directoryName(path));
}
