/** Writes values in the encodings that Redis 7.0 loads, or else in the oldest that can hold them. */
import { JsonValue } from "../data/json.ts";
import { deliveriesOf } from "../data/stream_group.ts";
import { DEFAULT_PRODUCER_LIMITS, StreamProducers } from "../data/stream_producers.ts";
import { ARRAY_TYPE, writeArray } from "./array_value.ts";
import { MODULE_TYPE, writeJson } from "./json_value.ts";
import { listpack } from "./packed.ts";
import { RdbWriter } from "./writer.ts";
import {
  BytesValue,
  HashValue,
  LARGE_STRING_BYTES,
  ListValue,
  SetValue,
  type StreamValue,
  type Value,
  ZSetValue,
} from "../data/values.ts";

const STREAM_WITH_COUNTERS = 19;
/** The types of hashes and streams that Redis 7.2 lacks. */
const EXPIRING_HASH = 24;
const STREAM_WITH_PRODUCERS = 26;
const STREAM_WITH_RELEASES = 27;

/** The RDB version that has brought each of the newer types. */
export const VERSION_OF_TYPE: ReadonlyMap<number, number> = new Map([
  [EXPIRING_HASH, 12],
  [STREAM_WITH_PRODUCERS, 13],
  [STREAM_WITH_RELEASES, 14],
  [ARRAY_TYPE, 14],
]);

function streamType({ groups, producers }: StreamValue): number {
  if ([...groups.values()].some(({ released }) => released.size > 0)) return STREAM_WITH_RELEASES;
  return producers === undefined ? STREAM_WITH_COUNTERS : STREAM_WITH_PRODUCERS;
}

/** Returns the type as which a value is written. */
export function typeOf(value: Value): number {
  if (typeof value === "string" || value instanceof BytesValue) return 0;
  if (value instanceof ListValue) return 18;
  if (value instanceof SetValue) return 2;
  if (value instanceof HashValue) return value.expiries?.size ? EXPIRING_HASH : 4;
  if (value instanceof ZSetValue) return 5;
  if (value instanceof JsonValue) return MODULE_TYPE;
  return value.type === "array" ? ARRAY_TYPE : streamType(value);
}

/** Writes the type byte of a value. */
export function writeType(writer: RdbWriter, value: Value): void {
  writer.byte(typeOf(value));
}

/** Entries in a node of a stream; bytes too are limited. */
const STREAM_NODE_ENTRIES = 100;
const STREAM_NODE_BYTES = 4096;
/** Elements in a node of a list. */
const LIST_NODE_ENTRIES = 128;
const LIST_NODE_BYTES = 8192;

/** Writes a value without its type. */
export function writeValue(writer: RdbWriter, value: Value): void {
  if (typeof value === "string") return writer.string(value);
  if (value instanceof BytesValue) {
    if (value.length < LARGE_STRING_BYTES) return writer.string(value.toString());
    writer.size(value.length);
    return writer.append(value.view());
  }
  if (value instanceof ListValue) {
    const nodes: (string | string[])[] = [];
    let node: string[] = [];
    let bytes = 0;
    for (const item of value) {
      if (item.length > LIST_NODE_BYTES) {
        if (node.length > 0) nodes.push(node);
        nodes.push(item);
        node = [];
        bytes = 0;
        continue;
      }
      if (node.length >= LIST_NODE_ENTRIES || bytes + item.length > LIST_NODE_BYTES) {
        nodes.push(node);
        node = [];
        bytes = 0;
      }
      node.push(item);
      bytes += item.length;
    }
    if (node.length > 0) nodes.push(node);
    writer.size(nodes.length);
    for (const each of nodes) {
      writer.size(typeof each === "string" ? 1 : 2);
      const text = typeof each === "string" ? each : listpack(each);
      writer.size(text.length);
      writer.raw(text);
    }
    return;
  }
  if (value instanceof SetValue) {
    writer.size(value.size);
    for (const member of value.members()) writer.string(member);
    return;
  }
  if (value instanceof HashValue) return writeHash(writer, value);
  if (value instanceof ZSetValue) {
    writer.size(value.size);
    value.order.forRange(0, value.size - 1, true, (member, score) => {
      writer.string(member);
      writer.double(score);
    });
    return;
  }
  if (value instanceof JsonValue) writeJson(writer, value);
  else if (value.type === "array") writeArray(writer, value);
  else writeStream(writer, value);
}

/** With expiries, the earliest comes first, and each field begins with 0 or with its own distance from that, plus 1. */
function writeHash(writer: RdbWriter, hash: HashValue): void {
  const { keys, values } = hash.entries();
  const expiries = hash.expiries?.size ? hash.expiries : undefined;
  if (expiries !== undefined) writer.millis(expiries.earliest);
  writer.size(keys.length);
  for (let i = 0; i < keys.length; i++) {
    if (expiries !== undefined) {
      const at = expiries.get(keys[i]!);
      writer.size(at === undefined ? 0 : at - expiries.earliest + 1);
    }
    writer.string(keys[i]!);
    writer.string(values[i]!);
  }
}

function writeHalves(writer: RdbWriter, id: bigint): void {
  writer.bigSize(id >> 64n);
  writer.bigSize(id & 0xffffffffffffffffn);
}

function writeProducers(writer: RdbWriter, producers: StreamProducers): void {
  writer.size(producers.limits.durationSeconds);
  writer.size(producers.limits.maxMessages);
  writer.size(producers.byName.size);
  for (const [name, messages] of producers.byName) {
    writer.string(name);
    writer.size(messages.size);
    for (const [message, id] of messages) {
      writer.string(message);
      writeHalves(writer, id);
    }
  }
  writer.size(producers.added);
  writer.size(producers.duplicates);
}

/** Writes a stream. Type 15, which Redis 5 and 6 load, lacks the counters of entries. */
export function writeStream(
  writer: RdbWriter,
  stream: StreamValue,
  type: number = streamType(stream),
): void {
  const nodes: [bigint, string[]][][] = [];
  let node: [bigint, string[]][] = [];
  let bytes = 0;
  for (const [id, fields] of stream.entries) {
    const size = fields.reduce((sum, text) => sum + text.length, 0);
    if (
      node.length >= STREAM_NODE_ENTRIES || (node.length > 0 && bytes + size > STREAM_NODE_BYTES)
    ) {
      nodes.push(node);
      node = [];
      bytes = 0;
    }
    node.push([id, fields]);
    bytes += size;
  }
  if (node.length > 0) nodes.push(node);
  writer.size(nodes.length);
  for (const each of nodes) {
    const [master, first] = each[0]!;
    const names = first.filter((_, i) => i % 2 === 0);
    const items: (string | number)[] = [each.length, 0, names.length, ...names, 0];
    for (const [id, fields] of each) {
      const same = fields.length === names.length * 2 &&
        names.every((name, i) => fields[i * 2] === name);
      // Differences from the first id of the node.
      const ms = (id >> 64n) - (master >> 64n);
      const seq = (id & 0xffffffffffffffffn) - (master & 0xffffffffffffffffn);
      items.push(same ? 2 : 0, ms.toString(), BigInt.asIntN(64, seq).toString());
      if (same) {
        for (let i = 1; i < fields.length; i += 2) items.push(fields[i]!);
        items.push(names.length + 3);
      } else {
        items.push(fields.length / 2, ...fields, fields.length + 4);
      }
    }
    const key = new RdbWriter();
    key.id(master);
    writer.size(16);
    writer.append(key.take());
    const pack = listpack(items);
    writer.size(pack.length);
    writer.raw(pack);
  }
  const halves = (id: bigint): void => writeHalves(writer, id);
  writer.size(stream.entries.size);
  halves(stream.lastId);
  if (type >= STREAM_WITH_COUNTERS) {
    halves(stream.entries.first() ?? 0n);
    halves(stream.maxDeletedId);
    writer.size(stream.added);
  }
  writer.size(stream.groups.size);
  for (const [name, group] of stream.groups) {
    writer.string(name);
    halves(group.lastId);
    if (type >= STREAM_WITH_COUNTERS) writer.bigSize(BigInt.asUintN(64, BigInt(group.read)));
    writer.size(group.pending.size);
    for (const [id, pending] of group.pending) {
      writer.id(id);
      writer.millis(pending.time);
      writer.bigSize(BigInt(deliveriesOf(pending)));
    }
    writer.size(group.consumers.size);
    for (const consumer of group.consumers.values()) {
      writer.string(consumer.name);
      writer.millis(consumer.seen);
      if (type >= STREAM_WITH_PRODUCERS) writer.millis(consumer.active);
      writer.size(consumer.pending.size);
      for (const [id] of consumer.pending) writer.id(id);
    }
    if (type < STREAM_WITH_RELEASES) continue;
    writer.size(group.released.size);
    for (const id of group.released) writer.id(id);
  }
  if (type < STREAM_WITH_PRODUCERS) return;
  writeProducers(writer, stream.producers ?? new StreamProducers(DEFAULT_PRODUCER_LIMITS));
}
