/**
 * A hierarchical timer wheel over numbered slots: setting, moving and dropping a deadline are O(1),
 * and no timer of the event loop exists, whatever the number of entries.
 *
 * Four wheels of 64 buckets turn in ticks of 64 ms, 4.1 s, 4.4 min and 4.7 h. A deadline lies in the
 * finest wheel that reaches it, and moves to a finer one when its bucket comes round; the last
 * wheel holds everything beyond 12 days and looks again when it comes round.
 *
 * Source: G. Varghese, A. Lauck, "Hashed and Hierarchical Timing Wheels", SOSP 1987.
 */
import { grow } from "../eviction/grow.ts";

const BUCKETS = 64;
const WHEELS = 4;
const FINEST_TICK_BITS = 6;
const BITS_PER_WHEEL = 6;
const NO_BUCKET = 0xffff;

/** Length of one tick of a wheel, in milliseconds. */
function tickMs(wheel: number): number {
  return 1 << (FINEST_TICK_BITS + wheel * BITS_PER_WHEEL);
}

/** The bucket of a wheel that holds a time. */
function bucketAt(wheel: number, timeMs: number): number {
  return wheel * BUCKETS + (Math.floor(timeMs / tickMs(wheel)) & (BUCKETS - 1));
}

/** The buckets whose turn comes after one time and up to another, each once. */
function bucketsReached(fromMs: number, toMs: number): Set<number> {
  // Only the finest wheel holds deadlines in the tick that is under way.
  const buckets = new Set([bucketAt(0, fromMs)]);
  for (let wheel = 0; wheel < WHEELS; wheel++) {
    const tick = tickMs(wheel);
    const ticks = Math.min(BUCKETS, Math.floor(toMs / tick) - Math.floor(fromMs / tick));
    for (let i = 1; i <= ticks; i++) buckets.add(bucketAt(wheel, fromMs + i * tick));
  }
  return buckets;
}

export class TimerWheel {
  #heads = new Int32Array(BUCKETS * WHEELS);
  #next = new Int32Array(0);
  #prev = new Int32Array(0);
  #bucket = new Uint16Array(0);
  #deadlines = new Float64Array(0);
  /** Where the wheels stand, in milliseconds of the caller's clock. */
  #nowMs: number;
  #dueTick: number;
  /** The last bucket that was chosen, and the deadlines that also go there until the wheels turn. */
  #lastBucket = 0;
  #lastFromMs = Infinity;
  #lastUntilMs = Infinity;

  constructor(nowMs: number) {
    this.#nowMs = nowMs;
    this.#dueTick = Math.floor(nowMs / tickMs(0)) + 1;
  }

  resize(capacity: number): void {
    this.#next = grow(this.#next, capacity);
    this.#prev = grow(this.#prev, capacity);
    this.#bucket = grow(this.#bucket, capacity, NO_BUCKET);
    this.#deadlines = grow(this.#deadlines, capacity, Infinity);
  }

  /** The slot's deadline in milliseconds, `Infinity` where it has none. */
  deadline(slot: number): number {
    return this.#deadlines[slot]!;
  }

  schedule(slot: number, deadlineMs: number): void {
    if (deadlineMs === Infinity) return this.cancel(slot);

    const bucket = this.#bucketFor(deadlineMs);
    // A bucket expires its newest slot first, and listeners see that order.
    if (this.#heads[bucket] !== slot) {
      this.cancel(slot);
      this.#link(slot, bucket);
    }
    this.#deadlines[slot] = deadlineMs;
  }

  cancel(slot: number): void {
    const bucket = this.#bucket[slot]!;
    if (bucket === NO_BUCKET) return;
    const next = this.#next[slot]!;
    const prev = this.#prev[slot]!;
    if (prev === 0) this.#heads[bucket] = next;
    else this.#next[prev] = next;
    if (next !== 0) this.#prev[next] = prev;
    this.#bucket[slot] = NO_BUCKET;
    this.#deadlines[slot] = Infinity;
  }

  /** Whether `advance()` would have anything to look at. */
  isDue(nowMs: number): boolean {
    return nowMs >= this.#dueTick * tickMs(0);
  }

  /** Turns the wheels and hands each slot whose deadline has passed to `expire`, which must cancel it. */
  advance(nowMs: number, expire: (slot: number) => void): void {
    if (nowMs < this.#nowMs) return;
    const reached = bucketsReached(this.#nowMs, nowMs);
    this.#nowMs = nowMs;
    this.#dueTick = Math.floor(nowMs / tickMs(0)) + 1;
    this.#lastFromMs = Infinity;

    for (const bucket of reached) this.#empty(bucket, expire);
  }

  /** `expire` may run a listener that changes the cache, so the bucket is unlinked before it is called. */
  #empty(bucket: number, expire: (slot: number) => void): void {
    const due: number[] = [];
    let slot = this.#heads[bucket]!;
    while (slot !== 0) {
      const next = this.#next[slot]!;
      const deadlineMs = this.#deadlines[slot]!;
      if (deadlineMs <= this.#nowMs) due.push(slot);
      else this.schedule(slot, deadlineMs);
      slot = next;
    }
    for (const slot of due) {
      if (this.#deadlines[slot]! <= this.#nowMs) expire(slot);
    }
  }

  #bucketFor(deadlineMs: number): number {
    if (deadlineMs >= this.#lastFromMs && deadlineMs < this.#lastUntilMs) return this.#lastBucket;

    const waitMs = deadlineMs - this.#nowMs;
    let wheel = 0;
    while (wheel < WHEELS - 1 && waitMs >= tickMs(wheel + 1)) wheel++;

    this.#lastBucket = bucketAt(wheel, deadlineMs);
    this.#lastFromMs = deadlineMs;
    const tickEndMs = (Math.floor(deadlineMs / tickMs(wheel)) + 1) * tickMs(wheel);
    this.#lastUntilMs = Math.min(tickEndMs, this.#nowMs + tickMs(wheel) * BUCKETS);
    return this.#lastBucket;
  }

  #link(slot: number, bucket: number): void {
    const head = this.#heads[bucket]!;
    this.#next[slot] = head;
    this.#prev[slot] = 0;
    if (head !== 0) this.#prev[head] = slot;
    this.#heads[bucket] = slot;
    this.#bucket[slot] = bucket;
  }
}
