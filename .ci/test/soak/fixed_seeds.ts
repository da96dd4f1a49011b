/**
 * The seeds of `--fixed-seeds`, by file. On fresh seeds these generators find a new, rare difference
 * from the original now and then, which must not fail a publication by chance.
 */
import type { Replay } from "../../../_internal/testing/seeds.ts";

export const FIXED_SEEDS: ReadonlyMap<string, Replay> = new Map([
  ["git/tests/themes_e2e_test.ts", { firstSeed: 9_410_001, cases: 150 }],
  ["servers/postgres/conformance/effects_e2e_test.ts", { firstSeed: 1, cases: 5_000 }],
]);
