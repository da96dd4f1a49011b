// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
import { join, toFileUrl } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { until } from "../../../_internal/testing/until.ts";
import { collectWarnings } from "../../../_internal/testing/warnings.ts";
import { cluster, postgresTest } from "../../../orm/postgres/_test_cluster.ts";
import { PGBOUNCER, startPgBouncer } from "../../../orm/postgres/_test_pgbouncer.ts";
import { outcomeOf } from "../../../orm/postgres/_test_pooled.ts";
import { acrossReleases, corrected } from "./releases.ts";

const everywhere = (result) => ({ "0.4.0": result, "0.5.0": result, now: result });
const restored = (result, broken) => ({ "0.4.0": result, "0.5.0": broken, now: result });

function pooledTest(name, run) {
  if (PGBOUNCER !== undefined) postgresTest(name, run, { needsPrivate: true });
  else Deno.test.ignore(`${name} (ignored: pgbouncer is not installed)`, () => {});
}

/** Makes a program that runs on a pool of one connection, in a new database with a schema. */
function onPool(schema, options, run) {
  return async (release) => {
    const { PostgresPool } = await release.load("orm/postgres");
    const url = await cluster.createDatabase();
    await cluster.psql(schema, new URL(url).pathname.slice(1));
    await using pool = new PostgresPool(url, { max: 1, ...options });

    const valueOf = (text) =>
      pool.query(text, [], { asArray: true })
        .then(({ rows }) => rows[0]?.[0], (error) => error.sqlState);
    return await run(valueOf, pool);
  };
}

const FUNCTIONS = `
  CREATE TABLE t (id serial, x float8);
  CREATE EXTENSION pg_trgm;
  CREATE FUNCTION twice(n int) RETURNS int IMMUTABLE RETURN 2 * n;
  CREATE FUNCTION touch() RETURNS void LANGUAGE sql AS 'DELETE FROM t'`;

for (const call of ["cos(1)", "cbrt(8)", "twice(1)"]) {
  acrossReleases(
    `\`lastval()\` outlasts an insert of \`${call}\``,
    restored("1", "55000"),
    onPool(FUNCTIONS, {}, async (valueOf) => {
      await valueOf(`INSERT INTO t (x) VALUES (${call})`);
      return await valueOf("SELECT lastval()::text");
    }),
    postgresTest,
  );

  acrossReleases(
    `a temporary table of \`onConnect\` keeps its rows after \`${call}\``,
    restored(7, undefined),
    onPool(FUNCTIONS, {
      onConnect: (connection) => connection.script("CREATE TEMP TABLE scratch (n int)"),
    }, async (valueOf) => {
      await valueOf("INSERT INTO scratch VALUES (7)");
      await valueOf(`SELECT ${call}`);
      return await valueOf("TABLE scratch");
    }),
    postgresTest,
  );
}

for (const call of ["cos(1)", "twice(1)", "touch()"]) {
  acrossReleases(
    `with a PREPARE in \`onConnect\`, \`${call}\` keeps the connection`,
    restored({ isSame: true, prepared: 7 }, { isSame: false, prepared: 7 }),
    onPool(FUNCTIONS, {
      onConnect: (connection) => connection.script("PREPARE seven AS SELECT 7"),
    }, async (valueOf) => {
      const first = await valueOf("SELECT pg_backend_pid()");
      await valueOf(`SELECT ${call}`);
      const isSame = await valueOf("SELECT pg_backend_pid()") === first;
      return { isSame, prepared: await valueOf("EXECUTE seven") };
    }),
    postgresTest,
  );
}

async function matchLoosely(valueOf) {
  await valueOf("SELECT set_limit(0.1)");
  return await valueOf("SELECT 'word' % 'wxyz'");
}

acrossReleases(
  "the next caller does not get a volatile function's setting",
  { "0.5.0": false, now: false },
  onPool(FUNCTIONS, {}, matchLoosely),
  postgresTest,
);

acrossReleases(
  'with `reset: "never"`, it does',
  everywhere(true),
  onPool(FUNCTIONS, { reset: "never" }, matchLoosely),
  postgresTest,
);

/** The variables that 0.4.0 reads. */
// deno-fmt-ignore
const GRANTED = [
  "PGAPPNAME", "PGCHANNELBINDING", "PGCLIENTENCODING", "PGCONNECT_TIMEOUT", "PGDATABASE",
  "PGGSSENCMODE", "PGHOST", "PGHOSTADDR", "PGOPTIONS", "PGPASSFILE", "PGPASSWORD", "PGPORT",
  "PGREQUIREAUTH", "PGREQUIREPEER", "PGREQUIRESSL", "PGSSLCERT", "PGSSLCRL", "PGSSLCRLDIR",
  "PGSSLKEY", "PGSSLMAXPROTOCOLVERSION", "PGSSLMINPROTOCOLVERSION", "PGSSLMODE", "PGSSLROOTCERT",
  "PGTARGETSESSIONATTRS", "PGUSER",
];

acrossReleases(
  "`environmentOptions()` runs with the `--allow-env` list of 0.4.0",
  restored("ada", "NotCapable"),
  async (release) => {
    using folder = temporaryFolder();
    const program = join(folder.path, "main.js");
    Deno.writeTextFileSync(
      program,
      `import { environmentOptions } from "${toFileUrl(release.fileOf("orm/postgres"))}";
      try {
        console.log(environmentOptions().user);
      } catch (error) {
        console.log(error.name);
      }`,
    );

    const { stdout } = await new Deno.Command(Deno.execPath(), {
      args: ["run", "--no-prompt", `--allow-env=${GRANTED}`, ...release.flags, program],
      env: { PGUSER: "ada" },
    }).output();
    return new TextDecoder().decode(stdout).trim();
  },
);

const INSERT = "INSERT INTO orders VALUES (1)";

/** Ways to run transactions on one connection, with a table `orders`. */
const TRANSACTORS = {
  "SQLite": (release) => ormTransactor(release, "sqlite::memory:"),
  "the engine": (release) => ormTransactor(release, "engine::memory:"),
  "PostgreSQL": async (release) => ormTransactor(release, await cluster.createDatabase()),
  "`pool.begin()`": async (release) => {
    const { PostgresPool } = await release.load("orm/postgres");
    const pool = new PostgresPool(await cluster.createDatabase(), { max: 1 });
    await pool.script("CREATE TABLE orders (n int)");
    return {
      begin: (run, options) => pool.begin(run, options),
      insert: (tx) => tx.query(INSERT),
      count: async () => (await pool.query("SELECT n FROM orders")).rows.length,
      [Symbol.asyncDispose]: () => pool.close(),
    };
  },
};

async function ormTransactor(release, url) {
  const { open, raw } = await release.load("orm");
  const db = open(url, url.startsWith("sqlite") ? {} : { maxConnections: 1 });
  await db.script("CREATE TABLE orders (n int)");
  return {
    begin: (run, options) => db.transaction(run, options),
    insert: (tx) => tx.run(raw(INSERT)),
    count: async () => (await db.query(raw("SELECT n FROM orders"))).length,
    [Symbol.asyncDispose]: () => db.close(),
  };
}

/** Makes a program in which two clients leave: one inside its transaction, and one that waits. */
function leaveDuringOrder(connect, optionOf) {
  return async (release) => {
    await using transactor = await connect(release);
    const client = new AbortController();
    const options = { [optionOf(release)]: client.signal };
    const begun = Promise.withResolvers();
    const left = Promise.withResolvers();

    const running = outcomeOf(transactor.begin(async (tx) => {
      await transactor.insert(tx);
      begun.resolve();
      await left.promise;
    }, options));
    await begun.promise;
    const waiting = outcomeOf(transactor.begin(transactor.insert, options));

    client.abort();
    await waiting;
    left.resolve();
    return { running: await running, waiting: await waiting, orders: await transactor.count() };
  };
}

for (const [name, connect] of Object.entries(TRANSACTORS)) {
  const rolledBack = { running: "aborted", waiting: "aborted", orders: 0 };
  acrossReleases(
    `\`signal\` rolls a transaction back, with ${name}`,
    { "0.5.0": rolledBack, now: rolledBack },
    leaveDuringOrder(connect, () => "signal"),
    postgresTest,
  );

  const committed = { running: "ok", waiting: "aborted", orders: 1 };
  acrossReleases(
    `\`acquireSignal\` ends only the wait, as \`signal\` did in 0.4.0, with ${name}`,
    { "0.4.0": committed, now: committed },
    leaveDuringOrder(connect, ({ version }) => version === "now" ? "acquireSignal" : "signal"),
    postgresTest,
  );
}

/** Makes a program that reads, through a pooler, the table that 0.4.0 has put in `public`. */
function readFromPublic(schemaOf) {
  return async (release) => {
    const { open, raw } = await release.load("orm");
    const url = await cluster.createDatabase();
    const script = "CREATE SCHEMA app; CREATE TABLE public.t AS SELECT 7 AS n";
    await cluster.psql(script, new URL(url).pathname.slice(1));
    await using pooler = await startPgBouncer(url, { ignore_startup_parameters: "search_path" });

    using warnings = collectWarnings();
    await using db = open(`${pooler.url}&pgbouncer=true&schema=${schemaOf(release)}`);
    const rows = await db.query(raw("SELECT n FROM t")).catch((error) => error.code);
    return { rows, isExplained: warnings.messages.some((text) => text.includes("schema=public")) };
  };
}

acrossReleases(
  "behind PgBouncer, a schema does not see the tables in `public`",
  {
    "0.5.0": { rows: "missing_table", isExplained: false },
    now: { rows: "missing_table", isExplained: true },
  },
  readFromPublic(() => "app"),
  pooledTest,
);

acrossReleases(
  "`schema=public` finds the tables that 0.4.0 made there",
  everywhere({ rows: [{ n: 7 }], isExplained: false }),
  readFromPublic(({ version }) => version === "0.4.0" ? "app" : "public"),
  pooledTest,
);

for (const end of [";\0", "\0", ";\0\0\n", ";\0 -- end", "; -- \0 end", "\0;"]) {
  acrossReleases(
    `SQLite runs a script that ends in ${JSON.stringify(end)}`,
    restored([{ a: 1 }], "bad_query"),
    async (release) => {
      const { memory, raw } = await release.load("orm");
      await using db = memory();
      try {
        await db.script(`CREATE TABLE t (a); INSERT INTO t VALUES (1)${end}`);
        return await db.query(raw("SELECT a FROM t"));
      } catch (error) {
        return error.code;
      }
    },
  );
}

corrected(
  "`advanceIdentity()` moved a sequence back, so that ids were used twice",
  { "0.4.0": 3, "0.5.0": 3, now: 4 },
  async (release) => {
    const { integer, open, table, text } = await release.load("orm");
    const tickets = table("tickets", { id: integer().primaryKey(), title: text() });
    await using db = open(await cluster.createDatabase());
    await db.createTables(tickets);
    await db.insert(tickets).values([{ title: "a" }, { title: "b" }, { title: "c" }]).run();
    await db.script("DELETE FROM tickets WHERE id = 3");

    await db.advanceIdentity(tickets);
    return (await db.insert(tickets).values({ title: "d" }).returning().first()).id;
  },
  postgresTest,
);

corrected(
  "A client of `asPgPool()` never called a query's `callback`",
  { "0.5.0": [], now: [[null, [{ n: 1 }]], ["22012", undefined]] },
  async (release) => {
    const { asPgPool, PostgresPool } = await release.load("orm/postgres");
    await using pool = new PostgresPool(cluster.url);
    const client = await asPgPool(pool).connect();

    const calls = [];
    const callback = (error, result) => calls.push([error && error.code, result?.rows]);
    for (const text of ["SELECT 1 AS n", "SELECT 1 / 0"]) {
      await outcomeOf(client.query({ text, callback }));
    }
    client.release();
    return calls;
  },
  postgresTest,
);

corrected(
  "With SQLite's workers, a second `release()` of a session rolled back the next one's writes",
  { "0.5.0": 0, now: 1 },
  async (release) => {
    const orm = await release.load("orm");
    const items = orm.table("items", { name: orm.text() });
    await using db = orm.memory({ workers: 1 });
    await db.createTables(items);
    const session = await db.reserve();
    session.release();

    await outcomeOf(db.transaction(async (tx) => {
      await tx.insert(items).values({ name: "kept" }).run();
      session.release();
    }));
    return await db.select().from(items).count();
  },
);

corrected(
  "On the SQL engine, a write that waited for `ALTER COLUMN … TYPE` read its values as the old type",
  { "0.5.0": [{ v: "1.5" }], now: [{ v: "01.50" }] },
  async (release) => {
    const { open, sql } = await release.load("orm");
    await using db = open("engine::memory:");
    await db.script("CREATE TABLE t (v float8)");
    const altering = await db.reserve();
    await altering.script("BEGIN; ALTER TABLE t ALTER v TYPE text");

    const written = db.run(sql`INSERT INTO t VALUES (${"01.50"})`);
    await until(async () => (await db.query(sql`SELECT 1 FROM pg_locks WHERE NOT granted`)).length);
    await altering.script("COMMIT");
    altering.release();
    await written;
    return await db.query(sql`SELECT v FROM t`);
  },
);
