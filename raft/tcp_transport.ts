/**
 * Frames over TCP or Unix sockets. Each member dials each other one, and a connection carries frames one
 * way only: `GWRAFT1\n`, then 24 bytes that name cluster, sender and receiver (big-endian), then frames
 * with a length of 4 bytes before them. The other end says `+` when it agrees, or `-` and why not. A
 * large frame has a connection of its own, and a second `+` says that it arrived.
 */
import { concat } from "@std/bytes";
import { dial, writeAll } from "./_sockets.ts";
import { RaftError } from "./errors.ts";
import type { Transport, TransportHandler } from "./transport.ts";
import type { MemberId } from "./types.ts";

const MAGIC = new TextEncoder().encode("GWRAFT1\n");
const HELLO_BYTES = MAGIC.length + 25;
const LARGE = 1;
const MIN_BACKOFF_MS = 10;
const MAX_BACKOFF_MS = 250;
const CONNECT_TIMEOUT_MS = 2000;

/** A stream of bytes, such as a `Deno.Conn`. */
export interface ByteStream {
  /** Reads into the buffer; `null` at the end. */
  read(buffer: Uint8Array): Promise<number | null>;
  /** Writes bytes, and says how many; nothing if it took all. */
  write(bytes: Uint8Array): Promise<number | void>;
  /** Ends both directions. */
  close(): void;
}

/** Limits of the connections between members. */
export interface TransportLimits {
  /** Bytes in a large frame; a snapshot is one. */
  maxFrameBytes: number;
  /** Bytes that wait for a member before more are dropped; a frame on a common connection is not longer. */
  maxQueuedBytes: number;
}

/** The defaults of {@linkcode TransportLimits}. */
export const DEFAULT_TRANSPORT_LIMITS: TransportLimits = {
  maxFrameBytes: 2 ** 31 - 1,
  maxQueuedBytes: 64 * 2 ** 20,
};

/** Settings of a {@linkcode TcpTransport}. */
export interface TcpTransportOptions {
  /** The member's own id. */
  id: MemberId;
  /** Connections of other clusters are refused. */
  clusterId: bigint;
  /** Where to listen: `host:port`, or `unix:` and a path. Without it, hand connections to `accept()`. */
  listen?: string;
  /** Limits. */
  limits?: Partial<TransportLimits>;
  /** Opens a connection, for TLS or tests. Default: `Deno.connect()`. */
  connect?: (address: string) => Promise<ByteStream>;
  /** Takes a line when a member cannot be reached. */
  log?: (text: string) => void;
}

interface Peer {
  address: string;
  stream: ByteStream | undefined;
  connecting: boolean;
  /** Why the last attempt to connect failed; the same reason is logged once. */
  failure?: string | undefined;
  backoffMs: number;
  nextAttempt: number;
  queue: Uint8Array[];
  queuedBytes: number;
  writing: boolean;
}

/** Connects members over TCP. Needs `--allow-net` for their addresses. */
export class TcpTransport implements Transport {
  readonly #options: TcpTransportOptions;
  readonly #limits: TransportLimits;
  readonly #peers = new Map<MemberId, Peer>();
  readonly #streams = new Set<ByteStream>();
  #handler: TransportHandler | undefined;
  #listener: Deno.Listener | undefined;
  #accepting: Promise<void> | undefined;
  #closed = false;

  /** Makes a transport that does nothing until it is started. */
  constructor(options: TcpTransportOptions) {
    this.#options = options;
    this.#limits = { ...DEFAULT_TRANSPORT_LIMITS, ...options.limits };
  }

  /** The port it listens on. */
  get port(): number | undefined {
    const address = this.#listener?.addr;
    return address?.transport === "tcp" ? address.port : undefined;
  }

  /** Begins to listen. A taken port is an error. */
  start(handler: TransportHandler): Promise<void> {
    this.#handler = handler;
    const { listen } = this.#options;
    if (listen !== undefined) {
      this.#listener = listen.startsWith("unix:")
        ? Deno.listen({ transport: "unix", path: listen.slice(5) })
        : Deno.listen(parseAddress(listen));
      this.#accepting = this.#acceptAll(this.#listener);
    }
    return Promise.resolve();
  }

  async #acceptAll(listener: Deno.Listener): Promise<void> {
    for (;;) {
      let connection: Deno.Conn;
      try {
        connection = await listener.accept();
      } catch (error) {
        if (this.#closed || error instanceof Deno.errors.BadResource) return;
        continue; // the other end was gone already, or there are no descriptors at the moment
      }
      this.accept(connection).catch(() => {});
    }
  }

  /** Whether it is known where a member is. */
  hasAddress(id: MemberId): boolean {
    return this.#peers.has(id);
  }

  /** Says where a member is; `undefined` for one that has left. */
  setAddress(id: MemberId, address: string | undefined): void {
    const peer = this.#peers.get(id);
    if (peer?.address === address) return;
    if (peer?.stream !== undefined) this.#drop(peer.stream);
    this.#peers.delete(id);
    if (address === undefined || id === this.#options.id) return;
    this.#peers.set(id, {
      address,
      stream: undefined,
      connecting: false,
      backoffMs: MIN_BACKOFF_MS,
      nextAttempt: 0,
      queue: [],
      queuedBytes: 0,
      writing: false,
    });
  }

  /** Sends a frame, if the member can be reached. */
  send(to: MemberId, frame: Uint8Array): void {
    const peer = this.#peers.get(to);
    if (peer === undefined || this.#closed) return;
    const waits = peer.stream === undefined && !peer.connecting &&
      performance.now() < peer.nextAttempt;
    if (waits || peer.queuedBytes + frame.length > this.#limits.maxQueuedBytes) {
      this.#reportLater(to, [frame]);
      return;
    }
    const length = new Uint8Array(4);
    new DataView(length.buffer).setUint32(0, frame.length);
    peer.queue.push(length, frame);
    peer.queuedBytes += frame.length;
    if (peer.stream !== undefined) this.#flushLater(to, peer);
    else if (!peer.connecting) this.#connect(to, peer);
  }

  #reportLater(to: MemberId, unsent: readonly Uint8Array[]): void {
    queueMicrotask(() => {
      if (!this.#closed) this.#handler?.unreachable(to, unsent);
    });
  }

  #hello(to: MemberId, flags: number): Uint8Array {
    const hello = new Uint8Array(HELLO_BYTES);
    hello.set(MAGIC);
    const view = new DataView(hello.buffer, MAGIC.length);
    view.setBigUint64(0, this.#options.clusterId);
    view.setBigUint64(8, this.#options.id);
    view.setBigUint64(16, to);
    view.setUint8(24, flags);
    return hello;
  }

  /** Connects, says who it is, and waits for the other end to agree. */
  async #dial(to: MemberId, address: string, flags: number): Promise<ByteStream> {
    const connecting = (this.#options.connect ?? connect)(address);
    let timer: ReturnType<typeof setTimeout> | undefined;
    let stream: ByteStream | undefined;
    const timeout = new Promise<never>((_, reject) => {
      timer = setTimeout(() => {
        reject(new RaftError("timeout", `No answer from ${address}`));
        if (stream !== undefined) this.#drop(stream);
        else connecting.then((late) => late.close(), () => {});
      }, CONNECT_TIMEOUT_MS);
    });
    timeout.catch(() => {});
    try {
      const opened = stream = await Promise.race([connecting, timeout]);
      if (this.#closed) {
        opened.close();
        throw new RaftError("closed", "The transport is closed");
      }
      this.#streams.add(opened);
      await writeAll(opened, this.#hello(to, flags));
      const answer = await readSome(opened);
      if (answer[0] === 43) return opened;
      const reason = new TextDecoder().decode(answer.subarray(1));
      throw new RaftError("protocol", reason || "the connection was closed");
    } catch (error) {
      if (stream !== undefined) this.#drop(stream);
      throw error;
    } finally {
      clearTimeout(timer);
    }
  }

  async #connect(to: MemberId, peer: Peer): Promise<void> {
    peer.connecting = true;
    let stream: ByteStream;
    try {
      stream = await this.#dial(to, peer.address, 0);
    } catch (error) {
      const { message } = error as Error;
      if (message !== peer.failure && !this.#closed) {
        this.#options.log?.(`cannot connect to ${peer.address}: ${message}`);
      }
      peer.failure = message;
      peer.connecting = false;
      peer.nextAttempt = performance.now() + peer.backoffMs * (0.5 + Math.random() / 2);
      peer.backoffMs = Math.min(peer.backoffMs * 2, MAX_BACKOFF_MS);
      this.#lose(to, peer);
      return;
    }
    peer.connecting = false;
    if (this.#peers.get(to) !== peer) return this.#drop(stream);
    peer.stream = stream;
    peer.failure = undefined;
    peer.backoffMs = MIN_BACKOFF_MS;
    peer.nextAttempt = 0;
    this.#flushLater(to, peer);
    // Nothing more comes from there: this waits for the end.
    await readSome(stream).catch(() => {});
    this.#drop(stream);
    if (peer.stream !== stream) return;
    peer.stream = undefined;
    this.#lose(to, peer);
  }

  #lose(to: MemberId, peer: Peer): void {
    const unsent = peer.queue;
    peer.queue = [];
    peer.queuedBytes = 0;
    this.#reportLater(to, unsent);
  }

  /** Writes what has come up in this turn of the event loop at once. */
  #flushLater(to: MemberId, peer: Peer): void {
    if (peer.writing || peer.queue.length === 0) return;
    peer.writing = true;
    queueMicrotask(async () => {
      const { stream } = peer;
      try {
        while (stream !== undefined && peer.queue.length > 0) {
          const chunk = concat(peer.queue);
          peer.queue = [];
          peer.queuedBytes = 0;
          await writeAll(stream, chunk);
        }
      } catch {
        this.#drop(stream!); // the reader notices, and reports it
      }
      peer.writing = false;
      if (peer.stream !== undefined && peer.stream !== stream) this.#flushLater(to, peer);
    });
  }

  /** Sends a large frame on a connection of its own. */
  async sendLarge(to: MemberId, frame: Uint8Array): Promise<boolean> {
    const peer = this.#peers.get(to);
    if (peer === undefined || this.#closed) return false;
    let stream: ByteStream | undefined;
    try {
      stream = await this.#dial(to, peer.address, LARGE);
      const length = new Uint8Array(4);
      new DataView(length.buffer).setUint32(0, frame.length);
      await writeAll(stream, length);
      await writeAll(stream, frame);
      return (await readSome(stream))[0] === 43;
    } catch {
      return false;
    } finally {
      if (stream !== undefined) this.#drop(stream);
    }
  }

  /** Serves a connection to its end. */
  async accept(stream: ByteStream): Promise<void> {
    this.#streams.add(stream);
    const reader = new FrameReader(stream);
    // Who connects and says nothing does not stay.
    const timer = setTimeout(() => this.#drop(stream), CONNECT_TIMEOUT_MS);
    try {
      const hello = await reader.take(HELLO_BYTES);
      clearTimeout(timer);
      const refusal = this.#refusal(hello);
      if (refusal !== undefined) {
        await writeAll(stream, new TextEncoder().encode(`-${refusal}`));
        return;
      }
      await writeAll(stream, Uint8Array.of(43));
      const view = new DataView(hello.buffer, hello.byteOffset + MAGIC.length);
      const from = view.getBigUint64(8);
      // Whoever dials is there: no need to wait before dialling back.
      const peer = this.#peers.get(from);
      if (peer !== undefined) peer.nextAttempt = 0;
      const isLarge = view.getUint8(24) === LARGE;
      const maxBytes = isLarge ? this.#limits.maxFrameBytes : this.#limits.maxQueuedBytes;
      while (!this.#closed) {
        this.#handler?.receive(from, await reader.frame(maxBytes));
        if (isLarge) await writeAll(stream, Uint8Array.of(43));
      }
    } catch {
      // The connection has ended; whoever sends dials again.
    } finally {
      clearTimeout(timer);
      this.#drop(stream);
    }
  }

  #refusal(hello: Uint8Array): string | undefined {
    if (!MAGIC.every((byte, i) => byte === hello[i])) {
      return "this port speaks the protocol of Raft members";
    }
    const view = new DataView(hello.buffer, hello.byteOffset + MAGIC.length);
    const { clusterId, id } = this.#options;
    const [cluster, to] = [view.getBigUint64(0), view.getBigUint64(16)];
    if (cluster !== clusterId) {
      return `this member belongs to cluster ${clusterId.toString(16)}, not ${
        cluster.toString(16)
      }`;
    }
    return to === id ? undefined : `this is member ${id.toString(16)}, not ${to.toString(16)}`;
  }

  #drop(stream: ByteStream): void {
    if (!this.#streams.delete(stream)) return;
    try {
      stream.close();
    } catch {
      // closed by the other end
    }
  }

  /** Ends all connections. */
  async close(): Promise<void> {
    this.#closed = true;
    this.#listener?.close();
    for (const stream of this.#streams) this.#drop(stream);
    await this.#accepting;
  }
}

/** Splits `host:port`; hosts of IPv6 stand in brackets. */
export function parseAddress(address: string): { hostname: string; port: number } {
  const match = /^(?:\[([^\]]+)\]|([^:]*)):(\d{1,5})$/.exec(address);
  const port = Number(match?.[3]);
  if (match === null || port > 65535) {
    throw new RaftError(
      "invalid_argument",
      `"${address}" is not an address such as localhost:8001`,
    );
  }
  return { hostname: match[1] ?? (match[2] || "0.0.0.0"), port };
}

function connect(address: string): Promise<ByteStream> {
  return dial(address.startsWith("unix:") ? { path: address.slice(5) } : parseAddress(address));
}

async function readSome(stream: ByteStream): Promise<Uint8Array> {
  const buffer = new Uint8Array(256);
  return buffer.subarray(0, await stream.read(buffer) ?? 0);
}

/** Cuts a stream into frames, each in memory of its own, because entries keep it. */
class FrameReader {
  readonly #stream: ByteStream;
  readonly #buffer = new Uint8Array(64 * 1024);
  #start = 0;
  #end = 0;

  constructor(stream: ByteStream) {
    this.#stream = stream;
  }

  async take(length: number): Promise<Uint8Array> {
    const result = new Uint8Array(length);
    for (let done = 0; done < length;) {
      if (this.#start < this.#end) {
        const end = Math.min(this.#end, this.#start + length - done);
        result.set(this.#buffer.subarray(this.#start, end), done);
        done += end - this.#start;
        this.#start = end;
        continue;
      }
      // The rest of a large frame needs no copy.
      const isLarge = length - done >= this.#buffer.length;
      const count = await this.#stream.read(isLarge ? result.subarray(done) : this.#buffer);
      if (count === null) throw new RaftError("protocol", "The connection has ended");
      if (isLarge) done += count;
      else [this.#start, this.#end] = [0, count];
    }
    return result;
  }

  async frame(maxBytes: number): Promise<Uint8Array> {
    const head = await this.take(4);
    const length = new DataView(head.buffer).getUint32(0);
    if (length > maxBytes) {
      throw new RaftError(
        "too_large",
        `A frame of ${length} bytes; the limit is ${maxBytes}`,
      );
    }
    return await this.take(length);
  }
}
