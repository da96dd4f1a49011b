import { authorityOf, isAnyAddress, urlOf } from "../../_internal/net/address.ts";
import { type ByteStream, closeStream } from "../../_internal/net/byte_stream.ts";
import { listen, type Listener } from "../../_internal/net/listen.ts";
import { checkValue, oneOf } from "../../_internal/options.ts";
import { systemClock, type Timer } from "../../_internal/time.ts";
import { bridgeTo } from "./_bridge.ts";
import { repairBroker } from "./_repair.ts";
import { type Definitions, readDefinitions } from "./amqp/_definitions_file.ts";
import type { AmqpStats } from "./amqp/_link.ts";
import { capture, clear, fill } from "./amqp/_snapshot.ts";
import { userWith } from "./amqp/_users.ts";
import { AmqpServer } from "./amqp/server.ts";
import { AmqpHost } from "./amqp_host.ts";
import type { KafkaClient } from "./client/mod.ts";
import { type KafkaListener, KafkaService, type KafkaStats } from "./kafka/mod.ts";
import { LogStore, standalone } from "./log/mod.ts";
import { type BrokerOptions, checkBrokerOptions } from "./options.ts";

const FOLDER_CHECK_MS = 500;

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
 * import { Broker } from "@groundwork/std/rpc/broker";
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
  readonly #vhosts: readonly string[];
  /** That of AMQP, then that of Kafka. */
  readonly #listeners: Listener[] = [];
  readonly #end = Promise.withResolvers<void>();
  #connections = 0;
  #folderTimer: Timer | undefined;
  #closed: Promise<void> | undefined;

  private constructor(
    options: BrokerOptions,
    { store, file }: { store: LogStore | undefined; file: Definitions },
  ) {
    const { limits, log, clock = systemClock, autoCreateTopics, defaultPartitions } = this
      .#options = options as ReturnType<typeof checkBrokerOptions>;
    const replication = options.replication ?? standalone(store!);
    const guest = file.users.size === 0 ? { guest: "guest" } : {};
    const passwords = new Map(Object.entries(options.users ?? guest));
    const users = new Map(file.users);
    for (const [name, password] of passwords) users.set(name, userWith(password));
    const shared = { replication, clock, limits, log };
    this.#store = store;
    this.#vhosts = file.vhosts;
    this.#kafka = new KafkaService({
      ...shared,
      autoCreateTopics,
      defaultPartitions,
      rebalanceDelayMs: options.rebalanceDelayMs,
    });
    this.#kafkaListener = { passwordOf: options.users && ((user) => passwords.get(user)) };
    this.#amqp = new AmqpServer({
      ...shared,
      users,
      vhosts: this.#vhosts,
      isPersistent: (options.path ?? options.replication) !== undefined,
      bridge: bridgeTo(this.#kafka.connect()),
    });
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
  static async start(options: BrokerOptions = {}): Promise<Broker> {
    const checked = checkBrokerOptions(options);
    const { path, sync, clock, log, signal, replication, limits: { maxMemoryBytes } } = checked;
    signal?.throwIfAborted();
    const { definitions = {}, vhosts = [], limits } = checked;
    const file = readDefinitions(definitions, ["/", ...vhosts], limits);
    const store = replication
      ? undefined
      : LogStore.open(path, { sync, clock, log, maxMemoryBytes });
    let broker: Broker | undefined;
    try {
      broker = new Broker(checked, { store, file });
      await broker.#amqp.core.start();
      await broker.#declare(file);
      await broker.#listen();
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

  /**
   * @internal Copies the declarations, messages, topics and offsets of a single broker. Returns the function
   * that gives them to a broker, which keeps its connections and what these use.
   */
  async capture(): Promise<(broker: Broker) => Promise<void>> {
    const [amqp, kafka] = [capture(this.#amqp.core), await this.#kafka.capture()];
    return async (broker) => {
      const { core, connections } = broker.#amqp;
      const needed = await clear(core, connections, amqp);
      // An exchange of the type `x-kafka-topic` needs its topic first.
      await broker.#kafka.restore(kafka);
      await fill(core, amqp, needed);
    };
  }

  async #declare({ declared, ignored }: Definitions): Promise<void> {
    const { core } = this.#amqp;
    for (const [name, options] of Object.entries(this.#options.topics ?? {})) {
      await this.kafka.createTopic(name, options);
    }
    await core.declareMissing(declared);
    if (ignored.length === 0) return;
    core.log("warn", `these parts of the definitions have no effect: ${ignored.join("; ")}`);
  }

  readonly #onAbort = (): void => void this.close();

  async #listen(): Promise<void> {
    const { hostname, tls, port = 5672, kafkaPort = port && 9092, advertised } = this.#options;
    const { core } = this.#amqp;
    const warn = (message: string, details: object) => core.log("warn", message, details);
    for (const [protocol, itsPort] of [["amqp", port], ["kafka", kafkaPort]] as const) {
      const accept = (stream: ByteStream) => void this.serve(protocol, stream);
      const options = { hostname, port: itsPort, tls, keepAlive: true, warn };
      this.#listeners.push(await listen(options, accept));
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

  /** The bootstrap servers, `["host:port"]`, for other Kafka clients. */
  get brokers(): string[] {
    return [authorityOf(isAnyAddress(this.hostname) ? "localhost" : this.hostname, this.kafkaPort)];
  }

  /** Returns the queues and exchanges of one of the `vhosts`. */
  vhost(name: string): AmqpHost {
    checkValue("vhost()", "name", name, oneOf(...this.#vhosts));
    return new AmqpHost(this.#amqp.core, name);
  }

  /** Serves a client on a stream of one's own, and closes that at the end. */
  async serve(protocol: "amqp" | "kafka", stream: ByteStream): Promise<void> {
    checkValue("serve()", "protocol", protocol, oneOf("amqp", "kafka"));
    if (this.#closed) return closeStream(stream);
    const { maxConnections } = this.#options.limits;
    if (this.#connections >= maxConnections) {
      this.#amqp.core.log("warn", "refused a connection", { protocol, maxConnections });
      return closeStream(stream);
    }
    this.#connections++;
    try {
      if (protocol === "amqp") await this.#amqp.serve(stream);
      else await this.#kafka.serve(stream, this.#kafkaListener);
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
    try {
      await Promise.all([...this.#listeners.map((one) => one.close()), this.#amqp.close()]);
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
