// @ts-nocheck: this is code that the types refuse, and `deno run` does not
/** Code that was written for drizzle means the same here, or fails with a message that says what to write. */
import { assertEquals, assertRejects, assertStringIncludes, assertThrows } from "@std/assert";
import * as orm from "../mod.ts";
import { introspect } from "../migrations.ts";
import { databaseTest } from "../testdata/databases.ts";

const { bigint, blob, count, date, eq, integer, interval, memory, numeric, sql } = orm;
const { table, tableWith, text, time, timestamp, uuid, varchar } = orm;

const users = table("users", { id: integer().primaryKey(), name: text() });

databaseTest("a column's first argument is its name in the database", async (db) => {
  const people = tableWith({ casing: "snake_case" })("people", {
    fullName: text("legal_name").notNull(),
    code: varchar("short_code", { length: 3 }),
    price: numeric("cost", { precision: 5, scale: 2 }),
    seenAt: timestamp("seen", { withTimezone: true }),
  });
  await db.createTables(people);
  await db.insert(people).values({ fullName: "Ada", code: "abc", price: "1.005" });
  const [row] = await db.query(sql`SELECT * FROM people`);
  assertEquals(Object.keys(row), ["legal_name", "short_code", "cost", "seen"]);
  assertEquals(await db.select().from(people).find(), [
    { fullName: "Ada", code: "abc", price: "1.01", seenAt: null },
  ]);
});

Deno.test("every type of column takes a name, and is otherwise the same", () => {
  const types = "integer bigint real numeric text boolean timestamp instant date time interval " +
    "uuid blob json dynamic";
  for (const type of types.split(" ")) {
    assertEquals(orm[type]("x").definition, orm[type]().named("x").definition, type);
  }
});

Deno.test("options that mean the same here are accepted", () => {
  const pairs = [
    [integer({ mode: "number" }), integer()],
    [bigint({ mode: "bigint" }), bigint()],
    [text({ enum: ["a"], length: 3, mode: "text" }), text()],
    [varchar({ length: 3, enum: ["a"] }), varchar(3)],
    [numeric({ precision: 4 }), numeric(4)],
    [numeric({ precision: 4, scale: 1, mode: "string" }), numeric(4, 1)],
    [timestamp({ withTimezone: true, mode: "date", precision: 3 }), timestamp()],
    [timestamp("t", { format: "seconds" }), timestamp({ format: "seconds" }).named("t")],
    [date({ mode: "string" }), date()],
    [blob({ mode: "buffer" }), blob()],
    [integer().primaryKey({ autoIncrement: true }), integer().primaryKey()],
    [text().unique("users_name_unique"), text().unique()],
    [["a"].map(text)[0], text()],
  ];
  for (const [ported, ours] of pairs) assertEquals(ported.definition, ours.definition);
});

Deno.test("an option that would change a column's values is refused with what to write", () => {
  const cases = [
    [() => integer({ mode: "boolean" }), "Write boolean()"],
    [() => integer("at", { mode: "timestamp" }), 'timestamp({ format: "seconds" })'],
    [() => integer({ mode: "timestamp_ms" }), 'timestamp({ format: "milliseconds" })'],
    [() => bigint({ mode: "number" }), "Write integer()"],
    [() => numeric({ mode: "number" }), ".mapped("],
    [() => text({ mode: "json" }), "Write json()"],
    [() => blob({ mode: "json" }), "Write json()"],
    [() => date({ mode: "date" }), ".mapped("],
    [() => timestamp({ mode: "string" }), "Write instant()"],
    [() => timestamp({ withTimezone: false }), ".databaseType("],
    [() => timestamp({ precision: 6 }), ".databaseType("],
    [() => time({ withTimezone: true }), ".databaseType("],
    [() => interval({ fields: "day" }), ".databaseType("],
    [() => text({ colour: "red" }), 'unknown option "colour"'],
    [() => text(5), "must be an object"],
    [() => varchar("name"), "or write text()"],
    [() => integer().primaryKey({ onConflict: "ignore" }), 'unknown option "onConflict"'],
    [() => text().unique("key", { nulls: "not distinct" }), "migration"],
    [() => table("t", (t) => ({ id: t.integer() })), "an object of columns"],
    [() => table("t", { a: text() }, (t) => [t.a]), "{ primaryKey: ["],
    [() => tableWith({})("t", { a: text() }, (t) => [t.a]), "{ primaryKey: ["],
    [() => tableWith({})("t", (t) => ({ id: t.integer() })), "an object of columns"],
  ];
  for (const [declare, advice] of cases) assertThrows(declare, orm.DatabaseError, advice);
});

Deno.test("a method that is missing here says what to write", async () => {
  await using db = memory();
  const cases = [
    [() => timestamp().defaultNow(), ".default(now())"],
    [() => uuid().defaultRandom(), "crypto.randomUUID()"],
    [() => text().$defaultFn(() => "a"), ".defaultWith("],
    [() => sql`0`.mapWith(Boolean), ".reads("],
    [() => count().as("n"), "its key in select()"],
    [() => sql.raw("1"), "import raw()"],
    [() => db.$count(users), ".count()"],
    [() => db.selectDistinct(), ".distinct()"],
    [() => db.selectFrom("users"), "db.select().from("],
    [() => db.select().from(users).get(), "first()"],
    [() => db.select().from(users).execute(), "find()"],
    [() => db.select().from(users).for("update"), "forUpdate()"],
    [() => db.select().from(users).prepare("all").execute({}), "find(values)"],
    [() => db.delete(users).limit(1), "inArray("],
    [() => db.update(users).leftJoin(users), "from() or using()"],
    [() => db.insert(users).values({}).onConflictDoNothing(), "onConflict({})"],
    [() => db.update(users).set({ name: "a" }).get(), "first()"],
  ];
  for (const [call, advice] of cases) assertThrows(call, TypeError, advice);
  assertThrows(() => db.select().from(users).at(0), orm.DatabaseError, "call find()");
  await db.transaction((tx) => {
    assertThrows(() => tx.rollback(), TypeError, "throw an error");
    return Promise.resolve();
  });
});

Deno.test("`all()` after a condition, which runs a change in drizzle, keeps the condition", async () => {
  await using db = memory();
  await db.createTables(users);
  await db.insert(users).values([{ name: "Ada" }, { name: "Alan" }]);
  const deleted = await db.delete(users).where(eq(users.id, 1)).returning().all();
  assertEquals(deleted, [{ id: 1, name: "Ada" }]);
});

databaseTest("an error's `cause` has the database's own code", async (db) => {
  await db.createTables(users);
  await db.insert(users).values({ id: 1 });
  const { code, cause } = await assertRejects(() => db.insert(users).values({ id: 1 }).run());
  assertEquals(code, "unique");
  if (db.dialect.name === "sqlite") return assertEquals(cause.errcode, 1555);
  assertEquals([cause.code, cause.constraint], ["23505", "users_pkey"]);
  assertStringIncludes(cause.stack, "violates unique constraint");
});

databaseTest("an index takes an order, and an expression if it has a name", async (db) => {
  const peopleWith = (key: typeof orm.lower | typeof orm.desc, name?: string) =>
    table("people", { email: text() }, (t) => ({
      indexes: [{ columns: [key(t.email)], ...name && { name } }],
    }));
  await assertRejects(
    () => db.createTables(peopleWith(orm.lower)),
    orm.DatabaseError,
    "needs a name",
  );
  for (const people of [peopleWith(orm.desc), peopleWith(orm.lower, "by_email")]) {
    await db.createTables(people);
    assertEquals((await introspect(db)).tables.get("people")!.indexes.size, 1);
    await db.script("DROP TABLE people");
  }
});
