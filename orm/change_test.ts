import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import {
  add,
  alias,
  and,
  type Database,
  DatabaseError,
  eq,
  gt,
  integer,
  not,
  or,
  type Sql,
  sql,
  table,
  text,
  timestamp,
} from "./mod.ts";
import { databaseTest } from "./testdata/databases.ts";

const users = table("users", {
  id: integer().primaryKey(),
  name: text().notNull(),
  age: integer().notNull().default(0),
  team: text(),
});
const teams = table("teams", { name: text().primaryKey(), bonus: integer().notNull() });

async function fill(db: Database): Promise<void> {
  await db.createTables(users, teams);
  await db.insert(users).values([{ name: "Ada", age: 36 }, { name: "Bob", age: 20 }]);
}

const names = async (db: Database) =>
  (await db.select().from(users).orderBy(users.id).find()).map(({ name }) => name);

databaseTest("A change runs when it is awaited, once, and gives its outcome", async (db) => {
  await fill(db);
  const insert = db.insert(users).values({ name: "Cid" });
  assertEquals(await names(db), ["Ada", "Bob"]);
  assertEquals(await insert, 1);
  assertEquals(await insert, 1);
  assertEquals(await names(db), ["Ada", "Bob", "Cid"]);
  assertEquals(await db.update(users).set({ age: 1 }).all(), 3);
  assertEquals(
    await db.update(users).set({ age: 2 }).where(eq(users.name, "Cid")).returning({
      years: users.age,
    }),
    [{ years: 2 }],
  );
  const gone = await db.delete(users).where(eq(users.name, "Cid")).returning();
  assertEquals(gone.map(({ name }) => name), ["Cid"]);
  assertEquals(await db.delete(users).where(eq(users.id, -1)), 0);
  assert(await db.insert(users).values({ name: "Eve" }).catch(() => "failed") === 1);
  await assertRejects(async () => {
    await db.insert(users).values({ name: "Eve", id: 1 });
  }, DatabaseError);
});

databaseTest("An awaited change gives a plain number or array", async (db) => {
  await fill(db);
  // deno-lint-ignore require-await
  const make = async () => db.insert(users).values({ name: "Cid" });
  assertEquals(await make(), 1);
  assertEquals("run" in Number.prototype, false);
  assertEquals(await names(db), ["Ada", "Bob", "Cid"]);

  const rows = await db.update(users).set({ age: 5 }).all().returning();
  assertEquals(rows.find(({ name }) => name === "Ada")?.age, 5);
  assertEquals(Reflect.ownKeys(rows), ["0", "1", "2", "length"]);

  // A transaction's function may return its last change.
  assertEquals(await db.transaction((tx) => tx.delete(users).all().run()), 3);
});

databaseTest(
  "A select stays a select when it is awaited, and says how to get its rows",
  async (db) => {
    await fill(db);
    const select = await db.select().from(users);
    assertEquals((await select.find()).length, 2);
    const rows = select as unknown as { name: string }[];
    for (
      const use of [
        () => rows.length,
        () => rows.map((row) => row.name),
        () => [...rows],
        () => rows[0]!.name,
        () => JSON.stringify(rows),
      ]
    ) assertThrows(use, DatabaseError, "find()");
  },
);

databaseTest("A change whose condition is made of nothing is refused", async (db) => {
  await fill(db);
  const none: (Sql | undefined)[] = [undefined];
  const isEmpty = [
    and(),
    and(...none),
    or(...none),
    and(undefined, and(...none)),
    or(eq(users.id, 1), and(...none)),
    not(or(...none)),
    sql`${and(...none)}`,
  ];
  for (const condition of isEmpty) {
    const refused = async (run: () => PromiseLike<unknown>) => {
      const error = await assertRejects(async () => await run(), DatabaseError, "made of nothing");
      assertEquals(error.code, "bad_query");
    };
    await refused(() => db.delete(users).where(condition));
    await refused(() => db.update(users).set({ age: 0 }).where(condition));
    await assertRejects(
      async () => {
        db.update(users).set({ age: 0 }).where(condition).prepare();
        await Promise.resolve();
      },
      DatabaseError,
    );
  }
  assertThrows(
    () => db.insert(users).values({ name: "x" }).onConflict({ set: { age: 1 }, where: and() }),
    DatabaseError,
    "made of nothing",
  );
  assertThrows(
    () => db.insert(users).values({ name: "x" }).onConflict({ set: { age: 1 }, where: undefined }),
    DatabaseError,
    "leave it out",
  );
  assertEquals(await names(db), ["Ada", "Bob"]);
  // A select gives every row, and what is said beside nothing counts.
  assertEquals(await db.select().from(users).where(and(...none)).count(), 2);
  assertEquals(await db.select().from(users).where(or(...none)).count(), 0);
  assertEquals(await db.delete(users).where(and(eq(users.name, "Bob"), and(...none))), 1);
  assertEquals(await db.delete(users).where(and(...none)).all(), 1);
});

databaseTest("A comparison of JavaScript's is not a condition", async (db) => {
  await fill(db);
  const { id } = users as unknown as { id: number };
  const wrong = (id !== 1) as unknown as Sql;
  for (
    const use of [
      () => db.delete(users).where(wrong),
      () => db.update(users).set({ age: 0 }).where(wrong),
      () => db.select().from(users).where(wrong),
      () => db.select().from(users).having(wrong),
      () => db.select().from(users).innerJoin(teams, wrong),
      () => and(wrong),
      () => or(wrong),
      () => not(wrong),
    ]
  ) assertThrows(use, DatabaseError, "use eq()");
  assertThrows(() => db.delete(users).where("id = 1" as unknown as Sql), DatabaseError);
  assertThrows(
    () => db.update(users).set({ age: 0 }).all().ifVersion(undefined as unknown as number),
    DatabaseError,
    "ifVersion()",
  );
  assertEquals(await names(db), ["Ada", "Bob"]);
});

databaseTest("An insert of nothing is refused, one of no rows inserts none", async (db) => {
  await fill(db);
  await assertRejects(async () => await db.insert(users), DatabaseError, "values()");
  assertThrows(
    () => db.insert(users).values(undefined as unknown as { name: string }),
    DatabaseError,
    "values()",
  );
  assertEquals(await db.insert(users).values([]), 0);
});

databaseTest("Updates and deletes read other tables", async (db) => {
  await fill(db);
  await db.insert(teams).values([{ name: "red", bonus: 5 }, { name: "blue", bonus: 7 }]);
  await db.update(users).set({ team: "red" }).where(eq(users.name, "Ada"));
  await db.update(users).set({ team: "blue" }).where(eq(users.name, "Bob"));
  const raised = await db.update(users).set({ age: add(users.age, teams.bonus) }).from(teams)
    .where(and(eq(users.team, teams.name), gt(teams.bonus, 6))).returning();
  assertEquals(raised, [{ id: 2, name: "Bob", age: 27, team: "blue" }]);
  const others = alias(users, "others");
  const gone = await db.delete(users).using(others)
    .where(and(gt(others.age, users.age), eq(others.name, "Ada"))).returning({ name: users.name });
  assertEquals(gone, [{ name: "Bob" }]);
  // The alias of a table can be changed as the table itself.
  const people = alias(users, "people");
  assertEquals(await db.update(people).set({ age: 1 }).where(eq(people.name, "Ada")), 1);
  assertThrows(() => db.update(users).from(users), DatabaseError, "alias()");
});

databaseTest("Rows that are marked as deleted are not read by a change", async (db) => {
  const lists = table("lists", { id: integer().primaryKey(), gone: timestamp() }, (t) => ({
    softDelete: t.gone,
  }));
  const items = table("items", { id: integer().primaryKey(), list: integer().notNull() });
  await db.createTables(lists, items);
  await db.insert(lists).values([{}, {}]);
  await db.insert(items).values([{ list: 1 }, { list: 2 }]);
  await db.delete(lists).where(eq(lists.id, 1));
  const gone = await db.delete(items).using(lists).where(eq(items.list, lists.id)).returning();
  assertEquals(gone, [{ id: 2, list: 2 }]);
});

databaseTest("An upsert decides by a partial index", async (db) => {
  const seats = table("seats", {
    id: integer().primaryKey(),
    place: text().notNull(),
    state: text().notNull(),
    guest: text(),
  }, (t) => ({
    indexes: [{ columns: [t.place], unique: true, where: eq(t.state, "taken") }],
  }));
  await db.createTables(seats);
  const take = (guest: string) =>
    db.insert(seats).values({ place: "1A", state: "taken", guest }).onConflict({
      columns: [seats.place],
      indexWhere: eq(seats.state, "taken"),
      set: { guest },
    });
  for (const guest of ["a", "b", "c", "d", "e", "f", "g"]) assertEquals(await take(guest), 1);
  assertEquals(await db.select({ guest: seats.guest }).from(seats).find(), [{ guest: "g" }]);
  await assertRejects(
    async () => await db.insert(seats).values({ place: "1A", state: "taken" }),
    DatabaseError,
  );
  if (db.dialect.name === "postgres") {
    const byName = db.insert(teams).values({ name: "red", bonus: 1 })
      .onConflict({ constraint: "teams_pkey", set: { bonus: 9 } });
    await db.createTables(teams);
    await byName.run();
    await byName.run();
    assertEquals(await db.select().from(teams).find(), [{ name: "red", bonus: 9 }]);
  } else {
    await assertRejects(
      async () =>
        await db.insert(teams).values({ name: "red", bonus: 1 }).onConflict({ constraint: "x" }),
      DatabaseError,
      "columns",
    );
  }
});
