// @ts-nocheck Some calls are wrong on purpose.
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { App, validate } from "../web/mod.ts";
import {
  and,
  arrayContained,
  arrayContains,
  arrayOverlaps,
  bigint,
  blob,
  coalesce,
  DatabaseError,
  date,
  desc,
  enumeration,
  eq,
  gt,
  inArray,
  insertSchema,
  instant,
  integer,
  interval,
  isNotNull,
  json,
  lte,
  many,
  max,
  memory,
  not,
  now,
  numeric,
  one,
  or,
  placeholder,
  Schema,
  type Sql,
  sql,
  table,
  tableWith,
  text,
  time,
  timestamp,
  updateSchema,
  uuid,
  varchar,
} from "./mod.ts";
import { databaseTest } from "./testdata/databases.ts";

databaseTest(
  "Days, times, intervals, UUIDs, enums and arrays come back as they were",
  async (db) => {
    const mood = enumeration("sad", "007").databaseType("mood");
    const things = table("things", {
      id: uuid().primaryKey(),
      day: date(),
      clock: time(),
      span: interval(),
      code: varchar(2),
      mood,
      moods: mood.array(),
      codes: varchar(2).array(),
      prices: numeric(4, 2).array(),
      large: bigint().array(),
      documents: json<{ a: number }>().array(),
      early: timestamp({ format: "milliseconds" }),
    });
    await db.createTable(things);
    const row = {
      id: crypto.randomUUID() as string,
      day: "2025-01-15",
      clock: "10:00:00.5",
      span: "P1DT2H",
      code: "😀😀",
      mood: "007" as const,
      moods: ["sad" as const],
      codes: ['"', ","],
      prices: ["1.50"],
      large: [2n ** 63n - 1n],
      documents: [{ a: 1 }],
      early: new Date(1_000),
    };
    assertEquals(await db.insert(things).values({ ...row, prices: ["1.499"] }).returning(), [row]);
    const matches: [Sql, number][] = [
      [gt(things.span, "PT25H"), 1],
      [inArray(things.mood, Array(20).fill("007")), 1],
      [arrayContains(things.codes, [","]), 1],
      [arrayContains(things.codes, [",", "x"]), 0],
      [arrayContained(things.moods, ["sad", "007"]), 1],
      [arrayOverlaps(things.codes, [",", "x"]), 1],
      [arrayOverlaps(things.large, [2n ** 63n - 2n]), 0],
    ];
    for (const [where, rows] of matches) {
      assertEquals(
        await db.select().from(things).where(where).count(),
        rows,
      );
    }
    for (
      const wrong of [
        { day: "2025-02-30" },
        { code: "abc" },
        { codes: ["abc"] },
        { moods: ["x"] },
        { mood: "x" },
      ]
    ) {
      await assertRejects(() => db.update(things).set(wrong as never).all().run(), DatabaseError);
    }
  },
);

databaseTest(
  "Paging by an `instant()` advances by microseconds, and `now()` fits every format",
  async (db) => {
    const events = table("events", {
      at: instant().notNull().default(now()),
      seconds: timestamp({ format: "seconds" }).default(now()),
    });
    await db.createTable(events);
    const [first, second] = ["2025-01-15T10:00:00.000001Z", "2025-01-15T10:00:00.000002Z"];
    await db.insert(events).values([{ at: first }, { at: second }, {
      seconds: new Date("2999-01-01"),
    }]);
    const page = db.select().from(events).where(gt(events.at, first)).orderBy(events.at);
    assertEquals((await page.first())!.at, second);
    await db.update(events).set({ seconds: new Date(0) }).where(lte(events.at, second));
    assertEquals(await db.select().from(events).where(gt(events.seconds, now())).count(), 1);
  },
);

databaseTest(
  "A mapped column converts in rows, conditions, defaults and placeholders",
  async (db) => {
    const path = text().mapped({
      read: (text) => text.split("/"),
      write: (parts) => parts.join("/"),
    });
    const files = tableWith({ casing: "snake_case" })("files", {
      fullPath: path.default(["a", "b"]),
    });
    await db.createTable(files);
    await db.insert(files).values([{}, { fullPath: null }]);
    await db.insert(files).values({ fullPath: placeholder("path") }).prepare().run({
      path: ["c", "d"],
    });
    assertEquals(await db.query(sql`SELECT max(full_path) AS path FROM files`), [{ path: "c/d" }]);
    const inner = db.select().from(files).where(inArray(files.fullPath, Array(9).fill(["a", "b"])))
      .as("inner");
    assertEquals(await db.select().from(inner).where(eq(inner.fullPath, ["a", "b"])).find(), [{
      fullPath: ["a", "b"],
    }]);
    assertEquals(
      await db.select({ last: max(coalesce(files.fullPath, ["x", "y"])) }).from(files).find(),
      [{ last: ["x", "y"] }],
    );
  },
);

databaseTest("A prepared change computes its defaults at each run", async (db) => {
  let calls = 0;
  const rows = table("rows", { n: integer().onUpdateWith(() => ++calls), name: varchar(1) });
  await db.createTable(rows);
  const name = placeholder("name");
  for (const change of [db.insert(rows).values({ name }), db.update(rows).set({ name }).all()]) {
    const prepared = change.prepare();
    await prepared.run({ name: "a" });
    await prepared.run({ name: "b" });
  }
  assertEquals(await db.select({ n: max(rows.n) }).from(rows).find(), [{ n: 4 }]);
});

databaseTest("A prepared change reports a stale version", async (db) => {
  const rows = table("rows", { version: integer() }, (t) => ({ version: t.version }));
  await db.createTable(rows);
  await db.insert(rows).values({ version: 2 });
  const removal = db.delete(rows).all().ifVersion(1).prepare();
  assertEquals((await assertRejects(() => removal.run(), DatabaseError)).code, "stale");
});

const users = table("users", {
  tenant: integer().notNull(),
  id: integer().notNull(),
  name: text(),
  boss: integer(),
});
const posts = table("posts", { tenant: integer(), author: integer(), score: integer() });
const byAuthor = and(eq(posts.tenant, users.tenant), eq(posts.author, users.id));

const blogTest: typeof databaseTest = (name, run) =>
  databaseTest(name, async (db) => {
    await db.createTables(users, posts);
    await db.insert(users).values([
      { tenant: 1, id: 1, name: "Ada" },
      { tenant: 2, id: 1, name: "Bob" },
      { tenant: 1, id: 2, name: "Cy", boss: 1 },
    ]);
    await db.insert(posts).values([
      { tenant: 1, author: 1, score: 3 },
      { tenant: 1, author: 1, score: 5 },
      { tenant: 2, author: 1, score: 9 },
    ]);
    await run(db);
  });

blogTest("`distinctOn()` keeps the first row of each group, in nested objects", async (db) => {
  const best = db.select({ user: { name: users.name, best: { score: posts.score } } }).from(users)
    .leftJoin(posts, byAuthor).distinctOn(users.name).orderBy(desc(posts.score));
  assertEquals(await best.find(), [
    { user: { name: "Cy", best: { score: null } } },
    { user: { name: "Bob", best: { score: 9 } } },
    { user: { name: "Ada", best: { score: 5 } } },
  ]);
  assertEquals(await best.offset(1).count(), 2);
});

blogTest("A lateral join reads the row before it, or is refused", async (db) => {
  const top = db.select().from(posts).where(byAuthor).orderBy(desc(posts.score)).limit(1).as("top");
  const scores = db.select({ score: top.score }).from(users).orderBy(users.name);
  if (db.dialect.name === "sqlite") {
    await assertRejects(() => scores.leftJoinLateral(top).find(), DatabaseError, "no LATERAL");
    return;
  }
  assertEquals(await scores.leftJoinLateral(top).find(), [{ score: 5 }, { score: 9 }, {
    score: null,
  }]);
  assertEquals(await scores.innerJoinLateral(top).count(), 2);
});

blogTest("Relations have composite keys, chosen columns, counts and filters", async (db) => {
  const schema = new Schema({ users, posts }, {
    users: {
      posts: many("posts", { from: ["tenant", "id"], to: ["tenant", "author"] }),
      manager: one("users", { from: ["tenant", "boss"], to: ["tenant", "id"] }),
    },
  });
  const found = await schema.find(db, "users", {
    columns: ["name"],
    orderBy: [users.name],
    count: { posts: true },
    with: {
      posts: { columns: ["score"], orderBy: [desc(posts.score)], limit: 1 },
      manager: { columns: [], count: { posts: gt(posts.score, 3) } },
    },
  });
  assertEquals(found, [
    { name: "Ada", _count: { posts: 2 }, posts: [{ score: 5 }], manager: null },
    { name: "Bob", _count: { posts: 1 }, posts: [{ score: 9 }], manager: null },
    { name: "Cy", _count: { posts: 0 }, posts: [], manager: { _count: { posts: 1 } } },
  ]);
  assertEquals(found[0]!.id, undefined);
  const names = async (where: Sql) =>
    (await schema.find(db, "users", { where })).map(({ name }) => name).sort();
  assertEquals(await names(schema.some("users", "posts", gt(posts.score, 5))), ["Bob"]);
  assertEquals(await names(schema.none("users", "posts")), ["Cy"]);
  assertEquals(await names(schema.every("users", "posts", gt(posts.score, 3))), ["Bob", "Cy"]);
  assertEquals(await names(schema.some("users", "manager", eq(users.name, "Ada"))), ["Cy"]);
  await assertRejects(
    () => schema.find(db, "users", { filter: byAuthor } as never),
    DatabaseError,
    "filter",
  );
});

blogTest("Mistakes that a type check would catch are refused without one", async (db) => {
  const mistakes = [
    () => db.select().from("users" as never).find(),
    () => db.select().from(users).orderBy("name" as never).find(),
    () => db.delete(users).where(isNotNull("boss" as never)),
    () => db.delete(users).where(eq(undefined as never, 1)),
    () => db.delete(users).where(not(and(or(undefined), eq(users.id, 1)))),
    () => db.query("DELETE FROM users" as never),
    () => db.hook("Before" as never, "delete", users, () => {}),
    () => table("t", { id: integer as never }),
    () => table("t", { at: timestamp() }, (t) => ({ softdelete: t.at }) as never),
    () => integer().references(() => users.id, { ondelete: "cascade" } as never),
  ];
  for (const mistake of mistakes) {
    assertEquals(
      (await assertRejects(async () => await mistake(), DatabaseError)).code,
      "bad_query",
      String(mistake),
    );
  }
  assertEquals(await db.select().from(users).count(), 3);
});

Deno.test("`insertSchema()` and `updateSchema()` validate requests", async () => {
  const members = table("members", {
    id: integer().primaryKey(),
    name: varchar(3).notNull(),
    role: enumeration("user").notNull().default("user"),
    born: timestamp(),
    points: bigint(),
    photo: blob(),
  });
  await using db = memory();
  await db.createTable(members);
  const app = new App();
  app.post(
    "/",
    validate(
      { json: insertSchema(members, { omit: ["id"] }) },
      async (c, { json }) => c.json(await db.insert(members).values(json).run()),
    ),
  );
  app.patch(
    "/",
    validate(
      { json: updateSchema(members) },
      async (c, { json }) => c.json(await db.update(members).set(json).all().run()),
    ),
  );
  const faults = async (method: string, body: unknown) => {
    const headers = { "content-type": "application/json" };
    const response = await app.request("/", { method, headers, body: JSON.stringify(body) });
    return (await response.json()).errors?.map(({ path }: { path: string }) => path);
  };
  const wrong = { id: 1, role: "admin", born: "soon", points: 1.5, photo: "?" };
  assertEquals(await faults("POST", wrong), ["id", "name", "role", "born", "points", "photo"]);
  assertEquals(await faults("PATCH", { name: "long", role: null }), ["name", "role"]);
  assertEquals([await faults("PATCH", {}), await faults("POST", [])], [[""], [""]]);
  await faults("POST", { name: "Ada", born: "1970-01-01T01:00:00+01:00", points: "7" });
  await faults("PATCH", { photo: "AQ==" });
  assertEquals(await db.select().from(members).find(), [
    { id: 1, name: "Ada", role: "user", born: new Date(0), points: 7n, photo: Uint8Array.of(1) },
  ]);
  assertThrows(() => insertSchema(members, { omit: ["Role" as never] }), DatabaseError, "Role");
});
