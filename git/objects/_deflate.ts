/**
 * Compression of loose objects. Loading `node:zlib` takes a third of the time of a small commit,
 * so the first few small objects get the fixed Huffman codes of RFC 1951, section 3.2.6.
 *
 * @module
 */
import { writeU32 } from "../../_internal/bytes/big_endian.ts";
import { zlib, zlibLoaded } from "../system/builtins.ts";
import { ByteWriter } from "../_bytes.ts";

const MAX_SMALL_BYTES = 4096;
const MAX_MATCH = 257;
let smallObjectsLeft = 32;

/** A zlib stream of `data`. */
export function deflateObject(data: Uint8Array, level: number): Uint8Array {
  const isDefault = level === 1 || level === -1;
  const small = isDefault && data.length <= MAX_SMALL_BYTES && !zlibLoaded();
  return small && smallObjectsLeft-- > 0 ? deflateFixed(data) : zlib().deflateSync(data, { level });
}

/** A zlib stream of one block with fixed codes, for at most 32 KiB. */
export function deflateFixed(data: Uint8Array): Uint8Array {
  const out = new ByteWriter(data.length + 16);
  let pending = 0, used = 0;
  const bits = (value: number, count: number): void => {
    pending |= value << used;
    for (used += count; used >= 8; used -= 8, pending >>>= 8) out.byte(pending & 255);
  };
  const code = (value: number, count: number): void => {
    while (count > 0) bits(value >> --count & 1, 1);
  };
  const symbol = (value: number): void => {
    if (value < 144) code(0x30 + value, 8);
    else if (value < 256) code(0x190 + value - 144, 9);
    else if (value < 280) code(value - 256, 7);
    else code(0xc0 + value - 280, 8);
  };
  /** Lengths and distances: a code for the leading bits, then the others as they are. */
  const ranged = (value: number, kept: number, write: (code: number) => void): void => {
    const extra = Math.max(0, 31 - Math.clz32(value) - kept);
    write((extra << kept) + (value >> extra));
    bits(value & (1 << extra) - 1, extra);
  };
  out.u16(0x7801);
  bits(0b011, 3);
  const seen = new Map<number, number>();
  for (let at = 0; at < data.length;) {
    const key = data[at]! << 16 | data[at + 1]! << 8 | data[at + 2]!;
    const from = seen.get(key);
    seen.set(key, at);
    let length = 0;
    while (from !== undefined && length < MAX_MATCH && data[from + length] === data[at + length]) {
      length++;
    }
    if (length < 3) symbol(data[at++]!);
    else {
      ranged(length - 3, 2, (value) => symbol(257 + value));
      ranged(at - from! - 1, 1, (value) => code(value, 5));
      at += length;
    }
  }
  symbol(256);
  bits(0, 7);
  out.u32(adler32(data, 1));
  return out.view();
}

function adler32(data: Uint8Array, before: number): number {
  let low = before & 0xffff, high = before >>> 16;
  for (let at = 0; at < data.length; low %= 65521, high %= 65521) {
    // So many sums still fit a small integer.
    for (const end = Math.min(at + 2048, data.length); at < end; at++) high += low += data[at]!;
  }
  return high * 65536 + low;
}

/** One zlib stream of many pieces, each compressed by itself. */
export function* deflatePieces(pieces: Iterable<Uint8Array>, level: number): Generator<Uint8Array> {
  const { constants, deflateRawSync } = zlib();
  let checksum = 1;
  yield Uint8Array.of(0x78, 0x01);
  for (const piece of pieces) {
    checksum = adler32(piece, checksum);
    yield deflateRawSync(piece, { level, finishFlush: constants.Z_SYNC_FLUSH });
  }
  // An empty last block.
  const end = Uint8Array.of(3, 0, 0, 0, 0, 0);
  writeU32(end, 2, checksum);
  yield end;
}
