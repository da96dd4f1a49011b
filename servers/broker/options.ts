import { defined } from "../../_internal/defined.ts";
import type { Log } from "../../_internal/log.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import { isAnyAddress, isLoopback } from "../../_internal/net/address.ts";
import { checkServerTls, type ServerTls } from "../../_internal/net/server_tls.ts";
import {
  checkLimits,
  checkOptions,
  type CustomRule,
  integer,
  oneOf,
  type OptionRules,
  refuseBoth,
} from "../../_internal/options.ts";
import type { Clock } from "../../_internal/time.ts";
import { KAFKA_VERSIONS, RABBITMQ_VERSIONS, versionRule } from "../common/versions.ts";
import { isTable } from "./amqp/fields.ts";
import { RabbitVersion } from "./amqp/version.ts";
import { type AmqpLimits, DEFAULT_AMQP_LIMITS } from "./amqp/limits.ts";
import type { TopicOptions } from "./client/mod.ts";
import { checkName } from "./kafka/topic_apis.ts";
import { changeBrokerConfigs, changeConfigs, effectOf } from "./kafka/topic_config.ts";
import { type BrokerAddress, DEFAULT_KAFKA_LIMITS, type KafkaLimits } from "./kafka/mod.ts";
import type { Replication, SyncMode } from "./log/mod.ts";

/** The bounds of a broker. */
export interface BrokerLimits extends AmqpLimits, KafkaLimits {
  /** The connections of both protocols together. Further ones are closed at once. */
  maxConnections: number;
  /** The size of the logs of a broker without a folder, beyond which it acts as on a full disk. */
  maxMemoryBytes: number;
}

/** The defaults of {@linkcode BrokerLimits}. */
export const DEFAULT_BROKER_LIMITS: Readonly<BrokerLimits> = Object.freeze({
  ...DEFAULT_AMQP_LIMITS,
  ...DEFAULT_KAFKA_LIMITS,
  maxConnections: 4_096,
  maxMemoryBytes: 2 ** 30,
});

/** Options of `Broker.start()`. */
export interface BrokerOptions {
  /** The port of AMQP; 0 picks a free one. Default: 5672. */
  port?: number | undefined;
  /** The port of Kafka. Default: 9092, or a free one if `port` is 0. */
  kafkaPort?: number | undefined;
  /** The port of RabbitMQ's management API; 0 picks a free one. Default: none. */
  managementPort?: number | undefined;
  /** The address to listen on. Default: 127.0.0.1. */
  hostname?: string | undefined;
  /** The data folder. Default: none, so that everything is in memory. */
  dataDir?: string | undefined;
  /** When writes are synced: before they are acknowledged (default), every second, or never. */
  sync?: SyncMode | undefined;
  /** The password of the user `admin`, for both protocols: short for `users: { admin: password }`. */
  password?: string | undefined;
  /** Passwords by user name, for both protocols. Default: guest/guest for AMQP, no login for Kafka. */
  users?: Readonly<Record<string, string>> | undefined;
  /** A bearer token that makes a request to the management API an administrator's, whatever users there are. */
  localSecret?: string | undefined;
  /** Allows a `hostname` other than loopback without `users`. */
  allowAnonymous?: boolean | undefined;
  /**
   * The version of RabbitMQ, such as `4` or `"3.12"`, which decides the greeting and the default limits. As in an
   * image's tag, the parts that are left out mean the newest. Default: 3.13.0, with the largest message of version 4.
   */
  version?: string | number | undefined;
  /**
   * The version of Kafka, `3` or `4`. With either, sessions last at least 6 seconds as in Kafka, and version 3 lacks
   * `group.protocol=consumer`. Default: none, which allows both.
   */
  kafkaVersion?: string | number | undefined;
  /** AMQP's virtual hosts beside `/`. */
  vhosts?: readonly string[] | undefined;
  /**
   * The parsed contents of RabbitMQ's `definitions.json`. Its users are for AMQP only, and replace guest/guest.
   * Its settings replace the stored ones, and the rest is declared if it is missing. A part that the broker lacks is an error.
   */
  definitions?: object | undefined;
  /** Kafka's topics by name, which are created if they are missing. */
  topics?: Readonly<Record<string, TopicOptions>> | undefined;
  /**
   * Kafka's broker configs by its own names, such as `log.retention.hours`. Options and limits that mean the
   * same come first. Those that only tune Kafka have no effect, and any other that the broker lacks is an error.
   */
  kafkaConfigs?: Readonly<Record<string, string | number | boolean>> | undefined;
  /** How long a Kafka group that was empty waits for further members. Default: 0. */
  rebalanceDelayMs?: number | undefined;
  /** The address that Kafka's clients are told. Default: the one that each has connected to. */
  advertised?: Partial<BrokerAddress> | undefined;
  /** Whether a Kafka client that asks for an unknown topic creates it. Default: true. */
  autoCreateTopics?: boolean | undefined;
  /** Whether the response that creates a topic at its first use still calls it unknown, as Kafka's does. Default: false. */
  delayAutoCreate?: boolean | undefined;
  /** The partitions of a topic that is created without a number. Default: 1. */
  defaultPartitions?: number | undefined;
  /** The highest replication factor and `min.insync.replicas` that a topic may ask for, without more copies. */
  maxReplicationFactor?: number | undefined;
  /**
   * The replicas that Kafka's clients are told of. Every broker stores every partition in either case.
   * Default: `"requested"` for a single broker, and `"all"` in a cluster.
   */
  reportedReplicas?: "all" | "requested" | undefined;
  /** The logs of a cluster, in place of `dataDir`. Whoever has made them closes them. */
  replication?: Replication | undefined;
  /** Serves both ports with TLS. */
  tls?: ServerTls | undefined;
  /** Default: {@linkcode DEFAULT_BROKER_LIMITS}. */
  limits?: Partial<BrokerLimits> | undefined;
  /** Receives log entries. */
  log?: Log | undefined;
  /** Times TTLs, delays, retention and sessions. Heartbeats and long polls keep real time. */
  clock?: Clock | undefined;
  /**
   * The time of the clients, if `clock` jumps ahead of it. A jump then ends no session of a Kafka client that is
   * connected, and records that are produced after it do not count as old. Default: `clock`.
   */
  clientClock?: Clock | undefined;
  /** Closes the broker when it aborts. */
  signal?: AbortSignal | undefined;
}

/** The user of a broker that is given only a password. */
export const DEFAULT_USER = "admin";

const KAFKA_MIN_SESSION_TIMEOUT_MS = 6_000;
const OWNER = "Broker.start()";
const TEXT: CustomRule = {
  expected: "a string that is not empty",
  test: (value) => typeof value === "string" && value !== "",
};
const RULES: OptionRules<BrokerOptions> = {
  port: "port",
  kafkaPort: "port",
  managementPort: "port",
  hostname: TEXT,
  dataDir: TEXT,
  password: "secret",
  localSecret: "secret",
  sync: oneOf("always", "interval", "never"),
  users: {
    expected: "an object of one or more names with passwords that are not empty",
    test: (value) =>
      isTable(value) && Object.keys(value).length > 0 && Object.values(value).every(TEXT.test),
  },
  allowAnonymous: "boolean",
  version: versionRule(RABBITMQ_VERSIONS),
  kafkaVersion: versionRule(KAFKA_VERSIONS),
  vhosts: "strings",
  definitions: "any",
  topics: "object",
  kafkaConfigs: "object",
  rebalanceDelayMs: integer(0),
  advertised: "object",
  autoCreateTopics: "boolean",
  delayAutoCreate: "boolean",
  defaultPartitions: integer(1, 10_000),
  maxReplicationFactor: integer(1),
  reportedReplicas: oneOf("all", "requested"),
  replication: "object",
  tls: "object",
  limits: "object",
  log: "log",
  clock: "clock",
  clientClock: "clock",
  signal: "signal",
};
const POLICY = {
  guards: ["users", "password"],
  aliases: { amqpPort: "port", host: "hostname", data: "dataDir" },
};

/** Checks all topics before the first is created. */
function checkTopics(options: BrokerOptions, most: number): void {
  const { topics = {}, defaultPartitions = 1, maxReplicationFactor = 1 } = options;
  let total = 0;
  for (const [name, given] of Object.entries(topics)) {
    const owner = `the topic ${name}`;
    const rules = { partitions: RULES.defaultPartitions, configs: "object" } as const;
    const { partitions = defaultPartitions, configs = {} } = checkOptions(owner, given, rules);
    const changes = Object.entries(configs).map(([name, value]) => ({ name, value: `${value}` }));
    total += partitions;
    try {
      checkName(name);
      changeConfigs({}, changes, maxReplicationFactor);
      if (total > most) throw new Error(`there can be at most ${most} partitions`);
    } catch (cause) {
      throw new TypeError(`Cannot use ${owner}: ${messageOf(cause)}`, { cause });
    }
  }
}

/** Checks `kafkaConfigs`, and fills in the options and limits that they stand for. */
function withKafkaConfigs(options: BrokerOptions): BrokerOptions {
  const changes = Object.entries(options.kafkaConfigs ?? {}).map(([name, value]) => ({
    name,
    value: `${value}`,
  }));
  try {
    const kafkaConfigs = changeBrokerConfigs({}, changes, false);
    const valuesOf = (target: "option" | "limit") =>
      Object.fromEntries(
        Object.entries(effectOf(kafkaConfigs, target)).map((
          [name, text],
        ) => [name, JSON.parse(text)]),
      );
    const limits = { ...valuesOf("limit"), ...defined(options.limits ?? {}) };
    return { ...valuesOf("option"), ...defined(options), limits, kafkaConfigs };
  } catch (cause) {
    throw new TypeError(`Cannot use ${OWNER}: ${messageOf(cause)}`, { cause });
  }
}

export function checkBrokerOptions(given: BrokerOptions): BrokerOptions & { limits: BrokerLimits } {
  const options = withKafkaConfigs(checkOptions(OWNER, given, RULES, POLICY));
  const { hostname = "127.0.0.1", dataDir, password, allowAnonymous, sync, replication, tls } =
    options;
  refuseBoth(OWNER, options, "password", "users");
  refuseLiteralSecrets("the broker", { password, users: options.users });
  const users = password === undefined ? options.users : { [DEFAULT_USER]: password };
  const refuse = (reason: string): never => {
    throw new TypeError(`Cannot use ${OWNER}: ${reason}`);
  };
  if (users && allowAnonymous) refuse('give "users" or "allowAnonymous", not both');
  if (!users && !allowAnonymous && !isLoopback(hostname)) {
    refuse(
      `anyone who reaches ${hostname} could log in; give "password", "users" or "allowAnonymous"`,
    );
  }
  if (replication && dataDir) refuse('give "dataDir" or "replication", not both');
  const isClustered = (replication?.members.length ?? 1) > 1;
  if (isClustered && isAnyAddress(hostname) && !options.advertised?.hostname) {
    refuse(`a member of a cluster on ${hostname} needs an "advertised" hostname`);
  }
  if (sync && !dataDir) refuse('"sync" needs "dataDir"');
  if (isClustered && (options.topics || options.definitions)) {
    refuse('a member of a cluster takes no "topics" or "definitions"');
  }
  const defaults = {
    ...DEFAULT_BROKER_LIMITS,
    ...new RabbitVersion(options.version).limits,
    ...options.kafkaVersion !== undefined && { minSessionTimeoutMs: KAFKA_MIN_SESSION_TIMEOUT_MS },
  };
  const limits = checkLimits(OWNER, defaults, options.limits);
  checkTopics(options, limits.maxPartitions);
  return {
    ...options,
    users,
    advertised: checkOptions(OWNER, options.advertised, { hostname: TEXT, port: "port" }),
    tls: tls && checkServerTls(OWNER, tls),
    limits,
  };
}
