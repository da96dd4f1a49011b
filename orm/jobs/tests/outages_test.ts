// @ts-nocheck: tests need no type annotations
/** Workers on a PostgreSQL that fails over, has other defaults, or also serves the program. */
import { assert, assertEquals } from "@std/assert";
import { until } from "../../../_internal/testing/until.ts";
import { JobQueue, jobTables } from "../../jobs.ts";
import { open, sql } from "../../mod.ts";
import { cluster, postgresTest } from "../../postgres/_test_cluster.ts";
import { startRelay } from "../../postgres/_test_relay.ts";

const many = (count) => Array(count).fill({ input: undefined });

postgresTest("A worker whose connections go silent logs that, and runs jobs again", async () => {
  const url = await cluster.createDatabase();
  await using direct = open(url);
  await direct.createTables(...jobTables());
  await using relay = await startRelay(url);
  await using db = open(relay.url, { maxConnections: 4, postgres: { silenceTimeoutMs: 0 } });
  await Promise.all(many(4).map(() => db.transaction((tx) => tx.query(sql`SELECT pg_sleep(0.1)`))));

  const messages = new Set();
  const jobs = new JobQueue();
  jobs.define("job", { run: (_, job) => job.transaction((tx) => tx.ping()) });
  const log = ({ message }) => messages.add(message);
  await using worker = await jobs.start(db, { leaseMs: 2_000, pollMs: 200, log });
  relay.silence();
  await new JobQueue().define("job", { run() {} }).enqueueMany(direct, many(5));

  await until(() => worker.stats().done === 5 && messages.has("cannot listen for jobs"));
  assert(messages.has("cannot reach the tables of jobs"));
});

postgresTest("A worker's statements do not take the database's default isolation", async () => {
  const url = await cluster.createDatabase();
  await using setUp = open(url);
  await setUp.createTables(...jobTables());
  await setUp.script(`CREATE TABLE levels (level text);
    CREATE FUNCTION note() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
      INSERT INTO levels VALUES (current_setting('transaction_isolation')); RETURN NULL; END $$;
    CREATE TRIGGER note AFTER UPDATE OR DELETE ON groundwork_jobs FOR EACH ROW EXECUTE FUNCTION note();
    ALTER DATABASE "${
    new URL(url).pathname.slice(1)
  }" SET default_transaction_isolation = 'serializable'`);

  await using db = open(url);
  const jobs = new JobQueue();
  const job = jobs.define("job", { run() {} });
  await job.enqueue(db, undefined, { delayMs: 1 });
  await until(async () => (await jobs.runDue(db)).done === 1);
  assertEquals(await db.query(sql`SELECT DISTINCT level FROM levels`), [{
    level: "read committed",
  }]);
});

postgresTest("Jobs leave a part of the pool to the program", async () => {
  await using db = open(await cluster.createDatabase(), { maxConnections: 5 });
  await db.createTables(...jobTables());
  const cases = [
    [{}, (job, hold) => job.db.transaction(hold)],
    [{ concurrency: 20 }, (job, hold) => job.transaction(hold)],
  ];
  for (const [options, transact] of cases) {
    const gate = Promise.withResolvers();
    let open = 0;
    const hold = () => ++open && gate.promise;
    const jobs = new JobQueue();
    await jobs.define("job", { run: (_, job) => transact(job, hold) }).enqueueMany(db, many(8));

    await using worker = await jobs.start(db, options);
    await until(() => open >= 4);
    await db.ping().finally(gate.resolve);
    await until(() => worker.stats().done === 8);
  }
});
