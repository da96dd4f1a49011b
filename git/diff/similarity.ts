/**
 * How much two contents have in common, whatever the order of their lines.
 *
 * A content is cut into pieces, and a piece is known by its hash. A piece is a line; a long line,
 * like binary data, is cut further at places that its own bytes choose, so that an insertion
 * disturbs only the piece that it falls into.
 *
 * @module
 */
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

function piecesOf(data: Uint8Array): Pieces {
  const pieces: Pieces = new Map();
  let hash = 0;
  let length = 0;

  for (let at = 0; at < data.length; at++) {
    const byte = data[at]!;
    // A file whose line ends were converted is still the same file.
    if (byte === CARRIAGE_RETURN && data[at + 1] === LINE_FEED) continue;
    hash = Math.imul(hash + byte + 1, 0x9e3779b1);
    length++;

    const isCut = length >= MIN_CUT_BYTES &&
      ((byte + 3 * data[at - 1]!) % 8 === 0 || length === MAX_PIECE_BYTES);
    if (byte !== LINE_FEED && !isCut && at + 1 < data.length) continue;
    const key = hash >>> (32 - HASH_BITS);
    pieces.set(key, (pieces.get(key) ?? 0) + length);
    hash = length = 0;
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
