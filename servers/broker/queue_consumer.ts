import { Deque } from "@std/data-structures";
import { backoffMs } from "../../_internal/backoff.ts";
import { checkOptions, either, integer, oneOf } from "../../_internal/options.ts";
import { turnIfDue } from "../../_internal/event_loop.ts";
import type { Core } from "./amqp/core.ts";
import { deadLetter } from "./amqp/dead_letter.ts";
import type { QueueDefinition } from "./amqp/definitions.ts";
import type { FieldTable } from "./amqp/fields.ts";
import { MAX_TTL_MS, type Message, withHeaders } from "./amqp/message.ts";
import type { Consumer, Delivery, Outcome, QueuePort } from "./amqp/queue_port.ts";
import { AmqpError, describe, notFound } from "./amqp/errors.ts";
import { ERROR_HEADER, QueuedMessage, RETRIES_HEADER } from "./queued_message.ts";

/** Options of `AmqpHost.consume()`. */
export interface ConsumeOptions {
  /** The messages that may be unacknowledged at once. Default: 16. */
  prefetch?: number | undefined;
  /** How often a message that has failed is tried again before it is dead-lettered. Default: 3. */
  retries?: number | undefined;
  /** The wait before the first retry. It doubles each time, less a random quarter. Default: 1 s. */
  backoffMs?: number | undefined;
  /** The longest such wait. Default: 10 minutes. */
  maxBackoffMs?: number | undefined;
  /** Closes the consumer when it aborts. */
  signal?: AbortSignal | undefined;
}

/** A message that a consumer has received, and must end with `ack()` or `fail()`. */
export interface ReceivedMessage extends QueuedMessage {
  /** Whether a consumer may have had it before without settling it. */
  readonly redelivered: boolean;
  /** Removes it from the queue. After the consumer has closed, it comes again instead. */
  ack(): void;
  /**
   * Schedules a retry or, after the last one, dead-letters it: to the queue's dead-letter exchange,
   * or else to the queue `NAME.dead`. The reason is kept in the header `x-error`.
   *
   * @throws {AmqpError} If it cannot be stored. It is requeued then.
   */
  fail(reason: unknown): Promise<void>;
}

const RULES = {
  prefetch: integer(1, 65_535),
  retries: either(integer(0), oneOf(Infinity)),
  backoffMs: integer(0, MAX_TTL_MS),
  maxBackoffMs: integer(0, MAX_TTL_MS),
  signal: "signal",
} as const;
const MAX_REASON_LENGTH = 1_000;

/**
 * A consumer in the broker's process. A loop over it ends when it or the broker is closed, and
 * throws `not_found` if the queue is deleted. Leaving the loop requeues what is not settled.
 */
export class QueueConsumer implements AsyncIterable<ReceivedMessage>, Disposable {
  readonly #core: Core;
  readonly #queue: QueueDefinition;
  readonly #port: QueuePort;
  readonly #options: ConsumeOptions;
  readonly #unseen = new Deque<Delivery>();
  readonly #unsettled = new Set<Delivery>();
  readonly #consumer: Consumer;
  #failing = 0;
  #started: Promise<void> | undefined;
  #waiter: PromiseWithResolvers<void> | undefined;
  #failure: AmqpError | undefined;
  #isClosed = false;

  /** @internal */
  constructor(core: unknown, queue: unknown, options: ConsumeOptions) {
    const { prefetch = 16, signal } = this.#options = checkOptions("consume()", options, RULES);
    this.#core = core as Core;
    this.#queue = queue as QueueDefinition;
    this.#port = this.#core.queues.port(this.#queue);
    this.#consumer = {
      noAck: false,
      exclusive: false,
      priority: 0,
      room: () =>
        this.#isClosed ? 0 : prefetch - this.#unseen.length - this.#unsettled.size - this.#failing,
      deliver: (delivery) => {
        this.#unseen.pushBack(delivery);
        this.#wake();
      },
      cancelled: () => {
        const { vhost, name } = this.#queue;
        if (!this.#core.isClosing) this.#failure = notFound("queue", vhost, name);
        this.close();
      },
    };
    if (signal?.aborted) this.#isClosed = true;
    else signal?.addEventListener("abort", this.#onAbort);
  }

  readonly #onAbort = (): void => this.close();

  #wake(): void {
    this.#waiter?.resolve();
    this.#waiter = undefined;
  }

  /** Yields the queue's messages. The consumer starts with the first loop. */
  async *[Symbol.asyncIterator](): AsyncIterator<ReceivedMessage> {
    try {
      if (this.#isClosed || this.#core.isClosing) return;
      await (this.#started ??= this.#port.consume(this.#consumer));
      if (!this.#isClosed) this.#port.resume(this.#consumer);
      while (!this.#isClosed) {
        const delivery = this.#unseen.popFront();
        if (delivery === undefined) await (this.#waiter ??= Promise.withResolvers()).promise;
        else yield this.#present(delivery);
        const turn = turnIfDue();
        if (turn) await turn;
      }
      if (this.#failure) throw this.#failure;
    } finally {
      this.close();
    }
  }

  #present(delivery: Delivery): ReceivedMessage {
    const message = new QueuedMessage(delivery.message);
    this.#unsettled.add(delivery);
    return Object.assign(message, {
      redelivered: delivery.redelivered,
      ack: () => {
        if (!this.#unsettled.delete(delivery)) return;
        this.#port.settle([delivery.id], "ack", [this.#consumer]);
      },
      fail: (reason: unknown) => this.#fail(delivery, message.attempt, reason),
    });
  }

  async #fail(delivery: Delivery, attempt: number, reason: unknown): Promise<void> {
    if (!this.#unsettled.delete(delivery)) return;
    const { retries = 3 } = this.#options;
    let outcome: Outcome = "failed";
    this.#failing++;
    try {
      const text = String(reason).slice(0, MAX_REASON_LENGTH);
      const headers: FieldTable = { [ERROR_HEADER]: text, [RETRIES_HEADER]: attempt };
      const message = withHeaders(delivery.message, headers);
      if (!this.#core.alarm.isOn) {
        outcome = await (attempt > retries ? this.#bury(message) : this.#retry(message, attempt));
      }
    } finally {
      this.#failing--;
      this.#port.settle([delivery.id], outcome === "stored" ? "ack" : "requeue", [this.#consumer]);
    }
    if (outcome === "stored") return;
    const message = `Cannot store a failed message of ${describe("queue", this.#queue)}`;
    throw new AmqpError("resource_error", message);
  }

  #retry(message: Message, attempt: number): Promise<Outcome> {
    const { backoffMs: baseMs = 1_000, maxBackoffMs: maxMs = 600_000 } = this.#options;
    const time = this.#core.clock.now();
    const dueAt = time + Math.ceil(backoffMs(attempt - 1, { baseMs, maxMs, jitter: 0.25 }));
    return new Promise((resolve) => this.#port.publish({ ...message, time, dueAt }, resolve));
  }

  async #bury(message: Message): Promise<Outcome> {
    const { vhost, name, durable } = this.#queue;
    const core = this.#core;
    const settings = core.topology.settings.argumentsOf(this.#queue);
    const send = (exchange: string, key: string | undefined) => {
      const death = { queue: name, reason: "rejected", now: core.clock.now() } as const;
      const letter = deadLetter(message, death, exchange, key);
      return new Promise<Outcome>((resolve) => core.forward(vhost, letter, resolve));
    };
    const exchange = settings["x-dead-letter-exchange"] as string | undefined;
    if (exchange !== undefined) {
      const outcome = await send(exchange, settings["x-dead-letter-routing-key"] as string);
      if (outcome !== "rejected") return outcome;
    }
    const fallback = { vhost, name: `${name}.dead`, durable, autoDelete: false, owner: "" };
    if (!core.topology.host(vhost).queues.has(fallback.name)) {
      await core.declareQueue({ ...fallback, arguments: {} }, "");
    }
    return await send("", fallback.name);
  }

  /** Stops, and requeues the messages that are not settled. */
  close(): void {
    this.#isClosed = true;
    this.#options.signal?.removeEventListener("abort", this.#onAbort);
    const idsOf = (deliveries: Iterable<Delivery>) => [...deliveries].map(({ id }) => id);
    const [seen, unseen] = [idsOf(this.#unsettled), idsOf(this.#unseen)];
    this.#unsettled.clear();
    this.#unseen.clear();
    this.#port.settle(seen, "requeue");
    this.#port.settle(unseen, "release");
    this.#port.cancel(this.#consumer);
    this.#wake();
  }

  /** Calls {@linkcode QueueConsumer.close}. */
  [Symbol.dispose](): void {
    this.close();
  }
}
