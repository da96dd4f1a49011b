/** The last bytes of a file, in a ring that one thread writes and another reads. */

/** The most that is kept of the end of a file that is about to be truncated. */
export const END_BYTES = 256 * 1024;

/** The words before the ring. The first two are positions in the file. */
const START = 0, END = 1, IS_ROTATING = 2, WORDS = 3;
const HEADER_BYTES = WORDS * BigInt64Array.BYTES_PER_ELEMENT;

export class SharedEnd {
  readonly #words: BigInt64Array;
  readonly #ring: Uint8Array;

  constructor(readonly memory = new SharedArrayBuffer(HEADER_BYTES + END_BYTES)) {
    this.#words = new BigInt64Array(memory, 0, WORDS);
    this.#ring = new Uint8Array(memory, HEADER_BYTES);
  }

  /** The position after the last byte. */
  get end(): number {
    return this.#load(END);
  }

  /** Whether the reading thread knows that a rotation is under way. */
  get isRotating(): boolean {
    return this.#load(IS_ROTATING) === 1;
  }

  set isRotating(value: boolean) {
    this.#store(IS_ROTATING, +value);
  }

  /** Adds at most `END_BYTES`, from `end` or a later position. */
  write(position: number, bytes: Uint8Array): void {
    const end = position + bytes.length, at = position % END_BYTES;
    // The start moves first, so that a reader never takes bytes that are being overwritten.
    this.#store(
      START,
      Math.max(position > this.end ? position : this.#load(START), end - END_BYTES),
    );
    this.#ring.set(bytes.subarray(0, END_BYTES - at), at);
    this.#ring.set(bytes.subarray(END_BYTES - at));
    this.#store(END, end);
  }

  /** Copies the bytes from a position on, as far as they are kept. */
  read(from: number): { start: number; end: number; pieces: Uint8Array[] } | undefined {
    const { end } = this, ring = this.#ring.slice(), start = Math.max(from, this.#load(START));
    if (start >= end) return undefined;
    const at = start % END_BYTES, first = ring.subarray(at, at + end - start);
    return { start, end, pieces: [first, ring.subarray(0, end - start - first.length)] };
  }

  #load(word: number): number {
    return Number(Atomics.load(this.#words, word));
  }

  #store(word: number, value: number): void {
    Atomics.store(this.#words, word, BigInt(value));
  }
}
