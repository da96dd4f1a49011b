// @ts-nocheck: tests need no type annotations
/** `db.actAs()`: directly, behind PgBouncer, and on the engine. */
import { assertEquals, assertRejects, assertStrictEquals, assertThrows } from "@std/assert";
import "../../servers/postgres/mod.ts"; // Without it, the engine needs --allow-read.
import {
  DatabaseError,
  eq,
  exists,
  inArray,
  integer,
  many,
  memory,
  open,
  placeholder,
  postgres,
  raw,
  Schema,
  sql,
  table,
  text,
} from "../mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { directAndPooledTest, outcomeOf, pooledTest } from "../postgres/_test_pooled.ts";
import { Gate, WAITS } from "../postgres/_test_waits.ts";

const notes = table("notes", { id: integer().primaryKey(), tenant: text(), body: text() });
const audit = table("audit", { note: integer(), tenant: text() });
const schema = new Schema({ notes, audit }, {
  notes: { entries: many("audit", { from: "id", to: "note" }) },
});

const OWN_ROWS = "USING (tenant = current_setting('app.tenant'))";
const WHO = sql`SELECT current_user::text AS role,
  coalesce(current_setting('app.tenant', true), '') AS tenant`;

/** Roles belong to the whole server, which other tests use too. */
const newRole = () => `role_${crypto.randomUUID().slice(0, 8)}`;
const idsOf = (rows) => rows.map(({ id }) => id);
const whoIs = async (session) => (await session.query(WHO))[0];

/** Gives the tenant `a` the notes 1 and 3, and `b` the note 2. Returns their handles. */
async function setUp(db) {
  const role = newRole();
  await db.script(`
    CREATE ROLE ${role};
    CREATE TABLE notes (id int PRIMARY KEY, tenant text, body text);
    CREATE TABLE audit (note int, tenant text DEFAULT current_setting('app.tenant'));
    INSERT INTO notes VALUES (1, 'a', 'one'), (2, 'b', 'two'), (3, 'a', 'three');
    INSERT INTO audit VALUES (1, 'a'), (1, 'b');
    GRANT ALL ON notes, audit TO ${role};
    ALTER TABLE notes ENABLE ROW LEVEL SECURITY;
    ALTER TABLE audit ENABLE ROW LEVEL SECURITY;
    CREATE POLICY own ON notes ${OWN_ROWS};
    CREATE POLICY own ON audit ${OWN_ROWS};
  `);
  const as = (tenant) => db.actAs({ role, settings: { "app.tenant": tenant } });
  return { db, role, as, a: as("a"), b: as("b"), login: await whoIs(db) };
}

/** Registers a test for each way to a database. It has one connection, which all callers share. */
function tenantTest(name, run) {
  const runOn = async (url) => {
    await using db = open(url, { maxConnections: 1 });
    const tenants = await setUp(db);
    await run(tenants);
    assertEquals(await whoIs(db), tenants.login);
  };
  directAndPooledTest(name, runOn);
  Deno.test(`${name} (engine)`, () => runOn("engine::memory:"));
}

tenantTest("every way to read gives a tenant's own rows", async ({ a, b }) => {
  for (const [tenant, ids] of [[a, [1, 3]], [b, [2]], [a, [1, 3]]]) {
    const all = tenant.select().from(notes).orderBy(notes.id);
    const byHand = sql`SELECT * FROM notes ORDER BY id`;
    assertEquals(idsOf(await all.find()), ids);
    assertEquals(idsOf(await all.prepare().find({})), ids);
    assertEquals(idsOf(await Array.fromAsync(all.stream({ batchRows: 1 }))), ids);
    assertEquals(idsOf((await all.page({ limit: 5 })).rows), ids);
    assertEquals(await all.count(), ids.length);
    assertEquals(idsOf(await tenant.query(byHand)), ids);
    assertEquals(idsOf(await tenant.queryAs(notes, byHand)), ids);
    assertEquals(idsOf(await Array.fromAsync(tenant.queryStream(byHand))), ids);

    const inTransaction = (tx) => Array.fromAsync(tx.queryStream(byHand, { batchRows: 1 }));
    assertEquals(idsOf(await tenant.transaction(inTransaction)), ids);
  }

  const [first] = await schema.find(a, "notes", {
    where: eq(notes.id, 1),
    with: { entries: true },
  });
  assertEquals(first.entries, [{ note: 1, tenant: "a" }]);
});

tenantTest("a tenant changes only its own rows", async ({ db, a, b }) => {
  assertEquals(await a.update(notes).set({ body: "changed" }).all().run(), 2);
  const remove = b.delete(notes).where(eq(notes.id, placeholder("id"))).prepare();
  assertEquals(await remove.run({ id: 1 }), 0);
  const error = await assertRejects(() => b.insert(notes).values({ id: 4, tenant: "a" }).run());
  assertEquals([error.code, error.kind, error.sqlState], ["denied", "denied", "42501"]);

  // Bytes are bound only once the server has described the statement.
  const bytes = new TextEncoder().encode("bytes");
  await b.run(sql`UPDATE notes SET body = convert_from(${bytes}, 'UTF8')`);
  const rows = await db.select().from(notes).orderBy(notes.id).find();
  assertEquals(rows.map(({ body }) => body), ["changed", "bytes", "changed"]);
});

tenantTest("a query whose types are looked up first keeps its tenant", async (tenants) => {
  const { db, a, b, role } = tenants;
  await db.script("CREATE TYPE mood AS ENUM ('calm'); CREATE TYPE tone AS ENUM ('low')");

  const moods = sql`SELECT id FROM notes
    WHERE ${"calm"}::mood = 'calm' AND length(${Uint8Array.of(1)}::bytea) = 1 ORDER BY id`;
  const tones = sql`SELECT id, ARRAY['low'::tone] AS tones FROM notes`;
  const results = await Promise.all([a.query(moods), whoIs(b), b.query(tones), b.query(moods)]);
  assertEquals(idsOf(results[0]), [1, 3]);
  assertEquals(results[1], { role, tenant: "b" });
  assertEquals(results.slice(2).map(idsOf), [[2], [2]]);
});

tenantTest("pipelined queries of tenants do not mix, also when some fail", async (tenants) => {
  const { db, role, as, login } = tenants;
  const stranger = db.actAs({ role: "no_such_role", settings: { "app.tenant": "stranger" } });
  const calls = Array.from({ length: 120 }, (_, at) =>
    [
      [() => whoIs(stranger), "22023"],
      [() => whoIs(as(at)), { role, tenant: `${at}` }],
      [() => whoIs(db), login],
      [() => as(at).query(sql`SELECT 1 / ${0}`), "22012"],
      [() => whoIs(db), login],
    ][at % 5]);

  const results = await Promise.all(calls.map(([call]) => call().catch((error) => error.sqlState)));
  assertEquals(results, calls.map(([, expected]) => expected));
});

tenantTest("a transaction keeps its tenant through savepoints and a COMMIT", async (tenants) => {
  const { a, role } = tenants;
  const expected = { role, tenant: "a" };

  await a.transaction(async (tx) => {
    const failure = tx.transaction(async (inner) => {
      assertEquals(await whoIs(inner), expected);
      await inner.run(sql`SELECT 1 / 0`);
    });
    assertEquals((await assertRejects(() => failure)).sqlState, "22012");
    assertEquals(await whoIs(tx), expected);
    assertEquals(await tx.query(sql`SHOW transaction_isolation`), [
      { transaction_isolation: "serializable" },
    ]);

    await tx.run(sql`COMMIT`);
    assertEquals(await whoIs(tx), expected);
  }, { isolation: "serializable" });
});

tenantTest("a transaction refuses the database and its other handles", async ({ db, a, b }) => {
  const refusals = (...sessions) => Promise.all(sessions.map((other) => outcomeOf(other.ping())));
  assertEquals(await a.transaction(() => refusals(db, a, b)), Array(3).fill("bad_query"));
  assertEquals(await db.transaction(() => refusals(a)), ["bad_query"]);
});

tenantTest("each transaction of a script runs as the tenant", async ({ db, a, b }) => {
  await a.script("UPDATE notes SET body = 'x'; UPDATE notes SET body = body || 'y'");
  await b.script(`
    BEGIN; DELETE FROM notes; ROLLBACK;
    UPDATE notes SET body = '1';
    BEGIN; SAVEPOINT s; DELETE FROM notes; ROLLBACK TO s; UPDATE notes SET body = body || '2'; END;
    UPDATE notes SET body = body || '3'`);
  await assertRejects(() => a.script("DELETE FROM notes; SELECT 1 / 0"));

  const rows = await db.select().from(notes).orderBy(notes.id).find();
  assertEquals(rows.map(({ body }) => body), ["xy", "123", "xy"]);
});

tenantTest("a procedure cannot commit and go on as the login", async ({ db, a }) => {
  const block = raw("DO $$ BEGIN COMMIT; DELETE FROM notes; END $$");
  assertEquals((await assertRejects(() => a.run(block))).sqlState, "2D000");
  assertEquals(await outcomeOf(Array.fromAsync(a.queryStream(block))), "bad_query");

  await a.run(raw("DO $$ BEGIN DELETE FROM notes; END $$"));
  assertEquals(idsOf(await db.select().from(notes).find()), [2]);
});

tenantTest("a handle and its transactions refuse to add a hook", async ({ db, a, b }) => {
  const seen = [];
  const add = (session) => session.hook("before", "select", notes, () => void seen.push(session));
  const refuse = (session) => assertThrows(() => add(session), DatabaseError, "actAs()");

  refuse(a);
  refuse(a.actAs({ settings: { "app.user": "ada" } }));
  await a.transaction(async (tx) => {
    refuse(tx);
    await tx.transaction((inner) => refuse(inner));
  });

  add(db);
  await b.select().from(notes).find();
  assertEquals(seen.length, 1);
});

tenantTest("a reserved session has its owner's tenant", async ({ db, a }) => {
  const text = "SELECT coalesce(current_setting('app.tenant', true), '')";
  for (const [owner, tenant] of [[a, "a"], [db, ""], [a, "a"]]) {
    const session = await owner.reserve();
    const { rows } = await session.execute({ text, parameters: [] }, { wide: false });
    session.release();
    assertEquals(rows, [[tenant]]);
  }
});

tenantTest("a hook writes in the caller's transaction, as its tenant", async ({ db, a, b }) => {
  db.hook("after", "insert", notes, async ({ session, values }) => {
    await session.run(sql`INSERT INTO audit (note) VALUES (${values[0].id})`);
  });

  await a.insert(notes).values({ id: 10, tenant: "a" }).run();
  await b.transaction((tx) => tx.insert(notes).values({ id: 11, tenant: "b" }).run());
  const undone = b.transaction(async (tx) => {
    await tx.insert(notes).values({ id: 12, tenant: "b" }).run();
    throw new Error("Undo");
  });
  await assertRejects(() => undone, Error, "Undo");

  const entries = await db.query(sql`SELECT * FROM audit WHERE note > 1 ORDER BY note`);
  assertEquals(entries, [{ note: 10, tenant: "a" }, { note: 11, tenant: "b" }]);
});

tenantTest("values arrive as they are, and a handle extends another", async (tenants) => {
  const { a, as, role } = tenants;
  const odd = `'; RESET ROLE; --\\ "é" $1`;
  assertEquals(await whoIs(as(odd)), { role, tenant: odd });
  assertEquals(await outcomeOf(whoIs(as("\ud800"))), "bad_value");

  await using admin = a.actAs({ settings: { "app.admin": true } });
  assertEquals(await whoIs(admin), { role, tenant: "a" });
  assertEquals(await admin.query(sql`SHOW app.admin`), [{ "app.admin": "true" }]);
  assertEquals(await whoIs(a.actAs({ settings: { "App.Tenant": 7n } })), { role, tenant: "7" });
});

tenantTest("tenants with a schema each do not share prepared statements", async ({ db, role }) => {
  await db.script(`
    CREATE SCHEMA x; CREATE TABLE x.t AS SELECT 1 AS n;
    CREATE SCHEMA y; CREATE TABLE y.t AS SELECT 'one' AS word, 2 AS n;
    GRANT USAGE ON SCHEMA x, y TO ${role}; GRANT SELECT ON x.t, y.t TO ${role}`);
  const read = (name) =>
    db.actAs({ role, settings: { search_path: name } })
      .transaction((tx) => tx.query(sql`SELECT * FROM t`));

  assertEquals(await read("x"), [{ n: 1 }]);
  assertEquals(await read("y"), [{ word: "one", n: 2 }]);
});

tenantTest(
  "a role that bypasses policies is refused before its first statement",
  async ({ db, a, login }) => {
    const [owner, member, forced, bypasser] = Array.from({ length: 4 }, newRole);
    await db.script(`
    CREATE ROLE ${owner}; CREATE ROLE ${member} IN ROLE ${owner};
    CREATE ROLE ${forced}; CREATE ROLE ${bypasser} BYPASSRLS;
    ALTER TABLE notes OWNER TO ${owner};
    ALTER TABLE audit OWNER TO ${forced}; ALTER TABLE audit FORCE ROW LEVEL SECURITY`);

    await a.ping();
    await db.actAs({ role: forced }).ping();
    const refusals = [
      [{ role: owner }, `${owner} bypasses the policies of notes, since it is its owner`],
      [{ role: member }, `${member} bypasses the policies of notes, since it is its owner`],
      [{ role: bypasser }, "since it has BYPASSRLS"],
      [{ settings: { "app.tenant": "a" } }, `${login.role} bypasses the policies of audit`],
    ];
    const ways = [
      (handle) => handle.delete(notes).all().run(),
      (handle) => handle.transaction((tx) => tx.delete(notes).all().run()),
      (handle) => handle.script("DELETE FROM notes"),
      (handle) => handle.run(raw("DO $$ BEGIN DELETE FROM notes; END $$")),
      (handle) => Array.fromAsync(handle.select().from(notes).stream()),
      (handle) => handle.reserve(),
    ];
    for (const [options, message] of refusals) {
      for (const way of ways) {
        const error = await assertRejects(() => way(db.actAs(options)), DatabaseError, message);
        assertEquals(error.code, "bad_query");
      }
    }

    const admin = db.actAs({ role: owner, bypassPolicies: true });
    assertEquals(await admin.select().from(notes).count(), 3);
    assertEquals(
      await outcomeOf(admin.actAs({ settings: { "app.tenant": "a" } }).ping()),
      "bad_query",
    );
    assertEquals(await outcomeOf(db.actAs({ role: owner }).ping()), "bad_query");
  },
);

Deno.test("a privileged role needs no option until the database has a policy", async () => {
  await using db = open("engine::memory:");
  const handle = db.actAs({ settings: { "app.tenant": "a" } });
  assertEquals((await whoIs(handle)).tenant, "a");

  await setUp(db);
  assertEquals(await outcomeOf(handle.ping()), "bad_query");
});

tenantTest("a missing privilege has the code `denied`", async ({ db, a }) => {
  await db.script("CREATE TABLE secrets (n int)");
  assertEquals(await outcomeOf(a.query(sql`TABLE secrets`)), "denied");
});

tenantTest("a statement refuses a select of another handle", async ({ db, a, b, as }) => {
  const idsBy = (handle) => handle.select({ note: notes.id }).from(notes);
  const ways = [
    (outer, ids) => outer.insert(audit).select(ids).prepare(),
    (outer, ids) => outer.select().from(ids.as("m")).find(),
    (outer, ids) => outer.select().from(ids.as("m")).count({ timeoutMs: 60_000 }),
    (outer, ids) => outer.with(ids.as("m")).select().from(notes).find(),
    (outer, ids) => idsBy(outer).union(ids).find(),
    (outer, ids) => outer.select().from(notes).where(exists(ids)).page({ limit: 1 }),
    (outer, ids) => outer.query(sql`SELECT * FROM ${ids} AS m`),
    (outer, ids) => outer.transaction((tx) => tx.select().from(ids.as("m")).find()),
    (outer, ids) => outer.update(notes).set({ body: "x" }).where(inArray(notes.id, ids)).run(),
    (outer, ids) => outer.insert(audit).values({ note: 1 }).returning({ has: exists(ids) }).find(),
    (outer, ids) => schema.find(outer, "notes", { where: inArray(notes.id, ids) }),
    (outer, ids) => schema.find(outer, "notes", { with: { entries: { where: exists(ids) } } }),
    (outer, ids) => outer.delete(audit).where(inArray(audit.note, ids)).run(),
  ];
  for (const way of ways) {
    // What is accepted first must not let a kept plan or text pass the others.
    await way(a, idsBy(as("a")));
    for (const [outer, inner] of [[db, b], [a, b], [a, db]]) {
      const run = async () => await way(outer, idsBy(inner));
      assertEquals((await assertRejects(run, DatabaseError, "another role")).code, "bad_query");
    }
  }
  assertEquals(await db.transaction((tx) => tx.select().from(idsBy(db).as("m")).count()), 3);
});

tenantTest("a transaction refuses to set what its handle sets", async ({ a, role }) => {
  const overrides = [
    sql`SET LOCAL app.tenant = 'b'`,
    sql`set "app"."tenant" to 'b'`,
    sql`RESET app.tenant`,
    sql`SELECT set_config('app.tenant', 'b', true)`,
    sql`SELECT set_config(${"app.tenant"}, ${"b"}, true)`,
    raw(`SET LOCAL ROLE ${role}`),
    raw(`SET SESSION AUTHORIZATION ${role}`),
    sql`RESET ROLE`,
  ];
  await a.transaction(async (tx) => {
    await tx.run(sql`SET LOCAL transaction_isolation = 'serializable'`);
    for (const override of overrides) {
      await assertRejects(() => tx.run(override), DatabaseError, "make another handle");
    }
    await tx.run(sql`SET LOCAL app.name = 'ada'`);
    assertEquals(await tx.query(sql`SHOW app.name`), [{ "app.name": "ada" }]);
    assertEquals(await whoIs(tx), { role, tenant: "a" });
  });

  const script = "BEGIN; SET LOCAL app.tenant = 'b'; SAVEPOINT s; DELETE FROM notes; COMMIT";
  await assertRejects(() => a.script(script), DatabaseError, "make another handle");
});

tenantTest("a command without a snapshot gets the role and the settings", async (tenants) => {
  const { db, role } = tenants;
  await db.script(`CREATE SCHEMA "A, b"; CREATE TABLE "A, b".seats (); CREATE TABLE secrets ();
    GRANT USAGE ON SCHEMA "A, b" TO ${role}; GRANT ALL ON "A, b".seats TO ${role}`);
  const odd = `'; RESET ROLE; --\\ "é" $1`;
  const handle = db.actAs({ role, settings: { search_path: 'PUBLIC, "A, b"', "app.tenant": odd } });

  await handle.transaction(async (tx) => {
    await tx.run(sql`LOCK TABLE seats, notes`);
    assertEquals(await tx.query(sql`SHOW app.tenant`), [{ "app.tenant": odd }]);
  });
  assertEquals(await outcomeOf(handle.transaction((tx) => tx.run(sql`LOCK secrets`))), "denied");
});

directAndPooledTest(
  "a transaction reads what was committed while it waited for `LOCK`",
  async (url, own) => {
    // PgBouncer does not pass this setting on, so the driver makes it in each transaction.
    await using db = open(url, { postgres: { settings: { "app.region": "north" } } });
    await using gate = await Gate.close(own);
    const { a, role } = await setUp(db);
    await db.script(`CREATE TABLE seats (n int); CREATE TABLE seen (n int);
    GRANT ALL ON seats, seen TO ${role}`);

    const [lock, note] = [
      "LOCK seats IN SHARE MODE",
      "INSERT INTO seen SELECT count(*) FROM seats",
    ];
    const inTransaction = (handle) =>
      handle.transaction(async (tx) => {
        await tx.run(raw(lock));
        await tx.run(raw(note));
      }, { isolation: "repeatable read" });
    const inScript = (handle) =>
      handle.script(`BEGIN ISOLATION LEVEL SERIALIZABLE; ${lock}; ${note}; COMMIT`);

    for (const way of [inTransaction, inScript]) {
      for (const handle of [a, db]) {
        await gate.connection.script("BEGIN; INSERT INTO seats VALUES (1)");
        const running = way(handle);
        await gate.untilWaiting();
        await gate.connection.script("COMMIT");
        await running;
      }
    }
    assertEquals((await db.query(sql`TABLE seen`)).map(({ n }) => n), [1, 2, 3, 4]);
  },
);

tenantTest("`transaction_read_only` makes a handle read-only", async ({ a }) => {
  const reader = a.actAs({ settings: { transaction_read_only: true } });
  assertEquals((await assertRejects(() => reader.delete(notes).all().run())).sqlState, "25006");
  assertEquals(await reader.select().from(notes).count(), 2);
});

directAndPooledTest("nothing stays after a cancel, a timeout or an early end", async (url, own) => {
  await using db = postgres(url, { maxConnections: 1 });
  await using gate = await Gate.close(own);
  const { a, login } = await setUp(db);

  const waits = [
    (options) => a.run(raw(WAITS), options),
    (options) => a.script(WAITS, options),
    (options) => a.transaction((tx) => tx.run(raw(WAITS)), options),
    (options) => Array.fromAsync(a.queryStream(raw(WAITS), options)),
  ];
  for (const wait of waits) {
    const controller = new AbortController();
    const outcome = outcomeOf(wait({ signal: controller.signal }));
    await gate.untilWaiting();
    controller.abort();
    assertEquals([await outcome, await whoIs(db)], ["aborted", login]);
    assertEquals([await outcomeOf(wait({ timeoutMs: 20 })), await whoIs(db)], ["aborted", login]);
  }

  for await (const _row of a.select().from(notes).stream({ batchRows: 1 })) break;
  assertEquals(await whoIs(db), login);
});

pooledTest("another client of a pooler's session sees nothing of a tenant", async (url) => {
  await using db = open(url, { postgres: { settings: { "app.region": "north" } } });
  await using other = open(url);
  const { role, a, as, login } = await setUp(db);

  await a.script("SELECT set_config('app.tenant', 'left behind', false); SELECT 1");
  const seen = await Promise.all(
    Array.from({ length: 60 }, (_, at) => whoIs(at % 2 ? as(at) : other)),
  );
  assertEquals(seen, seen.map((_, at) => at % 2 ? { role, tenant: `${at}` } : login));
  assertEquals(await a.query(sql`SHOW app.region`), [{ "app.region": "north" }]);
}, { default_pool_size: "1" });

postgresTest("a tenant's query survives the loss of its prepared statements", async () => {
  await using db = open(await cluster.createDatabase(), {
    maxConnections: 1,
    postgres: { reset: "never" },
  });
  const { a, role } = await setUp(db);
  await a.ping();
  await db.run(raw("DO $$ BEGIN EXECUTE 'DEALLOCATE ALL'; END $$"));

  assertEquals(await whoIs(a), { role, tenant: "a" });
});

postgresTest("a replica serves a tenant's own rows", async () => {
  const [url, replicaUrl] = [await cluster.createDatabase(), await cluster.createDatabase()];
  await using replica = open(replicaUrl);
  const { role } = await setUp(replica);
  await using db = open(url, { replicas: [replicaUrl] });

  // Only the replica has the table.
  const all = db.actAs({ role, settings: { "app.tenant": "b" } }).select().from(notes);
  assertEquals(idsOf(await all.find()), [2]);
  assertEquals(idsOf(await all.find()), [2]);
  assertEquals(idsOf(await Array.fromAsync(all.stream())), [2]);
});

Deno.test("actAs() refuses SQLite, and options that would leave a guard out", async () => {
  await using sqlite = memory();
  assertThrows(() => sqlite.actAs({ role: "app" }), DatabaseError, "SQLite has no roles");

  await using db = open("engine::memory:");
  const refusals = [
    [undefined, "give a role or a setting"],
    [{ settings: {} }, "give a role or a setting"],
    [{ role: undefined, settings: { "app.tenant": 1 } }, '"role" is undefined'],
    [{ role: "app", settings: undefined }, '"settings" is undefined'],
    [{ role: "none" }, "not the name of a role"],
    [{ role: "" }, "not the name of a role"],
    [{ rol: "app" }, 'Did you mean "role"'],
    [{ role: "app", settings: new Map([["app.tenant", 1]]) }, "plain object"],
    [{ settings: { default_transaction_read_only: true } }, "would come too late"],
    [{ settings: { default_transaction_isolation: "serializable" } }, "would come too late"],
    [{ settings: { ROLE: "none" } }, 'as the option "role"'],
    ...[undefined, null, NaN, {}, [1]].map((value) => [
      { role: "app", settings: { "app.tenant": value } },
      'the setting "app.tenant" must be',
    ]),
  ];
  for (const [options, message] of refusals) {
    assertThrows(() => db.actAs(options), DatabaseError, message);
  }
});

Deno.test("every hook gets the running session, which a copy of its event leaves out", async () => {
  await using db = memory();
  await db.createTables(notes);
  const events = [];
  for (const operation of ["select", "insert", "update", "delete"]) {
    for (const moment of ["before", "after"]) {
      db.hook(moment, operation, notes, (event) => void events.push(event));
    }
  }

  await db.transaction(async (tx) => {
    await tx.insert(notes).values({ id: 1 }).run();
    await tx.select().from(notes).find({ timeoutMs: 60_000 });
    await tx.update(notes).set({ body: "x" }).all().run();
    await tx.delete(notes).all().run();
    assertEquals(events.length, 8);
    for (const event of events) assertStrictEquals(event.session, tx);
  });
  assertEquals(Object.keys(events[0]), ["operation", "table", "values", "rows", "changes"]);
});
