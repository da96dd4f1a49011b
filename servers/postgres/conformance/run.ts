/** Runs a published SQL suite and prints how many of its cases pass. */
import { SUITES } from "../../../_internal/testing/suites.ts";
import { systemClock } from "../../../_internal/time.ts";
import { runDuckdb, runSqlite, runTpch } from "./logic.ts";
import { acceptedOverCeiling, runIsolation, runRegression } from "./regression.ts";
import type { Runner } from "./suite.ts";
import { openDatabase, openEngine } from "./targets.ts";

const RUNNERS = new Map<string, Runner>(
  Object.entries<Runner>({
    postgres: runRegression,
    postgres18: (options) => runRegression(options, "postgres18"),
    isolation: runIsolation,
    sqlite: runSqlite,
    duckdb: runDuckdb,
    tpch: runTpch,
  }),
);

const USAGE = `Usage: run.ts ${
  [...RUNNERS.keys()].join("|")
} [NAME…] [--diff] [--accepted] [--url=URL]
  NAME       a file without its extension, or a folder; all by default
  --diff     show each difference: - is expected, + is actual
  --accepted show each statement of a regression script that should fail and does not,
             and fail only if they exceed the ceiling
  --url=URL  run on temporary databases of this server instead of the engine`;

const [suite = "", ...names] = Deno.args.filter((argument) =>
  !/^--(diff$|accepted$|url=)/.test(argument)
);
const runner = RUNNERS.get(suite);
if (runner === undefined || names.some((name) => name.startsWith("-"))) {
  console.error(USAGE);
  Deno.exit(2);
}
const url = Deno.args.find((argument) => argument.startsWith("--url="))?.slice("--url=".length);
const folder = Deno.realPathSync(`${SUITES}/sql`);
const version = suite === "postgres18" ? 18 : 15;
const open = () => url === undefined ? openEngine(folder, version) : openDatabase(url);
const start = systemClock.monotonic();
let passed = 0;
let all = 0;
let refused = 0;
const accepted = [];
let isOverCeiling = false;
for await (const result of runner({ folder, names, open })) {
  const { name, total, failures, refusals } = result;
  isOverCeiling ||= acceptedOverCeiling(result).length > 0;
  if (Deno.args.includes("--diff")) { for (const failure of failures) console.log(failure); }
  if (suite !== "duckdb" || failures.length > 0) {
    console.log(`${name}: ${total - failures.length} of ${total}`);
  }
  passed += total - failures.length;
  all += total;
  refused += refusals?.total ?? 0;
  accepted.push(...refusals?.accepted ?? []);
}

if (Deno.args.includes("--accepted")) console.log(accepted.join("\n"));
if (refused > 0) console.log(`accepted: ${accepted.length} of ${refused} that fail in PostgreSQL`);
console.log(
  `${suite}: ${passed} of ${all} in ${((systemClock.monotonic() - start) / 1000).toFixed(1)} s`,
);
const isGood = Deno.args.includes("--accepted") ? !isOverCeiling : passed === all;
Deno.exitCode = all > 0 && isGood ? 0 : 1;
