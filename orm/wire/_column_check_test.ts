// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { until } from "../../_internal/testing/until.ts";
import { cluster, serverTest } from "../postgres/_test_cluster.ts";
import { StoppedClock } from "../postgres/_test_waits.ts";
import { Wire } from "./_test_wire.ts";
import { PostgresConnection } from "./connection.ts";
import { PostgresPool } from "./pool.ts";

const INSERT = "INSERT INTO t (v) VALUES ($1)";
/** The first run parses a statement, the second its twin, and the third uses both. */
const WARM_RUNS = 3;

/** The pairs of types that convert without a cast, and all types with `text` in both directions. */
const PAIRS = `
  SELECT a.typname::text AS old, b.typname::text AS new FROM pg_type a, pg_type b
  WHERE a.typtype = 'b' AND b.typtype = 'b' AND a.oid <> b.oid
    AND a.typname !~ '^(reg|_|pg_)' AND b.typname !~ '^(reg|_|pg_)'
    AND ('text' IN (a.typname, b.typname) OR
      (a.oid, b.oid) IN (SELECT castsource, casttarget FROM pg_cast WHERE castcontext <> 'e'))
  ORDER BY 1, 2`;

// deno-fmt-ignore
const VALUES = [
  0.1, 1.5, 16_777_217.25, "007", "1.50", "abc ", "t", '{"b":1,  "a":2}', "2024-3-1",
  "2024-03-01T23:30:00.5+05:00", "10:00:00+02", "1 day 02:00", "10.0.0.1/8", "(1, 2)", "101",
];

const outcomeOf = (call) => call.then(({ rows }) => rows, (error) => error.sqlState ?? error.code);

function checkTest(name, run) {
  serverTest(name, async () => {
    using _clock = new StoppedClock();
    const url = await cluster.createDatabase();
    const wire = new Wire(url);
    await using pool = new PostgresPool(url, { max: 1, socket: wire.socket });
    await using other = await PostgresConnection.connect(url);
    await other.script("CREATE TABLE t (v float8)");

    // The driver would notice the tag of a plain ALTER in its own process.
    const alter = (change) => other.script(`DO $$ BEGIN ALTER TABLE t ${change}; END $$`);
    const stored = async () => (await other.query("SELECT v::text FROM t")).rows.map(({ v }) => v);
    const warm = async (call) => {
      for (let count = 0; count < WARM_RUNS; count++) await call();
    };
    await run({ pool, other, wire, alter, stored, warm, url });
  });
}

checkTest("a write of any value is parsed once", async ({ pool, other, wire, warm }) => {
  await other.script(`CREATE TYPE mood AS ENUM ('calm');
    CREATE TABLE wide (f float8, n numeric, at timestamptz, j jsonb, s text, m mood)`);
  const values = [0.5, "1.25", new Date(0), { a: 1 }, "space ", "calm"];
  const texts = [
    "INSERT INTO wide VALUES ($1, $2, $3, $4, $5, $6)",
    "INSERT INTO wide VALUES ($1, $2, $3, $4, $5, $6) RETURNING f; -- done",
    "UPDATE wide SET f = $1, n = $2, at = $3, j = $4 WHERE s = $5 AND m = $6 -- done",
  ];

  for (const text of texts) {
    await warm(() => pool.query(text, values));
    assertEquals(await wire.during(() => pool.query(text, values)), ["DBES"], text);
    await pool.begin(async (tx) => {
      await tx.query("SELECT 1");
      assertEquals(await wire.during(() => tx.query(text, values)), ["PBEDPBEBES"], text);
    });
  }
});

/** Returns a value that the old type takes, and one that a detour through that type would harm. */
async function findHarm(connection, pair) {
  const options = { asArray: true, prepare: false };
  const convert = (casts) =>
    Promise.all(
      VALUES.map((value) =>
        outcomeOf(connection.query(`SELECT $1::${casts}::text`, [value], options))
      ),
    );
  const [old, direct, detour] = await Promise.all(
    [`"${pair.old}"`, `"${pair.new}"`, `"${pair.old}"::"${pair.new}"`].map(convert),
  );

  const taken = VALUES.filter((_, at) => Array.isArray(old[at]));
  const harmed = VALUES.filter((_, at) => String(direct[at]) !== String(detour[at]));
  const isWritable = (value) => Array.isArray(direct[VALUES.indexOf(value)]);
  const value = harmed.find((value) => taken.includes(value) && isWritable(value)) ??
    harmed.find(isWritable) ?? harmed[0];
  return taken.length > 0 && value !== undefined ? [taken[0], value] : undefined;
}

checkTest("a write to a retyped column does what a new statement does", async (rig) => {
  const { pool, other, alter, stored, warm } = rig;
  const writes = [
    (value, options) => pool.query(INSERT, [value], options),
    (value, options) =>
      pool.begin(async (tx) => {
        await tx.query("INSERT INTO t DEFAULT VALUES");
        return await tx.query("UPDATE t SET v = $1", [value], options);
      }),
  ];

  let cases = 0;
  for (const pair of (await other.query(PAIRS)).rows) {
    const [before, after] = await findHarm(other, pair) ?? [];
    if (before === undefined) continue;
    cases++;

    for (const write of writes) {
      await other.script(`DELETE FROM t; ALTER TABLE t ALTER v TYPE "${pair.old}" USING NULL`);
      await warm(() => write(before));
      await alter(`ALTER v TYPE "${pair.new}" USING NULL`);

      const results = [];
      for (const prepare of [true, false]) {
        await other.script("DELETE FROM t");
        results.push([await outcomeOf(write(after, { prepare })), await stored()]);
      }
      assertEquals(results[0], results[1], `${after} from ${pair.old} to ${pair.new}`);
    }
  }
  assert(cases > 30, `${cases} cases`);
});

checkTest("a write that waits for an `ALTER` uses the new type", async (rig) => {
  const { pool, other, alter, stored } = rig;
  const waiting = "SELECT FROM pg_locks WHERE NOT granted AND pid = $1";
  const [{ pid }] = (await pool.query("SELECT pg_backend_pid() AS pid")).rows;

  const cases = [0, 1, 2, WARM_RUNS].flatMap((runs) => [[runs, false], [runs, true]]);
  for (const [runs, isAtomic] of cases) {
    await other.script("ALTER TABLE t ALTER v TYPE float8 USING NULL");
    for (let count = 0; count < runs; count++) await pool.query(INSERT, [0.5]);
    await other.script("BEGIN; DELETE FROM t");
    await alter("ALTER v TYPE text");

    const write = (session) => session.query(INSERT, ["01.50"]);
    const written = isAtomic ? pool.begin(write) : write(pool);
    await until(async () => (await other.query(waiting, [pid])).rowCount === 1);
    await other.script("COMMIT");
    await written;
    assertEquals(await stored(), ["01.50"], `after ${runs} runs`);
  }
});

checkTest("a role that may only insert keeps its statement", async (rig) => {
  const { pool, other, wire, alter, stored, warm } = rig;
  const role = `role_${crypto.randomUUID().slice(0, 8)}`;
  await other.script(`CREATE ROLE ${role}; GRANT INSERT (v) ON t TO ${role};
    ALTER TABLE t ENABLE ROW LEVEL SECURITY; CREATE POLICY adds ON t FOR INSERT WITH CHECK (true)`);
  await using lease = await pool.acquire();
  await lease.script(`SET ROLE ${role}`);

  await warm(() => lease.query(INSERT, [0.5]));
  assertEquals(await wire.during(() => lease.query(INSERT, [0.5])), ["DBES"]);
  await other.script("DELETE FROM t");
  await alter("ALTER v TYPE text");
  await lease.query(INSERT, ["01.50"]);
  assertEquals(await stored(), ["01.50"]);
});

checkTest("a write that cannot return rows still works", async ({ pool, other, stored, warm }) => {
  await other.script(`CREATE TABLE front (v float8);
    CREATE RULE onward AS ON INSERT TO front DO INSTEAD INSERT INTO t VALUES (NEW.v)`);

  await pool.begin((tx) => warm(() => tx.query("INSERT INTO front VALUES ($1)", [0.5])));
  await warm(() => pool.query("INSERT INTO front (v) VALUES ($1)", [0.5]));
  assertEquals(await stored(), Array(2 * WARM_RUNS).fill("0.5"));
});

checkTest("no later statement overtakes a write that is sent again", async (rig) => {
  const { pool, other, alter, warm } = rig;
  await using lease = await pool.acquire();

  for (const isAtomic of [false, true]) {
    for (const isStaggered of [false, true]) {
      await other.script("ALTER TABLE t ALTER v TYPE float8 USING NULL");
      await warm(() => lease.query(INSERT, [0.5]));
      await other.script("DELETE FROM t");
      await alter("ALTER v TYPE text");

      const begun = isAtomic && lease.query("BEGIN");
      if (isStaggered) await begun;
      const written = lease.query(INSERT, ["01.50"]);
      // The write is sent in a microtask.
      if (isStaggered) await Promise.resolve();
      const { rows } = await lease.query("SELECT v::text FROM t");
      await Promise.all([begun, written, isAtomic && lease.query("COMMIT")]);
      assertEquals(rows, [{ v: "01.50" }]);
    }
  }
});

checkTest("an object is written as its column's new type", async (rig) => {
  const { pool, other, alter, stored, warm } = rig;
  await warm(() => pool.query(INSERT, [0.5]));
  await other.script("DELETE FROM t");
  await alter("ALTER v TYPE jsonb USING NULL");

  await pool.begin((tx) => tx.query(INSERT, [{ a: 1 }]));
  assertEquals(await stored(), ['{"a": 1}']);
});

checkTest("a twin is closed with its statement", async ({ url, warm }) => {
  await using pool = new PostgresPool(url, { max: 1, maxStatements: 1 });
  await warm(() => pool.query(INSERT, [0.5]));
  assertEquals((await pool.query("SELECT FROM pg_prepared_statements")).rowCount, 1);
});
