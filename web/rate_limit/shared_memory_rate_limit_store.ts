/**
 * The buffer is a set-associative table of doubles:
 *
 *     header: salt, numbers a state
 *     set:    lock (an Int32), then 16 slots
 *     slot:   hash of the key, expiry in epoch milliseconds, length of the state, the state
 */
import { digestOf } from "../../_internal/net/secret.ts";
import { callerClock } from "../../_internal/time.ts";
import { whole } from "../_options.ts";
import { checkOptions } from "../../_internal/options.ts";
import type { RateLimitStore, RateStateChange } from "./shared_rate_limiter.ts";
import { backings } from "./_default_keys.ts";

const RULES = { maxKeys: whole(1), stateLength: whole(4) } as const;

const OWNER = "SharedMemoryRateLimitStore";
const HEADER = 2;
const SLOTS = 16;
const [EXPIRY, LENGTH, STATE] = [1, 2, 3];
/** A lock is held for a microsecond. One that stands this long belongs to a terminated thread. */
const STALE_LOCK_MS = 5_000;

/**
 * A {@linkcode RateLimitStore} for the threads of one process, in a `SharedArrayBuffer` of fixed size.
 * A new key that finds no room replaces the neighbour whose quota is closest to full. The clock is
 * `Date.now`, the one that threads share.
 *
 * @see {@linkcode SharedRateLimiter} for an example.
 *
 * @category Rate limits
 */
export class SharedMemoryRateLimitStore implements RateLimitStore {
  readonly #cells: Float64Array;
  readonly #locks: Int32Array;
  readonly #slotCells: number;

  /**
   * Makes the buffer to send to each thread, for `maxKeys` (65,536) states of `stateLength` (4)
   * numbers. Only a {@linkcode SlidingLog} needs longer ones: `2 * limit + 2`.
   */
  static allocate(options: {
    /** The number of keys that the buffer has room for. @default {65536} */
    maxKeys?: number;
    /** The count of numbers in each key's state. @default {4} */
    stateLength?: number;
  } = {}): SharedArrayBuffer {
    options = checkOptions(OWNER, options, RULES);
    const sets = Math.ceil((options.maxKeys ?? 65_536) / SLOTS);
    const stateLength = options.stateLength ?? 4;
    const buffer = new SharedArrayBuffer(8 * (HEADER + sets * (1 + SLOTS * (STATE + stateLength))));
    const salt = Number(BigInt.asUintN(47, crypto.getRandomValues(new BigUint64Array(1))[0]!));
    new Float64Array(buffer).set([salt, stateLength]);
    return buffer;
  }

  /**
   * Opens a buffer.
   *
   * @throws {TypeError} If it is not from {@linkcode SharedMemoryRateLimitStore.allocate}.
   */
  constructor(buffer: SharedArrayBuffer) {
    this.#cells = new Float64Array(buffer);
    this.#locks = new Int32Array(buffer);
    if (!this.#cells[1]) {
      throw new TypeError(`Cannot use ${OWNER}: make its buffer with allocate()`);
    }
    this.#slotCells = STATE + this.#cells[1];
    backings.set(this, buffer);
  }

  /**
   * Applies a change under the lock of the key's set.
   *
   * @throws {RangeError} If the state is longer than `stateLength`.
   */
  update(key: string, change: RateStateChange): void {
    // Salted, so that no client can choose keys that displace another's.
    const { buffer, byteOffset } = digestOf(`${this.#cells[0]}:${key}`);
    const digest = new DataView(buffer, byteOffset);
    const setCells = 1 + SLOTS * this.#slotCells;
    const sets = (this.#cells.length - HEADER) / setCells;
    const set = HEADER + digest.getUint32(0) % sets * setCells;
    this.#lock(set * 2);
    try {
      this.#updateSet(set, digest.getUint32(4) * 2 ** 16 + digest.getUint16(8), change);
    } finally {
      Atomics.store(this.#locks, set * 2, 0);
      Atomics.notify(this.#locks, set * 2);
    }
  }

  #lock(index: number): void {
    const ticket = 1 + Math.floor(Math.random() * 2 ** 30);
    for (let expected = 0;;) {
      const holder = Atomics.compareExchange(this.#locks, index, expected, ticket);
      if (holder === expected) return;
      const isStale = holder !== 0 &&
        Atomics.wait(this.#locks, index, holder, STALE_LOCK_MS) === "timed-out";
      expected = isStale ? holder : 0;
    }
  }

  #updateSet(set: number, hash: number, change: RateStateChange): void {
    const cells = this.#cells;
    const nowMs = callerClock.now();
    const slot = this.#slotFor(set, hash);
    const stored = cells[slot] === hash && cells[slot + EXPIRY]! > nowMs
      ? [...cells.subarray(slot + STATE, slot + STATE + cells[slot + LENGTH]!)]
      : undefined;
    const next = change(stored, nowMs * 1_000);
    if (next === undefined) return;
    if (STATE + next.state.length > this.#slotCells) {
      throw new RangeError(
        `Cannot use ${OWNER}: a sliding log needs a stateLength of 2 * limit + 2`,
      );
    }
    cells.set([hash, nowMs + next.ttlMs, next.state.length, ...next.state], slot);
  }

  /** The slot that has this hash, or else the one that expires first. */
  #slotFor(set: number, hash: number): number {
    const cells = this.#cells;
    let victim = set + 1;
    for (let i = 0, slot = victim; i < SLOTS; i++, slot += this.#slotCells) {
      if (cells[slot] === hash) return slot;
      if (cells[slot + EXPIRY]! < cells[victim + EXPIRY]!) victim = slot;
    }
    return victim;
  }
}
