/**
 * Listening on a port or a Unix socket. {@linkcode listen} is for most servers,
 * {@linkcode listenSync} for one that must be bound when its function returns, and
 * {@linkcode listenSockets} for one that upgrades connections to TLS later.
 */
import type { AddressInfo, Server, Socket } from "node:net";
import { builtIn, requireBuiltIn } from "../built_in.ts";
import { isDeno } from "../runtime.ts";
import { messageOf } from "../message_of.ts";
import { absolutePath } from "../disk/file_names.ts";
import { type Clock, sleep, systemClock } from "../time.ts";
import { outsideTrace } from "../trace/tracer.ts";
import { CertificateWatch, type Warn } from "./certificate_watch.ts";
import { removeStaleSocket, removeStaleSocketSync } from "./_stale_socket.ts";
import { authorityOf } from "./address.ts";
import { bindNow } from "./bind_now.ts";
import { closeStream, completeHandshake, type Connection, NodeStream } from "./byte_stream.ts";
import { ListenError } from "./listen_error.ts";
import { PortGate } from "./port_gate.ts";
import { hasFiles, type ListenerTls, loadCertificates, needsNodeTls } from "./server_tls.ts";
import { refuseShadowing } from "./shadowed_port.ts";
import { beginsHandshake, TlsAcceptor, verifiedCertificate } from "./tls_acceptor.ts";

/** Where and how to listen. The server has checked these, `tls` with `checkServerTls()`. */
export interface ListenOptions {
  /** Default: `127.0.0.1`. */
  hostname?: string | undefined;
  /** Default: 0, a free one. */
  port?: number | undefined;
  /** A Unix socket instead of a port. A stale one is replaced, and it is removed at the end. */
  path?: string | undefined;
  /** The permissions of the Unix socket. */
  mode?: number | undefined;
  /** Turns on TCP keep-alive. `TCP_NODELAY` is always on. */
  keepAlive?: boolean | undefined;
  /** Shares the port with other threads. */
  reusePort?: boolean | undefined;
  /** Connections are handed over after their handshake. */
  tls?: ListenerTls | undefined;
  /** With `tls`, also takes clients whose first byte does not begin a handshake. */
  allowsPlain?: boolean | undefined;
  /** Called when new connections get other TLS settings, also those of files that have changed. */
  onTls?: ((tls: ListenerTls) => void) | undefined;
  /** The protocols for ALPN, the preferred one first. */
  alpnProtocols?: readonly string[] | undefined;
  /** Default: 10 seconds. */
  handshakeTimeoutMs?: number | undefined;
  /** Beyond so many unfinished handshakes, the oldest is dropped. Default: 1,024. */
  maxHandshakes?: number | undefined;
  /** Times the handshakes. */
  clock?: Clock | undefined;
  /** Called when `node:cluster` closes the port, because this worker is being disconnected. */
  onDisconnect?: (() => void) | undefined;
  /** Hears of failures to accept, and of certificate files that are unusable or expire. */
  warn?: Warn | undefined;
}

/** A bound port or socket. */
export interface Listener {
  /** The address, with the port that the system chose. */
  readonly addr: Deno.Addr;
  /** The bound IP address, or the path of a Unix socket. */
  readonly hostname: string;
  /** The port; 0 for a Unix socket. */
  readonly port: number;
  /** Takes up certificate files that have changed. It also runs by itself every minute. */
  reloadCertificate(): Promise<void>;
  /** Stops accepting and drops unfinished handshakes. Resolves when the port is free. */
  close(): Promise<void>;
}

/** Makes a server of `node:net`, which most programs on Deno never load. */
function createServer(options: { allowHalfOpen: boolean }): Server {
  return requireBuiltIn("node:net", "listen").createServer(options);
}

function whenListening(server: Server): Promise<unknown> {
  return requireBuiltIn("node:events", "listen").once(server, "listening");
}

/** A listener on `node:net`. */
export interface SocketListener extends Listener {
  /** Uses other TLS settings for new connections. If they are unusable, it throws and keeps the old. */
  setTls(tls: ListenerTls): void;
}

/** The wait before accepting again when the system has no room for a connection. */
const ACCEPT_RETRY_MS = 50;
/** How long a cluster's worker stays to hand back a connection that was already on its way. */
const HAND_BACK_MS = 100;
const KEEP_ALIVE_DELAY_MS = 60_000;

/** The parts that both kinds of listener have. */
abstract class BaseListener implements Listener {
  readonly addr: Deno.Addr;
  readonly hostname: string;
  readonly port: number;
  protected readonly options: ListenOptions;
  protected isClosed = false;
  /** The functions that drop the unfinished handshakes, oldest first. */
  readonly #handshakes = new Set<() => void>();
  /** Absolute, unlike the bound path, whose length is limited: the program may change its folder. */
  readonly #file: string | undefined;
  #released: Promise<void> | undefined;

  constructor(addr: Deno.Addr, options: ListenOptions) {
    const { path } = options;
    this.addr = addr;
    this.hostname = path ?? (addr as Deno.NetAddr).hostname;
    this.port = path === undefined ? (addr as Deno.NetAddr).port : 0;
    this.options = options;
    this.#file = path === undefined || path.startsWith("\0") ? undefined : absolutePath(path);
  }

  protected readonly warn: Warn = (message, details) => this.options.warn?.(message, details);

  protected abstract release(): Promise<void>;

  /** Waits for a handshake within the limits. Its failure concerns only that client. */
  protected async secure<Secured>(
    handshake: Promise<Secured>,
    drop: () => void,
    take: (secured: Secured) => void,
  ): Promise<void> {
    const { handshakeTimeoutMs = 10_000, maxHandshakes = 1_024, clock = systemClock } =
      this.options;
    if (this.#handshakes.add(drop).size > maxHandshakes) {
      const [oldest] = this.#handshakes;
      this.#handshakes.delete(oldest!);
      oldest!();
    }
    const timer = clock.after(handshakeTimeoutMs, drop);
    const secured = await handshake.catch(() => undefined);
    timer.cancel();
    if (this.#handshakes.delete(drop) && secured !== undefined && !this.isClosed) take(secured);
    else drop();
  }

  reloadCertificate(): Promise<void> {
    return Promise.resolve();
  }

  close(): Promise<void> {
    if (this.#released !== undefined) return this.#released;
    this.isClosed = true;
    for (const drop of this.#handshakes) drop();
    this.#released = this.release();
    try {
      if (this.#file !== undefined) requireBuiltIn("node:fs", "remove a socket").rmSync(this.#file);
    } catch {
      // The runtime or somebody else has removed it.
    }
    return this.#released;
  }
}

function failure(options: ListenOptions, error: unknown): unknown {
  const { path, hostname = "127.0.0.1", port = 0 } = options;
  // A missing permission flag has a message that says what to do.
  if (error instanceof Deno.errors.NotCapable) return error;
  return new ListenError(path ?? hostname, path === undefined ? port : undefined, error);
}

type DenoListener = Deno.Listener<Deno.Conn<Deno.Addr>, Deno.Addr>;

function bind(options: ListenOptions): DenoListener {
  const { path, hostname = "127.0.0.1", port = 0, tls, alpnProtocols } = options;
  const pem = tls && loadCertificates(tls)[0]!;
  try {
    if (path !== undefined) return Deno.listen({ transport: "unix", path });
    if (pem === undefined) return Deno.listen({ hostname, port });
    const alpn = alpnProtocols && { alpnProtocols: [...alpnProtocols] };
    return Deno.listenTls({ hostname, port, cert: pem.cert, key: pem.key, ...alpn });
  } catch (error) {
    throw failure(options, error);
  }
}

/** On Deno's own sockets, which cost less than those of `node:net` but cannot change a certificate. */
class ConnListener extends BaseListener {
  readonly #onConnection: (connection: Connection) => void;
  readonly #listener: DenoListener;
  /** Ends when nothing waits for a connection any more: until then the system holds the port. */
  readonly #accepting: Promise<void>;

  constructor(options: ListenOptions, onConnection: (connection: Connection) => void) {
    const listener = bind(options);
    super(listener.addr, options);
    this.#onConnection = onConnection;
    this.#listener = listener;
    this.#accepting = outsideTrace(() => this.#accept(listener));
  }

  async #accept(listener: DenoListener): Promise<void> {
    const { tls, path, keepAlive } = this.options;
    while (!this.isClosed) {
      let conn: Deno.Conn<Deno.Addr> | undefined;
      try {
        conn = await listener.accept();
        if (tls === undefined && path === undefined) {
          (conn as Deno.TcpConn).setNoDelay(true);
          if (keepAlive) (conn as Deno.TcpConn).setKeepAlive(true);
        }
      } catch (error) {
        if (conn !== undefined) {
          // The client has left already.
          closeStream(conn);
          continue;
        }
        const isEnd = error instanceof Deno.errors.BadResource ||
          error instanceof Deno.errors.Interrupted;
        if (isEnd || this.isClosed) return;
        // A client that left at once, or no file descriptor: neither may end the server.
        const reason = messageOf(error);
        if (/reset|abort/i.test(reason)) continue;
        this.warn("connections cannot be accepted", { reason, error });
        await sleep(ACCEPT_RETRY_MS);
        continue;
      }
      PortGate.admit(this.port, conn);
      if (this.isClosed) closeStream(conn);
      else if (tls === undefined) this.#onConnection(conn);
      else {
        const handshake = completeHandshake(conn as Deno.TlsConn);
        void this.secure(handshake, () => closeStream(conn), this.#onConnection);
      }
    }
  }

  protected release(): Promise<void> {
    closeStream(this.#listener);
    return this.#accepting;
  }
}

class NodeListener extends BaseListener implements SocketListener {
  readonly #server: ReturnType<typeof createServer>;
  readonly #watch: CertificateWatch | undefined;
  #acceptor: TlsAcceptor | undefined;
  #tls = this.options.tls;

  constructor(
    server: ReturnType<typeof createServer>,
    acceptor: TlsAcceptor | undefined,
    options: ListenOptions,
    onSocket: (socket: Socket) => void,
    { address: hostname, port }: Omit<AddressInfo, "family"> = server.address() as AddressInfo,
  ) {
    const { path, keepAlive, tls } = options;
    super(
      path === undefined ? { transport: "tcp", hostname, port } : { transport: "unix", path },
      options,
    );
    this.#server = server;
    this.#acceptor = acceptor;
    if (tls !== undefined && hasFiles(tls)) {
      this.#watch = new CertificateWatch(tls, this.warn, () => void this.reloadCertificate());
    }
    if (isClusterWorker()) this.#watchDisconnect();
    // Node.js 20 may go on to bind a shared port after an early close.
    server.on("listening", () => this.isClosed && server.close());
    server.on("error", (error) => {
      if (!server.listening) return;
      this.warn("connections cannot be accepted", { reason: error.message, error });
    });
    server.on("connection", (socket) => {
      if (path === undefined) socket.setNoDelay(true);
      if (path === undefined && keepAlive) socket.setKeepAlive(true, KEEP_ALIVE_DELAY_MS);
      PortGate.admit(this.port, socket);
      if (this.#acceptor === undefined) return onSocket(socket);
      socket.on("error", () => {});
      void this.secure(this.#upgrade(socket), () => socket.destroy(), onSocket);
    });
  }

  /** The cluster calls `close()`, and emits no event until the last connection has ended. */
  #watchDisconnect(): void {
    const server = this.#server;
    const close = server.close.bind(server);
    server.close = (callback) => {
      close(callback);
      if (!this.isClosed) this.options.onDisconnect?.();
      return server;
    };
  }

  async #upgrade(socket: Socket): Promise<Socket> {
    const isPlain = this.options.allowsPlain && !await beginsHandshake(socket);
    return isPlain ? socket : await this.#acceptor!.accept(socket);
  }

  setTls(tls: ListenerTls): void {
    this.#acceptor = new TlsAcceptor(tls, this.options.alpnProtocols);
    this.#tls = tls;
    this.options.onTls?.(tls);
  }

  override reloadCertificate(): Promise<void> {
    try {
      if (!this.isClosed && this.#watch?.hasChanged()) this.setTls(this.#tls!);
    } catch (error) {
      this.warn("the changed certificate is not used", { reason: messageOf(error) });
    }
    return Promise.resolve();
  }

  protected release(): Promise<void> {
    this.#watch?.stop();
    // Its own callback would also wait for the open connections, which belong to the server.
    this.#server.close();
    return sleep(isClusterWorker() ? HAND_BACK_MS : 0);
  }
}

function refuseTlsOnPath({ path, tls }: ListenOptions): void {
  if (path !== undefined && tls !== undefined) {
    throw new TypeError("Cannot use tls on a Unix socket");
  }
}

function clearTheWay(options: ListenOptions): Promise<void> | undefined {
  const { path, hostname = "127.0.0.1", port = 0, reusePort } = options;
  if (path !== undefined) return removeStaleSocket(path);
  return reusePort ? undefined : refuseShadowing(hostname, port);
}

function withMode<Bound extends Listener>(listener: Bound, options: ListenOptions): Bound {
  const { path, mode } = options;
  try {
    if (path !== undefined && mode !== undefined) {
      requireBuiltIn("node:fs", "listen").chmodSync(path, mode);
    }
    return listener;
  } catch (error) {
    void listener.close();
    throw failure(options, error);
  }
}

/**
 * Listens, and hands each connection to a function that owns it from then on and must not throw.
 * Unless the options need `node:tls` or `reusePort`, or name certificate files, a connection is the `Deno.Conn` itself.
 *
 * @throws {ListenError} If the address cannot be bound.
 * @throws {CertificateError} If the files of `tls` are unusable; a `TypeError` if its texts are.
 */
export async function listen(
  options: ListenOptions,
  onConnection: (connection: Connection) => void,
): Promise<Listener> {
  const { tls, reusePort, allowsPlain } = options;
  if (reusePort || (tls && (allowsPlain || needsNodeTls(tls) || hasFiles(tls)))) {
    return await listenSockets(options, (socket) => onConnection(connectionOf(socket)));
  }
  refuseTlsOnPath(options);
  await clearTheWay(options);
  return withMode(new ConnListener(options, onConnection), options);
}

/** Wraps a socket that {@linkcode listenSockets} has accepted. */
export function connectionOf(socket: Socket): Connection {
  const isSecure = "encrypted" in socket;
  return new NodeStream(socket, isSecure ? verifiedCertificate(socket as never) : undefined);
}

/** Like {@linkcode listen}, but bound on return. Its TLS has one certificate and asks for none. */
export function listenSync(
  options: Omit<ListenOptions, "reusePort" | "allowsPlain">,
  onConnection: (connection: Connection) => void,
): Listener {
  refuseTlsOnPath(options);
  if (options.tls && needsNodeTls(options.tls)) {
    throw new TypeError("Cannot check client certificates or serve several certificates here");
  }
  if (options.tls && hasFiles(options.tls)) {
    return listenTlsSync({ ...options, tls: options.tls }, onConnection);
  }
  if (options.path !== undefined) removeStaleSocketSync(options.path);
  return withMode(new ConnListener(options, onConnection), options);
}

/** Whether this process is a worker of `node:cluster`, as under PM2's cluster mode. */
export function isClusterWorker(): boolean {
  if (isDeno() || globalThis.process?.send === undefined) return false;
  return builtIn("node:cluster")?.isWorker === true;
}

/**
 * Listens on a port that the workers of `node:cluster` share. Their primary process binds it later:
 * `bound` resolves then, or rejects with a {@linkcode ListenError}.
 */
export function listenInCluster(
  options: Omit<ListenOptions, "reusePort" | "path"> & { port: number },
  onConnection: (connection: Connection) => void,
): { listener: Listener; bound: Promise<unknown> } {
  const { hostname = "localhost", port, tls } = options;
  const address = hostname === "localhost" ? "127.0.0.1" : hostname;
  const acceptor = tls && new TlsAcceptor(tls, options.alpnProtocols);
  const server = createServer({ allowHalfOpen: true });
  const onSocket = (socket: Socket) => onConnection(connectionOf(socket));
  const listener = new NodeListener(server, acceptor, options, onSocket, { address, port });

  outsideTrace(() => server.listen({ host: address, port }));
  const bound = whenListening(server).catch((error) => Promise.reject(failure(options, error)));
  return { listener, bound };
}

/** Listens on a port with `node:tls`, whose settings can change. It is bound on return. */
export function listenTlsSync(
  options: Omit<ListenOptions, "reusePort" | "path"> & { tls: ListenerTls },
  onConnection: (connection: Connection) => void,
): SocketListener {
  const acceptor = new TlsAcceptor(options.tls, options.alpnProtocols);
  const onSocket = (socket: Socket) => onConnection(connectionOf(socket));
  return new NodeListener(bindSockets(options), acceptor, options, onSocket);
}

/** Binds a server of `node:net` at once. A trial with Deno's listener looks the host up first. */
function bindSockets(options: ListenOptions): ReturnType<typeof createServer> {
  const trial = bind({ ...options, tls: undefined });
  const { hostname: host } = trial.addr as Deno.NetAddr;
  trial.close();
  const server = createServer({ allowHalfOpen: true });
  try {
    outsideTrace(() => bindNow(server, { host, port: options.port ?? 0 }));
  } catch (error) {
    throw failure(options, error);
  }
  return server;
}

/** Without the permission, Deno's `node:net` throws from a callback, which ends the process. */
function requireNet(hostname: string, port: number): void {
  if (Deno.permissions.querySync({ name: "net" }).state === "granted") return;
  const host = authorityOf(hostname, port);
  if (Deno.permissions.requestSync({ name: "net", host }).state === "granted") return;
  throw new Deno.errors.NotCapable(
    `Requires net access to "${host}", run again with the --allow-net flag`,
  );
}

/**
 * Like {@linkcode listen}, with the sockets of `node:net`, which a `TlsAcceptor` can upgrade later.
 * A socket stays writable after the client has ended its half, unless `allowHalfOpen` is false.
 */
export async function listenSockets(
  options: ListenOptions & { allowHalfOpen?: boolean },
  onSocket: (socket: Socket) => void,
): Promise<SocketListener> {
  const { path, hostname: host = "127.0.0.1", port = 0, tls, allowHalfOpen = true } = options;
  refuseTlsOnPath(options);
  const acceptor = tls && new TlsAcceptor(tls, options.alpnProtocols);
  await clearTheWay(options);
  const server = createServer({ allowHalfOpen });
  const address = path === undefined ? { host, port, reusePort: !!options.reusePort } : { path };
  try {
    if (path === undefined) requireNet(host, port);
    await whenListening(outsideTrace(() => server.listen(address)));
  } catch (error) {
    throw failure(options, error);
  }
  return withMode(new NodeListener(server, acceptor, options, onSocket), options);
}
