import { partitionPoint } from "../../../_internal/partition_point.ts";

const CHUNK_SIZE = 4_096;

interface Chunk {
  readonly base: number;
  readonly words: Int32Array;
  count: number;
  /** No earlier word has a bit. */
  firstWord: number;
}

/** A sorted set of log offsets, as a sparse bitmap: ten million neighbours take under 2 MB. */
export class OffsetSet {
  size = 0;
  /** Sorted. Only the last one may be empty, so that a queue at rest does not allocate. */
  readonly #chunks: Chunk[] = [];

  /** Returns the place of the first chunk that does not end before the offset. */
  #search(offset: number): number {
    return partitionPoint(
      0,
      this.#chunks.length,
      (at) => this.#chunks[at]!.base + CHUNK_SIZE <= offset,
    );
  }

  add(offset: number): void {
    const place = this.#search(offset);
    let chunk = this.#chunks[place];
    if (chunk === undefined || chunk.base > offset) {
      const base = offset - offset % CHUNK_SIZE;
      chunk = { base, words: new Int32Array(CHUNK_SIZE / 32), count: 0, firstWord: 0 };
      this.#chunks.splice(place, 0, chunk);
      if (this.#chunks[place - 1]?.count === 0) this.#chunks.splice(place - 1, 1);
    }
    const index = offset - chunk.base;
    if (chunk.words[index >> 5]! & 1 << index) return;
    chunk.words[index >> 5]! |= 1 << index;
    chunk.firstWord = Math.min(chunk.firstWord, index >> 5);
    chunk.count++;
    this.size++;
  }

  has(offset: number): boolean {
    const chunk = this.#chunks[this.#search(offset)];
    if (chunk === undefined || chunk.base > offset) return false;
    const index = offset - chunk.base;
    return (chunk.words[index >> 5]! & 1 << index) !== 0;
  }

  /** Tells whether the offset was there. */
  delete(offset: number): boolean {
    if (!this.has(offset)) return false;
    const place = this.#search(offset);
    const chunk = this.#chunks[place]!;
    const index = offset - chunk.base;
    chunk.words[index >> 5]! &= ~(1 << index);
    this.size--;
    if (--chunk.count === 0 && place < this.#chunks.length - 1) this.#chunks.splice(place, 1);
    return true;
  }

  /** Returns the least offset; `Infinity` if there is none. */
  first(): number {
    if (this.size === 0) return Infinity;
    const chunk = this.#chunks[0]!;
    while (chunk.words[chunk.firstWord] === 0) chunk.firstWord++;
    const word = chunk.words[chunk.firstWord]!;
    return chunk.base + chunk.firstWord * 32 + 31 - Math.clz32(word & -word);
  }

  *[Symbol.iterator](): Generator<number> {
    for (const { base, words } of this.#chunks) {
      for (let index = 0; index < words.length; index++) {
        for (let word = words[index]!; word !== 0; word &= word - 1) {
          yield base + index * 32 + 31 - Math.clz32(word & -word);
        }
      }
    }
  }
}
