/** Seeded numbers for tests, as plain functions. `Random` has more ways to draw them. */
import { Random } from "../random.ts";

/** Returns a source of integers from 0 up to, not including, a limit. */
export function randomIntegers(seed: number): (limit: number) => number {
  const random = new Random(seed);
  return (limit) => random.below(limit);
}

/** Returns a source of numbers from 0 up to, not including, 1. */
export function randomFractions(seed: number): () => number {
  const random = new Random(seed);
  return () => random.fraction();
}
