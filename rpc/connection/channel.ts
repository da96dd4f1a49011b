/**
 * Frames over a stream of bytes. Numbers are in network order.
 *
 * The client begins with `GWRPC`, the version, the length of a list and the list: the codecs that it can use, separated by commas, the
 * preferred one first. The server replies with `GWRPC`, the version, a status (0 for yes), the number of calls that may run at once and
 * the size of the largest frame in four bytes each, then with its length the codec's name, or why it refuses. A server that is closing
 * refuses as a busy one does, and allows no calls.
 *
 * A frame has the length of what follows in four bytes, a type in one, the number of the call in four, and its content.
 */
import { type Clock, immediate, microtask, systemClock } from "../../_internal/time.ts";
import { ByteReader } from "../codecs/byte_reader.ts";
import { ValueWriter } from "../codecs/value_writer.ts";
import { RpcError } from "../rpc_error.ts";

/**
 * The transport of a connection. `Deno.Conn` and `ByteStream` of `web` fit.
 *
 * @category Clients
 */
export interface RpcStream {
  /** Reads up to the buffer's length; `null` at the end. */
  read(buffer: Uint8Array): Promise<number | null>;
  /** Writes bytes; returns how many were taken, or nothing if all were. */
  write(bytes: Uint8Array): Promise<number | void>;
  /** Ends the connection; a read that waits ends too. */
  close(): void;
}

/** The types of frames. */
export const Frame = {
  /** A call: flags, what to call, and the arguments. */
  CALL: 1,
  /** The result: its kind, and a value. */
  RESULT: 2,
  /** What was thrown. */
  ERROR: 3,
  /** The caller gave up. */
  CANCEL: 4,
  /** An item of a stream. */
  ITEM: 5,
  /** The end of a stream; content if it is an error. */
  END: 6,
  /** The consumer of a stream took so many bytes. */
  CREDIT: 7,
  /** The consumer of a stream wants no more. */
  STOP: 8,
  /** A result or an object that was kept is not needed any more. */
  RELEASE: 9,
  /** Asks for a PONG. */
  PING: 10,
  PONG: 11,
  /** The server is closing: it took as many calls as stand in place of a call's number, and takes no more. */
  GOAWAY: 12,
} as const;

/** The size of a frame without its content. */
export const HEADER_BYTES = 9;
const FIRST_READ_BYTES = 2_048;
const LARGEST_READ_BYTES = 262_144;
/** Output of a peer that does not read, beyond which no more of its input is read. */
const PAUSE_BYTES = 1_048_576;
/** Work without a pause, after which other connections and timers get their turn. */
const TURN_MS = 8;
const IDLE_WRITER_BYTES = 1_024;

/** Takes the frames of a channel. */
export interface FrameHandler {
  /** Whether input waits while output is backed up. Only servers do that: if both ends did, each would wait for the other. */
  readonly pausesReading: boolean;
  /** Takes the bytes before the first frame; returns how many were used, or 0 if there are too few. */
  handshake(bytes: Uint8Array): number;
  /** Takes a frame. The reader stands on its content and ends with it; its bytes are valid until this returns. */
  frame(type: number, id: number, reader: ByteReader): void;
  /** A frame that is longer than the limit came and is passed over. */
  tooLarge(type: number, id: number, size: number): void;
  /** A write has failed, and all later output is dropped. The handler must end the connection, at once or soon. */
  writeFailed(): void;
}

/** One connection: frames in by callback, frames out in batches. */
export class FrameChannel {
  /** Where the frames that go out are written. */
  writer: ValueWriter = new ValueWriter(IDLE_WRITER_BYTES);
  /** Whether the connection has ended. */
  closed = false;
  /** When something came last, by the channel's clock. */
  lastReadMs: number;
  /** How many batches were sent: a frame can be changed until that moves on. */
  batches = 0;
  readonly #stream: RpcStream;
  readonly #maxFrameBytes: number;
  readonly #clock: Clock;
  #spare: ValueWriter | undefined;
  #writing = false;
  #scheduled = false;
  #open = false;
  #isBroken = false;
  #handler: FrameHandler | undefined;
  #drained: PromiseWithResolvers<void> | undefined;

  constructor(stream: RpcStream, maxFrameBytes: number, clock: Clock) {
    this.#clock = clock;
    this.lastReadMs = clock.monotonic();
    this.#stream = stream;
    this.#maxFrameBytes = maxFrameBytes;
  }

  /** Begins a frame and returns where; its content goes to the writer. */
  begin(type: number, id: number): number {
    if (this.#open) {
      throw new RpcError("protocol", "Cannot call while the arguments of another call are written");
    }
    this.#open = true;
    const { writer } = this;
    writer.reserve(64);
    const start = writer.length;
    writer.bytes[start + 4] = type;
    writer.dataView.setUint32(start + 5, id);
    writer.length = start + HEADER_BYTES;
    return start;
  }

  /** Ends a frame; it is sent with all others of this turn. */
  end(start: number): void {
    this.#open = false;
    const { writer } = this;
    writer.dataView.setUint32(start, writer.length - start - 4);
    if (!this.#scheduled && !this.#writing) {
      this.#scheduled = true;
      microtask(this.#onMicrotask);
    }
  }

  /** Takes back a frame that could not be written. */
  abort(start: number): void {
    this.#open = false;
    this.writer.length = start;
  }

  /** Sends a frame without content. */
  send(type: number, id: number): void {
    this.end(this.begin(type, id));
  }

  /** Sends bytes that are not a frame. */
  raw(bytes: Uint8Array): void {
    this.writer.append(bytes);
    this.flush();
  }

  readonly #onMicrotask = (): void => {
    this.#scheduled = false;
    this.flush();
  };

  /** Sends what was written, unless that is happening. */
  flush(): void {
    if (!this.#writing && this.writer.length > 0 && !this.closed && !this.#isBroken) {
      void this.#drain();
    }
  }

  async #drain(): Promise<void> {
    this.#writing = true;
    try {
      while (this.writer.length > 0 && !this.closed) {
        const full = this.writer;
        this.batches++;
        this.writer = this.#spare ?? new ValueWriter(IDLE_WRITER_BYTES);
        this.#spare = undefined;
        for (let at = 0; at < full.length;) {
          const count = await this.#stream.write(full.bytes.subarray(at, full.length));
          at = typeof count === "number" ? at + count : full.length;
        }
        full.length = 0;
        // A connection that rests holds little.
        if (full.bytes.length <= LARGEST_READ_BYTES) this.#spare = full;
      }
    } catch {
      this.#isBroken = true;
      if (this.#handler === undefined) this.close();
      else this.#handler.writeFailed();
    } finally {
      this.#writing = false;
      this.#drained?.resolve();
      this.#drained = undefined;
    }
  }

  /** Resolves when everything is sent. */
  async finish(): Promise<void> {
    this.flush();
    while (this.#writing && !this.closed) await (this.#drained ??= Promise.withResolvers()).promise;
  }

  /** Reads until the connection ends. */
  async run(handler: FrameHandler): Promise<void> {
    this.#handler = handler;
    let buffer = new Uint8Array(FIRST_READ_BYTES);
    let reader = new ByteReader(buffer, 0);
    let start = 0;
    let end = 0;
    let greeted = false;
    /** Bytes of a frame that is too large, still to come. */
    let skip = 0;
    let busyMs = 0;
    let smallReads = 0;
    while (!this.closed) {
      if (end === buffer.length) {
        // Either the rest moves to the front, or the buffer grows: at most to one frame.
        const needed = end - start;
        const target = needed > buffer.length / 2 || buffer.length < LARGEST_READ_BYTES
          ? new Uint8Array(Math.max(buffer.length * 2, FIRST_READ_BYTES))
          : buffer;
        target.set(buffer.subarray(start, end));
        if (target !== buffer) reader = new ByteReader(target, 0);
        buffer = target;
        start = 0;
        end = needed;
      }
      const count = await this.#stream.read(buffer.subarray(end));
      if (count === null || this.closed) return;
      end += count;
      const now = systemClock.monotonic();
      this.lastReadMs = this.#clock === systemClock ? now : this.#clock.monotonic();
      if (skip > 0) {
        const passed = Math.min(skip, end - start);
        skip -= passed;
        start += passed;
      }
      if (!greeted) {
        const used = handler.handshake(buffer.subarray(start, end));
        if (used === 0) continue;
        greeted = true;
        start += used;
      }
      while (end - start >= HEADER_BYTES && !this.closed) {
        const length = reader.view.getUint32(start);
        const type = buffer[start + 4]!;
        const id = reader.view.getUint32(start + 5);
        if (length < HEADER_BYTES - 4) throw new RpcError("protocol", "A frame is too short");
        if (length > this.#maxFrameBytes) {
          handler.tooLarge(type, id, length);
          const passed = Math.min(length + 4, end - start);
          skip = length + 4 - passed;
          start += passed;
          continue;
        }
        if (end - start < length + 4) break;
        reader.frame(start + HEADER_BYTES, start + 4 + length);
        handler.frame(type, id, reader);
        start += length + 4;
        // One read can hold thousands of calls, each with a large result.
        if (this.writer.length > PAUSE_BYTES && handler.pausesReading) await this.#pause();
      }
      smallReads = count * 16 < buffer.length ? smallReads + 1 : 0;
      if (start === end) {
        const wasFull = end === buffer.length && end < LARGEST_READ_BYTES;
        start = end = 0;
        // A busy connection reads much at once, one that rests holds little.
        const size = wasFull
          ? buffer.length * 4
          : smallReads > 16
          ? FIRST_READ_BYTES
          : buffer.length;
        if (size !== buffer.length) {
          buffer = new Uint8Array(size);
          reader = new ByteReader(buffer, 0);
          smallReads = 0;
        }
      }
      // What the frames made is sent at once: waiting for a microtask would cost time.
      this.flush();
      if (this.writer.length > PAUSE_BYTES && handler.pausesReading) await this.#pause();
      busyMs += systemClock.monotonic() - now;
      if (busyMs > TURN_MS) {
        // Reads of a socket that is always full settle by themselves, and would let nobody else run.
        await new Promise<void>(immediate);
        busyMs = 0;
      }
    }
  }

  /** Waits until the peer has taken the output that has backed up. */
  async #pause(): Promise<void> {
    this.flush();
    while (this.writer.length > PAUSE_BYTES && this.#writing && !this.closed) {
      await (this.#drained ??= Promise.withResolvers()).promise;
    }
  }

  /** Ends the connection. */
  close(): void {
    if (this.closed) return;
    this.closed = true;
    this.#drained?.resolve();
    this.#drained = undefined;
    try {
      this.#stream.close();
    } catch {
      // It is closed already.
    }
  }
}
