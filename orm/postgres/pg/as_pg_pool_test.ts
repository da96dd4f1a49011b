// @ts-nocheck: tests need no type annotations
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertNotEquals, assertRejects, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import process from "node:process";
import pg from "npm:pg@8.16.3";
import { cluster, postgresTest, serverTest } from "../_test_cluster.ts";
import { asPgPool, DatabaseError, PgCursor, PostgresPool } from "../mod.ts";

const LITERALS = {
  bool: ["t", "f"],
  bytea: ["\\x00ff", ""],
  int2: ["-3"],
  int4: ["7"],
  int8: ["9007199254740993"],
  oid: ["4000000000"],
  float4: ["0.1"],
  float8: ["NaN", "-Infinity", "1e300"],
  numeric: ["1.50"],
  text: ["", "NULL", '\ufeffé"\\,{'],
  varchar: ["a"],
  bpchar: ["a"],
  name: ["a"],
  json: ['{"a": [1]}', "null"],
  jsonb: ['"text"'],
  date: ["2024-02-29", "0044-03-15 BC", "0099-01-01", "infinity"],
  timestamp: ["2024-07-01 01:02:03.456789", "2024-03-10 02:30:00", "-infinity"],
  timestamptz: ["2024-07-01 01:02:03.4+05:30", "12024-01-01 00:00:00Z"],
  time: ["01:02:03"],
  timetz: ["01:02:03+02"],
  interval: ["0", "1 year 2 mons -3 days 04:05:06.0075", "-100:00:01.5"],
  point: ["(1.5,-2)"],
  circle: ["<(1,2),3>"],
  uuid: ["00000000-0000-0000-0000-000000000001"],
  inet: ["127.0.0.1"],
  cidr: ["127.0.0.0/8"],
  macaddr: ["01:02:03:04:05:06"],
  money: ["1"],
  numrange: ["[1,2)"],
  int4range: ["[1,2)"],
};
const MOMENT = new Date("2024-07-01T01:02:03.004Z");
const PARAMETERS = [
  null,
  undefined,
  true,
  1.5,
  2n ** 70n,
  MOMENT,
  { a: [1] },
  [[1, null], ['"\\', undefined]],
  [MOMENT, { a: 1 }],
  { toPostgres: (write) => write([1]) },
];
const QUERIES = [
  ...Object.entries(LITERALS).flatMap(([type, texts]) =>
    texts.map((text) => [`SELECT $1::${type} AS one, ARRAY[$1::${type}, NULL] AS many`, [text]])
  ),
  ...PARAMETERS.map((value) => ["SELECT $1::text", [value]]),
  ["SELECT $1::bytea, $2::bytea[] AS many", [Uint8Array.of(1, 2).subarray(1), [Buffer.from("a")]]],
  [{ text: "SELECT $1::int, 2", values: [1], rowMode: "array", name: "pair" }],
  [{ text: "SELECT 1", types: { getTypeParser: (oid) => (text) => [oid, text] } }],
  ["SELECT 1 AS a, 2 AS a"],
  [""],
  ["BEGIN; CREATE TEMP TABLE t (n int); INSERT INTO t VALUES (1), (2); ROLLBACK"],
  ["SELECT missing"],
  ["SELECT $1::int", ["x"]],
  ["SELECT $1::int; SELECT 2", [1]],
];

/** Intervals are of different classes. */
function comparable(value) {
  if (Array.isArray(value)) return value.map(comparable);
  return value?.toPostgres ? [{ ...value }, value.toISOString()] : value;
}

async function outcomeOf(pool, query) {
  try {
    return [await pool.query(...query)].flat().map(({ command, rowCount, rows, fields }) => ({
      command,
      rowCount,
      rows: comparable(rows.map(Object.entries)),
      fields: fields.map(({ name, dataTypeID }) => [name, dataTypeID]),
    }));
  } catch ({ name, message, code, severity, position, where, routine }) {
    return { name, message, code, severity, position, where, routine };
  }
}

postgresTest("`asPgPool()` gives the values, results and errors of `pg`", async () => {
  await using pool = new PostgresPool(cluster.url, { columnName: (name) => name.toUpperCase() });
  const theirs = new pg.Pool({ connectionString: cluster.url });
  const { timeZone } = new Intl.DateTimeFormat().resolvedOptions();
  try {
    for (const [zone, minutesWest] of [["UTC", 0], ["America/St_Johns", 150]]) {
      process.env.TZ = zone;
      assertEquals(MOMENT.getTimezoneOffset(), minutesWest);
      for (const query of QUERIES) {
        assertEquals(
          await outcomeOf(asPgPool(pool), query),
          await outcomeOf(theirs, query),
          `${zone}: ${query}`,
        );
      }
    }
  } finally {
    process.env.TZ = timeZone;
    await theirs.end();
  }
});

serverTest("`asPgPool()` shares the pool's connections and its end", async () => {
  await using pool = new PostgresPool(cluster.url, { max: 1 });
  const adapter = asPgPool(pool, pg);
  const processOf = async (target) => (await target.query("SELECT pg_backend_pid() AS id")).rows;
  const first = await processOf(pool);
  const client = await adapter.connect();
  assertEquals([await processOf(client), adapter.totalCount, adapter.idleCount], [first, 1, 0]);

  const cursor = client.query(new PgCursor("SELECT generate_series(1, $1::int)", [6]));
  const batches = await Promise.all([2, 3, 5, 1].map((count) => cursor.read(count)));
  assertEquals(batches.map((rows) => rows.flatMap(Object.values)), [[1, 2], [3, 4, 5], [6], []]);

  client.release(true);
  await assertRejects(() => processOf(client), DatabaseError, "given back");
  assertNotEquals(await processOf(adapter), first);
  await adapter.end();
  await assertRejects(() => processOf(pool), DatabaseError, "closed");
});

Deno.test("`asPgPool()` refuses what it would get wrong", async () => {
  await using pool = new PostgresPool({ socket: () => Promise.reject(new Error("No server")) });
  const adapter = asPgPool(pool);
  assertThrows(() => adapter.query("SELECT 1", () => {}), DatabaseError, "callback");
  assertThrows(() => adapter.connect(() => {}), DatabaseError, "callback");
  assertThrows(() => adapter.query({ text: "SELECT 1", submit() {} }), DatabaseError, "plug-in");
  await assertRejects(() => adapter.query("SELECT $1", "a"), DatabaseError, "array of values");
  await assertRejects(() => adapter.query("start transaction;"), DatabaseError, "connect()");
  assertThrows(() => asPgPool({}), DatabaseError, "PostgresPool");
  assertThrows(() => asPgPool(pool, pg.Pool), DatabaseError, "default export");
});
