/**
 * An object in the middle of a chain of deltas, kept as ranges of its base and of those deltas.
 *
 * Each version of a large folder is a delta of a few bytes on another, up to 50 deep. Copying out
 * every version on the way to the wanted one took most of the time of a file's history.
 *
 * @module
 */
import { forEachSpan } from "./delta.ts";
import type { ObjectType } from "./hash_algorithm.ts";
import type { GitObject } from "./objects.ts";

/** Beyond this, the ranges cost more to carry along than the bytes. */
const MAX_PIECES = 256;

/** The bytes of `source` from `start` on, which are `length` bytes of the object. */
interface Piece {
  readonly source: Uint8Array;
  readonly start: number;
  readonly length: number;
}

/** An object whose bytes are put together only when they are asked for. */
export class Patchwork implements GitObject {
  readonly type: ObjectType;
  /** An upper bound of the memory that it keeps alive. */
  readonly costBytes: number;
  readonly #size: number;
  readonly #pieces: readonly Piece[];
  readonly #heldBytes: number;
  #data: Uint8Array | undefined;

  private constructor(type: ObjectType, pieces: readonly Piece[], heldBytes: number) {
    this.type = type;
    this.#pieces = pieces;
    this.#size = pieces.reduce((sum, { length }) => sum + length, 0);
    this.#heldBytes = heldBytes;
    this.costBytes = Math.max(heldBytes, this.#size);
  }

  /** Applies a delta, which must not be changed afterwards. Throws as `applyDelta()` does. */
  static of(base: GitObject, delta: Uint8Array, maxSize: number): Patchwork {
    const old = base instanceof Patchwork && base.#pieces.length <= MAX_PIECES
      ? base
      : Patchwork.#whole(base);

    const pieces: Piece[] = [];
    // Copies mostly go forward, so each search starts where the last one ended.
    let index = 0;
    let offset = 0;
    forEachSpan(old.#size, delta, maxSize, (isInsert, start, length) => {
      if (isInsert) return void pieces.push({ source: delta, start, length });

      while (start < offset) offset -= old.#pieces[--index]!.length;
      for (let at = start; at < start + length;) {
        while (at >= offset + old.#pieces[index]!.length) offset += old.#pieces[index++]!.length;
        const piece = old.#pieces[index]!;
        const taken = Math.min(start + length, offset + piece.length) - at;
        pieces.push({ source: piece.source, start: piece.start + at - offset, length: taken });
        at += taken;
      }
    });
    return new Patchwork(base.type, pieces, old.#heldBytes + delta.length);
  }

  static #whole({ type, data }: GitObject): Patchwork {
    return new Patchwork(type, [{ source: data, start: 0, length: data.length }], data.length);
  }

  /** The content. */
  get data(): Uint8Array {
    if (this.#data !== undefined) return this.#data;

    const data = new Uint8Array(this.#size);
    let filled = 0;
    for (const { source, start, length } of this.#pieces) {
      data.set(source.subarray(start, start + length), filled);
      filled += length;
    }
    return this.#data = data;
  }
}
