/**
 * Rewrites an RDB file for an earlier Redis. Version 9 (Redis 5 to 6.2) lacks functions, lists of listpacks and the
 * counters of streams. Version 8 (Redis 4) also lacks streams, and earlier ones modules and binary scores.
 */
import { concat } from "@std/bytes";
import { JsonValue } from "../data/json.ts";
import { ListValue, StreamValue, type Value, ZSetValue } from "../data/values.ts";
import { Crc64 } from "./crc64.ts";
import { MAX_VERSION, RDB_VERSION, readRdb, writeLibrary } from "./file.ts";
import { typeOf, VERSION_OF_TYPE, writeStream, writeValue } from "./write_value.ts";
import { RdbWriter } from "./writer.ts";

const PLAIN_LIST = 1;
const ZSET_OF_TEXTS = 3;
const FIRST_STREAM = 15;
const VERSION_WITH_MODULES = 8;
const VERSION_WITH_STREAMS = 9;
const EXPIRY = 0xfc;
const SELECT_DB = 0xfe;
const END = 0xff;
/** These stand in the place of a score's length. */
const INFINITY = 254;
const MINUS_INFINITY = 255;

/** Returns the version of an RDB file, or undefined for anything else. */
export function rdbVersionOf(bytes: Uint8Array): number | undefined {
  const [digits] = /(?<=^REDIS)\d{4}$/.exec(String.fromCharCode(...bytes.subarray(0, 9))) ?? [];
  return digits === undefined ? undefined : Number(digits);
}

function typeIn(value: Value, version: number): number {
  if (version < RDB_VERSION && value instanceof ListValue) return PLAIN_LIST;
  if (version < VERSION_WITH_MODULES && value instanceof ZSetValue) return ZSET_OF_TEXTS;

  const type = typeOf(value);
  const isPlainStream = value instanceof StreamValue && !VERSION_OF_TYPE.has(type);
  return version < RDB_VERSION && isPlainStream ? FIRST_STREAM : type;
}

function firstVersionWith(type: number, value: Value): number {
  if (value instanceof JsonValue) return VERSION_WITH_MODULES;
  return type === FIRST_STREAM ? VERSION_WITH_STREAMS : VERSION_OF_TYPE.get(type) ?? 0;
}

/**
 * Whether a file has a value that its own version does not know. A server writes such a file if it has loaded the
 * data of a later one.
 *
 * @throws {RdbError} If the file is damaged.
 */
export function exceedsRdbVersion(bytes: Uint8Array): boolean {
  const version = rdbVersionOf(bytes)!;
  if (version >= MAX_VERSION) return false;

  let needed = 0;
  readRdb(bytes, {
    key(_db, _key, value) {
      needed = Math.max(needed, firstVersionWith(typeOf(value), value));
    },
  }, false);
  return needed > version;
}

function writeTextScores(writer: RdbWriter, zset: ZSetValue): void {
  writer.size(zset.size);
  zset.order.forRange(0, zset.size - 1, true, (member, score) => {
    writer.string(member);
    if (!Number.isFinite(score)) return writer.byte(score > 0 ? INFINITY : MINUS_INFINITY);
    writer.byte(String(score).length);
    writer.raw(String(score));
  });
}

function writeAs(writer: RdbWriter, type: number, value: Value): void {
  if (type === FIRST_STREAM) return writeStream(writer, value as StreamValue, type);
  if (type === ZSET_OF_TEXTS) return writeTextScores(writer, value as ZSetValue);
  if (type !== PLAIN_LIST) return writeValue(writer, value);

  writer.size((value as ListValue).length);
  for (const item of value as ListValue) writer.string(item);
}

/**
 * Returns a file's keys and functions in a version from 6 on, or undefined if that version cannot hold them all.
 *
 * @throws {RdbError} If the file is damaged.
 */
export function convertRdb(bytes: Uint8Array, version: number): Uint8Array | undefined {
  const writer = new RdbWriter();
  let needed = 0;
  let selected: number | undefined;

  writer.raw(`REDIS${String(version).padStart(4, "0")}`);
  readRdb(bytes, {
    library(source) {
      needed = Math.max(needed, RDB_VERSION);
      writeLibrary(writer, source);
    },
    key(db, key, value, expiry) {
      if (db !== selected) {
        selected = db;
        writer.byte(SELECT_DB);
        writer.size(db);
      }
      if (expiry !== -1) {
        writer.byte(EXPIRY);
        writer.millis(expiry);
      }

      const type = typeIn(value, version);
      needed = Math.max(needed, firstVersionWith(type, value));
      writer.byte(type);
      writer.string(key);
      writeAs(writer, type, value);
    },
  });
  writer.byte(END);
  if (needed > version) return undefined;

  const crc = new Crc64();
  crc.update(writer.view());
  return concat([writer.view(), crc.bytes()]);
}
