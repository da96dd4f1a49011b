/** The kinds of tests, and what tells them apart. */

/** `file` stands for all tests of the files that the command line names, at their quick size. */
export type Kind = "unit" | "e2e" | "conformance" | "soak" | "file";

/** A file whose tests all start a stack, a browser or another program. */
export const E2E_FILE = /_(?:e2e|browser)_test\.ts$/;
/** In the name of a single test that does. */
export const E2E_MARK = "(e2e)";
/** A file that tests a whole system in one process. Quick runs leave it to `e2e`. */
export const SYSTEM_FILE = /(?:^|\/)tests\/.*_test\.ts$|(?:contract|cases|cluster|cli)_test\.ts$/;
export const CONFORMANCE_FILE = /_conformance_test\.ts$/;

/** In the name of a test that only `soak` runs, unless its file is named. */
export const SOAK_MARK = "(soak)";
/** In the name of a generator: a test that loops over `drawSeeds()`. */
export const SEEDED_MARK = "(seeded)";
/** In the name of a test that runs, and starts its commands, only on Deno. */
export const DENO_MARK = "(Deno)";
/** The comment that says so for a whole file. */
export const NEEDS_DENO_COMMENT = /^\/\/ Needs Deno: (?<reason>.*?)\.?$/m;
/** The comment of a file of unit tests that `.ci/run` runs on one runtime only, in `test-node --brief`. */
export const SLOW_COMMENT = /^\/\/ Slow: /m;
/** In the name of a test of such a file that quick runs have all the same. */
export const QUICK_MARK = "(quick)";

const MINUTE_MS = 60_000;

/** The longest that one test may take. It is there to name a test that hangs, also on a busy machine. */
export const DEADLINES_MS: Readonly<Record<Kind, number>> = {
  unit: 4 * MINUTE_MS,
  e2e: 8 * MINUTE_MS,
  conformance: 20 * MINUTE_MS,
  file: 20 * MINUTE_MS,
  soak: 12 * 60 * MINUTE_MS,
};
