/**
 * The positions of lines as bytes, in chunks and in the write-ahead log.
 *
 *     positions := count  time*  nanoseconds*  sequence*      (varints)
 *
 * Times and sequence numbers are differences from the line before, in zigzag form, and so are the
 * nanoseconds within one millisecond.
 */
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { readVarint, varintEnd } from "../../../_internal/bytes/read_varint.ts";
import { Entry } from "./entry.ts";

function zigzag(value: number): number {
  return value < 0 ? -2 * value - 1 : 2 * value;
}

export function encodePositions(entries: readonly Entry[]): Uint8Array {
  const out = new ByteWriter(16 + 4 * entries.length);
  out.varint(entries.length);
  let timeMs = 0, nanos = 0, sequence = 0;
  for (const entry of entries) {
    out.varint(zigzag(entry.timeMs - timeMs));
    timeMs = entry.timeMs;
  }
  timeMs = 0;
  for (const entry of entries) {
    out.varint(zigzag(entry.timeMs === timeMs ? entry.nanos - nanos : entry.nanos));
    ({ timeMs, nanos } = entry);
  }
  for (const entry of entries) {
    out.varint(zigzag(entry.sequence - sequence));
    sequence = entry.sequence;
  }
  return out.view();
}

/** Reads varints in zigzag form until the array is full. */
function readDifferences(bytes: Uint8Array, at: number, into: Float64Array): void {
  for (let i = 0; i < into.length; i++) {
    const byte = bytes[at]!;
    if (byte < 128) {
      into[i] = byte >> 1 ^ -(byte & 1);
      at++;
    } else if (bytes[at + 1]! < 128) {
      into[i] = (bytes[at + 1]! << 6 | (byte & 127) >> 1) ^ -(byte & 1);
      at += 2;
    } else {
      const value = readVarint(bytes, at, bytes.length);
      into[i] = byte & 1 ? -(value + 1) / 2 : value / 2;
      at = varintEnd;
    }
  }
}

/** Reused, since a search decodes a chunk every millisecond. */
let scratch = new Float64Array(0);

/** Decoded positions, without an object for each. They are valid until the next ones are made. */
export class Positions {
  readonly count: number;

  constructor(bytes: Uint8Array) {
    const count = this.count = readVarint(bytes, 0, bytes.length);
    if (scratch.length < 3 * count) scratch = new Float64Array(3 * count);
    const all = scratch.subarray(0, 3 * count);
    readDifferences(bytes, varintEnd, all);
    for (let row = 1; row < count; row++) {
      if (all[row] === 0) all[count + row]! += all[count + row - 1]!;
      all[row]! += all[row - 1]!;
      all[2 * count + row]! += all[2 * count + row - 1]!;
    }
  }

  timeAt(row: number): number {
    return scratch[row]!;
  }

  /** Makes a line without text. */
  entryAt(row: number): Entry {
    const entry = new Entry(scratch[row]!, scratch[this.count + row]! | 0, "", "");
    entry.sequence = scratch[2 * this.count + row]!;
    return entry;
  }

  /** Makes lines without text: all, or those with some numbers. */
  entries(rows?: readonly number[]): Entry[] {
    const entries: Entry[] = [], count = rows?.length ?? this.count;
    for (let i = 0; i < count; i++) entries.push(this.entryAt(rows ? rows[i]! : i));
    return entries;
  }
}
