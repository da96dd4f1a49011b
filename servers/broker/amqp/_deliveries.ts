/** The consuming half of a channel: consumers, prefetch, and the deliveries that are not settled. */
import type { QueueDefinition } from "./definitions.ts";
import type { Link } from "./link.ts";
import type { Message } from "./message.ts";
import type { Consumer, Delivery, QueuePort, Settlement } from "./queue_port.ts";
import { AmqpError } from "./errors.ts";

interface Source {
  readonly port: QueuePort;
  readonly queue: QueueDefinition;
}

interface Subscriber extends Consumer, Source {
  readonly tag: string;
  readonly prefetch: number;
  unacknowledged: number;
  /** False until the client knows its tag, and after its end. */
  isActive: boolean;
}

interface Unsettled {
  readonly tag: number;
  readonly id: number;
  readonly source: Source;
  readonly subscriber: Subscriber | undefined;
  readonly sentAt: number;
}

export class Deliveries {
  /** The prefetch count of consumers that start from now on, and that of the channel; 0 for none. */
  prefetch = 0;
  sharedPrefetch = 0;
  isTransactional = false;
  readonly #link: Link;
  readonly #channel: number;
  readonly #subscribers = new Map<string, Subscriber>();
  /** By tag, in rising order. */
  #unsettled = new Map<number, Unsettled>();
  #uncommitted: [Unsettled[], Settlement][] = [];
  /** The deliveries that count against the shared prefetch; those of `basic.get` do not. */
  #prefetched = 0;
  #lastTag = 0;
  /** The client may still settle the deliveries up to this tag, which has no effect. */
  #forgottenTag = 0;
  #isClosed = false;
  /** The tags of consumers whose queue is gone, until the client is told. */
  readonly #cancelled: string[] = [];
  #holdsNotices = false;

  constructor(link: Link, channel: number) {
    this.#link = link;
    this.#channel = channel;
  }

  has(tag: string): boolean {
    return this.#subscribers.has(tag);
  }

  /** As from RabbitMQ, a client gets the response to its `queue.delete` before its `basic.cancel`. */
  holdNotices(holds: boolean): void {
    this.#holdsNotices = holds;
    if (holds || this.#isClosed) return;
    for (const consumerTag of this.#cancelled.splice(0)) {
      this.#link.out().method(this.#channel, "basic.cancel", { consumerTag, noWait: true });
    }
  }

  get consumers(): Subscriber[] {
    return [...this.#subscribers.values()];
  }

  get unsettledCount(): number {
    return this.#unsettled.size;
  }

  #sourceOf(queue: QueueDefinition): Source {
    return { port: this.#link.core.queues.port(queue), queue };
  }

  #room(): number {
    return this.#link.core.limits.maxUnacknowledged - this.#link.usage.unacknowledged;
  }

  /** Adds a consumer, and calls `announce` before its first delivery. */
  async consume(
    queue: QueueDefinition,
    options: Pick<Subscriber, "tag" | "noAck" | "exclusive" | "priority">,
    announce: () => void,
  ): Promise<void> {
    const link = this.#link;
    const { maxConsumers } = link.core.limits;
    if (link.usage.consumers >= maxConsumers) {
      throw new AmqpError("not_allowed", `a connection may have ${maxConsumers} consumers`);
    }
    const prefetch = this.prefetch || Infinity;
    const subscriber: Subscriber = {
      ...options,
      ...this.#sourceOf(queue),
      prefetch: this.prefetch,
      unacknowledged: 0,
      isActive: false,
      room: () => {
        if (!subscriber.isActive || link.isCongested) return 0;
        if (options.noAck) return Infinity;
        const shared = (this.sharedPrefetch || Infinity) - this.#prefetched;
        return Math.max(0, Math.min(prefetch - subscriber.unacknowledged, shared, this.#room()));
      },
      deliver: ({ id, message, redelivered }) => {
        this.send(options.tag, message, redelivered);
        if (!options.noAck) this.#remember(id, subscriber, subscriber);
      },
      cancelled: () => {
        if (!this.cancel(options.tag) || !link.takesCancel) return;
        this.#cancelled.push(options.tag);
        this.holdNotices(this.#holdsNotices);
      },
    };
    await subscriber.port.consume(subscriber);
    if (this.#isClosed) return subscriber.port.cancel(subscriber);
    this.#subscribers.set(options.tag, subscriber);
    link.usage.consumers++;
    subscriber.isActive = true;
    announce();
    if (link.host.queues.get(queue.name) === queue) subscriber.port.resume(subscriber);
    else subscriber.cancelled();
  }

  /** Writes a `basic.deliver`. */
  send(consumerTag: string, message: Message, redelivered: boolean): void {
    const { exchange, routingKey } = message;
    const fields = { consumerTag, deliveryTag: ++this.#lastTag, redelivered, exchange, routingKey };
    this.#link.out().method(this.#channel, "basic.deliver", fields);
    this.#content(message);
  }

  /** Writes a `basic.get-ok`. */
  sendGot({ message, redelivered }: Omit<Delivery, "id">, messageCount: number): void {
    const { exchange, routingKey } = message;
    const fields = {
      deliveryTag: ++this.#lastTag,
      redelivered,
      exchange,
      routingKey,
      messageCount,
    };
    this.#link.out().method(this.#channel, "basic.get-ok", fields);
    this.#content(message);
  }

  #content({ properties, body }: Message): void {
    this.#link.stats.delivered++;
    this.#link.out().content(this.#channel, properties, body, this.#link.frameMax);
  }

  #remember(id: number, source: Source, subscriber?: Subscriber): void {
    const tag = this.#lastTag;
    const sentAt = this.#link.core.clock.now();
    this.#unsettled.set(tag, { tag, id, source, subscriber, sentAt });
    this.#link.usage.unacknowledged++;
    if (subscriber === undefined) return;
    subscriber.unacknowledged++;
    this.#prefetched++;
  }

  async get(queue: QueueDefinition, noAck: boolean): Promise<void> {
    if (!noAck && this.#room() <= 0) {
      const message =
        `a connection may have ${this.#link.usage.unacknowledged} unacknowledged messages`;
      throw new AmqpError("precondition_failed", message);
    }
    const source = this.#sourceOf(queue);
    const got = await source.port.get();
    if (this.#isClosed) return got && source.port.settle([got.id], "release");
    if (got === undefined) return this.#link.out().method(this.#channel, "basic.get-empty");
    this.sendGot(got, got.ready);
    if (noAck) source.port.settle([got.id], "ack");
    else this.#remember(got.id, source);
  }

  /** Tells whether there was such a consumer. */
  cancel(tag: string): boolean {
    const subscriber = this.#subscribers.get(tag);
    if (subscriber === undefined) return false;
    this.#subscribers.delete(tag);
    this.#link.usage.consumers--;
    subscriber.isActive = false;
    subscriber.port.cancel(subscriber);
    return true;
  }

  resume(): void {
    const [first] = this.#subscribers.values();
    if (first === undefined) return;
    const byPort = Map.groupBy(this.#subscribers.values(), ({ port }) => port);
    for (const [port, subscribers] of byPort) port.settle([], "ack", subscribers);
    // The first may have used up all the room, so the next time another one is first.
    if (this.#subscribers.delete(first.tag)) this.#subscribers.set(first.tag, first);
  }

  /** Handles `basic.ack`, `basic.nack` and `basic.reject`. */
  settle(tag: number, multiple: boolean, how: Settlement): void {
    const isAll = multiple && tag === 0;
    const last = this.#unsettled.get(tag);
    if (last === undefined && !isAll) {
      if (tag > 0 && tag <= this.#forgottenTag) return;
      throw new AmqpError("precondition_failed", `unknown delivery tag ${tag}`);
    }
    const entries = multiple ? [] : [last!];
    if (multiple) {
      for (const entry of this.#unsettled.values()) {
        if (entries.push(entry) > 0 && entry === last) break;
      }
    }
    for (const entry of entries) this.#unsettled.delete(entry.tag);
    if (this.isTransactional) this.#uncommitted.push([entries, how]);
    else this.#finish(entries, how);
  }

  /**
   * Like RabbitMQ, settles the messages of `basic.get` one by one and then those of each consumer by
   * its tag, which decides who gets what next. A closing channel gives all back at once.
   */
  #finish(entries: readonly Unsettled[], how: Settlement): void {
    if (entries.length === 1) return this.#settleGroup(entries, how);
    const tagOf = (group: Unsettled[]) => group[0]!.subscriber?.tag ?? "";
    const groups = [
      ...Map.groupBy(entries, ({ source }) => this.#isClosed ? source.port : source).values(),
    ];
    groups.sort((a, b) => tagOf(a) < tagOf(b) ? -1 : Number(tagOf(a) > tagOf(b)));
    for (const group of groups) this.#settleGroup(group, how);
  }

  #settleGroup(entries: readonly Unsettled[], how: Settlement): void {
    const wasFull = this.#room() <= 0;
    const wasSharedFull = this.sharedPrefetch > 0 && this.#prefetched >= this.sharedPrefetch;
    for (const { subscriber } of entries) {
      if (subscriber === undefined) continue;
      subscriber.unacknowledged--;
      this.#prefetched--;
    }
    this.#link.usage.unacknowledged -= entries.length;
    const { source, subscriber } = entries[0]!;
    // Under a shared prefetch the room goes to whoever has waited longest.
    const freed = subscriber && !wasSharedFull ? [subscriber] : undefined;
    source.port.settle(entries.map(({ id }) => id), how, freed);
    if (wasFull) this.#link.resume();
    else if (wasSharedFull) this.resume();
  }

  /** Drops the messages that are unsettled, and frees their part of the prefetch. */
  forget(): void {
    this.rollback();
    this.#forgottenTag = this.#lastTag;
    const entries = [...this.#unsettled.values()];
    this.#unsettled.clear();
    this.#finish(entries, "ack");
  }

  /** Requeues all that is unsettled. */
  recover(): void {
    const entries = [...this.#unsettled.values()];
    this.#unsettled.clear();
    this.#finish(entries, this.#isClosed ? "requeue" : "nack");
  }

  async commit(): Promise<void> {
    const ports = new Set<QueuePort>();
    for (const [entries, how] of this.#uncommitted.splice(0)) {
      for (const { source } of entries) ports.add(source.port);
      this.#finish(entries, how);
    }
    await Promise.all([...ports].map((port) => port.flush()));
  }

  rollback(): void {
    if (this.#uncommitted.length === 0) return;
    const entries = this.#uncommitted.splice(0).flatMap(([entries]) => entries)
      .concat([...this.#unsettled.values()]).sort((a, b) => a.tag - b.tag);
    this.#unsettled = new Map(entries.map((entry) => [entry.tag, entry]));
  }

  /** Throws if a delivery has waited too long for its acknowledgement. */
  checkTimeouts(): void {
    const { clock, limits, topology: { settings } } = this.#link.core;
    const now = clock.now();
    for (const { sentAt, source } of this.#unsettled.values()) {
      const own = settings.argumentsOf(source.queue)["x-consumer-timeout"] as number | undefined;
      const timeoutMs = own ?? limits.consumerTimeoutMs;
      if (now - sentAt <= timeoutMs) continue;
      throw new AmqpError(
        "precondition_failed",
        `delivery acknowledgement on channel ${this.#channel} timed out after ${timeoutMs} ms`,
      );
    }
  }

  close(): void {
    this.#isClosed = true;
    for (const subscriber of this.#subscribers.values()) subscriber.isActive = false;
    this.rollback();
    this.recover();
    // Only now, so that the successor of a single active consumer starts with what that one had.
    for (const tag of [...this.#subscribers.keys()]) this.cancel(tag);
  }
}
