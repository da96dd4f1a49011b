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

function gitCases(titles: readonly string[]): string[] {
  return titles.map((title) => `The commands print, exit and change files as Git does: ${title}`);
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
  {
    file: "cloud/parallel/parallel_e2e_test.ts",
    tests: ["a command without a known runner runs as it is, and says so"],
    reason: "It said that the tests of an unknown runner ran serially, which it had not observed.",
  },
  {
    file: "cloud/parallel/reuse_e2e_test.ts",
    tests: [
      "a package's state fails a file only in the reused worker",
      "a package's state fails a file only in the reused worker > Vitest 3",
      "the second try hides no failure of the serial run",
      "the second try hides no failure of the serial run > Vitest 4",
    ],
    reason: "These expect the control runs of a failed file, which could hide a real failure.",
  },
  {
    file: "git/cases_test.ts",
    tests: gitCases([
      "add, clean and embedded repositories",
      "add, clean and embedded repositories, continued",
      "am, options, continued",
      "branch, further forms, continued",
      "grep, options",
      "listing, check-attr",
      "listing, check-attr, continued",
      "log, show and whatchanged",
      "log, show and whatchanged, continued",
      "rebase, commands of the list, continued",
      "rev_parse, approximate dates",
      "status, an embedded repository",
      "status, files that are intended to be added, continued",
      "status, a detached HEAD",
      "worktree, repairing",
      "worktree, subcommands, continued",
      "worktree, repairing, continued",
    ]),
    reason: "These pin a known difference from Git, where we now give Git's result.",
  },
  {
    file: "git/cases_test.ts",
    tests: gitCases([
      "add, interactive clean",
      "add, interactive clean, continued",
      "am, a mail without a patch, continued",
      "conflicts, further commands",
      "conflicts, further commands, continued",
      "interactive, add -i",
      "interactive, add -i, continued",
      "merge, mergetool",
      "merge, mergetool, continued",
      "push, to a branch that is checked out",
      "push, further refusals",
      "remote, a remote that settings refer to, continued",
    ]),
    reason: "Messages for people had Git's wording, which this project may not copy. " +
      "Exit codes, refs and files are the same.",
  },
  {
    file: "cache/redis/cases_test.ts",
    tests: [
      "replies are those of Redis: values, HyperLogLog",
      "replies are those of Redis: values, scores",
    ],
    reason: "These pin a known difference from Redis, where we now give Redis' reply.",
  },
  {
    file: "cache/redis/server_test.ts",
    tests: ["`RedisServer` answers the session of the transcript"],
    reason: "INFO began with another product's name. That field is still there, further down.",
  },
  {
    file: "cache/redis/real_redis_e2e_test.ts",
    tests: [
      "a dump with every type loads in redis-server with equal DEBUG DIGEST, and passes redis-check-rdb",
      "DUMP of redis-server is read by RESTORE here, and the other way round",
      "rdb/dumps: DEBUG DIGEST equals that of redis-server",
    ],
    reason: "A server of version 7.2 digested scores as 7.0 does. These fail beside Redis 7.0, " +
      "which Debian 12 and Ubuntu 24.04 have.",
  },
  {
    file: "web/openapi_test.ts",
    tests: ["`openApi()` describes a route by its validators"],
    reason: "The document left out the 413 that such a route can return.",
  },
  {
    file: "parser/json/schema_test.ts",
    tests: ["`JsonSchema()` refuses schemas that are wrong, of another draft, or lead nowhere"],
    reason: "This pins the refusal of draft-07, which now loads.",
  },
  {
    file: "orm/edges_test.ts",
    tests: ["a row schema revives what JSON holds, and describes itself"],
    reason: "The JSON Schema admitted any text for a bigint or a decimal, unlike the validator.",
  },
  {
    file: "orm/engine/text_search/text_search_test.ts",
    tests: ["a generated tsvector column with a GIN index is searched"],
    reason: "This pins an error for an empty text in Tamil, which needs no stemmer.",
  },
];
