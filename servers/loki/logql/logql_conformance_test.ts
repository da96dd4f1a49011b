/**
 * The expressions of Grafana's LogQL grammar, where a warning sign in a tree marks one that is
 * malformed, and Loki's own scripts of metric queries.
 */
import { assertEquals } from "@std/assert";
import { conformanceTest, SUITES } from "../../../_internal/testing/suites.ts";
import { LogsError } from "../errors.ts";
import { runScript } from "./_test_script.ts";
import { parseQuery } from "./parse.ts";

function readCases(): string[] {
  try {
    return Deno.readTextFileSync(`${SUITES}/tsdb/logql/expression.txt`).split(/^# /m).slice(1);
  } catch {
    return [];
  }
}

function isAccepted(query: string): boolean {
  try {
    return parseQuery(query, Infinity) !== undefined;
  } catch (error) {
    // Loki refuses a `regexp` without a named group, which a grammar cannot see.
    if (error instanceof LogsError) return error.message.includes("named capture");
    throw error;
  }
}

const cases = readCases(), ignore = cases.length === 0;
const note = ignore ? " (ignored: the suite tsdb/logql is absent)" : "";

Deno.test(
  `LogQL accepts and refuses the expressions of lezer-logql as marked${note}`,
  { ignore },
  () => {
    const wrong = cases.filter((text) => {
      const [query, tree] = text.slice(text.indexOf("\n")).split("==>");
      return isAccepted(query!) === tree!.includes("⚠");
    });
    assertEquals([cases.length, wrong], [80, []]);
  },
);

conformanceTest(
  "LogQL passes Loki's logqltest scripts",
  { suite: "tsdb/logqltest" },
  async (folder) => {
    const failed: string[] = [];
    let total = 0;
    for (const { name } of Deno.readDirSync(folder)) {
      if (!name.endsWith(".logqltest")) continue;
      const { count, failures } = await runScript(Deno.readTextFileSync(`${folder}/${name}`));
      total += count;
      failed.push(...failures);
    }
    // Two queries that Loki refuses are answered here, and one refusal is worded differently.
    const known = ["size > 1mb", "step 20s approx_topk", "(?P<x>.)(?P<x>.)"];
    assertEquals(failed.filter((text) => !known.some((it) => text.includes(it))), []);
    assertEquals([total, failed.length], [1095, 3]);
  },
);
