/** Compares what two servers let a role read and write. */
import type { Client } from "../../_test_client.ts";
import type { Scenario } from "./generator.ts";
import { STORED_ROWS } from "./schema.ts";

interface Outcome {
  error: string | undefined;
  /** The rows that were returned and stored, and the command's tag. */
  rows: string;
}

export type Verdict =
  | "allowed by both"
  | "refused by both"
  | "allowed only here"
  | "refused only here"
  | "different rows";

export interface Comparison {
  sql: string;
  isSetup: boolean;
  verdict: Verdict;
  ours: Outcome;
  theirs: Outcome;
}

async function observe(client: Client, sql: string): Promise<Outcome> {
  const lines = await client.query(sql);
  const rows = lines.filter((line) => !/^(?:NOTICE|WARNING|\([a-z])/.test(line));
  return { error: lines.find((line) => line.startsWith("ERROR")), rows: rows.sort().join(" ") };
}

function verdictOf(ours: Outcome, theirs: Outcome): Verdict {
  if (ours.error) return theirs.error ? "refused by both" : "refused only here";
  if (theirs.error) return "allowed only here";
  return ours.rows === theirs.rows ? "allowed by both" : "different rows";
}

/** Runs a scenario on both servers, in a transaction that is rolled back. */
export async function comparePermissions(
  engine: Client,
  postgres: Client,
  { setup, cases }: Scenario,
): Promise<Comparison[]> {
  const onBoth = (sql: string) => Promise.all([observe(engine, sql), observe(postgres, sql)]);
  const comparisons: Comparison[] = [];

  await onBoth("BEGIN; SAVEPOINT step");
  for (const [index, sql] of [...setup, ...cases].entries()) {
    const isSetup = index < setup.length;
    const ending = isSetup ? "RESET SESSION AUTHORIZATION" : STORED_ROWS;
    const [ours, theirs] = await onBoth(`${sql}; ${ending}`);
    const verdict = verdictOf(ours, theirs);
    comparisons.push({ sql, isSetup, verdict, ours, theirs });

    // A plan that PostgreSQL keeps for a routine would carry one case over to the next.
    const isKept = isSetup && verdict === "allowed by both";
    await onBoth(isKept ? "RELEASE step; SAVEPOINT step" : "ROLLBACK TO step; DISCARD PLANS");
  }
  await onBoth("ROLLBACK");
  return comparisons;
}
