/**
 * `__consumer_offsets`, which lag monitors read: the coordinator's log, with its entries about groups and
 * offsets in the form that Kafka writes (OffsetCommitKey, OffsetCommitValue and GroupMetadataValue).
 */
import { concat } from "@std/bytes";
import { decodeBase64 } from "@std/encoding";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import type { WritableLog } from "../log/log.ts";
import { batchesOf, type LogRecord } from "../log/record_batch.ts";
import { entryOf } from "./_entries.ts";
import type { StoredGroup } from "./_group.ts";
import type { Committed } from "./_groups.ts";
import { type Table, write } from "./protocol/codec.ts";
import { refusal } from "./protocol/kafka_error.ts";

const OFFSET_KEY = { version: "i16 =1", id: "string", topic: "string", partition: "i32" } as const;
const OFFSET_VALUE = {
  version: "i16 =3",
  offset: "i64",
  leaderEpoch: "i32",
  metadata: "string",
  time: "i64",
} as const;
const GROUP_KEY = { version: "i16 =2", id: "string" } as const;
const GROUP_VALUE = {
  version: "i16 =3",
  protocolType: "string",
  generation: "i32",
  protocol: "string?",
  leader: "string?",
  time: "i64",
  members: [{
    memberId: "string",
    instanceId: "string?",
    clientId: "string",
    clientHost: "string",
    rebalanceTimeoutMs: "i32",
    sessionTimeoutMs: "i32",
    subscription: "bytes",
    assignment: "bytes",
  }],
} as const;

function encode(table: Table, value: object | null): Uint8Array | null {
  return value && write(new ByteWriter(), table, value as never).view();
}

function groupOf({ protocol, leader, members, ...rest }: StoredGroup): object {
  return {
    ...rest,
    protocol: protocol || null,
    leader: leader || null,
    members: members.map((member) => ({
      ...member,
      subscription: decodeBase64(member.protocols.find(([name]) => name === protocol)?.[1] ?? ""),
      assignment: decodeBase64(member.assignment),
    })),
  };
}

function translate(record: LogRecord): LogRecord[] {
  const [[kind, id, topic, partition], stored] = entryOf(record, "the coordinator's log");
  if (kind !== "offset" && kind !== "group") return [];
  const key = encode(kind === "offset" ? OFFSET_KEY : GROUP_KEY, { id, topic, partition });
  const value = kind === "offset"
    ? encode(OFFSET_VALUE, stored as Committed | null)
    : encode(GROUP_VALUE, stored === null ? null : groupOf(stored as StoredGroup));
  return [{ ...record, key, value }];
}

/** Returns the topic's partition. Other entries leave gaps in it, as compaction does. */
export function offsetsTopicOf(log: WritableLog): WritableLog {
  const refuse = (): never => {
    throw refusal("invalid_topic_exception", "__consumer_offsets is internal");
  };
  const read: WritableLog["read"] = (...range) =>
    concat(
      [...batchesOf(log.read(...range))].map((batch) =>
        batch.rewrite(batch.records().flatMap(translate))
      ),
    );
  const own = { read, append: refuse, appendBatch: refuse, dropBefore: refuse };
  return new Proxy(log, {
    get(_, name: keyof typeof own) {
      const member = own[name] ?? log[name];
      return typeof member === "function" ? member.bind(log) : member;
    },
  });
}
