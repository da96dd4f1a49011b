/**
 * Connections between stores, and from clients, over TCP or TLS.
 *
 * ```text
 * dialler:  0xf7 | version 1 | packet(nonce | greeting)
 * listener: packet(nonce)
 * dialler:  packet(proof)
 * listener: packet(proof | greeting), or an empty packet if the dialler's proof is wrong
 * packet:   length (4 bytes, little-endian) | bytes
 * ```
 *
 * Nonces have 16 bytes and greetings are JSON. A proof is the HMAC-SHA-256 of the side's name, both
 * nonces and the side's greeting, so the secret never travels. Only TLS protects what follows.
 */
import { createHmac } from "node:crypto";
import { concat } from "@std/bytes";
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import { hostnameOf } from "../../_internal/net/address.ts";
import { type ByteStream, closeStream, writeAll } from "../../_internal/net/byte_stream.ts";
import { type ClientTls, dial } from "../../_internal/net/dial.ts";
import { isSameDigest } from "../../_internal/net/secret.ts";
import { systemClock } from "../../_internal/time.ts";
import { RaftError } from "../../raft/internal.ts";
import { jsonBytes, parseJson } from "./_reader.ts";
import { CallError, type Channel, type Greeting, type Network } from "./network.ts";

/** The first byte of a connection, with which no HTTP request begins. */
export const LINK_FIRST_BYTE = 0xf7;
const VERSION = 1;
const NONCE_BYTES = 16;
const PROOF_BYTES = 32;
const MAX_GREETING_BYTES = 2_048;
const MAX_PACKET_BYTES = 64 * 2 ** 20;
const BUFFER_BYTES = 65_536;
const HANDSHAKE_MS = 10_000;

/** Options of {@linkcode TcpNetwork}. */
export interface TcpNetworkOptions {
  /** What stores prove to each other. A client leaves it out. */
  secret?: string | undefined;
  /** What clients prove. Without it, only stores are let in. */
  token?: string | undefined;
  /** Dials with TLS. */
  tls?: ClientTls | undefined;
}

class StreamChannel implements Channel {
  remote!: Greeting;
  readonly #stream: ByteStream & { ref?(): void; unref?(): void };
  readonly #input = new Uint8Array(BUFFER_BYTES);
  #start = 0;
  #end = 0;
  #waiting = new ByteWriter();
  #leaving = new ByteWriter();
  #writing: Promise<void> | undefined;

  constructor(stream: ByteStream) {
    this.#stream = stream;
  }

  get queuedBytes(): number {
    return this.#waiting.length + this.#leaving.length;
  }

  async #read(target: Uint8Array): Promise<number> {
    const count = await this.#stream.read(target);
    if (count === null) throw new Error("The connection was closed");
    return count;
  }

  async #fill(count: number): Promise<void> {
    this.#input.copyWithin(0, this.#start, this.#end);
    this.#end -= this.#start;
    this.#start = 0;
    while (this.#end < count) this.#end += await this.#read(this.#input.subarray(this.#end));
  }

  async expectPrefix(): Promise<void> {
    await this.#fill(2);
    this.#start = 2;
    if (this.#input[0] === LINK_FIRST_BYTE && this.#input[1] === VERSION) return;
    throw new RaftError("protocol", "The other end does not speak this version of the protocol");
  }

  async next(maxBytes: number): Promise<Uint8Array> {
    if (this.#end - this.#start < 4) await this.#fill(4);
    const input = this.#input;
    const at = this.#start;
    const length =
      (input[at]! | input[at + 1]! << 8 | input[at + 2]! << 16 | input[at + 3]! << 24) >>> 0;
    if (length > maxBytes) {
      throw new RaftError("protocol", "The other end does not speak this protocol");
    }
    let filled = Math.min(length, this.#end - at - 4);
    this.#start = at + 4 + filled;
    if (filled === length) return input.slice(at + 4, this.#start);
    const packet = new Uint8Array(length);
    packet.set(input.subarray(at + 4, this.#start));
    while (filled < length) filled += await this.#read(packet.subarray(filled));
    return packet;
  }

  async listen(packet: (bytes: Uint8Array) => void, closed: () => void): Promise<void> {
    try {
      for (;;) packet(await this.next(MAX_PACKET_BYTES));
    } catch {
      this.close();
    }
    closed();
  }

  sendPrefix(): void {
    this.#waiting.byte(LINK_FIRST_BYTE);
    this.#waiting.byte(VERSION);
  }

  send(packet: Uint8Array): void {
    this.#waiting.fixed32(packet.length);
    this.#waiting.append(packet);
    this.#writing ??= this.#write();
  }

  async #write(): Promise<void> {
    try {
      while (this.#waiting.length > 0) {
        [this.#waiting, this.#leaving] = [this.#leaving, this.#waiting];
        await writeAll(this.#stream, this.#leaving.view());
        if (this.#leaving.length > 16 * BUFFER_BYTES) this.#leaving = new ByteWriter();
        else this.#leaving.clear();
      }
      this.#writing = undefined;
    } catch {
      this.close();
    }
  }

  async flushed(): Promise<void> {
    await this.#writing;
  }

  hold(holds: boolean): void {
    if (holds) this.#stream.ref?.();
    else this.#stream.unref?.();
  }

  close(): void {
    closeStream(this.#stream);
  }
}

function proofOf(key: string, side: string, nonces: Uint8Array, greeting: Uint8Array): Uint8Array {
  return createHmac("sha256", key).update(side).update(nonces).update(greeting).digest();
}

function newNonce(): Uint8Array {
  return crypto.getRandomValues(new Uint8Array(NONCE_BYTES));
}

/** The real network. Both ends of a connection prove that they know a secret. */
export class TcpNetwork implements Network {
  readonly #options: TcpNetworkOptions;

  /** Throws a `RaftError` (`invalid_argument`) for an empty secret or token. */
  constructor(options: TcpNetworkOptions) {
    if (options.secret === "" || options.token === "") {
      throw new RaftError("invalid_argument", "The secret of a cluster cannot be empty");
    }
    this.#options = options;
  }

  #keyFor({ isPeer }: Greeting): string | undefined {
    return isPeer ? this.#options.secret : this.#options.token;
  }

  /** Connects to `host:port` and greets. Rejects with a {@linkcode CallError}. */
  async dial(address: string, greeting: Greeting, signal: AbortSignal): Promise<Channel> {
    let channel: StreamChannel | undefined;
    const stop = () => channel?.close();
    signal.addEventListener("abort", stop);
    try {
      const url = new URL(`tcp://${address}`);
      const target = { hostname: hostnameOf(url), port: Number(url.port) };
      channel = new StreamChannel(await dial(target, { tls: this.#options.tls, signal }));
      signal.throwIfAborted();
      await this.#greet(channel, address, greeting);
      return channel;
    } catch (cause) {
      stop();
      if (cause instanceof CallError) throw cause;
      const reason = signal.aborted ? "it did not answer" : (cause as Error).message;
      throw new CallError("unsent", `Cannot connect to ${address}: ${reason}`, { cause });
    } finally {
      signal.removeEventListener("abort", stop);
    }
  }

  async #greet(channel: StreamChannel, address: string, greeting: Greeting): Promise<void> {
    const key = this.#keyFor(greeting)!;
    const nonce = newNonce();
    const ours = jsonBytes(greeting);
    channel.sendPrefix();
    channel.send(concat([nonce, ours]));
    const nonces = concat([nonce, await channel.next(NONCE_BYTES)]);
    channel.send(proofOf(key, "dialler", nonces, ours));
    const answer = await channel.next(MAX_GREETING_BYTES);
    const theirs = answer.subarray(PROOF_BYTES);
    if (!isSameDigest(answer.subarray(0, PROOF_BYTES), proofOf(key, "listener", nonces, theirs))) {
      const what = greeting.isPeer ? "cluster secret" : "access token";
      throw new CallError("unauthorized", `Cannot connect to ${address}: it has another ${what}`);
    }
    channel.remote = parseJson(theirs);
  }

  /** Answers the greeting on a connection that was accepted. If that fails, it closes the stream and rejects. */
  async accept(stream: ByteStream, greeting: Greeting): Promise<Channel> {
    const channel = new StreamChannel(stream);
    const timer = systemClock.after(HANDSHAKE_MS, () => channel.close());
    try {
      await channel.expectPrefix();
      const first = await channel.next(MAX_GREETING_BYTES);
      const theirs = first.subarray(NONCE_BYTES);
      const remote = parseJson<Greeting>(theirs);
      const nonce = newNonce();
      const nonces = concat([first.subarray(0, NONCE_BYTES), nonce]);
      channel.send(nonce);
      const proof = await channel.next(PROOF_BYTES);
      const key = this.#keyFor(remote);
      if (key === undefined || !isSameDigest(proof, proofOf(key, "dialler", nonces, theirs))) {
        channel.send(new Uint8Array(0));
        await channel.flushed();
        throw new CallError("unauthorized", "A connection was refused: wrong token or secret");
      }
      const ours = jsonBytes(greeting);
      channel.send(concat([proofOf(key, "listener", nonces, ours), ours]));
      await channel.flushed();
      channel.remote = remote.isPeer ? remote : { ...remote, store: 0 };
      return channel;
    } catch (error) {
      channel.close();
      throw error;
    } finally {
      timer.cancel();
    }
  }
}
