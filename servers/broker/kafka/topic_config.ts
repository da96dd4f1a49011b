/** The configs of topics and brokers, as Kafka 3.9 names and reads them. */
import { refusedPartOf } from "./harmless_configs.ts";
import { refusal } from "./protocol/kafka_error.ts";

export type Configs = Readonly<Record<string, string>>;

/** The types of configs, as DescribeConfigs numbers them. */
const TYPE = { unknown: 0, boolean: 1, string: 2, int: 3, long: 5, double: 6, list: 7 } as const;

/** Returns a value in its usual spelling, or `undefined` if it is not valid. */
interface Read {
  (text: string): string | undefined;
  readonly type: number;
}

function typed(type: number, read: (text: string) => string | undefined): Read {
  return Object.assign((text: string) => read(text), { type });
}

/** It is described, and cannot be set. */
export const LISTENERS_CONFIG = "advertised.listeners";

const NEVER = "9223372036854775807";
const WEEK = "604800000";
const MAX_BROKER_CONFIG_LENGTH = 65_536;
const long = (least = -BigInt(NEVER) - 1n as number | bigint, most = BigInt(NEVER)): Read =>
  typed(
    TYPE.long,
    (text) =>
      /^[+-]?\d{1,30}$/.test(text) && BigInt(text) >= least && BigInt(text) <= most
        ? `${BigInt(text)}`
        : undefined,
  );
const int = (least: number, most = 2 ** 31 - 1): Read => typed(TYPE.int, long(least, BigInt(most)));
const among = (...choices: string[]): Read =>
  typed(TYPE.string, (text) => choices.find((one) => one === text));
const flag = (...choices: string[]): Read =>
  typed(TYPE.boolean, (text) => among(...choices)(text.toLowerCase()));
const BOOLEAN = flag("true", "false");
const RATIO: Read = typed(TYPE.double, (text) => {
  const [, number = "none"] = /^\+?((?:\d+\.?\d*|\.\d+)(?:e[+-]?\d+)?)[df]?$/i.exec(text) ?? [];
  return Number(number) <= 1 ? number : undefined;
});
const list = (item: RegExp): Read =>
  typed(TYPE.list, (text) => {
    const items = text === "" ? [] : text.split(/\s*,\s*/);
    return items.every((one) => item.test(one)) ? items.join() : undefined;
  });
const ANY_TEXT: Read = typed(TYPE.unknown, (text) => text);
const REPLICAS = list(/^(?:\d+:\d+|\*)$/);

/** Those with an effect: each one's default, its reader, and the broker's config that replaces the default. */
const CONFIGS = {
  "cleanup.policy": ["delete", list(/^(?:delete|compact)$/), "log.cleanup.policy"],
  "compression.type": [
    "producer",
    among("producer", "uncompressed", "gzip", "snappy", "lz4", "zstd"),
    "compression.type",
  ],
  "delete.retention.ms": ["86400000", long(0), "log.cleaner.delete.retention.ms"],
  "max.compaction.lag.ms": [NEVER, long(1), "log.cleaner.max.compaction.lag.ms"],
  "max.message.bytes": ["1048588", int(0), "message.max.bytes"],
  "message.downconversion.enable": ["true", BOOLEAN, "log.message.downconversion.enable"],
  "message.timestamp.after.max.ms": [NEVER, long(0), "log.message.timestamp.after.max.ms"],
  "message.timestamp.before.max.ms": [NEVER, long(0), "log.message.timestamp.before.max.ms"],
  "message.timestamp.difference.max.ms": [
    NEVER,
    long(0),
    "log.message.timestamp.difference.max.ms",
  ],
  "message.timestamp.type": [
    "CreateTime",
    among("CreateTime", "LogAppendTime"),
    "log.message.timestamp.type",
  ],
  "min.cleanable.dirty.ratio": ["0.5", RATIO, "log.cleaner.min.cleanable.ratio"],
  "min.compaction.lag.ms": ["0", long(0), "log.cleaner.min.compaction.lag.ms"],
  "retention.bytes": ["-1", long(), "log.retention.bytes"],
  "retention.ms": [WEEK, long(-1), "log.retention.ms"],
  "segment.bytes": ["67108864", int(14), "log.segment.bytes"],
  "segment.ms": [WEEK, long(1), "log.roll.ms"],
} as const;

/** The rest only tune Kafka's storage and replicas. They are stored and described. */
const ALL_CONFIGS: Readonly<Record<string, readonly [string, Read, string?]>> = {
  ...CONFIGS,
  "compression.gzip.level": ["-1", typed(TYPE.int, (text) => among("-1")(text) ?? int(1, 9)(text))],
  "compression.lz4.level": ["9", int(1, 17)],
  "compression.zstd.level": ["3", int(-131_072, 22)],
  "file.delete.delay.ms": ["60000", long(0)],
  "flush.messages": [NEVER, long(1)],
  "flush.ms": [NEVER, long(0)],
  "follower.replication.throttled.replicas": ["", REPLICAS],
  "index.interval.bytes": ["4096", int(0)],
  "leader.replication.throttled.replicas": ["", REPLICAS],
  "local.retention.bytes": ["-2", long(-2)],
  "local.retention.ms": ["-2", long(-2)],
  "message.format.version": [
    "3.0-IV1",
    typed(TYPE.string, (text) => /^\d+(?:\.\d+)+(?:-IV\d)?$/.exec(text)?.[0]),
  ],
  "min.insync.replicas": ["1", int(1)],
  "preallocate": ["false", BOOLEAN],
  "remote.log.copy.disable": ["false", BOOLEAN],
  "remote.log.delete.on.disable": ["false", BOOLEAN],
  // Kafka refuses to turn it on, too, on a broker without tiered storage.
  "remote.storage.enable": ["false", flag("false")],
  "segment.index.bytes": ["10485760", int(4)],
  "segment.jitter.ms": ["0", long(0)],
  "unclean.leader.election.enable": ["false", BOOLEAN],
};

export const PROTOCOLS_CONFIG = "group.coordinator.rebalance.protocols";
export const REPLICAS_CONFIG = "default.replication.factor";
export const REAUTH_CONFIG = "connections.max.reauth.ms";

/** A broker's config that stands for a topic's config, an option or a limit, in units of `scale`. */
interface BrokerConfig {
  readonly read: Read;
  readonly topic?: string;
  readonly option?: string;
  readonly limit?: string;
  readonly scale?: number;
}

/** One without a target is read by its name, or takes only the value that the broker has in any case. Of synonyms, the last counts. */
const BROKER_CONFIGS: Readonly<Record<string, BrokerConfig>> = {
  "log.retention.hours": { read: int(-1), topic: "retention.ms", scale: 3_600_000 },
  "log.retention.minutes": { read: int(-1), topic: "retention.ms", scale: 60_000 },
  "log.roll.hours": { read: int(1), topic: "segment.ms", scale: 3_600_000 },
  ...Object.fromEntries(
    Object.entries(CONFIGS).map(([topic, [, read, name]]) => [name, { read, topic }]),
  ),
  "auto.create.topics.enable": { read: BOOLEAN, option: "autoCreateTopics" },
  "num.partitions": { read: int(1, 10_000), option: "defaultPartitions" },
  "group.initial.rebalance.delay.ms": { read: int(0), option: "rebalanceDelayMs" },
  "connections.max.idle.ms": { read: long(1), limit: "idleTimeoutMs" },
  "fetch.max.bytes": { read: int(1_024), limit: "maxFetchBytes" },
  "group.consumer.heartbeat.interval.ms": { read: int(1), limit: "consumerHeartbeatMs" },
  "group.consumer.session.timeout.ms": { read: int(1), limit: "consumerSessionTimeoutMs" },
  "group.min.session.timeout.ms": { read: int(0), limit: "minSessionTimeoutMs" },
  "group.max.size": { read: int(1), limit: "maxGroupMembers" },
  "offsets.retention.minutes": { read: int(1), limit: "groupRetentionMs", scale: 60_000 },
  "socket.request.max.bytes": { read: int(1), limit: "maxRequestBytes" },
  "transaction.max.timeout.ms": { read: int(1), limit: "maxTransactionTimeoutMs" },
  [PROTOCOLS_CONFIG]: { read: list(/^(?:classic|consumer|share|streams)$/i) },
  [REPLICAS_CONFIG]: { read: int(1) },
  [REAUTH_CONFIG]: { read: long(0) },
  // With ZooKeeper, -1 asks for any id.
  "broker.id": { read: int(-1) },
  "node.id": { read: int(0) },
  "delete.topic.enable": { read: flag("true") },
  "log.cleaner.enable": { read: flag("true") },
  "remote.log.storage.system.enable": { read: flag("false") },
  "group.max.session.timeout.ms": { read: int(1_800_000, 1_800_000) },
  "offset.metadata.max.bytes": { read: int(4_096, 4_096) },
};
/** Plug-ins, listeners, logins and quotas. Any other name is stored if it is harmless. */
const UNSUPPORTED =
  /^(?:authorizer\.|.*\.policy\.class|client\.quota\.|(?:advertised\.)?listener|ssl\.|sasl\.(?:enabled|jaas)|max\.connection)/;

/** The names of the broker's configs that have an effect. */
export const EFFECTIVE_BROKER_CONFIGS: readonly string[] = Object.entries(BROKER_CONFIGS)
  .filter(([, { topic, option, limit }]) => topic ?? option ?? limit).map(([name]) => name)
  .concat(
    PROTOCOLS_CONFIG,
    REPLICAS_CONFIG,
    REAUTH_CONFIG,
    "broker.id",
    "node.id",
    "log.dir",
    "log.dirs",
  );

/** The names of the broker's configs that have an effect, or that only take the value that it has in any case. */
export const CHECKED_BROKER_CONFIGS: readonly string[] = Object.keys(BROKER_CONFIGS);

export type ConfigName = keyof typeof CONFIGS;

export const DEFAULT_CONFIGS: Configs = Object.fromEntries(
  Object.entries(ALL_CONFIGS).map(([name, [value]]) => [name, value]),
);

/** Returns the type of a topic's or a broker's config. That of one which is only stored is unknown. */
export function typeOfConfig(name: string): number {
  if (name === LISTENERS_CONFIG) return TYPE.string;
  if (Object.hasOwn(ALL_CONFIGS, name)) return ALL_CONFIGS[name]![1].type;
  return Object.hasOwn(BROKER_CONFIGS, name) ? BROKER_CONFIGS[name]!.read.type : TYPE.unknown;
}

/** Returns the name of the broker's config that is the default of a topic's. */
export const brokerNameOf = (name: string): string => ALL_CONFIGS[name]?.[2] ?? name;

export const configOf = (configs: Configs, name: ConfigName): string =>
  configs[name] ?? CONFIGS[name][0];

/** Returns a config's number; a negative one means no limit. */
export function numberOf(configs: Configs, name: ConfigName): number {
  const value = Number(configOf(configs, name));
  return value < 0 ? Infinity : value;
}

const [SET, DELETE, APPEND, SUBTRACT] = [0, 1, 2, 3];

export type ConfigChanges = readonly { name: string; value: string | null; operation?: number }[];

/** Applies changes with the operations of IncrementalAlterConfigs. */
function change(
  configs: Configs,
  changes: ConfigChanges,
  readerOf: (name: string) => Read,
): Configs {
  const changed = { ...configs };
  for (const { name, value, operation = SET } of changes) {
    const read = readerOf(name);
    if (operation === DELETE || operation === SET && value === null) {
      delete changed[name];
      continue;
    }
    let text = value ?? "";
    if (
      /cleanup\.policy$|\.replicas$/.test(name) && (operation === APPEND || operation === SUBTRACT)
    ) {
      const given = text.split(",");
      const old = changed[name] ?? DEFAULT_CONFIGS[name.replace("log.", "")] ?? "";
      const others = old.split(",").filter((part) => part !== "" && !given.includes(part));
      text = (operation === APPEND ? [...others, ...given] : others).join(",");
    } else if (operation !== SET) throw refusal("invalid_config", `${name} is not a list`);
    const next = read(text.trim());
    if (next === undefined) {
      throw refusal("invalid_config", `the value "${text}" of ${name} is not supported`);
    }
    changed[name] = next;
  }
  return changed;
}

/** Changes a topic's configs. `majority` acknowledges a write. */
export function changeConfigs(configs: Configs, changes: ConfigChanges, majority: number): Configs {
  const changed = change(configs, changes, (name) => {
    if (Object.hasOwn(ALL_CONFIGS, name)) return ALL_CONFIGS[name]![1];
    throw refusal("invalid_config", `Unknown topic config name: ${name}`);
  });
  if (Number(changed["min.insync.replicas"]) > majority) {
    const reason = `min.insync.replicas can be at most ${majority}, a majority of the brokers`;
    throw refusal("invalid_config", reason);
  }
  if (numberOf(changed, "min.compaction.lag.ms") > numberOf(changed, "max.compaction.lag.ms")) {
    throw refusal("invalid_config", "min.compaction.lag.ms exceeds max.compaction.lag.ms");
  }
  return changed;
}

/** Changes a broker's configs. While it runs, only the defaults of topics can change, and what has no effect. */
export function changeBrokerConfigs(
  configs: Configs,
  changes: ConfigChanges,
  isRunning: boolean,
): Configs {
  const changed = change(configs, changes, (name) => {
    if (UNSUPPORTED.test(name) || /password|secret/.test(name)) {
      throw refusal("invalid_config", `the broker config ${name} is not supported`);
    }
    if (!Object.hasOwn(BROKER_CONFIGS, name)) return ANY_TEXT;
    const { read, topic, scale } = BROKER_CONFIGS[name]!;
    if (!isRunning || topic && !scale) return read;
    throw refusal("invalid_request", `Cannot update these configs dynamically: ${name}`);
  });
  for (const { name } of changes) {
    const isUnread = !Object.hasOwn(BROKER_CONFIGS, name) && Object.hasOwn(changed, name);
    const refused = isUnread && !EFFECTIVE_BROKER_CONFIGS.includes(name) &&
      refusedPartOf(name, changed[name]!);
    if (refused) throw refusal("invalid_config", `the broker config ${refused} is not supported`);
  }
  if (JSON.stringify(changed).length <= MAX_BROKER_CONFIG_LENGTH) return changed;
  throw refusal(
    "invalid_config",
    `a broker's configs take at most ${MAX_BROKER_CONFIG_LENGTH} bytes`,
  );
}

/** Returns the values that a broker's configs give the configs of topics, its options, or its limits. */
export function effectOf(configs: Configs, target: "topic" | "option" | "limit"): Configs {
  const entries = Object.entries(BROKER_CONFIGS).flatMap(([name, { scale, [target]: key }]) => {
    const value = configs[name];
    if (key === undefined || value === undefined) return [];
    // A limit is positive, and no session can be shorter than that.
    if (key === "minSessionTimeoutMs" && value === "0") return [[key, "1"]];
    return [[key, scale && value !== "-1" ? `${Number(value) * scale}` : value]];
  });
  return Object.fromEntries(entries);
}

/** Returns the configs that a broker has unless they are given, from its options and limits. */
export function impliedConfigs(values: Readonly<Record<string, unknown>>): Configs {
  const entries = Object.entries(BROKER_CONFIGS).flatMap(
    ([name, { topic, option, limit, scale }]) => {
      const value = topic ? DEFAULT_CONFIGS[topic] : values[option ?? limit ?? ""];
      if (value === undefined || topic && scale) return [];
      return [[name, `${scale ? Math.ceil(Number(value) / scale) : value}`]];
    },
  );
  return Object.fromEntries(entries);
}
