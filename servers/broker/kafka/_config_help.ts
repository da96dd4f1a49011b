/** The descriptions of configs that DescribeConfigs returns, which say what each does in this broker. */
import { type ConfigName, EFFECTIVE_BROKER_CONFIGS, effectOf } from "./topic_config.ts";

const TOPIC_HELP: Readonly<Record<ConfigName | "min.insync.replicas", string>> = {
  "cleanup.policy":
    '"delete" drops old segments, and "compact" keeps the last record of each key. Both may be given.',
  "compression.type": 'The codec of stored batches. With "producer" they stay as they were sent.',
  "delete.retention.ms": "The age at which compaction removes a tombstone.",
  "max.compaction.lag.ms": "The age at which a record is due for compaction.",
  "max.message.bytes": "The size of the largest batch that is accepted.",
  "message.downconversion.enable": "Whether clients from before Kafka 0.11 may read the topic.",
  "message.timestamp.after.max.ms": "How far a record's timestamp may be in the future.",
  "message.timestamp.before.max.ms": "How far a record's timestamp may be in the past.",
  "message.timestamp.difference.max.ms": "How far a record's timestamp may be from the present.",
  "message.timestamp.type": "Whether records carry the producer's time or the broker's.",
  "min.cleanable.dirty.ratio": "The share of uncompacted bytes at which compaction starts.",
  "min.compaction.lag.ms": "The age below which a record is not compacted.",
  "min.insync.replicas": "Only checked: every write waits for a majority of the brokers.",
  "retention.bytes": "The size of a partition above which old segments are dropped; -1 for none.",
  "retention.ms": "The age at which a segment is dropped; -1 for none.",
  "segment.bytes": "The size at which a new segment is started.",
  "segment.ms": "The age at which a new segment is started.",
};

export function topicConfigHelp(name: string): string {
  return TOPIC_HELP[name as ConfigName] ?? "Stored and described, without effect.";
}

/** Only the defaults of topics have a description. */
export function brokerConfigHelp(name: string): string | undefined {
  if (!EFFECTIVE_BROKER_CONFIGS.includes(name)) return undefined;
  const [topicConfig] = Object.keys(effectOf({ [name]: "1" }, "topic"));
  return topicConfig && `Sets the default of ${topicConfig}. ${topicConfigHelp(topicConfig)}`;
}
