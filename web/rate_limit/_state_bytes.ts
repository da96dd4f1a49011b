/**
 * The state of a rate limit as bytes. A short one is a JSON array. A long one, which is a log of
 * times, is the byte 2 for this version, and then each number's difference from the one before it,
 * as a zigzag varint.
 */
import { varintSize, writeVarint } from "../../_internal/bytes/byte_writer.ts";
import { readVarint, varintEnd } from "../../_internal/bytes/read_varint.ts";

const VERSION = 2;
const JSON_START = 0x5b;
const MAX_JSON_NUMBERS = 1_000;
const MAX_VARINT_BYTES = 8;

export function encodeState(state: readonly number[]): Uint8Array {
  if (state.length <= MAX_JSON_NUMBERS) return new TextEncoder().encode(JSON.stringify(state));

  const bytes = new Uint8Array(1 + state.length * MAX_VARINT_BYTES);
  bytes[0] = VERSION;
  let end = 1;
  let previous = 0;
  for (const number of state) {
    const step = number - previous;
    end = writeVarint(bytes, end, step < 0 ? -2 * step - 1 : 2 * step);
    previous = number;
  }
  return bytes.subarray(0, end);
}

export function decodeState(bytes: Uint8Array): number[] {
  if (bytes[0] === JSON_START) return JSON.parse(new TextDecoder().decode(bytes));

  const state: number[] = [];
  let previous = 0;
  for (let offset = 1; offset < bytes.length; offset = varintEnd) {
    const zigzag = readVarint(bytes, offset, bytes.length);
    if (bytes[0] !== VERSION || varintEnd < 0) {
      throw new TypeError("Cannot read a rate limit: another program or version wrote it");
    }
    previous += zigzag % 2 === 0 ? zigzag / 2 : -(zigzag + 1) / 2;
    state.push(previous);
  }
  return state;
}

/**
 * The largest limit whose log always fits a size. A log keeps as many expired times as live ones,
 * each within a window of the one before it, after three numbers of any size.
 */
export function maxLogLimit(windowUs: number, sizeBytes: number): number {
  return Math.floor((sizeBytes - 1 - 3 * MAX_VARINT_BYTES) / (2 * varintSize(2 * windowUs)));
}
