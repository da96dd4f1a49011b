/**
 * The `tombstones` file of a block: the samples that are deleted but still stored.
 *
 * ```
 * magic, version | for each interval: series (varint), first and last time (signed varints) | checksum
 * ```
 */
import { FieldReader, FieldWriter } from "./_binary.ts";
import type { Interval } from "./sample_edits.ts";

const MAGIC = 0x0130_ba30, VERSION = 1, HEADER_BYTES = 5;

export type Tombstones = ReadonlyMap<number, readonly Interval[]>;

export function encodeTombstones(tombstones: Tombstones): Uint8Array {
  const out = new FieldWriter();
  out.u32(MAGIC);
  out.byte(VERSION);
  for (const [id, intervals] of tombstones) {
    for (const interval of intervals) {
      out.varint(id);
      for (const timeMs of interval) out.signed(timeMs);
    }
  }
  out.checksum(HEADER_BYTES);
  return out.view();
}

export function decodeTombstones(bytes: Uint8Array, path: string): Tombstones {
  const input = new FieldReader(bytes, 0, bytes.length, path),
    tombstones = new Map<number, Interval[]>();
  if (input.u32() !== MAGIC || input.byte() !== VERSION) {
    input.fail("it is not a file of tombstones");
  }
  for (input.checked(Math.max(0, bytes.length - HEADER_BYTES - 4)); input.at < input.end;) {
    const id = input.varint();
    tombstones.set(id, [...tombstones.get(id) ?? [], [input.signed(), input.signed()]]);
  }
  return tombstones;
}
