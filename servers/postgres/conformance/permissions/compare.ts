/** Compares what two servers let a role read and write. */
import type { Client } from "../../_test_client.ts";
import { otherStatistics, PLANNER_SETTINGS } from "../other_plans.ts";
import type { Scenario } from "./generator.ts";
import { STORED_ROWS } from "./schema.ts";

const OTHER_PLANS = [
  ...PLANNER_SETTINGS,
  ...otherStatistics([["docs"], ["notes"], ["low", "high"]]),
];
const EMPTY_SETTING_ERROR = 'ERROR 22P02 invalid input syntax for type integer: ""';
/** A plan that PostgreSQL keeps for a routine would carry one case over to the next. */
const UNDO = "ROLLBACK TO step; DISCARD PLANS";

interface Outcome {
  error: string | undefined;
  /** The rows that were returned and stored, and the command's tag. */
  rows: string;
}

export type Verdict =
  | "allowed by both"
  | "refused by both"
  | "allowed by another plan"
  | "refused by another plan"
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

/**
 * A plan decides whether a row is reached for which a policy casts an empty setting. If only one
 * server fails in that way, PostgreSQL must give exactly our outcome under another plan.
 */
async function judge(
  postgres: Client,
  sql: string,
  ours: Outcome,
  theirs: Outcome,
): Promise<Verdict> {
  const verdict = verdictOf(ours, theirs);
  const error = ours.error ?? theirs.error;
  if (verdict === "refused by both" || error !== EMPTY_SETTING_ERROR) return verdict;

  for (const plan of OTHER_PLANS) {
    await postgres.query(`${UNDO}; ${plan}`);
    const other = await observe(postgres, sql);
    if (other.error === ours.error && other.rows === ours.rows) {
      return ours.error ? "refused by another plan" : "allowed by another plan";
    }
  }
  return verdict;
}

/** Whether PostgreSQL never gave our outcome. */
export function isFailure(verdict: Verdict): boolean {
  return verdict.endsWith("only here") || verdict === "different rows";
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
    const step = `${sql}; ${isSetup ? "RESET SESSION AUTHORIZATION" : STORED_ROWS}`;
    const [ours, theirs] = await onBoth(step);
    const verdict = await judge(postgres, step, ours, theirs);
    comparisons.push({ sql, isSetup, verdict, ours, theirs });

    const isKept = isSetup && verdict === "allowed by both";
    await onBoth(isKept ? "RELEASE step; SAVEPOINT step" : UNDO);
  }
  await onBoth("ROLLBACK");
  return comparisons;
}
