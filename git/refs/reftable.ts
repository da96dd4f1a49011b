/**
 * One file of the reftable format (Documentation/technical/reftable.txt).
 *
 * A header, blocks of refs, indexes, compressed blocks of log records, and a footer. A record is
 * the length of the prefix that it shares with the key before it, the rest of its key, and its
 * value. Files are read whole, without their indexes, and written with one block of each kind.
 *
 * @module
 */
import { readU32 } from "../../_internal/bytes/big_endian.ts";
import { zlib } from "../system/builtins.ts";
import {
  type ByteString,
  ByteWriter,
  compareByteStrings,
  fromHex,
  offsetVarint,
  toByteString,
  toHex,
} from "../_bytes.ts";
import { corrupt, GitError } from "../errors.ts";
import type { HashAlgorithm, ObjectId } from "../objects/hash_algorithm.ts";
import { parseSignature } from "../objects/objects.ts";
import type { RefValue } from "./ref_store.ts";
import type { ReflogEntry } from "./reflog.ts";

const MAX_BLOCK_BYTES = 0xffffff;
const FOOTER_BYTES = 44;
const RESTART_INTERVAL = 16;
const REF_BLOCK = 0x72, LOG_BLOCK = 0x67;

/** A ref; without a value, its deletion. */
export interface RefRecord {
  updateIndex: number;
  value: RefValue | undefined;
  peeled?: ObjectId | undefined;
}

/** The content of a file. */
export interface Reftable {
  minUpdateIndex: number;
  maxUpdateIndex: number;
  refs: Map<ByteString, RefRecord>;
  /** By {@linkcode logKey}; `undefined` is a deletion. */
  logs: Map<ByteString, ReflogEntry | undefined>;
}

function hex64(value: number | bigint): string {
  return value.toString(16).padStart(16, "0");
}

/** The key of a log record: newer ones sort first. */
export function logKey(name: ByteString, updateIndex: number): ByteString {
  return `${name}\0${toByteString(fromHex(hex64(BigInt.asUintN(64, ~BigInt(updateIndex)))))}`;
}

class Cursor {
  readonly #data: Uint8Array;
  at: number;

  constructor(data: Uint8Array, at: number) {
    this.#data = data;
    this.at = at;
  }

  bytes(length: number): Uint8Array {
    if (this.at < 0 || this.at + length > this.#data.length) throw corrupt("reftable is truncated");
    return this.#data.subarray(this.at, this.at += length);
  }

  number(length: number): number {
    return this.bytes(length).reduce((sum, byte) => sum * 256 + byte, 0);
  }

  varint(): number {
    for (let value = 0;; value = (value + 1) * 128) {
      const byte = this.number(1);
      value += byte & 127;
      if (byte < 128) return value;
    }
  }

  text(length = this.varint()): ByteString {
    return toByteString(this.bytes(length));
  }
}

/** The keys and types of a block's records; the caller reads each value from the cursor. */
function* records(body: Uint8Array): Generator<[key: ByteString, type: number, cursor: Cursor]> {
  const end = body.length - 2 - 3 * new Cursor(body, body.length - 2).number(2);
  const cursor = new Cursor(body, 0);
  for (let key = ""; cursor.at < end;) {
    const shared = cursor.varint(), rest = cursor.varint();
    key = key.slice(0, shared) + cursor.text(Math.floor(rest / 8));
    yield [key, rest % 8, cursor];
  }
}

function readLogEntry(cursor: Cursor, rawSize: number): ReflogEntry {
  const oldId = toHex(cursor.bytes(rawSize)), newId = toHex(cursor.bytes(rawSize));
  const person = `${cursor.text()} <${cursor.text()}> ${cursor.varint()}`;
  // Git writes the zone as the number `hhmm`, where its document says minutes.
  const zone = cursor.number(2) << 16 >> 16;
  return {
    oldId,
    newId,
    who: `${person} ${zone < 0 ? "-" : "+"}${String(Math.abs(zone)).padStart(4, "0")}`,
    message: cursor.text().replace(/\n$/, ""),
  };
}

function inflateBlock(data: Uint8Array): { buffer: Uint8Array; engine: { bytesWritten: number } } {
  try {
    return zlib().inflateSync(data, { info: true, maxOutputLength: MAX_BLOCK_BYTES }) as never;
  } catch {
    throw corrupt("reftable has a damaged log block");
  }
}

/** Reads a file. Throws `GitError` ("corrupt"). */
export function parseReftable(data: Uint8Array, { rawSize }: HashAlgorithm): Reftable {
  const headerBytes = data[4] === 1 ? 24 : 28, end = data.length - headerBytes - FOOTER_BYTES;
  const footer = new Cursor(data, end);
  if (
    footer.text(4) !== "REFT" || footer.number(4) >> 24 > 2 ||
    zlib().crc32(data.subarray(end, -4)) >>> 0 !== readU32(data, data.length - 4)
  ) throw corrupt("reftable has a damaged footer");
  const table: Reftable = {
    minUpdateIndex: footer.number(8),
    maxUpdateIndex: footer.number(8),
    refs: new Map(),
    logs: new Map(),
  };
  for (let start = 0, at = headerBytes; at < end && data[at] === REF_BLOCK; start = at) {
    const next = start + new Cursor(data, at + 1).number(3);
    for (const [name, type, cursor] of records(data.subarray(at + 4, next))) {
      const updateIndex = table.minUpdateIndex + cursor.varint();
      const value: RefValue | undefined = type === 0
        ? undefined
        : type === 3
        ? { kind: "symbolic", target: cursor.text() }
        : { kind: "id", id: toHex(cursor.bytes(rawSize)) };
      table.refs.set(name, {
        updateIndex,
        value,
        peeled: type === 2 ? toHex(cursor.bytes(rawSize)) : undefined,
      });
    }
    for (at = next; data[at] === 0;) at++;
  }
  for (
    let at = new Cursor(data, data.length - 20).number(8) || headerBytes;
    at < end && data[at] === LOG_BLOCK;
  ) {
    const { buffer, engine } = inflateBlock(data.subarray(at + 4, end));
    for (const [key, type, cursor] of records(buffer)) {
      table.logs.set(key, type === 0 ? undefined : readLogEntry(cursor, rawSize));
    }
    at += 4 + engine.bytesWritten;
  }
  return table;
}

function varint(value: number): ByteString {
  return String.fromCharCode(...offsetVarint(value));
}

function counted(text: ByteString): ByteString {
  return varint(text.length) + text;
}

function logValue({ oldId, newId, who, message }: ReflogEntry): ByteString {
  const { name, email, time, zone } = parseSignature(who);
  return toByteString(fromHex(oldId + newId)) + counted(name) + counted(email) + varint(time) +
    String.fromCharCode(Number(zone) >> 8 & 255, Number(zone) & 255) + counted(`${message}\n`);
}

/** `before` is the size of the file's header for the first block, which includes it. */
function writeBlock(
  out: ByteWriter,
  kind: number,
  before: number,
  rows: { key: ByteString; type: number; value: ByteString }[],
): void {
  if (rows.length === 0) return;
  const body = new ByteWriter(), restarts: number[] = [];
  for (
    const [i, { key, type, value }] of rows.sort((a, b) => compareByteStrings(a.key, b.key))
      .entries()
  ) {
    if (i % RESTART_INTERVAL === 0) restarts.push(before + 4 + body.length);
    body.text(`\0${varint(key.length * 8 + type)}${key}${value}`);
  }
  for (const offset of restarts) body.hex(hex64(offset).slice(-6));
  body.u16(restarts.length);
  const length = before + 4 + body.length;
  if (length > MAX_BLOCK_BYTES) {
    throw new GitError("limit", "too many refs for one reftable transaction");
  }
  out.u32(kind << 24 | length);
  out.append(kind === LOG_BLOCK ? zlib().deflateSync(body.view()) : body.view());
}

/** Writes a file. Throws `GitError` ("limit") for more than 16 MiB of refs or of logs. */
export function formatReftable(
  { minUpdateIndex, maxUpdateIndex, refs, logs }: Reftable,
  algorithm: HashAlgorithm,
): Uint8Array {
  const sha1 = algorithm.name === "sha1";
  const header = `REFT${sha1 ? "\x01" : "\x02"}\0\0\0${
    toByteString(fromHex(hex64(minUpdateIndex) + hex64(maxUpdateIndex)))
  }${sha1 ? "" : "s256"}`;
  const out = new ByteWriter();
  out.text(header);
  writeBlock(
    out,
    REF_BLOCK,
    header.length,
    Array.from(refs, ([key, { updateIndex, value, peeled = "" }]) => {
      const [type, text] = !value
        ? [0, ""]
        : value.kind === "symbolic"
        ? [3, counted(value.target)]
        : [peeled ? 2 : 1, toByteString(fromHex(value.id + peeled))];
      return { key, type, value: varint(updateIndex - minUpdateIndex) + text };
    }),
  );
  const logPosition = refs.size > 0 && logs.size > 0 ? out.length : 0;
  writeBlock(
    out,
    LOG_BLOCK,
    refs.size > 0 ? 0 : header.length,
    Array.from(
      logs,
      ([key, entry]) => ({ key, type: entry ? 1 : 0, value: entry ? logValue(entry) : "" }),
    ),
  );
  const footer = out.length;
  out.text(header);
  out.hex([0, 0, 0, logPosition, 0].map(hex64).join(""));
  out.u32(zlib().crc32(out.view().subarray(footer)));
  return out.view();
}
