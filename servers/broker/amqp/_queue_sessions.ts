/**
 * The leader's end of a forwarded queue. Each broker has one session with each queue that it uses.
 * It sends its operations in order, one request at a time, and polls for deliveries beside that.
 * When a session ends, its consumers go and its unsettled messages are requeued.
 */
import { sleep, systemClock } from "../../../_internal/time.ts";
import { type Refusal, refusalOf } from "./_calls.ts";
import { FieldReader, FieldWriter } from "./fields.ts";
import { type Message, readMessage, weightOf, writeMessage } from "./message.ts";
import type { Consumer, Delivery, Outcome, QueuePort, Settlement } from "./queue_port.ts";

export const POLL_MS = 1_000;
/** A broker that is silent for this long loses its consumers. */
const LEASE_MS = 8_000;
/** The size at which a request or a response is sent without what else is waiting. */
export const MAX_CALL_BYTES = 2 ** 20;

/** Credit counts from the consumer's start, so a late grant cannot add to an earlier one. */
export type Operation =
  | { verb: "publish"; messages: Uint8Array }
  | { verb: "consume"; consumer: number; exclusive: boolean; priority: number }
  | { verb: "credit"; consumer: number; count: number; bytes: number }
  | { verb: "cancel"; consumer: number }
  | { verb: "settle"; ids: readonly number[]; how: Settlement }
  | { verb: "get" | "flush" | "purge" }
  | { verb: "counts"; isUse: boolean }
  | { verb: "peek"; limit: number };

/** Without operations it is a poll. */
export type SessionRequest = {
  queue: string;
  session: string;
  isFirst: boolean;
  operations: Operation[] | undefined;
};

export type Result = { value?: unknown; refusal?: Refusal };

export function packMessages(messages: readonly Message[]): Uint8Array {
  const writer = new FieldWriter();
  for (const message of messages) writeMessage(writer, message);
  return writer.view();
}

export function unpackMessages(bytes: Uint8Array): Message[] {
  const messages: Message[] = [];
  for (const reader = new FieldReader(bytes); !reader.isAtEnd;) messages.push(readMessage(reader));
  return messages;
}

/** A delivery with the number of its consumer or, for `get`, that of the messages that are left. */
export type Addressed = readonly [number, Delivery];

function packDeliveries(deliveries: readonly Addressed[]): Uint8Array {
  const writer = new FieldWriter();
  for (const [number, { id, redelivered, message }] of deliveries) {
    writer.longlong(number);
    writer.longlong(id);
    writer.byte(Number(redelivered));
    writeMessage(writer, message);
  }
  return writer.view();
}

export function unpackDeliveries(bytes: Uint8Array): Addressed[] {
  const deliveries: Addressed[] = [];
  for (const reader = new FieldReader(bytes); !reader.isAtEnd;) {
    const [number, id, redelivered] = [reader.longlong(), reader.longlong(), reader.octet() > 0];
    deliveries.push([number, { id, redelivered, message: readMessage(reader) }]);
  }
  return deliveries;
}

interface Proxy extends Consumer {
  credit: { count: number; bytes: number };
}

class Session {
  readonly name: string;
  readonly #queue: QueuePort;
  readonly #consumers = new Map<number, Proxy>();
  readonly #unsettled = new Set<number>();
  readonly #outbox: Addressed[] = [];
  #poll: AbortController | undefined;
  #heardAt = 0;
  #hasEnded = false;

  constructor(name: string, queue: QueuePort) {
    this.name = name;
    this.#queue = queue;
  }

  get isOverdue(): boolean {
    return this.#consumers.size + this.#unsettled.size > 0 &&
      systemClock.monotonic() - this.#heardAt > LEASE_MS;
  }

  async poll(): Promise<Result[]> {
    this.#checkOpen();
    this.#heardAt = systemClock.monotonic();
    this.#poll = new AbortController();
    if (this.#outbox.length === 0) await sleep(POLL_MS, { signal: this.#poll.signal });
    this.#checkOpen();
    let count = 0;
    for (let bytes = 0; count < this.#outbox.length && bytes < MAX_CALL_BYTES; count++) {
      bytes += weightOf(this.#outbox[count]![1].message);
    }
    return [{ value: packDeliveries(this.#outbox.splice(0, count)) }];
  }

  #checkOpen(): void {
    if (this.#hasEnded) throw new Error("The session has ended");
  }

  /** Only publishes overlap with what follows them, since they wait for a majority. */
  async run(operations: readonly Operation[]): Promise<Result[]> {
    this.#heardAt = systemClock.monotonic();
    const results: Promise<Result>[] = [];
    for (const operation of operations) {
      this.#checkOpen();
      const result = this.#run(operation)
        .then((value) => ({ value }), (error) => ({ refusal: refusalOf(error) }));
      results.push(result);
      if (operation.verb === "publish") result.catch(() => {});
      else await result;
    }
    return Promise.all(results);
  }

  async #run(operation: Operation): Promise<unknown> {
    const queue = this.#queue;
    switch (operation.verb) {
      case "publish": {
        const outcomes = await Promise.all(
          unpackMessages(operation.messages).map((message) =>
            new Promise<Outcome>((resolve) => queue.publish(message, resolve))
          ),
        );
        if (outcomes.includes("failed")) throw new Error("The queue has lost its leader");
        return Uint8Array.from(outcomes, (outcome) => Number(outcome === "stored"));
      }
      case "consume": {
        const proxy = this.#proxy(operation);
        this.#consumers.set(operation.consumer, proxy);
        return queue.consume(proxy).catch((error) => {
          this.#consumers.delete(operation.consumer);
          throw error;
        });
      }
      case "credit": {
        const proxy = this.#consumers.get(operation.consumer);
        if (proxy === undefined) return;
        proxy.credit = operation;
        return queue.resume(proxy);
      }
      case "cancel": {
        const proxy = this.#consumers.get(operation.consumer);
        this.#consumers.delete(operation.consumer);
        return proxy && queue.cancel(proxy);
      }
      case "settle":
        return queue.settle(
          operation.ids.filter((id) => this.#unsettled.delete(id)),
          operation.how,
        );
      case "get": {
        const got = await queue.get();
        if (got === undefined) return;
        if (this.#hasEnded) queue.settle([got.id], "release");
        this.#checkOpen();
        this.#unsettled.add(got.id);
        return packDeliveries([[got.ready, got]]);
      }
      case "counts":
        return queue.counts(operation.isUse);
      case "peek":
        return packMessages(await queue.peek(operation.limit));
      default:
        return queue[operation.verb]();
    }
  }

  #proxy({ consumer, exclusive, priority }: Operation & { verb: "consume" }): Proxy {
    const sent = { count: 0, bytes: 0 };
    const proxy: Proxy = {
      noAck: false,
      exclusive,
      priority,
      credit: { ...sent },
      room: () => sent.bytes < proxy.credit.bytes ? proxy.credit.count - sent.count : 0,
      deliver: (delivery) => {
        sent.count++;
        sent.bytes += weightOf(delivery.message);
        this.#unsettled.add(delivery.id);
        if (this.#outbox.push([consumer, delivery]) === 1) this.#poll?.abort();
      },
      // The other broker learns of a deletion from the topology, and follows a new leader.
      cancelled: () => this.end(),
    };
    return proxy;
  }

  end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#poll?.abort();
    for (const proxy of this.#consumers.values()) proxy.credit = { count: 0, bytes: 0 };
    this.#queue.settle([...this.#unsettled], "requeue");
    for (const proxy of this.#consumers.values()) this.#queue.cancel(proxy);
  }
}

/** The sessions that other brokers, and this one, have with one queue. */
export class QueueSessions {
  readonly #queue: QueuePort;
  readonly #byBroker = new Map<number, Session>();

  constructor(queue: QueuePort) {
    this.#queue = queue;
  }

  answer(request: SessionRequest, from: number): Promise<Result[]> {
    if (request.isFirst) {
      this.#byBroker.get(from)?.end();
      this.#byBroker.set(from, new Session(request.session, this.#queue));
    }
    const session = this.#byBroker.get(from);
    if (session?.name !== request.session) throw new Error("The session has ended");
    return request.operations ? session.run(request.operations) : session.poll();
  }

  /** Ends the sessions of silent brokers, or all. */
  sweep(isClosing = false): void {
    for (const [broker, session] of this.#byBroker) {
      if (!isClosing && !session.isOverdue) continue;
      this.#byBroker.delete(broker);
      session.end();
    }
  }
}
