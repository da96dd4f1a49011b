import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { lstatSync, rmSync } from "node:fs";
import { type AddressInfo, connect, createServer, type Socket } from "node:net";
import { resolve } from "node:path";
import { checkOptions } from "../_options.ts";
import { clusters, type Engine } from "./engine.ts";
import type { Backend } from "./session/backend.ts";
import { SqlError } from "./sql_error.ts";
import type { LoginPolicy } from "./wire/authentication.ts";
import { parseRules } from "./wire/hba.ts";
import { ScramVerifier } from "./wire/scram.ts";
import { serveClient } from "./wire/startup.ts";
import { TlsAcceptor } from "./wire/tls.ts";

/** Options of {@linkcode EngineServer.start}. */
export interface EngineServerOptions {
  /** The engine to serve, with all its databases. Closing the server leaves it open. */
  engine: Engine;
  /** 0, any free port, by default. */
  port?: number;
  /** `127.0.0.1` by default. */
  hostname?: string;
  /** A folder in which the server also listens on the Unix socket `.s.PGSQL.<port>`. */
  socketDirectory?: string;
  /** The certificate chain and its key, and the authority of clients' certificates, as PEM text. */
  tls?: { cert: string; key: string; ca?: string };
  /**
   * The password of the first role, unless ALTER ROLE has given it one; by default a random one, which
   * `url` contains. Other roles need passwords of their own.
   */
  password?: string;
  /**
   * Who may log in and how, in the format of `pg_hba.conf`. By default every client needs
   * SCRAM-SHA-256, and with `tls` every TCP connection must be encrypted.
   */
  hba?: string;
  /** The most clients that are logged in at once; 100 by default. */
  maxConnections?: number;
  /** The time that a client has to log in; 10 seconds by default. */
  loginTimeoutMs?: number;
  /** Receives refused logins and violations of the protocol. */
  log?(entry: { code: string; message: string; address: string }): void;
}

const GUARDS = ["tls", "hba"];
const OPTIONS = [
  "engine",
  "port",
  "hostname",
  "socketDirectory",
  "password",
  "maxConnections",
  "loginTimeoutMs",
  "log",
  ...GUARDS,
];
/** Beyond this many clients that have not logged in, the oldest is dropped. */
const MAX_PENDING_LOGINS = 256;
/** How long a client has to read the last message. */
const LINGER_MS = 1000;
/** The silence after which TCP probes whether a client still exists. */
const KEEP_ALIVE_MS = 60_000;

function withDefaults(options: EngineServerOptions) {
  checkOptions("EngineServer.start()", options, OPTIONS, GUARDS);
  if ("tls" in options) checkOptions("tls", options.tls!, ["cert", "key", "ca"]);
  const {
    port = 0,
    hostname = "127.0.0.1",
    password = randomBytes(16).toString("hex"),
    hba = `local all all scram-sha-256\n${
      options.tls ? "hostssl" : "host"
    } all all all scram-sha-256`,
    maxConnections = 100,
    loginTimeoutMs = 10_000,
  } = options;
  const cluster = clusters.get(options.engine);
  if (!cluster) throw new TypeError("EngineServer.start() needs an Engine");
  if (!password || !hostname) throw new TypeError("The password and the hostname cannot be empty");
  if (!(maxConnections > 0 && loginTimeoutMs > 0 && loginTimeoutMs < 2 ** 31)) {
    throw new RangeError("maxConnections and loginTimeoutMs must be positive numbers");
  }
  return { ...options, cluster, port, hostname, password, hba, maxConnections, loginTimeoutMs };
}

/** Removes the socket that a killed server has left behind. */
async function removeStaleSocket(path: string): Promise<void> {
  if (!lstatSync(path, { throwIfNoEntry: false })?.isSocket()) return;
  const probe = connect(path);
  await once(probe, "connect").catch(({ code }) => code === "ECONNREFUSED" && rmSync(path));
  probe.destroy();
}

/** Serves an engine with PostgreSQL's wire protocol, over TCP, TLS and a Unix socket. */
export class EngineServer implements AsyncDisposable {
  /** Resolves when the server has closed. */
  readonly finished: Promise<void>;
  readonly #tcp = createServer({
    noDelay: true,
    keepAlive: true,
    keepAliveInitialDelay: KEEP_ALIVE_MS,
  });
  readonly #unix = createServer();
  readonly #clients = new Set<Promise<void>>();
  readonly #pending = new Set<Socket>();
  readonly #sessions = new Map<Socket, Backend>();
  readonly #options: ReturnType<typeof withDefaults>;

  private constructor(options: EngineServerOptions) {
    this.#options = withDefaults(options);
    this.finished = new Promise((resolve) => this.#tcp.once("close", resolve));
  }

  /** Starts a server. It rejects if the port is taken, or if the certificate or a rule is unusable. */
  static async start(options: EngineServerOptions): Promise<EngineServer> {
    const server = new EngineServer(options);
    try {
      await server.#listen();
      return server;
    } catch (error) {
      if (server.#tcp.listening) await server.close();
      throw error;
    }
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
    const host = hostname.includes(":") ? `[${hostname}]` : hostname;
    return `postgres://${user}:${secret}@${host}:${port}/${name}${tls ? "?sslmode=require" : ""}`;
  }

  /** The number of clients that are logged in. */
  stats(): { connections: number } {
    return { connections: this.#sessions.size };
  }

  /** Stops listening and disconnects all clients, whose open transactions are rolled back. */
  async close(): Promise<void> {
    for (const listener of [this.#tcp, this.#unix]) if (listener.listening) listener.close();
    for (const socket of [...this.#pending, ...this.#sessions.keys()]) socket.destroy();
    for (const backend of this.#sessions.values()) backend.close();
    await Promise.all([this.finished, ...this.#clients]);
  }

  /** Closes the server. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #listen(): Promise<void> {
    const { port, hostname, socketDirectory, password, hba, tls: pem } = this.#options;
    const policy = { rules: parseRules(hba), verifier: ScramVerifier.of(password) };
    const tls = pem && new TlsAcceptor(pem);
    this.#tcp.on("connection", (socket) => {
      const { remoteAddress: remote, localAddress: local } = socket;
      if (remote && local) this.#accept(socket, { ...policy, tls, addresses: { remote, local } });
      else socket.destroy();
    });
    this.#unix.on(
      "connection",
      (socket) => this.#accept(socket, { ...policy, tls: undefined, addresses: undefined }),
    );
    // A failed accept concerns only that client.
    for (const listener of [this.#tcp, this.#unix]) listener.on("error", () => {});
    await once(this.#tcp.listen(port, hostname), "listening");
    this.#options.port = (this.#tcp.address() as AddressInfo).port;
    if (socketDirectory === undefined) return;
    const path = resolve(socketDirectory, `.s.PGSQL.${this.port}`);
    await removeStaleSocket(path);
    await once(this.#unix.listen(path), "listening");
  }

  #accept(socket: Socket, policy: LoginPolicy): void {
    if (this.#pending.add(socket).size > MAX_PENDING_LOGINS) {
      [...this.#pending].find((one) => !one.destroyed)?.destroy();
    }
    const served = this.#serve(socket, policy).finally(() => this.#clients.delete(served));
    this.#clients.add(served);
  }

  async #serve(socket: Socket, policy: LoginPolicy): Promise<void> {
    const { cluster, maxConnections, loginTimeoutMs, log } = this.#options;
    const closed = new Promise((resolve) => socket.once("close", resolve));
    const loginTimer = setTimeout(() => socket.destroy(), loginTimeoutMs);
    await serveClient(socket, cluster, {
      ...policy,
      admit: (backend) => {
        if (this.#sessions.size >= maxConnections) {
          throw new SqlError("53300", "sorry, too many clients already");
        }
        clearTimeout(loginTimer);
        this.#pending.delete(socket);
        this.#sessions.set(socket, backend);
      },
      failed: ({ code, message }) => {
        if (code !== "08006") {
          log?.({ code, message, address: policy.addresses?.remote ?? "[local]" });
        }
      },
    });
    clearTimeout(loginTimer);
    this.#pending.delete(socket);
    this.#sessions.delete(socket);
    const lingerTimer = setTimeout(() => socket.destroy(), LINGER_MS);
    await closed;
    clearTimeout(lingerTimer);
  }
}
