/**
 * The tests of the previous release that expect a wrong result, which has since been corrected. Any
 * other change of behaviour does not belong here: restore the old one, and make the new one an option.
 */

export interface Correction {
  file: string;
  /** The names of the tests that must fail. */
  tests: readonly string[];
  /** Why the release's result was wrong. */
  reason: string;
}

export const CORRECTIONS: readonly Correction[] = [
  {
    file: "cache/tiered_cache_test.ts",
    tests: ["two `TieredCache`s on one store keep their values apart by `prefix`"],
    reason: "Refusing a second cache without a prefix broke released programs. It now warns.",
  },
  {
    file: "parser/mistakes_test.ts",
    tests: ["`Lexer` refuses a rule that can never match"],
    reason: "Refusing such a rule broke released programs. It now warns.",
  },
  {
    file: "orm/engine/planner/plans_test.ts",
    tests: ["the planner follows: plans, its rules"],
    reason: "EXPLAIN showed a node `With`, which PostgreSQL does not have.",
  },
  {
    file: "web/app_test.ts",
    tests: ["`Middleware` that misbehaves is a 500 that names the mistake"],
    reason: "Middleware that reads `c.res` before `next()`, as Hono's `cors()` does, got a 500.",
  },
];
