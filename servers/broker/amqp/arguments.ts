/**
 * RabbitMQ's arguments of queues, exchanges, bindings and consumers, and the keys of its policies, as of
 * the versions 3.10 to 4.0. As there, an unknown one is kept and has no effect; but a near miss is refused.
 *
 * A queue that a client declares must obey the restrictions of its type. Queues that `broker.amqp`
 * declares, and stored queues without `isStrict`, keep all their arguments, and clients may
 * declare them again unchanged.
 */
import { didYouMean } from "../../../_internal/did_you_mean.ts";
import { type CustomRule, describeValue, integer, oneOf } from "../../../_internal/options.ts";
import { checkHashArguments, checkWeight } from "./_consistent_hash.ts";
import { encodeTable, type FieldTable, floatsIn } from "./fields.ts";
import { MAX_TTL_MS } from "./message.ts";
import type { RabbitVersion } from "./version.ts";
import { AmqpError } from "./errors.ts";

/** Routes each message to one destination (_consistent_hash.ts). */
export const HASH_TYPE = "x-consistent-hash";
export const ROUTING_TYPES: readonly string[] = ["direct", "topic", "fanout", "headers", HASH_TYPE];
/** Routes as its `x-delayed-type` does, and holds messages back for their `x-delay` header. */
export const DELAYED_TYPE = "x-delayed-message";
/** A topic exchange that is also the Kafka topic of its name. */
export const BRIDGE_TYPE = "x-kafka-topic";

const DEFAULT_DELIVERY_LIMIT = 20;
const MAX_ARGUMENT_BYTES = 32_768;
export const NAME: CustomRule = {
  expected: "a string of at most 255 bytes",
  test: (value) =>
    typeof value === "string" &&
    (value.length < 86 || new TextEncoder().encode(value).length < 256),
};

interface Argument {
  readonly rule: CustomRule;
  /** The only type of queue that takes it. */
  readonly type?: "classic" | "quorum" | "stream";
  /** Whether it only tunes RabbitMQ's storage or replicas, and so has no effect. */
  readonly tunes?: true;
  /** Set if policies have it too, without `x-`: how its value and a policy's are combined. */
  readonly policy?: "least" | "argument";
  readonly isOnlyPolicy?: true;
}

type Arguments = Readonly<Record<string, Argument>>;

const COUNT = integer(0);
const FLAG = oneOf(true, false);
const ANY: CustomRule = { expected: "any value", test: () => true };
const TUNING = { tunes: true, policy: "argument" } as const;
const MIRRORING = { ...TUNING, rule: ANY, type: "classic", isOnlyPolicy: true } as const;
const STREAM = { ...TUNING, rule: ANY, type: "stream" } as const;

export const QUEUE_ARGUMENTS: Arguments = {
  "x-message-ttl": { rule: integer(0, MAX_TTL_MS), policy: "least" },
  "x-expires": { rule: integer(1, MAX_TTL_MS), policy: "least" },
  "x-max-length": { rule: COUNT, policy: "least" },
  "x-max-length-bytes": { rule: COUNT, policy: "least" },
  "x-overflow": {
    rule: oneOf("drop-head", "reject-publish", "reject-publish-dlx"),
    policy: "argument",
  },
  "x-dead-letter-exchange": { rule: NAME, policy: "argument" },
  "x-dead-letter-routing-key": { rule: NAME, policy: "argument" },
  "x-single-active-consumer": { rule: FLAG },
  "x-consumer-timeout": { rule: integer(1), policy: "least" },
  "x-queue-type": { rule: oneOf("classic", "quorum") },
  "x-queue-leader-locator": {
    ...TUNING,
    rule: oneOf("client-local", "balanced", "random", "least-leaders"),
  },
  "x-max-priority": { rule: integer(0, 255), type: "classic" },
  // Every queue keeps its backlog on disk, as both modes do since RabbitMQ 3.12.
  "x-queue-mode": { ...TUNING, rule: oneOf("default", "lazy"), type: "classic" },
  "x-queue-version": { ...TUNING, rule: oneOf(1, 2), type: "classic" },
  "x-queue-master-locator": { ...TUNING, rule: ANY, type: "classic" },
  "x-ha-mode": MIRRORING,
  "x-ha-params": MIRRORING,
  "x-ha-sync-mode": MIRRORING,
  "x-ha-sync-batch-size": MIRRORING,
  "x-ha-promote-on-failure": MIRRORING,
  "x-ha-promote-on-shutdown": MIRRORING,
  "x-delivery-limit": { rule: integer(-1), type: "quorum", policy: "least" },
  "x-dead-letter-strategy": {
    rule: oneOf("at-most-once", "at-least-once"),
    type: "quorum",
    policy: "argument",
  },
  "x-max-in-memory-length": { ...TUNING, rule: COUNT, type: "quorum", policy: "least" },
  "x-max-in-memory-bytes": { ...TUNING, rule: COUNT, type: "quorum", policy: "least" },
  "x-quorum-initial-group-size": { rule: integer(1), type: "quorum", tunes: true },
  "x-target-group-size": { ...TUNING, rule: integer(1), type: "quorum", isOnlyPolicy: true },
  "x-max-age": STREAM,
  "x-initial-cluster-size": STREAM,
  "x-stream-max-segment-size-bytes": STREAM,
  "x-stream-filter-size-bytes": STREAM,
};
export const EXCHANGE_ARGUMENTS: Arguments = {
  "alternate-exchange": { rule: NAME, policy: "argument" },
  "x-delayed-type": { rule: oneOf(...ROUTING_TYPES) },
};
const CONSUMER_ARGUMENTS: Arguments = {
  "x-priority": { rule: integer(-(2 ** 31), 2 ** 31) },
  "x-cancel-on-ha-failover": { rule: FLAG, tunes: true },
  "x-stream-offset": STREAM,
};

/** By the key that a policy uses. */
export const POLICY_KEYS: ReadonlyMap<string, Argument & { name: string }> = new Map(
  Object.entries({ ...QUEUE_ARGUMENTS, ...EXCHANGE_ARGUMENTS }).filter(([, one]) => one.policy)
    .map(([name, one]) => [name.replace(/^x-/, ""), { ...one, name }]),
);

/** The arguments of a queue, with `Infinity` for a limit that it lacks. */
export interface QueueSettings {
  readonly ttlMs: number;
  readonly expiresMs: number;
  readonly maxLength: number;
  readonly maxBytes: number;
  readonly overflow: "drop-head" | "reject-publish" | "reject-publish-dlx";
  readonly maxPriority: number;
  readonly deadLetterExchange: string | undefined;
  readonly deadLetterRoutingKey: string | undefined;
  /** Whether a dead letter that no queue takes is tried again, and not dropped. */
  readonly retriesDeadLetters: boolean;
  readonly deliveryLimit: number;
  /** Whether a redelivered message has the header `x-delivery-count`. */
  readonly countsDeliveries: boolean;
  readonly singleActiveConsumer: boolean;
  readonly isQuorum: boolean;
  /** Whether it has the two priorities of RabbitMQ 4's quorum queues, in place of `maxPriority`. */
  readonly hasFairPriorities: boolean;
}

function invalid(name: string, owner: string, reason: string): AmqpError {
  return new AmqpError("precondition_failed", `invalid arg '${name}' for ${owner}: ${reason}`);
}

function checkSize(owner: string, table: FieldTable): void {
  if (encodeTable(table).length <= MAX_ARGUMENT_BYTES) return;
  const message = `the arguments of ${owner} exceed ${MAX_ARGUMENT_BYTES} bytes`;
  throw new AmqpError("precondition_failed", message);
}

function known(all: Arguments, name: string): Argument | undefined {
  return Object.hasOwn(all, name) && !all[name]!.isOnlyPolicy ? all[name] : undefined;
}

/** With a queue's `type`, it refuses what RabbitMQ does for that. */
function check(owner: string, table: FieldTable, all: Arguments, type?: string): void {
  checkSize(owner, table);
  for (const [name, value] of Object.entries(table)) {
    const argument = known(all, name);
    if (argument === undefined) {
      const alike = Object.keys(all)
        .filter((one) => known(all, one) && Math.abs(one.length - name.length) < 3);
      const hint = name.startsWith("x-") && !Object.hasOwn(all, name) && didYouMean(name, alike);
      if (hint) throw invalid(name, owner, `it is not supported.${hint}`);
    } else if (argument.type === "stream" || type && (argument.type ?? type) !== type) {
      throw invalid(name, owner, `it needs the queue type ${argument.type}`);
    } else if (!argument.rule.test(value)) {
      const reason = `it must be ${argument.rule.expected}, not ${describeValue(value)}`;
      throw invalid(name, owner, reason);
    }
  }
}

/** Refuses a whole number that a client has sent as a floating-point one. */
export function refuseFloats(owner: string, table: FieldTable): void {
  const name = floatsIn(table).find((name) =>
    known(QUEUE_ARGUMENTS, name) || name === "x-priority"
  );
  if (name !== undefined) throw invalid(name, owner, "it must be an integer, not a double");
}

/** Returns the names of a queue's or an exchange's `x-` arguments that have no effect. */
export function inertArguments(kind: "queue" | "exchange", table: FieldTable): string[] {
  const all = kind === "queue" ? QUEUE_ARGUMENTS : EXCHANGE_ARGUMENTS;
  return Object.keys(table).filter((name) => {
    const argument = known(all, name);
    return name.startsWith("x-") && (argument === undefined || argument.tunes);
  });
}

export const queueTypeOf = (table: FieldTable): string => `${table["x-queue-type"] ?? "classic"}`;

/** Returns the names of the arguments that must be equal when a queue is declared again. */
export function comparedArguments(table: FieldTable): string[] {
  const own = queueTypeOf(table);
  return Object.entries(QUEUE_ARGUMENTS)
    .filter(([name, { type = own, isOnlyPolicy }]) =>
      !isOnlyPolicy && (type === own || name in table)
    )
    .map(([name]) => name).filter((name) => name !== "x-consumer-timeout");
}

export function checkQueueArguments(owner: string, table: FieldTable, isStrict: boolean): void {
  check(owner, table, QUEUE_ARGUMENTS);
  if (isStrict) check(owner, table, QUEUE_ARGUMENTS, queueTypeOf(table));
  if ("x-dead-letter-routing-key" in table && !("x-dead-letter-exchange" in table)) {
    throw invalid("x-dead-letter-routing-key", owner, "it needs 'x-dead-letter-exchange'");
  }
}

export function checkExchangeArguments(owner: string, type: string, table: FieldTable): void {
  if (![...ROUTING_TYPES, DELAYED_TYPE, BRIDGE_TYPE].includes(type)) {
    throw new AmqpError("precondition_failed", `unknown exchange type '${type}'`);
  }
  check(owner, table, EXCHANGE_ARGUMENTS);
  if (type === HASH_TYPE || table["x-delayed-type"] === HASH_TYPE) checkHashArguments(table);
  if (type === DELAYED_TYPE && !("x-delayed-type" in table)) {
    throw invalid("x-delayed-type", owner, `the type '${DELAYED_TYPE}' needs it`);
  }
}

export function checkBinding(owner: string, type: string, key: string, table: FieldTable): void {
  if (type === HASH_TYPE) checkWeight(key);
  checkSize(owner, table);
  const { test, expected } = oneOf(undefined, "all", "any", "all-with-x", "any-with-x");
  if (type === "headers" && !test(table["x-match"])) {
    throw invalid("x-match", owner, `it must be ${expected}`);
  }
}

/** Checks a consumer's arguments, and returns its priority. */
export function consumerPriority(owner: string, table: FieldTable): number {
  check(owner, table, CONSUMER_ARGUMENTS);
  refuseFloats(owner, table);
  return table["x-priority"] as number | undefined ?? 0;
}

/** Reads arguments that have been checked. */
export function queueSettings(
  table: FieldTable,
  version: RabbitVersion,
  isStrict = false,
): QueueSettings {
  const get = <Value>(name: string, fallback: Value) => (table[name] ?? fallback) as Value;
  const isQuorum = queueTypeOf(table) === "quorum";
  const isQuorumOf4 = isQuorum && version.has("4.0");
  const deliveryLimit = get("x-delivery-limit", isQuorumOf4 ? DEFAULT_DELIVERY_LIMIT : -1);
  const given = get<QueueSettings["overflow"]>("x-overflow", "drop-head");
  // RabbitMQ's quorum queues fall back to the default where they lack a mode.
  const overflow = isStrict && isQuorum && given === "reject-publish-dlx" ? "drop-head" : given;
  return {
    ttlMs: get("x-message-ttl", Infinity),
    expiresMs: get("x-expires", Infinity),
    maxLength: get("x-max-length", Infinity),
    maxBytes: get("x-max-length-bytes", Infinity),
    overflow,
    maxPriority: get("x-max-priority", 0),
    deadLetterExchange: get("x-dead-letter-exchange", undefined),
    deadLetterRoutingKey: get("x-dead-letter-routing-key", undefined),
    retriesDeadLetters: table["x-dead-letter-strategy"] === "at-least-once" &&
      (!isStrict || overflow === "reject-publish"),
    deliveryLimit: deliveryLimit < 0 ? Infinity : deliveryLimit,
    countsDeliveries: deliveryLimit >= 0 || isQuorum,
    singleActiveConsumer: get("x-single-active-consumer", false),
    isQuorum,
    hasFairPriorities: isQuorumOf4 && !("x-max-priority" in table),
  };
}
