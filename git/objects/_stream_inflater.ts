/**
 * Inflate (RFC 1950, RFC 1951) in pieces, for objects too large to hold. `node:zlib` has no public call
 * that is both synchronous and resumable.
 *
 * @module
 */
import {
  bad,
  DAMAGE,
  DISTANCE_BASE,
  DISTANCE_EXTRA,
  DynamicCodes,
  fixedDistances,
  fixedLiterals,
  type Huffman,
  LENGTH_BASE,
  LENGTH_EXTRA,
} from "./inflate.ts";
import type { ByteSource } from "./pack_file.ts";

/** How far back a match may reach. */
const WINDOW_BYTES = 32_768;
const MAX_MATCH_BYTES = 258;
const CUT_SHORT = "unexpected end of file";
const END_OF_BLOCK = 256;
const MAX_LITERAL_CODES = 286;
const MAX_DISTANCE_CODES = 30;
const [STORED, FIXED, DYNAMIC] = [0, 1, 2];
const DEFLATE_METHOD = 8;
const HAS_DICTIONARY = 32;
const ADLER_MODULUS = 65_521;
/** So many bytes can be summed before a sum of Adler-32 passes 31 bits. */
const ADLER_RUN_BYTES = 3_800;

/** Reads a range of a source by bits, the lowest of each byte first. */
class BitReader {
  readonly #source: ByteSource;
  readonly #end: number;
  readonly #blockBytes: number;
  #block: Uint8Array = new Uint8Array(0);
  /** The place of the block in the source. */
  #blockAt: number;
  #index = 0;
  #upcoming = 0;
  #bitCount = 0;

  constructor(source: ByteSource, at: number, end: number, blockBytes: number) {
    this.#source = source;
    this.#blockAt = at;
    this.#end = end;
    this.#blockBytes = blockBytes;
  }

  /** The place after the last byte of which a bit has been taken. */
  get position(): number {
    return this.#blockAt + this.#index - (this.#bitCount >> 3);
  }

  /** Takes up to 16 bits. */
  bits(count: number): number {
    if (this.#bitCount < count) this.#fill();
    const value = this.#upcoming & ((1 << count) - 1);
    this.#drop(count);
    return value;
  }

  symbol(code: Huffman): number {
    if (this.#bitCount < 16) this.#fill();
    const entry = code.fast[this.#upcoming & code.mask] || code.long(this.#upcoming);
    if (entry === 0) throw bad("invalid code");
    this.#drop(entry & 15);
    return entry >> 4;
  }

  skipToByte(): void {
    this.#drop(this.#bitCount & 7);
  }

  /** Copies whole bytes, after {@linkcode skipToByte}. */
  copy(target: Uint8Array, at: number, length: number): void {
    const end = at + length;
    while (at < end && this.#bitCount > 0) target[at++] = this.bits(8);
    while (at < end) {
      if (this.#index === this.#block.length && !this.#nextBlock()) throw bad(CUT_SHORT);
      const part = this.#block.subarray(this.#index, this.#index + end - at);
      target.set(part, at);
      at += part.length;
      this.#index += part.length;
    }
  }

  #drop(count: number): void {
    if (count > this.#bitCount) throw bad(CUT_SHORT);
    this.#upcoming >>= count;
    this.#bitCount -= count;
  }

  /** Holds at least 16 bits, or all that are left. */
  #fill(): void {
    while (this.#bitCount < 22 && (this.#index < this.#block.length || this.#nextBlock())) {
      this.#upcoming |= this.#block[this.#index++]! << this.#bitCount;
      this.#bitCount += 8;
    }
  }

  #nextBlock(): boolean {
    const at = this.#blockAt + this.#block.length;
    if (at >= this.#end) return false;
    this.#block = this.#source.read(at, Math.min(this.#blockBytes, this.#end - at));
    this.#blockAt = at;
    this.#index = 0;
    return this.#block.length > 0;
  }
}

/** Inflates one zlib stream of a source. Memory: two pieces. */
export class StreamInflater {
  readonly #input: BitReader;
  readonly #pieceBytes: number;
  /** The window, followed by the piece that is being made. */
  readonly #out: Uint8Array;
  readonly #dynamic = new DynamicCodes(10);
  #length = 0;
  #literals = fixedLiterals;
  #distances = fixedDistances;
  /** The bytes that are left of a stored block. */
  #storedBytes = 0;
  #blockType: number | undefined;
  #isLastBlock = false;
  #adler = 1;

  constructor(source: ByteSource, at: number, end: number, pieceBytes: number) {
    this.#input = new BitReader(source, at, end, pieceBytes);
    this.#pieceBytes = pieceBytes;
    this.#out = new Uint8Array(WINDOW_BYTES + pieceBytes);
  }

  /**
   * Yields the pieces, each valid until the next, and returns where the stream ends.
   *
   * @throws {GitError} With code `corrupt`.
   */
  *pieces(): Generator<Uint8Array, number> {
    const input = this.#input;
    const [method, flags] = [input.bits(8), input.bits(8)];
    const isValid = (method & 15) === DEFLATE_METHOD && (method << 8 | flags) % 31 === 0;
    if (!isValid || flags & HAS_DICTIONARY) throw bad(DAMAGE.header);

    while (!this.#hasEnded) yield this.#nextPiece();

    input.skipToByte();
    let checksum = 0;
    for (let i = 0; i < 4; i++) checksum = checksum << 8 | input.bits(8);
    if (checksum !== this.#adler) throw bad(DAMAGE.checksum);
    return input.position;
  }

  get #hasEnded(): boolean {
    return this.#isLastBlock && this.#blockType === undefined;
  }

  #nextPiece(): Uint8Array {
    const start = Math.min(this.#length, WINDOW_BYTES);
    this.#out.copyWithin(0, this.#length - start, this.#length);
    this.#length = start;

    const limit = start + this.#pieceBytes - MAX_MATCH_BYTES;
    while (this.#length < limit && !this.#hasEnded) {
      if (this.#blockType === undefined) this.#beginBlock();
      else if (this.#blockType === STORED) this.#copyStored(limit);
      else this.#decode(limit);
    }

    const piece = this.#out.subarray(start, this.#length);
    this.#addToChecksum(piece);
    return piece;
  }

  #beginBlock(): void {
    const input = this.#input;
    this.#isLastBlock = input.bits(1) === 1;
    this.#blockType = input.bits(2);
    if (this.#blockType === STORED) {
      input.skipToByte();
      this.#storedBytes = input.bits(16);
      if ((this.#storedBytes ^ input.bits(16)) !== 0xffff) throw bad("stored block length");
    } else if (this.#blockType === FIXED) {
      this.#literals = fixedLiterals;
      this.#distances = fixedDistances;
    } else if (this.#blockType === DYNAMIC) {
      if (!this.#dynamic.read(input)) throw bad(DAMAGE.codes);
      this.#literals = this.#dynamic.literals;
      this.#distances = this.#dynamic.distances;
    } else throw bad(DAMAGE.blockType);
  }

  #copyStored(limit: number): void {
    const count = Math.min(this.#storedBytes, limit - this.#length);
    this.#input.copy(this.#out, this.#length, count);
    this.#length += count;
    this.#storedBytes -= count;
    if (this.#storedBytes === 0) this.#blockType = undefined;
  }

  #decode(limit: number): void {
    const input = this.#input;
    const out = this.#out;
    let at = this.#length;
    while (at < limit) {
      const symbol = input.symbol(this.#literals);
      if (symbol < END_OF_BLOCK) {
        out[at++] = symbol;
        continue;
      }
      if (symbol === END_OF_BLOCK) {
        this.#blockType = undefined;
        break;
      }

      if (symbol >= MAX_LITERAL_CODES) throw bad("invalid length");
      const stop = at + LENGTH_BASE[symbol - 257]! + input.bits(LENGTH_EXTRA[symbol - 257]!);
      const code = input.symbol(this.#distances);
      if (code >= MAX_DISTANCE_CODES) throw bad("invalid distance");
      let from = at - DISTANCE_BASE[code]! - input.bits(DISTANCE_EXTRA[code]!);
      if (from < 0) throw bad(DAMAGE.reach);
      while (at < stop) out[at++] = out[from++]!;
    }
    this.#length = at;
  }

  #addToChecksum(piece: Uint8Array): void {
    let low = this.#adler & 0xffff;
    let high = this.#adler >>> 16;
    for (let i = 0; i < piece.length;) {
      const stop = Math.min(piece.length, i + ADLER_RUN_BYTES);
      for (; i < stop; i++) {
        low += piece[i]!;
        high += low;
      }
      low %= ADLER_MODULUS;
      high %= ADLER_MODULUS;
    }
    this.#adler = high << 16 | low;
  }
}
