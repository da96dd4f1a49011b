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
/** Values of the setting, for which each comparison with it holds for a row and also fails. */
const SETTING_VALUES = [0, 1, 2, 3, 4];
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
  | "another order of conditions"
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

function isSame(a: Outcome, b: Outcome): boolean {
  return a.error === b.error && a.rows === b.rows;
}

/** Whether a server gives one outcome for any value of the setting, so that no row depends on it. */
async function ignoresSetting(client: Client, sql: string, expected: Outcome): Promise<boolean> {
  for (const value of SETTING_VALUES) {
    await client.query(`${UNDO}; SET LOCAL app.org = '${value}'`);
    if (!isSame(await observe(client, sql), expected)) return false;
  }
  return true;
}

/**
 * A plan decides whether a row is reached for which a policy casts an empty setting. If only one
 * server fails in that way, PostgreSQL must give exactly our outcome under another plan. Or else
 * the server that failed must give the other's outcome whatever the setting is.
 */
async function judge(
  [engine, postgres]: [Client, Client],
  sql: string,
  ours: Outcome,
  theirs: Outcome,
): Promise<Verdict> {
  const verdict = verdictOf(ours, theirs);
  const error = ours.error ?? theirs.error;
  if (verdict === "refused by both" || error !== EMPTY_SETTING_ERROR) return verdict;

  for (const plan of OTHER_PLANS) {
    await postgres.query(`${UNDO}; ${plan}`);
    if (isSame(await observe(postgres, sql), ours)) {
      return ours.error ? "refused by another plan" : "allowed by another plan";
    }
  }

  const isOfOrder = ours.error
    ? await ignoresSetting(engine, sql, theirs)
    : await ignoresSetting(postgres, sql, ours);
  return isOfOrder ? "another order of conditions" : verdict;
}

/** Whether no plan and no order of conditions explains our outcome. */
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
    const verdict = await judge([engine, postgres], step, ours, theirs);
    comparisons.push({ sql, isSetup, verdict, ours, theirs });

    const isKept = isSetup && verdict === "allowed by both";
    await onBoth(isKept ? "RELEASE step; SAVEPOINT step" : UNDO);
  }
  await onBoth("ROLLBACK");
  return comparisons;
}
