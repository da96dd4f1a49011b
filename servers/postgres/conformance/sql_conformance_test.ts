/** A part of each SQL suite; `run.ts` runs them in full. */
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertEquals } from "@std/assert";
import { existsSync } from "node:fs";
import { resolve } from "node:path";
import { isInstalled } from "../../../_internal/testing/programs.ts";
import { conformanceTest, SUITES } from "../../../_internal/testing/suites.ts";
import { runDuckdb, runSqlite, runTpch } from "./logic.ts";
import { acceptedOverCeiling, runRegression } from "./regression.ts";
import type { Runner } from "./suite.ts";
import { openEngine } from "./targets.ts";

const folder = resolve(SUITES, "sql");
const hasPsql = isInstalled("psql");

const PARTS: [string, Runner, string[]][] = [
  ["TPC-H", runTpch, []],
  ["SQLite", runSqlite, ["select1"]],
  ["DuckDB", runDuckdb, ["setops", "returning"]],
  ["PostgreSQL", runRegression, ["boolean", "int4", "int8", "date", "select_having", "returning"]],
];

for (const [suite, runner, names] of PARTS) {
  const reason = !existsSync(folder)
    ? "no sql in GROUNDWORK_SUITES"
    : runner === runRegression && !hasPsql && "no psql";
  const name = `the engine passes ${names.join(", ") || "all"} of the ${suite} suite`;
  Deno.test(
    reason ? `${name} (ignored: ${reason})` : name,
    { ignore: Boolean(reason) },
    async () => {
      const results = await Array.fromAsync(
        runner({ folder, names, open: () => openEngine(folder) }),
      );
      assert(results.length > 0);
      assertEquals(results.flatMap(({ failures }) => failures), []);
      assertEquals(results.flatMap(acceptedOverCeiling), []);
    },
  );
}

conformanceTest(
  "the engine refuses the statements that fail in PostgreSQL's regression scripts (soak)",
  { suite: "sql", program: "psql" },
  async () => {
    const results = await Array.fromAsync(
      runRegression({ folder, names: [], open: () => openEngine(folder) }),
    );
    assert(results.some(({ refusals }) => refusals!.total > 0));
    assertEquals(results.flatMap(acceptedOverCeiling), []);
  },
);
