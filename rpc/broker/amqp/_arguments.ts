/**
 * The `x-` arguments of queues, exchanges, bindings and consumers. One that is unknown is refused.
 * Arguments with other names are the application's notes, and are only kept.
 */
import { didYouMean } from "../../../_internal/did_you_mean.ts";
import { type CustomRule, describeValue, integer, oneOf } from "../../../_internal/options.ts";
import { encodeTable, type FieldTable } from "./_fields.ts";
import { MAX_TTL_MS } from "./_message.ts";
import { AmqpError } from "./errors.ts";

export const ROUTING_TYPES: readonly string[] = ["direct", "topic", "fanout", "headers"];
/** Routes as its `x-delayed-type` does, and holds messages back for their `x-delay` header. */
export const DELAYED_TYPE = "x-delayed-message";
/** A topic exchange that is also the Kafka topic of its name. */
export const BRIDGE_TYPE = "x-kafka-topic";

const MAX_ARGUMENT_BYTES = 4_096;
export const NAME: CustomRule = {
  expected: "a string of at most 255 bytes",
  test: (value) =>
    typeof value === "string" &&
    (value.length < 86 || new TextEncoder().encode(value).length < 256),
};

type Rules = Readonly<Record<string, CustomRule>>;

export const QUEUE_RULES: Rules = {
  "x-message-ttl": integer(0, MAX_TTL_MS),
  "x-expires": integer(1, MAX_TTL_MS),
  "x-max-length": integer(0),
  "x-max-length-bytes": integer(0),
  "x-overflow": oneOf("drop-head", "reject-publish", "reject-publish-dlx"),
  "x-max-priority": integer(0, 255),
  "x-dead-letter-exchange": NAME,
  "x-dead-letter-routing-key": NAME,
  "x-delivery-limit": integer(-1),
  "x-single-active-consumer": oneOf(true, false),
  "x-consumer-timeout": integer(1),
  "x-queue-type": oneOf("classic", "quorum"),
  "x-dead-letter-strategy": oneOf("at-most-once", "at-least-once"),
  // Every queue keeps its backlog on disk, as both modes do since RabbitMQ 3.12.
  "x-queue-mode": oneOf("default", "lazy"),
};
export const EXCHANGE_RULES: Rules = {
  "alternate-exchange": NAME,
  "x-delayed-type": oneOf(...ROUTING_TYPES),
};
const CONSUMER_RULES: Rules = { "x-priority": integer(-(2 ** 31), 2 ** 31) };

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
  readonly consumerTimeoutMs: number | undefined;
}

function invalid(name: string, owner: string, reason: string): AmqpError {
  return new AmqpError("precondition_failed", `invalid arg '${name}' for ${owner}: ${reason}`);
}

function checkSize(owner: string, table: FieldTable): void {
  if (encodeTable(table).length <= MAX_ARGUMENT_BYTES) return;
  const message = `the arguments of ${owner} exceed ${MAX_ARGUMENT_BYTES} bytes`;
  throw new AmqpError("precondition_failed", message);
}

function check(owner: string, table: FieldTable, rules: Rules): void {
  checkSize(owner, table);
  for (const [name, value] of Object.entries(table)) {
    if (Object.hasOwn(rules, name)) {
      const { test, expected } = rules[name]!;
      if (!test(value)) {
        throw invalid(name, owner, `it must be ${expected}, not ${describeValue(value)}`);
      }
    } else if (name.startsWith("x-")) {
      throw invalid(name, owner, `it is not supported.${didYouMean(name, Object.keys(rules))}`);
    }
  }
}

export function checkQueueArguments(owner: string, table: FieldTable, isLasting: boolean): void {
  check(owner, table, QUEUE_RULES);
  if ("x-dead-letter-routing-key" in table && !("x-dead-letter-exchange" in table)) {
    throw invalid("x-dead-letter-routing-key", owner, "it needs 'x-dead-letter-exchange'");
  }
  if (table["x-queue-type"] === "quorum" && !isLasting) {
    throw invalid("x-queue-type", owner, "a quorum queue is durable, and not exclusive");
  }
}

export function checkExchangeArguments(owner: string, type: string, table: FieldTable): void {
  if (![...ROUTING_TYPES, DELAYED_TYPE, BRIDGE_TYPE].includes(type)) {
    throw new AmqpError("precondition_failed", `unknown exchange type '${type}'`);
  }
  check(owner, table, EXCHANGE_RULES);
  if (type === DELAYED_TYPE !== "x-delayed-type" in table) {
    throw invalid("x-delayed-type", owner, `the type '${DELAYED_TYPE}' needs it, and no other`);
  }
}

export function checkBindingArguments(owner: string, type: string, table: FieldTable): void {
  checkSize(owner, table);
  const { test, expected } = oneOf(undefined, "all", "any", "all-with-x", "any-with-x");
  if (type === "headers" && !test(table["x-match"])) {
    throw invalid("x-match", owner, `it must be ${expected}`);
  }
}

/** Checks a consumer's arguments, and returns its priority. */
export function consumerPriority(owner: string, table: FieldTable): number {
  check(owner, table, CONSUMER_RULES);
  return table["x-priority"] as number | undefined ?? 0;
}

/** Reads arguments that have been checked. */
export function queueSettings(table: FieldTable): QueueSettings {
  const get = <Value>(name: string, fallback: Value) => (table[name] ?? fallback) as Value;
  const deliveryLimit = get("x-delivery-limit", -1);
  return {
    ttlMs: get("x-message-ttl", Infinity),
    expiresMs: get("x-expires", Infinity),
    maxLength: get("x-max-length", Infinity),
    maxBytes: get("x-max-length-bytes", Infinity),
    overflow: get<QueueSettings["overflow"]>("x-overflow", "drop-head"),
    maxPriority: get("x-max-priority", 0),
    deadLetterExchange: get("x-dead-letter-exchange", undefined),
    deadLetterRoutingKey: get("x-dead-letter-routing-key", undefined),
    retriesDeadLetters: table["x-dead-letter-strategy"] === "at-least-once",
    deliveryLimit: deliveryLimit < 0 ? Infinity : deliveryLimit,
    countsDeliveries: deliveryLimit >= 0 || table["x-queue-type"] === "quorum",
    singleActiveConsumer: get("x-single-active-consumer", false),
    consumerTimeoutMs: get("x-consumer-timeout", undefined),
  };
}
