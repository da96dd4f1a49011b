/**
 * The changed-path filters of a commit-graph (gitformat-commit-graph): for each commit, a Bloom
 * filter of the files and folders that differ from its first parent.
 *
 * `BIDX` has the end offset of each commit's filter. `BDAT` has three 32-bit numbers (the version of
 * the hash, the hashes per path, the bits per path) and then the filters. An empty filter has not
 * been computed.
 *
 * Readers take filters of any size. Ours are whole 64-bit words, as the documentation says. Git's own
 * are whole bytes, and its 16 bits for a commit of one file match over 30% of commits for some names.
 *
 * @module
 */
import { readU32 } from "../../_internal/bytes/big_endian.ts";
import { type ByteString, ByteWriter } from "../_bytes.ts";

/** The version of the hash. Version 1 depends on the platform for bytes outside ASCII. */
export type FilterVersion = 1 | 2;

/** The most paths in a filter. A commit with more gets a filter that contains everything. */
export const MAX_CHANGED_PATHS = 512;

const HEADER_BYTES = 12;
const HASHES_PER_PATH = 7;
const BITS_PER_PATH = 10;
/** A header that asks for more hashes is taken for damage. */
const MAX_HASHES_PER_PATH = 64;
const FIRST_SEED = 0x293ae76f;
/** The documentation omits the last digit. */
const SECOND_SEED = 0x7e646e2c;

function rotateLeft(word: number, bits: number): number {
  return word << bits | word >>> 32 - bits;
}

function scramble(word: number): number {
  return Math.imul(rotateLeft(Math.imul(word, 0xcc9e2d51), 15), 0x1b873593);
}

/** The 32-bit MurmurHash3. With `isSigned`, bytes from 0x80 on count as negative numbers. */
function murmur3(path: ByteString, seed: number, isSigned: boolean): number {
  const byteAt = (at: number) => isSigned ? path.charCodeAt(at) << 24 >> 24 : path.charCodeAt(at);

  let hash = seed;
  let at = 0;
  for (; at + 4 <= path.length; at += 4) {
    const word = byteAt(at) | byteAt(at + 1) << 8 | byteAt(at + 2) << 16 | byteAt(at + 3) << 24;
    hash = Math.imul(rotateLeft(hash ^ scramble(word), 13), 5) + 0xe6546b64 | 0;
  }

  let tail = 0;
  for (let shift = 0; at < path.length; at++, shift += 8) tail ^= byteAt(at) << shift;
  hash ^= scramble(tail) ^ path.length;

  hash = Math.imul(hash ^ hash >>> 16, 0x85ebca6b);
  hash = Math.imul(hash ^ hash >>> 13, 0xc2b2ae35);
  return (hash ^ hash >>> 16) >>> 0;
}

/** The two hashes from which double hashing derives the others. */
type HashPair = readonly [start: number, stride: number];

function hashPair(path: ByteString, isSigned: boolean): HashPair {
  return [murmur3(path, FIRST_SEED, isSigned), murmur3(path, SECOND_SEED, isSigned)];
}

/** A path, hashed once for all filters. */
export class FilterKey {
  readonly #exact: readonly HashPair[];
  readonly #ofAnyPlatform: readonly HashPair[];

  constructor(path: ByteString) {
    this.#exact = [hashPair(path, false)];
    this.#ofAnyPlatform = /[\x80-\xff]/.test(path)
      ? [...this.#exact, hashPair(path, true)]
      : this.#exact;
  }

  /**
   * Returns the hashes that stand for the path. A file of version 1 does not say whether its writer's
   * `char` was signed, as on x86, so both kinds are written, and either counts as a match.
   */
  hashes(version: FilterVersion): readonly HashPair[] {
    return version === 1 ? this.#ofAnyPlatform : this.#exact;
  }
}

function bitOf(hashes: HashPair, round: number, sizeBytes: number): number {
  return (hashes[0] + round * hashes[1] >>> 0) % (sizeBytes * 8);
}

/** Builds the filter of a commit. `paths` must have the folders above the changed files too. */
export function buildFilter(paths: ReadonlySet<ByteString>, version: FilterVersion): Uint8Array {
  if (paths.size > MAX_CHANGED_PATHS) return Uint8Array.of(0xff);
  if (paths.size === 0) return Uint8Array.of(0);

  const filter = new Uint8Array(8 * Math.ceil(paths.size * BITS_PER_PATH / 64));
  for (const path of paths) {
    for (const hashes of new FilterKey(path).hashes(version)) {
      for (let round = 0; round < HASHES_PER_PATH; round++) {
        const bit = bitOf(hashes, round, filter.length);
        filter[bit >>> 3]! |= 1 << (bit & 7);
      }
    }
  }
  return filter;
}

/** Serialises the filters of a graph's commits, which are in the order of their ids. */
export function formatFilterChunks(
  filters: readonly Uint8Array[],
  version: FilterVersion,
): [name: string, data: Uint8Array][] {
  const index = new ByteWriter(filters.length * 4);
  const data = new ByteWriter();
  for (const field of [version, HASHES_PER_PATH, BITS_PER_PATH]) data.u32(field);

  for (const filter of filters) {
    data.append(filter);
    index.u32(data.length - HEADER_BYTES);
  }
  return [["BIDX", index.view()], ["BDAT", data.view()]];
}

/** The filters of one file of a commit-graph. */
export class FilterTable {
  readonly version: FilterVersion;
  readonly #hashesPerPath: number;
  readonly #index: Uint8Array;
  readonly #data: Uint8Array;

  private constructor(index: Uint8Array, data: Uint8Array) {
    this.version = readU32(data, 0) as FilterVersion;
    this.#hashesPerPath = readU32(data, 4);
    this.#index = index;
    this.#data = data.subarray(HEADER_BYTES);
  }

  /** Reads the two chunks; `undefined` if they are malformed or of an unknown version. */
  static parse(index: Uint8Array, data: Uint8Array, commitCount: number): FilterTable | undefined {
    if (index.length !== commitCount * 4 || data.length < HEADER_BYTES) return undefined;

    const table = new FilterTable(index, data);
    const isKnown = (table.version === 1 || table.version === 2) &&
      table.#hashesPerPath >= 1 && table.#hashesPerPath <= MAX_HASHES_PER_PATH;
    return isKnown && table.#hasSoundOffsets(commitCount) ? table : undefined;
  }

  #hasSoundOffsets(commitCount: number): boolean {
    for (let position = 0; position < commitCount; position++) {
      if (this.#startOf(position + 1) < this.#startOf(position)) return false;
    }
    return this.#startOf(commitCount) <= this.#data.length;
  }

  #startOf(position: number): number {
    return position === 0 ? 0 : readU32(this.#index, (position - 1) * 4);
  }

  /** Returns a commit's filter, if it has one that {@linkcode formatFilterChunks} can take over. */
  reusable(position: number, version: FilterVersion): Uint8Array | undefined {
    if (version !== this.version || this.#hashesPerPath !== HASHES_PER_PATH) return undefined;
    const filter = this.#data.subarray(this.#startOf(position), this.#startOf(position + 1));
    return filter.length > 0 ? filter : undefined;
  }

  /** Returns false only if the commit at a position does not change the path. */
  mayContain(position: number, key: FilterKey): boolean {
    const start = this.#startOf(position);
    const sizeBytes = this.#startOf(position + 1) - start;
    if (sizeBytes === 0) return true;

    for (const hashes of key.hashes(this.version)) {
      if (this.#hasAllBits(start, sizeBytes, hashes)) return true;
    }
    return false;
  }

  #hasAllBits(start: number, sizeBytes: number, hashes: HashPair): boolean {
    for (let round = 0; round < this.#hashesPerPath; round++) {
      const bit = bitOf(hashes, round, sizeBytes);
      if ((this.#data[start + (bit >>> 3)]! & 1 << (bit & 7)) === 0) return false;
    }
    return true;
  }
}
