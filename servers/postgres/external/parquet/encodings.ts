// The encodings of values (parquet-format, Encodings.md). Each decoder returns one value a call, so a
// count in the file never decides the size of an allocation.
import { Buffer } from "node:buffer";
import { unsupported } from "../../sql_error.ts";
import { ByteReader, damaged } from "./bytes.ts";

export const BOOLEAN = 0,
  INT32 = 1,
  INT64 = 2,
  INT96 = 3,
  FLOAT = 4,
  DOUBLE = 5,
  BYTE_ARRAY = 6,
  FIXED = 7;
export const RLE = 3;
const PLAIN = 0, DELTA = 5, DELTA_LENGTH = 6, DELTA_BYTES = 7, BYTE_STREAM_SPLIT = 9;

export type Stored = boolean | number | bigint | Buffer;

/** A physical type with the size of its values in bytes. */
export interface Storage {
  physical: number;
  width: number;
}

/** Up to 32 bits, least significant first. */
function bitsAt(bytes: Buffer, bit: number, width: number): number {
  const first = Math.floor(bit / 8), end = Math.ceil((bit + width) / 8);
  if (end > bytes.length) throw damaged("data is cut short");
  let value = 0;
  for (let at = end - 1; at >= first; at--) value = value * 256 + bytes[at]!;
  const shifted = value / (1 << (bit & 7)) >>> 0;
  return width === 32 ? shifted : shifted & ~(-1 << width);
}

/** The hybrid of run lengths and bit packing. */
export function runs(bytes: Buffer, width: number): () => number {
  if (width > 32) throw damaged("a bit width is too great");
  const reader = new ByteReader(bytes);
  let left = 0, bit = 0, step = 0;
  return () => {
    while (left === 0) {
      const header = reader.count();
      const isPacked = header % 2 === 1, count = Math.floor(header / 2);
      left = isPacked ? count * 8 : count;
      step = isPacked ? width : 0;
      bit = reader.at * 8 - step;
      reader.at += isPacked ? count * width : Math.ceil(width / 8);
    }
    left--;
    return bitsAt(bytes, bit += step, width);
  };
}

export function plain(bytes: Buffer, { physical, width }: Storage): () => Stored {
  const reader = new ByteReader(bytes);
  let bit = 0;
  switch (physical) {
    case BOOLEAN:
      return () => bitsAt(bytes, bit++, 1) === 1;
    case INT32:
      return () => bytes.readInt32LE(reader.skip(4));
    case INT64:
      return () => bytes.readBigInt64LE(reader.skip(8));
    case FLOAT:
      return () => bytes.readFloatLE(reader.skip(4));
    case DOUBLE:
      return () => bytes.readDoubleLE(reader.skip(8));
    case BYTE_ARRAY:
      return () => reader.sized();
    default:
      return () => reader.take(width);
  }
}

/** A run of deltas, each stored in `width` bits as its distance from `least`. */
interface Miniblock {
  least: bigint;
  width: number;
  /** The offset of its first byte. */
  start: number;
}

/** Finds the miniblocks of `count` deltas. A block has `parts` miniblocks of `size` deltas each. */
function findMiniblocks(
  reader: ByteReader,
  count: number,
  parts: number,
  size: number,
): Miniblock[] {
  const miniblocks: Miniblock[] = [];
  const isComplete = () => miniblocks.length * size >= count;

  while (!isComplete()) {
    const least = reader.zigzag();
    for (const width of reader.take(parts)) {
      // The last block lists widths for miniblocks that it does not store.
      if (isComplete()) break;
      const start = reader.skip(size * width / 8);
      miniblocks.push({ least, width, start });
    }
  }
  return miniblocks;
}

function deltaAt(bytes: Buffer, { least, width, start }: Miniblock, index: number): bigint {
  const firstBit = start * 8 + index * width;
  let delta = least;
  for (let done = 0; done < width; done += 32) {
    const word = bitsAt(bytes, firstBit + done, Math.min(32, width - done));
    delta += BigInt(word) << BigInt(done);
  }
  return delta;
}

/** Leaves the reader after the last block. */
function deltas(reader: ByteReader, bits: number): () => bigint {
  const blockSize = reader.count();
  const parts = reader.count();
  const total = reader.count();
  const size = blockSize / parts;
  if (!(size > 0 && size % 8 === 0)) throw damaged("a delta block has an invalid size");

  // The header has the first value, and each further value has a delta.
  let value = reader.zigzag();
  const miniblocks = findMiniblocks(reader, total - 1, parts, size);

  let count = 0;
  return () => {
    if (count === total) throw damaged("data is cut short");
    const index = count - 1;
    count++;

    if (index < 0) return BigInt.asIntN(bits, value);
    const miniblock = miniblocks[Math.floor(index / size)]!;
    value = BigInt.asIntN(bits, value + deltaAt(reader.bytes, miniblock, index % size));
    return value;
  };
}

function smallDeltas(reader: ByteReader): () => number {
  const next = deltas(reader, 32);
  return () => Number(next());
}

function deltaLengths(reader: ByteReader): () => Buffer {
  const length = smallDeltas(reader);
  return () => reader.take(length());
}

function deltaBytes(reader: ByteReader): () => Buffer {
  const [shared, suffix] = [smallDeltas(reader), deltaLengths(reader)];
  let value = Buffer.alloc(0);
  return () => value = Buffer.concat([value.subarray(0, shared()), suffix()]);
}

function joinStreams(bytes: Buffer, width: number): Buffer {
  const joined = Buffer.alloc(bytes.length), count = bytes.length / width;
  for (let i = 0; i < joined.length; i++) {
    joined[i] = bytes[i % width * count + Math.floor(i / width)]!;
  }
  return joined;
}

export function decoder(bytes: Buffer, encoding: number, storage: Storage): () => Stored {
  const { physical, width } = storage;
  const reader = new ByteReader(bytes);
  if (encoding === PLAIN) return plain(bytes, storage);
  if (encoding === BYTE_STREAM_SPLIT && width > 0) return plain(joinStreams(bytes, width), storage);
  if (encoding === DELTA && physical === INT32) return smallDeltas(reader);
  if (encoding === DELTA && physical === INT64) return deltas(reader, 64);
  if (encoding === DELTA_LENGTH && physical === BYTE_ARRAY) return deltaLengths(reader);
  if (encoding === DELTA_BYTES && physical >= BYTE_ARRAY) return deltaBytes(reader);
  if (encoding !== RLE || physical !== BOOLEAN) throw unsupported(`Parquet encoding ${encoding}`);
  const next = runs(reader.sized(), 1);
  return () => next() === 1;
}
