/**
 * RDB files: values as Redis stores them, written in version 10, or in that of the server's `version` from
 * Redis 7.4 on. Versions up to 14 (Redis 8.8) are read.
 *
 * A file is `REDISnnnn`, then opcodes and key records, then EOF (0xff) and a CRC-64 (Jones) of everything
 * before it, little endian. Lengths: 00xxxxxx six bits, 01 fourteen, 0x80 32 bits big endian, 0x81 64 bits, 11xxxxxx
 * special (integers of 8, 16, 32 bits little endian; LZF). What this writes: strings (0), quicklists of plain nodes
 * and listpacks (18), sets (2), hashes (4), sorted sets with binary doubles (5), streams (19), all of which Redis 7.0 loads;
 * JSON documents (7), for which it needs RedisJSON; and, only for values that need them, hashes with expiring fields (24),
 * streams with idempotent producers (26) or released entries (27), and arrays (28).
 */
import { concat } from "@std/bytes";
import { Crc64 } from "./crc64.ts";
import { RdbError, RdbReader } from "./reader.ts";
import type { RdbWriter } from "./writer.ts";
import { readValue } from "./read_value.ts";
import { toByteString, type Value } from "../data/values.ts";

/** Version that is written where no newer one is called for: Redis 7.0 reads it. */
export const RDB_VERSION = 10;
/** The opcode that precedes a function library. */
export const LIBRARY = 0xf5;
/** Newest version that is read. */
export const MAX_VERSION = 14;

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
  /** A hint of a database's size. Redis writes it for each database, and this server never does. */
  sizeHint?(): void;
}

/**
 * Reads a file, or the part of one at `reader`.
 *
 * @returns the offset after the file.
 * @throws {RdbError} when the bytes are damaged.
 */
export function readRdb(bytes: Uint8Array, sink: RdbSink, checkSum = true): number {
  const reader = new RdbReader(bytes);
  const version = readVersion(reader);
  const records = new Records(sink);
  while (records.read(reader));
  if (version >= 5) readChecksum(reader, checkSum ? new Crc64() : undefined, bytes);
  return reader.at;
}

/**
 * Like {@linkcode readRdb}, for a file that comes in parts; yields after each. It holds a part and at most twice
 * the record that is being read.
 */
export function* readRdbInParts(
  nextPart: () => Uint8Array | undefined,
  sink: RdbSink,
  checkSum: boolean,
): Generator<void, void> {
  const crc = checkSum ? new Crc64() : undefined;
  const records = new Records(sink);
  let bytes: Uint8Array = new Uint8Array();
  let version: number | undefined;
  let hasRecords = true;
  for (;;) {
    const reader = new RdbReader(bytes);
    let start = 0;
    try {
      version ??= readVersion(reader);
      for (start = reader.at; hasRecords; start = reader.at) hasRecords = records.read(reader);
      if (version >= 5) readChecksum(reader, crc, bytes);
      return;
    } catch (error) {
      // A record that is cut off is read again with more bytes. Only at the end is that damage.
      if (!(error instanceof RdbError) || (!hasRecords && bytes.length - start >= 8)) throw error;
      const parts = [bytes.subarray(start)];
      // Doubling keeps the repeated work on a long record linear.
      for (let wanted = parts[0]!.length, part; wanted >= 0 && (part = nextPart());) {
        parts.push(part);
        wanted -= part.length;
      }
      if (parts.length === 1) throw error;
      crc?.update(bytes, 0, start);
      bytes = concat(parts);
    }
    yield;
  }
}

function readVersion(reader: RdbReader): number {
  const magic = reader.left >= 9 ? reader.text(9) : "";
  const version = /^REDIS[0-9]{4}$/.test(magic) ? Number(magic.slice(5)) : 0;
  if (version < 1 || version > MAX_VERSION) {
    throw new RdbError("not an RDB file of a known version", 0);
  }
  return version;
}

/** Compares the checksum, given that of everything before the reader's bytes. */
function readChecksum(reader: RdbReader, crc: Crc64 | undefined, bytes: Uint8Array): void {
  const at = reader.at;
  const sum = reader.text(8);
  if (crc === undefined || sum === "\0\0\0\0\0\0\0\0") return;
  crc.update(bytes, 0, at);
  if (toByteString(crc.bytes()) !== sum) throw new RdbError("wrong checksum", at);
}

/** The records of a file. One that cannot be read to its end has no effect. */
class Records {
  #db = 0;
  #expiry = -1;
  #idle = -1;
  #frequency = -1;

  constructor(readonly sink: RdbSink) {}

  /** Reads a record; false if it is the end of the file. */
  read(reader: RdbReader): boolean {
    const { sink } = this;
    const type = reader.byte();
    if (type === 0xff) return false;
    if (type === 0xfe) this.#db = reader.size();
    else if (type === 0xfd) this.#expiry = reader.seconds() * 1000;
    else if (type === 0xfc) this.#expiry = reader.millis();
    else if (type === 0xfb) {
      reader.size();
      reader.size();
      sink.sizeHint?.();
    } else if (type === 0xfa) {
      const name = reader.string();
      const value = reader.string();
      sink.field?.(name, value);
    } else if (type === 0xf9) this.#frequency = reader.byte();
    else if (type === 0xf8) this.#idle = reader.size();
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
      if (value !== undefined) {
        sink.key(this.#db, key, value, this.#expiry, this.#idle, this.#frequency);
      }
      this.#expiry = this.#idle = this.#frequency = -1;
    }
    return true;
  }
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
