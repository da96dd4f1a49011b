/** Compares what a statement does on two servers. */
import type { Client } from "../../_test_client.ts";
import { forgetStatistics, otherStatistics, PLANNER_SETTINGS } from "../other_plans.ts";
import { POSTPONE_FAILURES, REFILL_MIXED, REMOVE_FAILING_ROW, SCHEMA, TARGETS } from "./schema.ts";
import { type Deviation, hidesRows, isOtherCount, isRowError, isTrace } from "./unpromised.ts";

/** How often each notice, notification, error, lock, returned row and stored row occurs. */
type Effects = Map<string, number>;

const TABLE_GROUPS = [["plain"], ["keyed"], ["vacant"], ["mixed"], Object.values(TARGETS)];

const LASTING = /^(?:write|nextval|lock|NOTIFY|ERROR)/;
const LOCKING_CURSOR = /^DECLARE c [^;]* FOR UPDATE;/;
/** In a block, MOVE adds no tag with a count of rows. */
const READ_REST = "DO $$ BEGIN EXECUTE 'MOVE ALL IN c'; END $$";
const RESET = "CLOSE ALL; DEALLOCATE ALL; DELETE FROM log; " +
  "SELECT setval('counter', 1), setval('messages', 1), pg_advisory_unlock_all()";
const READ_LOG = "DELETE FROM log RETURNING 'write ' || site; " +
  "SELECT 'nextval' FROM counter, generate_series(2, last_value); " +
  "SELECT 'message' FROM messages, generate_series(2, last_value); " +
  "SELECT 'lock', classid, objid FROM pg_locks WHERE locktype = 'advisory' " +
  "AND pid = pg_backend_pid()";

/**
 * - `same`: the effects of PostgreSQL's default plan.
 * - `another plan`: exactly the effects that it has under other settings or statistics.
 * - `in range`: each count is between those that its planner settings give, and there is no
 *   write, lock or error beyond those of the default plan.
 * - `fewer stable calls`: in range, but for the calls of a stable function, which may be optimized
 *   away ("Function Volatility Categories" in the manual).
 * - `read to its end`: a cursor FOR UPDATE has exactly the effects of PostgreSQL's after all its
 *   rows have been read, but for fewer stable calls. The engine computes and locks the rows when the
 *   cursor is declared, as its manual says.
 * - `other calls or order`: none of these, but the result is the same, or another order of the
 *   conditions explains an error. `unpromised.ts` has the limits.
 */
export type Verdict =
  | "same"
  | "another plan"
  | "in range"
  | "fewer stable calls"
  | "read to its end"
  | "other calls or order"
  | "different";

async function run(client: Client, sql: string): Promise<string[]> {
  const lines = await client.query(sql);
  const error = lines.find((line) => line.startsWith("ERROR"));
  if (error) throw new Error(`Cannot run ${sql}: ${error}`);
  return lines;
}

function refill(table: string): string {
  return `TRUNCATE ${table}; INSERT INTO ${table} (a, b) VALUES (1, 1), (2, 2), (3, NULL);`;
}

/** Creates the objects in an empty database. */
export async function prepare(client: Client): Promise<void> {
  await run(client, SCHEMA + REFILL_MIXED + Object.values(TARGETS).map(refill).join("") + RESET);
}

function tally(lines: string[]): Effects {
  const effects: Effects = new Map();
  for (const line of lines) {
    // The number only keeps the server from merging equal notifications.
    const effect = line.replace(/#\d+$/, "").replace("NOTICE 00000 ", "").replace(
      / (?:DETAIL|HINT): .*/,
      "",
    );
    effects.set(effect, (effects.get(effect) ?? 0) + 1);
  }
  return effects;
}

function errorOf(effects: Effects): string | undefined {
  return effects.keys().find((name) => name.startsWith("ERROR"));
}

/** The rows, tags, errors and stored rows, without the traces of calls. */
function resultOf(effects: Effects): Effects {
  return new Map(effects.entries().filter(([name]) => !isTrace(name)));
}

async function observe(client: Client, sql: string, settings = ""): Promise<Effects> {
  const lines = await client.query(settings + sql);
  const stored = await run(client, READ_LOG);

  const table = TARGETS[/(\w+) (?:AS )?t /.exec(sql)?.[1] ?? ""];
  if (table) stored.push(...await run(client, `SELECT 'stored', a, b FROM ${table}`));
  await run(client, (table ? refill(table) : "") + RESET);
  if (/^(?:UPDATE|DELETE FROM) mixed/.test(sql)) await run(client, REFILL_MIXED);

  const all = [...lines, ...stored.filter((line) => /^[a-z]/.test(line))];
  const effects = tally(all.filter((line) => line !== "message"));

  // An error rightly undoes the writes and the notifications.
  const lost = all.filter((line) => line === "message").length -
    all.filter((line) => /^(?:write|NOTIFY) /.test(line)).length;
  if (lost !== 0 && errorOf(effects) === undefined) effects.set("lost write or notification", lost);
  return effects;
}

function outOfRange(ours: Effects, plans: Effects[]): Deviation[] {
  const names = new Set([ours, ...plans].flatMap((effects) => [...effects.keys()]));
  return Array.from(names, (name) => {
    const counts = plans.map((effects) => effects.get(name) ?? 0);
    return { name, count: ours.get(name) ?? 0, min: Math.min(...counts), max: Math.max(...counts) };
  }).filter(({ count, min, max }) => count < min || count > max);
}

/** Like `outOfRange()`, but no other plan excuses more writes, locks or errors than the first has. */
function unexplained(ours: Effects, plans: Effects[]): Deviation[] {
  const excess = outOfRange(ours, plans.slice(0, 1))
    .filter(({ name, count, max }) => LASTING.test(name) && count > max);
  return excess.length > 0 ? excess : outOfRange(ours, plans);
}

function isSame(ours: Effects, theirs: Effects): boolean {
  return outOfRange(ours, [theirs]).length === 0;
}

function isSavedStableCall(effect: Deviation): boolean {
  return effect.name.startsWith("stable") && effect.count < effect.min;
}

function asSuperuser(statements: string): string {
  return `RESET ROLE; ${statements} SET ROLE effects_user;`;
}

async function isOfOtherStatistics(postgres: Client, sql: string, ours: Effects): Promise<boolean> {
  for (const statistics of otherStatistics(TABLE_GROUPS)) {
    const theirs = await observe(postgres, sql, asSuperuser(statistics));
    await run(postgres, asSuperuser(forgetStatistics(TABLE_GROUPS.flat())));
    if (isSame(ours, theirs)) return true;
  }
  return false;
}

async function isOfWholeCursor(postgres: Client, sql: string, ours: Effects): Promise<boolean> {
  if (!LOCKING_CURSOR.test(sql)) return false;

  const theirs = await observe(postgres, `${sql}; ${READ_REST}`);
  return outOfRange(ours, [theirs]).every(isSavedStableCall);
}

function hasOtherCalls(sql: string, ours: Effects, plans: Effects[]): boolean {
  const deviations = [...unexplained(ours, plans), ...outOfRange(ours, plans)];
  return plans.some((theirs) => isSame(resultOf(ours), resultOf(theirs))) &&
    errorOf(ours) === errorOf(plans[0]!) &&
    deviations.every((deviation) => isOtherCount(sql, [...ours.keys()], deviation));
}

/** Returns a statement's result after a change, and undoes both. */
async function resultAfter(client: Client, change: string, sql: string): Promise<Effects> {
  await run(client, `BEGIN; ${asSuperuser(change)}`);
  const lines = await client.query(sql);
  await run(client, `ROLLBACK; ${RESET}`);
  return resultOf(tally(lines));
}

/** Whether the servers differ only because one tests a failing condition before another has excluded the row. */
async function hasOtherOrder(
  [engine, postgres]: [Client, Client],
  sql: string,
  ours: Effects,
  theirs: Effects,
): Promise<boolean> {
  const [ourError, theirError] = [errorOf(ours), errorOf(theirs)];
  const areOfRow = [ourError, theirError].every((error) =>
    error === undefined || isRowError(error)
  );
  if (ourError === theirError || !areOfRow || hidesRows(sql)) return false;

  if (ourError === undefined) {
    return isSame(resultOf(ours), await resultAfter(postgres, POSTPONE_FAILURES, sql));
  }
  const rest = await resultAfter(engine, REMOVE_FAILING_ROW, sql);
  return errorOf(rest) === undefined &&
    isSame(rest, await resultAfter(postgres, REMOVE_FAILING_ROW, sql));
}

/** Runs a statement on both servers. PostgreSQL tries other plans only if its default differs. */
export async function compareEffects(
  engine: Client,
  postgres: Client,
  sql: string,
): Promise<{ verdict: Verdict; details?: string }> {
  const [ours, ...plans] = await Promise.all([observe(engine, sql), observe(postgres, sql)]);
  if (isSame(ours, plans[0])) return { verdict: "same" };

  for (const settings of PLANNER_SETTINGS) {
    plans.push(await observe(postgres, sql, settings));
    if (isSame(ours, plans.at(-1)!)) return { verdict: "another plan" };
  }
  if (unexplained(ours, plans).length === 0) return { verdict: "in range" };

  const rest = unexplained(ours, plans).filter((effect) => !isSavedStableCall(effect));
  if (rest.length === 0) return { verdict: "fewer stable calls" };
  if (await isOfOtherStatistics(postgres, sql, ours)) return { verdict: "another plan" };
  if (await isOfWholeCursor(postgres, sql, ours)) return { verdict: "read to its end" };

  const details = rest
    .map(({ name, count, min, max }) => `${name}: ${count}, not ${min} to ${max}`)
    .join("; ");
  const isUnpromised = hasOtherCalls(sql, ours, plans) ||
    await hasOtherOrder([engine, postgres], sql, ours, plans[0]);
  return { verdict: isUnpromised ? "other calls or order" : "different", details };
}
