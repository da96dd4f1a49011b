// Slow: it needs a lot of data.
import { assert, assertEquals } from "@std/assert";
import { stub } from "@std/testing/mock";
import { systemClock } from "../../_internal/time.ts";
import { assertFails, engineWith, valuesOf } from "./_test_helpers.ts";
import { Engine } from "./mod.ts";
import { Scheduler } from "./state/scheduler.ts";

const ROWS = 12_000;
/** A loop over all rows looks at the clock at least this often. */
const PAUSES_OF_A_PASS = 4;

const TABLE = `CREATE DOMAIN amount AS int;
  CREATE TABLE t (id int PRIMARY KEY, n int, amount amount);
  INSERT INTO t SELECT i, 1 + i * 7919 % ${ROWS}, i FROM generate_series(1, ${ROWS}) i`;

/** The number of pauses of a statement whose time slice is always used up. `meanwhile` runs in each. */
async function pausesOf(
  db: Engine,
  sql: string,
  meanwhile?: () => Promise<unknown>,
): Promise<number> {
  const { turn } = Scheduler.prototype;
  let nowMs = systemClock.now(), pauses = 0;
  using _clock = stub(systemClock, "now", () => nowMs += 100);
  using _turn = stub(Scheduler.prototype, "turn", function (this: Scheduler) {
    pauses++;
    return turn.call(this).then(meanwhile).then(() => {});
  });
  await db.query(sql);
  return pauses;
}

Deno.test("A query pauses in the passes that follow the reading of its input", async () => {
  await using db = await engineWith(TABLE);
  // Each has one pass over the rows more than the query beside it.
  const pairs = {
    "SELECT sum(DISTINCT n) FROM t": "SELECT sum(n) FROM t",
    "SELECT cardinality(array_agg(id ORDER BY n)) FROM t": "SELECT sum(n) FROM t",
    "SELECT percentile_disc(0.5) WITHIN GROUP (ORDER BY n) FROM t": "SELECT sum(n) FROM t",
    "SELECT sum(n) OVER () FROM t LIMIT 1": "SELECT row_number() OVER () FROM t LIMIT 1",
    "SELECT n % 9000 FROM t EXCEPT SELECT n FROM t WHERE n < 9000":
      "SELECT sum(n) FROM t UNION ALL SELECT sum(n) FROM t",
    "SET LOCAL enable_seqscan = off; SELECT n FROM t WHERE id > 9 OR id < 5 LIMIT 1": "SELECT 1",
  };
  for (const [sql, simpler] of Object.entries(pairs)) {
    const more = await pausesOf(db, sql) - await pausesOf(db, simpler);
    assert(more >= PAUSES_OF_A_PASS, `${more} more pauses: ${sql}`);
  }
});

Deno.test("A definition pauses while it reads the rows of a table", async () => {
  await using seed = await engineWith(`${TABLE};
    CREATE TABLE p (LIKE t) PARTITION BY RANGE (id);
    CREATE TABLE q (id int PRIMARY KEY) PARTITION BY LIST (id);
    CREATE TABLE q0 PARTITION OF q FOR VALUES IN (0); CREATE TABLE q1 PARTITION OF q DEFAULT;
    INSERT INTO q SELECT id FROM t;
    ALTER TABLE t ADD CONSTRAINT k FOREIGN KEY (n) REFERENCES t NOT VALID`);
  const statements = [
    "ALTER TABLE t ADD UNIQUE (n)",
    "ALTER TABLE t ADD EXCLUDE (n WITH =)",
    "ALTER TABLE t ADD CHECK (n > 0)",
    "ALTER TABLE t ADD FOREIGN KEY (n) REFERENCES q",
    "ALTER TABLE t VALIDATE CONSTRAINT k",
    "ALTER TABLE p ATTACH PARTITION t FOR VALUES FROM (0) TO (MAXVALUE)",
    "ALTER DOMAIN amount ADD CHECK (VALUE > 0)",
    "ALTER DOMAIN amount SET NOT NULL",
    "CREATE INDEX ON q (id)",
    "CLUSTER t USING t_pkey",
  ];
  for (const sql of statements) {
    await using db = seed.fork();
    const pauses = await pausesOf(db, sql);
    assert(pauses >= PAUSES_OF_A_PASS - 1, `${pauses} pauses: ${sql}`);
  }
});

Deno.test("VALIDATE CONSTRAINT allows for the rows that others delete during its pauses", async () => {
  await using db = await engineWith(`${TABLE};
    CREATE TABLE child AS SELECT id FROM t;
    ALTER TABLE child ADD CONSTRAINT k FOREIGN KEY (id) REFERENCES t MATCH FULL ON DELETE CASCADE NOT VALID`);
  await using other = db.session();
  let deleted: Promise<unknown> | undefined;
  const deleteOnce = () => {
    if (deleted) return Promise.resolve();
    deleted = Promise.resolve();
    return other.query(`DELETE FROM t WHERE id = ${ROWS}`);
  };
  await pausesOf(db, "ALTER TABLE child VALIDATE CONSTRAINT k", deleteOnce);

  assertEquals(await valuesOf(db, "SELECT max(id) FROM child"), [ROWS - 1]);
  await assertFails(db.query(`INSERT INTO child VALUES (${ROWS})`), "23503");
});

Deno.test("Adding a column and dropping another reads no rows", async () => {
  await using db = await engineWith(TABLE);
  const pauses = await pausesOf(db, "ALTER TABLE t ADD late int DEFAULT 1, DROP n");
  assert(pauses < PAUSES_OF_A_PASS, `${pauses} pauses`);
});

/** Has another session run a statement in the first pause of a statement, and returns its outcome. */
async function inFirstPause(db: Engine, sql: string, other: string): Promise<string[]> {
  await using session = db.session();
  const outcome = (work: Promise<unknown>) => work.then(() => "ok", ({ code }) => code);
  let meanwhile: Promise<string> | undefined;
  const paused = pausesOf(db, sql, () => {
    // It may have to wait for a lock, so the pause does not wait for it.
    meanwhile ??= outcome(session.query(other));
    return Promise.resolve();
  });
  return [await outcome(paused), await meanwhile!];
}

Deno.test("No orphan gets past the validation of a foreign key while it pauses", async () => {
  await using seed = await Engine.open(undefined, { version: 18 });
  await seed.query(`CREATE TABLE parent (id int PRIMARY KEY);
    INSERT INTO parent SELECT generate_series(1, 6000);
    CREATE TABLE child AS SELECT id, 0 AS note FROM parent;
    ALTER TABLE child ADD CONSTRAINT k FOREIGN KEY (id) REFERENCES parent NOT ENFORCED`);

  await using deleting = seed.fork();
  const enforce = "ALTER TABLE child ALTER CONSTRAINT k ENFORCED";
  assertEquals(await inFirstPause(deleting, enforce, "DELETE FROM parent WHERE id = 1"), [
    "ok",
    "23503",
  ]);

  await seed.query(`ALTER TABLE child DROP CONSTRAINT k; INSERT INTO child VALUES (0, 0);
    ALTER TABLE child ADD CONSTRAINT k FOREIGN KEY (id) REFERENCES parent NOT VALID`);
  await using session = seed.session();
  let isBusy = false;
  const touchOrphan = async () => {
    if (isBusy) return;
    isBusy = true;
    await session.query("UPDATE child SET note = note + 1 WHERE id = 0");
    isBusy = false;
  };
  const validated = pausesOf(seed, "ALTER TABLE child VALIDATE CONSTRAINT k", touchOrphan);
  assertEquals(await validated.then(() => "ok", ({ code }) => code), "23503");
});
