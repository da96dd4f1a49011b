import { activityOf } from "../common/activity.ts";
import { setMaxListeners } from "node:events";
import { importOutsideContext } from "../../_internal/async_context.ts";
import { authorityOf, isAnyAddress, urlOf } from "../../_internal/net/address.ts";
import { borrowedListener } from "../common/net/borrowed_listener.ts";
import { type ByteStream, closeStream } from "../../_internal/net/byte_stream.ts";
import { listen, type Listener } from "../../_internal/net/listen.ts";
import { checkValue, oneOf } from "../../_internal/options.ts";
import { systemClock, type Timer } from "../../_internal/time.ts";
import { bridgeTo } from "./_bridge.ts";
import { repairBroker } from "./_repair.ts";
import { type Definitions, readDefinitions } from "./amqp/definitions_file.ts";
import type { AmqpStats } from "./amqp/link.ts";
import type { BrokerSnapshot } from "./_snapshot.ts";
import { capture, clear, fill } from "./amqp/snapshot.ts";
import { type Given, Settings } from "./amqp/settings.ts";
import { AmqpError } from "./amqp/errors.ts";
import { findVersion, KAFKA_VERSIONS } from "../common/versions.ts";
import { RabbitVersion } from "./amqp/version.ts";
import { AmqpServer } from "./amqp/server.ts";
import { AmqpHost } from "./amqp_host.ts";
import type { KafkaClient } from "./client/mod.ts";
import { type KafkaListener, KafkaService, type KafkaStats } from "./kafka/mod.ts";
import { LogStore, standalone } from "./log/mod.ts";
import type { ManagementApi } from "./management/api.ts";
import { type BrokerOptions, checkBrokerOptions } from "./options.ts";

const FOLDER_CHECK_MS = 500;
/** A URL, since Deno reads all that a literal `import()` leads to before the program starts. */
const MANAGEMENT = new URL("./management/api.ts", import.meta.url);
const PROTOCOLS = ["amqp", "kafka", "management"] as const;

/** The ports that a broker reports, by protocol. */
export type BorrowedPorts = Readonly<Record<typeof PROTOCOLS[number], number>>;

/** Starts a broker that does not listen. Its clients come through {@linkcode Broker.serve}. */
export let startBrokerBehind: (options: BrokerOptions, ports: BorrowedPorts) => Promise<Broker>;

/** The counts of a broker, since its start. */
export interface BrokerStats {
  /** Those of AMQP. */
  amqp: AmqpStats;
  /** Those of Kafka. */
  kafka: KafkaStats;
}

/**
 * A message broker for the clients of RabbitMQ and of Kafka.
 *
 * @example
 * ```ts
 * import { Broker } from "@groundwork/std/servers/broker";
 * import { assertEquals } from "@std/assert";
 *
 * await using broker = await Broker.start({ port: 0 });
 * await broker.amqp.declareQueue("jobs");
 * await broker.amqp.publish("jobs", "resize 7.png");
 * for await (const message of broker.amqp.consume("jobs")) {
 *   assertEquals(message.text(), "resize 7.png");
 *   message.ack();
 *   break;
 * }
 * ```
 */
export class Broker implements AsyncDisposable {
  /** The queues and exchanges of the virtual host `/`, without a socket. */
  readonly amqp: AmqpHost;
  /** A client of the topics, without a socket. */
  readonly kafka: KafkaClient;
  /** Resolves when the broker has closed. Rejects if it has stopped because its data folder was deleted. */
  readonly finished: Promise<void>;
  readonly #options: ReturnType<typeof checkBrokerOptions>;
  readonly #store: LogStore | undefined;
  readonly #amqp: AmqpServer;
  readonly #kafka: KafkaService;
  readonly #kafkaListener: KafkaListener;
  /** In the order of `PROTOCOLS`. */
  readonly #listeners: Listener[] = [];
  readonly #end = Promise.withResolvers<void>();
  readonly #startedAt = systemClock.monotonic();
  readonly #closing = new AbortController();
  /** The connections of the management API, each until it has ended. */
  readonly #managing = new Set<Promise<void>>();
  #management: Promise<ManagementApi> | undefined;
  #connections = 0;
  #folderTimer: Timer | undefined;
  #closed: Promise<void> | undefined;

  private constructor(
    options: BrokerOptions,
    { store, given }: { store: LogStore | undefined; given: Given },
  ) {
    const { limits, log, clock = systemClock, autoCreateTopics, defaultPartitions } = this
      .#options = options as ReturnType<typeof checkBrokerOptions>;
    const replication = options.replication ?? standalone(store!);
    const shared = { replication, clock, limits, log };
    this.#store = store;
    this.#kafka = new KafkaService({
      ...shared,
      autoCreateTopics,
      defaultPartitions,
      maxReplicationFactor: options.maxReplicationFactor,
      delayAutoCreate: options.delayAutoCreate,
      reportedReplicas: options.reportedReplicas,
      rebalanceDelayMs: options.rebalanceDelayMs,
      clientClock: options.clientClock,
      version: findVersion(KAFKA_VERSIONS, options.kafkaVersion),
      configs: options.kafkaConfigs as Record<string, string>,
    });
    this.#kafkaListener = {
      passwordOf: options.users && ((user) => given.users.get(user)),
      isSecure: options.tls !== undefined,
    };
    this.#amqp = new AmqpServer({
      ...shared,
      given,
      version: new RabbitVersion(options.version),
      isPersistent: (options.dataDir ?? options.replication) !== undefined,
      bridge: bridgeTo(this.#kafka.connect()),
    });
    activityOf(this.#kafka, activityOf(this, this.#amqp.core.activity));
    setMaxListeners(0, this.#closing.signal);
    this.amqp = this.vhost("/");
    this.kafka = this.#kafka.connect();
    this.finished = this.#end.promise;
    this.finished.catch(() => {});
  }

  /**
   * Recovers the data folder, if there is one, and listens on both ports.
   *
   * @throws {ListenError} If a port is taken.
   * @throws {BrokerLogError} `in_use` if the folder has another owner, or `damaged`.
   * @throws {DefinitionsError} If `definitions` has a fault. Nothing is created then.
   */
  static start(options: BrokerOptions = {}): Promise<Broker> {
    return Broker.#start(options);
  }

  static {
    startBrokerBehind = Broker.#start;
  }

  static async #start(options: BrokerOptions, borrowed?: BorrowedPorts): Promise<Broker> {
    const checked = checkBrokerOptions(options);
    const { dataDir, sync, clock, log, signal, replication, limits: { maxMemoryBytes } } = checked;
    signal?.throwIfAborted();
    const { definitions = {}, vhosts = [], limits, users, allowAnonymous } = checked;
    const own = { vhosts: ["/", ...vhosts], users: new Map(Object.entries(users ?? {})) };
    const file = readDefinitions(definitions, { limits, settings: new Settings(own) });
    const hasUsers = file.declared.some((one) => one.kind === "setting" && one.section === "users");
    const given = { ...own, allowAnonymous, hasGuest: !users && !hasUsers };
    const store = replication
      ? undefined
      : LogStore.open(dataDir, { sync, clock, log, maxMemoryBytes });
    let broker: Broker | undefined;
    try {
      broker = new Broker(checked, { store, given });
      await broker.#amqp.core.start();
      await broker.#declare(file);
      await broker.#listen(borrowed);
      signal?.throwIfAborted();
    } catch (error) {
      await (broker ?? store)?.close();
      throw error;
    }
    signal?.addEventListener("abort", broker.#onAbort);
    broker.#watchFolder(store ?? replication!.store);
    return broker;
  }

  /**
   * Makes a damaged data folder usable again, with the messages and records that are left. Topics and queues whose
   * declarations are lost are declared again, the queues as `recovered-ID`.
   *
   * @returns A sentence for each loss and each change.
   * @throws {BrokerLogError} `in_use` if a broker has the folder, or it belongs to a member of a cluster.
   */
  static async repair(path: string): Promise<string[]> {
    return await repairBroker(checkValue("Broker.repair()", "path", path, "string"));
  }

  #watchFolder(store: LogStore): void {
    this.#folderTimer = systemClock.every(FOLDER_CHECK_MS, () => {
      const { failure } = store;
      if (failure === undefined) return;
      this.#closed ??= this.#close(failure);
    }).unref();
  }

  /** @internal Copies the declarations, messages, topics and offsets of a single broker, as plain data. */
  async capture(): Promise<BrokerSnapshot> {
    return { amqp: capture(this.#amqp.core), kafka: await this.#kafka.capture() };
  }

  /** @internal Takes the contents of a snapshot, and keeps its connections and what these use. */
  async restore({ amqp, kafka }: BrokerSnapshot): Promise<void> {
    const { core, connections } = this.#amqp;
    const needed = await clear(core, connections, amqp);
    // An exchange of the type `x-kafka-topic` needs its topic first.
    await this.#kafka.restore(kafka);
    await fill(core, amqp, needed);
  }

  /**
   * @internal Makes a copy of its folder keep the transient messages, which a restart loses. The
   * copy must be from the same turn of the event loop.
   */
  async completeCopy(folder: string): Promise<void> {
    const byLog = this.#amqp.core.queues.recordsForCopy();
    if (byLog.size === 0) return;

    const store = LogStore.open(folder);
    try {
      for (const [name, records] of byLog) {
        for (const record of records) store.log(name).append([record]);
      }
      await store.sync();
    } finally {
      await store.close();
    }
  }

  /** @internal Whether the login guest/guest, which anybody knows, is refused. */
  needsLogin(): boolean {
    return !this.#amqp.core.topology.settings.accepts("guest", "guest", undefined);
  }

  async #declare(file: Definitions): Promise<void> {
    for (const [name, options] of Object.entries(this.#options.topics ?? {})) {
      await this.kafka.createTopic(name, options);
    }
    await this.#amqp.core.load(file);
  }

  readonly #onAbort = (): void => void this.close();

  async #listen(borrowed: BorrowedPorts | undefined): Promise<void> {
    const { hostname, tls, port = 5672, kafkaPort = port && 9092, advertised } = this.#options;
    const { core } = this.#amqp;
    const warn = (message: string, details: object) => core.log("warn", message, details);
    const ports = borrowed ??
      { amqp: port, kafka: kafkaPort, management: this.#options.managementPort };
    for (const protocol of PROTOCOLS) {
      const itsPort = ports[protocol];
      if (itsPort === undefined) continue;
      const accept = (stream: ByteStream) => void this.serve(protocol, stream);
      const options = { hostname, port: itsPort, tls, keepAlive: true, warn };
      const address = { hostname: hostname ?? "127.0.0.1", port: itsPort };
      this.#listeners.push(borrowed ? borrowedListener(address) : await listen(options, accept));
    }
    // The other brokers of a cluster tell this address too, so it cannot depend on the connection.
    const isClustered = (this.#options.replication?.members.length ?? 1) > 1;
    const own = isClustered && { hostname: this.hostname, port: this.kafkaPort };
    const given = Object.entries(advertised ?? {}).filter(([, value]) => value !== undefined);
    this.#kafka.advertised = { ...own, ...Object.fromEntries(given) };
    core.log("info", "the broker is listening", { url: this.url, kafkaUrl: this.kafkaUrl });
  }

  /** The address that it listens on. */
  get hostname(): string {
    return this.#listeners[0]!.hostname;
  }

  /** The port of AMQP. */
  get port(): number {
    return this.#listeners[0]!.port;
  }

  /** The port of Kafka. */
  get kafkaPort(): number {
    return this.#listeners[1]!.port;
  }

  /** The URL for AMQP clients, without a login: they take guest/guest then. */
  get url(): string {
    return urlOf(this.#options.tls ? "amqps" : "amqp", this);
  }

  /** The URL for `KafkaClient.connect()`, without a login. */
  get kafkaUrl(): string {
    return urlOf(this.#options.tls ? "kafkas" : "kafka", this.#listeners[1]!);
  }

  /** The URL of RabbitMQ's management API, without `/api`; `undefined` without a `managementPort`. */
  get managementUrl(): string | undefined {
    const listener = this.#listeners[2];
    return listener && urlOf(this.#options.tls ? "https" : "http", listener);
  }

  /** The bootstrap servers, `["host:port"]`, for other Kafka clients. */
  get brokers(): string[] {
    return [authorityOf(isAnyAddress(this.hostname) ? "localhost" : this.hostname, this.kafkaPort)];
  }

  /** Returns the queues and exchanges of a virtual host. */
  vhost(name: string): AmqpHost {
    const names = this.#amqp.core.topology.settings.all("vhosts").map(({ name }) => name);
    checkValue("vhost()", "name", name, oneOf(...names));
    return new AmqpHost(this.#amqp.core, name);
  }

  #managementApi(): Promise<ManagementApi> {
    const { replication, hostname = "127.0.0.1", localSecret } = this.#options;
    const { self = 1, members = [1] } = replication ?? {};
    const listeners = () =>
      this.#listeners.map(({ hostname, port }, i) => (
        { protocol: PROTOCOLS[i]!.replace("management", "http"), ip_address: hostname, port }
      ));
    const managed = {
      amqp: this.#amqp,
      self,
      members,
      hostname,
      localSecret,
      listeners,
      startedAt: this.#startedAt,
    };
    return this.#management ??= importOutsideContext(() => import(MANAGEMENT.href))
      .then((module: typeof import("./management/api.ts")) => new module.ManagementApi(managed));
  }

  /**
   * Answers a request to RabbitMQ's management API without a port. It needs a login as it does there.
   * `info` tells where the request came from; without it, it counts as one from this machine.
   */
  async fetch(
    request: Request,
    info: { localAddr?: Deno.Addr; remoteAddr?: Deno.Addr; secure?: boolean } = {},
  ): Promise<Response> {
    return await (await this.#managementApi()).respond(request, info);
  }

  /**
   * Calls the management API as an administrator, without a login, and returns the JSON of its response.
   *
   * @param path The part after `/api/`, such as `queues/%2F/jobs`.
   * @throws {AmqpError} With the API's reason: `not_found` for the status 404, `precondition_failed` for
   * other faults of the request, and `internal_error` for the rest.
   */
  async manage<Result = unknown>(
    method: "GET" | "PUT" | "POST" | "DELETE",
    path: string,
    body?: object,
  ): Promise<Result> {
    const url = `http://localhost/api/${checkValue("manage()", "path", path, "string")}`;
    const request = new Request(url, { method, body: body ? JSON.stringify(body) : null });
    const response = await (await this.#managementApi()).respond(request, undefined);
    const { ok, status } = response;
    const text = await response.text();
    const result = text === "" ? undefined : JSON.parse(text);
    if (ok) return result;
    const code = status === 404
      ? "not_found"
      : status < 500
      ? "precondition_failed"
      : "internal_error";
    throw new AmqpError(code, `Cannot ${method} ${path}: ${result.reason}`);
  }

  async #serveManagement(stream: ByteStream): Promise<void> {
    const isSecure = this.#options.tls !== undefined;
    const served = this.#managementApi().then((api) =>
      api.serve(stream, isSecure, this.#closing.signal)
    );
    this.#managing.add(served);
    await served.finally(() => this.#managing.delete(served));
  }

  /** Serves a client on a stream of one's own, and closes that at the end. */
  async serve(protocol: "amqp" | "kafka" | "management", stream: ByteStream): Promise<void> {
    checkValue("serve()", "protocol", protocol, oneOf(...PROTOCOLS));
    if (this.#closed) return closeStream(stream);
    const { maxConnections } = this.#options.limits;
    if (this.#connections >= maxConnections) {
      this.#amqp.core.log("warn", "refused a connection", { protocol, maxConnections });
      return closeStream(stream);
    }
    this.#connections++;
    try {
      if (protocol === "amqp") await this.#amqp.serve(stream);
      else if (protocol === "kafka") await this.#kafka.serve(stream, this.#kafkaListener);
      else await this.#serveManagement(stream);
    } finally {
      this.#connections--;
    }
  }

  /** For tests: cuts the connections of both protocols, as a broken network does. */
  dropConnections(): void {
    this.#amqp.dropConnections();
    this.#kafka.dropConnections();
  }

  /**
   * For tests: makes the members of a Kafka group join again.
   *
   * @throws {KafkaError} `group_id_not_found`.
   */
  async rebalance(groupId: string): Promise<void> {
    await this.#kafka.rebalance(checkValue("rebalance()", "groupId", groupId, "string"));
  }

  /** Returns the current counts. */
  stats(): BrokerStats {
    return { amqp: this.#amqp.stats(), kafka: this.#kafka.stats() };
  }

  /** Closes the ports and the connections, and syncs the logs. */
  close(): Promise<void> {
    return this.#closed ??= this.#close();
  }

  async #close(failure?: Error): Promise<void> {
    this.#options.signal?.removeEventListener("abort", this.#onAbort);
    this.#folderTimer?.cancel();
    this.#closing.abort();
    try {
      const ports = this.#listeners.map((one) => one.close());
      await Promise.all([...ports, this.#amqp.close(), ...this.#managing]);
      await this.#kafka.close();
      await this.#store?.close();
    } finally {
      if (failure === undefined) this.#end.resolve();
      else this.#end.reject(failure);
    }
  }

  /** Calls {@linkcode Broker.close}. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}
