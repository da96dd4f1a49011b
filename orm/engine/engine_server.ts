import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { checkOptions } from "../_options.ts";
import { clusters, type Engine } from "./engine.ts";
import { SqlError } from "./sql_error.ts";
import { ScramVerifier } from "./wire/scram.ts";
import { serveClient } from "./wire/startup.ts";

/** Options of {@linkcode EngineServer.start}. */
export interface EngineServerOptions {
  /** The database to serve. Closing the server leaves it open. */
  engine: Engine;
  /** 0, any free port, by default. */
  port?: number;
  /** `127.0.0.1` by default. Connections are not encrypted. */
  hostname?: string;
  /** The password of the engine's role; by default a random one, which `url` contains. */
  password?: string;
  /** The most clients that are logged in at once; 100 by default. */
  maxConnections?: number;
  /** The time that a client has to log in; 10 seconds by default. */
  loginTimeoutMs?: number;
}

/** Beyond this many clients that have not logged in, the oldest is dropped. */
const MAX_PENDING_LOGINS = 256;

/** Serves an engine over TCP with PostgreSQL's wire protocol. Clients log in with SCRAM-SHA-256. */
export class EngineServer implements AsyncDisposable {
  /** Resolves when the server has closed. */
  readonly finished: Promise<void>;
  readonly #listener = createServer({ noDelay: true, keepAlive: true });
  readonly #clients = new Map<Socket, Promise<void>>();
  readonly #pending = new Set<Socket>();
  readonly #options: Required<EngineServerOptions>;

  private constructor(options: Required<EngineServerOptions>) {
    const verifier = new ScramVerifier(options.password);
    this.#options = options;
    this.#listener.on(
      "connection",
      (socket) => this.#clients.set(socket, this.#serve(socket, verifier)),
    );
    this.finished = new Promise((resolve) => this.#listener.once("close", resolve));
  }

  /** Starts a server. It rejects if the port is taken. */
  static async start(options: EngineServerOptions): Promise<EngineServer> {
    checkOptions("EngineServer.start()", options, [
      "engine",
      "port",
      "hostname",
      "password",
      "maxConnections",
      "loginTimeoutMs",
    ]);
    const {
      engine,
      port = 0,
      hostname = "127.0.0.1",
      password = randomBytes(16).toString("hex"),
      maxConnections = 100,
      loginTimeoutMs = 10_000,
    } = options;
    if (!clusters.has(engine)) throw new TypeError("EngineServer.start() needs an Engine");
    if (!password || !hostname) {
      throw new TypeError("The password and the hostname cannot be empty");
    }
    const server = new EngineServer({
      engine,
      port,
      hostname,
      password,
      maxConnections,
      loginTimeoutMs,
    });
    await once(server.#listener.listen(port, hostname), "listening");
    // A failed accept concerns only that client.
    server.#listener.on("error", () => {});
    server.#options.port = (server.#listener.address() as AddressInfo).port;
    return server;
  }

  /** The address that it listens on. */
  get hostname(): string {
    return this.#options.hostname;
  }

  /** The port that it listens on. */
  get port(): number {
    return this.#options.port;
  }

  /** The connection URL, with the password. */
  get url(): string {
    const { engine, hostname, port, password } = this.#options;
    const { config } = clusters.get(engine)!.first;
    const [user, secret, name] = [config.user, password, config.database].map(encodeURIComponent);
    return `postgres://${user}:${secret}@${
      hostname.includes(":") ? `[${hostname}]` : hostname
    }:${port}/${name}`;
  }

  /** The number of clients that are logged in. */
  stats(): { connections: number } {
    return { connections: this.#clients.size - this.#pending.size };
  }

  /** Stops listening and disconnects all clients, whose open transactions are rolled back. */
  async close(): Promise<void> {
    if (this.#listener.listening) this.#listener.close();
    for (const socket of this.#clients.keys()) socket.destroy();
    await Promise.all([this.finished, ...this.#clients.values()]);
  }

  /** Closes the server. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #serve(socket: Socket, verifier: ScramVerifier): Promise<void> {
    const { engine, maxConnections, loginTimeoutMs } = this.#options;
    const closed = new Promise((resolve) => socket.once("close", resolve));
    const timer = setTimeout(() => socket.destroy(), loginTimeoutMs);
    if (this.#pending.add(socket).size > MAX_PENDING_LOGINS) {
      [...this.#pending].find((one) => !one.destroyed)?.destroy();
    }
    const admit = () => {
      if (this.stats().connections >= maxConnections) {
        throw new SqlError("53300", "sorry, too many clients already");
      }
      clearTimeout(timer);
      this.#pending.delete(socket);
    };
    await serveClient(socket, clusters.get(engine)!.first, { verifier, admit });
    await closed;
    clearTimeout(timer);
    this.#pending.delete(socket);
    this.#clients.delete(socket);
  }
}
