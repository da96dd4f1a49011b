/** The configs of a topic, under Kafka's names. One that would have no effect is refused. */
import { refusal } from "./protocol/kafka_error.ts";

export type Configs = Readonly<Record<string, string>>;

const NEVER = "9223372036854775807";
const WEEK = "604800000";
const integer = (least: number, most = Infinity) => (value: string) =>
  /^-?\d{1,19}$/.test(value) && Number(value) >= least && Number(value) <= most;
const among = (...choices: string[]) => (value: string) => choices.includes(value);

/** Each config's default, and the test of its values. */
const CONFIGS = {
  "cleanup.policy": [
    "delete",
    (value: string) => value.split(",").every((part) => among("delete", "compact")(part.trim())),
  ],
  "compression.type": [
    "producer",
    among("producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"),
  ],
  "delete.retention.ms": ["86400000", integer(0)],
  "max.compaction.lag.ms": [NEVER, integer(1)],
  "max.message.bytes": ["1048588", integer(0)],
  "message.timestamp.difference.max.ms": [NEVER, integer(0)],
  "message.timestamp.type": ["CreateTime", among("CreateTime", "LogAppendTime")],
  "min.cleanable.dirty.ratio": ["0.5", (value: string) => /^(0?\.\d+|0|1(\.0*)?)$/.test(value)],
  "min.compaction.lag.ms": ["0", integer(0)],
  "min.insync.replicas": ["1", integer(1)],
  "retention.bytes": ["-1", integer(-1)],
  "retention.ms": [WEEK, integer(-1)],
  "segment.bytes": ["67108864", integer(14, 2 ** 30)],
  "segment.ms": [WEEK, integer(1)],
  "unclean.leader.election.enable": ["false", among("false")],
} as const;

export type ConfigName = keyof typeof CONFIGS;

export const DEFAULT_CONFIGS: Configs = Object.fromEntries(
  Object.entries(CONFIGS).map(([name, [value]]) => [name, value]),
);

export const configOf = (configs: Configs, name: ConfigName): string =>
  configs[name] ?? CONFIGS[name][0];

/** Returns a config's number; -1 means no limit. */
export function numberOf(configs: Configs, name: ConfigName): number {
  const value = Number(configOf(configs, name));
  return value === -1 ? Infinity : value;
}

const [SET, DELETE, APPEND, SUBTRACT] = [0, 1, 2, 3];

/** Applies changes with the operations of IncrementalAlterConfigs. `majority` acknowledges a write. */
export function changeConfigs(
  configs: Configs,
  changes: readonly { name: string; value: string | null; operation?: number }[],
  majority: number,
): Configs {
  const changed = { ...configs };
  for (const { name, value, operation = SET } of changes) {
    if (!Object.hasOwn(CONFIGS, name)) {
      throw refusal("invalid_config", `the topic config ${name} is not supported`);
    }
    if (operation === DELETE || operation === SET && value === null) {
      delete changed[name];
      continue;
    }
    let next = value ?? "";
    if (name === "cleanup.policy" && (operation === APPEND || operation === SUBTRACT)) {
      const given = next.split(",");
      const others = configOf(changed, name).split(",").filter((part) => !given.includes(part));
      next = (operation === APPEND ? [...others, ...given] : others).join(",");
    } else if (operation !== SET) throw refusal("invalid_config", `${name} is not a list`);
    if (!CONFIGS[name as ConfigName][1](next)) {
      throw refusal("invalid_config", `the value "${next}" of ${name} is not supported`);
    }
    changed[name] = next;
  }
  if (numberOf(changed, "min.insync.replicas") > majority) {
    const reason = `min.insync.replicas can be at most ${majority}, a majority of the brokers`;
    throw refusal("invalid_config", reason);
  }
  return changed;
}
