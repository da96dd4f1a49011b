/** Receives syslog over UDP (RFC 5426) and TCP (RFC 6587), for the agent and the server. */
import type { Buffer } from "node:buffer";
import { createSocket, type Socket } from "node:dgram";
import { once } from "node:events";
import { messageOf } from "../../../_internal/message_of.ts";
import { closeStream, type Connection } from "../../../_internal/net/byte_stream.ts";
import { listen, type Listener } from "../../../_internal/net/listen.ts";
import { ListenError } from "../../../_internal/net/listen_error.ts";
import { type Clock, systemClock } from "../../../_internal/time.ts";
import type { TimeZone } from "../../../_internal/time_zone.ts";
import { decodeLine } from "../_decode_line.ts";
import { FrameSplitter } from "./_frames.ts";
import { parseSyslog, type SyslogMessage } from "./parse.ts";

/** A message as it arrived. */
export interface ReceivedMessage extends SyslogMessage {
  /** The sender's IP address. */
  readonly address: string;
  /** Whether its end is missing, because it was too long or the connection broke. */
  readonly isCut: boolean;
}

/** The options of a {@linkcode SyslogListener}. The caller has checked them. */
export interface SyslogListenerOptions {
  /** 0 picks a number that is free for each protocol. */
  port: number;
  /** Default: `127.0.0.1`. */
  hostname?: string | undefined;
  /** Default: both. */
  protocol?: "udp" | "tcp" | "both" | undefined;
  /** Longer messages are cut. Default: 64 KiB. */
  maxMessageBytes?: number | undefined;
  /** Beyond this, the connection that has been quiet for longest is closed. Default: 1,024. */
  maxConnections?: number | undefined;
  /** The zone of times that name none. Default: this machine's. */
  zone?: TimeZone | undefined;
  clock?: Clock | undefined;
  /** Takes messages. A TCP connection is not read until the promise settles; UDP cannot wait. */
  receive(messages: ReceivedMessage[]): void | Promise<void>;
  /** Hears of failures, also those of `receive()`. */
  warn?(message: string, details: object): void;
}

const READ_BYTES = 32_768;
/** Datagrams beyond this many unfinished calls of `receive()` are dropped. */
const MAX_PENDING_DATAGRAMS = 10_000;
const RECEIVE_BUFFER_BYTES = 4 * 1024 * 1024;
const PORT_TRIES = 10;
/** A web page can make a browser post lines to any port. */
const HTTP_REQUEST = /^(?:GET|POST|HEAD|OPTIONS) \//;

/** A port, or the same port of both protocols, on which syslog messages arrive. */
export class SyslogListener implements AsyncDisposable {
  /** The datagrams that were dropped because `receive()` was too slow. */
  dropped = 0;
  readonly #options: SyslogListenerOptions;
  readonly #maxBytes: number;
  /** In the order of their last activity. */
  readonly #connections = new Set<Connection>();
  readonly #work = new Set<Promise<void>>();
  #tcp: Listener | undefined;
  #udp: Socket | undefined;
  #port = 0;
  #closed: Promise<void> | undefined;

  private constructor(options: SyslogListenerOptions) {
    this.#options = options;
    this.#maxBytes = options.maxMessageBytes ?? 65_536;
  }

  /** @throws {ListenError} If the port cannot be bound. */
  static async start(options: SyslogListenerOptions): Promise<SyslogListener> {
    for (let attempt = 1;; attempt++) {
      const listener = new SyslogListener(options);
      try {
        await listener.#bind();
        return listener;
      } catch (error) {
        await listener.close();
        const isTaken = error instanceof ListenError && error.code === "in_use";
        if (!isTaken || options.port !== 0 || attempt === PORT_TRIES) throw error;
      }
    }
  }

  get port(): number {
    return this.#port;
  }

  /** Stops listening, and waits until all that was read has been handed over. */
  close(): Promise<void> {
    return this.#closed ??= (async () => {
      const udp = this.#udp, released = this.#tcp?.close();
      for (const connection of this.#connections) closeStream(connection);
      if (udp) await new Promise<void>((resolve) => udp.close(resolve));
      await Promise.all([released, ...this.#work]);
    })();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #bind(): Promise<void> {
    const { hostname = "127.0.0.1", port, protocol, clock, warn } = this.#options;
    if (protocol !== "udp") {
      const options = { hostname, port, keepAlive: true, clock, warn };
      this.#tcp = await listen(options, (connection) => this.#track(this.#serve(connection)));
    }
    this.#port = this.#tcp?.port ?? port;
    if (protocol === "tcp") return;
    const address = this.#tcp?.hostname ?? hostname;
    const udp = this.#udp = createSocket(address.includes(":") ? "udp6" : "udp4");
    try {
      await once(udp.bind(this.#port, address), "listening");
    } catch (error) {
      throw new ListenError(hostname, this.#port, error);
    }
    this.#port = udp.address().port;
    try {
      udp.setRecvBufferSize(RECEIVE_BUFFER_BYTES);
    } catch {
      // Some systems refuse a size above their limit; the default then stays.
    }
    udp.on("error", (error) => warn?.("syslog cannot be received", { reason: error.message }));
    udp.on("message", (bytes, sender) => this.#takeDatagram(bytes, sender.address));
  }

  #takeDatagram(bytes: Buffer, address: string): void {
    if (this.#work.size - this.#connections.size >= MAX_PENDING_DATAGRAMS) {
      if (this.dropped++ % MAX_PENDING_DATAGRAMS === 0) {
        this.#options.warn?.("syslog messages are dropped", { dropped: this.dropped });
      }
      return;
    }
    const isCut = bytes.length > this.#maxBytes;
    const message = this.#parse(bytes.subarray(0, this.#maxBytes), isCut, address);
    if (message) this.#track(this.#deliver([message]));
  }

  #track(work: Promise<void>): void {
    this.#work.add(work);
    void work.then(() => this.#work.delete(work));
  }

  #parse(bytes: Buffer, isCut: boolean, address: string): ReceivedMessage | undefined {
    let end = bytes.length;
    while (bytes[end - 1] === 10 || bytes[end - 1] === 13 || bytes[end - 1] === 0) end--;
    if (end === 0) return undefined;
    const { clock = systemClock, zone } = this.#options;
    return { ...parseSyslog(decodeLine(bytes, 0, end), clock.now(), zone), address, isCut };
  }

  async #deliver(messages: ReceivedMessage[]): Promise<void> {
    try {
      if (messages.length > 0) await this.#options.receive(messages);
    } catch (error) {
      const reason = messageOf(error);
      this.#options.warn?.("syslog messages are dropped", { dropped: messages.length, reason });
    }
  }

  async #serve(connection: Connection): Promise<void> {
    const connections = this.#connections.add(connection);
    if (connections.size > (this.#options.maxConnections ?? 1024)) {
      const [quietest] = connections;
      connections.delete(quietest!);
      closeStream(quietest!);
    }
    const address = (connection.remoteAddr as Deno.NetAddr).hostname;
    const buffer = new Uint8Array(READ_BYTES), messages: ReceivedMessage[] = [];
    let isHttp: boolean | undefined;
    const splitter = new FrameSplitter(this.#maxBytes, (bytes, isCut) => {
      isHttp ??= HTTP_REQUEST.test(bytes.toString("latin1", 0, 9));
      const message = isHttp ? undefined : this.#parse(bytes, isCut, address);
      if (message) messages.push(message);
    });
    while (!isHttp) {
      const count = await connection.read(buffer).catch(() => null);
      if (count === null) break;
      if (connections.delete(connection)) connections.add(connection);
      splitter.push(buffer.subarray(0, count));
      await this.#deliver(messages.splice(0));
    }
    closeStream(connection);
    splitter.end();
    await this.#deliver(messages);
    connections.delete(connection);
  }
}
