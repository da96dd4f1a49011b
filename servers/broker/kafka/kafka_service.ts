import { activityOf } from "../../common/activity.ts";
import { logEntry } from "../../../_internal/log.ts";
import type { ByteStream } from "../../../_internal/net/byte_stream.ts";
import { systemClock, type Timer } from "../../../_internal/time.ts";
import { versionNumber } from "../../common/versions.ts";
import { Cluster, type Link } from "../client/cluster.ts";
import { KafkaClient } from "../client/kafka_client.ts";
import { BrokerLogError } from "../log/log_error.ts";
import type { Marker } from "../log/record_batch.ts";
import { groupOf, type Replication } from "../log/replication.ts";
import { Connection, type ConnectionContext } from "./_connection.ts";
import { Coordinator } from "./_coordinator.ts";
import { consumerGroupApis, groupApis, transactionApis } from "./_coordinator_apis.ts";
import { COORDINATOR_LOG } from "./_entries.ts";
import type { Call, Handlers } from "./_handlers.ts";
import { withNodeId } from "./_node_id.ts";
import { Partitions } from "./_partitions.ts";
import { Peers, type Procedure } from "./_peers.ts";
import { recordApis } from "./_record_apis.ts";
import { capture, type KafkaSnapshot, restore, type SnapshotContext } from "./snapshot.ts";
import { toolApis } from "./_tool_apis.ts";
import { topicApis } from "./topic_apis.ts";
import { PROTOCOLS_CONFIG, REAUTH_CONFIG } from "./topic_config.ts";
import { logNameOf, Topics } from "./topics.ts";
import type { Enlistment } from "./_transactions.ts";
import type { BrokerAddress } from "./address.ts";
import { DEFAULT_KAFKA_LIMITS, type KafkaListener, type KafkaServiceOptions } from "./options.ts";
import { type ApiName, APIS, LATER_VERSIONS } from "./protocol/apis.ts";
import { decodeRequest, encodeResponse } from "./protocol/frames.ts";
import { ERRORS, refusal } from "./protocol/kafka_error.ts";

/** Counts of Kafka's side of a broker, since its start. */
export interface KafkaStats {
  /** The open connections. */
  connections: number;
  /** The topics of the cluster. */
  topics: number;
  /** Their partitions. */
  partitions: number;
  /** The records that this broker has appended as a leader. */
  recordsIn: number;
  /** Their size. */
  bytesIn: number;
  /** The size of the records that were fetched from it. */
  bytesOut: number;
  /** The size of the unfinished requests and unread responses. */
  bufferedBytes: number;
}

/** Kafka's `log.cleaner.backoff.ms`. All other maintenance runs every second time. */
const COMPACTION_MS = 15_000;

/** Returns the requests that a broker offers, each with its range of versions. */
function offeredVersions(release = "0.0"): { key: number; min: number; max: number }[] {
  const later = LATER_VERSIONS.filter(({ since }) =>
    versionNumber(since) <= versionNumber(release)
  );
  return Object.entries(APIS).map(([name, { key, versions: [min, max] }]) => (
    { key, min, max: later.findLast(({ api }) => api === name)?.version ?? max }
  ));
}

/** Kafka 3 has the protocol as a preview, which a config turns on. */
function hasConsumerProtocol({ version, configs = {} }: KafkaServiceOptions): boolean {
  const protocols = configs[PROTOCOLS_CONFIG];
  return protocols === undefined ? !version?.startsWith("3.") : /\bconsumer\b/i.test(protocols);
}

/** Kafka's side of a broker: it serves byte streams, and clients in this process. */
export class KafkaService implements AsyncDisposable {
  readonly #replication: Replication;
  readonly #context: ConnectionContext;
  readonly #counts = { recordsIn: 0, bytesIn: 0, bytesOut: 0, bufferedBytes: 0 };
  readonly #closed = new AbortController();
  readonly #connections = new Map<Connection, Promise<void>>();
  readonly #clients = new Set<KafkaClient>();
  readonly #topics: Topics;
  readonly #partitions: Partitions;
  readonly #coordinator: Coordinator;
  readonly #rebalance: Procedure<string, void>;
  readonly #timer: Timer;
  readonly #peers: Peers;
  #advertised: Partial<BrokerAddress> = {};
  #maintaining: Promise<void> = Promise.resolve();
  #nextMaintenance: Promise<void> | undefined;
  /** Whether the next maintenance does more than compaction. */
  #isAllDue = false;

  /** Reads the topics and groups, and finishes the transactions that were cut short. */
  constructor(options: KafkaServiceOptions) {
    const { clock = systemClock, autoCreateTopics = true, maxReplicationFactor } = options;
    const { defaultPartitions = 1, rebalanceDelayMs = 0, clientClock = clock, configs = {} } =
      options;
    const replication = withNodeId(options.replication, configs);
    const { signal } = this.#closed;
    const limits = { ...DEFAULT_KAFKA_LIMITS, ...options.limits };
    const counts = this.#counts;
    const warn = (message: string, details: object) =>
      options.log?.(logEntry("warn", message, { ...details }, clock));
    this.#replication = replication;
    const topics = this.#topics = new Topics(replication, configs, (error) => this.#report(error));
    const partitions = this.#partitions = new Partitions(replication, topics, clock, clientClock);
    const peers = this.#peers = new Peers(replication, () => this.#advertised, signal);

    const mark = peers.define(
      "kafka.mark",
      (input: Parameters<Partitions["mark"]>) => partitions.mark(...input),
    );
    const coordinator = this.#coordinator = new Coordinator(replication, {
      topics,
      clock,
      clientClock,
      limits,
      signal,
      rebalanceDelayMs,
      async mark(topicId: string, partition: number, marker: Marker) {
        const topic = topics.byId(topicId);
        if (topic === undefined) return;
        await mark(
          logNameOf(topic, partition),
          [topicId, partition, marker],
          "leader_not_available",
        );
      },
    });
    const askCoordinator = peers.define(
      "kafka.verify",
      (enlistment: Enlistment) => coordinator.durably((s) => s.transactions.verify(enlistment)),
    );
    // This is the code that makes every producer send its batch again.
    const verify = (enlistment: Enlistment) =>
      askCoordinator(COORDINATOR_LOG, enlistment, "not_enough_replicas").catch((error) => {
        const isMoving = error instanceof BrokerLogError || /^not_/.test(error.code);
        throw isMoving ? refusal("not_enough_replicas") : error;
      });
    this.#rebalance = peers.define(
      "kafka.rebalance",
      (id: string) =>
        coordinator.durably(({ groups }) => {
          if (!groups.get(id)) {
            throw refusal("group_id_not_found", `the group ${id} does not exist`);
          }
          groups.get(id)!.rebalance();
        }),
    );

    const shared = { replication, topics, peers, clock, limits, coordinator, partitions, counts };
    const { version, reportedReplicas = replication.members.length > 1 ? "all" : "requested" } =
      options;
    const apis = offeredVersions(version);
    const handlers: Handlers<Exclude<ApiName, `Sasl${string}`>> = {
      ...recordApis({ ...shared, clientClock, verify }),
      ...topicApis({
        ...shared,
        version,
        reportedReplicas,
        autoCreateTopics,
        delayAutoCreate: options.delayAutoCreate ?? false,
        defaultPartitions,
        rebalanceDelayMs,
        maxReplicationFactor,
      }),
      ...groupApis(shared),
      ...consumerGroupApis(shared, hasConsumerProtocol(options)),
      ...toolApis({ ...shared, version, reportedReplicas }),
      ...transactionApis(shared),
      ApiVersions: (request) =>
        Promise.resolve({ error: request ? 0 : ERRORS.unsupported_version, apis }),
    };
    this.#context = {
      limits,
      counts,
      warn,
      clientClock,
      loginLifetimeMs: Math.min(Number(configs[REAUTH_CONFIG] ?? 0), Number.MAX_SAFE_INTEGER),
      activity: () => activityOf(this),
      answer: (request, call) => handlers[call.api as "Metadata"](request as never, call),
      brokers: (dialled) =>
        replication.members.flatMap((id) => {
          const { hostname = dialled.hostname, port = dialled.port } = this.#advertised;
          const address = id === replication.self ? { hostname, port } : peers.addresses.get(id);
          return address ? [{ id, ...address }] : [];
        }),
    };
    replication.handle("kafka", (request) => this.#exchange(request, signal));
    try {
      coordinator.find();
    } catch (error) {
      this.#closed.abort();
      throw error;
    }
    const stop = replication.onLeader((group) => {
      if (group === groupOf(COORDINATOR_LOG)) coordinator.find();
    });
    signal.addEventListener("abort", stop);
    let ticks = 0;
    const tick = () => void (++ticks % 2 === 0 ? this.maintain() : this.#queueMaintenance());
    this.#timer = clock.every(COMPACTION_MS, tick).unref();
  }

  /**
   * The address that clients are told. A part that is left out is that of the client's own
   * connection. A member of a cluster needs both, since the others tell it too.
   */
  set advertised(address: Partial<BrokerAddress>) {
    this.#advertised = address;
    void this.#peers.poll();
  }

  #report(error: unknown): void {
    const isGone = error instanceof BrokerLogError && /^(closed|not_leader)$/.test(error.code);
    if (!isGone) this.#context.warn("the upkeep of topics has failed", { error });
  }

  /** Answers a request that needs neither a connection nor a login. Both are without their length. */
  async #exchange(bytes: Uint8Array, signal: AbortSignal): Promise<Uint8Array> {
    const { header, request } = decodeRequest(bytes);
    const brokers = () => this.#context.brokers({ hostname: "localhost", port: 0 });
    const call: Call = {
      ...header,
      clientHost: "in-process",
      securityProtocol: "PLAINTEXT",
      signal,
      brokers,
      proceed() {},
    };
    return encodeResponse(header, await this.#context.answer(request, call) as never).subarray(4);
  }

  /** Serves a client, and closes its stream. It resolves when that is done, and never rejects. */
  serve(stream: ByteStream, listener: KafkaListener = {}): Promise<void> {
    const connection = new Connection(this.#context, stream, listener);
    if (this.#closed.signal.aborted) connection.close();
    const served = connection.serve().finally(() => this.#connections.delete(connection));
    this.#connections.set(connection, served);
    return served;
  }

  /**
   * Returns a new client that needs no socket, and reaches the other brokers of a cluster through
   * this one. It has every plain call: topics, appends, reads that wait, offsets, and groups with
   * their lag. It is closed with the service at the latest.
   */
  connect(): KafkaClient {
    const { self } = this.#replication;
    const open = (id = self): Promise<Link> => {
      const left = new AbortController();
      return Promise.resolve({
        close: () => left.abort(),
        exchange: (frame) =>
          id === self
            ? this.#exchange(frame.subarray(4), left.signal)
            : this.#replication.call(id, "kafka", frame.subarray(4)),
      });
    };
    const cluster = new Cluster({ seeds: [() => open()], open: ({ id }) => open(id) }, {});
    const client = new KafkaClient(cluster);
    this.#clients.add(client);
    cluster.signal.addEventListener("abort", () => this.#clients.delete(client));
    if (this.#closed.signal.aborted) cluster.close();
    return client;
  }

  /** Makes the members of a group join again. */
  rebalance(groupId: string): Promise<void> {
    return this.#rebalance(COORDINATOR_LOG, groupId, "coordinator_not_available");
  }

  get #parts(): SnapshotContext {
    return { topics: this.#topics, partitions: this.#partitions, coordinator: this.#coordinator };
  }

  /** @internal Copies the topics and offsets of a single broker. */
  capture(): Promise<KafkaSnapshot> {
    return capture(this.#parts);
  }

  /** @internal Returns to a copy, and keeps the connections. */
  restore(snapshot: KafkaSnapshot): Promise<void> {
    return restore(this.#parts, snapshot);
  }

  /** Closes every client's connection, as a failing network would. */
  dropConnections(): void {
    for (const connection of this.#connections.keys()) connection.close();
  }

  /** Applies retention and compaction, and expires groups. It also runs every 30 seconds. */
  maintain(): Promise<void> {
    this.#isAllDue = true;
    return this.#queueMaintenance();
  }

  #queueMaintenance(): Promise<void> {
    return this.#nextMaintenance ??= this.#maintaining = this.#maintaining.then(async () => {
      const isAllDue = this.#isAllDue;
      this.#isAllDue = false;
      this.#nextMaintenance = undefined;
      const { signal } = this.#closed;
      if (signal.aborted) return;

      const onError = (error: unknown) => this.#report(error);
      if (!isAllDue) return await this.#partitions.compact(signal, onError);
      await this.#partitions.maintain(signal, onError);
      this.#coordinator.find()?.groups.expire();
      this.#coordinator.find()?.transactions.expire();
      await this.#topics.sweep();
    }).catch((error) => this.#report(error));
  }

  /** Returns the current counts. */
  stats(): KafkaStats {
    const [topics, partitions] = [this.#topics.all().length, this.#topics.partitionCount];
    return { connections: this.#connections.size, topics, partitions, ...this.#counts };
  }

  /** Closes the connections and the clients, but not the logs. */
  async close(): Promise<void> {
    await Promise.all([...this.#clients].map((client) => client.close()));
    this.#timer.cancel();
    this.#topics.close();
    this.dropConnections();
    this.#closed.abort();
    await Promise.all([...this.#connections.values(), this.#maintaining]);
  }

  /** Calls {@linkcode KafkaService.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
