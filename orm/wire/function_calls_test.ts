// @ts-nocheck: tests need no type annotations
/** A pool cleans up after the functions that may change a session, and only after those. */
import { assertEquals } from "@std/assert";
import { cluster, engineTest, postgresTest, serverTest } from "../postgres/_test_cluster.ts";
import { directAndPooledTest, outcomeOf, pooledTest } from "../postgres/_test_pooled.ts";
import { StoppedClock } from "../postgres/_test_waits.ts";
import { PostgresConnection, PostgresPool } from "../postgres/mod.ts";

const LEAVES = "set_config('app.user', 'ada', false)";
const WHO = "SELECT coalesce(current_setting('app.user', true), '') AS name";

const define = (head, kind, value) =>
  `CREATE OR REPLACE FUNCTION ${head} RETURNS text LANGUAGE sql ${kind} AS $$ SELECT ${value} $$;`;

const FUNCTIONS = [
  "CREATE SCHEMA other;",
  define("log_in()", "VOLATILE", LEAVES),
  define("mislabelled()", "IMMUTABLE", LEAVES),
  define("outer_call()", "STABLE", "log_in()"),
  define("outermost()", "STABLE", "public.outer_call ()"),
  define('"Mixed Case"()', "VOLATILE", LEAVES),
  define("calls_quoted()", "STABLE", '"Mixed Case"()'),
  define("überall()", "VOLATILE", LEAVES),
  define("calls_accented()", "STABLE", "überall()"),
  define("overloaded()", "IMMUTABLE", "''"),
  define("overloaded(int)", "VOLATILE", LEAVES),
  define("namesake()", "IMMUTABLE", "''"),
  define("other.namesake()", "VOLATILE", LEAVES),
  define("harmless()", "IMMUTABLE", "''"),
].join("\n");

const HARMFUL_CALLS = [
  "log_in()",
  "mislabelled()",
  "outer_call()",
  "outermost()",
  '"Mixed Case"()',
  "calls_quoted()",
  "überall()",
  "calls_accented()",
  "overloaded(1)",
  "other.namesake()",
  "harmless(), log_in()",
];

const nameOn = async (session) => (await session.query(WHO)).rows[0].name;

const WAYS = {
  query: (pool, text) => pool.query(text),
  script: (pool, text) => pool.script(text),
  transaction: (pool, text) => pool.begin((tx) => tx.query(text)),
  cursor: (pool, text) => Array.fromAsync(pool.cursor(text)),
};

async function checkCleaning(url) {
  for (const [way, run] of Object.entries(WAYS)) {
    await using pool = new PostgresPool(url, { max: 1 });
    if (way === "query") await pool.script(FUNCTIONS);

    for (const call of HARMFUL_CALLS) {
      // The first round finds out about the function, and the second knows.
      for (let round = 0; round < 2; round++) {
        const burst = [nameOn(pool), run(pool, `SELECT ${call}`), nameOn(pool), nameOn(pool)];
        const [before, , ...after] = await Promise.all(burst);
        assertEquals([before, ...after], ["", "", ""], `${call} in a ${way}`);
      }
    }
  }
}

const NEXT_CALLER = "the next caller gets nothing that a function has left";
directAndPooledTest(NEXT_CALLER, checkCleaning);
engineTest(NEXT_CALLER, async () => await checkCleaning(await cluster.createDatabase()));

const STEP = define("step(text, int)", "VOLATILE", LEAVES);
const LOG_IN = define("log_in()", "VOLATILE", LEAVES);
const MOOD = "CREATE TYPE mood AS ENUM ('calm');";
const AGGREGATE = `${STEP} CREATE AGGREGATE fold(int) (sfunc = step, stype = text);`;
const DOMAIN = `CREATE DOMAIN checked AS text CHECK (${LEAVES} IS NOT NULL);`;
const LONG_NAME = "long_".repeat(14);

const stable = (value) => define("f()", "STABLE", value);
const procedural = (head, body) =>
  `CREATE FUNCTION ${head} RETURNS text LANGUAGE plpgsql STABLE AS $$ ${body} $$;`;

/** The ways to reach a function without a plain call. Each has a database to itself. */
const DETOURS = {
  "an aggregate's step": { script: AGGREGATE, call: "fold(1)" },
  "an aggregate over a window": { script: AGGREGATE, call: "fold(1) OVER ()" },
  "an aggregate in a function": { script: AGGREGATE + stable("fold(1)") },
  "an aggregate's final function": {
    script: `${define("finish(int)", "STABLE", LEAVES)}
      CREATE AGGREGATE fold(int) (sfunc = int4pl, stype = int, finalfunc = finish)`,
    call: "fold(1)",
  },
  "an operator": {
    script: `${STEP} CREATE OPERATOR ## (leftarg = text, rightarg = int, function = step);
      ${stable("'a'::text ## 1")}`,
  },
  "an operator that a keyword stands for": {
    script: `${define("step(text, int)", "STABLE", LEAVES)}
      CREATE OPERATOR ~~ (leftarg = text, rightarg = int, function = step);
      ${stable("'a'::text LIKE 1")}`,
  },
  "an implicit cast": {
    script: `${MOOD} ${define("spell(mood)", "VOLATILE", LEAVES)}
      CREATE CAST (mood AS text) WITH FUNCTION spell AS IMPLICIT;
      ${stable("upper('calm'::mood)")}`,
  },
  "a domain": { script: DOMAIN + stable("'a'::checked::text") },
  "the domain of a column": {
    script: `${DOMAIN} CREATE TABLE notes (body checked);
      ${procedural("f()", "DECLARE v notes.body%TYPE := 'a'; BEGIN RETURN v; END")}`,
  },
  "EXECUTE": {
    script: LOG_IN +
      procedural("run(q text)", "DECLARE v text; BEGIN EXECUTE q INTO v; RETURN v; END"),
    call: "run('SELECT log_in()')",
  },
  "a view": { script: `CREATE VIEW who AS SELECT ${LEAVES} AS name; ${stable("name FROM who")}` },
  "a policy": {
    script: `CREATE TABLE notes AS SELECT 'a' AS body; GRANT SELECT ON notes TO PUBLIC;
      ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
      CREATE POLICY own ON notes USING (${LEAVES} IS NOT NULL);
      ${define("f()", "STABLE SECURITY DEFINER", "body FROM notes")}
      ALTER FUNCTION f OWNER TO pg_monitor`,
  },
  "a call that looks like a column": {
    script: `CREATE TABLE notes AS SELECT 1 AS id; ${define("label(notes)", "VOLATILE", LEAVES)}
      ${stable("notes.label FROM notes")}`,
  },
  "a call with a comment": { script: LOG_IN + stable("log_in/* now */()") },
  "a name that is cut": {
    script: define(`${LONG_NAME}()`, "VOLATILE", LEAVES) + stable(`${LONG_NAME}()`),
  },
  "a name without ASCII": { script: define("Вход()", "VOLATILE", LEAVES) + stable("Вход()") },
  "a name with an escape": { script: LOG_IN + stable('U&"l\\006Fg_in"()') },
  "an operator class": {
    needsPostgres: true,
    script: `CREATE FUNCTION compare(point, point) RETURNS int RETURN length(${LEAVES});
      CREATE OPERATOR CLASS by_x DEFAULT FOR TYPE point USING btree AS OPERATOR 1 <<,
        OPERATOR 3 ~=, FUNCTION 1 compare(point, point);
      ${stable("greatest(point(1, 1), point(2, 2))::text")}`,
  },
  "another language": {
    needsPostgres: true,
    script: `CREATE LANGUAGE other HANDLER plpgsql_call_handler; ${LOG_IN}
      CREATE FUNCTION f() RETURNS text LANGUAGE other STABLE
      AS $$ DECLARE v text; BEGIN EXECUTE 'SELECT log' || '_in()' INTO v; RETURN v; END $$`,
  },
  "another name for a built-in function": {
    needsPostgres: true,
    script: `CREATE FUNCTION put(text, text, bool) RETURNS text LANGUAGE internal STABLE
      AS 'set_config_by_name'`,
    call: "put('app.user', 'ada', false)",
  },
  "a built-in function that reads a view": {
    needsPostgres: true,
    script: `CREATE VIEW who AS SELECT ${LEAVES}`,
    call: "table_to_xml('who', true, true, '')",
  },
  "an extension's function that runs a query": {
    needsPostgres: true,
    script: `CREATE EXTENSION tablefunc; ${LOG_IN}`,
    call: "* FROM crosstab('SELECT 1, 1, log_in()') AS t(id int, name text)",
  },
};

async function checkDetour({ script, call = "f()" }) {
  const url = await cluster.createDatabase();
  await using direct = await PostgresConnection.connect(url);
  await direct.script(script);
  await direct.query(`SELECT ${call}`);
  assertEquals(await nameOn(direct), "ada");

  await using pool = new PostgresPool(url, { max: 1 });
  for (let round = 0; round < 2; round++) {
    await pool.query(`SELECT ${call}`);
    assertEquals(await nameOn(pool), "");
  }
}

for (const [name, detour] of Object.entries(DETOURS)) {
  const register = detour.needsPostgres ? postgresTest : serverTest;
  register(`the next caller gets nothing through ${name}`, () => checkDetour(detour));
}

serverTest("harmless aggregates, operators, casts and domains need no cleaning", async () => {
  let setUps = 0;
  const onConnect = () => void setUps++;
  const url = await cluster.createDatabase();
  await using owner = await PostgresConnection.connect(url);
  await using pool = new PostgresPool(url, { max: 1, onConnect });
  await owner.script(`
    CREATE EXTENSION citext; CREATE EXTENSION pg_trgm; ${LOG_IN} ${MOOD}
    CREATE TABLE notes (body text);
    CREATE VIEW unread AS SELECT log_in();
    CREATE DOMAIN action AS text CHECK (VALUE IN ('read', 'execute'));
    ${define("step(text, int)", "IMMUTABLE", "''")} ${define("spell(mood)", "IMMUTABLE", "''")}
    CREATE AGGREGATE fold(int) (sfunc = step, stype = text);
    CREATE OPERATOR ## (leftarg = text, rightarg = int, function = step);
    CREATE CAST (mood AS text) WITH FUNCTION spell;
    ${procedural("f()", "BEGIN RETURN (SELECT min(body ## 1)::action FROM notes); END")}
  `);

  for (const call of ["fold(1)", "f()", "similarity('a', 'b')"]) {
    await pool.query(`SELECT ${call}`);
    await nameOn(pool);
    assertEquals(setUps, 1, call);
  }
});

pooledTest("a pooler's other client gets nothing from a function's first call", async (url) => {
  await using pool = new PostgresPool(url, { max: 1 });
  await using other = await PostgresConnection.connect(url);
  await pool.script(FUNCTIONS);

  for (const call of HARMFUL_CALLS) {
    const [, ...names] = await Promise.all([pool.query(`SELECT ${call}`), nameOn(other)]);
    assertEquals([...names, await nameOn(other)], ["", ""], call);
  }
}, { default_pool_size: "1" });

serverTest("only a function that may change the session has `onConnect` run again", async () => {
  let setUps = 0;
  const onConnect = () => void setUps++;
  await using pool = new PostgresPool(await cluster.createDatabase(), { max: 1, onConnect });
  await pool.script(FUNCTIONS);

  const counts = [];
  for (const call of ["harmless()", "cbrt(8)", "log_in()", "harmless()"]) {
    await pool.query(`SELECT ${call}`);
    await nameOn(pool);
    counts.push(setUps);
  }
  assertEquals(counts, [1, 1, 2, 2]);
});

postgresTest("a function that is replaced is judged again", async () => {
  const url = await cluster.createDatabase();
  using clock = new StoppedClock();
  await using pool = new PostgresPool(url, { max: 1 });
  const replacers = [
    (script) => pool.script(script),
    async (script) => {
      await cluster.psql(script, new URL(url).pathname.slice(1));
      clock.advance(10_000);
    },
  ];

  for (const replace of replacers) {
    await pool.script(define("f()", "IMMUTABLE", "''"));
    await pool.query("SELECT f()");
    await nameOn(pool);

    await replace(define("f()", "VOLATILE", LEAVES));
    await pool.query("SELECT f()");
    assertEquals(await nameOn(pool), "");
  }
});

postgresTest("a role that may not read the catalog gets a clean session", async () => {
  const url = await cluster.createDatabase();
  const script = `${FUNCTIONS} REVOKE SELECT ON pg_proc FROM PUBLIC`;
  await cluster.psql(script, new URL(url).pathname.slice(1));
  await using pool = new PostgresPool(url, { max: 1, user: "gw_scram", password: "pencil" });

  for (const call of ["log_in()", "harmless()", "log_in()"]) {
    assertEquals(await outcomeOf(pool.query(`SELECT ${call}`)), "ok");
    assertEquals(await nameOn(pool), "");
  }
}, { needsPrivate: true });

postgresTest("a function's lock is released, also if its statement fails", async () => {
  await using pool = new PostgresPool(await cluster.createDatabase(), { max: 1 });
  await pool.script(define("take_lock()", "STABLE", "pg_advisory_lock(3)::text"));
  const LOCKS = "SELECT objid FROM pg_locks WHERE locktype = 'advisory' AND pid = pg_backend_pid()";

  for (const run of Object.values(WAYS)) {
    await pool.script("DROP TABLE IF EXISTS makes_the_pool_forget");
    assertEquals(await outcomeOf(run(pool, "SELECT 1 / length(take_lock())")), "bad_value");
    assertEquals((await pool.query(LOCKS)).rows, []);
  }
});
