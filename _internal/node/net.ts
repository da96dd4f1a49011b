/** The sockets of `Deno` that the modules use, on `node:net` and `node:tls`. */
import { statSync } from "node:fs";
import * as net from "node:net";
import { dirname } from "node:path";
import type * as tls from "node:tls";
import type { Buffer } from "node:buffer";
import { requireBuiltIn } from "../built_in.ts";
import { bindNow } from "../net/bind_now.ts";
import { errors, translate, translating } from "./errors.ts";

function loadTls(): typeof tls {
  return requireBuiltIn("node:tls", "use TLS");
}

function addressOf(host: string | undefined, port: number | undefined): Deno.NetAddr {
  return { transport: "tcp", hostname: host ?? "", port: port ?? 0 };
}

/** A connection whose bytes are read when they are asked for. */
export class Conn {
  readonly localAddr: Deno.NetAddr | Deno.UnixAddr;
  readonly remoteAddr: Deno.NetAddr | Deno.UnixAddr;
  readonly #socket: net.Socket;
  /** Whether the handshake succeeds, if it was still to come. */
  readonly #secured: Promise<boolean> | undefined;
  #rest: Buffer | undefined;
  #ended = false;
  #closed = false;
  #error: unknown;
  #wake: (() => void) | undefined;

  constructor(socket: net.Socket, path?: string, secured?: Promise<boolean>) {
    this.#socket = socket;
    this.#secured = secured;
    this.localAddr = path === undefined
      ? addressOf(socket.localAddress, socket.localPort)
      : { transport: "unix", path };
    this.remoteAddr = path === undefined
      ? addressOf(socket.remoteAddress, socket.remotePort)
      : { transport: "unix", path };
    const wake = () => this.#wake?.();
    socket.on("readable", wake);
    socket.on("end", () => {
      this.#ended = true;
      wake();
    });
    socket.on("error", (error) => {
      this.#error = translate(error);
      wake();
    });
    socket.on("close", () => {
      this.#ended = true;
      wake();
    });
  }

  async read(target: Uint8Array): Promise<number | null> {
    for (;;) {
      if (this.#closed) throw new errors["BadResource"]!("Bad resource ID");
      const chunk = this.#rest ?? this.#socket.read() as Buffer | null;
      if (chunk !== null && chunk.length > 0) {
        const count = Math.min(chunk.length, target.length);
        target.set(chunk.subarray(0, count));
        this.#rest = count < chunk.length ? chunk.subarray(count) : undefined;
        return count;
      }
      if (this.#error !== undefined) throw this.#error;
      if (this.#ended) return null;
      await new Promise<void>((resolve) => this.#wake = resolve);
      this.#wake = undefined;
      if (this.#closed) throw new errors["Interrupted"]!("operation canceled");
    }
  }

  write(bytes: Uint8Array): Promise<number> {
    return new Promise((resolve, reject) => {
      if (this.#closed) return reject(new errors["BadResource"]!("Bad resource ID"));
      this.#socket.write(
        bytes,
        (error) => error ? reject(translate(error)) : resolve(bytes.length),
      );
    });
  }

  closeWrite(): Promise<void> {
    if (this.#closed) return Promise.reject(new errors["BadResource"]!("Bad resource ID"));
    // A destroyed socket would never call back.
    if (this.#socket.destroyed) return Promise.resolve();
    return new Promise((resolve) => this.#socket.end(() => resolve()));
  }

  close(): void {
    if (this.#closed) throw new errors["BadResource"]!("Bad resource ID");
    this.#closed = true;
    // Finished writes are with the system, which still delivers them.
    this.#socket.destroy();
    this.#wake?.();
  }

  [Symbol.dispose](): void {
    if (!this.#closed) this.close();
  }

  async handshake(): Promise<Deno.TlsHandshakeInfo> {
    if (this.#secured !== undefined && !await this.#secured) {
      throw this.#error ?? new errors["UnexpectedEof"]!("tls handshake eof");
    }
    return { alpnProtocol: (this.#socket as tls.TLSSocket).alpnProtocol || null };
  }

  setNoDelay(on = true): void {
    this.#socket.setNoDelay(on);
  }

  setKeepAlive(on = true): void {
    this.#socket.setKeepAlive(on);
  }

  ref(): void {
    this.#socket.ref();
  }

  unref(): void {
    this.#socket.unref();
  }

  get readable(): ReadableStream<Uint8Array> {
    return new ReadableStream({
      pull: async (controller) => {
        const chunk = new Uint8Array(65_536);
        const count = await this.read(chunk);
        if (count === null) controller.close();
        else controller.enqueue(chunk.subarray(0, count));
      },
      cancel: () => this[Symbol.dispose](),
    }, { highWaterMark: 0 });
  }

  get writable(): WritableStream<Uint8Array> {
    return new WritableStream({
      write: async (bytes) => void await this.write(bytes),
      close: () => this.closeWrite(),
      abort: () => this[Symbol.dispose](),
    });
  }
}

interface Listening {
  port?: number;
  hostname?: string;
  path?: string;
  cert?: string;
  key?: string;
  alpnProtocols?: string[];
}

function bind(server: net.Server, { path, hostname = "0.0.0.0", port = 0 }: Listening): void {
  const host = hostname === "localhost" ? "127.0.0.1" : hostname;
  if (path === undefined && !net.isIP(host)) {
    throw new errors["AddrNotAvailable"]!(`Not an address: ${host}`);
  }
  // libuv would report a missing folder as EACCES.
  if (path !== undefined && !/^(?:\0|\\\\)/.test(path)) translating(() => statSync(dirname(path)));
  translating(() => bindNow(server, path === undefined ? { host, port } : { path }));
}

/** Starts the server's side of a handshake. As in Deno, the connection exists before it ends. */
function acceptTls(socket: net.Socket, options: tls.TLSSocketOptions): Conn {
  const secure = new (loadTls().TLSSocket)(socket.on("error", () => {}), options);
  const secured = new Promise<boolean>((resolve) => {
    secure.once("secure", () => resolve(true));
    for (const event of ["end", "close"]) secure.once(event, () => resolve(false));
  });
  return new Conn(secure, undefined, secured);
}

/** A listener, bound when it is made. */
export class Listener {
  readonly addr: Deno.NetAddr | Deno.UnixAddr;
  readonly #server: net.Server;
  readonly #waiting: Conn[] = [];
  readonly #takers: PromiseWithResolvers<Conn>[] = [];
  #closed = false;

  constructor(options: Listening) {
    const { path, cert, key, alpnProtocols } = options;
    const secure = cert !== undefined && {
      isServer: true,
      secureContext: loadTls().createSecureContext({ cert, key }),
      ...alpnProtocols && { ALPNProtocols: alpnProtocols },
    };
    this.#server = net.createServer({ allowHalfOpen: true, pauseOnConnect: false });
    this.#server.on("connection", (socket) => {
      const conn = secure ? acceptTls(socket, secure) : new Conn(socket, path);
      const taker = this.#takers.shift();
      if (taker) taker.resolve(conn);
      else this.#waiting.push(conn);
    });
    // A failure to accept concerns only that client.
    this.#server.on("error", () => {});
    bind(this.#server, options);
    const bound = this.#server.address()!;
    this.addr = typeof bound === "string"
      ? { transport: "unix", path: bound }
      : addressOf(bound.address, bound.port);
  }

  accept(): Promise<Conn> {
    if (this.#closed) return Promise.reject(new errors["BadResource"]!("Listener has been closed"));
    const conn = this.#waiting.shift();
    if (conn) return Promise.resolve(conn);
    const taker = Promise.withResolvers<Conn>();
    this.#takers.push(taker);
    return taker.promise;
  }

  close(): void {
    if (this.#closed) throw new errors["BadResource"]!("Bad resource ID");
    this.#closed = true;
    this.#server.close();
    for (const conn of this.#waiting) conn[Symbol.dispose]();
    for (const taker of this.#takers) {
      taker.reject(new errors["BadResource"]!("Listener has been closed"));
    }
  }

  [Symbol.dispose](): void {
    if (!this.#closed) this.close();
  }

  ref(): void {
    this.#server.ref();
  }

  unref(): void {
    this.#server.unref();
  }

  async *[Symbol.asyncIterator](): AsyncGenerator<Conn> {
    while (!this.#closed) {
      try {
        yield await this.accept();
      } catch (error) {
        if (!(error instanceof errors["BadResource"]!)) throw error;
      }
    }
  }
}

export const listen = (options: Listening): Listener => new Listener(options);
export const listenTls = (options: Listening): Listener => new Listener(options);

function connected(socket: net.Socket, event: string, path?: string): Promise<Conn> {
  return new Promise((resolve, reject) => {
    const fail = (error: Error) => reject(translate(error));
    socket.once("error", fail);
    socket.once(event, () => {
      socket.off("error", fail);
      resolve(new Conn(socket, path));
    });
  });
}

interface Connecting {
  hostname?: string;
  port?: number;
  path?: string;
  signal?: AbortSignal;
  caCerts?: string[];
  cert?: string;
  key?: string;
  alpnProtocols?: string[];
}

export function connect(options: Connecting): Promise<Conn> {
  const { hostname = "127.0.0.1", port = 0, path, signal } = options;
  const where = path === undefined ? { host: hostname, port } : { path };
  const socket = net.connect({ ...where, allowHalfOpen: true, ...(signal ? { signal } : {}) });
  return connected(socket, "connect", path);
}

export function connectTls(options: Connecting): Promise<Conn> {
  const { hostname = "127.0.0.1", port = 0, caCerts, cert, key, alpnProtocols, signal } = options;
  const socket = loadTls().connect({
    ...(signal ? { signal } : {}),
    host: hostname,
    port,
    ...(net.isIP(hostname) ? {} : { servername: hostname }),
    ...(caCerts ? { ca: [...loadTls().rootCertificates, ...caCerts] } : {}),
    ...(cert ? { cert } : {}),
    ...(key ? { key } : {}),
    ...(alpnProtocols ? { ALPNProtocols: alpnProtocols } : {}),
  });
  return connected(socket, "secureConnect");
}

/** Looks up the records of a name, as far as the modules ask for them. */
export async function resolveDns(
  name: string,
  type: string,
  { nameServer, signal }: Deno.ResolveDnsOptions = {},
): Promise<string[] | Deno.SrvRecord[]> {
  signal?.throwIfAborted();
  const { Resolver } = requireBuiltIn("node:dns/promises", "look up a name");
  const resolver = new Resolver();
  if (nameServer !== undefined) {
    const { ipAddr, port = 53 } = nameServer;
    resolver.setServers([`${net.isIPv6(ipAddr) ? `[${ipAddr}]` : ipAddr}:${port}`]);
  }
  const cancel = () => resolver.cancel();
  signal?.addEventListener("abort", cancel);
  try {
    if (type === "A") return await resolver.resolve4(name);
    if (type === "AAAA") return await resolver.resolve6(name);
    if (type !== "SRV") throw new errors["NotSupported"]!(`Cannot look up ${type} records`);
    const records = await resolver.resolveSrv(name);
    return records.map(({ name, ...rest }) => ({ ...rest, target: `${name}.` }));
  } catch (error) {
    signal?.throwIfAborted();
    const { code, message } = error as NodeJS.ErrnoException;
    if (code !== "ENOTFOUND" && code !== "ENODATA") throw translate(error);
    throw new errors["NotFound"]!(message, { cause: error });
  } finally {
    signal?.removeEventListener("abort", cancel);
  }
}
