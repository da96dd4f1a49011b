/** One connection of the cluster bus: packets in, packets out. */
import { concat } from "@std/bytes";
import { turn } from "../../../_internal/event_loop.ts";
import { closeStream, type Connection, writeAll } from "../../../_internal/net/byte_stream.ts";
import { systemClock } from "../../../_internal/time.ts";
import type { ClusterNode } from "./node.ts";
import { decodePacket, type Packet, PacketError, packetLength, PREFIX_BYTES } from "./packet.ts";

const BUFFER_BYTES = 16 * 1024;
/** The longest packet from a sender that is not a member: it has no reason to publish. */
const MAX_STRANGER_BYTES = 1024 * 1024;
/** Packets after which clients get a turn. */
const TURN_PACKETS = 64;
/** Waiting packets that are joined into one write. */
const WRITE_PACKETS = 64;

/** The receiver of a link's events. */
export interface LinkListener {
  /** The longest packet that a member may send. */
  readonly maxPacketBytes: number;
  onPacket(link: Link, packet: Packet): void;
  /** Called once; `error` is why, unless the link was closed on purpose or by the peer. */
  onClose(link: Link, error?: unknown): void;
}

/** A link. A node sends its pings on the one that it has opened, and answers on the one that it has accepted. */
export class Link {
  /** When it was made, epoch milliseconds. */
  readonly createdMs: number = systemClock.now();
  /** When a packet last came, epoch milliseconds. */
  heardMs: number = this.createdMs;
  /** Bytes not yet handed to the system. */
  pendingBytes = 0;
  /** Resolves when it is closed and holds nothing open. */
  readonly finished: Promise<void>;
  readonly #stop = new AbortController();
  readonly #queue: Uint8Array[] = [];
  #conn: Connection | undefined;
  #writing: Promise<void> | undefined;

  /**
   * @param direction `to` if this node opens it, `from` if the peer has.
   * @param node The peer, once it is known.
   * @param open Provides the connection. Packets wait for it.
   * @param listener Hears of packets and of the end.
   */
  constructor(
    readonly direction: "to" | "from",
    public node: ClusterNode | undefined,
    open: (signal: AbortSignal) => Connection | Promise<Connection>,
    readonly listener: LinkListener,
  ) {
    this.finished = this.#run(open);
  }

  /** Whether it is connected. */
  get isOpen(): boolean {
    return this.#conn !== undefined && !this.#stop.signal.aborted;
  }

  /** The IP address of the peer. */
  get remoteIp(): string {
    return ipOf(this.#conn!.remoteAddr);
  }

  /** The IP address at which the peer reaches this node. */
  get localIp(): string {
    return ipOf(this.#conn!.localAddr);
  }

  async #run(open: (signal: AbortSignal) => Connection | Promise<Connection>): Promise<void> {
    try {
      // The maker of the link registers it before it can end.
      await Promise.resolve();
      const conn = this.#conn = await open(this.#stop.signal);
      if (this.isOpen) {
        this.#flush();
        await this.#read(conn);
      }
      this.close();
    } catch (error) {
      this.close(error);
    }
    if (this.#conn !== undefined) closeStream(this.#conn);
    await this.#writing;
  }

  async #read(conn: Connection): Promise<void> {
    let buffer = new Uint8Array(BUFFER_BYTES);
    let filled = 0;
    for (let packets = 0; this.isOpen;) {
      const count = await conn.read(buffer.subarray(filled));
      if (count === null) return;
      filled += count;
      let at = 0;
      while (this.isOpen && filled - at >= PREFIX_BYTES) {
        const length = packetLength(buffer.subarray(at));
        if (length > (this.node ? this.listener.maxPacketBytes : MAX_STRANGER_BYTES)) {
          throw new PacketError(`${length} bytes are too many`);
        }
        if (filled - at < length) break;
        const packet = decodePacket(buffer.subarray(at, at += length));
        this.heardMs = systemClock.now();
        if (packet !== undefined) this.listener.onPacket(this, packet);
        if (++packets % TURN_PACKETS === 0) await turn();
      }
      if (at > 0) buffer.copyWithin(0, at, filled);
      filled -= at;
      // The buffer grows with the bytes that arrive, not with the length that is announced.
      if (filled === buffer.length) buffer = concat([buffer, new Uint8Array(filled)]);
      else if (filled === 0 && buffer.length > BUFFER_BYTES) buffer = new Uint8Array(BUFFER_BYTES);
    }
  }

  /** Queues a packet, whose bytes must not change afterwards. */
  send(bytes: Uint8Array): void {
    if (this.#stop.signal.aborted) return;
    this.#queue.push(bytes);
    this.pendingBytes += bytes.length;
    this.#flush();
  }

  #flush(): void {
    if (this.isOpen && this.#queue.length > 0) this.#writing ??= this.#write(this.#conn!);
  }

  async #write(conn: Connection): Promise<void> {
    try {
      while (this.#queue.length > 0) {
        const parts = this.#queue.splice(0, WRITE_PACKETS);
        const bytes = parts.length === 1 ? parts[0]! : concat(parts);
        await writeAll(conn, bytes);
        this.pendingBytes -= bytes.length;
      }
    } catch (error) {
      this.close(error);
    }
    this.#writing = undefined;
  }

  /** Ends the link at once; packets that wait are dropped. */
  close(error?: unknown): void {
    if (this.#stop.signal.aborted) return;
    this.#stop.abort();
    this.#queue.length = 0;
    if (this.#conn !== undefined) closeStream(this.#conn);
    this.listener.onClose(this, error);
  }
}

function ipOf(address: Deno.Addr): string {
  return (address as Deno.NetAddr).hostname.replace(/^::ffff:(?=\d+\.)/, "");
}
