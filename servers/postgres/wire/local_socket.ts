import { Buffer } from "node:buffer";
import { Duplex } from "node:stream";
import { microtask } from "../../../_internal/time.ts";

/** One end of a connection within the process, with the methods of `net.Socket` that drivers call. */
export class LocalSocket extends Duplex {
  readonly peer: LocalSocket;
  /** Completes the peer's write once this end reads again. */
  #resumePeer: (() => void) | undefined;

  constructor(peer?: LocalSocket) {
    super({ allowHalfOpen: false });
    this.peer = peer ?? new LocalSocket(this);
  }

  get readyState(): string {
    return this.writable ? "open" : "closed";
  }

  connect(): this {
    microtask(() => this.emit("connect"));
    return this;
  }

  setNoDelay(): this {
    return this;
  }

  setKeepAlive(): this {
    return this;
  }

  ref(): this {
    return this;
  }

  unref(): this {
    return this;
  }

  override _read(): void {
    const resume = this.#resumePeer;
    this.#resumePeer = undefined;
    resume?.();
  }

  override _write(chunk: Uint8Array, _encoding: string, done: () => void): void {
    // The writer may reuse its buffer, and must not be called back while it writes.
    const copy = Buffer.allocUnsafe(chunk.length);
    copy.set(chunk);
    microtask(() => {
      if (this.destroyed || this.peer.destroyed || this.peer.push(copy)) done();
      else this.peer.#resumePeer = done;
    });
  }

  override _final(done: () => void): void {
    this.peer.push(null);
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    this._read();
    this.peer.push(null);
    done(error);
  }
}
