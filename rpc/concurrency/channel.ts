import { checkValue, either, integer, oneOf } from "../../_internal/options.ts";
import { observed } from "../../_internal/sync/observer.ts";
import { signalOf, type WaitOptions } from "../../_internal/sync/wait_list.ts";
import { ChannelState, closedError, EMPTY, ENDED, resultOf, states } from "./_channel_state.ts";

/** A case of {@linkcode select} that sends a value. */
export interface Sending<Value> {
  /** The channel to send on. */
  readonly channel: Channel<Value>;
  /** The value to send. */
  readonly value: Value;
}

const CAPACITY = either(integer(0), oneOf(Infinity));
const SENT = Promise.resolve();

/**
 * A queue between tasks, as in Go. Each value goes to one receiver, and waiting senders and receivers
 * are served in order. As with any promise's result, a value that is itself a promise is awaited.
 *
 * @example
 * ```ts
 * import { Channel } from "@groundwork/std/rpc/concurrency";
 * import { assertEquals } from "@std/assert";
 *
 * const jobs = new Channel<number>(2);
 * await jobs.send(1);
 * await jobs.send(2);
 * jobs.close();
 * assertEquals(await Array.fromAsync(jobs), [1, 2]);
 * ```
 */
export class Channel<Value> implements AsyncIterable<Value>, Disposable {
  readonly #state: ChannelState<Value>;

  /** Makes a channel that buffers `capacity` values. With 0, a send waits for its receiver. */
  constructor(capacity = 0) {
    this.#state = new ChannelState(checkValue("Channel", "capacity", capacity, CAPACITY));
    states.set(this, this.#state);
  }

  /** The number of values in the buffer. */
  get length(): number {
    return this.#state.buffer.length;
  }

  /** Whether it is closed. Its buffer may still hold values. */
  get isClosed(): boolean {
    return this.#state.isClosed;
  }

  /**
   * Sends a value, and waits until it is received or in the buffer.
   *
   * @throws {ConcurrencyError} With `closed` if the channel is closed before that.
   */
  send(value: Value, options?: WaitOptions): Promise<void> {
    const signal = signalOf("Channel.send()", options);
    const state = this.#state;
    if (signal?.aborted) return Promise.reject(signal.reason);
    if (state.isClosed) return Promise.reject(closedError("send"));
    return observed("send on", this, state.offer(value) ? SENT : state.senders.wait(value, signal));
  }

  /**
   * Sends a value if that needs no waiting, and tells whether it did.
   *
   * @throws {ConcurrencyError} With `closed` if the channel is closed.
   */
  trySend(value: Value): boolean {
    return this.#state.offer(value);
  }

  /** Makes a case of {@linkcode select} that sends a value. */
  sending(value: Value): Sending<Value> {
    return { channel: this, value };
  }

  /**
   * Waits for a value.
   *
   * @throws {ConcurrencyError} With `closed` once the channel is closed and empty.
   */
  receive(options?: WaitOptions): Promise<Value> {
    return this.#receive(signalOf("Channel.receive()", options), false) as Promise<Value>;
  }

  /** Takes a value if one is there, `{ done: true }` at the channel's end, and otherwise `undefined`. */
  tryReceive(): IteratorResult<Value, undefined> | undefined {
    const taken = this.#state.take();
    return taken === EMPTY ? undefined : resultOf(taken);
  }

  #receive(signal: AbortSignal | undefined, mayEnd: boolean): Promise<Value | typeof ENDED> {
    try {
      signal?.throwIfAborted();
      const taken = this.#state.take();
      if (taken === ENDED && !mayEnd) throw closedError("receive");
      const promise = taken === EMPTY
        ? this.#state.receivers.wait(mayEnd, signal)
        : Promise.resolve(taken);
      return observed("receive from", this, promise);
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Iterates over the values until the channel ends. Leaving the loop does not close the channel. */
  values(options?: WaitOptions): AsyncIterableIterator<Value> {
    const signal = signalOf("Channel.values()", options);
    return {
      next: () => this.#receive(signal, true).then(resultOf),
      [Symbol.asyncIterator]() {
        return this;
      },
    };
  }

  /** The same as {@linkcode Channel.values}. */
  [Symbol.asyncIterator](): AsyncIterableIterator<Value> {
    return this.values();
  }

  /**
   * Closes the channel, and fails the sends that wait. Receivers get the buffered values, and then the
   * end, or `error` if one is given. Later calls do nothing.
   */
  close(error?: unknown): void {
    this.#state.close(error);
  }

  /** Closes the channel. */
  [Symbol.dispose](): void {
    this.close();
  }
}
