import { BinaryHeap } from "@std/data-structures";
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { type Clock, immediate, microtask, type Timer } from "../../../_internal/time.ts";
import { type QueueSettings, queueSettings } from "./arguments.ts";
import { Consumers } from "./_consumers.ts";
import { deadLetter, type DeathReason } from "./dead_letter.ts";
import type { QueueDefinition } from "./definitions.ts";
import type { FieldTable } from "./fields.ts";
import { detached, type Message, weightOf, withHeaders } from "./message.ts";
import { isFull, type MessageStore } from "./_message_store.ts";
import { OffsetSet } from "./_offset_set.ts";
import type {
  Consumer,
  Delivery,
  Destination,
  Outcome,
  QueueCounts,
  QueuePort,
  Settlement,
} from "./queue_port.ts";
import type { RabbitVersion } from "./version.ts";
import { AmqpError, describe, notFound } from "./errors.ts";
import type { AmqpLimits } from "./limits.ts";

/** Steps after which a queue lets others run. */
const STEPS_PER_TURN = 4_096;
/** The dead letters and due messages that may be on their way at once. */
const MAX_MOVING_BYTES = 2 ** 20;
const PEEK_BYTES = 2 ** 20;

/** RabbitMQ 4's quorum queues: a message from this priority on is high, and so many go before a normal one. */
const LEAST_HIGH_PRIORITY = 5;
const HIGH_PER_NORMAL = 2;

/** The things that a queue needs of its broker. */
export interface QueueContext {
  readonly clock: Clock;
  readonly limits: AmqpLimits;
  readonly version: RabbitVersion;
  /** Returns a queue's arguments, with those of its policies. */
  argumentsOf(queue: QueueDefinition): FieldTable;
  /** Routes a dead letter. One that reaches no queue is `rejected`. */
  forward(vhost: string, message: Message, done: (outcome: Outcome) => void): void;
  /** Takes the messages whose delay has ended, in place of the queue's tail. */
  readonly release?: (message: Message, reached: Set<Destination>) => Promise<Outcome>;
  /** Deletes a queue that has expired or lost its last consumer. */
  discard(queue: QueueDefinition): void;
  warn(message: string, details: object): void;
}

/** A message that leaves for a dead-letter exchange or, without a reason, for the queue's tail. */
interface Move {
  readonly id: number;
  readonly reason?: DeathReason;
  reached?: Set<Destination>;
}

/** A message that a quorum queue has taken back. It is next once those up to the id `after` have gone. */
interface Returned {
  readonly id: number;
  readonly after: number;
  readonly turn: number;
}

const byTurn = (a: Returned, b: Returned): number => a.after - b.after || a.turn - b.turn;

/** A queue, on the broker that has its messages. It knows them by their ids in the store. */
export class Queue implements QueuePort {
  readonly #definition: QueueDefinition;
  /** That of its own argument. A policy's holds only for the messages that come while it applies. */
  readonly #ttlMs: number;
  readonly #store: MessageStore;
  readonly #context: QueueContext;
  readonly #consumers: Consumers;
  /** The ready messages of each priority. One that is requeued finds its old place by its id. */
  readonly #lanes: (OffsetSet | undefined)[] = [];
  readonly #returned = new BinaryHeap<Returned>(byTurn);
  readonly #unsettled = new OffsetSet();
  readonly #delayed = new BinaryHeap<{ dueAt: number; id: number }>((a, b) =>
    a.dueAt - b.dueAt || a.id - b.id
  );
  readonly #moves = new Set<Move>();
  readonly #failedMoves: Move[] = [];
  /** The number of failed deliveries, for the messages that have had one. */
  #returns = new Map<number, number>();
  /** Messages up to this id are from before a restart, and may have been delivered then. */
  #lastRecovered = -1;
  #settings: QueueSettings;
  #isStarted = false;
  #lastId = -1;
  #turns = 0;
  #ready = 0;
  #readyBytes = 0;
  #movingBytes = 0;
  /** The messages that are being stored or moved. */
  #travelling = 0;
  #published = 0;
  #acknowledged = 0;
  #mayExpire = false;
  #isPumping = false;
  /** The messages of high priority that have left since the last normal one. */
  #highInARow = 0;
  #isMoveDue = false;
  #wakeAt = Infinity;
  #wakeTimer: Timer | undefined;
  #idleTimer: Timer | undefined;
  #ended: AmqpError | undefined;

  constructor(definition: QueueDefinition, store: MessageStore, context: QueueContext) {
    this.#definition = definition;
    this.#settings = queueSettings(definition.arguments, context.version, definition.isStrict);
    this.#ttlMs = this.#settings.ttlMs;
    this.#store = store;
    this.#context = context;
    this.#consumers = new Consumers(this.#settings.singleActiveConsumer);
  }

  /** Takes up the messages that the store has found, before the start. */
  async recover(ids: Iterable<number>, returns: Map<number, number>): Promise<void> {
    this.#returns = returns;
    for (const id of ids) {
      const message = this.#store.get(id);
      if (message.dueAt > 0) this.#delayed.push({ dueAt: message.dueAt, id });
      else this.#enter(id, message);
      this.#lastRecovered = id;
      const turn = turnIfDue();
      if (turn) await turn;
    }
  }

  /** Starts the timers, once the queues that may get its dead letters are there. */
  start(): void {
    this.#isStarted = true;
    this.#used();
    this.configure();
  }

  /** Follows the policies that apply now. */
  configure(): void {
    const { expiresMs } = this.#settings;
    const table = this.#context.argumentsOf(this.#definition);
    this.#settings = queueSettings(table, this.#context.version, this.#definition.isStrict);
    if (!this.#isStarted) return;
    if (this.#settings.expiresMs !== expiresMs) this.#used();
    this.#pump();
  }

  publish(message: Message, done: (outcome: Outcome) => void): void {
    if (this.#ended) return done(this.#lateOutcome());
    const isDelayed = message.dueAt > message.time;
    if (isDelayed && this.#delayed.length >= this.#context.limits.maxDelayedMessages) {
      return done("rejected");
    }
    this.#published++;
    const { ttlMs } = this.#settings;
    if (ttlMs < this.#ttlMs && ttlMs < message.ttlMs) message = { ...message, ttlMs };
    if (isDelayed || message.dueAt === 0) this.#add(message, done);
    else this.#add({ ...message, dueAt: 0 }, done, true);
  }

  /** A message for a deleted queue is confirmed, like one that was in it. */
  #lateOutcome(): Outcome {
    return this.#ended?.code === "not_found" ? "stored" : "failed";
  }

  #add(message: Message, done: (outcome: Outcome) => void, isConfirmed = false): void {
    this.#travelling++;
    this.#store.add(message, (id) => {
      this.#travelling--;
      done(
        id === undefined || this.#ended
          ? this.#lateOutcome()
          : this.#arrive(id, message, isConfirmed),
      );
    });
  }

  /** A delayed message was confirmed long ago, so a length limit cannot reject it now. */
  #arrive(id: number, message: Message, isConfirmed: boolean): Outcome {
    const { overflow, maxLength, maxBytes } = this.#settings;
    if (message.dueAt > 0) this.#delayed.push({ dueAt: message.dueAt, id });
    else if (
      overflow !== "drop-head" && !isConfirmed &&
      (this.#ready >= maxLength || this.#readyBytes + message.body.length > maxBytes)
    ) {
      if (overflow === "reject-publish") this.#remove(id);
      else this.#kill(id, "maxlen");
      return "rejected";
    } else {
      // A waiting consumer gets it whatever its TTL and the length limit are.
      const consumer = this.#ready === 0 ? this.#consumers.next() : undefined;
      if (consumer !== undefined) {
        this.#deliver(consumer, id, message);
        return "stored";
      }
      this.#enter(id, message);
    }
    this.#pump();
    return "stored";
  }

  #laneOf(message: Message): OffsetSet {
    const { hasFairPriorities, maxPriority } = this.#settings;
    const lane = hasFairPriorities
      ? Number(message.priority >= LEAST_HIGH_PRIORITY)
      : Math.min(message.priority, maxPriority);
    return this.#lanes[lane] ??= new OffsetSet();
  }

  /** With `after`, the message does not take its old place, but one behind that id. */
  #enter(id: number, message: Message, after?: number): void {
    if (after === undefined) this.#laneOf(message).add(id);
    else this.#returned.push({ id, after, turn: this.#turns++ });
    this.#lastId = Math.max(this.#lastId, id);
    this.#ready++;
    this.#readyBytes += message.body.length;
    this.#mayExpire ||= this.#expiryOf(message) < Infinity;
  }

  /** Takes the head out. */
  #leave(id: number, message: Message): void {
    const lane = this.#laneOf(message);
    if (!lane.delete(id)) this.#returned.pop();
    else this.#highInARow = lane === this.#lanes[0] ? 0 : this.#highInARow + 1;
    this.#readyBytes -= message.body.length;
    if (--this.#ready === 0) this.#mayExpire = false;
  }

  #head(): number {
    let priority = this.#lanes.length - 1;
    while (priority >= 0 && !this.#lanes[priority]?.size) priority--;
    let first = priority < 0 ? Infinity : this.#lanes[priority]!.first();
    const isNormalsTurn = this.#settings.hasFairPriorities && this.#highInARow >= HIGH_PER_NORMAL;
    if (isNormalsTurn && this.#lanes[0]?.size) first = Math.min(first, this.#lanes[0].first());
    const returned = this.#returned.peek();
    return returned !== undefined && returned.after < first ? returned.id : first;
  }

  /** Yields the ready messages in the order of their delivery. */
  *#readyIds(): Generator<number> {
    const returned = this.#returned.toArray().sort(byTurn).reverse();
    for (const lane of this.#lanes.toReversed()) {
      for (const id of lane ?? []) {
        while ((returned.at(-1)?.after ?? Infinity) < id) yield returned.pop()!.id;
        yield id;
      }
    }
    for (const { id } of returned.reverse()) yield id;
  }

  #expiryOf(message: Message): number {
    return message.time + Math.min(message.ttlMs, this.#ttlMs);
  }

  #remove(id: number): void {
    if (this.#returns.size > 0) this.#returns.delete(id);
    this.#store.remove(id);
  }

  #handOut(id: number, message: Message, alwaysCounts = false): Delivery {
    const count = this.#returns.size > 0 ? this.#returns.get(id) ?? 0 : 0;
    if (alwaysCounts || count > 0 && this.#settings.countsDeliveries) {
      message = withHeaders(message, { "x-delivery-count": count });
    }
    return { id, message, redelivered: count > 0 || id <= this.#lastRecovered };
  }

  #deliver(consumer: Consumer, id: number, message: Message): void {
    const delivery = this.#handOut(id, message);
    if (consumer.noAck) {
      this.#acknowledged++;
      this.#remove(id);
    } else this.#unsettled.add(id);
    consumer.deliver(delivery);
  }

  /** Does what is due, and tells whether the head is then fit to be delivered. */
  #pump(): boolean {
    if (this.#isPumping || this.#ended) return false;
    this.#isPumping = true;
    try {
      this.#releaseDue();
      for (let steps = 0; steps < STEPS_PER_TURN; steps++) {
        if (this.#step()) continue;
        this.#isPumping = false;
        return true;
      }
      // The flag stays set, so that only one continuation is ever pending.
      immediate(() => {
        this.#isPumping = false;
        this.#pump();
      });
    } catch (error) {
      this.fail(error);
    }
    return false;
  }

  /** Drops or delivers the head. As in RabbitMQ, a message expires only once it is there. */
  #step(): boolean {
    if (this.#ready === 0) return false;
    const { overflow, maxLength, maxBytes } = this.#settings;
    const id = this.#head();
    const expiry = this.#mayExpire ? this.#expiryOf(this.#store.get(id)) : Infinity;
    const isOver = overflow === "drop-head" &&
      (this.#ready > maxLength || this.#readyBytes > maxBytes);
    const isDead = isOver || expiry < Infinity && expiry <= this.#context.clock.now();
    const consumer = isDead ? undefined : this.#consumers.next();
    if (!isDead && consumer === undefined) {
      this.#wakeBy(expiry);
      return false;
    }
    const message = this.#store.get(id);
    this.#leave(id, message);
    if (consumer !== undefined) this.#deliver(consumer, id, message);
    else this.#kill(id, isOver ? "maxlen" : "expired");
    return true;
  }

  #releaseDue(): void {
    if (this.#delayed.length === 0) return;
    const now = this.#context.clock.now();
    while ((this.#delayed.peek()?.dueAt ?? Infinity) <= now) {
      this.#move({ id: this.#delayed.pop()!.id });
    }
    this.#wakeBy(this.#delayed.peek()?.dueAt ?? Infinity);
  }

  #wakeBy(time: number): void {
    if (time >= this.#wakeAt || this.#ended) return;
    const { clock } = this.#context;
    this.#wakeTimer?.cancel();
    this.#wakeAt = time;
    this.#wakeTimer = clock.after(time - clock.now(), () => {
      this.#wakeAt = Infinity;
      this.#pump();
    });
  }

  #kill(id: number, reason: DeathReason): void {
    if (this.#settings.deadLetterExchange === undefined) this.#remove(id);
    else this.#move({ id, reason });
  }

  #move(move: Move): void {
    this.#travelling++;
    this.#moves.add(move);
    this.#scheduleMoves();
  }

  /** Moves start from an empty stack, since they may lead back to this queue. */
  #scheduleMoves(turn?: Promise<void>): void {
    if (this.#isMoveDue || this.#moves.size === 0 || this.#ended) return;
    this.#isMoveDue = true;
    const run = () => {
      try {
        this.#startMoves();
      } catch (error) {
        this.fail(error);
      }
      this.#isMoveDue = false;
      if (this.#moves.size > 0 && this.#movingBytes < MAX_MOVING_BYTES) {
        this.#scheduleMoves(turnIfDue(STEPS_PER_TURN));
      }
    };
    if (turn) turn.then(run);
    else microtask(run);
  }

  /** A message is removed only after its copy is stored, so a crash can repeat it but not lose it. */
  #startMoves(): void {
    let startedBytes = this.#movingBytes;
    for (const move of this.#moves) {
      if (this.#ended || startedBytes >= MAX_MOVING_BYTES) return;
      this.#moves.delete(move);
      const { id, reason } = move;
      const message = this.#store.get(id);
      const weight = weightOf(message);
      startedBytes += weight;
      this.#movingBytes += weight;
      const done = (outcome: Outcome) => {
        this.#movingBytes -= weight;
        if (this.#ended) return;
        if (outcome === "failed" || outcome === "rejected" && this.#settings.retriesDeadLetters) {
          return void this.#failedMoves.push(move);
        }
        this.#travelling--;
        this.#remove(id);
        this.#scheduleMoves();
      };
      const now = this.#context.clock.now();
      const { release } = this.#context;
      const { deadLetterExchange: exchange, deadLetterRoutingKey: key } = this.#settings;
      if (release) release(message, move.reached ??= new Set()).then(done, () => done("failed"));
      else if (reason === undefined) this.#add({ ...message, time: now, dueAt: 0 }, done, true);
      // The policy that named the exchange has been deleted meanwhile.
      else if (exchange === undefined) done("stored");
      else {
        const { name: queue, vhost } = this.#definition;
        const letter = deadLetter(message, { queue, reason, now }, exchange, key);
        this.#context.forward(vhost, letter, done);
      }
    }
  }

  /** Restarts the time after which an unused queue expires. */
  #used(): void {
    const { expiresMs } = this.#settings;
    this.#idleTimer?.cancel();
    if (expiresMs === Infinity || this.#ended || this.#consumers.all.size > 0) return;
    this.#idleTimer = this.#context.clock.after(
      expiresMs,
      () => this.#context.discard(this.#definition),
    );
  }

  /** Waits until what is expired or over the limit has gone. */
  async #tidy(): Promise<void> {
    while (!this.#pump() && !this.#ended) await new Promise<void>(immediate);
    if (this.#ended) throw this.#ended;
  }

  consume(consumer: Consumer): Promise<void> {
    if (this.#ended) return Promise.reject(this.#ended);
    const { oldest } = this.#consumers;
    if (oldest !== undefined && (oldest.exclusive || consumer.exclusive)) {
      const message = `${describe("queue", this.#definition)} in exclusive use`;
      return Promise.reject(new AmqpError("access_refused", message));
    }
    this.#consumers.add(consumer);
    this.#used();
    return Promise.resolve();
  }

  resume(consumer: Consumer): void {
    this.#consumers.resume([consumer]);
    this.#pump();
  }

  cancel(consumer: Consumer): void {
    if (!this.#consumers.delete(consumer) || this.#ended) return;
    this.#used();
    if (this.#consumers.all.size > 0) this.#pump();
    else if (this.#definition.autoDelete) this.#context.discard(this.#definition);
  }

  async get(): Promise<Delivery & { ready: number } | undefined> {
    await this.#tidy();
    this.#used();
    if (this.#ready === 0) return undefined;
    const id = this.#head();
    const message = this.#store.get(id);
    this.#leave(id, message);
    this.#unsettled.add(id);
    this.#pump();
    return { ...this.#handOut(id, message, this.#settings.isQuorum), ready: this.#ready };
  }

  settle(ids: readonly number[], how: Settlement, freed?: Iterable<Consumer>): void {
    if (this.#ended) return;
    try {
      const own = ids.filter((id) => this.#unsettled.delete(id));
      for (const id of how === "reject" ? this.#byPriority(own) : own) {
        if (how === "ack") {
          this.#acknowledged++;
          this.#remove(id);
        } else if (how === "reject") this.#kill(id, "rejected");
        else if (how === "release") this.#enter(id, this.#store.get(id));
        else this.#requeue(id, how === "nack");
      }
    } catch (error) {
      return this.fail(error);
    }
    if (freed) this.#consumers.resume(freed);
    this.#pump();
  }

  #byPriority(ids: number[]): number[] {
    const { maxPriority } = this.#settings;
    if (maxPriority === 0) return ids;
    return ids.map((id) => ({ id, priority: Math.min(this.#store.get(id).priority, maxPriority) }))
      .sort((a, b) => b.priority - a.priority).map(({ id }) => id);
  }

  /** A quorum queue without a delivery limit puts what a client refuses last, so that the others get on. */
  #requeue(id: number, isRefused: boolean): void {
    const { deliveryLimit, countsDeliveries, isQuorum, maxPriority } = this.#settings;
    const count = (this.#returns.get(id) ?? 0) + 1;
    if (count > deliveryLimit) return this.#kill(id, "delivery_limit");
    this.#returns.set(id, count);
    if (countsDeliveries) this.#store.returned(id);
    const after = isRefused && deliveryLimit === Infinity ? this.#lastId : -1;
    this.#enter(id, this.#store.get(id), isQuorum && maxPriority === 0 ? after : undefined);
  }

  flush(): Promise<void> {
    return this.#ended?.code === "not_found" ? Promise.resolve() : this.#store.flush();
  }

  async purge(): Promise<number> {
    await this.#tidy();
    const count = this.#ready;
    this.#removeReady();
    // A purge is how one gets out of a full disk, so it succeeds there.
    await this.#store.flush().catch((error) => {
      if (!isFull(error)) throw error;
    });
    return count;
  }

  /** Copies the messages that are ready, unsettled or delayed, in the order of their arrival. */
  messages(): Message[] {
    const delayed = this.#delayed.toArray().map(({ id }) => id);
    const ids = [...this.#readyIds(), ...this.#unsettled, ...delayed];
    return ids.sort((a, b) => a - b).map((id) => detached(this.#store.get(id)));
  }

  /** Removes all messages that no consumer has, before it returns. Resolves when that is stored. */
  clear(): Promise<void> {
    const moves = [...this.#moves, ...this.#failedMoves.splice(0)];
    for (const { id } of [...moves, ...this.#delayed.toArray()]) this.#remove(id);
    this.#travelling -= moves.length;
    this.#moves.clear();
    this.#delayed.clear();
    this.#removeReady();
    return this.#store.flush();
  }

  #removeReady(): void {
    for (const id of this.#readyIds()) this.#remove(id);
    this.#lanes.length = 0;
    this.#returned.clear();
    this.#ready = this.#readyBytes = 0;
  }

  async counts(isUse: boolean): Promise<QueueCounts> {
    await this.#tidy();
    if (isUse) this.#used();
    return {
      ready: this.#ready,
      unacknowledged: this.#unsettled.size,
      pending: this.#delayed.length + this.#travelling,
      consumers: this.#consumers.all.size,
      published: this.#published,
      acknowledged: this.#acknowledged,
    };
  }

  async peek(limit: number): Promise<Message[]> {
    await this.#tidy();
    const messages: Message[] = [];
    let bytes = 0;
    for (const id of this.#readyIds()) {
      if (messages.length >= limit || bytes > PEEK_BYTES) break;
      messages.push(this.#store.get(id));
      bytes += weightOf(messages.at(-1)!);
    }
    return messages;
  }

  sweep(): void {
    if (this.#ended) return;
    this.#store.sweep();
    for (const move of this.#failedMoves.splice(0)) this.#moves.add(move);
    this.#scheduleMoves();
  }

  /** Stops a queue whose log cannot be read or written. The others go on. */
  fail(error: unknown): void {
    if (this.#ended) return;
    const { vhost, name: queue } = this.#definition;
    this.#context.warn("a queue has stopped", { vhost, queue, error });
    this.#end(`has stopped: ${(error as Error).message}`);
  }

  close(isDeleted: boolean): void {
    this.#end(isDeleted ? undefined : "is closed");
  }

  #end(reason: string | undefined): void {
    if (this.#ended) return;
    const { vhost, name } = this.#definition;
    this.#ended = reason === undefined
      ? notFound("queue", vhost, name)
      : new AmqpError("internal_error", `${describe("queue", this.#definition)} ${reason}`);
    this.#wakeTimer?.cancel();
    this.#idleTimer?.cancel();
    this.#store.close();
    for (const consumer of [...this.#consumers.all]) consumer.cancelled();
  }
}
