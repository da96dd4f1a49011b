import { backoffMs } from "../../../_internal/backoff.ts";
import { sleep, systemClock } from "../../../_internal/time.ts";
import type { BrokerAddress } from "../kafka/address.ts";
import {
  type ApiName,
  APIS,
  BROKER_RESOURCE,
  type NewRequest,
  type Response,
  TOPIC_RESOURCE,
} from "../kafka/protocol/apis.ts";
import { CLIENT_LIMITS } from "../kafka/protocol/error_table.ts";
import { decodeResponse, encodeRequest } from "../kafka/protocol/frames.ts";
import {
  check,
  errorOf,
  ERRORS,
  hasCode,
  KafkaError,
  refusal,
  ruleOf,
} from "../kafka/protocol/kafka_error.ts";
import { inDoubt, leavesDoubt, unsentErrors } from "./_outcome.ts";

/** A connection that carries one request at a time. */
export interface Link {
  /** Sends a frame, and returns the contents of the response's. */
  exchange(frame: Uint8Array): Promise<Uint8Array>;
  close(): void;
}

export interface Network {
  /** Each opens a link to a broker that can name the others. */
  readonly seeds: readonly (() => Promise<Link>)[];
  /** `isAlone` tells that the cluster has no other broker. */
  open(broker: BrokerAddress & { id: number }, isAlone: boolean): Promise<Link>;
}

export interface SendOptions {
  /** How long the broker may take on purpose, beyond the client's timeout. */
  waitMs?: number | undefined;
  signal?: AbortSignal | undefined;
}

/** Later versions name topics by id, or wrap the one request that the client has in a list. */
const MAX_VERSIONS: Partial<Record<ApiName, number>> = {
  Fetch: 12,
  FindCoordinator: 3,
  OffsetFetch: 7,
  LeaveGroup: 2,
  DeleteTopics: 5,
};
/** Earlier versions would drop a field on which the client relies. */
const MIN_VERSIONS: Partial<Record<ApiName, number>> = { Produce: 3, ListOffsets: 1, Metadata: 1 };
const MAX_IDLE_LINKS = 4;
const METADATA_TTL_MS = 10_000;
const AUTO_CREATE = "auto.create.topics.enable";
/** Beyond these, the topic that was noted first is forgotten. */
const MAX_KNOWN_TOPICS = 1_000;
const ANY = -1;
/** In place of a partition, where the cluster's own list lacks the topic. */
const UNLISTED = -1;

/** Tells whether the same request may succeed later, or at another broker. */
export const isTransient = (error: unknown): boolean => ruleOf(error)?.recovery === "retry";

/** Tells whether a loop waits an error out, however long it lasts. A broker's full disk may be emptied. */
export function isWorthWaiting(error: unknown): boolean {
  return isTransient(error) || ruleOf(error)?.recovery === "retry_elsewhere";
}

/** The failures of one operation so far. */
export interface Streak {
  /** The time of the first, on the monotonic clock. */
  readonly startMs: number;
  retries: number;
}

/** Begins to count an operation's failures. */
export const newStreak = (): Streak => ({ startMs: systemClock.monotonic(), retries: 0 });

/** The topic, and perhaps the partition, that an error is about. */
const subjects = new WeakMap<object, { topic: string; partition: number }>();

/** Turns an error of the protocol into `undefined`, and throws any other. */
function ignoreRefusal(error: unknown): undefined {
  if (ruleOf(error) === undefined) throw error;
}

/** A client's view of a cluster: its links, the leaders, and retries. */
export class Cluster {
  readonly timeoutMs: number;
  readonly #network: Network;
  readonly #clientId: string;
  readonly #closed = new AbortController();
  readonly #idle = new Map<number, Link[]>();
  readonly #versions = new WeakMap<Link, Response<"ApiVersions">["apis"]>();
  readonly #leaders = new Map<string, { leaders: number[]; until: number }>();
  readonly #coordinators = new Map<string, number>();
  readonly #brokers = new Map<number, BrokerAddress & { id: number }>();
  /** The topics that this client has created or seen. A broker that lacks one may only be behind. */
  readonly #knownTopics = new Set<string>();
  #openedLinks = 0;
  #isAlone = false;
  #turn = 0;

  constructor(
    network: Network,
    options: { clientId?: string | undefined; timeoutMs?: number | undefined },
  ) {
    this.#network = network;
    this.#clientId = options.clientId ?? "groundwork";
    this.timeoutMs = options.timeoutMs ?? 30_000;
  }

  get signal(): AbortSignal {
    return this.#closed.signal;
  }

  close(): void {
    this.#closed.abort(new KafkaError("closed", "Cannot use the Kafka client: it is closed"));
    this.#closeIdle(...this.#idle.keys());
  }

  #closeIdle(...ids: number[]): void {
    for (const id of ids) for (const link of this.#idle.get(id)?.splice(0) ?? []) link.close();
  }

  /** Tries the seeds and the known brokers in turn, and stays with the one that answers. */
  async #openAny(): Promise<Link> {
    const known = [...this.#brokers.keys()].map((id) => () => this.#open(id));
    const all = [...this.#network.seeds, ...known];
    for (let left = all.length;; this.#turn++) {
      try {
        return await all[this.#turn % all.length]!();
      } catch (error) {
        if (--left === 0 || error instanceof KafkaError) throw error;
      }
    }
  }

  #open(id: number): Promise<Link> {
    if (id === ANY) return this.#openAny();
    const broker = this.#brokers.get(id);
    if (broker === undefined) throw refusal("leader_not_available");
    return this.#network.open(broker, this.#isAlone);
  }

  async #exchange<Name extends ApiName>(link: Link, api: Name, request: NewRequest<Name>) {
    const ask = async <Name extends ApiName>(
      api: Name,
      version: number,
      body: NewRequest<Name>,
    ) => {
      const header = { api, version, correlationId: 0, clientId: this.#clientId };
      return decodeResponse(header, await link.exchange(encodeRequest(header, body)));
    };
    if (!this.#versions.has(link)) this.#versions.set(link, (await ask("ApiVersions", 0, {})).apis);
    const { key, versions } = APIS[api];
    const { min = 0, max = -1 } = this.#versions.get(link)!.find((one) => one.key === key) ?? {};
    const version = Math.min(max, MAX_VERSIONS[api] ?? versions[1]);
    if (version >= Math.max(min, MIN_VERSIONS[api] ?? versions[0])) {
      return ask(api, version, request);
    }
    throw refusal("unsupported_version", `Cannot send ${api}: the broker does not support it`);
  }

  /** Sends a request once, to a broker or to any. */
  async send<Name extends ApiName>(
    broker: number | "any",
    api: Name,
    request: NewRequest<Name>,
    { waitMs = 0, signal }: SendOptions = {},
  ): Promise<Response<Name>> {
    const id = broker === "any" ? ANY : broker;
    const signals = signal ? [this.signal, signal] : [this.signal];
    for (const each of signals) each.throwIfAborted();
    const stopped = Promise.withResolvers<never>();
    const onAbort = (event: Event) => stopped.reject((event.target as AbortSignal).reason);
    for (const each of signals) each.addEventListener("abort", onAbort);
    const timer = systemClock.after(this.timeoutMs + waitMs, () => {
      stopped.reject(refusal("request_timed_out", `Cannot send ${api}: no response came in time`));
    });
    if (!this.#idle.has(id)) this.#idle.set(id, []);
    const idle = this.#idle.get(id)!;
    const opening = (async () => idle.pop() ?? await this.#open(id))();
    let isConnected = false;
    try {
      const link = await Promise.race([opening, stopped.promise]);
      isConnected = true;
      if (!this.#versions.has(link)) this.#openedLinks++;
      const response = await Promise.race([this.#exchange(link, api, request), stopped.promise]);
      if (idle.length < MAX_IDLE_LINKS && !this.signal.aborted) idle.push(link);
      else link.close();
      return response;
    } catch (cause) {
      opening.then((link) => link.close(), () => {});
      if (signal?.aborted) throw cause;
      if (id === ANY) this.#turn++;
      this.#closeIdle(id);
      if (cause instanceof KafkaError) throw cause;
      const message = `Cannot reach the Kafka broker: ${(cause as Error).message}`;
      const error = new KafkaError("network_exception", message, { cause });
      if (!isConnected) unsentErrors.add(error);
      throw error;
    } finally {
      timer.cancel();
      for (const each of signals) each.removeEventListener("abort", onAbort);
    }
  }

  /** Drops what is known of leaders and coordinators. */
  forget(): void {
    this.#leaders.clear();
    this.#coordinators.clear();
  }

  /** Makes the first request. It is repeated only for a broker that connects and then hangs up. */
  async greet(): Promise<void> {
    for (let retries = 0;; retries++) {
      const before = this.#openedLinks;
      try {
        await this.metadata([]);
        return;
      } catch (error) {
        const wasDropped = hasCode(error, "network_exception") && this.#openedLinks > before;
        if (!wasDropped || retries === CLIENT_LIMITS.greetingRetries) throw error;
      }
    }
  }

  /** Notes that a topic exists, or that it was deleted. */
  noteTopic(name: string, exists: boolean): void {
    if (exists) this.#knownTopics.add(name);
    else this.#knownTopics.delete(name);
    if (this.#knownTopics.size > MAX_KNOWN_TOPICS) {
      this.#knownTopics.delete(this.#knownTopics.values().next().value!);
    }
  }

  /** Tells whether the partition that a broker does not know may still exist. */
  async #mayExist(error: KafkaError, isEarly: boolean): Promise<boolean> {
    const subject = subjects.get(error);
    if (subject === undefined) return false;

    const { topic, partition } = subject;
    if (partition !== UNLISTED) {
      try {
        const [found] = (await this.metadata([topic])).topics;
        checkListing(topic, found!);
        return partition < found!.partitions.length;
      } catch (failure) {
        const recovery = ruleOf(failure)?.recovery;
        if (recovery !== "retry_if_listed") return recovery !== undefined;
      }
    }

    if (!isEarly) this.noteTopic(topic, false);
    return this.#knownTopics.has(topic);
  }

  /** Tells whether an operation is tried again after an error, by the table of errors. */
  async mayRetry(error: unknown, { startMs, retries }: Streak): Promise<boolean> {
    if (systemClock.monotonic() >= startMs + this.timeoutMs) return false;

    const isEarly = retries < CLIENT_LIMITS.briefRetries;
    switch (ruleOf(error)?.recovery) {
      case "retry":
        return true;
      case "retry_briefly":
        return isEarly;
      case "retry_elsewhere":
        return isEarly || !this.#isAlone;
      case "retry_if_listed":
        return await this.#mayExist(error as KafkaError, isEarly);
      default:
        return false;
    }
  }

  /** Waits before a retry, and counts it. */
  async pause(streak: Streak, signal: AbortSignal = this.signal): Promise<void> {
    await sleep(backoffMs(streak.retries++, CLIENT_LIMITS.backoff), { signal });
    signal.throwIfAborted();
  }

  /** Runs an operation until it succeeds, fails for good, or the client's timeout has passed. */
  async retry<Result>(run: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    let streak: Streak | undefined;
    for (;;) {
      try {
        return await run();
      } catch (error) {
        this.forget();
        streak ??= newStreak();
        if (!await this.mayRetry(error, streak)) throw error;
      }
      await this.pause(streak, signal);
    }
  }

  /** Retries a write. Any attempt that leaves doubt marks the final error. */
  async retryWrite(run: () => Promise<void>): Promise<void> {
    this.signal.throwIfAborted();
    let isInDoubt = false;
    const attempt = () =>
      run().catch((error) => {
        isInDoubt ||= leavesDoubt(error);
        throw error;
      });

    try {
      await this.retry(attempt);
    } catch (error) {
      throw isInDoubt ? inDoubt(error) : error;
    }
  }

  /** Asks for some topics, or with null for all. */
  async metadata(
    names: readonly string[] | null,
    autoCreate = false,
  ): Promise<Response<"Metadata">> {
    const topics = names?.map((name) => ({ name })) ?? null;
    const response = await this.send("any", "Metadata", { topics, autoCreate });
    for (const broker of response.brokers) this.#brokers.set(broker.id, broker);
    this.#isAlone = this.#brokers.size === 1 &&
      response.topics.every(({ partitions }) => new Set(partitions[0]?.replicas).size <= 1);
    const until = systemClock.monotonic() + METADATA_TTL_MS;
    for (const { name, error, partitions } of response.topics) {
      const leaders = partitions.toSorted((a, b) => a.partition - b.partition).map((p) => p.leader);
      if (error === 0) this.#leaders.set(name, { leaders, until });
      else this.#leaders.delete(name);
      if (error === 0) this.noteTopic(name, true);
    }
    return response;
  }

  /** Returns the leader of each partition of a topic, -1 for none. */
  async leaders(topic: string, autoCreate = false): Promise<number[]> {
    const known = this.#leaders.get(topic);
    if (known !== undefined && known.until > systemClock.monotonic()) return known.leaders;
    let [found] = (await this.metadata([topic], autoCreate)).topics;
    // Kafka creates a topic after the response to its first use.
    if (autoCreate && found!.error === ERRORS.unknown_topic_or_partition) {
      [found] = (await this.metadata([topic], autoCreate)).topics;
    }
    checkListing(topic, found!);
    return found!.partitions.toSorted((a, b) => a.partition - b.partition).map((p) => p.leader);
  }

  /** Returns a setting of a broker or a topic, if the cluster will say it. */
  async #readConfig(
    broker: number | "any",
    type: number,
    name: string,
    key: string,
  ): Promise<string | undefined> {
    const request = { resources: [{ type, name, keys: [key] }] };
    const [resource] = (await this.send(broker, "DescribeConfigs", request)).resources;
    return resource?.configs.find(({ name }) => name === key)?.value || undefined;
  }

  /** Tells whether the brokers create a topic at its first use, if they will say so. */
  async #createsTopics(): Promise<boolean | undefined> {
    const [id = 0] = this.#brokers.keys();
    const value = await this.#readConfig(id, BROKER_RESOURCE, `${id}`, AUTO_CREATE).catch(
      ignoreRefusal,
    );
    return value === undefined ? undefined : value === "true";
  }

  /** Returns the size of the largest batch that a topic takes, or 0 if the cluster will not say. */
  async maxBatchBytes(topic: string): Promise<number> {
    // A lost connection must not pass for a hidden limit.
    const read = this.retry(() =>
      this.#readConfig("any", TOPIC_RESOURCE, topic, "max.message.bytes")
    );
    return Number(await read.catch(ignoreRefusal) ?? 0);
  }

  /**
   * Returns the leaders of a topic to which records will go. Kafka calls a topic unknown while it
   * creates it, so this waits: until the timeout if the brokers say that they create topics, briefly
   * if they do not say, and otherwise not at all.
   */
  async leadersToSend(topic: string): Promise<number[]> {
    const streak = newStreak();
    let creates: Promise<boolean | undefined> | undefined;
    for (;;) {
      try {
        return await this.retry(() => this.leaders(topic, true));
      } catch (error) {
        if (ruleOf(error)?.recovery !== "retry_if_listed") throw error;
        const isComing = await (creates ??= this.#createsTopics()) ??
          streak.retries < CLIENT_LIMITS.briefRetries;
        if (!isComing || systemClock.monotonic() >= streak.startMs + this.timeoutMs) throw error;
      }
      await this.pause(streak);
    }
  }

  async leader(topic: string, partition: number): Promise<number> {
    if (partition >= (await this.leaders(topic)).length) this.forget();
    const leader = (await this.leaders(topic))[partition];
    if (leader !== undefined && leader >= 0) return leader;
    const what = `Cannot use partition ${partition} of ${topic}`;
    throw leader === undefined
      ? refusal("unknown_topic_or_partition", `${what}: it does not exist`)
      : refusal("leader_not_available", `${what}: it has no leader`);
  }

  /** Sends a request to the coordinator of a group or a transactional id, once. */
  async coordinate<Name extends ApiName>(
    owner: { groupId: string } | { transactionalId: string },
    api: Name,
    request: NewRequest<Name>,
    options?: SendOptions,
  ): Promise<Response<Name>> {
    const [type, key] = "groupId" in owner ? [0, owner.groupId] : [1, owner.transactionalId];
    let id = this.#coordinators.get(`${type}${key}`);
    if (id === undefined) {
      const found = await this.send("any", "FindCoordinator", { key, type });
      check(`find the coordinator of ${key}`, found);
      this.#brokers.set(id = found.id, found);
      this.#coordinators.set(`${type}${key}`, id);
    }
    return await this.send(id, api, { ...owner, ...request }, options);
  }
}

/** Throws the error of a broker that should know a topic, or a partition of it. */
export function checkPartition(
  action: string,
  topic: string,
  part: { error: number; message?: string | null; partition?: number },
): void {
  if (part.error === 0) return;
  const error = errorOf(`${action} ${topic}`, part);
  subjects.set(error, { topic, partition: part.partition ?? 0 });
  throw error;
}

/** Throws the error that the cluster's metadata has for a topic. */
export function checkListing(topic: string, { error }: { error: number }): void {
  checkPartition("find the topic", topic, { error, partition: UNLISTED });
}

/** Throws the first error of a response's partitions. */
export function checkPartitions(
  action: string,
  { topics }: { topics: { name: string; partitions: { error: number }[] }[] },
): void {
  for (const { name, partitions } of topics) {
    // This error only says that another partition has one.
    for (const part of partitions) {
      if (part.error !== ERRORS.operation_not_attempted) checkPartition(action, name, part);
    }
  }
  for (const { name, partitions } of topics) {
    for (const part of partitions) checkPartition(action, name, part);
  }
}

/** Arranges parts as requests list them. */
export function byTopic<Part extends { topic: string }, Result>(
  parts: Iterable<Part>,
  convert: (part: Part) => Result,
): { name: string; partitions: Result[] }[] {
  return [...Map.groupBy(parts, ({ topic }) => topic)]
    .map(([name, list]) => ({ name, partitions: list.map(convert) }));
}
