/**
 * Chunks of floats in Prometheus' XOR encoding, after Pelkonen et al., "Gorilla" (2015).
 *
 * ```
 * count (2 bytes) | time (signed varint), value (8 bytes) | time delta (varint), value XOR |
 * for each further sample: delta of the time delta, value XOR
 * ```
 */
import type { Samples } from "../../series/internal.ts";
import { BitReader, type BitWriter, TIME_WIDTHS, unzigzag, XorState, zigzag } from "./_bits.ts";

export const XOR_ENCODING = 1;
export const CHUNK_SAMPLES = 120;
/** The most that the header and one sample take. */
export const SAMPLE_BYTES = 20;

/** Writes one chunk after the other to a stream. The bytes are a whole chunk after every sample. */
export class XorAppender extends XorState {
  count = 0;
  #start = 0;
  #timeMs = 0;
  #deltaMs = 0;
  #lastWidth = 0;

  /** Adds a sample that is later than the last. Set `count` to 0 to begin a chunk. */
  append(out: BitWriter, timeMs: number, high: number, low: number): void {
    out.reserve(SAMPLE_BYTES);
    if (this.count === 0) {
      out.moveTo(this.#start = out.length);
      out.short(0, 16);
      out.varint(zigzag(timeMs));
      out.long(this.high = high, this.low = low, this.#lastWidth = 64);
      this.leading = 255;
    } else {
      const deltaMs = timeMs - this.#timeMs;
      if (this.count === 1) out.varint(deltaMs);
      else out.integer(deltaMs - this.#deltaMs, TIME_WIDTHS);
      this.#deltaMs = deltaMs;
      this.#lastWidth = out.xor(this, high, low);
    }
    this.#timeMs = timeMs;
    out.bytes[this.#start] = ++this.count >>> 8;
    out.bytes[this.#start + 1] = this.count;
  }

  /** Ends the chunk. Prometheus 2 leaves a zero byte behind whole bytes that end on a boundary. */
  finish(out: BitWriter): void {
    if (this.#lastWidth % 8 === 0 && out.position % 8 === 0) out.short(0, 8);
    this.count = 0;
  }
}

export function readXorChunk(bytes: Uint8Array, start: number, into: Samples): void {
  const input = new BitReader(bytes, start), count = input.short(16);
  if (count === 0) return;
  into.reserve(count);
  const { times, words, length: first } = into;
  let timeMs = unzigzag(input.varint()), deltaMs = 0;
  // This is `input.xor()` with all state in variables, since decoding is a third of a query.
  let high = input.word(32), low = input.word(32), leading = 255, trailing = 0;
  let { position } = input;
  for (let i = first;;) {
    times[i] = timeMs;
    words[2 * i] = low;
    words[2 * i + 1] = high;
    if (++i === first + count) break;
    let control = input.bitsAt(position++);
    if (control >= 0 && i > first + 1) control <<= 1;
    else {
      input.position = position - 1;
      deltaMs += i === first + 1 ? input.varint() : input.integer(TIME_WIDTHS);
      position = input.position;
      control = input.bitsAt(position);
    }
    timeMs += deltaMs;
    position += control >= 0 ? 1 : 2;
    if (control >= 0) continue;
    if (control << 1 < 0) {
      leading = control >>> 25 & 31;
      trailing = 64 - leading - (control >>> 19 & 63 || 64);
      position += 11;
    }
    const upper = input.bitsAt(position) >>> leading;
    if (trailing >= 32) high ^= upper >>> (trailing - 32) << (trailing - 32);
    else {
      high ^= upper;
      low ^= input.bitsAt(position + 32 - leading) >>> trailing << trailing;
    }
    position += 64 - leading - trailing;
  }
  into.length += count;
}
