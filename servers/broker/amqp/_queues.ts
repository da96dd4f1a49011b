import { groupOf, type NewRecord, type Replication } from "../log/mod.ts";
import { Service } from "./_calls.ts";
import { isLasting, logNameOf, type QueueDefinition } from "./definitions.ts";
import { queueTypeOf } from "./arguments.ts";
import { DurableStore } from "./_durable_store.ts";
import { ForwardedQueue } from "./_forwarded_queue.ts";
import type { DiskAlarm } from "./_message_store.ts";
import { Queue, type QueueContext } from "./_queue.ts";
import type { QueuePort } from "./queue_port.ts";
import { QueueSessions, type Result, type SessionRequest } from "./_queue_sessions.ts";
import { type HeapBudget, TransientStore } from "./_transient_store.ts";

interface Entry {
  readonly definition: QueueDefinition;
  readonly context: QueueContext;
  /** In a cluster, also where this broker leads the queue. */
  readonly forwarded: ForwardedQueue | undefined;
  /** The queue, while this broker has its messages. */
  local?: Queue | undefined;
  /** The store of `local`, if that has a log. */
  store?: DurableStore | undefined;
  /** Set once that is recovered. */
  sessions?: QueueSessions | undefined;
}

/** Opens and closes the queues of the topology, and decides how each is reached. */
export class Queues {
  readonly #replication: Replication;
  readonly #context: QueueContext;
  readonly #alarm: DiskAlarm;
  readonly #budget: HeapBudget;
  readonly #run: string;
  readonly #isPersistent: boolean;
  readonly #service: Service<SessionRequest, Result[]> | undefined;
  /** By id. */
  readonly #entries = new Map<string, Entry>();
  readonly #stopListening: () => void;
  /** The recoveries of a single broker's start. */
  #starting: Promise<Queue>[] | undefined;
  #isClosed = false;

  constructor(
    replication: Replication,
    context: QueueContext,
    broker: { alarm: DiskAlarm; run: string; isPersistent: boolean },
  ) {
    this.#replication = replication;
    this.#context = context;
    this.#alarm = broker.alarm;
    this.#run = broker.run;
    this.#budget = { freeBytes: context.limits.maxTransientBytes };
    const isClustered = replication.members.length > 1;
    this.#isPersistent = broker.isPersistent || isClustered;
    if (!isClustered) this.#starting = [];
    else {
      this.#service = new Service<SessionRequest, Result[]>(replication, "amqp-queue")
        .handle((request, from) => this.#answer(request, from));
    }
    this.#stopListening = replication.onLeader((group) => {
      const entry = this.#entries.get(groupOf(group).replace("amqp:queue:", ""));
      if (entry === undefined) return;
      this.#lead(entry);
      entry.forwarded?.followLeader();
    });
    const { store } = replication;
    for (const name of store.names()) if (name.startsWith("amqp:transient:")) store.delete(name);
  }

  #answer(request: SessionRequest, from: number): Promise<Result[]> {
    const sessions = this.#entries.get(request.queue)?.sessions;
    if (sessions === undefined) throw new Error("This broker does not lead the queue");
    if (this.#alarm.isOn && request.operations?.some(({ verb }) => verb === "publish")) {
      throw new Error("The disk of the queue's leader is full");
    }
    return sessions.answer(request, from);
  }

  /** Waits until a single broker has recovered the queues that it was given so far. */
  async recovered(): Promise<void> {
    const starting = this.#starting ?? [];
    this.#starting = undefined;
    await Promise.allSettled(starting);
    for (const queue of await Promise.all(starting)) queue.start();
  }

  port(definition: QueueDefinition): QueuePort {
    const { forwarded, local } = this.#entries.get(definition.id)!;
    return forwarded ?? local!;
  }

  /** Returns the queues whose messages this broker has. */
  locals(): [QueueDefinition, Queue][] {
    return [...this.#entries.values()].flatMap(({ definition, local }) =>
      local ? [[definition, local]] : []
    );
  }

  /** Returns, by the name of a log, the records with which its copy keeps the transient messages. */
  recordsForCopy(): Map<string, NewRecord[]> {
    const byLog = new Map<string, NewRecord[]>();
    for (const { definition, store } of this.#entries.values()) {
      const records = store?.recordsForCopy() ?? [];
      if (records.length > 0) byLog.set(logNameOf(definition), records);
    }
    return byLog;
  }

  has(definition: QueueDefinition): boolean {
    return this.#entries.has(definition.id);
  }

  add(definition: QueueDefinition, own?: Pick<QueueContext, "release">): void {
    const context = { ...this.#context, ...own };
    const name = logNameOf(definition);
    const isLogged = isLasting(definition) && this.#isPersistent;
    const isHere = !isLogged && definition.run === this.#run;
    const leader = () => isLogged ? this.#replication.leader(name) : definition.home;
    const forwarded = this.#service && !isHere
      ? new ForwardedQueue(definition, this.#service, leader)
      : undefined;
    const entry: Entry = { definition, context, forwarded };
    this.#entries.set(definition.id, entry);
    if (isLogged) {
      this.#replication.join(name);
      this.#lead(entry);
    } else if (isHere) {
      const store = new TransientStore(this.#replication.store, name, this.#budget, this.#alarm);
      this.#serve(entry, entry.local = new Queue(definition, store, context));
    }
  }

  #serve(entry: Entry, queue: Queue): void {
    if (entry.local !== queue || this.#isClosed) return;
    entry.sessions = this.#service && new QueueSessions(queue);
    queue.start();
  }

  /** Builds a queue from its log, if this broker leads that. */
  #lead(entry: Entry): void {
    const log = entry.local ? undefined : this.#replication.writable(logNameOf(entry.definition));
    if (log === undefined || log.signal.aborted) return;
    // In a cluster every durable queue is replicated, as a quorum queue is.
    const isClassic = !this.#service && queueTypeOf(entry.definition.arguments) === "classic";
    const store = entry.store = new DurableStore(log, this.#alarm, isClassic);
    const queue = entry.local = new Queue(entry.definition, store, entry.context);
    log.signal.addEventListener("abort", () => {
      if (entry.forwarded === undefined) queue.fail(log.signal.reason);
      else if (entry.local === queue) this.#stop(entry, false);
    });
    if (log.endOffset === log.startOffset && !this.#starting) return this.#serve(entry, queue);
    const recovery = store.recover().then((returns) => queue.recover(store.live, returns));
    if (this.#starting) this.#starting.push(recovery.then(() => queue));
    else recovery.then(() => this.#serve(entry, queue), (error) => queue.fail(error));
  }

  #stop(entry: Entry, isDeleted: boolean): void {
    entry.local?.close(isDeleted);
    entry.sessions?.sweep(true);
    entry.local = entry.store = entry.sessions = undefined;
  }

  remove(definition: QueueDefinition): void {
    const entry = this.#entries.get(definition.id)!;
    entry.forwarded?.close(true);
    this.#stop(entry, true);
    this.#entries.delete(definition.id);
    if (!isLasting(definition) || !this.#isPersistent) return;
    (async () => await this.#replication.remove(logNameOf(definition)))().catch((error) =>
      this.#context.warn("cannot delete the log of a queue", { queue: definition.name, error })
    );
  }

  sweep(): void {
    for (const { forwarded, local, sessions } of this.#entries.values()) {
      forwarded?.sweep();
      sessions?.sweep();
      local?.sweep();
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#stopListening();
    for (const entry of this.#entries.values()) {
      entry.forwarded?.close(false);
      entry.local?.close(false);
      entry.sessions?.sweep(true);
      // Other brokers still reach this one, and must not begin new sessions.
      entry.sessions = undefined;
    }
  }
}
