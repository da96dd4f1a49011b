/**
 * The state of a primitive that threads share, in 32-bit words of a `SharedArrayBuffer`:
 *
 *     0      the kind of primitive, times 256, plus the version of this layout
 *     1      a latch, held for the few instructions that change the other words
 *     2      the number of waiters
 *     3..7   values of the primitive
 *     8..    a slot for each waiter: FREE, GRANTED, or the mode in which it waits
 *     1032.. the numbers of the waiters' slots, in the order of their arrival
 *
 * A waiter sleeps on its own slot and frees it itself, so a grant wakes one thread and cannot be lost.
 */
import { onAbort } from "../../_internal/sync/wait_list.ts";
import { systemClock, type Timer } from "../../_internal/time.ts";
import { ConcurrencyError } from "./concurrency_error.ts";

const VERSION = 1;
const KINDS = [
  "SharedMutex",
  "SharedReadWriteLock",
  "SharedCondition",
  "SharedWaitGroup",
  "SharedChannel",
] as const;
const MAX_WAITERS = 1_024;
const TAG = 0, LATCH = 1, LENGTH = 2, VALUES = 3, SLOTS = 8, QUEUE = SLOTS + MAX_WAITERS;
const FREE = 0, GRANTED = -1;
const SPINS = 200;
const KEEP_ALIVE_MS = 3_600_000;

export const STATE_BYTES: number = 4 * (QUEUE + MAX_WAITERS);
export const SHARED = 1;
export const EXCLUSIVE = 2;

export type Kind = typeof KINDS[number];

/** A pending `Atomics.waitAsync()` does not keep a thread alive, so a timer does. */
let keepAlive: Timer | undefined;
let sleepers = 0;

export class SharedState {
  readonly buffer: SharedArrayBuffer;
  /** Read and written only inside {@linkcode SharedState.change}. */
  readonly values: Int32Array;
  readonly #words: Int32Array;
  readonly #admits: (mode: number) => boolean;

  /** `admits` decides on the first waiter, and records in `values` that it has entered. */
  constructor(
    kind: Kind,
    buffer: SharedArrayBuffer | undefined,
    admits: (mode: number, values: Int32Array) => boolean,
    offset = 0,
  ) {
    this.buffer = buffer ??= new SharedArrayBuffer(STATE_BYTES);
    const tag = (KINDS.indexOf(kind) + 1) * 256 + VERSION;
    const fits = buffer instanceof SharedArrayBuffer && buffer.byteLength >= offset + STATE_BYTES;
    this.#words = fits ? new Int32Array(buffer, offset, STATE_BYTES / 4) : new Int32Array(0);
    if (!fits || ![0, tag].includes(Atomics.compareExchange(this.#words, TAG, 0, tag))) {
      throw new TypeError(`Cannot use ${kind}: pass the buffer of another ${kind}`);
    }
    this.values = this.#words.subarray(VALUES, SLOTS);
    this.#admits = (mode) => admits(mode, this.values);
  }

  /** Runs `work` with the latch held, and then grants what the waiters may have. */
  change<Result>(work: () => Result): Result {
    const words = this.#words;
    for (let spins = 0; Atomics.compareExchange(words, LATCH, 0, 1) !== 0; spins++) {
      // The holder has lost its processor.
      if (spins > SPINS) Atomics.wait(words, LATCH, 1, 0.05);
    }
    try {
      return work();
    } finally {
      while (words[LENGTH]! > 0 && this.#admits(words[words[QUEUE]!]!)) this.grantFirst();
      Atomics.store(words, LATCH, 0);
    }
  }

  /** Inside `change()`: wakes the first waiter, and tells whether there was one. */
  grantFirst(): boolean {
    if (this.#words[LENGTH] === 0) return false;
    this.#wake(this.#words[QUEUE]!, GRANTED);
    return true;
  }

  #wake(slot: number, state: number): void {
    const words = this.#words;
    const at = words.indexOf(slot, QUEUE);
    words.copyWithin(at, at + 1, QUEUE + words[LENGTH]!--);
    Atomics.store(words, slot, state);
    Atomics.notify(words, slot);
  }

  /** Inside `change()`: enters if nobody is ahead and the state allows it. */
  tryEnter(mode: number): boolean {
    return this.#words[LENGTH] === 0 && this.#admits(mode);
  }

  /** Inside `change()`: joins the queue, and returns the wait for the grant. */
  enqueue(mode: number, signal: AbortSignal | undefined): Promise<void> {
    const words = this.#words;
    if (signal?.aborted) return Promise.reject(signal.reason);
    const slot = words.indexOf(FREE, SLOTS);
    if (slot < 0 || slot >= QUEUE) {
      throw new ConcurrencyError("overloaded", `Cannot wait: ${MAX_WAITERS} tasks wait already`);
    }
    words[slot] = mode;
    words[QUEUE + words[LENGTH]!++] = slot;
    return this.#sleep(slot, mode, signal);
  }

  async #sleep(slot: number, mode: number, signal: AbortSignal | undefined): Promise<void> {
    const words = this.#words;
    let hasLeft = false;
    // A grant that came before the abort stands.
    const unlisten = signal && onAbort(signal, () =>
      this.change(() => {
        hasLeft = words[slot] !== GRANTED;
        if (hasLeft) this.#wake(slot, FREE);
      }));
    if (sleepers++ === 0) keepAlive = systemClock.every(KEEP_ALIVE_MS, () => {});
    await Atomics.waitAsync(words, slot, mode).value;
    if (--sleepers === 0) keepAlive!.cancel();
    unlisten?.();
    if (hasLeft) throw signal!.reason;
    Atomics.store(words, slot, FREE);
  }

  /** Enters in its turn. */
  async enter(mode: number, signal: AbortSignal | undefined): Promise<void> {
    signal?.throwIfAborted();
    await this.change(() => this.tryEnter(mode) || this.enqueue(mode, signal));
  }
}

/** The rule of a lock, whose first value is the number of its readers, or -1 for a writer. */
export function admitToLock(mode: number, values: Int32Array): boolean {
  if (mode === EXCLUSIVE ? values[0] !== 0 : values[0]! < 0) return false;
  values[0] = mode === EXCLUSIVE ? -1 : values[0]! + 1;
  return true;
}

export function unlock(state: SharedState): void {
  state.change(() => state.values[0] = Math.max(0, state.values[0]! - 1));
}
