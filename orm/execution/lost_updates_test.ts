// @ts-nocheck: tests need no type annotations
/** The guard against lost updates, on PostgreSQL and on the engine. */
import { assertEquals, assertRejects } from "@std/assert";
import { until } from "../../_internal/testing/until.ts";
import { systemClock } from "../../_internal/time.ts";
import "../../servers/postgres/mod.ts"; // Without it, the engine needs --allow-read.
import { toHttpError } from "../../web/mod.ts";
import { JobQueue, jobTables } from "../jobs.ts";
import {
  add,
  alias,
  and,
  bigint,
  blob,
  coalesce,
  currentSetting,
  DatabaseError,
  eq,
  excluded,
  gt,
  integer,
  isNull,
  json,
  lt,
  many,
  matchesSetting,
  now,
  numeric,
  one,
  open,
  or,
  outsideTransaction,
  placeholder,
  policy,
  raw,
  real,
  Schema,
  sql,
  table,
  text,
  timestamp,
  view,
} from "../mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";
import { StoppedClock } from "../postgres/_test_waits.ts";
import { Lane } from "./lane.ts";

const users = table("users", {
  id: integer().primaryKey(),
  name: text().unique(),
  credit: integer(),
  team: integer(),
  seenAt: timestamp(),
});
const teams = table("teams", { id: integer().primaryKey() });
const schema = new Schema({ users, teams }, {
  users: { group: one("teams", { from: "team", to: "id" }) },
  teams: { members: many("users", { from: "id", to: "team" }) },
});

const isAda = eq(users.id, 1);
const readAda = (tx) => tx.select().from(users).where(isAda).first();
const setCredit = (tx, credit) => tx.update(users).set({ credit }).where(isAda).run();
const creditOf = async (db) => (await readAda(db)).credit;

/** Waits until a statement of this database waits for a row. */
function untilBlocked(db) {
  const blocked = sql`SELECT 1 FROM pg_locks JOIN pg_stat_activity USING (pid)
    WHERE NOT granted AND datname = current_database()`;
  return until(async () => (await db.query(blocked)).length > 0);
}

/** Registers a test for both servers. `other()` commits a statement from another session. */
function test(name, run) {
  const runOn = async (url) => {
    const statements = [];
    await using db = open(url, { log: ({ text }) => statements.push(text) });
    await db.createTables(users, teams);
    await db.insert(teams).values({ id: 1 }).run();
    await db.insert(users).values([
      { id: 1, name: "Ada", credit: 10, team: 1, seenAt: new Date(0) },
      { id: 2, name: "Alan", credit: 10, team: 1 },
    ]).run();

    const other = (text = "UPDATE users SET credit = credit + 100 WHERE id = 1") =>
      outsideTransaction(() => db.script(text));
    await run({ db, other, statements });
  };
  Deno.test(`${name} (engine)`, () => runOn("engine::memory:"));
  postgresTest(name, async () => await runOn(await cluster.createDatabase()));
}

/** Runs a transaction and undoes it. Returns `"passed"`, or the code of its error. */
async function outcomeOf(db, run, options) {
  const passed = new Error("Undo");
  const error = await assertRejects(() =>
    db.transaction(async (tx) => {
      await run(tx);
      throw passed;
    }, options)
  );
  return error === passed ? "passed" : error.code === "serialization" ? error.code : error;
}

/** Asserts the outcome of each named transaction. */
async function assertOutcomes(db, expected, cases, run = (tx, step) => step(tx)) {
  for (const [name, step] of Object.entries(cases)) {
    assertEquals(await outcomeOf(db, (tx) => run(tx, step)), expected, name);
  }
}

test("`transaction()` fails an update that would erase another's", async ({ db, other }) => {
  const error = await assertRejects(() =>
    db.transaction(async (tx) => {
      const ada = await readAda(tx);
      await other();
      ada.credit -= 3;
      await setCredit(tx, ada.credit);
    }), DatabaseError);

  assertEquals([error.code, error.table, error.column], ["serialization", "users", "credit"]);
  assertEquals(
    error.message,
    "Cannot overwrite users.credit: another transaction has changed it since this one read it. " +
      "Read the row with forUpdate(), let the database compute the value, or give the " +
      'transaction retries. To overwrite it anyway, pass isolation: "read committed"',
  );
  assertEquals(await creditOf(db), 110);
});

test("`toHttpError()` gives a lost update 409, without `Retry-After`", async ({ db, other }) => {
  const error = await assertRejects(() =>
    db.transaction(async (tx) => {
      const credit = await creditOf(tx);
      await other();
      await setCredit(tx, credit - 3);
    }), DatabaseError);
  assertEquals(error.code, "serialization");

  const { status, headers } = toHttpError(error);
  assertEquals(status, 409);
  assertEquals(new Headers(headers).get("retry-after"), null);
});

test("`transaction()` notices a commit that its update has waited for", async ({ db }) => {
  const rival = await db.reserve();
  await rival.script("BEGIN; UPDATE users SET credit = 7 WHERE id = 1");
  const outcome = outcomeOf(db, async (tx) => setCredit(tx, await creditOf(tx) - 3));

  await untilBlocked(db);
  await rival.script("COMMIT");
  rival.release();
  assertEquals(await outcome, "serialization");
});

test("`transaction()` with `retries` keeps each concurrent update", async ({ db }) => {
  const spend = () =>
    db.transaction(async (tx) => setCredit(tx, await creditOf(tx) - 1), { retries: 8 });
  await Promise.all(Array.from({ length: 8 }, spend));
  assertEquals(await creditOf(db), 2);
});

test("`transaction()` guards each way to read a row", async ({ db, other }) => {
  const credit = { credit: users.credit };
  const twin = alias(users, "twin");
  await assertOutcomes(db, "serialization", {
    "all rows": (tx) => tx.select().from(users).find(),
    "a pinned key": (tx) => tx.select(credit).from(users).where(isAda).find(),
    "a pinned unique column": (tx) =>
      tx.select(credit).from(users).where(eq(users.name, "Ada")).find(),
    "a key among conditions": (tx) =>
      tx.select(credit).from(users).where(isAda).where(or(gt(users.team, 0), lt(users.team, 0)))
        .where(sql`length(${users.name}) > 0`).find(),
    "a placeholder": async (tx) => {
      const values = { id: 1 };
      await tx.select(credit).from(users).where(eq(users.id, placeholder("id"))).prepare()
        .first(values);
      values.id = 2;
    },
    "a deadline": (tx) => tx.select().from(users).find({ timeoutMs: 60_000 }),
    "an alias": (tx) => tx.select().from(twin).find(),
    "a join": (tx) => tx.select().from(teams).leftJoin(users, eq(users.team, teams.id)).find(),
    "a subquery": (tx) => tx.select().from(tx.select().from(users).as("inner")).find(),
    "a computed field": (tx) => tx.select({ users, next: add(users.credit, 1) }).from(users).find(),
    "a page": (tx) => tx.select().from(users).page({ limit: 1 }),
    "a savepoint": (tx) => tx.transaction(readAda),
    "a schema": (tx) => schema.first(tx, "users", { where: isAda, columns: ["credit"] }),
    "a relation": (tx) => schema.find(tx, "teams", { with: { members: true } }),
    "a limited relation": (tx) => schema.find(tx, "teams", { with: { members: { limit: 5 } } }),
    "a loaded relation": (tx) => schema.load(tx, "teams", [{ id: 1 }], { members: true }),
    "a key share lock": (tx) => tx.select().from(users).forKeyShare().find(),
  }, async (tx, read) => {
    await read(tx);
    await other();
    await setCredit(tx, 7);
  });
});

test("`transaction()` guards each way to overwrite a row", async ({ db, other }) => {
  const update = (tx) => tx.update(users).set({ credit: 7 });
  const upsert = (tx, credit, rows = { id: 1, credit: 7 }) =>
    tx.insert(users).values(rows).onConflict({ columns: [users.id], set: { credit } });
  await assertOutcomes(db, "serialization", {
    "another key": (tx) => update(tx).where(eq(users.name, "Ada")).run(),
    "all rows": (tx) => update(tx).all().run(),
    "now()": (tx) => update(tx).where(lt(users.seenAt, now())).run(),
    "from()": (tx) => update(tx).from(teams).where(eq(users.team, teams.id)).run(),
    "returning()": (tx) => update(tx).where(isAda).returning().find({ timeoutMs: 60_000 }),
    "an alias": (tx) => tx.update(alias(users, "twin")).set({ credit: 7 }).all().run(),
    "a placeholder": (tx) =>
      tx.update(users).set({ credit: placeholder("n") }).where(eq(users.id, placeholder("id")))
        .prepare().run({ n: 7, id: 1 }),
    "a savepoint": (tx) => tx.transaction((inner) => setCredit(inner, 7)),
    "an upsert": (tx) => upsert(tx, 7).run({ timeoutMs: 60_000 }),
    "excluded()": (tx) => upsert(tx, excluded(users.credit)).run(),
    "a prepared upsert": (tx) =>
      upsert(tx, placeholder("n"), { id: placeholder("id") }).prepare().run({ n: 7, id: 1 }),
    "after an insert": async (tx) => {
      await tx.insert(teams).values({ id: 2 }).run();
      await setCredit(tx, 7);
    },
    "after an update of another row": async (tx) => {
      await update(tx).where(eq(users.id, 2)).run();
      await setCredit(tx, 7);
    },
    "after an update of another column": async (tx) => {
      await tx.update(users).set({ team: 2 }).where(isAda).run();
      await setCredit(tx, 7);
    },
    "after a caught failure": async (tx) => {
      await setCredit(tx, 7).catch(() => {});
      await setCredit(tx, 7);
    },
  }, async (tx, write) => {
    await tx.select().from(users).find();
    await other();
    await write(tx);
  });
});

test("`transaction()` guards keys that the server fills in or pads", async ({ db, other }) => {
  const stock = table("stock", {
    shop: text().notNull().default(currentSetting("app.shop")),
    shelf: integer().notNull().default(1),
    room: text().notNull().default(sql`1 + 1`),
    floor: integer().notNull().defaultWith(() => 3),
    code: text().databaseType("char(8)").notNull(),
    count: integer(),
  }, (t) => ({ primaryKey: [t.code, t.shop, t.shelf, t.room, t.floor] }));
  await db.createTables(stock);
  const red = db.actAs({ settings: { "app.shop": "red" } });
  await red.insert(stock).values({ code: "TEA", count: 1 }).run();

  const set = { count: 2 };
  const columns = [stock.code, stock.shop, stock.shelf, stock.room, stock.floor];
  const key = and(...["TEA", "red", 1, "2", 3].map((value, at) => eq(columns[at], value)));
  await assertOutcomes(red, "serialization", {
    update: (tx) => tx.update(stock).set(set).where(key).run(),
    upsert: (tx) =>
      tx.insert(stock).values({ code: "TEA" })
        .onConflict({ columns, set }).run(),
  }, async (tx, write) => {
    await tx.select().from(stock).find();
    await other("UPDATE stock SET count = count + 100");
    await write(tx);
  });
});

test("`transaction()` does not confuse a row with its child table's", async ({ db }) => {
  await db.script("CREATE TABLE guests () INHERITS (users); INSERT INTO guests (id) VALUES (1)");
  await db.transaction(async (tx) => {
    await tx.select().from(users).find();
    assertEquals(await setCredit(tx, 7), 2);
  });
});

test("`transaction()` guards a row again whose lock a savepoint gave up", async ({ db, other }) => {
  const outcome = await outcomeOf(db, async (tx) => {
    await readAda(tx);
    await outcomeOf(tx, (inner) => setCredit(inner, 8).then(() => readAda(inner)));
    await other();
    await setCredit(tx, 7);
  });
  assertEquals(outcome, "serialization");
});

test("`transaction()` finds a row by a composite key, among many", async ({ db, other }) => {
  const cells = table("cells", { x: bigint(), y: text(), n: integer() }, (t) => ({
    primaryKey: [t.x, t.y],
  }));
  await db.createTables(cells);
  await other("INSERT INTO cells SELECT x, y, 0 FROM generate_series(1, 700) x, upper('a') y");
  await other("INSERT INTO cells SELECT x, 'B', 0 FROM cells");

  const columns = [cells.x, cells.y];
  for (const [changed, expected] of [["A", "passed"], ["B", "serialization"]]) {
    await assertOutcomes(db, expected, {
      update: (tx) => tx.update(cells).set({ n: 0 }).all().run(),
      upsert: (tx) =>
        tx.insert(cells).values({ x: 700n, y: "B" }).onConflict({ columns, set: { n: 0 } }).run(),
    }, async (tx, write) => {
      await tx.select({ n: cells.n }).from(cells).where(and(eq(cells.x, 700n), eq(cells.y, "B")))
        .find();
      await other(`UPDATE cells SET n = n + 1 WHERE x = 700 AND y = '${changed}'`);
      await write(tx);
    });
  }
});

test("`transaction()` lets an update pass that loses nothing", async ({ db, other }) => {
  await assertOutcomes(db, "passed", {
    "an expression": (tx) => setCredit(tx, add(users.credit, 1)),
    "another column": (tx) => tx.update(users).set({ team: 2 }).where(isAda).run(),
    "another row": (tx) => tx.update(users).set({ credit: 7 }).where(gt(users.id, 1)).run(),
    "compare and set": async (tx, credit) => {
      const update = tx.update(users).set({ credit: 7 }).where(isAda);
      assertEquals(await update.where(eq(users.credit, credit)).run(), 0);
    },
    "an upsert that adds": (tx) =>
      tx.insert(users).values({ id: 1 })
        .onConflict({ columns: [users.id], set: { credit: add(users.credit, 1) } }).run(),
  }, async (tx, write) => {
    const credit = await creditOf(tx);
    await other();
    await write(tx, credit);
  });
});

test("`transaction()` is settled only by a second read under a lock", async ({ db, other }) => {
  const credit = { credit: users.credit };
  const rich = view("rich", (query) => query.select(credit).from(users));
  await db.createTables(rich);
  const lock = (tx) => tx.select().from(users).where(isAda).forUpdate().find();
  const joined = (tx) => tx.select().from(teams).innerJoin(users, eq(users.team, teams.id));
  const run = async (tx, readAgain) => {
    await readAda(tx);
    await other();
    await readAgain(tx);
    await setCredit(tx, 7);
  };

  const selects = {
    "the same": (tx) => tx.select().from(users).where(isAda),
    "another key": (tx) => tx.select(credit).from(users).where(eq(users.name, "Ada")),
    "no key": (tx) => tx.select(credit).from(users),
    "an expression": (tx) => tx.select({ n: coalesce(users.credit, 0) }).from(users),
    "a view": (tx) => tx.select().from(rich),
    "a join": joined,
  };
  const after = (read) => (tx, select) => run(tx, () => read(tx, select));
  await assertOutcomes(db, "serialization", selects, after((tx, select) => select(tx).find()));
  await assertOutcomes(db, "passed", selects, after((tx, select) => select(tx).forUpdate().find()));

  await assertOutcomes(db, "serialization", {
    "a union": (tx) => tx.select(credit).from(users).unionAll(tx.select(credit).from(users)).find(),
    "a stream": (tx) => Array.fromAsync(tx.select().from(users).stream()),
    "a relation": (tx) => schema.find(tx, "teams", { with: { members: true } }),
    "raw SQL": (tx) => tx.query(sql`SELECT * FROM users`),
    "a savepoint": (tx) => tx.transaction(readAda),
    "a rollback": (tx) => outcomeOf(tx, readAda),
    "a lock that was rolled back": (tx) => outcomeOf(tx, lock),
    "a lock without a second read": (tx) => tx.query(sql`SELECT pg_advisory_xact_lock(1)`),
    "a second read before the lock": (tx) =>
      readAda(tx).then(() => tx.query(sql`SELECT pg_advisory_xact_lock(1)`)),
    "a second read after a lock was rolled back": (tx) =>
      outcomeOf(tx, lock).then(() => readAda(tx)),
    "a timeout's setting": (tx) => tx.run(sql`SET LOCAL lock_timeout = '9s'`),
    "a lock of another row": (tx) =>
      tx.select().from(users).where(eq(users.id, 2)).forUpdate().find(),
    "a change that is taken back": async (tx) => {
      await readAda(tx);
      await other("UPDATE users SET credit = credit - 100 WHERE id = 1");
    },
  }, run);
  await assertOutcomes(db, "passed", {
    "a savepoint": (tx) => tx.transaction(lock),
    "a lock of a joined table": (tx) => joined(tx).forUpdate({ of: [teams] }).find(),
    "a lock of the parent": (tx) =>
      tx.select().from(teams).forUpdate().find().then(() => readAda(tx)),
    "an advisory lock": (tx) =>
      tx.query(sql`SELECT pg_advisory_xact_lock(1)`).then(() => readAda(tx)),
    "LOCK TABLE": (tx) => tx.run(sql`LOCK TABLE teams`).then(() => readAda(tx)),
    "an update of the row": (tx) => setCredit(tx, add(users.credit, 1)).then(() => readAda(tx)),
    "a lock of one table": (tx) => joined(tx).forUpdate({ of: [users] }).find(),
    "a subquery": (tx) => tx.select().from(tx.select().from(users).forUpdate().as("inner")).find(),
    "raw SQL": (tx) => tx.query(sql`select * from users for update`),
    "returning()": (tx) =>
      tx.update(users).set({ credit: add(users.credit, 1) }).where(isAda).returning().find(),
  }, run);
});

test("`transaction()` guards an upsert whose rows it cannot foresee", async ({ db, other }) => {
  await db.script("CREATE FUNCTION shop() RETURNS text STABLE LANGUAGE sql AS $$ SELECT 'red' $$");
  const parts = {
    rounded: [numeric(5, 2).default(sql`1.0 / 3`)],
    called: [text().default(sql`shop()`)],
    undeclared: [text()],
    generated: [text().generatedAs(sql`lower(name)`, { stored: true })],
    computed: [text(), { part: sql`shop()` }],
    shortened: [timestamp().databaseType("timestamptz(0)"), { part: new Date(1_100) }],
  };
  for (const [kind, [column, given]] of Object.entries(parts)) {
    const t = table(kind, { part: column, name: text(), n: integer() }, (t) => ({
      uniques: [[t.part, t.name]],
    }));
    await db.createTables(t);
    if (kind === "undeclared") await other("ALTER TABLE undeclared ALTER part SET DEFAULT 'red'");
    await db.insert(t).values(["a", "b"].map((name) => ({ ...given, name, n: 1 }))).run();

    for (const [changed, expected] of [["a", "serialization"], ["b", "passed"]]) {
      const outcome = await outcomeOf(db, async (tx) => {
        await tx.select().from(t).find();
        await other(`UPDATE ${kind} SET n = n + 1 WHERE name = '${changed}'`);
        await tx.insert(t).values({ ...given, name: "a" })
          .onConflict({ columns: [t.part, t.name], set: { n: 0 } }).run();
      });
      assertEquals(outcome, expected, kind);
    }
  }
});

test("`transaction()` guards each form of an upsert", async ({ db, other }) => {
  const set = { credit: excluded(users.credit) };
  const upsert = (ids, options = { columns: [users.id] }) => (tx) =>
    tx.insert(users).values(ids.map((id) => ({ id, credit: 7 }))).onConflict({ set, ...options })
      .run();
  const forms = {
    where: upsert([1], { columns: [users.id], where: lt(set.credit, users.credit) }),
    "a comment": upsert([1], { columns: [users.id], where: sql`TRUE -- always` }),
    indexWhere: upsert([1], { columns: [users.id], indexWhere: gt(users.id, 0) }),
    constraint: upsert([1], { constraint: "users_pkey" }),
    "several rows": upsert([3, 2, 1]),
    "a repeated key": upsert([2, 1, 2]),
    "a query": (tx) =>
      tx.insert(users).select(tx.select({ id: teams.id }).from(teams))
        .onConflict({ columns: [users.id], set: { credit: 7 } }).run(),
  };
  const after = (change) => async (tx, write) => {
    await readAda(tx);
    await other(change);
    const [, credit] = await Promise.all([write(tx), creditOf(tx)]);
    assertEquals(credit, 7);
  };
  await assertOutcomes(db, "serialization", forms, after());
  await assertOutcomes(db, "passed", forms, after("UPDATE users SET credit = 0 WHERE id = 2"));
});

test("`transaction()` leaves rows unlocked that an upsert has not read", async ({ db, other }) => {
  await db.transaction(async (tx) => {
    await readAda(tx);
    await tx.insert(users).values({ id: 1 })
      .onConflict({ constraint: "users_pkey", set: { credit: 7 } }).run();
    await other("SELECT 1 FROM users WHERE id = 2 FOR UPDATE NOWAIT");
  });
  assertEquals(await creditOf(db), 7);
});

test("`transaction()` guards a row whose key is fixed by a policy", async ({ db, other }) => {
  const role = `role_${crypto.randomUUID().slice(0, 8)}`;
  const tenantTable = (name, keyOf) =>
    table(name, {
      tenant: text().notNull().default(currentSetting("app.tenant")),
      sku: text().notNull(),
      qty: integer(),
    }, (t) => ({
      primaryKey: keyOf(t),
      policies: [
        policy("own", { using: matchesSetting(t.tenant, "app.tenant") }),
        policy("staff", { using: eq(currentSetting("app.tenant"), "all") }),
      ],
      grants: { [role]: ["select", "insert", "update"] },
    }));
  await db.script(`CREATE ROLE ${role}`);
  const as = (tenant) => db.actAs({ role, settings: { "app.tenant": tenant } });

  const keys = { stock: (t) => [t.tenant, t.sku], quotas: (t) => [t.tenant] };
  for (const [name, keyOf] of Object.entries(keys)) {
    const t = tenantTable(name, keyOf);
    await db.createTables(t);
    await other(`INSERT INTO ${name} VALUES ('red', 'a', 1), ('blue', 'a', -1)`);
    const set = { qty: 0 };
    const reads = [
      (tx) => tx.select({ qty: t.qty }).from(t).where(eq(t.sku, "a")).find(),
      (tx) => tx.select({ sku: t.sku, qty: t.qty }).from(t).find(),
    ];
    const writes = {
      update: (tx) => tx.update(t).set(set).where(gt(t.qty, 0)).run(),
      upsert: (tx) =>
        tx.insert(t).values({ tenant: sql`'red'`, sku: "a" })
          .onConflict({ columns: keyOf(t), set }).run(),
    };
    for (const read of reads) {
      const after = (tenant) => async (tx, write) => {
        await read(tx);
        await other(`UPDATE ${name} SET qty = qty * 2 WHERE tenant = '${tenant}'`);
        await write(tx);
      };
      await assertOutcomes(as("red"), "serialization", writes, after("red"));
      for (const handle of [as("red"), as("all"), db]) {
        await assertOutcomes(handle, "passed", writes, after("blue"));
      }
    }

    const replace = async (tx) => {
      await tx.select({ sku: t.sku, qty: t.qty }).from(t).where(lt(t.qty, 0)).find();
      await tx.delete(t).where(lt(t.qty, 0)).run();
      await writes.update(tx);
    };
    assertEquals(await outcomeOf(db, replace), "passed");
  }
});

test("`transaction()` finds a policy that the model lacks", async ({ db, other }) => {
  const role = `role_${crypto.randomUUID().slice(0, 8)}`;
  const t = table("stock", { tenant: text(), id: integer(), qty: integer() }, (t) => ({
    primaryKey: [t.tenant, t.id],
  }));
  await db.createTables(t);
  await db.script(`CREATE ROLE ${role}; GRANT ALL ON stock TO ${role};
    INSERT INTO stock VALUES ('red', 1, 1), ('blue', 1, 1)`);
  const red = db.actAs({ role, settings: { "app.id": "red" } });
  const outcomeAfter = (tenant) =>
    outcomeOf(red, async (tx) => {
      await tx.select({ qty: t.qty }).from(t).where(eq(t.id, 1)).find();
      await other(`UPDATE stock SET qty = qty + 1 WHERE tenant = '${tenant}'`);
      await tx.update(t).set({ qty: 0 }).where(eq(t.id, 1)).run();
    });
  assertEquals(await outcomeAfter("blue"), "passed");

  await db.script("ALTER TABLE stock ENABLE ROW LEVEL SECURITY");
  for (
    const condition of [
      "tenant = current_setting('app.id')",
      "(SELECT current_setting('app.id')) = stock.tenant AND qty > -1",
      "tenant::varchar = (SELECT pg_catalog.current_setting('app.id'))",
    ]
  ) {
    await db.script(`CREATE POLICY own ON stock USING (${condition})`);
    const outcomes = [await outcomeAfter("red"), await outcomeAfter("blue")];
    assertEquals(outcomes, ["serialization", "passed"], condition);
    await db.script("DROP POLICY own ON stock");
  }
});

test("`transaction()` takes no key for fixed that a policy only tests", async ({ db }) => {
  const role = `role_${crypto.randomUUID().slice(0, 8)}`;
  const t = table("notes", { id: integer().primaryKey(), n: integer() }, (t) => ({
    policies: [
      policy("listed", { using: sql`${t.id} IN (SELECT ${users.id} FROM users)` }),
      policy("joined", { using: sql`EXISTS (SELECT 1 FROM users WHERE ${users.id} = ${t.id})` }),
    ],
  }));
  await db.createTables(t);
  await db.script(`CREATE ROLE ${role}; GRANT ALL ON notes, users TO ${role};
    INSERT INTO notes VALUES (1, 1), (2, 2)`);

  const outcome = await outcomeOf(db.actAs({ role }), async (tx) => {
    await tx.select({ n: t.n }).from(t).where(eq(t.n, 1)).find();
    await tx.delete(t).where(eq(t.n, 1)).run();
    await tx.update(t).set({ n: 0 }).all().run();
  });
  assertEquals(outcome, "passed");
});

const upsertByName = (tx, names, set = { credit: 7 }) =>
  tx.insert(users).values(names.map((name, at) => ({ id: 10 + at, name })))
    .onConflict({ columns: [users.name], set }).run();

test("`transaction()` locks no row ahead of an upsert", async ({ db }) => {
  for (const first of ["Alan", "Abel"]) {
    const rival = await db.reserve();
    await rival.script(`BEGIN; INSERT INTO users (id, name) VALUES (3, '${first}')
      ON CONFLICT (name) DO UPDATE SET team = 1`);
    const outcome = outcomeOf(db, async (tx) => {
      await tx.select().from(users).find();
      await upsertByName(tx, [first, "Ada"]);
    });

    await untilBlocked(db);
    const error = await rival.script("SELECT 1 FROM users WHERE id = 1 FOR UPDATE NOWAIT")
      .then(() => undefined, (error) => error);
    await rival.script("ROLLBACK");
    rival.release();
    assertEquals([error, await outcome], [undefined, "passed"], first);
  }
});

test("`transaction()` locks many rows in the order of the update", async ({ db }) => {
  await db.script("INSERT INTO users (id, credit) SELECT generate_series(1200, 3, -1), 0");
  const rival = await db.reserve();
  await rival.script("BEGIN; SELECT 1 FROM users WHERE id = 50 FOR UPDATE");
  const outcome = outcomeOf(db, async (tx) => {
    await tx.select().from(users).find();
    await tx.update(users).set({ credit: 7 }).all().run();
  });

  await untilBlocked(db);
  const error = await rival.script("SELECT 1 FROM users WHERE id = 3 FOR UPDATE NOWAIT")
    .then(() => undefined, (error) => error);
  await rival.script("ROLLBACK");
  rival.release();
  assertEquals([error, await outcome], [undefined, "passed"]);
});

test("`transaction()` notices a commit that its upsert has waited for", async ({ db }) => {
  const names = ["Abel", "Ada", "Zoe", "Alan"];
  const upsertTeam = (tx) => upsertByName(tx, names, { team: 2 });
  const cases = [
    ["serialization", (tx) => upsertByName(tx, names)],
    ["serialization", (tx) => upsertTeam(tx).then(() => setCredit(tx, 7))],
    ["passed", upsertTeam],
    ["passed", async (tx) => {
      await upsertByName(tx, names).catch(() => {});
      assertEquals((await tx.select().from(users).find()).length, 2);
    }],
  ];
  for (const [expected, write] of cases) {
    const rival = await db.reserve();
    await rival.script("BEGIN; UPDATE users SET credit = credit + 1 WHERE id = 1");
    const outcome = outcomeOf(db, (tx) => tx.select().from(users).find().then(() => write(tx)));

    await untilBlocked(db);
    await rival.script("COMMIT");
    rival.release();
    assertEquals(await outcome, expected, String(write));
  }
});

test("`transaction()` blames an upsert only for the rows it updates", async ({ db, other }) => {
  const t = table("items", {
    id: integer().primaryKey(),
    ean: text().unique(),
    size: numeric(6, 2).unique(),
    qty: integer(),
  });
  await db.createTables(t);
  await db.insert(t).values([{ size: "0.5", qty: 1 }, { ean: "2", size: "1.5", qty: 1 }]).run();
  const upsert = (column, rows, where) => async (tx) => {
    await tx.select().from(t).find();
    await other("UPDATE items SET qty = qty + 1 WHERE id = 1");
    const written = await tx.insert(t).values(rows)
      .onConflict({ columns: [column], set: { qty: 5 }, ...where && { where } })
      .returning({ size: t.size }).find();
    assertEquals(written.length, where ? 0 : [rows].flat().length);
  };

  await assertOutcomes(db, "passed", {
    "no id": upsert(t.id, { qty: 5 }),
    "no key": upsert(t.ean, [{ ean: "2" }, { qty: 5 }]),
    "null": upsert(t.ean, { ean: null }),
    "a decimal": upsert(t.size, { size: "1.5" }),
    "compare and set": upsert(t.id, { id: 1 }, eq(t.qty, 0)),
  });
  await other("ALTER TABLE items ADD UNIQUE NULLS NOT DISTINCT (ean)");
  await assertOutcomes(db, "serialization", {
    "a rounded decimal": upsert(t.size, { size: "0.501" }),
    "NULLS NOT DISTINCT": upsert(t.ean, { ean: null }),
  });
});

test("`transaction()` does not lose sight of a row whose key changes", async ({ db, other }) => {
  const update = (name) => (tx) => tx.update(users).set({ name }).where(isAda).run();
  const upsert = (name) => (tx) =>
    tx.insert(users).values([{ id: 3, name: "Zoe" }, { id: 1, name }])
      .onConflict({ columns: [users.id], set: { name: excluded(users.name) } }).run();
  const run = async (tx, rename) => {
    await tx.select({ credit: users.credit }).from(users).where(eq(users.name, "Ada")).find();
    await other();
    await rename(tx);
  };

  await assertOutcomes(db, "serialization", {
    update: update("Eve"),
    expression: update(sql`upper(name)`),
    upsert: upsert("Eve"),
  }, (tx, rename) => run(tx, rename).then(() => setCredit(tx, 7)));
  await assertOutcomes(db, "passed", { update: update("Ada"), upsert: upsert("Ada") }, run);
});

test("`transaction()` does not take an upsert's trigger for another writer", async ({ db }) => {
  await db.script(`
    CREATE FUNCTION reward() RETURNS trigger LANGUAGE plpgsql
      AS 'BEGIN UPDATE users SET credit = credit + 1 WHERE id = 1; RETURN NEW; END';
    CREATE TRIGGER rewards AFTER INSERT ON users FOR EACH ROW EXECUTE FUNCTION reward();
  `);
  await db.transaction(async (tx) => {
    await readAda(tx);
    await upsertByName(tx, ["Zoe", "Zoe", "Ada"]);
  });
  assertEquals(await creditOf(db), 7);
});

test("`transaction()` guards a row whose key is fixed by `eq()`", async ({ db, other }) => {
  const keys = {
    times: [timestamp(), new Date(0), new Date(1)],
    amounts: [numeric(5, 2), "4", "5"],
    bytes: [blob(), new Uint8Array([1]), new Uint8Array([2])],
    padded: [text().databaseType("char(8)"), "TEA", "RUM"],
  };
  for (const [name, [column, key, otherKey]] of Object.entries(keys)) {
    const t = table(name, { key: column.primaryKey(), n: integer() });
    await db.createTables(t);
    await db.insert(t).values([{ key, n: 1 }, { key: otherKey, n: -1 }]).run();

    const read = (tx) => tx.select({ n: t.n }).from(t).where(eq(t.key, key));
    const save = (change, between) => async (tx) => {
      await read(tx).find();
      await other(`UPDATE ${name} SET n = n * 2 WHERE ${change}`);
      await between?.(tx);
      await tx.update(t).set({ n: 0 }).all().run();
    };
    const lock = (tx) => read(tx).forUpdate().find();
    assertEquals(await outcomeOf(db, save("n > 0")), "serialization", name);
    assertEquals(await outcomeOf(db, save("n < 0")), "passed", name);
    assertEquals(await outcomeOf(db, save("n > 0", lock)), "passed", name);
  }

  const times = table("times", { key: timestamp().primaryKey(), n: integer() });
  const outcome = await outcomeOf(db, async (tx) => {
    const time = new Date(0);
    await tx.select({ n: times.n }).from(times).where(eq(times.key, time)).find();
    time.setTime(1);
    await tx.update(times).set({ n: 0 }).all().run();
  });
  assertEquals(outcome, "passed");
});

test("`transaction()` finds a row by a partial unique index", async ({ db, other }) => {
  const visits = table("visits", { slot: text(), n: integer(), gone: timestamp() }, (t) => ({
    softDelete: t.gone,
    indexes: [{ columns: [t.slot], unique: true, where: isNull(t.gone) }],
  }));
  await db.createTables(visits);
  await other("INSERT INTO visits VALUES ('9:00', 1, NULL), ('9:00', 1, now())");

  const reads = {
    returned: (tx) => tx.select().from(visits).find(),
    pinned: (tx) => tx.select({ n: visits.n }).from(visits).where(eq(visits.slot, "9:00")).find(),
  };
  for (const [changed, expected] of [["NULL", "serialization"], ["NOT NULL", "passed"]]) {
    await assertOutcomes(db, expected, reads, async (tx, read) => {
      await read(tx);
      await other(`UPDATE visits SET n = n + 1 WHERE gone IS ${changed}`);
      await tx.update(visits).set({ n: 0 }).all().run();
    });
  }
});

test("`transaction()` tells rows apart whose key is not enforced", async ({ db, other }) => {
  await other("CREATE TABLE twins (id int, n int); INSERT INTO twins VALUES (1, 1), (1, 2)");
  const twins = table("twins", { id: integer().primaryKey(), n: integer() });
  const read = (tx) => tx.select().from(twins);
  const run = async (tx, step) => {
    await step(tx);
    await tx.update(twins).set({ n: 0 }).where(gt(twins.n, 1)).run();
  };
  const readThen = (next) => (tx) => read(tx).find().then(() => next(tx));

  await assertOutcomes(db, "passed", {
    "both": (tx) => read(tx).orderBy(twins.n).find(),
    "the other": (tx) => read(tx).where(eq(twins.n, 1)).find(),
    "an update": readThen((tx) => tx.update(twins).set({ n: -1 }).where(eq(twins.n, 1)).run()),
    "a delete": readThen((tx) => tx.delete(twins).where(eq(twins.n, 1)).run()),
  }, run);
  const change = readThen(() => other("UPDATE twins SET n = n + 1 WHERE n > 1"));
  await assertOutcomes(db, "serialization", { change }, run);
});

test("`transaction()` is not misled by a function's settings", async ({ db, other }) => {
  await other(`CREATE FUNCTION localize(name text, value text) RETURNS text LANGUAGE sql
    AS 'SELECT set_config(name, value, true)'`);
  const fields = { id: users.id, seenAt: users.seenAt };
  const save = (name, value, between) => async (tx) => {
    await tx.select(fields).from(users).find();
    await tx.query(sql`SELECT localize(${name}, ${value})`);
    await between?.(tx);
    await tx.update(users).set({ seenAt: new Date(5) }).where(isAda).run();
  };

  await assertOutcomes(db, "passed", {
    "a zone": save("TimeZone", "Asia/Tokyo"),
    "a second read": save("TimeZone", "Asia/Tokyo", readAda),
    "a style": save("DateStyle", "German"),
  });
  const change = () => other(`UPDATE users SET "seenAt" = '2020-01-01Z'`);
  assertEquals(await outcomeOf(db, save("TimeZone", "Asia/Tokyo", change)), "serialization");
});

test("`transaction()` does not take its own writes for another's", async ({ db }) => {
  await db.script(`
    CREATE FUNCTION pay() RETURNS int LANGUAGE sql
      AS 'UPDATE users SET credit = credit + 1 RETURNING 1';
    CREATE FUNCTION on_team() RETURNS trigger LANGUAGE plpgsql
      AS 'BEGIN PERFORM pay(); RETURN NEW; END';
    CREATE TRIGGER pays AFTER INSERT ON teams FOR EACH ROW EXECUTE FUNCTION on_team();
    ALTER TABLE users ADD FOREIGN KEY (team) REFERENCES teams ON DELETE SET NULL;
  `);
  await assertOutcomes(db, "passed", {
    "an update": (tx) => setCredit(tx, 8),
    "raw SQL": (tx) => tx.run(sql`UPDATE users SET credit = 8`),
    "a function": (tx) => tx.select({ paid: sql`pay()` }).find(),
    "a trigger": (tx) => tx.insert(teams).values({ id: 2 }).run(),
    "a cascade": (tx) => tx.delete(teams).all().run(),
    "a savepoint": (tx) => tx.transaction((inner) => setCredit(inner, 8)),
    "a rollback": (tx) =>
      outcomeOf(tx, async (inner) => {
        await setCredit(inner, 8);
        await inner.transaction(readAda);
      }),
    "a rollback in raw SQL": async (tx) => {
      await tx.run(sql`SAVEPOINT mine`);
      await setCredit(tx, 8);
      await readAda(tx);
      await tx.run(sql`ROLLBACK TO mine`);
    },
    "a new row": async (tx) => {
      await tx.delete(users).where(isAda).run();
      await tx.insert(users).values({ id: 1, credit: 8 }).run();
    },
  }, async (tx, write) => {
    await readAda(tx);
    await write(tx);
    await readAda(tx);
    await tx.update(users).set({ credit: 7, team: null }).where(isAda).run();
  });
});

test("`transaction()` compares stored values, whatever the program gets", async ({ db, other }) => {
  const things = table("things", {
    id: integer().primaryKey(),
    at: timestamp(),
    ratio: real(),
    price: numeric(),
    data: json(),
    bytes: blob(),
    big: bigint(),
  });
  await other(`
    CREATE TABLE things (id int8 PRIMARY KEY, at timestamptz, ratio float4, price numeric,
      data json, bytes bytea, big int8);
    INSERT INTO things VALUES (1, '2020-01-01 00:00:00.123456Z', 0.1, 'NaN', '{"a":  1.10}', 'ab', 1)
  `);
  const save = (change, between) => async (tx) => {
    const row = await tx.select().from(things).first();
    row.bytes.fill(0);
    row.data.a = 2;
    await other(`UPDATE things SET ${change}`);
    await between?.(tx);
    await tx.update(things).set({ ...row, price: "1" }).all().run();
  };

  await assertOutcomes(db, "passed", {
    "first": save("id = 1"),
    "with prepared statements": save("id = 1"),
    "another time zone": save("id = 1", (tx) => tx.run(sql`SET LOCAL TIME ZONE 'Asia/Tokyo'`)),
  });
  await assertOutcomes(db, "serialization", {
    at: save("at = at + interval '1 microsecond'"),
    ratio: save("ratio = 0.2"),
    data: save(`data = '{"a": 3}'`),
    bytes: save("bytes = 'ac'"),
    big: save("big = NULL"),
  });
});

test("`transaction()` lets a timestamp move to the current time", async ({ db, other }) => {
  const stamp = (id, make) => async (tx) => {
    await tx.select().from(users).find();
    await other(`UPDATE users SET "seenAt" = clock_timestamp() WHERE id = ${id}`);
    await tx.update(users).set({ seenAt: make() }).where(eq(users.id, id)).run();
  };
  assertEquals(await outcomeOf(db, stamp(1, () => new Date())), "passed");
  assertEquals(await outcomeOf(db, stamp(1, () => new Date(1_000))), "serialization");
  // It was NULL, as that of a coupon which both transactions took for unused.
  assertEquals(await outcomeOf(db, stamp(2, () => new Date())), "serialization");
});

test("`transaction()` leaves a version's conflict to the version", async ({ db, other }) => {
  const notes = table("notes", { id: integer().primaryKey(), n: integer(), v: integer() }, (t) => ({
    version: t.v,
  }));
  await db.createTables(notes);
  await db.insert(notes).values({ id: 1, n: 0, v: 1 }).run();

  const error = await outcomeOf(db, async (tx) => {
    const note = await tx.select().from(notes).first();
    await other("UPDATE notes SET n = 1, v = 2");
    await tx.update(notes).set({ ...note, n: 5 }).all().run();
  });
  assertEquals(error.code, "stale");
});

test("`transaction()` needs no rights but those of its statements", async ({ db, other }) => {
  const role = `role_${crypto.randomUUID().slice(0, 8)}`;
  await db.script(`
    CREATE ROLE ${role};
    GRANT SELECT (id, credit), UPDATE (credit) ON users TO ${role};
    CREATE FUNCTION pay() RETURNS void LANGUAGE sql SECURITY DEFINER
      AS 'UPDATE users SET credit = credit + 1';
  `);
  const spend = (between) => async (tx) => {
    await tx.select({ credit: users.credit }).from(users).where(isAda).find();
    await between(tx);
    await setCredit(tx, 7);
  };

  const narrow = db.actAs({ role });
  assertEquals(await outcomeOf(narrow, spend(() => other())), "serialization");
  await narrow.transaction(spend((tx) => tx.run(sql`SELECT pay()`)));
  assertEquals(await creditOf(db), 7);
});

test("`job.transaction()` runs again rather than lose an update", async ({ db, other }) => {
  await db.createTables(...jobTables());
  const jobs = new JobQueue();
  const finished = Promise.withResolvers();
  const mail = jobs.define("mail", { run() {} });
  const credits = [];
  const spend = jobs.define("spend", {
    run: (_input, job) =>
      job.transaction(async (tx) => {
        credits.push(await creditOf(tx));
        if (credits.length === 1) await other();
        await mail.enqueue(tx);
        await setCredit(tx, credits.at(-1) - 3);
      }).then(finished.resolve, finished.reject),
  });

  await spend.enqueue(db);
  await using _worker = await jobs.start(db);
  await finished.promise;
  assertEquals([credits, await creditOf(db)], [[10, 110], 107]);
});

test("`transaction()` with an isolation level adds nothing", async ({ db, other }) => {
  await db.transaction(async (tx) => {
    await readAda(tx);
    await other();
    await setCredit(tx, 7);
  }, { isolation: "read committed" });
  assertEquals(await creditOf(db), 7);
});

test("`transaction()` checks only rows that it read without a lock", async ({ db, statements }) => {
  const countOf = async (...steps) => {
    statements.length = 0;
    await db.transaction(async (tx) => {
      for (const step of steps) await step(tx);
    });
    return statements.length - steps.length;
  };
  const write = (tx) => setCredit(tx, 7);
  const lock = (tx) => tx.select().from(users).where(isAda).forUpdate().find();
  const readAlan = (tx) => tx.select().from(users).where(eq(users.id, 2)).find();

  assertEquals(await countOf(readAda, readAda), 0);
  assertEquals(await countOf(write, write), 0);
  assertEquals(await countOf(lock, write), 0);
  assertEquals(await countOf(readAlan, write), 0);
  // Only the first check asks the catalog.
  assertEquals(await countOf(readAda, write, write), 2);
  assertEquals(await countOf(readAda, write, write), 1);
  // Only a transaction's first upsert locks the table and looks for triggers.
  const upsert = (id) => (tx) => upsertById(tx, id);
  assertEquals(await countOf(readAda, upsert(3), upsert(4), upsert(1)), 3);
});

test("`transaction()` writes through a view whose rows cannot be locked", async ({ db }) => {
  await db.script(`
    CREATE VIEW credits AS SELECT DISTINCT id, credit FROM users;
    CREATE FUNCTION store() RETURNS trigger LANGUAGE plpgsql
      AS 'BEGIN UPDATE users SET credit = NEW.credit WHERE id = OLD.id; RETURN NEW; END';
    CREATE TRIGGER store INSTEAD OF UPDATE ON credits FOR EACH ROW EXECUTE FUNCTION store();
  `);
  const credits = table("credits", { id: integer().primaryKey(), credit: integer() });

  await db.transaction(async (tx) => {
    await tx.select().from(credits).find();
    await tx.update(credits).set({ credit: 7 }).where(eq(credits.id, 1)).run();
  });
  assertEquals(await creditOf(db), 7);
});

test("`transaction()` does not call a condition's function twice", async ({ db }) => {
  await db.script("CREATE SEQUENCE calls");
  await db.transaction(async (tx) => {
    await readAda(tx);
    await tx.update(users).set({ credit: 7 }).where(sql`id = (SELECT nextval('calls'))`).run();
  });
  assertEquals(await creditOf(db), 7);
});

test("`transaction()` keeps the order of calls that are not awaited", async ({ db }) => {
  await assertOutcomes(db, "passed", {
    select: creditOf,
    savepoint: (tx) => tx.transaction(creditOf),
    stream: async (tx) =>
      (await Array.fromAsync(tx.queryStream(sql`SELECT credit FROM users ORDER BY id`)))[0].credit,
  }, async (tx, read) => {
    await readAda(tx);
    const results = await Promise.all([setCredit(tx, 8), setCredit(tx, 7), read(tx)]);
    assertEquals(results, [1, 1, 7]);
  });

  await outcomeOf(db, async (tx) => {
    await readAda(tx);
    setCredit(tx, 7);
  });
  assertEquals(await creditOf(db), 10);
});

test("`transaction()` ends a check at the update's deadline", async ({ db }) => {
  const rival = await db.reserve();
  await rival.script("BEGIN; UPDATE users SET credit = 7 WHERE id = 1");
  const controller = new AbortController();
  const outcome = outcomeOf(db, async (tx) => {
    await readAda(tx);
    await tx.update(users).set({ credit: 7 }).where(isAda).run({ signal: controller.signal });
  });

  await untilBlocked(db);
  controller.abort();
  const { code } = await outcome;
  rival.release();
  assertEquals(code, "aborted");
});

test("`transaction()` lets any number of statements wait behind a check", async ({ db }) => {
  await db.transaction(async (tx) => {
    await readAda(tx);
    const pings = () => Array.from({ length: 10_001 }, () => tx.ping());
    await Promise.all([setCredit(tx, 7), ...pings()]);
  });
  assertEquals(await creditOf(db), 7);
});

Deno.test("`Lane` lets a statement wait behind a check beyond the timeout", async () => {
  using clock = new StoppedClock();
  systemClock.monotonic = systemClock.now; // The stopped clock restores it.
  const lane = new Lane(1_000);
  await lane.acquire(undefined, true);
  const waiting = lane.acquire();
  clock.advance(5_000);
  lane.release();
  await waiting;
  assertEquals([lane.held, lane.isSending], [true, false]);
});

test("`transaction()` still guards after large values were read", async ({ db, other }) => {
  const outcome = await outcomeOf(db, async (tx) => {
    await readAda(tx);
    const large = tx.select({ id: teams.id, large: raw("repeat('x', 4 << 20)") }).from(teams);
    for (let count = 0; count < 9; count++) await large.find();
    await other();
    await setCredit(tx, 7);
  });
  assertEquals(outcome, "serialization");
});

test("`transaction()` notices a change under a lock that the rival ignores", async ({ db, other }) => {
  const outcome = await outcomeOf(db, async (tx) => {
    await readAda(tx);
    await tx.query(sql`SELECT pg_advisory_xact_lock(1)`);
    await readAda(tx);
    await other();
    await readAda(tx);
    await setCredit(tx, 7);
  });
  assertEquals(outcome, "serialization");
});

test("`transaction()` compares long values under long keys", async ({ db, other }) => {
  const pages = table("pages", { url: text().primaryKey(), body: text() });
  await db.createTables(pages);
  await other(
    "INSERT INTO pages SELECT repeat('u', 50) || generate_series(1, 1100), repeat('b', 99)",
  );
  for (const [body, expected] of [["body", "passed"], ["body || 'c'", "serialization"]]) {
    const outcome = await outcomeOf(db, async (tx) => {
      await tx.select().from(pages).find();
      await other(`UPDATE pages SET body = ${body} WHERE url LIKE '%u1100'`);
      await tx.update(pages).set({ body: "" }).all().run();
    });
    assertEquals(outcome, expected, body);
  }
});

test("`transaction()` fails the second of two writes of one value", async ({ db, other }) => {
  const earlier = new Date(Date.now() - 60_000);
  await assertOutcomes(db, "serialization", {
    "an equal value": async (tx) => {
      await other("UPDATE users SET credit = 7");
      await setCredit(tx, 7);
    },
    "a time from before the transaction": async (tx) => {
      await other(`UPDATE users SET "seenAt" = now()`);
      await tx.update(users).set({ seenAt: earlier }).where(isAda).run();
    },
  }, (tx, write) => readAda(tx).then(() => write(tx)));
});

Deno.test("`open()` takes the defaults of `isolation` and `retries`", async () => {
  await using db = open("engine::memory:", { isolation: "serializable", retries: 2 });
  const levelOf = async (tx) => (await tx.run(sql`SHOW transaction_isolation`)).rows[0][0];
  assertEquals(await db.transaction(levelOf), "serializable");
  assertEquals(
    await db.actAs({ settings: { "app.id": "1" } }).transaction(levelOf),
    "serializable",
  );
  assertEquals(await db.transaction(levelOf, { isolation: "read committed" }), "read committed");

  for (const [options, expected] of [[{}, 3], [{ retries: 0 }, 1]]) {
    let attempts = 0;
    await assertRejects(() =>
      db.transaction(() => {
        attempts++;
        throw new DatabaseError("serialization", "Again");
      }, options)
    );
    assertEquals(attempts, expected);
  }
});

const ADD_TRIGGER = `CREATE FUNCTION positive() RETURNS trigger LANGUAGE plpgsql
  AS $$ BEGIN NEW.id = abs(NEW.id); RETURN NEW; END $$;
  CREATE TRIGGER positive BEFORE INSERT ON users FOR EACH ROW EXECUTE FUNCTION positive()`;
const upsertById = (tx, id, set = { credit: 7 }) =>
  tx.insert(users).values({ id }).onConflict({ columns: [users.id], set }).run();

test("`transaction()` guards an upsert whose key a new trigger changes", async ({ db, other }) => {
  const upsertAfterRace = (id) => async (tx) => {
    await readAda(tx);
    await other();
    await upsertById(tx, id);
  };
  await assertOutcomes(db, "passed", { "no trigger": upsertAfterRace(-1) });

  await db.script(ADD_TRIGGER);
  await assertOutcomes(db, "serialization", {
    first: upsertAfterRace(-1),
    later: upsertAfterRace(-1),
  });
  await assertOutcomes(db, "passed", { "another row": upsertAfterRace(-2) });
});

test("`transaction()` notices a trigger that its upsert has waited for", async ({ db, other }) => {
  const rival = await db.reserve();
  const outcome = await outcomeOf(db, async (tx) => {
    await readAda(tx);
    await outcomeOf(tx, (inner) => upsertById(inner, 3));
    await other();
    await outsideTransaction(() => rival.script(`BEGIN; ${ADD_TRIGGER}`));
    const commit = () => untilBlocked(db).then(() => rival.script("COMMIT"));
    await Promise.all([upsertById(tx, -1), outsideTransaction(commit)]);
  });
  rival.release();
  assertEquals(outcome, "serialization");
});

test("`transaction()` has failed after the server has refused an upsert", async ({ db }) => {
  const set = { name: "Alan" };
  const upserts = {
    first: (tx) => upsertById(tx, 1, set),
    later: (tx) => upsertById(tx, 1, set),
    "several rows": (tx) => upsertByName(tx, ["Ada", "Zoe"], set),
  };
  for (const [name, upsert] of Object.entries(upserts)) {
    const error = await outcomeOf(db, async (tx) => {
      await readAda(tx);
      await assertRejects(() => tx.transaction(upsert), DatabaseError);
      assertEquals((await assertRejects(() => upsert(tx))).sqlState, "23505");
      await readAda(tx);
    });
    assertEquals(error.sqlState, "25P02", name);
  }
});

test("`transaction()` has failed after a deadline has cancelled an upsert", async ({ db }) => {
  const rival = await db.reserve();
  await rival.script("BEGIN; UPDATE users SET credit = 8 WHERE id = 1");
  const controller = new AbortController();
  const outcome = outcomeOf(db, async (tx) => {
    await readAda(tx);
    const upsert = tx.insert(users).values([{ id: 2 }, { id: 1 }])
      .onConflict({ columns: [users.id], set: { credit: 7 } });
    assertEquals(
      (await assertRejects(() => upsert.run({ signal: controller.signal }))).code,
      "aborted",
    );
    await readAda(tx);
  });

  await untilBlocked(db);
  controller.abort();
  const { sqlState } = await outcome;
  rival.release();
  assertEquals(sqlState, "25P02");
});

test("`transaction()` guards an upsert of a query's values", async ({ db, other }) => {
  const outcome = await outcomeOf(db, async (tx) => {
    await readAda(tx);
    await other();
    await tx.insert(users).select(tx.select({ id: teams.id, credit: teams.id }).from(teams))
      .onConflict({ columns: [users.id], set: { credit: excluded(users.credit) } }).run();
  });
  assertEquals(outcome, "serialization");
});
