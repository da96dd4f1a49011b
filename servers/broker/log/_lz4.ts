/** The LZ4 frame and block formats (lz4_Frame_format.md and lz4_Block_format.md of lz4/lz4). */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";

const MAGIC = 0x184d2204;
const BLOCK_BYTES = 65_536;
/** Magic, independent blocks, blocks of 64 KiB, and the checksum of those two flags. */
const HEADER = Uint8Array.of(0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82);
const STORED = 0x8000_0000;
const MIN_MATCH = 4;
/** A block ends in literals, and no match starts this close to its end. */
const LAST_LITERALS = 5;
const LAST_MATCH = 12;

const word = (bytes: Uint8Array, at: number): number =>
  (bytes[at]! | bytes[at + 1]! << 8 | bytes[at + 2]! << 16 | bytes[at + 3]! << 24) >>> 0;

function writeLength(out: ByteWriter, length: number): void {
  if (length < 15) return;
  for (length -= 15; length >= 255; length -= 255) out.byte(255);
  out.byte(length);
}

function compressBlock(block: Uint8Array, out: ByteWriter): void {
  const seen = new Uint16Array(4096);
  let literal = 0;
  for (let at = 1; at < block.length - LAST_MATCH;) {
    const slot = Math.imul(word(block, at), 0x9e3779b1) >>> 20;
    const from = seen[slot]!;
    seen[slot] = at;
    if (word(block, from) !== word(block, at)) {
      at++;
      continue;
    }
    let length = MIN_MATCH;
    const most = block.length - LAST_LITERALS - at;
    while (length < most && block[from + length] === block[at + length]) length++;
    out.byte(Math.min(at - literal, 15) << 4 | Math.min(length - MIN_MATCH, 15));
    writeLength(out, at - literal);
    out.range(block, literal, at - literal);
    out.byte(at - from);
    out.byte(at - from >> 8);
    writeLength(out, length - MIN_MATCH);
    literal = at += length;
  }
  out.byte(Math.min(block.length - literal, 15) << 4);
  writeLength(out, block.length - literal);
  out.range(block, literal, block.length - literal);
}

/** Compresses into one frame. */
export function lz4Compress(input: Uint8Array): Uint8Array {
  const out = new ByteWriter(input.length + 64);
  const packed = new ByteWriter();
  out.append(HEADER);
  for (let at = 0; at < input.length; at += BLOCK_BYTES) {
    const block = input.subarray(at, at + BLOCK_BYTES);
    packed.clear();
    compressBlock(block, packed);
    const isSmaller = packed.length < block.length;
    out.fixed32(isSmaller ? packed.length : block.length | STORED);
    out.append(isSmaller ? packed.view() : block);
  }
  out.fixed32(0);
  return out.view();
}

function decompressBlock(block: Uint8Array, out: ByteWriter, maxBytes: number): boolean {
  let at = 0;
  const readLength = (length: number): number => {
    if (length < 15) return length;
    do {
      if (at >= block.length) throw new Error("a length is cut off");
      length += block[at]!;
    } while (block[at++] === 255);
    return length;
  };
  while (at < block.length) {
    const token = block[at++]!;
    const literals = readLength(token >> 4);
    if (at + literals > block.length) throw new Error("literals are cut off");
    if (out.length + literals > maxBytes) return false;
    out.range(block, at, literals);
    at += literals;
    if (at === block.length) break;
    const distance = block[at]! | block[at + 1]! << 8;
    at += 2;
    if (at > block.length || distance === 0 || distance > out.length) {
      throw new Error("a match lies outside the data");
    }
    const length = readLength(token & 15) + MIN_MATCH;
    if (out.length + length > maxBytes) return false;
    out.reserve(length);
    const { bytes } = out;
    for (let i = out.length; i < out.length + length; i++) bytes[i] = bytes[i - distance]!;
    out.length += length;
  }
  return true;
}

/**
 * Decompresses a frame; `undefined` if it holds more than `maxBytes`. Its optional checksums are
 * skipped, since a record batch has its own.
 */
export function lz4Decompress(frame: Uint8Array, maxBytes: number): Uint8Array | undefined {
  if (word(frame, 0) !== MAGIC) throw new Error("it is not an LZ4 frame");
  const flags = frame[4]!;
  const out = new ByteWriter(Math.min(frame.length * 4, maxBytes));
  for (let at = HEADER.length + (flags & 8 ? 8 : 0) + (flags & 1 ? 4 : 0);;) {
    const header = word(frame, at);
    const end = at + 4 + header % STORED;
    if (end > frame.length) throw new Error("a block is cut off");
    if (header === 0) return out.view();
    const block = frame.subarray(at + 4, end);
    if (header >= STORED) out.append(block);
    else if (!decompressBlock(block, out, maxBytes)) return undefined;
    if (out.length > maxBytes) return undefined;
    at = end + (flags & 16 ? 4 : 0);
  }
}
