import { IS_SOAK, setting } from "./settings.ts";

/** A nesting that no recursion survives, since the stack ends near 10,000 levels. A million in soak tests. */
export const DEEP: number = IS_SOAK ? 1_000_000 : 100_000;

/**
 * Returns the usual number of rounds of a seeded test, or a fifth of it in a run that repeats the
 * tests on another runtime (`deno task test-node --brief`).
 */
export function rounds(usual: number): number {
  return setting("GROUNDWORK_BRIEF") ? Math.ceil(usual / 5) : usual;
}
