/** The bytes of a stream that left HTTP: what CONNECT makes of it (RFC 9113, section 8.5). */
import type { UpgradedConnection } from "../handler.ts";
import type { Addresses, ExchangeStream } from "./exchange_stream.ts";

export class Tunnel implements UpgradedConnection {
  readonly #stream: ExchangeStream;
  readonly #connection: Addresses;
  #chunk: Uint8Array | undefined;

  constructor(stream: ExchangeStream, connection: Addresses) {
    this.#stream = stream;
    this.#connection = connection;
  }

  get remoteAddr(): Deno.NetAddr {
    return this.#connection.remoteAddr as Deno.NetAddr;
  }

  get localAddr(): Deno.Addr {
    return this.#connection.localAddr ?? this.#connection.remoteAddr;
  }

  get secure(): boolean {
    return this.#connection.secure ?? false;
  }

  async read(buffer: Uint8Array): Promise<number | null> {
    const chunk = this.#chunk ?? await this.#stream.read();
    if (chunk === null) return null;
    const count = Math.min(buffer.length, chunk.length);
    buffer.set(chunk.subarray(0, count));
    this.#chunk = count < chunk.length ? chunk.subarray(count) : undefined;
    return count;
  }

  async write(bytes: Uint8Array): Promise<void> {
    await this.#stream.write(bytes);
  }

  async closeWrite(): Promise<void> {
    await this.#stream.end();
  }

  close(): void {
    // An end would wait behind bytes for which the peer may never open its window.
    if (this.#stream.hasQueued) return this.#stream.cancel();
    if (!this.#stream.isLocalDone) this.#stream.end().catch(() => {});
    this.#stream.discard();
  }
}
