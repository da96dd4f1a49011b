/** Seeded numbers for tests, as plain functions. `Random` has more ways to draw them. */
import { Random } from "../random.ts";
import { IS_SOAK, setting } from "./settings.ts";

const SEED_COUNT = 1e9;

/** Returns `GROUNDWORK_SEED`, or else `fixed` in a quick test and a new seed in a soak test. */
export function chooseSeed(fixed = 1): number {
  const given = setting("GROUNDWORK_SEED");
  if (given !== undefined) return Number(given);
  return IS_SOAK ? 1 + Math.floor(Math.random() * SEED_COUNT) : fixed;
}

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
