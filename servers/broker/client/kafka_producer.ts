import { checkOptions, checkValue, integer, oneOf } from "../../../_internal/options.ts";
import { callerClock } from "../../../_internal/time.ts";
import { check, KafkaError } from "../kafka/protocol/kafka_error.ts";
import { type Compression, COMPRESSIONS } from "../log/compression.ts";
import { byTopic, checkPartitions, type Cluster } from "./cluster.ts";
import { type Outgoing, Sender } from "./_sender.ts";
import type { KafkaConsumer } from "./kafka_consumer.ts";
import type { KafkaCodecs, KafkaMessage, TopicOffset } from "./records.ts";

/** Options of `KafkaClient.producer()`. */
export interface KafkaProducerOptions<Key, Value> extends KafkaCodecs<Key, Value> {
  /** Default: `none`. */
  compression?: Compression | undefined;
  /** Makes a producer that sends in transactions only. It fences an older one with the same id. */
  transactionalId?: string | undefined;
  /** The broker aborts a transaction that takes longer. Default: 10 seconds. */
  transactionTimeoutMs?: number | undefined;
}

/** Options of {@linkcode KafkaProducer.transaction}. */
export interface KafkaTransactionOptions {
  /** Its offsets after all that it has polled are committed too. On a failure it is rewound. */
  consumer?: KafkaConsumer<unknown, unknown> | undefined;
}

const RULES = {
  compression: oneOf(...COMPRESSIONS),
  transactionalId: "string",
  transactionTimeoutMs: integer(1, 2 ** 31 - 1),
  key: "object",
  value: "object",
} as const;
const MESSAGE_RULES = {
  key: "any",
  value: "any",
  headers: "object",
  timestamp: integer(0),
  partition: integer(0, 2 ** 31 - 1),
} as const;
const MESSAGE_POLICY = { required: ["value"] };
const encoder = new TextEncoder();

/** Returns bytes that the caller can no longer change. */
function toBytes(name: string, data: unknown, codec?: { encode(data: never): Uint8Array }) {
  if (data === null || data === undefined) return null;
  const encoded = codec ? codec.encode(data as never) : data;
  if (typeof encoded === "string") return encoder.encode(encoded);
  return new Uint8Array(checkValue("send()", name, encoded as Uint8Array, "bytes"));
}

/** An idempotent producer: its retries write nothing twice, and keep each partition's order. */
export class KafkaProducer<Key = string | Uint8Array, Value = string | Uint8Array>
  implements AsyncDisposable {
  readonly #cluster: Cluster;
  readonly #options: KafkaProducerOptions<Key, Value>;
  readonly #sender: Sender;
  readonly #onClose: () => void;
  #state: "idle" | "open" | "busy" = "idle";
  #isClosed = false;

  /** @internal */
  constructor(cluster: unknown, options: KafkaProducerOptions<Key, Value>, onClose: () => void) {
    this.#options = checkOptions("producer()", options, RULES, { guards: ["transactionalId"] });
    this.#cluster = cluster as Cluster;
    this.#sender = new Sender(this.#cluster, this.#options);
    this.#onClose = onClose;
  }

  #encode(message: KafkaMessage<Key, Value>): Outgoing {
    const checked = checkOptions("send()", message, MESSAGE_RULES, MESSAGE_POLICY);
    const { key, value, headers, partition, timestamp = callerClock.now() } = checked;
    if (headers && Symbol.iterator in headers) {
      throw new TypeError('Cannot use send(): "headers" must be a plain object');
    }
    return {
      key: toBytes("key", key, this.#options.key),
      value: toBytes("value", value, this.#options.value),
      headers: headers &&
        Object.entries(headers).map(([name, data]) => [name, toBytes(name, data)]),
      timestamp,
      partition,
    };
  }

  /**
   * Sends records, and returns their places once they are durable. Concurrent calls are batched.
   *
   * @throws {KafkaError} With `isOutcomeUnknown`, some of the records may have been written.
   */
  async send(
    topic: string,
    messages: KafkaMessage<Key, Value> | readonly KafkaMessage<Key, Value>[],
  ): Promise<TopicOffset[]> {
    if (this.#isClosed) throw new KafkaError("closed", "Cannot send: the producer is closed");
    if (this.#options.transactionalId !== undefined && this.#state !== "open") {
      throw new KafkaError("invalid_txn_state", "Cannot send: call it inside transaction()");
    }
    let records;
    try {
      checkValue("send()", "topic", topic, "string");
      records = (Array.isArray(messages) ? messages : [messages]).map((one) => this.#encode(one));
    } catch (error) {
      this.#sender.failure ??= error;
      throw error;
    }
    return await this.#sender.send(topic, records);
  }

  async #addOffsets(owner: { transactionalId: string }, consumer: KafkaConsumer<unknown, unknown>) {
    const cluster = this.#cluster;
    const { offsets, ...member } = consumer.progress();
    if (offsets.length === 0) return false;
    await cluster.retry(async () => {
      const { groupId } = member;
      check("commit offsets", await cluster.coordinate(owner, "AddOffsetsToTxn", { groupId }));
    });
    await cluster.retry(async () => {
      const topics = byTopic(offsets, ({ partition, offset }) => ({ partition, offset }));
      const response = await cluster.coordinate(member, "TxnOffsetCommit", { ...owner, topics });
      checkPartitions("commit to", response);
    });
    return true;
  }

  /**
   * Runs a function, and commits all that it sends, or nothing if it throws or a send fails.
   *
   * @throws {KafkaError} `producer_fenced` once a newer producer has the id. With
   * `isOutcomeUnknown`, the commit may have happened. A rewound consumer goes on at the right place
   * either way.
   */
  async transaction<Result>(
    run: () => Result | Promise<Result>,
    options: KafkaTransactionOptions = {},
  ): Promise<Result> {
    const { consumer } = checkOptions("transaction()", options, { consumer: "object" });
    const [cluster, sender, { transactionalId }] = [this.#cluster, this.#sender, this.#options];
    if (transactionalId === undefined || this.#state !== "idle") {
      const reason = transactionalId ? "another is open" : "the producer has no transactionalId";
      throw new KafkaError("invalid_txn_state", `Cannot start a transaction: ${reason}`);
    }
    this.#state = "busy";
    let hasBegun = false;
    try {
      await sender.identify();
      [hasBegun, sender.failure, this.#state] = [true, undefined, "open"];
      sender.enlisted.clear();
      const result = await run();
      this.#state = "busy";
      await sender.idle();
      if (sender.failure !== undefined) throw sender.failure;
      const owner = { transactionalId, ...sender.identity };
      const hasOffsets = consumer !== undefined && await this.#addOffsets(owner, consumer);
      if (!hasOffsets && sender.enlisted.size === 0) return result;
      await cluster.retryWrite(async () => {
        check("commit", await cluster.coordinate(owner, "EndTxn", { isCommit: true }));
      });
      return result;
    } catch (error) {
      this.#state = "busy";
      await sender.idle();
      consumer?.rewind();
      sender.reset();
      // A new epoch aborts the transaction. If that fails too, its timeout does.
      if (hasBegun) await sender.identify().catch(() => {});
      throw error;
    } finally {
      this.#state = "idle";
    }
  }

  /** Waits for the sends that are under way, and refuses further ones. */
  async close(): Promise<void> {
    this.#isClosed = true;
    await this.#sender.idle();
    this.#onClose();
  }

  /** Calls {@linkcode KafkaProducer.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
