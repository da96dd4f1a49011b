/** The Redis-compatible server: sockets, timers and files around the engine. */
import { importOutsideContext } from "../../_internal/async_context.ts";
import { CodedError } from "../../_internal/coded_error.ts";
import { absolutePath } from "../../_internal/platform.ts";
import { urlOf } from "../../_internal/net/address.ts";
import type { BorrowedAddress } from "../common/net/borrowed_listener.ts";
import { type ByteStream, closeStream } from "../../_internal/net/byte_stream.ts";
import { ListenError } from "../../_internal/net/listen_error.ts";
import { checkOptions } from "../../_internal/options.ts";
import { activityOf } from "../common/activity.ts";
import { outsideTrace } from "../../_internal/trace/tracer.ts";
import { loadUsers } from "./acl/file.ts";
import { Background } from "./_background.ts";
import { type ClientPorts, Cluster } from "./cluster/cluster.ts";
import { adaptCommands } from "./cluster/commands.ts";
import {
  type RedisServerCluster,
  type RedisServerClusterOptions,
  startCluster,
} from "./cluster/server_cluster.ts";
import { registerCommands } from "./commands/register.ts";
import type { Config } from "./_config.ts";
import { Connection } from "./_connection.ts";
import { Engine } from "./_engine.ts";
import type { EngineHost } from "./_host.ts";
import { reasonOf, SYSTEM_FILES } from "./persistence/files.ts";
import { infoSections } from "./_info.ts";
import { Listeners } from "./_listeners.ts";
import { isLogged, LogFile, logWarnings } from "./_log.ts";
import { holdsJson } from "./_modules.ts";
import { isWellFormed } from "./persistence/aof_reader.ts";
import { Persistence } from "./persistence/persistence.ts";
import { repairFiles } from "./persistence/repair.ts";
import {
  type RedisReplicaSet,
  type RedisReplicaSetOptions,
  startReplicaSet,
} from "./replication/replica_set.ts";
import { turn } from "../../_internal/event_loop.ts";
import { CommandError, utf8 } from "./data/values.ts";
import { warmUpScripts } from "./scripting/warm_up.ts";
import { BORROWED, ENGINES, GREETERS } from "./_engines.ts";
import { checkServerOptions, configure } from "./_configure.ts";
import type { RedisServerOptions } from "./options.ts";

/** Free ports that are tried until the bus can be where `CLUSTER MEET` expects it; then it takes any. */
const MAX_PORT_ATTEMPTS = 16;

/** How {@linkcode RedisServer.close} ends a server. */
export interface RedisCloseOptions {
  /** Whether to write a snapshot first. By default where there are save points, as Redis does. */
  save?: boolean;
  /** Whether to end even if that, or the append-only file, cannot be written. */
  force?: boolean;
}

/** The counters of a {@linkcode RedisServer}. `CONFIG RESETSTAT` resets the totals, and `INFO` has more. */
export interface RedisServerStats {
  /** Connections that are open. */
  connections: number;
  /** Connections that have come, refused ones included. */
  totalConnections: number;
  /** Connections that were refused. */
  rejectedConnections: number;
  /** Commands that have run. */
  commands: number;
  /** Keys in all databases. */
  keys: number;
  /** The estimate of used memory, as `used_memory` of `INFO`. */
  memoryBytes: number;
  /** Reads that found their key. */
  hits: number;
  /** Reads that did not. */
  misses: number;
  /** Keys that were removed at the end of their TTL. */
  expiredKeys: number;
  /** Keys that were removed to make room. */
  evictedKeys: number;
}

/** The server cannot start: a port that is taken, a file that is damaged, a parameter that is refused. Or it cannot end. */
export class RedisServerError extends CodedError {
  /** Always `"RedisServerError"`. */
  override readonly name = "RedisServerError";
  /**
   * An error of starting or ending.
   *
   * @param code `ERR_LISTEN`, `ERR_CONFIG`, `ERR_LOAD` or `ERR_SAVE`.
   * @param message What failed.
   * @param options The cause.
   */
  constructor(
    readonly code: "ERR_LISTEN" | "ERR_CONFIG" | "ERR_LOAD" | "ERR_SAVE",
    message: string,
    options?: ErrorOptions,
  ) {
    super(message, options);
  }
}

/** Runs a step of the start that depends on the configuration. @throws {RedisServerError} */
function configuring<T>(step: () => T): T {
  try {
    return step();
  } catch (error) {
    const { message: reason } = error as Error;
    const message = reason.startsWith("Cannot use")
      ? reason
      : `Cannot use the configuration: ${reason}`;
    throw new RedisServerError("ERR_CONFIG", message, { cause: error });
  }
}

/** Whether anything was said that names files. */
function isOnDisk(config: Config): boolean {
  return config.isGiven("dir") || config.isGiven("dbfilename") || config.yes("appendonly") ||
    (config.yes("cluster-enabled") && config.isGiven("cluster-config-file")) ||
    (config.isGiven("save") && config.text("save") !== "");
}

/** Runs a step of the start that reads files. @throws {RedisServerError} */
function loading<T>(step: () => T): T {
  try {
    return step();
  } catch (error) {
    throw new RedisServerError("ERR_LOAD", (error as Error).message, { cause: error });
  }
}

/** Loads the `JSON.*` commands, and leaves them on standby. */
async function loadJson({ commands }: Engine): Promise<void> {
  const { JSON_COMMANDS } = await importOutsideContext(() => import("./json/commands.ts"));
  commands.keepJson(JSON_COMMANDS);
}

async function enableJson(engine: Engine): Promise<void> {
  await loadJson(engine);
  engine.commands.enableJson();
}

function portsOf({ main, tlsPort }: Listeners): ClientPorts {
  return { plain: main.port === tlsPort ? 0 : main.port, tls: tlsPort };
}

/** Listens as the configuration says. @throws {RedisServerError} */
async function listen(
  engine: Engine,
  options: RedisServerOptions,
  attempt = 1,
): Promise<Listeners> {
  const { config, clock, cluster } = engine;
  const { port, tls } = options;
  const isPortFree = port === 0 && config.number("cluster-port") === 0 &&
    !config.yes("tls-cluster");
  const listeners = new Listeners();
  try {
    await listeners.open(config, port !== undefined, {
      tls,
      clock,
      keepAlive: tls !== undefined && config.number("tcp-keepalive") > 0,
      warn: (message, { reason }) => engine.logSeldom(reason ? `${message}: ${reason}` : message),
    });
    await cluster?.listen(portsOf(listeners), isPortFree && attempt === MAX_PORT_ATTEMPTS);
    return listeners;
  } catch (error) {
    await Promise.all([listeners.close(), cluster?.bus.close()]);
    if (cluster !== null && isPortFree && attempt < MAX_PORT_ATTEMPTS) {
      return await listen(engine, options, attempt + 1);
    }
    const isAddress = error instanceof ListenError || error instanceof Deno.errors.NotCapable;
    const code = isAddress ? "ERR_LISTEN" : "ERR_CONFIG";
    throw new RedisServerError(code, (error as Error).message, { cause: error });
  }
}

/**
 * A Redis-compatible server in this process.
 *
 * Speaks RESP2 and RESP3 to any Redis client. Everything runs on the thread that started it; keys and
 * values are byte strings. Snapshots are written in RDB format, the append-only file in the multi-part
 * layout of Redis 7.
 *
 * It can be a primary, a replica or a node of a cluster, also together with Redis itself.
 *
 * @example In a test
 * ```ts
 * import { encodeRequest, RedisServer, ReplyParser } from "@groundwork/std/servers/redis";
 * import { assertEquals } from "@std/assert";
 *
 * await using redis = await RedisServer.start({ port: 0 });
 * using conn = await Deno.connect({ hostname: "127.0.0.1", port: redis.port });
 * await conn.write(encodeRequest(["SET", "greeting", "hello"]));
 * await conn.write(encodeRequest(["GET", "greeting"]));
 * const parser = new ReplyParser();
 * const buffer = new Uint8Array(1024);
 * const replies: unknown[] = [];
 * while (replies.length < 2) {
 *   parser.feed(buffer.subarray(0, await conn.read(buffer) ?? 0));
 *   for (let reply = parser.next(); reply !== undefined; reply = parser.next()) replies.push(reply);
 * }
 * assertEquals(replies, ["OK", "hello"]);
 * ```
 */
export class RedisServer implements AsyncDisposable {
  readonly #engine: Engine;
  readonly #listeners: Listeners;
  readonly #connections: Set<Connection> = new Set<Connection>();
  readonly #background: Background;
  readonly #persistence: Persistence;
  readonly #finished = Promise.withResolvers<void>();
  readonly #isSecure: boolean;
  readonly #signal: AbortSignal | undefined;
  #closing: Promise<void> | undefined;
  #ended = false;
  /** Whether closing may end a script that has written, and whether it did. */
  #mayCutScript = false;
  #hasCutScript = false;

  private constructor(
    engine: Engine,
    listeners: Listeners,
    persistence: Persistence,
    { configFile, rewriteExcludes = [], signal, tls }: RedisServerOptions,
  ) {
    this.#engine = engine;
    ENGINES.set(this, engine);
    GREETERS.set(this, (client, isEarly) => this.#greet(client, isEarly));
    engine.activity = activityOf(this);
    this.#listeners = listeners;
    this.#isSecure = tls !== undefined;
    this.#signal = signal;
    this.#persistence = persistence;
    this.#background = new Background(engine, persistence);
    engine.host = this.#host(configFile ? absolutePath(configFile) : "", rewriteExcludes);
    this.#background.start();
    engine.replication.start();
    engine.cluster?.start();
    this.#writePid();
    listeners.serve((conn, isEarly) => this.#greet(conn, isEarly));
    if (signal?.aborted) this.#onAbort();
    else signal?.addEventListener("abort", this.#onAbort);
  }

  /** A failure to save is logged, and the server ends all the same. */
  readonly #onAbort = (): void => void this[Symbol.asyncDispose]().catch(() => {});

  #host(configFile: string, rewriteExcludes: readonly string[]): EngineHost {
    const engine = this.#engine;
    const persistence = this.#persistence;
    return {
      save: () => persistence.save(),
      flushed: () => persistence.flushed(),
      backgroundSave: (schedule) => persistence.backgroundSave(schedule),
      rewriteAof: () => persistence.rewriteAof(),
      shutdown: (options) => this.close(options),
      reload: (options) => persistence.reload(options),
      loadAof: () => persistence.reloadAof(),
      checkConfig: (name, value) => this.#checkConfig(name, value),
      configChanged: (name) => this.#configChanged(name),
      rewriteConfig: () => persistence.rewriteConfig(configFile, rewriteExcludes),
      info: () =>
        infoSections(engine, { port: this.port, configFile, persistence: persistence.info() }),
      digest: (keys, db) => persistence.digest(keys, db),
      image: (target) => persistence.image(target),
      spool: () => persistence.spool(),
      replaceData: (spool) => persistence.replaceData(spool),
      loadJson: () => loadJson(engine),
      replicationPort: () => engine.config.yes("tls-replication") && this.tlsPort || this.port,
      hasFolder: persistence.enabled,
      lastSave: () => persistence.lastSave,
      resume: (client) => (client.transport as Connection | null)?.resume(),
    };
  }

  /**
   * Starts a server: reads its files, then listens.
   *
   * @throws {RedisServerError} `ERR_CONFIG` for a parameter that is refused, `ERR_LOAD` for a damaged file or a
   * folder that another server uses, `ERR_LISTEN` with a `ListenError` as its cause when it cannot listen.
   * If `signal` has aborted already, it throws its reason.
   *
   * @example
   * ```ts
   * import { RedisServer } from "@groundwork/std/servers/redis";
   * import { RedisClient } from "@groundwork/std/cache/redis_client";
   * import { assertEquals } from "@std/assert";
   *
   * await using server = await RedisServer.start({ port: 0 });
   * await using redis = await RedisClient.connect(server.url);
   * assertEquals(await redis.get("missing"), null);
   * ```
   */
  static start(options: RedisServerOptions = {}): Promise<RedisServer> {
    return RedisServer.#start(options, BORROWED.get(options));
  }

  static async #start(
    options: RedisServerOptions,
    borrowed?: BorrowedAddress,
  ): Promise<RedisServer> {
    options = configuring(() => checkServerOptions(options));
    options.signal?.throwIfAborted();
    const config = configuring(() => configure(options));
    const logPath = config.path("logfile");
    const logFile = logPath === "" ? undefined : configuring(() => LogFile.open(logPath));
    const onDisk = isOnDisk(config);
    if (onDisk) config.set("dir", utf8(absolutePath(config.path("dir"))));
    else config.set("save", "");
    const engine = new Engine(config, options.clock);
    const log = options.log ?? logWarnings;
    engine.onLog = (entry) => {
      if (!isLogged(entry.level, config.text("loglevel"))) return;
      logFile?.write(entry);
      log(entry);
    };
    for (const warning of config.warnings) engine.log("warning", `redis.conf: ${warning}`);
    if (config.idle.size > 0) {
      engine.log("notice", `redis.conf: these have no effect here: ${[...config.idle].join(", ")}`);
    }
    if (options.configFile && !onDisk && !config.isGiven("save")) {
      engine.log("warning", "Nothing is saved, since redis.conf has no dir, save or appendonly");
    }
    registerCommands(engine);
    if ((options.json ?? config.version.has("8.0")) || config.wantsJson) await enableJson(engine);
    configuring(() => config.renames.forEach(([from, to]) => engine.commands.rename(from, to)));
    configuring(() => loadUsers(engine));
    await warmUpScripts();
    const persistence = new Persistence(engine, onDisk);
    if (config.yes("cluster-enabled")) {
      engine.cluster = loading(() => new Cluster(engine, onDisk));
      adaptCommands(engine.commands, engine.cluster);
    }
    let listeners: Listeners | undefined;
    try {
      listeners = borrowed ? new Listeners() : await listen(engine, options);
      if (borrowed) {
        listeners.borrow(borrowed);
        await engine.cluster?.listen(portsOf(listeners), true);
      }
      loading(() => {
        persistence.open(options.onLoading, options.dataDir !== undefined);
        engine.cluster?.open();
      });
      if (!engine.commands.hasJson && holdsJson(engine.dbs)) await enableJson(engine);
      if (onDisk && !borrowed) await listeners.takeBacklog();
    } catch (error) {
      persistence.close();
      await Promise.all([listeners?.close(), engine.cluster?.close()]);
      // Replaying a file cannot wait for code to load, so it starts over.
      if (engine.commands.missesJson) {
        return await RedisServer.#start({ ...options, json: true }, borrowed);
      }
      throw error;
    }
    for (const name of ["pidfile", "unixsocket"]) {
      if (config.text(name) !== "") config.set(name, utf8(absolutePath(config.path(name))));
    }
    return outsideTrace(() => new RedisServer(engine, listeners, persistence, options));
  }

  /**
   * Makes the files of a server that refuses to start loadable again, with the data that is left. A file that
   * has to be cut is first copied to the folder `lost`. It does not replay the log, so a start can
   * still refuse a command that needs lost data, and then names the setting that skips it.
   *
   * @param options The options that the server is started with.
   * @returns A line for each file that was changed.
   * @throws {RedisServerError} `ERR_CONFIG` if the options name no files, `ERR_LOAD` if a server is using them.
   */
  static repair(options: RedisServerOptions): string[] {
    const config = configuring(() => configure(checkServerOptions(options)));
    if (!isOnDisk(config)) {
      throw new RedisServerError("ERR_CONFIG", 'Cannot repair: neither "dir" nor "aof" is given');
    }

    const engine = new Engine(config);
    registerCommands(engine);
    engine.loading = true;
    const { commands } = engine;
    configuring(() => config.renames.forEach(([from, to]) => commands.rename(from, to)));
    // The commands of modules have a dot, and their code may not have loaded.
    const isKnown = (args: string[]): boolean => {
      if (args[0]!.includes(".")) return true;
      const command = commands.lookup(commands.resolveStored(args));
      return command !== undefined && isWellFormed(command, args);
    };
    return loading(() => repairFiles(config, isKnown));
  }

  /**
   * Starts a primary, its replicas and a Sentinel in this process, for tests.
   *
   * @example A failover
   * ```ts
   * import { RedisServer } from "@groundwork/std/servers/redis";
   * import { RedisClient } from "@groundwork/std/cache/redis_client";
   * import { assertEquals } from "@std/assert";
   *
   * await using set = await RedisServer.startReplicaSet({ replicas: 2 });
   * await using redis = await RedisClient.connect({
   *   sentinel: { name: set.name, nodes: [{ port: set.sentinel.port }] },
   * });
   * await redis.set("greeting", "hello");
   * await set.failover();
   * assertEquals(await redis.get("greeting"), "hello");
   * ```
   *
   * @throws {RedisServerError} Like {@linkcode RedisServer.start}.
   */
  static startReplicaSet(options: RedisReplicaSetOptions = {}): Promise<RedisReplicaSet> {
    return startReplicaSet(options, RedisServer.#startNode);
  }

  /**
   * Starts a cluster in this process, for tests. All slots are served and all replicas follow when it resolves.
   *
   * @example A reshard and a failover
   * ```ts
   * import { RedisServer } from "@groundwork/std/servers/redis";
   * import { RedisCluster } from "@groundwork/std/cache/redis_client";
   * import { assertEquals } from "@std/assert";
   *
   * await using cluster = await RedisServer.startCluster({ nodes: 6 });
   * await using redis = await RedisCluster.connect(cluster.urls);
   * await redis.set("greeting", "hello");
   * const owner = await cluster.moveSlot("greeting");
   * await cluster.failover(owner);
   * assertEquals(await redis.get("greeting"), "hello");
   * ```
   *
   * @throws {RedisServerError} Like {@linkcode RedisServer.start}.
   */
  static startCluster(options: RedisServerClusterOptions = {}): Promise<RedisServerCluster> {
    return startCluster(options, RedisServer.#startNode);
  }

  static async #startNode(
    options: RedisServerOptions,
  ): Promise<{ server: RedisServer; engine: Engine }> {
    const server = await RedisServer.start(options);
    return { server, engine: server.#engine };
  }

  /** The port of the parameter `tls-port`, or 0. */
  get tlsPort(): number {
    return this.#listeners.tlsPort;
  }

  /** Port that is listened on; 0 when there is only a Unix socket. */
  get port(): number {
    return this.#listeners.main.port;
  }

  /** Address that is listened on: the first of several, or the path of a Unix socket. */
  get hostname(): string {
    return this.#listeners.main.hostname;
  }

  /** The URL for clients, without the password: `redis://127.0.0.1:6379`, `rediss://…` or `unix:///…`. */
  get url(): string {
    if (this.port !== 0) {
      return urlOf(this.#isSecure || this.port === this.tlsPort ? "rediss" : "redis", this);
    }
    const path = this.#engine.config.path("unixsocket");
    return `unix://${path.split("/").map(encodeURIComponent).join("/")}`;
  }

  /** Returns the counters, as a copy. */
  stats(): RedisServerStats {
    const { stats, clients, dbs, memory } = this.#engine;
    return {
      connections: clients.size,
      totalConnections: stats.connections,
      rejectedConnections: stats.rejectedConnections,
      commands: stats.commands,
      keys: dbs.reduce((sum, db) => sum + db.size, 0),
      memoryBytes: memory.used(),
      hits: stats.keyspaceHits,
      misses: stats.keyspaceMisses,
      expiredKeys: stats.expiredKeys,
      evictedKeys: stats.evictedKeys,
    };
  }

  /** Settles when the server has ended, by {@linkcode RedisServer.close} or SHUTDOWN. */
  get finished(): Promise<void> {
    return this.#finished.promise;
  }

  #writePid(): void {
    const path = this.#engine.config.path("pidfile");
    if (path === "") return;
    try {
      Deno.writeTextFileSync(path, `${Deno.pid}\n`);
    } catch (error) {
      this.#engine.log("warning", `Cannot write the pidfile ${path}: ${reasonOf(error)}`);
    }
  }

  /** Refuses a value that only makes sense with files. @throws the reply. */
  #checkConfig(name: string, value: string): void {
    const { cluster, config } = this.#engine;
    if (
      cluster !== null && /^(?:port|tls-port|tls-cluster)$/.test(name) &&
      value !== config.text(name)
    ) {
      throw new CommandError("the cluster bus depends on it: change it with a restart");
    }
    if (this.#persistence.enabled) return;
    if ((name === "appendonly" && value === "yes") || (name === "save" && value !== "")) {
      throw new CommandError("this server was started without a folder for its files");
    }
  }

  #configChanged(name: string): void {
    if (name === "maxmemory" || name === "maxmemory-policy") this.#engine.memory.makeRoom();
    if (name.startsWith("tls-")) this.#reconfigureTls();
    if (name === "port") this.#listeners.reconfigurePort(this.#engine.config);
    if (name.startsWith("cluster-")) {
      this.#engine.cluster?.describeMyself(portsOf(this.#listeners));
      this.#engine.cluster?.settle();
    }
    if (name === "hz") this.#background.start();
    this.#persistence.configChanged(name);
  }

  #reconfigureTls(): void {
    try {
      this.#listeners.reconfigureTls(this.#engine.config);
      this.#engine.cluster?.bus.reloadTls();
    } catch (error) {
      throw new CommandError(`Unable to update TLS configuration: ${(error as Error).message}`);
    }
  }

  #greet(conn: ByteStream, isEarly = false): void {
    if (this.#hasCutScript || this.#ended) return closeStream(conn);
    const engine = this.#engine;
    const { config } = engine;
    engine.stats.connections++;
    const refuse = (text: string): void => {
      engine.stats.rejectedConnections++;
      conn.write(new TextEncoder().encode(text)).catch(() => {}).finally(() => closeStream(conn));
    };
    if (engine.clients.size >= config.number("maxclients")) {
      engine.logSeldom(
        `Connections are refused: maxclients allows ${config.number("maxclients")}`,
      );
      return refuse("-ERR max number of clients reached\r\n");
    }
    if (
      config.yes("protected-mode") && engine.acl.defaultUser.noPassword &&
      !isLocal(conn.remoteAddr)
    ) {
      return refuse(
        "-DENIED This server is in protected mode: it has no password, so only the loopback interface may connect. " +
          "Set requirepass, or turn protected-mode off if nobody else can reach this port.\r\n",
      );
    }
    try {
      // Asked for each connection, since CONFIG SET can change it.
      if (config.number("tcp-keepalive") > 0) (conn as Partial<Deno.TcpConn>).setKeepAlive?.(true);
    } catch {
      return closeStream(conn);
    }
    engine.now = engine.clock.now();
    const connection = new Connection(conn, engine, (ended) => this.#connections.delete(ended));
    engine.acl.logOut(connection.client);
    this.#connections.add(connection);
    engine.clients.set(connection.client.id, connection.client);
    connection.start(isEarly);
  }

  /**
   * Ends the server and all connections, as Redis does on SIGTERM: where there are save points it writes a
   * snapshot first, and the append-only file is synced.
   *
   * @throws {RedisServerError} `ERR_SAVE` when that fails. The server goes on running then; `{ force: true }` ends
   * it all the same.
   *
   * @example
   * ```ts
   * import { RedisServer } from "@groundwork/std/servers/redis";
   *
   * const server = await RedisServer.start({ port: 0 });
   * await server.close({ save: false });
   * ```
   */
  close(options: RedisCloseOptions = {}): Promise<void> {
    options = checkOptions("close()", options, { save: "boolean", force: "boolean" });
    if (this.#ended) return this.#finished.promise;
    // This also reaches an earlier call that waits for a script.
    this.#mayCutScript ||= options.force === true || options.save === false;
    this.#closing ??= this.#close(options).finally(() => {
      this.#closing = undefined;
      this.#mayCutScript = false;
    });
    return this.#closing;
  }

  async #close({ save, force = false }: RedisCloseOptions): Promise<void> {
    // A SHUTDOWN runs inside a command: let it return first.
    await Promise.resolve();
    const persistence = this.#persistence;
    try {
      await this.#engine.replication.drain();
      do {
        // Half of a primary's snapshot must not be saved.
        while (this.#engine.loading) await turn();
        await this.#endScripts();
        await persistence.prepareEnd();
      } while (this.#engine.suspension.isActive || this.#engine.loading);
      if (!this.#hasCutScript && (save ?? persistence.savesAtEnd)) this.#saveAtEnd();
    } catch (error) {
      const message = `Cannot end without loss: ${(error as Error).message.replace(/^ERR /, "")}`;
      force ||= this.#hasCutScript || this.#engine.mustEnd;
      this.#engine.log("warning", `${message}. ${force ? "Ending all the same." : "Going on."}`);
      if (!force) throw new RedisServerError("ERR_SAVE", message, { cause: error });
    }
    // From here to the end of this turn nothing may run: it would not be in the snapshot.
    this.#ended = true;
    for (const connection of this.#connections) connection.close(true);
    this.#background.stop();
    this.#signal?.removeEventListener("abort", this.#onAbort);
    const { replication, cluster, targets } = this.#engine;
    targets.close();
    await Promise.all([cluster?.close(), replication.close(), this.#listeners.close()]);
    await persistence.finish();
    persistence.close();
    // Lets work that is already scheduled finish.
    await turn();
    this.#removePid();
    this.#finished.resolve();
  }

  #saveAtEnd(): void {
    try {
      this.#persistence.saveAtEnd();
    } catch (error) {
      // The failure is logged, and the next start reads the append-only file, which is whole.
      if (!this.#engine.mustEnd || !this.#engine.config.yes("appendonly")) throw error;
    }
  }

  /** Ends scripts that have not written, and waits for the others; of one that is cut short nothing is kept. */
  async #endScripts(): Promise<void> {
    const engine = this.#engine;
    while (engine.suspension.isActive) {
      const { script } = engine;
      // MIGRATE is suspended too. It keeps the keys that its target has not confirmed.
      if (script === undefined) engine.targets.close();
      if (script?.wrote && this.#mayCutScript) {
        this.#hasCutScript = true;
        engine.effects.sink = engine.effects.feed = null;
        // Nobody may read its half, or have a write acknowledged that no file gets.
        for (const connection of this.#connections) connection.close(true);
      }
      if (!script?.wrote || this.#mayCutScript) script?.abort.abort();
      await turn();
    }
  }

  #removePid(): void {
    const path = this.#engine.config.path("pidfile");
    try {
      if (path !== "") SYSTEM_FILES.remove(path);
    } catch {
      // It could not be written either.
    }
  }

  /**
   * Ends the server as the parameters `shutdown-on-sigint` and `shutdown-on-sigterm` say; for programs that
   * listen to signals.
   *
   * @throws {RedisServerError} Like {@linkcode RedisServer.close}.
   */
  closeOnSignal(signal: "SIGINT" | "SIGTERM"): Promise<void> {
    const words = this.#engine.config.text(`shutdown-on-${signal.toLowerCase()}`).split(" ");
    const options: RedisCloseOptions = { force: words.includes("force") };
    if (words.includes("save")) options.save = true;
    if (words.includes("nosave")) options.save = false;
    return this.close(options);
  }

  /** Same as {@linkcode RedisServer.close}; when the data cannot be saved, the server ends and this rejects. */
  async [Symbol.asyncDispose](): Promise<void> {
    try {
      await this.close();
    } catch (error) {
      await this.close({ save: false, force: true });
      throw error;
    }
  }
}

function isLocal(address: Deno.Addr): boolean {
  if (!("hostname" in address)) return true;
  const { hostname } = address;
  return hostname === "::1" || hostname.startsWith("127.") || hostname.startsWith("::ffff:127.");
}
