// @ts-nocheck: tests need no type annotations
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { betterAuth } from "npm:better-auth@1.3.34";
import { getMigrations } from "npm:better-auth@1.3.34/db";
import { eq, sql as drizzleSql } from "npm:drizzle-orm@0.44.5";
import { drizzle } from "npm:drizzle-orm@0.44.5/node-postgres";
import { migrate } from "npm:drizzle-orm@0.44.5/node-postgres/migrator";
import * as core from "npm:drizzle-orm@0.44.5/pg-core";
import { Kysely, Migrator, PostgresDialect, sql } from "npm:kysely@0.28.7";
import pg from "npm:pg@8.16.3";
import Cursor from "npm:pg-cursor@2.15.3";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { cluster, postgresTest } from "../_test_cluster.ts";
import { asPgPool, PgCursor, PostgresPool } from "../mod.ts";

const MOMENT = new Date("2024-02-29T12:34:56.789Z");

/** Runs a program on `pg` and on our pool, each in an empty database, and returns their common result. */
async function besidePg(program, onPg, onOurs) {
  const theirs = new pg.Pool({ connectionString: await cluster.createDatabase() });
  const expected = await program(onPg(theirs)).finally(() => theirs.end());
  await using pool = new PostgresPool(await cluster.createDatabase(), { max: 3 });
  assertEquals(await program(onOurs(pool)), expected);
  return expected;
}

postgresTest("Drizzle migrates, reads values and runs transactions as on `pg`", async () => {
  using folder = temporaryFolder();
  const entries = [{ idx: 0, when: 1, tag: "first", breakpoints: true }];
  Deno.mkdirSync(`${folder.path}/meta`);
  Deno.writeTextFileSync(`${folder.path}/meta/_journal.json`, JSON.stringify({ entries }));
  Deno.writeTextFileSync(
    `${folder.path}/first.sql`,
    `CREATE TABLE items (id int PRIMARY KEY, at timestamp, day date, big int8);
    ALTER TABLE items ADD data jsonb, ADD tags text[], ADD span interval, ADD price numeric`,
  );
  const items = core.pgTable("items", {
    id: core.integer(),
    at: core.timestamp(),
    day: core.date(),
    big: core.bigint({ mode: "bigint" }),
    data: core.jsonb(),
    tags: core.text().array(),
    span: core.interval(),
    price: core.numeric(),
  });
  const row = {
    id: 1,
    at: MOMENT,
    day: "2024-02-29",
    big: 2n ** 60n,
    data: [{ a: null }],
    tags: ["a,b"],
    span: "1 day",
    price: "1.50",
  };

  async function program(db) {
    for (let i = 0; i < 2; i++) await migrate(db, { migrationsFolder: folder.path });
    await db.insert(items).values(row);
    const { cause } = await assertRejects(async () => await db.insert(items).values(row));

    await Promise.allSettled([2, 3, 4, 5, 6].map((id) =>
      db.transaction(async (tx) => {
        await tx.insert(items).values({ id });
        await assertRejects(() => tx.transaction((inner) => inner.insert(items).values({ id })));
        if (id % 2 === 1) tx.rollback();
      }, { isolationLevel: "repeatable read" })
    ));
    const byId = db.select().from(items).where(eq(items.id, drizzleSql.placeholder("id")));
    return {
      rows: await byId.prepare("by_id").execute({ id: 1 }),
      ids: (await db.execute("SELECT id FROM items ORDER BY id")).rows.map(({ id }) => id),
      error: [cause instanceof pg.DatabaseError, cause.code, cause.constraint],
    };
  }
  assertEquals(await besidePg(program, drizzle, (pool) => drizzle(asPgPool(pool, pg))), {
    rows: [row],
    ids: [1, 2, 4, 6],
    error: [true, "23505", "items_pkey"],
  });
});

postgresTest(
  "Drizzle cannot spread a transaction over a pool that it takes for a client",
  async () => {
    await using pool = new PostgresPool(cluster.url);
    const { cause } = await assertRejects(() => drizzle(asPgPool(pool)).transaction(() => {}));
    assertStringIncludes(cause.message, "asPgPool(pool, pg)");
  },
);

postgresTest("Kysely migrates, streams and runs transactions as on `pg`", async () => {
  const first = {
    up: (db) =>
      db.schema.createTable("items").addColumn("id", "integer", (id) => id.primaryKey()).addColumn(
        "at",
        "timestamptz",
      ).execute(),
    down: (db) => db.schema.dropTable("items").execute(),
  };

  async function program(dialect) {
    const db = new Kysely({ dialect });
    const migrator = new Migrator({ db, provider: { getMigrations: () => ({ first }) } });
    const up = await migrator.migrateToLatest();
    const insert = (into, ids) =>
      into.insertInto("items").values(ids.map((id) => ({ id, at: MOMENT }))).execute();
    const inserted = await insert(db, [1, 2, 3]);
    const duplicate = await assertRejects(() =>
      db.transaction().execute(async (tx) => {
        await insert(tx, [4]);
        await insert(tx, [1]);
      })
    );

    const stream = (from) =>
      from.selectFrom("items").selectAll().where("id", ">", 0).orderBy("id").stream(2);
    // More streams are left early than the pool has connections.
    for (let i = 0; i < 4; i++) for await (const _ of stream(db)) break;
    const streamed = await db.transaction().execute(async (tx) => {
      await insert(tx, [5]);
      return await Array.fromAsync(stream(tx));
    });

    const tables = await db.introspection.getTables();
    return {
      up,
      inserted,
      streamed,
      code: duplicate.code,
      tables,
      down: await migrator.migrateDown(),
    };
  }
  const onPg = (pool) => new PostgresDialect({ pool, cursor: Cursor });
  const onOurs = (pool) => new PostgresDialect({ pool: asPgPool(pool), cursor: PgCursor });
  const { streamed, code } = await besidePg(program, onPg, onOurs);
  assertEquals(streamed, [1, 2, 3, 5].map((id) => ({ id, at: MOMENT })));
  assertEquals(code, "23505");
});

// Not beside `pg`: after an error, the `close()` of pg-cursor can wait for ever.
postgresTest(
  "A stream of Kysely that fails half-way throws, and frees its connection",
  async () => {
    await using pool = new PostgresPool(await cluster.createDatabase(), { max: 1 });
    const db = new Kysely({
      dialect: new PostgresDialect({ pool: asPgPool(pool), cursor: PgCursor }),
    });
    const failing = db.selectFrom(sql`generate_series(1, 5)`.as("id")).select(
      sql`1 / (3 - id)`.as("n"),
    );

    assertEquals((await assertRejects(() => Array.fromAsync(failing.stream(1)))).code, "22012");
    assertEquals((await sql`SELECT 1 AS n`.execute(db)).rows, [{ n: 1 }]);
  },
);

postgresTest("Better Auth migrates, signs up and keeps sessions as on `pg`", async () => {
  // The default hash costs more than all the rest.
  const password = { hash: (text) => text, verify: ({ hash, password }) => hash === password };
  const body = { name: "Ada", email: "ada@example.com", password: "a long password" };

  async function program(database) {
    const options = {
      database,
      baseURL: "http://127.0.0.1",
      secret: crypto.randomUUID(),
      emailAndPassword: { enabled: true, password },
      telemetry: { enabled: false },
      logger: { disabled: true },
    };
    await (await getMigrations(options)).runMigrations();
    const { toBeCreated } = await getMigrations(options);

    const { api } = betterAuth(options);
    await api.signUpEmail({ body });
    const { statusCode } = await assertRejects(() => api.signUpEmail({ body }));
    const signedIn = await api.signInEmail({ body, returnHeaders: true });
    const headers = new Headers({ cookie: signedIn.headers.get("set-cookie").split(";")[0] });
    const { user, session } = await api.getSession({ headers });
    await api.signOut({ headers });
    const after = await api.getSession({ headers });
    return [toBeCreated, statusCode, user.emailVerified, session.expiresAt instanceof Date, after];
  }
  assertEquals(await besidePg(program, (pool) => pool, asPgPool), [
    [],
    422,
    false,
    true,
    null,
  ]);
});

Deno.test("`asPgPool()` offers Kysely no `Client`, which would cancel queries on another server", async () => {
  await using pool = new PostgresPool("postgres://ada@127.0.0.1:1/unused");
  assertEquals(asPgPool(pool, pg).Client, undefined);
});
