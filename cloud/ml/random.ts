/** Seeded random numbers. */
import { checkValue, integer } from "../../_internal/options.ts";

/** A seeded generator (Mulberry32). */
export class Random {
  #state: number;

  constructor(seed: number) {
    this.#state = seed | 0;
  }

  /** Returns a number from 0 to below 1. */
  next(): number {
    let bits = this.#state = (this.#state + 0x6d2b79f5) | 0;
    bits = Math.imul(bits ^ (bits >>> 15), bits | 1);
    bits ^= bits + Math.imul(bits ^ (bits >>> 7), bits | 61);
    return ((bits ^ (bits >>> 14)) >>> 0) / 2 ** 32;
  }

  /** Returns a number from the standard normal distribution. */
  normal(): number {
    return Math.sqrt(-2 * Math.log(1 - this.next())) * Math.cos(2 * Math.PI * this.next());
  }

  /** Returns the numbers below `count` in random order. */
  permutation(count: number): Int32Array {
    const order = new Int32Array(count);
    for (let i = 0; i < count; i++) {
      const other = Math.floor(this.next() * (i + 1));
      order[i] = order[other]!;
      order[other] = i;
    }
    return order;
  }
}

/** The generator of initial weights, dropout and random tensors. */
export let sharedRandom: Random = new Random(0);

/** Seeds initial weights, dropout and random tensors. A program starts with the seed 0. */
export function setSeed(seed: number): void {
  sharedRandom = new Random(checkValue("setSeed()", "seed", seed, integer(0)));
}
