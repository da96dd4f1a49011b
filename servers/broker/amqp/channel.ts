import { consumerPriority } from "./arguments.ts";
import { type Declaration, Declarations, refuseOnQuorum } from "./declarations.ts";
import { Deliveries } from "./_deliveries.ts";
import { encodeTable } from "./fields.ts";
import type { Link } from "./link.ts";
import { NO_PROPERTIES } from "./message.ts";
import type { Fields, Method, MethodName } from "./methods.ts";
import { Publisher } from "./_publisher.ts";
import { REPLY_QUEUE } from "./_replies.ts";
import { AmqpError, describe } from "./errors.ts";

/** The protocol cannot list queues, so `basic.get` of this name returns them, as a field table. */
export const LIST_QUEUE = "amq.groundwork.queues";

const refuse = (message: string): AmqpError => new AmqpError("precondition_failed", message);

/** A channel. It throws an `AmqpError` for a method that it refuses, and is then closed. */
export class Channel {
  readonly publisher: Publisher;
  readonly deliveries: Deliveries;
  /** Set when the broker has closed it, while the client's answer is awaited. */
  isClosed = false;
  readonly #link: Link;
  readonly #number: number;
  readonly #declarations: Declarations;
  #replyTag: string | undefined;

  constructor(link: Link, number: number) {
    this.#link = link;
    this.#number = number;
    this.publisher = new Publisher(link, number);
    this.deliveries = new Deliveries(link, number);
    this.#declarations = new Declarations(link);
  }

  /** Runs a method. The next one must wait for the promise, which the frequent ones do not need. */
  handle(method: Method): Promise<void> | void {
    if (this.publisher.isReceiving) {
      throw new AmqpError("unexpected_frame", `expected content, got ${method.name} instead`);
    }
    switch (method.name) {
      case "basic.publish":
        return this.publisher.begin(method);
      case "basic.ack":
        return this.deliveries.settle(method.deliveryTag, method.multiple, "ack");
      case "basic.nack":
      case "basic.reject": {
        const multiple = "multiple" in method && method.multiple;
        const how = method.requeue ? "nack" : "reject";
        return this.deliveries.settle(method.deliveryTag, multiple, how);
      }
      default:
        // A client that publishes and then asks expects to find its messages.
        return this.#link.stored(method.name === "channel.close")
          .then(() => this.isClosed ? undefined : this.#call(method));
    }
  }

  #answer(method: Method, fields: Partial<Fields<MethodName>> | void): void {
    if (this.isClosed || "noWait" in method && method.noWait) return;
    this.#link.out().method(this.#number, `${method.name}-ok` as MethodName, fields ?? {});
  }

  async #call(method: Method): Promise<void> {
    const { publisher, deliveries } = this;
    switch (method.name) {
      case "channel.close":
        publisher.confirm();
        this.close();
        await this.#link.core.catalog.idle();
        return this.#link.out().method(this.#number, "channel.close-ok");
      case "channel.flow":
        if (!method.active) throw new AmqpError("not_implemented", "active=false");
        return this.#answer(method, { active: true });
      case "basic.qos":
        if (method.prefetchSize !== 0) {
          throw new AmqpError("not_implemented", `prefetch_size!=0 (${method.prefetchSize})`);
        }
        deliveries[method.global ? "sharedPrefetch" : "prefetch"] = method.prefetchCount;
        this.#answer(method);
        return deliveries.resume();
      case "basic.consume":
        return this.#consume(method);
      case "basic.cancel":
        if (method.consumerTag === this.#replyTag) this.#stopReplies();
        deliveries.cancel(method.consumerTag);
        await this.#link.core.catalog.idle();
        return this.#answer(method, { consumerTag: method.consumerTag });
      // Some clients answer the broker's `basic.cancel`.
      case "basic.cancel-ok":
        return;
      case "basic.get":
        if (method.queue === LIST_QUEUE) return this.#listQueues();
        return deliveries.get(this.#declarations.source(method.queue), method.noAck);
      case "basic.recover":
      case "basic.recover-async":
        if (!method.requeue) throw new AmqpError("not_implemented", "requeue=false");
        if (method.name === "basic.recover") this.#answer(method);
        return deliveries.recover();
      case "confirm.select":
        if (publisher.mode === "transaction") throw refuse("cannot switch from tx to confirm mode");
        publisher.mode = "confirm";
        return this.#answer(method);
      case "tx.select":
        if (publisher.mode === "confirm") throw refuse("cannot switch from confirm to tx mode");
        publisher.mode = "transaction";
        deliveries.isTransactional = true;
        return this.#answer(method);
      case "tx.commit":
      case "tx.rollback": {
        if (publisher.mode !== "transaction") throw refuse("channel is not transactional");
        // Messages first: a crash between the two then repeats work and loses none.
        for (const half of [publisher, deliveries]) {
          if (!this.isClosed) await half[method.name === "tx.commit" ? "commit" : "rollback"]();
        }
        return this.#answer(method);
      }
      default:
        if (!/^(exchange|queue)\.[a-z]+$/.test(method.name)) {
          throw new AmqpError("command_invalid", `unexpected method ${method.name}`);
        }
        deliveries.holdNotices(true);
        this.#answer(method, await this.#declarations.run(method as Declaration));
        return deliveries.holdNotices(false);
    }
  }

  #consume(method: Method<"basic.consume">): Promise<void> | void {
    const { noAck, exclusive } = method;
    const tag = method.consumerTag || `amq.ctag-${crypto.randomUUID()}`;
    if (this.deliveries.has(tag) || tag === this.#replyTag) {
      throw new AmqpError("not_allowed", `attempt to reuse consumer tag '${tag}'`);
    }
    const announce = () => this.#answer(method, { consumerTag: tag });
    if (method.queue !== REPLY_QUEUE) {
      const queue = this.#declarations.source(method.queue);
      const priority = consumerPriority(describe("queue", queue), method.arguments);
      if (this.deliveries.sharedPrefetch > 0) refuseOnQuorum(queue, "global qos");
      return this.deliveries.consume(queue, { tag, noAck, exclusive, priority }, announce);
    }
    if (this.#replyTag !== undefined) throw refuse("reply consumer already set");
    if (!noAck) throw refuse("reply consumer cannot acknowledge");
    this.#replyTag = tag;
    this.publisher.replyAddress = this.#link.core.replies.open((message) => {
      // No queue can hold it for a client that has stopped reading.
      if (!this.#link.isFlooded) this.deliveries.send(tag, message, false);
    });
    announce();
  }

  #stopReplies(): void {
    const { replyAddress } = this.publisher;
    if (replyAddress !== undefined) this.#link.core.replies.close(replyAddress);
    this.#replyTag = this.publisher.replyAddress = undefined;
  }

  async #listQueues(): Promise<void> {
    const { core, host } = this.#link;
    const body = encodeTable({ queues: await core.listQueues(host.name) });
    const route = { exchange: "", routingKey: LIST_QUEUE, properties: NO_PROPERTIES };
    const message = { ...route, body, time: 0, dueAt: 0, ttlMs: Infinity, priority: 0 };
    if (!this.isClosed) this.deliveries.sendGot({ message, redelivered: false }, 0);
  }

  /** Cancels the consumers, requeues their messages, and drops what is not committed. */
  close(): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.#stopReplies();
    this.publisher.close();
    this.deliveries.close();
  }
}
