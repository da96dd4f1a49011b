/**
 * How much two contents have in common, whatever the order of their lines.
 *
 * A content is cut into pieces, and a piece is known by its hash. A piece is a line; a long line,
 * like binary data, is cut further at places that its own bytes choose, so that an insertion
 * disturbs only the piece that it falls into.
 *
 * @module
 */
import { Lines, wordsOf } from "./lines.ts";
import { FULL_SCORE } from "./tree_diff.ts";

/** The bytes that a content has in each kind of piece, by the piece's hash. */
type Pieces = Map<number, number>;

const LINE_FEED = 10;
const CARRIAGE_RETURN = 13;
/** A line is whole up to this length. */
const MIN_CUT_BYTES = 64;
const MAX_PIECE_BYTES = 256;
/** Hashes are this short so that the pieces of a content of any size fit a `Map`. */
const HASH_BITS = 23;
const GOLDEN_RATIO = 0x9e3779b1;

/** The end of the piece that begins at `start`, in a line whose text ends at `end`. */
function pieceEnd(data: Uint8Array, start: number, end: number): number {
  const limit = Math.min(end, start + MAX_PIECE_BYTES);
  for (let cut = start + MIN_CUT_BYTES; cut < limit; cut++) {
    if ((data[cut - 1]! + 3 * data[cut - 2]!) % 8 === 0) return cut;
  }
  return limit;
}

/** Fibonacci hashing, four bytes at a time. */
function hashOf(words: DataView, start: number, end: number, seed: number): number {
  let hash = Math.imul(seed, GOLDEN_RATIO);
  let at = start;
  for (; at + 4 <= end; at += 4) {
    hash = Math.imul((hash ^ hash >>> 15) + words.getInt32(at, true), GOLDEN_RATIO);
  }
  for (; at < end; at++) hash = Math.imul((hash ^ hash >>> 15) + words.getUint8(at), GOLDEN_RATIO);
  return hash >>> (32 - HASH_BITS);
}

function piecesOf(data: Uint8Array): Pieces {
  const pieces: Pieces = new Map();
  const words = wordsOf(data);
  const { starts, count } = new Lines(data);

  for (let line = 0; line < count; line++) {
    // Either kind of line end weighs one byte, so a converted file is still the same file.
    const next = starts[line + 1]!;
    const feed = data[next - 1] === LINE_FEED ? 1 : 0;
    const textEnd = next - (data[next - 2] === CARRIAGE_RETURN ? 2 * feed : feed);

    let start = starts[line]!;
    do {
      const end = pieceEnd(data, start, textEnd);
      const weight = end - start + (end === textEnd ? feed : 0);
      const key = hashOf(words, start, end, weight);
      pieces.set(key, (pieces.get(key) ?? 0) + weight);
      start = end;
    } while (start < textEnd);
  }
  return pieces;
}

function sizeOf(pieces: Pieces): number {
  let size = 0;
  for (const bytes of pieces.values()) size += bytes;
  return size;
}

/** How many bytes of `before` are in `after` too, how many are not, and how many are new. */
export function changedBytes(
  before: Uint8Array,
  after: Uint8Array,
): { kept: number; removed: number; added: number } {
  const old = piecesOf(before);
  const current = piecesOf(after);

  let kept = 0;
  for (const [key, bytes] of old) kept += Math.min(bytes, current.get(key) ?? 0);
  return { kept, removed: sizeOf(old) - kept, added: sizeOf(current) - kept };
}

/** An inverted index of contents, which compares another content with all of them in one pass. */
export class SimilarityIndex {
  /** For each piece, pairs of numbers: a content that has it, and its bytes there. */
  readonly #holders = new Map<number, number[]>();
  readonly #sizes: number[] = [];

  /** Adds a content. Contents are numbered from 0. */
  add(data: Uint8Array): void {
    const pieces = piecesOf(data);
    const number = this.#sizes.push(sizeOf(pieces)) - 1;
    for (const [key, bytes] of pieces) {
      const holders = this.#holders.get(key);
      if (holders === undefined) this.#holders.set(key, [number, bytes]);
      else holders.push(number, bytes);
    }
  }

  /** For each content, the share of the larger of it and `data` that both have, 0 to 60000. */
  scores(data: Uint8Array): Float64Array {
    const pieces = piecesOf(data);
    const shared = new Float64Array(this.#sizes.length);
    for (const [key, bytes] of pieces) {
      const holders = this.#holders.get(key);
      if (holders === undefined) continue;
      for (let i = 0; i < holders.length; i += 2) {
        shared[holders[i]!]! += Math.min(bytes, holders[i + 1]!);
      }
    }

    const size = Math.max(1, sizeOf(pieces));
    return shared.map((bytes, i) =>
      Math.floor(bytes * FULL_SCORE / Math.max(size, this.#sizes[i]!))
    );
  }
}
