// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { effectsOf } from "./_effects.ts";
import { survivesRetyping } from "./_retyping.ts";
import { cluster, postgresTest } from "./_test_cluster.ts";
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
