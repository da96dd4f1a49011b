/**
 * RDB files: values as Redis stores them, read in every version up to 11 and written in version 10.
 *
 * A file is `REDISnnnn`, then opcodes and key records, then EOF (0xff) and a CRC-64 (Jones) of everything
 * before it, little endian. Lengths: 00xxxxxx six bits, 01 fourteen, 0x80 32 bits big endian, 0x81 64 bits, 11xxxxxx
 * special (integers of 8, 16, 32 bits little endian; LZF). What this writes: strings (0), quicklists of plain nodes
 * and listpacks (18), sets (2), hashes (4), sorted sets with binary doubles (5), streams (19), all of which Redis 7.0 loads.
 */
import { Crc64 } from "./crc64.ts";
import { RdbError, RdbReader } from "./reader.ts";
import type { RdbWriter } from "./writer.ts";
import { readValue } from "./read_value.ts";
import { toByteString, type Value } from "../data/values.ts";

/** Version that is written: Redis 7.0 reads it. */
export const RDB_VERSION = 10;
/** The opcode that precedes a function library. */
export const LIBRARY = 0xf5;
/** Newest version that is read. */
export const MAX_VERSION = 11;
/** Bytes that are read without a pause. */
const STEP_BYTES = 64 * 1024;

/** Writes a library of functions. */
export function writeLibrary(writer: RdbWriter, source: string): void {
  writer.byte(LIBRARY);
  writer.string(source);
}

/** Receives the contents of a file as it is read. */
export interface RdbSink {
  /** A key. `expiry` is in epoch milliseconds, or -1. */
  key(db: number, key: string, value: Value, expiry: number, idle: number, frequency: number): void;
  /** The text of a library of functions. */
  library?(source: string): void;
  /** An auxiliary field, such as `repl-id`. */
  field?(name: string, value: string): void;
}

/**
 * Reads a file, or the part of one at `reader`.
 *
 * @returns the offset after the file.
 * @throws {RdbError} when the bytes are damaged.
 */
export function readRdb(bytes: Uint8Array, sink: RdbSink, checkSum = true): number {
  const steps = readRdbInSteps(bytes, sink, checkSum);
  for (;;) {
    const step = steps.next();
    if (step.done) return step.value;
  }
}

/** Like {@linkcode readRdb}, and yields after every {@linkcode STEP_BYTES} bytes. */
export function* readRdbInSteps(
  bytes: Uint8Array,
  sink: RdbSink,
  checkSum: boolean,
): Generator<void, number> {
  const crc = new Crc64();
  let summed = 0;
  const reader = new RdbReader(bytes);
  const magic = bytes.length >= 9 ? reader.text(9) : "";
  const version = /^REDIS[0-9]{4}$/.test(magic) ? Number(magic.slice(5)) : 0;
  if (version < 1 || version > MAX_VERSION) {
    throw new RdbError("not an RDB file of a known version", 0);
  }
  let db = 0;
  let expiry = -1;
  let idle = -1;
  let frequency = -1;
  for (;;) {
    if (reader.at - summed > STEP_BYTES) {
      if (checkSum) crc.update(bytes.subarray(summed, reader.at));
      summed = reader.at;
      yield;
    }
    const type = reader.byte();
    if (type === 0xff) break;
    if (type === 0xfe) db = reader.size();
    else if (type === 0xfd) expiry = reader.seconds() * 1000;
    else if (type === 0xfc) expiry = reader.millis();
    else if (type === 0xfb) {
      reader.size();
      reader.size();
    } else if (type === 0xfa) {
      const name = reader.string();
      const value = reader.string();
      sink.field?.(name, value);
    } else if (type === 0xf9) frequency = reader.byte();
    else if (type === 0xf8) idle = reader.size();
    else if (type === 0xf7) skipModule(reader);
    else if (type === LIBRARY) {
      const source = reader.string();
      sink.library?.(source);
    } else if (type === 0xf6) throw new RdbError("functions of a preview of Redis 7", reader.at);
    else if (type === 0xf4) {
      reader.size();
      reader.size();
      reader.size();
    } else {
      const key = reader.string();
      const value = readValue(reader, type);
      if (value !== undefined) sink.key(db, key, value, expiry, idle, frequency);
      expiry = idle = frequency = -1;
    }
  }
  if (version >= 5) {
    const at = reader.at;
    const sum = reader.text(8);
    if (checkSum && sum !== "\0\0\0\0\0\0\0\0") {
      crc.update(bytes.subarray(summed, at));
      if (toByteString(crc.bytes()) !== sum) throw new RdbError("wrong checksum", at);
    }
  }
  return reader.at;
}

/** Skips what a module left beside the keys. */
function skipModule(reader: RdbReader): void {
  reader.bigSize();
  reader.size();
  reader.size();
  for (;;) {
    const kind = reader.size();
    if (kind === 0) return;
    if (kind === 1 || kind === 2) reader.bigSize();
    else if (kind === 3) reader.text(4);
    else if (kind === 4) reader.double();
    else if (kind === 5) reader.string();
    else reader.fail("unknown field of a module");
  }
}
