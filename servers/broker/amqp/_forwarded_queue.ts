/**
 * Queues that a client reaches through their leader in a cluster.
 *
 * Confirms keep their order on a channel, so a queue that is electing a leader delays the confirms
 * of other queues. `connection.blocked` tells only of the disk of the client's own broker.
 */
import { Deque } from "@std/data-structures";
import { microtask, systemClock, type Timer } from "../../../_internal/time.ts";
import { PATIENCE_MS, RETRY_MS, type Service } from "./_calls.ts";
import type { QueueDefinition } from "./definitions.ts";
import { type Message, weightOf } from "./message.ts";
import type {
  Consumer,
  Delivery,
  Outcome,
  QueueCounts,
  QueuePort,
  Settlement,
} from "./queue_port.ts";
import {
  MAX_CALL_BYTES,
  type Operation,
  packMessages,
  POLL_MS,
  type Result,
  type SessionRequest,
  unpackDeliveries,
  unpackMessages,
} from "./_queue_sessions.ts";
import { AmqpError, describe, notFound } from "./errors.ts";

/** The deliveries that may be on their way to one consumer. */
const WINDOW = 512;

/** An operation that waits to be sent. */
interface Task {
  /** Messages join the last publish until that is sent. */
  readonly operation: Operation | { verb: "publish"; list: Message[]; bytes: number };
  readonly expiresAt: number;
  /** Whether it means nothing in another session. */
  readonly isBound: boolean;
  resolve(value: unknown): void;
  reject(error: AmqpError): void;
}

interface Subscription {
  readonly number: number;
  /** Deliveries that have come while the consumer had no room. */
  readonly buffer: Deque<Delivery>;
  /** The deliveries that the consumer has been given in this session. */
  count: number;
  bytes: number;
  isStarted: boolean;
}

interface Session {
  readonly name: string;
  readonly leader: number;
  /** The leader's ids by ours, so that a late acknowledgement cannot hit another delivery. */
  readonly unsettled: Map<number, number>;
  isKnown: boolean;
  isPolling: boolean;
}

const ignore = (): void => {};

/**
 * A queue in a cluster, reached through a session with its leader (_queue_sessions.ts). When a call
 * fails, a new session sends unconfirmed messages again and renews the consumers, so clients see
 * duplicates and redeliveries but no error.
 */
export class ForwardedQueue implements QueuePort {
  readonly #definition: QueueDefinition;
  readonly #service: Service<SessionRequest, Result[]>;
  readonly #leader: () => number | undefined;
  readonly #subscriptions = new Map<Consumer, Subscription>();
  readonly #byNumber = new Map<number, Consumer>();
  readonly #owedCredit = new Set<Consumer>();
  #tasks: Task[] = [];
  #inFlight: Task[] = [];
  #openPublish: { task: Task; dones: ((outcome: Outcome) => void)[] } | undefined;
  #session: Session | undefined;
  #lastNumber = 0;
  #isDue = false;
  #ended: AmqpError | undefined;
  #retry: Timer | undefined;

  constructor(
    definition: QueueDefinition,
    service: Service<SessionRequest, Result[]>,
    leader: () => number | undefined,
  ) {
    this.#definition = definition;
    this.#service = service;
    this.#leader = leader;
  }

  #enqueue(
    operation: Task["operation"],
    isBound: boolean,
    resolve: Task["resolve"] = ignore,
    reject: Task["reject"] = ignore,
  ): Task {
    const expiresAt = systemClock.monotonic() + PATIENCE_MS;
    const task = { operation, isBound, expiresAt, resolve, reject };
    this.#openPublish = undefined;
    if (this.#ended) microtask(() => reject(this.#ended!));
    else this.#tasks.push(task);
    this.#schedule();
    return task;
  }

  #ask<Value>(operation: Operation, isBound = false): Promise<Value> {
    return new Promise((resolve, reject) =>
      this.#enqueue(operation, isBound, resolve as Task["resolve"], reject)
    );
  }

  #schedule(delayMs = 0): void {
    if (this.#isDue || this.#ended) return;
    this.#isDue = true;
    const run = () => {
      this.#isDue = false;
      this.#send();
    };
    if (delayMs > 0) this.#retry = systemClock.after(delayMs, run);
    else microtask(run);
  }

  #send(): void {
    if (this.#ended || this.#inFlight.length > 0) return;
    for (const consumer of this.#owedCredit) this.#grant(consumer);
    this.#owedCredit.clear();
    if (this.#tasks.length === 0) return;
    const leader = this.#leader();
    if (leader === undefined) return this.#schedule(RETRY_MS);
    const session = this.#session ??= {
      name: crypto.randomUUID(),
      leader,
      unsettled: new Map(),
      isKnown: false,
      isPolling: false,
    };
    const operations: Operation[] = [];
    for (let bytes = 0; operations.length < this.#tasks.length && bytes < MAX_CALL_BYTES;) {
      const { operation } = this.#tasks[operations.length]!;
      const isList = "list" in operation;
      bytes += isList ? operation.bytes : 100;
      operations.push(
        isList ? { verb: "publish", messages: packMessages(operation.list) } : operation,
      );
    }
    this.#openPublish = undefined;
    this.#inFlight = this.#tasks.splice(0, operations.length);
    this.#call(session, operations, (results) => {
      session.isKnown = true;
      for (const [index, task] of this.#inFlight.splice(0).entries()) {
        const { value, refusal } = results[index]!;
        if (refusal) task.reject(new AmqpError(refusal.code, refusal.message));
        else task.resolve(value);
      }
      this.#poll(session);
      this.#schedule();
    });
  }

  #call(
    session: Session,
    operations: Operation[] | undefined,
    take: (results: Result[]) => void,
  ): void {
    const { name, leader, isKnown } = session;
    const request = { queue: this.#definition.id, session: name, isFirst: !isKnown, operations };
    this.#service.call(leader, request, operations ? PATIENCE_MS : 6 * POLL_MS).then(
      (results) => session === this.#session && take(results),
      () => session === this.#session && this.#restart(),
    );
  }

  /** Polling also keeps the session alive, which matters only while it holds something. */
  #poll(session: Session): void {
    if (session.isPolling || this.#subscriptions.size + session.unsettled.size === 0) return;
    session.isPolling = true;
    this.#call(session, undefined, ([result]) => {
      const [consumers, strays] = [new Set<Consumer>(), [] as number[]];
      for (const [number, delivery] of unpackDeliveries(result!.value as Uint8Array)) {
        const consumer = this.#byNumber.get(number);
        const own = this.#adopt(delivery);
        if (consumer === undefined) strays.push(own.id);
        else {
          this.#subscriptions.get(consumer)!.buffer.pushBack(own);
          consumers.add(consumer);
        }
      }
      this.settle(strays, "release", consumers);
      session.isPolling = false;
      this.#poll(session);
    });
  }

  #adopt(delivery: Delivery): Delivery {
    this.#session!.unsettled.set(++this.#lastNumber, delivery.id);
    return { ...delivery, id: this.#lastNumber };
  }

  #unavailable(): AmqpError {
    const message = `${describe("queue", this.#definition)} is unavailable: it has no leader`;
    return new AmqpError("internal_error", message);
  }

  #restart(): void {
    const tasks = [...this.#inFlight.splice(0), ...this.#tasks.splice(0)];
    this.#session = undefined;
    this.#schedule(RETRY_MS);
    for (const [consumer, subscription] of this.#subscriptions) {
      subscription.buffer.clear();
      subscription.count = subscription.bytes = 0;
      if (!subscription.isStarted) continue;
      const operation = this.#consumeOperation(consumer);
      // Another consumer may have taken the queue for itself meanwhile.
      const reject = ({ code }: AmqpError) => code !== "internal_error" && consumer.cancelled();
      this.#tasks.push({ operation, isBound: true, expiresAt: Infinity, resolve: ignore, reject });
      this.#owedCredit.add(consumer);
    }
    this.#openPublish = undefined;
    this.#tasks = this.#tasks.concat(tasks.filter(({ isBound }) => !isBound));
    for (const task of tasks) if (task.isBound) task.reject(this.#unavailable());
    this.sweep();
  }

  /** Leaves a broker that no longer leads the queue, without waiting for its calls to fail. */
  followLeader(): void {
    const leader = this.#leader();
    if (leader !== undefined && leader !== (this.#session?.leader ?? leader)) this.#restart();
  }

  publish(message: Message, done: (outcome: Outcome) => void): void {
    if (this.#openPublish === undefined) {
      const dones: (typeof done)[] = [];
      const task = this.#enqueue(
        { verb: "publish", list: [], bytes: 0 },
        false,
        (stored) =>
          dones.forEach((done, i) => done((stored as Uint8Array)[i] ? "stored" : "rejected")),
        ({ code }) => dones.forEach((done) => done(code === "not_found" ? "stored" : "failed")),
      );
      this.#openPublish = { task, dones };
    }
    const operation = this.#openPublish.task.operation as { list: Message[]; bytes: number };
    operation.list.push(message);
    operation.bytes += weightOf(message);
    this.#openPublish.dones.push(done);
    if (this.#ended || operation.bytes >= MAX_CALL_BYTES) this.#openPublish = undefined;
  }

  #consumeOperation(consumer: Consumer): Operation {
    const { exclusive, priority } = consumer;
    const { number } = this.#subscriptions.get(consumer)!;
    return { verb: "consume", consumer: number, exclusive, priority };
  }

  consume(consumer: Consumer): Promise<void> {
    const number = ++this.#lastNumber;
    const buffer = new Deque<Delivery>();
    const subscription = { number, buffer, count: 0, bytes: 0, isStarted: false };
    this.#subscriptions.set(consumer, subscription);
    this.#byNumber.set(number, consumer);
    return new Promise((resolve, reject) =>
      this.#enqueue(this.#consumeOperation(consumer), false, () => {
        subscription.isStarted = true;
        resolve();
      }, (error) => {
        this.#subscriptions.delete(consumer);
        this.#byNumber.delete(number);
        reject(error);
      })
    );
  }

  #grant(consumer: Consumer): void {
    const subscription = this.#subscriptions.get(consumer);
    if (subscription === undefined) return;
    const count = subscription.count + Math.min(consumer.room(), WINDOW);
    const bytes = subscription.bytes + MAX_CALL_BYTES;
    const operation = { verb: "credit", consumer: subscription.number, count, bytes } as const;
    const task = { operation, isBound: true, expiresAt: Infinity };
    this.#openPublish = undefined;
    this.#tasks.push({ ...task, resolve: ignore, reject: ignore });
  }

  resume(consumer: Consumer): void {
    const subscription = this.#subscriptions.get(consumer);
    if (subscription === undefined) return;
    const handed: number[] = [];
    while (subscription.buffer.length > 0 && consumer.room() > 0) {
      const delivery = subscription.buffer.popFront()!;
      subscription.count++;
      subscription.bytes += weightOf(delivery.message);
      handed.push(delivery.id);
      consumer.deliver(delivery);
    }
    if (consumer.noAck) this.settle(handed, "ack");
    this.#owedCredit.add(consumer);
    this.#schedule();
  }

  cancel(consumer: Consumer): void {
    const subscription = this.#subscriptions.get(consumer);
    if (subscription === undefined) return;
    this.#subscriptions.delete(consumer);
    this.#byNumber.delete(subscription.number);
    this.#enqueue({ verb: "cancel", consumer: subscription.number }, false);
    this.settle([...subscription.buffer].map(({ id }) => id), "release");
  }

  get(): Promise<Delivery & { ready: number } | undefined> {
    return new Promise((resolve, reject) =>
      this.#enqueue({ verb: "get" }, false, (bytes) => {
        if (bytes === undefined) return resolve(undefined);
        const [ready, delivery] = unpackDeliveries(bytes as Uint8Array)[0]!;
        resolve({ ...this.#adopt(delivery), ready });
      }, reject)
    );
  }

  settle(ownIds: readonly number[], how: Settlement, freed: Iterable<Consumer> = []): void {
    const unsettled = this.#session?.unsettled;
    const ids = ownIds.flatMap((own) => unsettled?.get(own) ?? []);
    for (const own of ownIds) unsettled?.delete(own);
    if (ids.length > 0) {
      // A consumer that is closing must not be sent what it gives back.
      for (const consumer of how === "requeue" ? this.#subscriptions.keys() : []) {
        if (consumer.room() === 0) this.#grant(consumer);
      }
      const last = this.#tasks.at(-1)?.operation;
      if (last?.verb !== "settle" || last.how !== how || last.ids.length + ids.length > WINDOW) {
        this.#enqueue({ verb: "settle", ids, how }, true);
      } else (last.ids as number[]).push(...ids);
    }
    for (const consumer of freed) this.resume(consumer);
  }

  flush(): Promise<void> {
    return this.#ask({ verb: "flush" }, true);
  }

  purge(): Promise<number> {
    return this.#ask({ verb: "purge" });
  }

  counts(isUse: boolean): Promise<QueueCounts> {
    return this.#ask({ verb: "counts", isUse });
  }

  async peek(limit: number): Promise<Message[]> {
    return unpackMessages(await this.#ask({ verb: "peek", limit }));
  }

  sweep(): void {
    const now = systemClock.monotonic();
    const late = this.#tasks.filter(({ expiresAt }) => expiresAt < now);
    // A session whose leader answers is only slow.
    if (late.length === 0 || this.#session?.isKnown) return;
    this.#tasks = this.#tasks.filter(({ expiresAt }) => expiresAt >= now);
    this.#openPublish = undefined;
    for (const task of late) task.reject(this.#unavailable());
  }

  close(isDeleted: boolean): void {
    this.#retry?.cancel();
    const { vhost, name } = this.#definition;
    const error = this.#ended = isDeleted ? notFound("queue", vhost, name) : this.#unavailable();
    this.#session = this.#openPublish = undefined;
    for (const [consumer, { isStarted }] of [...this.#subscriptions]) {
      if (isStarted) consumer.cancelled();
    }
    for (const task of [...this.#inFlight.splice(0), ...this.#tasks.splice(0)]) task.reject(error);
  }
}
