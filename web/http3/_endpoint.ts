/**
 * A server's UDP port. Deno frees the port of a closed endpoint only when it is garbage collected, so
 * a server that starts again in the same process would find it taken. A stopped endpoint therefore
 * stays open, and is used again if it is still there.
 */
import { ListenError } from "../../_internal/net/listen_error.ts";
import { deadline } from "../../_internal/time.ts";

const WAKE_TIMEOUT_MS = 1_000;
const LOOPBACK: Readonly<Record<string, string>> = { "0.0.0.0": "127.0.0.1", "::": "::1" };

const stopped = new Map<string, WeakRef<Endpoint>>();
const forgotten = new FinalizationRegistry<string>((key) => {
  if (stopped.get(key)?.deref() === undefined) stopped.delete(key);
});

export class Endpoint {
  readonly addr: Deno.NetAddr;
  readonly #quic: Deno.QuicEndpoint;
  /** Each certificate's listener. Collecting any of them would stop the current one. */
  readonly #listeners: Deno.QuicListener[] = [];
  #accepting: Promise<void> | undefined;
  #isStopping = false;

  private constructor(hostname: string, port: number) {
    try {
      this.#quic = new Deno.QuicEndpoint({ hostname, port });
    } catch (error) {
      if (error instanceof Deno.errors.NotCapable) throw error;
      throw new ListenError(`UDP ${hostname}`, port, error);
    }
    this.addr = { ...this.#quic.addr, transport: "udp" };
    forgotten.register(this, `${hostname} ${port}`);
  }

  /**
   * Binds a port.
   *
   * @throws {ListenError} If it is taken.
   */
  static bind(hostname: string, port: number): Endpoint {
    const key = `${hostname} ${port}`;
    const endpoint = stopped.get(key)?.deref() ?? new Endpoint(hostname, port);
    stopped.delete(key);
    return endpoint;
  }

  /** Starts accepting. Later calls replace the options for new connections. */
  listen(options: Deno.QuicListenOptions, take: (incoming: Deno.QuicIncoming) => void): void {
    const listener = this.#quic.listen(options);
    this.#listeners.push(listener);
    this.#accepting ??= this.#accept(listener, take);
  }

  async #accept(
    listener: Deno.QuicListener,
    take: (incoming: Deno.QuicIncoming) => void,
  ): Promise<void> {
    for await (const incoming of listener) {
      if (this.#isStopping) return incoming.refuse();
      take(incoming);
    }
  }

  /** Stops accepting. Only closing for good ends unfinished handshakes. */
  async stop(hasHandshakes: boolean): Promise<void> {
    this.#isStopping = true;
    const isKept = !hasHandshakes && await this.#wake();
    if (!isKept) this.#quic.close();
    await this.#accepting;
    if (!isKept) return;
    this.#listeners.at(-1)?.stop();
    this.#accepting = undefined;
    this.#isStopping = false;
    stopped.set(`${this.addr.hostname} ${this.addr.port}`, new WeakRef(this));
  }

  /** Ends the wait for a connection, which would keep the process alive, by making one. */
  async #wake(): Promise<boolean> {
    if (this.#accepting === undefined) return true;
    const hostname = LOOPBACK[this.addr.hostname] ?? this.addr.hostname;
    try {
      const options = { hostname, port: this.addr.port, alpnProtocols: ["h3"] };
      const refused = Deno.connectQuic<false>({ ...options, endpoint: this.#quic }).catch(() => {});
      const woken = Promise.all([refused, this.#accepting]).then(() => true);
      return await deadline(woken, WAKE_TIMEOUT_MS, () => false);
    } catch {
      // The permissions do not allow it.
      return false;
    }
  }
}
