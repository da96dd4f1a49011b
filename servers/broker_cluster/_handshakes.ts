import { type ByteStream, closeStream } from "../../_internal/net/byte_stream.ts";
import { deadline } from "../../_internal/time.ts";
import type { Channel, Greeting, Network, TcpNetwork } from "../multi_raft/internal.ts";

/** The time that a broker which is closing gives to its dials. */
const GRACE_MS = 1_000;

/** The connections between brokers that are still being opened. Each has a timer and a socket. */
export class Handshakes implements Network {
  readonly #network: TcpNetwork;
  readonly #accepting = new Map<Promise<Channel>, ByteStream>();
  readonly #dialling = new Map<Promise<Channel>, AbortController>();
  #isClosed = false;

  constructor(network: TcpNetwork) {
    this.#network = network;
  }

  dial(address: string, greeting: Greeting, signal: AbortSignal): Promise<Channel> {
    const attempt = new AbortController();
    // An aborted dial rejects while the runtime still connects, so `close()` could not wait for it.
    signal.addEventListener("abort", () => this.#isClosed || attempt.abort());
    const opened = this.#network.dial(address, greeting, attempt.signal);
    this.#dialling.set(opened, attempt);
    return opened.finally(() => this.#dialling.delete(opened));
  }

  accept(stream: ByteStream, greeting: Greeting): Promise<Channel> {
    const opened = this.#network.accept(stream, greeting);
    this.#accepting.set(opened, stream);
    return opened.finally(() => this.#accepting.delete(opened));
  }

  /** Resolves when all have ended. The caller closes a channel that opens meanwhile. */
  async close(): Promise<void> {
    this.#isClosed = true;
    for (const stream of this.#accepting.values()) closeStream(stream);
    const ended = Promise.allSettled([...this.#accepting.keys(), ...this.#dialling.keys()]);
    await deadline(ended, GRACE_MS, () => {
      for (const attempt of this.#dialling.values()) attempt.abort();
      return ended;
    });
  }
}
