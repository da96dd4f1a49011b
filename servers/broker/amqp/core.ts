/** The exchanges and queues of one broker, as its connections and the in-process library use them. */
import { Activity } from "../../common/activity.ts";
import { type Log, logEntry } from "../../../_internal/log.ts";
import { type Clock, microtask, systemClock, type Timer } from "../../../_internal/time.ts";
import type { Replication } from "../log/mod.ts";
import { BRIDGE_TYPE, DELAYED_TYPE, HASH_TYPE, inertArguments, queueTypeOf } from "./arguments.ts";
import { Catalog } from "./catalog.ts";
import { hashedPartOf } from "./_consistent_hash.ts";
import { cycleOf, keysIn } from "./dead_letter.ts";
import {
  type Definition,
  type ExchangeDefinition,
  keyOf,
  logNameOf,
  type QueueDefinition,
  routingTypeOf,
} from "./definitions.ts";
import type { Definitions } from "./definitions_file.ts";
import { delayOf, delayQueue, DueMessages, type Holder, holdIn } from "./_delays.ts";
import { type FieldTable, NO_FIELDS } from "./fields.ts";
import { decodeProperties, type Message, withHeaders } from "./message.ts";
import type { DiskAlarm } from "./_message_store.ts";
import type { Destination, Outcome, QueueCounts } from "./queue_port.ts";
import { Queues } from "./_queues.ts";
import { Replies, REPLY_QUEUE } from "./_replies.ts";
import type { Given } from "./settings.ts";
import { type Edit, Topology, type VirtualHost } from "./topology.ts";
import type { RabbitVersion } from "./version.ts";
import { AmqpError, describe } from "./errors.ts";
import type { AmqpLimits } from "./limits.ts";

const SWEEP_MS = 1_000;
const MAX_NOTED_ARGUMENTS = 100;

/** The Kafka topic of an exchange of the type `x-kafka-topic`. */
export interface TopicLink extends Destination {
  close(): Promise<void>;
}

export interface CoreOptions {
  readonly replication: Replication;
  /** Whether the logs outlive the process. */
  readonly isPersistent: boolean;
  readonly clock: Clock;
  readonly limits: AmqpLimits;
  readonly log: Log | undefined;
  readonly given: Given;
  readonly version: RabbitVersion;
  readonly bridge: {
    /** Creates an exchange's topic, and marks its end as the place from which records are routed. */
    prepare(exchange: ExchangeDefinition): Promise<void>;
    link(exchange: ExchangeDefinition, core: Core): TopicLink;
  };
}

/** A queue's declaration, as a client gives it. */
export type QueueRequest = Pick<
  QueueDefinition,
  "vhost" | "name" | "durable" | "autoDelete" | "owner" | "arguments" | "isStrict"
>;

/** A queue with its counts. */
export type QueueInfo = QueueCounts & {
  /** Its virtual host. */
  vhost: string;
  /** Its name. */
  name: string;
  /** Whether it outlives a restart. */
  durable: boolean;
  /** The arguments of its declaration. */
  arguments: FieldTable;
};

class Alarm implements DiskAlarm {
  readonly listeners: Set<() => void> = new Set();
  readonly #waiting = new Set<object>();

  get isOn(): boolean {
    return this.#waiting.size > 0;
  }

  set(store: object, isWaiting: boolean): void {
    const wasOn = this.isOn;
    if (isWaiting) this.#waiting.add(store);
    else if (wasOn) this.#waiting.delete(store);
    if (this.isOn !== wasOn) { for (const listener of this.listeners) listener(); }
  }
}

function withoutBcc(message: Message, headers: FieldTable): Message {
  return headers.BCC === undefined ? message : withHeaders(message, { BCC: undefined });
}

export class Core {
  readonly clock: Clock;
  readonly limits: AmqpLimits;
  readonly version: RabbitVersion;
  readonly isClustered: boolean;
  readonly topology: Topology;
  readonly catalog: Catalog;
  readonly queues: Queues;
  readonly replies: Replies;
  /** On while the disk is full. Nothing new may be published then. */
  readonly alarm: Alarm = new Alarm();
  /** The requests that the console shows. */
  readonly activity: Activity = new Activity();
  /** Called every second. */
  readonly sweepers: Set<() => void> = new Set();
  /** Called when settings have changed. */
  readonly settingListeners: Set<() => void> = new Set();
  /** Resolves when the queues are recovered, or the start has failed. */
  readonly started: Promise<void>;
  /** Set when a shutdown begins, before the connections are closed. */
  isClosing = false;
  readonly #start = Promise.withResolvers<void>();
  readonly #options: CoreOptions;
  readonly #topics = new Map<ExchangeDefinition, TopicLink>();
  /** The queues whose deletion has failed, and is tried again. */
  readonly #undeleted = new Set<QueueDefinition>();
  readonly #delayQueue: QueueDefinition;
  /** The arguments of which the log has said that they have no effect. */
  readonly #noted = new Set<string>();
  #hasNewSettings = false;
  #timer: Timer | undefined;

  constructor(options: CoreOptions) {
    const { replication, clock, limits, isPersistent } = this.#options = options;
    this.started = this.#start.promise;
    this.isClustered = replication.members.length > 1;
    this.clock = clock;
    this.limits = limits;
    this.version = options.version;
    this.topology = new Topology(limits, options.given, (edit) => this.#observe(edit));
    this.catalog = new Catalog(this.topology, replication, isPersistent);
    this.#delayQueue = delayQueue(replication.self, this.catalog.run);
    this.replies = new Replies(replication);
    this.queues = new Queues(replication, {
      clock,
      limits,
      version: this.version,
      argumentsOf: (queue) =>
        queue === this.#delayQueue ? NO_FIELDS : this.topology.settings.argumentsOf(queue),
      forward: (vhost, message, done) => this.forward(vhost, message, done),
      discard: (queue) => void this.discard(queue),
      warn: (message, details) => this.log("warn", message, details),
    }, { alarm: this.alarm, run: this.catalog.run, isPersistent });
    this.alarm.listeners.add(() =>
      this.alarm.isOn
        ? this.log("warn", "the disk is full: AMQP publishers are blocked")
        : this.log("info", "the disk has room again: AMQP publishers are unblocked")
    );
  }

  /** Recovers the topology and, on a single broker, the queues. */
  async start(): Promise<void> {
    try {
      this.catalog.open();
      const { members, store } = this.#options.replication;
      // In a cluster, the others need this broker's vote even if it has none of the messages.
      if (members.length > 1 || store.names().includes(logNameOf(this.#delayQueue))) {
        this.#openDelayQueue();
      }
    } finally {
      await this.queues.recovered().finally(this.#start.resolve);
    }
    this.#timer = systemClock.every(SWEEP_MS, () => this.#sweep()).unref();
  }

  log(level: "debug" | "info" | "warn" | "error", message: string, details: object = {}): void {
    this.#options.log?.(logEntry(level, message, { ...details }, this.clock));
  }

  #sweep(): void {
    this.queues.sweep();
    this.catalog.sweep().catch((error) => this.log("error", "cannot read the topology", { error }));
    for (const sweeper of this.sweepers) sweeper();
    for (const queue of [...this.#undeleted]) this.discard(queue);
  }

  /** Waits for the rest of a change, since a setting that is replaced is missing for a moment. */
  #applySettings(): void {
    if (this.#hasNewSettings) return;
    this.#hasNewSettings = true;
    microtask(() => {
      this.#hasNewSettings = false;
      for (const [, queue] of this.queues.locals()) queue.configure();
      for (const listener of this.settingListeners) listener();
    });
  }

  #noteInert({ kind, name, arguments: table }: QueueDefinition | ExchangeDefinition): void {
    for (const argument of inertArguments(kind, table)) {
      if (this.#noted.has(argument) || this.#noted.size >= MAX_NOTED_ARGUMENTS) continue;
      this.#noted.add(argument);
      this.log("info", `the argument ${argument} has no effect here`, { [kind]: name });
    }
  }

  #observe({ exists, definition }: Edit): void {
    if (definition.kind === "setting") return this.#applySettings();
    if (exists && definition.kind !== "binding") this.#noteInert(definition);
    if (definition.kind === "queue") this.queues[exists ? "add" : "remove"](definition);
    if (definition.kind !== "exchange") return;
    if (definition.type === DELAYED_TYPE) this.#openDelayQueue();
    if (definition.type !== BRIDGE_TYPE) return;
    if (exists) this.#topics.set(definition, this.#options.bridge.link(definition, this));
    else {
      this.#topics.get(definition)!.close();
      this.#topics.delete(definition);
    }
  }

  #openDelayQueue(): void {
    if (this.queues.has(this.#delayQueue)) return;
    const { release } = new DueMessages({
      refresh: () => this.started.then(() => this.catalog.refresh()),
      route: (holder, message) => this.#routeDue(holder, message),
      now: () => this.clock.now(),
    });
    this.queues.add(this.#delayQueue, { release });
  }

  #routeDue({ vhost, name }: Holder, message: Message) {
    const { headers = NO_FIELDS } = decodeProperties(message.properties);
    const host = this.topology.host(vhost);
    const destinations = this.route(host, { ...message, exchange: name }, headers, false);
    return { destinations, message: withoutBcc(message, headers) };
  }

  async declareExchange(definition: ExchangeDefinition): Promise<void> {
    const change = { verb: "declare", definition, owner: "" } as const;
    if (definition.type === BRIDGE_TYPE && this.topology.plan(change).length > 0) {
      await this.#options.bridge.prepare(definition);
    }
    await this.catalog.change(change);
  }

  /** Declares a queue, and names it if the request does not. */
  async declareQueue(request: QueueRequest, connection: string): Promise<QueueDefinition> {
    const id = crypto.randomUUID();
    const name = request.name || `amq.gen-${id}`;
    const place = { home: this.#options.replication.self, run: this.catalog.run };
    const current = this.topology.host(request.vhost).queues.get(name);
    if (current && await this.catalog.isOrphan(current)) await this.discard(current);
    const table = this.#withDefaultType(request, current);
    const definition = { ...request, kind: "queue", name, id, ...place, arguments: table } as const;
    await this.catalog.change({ verb: "declare", definition, owner: connection });
    return this.topology.host(request.vhost).queue(name, connection);
  }

  #withDefaultType(request: QueueRequest, current: QueueDefinition | undefined): FieldTable {
    const { vhost, name, durable, autoDelete, owner } = request;
    const type = this.topology.settings.get("vhosts", vhost, vhost)?.value.default_queue_type;
    const isFit = type === "quorum" && name !== "" && durable && !autoDelete && owner === "" &&
      (current === undefined || queueTypeOf(current.arguments) === type);
    return isFit ? { "x-queue-type": type, ...request.arguments } : request.arguments;
  }

  /** As RabbitMQ's import does, it replaces settings, and leaves anything else that exists as it is. */
  async declareMissing(definitions: readonly Definition[]): Promise<void> {
    for (const definition of definitions) {
      if (definition.kind === "setting") await this.catalog.change({ verb: "set", definition });
      else if (this.topology.definitions.has(keyOf(definition))) continue;
      else if (definition.kind === "queue") await this.declareQueue(definition, "");
      else if (definition.kind === "exchange") await this.declareExchange(definition);
      else {
        const owner = this.topology.host(definition.vhost).queues.get(definition.destination)
          ?.owner;
        await this.catalog.change({ verb: "declare", definition, owner: owner ?? "" });
      }
    }
  }

  /** Loads a `definitions.json` that has been checked. */
  async load({ declared, ignored }: Definitions): Promise<void> {
    await this.declareMissing(declared);
    if (ignored.length === 0) return;
    this.log("info", `skipped in the definitions, as RabbitMQ does: ${ignored.join("; ")}`);
  }

  /** Deletes a queue, and returns the number of its ready messages. */
  async deleteQueue(
    queue: QueueDefinition,
    { ifUnused = false, ifEmpty = false } = {},
  ): Promise<number> {
    const counts = await this.queues.port(queue).counts(false).catch((error) => {
      // A queue that has stopped can still be deleted.
      if ((ifUnused || ifEmpty) && error.code !== "not_found") throw error;
      return { ready: 0, pending: 0, consumers: 0 };
    });
    const obstacle = ifUnused && counts.consumers > 0
      ? "in use"
      : ifEmpty && counts.ready + counts.pending > 0 && "not empty";
    if (obstacle) {
      throw new AmqpError("precondition_failed", `${describe("queue", queue)} ${obstacle}`);
    }
    const { vhost, name, id } = queue;
    await this.catalog.change({ verb: "deleteQueue", vhost, name, id });
    return counts.ready;
  }

  /** Deletes a queue that nobody needs any more. A shutdown leaves auto-delete queues alone. */
  async discard(queue: QueueDefinition): Promise<void> {
    const { vhost, name, id } = queue;
    this.#undeleted.delete(queue);
    if (this.isClosing) return;
    await this.catalog.change({ verb: "deleteQueue", vhost, name, id })
      .catch(() => this.#undeleted.add(queue));
  }

  /** Lists the queues of one virtual host or of all, without those that do not answer. */
  async listQueues(only?: string): Promise<QueueInfo[]> {
    const queues = [...this.topology.definitions.values()]
      .filter((one) => one.kind === "queue").filter(({ vhost }) => vhost === (only ?? vhost));
    const results = await Promise.allSettled(queues.map(async (queue) => {
      const { vhost, name, durable } = queue;
      const counts = await this.queues.port(queue).counts(false);
      return { vhost, name, durable, arguments: { ...queue.arguments }, ...counts };
    }));
    return results.flatMap((result) => result.status === "fulfilled" ? [result.value] : [])
      .sort((a, b) => a.vhost.localeCompare(b.vhost) || a.name.localeCompare(b.name));
  }

  /** Returns the destinations of a message; without `mayHold`, those that it has if no exchange delays it. */
  route(
    host: VirtualHost,
    message: Message,
    headers: FieldTable,
    mayHold = true,
  ): Set<Destination> {
    const found = new Set<Destination>();
    const first = host.exchanges.get(message.exchange);
    if (first === undefined) return found;
    const keys = headers === NO_FIELDS
      ? [message.routingKey]
      : [message.routingKey, ...keysIn(headers.CC), ...keysIn(headers.BCC)];
    const exchanges = new Set<ExchangeDefinition>().add(first);
    for (const exchange of exchanges) {
      if (exchange.type === DELAYED_TYPE && mayHold && delayOf(message, headers) > 0) {
        found.add(holdIn(this.queues.port(this.#delayQueue), exchange, headers));
        continue;
      }
      if (exchange.type === BRIDGE_TYPE) found.add(this.#topics.get(exchange)!);
      const reach = (target: "queue" | "exchange", name: string) => {
        const next = target === "exchange" ? host.exchanges.get(name) : undefined;
        if (next !== undefined) exchanges.add(next);
        const queue = target === "queue" ? host.queues.get(name) : undefined;
        if (queue !== undefined) found.add(this.queues.port(queue));
      };
      const bindings = host.bindings.get(exchange.name);
      const type = routingTypeOf(exchange);
      let hasMatched = false;
      // In the other types, the keys play no part, or one text stands for them.
      const hashed = type === HASH_TYPE ? hashedPartOf(exchange.arguments, message, headers) : "";
      for (const key of type === "direct" || type === "topic" ? keys : [hashed]) {
        if (exchange.name === "") {
          if (key.startsWith(`${REPLY_QUEUE}.`)) found.add(this.replies.destination(key));
          else reach("queue", key);
        }
        for (const { target, destination } of bindings?.match(type, key, headers) ?? []) {
          hasMatched = true;
          reach(target, destination);
        }
      }
      if (hasMatched) continue;
      const alternate = this.topology.settings.argumentsOf(exchange)["alternate-exchange"];
      if (alternate !== undefined) reach("exchange", alternate as string);
    }
    return found;
  }

  /** Counts the queues and topics that a routed message reaches, or would if its delay ended now. */
  reach(
    host: VirtualHost,
    message: Message,
    headers: FieldTable,
    routed: Set<Destination>,
  ): number {
    return (delayOf(message, headers) > 0 ? this.route(host, message, headers, false) : routed)
      .size;
  }

  /** Gives a message to its destinations, and `done` the worst of their outcomes. */
  send(
    destinations: Set<Destination>,
    message: Message,
    headers: FieldTable,
    done: (outcome: Outcome) => void,
  ): void {
    if (destinations.size === 0) return done("stored");
    message = withoutBcc(message, headers);
    let left = destinations.size;
    let worst: Outcome = "stored";
    const one = left === 1 ? done : (outcome: Outcome) => {
      if (outcome !== "stored" && worst !== "failed") worst = outcome;
      if (--left === 0) done(worst);
    };
    for (const destination of destinations) destination.publish(message, one);
  }

  /** Routes a dead letter. One that reaches no queue is `rejected`. */
  forward(vhost: string, message: Message, done: (outcome: Outcome) => void): void {
    const host = this.topology.host(vhost);
    const { headers = NO_FIELDS } = decodeProperties(message.properties);
    const destinations = this.route(host, message, headers);
    if (destinations.size === 0) return done("rejected");
    for (const name of cycleOf(headers)) {
      const queue = host.queues.get(name);
      if (queue !== undefined) destinations.delete(this.queues.port(queue));
    }
    this.send(destinations, message, headers, done);
  }

  async close(): Promise<void> {
    this.#timer?.cancel();
    const topics = [...this.#topics.values()].map((topic) => topic.close());
    await this.catalog.close();
    this.queues.close();
    await Promise.all(topics);
  }
}
