// Slow: it walks through many orders, also on the SQL engine.
import { assert, assertEquals, assertRejects } from "@std/assert";
import { Random } from "../../_internal/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import * as orm from "../mod.ts";
import { asc, count, DatabaseError, desc, eq, integer, sql, table, text } from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

/** A column of each kind, with a few values so that many rows are equal. */
const KINDS = {
  whole: [integer(), [-1, 2, 10]],
  big: [orm.bigint(), [2n ** 62n, 2n ** 62n + 1n, -5n]],
  real: [orm.real(), [0.1, 0.1 + 0.2, 0.3, -1e300]],
  decimal: [orm.numeric(), ["9.5", "10.25", "-3", "9.50"]],
  words: [text(), ["", "a", "B", "é", "😀", "'\"\\"]],
  short: [orm.varchar(3), ["a", "a ", "b"]],
  id2: [orm.uuid(), ["0".repeat(32), "f".repeat(32)]],
  flag: [orm.boolean(), [true, false]],
  at: [orm.timestamp(), [new Date(0), new Date(1), new Date(2e12)]],
  seconds: [orm.timestamp({ format: "seconds" }), [new Date(0), new Date(9000), new Date(10000)]],
  instant: [orm.instant(), ["2020-01-01T00:00:00.000001Z", "2020-01-01T00:00:00.000002Z"]],
  day: [orm.date(), ["2020-01-02", "1999-12-31"]],
  time: [orm.time(), ["09:00:00", "10:00:00.5"]],
  span: [orm.interval(), ["PT9H", "PT10H", "P1D"]],
  bytes: [orm.blob(), [new Uint8Array(0), new Uint8Array([0]), new Uint8Array([255, 1])]],
  json: [orm.json(), [{ a: 1 }, { a: 2 }, [1]]],
  label: [orm.enumeration("low", "high"), ["low", "high"]],
  list: [integer().array(), [[1], [1, 2], []]],
  mapped: [
    integer().mapped({ read: (n) => `#${n}`, write: (s: string) => +s.slice(1) }, {
      keepsOrder: true,
    }),
    [
      "#9",
      "#10",
    ],
  ],
  always: [integer().notNull(), [1, 2]],
} as unknown as Record<string, [orm.ColumnBuilder<unknown, "optional">, unknown[]]>;

const things = table("things", {
  id: integer().primaryKey(),
  ...Object.fromEntries(Object.entries(KINDS).map(([name, [column]]) => [name, column])),
});
const users = table("users", { id: integer().primaryKey(), name: text().notNull() });
const posts = table("posts", { id: integer().primaryKey(), authorId: integer(), title: text() });
const schema = new orm.Schema({ users, posts }, {
  users: { posts: orm.many("posts", { from: "id", to: "authorId" }) },
  posts: { author: orm.one("users", { from: "authorId", to: "id" }) },
});

async function fillBlog(db: orm.Database) {
  await db.createTables(users, posts);
  await db.insert(users).values(["Ada", "Bob", "Ada", "Cy"].map((name) => ({ name })));
  const authors = [1, 1, 2, null, 3, 1, 3];
  await db.insert(posts).values(authors.map((authorId, at) => ({ authorId, title: `t${at % 3}` })));
}

/** Reads all pages forward, checks that they come again backward, and returns their rows. */
async function walk<Row>(
  read: (options: orm.PageOptions) => Promise<orm.Page<Row>>,
  limit: number,
): Promise<Row[]> {
  const pages = [await read({ limit })];
  assertEquals(pages[0]!.previous, null);
  while (pages.at(-1)!.next !== null) {
    assert(pages.length < 100, "The pages do not end");
    pages.push(await read({ limit, after: pages.at(-1)!.next }));
  }
  for (let at = pages.length - 1; at > 0; at--) {
    assertEquals(await read({ limit, before: pages[at]!.previous }), pages[at - 1]);
  }
  return pages.flatMap((page) => page.rows);
}

async function checkOrders(db: orm.Database, seed: number): Promise<void> {
  const random = new Random(seed);
  const pick = <T>(items: readonly T[]) => random.pick(items);
  const names = Object.keys(KINDS);
  const valueOf = (name: string) => pick([...KINDS[name]![1], ...name === "always" ? [] : [null]]);
  await db.insert(things).values(
    Array.from(
      { length: 16 },
      () => Object.fromEntries(names.map((name) => [name, valueOf(name)])),
    ),
  );

  const orderOf = (name: string) => {
    const order = pick([asc, desc])((things as unknown as Record<string, orm.Sql>)[name]!);
    return pick([order, order.nullsFirst(), order.nullsLast()]);
  };
  for (const first of names) {
    for (const chosen of [[first], [pick(names), first, pick(names)]]) {
      const orders = chosen.map(orderOf);
      const query = db.select().from(things).orderBy(...orders);
      const tie = orders.at(-1)!.direction === "ASC" ? asc(things.id) : desc(things.id);
      const expected = await query.orderBy(...orders, tie).find();
      assertEquals(expected.length, 16);
      assertEquals(
        await walk((options) => query.page(options), pick([2, 5])),
        expected,
        `${chosen}`,
      );
    }
  }
}

databaseTest("`page()` gives the rows of `find()` in orders of every kind (seeded)", async (db) => {
  await db.createTables(things);
  for (const seed of drawSeeds(1)) {
    await checkOrders(db, seed);
    await db.delete(things).all();
  }
});

databaseTest("`page()` tells apart times that one `Date` stands for", async (db) => {
  const events = table("events", { id: integer().primaryKey(), at: orm.timestamp().notNull() });
  await db.createTables(events);
  for (const [id, micros] of [[1, 3], [2, 1], [3, 2]]) {
    const at = orm.raw(`'2020-01-01 00:00:00.00000${micros}+00:00'`);
    await db.run(sql`INSERT INTO events (id, at) VALUES (${id}, ${at})`);
  }
  const query = db.select({ id: events.id }).from(events).orderBy(events.at);
  const expected = await query.orderBy(events.at, events.id).find();
  assertEquals(await walk((options) => query.page(options), 1), expected);
});

databaseTest("`page()` keeps its place when rows come and go", async (db) => {
  await fillBlog(db);
  const query = db.select({ id: posts.id }).from(posts).orderBy(posts.title);
  const first = await query.page({ limit: 2 });
  assertEquals(first.rows, [{ id: 1 }, { id: 4 }]);
  await db.delete(posts).where(orm.inArray(posts.id, [1, 4]));
  await db.insert(posts).values({ id: 20, title: "a" });
  assertEquals((await query.page({ limit: 2, after: first.next })).rows, [{ id: 7 }, { id: 2 }]);
});

databaseTest("`page()` pages joins, groups, windows and set operations", async (db) => {
  await fillBlog(db);
  const total = count(posts.id);
  const joined = db.select().from(users).leftJoin(posts, eq(posts.authorId, users.id));
  const groups = db.select({ name: users.name, total }).from(users)
    .leftJoin(posts, eq(posts.authorId, users.id)).groupBy(users.name);
  const place = orm.over(orm.rowNumber(), { orderBy: [posts.id] });
  const titles = db.select({ title: posts.title }).from(posts);
  const named = db.select({ id: posts.id, title: posts.title }).from(posts).as("named");
  const cases = [
    [joined, [desc(posts.title)], [desc(users.id), desc(posts.id)]],
    [groups, [desc(total)], [desc(users.name)]],
    [db.select({ post: posts, place }).from(posts), [posts.title], [posts.id]],
    [titles.distinct(), [], [posts.title]],
    [titles.union(db.select({ title: users.name }).from(users)), [desc(posts.title)], []],
    [db.select().from(posts).distinctOn(posts.title), [desc(posts.id)], []],
    [db.with(named).select().from(named), [named.title], [named.id], [named.id]],
  ] as [orm.Select<undefined, orm.Scope, false>, orm.Sql[], orm.Sql[], orm.Sql[]?][];
  for (const [query, orders, ties, key] of cases) {
    const rows = await walk((options) => query.orderBy(...orders).page({ ...options, key }), 2);
    assertEquals(rows, await query.orderBy(...orders, ...ties).find());
  }
});

databaseTest("`Schema.page()` reads relations, counts and computed fields", async (db) => {
  await fillBlog(db);
  const seen: unknown[] = [];
  db.hook("after", "select", users, ({ rows }) => void seen.push(rows.length));
  const wanted = {
    columns: ["name"],
    computed: { loud: orm.upper(users.name), isFirst: eq(users.id, 1) },
    count: { posts: true },
    with: {
      posts: {
        columns: [],
        computed: { twice: orm.multiply(posts.id, 2) },
        orderBy: [posts.id],
        limit: 2,
      },
    },
    orderBy: [users.name],
  } as const;
  const rows = await walk((options) => schema.page(db, "users", { ...wanted, ...options }), 3);
  assertEquals(rows, [
    {
      name: "Ada",
      loud: "ADA",
      isFirst: true,
      posts: [{ twice: 2 }, { twice: 4 }],
      _count: { posts: 3 },
    },
    {
      name: "Ada",
      loud: "ADA",
      isFirst: false,
      posts: [{ twice: 10 }, { twice: 14 }],
      _count: { posts: 2 },
    },
    { name: "Bob", loud: "BOB", isFirst: false, posts: [{ twice: 6 }], _count: { posts: 1 } },
    { name: "Cy", loud: "CY", isFirst: false, posts: [], _count: { posts: 0 } },
  ]);
  assertEquals(seen, [3, 1, 3]);

  const computed = { by: schema.field("posts", "author", users.name) };
  assertEquals(await schema.first(db, "posts", { computed, orderBy: [posts.id] }), {
    id: 1,
    authorId: 1,
    title: "t0",
    by: "Ada",
  });
  for (const computed of [{ title: posts.id }, { author: posts.id }, { one: 1 as never }]) {
    await assertRejects(
      () => schema.find(db, "posts", { computed }),
      DatabaseError,
      "Cannot compute",
    );
  }
});

databaseTest("`page()` refuses what it cannot page, and foreign cursors", async (db) => {
  await fillBlog(db);
  const query = db.select().from(posts);
  const { next } = await query.page({ limit: 1 });
  const cases: [() => Promise<unknown>, string, string][] = [
    [() => query.page({ limit: 1, after: "nonsense!" }), "bad_value", "damaged"],
    [() => query.page({ limit: 1, after: next!.slice(0, -3) }), "bad_value", "damaged"],
    [
      () => query.orderBy(desc(posts.id)).page({ limit: 1, after: next }),
      "bad_value",
      "another order",
    ],
    [() => query.page({ limit: 1, after: next, before: next }), "bad_query", "not both"],
    [() => query.page({} as never), "bad_query", "needs a limit"],
    [() => query.page({ limit: 0 }), "bad_query", "limit"],
    [() => query.page({ limit: 1, cursor: next } as never), "bad_query", "cursor"],
    [() => query.offset(1).page({ limit: 1 }), "bad_query", "offset()"],
    [() => query.unionAll(query).page({ limit: 1 }), "bad_query", "key:"],
    [() => db.select().from(query.as("q")).page({ limit: 1 }), "bad_query", "q has no primary key"],
    [() => schema.page(db, "posts", { limit: 1, offset: 1 } as never), "bad_query", "offset"],
  ];
  for (const [call, code, message] of cases) {
    assertEquals((await assertRejects(call, DatabaseError, message)).code, code);
  }
  assertEquals(await query.where(eq(posts.id, 0)).page({ limit: 1, after: "" }), {
    rows: [],
    next: null,
    previous: null,
  });
});

databaseTest("A late page starts in an index, and sorts nothing", async (db) => {
  const feed = table("feed", { id: integer().primaryKey(), rank: integer().notNull() }, (t) => ({
    indexes: [{ columns: [t.rank, t.id] }],
  }));
  await db.createTables(feed);
  await db.insert(feed).values(Array.from({ length: 3_000 }, (_, at) => ({ rank: at % 500 })));
  await db.script("ANALYZE");

  let last!: orm.CompiledQuery;
  const execute = db.execute.bind(db);
  db.execute = (query, ...rest) => execute(last = query, ...rest);
  const query = db.select().from(feed).orderBy(desc(feed.rank));
  await query.page({ limit: 5, after: (await query.page({ limit: 5 })).next });

  const { rows } = await execute({ ...last, text: `${db.dialect.explain} ${last.text}` }, false);
  const plan = db.dialect.readPlan(rows).join("\n");
  assert(/SEARCH .* INDEX|Index Cond/.test(plan) && !/TEMP B-TREE|Sort/.test(plan), plan);
});

databaseTest("A computed aggregate is refused, and does not swallow rows", async (db) => {
  await fillBlog(db);
  const computed = { all: count() };
  await assertRejects(() => schema.find(db, "users", { computed }), DatabaseError);
  const nested = { with: { posts: { computed } } };
  await assertRejects(() => schema.find(db, "users", nested), DatabaseError);

  const windowed = { all: orm.over(count(), {}), own: schema.field("users", "posts", count()) };
  const row = await schema.first(db, "users", { computed: windowed, orderBy: [users.id] });
  assertEquals(row, { id: 1, name: "Ada", all: 4, own: 3 });
});
