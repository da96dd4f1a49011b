/**
 * The buffer holds three `SharedState`s and then the ring: the senders' lock, the receivers' lock, and
 * the ring's start, length and closed flag. A message in the ring is its length in four bytes, little
 * endian, and its bytes.
 */
import { checkValue, integer } from "../../_internal/options.ts";
import { signalOf, type WaitOptions } from "../../_internal/sync/wait_list.ts";
import { closedError } from "./_channel_state.ts";
import {
  admitToLock,
  EXCLUSIVE,
  SHARED,
  SharedState,
  STATE_BYTES,
  unlock,
} from "./_shared_state.ts";
import { ConcurrencyError } from "./concurrency_error.ts";

const START = 0, USED = 1, CLOSED = 2;
const HEADER_BYTES = 4;
const RING_OFFSET = 3 * STATE_BYTES;
const CAPACITY = integer(1, 2 ** 30);
const BLOCKED = Symbol("blocked");

const header = new Uint8Array(HEADER_BYTES);
const headerView = new DataView(header.buffer);

/** A channel of byte messages between threads, for any number of senders and receivers. */
export class SharedChannel implements AsyncIterable<Uint8Array<ArrayBuffer>> {
  /** The memory to post to other threads. */
  readonly buffer: SharedArrayBuffer;
  readonly #senders: SharedState;
  readonly #receivers: SharedState;
  readonly #state: SharedState;
  readonly #ring: Uint8Array;

  /** Makes a channel whose largest message has this many bytes, or joins the one whose `buffer` is given. */
  constructor(capacityOrBuffer: number | SharedArrayBuffer = 65_536) {
    const buffer = this.buffer = capacityOrBuffer instanceof SharedArrayBuffer
      ? capacityOrBuffer
      : new SharedArrayBuffer(
        RING_OFFSET + HEADER_BYTES +
          checkValue("SharedChannel", "capacity", capacityOrBuffer, CAPACITY),
      );
    this.#senders = new SharedState("SharedChannel", buffer, admitToLock);
    this.#receivers = new SharedState("SharedChannel", buffer, admitToLock, STATE_BYTES);
    this.#state = new SharedState("SharedChannel", buffer, () => false, 2 * STATE_BYTES);
    this.#ring = new Uint8Array(buffer, RING_OFFSET);
  }

  /** Tries `attempt` in its turn among its side, and again after each change of the ring. */
  async #inTurn<Result>(
    side: SharedState,
    signal: AbortSignal | undefined,
    attempt: () => Result | typeof BLOCKED,
  ): Promise<Result> {
    const state = this.#state;
    await side.enter(EXCLUSIVE, signal);
    try {
      while (true) {
        let changed: Promise<void> | undefined;
        const result = state.change(() => {
          const result = attempt();
          if (result === BLOCKED) changed = state.enqueue(SHARED, signal);
          else while (state.grantFirst());
          return result;
        });
        if (result !== BLOCKED) return result;
        await changed;
      }
    } finally {
      unlock(side);
    }
  }

  #write(bytes: Uint8Array): void {
    const { values } = this.#state;
    const at = (values[START]! + values[USED]!) % this.#ring.length;
    const room = this.#ring.length - at;
    this.#ring.set(bytes.subarray(0, room), at);
    this.#ring.set(bytes.subarray(room));
    values[USED]! += bytes.length;
  }

  #read(bytes: Uint8Array<ArrayBuffer>): Uint8Array<ArrayBuffer> {
    const { values } = this.#state;
    const first = this.#ring.subarray(values[START], values[START]! + bytes.length);
    bytes.set(first);
    bytes.set(this.#ring.subarray(0, bytes.length - first.length), first.length);
    values[START] = (values[START]! + bytes.length) % this.#ring.length;
    values[USED]! -= bytes.length;
    return bytes;
  }

  /**
   * Waits for room, and sends a copy of the message as it is at the call.
   *
   * @throws {ConcurrencyError} With `too_large` for a message past the capacity, and `closed`.
   */
  async send(bytes: Uint8Array, options?: WaitOptions): Promise<void> {
    if (!(bytes instanceof Uint8Array)) throw new TypeError("Cannot send: pass a Uint8Array");
    const capacity = this.#ring.length - HEADER_BYTES;
    if (bytes.length > capacity) {
      throw new ConcurrencyError("too_large", `Cannot send ${bytes.length} bytes: ${capacity} fit`);
    }
    const { values } = this.#state;
    let isSent = false;
    const sending = this.#inTurn(this.#senders, signalOf("SharedChannel.send()", options), () => {
      if (values[CLOSED]) throw closedError("send");
      if (values[USED]! + bytes.length > capacity) return BLOCKED;
      headerView.setUint32(0, bytes.length, true);
      this.#write(header);
      isSent = true;
      return this.#write(bytes);
    });
    if (!isSent) bytes = new Uint8Array(bytes);
    await sending;
  }

  #next(signal: AbortSignal | undefined): Promise<Uint8Array<ArrayBuffer> | undefined> {
    const { values } = this.#state;
    return this.#inTurn(this.#receivers, signal, () => {
      if (values[USED] === 0) return values[CLOSED] ? undefined : BLOCKED;
      this.#read(header);
      return this.#read(new Uint8Array(headerView.getUint32(0, true)));
    });
  }

  /**
   * Waits for a message, and returns a copy of it.
   *
   * @throws {ConcurrencyError} With `closed` once the channel is closed and empty.
   */
  async receive(options?: WaitOptions): Promise<Uint8Array<ArrayBuffer>> {
    const message = await this.#next(signalOf("SharedChannel.receive()", options));
    if (message === undefined) throw closedError("receive");
    return message;
  }

  /** Iterates over the messages until the channel ends. */
  async *[Symbol.asyncIterator](): AsyncGenerator<Uint8Array<ArrayBuffer>, void, undefined> {
    for (let message; (message = await this.#next(undefined));) yield message;
  }

  /** Closes the channel for all threads. Receivers still get the messages in it. */
  close(): void {
    this.#state.change(() => {
      this.#state.values[CLOSED] = 1;
      while (this.#state.grantFirst());
    });
  }
}
