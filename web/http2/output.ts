/**
 * The one writer of a connection. Frames gather in a buffer; while one buffer is being written, the
 * next one fills, so that a busy connection writes many frames at a time.
 */
import { ByteWriter } from "../../_internal/bytes/byte_writer.ts";
import type { ByteStream } from "../../_internal/net/byte_stream.ts";

const BUFFER_BYTES = 16_384;
/** Buffers that grew beyond this are not kept. */
export const MAX_KEPT_BYTES = 2 * 1024 * 1024;
const MAX_POOL_BYTES = 8 * 1024 * 1024;
const MAX_KEPT = 64;
/** Turns of the microtask queue in which handlers that run may add their frames to a write. */
const GATHERING_TURNS = 6;

/** Buffers that no connection needs just now: an idle connection holds none. */
export class BufferPool {
  readonly #sizeBytes: number;
  readonly #kept: ByteWriter[] = [];
  #keptBytes = 0;

  /** `sizeBytes` is the size of a new buffer. */
  constructor(sizeBytes: number) {
    this.#sizeBytes = sizeBytes;
  }

  take(): ByteWriter {
    const sink = this.#kept.pop();
    this.#keptBytes -= sink?.bytes.length ?? 0;
    return sink ?? new ByteWriter(this.#sizeBytes);
  }

  /** Takes back a buffer that nothing reads any more. */
  keep(sink: ByteWriter): void {
    sink.length = 0;
    const { length } = sink.bytes;
    const hasRoom = this.#kept.length < MAX_KEPT && this.#keptBytes + length <= MAX_POOL_BYTES;
    if (!hasRoom || length > MAX_KEPT_BYTES) return;

    this.#kept.push(sink);
    this.#keptBytes += length;
  }
}

const POOL: BufferPool = /* @__PURE__ */ new BufferPool(BUFFER_BYTES);
const NOTHING = /* @__PURE__ */ new ByteWriter(0);

export class Output {
  /** Where frames go. */
  sink: ByteWriter = NOTHING;
  /** Since when a write has been waiting without progress, or 0; set by {@linkcode stalledMs}. */
  #stalledSinceMs = 0;
  #writingBytes = 0;
  #isWriting = false;
  #isBroken = false;
  readonly #stream: ByteStream;
  readonly #refill: () => void;
  readonly #onError: (error: unknown) => void;
  readonly #pool: BufferPool;
  #emptied: PromiseWithResolvers<void> | undefined;

  /** `refill` is called when there is room for more data. */
  constructor(
    stream: ByteStream,
    refill: () => void,
    onError: (error: unknown) => void,
    pool: BufferPool = POOL,
  ) {
    this.#pool = pool;
    this.#stream = stream;
    this.#refill = refill;
    this.#onError = onError;
  }

  /** The bytes that wait. */
  get length(): number {
    return this.sink.length;
  }

  /** The bytes that wait, and those that are being written. */
  get unsentBytes(): number {
    return this.sink.length + this.#writingBytes;
  }

  /** Gives the buffer to append to; what is appended is written soon. */
  open(): ByteWriter {
    if (this.sink === NOTHING) this.sink = this.#pool.take();
    if (!this.#isWriting) {
      this.#isWriting = true;
      this.#write();
    }
    return this.sink;
  }

  /**
   * Writes bytes that never change, at once and without a copy, unless others are waiting. Returns
   * whether it took them.
   */
  writeShared(bytes: Uint8Array): boolean {
    if (this.#isWriting) return false;

    this.#isWriting = true;
    this.#writeFrom(bytes);
    return true;
  }

  #writeFrom(bytes: Uint8Array): void {
    this.#writingBytes = bytes.length;
    this.#stream.write(bytes).then((count) => {
      if (count !== undefined && count < bytes.length) {
        return this.#writeFrom(bytes.subarray(count));
      }

      this.#stalledSinceMs = this.#writingBytes = 0;
      if (this.sink !== NOTHING) return void this.#write();
      this.#isWriting = false;
      this.#endWaiting();
    }, (error) => this.#fail(error));
  }

  /** Resolves when all that was appended is written. */
  emptied(): Promise<void> {
    if (!this.#isWriting || this.#isBroken) return Promise.resolve();
    this.#emptied ??= Promise.withResolvers();
    return this.#emptied.promise;
  }

  /** Ends all waiting: not every kind of stream interrupts a write when it is closed. */
  stop(): void {
    this.#isBroken = true;
    this.#emptied?.resolve();
  }

  /** For how long the peer has taken nothing, as seen by a caller that comes now and then. */
  stalledMs(nowMs: number): number {
    if (!this.#isWriting) return 0;
    if (this.#stalledSinceMs === 0) this.#stalledSinceMs = nowMs;
    return nowMs - this.#stalledSinceMs;
  }

  async #write(): Promise<void> {
    try {
      for (let turn = 0; turn < GATHERING_TURNS; turn++) await undefined;
      while (this.sink.length > 0) {
        const { sink } = this;
        this.sink = this.#pool.take();
        let offset = 0;
        while (offset < sink.length) {
          const rest = sink.bytes.subarray(offset, sink.length);
          this.#writingBytes = rest.length;
          const writing = this.#stream.write(rest);
          if (offset === 0) this.#refill();
          offset += await writing ?? rest.length;
          this.#stalledSinceMs = this.#writingBytes = 0;
        }
        this.#pool.keep(sink);
      }
      this.#pool.keep(this.sink);
      this.sink = NOTHING;
      this.#isWriting = false;
    } catch (error) {
      this.#fail(error);
    }
    this.#endWaiting();
  }

  #fail(error: unknown): void {
    this.#isBroken = true;
    this.#onError(error);
    this.#endWaiting();
  }

  #endWaiting(): void {
    this.#emptied?.resolve();
    this.#emptied = undefined;
  }
}
