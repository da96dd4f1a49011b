import type { Log } from "../../../_internal/log.ts";
import type { Clock } from "../../../_internal/time.ts";
import type { Replication } from "../log/replication.ts";
import type { SaslMechanism } from "./protocol/sasl.ts";
import type { BrokerAddress } from "./address.ts";

/** Bounds on what Kafka's clients may ask of a broker. */
export interface KafkaLimits {
  /** The largest request, and the most that a compressed batch may expand to. Default: 64 MiB. */
  maxRequestBytes: number;
  /** The most records in the response to a fetch, beyond its first batch. Default: 16 MiB. */
  maxFetchBytes: number;
  /** The unfinished requests and unread responses of all clients together. Default: 256 MiB. */
  maxBufferedBytes: number;
  /** The time for a login, for the rest of a request, and for reading a response. Default: 60 s. */
  requestTimeoutMs: number;
  /** The time after which a silent connection is closed. Default: 10 minutes. */
  idleTimeoutMs: number;
  /** The partitions of all topics. Default: 10,000. */
  maxPartitions: number;
  /** The consumer groups, and likewise the transactional ids. Default: 100,000. */
  maxGroups: number;
  /** The members of a group. Default: 1,000. */
  maxGroupMembers: number;
  /** The shortest session that a member may ask for. Default: 1 ms, and with a `kafkaVersion` 6 s as in Kafka. */
  minSessionTimeoutMs: number;
  /** The session of a member with `group.protocol=consumer`. Default: 45 s. */
  consumerSessionTimeoutMs: number;
  /**
   * The heartbeat interval of such a member. A rebalance takes one step at each heartbeat. Kafka's
   * default is 5 s.
   *
   * @default {500}
   */
  consumerHeartbeatMs: number;
  /** The longest timeout that a transaction may ask for. Default: 15 minutes. */
  maxTransactionTimeoutMs: number;
  /** How long an empty group's offsets, and an unused transactional id, are kept. Default: 7 days. */
  groupRetentionMs: number;
}

/** The defaults of {@linkcode KafkaLimits}. */
export const DEFAULT_KAFKA_LIMITS: Readonly<KafkaLimits> = Object.freeze({
  maxRequestBytes: 2 ** 26,
  maxFetchBytes: 2 ** 24,
  maxBufferedBytes: 2 ** 28,
  requestTimeoutMs: 60_000,
  idleTimeoutMs: 600_000,
  maxPartitions: 10_000,
  maxGroups: 100_000,
  maxGroupMembers: 1_000,
  minSessionTimeoutMs: 1,
  consumerSessionTimeoutMs: 45_000,
  consumerHeartbeatMs: 500,
  maxTransactionTimeoutMs: 900_000,
  groupRetentionMs: 604_800_000,
});

/** Options of `KafkaService`, which the broker has checked. */
export interface KafkaServiceOptions {
  /** The logs: `standalone(store)`, or those of a cluster. */
  replication: Replication;
  /** Times sessions, transactions and retention. Connections and long polls keep real time. */
  clock?: Clock | undefined;
  /** The time of the clients, if `clock` jumps ahead of it. Default: `clock`. */
  clientClock?: Clock | undefined;
  /** Kafka's broker configs, of which it applies those that are defaults for topics. */
  configs?: Readonly<Record<string, string>> | undefined;
  /** The version of Kafka, in full. Without one, the broker has what any version has. */
  version?: string | undefined;
  /** Default: {@linkcode DEFAULT_KAFKA_LIMITS}. */
  limits?: Partial<KafkaLimits> | undefined;
  /** Hears of refused connections and of failures in the background. */
  log?: Log | undefined;
  /** Whether a client that asks for an unknown topic creates it. Default: true. */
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
  /** How long a group that was empty waits for further members. Default: 0. */
  rebalanceDelayMs?: number | undefined;
}

/** How one listener serves its connections. */
export interface KafkaListener {
  /** Returns a user's password. With it, clients must log in; without it, they cannot. */
  passwordOf?: ((user: string, mechanism: SaslMechanism) => string | undefined) | undefined;
  /**
   * Whether its streams are encrypted, which decides only the name that clients are told for it.
   */
  isSecure?: boolean | undefined;
  /** Turns the address of a broker's first listener into that of this kind. */
  mapAddress?: ((address: BrokerAddress) => BrokerAddress) | undefined;
}
