/**
 * DEBUG DIGEST: a digest of the data that does not depend on the order of tables. What is hashed and
 * how the hashes are combined is Redis' formula, so that its digests can be compared with ours.
 */
import { createHash } from "node:crypto";
import type { Db } from "../_db.ts";
import { JsonValue } from "./json.ts";
import { formatId } from "./stream_id.ts";
import { formatShortest } from "./numbers.ts";
import {
  BytesValue,
  HashValue,
  ListValue,
  SetValue,
  toBytes,
  type Value,
  ZSetValue,
} from "./values.ts";

function sha1(bytes: Uint8Array): Uint8Array {
  return createHash("sha1").update(bytes).digest();
}

function xor(digest: Uint8Array, bytes: Uint8Array): void {
  const hash = sha1(bytes);
  for (let i = 0; i < 20; i++) digest[i]! ^= hash[i]!;
}

function mix(digest: Uint8Array, bytes: Uint8Array): void {
  xor(digest, bytes);
  digest.set(sha1(digest));
}

function number(value: number): Uint8Array {
  const bytes = new Uint8Array(4);
  new DataView(bytes.buffer).setUint32(0, value);
  return bytes;
}

type ScoreFormat = (score: number) => string;

function addValue(
  digest: Uint8Array,
  value: Value,
  expires: boolean,
  formatScore: ScoreFormat,
): void {
  const text = (part: string): Uint8Array => toBytes(part);
  if (typeof value === "string" || value instanceof BytesValue) {
    mix(digest, number(0));
    mix(digest, text(value.toString()));
  } else if (value instanceof ListValue) {
    mix(digest, number(1));
    for (const item of value) mix(digest, text(item));
  } else if (value instanceof SetValue) {
    mix(digest, number(2));
    for (const member of value.members()) xor(digest, text(member));
  } else if (value instanceof ZSetValue) {
    mix(digest, number(3));
    const { keys, values } = value.entries();
    keys.forEach((member, i) => {
      const part = new Uint8Array(20);
      mix(part, text(member));
      mix(part, text(formatScore(values[i]!)));
      xor(digest, part);
    });
  } else if (value instanceof HashValue) {
    mix(digest, number(4));
    const { keys, values } = value.entries();
    keys.forEach((field, i) => {
      const part = new Uint8Array(20);
      mix(part, text(field));
      mix(part, text(values[i]!));
      if (value.expiries?.get(field) !== undefined) xor(part, text("!!hexpire!!"));
      xor(digest, part);
    });
  } else if (value instanceof JsonValue) {
    mix(digest, number(5));
    mix(digest, text(value.toString()));
  } else if (value.type === "array") {
    mix(digest, number(7));
    for (const [index, item] of value.elements) {
      mix(digest, new Uint8Array(BigUint64Array.of(index).buffer));
      mix(digest, text(item));
    }
  } else {
    mix(digest, number(6));
    for (const [id, fields] of value.entries) {
      mix(digest, text(formatId(id).replace("-", ".")));
      for (const field of fields) mix(digest, text(field));
    }
  }
  if (expires) xor(digest, text("!!expire!!"));
}

function hex(digest: Uint8Array): string {
  return Array.from(digest, (byte) => byte.toString(16).padStart(2, "0")).join("");
}

/** Digest of all databases. To compare it with that of Redis 7.0, pass `formatG17`. */
export function digestOf(dbs: readonly Db[], formatScore: ScoreFormat = formatShortest): string {
  const whole = new Uint8Array(20);
  for (const db of dbs) {
    if (db.size === 0) continue;
    mix(whole, number(db.index));
    db.dict.keys.forEach((key, i) => {
      const digest = new Uint8Array(20);
      mix(digest, toBytes(key));
      addValue(digest, db.dict.values[i]!, db.expiry(key) !== -1, formatScore);
      xor(whole, digest);
    });
  }
  return hex(whole);
}

/** Digest of the value of a key. */
export function digestOfKey(
  db: Db,
  key: string,
  formatScore: ScoreFormat = formatShortest,
): string {
  const digest = new Uint8Array(20);
  const value = db.peek(key);
  if (value !== undefined) addValue(digest, value, db.expiry(key) !== -1, formatScore);
  return hex(digest);
}
