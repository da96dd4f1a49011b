/**
 * Objects piece by piece, for blobs that do not belong in memory as a whole.
 *
 * @module
 */
import { sleep } from "../../_internal/time.ts";
import { fromByteString, toHex } from "../_bytes.ts";
import { corrupt } from "../errors.ts";
import { StreamInflater } from "./_stream_inflater.ts";
import type { HashAlgorithm, ObjectId, ObjectType } from "./hash_algorithm.ts";
import type { ObjectStore } from "./object_store.ts";
import type { ByteSource } from "./pack_file.ts";

/**
 * An object that is read as its pieces are taken.
 *
 * @category Objects and packs
 */
export interface ObjectStream {
  /** The kind. */
  readonly type: ObjectType;
  /** All pieces together, in bytes. */
  readonly size: number;
  /**
   * The content, in pieces of at most 64 KiB, once. Throws `GitError` ("corrupt") where the object is
   * damaged, for a wrong checksum after the last piece.
   */
  readonly pieces: AsyncIterable<Uint8Array>;
}

/** A store that can read an object without making the whole of it. */
interface StreamingStore {
  openStream?(id: ObjectId): ObjectStream | undefined;
  openBig?(id: ObjectId): BigObject | undefined;
  bigFileThreshold?: number | undefined;
}

/** The longest piece that a stream gives (bytes). */
export const PIECE_SIZE = 65536;

/** Objects above this size (bytes) are read in pieces wherever their content is only passed on. */
export const STREAMED_SIZE = 4 << 20;

/** The longest piece that is read or inflated at a time (bytes). */
const BLOCK_SIZE = 1 << 20;

/**
 * An object that is read synchronously, piece by piece.
 *
 * @category Objects and packs
 */
export interface BigObject {
  /** The kind. */
  readonly type: ObjectType;
  /** All pieces together, in bytes. */
  readonly size: number;
  /** The content, once. A piece is valid until the next is taken. */
  readonly pieces: Iterable<Uint8Array>;
}

/** Cuts blocks into the pieces of a stream. Other work has a turn between two blocks. */
export async function* slices(blocks: Iterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  for (const block of blocks) {
    for (let at = 0; at < block.length; at += PIECE_SIZE) {
      yield new Uint8Array(block.subarray(at, at + PIECE_SIZE));
    }
    if (block.length > BLOCK_SIZE / 2) await sleep(0);
  }
}

/** A range of a source, in blocks. */
export function* blocksOf(source: ByteSource, at: number, end: number): Generator<Uint8Array> {
  for (; at < end; at += BLOCK_SIZE) yield source.read(at, Math.min(BLOCK_SIZE, end - at));
}

/**
 * Inflates a zlib stream that begins at `at`, of which `size` bytes are wanted; `skip` bytes before
 * them are dropped. Returns where the stream ends. Memory: a few pieces, whatever the size.
 */
export function* inflatePieces(
  source: ByteSource,
  at: number,
  end: number,
  skip: number,
  size: number,
): Generator<Uint8Array, number> {
  const pieces = new StreamInflater(source, at, end, BLOCK_SIZE).pieces();
  let made = 0;
  let next = pieces.next();
  for (; !next.done; next = pieces.next()) {
    const piece = next.value.subarray(Math.max(0, skip - made));
    made += next.value.length;
    if (made > skip + size) throw corrupt("object is longer than it says");
    if (piece.length > 0) yield piece;
  }
  if (made < skip + size) throw corrupt("object is shorter than it says");
  return next.value;
}

/** Gives the pieces on, and checks at the end that they are the object that was asked for. */
export function* verified(
  pieces: Iterable<Uint8Array>,
  type: string,
  size: number,
  id: ObjectId,
  algorithm: HashAlgorithm,
): Generator<Uint8Array> {
  const hasher = algorithm.create(size);
  hasher.update(fromByteString(`${type} ${size}\0`));
  for (const piece of pieces) {
    hasher.update(piece);
    yield piece;
  }
  if (toHex(hasher.digest()) !== id) {
    throw corrupt(`The content of object ${id} does not have that ID`);
  }
}

/**
 * Opens an object to be read piece by piece; `undefined` when it is not there.
 *
 * Loose objects, and objects of packs that are not stored as deltas, are never in memory as a whole;
 * others and those of stores in memory are.
 *
 * @example
 * ```ts
 * import { MemoryObjectStore, openObjectStream } from "@groundwork/std/git/plumbing";
 * import { assertEquals } from "@std/assert";
 *
 * const store = new MemoryObjectStore();
 * const id = store.write("blob", new Uint8Array(100_000));
 * const stream = openObjectStream(store, id)!;
 * let length = 0;
 * for await (const piece of stream.pieces) length += piece.length;
 * assertEquals([stream.type, stream.size, length], ["blob", 100_000, 100_000]);
 * ```
 *
 * @category Objects and packs
 */
export function openObjectStream(store: ObjectStore, id: ObjectId): ObjectStream | undefined {
  const streaming = (store as ObjectStore & StreamingStore).openStream;
  if (streaming !== undefined) return streaming.call(store, id);
  const object = store.read(id);
  return object &&
    { type: object.type, size: object.data.length, pieces: slices([object.data]) };
}

/** Opens an object that is large and not a delta; `undefined` for others, which are read whole. */
export function openBigObject(
  store: ObjectStore & StreamingStore,
  id: ObjectId,
): BigObject | undefined {
  return store.openBig?.(id);
}

/** The size (bytes) above which a blob is not made into a delta and counts as binary. */
export function bigFileThreshold(store: ObjectStore & StreamingStore): number {
  return store.bigFileThreshold ?? 512 << 20;
}
