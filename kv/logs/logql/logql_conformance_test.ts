/** The expressions of Grafana's LogQL grammar. A warning sign in a tree marks one that is malformed. */
import { assertEquals } from "@std/assert";
import { SUITES } from "../../../_internal/testing/suites.ts";
import { LogsError } from "../errors.ts";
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
    if (error instanceof LogsError) return false;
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
