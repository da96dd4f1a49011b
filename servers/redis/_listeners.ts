/** The addresses that a server listens on: those of `bind` with `port` and `tls-port`, and a Unix socket. */
import { drainBacklog } from "../common/net/backlog.ts";
import { type BorrowedAddress, borrowedListener } from "../common/net/borrowed_listener.ts";
import { closeStream, type Connection } from "../../_internal/net/byte_stream.ts";
import { listenErrorOf } from "../../_internal/net/free_port.ts";
import {
  listen,
  type Listener,
  type ListenOptions,
  listenSync,
  listenTlsSync,
  type SocketListener,
} from "../../_internal/net/listen.ts";
import type { Config } from "./_config.ts";
import { serverTls } from "./_tls.ts";

/** Ports that are tried when any is wanted and several addresses have to share it. */
const MAX_ATTEMPTS = 20;
const NOWHERE = "the server would not listen anywhere";

/** An address of `bind`. */
interface Address {
  hostname: string;
  /** Whether the machine may lack it: written with a minus. */
  optional: boolean;
}

/** The addresses in the value of `bind`; a socket on `::` takes both versions of IP. */
export function parseBind(text: string): Address[] {
  const addresses = text.split(/\s+/).filter((part) => part !== "").map((part) => {
    const optional = part.startsWith("-");
    const name = optional ? part.slice(1) : part;
    return { hostname: name === "*" ? "0.0.0.0" : name, optional };
  });
  const any = addresses.some(({ hostname }) => hostname === "0.0.0.0");
  return any ? addresses.filter(({ hostname }) => hostname !== "::") : addresses;
}

function isInUse(error: unknown): boolean {
  return listenErrorOf(error)?.code === "in_use";
}

/** All listeners of a server. Connections that come before the server is ready wait here. */
export class Listeners {
  readonly #tcp: Listener[] = [];
  #unix: Listener | undefined;
  readonly #secure: SocketListener[] = [];
  #options: ListenOptions = {};
  /** The value of `port` that the listeners were opened for. */
  #port = 0;
  /** The end of the last change of a port. */
  #moved: Promise<void> = Promise.resolve();
  readonly #early: Connection[] = [];
  #onConnection: ((connection: Connection, isEarly: boolean) => void) | undefined;

  readonly #take = (connection: Connection): void => {
    if (this.#onConnection === undefined) this.#early.push(connection);
    else this.#onConnection(connection, false);
  };

  /** The listener that stands for the server: the first of `port`, of `tls-port`, or else the Unix socket. */
  get main(): Listener {
    return this.#tcp[0] ?? this.#secure[0] ?? this.#unix!;
  }

  /** The port of `tls-port`, or 0. */
  get tlsPort(): number {
    return this.#secure[0]?.port ?? 0;
  }

  /**
   * Listens as the configuration says. After a failure, the caller closes what is open.
   *
   * @param isPortGiven Whether port 0 stands for any free port; in a redis.conf it turns TCP off.
   * @param options They apply to TCP only, except `warn`.
   */
  async open(config: Config, isPortGiven: boolean, options: ListenOptions): Promise<void> {
    const path = config.path("unixsocket");
    const port = config.number("port");
    if (path !== "") {
      const mode = parseInt(config.text("unixsocketperm"), 8) || undefined;
      this.#unix = await listen({ path, mode, warn: options.warn }, this.#take);
    }
    this.#options = options;
    this.#port = port;
    this.reconfigureTls(config);
    if (port === 0 && !isPortGiven && (path !== "" || this.tlsPort !== 0)) return;
    const addresses = parseBind(config.text("bind"));
    for (let attempt = 1;; attempt++) {
      try {
        return await this.#openTcp(addresses, { ...options, port });
      } catch (error) {
        if (port !== 0 || attempt >= MAX_ATTEMPTS || !isInUse(error)) throw error;
        await Promise.all(this.#tcp.splice(0).map((listener) => listener.close()));
      }
    }
  }

  /** Takes an address for its own on which somebody else listens, and who hands the clients over. */
  borrow(address: BorrowedAddress): void {
    this.#tcp.push(borrowedListener(address));
    this.#port = address.port;
  }

  async #openTcp(addresses: readonly Address[], options: ListenOptions): Promise<void> {
    let missing: unknown;
    for (const { hostname, optional } of addresses) {
      const port = this.#tcp[0]?.port ?? options.port;
      try {
        this.#tcp.push(await listen({ ...options, hostname, port }, this.#take));
      } catch (error) {
        if (!optional || isInUse(error)) throw error;
        missing = error;
      }
    }
    if (this.#tcp.length > 0) return;
    if (missing !== undefined) throw missing;
    if (this.#unix === undefined) throw new Error("bind names no address");
  }

  /** Replaces listeners by new ones on a port, or by none for port 0. If that fails, the old ones stay. */
  #move<Bound extends Listener>(
    listeners: Bound[],
    config: Config,
    port: number,
    open: (options: ListenOptions) => Bound,
  ): void {
    const opened: Bound[] = [];
    let unused = opened;
    try {
      for (const { hostname, optional } of port === 0 ? [] : parseBind(config.text("bind"))) {
        try {
          opened.push(open({ ...this.#options, hostname, port }));
        } catch (error) {
          if (!optional || isInUse(error)) throw error;
        }
      }
      unused = listeners.splice(0, Infinity, ...opened);
    } finally {
      this.#moved = Promise.all([this.#moved, ...unused.map((each) => each.close())]).then(
        () => {},
      );
    }
  }

  /** Takes over the parameter `port`. @throws {Error} for one that is taken; nothing changes then. */
  reconfigurePort(config: Config): void {
    const port = config.number("port");
    if (port === this.#port || (port !== 0 && port === this.#tcp[0]?.port)) return;
    if (port === 0 && this.tlsPort === 0 && this.#unix === undefined) throw new Error(NOWHERE);
    this.#move(this.#tcp, config, port, (options) => listenSync(options, this.#take));
    this.#port = port;
  }

  /**
   * Takes over the `tls-*` parameters for new connections, and reads their files again.
   *
   * @throws {Error} for unusable files or a port that is taken; nothing changes then.
   */
  reconfigureTls(config: Config): void {
    const port = config.number("tls-port");
    if (port === this.tlsPort) {
      for (const listener of this.#secure) listener.setTls(serverTls(config));
      return;
    }
    if (port === 0 && this.#tcp.length === 0 && this.#unix === undefined) throw new Error(NOWHERE);
    this.#move(
      this.#secure,
      config,
      port,
      (options) => listenTlsSync({ ...options, tls: serverTls(config) }, this.#take),
    );
  }

  /** Accepts the connections that have come while the server was loading, so that they count as early. */
  takeBacklog(): Promise<void> {
    return drainBacklog(this.#early);
  }

  /** Hands over the connections that wait, and all that follow. */
  serve(onConnection: (connection: Connection, isEarly: boolean) => void): void {
    this.#onConnection = onConnection;
    for (const connection of this.#early.splice(0)) onConnection(connection, true);
  }

  /** Stops accepting at once, and resolves when the addresses are free. */
  async close(): Promise<void> {
    for (const connection of this.#early.splice(0)) closeStream(connection);
    const plain = [...this.#tcp, this.#unix].map((listener) => listener?.close());
    await this.#moved;
    await Promise.all([...plain, ...this.#secure.map((listener) => listener.close())]);
  }
}
