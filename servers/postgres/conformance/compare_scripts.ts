/** Runs a script on the engine and on PostgreSQL, and shrinks it if their answers differ. */
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { PostgresConnection, PostgresError, type QueryResult } from "../../../orm/postgres/mod.ts";
import { Engine, EngineServer } from "../mod.ts";
import { RESTART } from "./random_scripts.ts";
import { describeDifference } from "./suite.ts";

const EMPTY =
  "DROP SCHEMA public CASCADE; CREATE SCHEMA public; GRANT USAGE ON SCHEMA public TO PUBLIC";

/** The tag and the sorted rows of a step's last statement, or the code of its error. */
export type Outcome = string[];

/** The first step whose outcomes differ. */
export interface Difference {
  step: number;
  description: string;
}

/** The outcome of a statement whose rows are arrays. */
export function linesOf({ command, rowCount, rows }: QueryResult): Outcome {
  const lines = (rows as unknown as unknown[][]).map((row) => row.map(String).join("|"));
  return [`${command} ${rowCount}`, ...lines.sort()];
}

export function firstDifference(expected: Outcome[], actual: Outcome[]): Difference | undefined {
  const step = expected.findIndex((outcome, i) => outcome.join("\n") !== actual[i]!.join("\n"));
  if (step < 0) return undefined;
  return { step, description: describeDifference(expected[step]!, actual[step]!) };
}

async function outcomeOf(connection: PostgresConnection, sql: string): Promise<Outcome> {
  try {
    return linesOf((await connection.script(sql, { asArray: true })).at(-1)!);
  } catch (error) {
    if (!(error instanceof PostgresError)) throw error;
    return [`ERROR ${error.sqlState}`];
  }
}

async function runSession(url: string, steps: string[]): Promise<Outcome[]> {
  await using connection = await PostgresConnection.connect(url);
  await connection.script("SET jit = off; SET TimeZone = 'UTC'; SET client_min_messages = error");
  return await Promise.all(steps.map(async (sql) => {
    const outcome = outcomeOf(connection, sql);
    // A step that fails would leave its block open.
    if (sql.startsWith("BEGIN")) await connection.script("ROLLBACK");
    return await outcome;
  }));
}

/** Runs the parts between restarts, each of which has an empty outcome. */
async function runParts(
  steps: string[],
  run: (part: string[]) => Promise<Outcome[]>,
): Promise<Outcome[]> {
  const end = steps.indexOf(RESTART);
  if (end < 0) return await run(steps);
  return [...await run(steps.slice(0, end)), [], ...await runParts(steps.slice(end + 1), run)];
}

async function onEngine(steps: string[]): Promise<Outcome[]> {
  using folder = steps.includes(RESTART) ? temporaryFolder() : undefined;
  return await runParts(steps, async (part) => {
    const settings = { synchronous_commit: "off" };
    await using engine = await Engine.open(folder?.path, { settings });
    await using server = await EngineServer.start({ engine, port: 0 });
    return await runSession(server.url, part);
  });
}

async function onPostgres(url: string, steps: string[]): Promise<Outcome[]> {
  await runSession(url, [EMPTY]);
  return await runParts(steps, (part) => runSession(url, part));
}

/** Compares a script's outcomes. It empties the schema `public` of the database at `url`. */
export async function compareScript(
  url: string,
  steps: string[],
  counts = { successes: 0 },
): Promise<Difference | undefined> {
  const [expected, actual] = await Promise.all([onPostgres(url, steps), onEngine(steps)]);
  counts.successes += expected.filter(([tag]) => !tag?.startsWith("ERROR")).length;
  return firstDifference(expected, actual);
}

/** Leaves out the steps without which the last one still differs in the same way. */
export async function shrink(url: string, script: string[], found: Difference): Promise<string[]> {
  let steps = script.slice(0, found.step + 1);
  for (let size = steps.length >> 1; size > 0; size >>= 1) {
    for (let start = steps.length - 1 - size; start >= 0; start -= size) {
      const fewer = steps.toSpliced(start, size);
      const difference = await compareScript(url, fewer);
      if (difference?.step !== fewer.length - 1) continue;
      if (difference.description === found.description) steps = fewer;
    }
  }
  return steps;
}
