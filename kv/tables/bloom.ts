/**
 * Bloom filters as `leveldb.BuiltinBloomFilter2` writes them.
 *
 *     filter block := filter*  offset(fixed32)*  offset of the offsets(fixed32)  11
 *     filter       := bits  number of probes(1 byte)
 *
 * One filter covers the keys of the data blocks that start in one 2 KiB range of the file.
 * Probe i of a key is bit (h + i * d) mod 2^32 mod the number of bits, counted from the low bit of
 * each byte, where h is the key's hash and d is h rotated right by 17.
 */
import { concat } from "@std/bytes";
import { ByteWriter, readFixed32 } from "../_bytes.ts";

/** The name in the metaindex block. */
export const FILTER_NAME = "filter.leveldb.BuiltinBloomFilter2";
/** The binary logarithm of the bytes in a range. */
const RANGE_LOG = 11;
/** The offset of the offsets, and the logarithm. */
const TAIL_BYTES = 5;
/** Greater numbers of probes are reserved for other kinds of filter. */
const MAX_PROBES = 30;
/** With `PROBES`, about one absent key in a hundred passes. */
const BITS_PER_KEY = 10;
const PROBES = 7;
/** In fewer bytes, the probes of a key would often fall on the same bits. */
const MIN_FILTER_BYTES = 8;

/**
 * The hash that the format requires. Its formula and constants are those of LevelDB's
 * util/hash.cc, and the seed is that of util/bloom.cc.
 */
export function bloomHash(key: Uint8Array, start: number, length: number): number {
  let hash = 0xbc9f1d34 ^ Math.imul(length, 0xc6a4a793);
  let i = start;
  const end = start + length;
  for (; i + 4 <= end; i += 4) {
    hash = hash + (key[i]! | key[i + 1]! << 8 | key[i + 2]! << 16 | key[i + 3]! << 24) | 0;
    hash = Math.imul(hash, 0xc6a4a793);
    hash ^= hash >>> 16;
  }
  const rest = end - i;
  if (rest > 0) {
    if (rest === 3) hash = hash + (key[i + 2]! << 16) | 0;
    if (rest >= 2) hash = hash + (key[i + 1]! << 8) | 0;
    hash = Math.imul(hash + key[i]! | 0, 0xc6a4a793);
    hash ^= hash >>> 24;
  }
  return hash >>> 0;
}

/** The bit that a probe stands for in a filter of `bitCount` bits. */
function probedBit(hash: number, probe: number, bitCount: number): number {
  const stride = hash >>> 17 | hash << 15;
  return (hash + Math.imul(probe, stride) >>> 0) % bitCount;
}

function appendFilter(out: ByteWriter, hashes: readonly number[]): void {
  const sizeBytes = Math.max(MIN_FILTER_BYTES, Math.ceil(hashes.length * BITS_PER_KEY / 8));
  out.reserve(sizeBytes);
  const { bytes, length: start } = out;
  bytes.fill(0, start, start + sizeBytes);

  for (const hash of hashes) {
    for (let probe = 0; probe < PROBES; probe++) {
      const bit = probedBit(hash, probe, 8 * sizeBytes);
      bytes[start + (bit >>> 3)]! |= 1 << (bit & 7);
    }
  }
  out.length += sizeBytes;
  out.byte(PROBES);
}

/** Builds the filter block of one table. */
export class FilterBuilder {
  /** The hashes of each range, with a hole where no block starts. */
  readonly #ranges: (number[] | undefined)[] = [];

  /** Notes that the data block at `blockOffset` holds the key of this hash. */
  add(blockOffset: number, hash: number): void {
    const hashes = this.#ranges[Math.floor(blockOffset / 2 ** RANGE_LOG)] ??= [];
    // The versions of a key come together, and count once.
    if (hashes.at(-1) !== hash) hashes.push(hash);
  }

  /** Returns the filter block. */
  finish(): Uint8Array {
    const filters = new ByteWriter();
    const offsets = new ByteWriter();
    for (const hashes of this.#ranges) {
      offsets.fixed32(filters.length);
      if (hashes !== undefined) appendFilter(filters, hashes);
    }
    offsets.fixed32(filters.length);
    return concat([filters.view(), offsets.view(), Uint8Array.of(RANGE_LOG)]);
  }
}

/** Where each filter starts, and where the last one ends. Empty if the block is malformed. */
function readBounds(block: Uint8Array): Uint32Array {
  const none = new Uint32Array(0);
  const tail = block.length - TAIL_BYTES;
  if (tail < 0) return none;
  const first = readFixed32(block, tail);
  if (first > tail || (tail - first) % 4 !== 0) return none;

  // The offset of the offsets follows them, and is the end of the last filter too.
  const bounds = new Uint32Array((tail - first) / 4 + 1)
    .map((_, i) => readFixed32(block, first + 4 * i));
  return bounds.every((bound, i) => i === 0 || bounds[i - 1]! <= bound) ? bounds : none;
}

/** Answers from a filter block; one that does not parse lets every key pass. */
export class FilterReader {
  readonly #block: Uint8Array;
  readonly #bounds: Uint32Array;
  readonly #rangeBytes: number;

  constructor(block: Uint8Array) {
    this.#block = block;
    this.#bounds = readBounds(block);
    this.#rangeBytes = 2 ** (block.at(-1) ?? RANGE_LOG);
  }

  /** Whether the data block at `blockOffset` may hold the key of this hash. */
  mayContain(blockOffset: number, hash: number): boolean {
    const range = Math.floor(blockOffset / this.#rangeBytes);
    if (range + 1 >= this.#bounds.length) return true;

    const block = this.#block;
    const start = this.#bounds[range]!;
    const probesAt = this.#bounds[range + 1]! - 1;
    if (probesAt <= start || block[probesAt]! > MAX_PROBES) return true;

    for (let probe = 0; probe < block[probesAt]!; probe++) {
      const bit = probedBit(hash, probe, 8 * (probesAt - start));
      if ((block[start + (bit >>> 3)]! & 1 << (bit & 7)) === 0) return false;
    }
    return true;
  }
}
