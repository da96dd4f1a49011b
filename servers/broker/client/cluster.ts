import { backoffMs } from "../../../_internal/backoff.ts";
import { sleep, systemClock } from "../../../_internal/time.ts";
import type { BrokerAddress } from "../kafka/options.ts";
import { type ApiName, APIS, type NewRequest, type Response } from "../kafka/protocol/apis.ts";
import { decodeResponse, encodeRequest } from "../kafka/protocol/frames.ts";
import { check, ERRORS, hasCode, KafkaError, refusal } from "../kafka/protocol/kafka_error.ts";
import { inDoubt, leavesDoubt } from "./_outcome.ts";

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
const RETRY = { baseMs: 10, maxMs: 500, jitter: 0.5 };
const ANY = -1;

/** Tells whether the same request may succeed later, or at another broker. */
export const isTransient = (error: unknown): boolean =>
  hasCode(
    error,
    "network_exception",
    "request_timed_out",
    "leader_not_available",
    "not_leader_or_follower",
    "not_controller",
    "not_enough_replicas",
    "not_enough_replicas_after_append",
    "coordinator_load_in_progress",
    "coordinator_not_available",
    "not_coordinator",
    "concurrent_transactions",
    "unstable_offset_commit",
  );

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
    try {
      const link = await Promise.race([opening, stopped.promise]);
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
      throw new KafkaError("network_exception", message, { cause });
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

  /** Runs an operation until it succeeds, fails for good, or the client's timeout has passed. */
  async retry<Result>(run: () => Promise<Result>, signal?: AbortSignal): Promise<Result> {
    let until: number | undefined;
    for (let attempt = 0;; attempt++) {
      try {
        return await run();
      } catch (error) {
        this.forget();
        until ??= systemClock.monotonic() + this.timeoutMs;
        if (!isTransient(error) || systemClock.monotonic() >= until) throw error;
      }
      await sleep(backoffMs(attempt, RETRY), { signal: signal ?? this.signal });
      (signal ?? this.signal).throwIfAborted();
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
    check(`find the topic ${topic}`, found!);
    return found!.partitions.toSorted((a, b) => a.partition - b.partition).map((p) => p.leader);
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

/** Throws the first error of a response's partitions. */
export function checkPartitions(
  action: string,
  { topics }: { topics: { name: string; partitions: { error: number }[] }[] },
): void {
  for (const { name, partitions } of topics) {
    for (const part of partitions) check(`${action} ${name}`, part);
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
