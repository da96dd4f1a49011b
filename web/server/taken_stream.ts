import type { ByteStream } from "../../_internal/net/byte_stream.ts";
import type { UpgradedConnection } from "../handler.ts";

/** Bytes that were read before a connection changed hands. */
export interface EarlyBytes {
  /** Gives some of them; `undefined` once there are none, and none to come. */
  take(buffer: Uint8Array): number | null | Promise<number | null> | undefined;
}

/** A connection that was handed over: what was read already comes first, writes go out in order. */
export class TakenStream implements UpgradedConnection {
  readonly remoteAddr: Deno.NetAddr;
  readonly localAddr: Deno.Addr;
  readonly secure: boolean;
  readonly protocol: string;
  readonly #stream: ByteStream;
  readonly #close: () => void;
  #early: EarlyBytes | undefined;
  /** The latest write, until it has ended. */
  #lastWrite: Promise<void> | undefined;

  /** `close` closes the connection with all that its server holds for it. */
  constructor(stream: ByteStream, early: EarlyBytes | undefined, close: () => void) {
    this.#stream = stream;
    this.#early = early;
    this.#close = close;
    this.remoteAddr = stream.remoteAddr as Deno.NetAddr;
    this.localAddr = stream.localAddr ?? stream.remoteAddr;
    this.secure = stream.secure ?? false;
    this.protocol = stream.protocol ?? "";
  }

  read(buffer: Uint8Array): Promise<number | null> {
    if (this.#early !== undefined) {
      const count = this.#early.take(buffer);
      if (count !== undefined) return Promise.resolve(count);
      this.#early = undefined;
    }
    return this.#stream.read(buffer);
  }

  write(bytes: Uint8Array): Promise<void> {
    const writing = this.#lastWrite?.then(() => this.#writeAll(bytes)) ?? this.#writeAll(bytes);
    const forget = () => {
      if (this.#lastWrite === ended) this.#lastWrite = undefined;
    };
    const ended = this.#lastWrite = writing.then(forget, forget);
    return writing;
  }

  async #writeAll(bytes: Uint8Array): Promise<void> {
    let left = bytes;
    while (left.length > 0) {
      const count = await this.#stream.write(left);
      if (typeof count !== "number" || count === left.length) return;
      left = left.subarray(count);
    }
  }

  async closeWrite(): Promise<void> {
    await this.#lastWrite;
    await this.#stream.closeWrite();
  }

  close(): void {
    this.#close();
  }
}
