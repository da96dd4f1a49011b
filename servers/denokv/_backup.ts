/**
 * A backup: every entry as of one timestamp, in the encoding of `_codec.ts`.
 *
 * ```text
 * file:  "groundwork sharded backup\n" | block… | a block without entries
 * block: length: fixed32 | CRC-32C of the rest: fixed32 | 0x01 (format) | BLOCK
 * ```
 */
import { type FileHandle, open, rm } from "node:fs/promises";
import { dirname } from "@std/path";
import { crc32c } from "../../_internal/bytes/crc32c.ts";
import { PRIVATE_FILE_MODE } from "../../_internal/disk/private_files.ts";
import { throwIfDenial } from "../../_internal/permissions.ts";
import { replaceFile, syncFolder } from "../../_internal/platform.ts";
import { bytes, decode, encode, list, record, uint } from "./_codec.ts";
import { ShardedError } from "./store/sharded_error.ts";

export interface Saved {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly expiresAt: number;
}

const MAGIC = new TextEncoder().encode("groundwork sharded backup\n");
const FORMAT = 1;
const MAX_BLOCK_BYTES = 16 * 2 ** 20;
/** `before` counts the entries of earlier blocks, so that a missing block shows. */
const BLOCK = record({
  before: uint,
  entries: list(record<Saved>({ key: bytes, value: bytes, expiresAt: uint })),
});

/** Has `fill` write a private file beside `path`, which gets its name only when it is complete. */
export async function createFile(
  path: string,
  fill: (partial: string) => Promise<void>,
): Promise<void> {
  if (await Deno.lstat(path).catch(throwIfDenial)) {
    throw new ShardedError("invalid_argument", `Cannot write ${path}: it exists already`);
  }
  const partial = `${path}.${crypto.randomUUID().slice(0, 8)}.partial`;
  await (await open(partial, "wx", PRIVATE_FILE_MODE)).close();
  try {
    await fill(partial);
    replaceFile(partial, path);
    syncFolder(dirname(path));
  } finally {
    await rm(partial, { force: true });
  }
}

export async function writeBackup(
  path: string,
  pages: AsyncIterable<readonly Saved[]>,
): Promise<void> {
  const file = await open(path, "a");
  let before = 0;
  const append = async (entries: readonly Saved[]) => {
    const block = encode(FORMAT, BLOCK, { before, entries });
    const head = new DataView(new ArrayBuffer(8));
    head.setUint32(0, block.length, true);
    head.setUint32(4, crc32c(block), true);
    await file.appendFile(new Uint8Array(head.buffer));
    await file.appendFile(block);
    before += entries.length;
  };
  try {
    await file.appendFile(MAGIC);
    for await (const entries of pages) await append(entries);
    await append([]);
    await file.sync();
  } finally {
    await file.close();
  }
}

async function readExactly(file: FileHandle, length: number): Promise<Uint8Array | undefined> {
  const buffer = new Uint8Array(length);
  for (let filled = 0; filled < length;) {
    const { bytesRead } = await file.read(buffer, filled, length - filled, null);
    if (bytesRead === 0) return undefined;
    filled += bytesRead;
  }
  return buffer;
}

export async function* readBackup(path: string): AsyncGenerator<readonly Saved[]> {
  const refuse = (reason: string): never => {
    throw new ShardedError("corrupted", `Cannot restore ${path}: ${reason}`);
  };
  const file = await open(path, "r");
  try {
    const magic = await readExactly(file, MAGIC.length);
    if (!magic?.every((byte, at) => byte === MAGIC[at])) {
      refuse("it is not a backup of a sharded store");
    }
    for (let count = 0;;) {
      const head = new DataView((await readExactly(file, 8) ?? refuse("it is cut off")).buffer);
      const length = head.getUint32(0, true);
      if (length > MAX_BLOCK_BYTES) refuse("it is damaged");
      const block = await readExactly(file, length) ?? refuse("it is cut off");
      if (crc32c(block) !== head.getUint32(4, true)) refuse("it is damaged");
      if (block[0] !== FORMAT) refuse("it was made by a later version");
      const { before, entries } = decode(FORMAT, BLOCK, block);
      if (before !== count) refuse("it is damaged");
      if (entries.length === 0) return;
      count += entries.length;
      yield entries;
    }
  } finally {
    await file.close();
  }
}
