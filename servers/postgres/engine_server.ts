import { randomBytes } from "node:crypto";
import type { Socket } from "node:net";
import { resolve } from "node:path";
import { refuseLiteralSecrets } from "../../_internal/net/literal_secret.ts";
import { authorityOf } from "../../_internal/net/address.ts";
import { type Listener, type ListenOptions, listenSockets } from "../../_internal/net/listen.ts";
import { ListenError } from "../../_internal/net/listen_error.ts";
import { checkServerTls, type ServerTls } from "../../_internal/net/server_tls.ts";
import {
  checkLimits,
  checkOptions,
  type OptionRules,
  refuseBoth,
} from "../../_internal/options.ts";
import type { Clock } from "../../_internal/time.ts";
import { activityOf } from "../common/activity.ts";
import type { Tracer } from "../../_internal/trace/tracer.ts";
import { clusters, Engine } from "./engine.ts";
import type { Compilations } from "./executor/plan_cache.ts";
import { POLICY } from "./options.ts";
import { DEFAULT_ENGINE_SERVER_LIMITS, type EngineServerLimits } from "./server_limits.ts";
import { type EngineServerLogEntry, policyOf, Reception } from "./wire/reception.ts";

export type { EngineServerLogEntry };

/** Options of {@linkcode EngineServer.start}. */
export interface EngineServerOptions {
  /**
   * The engine to serve, with all its databases. Closing the server leaves it open. Without one, the
   * server opens an engine of its own, and closes it.
   */
  engine?: Engine;
  /** The folder of the server's own engine; by default its data is in memory. */
  dataDir?: string;
  /** 0, any free port, by default. */
  port?: number;
  /** `127.0.0.1` by default. */
  hostname?: string;
  /** A folder in which the server also listens on the Unix socket `.s.PGSQL.<port>`. */
  socketDirectory?: string;
  /**
   * The certificate chain and its key, and as `ca` the authority of clients' certificates. Files are read
   * once, at the start.
   */
  tls?: ServerTls;
  /**
   * The password of the first role, unless ALTER ROLE has given it one; by default a random one, which
   * `url` contains. Other roles need passwords of their own.
   */
  password?: string;
  /**
   * A second password, which logs in as any role wherever `hba` asks for one; none by default.
   * Sent as the startup parameter `groundwork.local_secret`, it passes all rules.
   */
  localSecret?: string;
  /**
   * The authentication rules, in the format of `pg_hba.conf`. By default every client needs
   * SCRAM-SHA-256, and with `tls` every TCP connection must be encrypted.
   */
  hba?: string;
  /** Limits that differ from {@linkcode DEFAULT_ENGINE_SERVER_LIMITS}. */
  limits?: Partial<EngineServerLimits>;
  /** Closes the server when it aborts. */
  signal?: AbortSignal;
  /** Receives failed logins, violations of the protocol, and the errors of functions in TypeScript. */
  log?(entry: EngineServerLogEntry): void;
  /**
   * Receives what PostgreSQL would write to standard error for its sessions, an entry's lines at a time: errors,
   * and whatever `log_min_messages`, `log_statement`, `log_duration` and `log_min_duration_statement` ask for.
   */
  serverLog?(text: string): void;
  /** The time of the login timeout and of log entries; by default the engine's clock. */
  clock?: Clock;
  /** Gives each statement a span. A caller's context is read from sqlcommenter's trailing comment. */
  tracer?: Tracer;
}

const OWNER = "EngineServer.start()";
const RULES: OptionRules<EngineServerOptions> = {
  engine: "any",
  dataDir: "string",
  port: "port",
  hostname: "string",
  socketDirectory: "string",
  tls: "object",
  password: "string",
  localSecret: "string",
  hba: "string",
  limits: "object",
  signal: "signal",
  log: "log",
  serverLog: "function",
  clock: "clock",
  tracer: "object",
};

function withDefaults(options: EngineServerOptions, engine: Engine) {
  const cluster = clusters.get(engine);
  if (!cluster) throw new TypeError(`${OWNER} needs an Engine`);
  const tls = options.tls && checkServerTls(`the tls of ${OWNER}`, options.tls, POLICY);
  const {
    port = 0,
    hostname = "127.0.0.1",
    password = randomBytes(16).toString("hex"),
    hba = `local all all scram-sha-256\n${tls ? "hostssl" : "host"} all all all scram-sha-256`,
    clock = cluster.config.clock,
  } = options;
  if (!password || !hostname) throw new TypeError("The password and the hostname cannot be empty");
  const limits = checkLimits(
    `the limits of ${OWNER}`,
    DEFAULT_ENGINE_SERVER_LIMITS,
    options.limits,
    POLICY,
  );
  refuseLiteralSecrets(OWNER, { password });
  return { ...options, engine, cluster, port, hostname, password, hba, tls, limits, clock };
}

/** Gives a failure to listen the system's code and fields, such as `EADDRINUSE`, which callers test. */
function withSystemCode(error: unknown): unknown {
  if (!(error instanceof ListenError)) return error;
  return Object.assign(new Error(error.message, { cause: error }), { ...error.cause as object });
}

/** Serves an engine with PostgreSQL's wire protocol, over TCP, TLS and a Unix socket. */
export class EngineServer implements AsyncDisposable {
  /** Resolves when the server has closed. */
  readonly finished: Promise<void>;
  readonly #finish = Promise.withResolvers<void>();
  readonly #listeners: Listener[] = [];
  readonly #reception: Reception;
  readonly #options: ReturnType<typeof withDefaults>;
  readonly #onAbort = () => void this.close();
  readonly #ownsEngine: boolean;
  #isClosing = false;

  private constructor({ options, engine }: { options: EngineServerOptions; engine: Engine }) {
    this.#options = withDefaults(options, engine);
    this.#reception = new Reception(this.#options.cluster, this.#options, activityOf(this));
    this.#ownsEngine = options.engine === undefined;
    this.finished = this.#finish.promise;
  }

  /**
   * Starts a server.
   *
   * @throws {Error} With the system's code, such as `EADDRINUSE`, and a `ListenError` as its cause, if it
   * cannot listen. It also rejects if an option, the certificate or a rule is unusable.
   */
  static async start(options: EngineServerOptions = {}): Promise<EngineServer> {
    if ("engine" in Object(options) && !options.engine) {
      throw new TypeError(`${OWNER} needs an Engine`);
    }
    options = checkOptions(OWNER, options, RULES, { ...POLICY, guards: ["tls", "hba"] });
    refuseBoth(OWNER, options, "engine", "dataDir", POLICY);
    const { dataDir, clock, signal } = options;
    const engine = options.engine ?? await Engine.open(dataDir, clock && { clock });
    let server: EngineServer | undefined;
    try {
      server = new EngineServer({ options, engine });
      await server.#listen();
      signal?.throwIfAborted();
    } catch (error) {
      await server?.close();
      if (options.engine === undefined) await engine.close();
      throw withSystemCode(error);
    }
    signal?.addEventListener("abort", server.#onAbort);
    return server;
  }

  /** The engine that it serves. */
  get engine(): Engine {
    return this.#options.engine;
  }

  /** The address that it listens on. */
  get hostname(): string {
    return this.#options.hostname;
  }

  /** The port that it listens on. */
  get port(): number {
    return this.#options.port;
  }

  /** The connection URL of the first role and the first database, with the `password` option. */
  get url(): string {
    const { cluster: { config }, hostname, port, password, tls } = this.#options;
    const [user, secret, name] = [config.user, password, config.database].map(encodeURIComponent);
    const host = authorityOf(hostname, port);
    return `postgres://${user}:${secret}@${host}/${name}${tls ? "?sslmode=require" : ""}`;
  }

  /** The number of clients that are logged in. */
  stats(): { connections: number } {
    return { connections: this.#reception.connections };
  }

  /** How often the engine and its forks had to compile, and how many entries their cache has evicted. */
  compilations(): Compilations & { evictions: number } {
    const { compilations, evictions } = this.#options.cluster.first.plans;
    return { ...compilations, evictions };
  }

  /** Stops listening and disconnects all clients, whose open transactions are rolled back. */
  close(): Promise<void> {
    if (this.#isClosing) return this.finished;
    this.#isClosing = true;
    this.#options.signal?.removeEventListener("abort", this.#onAbort);
    const released = this.#listeners.map((listener) => listener.close());
    const disconnected = Promise.all([...released, this.#reception.close()]);
    this.#finish.resolve(
      disconnected.then(() => this.#ownsEngine ? this.engine.close() : undefined),
    );
    return this.finished;
  }

  /** Closes the server. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #listen(): Promise<void> {
    const { port, hostname, socketDirectory } = this.#options;
    const policy = policyOf(this.#options);
    this.#options.port = await this.#bind(
      { hostname, port, keepAlive: true },
      (socket) => this.#reception.acceptTcp(socket, policy),
    );
    if (socketDirectory === undefined) return;
    await this.#bind(
      { path: resolve(socketDirectory, `.s.PGSQL.${this.port}`) },
      (socket) => this.#reception.accept(socket, { ...policy, tls: undefined }),
    );
  }

  /** Returns the port. */
  async #bind(address: ListenOptions, onSocket: (socket: Socket) => void): Promise<number> {
    const listener = await listenSockets({ ...address, allowHalfOpen: false }, onSocket);
    this.#listeners.push(listener);
    return listener.port;
  }
}
