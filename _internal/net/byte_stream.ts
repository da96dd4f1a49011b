import type { X509Certificate } from "node:crypto";
import type { Socket } from "node:net";
import type { TLSSocket } from "node:tls";

export { writeAll } from "./write_all.ts";

/**
 * A duplex byte stream: the part of a connection that a server needs. `Deno.Conn` has this shape;
 * {@linkcode fromNodeSocket} and {@linkcode streamPair} make others.
 *
 * @category Server
 */
export interface ByteStream {
  /** The other end's address. */
  readonly remoteAddr: Deno.Addr;
  /** This end's address. */
  readonly localAddr?: Deno.Addr;
  /** Whether the connection is encrypted. */
  readonly secure?: boolean;
  /** The protocol that ALPN agreed on, such as `h2`; unset without TLS. */
  readonly protocol?: string;
  /**
   * Reads up to the buffer's length.
   *
   * @returns The number of bytes, `null` at the end.
   */
  read(buffer: Uint8Array): Promise<number | null>;
  /**
   * Writes bytes.
   *
   * @returns The number of bytes written, or nothing if all were.
   */
  write(bytes: Uint8Array): Promise<number | void>;
  /** Ends the writing half; reading goes on. */
  closeWrite(): Promise<void>;
  /** Closes both halves. */
  close(): void;
}

/** A connection that `listen()` or `dial()` made. Wherever possible it is the `Deno.Conn` itself. */
export interface Connection extends ByteStream {
  /** This end's address. */
  readonly localAddr: Deno.Addr;
  /** The certificate of a client, if one of the server's authorities has signed it. */
  readonly clientCertificate?: X509Certificate | undefined;
  /** Writes some of the bytes, and returns how many. */
  write(bytes: Uint8Array): Promise<number>;
  /** Lets the connection keep the process alive, as it does at first. */
  ref(): void;
  /** Lets the process exit while the connection is open. */
  unref(): void;
}

/** Closes a stream that an error may have closed already. */
export function closeStream(stream: Pick<ByteStream, "close">): void {
  try {
    stream.close();
  } catch {
    // It is closed either way.
  }
}

/**
 * Completes the handshake of a TLS connection, and sets its `secure` and `protocol`. Closing the
 * connection meanwhile rejects, but Deno frees the descriptor only when the peer answers or leaves.
 */
export async function completeHandshake(conn: Deno.TlsConn): Promise<Connection> {
  const { alpnProtocol } = await conn.handshake();
  return Object.assign(conn, { secure: true, protocol: alpnProtocol ?? "" });
}

/** Bytes that wait for a reader in a pair before `write()` does. */
const PAIR_BYTES = 65_536;

/** One direction of a pair. */
class Pipe {
  readonly #chunks: Uint8Array[] = [];
  #size = 0;
  #ended = false;
  #broken = false;
  #reader: PromiseWithResolvers<void> | undefined;
  #writer: PromiseWithResolvers<void> | undefined;

  async read(buffer: Uint8Array): Promise<number | null> {
    while (this.#chunks.length === 0) {
      if (this.#broken) throw new Deno.errors.Interrupted("The connection was closed");
      if (this.#ended) return null;
      this.#reader ??= Promise.withResolvers();
      await this.#reader.promise;
    }
    const chunk = this.#chunks[0]!;
    const count = Math.min(buffer.length, chunk.length);
    buffer.set(chunk.subarray(0, count));
    if (count === chunk.length) this.#chunks.shift();
    else this.#chunks[0] = chunk.subarray(count);
    this.#size -= count;
    if (this.#size < PAIR_BYTES) this.#writer = wake(this.#writer);
    return count;
  }

  async write(bytes: Uint8Array): Promise<number> {
    if (this.#broken || this.#ended) throw new Deno.errors.BrokenPipe("The reader is gone");
    if (bytes.length === 0) return 0;
    this.#chunks.push(bytes.slice());
    this.#size += bytes.length;
    this.#reader = wake(this.#reader);
    while (this.#size >= PAIR_BYTES && !this.#broken) {
      this.#writer ??= Promise.withResolvers();
      await this.#writer.promise;
    }
    if (this.#broken) throw new Deno.errors.BrokenPipe("The reader is gone");
    return bytes.length;
  }

  /** No more is written; what is there can be read. */
  end(): void {
    this.#ended = true;
    this.#reader = wake(this.#reader);
  }

  /** No more is read. */
  break(): void {
    this.#broken = true;
    this.#chunks.length = this.#size = 0;
    this.#reader = wake(this.#reader);
    this.#writer = wake(this.#writer);
  }
}

function wake(waiting: PromiseWithResolvers<void> | undefined): undefined {
  waiting?.resolve();
  return undefined;
}

class PairEnd implements ByteStream {
  readonly remoteAddr: Deno.NetAddr = { transport: "tcp", hostname: "127.0.0.1", port: 0 };
  readonly localAddr: Deno.NetAddr = { transport: "tcp", hostname: "127.0.0.1", port: 0 };
  readonly #input: Pipe;
  readonly #output: Pipe;

  constructor(input: Pipe, output: Pipe) {
    this.#input = input;
    this.#output = output;
  }

  read(buffer: Uint8Array): Promise<number | null> {
    return this.#input.read(buffer);
  }

  write(bytes: Uint8Array): Promise<number> {
    return this.#output.write(bytes);
  }

  closeWrite(): Promise<void> {
    this.#output.end();
    return Promise.resolve();
  }

  close(): void {
    this.#output.end();
    this.#input.break();
  }
}

/**
 * Makes two ends of a connection in this process, with backpressure: for tests, and for clients and
 * servers that need no port between them.
 *
 * @example
 * ```ts
 * import { serveConnection, streamPair } from "@groundwork/std/web";
 * import { assertStringIncludes } from "@std/assert";
 *
 * const [client, server] = streamPair();
 * const served = serveConnection(server, {}, () => new Response("hello"));
 * await client.write(new TextEncoder().encode("GET / HTTP/1.1\r\nHost: a\r\n\r\n"));
 * const buffer = new Uint8Array(1024);
 * const count = await client.read(buffer);
 * assertStringIncludes(new TextDecoder().decode(buffer.subarray(0, count!)), "hello");
 * client.close();
 * await served;
 * ```
 *
 * @category Server
 */
export function streamPair(): [ByteStream, ByteStream] {
  const [there, back] = [new Pipe(), new Pipe()];
  return [new PairEnd(back, there), new PairEnd(there, back)];
}

/** A socket of `node:net` or `node:tls` behind {@linkcode ByteStream}; it belongs to that then. */
export class NodeStream implements Connection {
  readonly remoteAddr: Deno.NetAddr;
  readonly localAddr: Deno.NetAddr;
  readonly secure: boolean;
  readonly clientCertificate: X509Certificate | undefined;
  readonly #socket: Socket;
  /** What has come and was not read. */
  #chunk: Uint8Array | undefined;
  #ended = false;
  #error: unknown;
  #reader: PromiseWithResolvers<void> | undefined;

  constructor(socket: Socket, clientCertificate?: X509Certificate) {
    this.clientCertificate = clientCertificate;
    this.#socket = socket;
    this.secure = "encrypted" in socket;
    const address = (hostname: string | undefined, port: number | undefined): Deno.NetAddr => ({
      transport: "tcp",
      // A socket for both families writes IPv4 addresses as IPv6.
      hostname: hostname?.replace(/^::ffff:(?=\d+\.)/, "") ?? "",
      port: port ?? 0,
    });
    this.remoteAddr = address(socket.remoteAddress, socket.remotePort);
    this.localAddr = address(socket.localAddress, socket.localPort);
    socket.on("data", (chunk: Uint8Array) => {
      this.#chunk = this.#chunk === undefined ? chunk : joined(this.#chunk, chunk);
      // To pause and resume for every read would cost as much as the read.
      if (this.#reader === undefined) socket.pause();
      this.#reader = wake(this.#reader);
    });
    socket.on("end", () => this.#finish(undefined));
    socket.on("error", (error) => this.#finish(error));
    socket.on("close", () => this.#finish(undefined));
  }

  get protocol(): string {
    return this.secure ? (this.#socket as TLSSocket).alpnProtocol || "" : "";
  }

  #finish(error: unknown): void {
    this.#ended = true;
    this.#error ??= error;
    this.#reader = wake(this.#reader);
  }

  async read(buffer: Uint8Array): Promise<number | null> {
    while (this.#chunk === undefined) {
      if (this.#error !== undefined) throw this.#error;
      if (this.#ended) return null;
      this.#reader ??= Promise.withResolvers();
      const { promise } = this.#reader;
      this.#socket.resume();
      await promise;
    }
    const chunk = this.#chunk;
    const count = Math.min(buffer.length, chunk.length);
    buffer.set(count === chunk.length ? chunk : chunk.subarray(0, count));
    this.#chunk = count === chunk.length ? undefined : chunk.subarray(count);
    return count;
  }

  write(bytes: Uint8Array): Promise<number> {
    return new Promise((resolve, reject) => {
      this.#socket.write(bytes, (error) => error ? reject(error) : resolve(bytes.length));
    });
  }

  closeWrite(): Promise<void> {
    // A destroyed socket would never call back.
    if (this.#socket.destroyed) return Promise.resolve();
    return new Promise((resolve) => this.#socket.end(() => resolve()));
  }

  close(): void {
    this.#socket.destroy();
  }

  ref(): void {
    this.#socket.ref();
  }

  unref(): void {
    this.#socket.unref();
  }
}

function joined(first: Uint8Array, second: Uint8Array): Uint8Array {
  const both = new Uint8Array(first.length + second.length);
  both.set(first);
  both.set(second, first.length);
  return both;
}

/**
 * Makes a stream of a socket of `node:net` or `node:tls`, which has to be connected. A server must
 * have been created with `allowHalfOpen`, or clients that end their half get no response.
 *
 * @example
 * ```ts
 * import { fromNodeSocket, serveConnection } from "@groundwork/std/web";
 * import { createServer } from "node:net";
 * import { assertEquals } from "@std/assert";
 *
 * const server = createServer(
 *   { allowHalfOpen: true },
 *   (socket) => serveConnection(fromNodeSocket(socket), {}, () => new Response("hello")),
 * );
 * await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
 *
 * const { port } = server.address() as { port: number };
 * const response = await fetch(`http://127.0.0.1:${port}`, { headers: { connection: "close" } });
 * assertEquals(await response.text(), "hello");
 * await new Promise((resolve) => server.close(resolve));
 * ```
 *
 * @category Server
 */
export function fromNodeSocket(socket: Socket): ByteStream {
  return new NodeStream(socket);
}

/** Returns the stream with a byte that was read from it put back. */
export function unread(stream: ByteStream, byte: number): ByteStream {
  const { remoteAddr, localAddr, secure = false, protocol = "" } = stream;
  let isPending = true;
  return {
    remoteAddr,
    secure,
    protocol,
    ...localAddr && { localAddr },
    read(buffer) {
      if (!isPending) return stream.read(buffer);
      [isPending, buffer[0]] = [false, byte];
      return Promise.resolve(1);
    },
    write: (bytes) => stream.write(bytes),
    closeWrite: () => stream.closeWrite(),
    close: () => stream.close(),
  };
}
