import type { Codec } from "../../../kv/codec.ts";

/** A partition of a topic. */
export interface TopicPartition {
  /** The topic's name. */
  topic: string;
  /** The partition's number, from 0. */
  partition: number;
}

/** A place in a partition. As a group's position, it is that of the next record to read. */
export interface TopicOffset extends TopicPartition {
  /** The offset. */
  offset: number;
}

/** A record to send. */
export interface KafkaMessage<Key = string | Uint8Array, Value = string | Uint8Array> {
  /** Records with one key go to one partition, the same as with Java's client and kafkajs. */
  key?: Key | null | undefined;
  /** Null makes a tombstone. */
  value: Value | null;
  /** Strings are sent as UTF-8. */
  headers?: Readonly<Record<string, string | Uint8Array | null>> | undefined;
  /** Epoch milliseconds. Default: now. */
  timestamp?: number | undefined;
  /** Default: chosen by the key, or without one in turn. */
  partition?: number | undefined;
}

/** A record that was read. */
export interface KafkaRecord<Key = Uint8Array, Value = Uint8Array> extends TopicOffset {
  /** The key. */
  key: Key | null;
  /** Null in a tombstone. */
  value: Value | null;
  /** Of headers with one name, the last. */
  headers: Record<string, Uint8Array | null>;
  /** Epoch milliseconds. */
  timestamp: number;
}

/** The types of a topic's keys and values, such as `codecs.json` of `kv`. */
export interface KafkaCodecs<Key, Value> {
  /** Default: bytes; a producer also takes strings. */
  key?: Pick<Codec<Key>, "encode" | "decode"> | undefined;
  /** Default: bytes; a producer also takes strings. */
  value?: Pick<Codec<Value>, "encode" | "decode"> | undefined;
}
