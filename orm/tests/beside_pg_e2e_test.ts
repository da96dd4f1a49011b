// @ts-nocheck: tests need no type annotations
/**
 * Several callers share our pools while schemas and sessions change. Each must get what it gets
 * alone from `pg` on a twin database, or an error that names the option.
 */
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertEquals, assertRejects } from "@std/assert";
import pg from "npm:pg@8.16.3";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import { join, open, raw, sql } from "../mod.ts";
import { cluster } from "../postgres/_test_cluster.ts";
import { directAndPooledTest } from "../postgres/_test_pooled.ts";
import { StoppedClock } from "../postgres/_test_waits.ts";
import { PostgresPool } from "../postgres/mod.ts";

/** After this many cases the tables are made anew, since dropped columns count toward a limit. */
const CASES_PER_TABLE = 250;
const CALLERS = 6;
const OUT_OF_RANGE = "22003";

const TABLES = `
  CREATE TABLE t (id int, v text);
  CREATE TABLE operands (v text);
  CREATE TABLE tenant.t (id int, v text)`;
const SETUP = `
  CREATE EXTENSION citext SCHEMA pg_catalog;
  CREATE SCHEMA tenant;
  CREATE TYPE mood AS ENUM ('t', 'abc');
  CREATE TYPE tenant.mood AS ENUM ('abc', 't');
  ${TABLES};
  CREATE FUNCTION enter() RETURNS text LANGUAGE sql
    AS $$ SELECT set_config('search_path', 'tenant', false) $$;
  CREATE PROCEDURE visit() LANGUAGE sql AS $$ SELECT enter() $$`;

/** The catalog's conversions that need no cast: only these can change a value unnoticed. */
const CONVERSIONS = `
  WITH base AS (
    SELECT oid FROM pg_type WHERE typtype = 'b' AND typcategory <> 'A' AND typname !~ '^(reg|pg_)')
  SELECT castsource::regtype::text, casttarget::regtype::text FROM pg_cast
  WHERE castcontext <> 'e' AND castsource IN (TABLE base) AND casttarget IN (TABLE base)
  UNION SELECT oid::regtype::text, 'text' FROM base ORDER BY 1, 2`;

// deno-fmt-ignore
const VALUES = [
  0, 1, -7, 40_000, 16_777_217, 2 ** 40, 0.1, 1.5, 1e21, 2n ** 62n, true, null,
  "1", "01067", "+5", " 5", "1.50", "1e3", "12345678901234567.89", "NaN", "t", "abc", "abc ", "",
  "2024-03-01", "2024-3-1", "2024-03-01 10:00:00", "2024-03-01T10:00:00+02:00", "10:00", "10:00+02",
  "P1DT2H", '{"b":1,  "a":2}', "{1, 2}", "10.0.0.1", "(1, 2)", "((0,0),(1,1))", "08-00-2B-01-02-03",
  "a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11", "A0EEBC99-9C0B-4EF8-BB6D-6BB9BD380A11",
];

/** The manual's operators of comparison, mathematics, strings and patterns. */
const OPERATORS = ["=", "<>", "<", ">=", "+", "-", "*", "/", "%", "^", "||", "LIKE", "~"];

/** The driver reuses the second for more values, since its result shows a new type. */
const INSERTS = [
  "INSERT INTO t VALUES ($1, $2)",
  "INSERT INTO t (id, v) VALUES ($1, $2) RETURNING id, t.v",
];

const PREFIXES = ["", "/* job */ ", "-- job\n", "/* a /* nested */ comment */", ";"];
/** The changes that a pool sees in the text, and refuses. */
const REFUSED_CHANGES = [
  "BEGIN",
  "START TRANSACTION READ ONLY",
  "SET search_path = tenant",
  "SET ROLE pg_monitor",
  "SET TIME ZONE 'Asia/Tokyo'",
  "SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY",
  "SELECT set_config('search_path', 'tenant', false)",
];
const SESSION_CHANGES = [
  ...REFUSED_CHANGES,
  "UPDATE pg_settings SET setting = 'tenant' WHERE name = 'search_path'",
  "SELECT enter()",
  "CALL visit()",
  "DO $$ BEGIN PERFORM enter(); END $$",
  "SELECT 1 AS id INTO TEMP t",
];
const ENTRANCES = [
  "SET LOCAL search_path = tenant",
  "SET search_path = tenant",
  "SELECT set_config('search_path', 'tenant', true)",
  "SELECT enter()",
];

async function connectPg(url) {
  const client = new pg.Client(url);
  await client.connect();
  const query = async (text, values) =>
    (await client.query({ text, values, rowMode: "array" })).rows;
  const transaction = async (run) => {
    await query("BEGIN");
    try {
      return await run(query);
    } finally {
      await query("COMMIT; RESET ALL");
    }
  };
  return { query, transaction, [Symbol.asyncDispose]: () => client.end() };
}

/** The ORM, the driver and its batches, behind the interface of {@linkcode connectPg}. */
function clientsOf(db, pool) {
  const byOrm = (session) => async (text, values = []) => {
    const parts = text.split(/\$(\d)/).map((part, at) =>
      at % 2 ? sql`${values[part - 1]}` : raw(part)
    );
    return (await session.run(join(parts, ""))).rows;
  };
  const byQuery = (session) => async (text, values) =>
    (await session.query(text, values, { asArray: true })).rows;
  const byBatch = (session) => async (text, parameters) =>
    (await session.batch([{ text, parameters }], { asArray: true }))[0].rows;

  return [
    { query: byOrm(db), transaction: (run) => db.transaction((tx) => run(byOrm(tx))) },
    { query: byQuery(pool), transaction: (run) => pool.begin((tx) => run(byQuery(tx))) },
    { query: byBatch(pool), transaction: (run) => pool.begin((tx) => run(byBatch(tx))) },
  ];
}

/** Returns pairs of types, and the values that the server accepts for each type. */
async function readCatalog({ query }) {
  const pairs = [...await query(CONVERSIONS), ["int[]", "text"], ["text", "integer"], [
    "mood",
    "mood",
  ]];
  const valuesOf = new Map();
  for (const type of new Set(pairs.flat())) {
    const accepted = [];
    for (const value of VALUES) {
      await query(`SELECT $1::${type}`, [value]).then(() => accepted.push(value), () => {});
    }
    valuesOf.set(type, accepted);
  }
  return { valuesOf, pairs: pairs.filter(([from]) => valuesOf.get(from).length > 1) };
}

/** Stores a value and reads it back, with the session's state. */
function play(client, { id, value, entrance, isAtomic }) {
  const run = async (query) => {
    if (entrance) await query(entrance);
    await query(INSERTS[id % INSERTS.length], [id, value]);
    const rows = await query(
      "SELECT v::text, current_schema::text, current_user::text, v FROM t WHERE id = $1",
      [id],
    );
    return rows.map((row) => row.slice(0, -1));
  };
  return isAtomic ? client.transaction(run) : run(client.query);
}

/** Repeats a caller whose error names the option, as `retries` would. */
async function playOurs(client, caller, seen) {
  const retrying = (call) => (...args) =>
    call(...args).catch((error) => {
      if (error.code !== "serialization" || !error.message.includes("prepare: false")) throw error;
      seen.retried++;
      return retrying(call)(...args);
    });
  const patient = { query: retrying(client.query), transaction: retrying(client.transaction) };
  return await play(patient, caller).catch((error) => error.sqlState ?? error);
}

function retype(schema, type) {
  const name = type === "mood" ? `${schema}.mood` : type;
  return `ALTER TABLE ${schema}.t DROP v, ADD v ${name};`;
}

/**
 * Applies operators to a column and a parameter, before and after the column is retyped. Any
 * refusal makes the driver parse all statements again, so they run together on one connection.
 */
async function compareOperations(seed, { single, admin, catalog, seen }) {
  const below = randomIntegers(seed);
  const pick = (list) => list[below(list.length)];
  const pair = pick(catalog.pairs);
  const drawValue = (type) => pick(catalog.valuesOf.get(type)) ?? null;
  const texts = [pick(OPERATORS), pick(OPERATORS)].flatMap((operator) => [
    `SELECT (v ${operator} $1)::text FROM operands`,
    `SELECT v::text, v FROM operands WHERE v ${operator} $1`,
  ]);

  const firstColumn = (rows) => rows.map(([first]) => first);
  const ours = (text, value) =>
    single.query(text, [value], { asArray: true })
      .then(({ rows }) => firstColumn(rows), (error) => error.sqlState ?? error);
  const theirs = (text, value) => admin.query(text, [value]).then(firstColumn, ({ code }) => code);

  await admin.query(`ALTER TABLE operands DROP v, ADD v ${pair[0]}`);
  await Promise.all(texts.map((text) => ours(text, null)));
  await admin.query(`DELETE FROM operands; ALTER TABLE operands DROP v, ADD v ${pair[1]}`);
  await admin.query(
    `INSERT INTO operands VALUES ($1::${pair[1]}), ($2::${pair[1]})`,
    pair.map(() => drawValue(pair[1])),
  );

  const values = texts.map(() => drawValue(pick(pair)));
  const results = await Promise.all(texts.map((text, at) => ours(text, values[at])));
  for (const [at, text] of texts.entries()) {
    const message = `seed ${seed}, ${pair.join(" to ")}: ${text} with ${Deno.inspect(values[at])}`;
    let expected = await theirs(text, values[at]);

    // A known difference, in the manual: a cached statement compares an integer that the narrowed
    // column cannot hold. To refuse it, no statement could be reused with an ID above 32,767.
    if (pair[1] === "smallint" && expected === OUT_OF_RANGE && Array.isArray(results[at])) {
      expected = await theirs(text.replace("$1", "$1::integer"), values[at]);
      console.log(`Known difference: ${message}`);
    }
    assertEquals(results[at], expected, message);
    if (Array.isArray(expected)) seen.operations++;
  }
}

async function runCase(seed, { clients, admin, twin, catalog, seen }) {
  const below = randomIntegers(seed);
  const pick = (list) => list[below(list.length)];
  const pair = pick(catalog.pairs);

  for (const [round, [type, other]] of [pair, pair.toReversed()].entries()) {
    // Another program changes the schema, so our driver is not told.
    const change = round === 0
      ? `DELETE FROM t; DELETE FROM tenant.t; ${retype("public", type)} ${retype("tenant", other)}`
      : type === "mood"
      ? retype("public", "text")
      : `ALTER TABLE t ALTER v TYPE ${type} USING NULL`;
    await Promise.all([admin.query(change), twin.query(change)]);

    const callers = Array.from({ length: CALLERS }, (_, at) => {
      const entrance = below(4) === 0 ? pick(ENTRANCES) : undefined;
      const client = below(clients.length);
      const drawn = pick(catalog.valuesOf.get(pick(pair)));
      // Strings reach the server as they are, without the ORM's conversions.
      const value = client === 0 && drawn !== null ? String(drawn) : drawn;
      const noise = below(4) === 0 ? pick(PREFIXES) + pick(SESSION_CHANGES) : undefined;
      const isAtomic = entrance !== undefined || below(4) === 0;
      return { id: round * CALLERS + at, client, value, entrance, isAtomic, noise };
    });

    const ours = await Promise.all(callers.map(async (caller) => {
      const client = clients[caller.client];
      const send = () => client.query(caller.noise);
      const isRefused = REFUSED_CHANGES.some((change) => caller.noise?.endsWith(change));
      const noise = isRefused ? assertRejects(send, Error, "on a pool") : caller.noise && send();
      return (await Promise.all([playOurs(client, caller, seen), noise]))[0];
    }));

    const message = `seed ${seed}, ${pair.join(" to ")}: ${
      Deno.inspect(callers, { breakLength: 200 })
    }`;
    for (const [at, caller] of callers.entries()) {
      const theirs = await play(twin, caller).catch((error) => error.code);
      assertEquals(ours[at], theirs, `caller ${caller.id} of ${message}`);
      seen[typeof theirs === "string" ? "refused" : theirs[0][1]]++;
      if (caller.noise) seen.sessionChanges++;
    }

    const stored =
      "SELECT id, v::text FROM t UNION ALL SELECT -1 - id, v::text FROM tenant.t ORDER BY 1";
    assertEquals(await admin.query(stored), await twin.query(stored), message);
  }
}

async function renewTables(connection) {
  await connection.query(`DROP TABLE t, operands, tenant.t; ${TABLES}`);
  await connection.query("VACUUM");
}

let catalog;

directAndPooledTest("random callers agree with pg (seeded)", async (url, directUrl) => {
  using _warnings = collectWarnings();
  // Statements expire only between cases.
  using clock = new StoppedClock();
  await using admin = await connectPg(directUrl);
  await using twin = await connectPg(await cluster.createDatabase());
  await Promise.all([admin.query(SETUP), twin.query(SETUP)]);
  catalog ??= await readCatalog(twin);

  // The ORM would choose another style than the one in which the twin prints intervals.
  const settings = { IntervalStyle: "postgres" };
  await using db = open(url, { maxConnections: 1, postgres: { settings } });
  await using pool = new PostgresPool(url, { max: 2 });
  await using single = new PostgresPool(url, { max: 1 });
  const seen = { public: 0, tenant: 0, refused: 0, sessionChanges: 0, operations: 0, retried: 0 };
  let cases = 0;
  for (const seed of drawSeeds(40)) {
    clock.advance(1_001);
    await runCase(seed, { clients: clientsOf(db, pool), admin, twin, catalog, seen });
    await compareOperations(seed, { single, admin, catalog, seen });
    if (++cases % CASES_PER_TABLE === 0) await Promise.all([admin, twin].map(renewTables));
  }
  if (!IS_SHORT_FORM && cases < CASES_PER_TABLE) return;

  // A retry proves that a cached statement met a new schema. Behind a pooler none is cached.
  const { retried, ...reached } = seen;
  assert(Object.values(reached).every((count) => count > 0), Deno.inspect(seen));
  assert(url !== directUrl || retried > 0);
});

directAndPooledTest("an operator takes a parameter as its column's new type", async (url) => {
  using _clock = new StoppedClock();
  await using admin = await connectPg(url);
  await using pool = new PostgresPool(url, { max: 1 });
  await admin.query("CREATE EXTENSION citext");

  const cases = [
    ["text", "citext", "ADA", "v = $1", "ada"],
    ["text", "citext", "ADA", "v LIKE $1", "a%"],
    ["numeric", "int", 7, "v / $1 = 3", 2],
    ["int", "real", 16_777_217, "v = $1", 16_777_217],
    ["int", "real", 1, "(v / $1)::text = '0.33333334'", 3],
  ];
  for (const [from, to, stored, condition, value] of cases) {
    for (const list of ["1", "v"]) {
      const text = `SELECT ${list} FROM t WHERE ${condition}`;
      await admin.query(`CREATE TABLE t AS SELECT '${stored}'::${from} AS v`);
      await pool.query(text, [value]);

      await admin.query(`ALTER TABLE t ALTER v TYPE ${to}`);
      assertEquals((await pool.query(text, [value])).rowCount, 1, `${to}: ${text}`);
      await pool.script("DROP TABLE t");
    }
  }
});
