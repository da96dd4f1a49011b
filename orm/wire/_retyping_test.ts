// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { effectsOf } from "./effects.ts";
import { survivesRetyping } from "./_retyping.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { StoppedClock } from "../postgres/_test_waits.ts";
import { PostgresConnection } from "./connection.ts";

/** The conversions that the server makes without a cast. Every type converts to `text`. */
const CONVERSIONS = `
  SELECT a.oid::int, a.typname::text, b.typname::text FROM pg_type a, pg_type b
  WHERE a.typtype = 'b' AND b.typname !~ '^reg' AND (b.typname = 'text' OR
    (a.oid, b.oid) IN (SELECT castsource, casttarget FROM pg_cast WHERE castcontext <> 'e'))`;

// deno-fmt-ignore
const VALUES = [
  0, 1, -7, 40_000, 999_999, 16_777_217, 2 ** 40, 1e15 - 1, 1e15 + 1, 1e21, 0.1, 1.5, 2n ** 62n,
  true, "1", "007", " 5", "1.50", "t", "abc", "abc ", "", "2024-03-01", "2024-3-1",
  "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11",
];

postgresTest("`survivesRetyping()` passes no value that a conversion changes", async () => {
  await using connection = await PostgresConnection.connect(cluster.url);
  const options = { asArray: true, prepare: false };
  const convert = (casts, value) =>
    connection.query(`SELECT $1::${casts}::text`, [value], options)
      .then(({ rows }) => rows[0], (error) => error.sqlState);

  const checks = [];
  for (const [oid, from, to] of (await connection.query(CONVERSIONS, [], options)).rows) {
    for (const value of VALUES.filter((value) => survivesRetyping(oid, value, "stored"))) {
      const label = `${value} from ${from} to ${to}`;
      checks.push(
        Promise.all([convert(`"${from}"::"${to}"`, value), convert(`"${to}"`, value), label]),
      );
    }
  }

  const results = await Promise.all(checks);
  assert(results.length > 500);
  assertEquals(results.filter(([converted, direct]) => String(converted) !== String(direct)), []);
});

Deno.test("a step in parentheses is counted only where it is the whole new value", () => {
  const uses = {
    '("t"."n" + $1) WHERE id = 1': "counted",
    "(n - $1), m = 2": "counted",
    "(n + $1)": "counted",
    "(n + $1) / 2": "computed",
    "(n + $1)::text": "computed",
    "(n / $1)": "computed",
    "(2 * n + $1)": "computed",
    "abs(n + $1)": "computed",
  };
  for (const [value, use] of Object.entries(uses)) {
    assertEquals(effectsOf(`UPDATE t SET n = ${value}`).inferred.get(0), use, value);
  }
});

Deno.test("an inserted value is returned only if all inserted columns are", () => {
  const uses = {
    "t VALUES ($1) RETURNING *": "returned",
    "t (a, b) VALUES (1, 2), ($1, 3) RETURNING b, a AS c": "returned",
    's."t" ("a") VALUES ($1) RETURNING "t"."id", "t"."a"': "returned",
    "t (a) VALUES ($1)": "stored",
    "t (a, b) VALUES ($1, 2) RETURNING b AS a": "stored",
    "t (a) VALUES ($1) RETURNING a::text": "stored",
    "t (a) VALUES ($1) RETURNING (b).a": "stored",
    "t (a) VALUES ($1) RETURNING (SELECT a FROM u)": "stored",
    "t VALUES ($1) RETURNING $1": "computed",
    "t VALUES ($1) RETURNING a": "stored",
    "t (a) VALUES ($1) ON CONFLICT (a) DO UPDATE SET b = $1 RETURNING a": "stored",
  };
  for (const [rest, use] of Object.entries(uses)) {
    assertEquals(effectsOf(`INSERT INTO ${rest}`).inferred.get(0), use, rest);
  }
});

postgresTest("an insert that returns its JSON stays prepared, and notices a new type", async () => {
  using _clock = new StoppedClock();
  await using connection = await PostgresConnection.connect(cluster.url);
  const table = `retyped_${connection.processId}`;
  const text = `INSERT INTO ${table} (v) VALUES ($1) RETURNING v, v::text AS stored`;
  const insert = async (value) => (await connection.query(text, [value])).rows[0].stored;
  // The driver would notice the tag of a plain ALTER.
  const retype = (type) =>
    connection.script(`DO $$ BEGIN ALTER TABLE ${table} DROP v, ADD v ${type}; END $$`);
  await connection.script(`CREATE TABLE ${table} (v jsonb)`);

  for (let run = 0; run < 3; run++) assertEquals(await insert("[1,2]"), "[1, 2]");
  const { rows } = await connection.query(
    "SELECT generic_plans + custom_plans AS runs FROM pg_prepared_statements WHERE statement = $1",
    [text],
  );
  assertEquals(rows, [{ runs: 3n }]);

  for (const isAtomic of [false, true]) {
    for (const [type, value] of [["json", "[1,2]"], ["text", "[1,2]"], ["text", "not JSON"]]) {
      await retype("jsonb");
      await connection.script("DEALLOCATE ALL");
      await insert("1");
      await retype(type);
      connection.takeTouched();

      if (isAtomic) await connection.script("BEGIN");
      assertEquals(await insert(value), value);
      if (isAtomic) await connection.script("COMMIT");
    }
  }
  await connection.script(`DROP TABLE ${table}`);
});
