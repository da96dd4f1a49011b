/** The parts that the tests of jobs share. */
import { ManualClock } from "../../_internal/manual_clock.ts";
import { type Database, integer, table } from "../mod.ts";
import { checkSchema } from "../migrations.ts";
import { databaseTest } from "../testdata/databases.ts";
import { JobQueue, jobTables } from "../jobs.ts";

export const effects = table("effects", { n: integer().notNull() });

export async function effectsIn(db: Database): Promise<number[]> {
  return (await db.select().from(effects).orderBy(effects.n).find()).map(({ n }) => n);
}

/** Brings tables of an earlier format up to date. */
export async function migrateJobTables(db: Database): Promise<void> {
  await db.script((await checkSchema(db, jobTables())).statements.join(";\n"));
}

/** Registers a test on each database, with the tables and a queue whose clock stands still. */
export function jobsTest(
  name: string,
  run: (db: Database, jobs: JobQueue, clock: ManualClock) => Promise<void>,
): void {
  databaseTest(name, async (db) => {
    await db.createTables(effects, ...jobTables());
    const clock = new ManualClock(Date.parse("2027-03-27T12:00Z"));
    await run(db, new JobQueue({ clock }), clock);
  });
}
