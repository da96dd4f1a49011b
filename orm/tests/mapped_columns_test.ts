// @ts-nocheck: tests need no type annotations
/** The unit of expressions on columns that `mapped()` converts. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import * as orm from "../mod.ts";
import { generateMigration } from "../migrations.ts";
import { databaseTest } from "../testdata/databases.ts";

const CENTS = orm.integer().scaled(100);
const CELSIUS = { read: (n) => n - 273, write: (n) => n + 273 };

/**
 * Stores two items, whose column `x` has a mapping. `expressionsOf` gives functions that make an expression
 * or a query. Returns the first value of each, or the error's code.
 */
async function onItems(x, [first, second], expressionsOf) {
  await using db = orm.memory();
  const t = orm.table("items", { x, qty: orm.integer() });
  await db.createTables(t);
  await db.insert(t).values([{ x: first, qty: 4 }, { x: second, qty: 4 }]).run();

  const results = [];
  for (const make of expressionsOf(t, db)) {
    try {
      const made = make();
      const query = made instanceof orm.Sql ? db.select({ x: made }).from(t) : made;
      results.push((await query.find())[0]?.x);
    } catch (error) {
      results.push(error.code);
    }
  }
  return results;
}

Deno.test("`multiply()` and `divide()` take a factor as a plain number", async () => {
  assertEquals(
    await onItems(CENTS, [1.5, 2.5], (t, db) => [
      () => orm.multiply(t.x, 2),
      () => orm.divide(t.x, 2),
      () => db.update(t).set({ x: orm.multiply(t.x, 2) }).all().returning(),
    ]),
    [3, 0.75, 3],
  );
});

Deno.test("`avg()`, `value()` of a query and the right side of a product give the mapped unit", async () => {
  assertEquals(
    await onItems(CENTS, [1.5, 2.5], (t, db) => [
      () => orm.avg(t.x),
      () => orm.value(db.select({ x: orm.max(t.x) }).from(t)),
      () => orm.sum(orm.multiply(t.qty, t.x)),
      () => orm.gt(orm.multiply(t.qty, t.x), 500),
    ]),
    [2, 2.5, 16, false],
  );
});

/** Creates a table with these rows of stored values. */
async function tableOf(db, name, columns, rows) {
  const table = orm.table(name, columns);
  await db.createTables(table);
  await db.run(orm.sql`INSERT INTO ${table} VALUES ${orm.raw(rows)}`);
  return table;
}

/** Gives the stored value that an update writes to a column, and takes the update back. */
async function storedBy(db, table, key, content) {
  const stored = table[key].reads("integer");
  const before = await db.select({ stored }).from(table).first();
  const [after] = await db.update(table).set({ [key]: content }).all().returning({ stored }).find();
  await db.update(table).set({ [key]: table[key].codec?.read(before.stored) ?? before.stored })
    .all().run();
  return after.stored;
}

databaseTest("a parameter in plain SQL is a stored value", async (db) => {
  const columns = { price: CENTS };
  const t = await tableOf(db, "t", columns, "(1999)");
  const plain = orm.sql`${500}`;
  assertEquals(await storedBy(db, t, "price", plain), 500);
  assertEquals(await storedBy(db, t, "price", plain.reads("integer")), 500);
  assertEquals(await storedBy(db, t, "price", orm.add(t.price, plain)), 2_499);
  assertEquals(await db.select().from(t).where(orm.gt(t.price, plain)).count(), 1);
}, { onEngine: false });

databaseTest(
  "`value()` has the mapped unit in a choice and in the select of an insert",
  async (db) => {
    const price = CENTS;
    const t = await tableOf(db, "t", { price }, "(1999)");
    const choice = (limit) => orm.caseWhen([[orm.gt(t.price, limit), orm.value(5)]], orm.value(7));
    const results = [
      await storedBy(db, t, "price", choice(10)),
      await storedBy(db, t, "price", choice(30)),
    ];
    const inserted = await db.insert(t).select(db.select({ price: orm.value(5) }).from(t))
      .returning({ stored: t.price.reads("integer") }).first();
    assertEquals([...results, inserted.stored], [500, 700, 500]);
  },
  { onEngine: false },
);

/** Compares, subtracts and copies columns with the scales 1,000 and 10. */
async function onScales(db) {
  const [a, b] = [1_000, 10].map((size) => orm.integer().scaled(size));
  const t = await tableOf(db, "t", { a, b }, "(2000, 500)");
  const row = await db.select({ isMore: orm.gt(t.b, t.a), rest: orm.subtract(t.a, t.b) })
    .from(t).first();
  return [row.isMore, row.rest, await storedBy(db, t, "b", t.a)];
}

databaseTest("columns with different factors are converted", async (db) => {
  assertEquals(await onScales(db), [true, -48, 20]);
}, { onEngine: false });

/** The expressions whose results differ between the stored unit and the program's. */
const inEitherUnit = (t) => [
  () => orm.cast(t.x, "integer"),
  () => orm.cast(t.x, "real"),
  () => orm.round(t.x),
  () => orm.lt(t.x, orm.value(2)),
  () => orm.add(t.x, orm.value(2)),
  () => orm.divide(t.x, t.qty),
  () => orm.divide(t.qty, t.x),
  () => {
    const frame = { unit: "range", start: "current row", end: { following: 1 } };
    return orm.over(orm.count(), { orderBy: [t.x], frame });
  },
];

Deno.test("casts, rounding, constants, quotients and frames have the program's unit", async () => {
  assertEquals(await onItems(CENTS, [1.5, 2.5], inEitherUnit), [
    2,
    1.5,
    2,
    true,
    3.5,
    0.375,
    4 / 150 * 100,
    2,
  ]);
});

databaseTest("a bigint keeps the fraction of a mapped factor", async (db) => {
  const columns = { big: orm.bigint(), rate: orm.real().scaled(1) };
  const t = await tableOf(db, "t", columns, "(3, 1.5)");
  const fields = { product: orm.multiply(t.big, t.rate), sum: orm.add(t.big, t.rate) };
  assertEquals(Object.values(await db.select(fields).from(t).first()), [4.5, 4.5]);
}, { onEngine: false });

databaseTest("a mapped quantity times a decimal keeps every digit", async (db) => {
  const columns = { qty: orm.integer().scaled(1), price: orm.numeric(20, 18) };
  const t = orm.table("t", columns);
  await db.createTables(t);
  await db.insert(t).values({ qty: 3, price: "0.100000000000000001" }).run();
  const fields = { product: orm.multiply(t.qty, t.price), sum: orm.add(t.qty, t.price) };
  assertEquals(Object.values(await db.select(fields).from(t).first()), [
    "0.300000000000000003",
    "3.100000000000000001",
  ]);
}, { onEngine: false });

const datesOf = (tickMs) =>
  orm.integer().mapped({ read: (n) => new Date(n * tickMs), write: (date) => date / tickMs }, {
    epoch: tickMs === 1 ? "milliseconds" : "seconds",
  });

Deno.test("`Date`s that are mapped to seconds and to milliseconds are converted", async () => {
  await using db = orm.memory();
  const [s, ms] = [1_000, 1].map(datesOf);
  const t = await tableOf(db, "t", { s, ms }, "(9, 2000)");
  assertEquals((await db.select({ x: orm.gt(t.ms, t.s) }).from(t).first()).x, false);
  assertEquals(await storedBy(db, t, "ms", t.s), 9_000);
  assertEquals(await storedBy(db, t, "s", t.ms), 2);
  assertEquals(await storedBy(db, t, "ms", orm.multiply(t.s.reads("integer"), 1_000)), 9_000);
});

Deno.test("on SQLite, a subquery is rounded for a column of integers", async () => {
  await using db = orm.memory();
  const columns = { a: CENTS, b: orm.integer(), c: orm.integer() };
  const rows = [100, 100, 100, 103].map((n) => `(${n}, ${n}, ${n})`).join();
  const t = await tableOf(db, "t", columns, rows);
  const mean = (column) => db.select({ x: orm.avg(column) }).from(t);
  await db.update(t).set({ a: mean(t.a), b: mean(t.b), c: orm.value(mean(t.c)) }).all().run();
  assertEquals(Object.values((await db.query(orm.sql`SELECT * FROM t`))[0]), [101, 101, 101]);
});

databaseTest("a factor in plain SQL may have a fraction", async (db) => {
  const t = await tableOf(db, "t", { price: CENTS }, "(150)");

  const gross = orm.multiply(t.price, orm.sql`1.19`);
  assertEquals(await db.select({ gross }).from(t).first(), { gross: 1.785 });
  assertEquals(await storedBy(db, t, "price", gross), 179);
}, { onEngine: false });

Deno.test("a plain column has the factor 1 beside a mapped one", async () => {
  assertEquals(
    await onItems(CENTS, [1.5, 2.5], (t, db) => [
      () => orm.add(t.x, t.qty),
      () => orm.subtract(t.x, t.qty),
      () => orm.add(t.qty, t.x),
      () => orm.subtract(t.qty, t.x),
      () => orm.lt(t.x, t.qty),
      () => orm.lt(t.qty, t.x),
      () => orm.coalesce(t.qty, t.x),
      () => orm.coalesce(t.x, t.qty),
      () => db.select({ x: t.qty }).from(t).unionAll(db.select({ x: t.x }).from(t)),
      () => orm.add(orm.multiply(t.x, t.qty), t.qty),
      () => orm.gt(orm.avg(t.x), orm.max(t.qty)),
      () => db.update(t).set({ qty: t.x }).all().returning({ x: t.qty }),
      () => db.update(t).set({ x: t.qty }).all().returning({ x: t.x }),
    ]),
    [5.5, -2.5, 5.5, 2.5, true, false, 4, 1.5, "bad_query", 10, false, 2, 2],
  );
});

Deno.test("sums, extremes and products of a scaled column give the mapped unit", async () => {
  assertEquals(
    await onItems(CENTS, [1.5, 2.5], (t) => [
      () => orm.sum(t.x),
      () => orm.max(t.x),
      () => orm.add(t.x, 1),
      () => orm.subtract(t.x, 1),
      () => orm.coalesce(t.x, 0),
      () => orm.sum(orm.multiply(t.x, t.qty)),
      () => orm.multiply(t.x, orm.sql`2`),
      () => orm.add(t.x, orm.sql`${t.qty}`),
      () => orm.multiply(t.x.reads("integer"), 2),
    ]),
    [4, 2.5, 2.5, 0.5, 1.5, 16, 3, 1.54, 300],
  );
});

Deno.test("a mapping that changes no number meets plain columns and fractions", async () => {
  assertEquals(
    await onItems(orm.integer().scaled(1), [1, 2], (t) => [
      () => orm.add(t.x, t.qty),
      () => orm.gt(orm.multiply(t.qty, t.x), 3.5),
      () => orm.lt(t.x, orm.value(1.2)),
      () => orm.caseWhen([[orm.gt(t.qty, 9), t.x]], orm.value(2.5)),
      () => orm.cast(t.x, "text"),
    ]),
    [5, true, true, 2.5, "1"],
  );
});

Deno.test("definitions on mapped columns have their constants in the stored unit", async () => {
  const { price, qty } = orm.table("items", { price: CENTS, qty: orm.integer() });
  const items = orm.table("items", {
    price: CENTS.check(orm.gt(price, 0.5)),
    qty: orm.integer(),
    a: CENTS.generatedAs(orm.multiply(price, qty)),
    b: CENTS.generatedAs(orm.multiply(qty, price)),
    c: CENTS.generatedAs(orm.add(orm.coalesce(price, 0), 1)),
  });
  const { up } = await generateMigration([], [items], "start");
  assertEquals(up.match(/(?:CHECK|AS) \(.*\)/g), [
    'CHECK ("price" > 50)',
    'AS (("price" * "qty"))',
    'AS (("qty" * "price"))',
    'AS ((coalesce("price", 0) + 100))',
  ]);
});

databaseTest("19.99 in cents meets other mappings and plain numbers by its value", async (db) => {
  const columns = {
    price: CENTS,
    fee: orm.integer().scaled(1_000),
    euros: orm.integer(),
    rate: orm.real(),
  };
  const t = await tableOf(db, "t", columns, "(1999, 250, 50, 19.99)");
  const row = await db.select({
    due: orm.add(t.price, t.fee),
    isMore: orm.gt(t.price, t.euros),
    isEqual: orm.eq(t.price, t.rate),
    isNear: orm.eq(t.price, 19.991),
    isAboveConstant: orm.gt(t.price, orm.value(50)),
    isAboveTypedConstant: orm.gt(t.price, orm.value(50, "integer")),
    whole: orm.cast(t.price, "integer"),
  }).from(t).first();

  assertEquals(row, {
    due: 20.24,
    isMore: false,
    isEqual: true,
    isNear: false,
    isAboveConstant: false,
    isAboveTypedConstant: false,
    whole: 20,
  });
  assertEquals(await storedBy(db, t, "fee", t.price), 19_990);
}, { onEngine: false });

Deno.test("what the database cannot compute on the values that are read is refused", async () => {
  const mappings = [
    CELSIUS,
    { read: (n) => n ^ 5, write: (n) => n ^ 5 },
    { read: Math.cbrt, write: (n) => n ** 3 },
  ];
  for (const mapping of mappings) {
    const results = await onItems(orm.integer().mapped(mapping), [1, 2], (t, db) => [
      () => orm.sum(t.x),
      () => orm.multiply(t.x, 2),
      () => orm.eq(t.x, t.qty),
      () => orm.inArray(t.x, db.select({ qty: t.qty }).from(t)),
      () => orm.cast(t.x, "text"),
      () => orm.value(db.select({ x: t.x }).from(t), "real"),
      () => db.update(t).set({ qty: t.x }).all().returning(),
    ]);
    assertEquals(results, Array(7).fill("bad_query"), String(mapping.read));
  }
});

Deno.test("a mapping of moments keeps their order, and gives no plain number", async () => {
  assertEquals(
    await onItems(datesOf(1_000), [new Date(100_000), new Date(200_000)], (t) => [
      () => orm.max(t.x),
      () => orm.avg(t.x),
      () => orm.gt(t.x, t.qty),
      () => orm.multiply(t.qty, t.x),
      () => orm.avg(t.x.reads("integer")),
    ]),
    [new Date(200_000), "bad_query", "bad_query", "bad_query", 150],
  );
});

Deno.test("a mix of plain columns and stored values needs `reads()` beside a mapping", async () => {
  const cents = (t) => orm.add(t.x.reads("integer"), t.qty);
  assertEquals(
    await onItems(CENTS, [1.5, 2.5], (t, db) => [
      () => orm.gt(t.x, cents(t)),
      () => db.update(t).set({ x: cents(t).reads("integer") }).all().returning(),
    ]),
    ["bad_query", 1.54],
  );
});

Deno.test("two texts that are mapped apart are not compared, and `unit` is no option", () => {
  const prefixed = { read: (id) => `user_${id}`, write: (id) => id.slice(5) };
  const t = orm.table("t", { a: orm.text().mapped(prefixed), b: orm.text() });
  assertThrows(() => orm.eq(t.a, t.b), orm.DatabaseError, "different ways");
  assertThrows(() => orm.integer().mapped(CELSIUS, { unit: "euro" }), orm.DatabaseError, "unit");
});

databaseTest("the two columns of a foreign key are joined by their stored values", async (db) => {
  const id = orm.integer().mapped(CELSIUS).primaryKey();
  const orders = await tableOf(db, "orders", { id }, "(1), (2)");
  const lines = orm.table("lines", {
    a: orm.integer().references(() => orders.id),
    b: CENTS,
  }, (t) => ({ foreignKeys: [{ columns: [t.b], references: () => [orders.id] }] }));
  await db.createTables(lines);
  await db.insert(lines).values({ a: 1, b: 0.01 }).run();

  const all = db.select().from(orders);
  const named = db.select().from(lines).as("named");
  for (const key of ["a", "b"]) {
    assertEquals([
      await all.innerJoin(lines, orm.eq(orders.id, lines[key])).count(),
      await all.innerJoin(named, orm.eq(named[key], orders.id)).count(),
      await all.where(orm.inArray(orders.id, db.select({ x: lines[key] }).from(lines))).count(),
    ], [1, 1, 1]);
  }
}, { onEngine: false });

databaseTest("a subquery gives the quotient of a choice between two types", async (db) => {
  const digits = (type) => ({
    read: (n) => (Number(n) / 100).toFixed(2),
    write: (text) => type(Math.round(text * 100)),
  });
  const columns = {
    a: orm.bigint().mapped(digits(BigInt), { scale: 100 }),
    b: orm.real().mapped(digits(Number), { scale: 100 }),
  };
  const t = await tableOf(db, "t", columns, "(150, 50)");
  const x = orm.divide(orm.caseWhen([[orm.gt(t.a, "2.00"), t.a]], t.b), 3);
  const inner = db.select({ x }).from(t).as("inner");
  assertEquals(await db.select().from(inner).find(), [{ x: "0.17" }]);
}, { onEngine: false });

Deno.test("relations refuse the SQL for keys that are mapped apart", async () => {
  await using db = orm.memory();
  const pairs = [
    [orm.integer().mapped(CELSIUS), orm.integer(), 1],
    [orm.text().mapped({ read: (id) => id.slice(1), write: (id) => `#${id}` }), orm.text(), "a"],
    [
      orm.integer().mapped({ read: (n) => "ab"[n], write: (id) => "ab".indexOf(id) }),
      orm.text(),
      "b",
    ],
  ];
  for (const [at, [id, parentId, key]] of pairs.entries()) {
    const parents = orm.table(`parents${at}`, { id: id.primaryKey() });
    const children = orm.table(`children${at}`, { parentId });
    const links = orm.table(`links${at}`, { from: parentId, to: parentId });
    const schema = new orm.Schema({ parents, children, links }, {
      parents: { children: orm.many("children", { from: "id", to: "parentId" }) },
      children: {
        parents: orm.manyThrough("parents", {
          from: "parentId",
          through: "links",
          throughFrom: "from",
          throughTo: "to",
          to: "id",
        }),
      },
    });
    await db.createTables(parents, children, links);
    await db.insert(parents).values({ id: key }).run();
    await db.insert(children).values({ parentId: key }).run();

    const found = await schema.find(db, "parents", { with: { children: true } });
    assertEquals(found, [{ id: key, children: [{ parentId: key }] }]);
    const isOwn = orm.eq(children.parentId, key);
    const uses = [
      () => db.delete(parents).where(schema.none("parents", "children")).run(),
      () => db.select().from(parents).where(schema.some("parents", "children")).find(),
      () => db.select().from(parents).where(schema.every("parents", "children", isOwn)).find(),
      () => db.select({ n: schema.field("parents", "children", orm.count()) }).from(parents).find(),
      () => schema.find(db, "children", { with: { parents: true } }),
    ];
    for (const use of uses) {
      await assertRejects(async () => await use(), orm.DatabaseError, "their mappings differ");
    }
  }
});
