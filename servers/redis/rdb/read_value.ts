/** Reads values in every encoding up to RDB version 14. */
import { isInt64 } from "../data/numbers.ts";
import { MODULE_TYPE, readJson } from "./json_value.ts";
import { intsetItems, listpackItems, ziplistItems, zipmapItems } from "./packed.ts";
import { RdbReader } from "./reader.ts";
import { ARRAY_TYPE, readArray } from "./array_value.ts";
import { Group, newConsumer } from "../data/stream_group.ts";
import { DEFAULT_PRODUCER_LIMITS, isSame, StreamProducers } from "../data/stream_producers.ts";
import { counterAt } from "../data/stream_id.ts";
import {
  HashValue,
  ListValue,
  SetValue,
  StreamValue,
  type Value,
  ZSetValue,
} from "../data/values.ts";

function setOf(members: readonly string[], fail: (message: string) => never): SetValue {
  const set = new SetValue(members.length);
  for (const member of members) {
    if (!set.add(member)) fail("member twice in a set");
  }
  if (members.length === 0) fail("empty set");
  set.encoding = members.length <= 512 && members.every(isInt64)
    ? "intset"
    : members.length <= 128 && members.every((member) => member.length <= 64)
    ? "listpack"
    : "hashtable";
  return set;
}

function hashOf(items: readonly string[], fail: (message: string) => never): HashValue {
  const hash = new HashValue(items.length / 2);
  if (items.length % 2 !== 0 || items.length === 0) fail("odd or empty hash");
  for (let i = 0; i < items.length; i += 2) {
    if (!hash.set(items[i]!, items[i + 1]!)) fail("field twice in a hash");
  }
  return hash;
}

/** Adds a field whose expiry is 0 if it has none. */
function addField(
  hash: HashValue,
  field: string,
  value: string,
  at: number,
  reader: RdbReader,
): void {
  if (!hash.set(field, value)) reader.fail("field twice in a hash");
  if (!Number.isSafeInteger(at) || at < 0) reader.fail("expiry of a field out of range");
  if (at !== 0) hash.expire(field, at);
}

/** Reads a hash whose fields each begin with 0, or with their expiry as a distance from `origin`. */
function readExpiringTable(reader: RdbReader, origin: number): HashValue | undefined {
  const count = reader.count(3);
  const hash = new HashValue(count);
  for (let left = count; left > 0; left--) {
    const distance = reader.size();
    addField(hash, reader.string(), reader.string(), distance && origin + distance, reader);
  }
  return count === 0 ? undefined : hash;
}

/** Makes a hash of fields, each followed by its value and its expiry. */
function expiringHashOf(items: readonly string[], reader: RdbReader): HashValue {
  if (items.length % 3 !== 0 || items.length === 0) reader.fail("incomplete or empty hash");
  const hash = new HashValue(items.length / 3);
  for (let i = 0; i < items.length; i += 3) {
    addField(hash, items[i]!, items[i + 1]!, Number(items[i + 2]), reader);
  }
  return hash;
}

function scoreOf(text: string, fail: (message: string) => never): number {
  if (text === "inf") return Infinity;
  if (text === "-inf") return -Infinity;
  const value = Number(text);
  if (text === "" || Number.isNaN(value)) fail("score is not a number");
  return value;
}

function zsetOf(items: readonly string[], fail: (message: string) => never): ZSetValue {
  const zset = new ZSetValue(items.length / 2);
  if (items.length % 2 !== 0 || items.length === 0) fail("odd or empty sorted set");
  for (let i = 0; i < items.length; i += 2) {
    if (!zset.set(items[i]!, scoreOf(items[i + 1]!, fail))) fail("member twice in a sorted set");
  }
  return zset;
}

/** Reads a value of a type; undefined for an empty one, which files of old versions may hold. */
export function readValue(reader: RdbReader, type: number): Value | undefined {
  const fail = (message: string): never => reader.fail(message);
  switch (type) {
    case 0:
      return reader.string();
    case 1: {
      const list = new ListValue();
      for (let left = reader.count(); left > 0; left--) list.pushRight(reader.string());
      return list.length === 0 ? undefined : list;
    }
    case 2: {
      const members: string[] = [];
      for (let left = reader.count(); left > 0; left--) members.push(reader.string());
      return members.length === 0 ? undefined : setOf(members, fail);
    }
    case 3:
    case 5: {
      const count = reader.count(2);
      const zset = new ZSetValue(count);
      for (let left = count; left > 0; left--) {
        const member = reader.string();
        let score: number;
        if (type === 5) score = reader.double();
        else {
          const length = reader.byte();
          score = length === 253
            ? NaN
            : length === 254
            ? Infinity
            : length === 255
            ? -Infinity
            : scoreOf(reader.text(length), fail);
        }
        if (Number.isNaN(score)) fail("score is not a number");
        if (!zset.set(member, score)) fail("member twice in a sorted set");
      }
      zset.big = zset.size > 128;
      return zset.size === 0 ? undefined : zset;
    }
    case 4: {
      const items: string[] = [];
      for (let left = reader.count(2); left > 0; left--) {
        items.push(reader.string(), reader.string());
      }
      return items.length === 0 ? undefined : hashOf(items, fail);
    }
    case 9:
      return hashOf(zipmapItems(reader.string(), fail), fail);
    case 10: {
      const list = new ListValue();
      for (const item of ziplistItems(reader.string(), fail)) list.pushRight(item);
      return list.length === 0 ? undefined : list;
    }
    case 11:
      return setOf(intsetItems(reader.string(), fail), fail);
    case 12:
      return zsetOf(ziplistItems(reader.string(), fail), fail);
    case 13:
      return hashOf(ziplistItems(reader.string(), fail), fail);
    case 14: {
      const list = new ListValue();
      for (let left = reader.count(); left > 0; left--) {
        for (const item of ziplistItems(reader.string(), fail)) list.pushRight(item);
      }
      return list.length === 0 ? undefined : list;
    }
    case 16:
      return hashOf(listpackItems(reader.string(), fail), fail);
    case 17:
      return zsetOf(listpackItems(reader.string(), fail), fail);
    case 18: {
      const list = new ListValue();
      for (let left = reader.count(2); left > 0; left--) {
        const container = reader.size();
        const text = reader.string();
        if (container === 1) list.pushRight(text);
        else if (container === 2) {
          for (const item of listpackItems(text, fail)) list.pushRight(item);
        } else fail("unknown container in a list");
      }
      return list.length === 0 ? undefined : list;
    }
    case 20:
      return setOf(listpackItems(reader.string(), fail), fail);
    case 15:
    case 19:
    case 21:
    case 26:
    case 27:
      return readStream(reader, type, fail);
    case 22:
    case 24:
      return readExpiringTable(reader, type === 24 ? reader.millis() - 1 : 0);
    case 23:
    case 25:
      if (type === 25) reader.millis();
      return expiringHashOf(listpackItems(reader.string(), fail), reader);
    case ARRAY_TYPE:
      return readArray(reader);
    case MODULE_TYPE:
      return readJson(reader);
    case 6:
      fail("the file holds a value of a module, and modules are not supported");
      break;
    default:
      fail(`unknown value type ${type}`);
  }
}

function readStream(
  reader: RdbReader,
  type: number,
  fail: (message: string) => never,
): StreamValue {
  const stream = new StreamValue();
  const int = (text: string | undefined): bigint => {
    if (text === undefined || !isInt64(text)) fail("damaged stream node");
    return BigInt(text!);
  };
  for (let nodes = reader.count(2); nodes > 0; nodes--) {
    const keyText = reader.string();
    if (keyText.length !== 16) fail("damaged stream key");
    const key = new RdbReader(Uint8Array.from(keyText, (char) => char.charCodeAt(0)));
    const master = key.id();
    const items = listpackItems(reader.string(), fail);
    let at = 2;
    const total = Number(int(items[0])) + Number(int(items[1]));
    const names: string[] = [];
    const fieldCount = Number(int(items[at++]));
    if (fieldCount < 0 || fieldCount > items.length) fail("damaged stream node");
    for (let i = 0; i < fieldCount; i++) names.push(items[at++]!);
    at++;
    for (let n = 0; n < total; n++) {
      if (at >= items.length) fail("damaged stream node");
      const flags = Number(int(items[at++]));
      const ms = (master >> 64n) + int(items[at++]);
      const seq = BigInt.asUintN(64, (master & 0xffffffffffffffffn) + int(items[at++]));
      const fields: string[] = [];
      if (flags & 2) {
        for (const name of names) fields.push(name, items[at++]!);
      } else {
        const count = Number(int(items[at++]));
        if (count < 0 || count * 2 > items.length) fail("damaged stream node");
        for (let i = 0; i < count * 2; i++) fields.push(items[at++]!);
      }
      at++;
      if (at > items.length) fail("damaged stream node");
      // An array that has grown keeps room for 16 more items, so the entry gets an exact copy.
      if ((flags & 1) === 0) stream.append(BigInt.asUintN(64, ms) << 64n | seq, fields.slice());
    }
  }
  const halves = (): bigint => {
    const ms = reader.bigSize();
    return ms << 64n | reader.bigSize();
  };
  const length = reader.size();
  if (length !== stream.entries.size) fail("stream length differs from its entries");
  stream.lastId = halves();
  if (type >= 19) {
    halves();
    stream.maxDeletedId = halves();
    stream.added = reader.size();
  } else stream.added = length;
  for (let groups = reader.count(); groups > 0; groups--) {
    const name = reader.string();
    const lastId = halves();
    let read = -1;
    if (type >= 19) read = Number(BigInt.asIntN(64, reader.bigSize()));
    else read = counterAt(stream, lastId);
    const group = new Group(lastId, read);
    const loose = new Map<bigint, { time: number; count: number }>();
    for (let left = reader.count(25); left > 0; left--) {
      const id = reader.id();
      const time = reader.millis();
      loose.set(id, { time, count: Number(reader.bigSize()) });
    }
    for (let left = reader.count(); left > 0; left--) {
      const consumerName = reader.string();
      const seen = reader.millis();
      const active = type >= 21 ? reader.millis() : seen;
      const consumer = newConsumer(consumerName, seen, active);
      for (let held = reader.count(16); held > 0; held--) {
        const id = reader.id();
        const entry = loose.get(id);
        if (entry === undefined) fail("consumer holds an entry that its group does not");
        group.put(id, { consumer, time: entry!.time, count: entry!.count, turn: 0 });
      }
      if (group.consumers.has(consumerName)) fail("consumer twice in a group");
      group.consumers.set(consumerName, consumer);
    }
    for (let left = type >= 27 ? reader.count(16) : 0; left > 0; left--) {
      const id = reader.id();
      group.release(id, (loose.get(id) ?? fail("a released entry is not pending")).count);
    }
    if (stream.groups.has(name)) fail("group twice in a stream");
    stream.groups.set(name, group);
  }
  if (type >= 26) stream.producers = readProducers(reader);
  return stream;
}

/** Returns nothing for a stream that has had no producers and has the usual limits. */
function readProducers(reader: RdbReader): StreamProducers | undefined {
  const limits = { durationSeconds: reader.size(), maxMessages: reader.size() };
  const producers = new StreamProducers(limits);
  for (let left = reader.count(2); left > 0; left--) {
    const name = reader.string();
    for (let messages = reader.count(3); messages > 0; messages--) {
      producers.add(name, reader.string(), reader.bigSize() << 64n | reader.bigSize());
    }
  }
  producers.added = reader.size();
  producers.duplicates = reader.size();
  return producers.added > 0 || !isSame(limits, DEFAULT_PRODUCER_LIMITS) ? producers : undefined;
}
