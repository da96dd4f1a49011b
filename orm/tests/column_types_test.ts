// @ts-nocheck Some calls are wrong on purpose.
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { App, validate } from "../../web/mod.ts";
import {
  arrayContained,
  arrayContains,
  arrayOverlaps,
  bigint,
  blob,
  coalesce,
  DatabaseError,
  date,
  enumeration,
  eq,
  gt,
  inArray,
  insertSchema,
  instant,
  integer,
  interval,
  json,
  lte,
  max,
  memory,
  now,
  numeric,
  placeholder,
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
} from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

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
    await db.createTables(things);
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
    await db.createTables(events);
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
    }, { keepsOrder: true });
    const files = tableWith({ casing: "snake_case" })("files", {
      fullPath: path.default(["a", "b"]),
    });
    await db.createTables(files);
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
  await db.createTables(rows);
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
  await db.createTables(rows);
  await db.insert(rows).values({ version: 2 });
  const removal = db.delete(rows).all().ifVersion(1).prepare();
  assertEquals((await assertRejects(() => removal.run(), DatabaseError)).code, "stale");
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
  await db.createTables(members);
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
