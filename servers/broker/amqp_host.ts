import { turnIfDue } from "../../_internal/event_loop.ts";
import {
  checkOptions,
  checkValue,
  type CustomRule,
  either,
  integer,
} from "../../_internal/options.ts";
import { NAME } from "./amqp/arguments.ts";
import type { Core, QueueInfo } from "./amqp/core.ts";
import type { BindingDefinition } from "./amqp/definitions.ts";
import { decodeTable, encodeTable, type FieldTable, isTable, NO_FIELDS } from "./amqp/fields.ts";
import {
  changeProperties,
  MAX_PROPERTY_BYTES,
  MAX_TTL_MS,
  type Message,
  type MessageProperties,
  NO_PROPERTIES,
  ttlOf,
  withHeaders,
} from "./amqp/message.ts";
import type { Destination, Outcome, QueuePort } from "./amqp/queue_port.ts";
import type { VirtualHost } from "./amqp/topology.ts";
import { AmqpError, describe } from "./amqp/errors.ts";
import { type ConsumeOptions, QueueConsumer } from "./queue_consumer.ts";
import { ERROR_HEADER, QueuedMessage, RETRIES_HEADER } from "./queued_message.ts";

/** Options of the declaration of a queue or an exchange. */
export interface DeclareOptions {
  /** Whether it outlives a restart. Default: true. */
  durable?: boolean | undefined;
  /** Whether it is deleted with its last consumer, or an exchange with its last binding. */
  autoDelete?: boolean | undefined;
  /** RabbitMQ's arguments, such as `{ "x-message-ttl": 60_000 }`. */
  arguments?: FieldTable | undefined;
}

/** A binding from an exchange to a queue or to another exchange. */
export interface Binding {
  /** The exchange that messages come from. */
  source: string;
  /** The queue that they go to. */
  queue?: string | undefined;
  /** Or the exchange that they go to. */
  exchange?: string | undefined;
  /** The routing key, or a topic exchange's pattern. Default: empty. */
  routingKey?: string | undefined;
  /** The headers that a headers exchange matches. */
  arguments?: FieldTable | undefined;
}

/** A queue's name, or an exchange with a routing key. */
export type PublishTarget = string | { exchange: string; routingKey?: string | undefined };

/** Options of {@linkcode AmqpHost.publish}: the message's properties, and its delay. */
export interface PublishOptions extends MessageProperties {
  /** How long an exchange of the type `x-delayed-message`, or else its queues, hold it back. */
  delayMs?: number | undefined;
}

const TABLE: CustomRule = { expected: "a plain object", test: isTable };
const DECLARE_RULES = { durable: "boolean", autoDelete: "boolean", arguments: TABLE } as const;
const TARGET_RULES = { exchange: NAME, routingKey: NAME };
const BINDING_RULES = { ...TARGET_RULES, source: NAME, queue: NAME, arguments: TABLE };
const BODY = either("string", "bytes");
const PUBLISH_RULES = {
  contentType: NAME,
  contentEncoding: NAME,
  headers: TABLE,
  deliveryMode: integer(1, 2),
  priority: integer(0, 255),
  correlationId: NAME,
  replyTo: NAME,
  expiration: NAME,
  messageId: NAME,
  timestamp: { expected: "a Date", test: (value: unknown) => value instanceof Date && +value >= 0 },
  type: NAME,
  userId: NAME,
  appId: NAME,
  clusterId: NAME,
  delayMs: integer(0, MAX_TTL_MS),
};
const REDRIVE_BATCH = 64;

/** Returns a checked copy, which the caller cannot change. */
const copyOf = (table: FieldTable = NO_FIELDS): FieldTable => decodeTable(encodeTable(table));

/**
 * The queues and exchanges of one virtual host, without a socket. Clients of AMQP see the same ones.
 * Methods throw `AmqpError` where a client would get one.
 */
export class AmqpHost {
  readonly #core: Core;
  readonly #vhost: string;
  readonly #defaults: MessageProperties;

  /** @internal */
  constructor(core: unknown, vhost: string, defaults: MessageProperties = { deliveryMode: 2 }) {
    this.#defaults = defaults;
    this.#core = core as Core;
    this.#vhost = vhost;
  }

  get #host(): VirtualHost {
    if (this.#core.isClosing) throw new AmqpError("connection_forced", "The broker is closed");
    return this.#core.topology.host(this.#vhost);
  }

  #port(queue: string): QueuePort {
    return this.#core.queues.port(this.#host.queue(queue, ""));
  }

  #declaration(owner: string, name: string, options: DeclareOptions) {
    const checked = checkOptions(owner, options, DECLARE_RULES);
    const { durable = true, autoDelete = false } = checked;
    checkValue(owner, "name", name, NAME);
    return {
      vhost: this.#host.name,
      name,
      durable,
      autoDelete,
      arguments: copyOf(checked.arguments),
    };
  }

  /** Creates a queue unless an equal one exists, and returns its name. An empty name gets a new one. */
  async declareQueue(name: string, options: DeclareOptions = {}): Promise<string> {
    const declaration = this.#declaration("declareQueue()", name, options);
    return (await this.#core.declareQueue({ ...declaration, owner: "" }, "")).name;
  }

  /** Creates an exchange unless an equal one exists. */
  async declareExchange(
    name: string,
    type:
      | "direct"
      | "topic"
      | "fanout"
      | "headers"
      | "x-consistent-hash"
      | "x-delayed-message"
      | "x-kafka-topic",
    options: DeclareOptions = {},
  ): Promise<void> {
    const declaration = this.#declaration("declareExchange()", name, options);
    await this.#core.declareExchange({ kind: "exchange", ...declaration, type, internal: false });
  }

  /** Deletes a queue with its messages, if it exists. */
  async deleteQueue(name: string): Promise<void> {
    const host = this.#host;
    checkValue("deleteQueue()", "name", name, NAME);
    if (host.queues.has(name)) await this.#core.deleteQueue(host.queue(name, ""));
  }

  /** Deletes an exchange with its bindings, if it exists. */
  async deleteExchange(name: string): Promise<void> {
    const vhost = this.#host.name;
    checkValue("deleteExchange()", "name", name, NAME);
    await this.#core.catalog.change({ verb: "deleteExchange", vhost, name, ifUnused: false });
  }

  #binding(owner: string, binding: Binding): BindingDefinition {
    const checked = checkOptions(owner, binding, BINDING_RULES, { required: ["source"] });
    const { source, queue, exchange, routingKey = "" } = checked;
    if ((queue === undefined) === (exchange === undefined)) {
      throw new TypeError(`Cannot use ${owner}: give either "queue" or "exchange"`);
    }
    return {
      kind: "binding",
      vhost: this.#host.name,
      source,
      target: queue === undefined ? "exchange" : "queue",
      destination: queue ?? exchange!,
      routingKey,
      arguments: copyOf(checked.arguments),
    };
  }

  /** Adds a binding. */
  async bind(binding: Binding): Promise<void> {
    const definition = this.#binding("bind()", binding);
    await this.#core.catalog.change({ verb: "declare", definition, owner: "" });
  }

  /** Removes a binding, if it exists. */
  async unbind(binding: Binding): Promise<void> {
    const definition = this.#binding("unbind()", binding);
    await this.#core.catalog.change({ verb: "unbind", definition, owner: "" });
  }

  /**
   * Publishes a message, and resolves with the number of queues and topics once they have stored it.
   * For one that an exchange holds back, it is the number that are bound now.
   *
   * @throws {AmqpError} `not_found` for an unknown queue or exchange; `resource_error` if the disk
   * is full, or if a queue refuses it or loses its leader. It may still be delivered then.
   */
  async publish(
    target: PublishTarget,
    body: string | Uint8Array,
    options: PublishOptions = {},
  ): Promise<number> {
    const [core, host] = [this.#core, this.#host];
    const { exchange, routingKey = "" } = typeof target === "string"
      ? { exchange: "", routingKey: checkValue("publish()", "target", target, NAME) }
      : checkOptions("publish()", target, TARGET_RULES, { required: ["exchange"] });
    const { delayMs = 0, ...properties } = checkOptions("publish()", options, PUBLISH_RULES);
    checkValue("publish()", "body", body, BODY);
    if (host.exchange(exchange).internal) {
      throw new AmqpError("access_refused", `cannot publish to internal exchange '${exchange}'`);
    }
    const time = core.clock.now();
    const message: Message = {
      exchange,
      routingKey,
      properties: changeProperties(NO_PROPERTIES, { ...this.#defaults, ...properties }),
      body: typeof body === "string" ? new TextEncoder().encode(body) : new Uint8Array(body),
      time,
      dueAt: delayMs && time + delayMs,
      ttlMs: ttlOf(properties),
      priority: properties.priority ?? 0,
    };
    const { maxMessageBytes } = core.limits;
    if (message.body.length > maxMessageBytes || message.properties.length > MAX_PROPERTY_BYTES) {
      const limits = `${maxMessageBytes} bytes of body or ${MAX_PROPERTY_BYTES} of properties`;
      throw new AmqpError("precondition_failed", `Cannot publish more than ${limits}`);
    }
    const headers = properties.headers ?? NO_FIELDS;
    const destinations = core.route(host, message, headers);
    if (destinations.size === 0 && typeof target === "string") host.queue(target, "");
    const count = core.reach(host, message, headers, destinations);
    await this.#send(destinations, message, headers);
    await turnIfDue();
    return count;
  }

  async #send(to: Set<Destination>, message: Message, headers: FieldTable): Promise<void> {
    const core = this.#core;
    if (core.alarm.isOn) throw new AmqpError("resource_error", "Cannot publish: the disk is full");
    const outcome = await new Promise<Outcome>((done) => core.send(to, message, headers, done));
    if (outcome === "stored") return;
    const reason = outcome === "rejected"
      ? `a queue has refused it${to.size > 1 ? ", though others may have it" : ""}`
      : "it could not be stored for certain, and may still be delivered";
    throw new AmqpError("resource_error", `Cannot publish the message: ${reason}`);
  }

  /** Returns a consumer of a queue, to loop over. */
  consume(queue: string, options: ConsumeOptions = {}): QueueConsumer {
    return new QueueConsumer(this.#core, this.#host.queue(queue, ""), options);
  }

  /** Lists the queues by name, with their counts. */
  async queues(): Promise<QueueInfo[]> {
    return await this.#core.listQueues(this.#host.name);
  }

  /** Returns the first ready messages of a queue, within about 1 MB, and leaves them there. */
  async peek(queue: string, limit = 20): Promise<QueuedMessage[]> {
    checkValue("peek()", "limit", limit, integer(1));
    return (await this.#port(queue).peek(limit)).map((message) => new QueuedMessage(message));
  }

  /** Removes the ready messages of a queue, and returns their number. */
  async purge(queue: string): Promise<number> {
    return await this.#port(queue).purge();
  }

  /**
   * Sends the dead letters that a queue has now back to the queues where they died, with their
   * retries reset, and returns their number. Other messages stay, as do those whose queue is gone.
   */
  async redrive(queue: string): Promise<number> {
    const [host, port] = [this.#host, this.#port(queue)];
    const kept: number[] = [];
    const sending: Promise<void>[] = [];
    let [count, failure] = [0, undefined as unknown];
    try {
      for (let left = (await port.counts(false)).ready; left > 0 && !failure; left--) {
        const got = await port.get();
        if (got === undefined) break;
        const origin = host.queues.get(new QueuedMessage(got.message).death?.queue ?? "");
        if (origin === undefined) kept.push(got.id);
        else {
          const reset = { [RETRIES_HEADER]: undefined, [ERROR_HEADER]: undefined };
          const time = this.#core.clock.now();
          const message = { ...withHeaders(got.message, reset), time, ttlMs: Infinity };
          const to = new Set([this.#core.queues.port(origin)]);
          sending.push(
            this.#send(to, message, NO_FIELDS).then(() => {
              count++;
              port.settle([got.id], "ack");
            }, (error) => {
              failure = error;
              kept.push(got.id);
            }),
          );
        }
        await (sending.length < REDRIVE_BATCH ? turnIfDue() : Promise.all(sending.splice(0)));
      }
    } finally {
      await Promise.all(sending);
      port.settle(kept, "release");
    }
    if (failure === undefined) return count;
    const message = `Cannot redrive all of ${describe("queue", { vhost: host.name, name: queue })}`;
    throw new AmqpError("resource_error", `${message}: ${count} were sent`, { cause: failure });
  }
}
