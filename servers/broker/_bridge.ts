/**
 * Joins an exchange of the type `x-kafka-topic` and the topic of its name. A message that reaches
 * the exchange is appended to the topic, and a record from Kafka is routed by the exchange's
 * bindings, at least once. A consumer group keeps the position.
 *
 * The body is the record's value, and a tombstone becomes an empty body. The routing key is the
 * record's key; a key that is not UTF-8 of at most 255 bytes becomes empty. Numbers and times in
 * headers become text, and tables and arrays JSON. `content-type`, `content-encoding`,
 * `correlation-id`, `message-id` and `reply-to` travel as headers of these names. A message from
 * Kafka has its place in `x-kafka-partition` and `x-kafka-offset`. Headers beyond 62 KB are
 * replaced by `x-kafka-headers-dropped`.
 *
 * Bindings may run in a circle. The header `x-bridged-by` makes sure that a message still reaches
 * each queue and topic once.
 */
import { decodeUtf8 } from "../../_internal/bytes/utf8.ts";
import { sleep } from "../../_internal/time.ts";
import type { Core, CoreOptions, TopicLink } from "./amqp/core.ts";
import type { ExchangeDefinition } from "./amqp/definitions.ts";
import { encodeTable, type FieldValue, NO_BYTES, NO_FIELDS } from "./amqp/fields.ts";
import { changeProperties, decodeProperties, type Message, NO_PROPERTIES } from "./amqp/message.ts";
import type { Outcome } from "./amqp/queue_port.ts";
import type { KafkaClient, KafkaConsumer, KafkaProducer, KafkaRecord } from "./client/mod.ts";

/** The header of a record that the exchange has routed already, on its way in. */
const MAX_HEADER_BYTES = 63_488;
const MARK = "x-bridged-by";
const PROPERTY_HEADERS = Object.entries(
  {
    contentType: "content-type",
    contentEncoding: "content-encoding",
    correlationId: "correlation-id",
    messageId: "message-id",
    replyTo: "reply-to",
  } as const,
) as ["contentType", string][];
const RETRY_MS = 1_000;

const groupOf = ({ vhost, name }: ExchangeDefinition): string => `amqp-bridge:${vhost}:${name}`;

function headerOf(value: FieldValue | undefined): string | Uint8Array | null {
  if (value == null || typeof value === "string" || value instanceof Uint8Array) {
    return value ?? null;
  }
  if (value instanceof Date) return value.toJSON();
  if (typeof value !== "object") return String(value);
  return JSON.stringify(value, (_, item) => typeof item === "bigint" ? String(item) : item);
}

function shortText(bytes: Uint8Array | null | undefined): string | undefined {
  return bytes && bytes.length < 256 ? decodeUtf8(bytes, 0, bytes.length) : undefined;
}

function propertiesOf(record: KafkaRecord): Uint8Array {
  const own = { "x-kafka-partition": record.partition, "x-kafka-offset": record.offset };
  const theirs = Object.fromEntries(
    Object.entries(record.headers)
      .filter(([name]) => new TextEncoder().encode(name).length < 256)
      .map(([name, bytes]) => [name, bytes && (decodeUtf8(bytes, 0, bytes.length) ?? bytes)]),
  );
  const fits = encodeTable(theirs).length < MAX_HEADER_BYTES;
  return changeProperties(NO_PROPERTIES, {
    ...Object.fromEntries(
      PROPERTY_HEADERS.map(([to, from]) => [to, shortText(record.headers[from])]),
    ),
    headers: { ...fits ? theirs : { "x-kafka-headers-dropped": true }, ...own },
    deliveryMode: 2,
    timestamp: new Date(Math.max(0, record.timestamp)),
  });
}

class Link implements TopicLink {
  readonly #exchange: ExchangeDefinition;
  readonly #core: Core;
  readonly #producer: KafkaProducer;
  readonly #consumer: KafkaConsumer;
  readonly #closing = new AbortController();
  readonly #pumping: Promise<void>;

  constructor(exchange: ExchangeDefinition, core: Core, client: KafkaClient) {
    this.#exchange = exchange;
    this.#core = core;
    this.#producer = client.producer();
    this.#consumer = client.consumer({ groupId: groupOf(exchange), topics: [exchange.name] });
    this.#pumping = this.#pump();
  }

  publish(message: Message, done: (outcome: Outcome) => void): void {
    // A topic cannot hold a record back.
    if (message.dueAt > message.time) return done("rejected");
    const properties = decodeProperties(message.properties);
    const headers = Object.fromEntries([
      ...Object.entries(properties.headers ?? {}).map(([name, value]) => [name, headerOf(value)]),
      ...PROPERTY_HEADERS.map(([from, to]) => [to, properties[from]]).filter(([, value]) => value),
      [MARK, groupOf(this.#exchange)],
    ]);
    const { routingKey, body: value, time: timestamp } = message;
    this.#producer.send(this.#exchange.name, { key: routingKey || null, value, headers, timestamp })
      .then(() => done("stored"), (error) => {
        done(error.code === "message_too_large" ? "rejected" : "failed");
      });
  }

  async #pump(): Promise<void> {
    const { signal } = this.#closing;
    await this.#core.started;
    while (!signal.aborted) {
      try {
        const records = await this.#consumer.poll();
        while (this.#core.alarm.isOn && !signal.aborted) await sleep(RETRY_MS, { signal });
        if (signal.aborted) return;
        const outcomes = await Promise.all(records.map((record) => this.#route(record)));
        if (outcomes.includes("failed")) throw new Error("A queue cannot store its messages");
        await this.#consumer.commit();
      } catch (error) {
        if (signal.aborted) return;
        this.#core.log("warn", "cannot route a topic", { topic: this.#exchange.name, error });
        this.#consumer.rewind();
        await sleep(RETRY_MS, { signal });
      }
    }
  }

  #route(record: KafkaRecord): Promise<Outcome> | Outcome {
    const mark = record.headers[MARK];
    if (mark && decodeUtf8(mark, 0, mark.length) === groupOf(this.#exchange)) return "stored";
    const core = this.#core;
    const message = {
      exchange: this.#exchange.name,
      routingKey: shortText(record.key) ?? "",
      properties: propertiesOf(record),
      body: record.value ?? NO_BYTES,
      time: core.clock.now(),
      dueAt: 0,
      ttlMs: Infinity,
      priority: 0,
    };
    const { headers = NO_FIELDS } = decodeProperties(message.properties);
    const destinations = core.route(core.topology.host(this.#exchange.vhost), message, headers);
    destinations.delete(this);
    return new Promise((resolve) => core.send(destinations, message, headers, resolve));
  }

  async close(): Promise<void> {
    this.#closing.abort();
    await Promise.allSettled([this.#consumer.close(), this.#producer.close(), this.#pumping]);
  }
}

/** Returns the bridge to the topics that a client in this process reaches. */
export function bridgeTo(client: KafkaClient): CoreOptions["bridge"] {
  return {
    link: (exchange, core) => new Link(exchange, core, client),
    async prepare(exchange) {
      await client.createTopic(exchange.name);
      const [topic] = await client.topics([exchange.name]);
      const ends = topic!.partitions
        .map(({ partition, endOffset: offset }) => ({ topic: exchange.name, partition, offset }));
      // The group has members if another client has just declared the same exchange.
      await client.commit(groupOf(exchange), ends).catch((error) => {
        if (!/^(unknown_member_id|rebalance_in_progress)$/.test(error.code)) throw error;
      });
    },
  };
}
