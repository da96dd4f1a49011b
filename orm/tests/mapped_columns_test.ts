// @ts-nocheck: tests need no type annotations
/** The unit of expressions on columns that `mapped()` converts. */
import { assertEquals } from "@std/assert";
import { collectWarnings } from "../../_internal/testing/warnings.ts";
import * as orm from "../mod.ts";
import { WRAPPERS } from "../testdata/column_mappings.ts";
import { databaseTest } from "../testdata/databases.ts";

const CENTS = { read: (n) => n / 100, write: (n) => Math.round(n * 100) };
const CELSIUS = { read: (n) => n - 273, write: (n) => n + 273 };
const NEGATED = { read: (n) => -n, write: (n) => -n };

/**
 * Stores two items, whose `x` has a mapping. `expressionsOf` gives functions that make an expression
 * or a query. Returns the first value of each, or the error's code.
 */
async function onItems(mapping, [first, second], expressionsOf, options) {
  await using db = orm.memory();
  const t = orm.table("items", { x: orm.integer().mapped(mapping, options), qty: orm.integer() });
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

Deno.test("an expression that uses a mapped column's stored values warns once", () => {
  using warnings = collectWarnings();
  const t = orm.table("mixed", { x: orm.integer().mapped(CENTS), euros: orm.integer() });
  orm.add(t.x, t.euros);
  orm.lt(t.x, t.euros);
  assertEquals(warnings.messages.filter((message) => message.includes("mixed.x")).length, 1);
});

Deno.test("arithmetic is right if a mapping adds an offset", async () => {
  assertEquals(
    await onItems(CELSIUS, [10, 20], (t) => [
      () => orm.avg(t.x),
      () => orm.add(t.x, 5),
      () => orm.subtract(t.x, t.x),
    ]),
    [15, 15, 0],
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

const BRANDED = { read: (n) => n, write: (n) => n };
const IN_CENTS = { read: (cents) => ({ cents }), write: ({ cents }) => cents };

databaseTest("columns that store cents meet as they are, if one only wraps them", async (db) => {
  const results = [];
  for (const [at, mapping] of [BRANDED, IN_CENTS].entries()) {
    const columns = { price: orm.integer().mapped(CENTS), paid: orm.integer().mapped(mapping) };
    const t = await tableOf(db, `bills${at}`, columns, "(1999, 1999)");
    const countOf = (condition) => db.select().from(t).where(condition).count();
    const mean = db.select({ x: orm.avg(t.price, { exact: true }) }).from(t);
    results.push([
      await countOf(orm.eq(t.paid, t.price)),
      (await db.select({ due: orm.subtract(t.price, t.paid) }).from(t).first()).due,
      await storedBy(db, t, "paid", t.price),
      await storedBy(db, t, "price", t.paid),
      await countOf(orm.lte(t.paid, mean)),
      await countOf(orm.gte(t.price, mean)),
    ]);
  }
  assertEquals(results, [[1, 0, 1_999, 1_999, 1, 1], [1, 0, 1_999, 1_999, 1, 1]]);
}, { onEngine: false });

databaseTest("keys with different mappings are joined by their stored values", async (db) => {
  const times = (factor) => ({ read: (n) => n * factor, write: (n) => n / factor });
  const pairs = [[CELSIUS, BRANDED], [times(10), BRANDED], [times(10), CENTS], [CELSIUS, CENTS]];
  const results = [];
  for (const [at, mappings] of pairs.entries()) {
    const [id, reference] = mappings.map((mapping) => orm.integer().mapped(mapping));
    const orders = await tableOf(db, `orders${at}`, { id: id.primaryKey() }, "(1), (2)");
    const lines = await tableOf(db, `lines${at}`, { reference }, "(1)");
    const all = db.select().from(orders);
    results.push([
      await all.innerJoin(lines, orm.eq(orders.id, lines.reference)).count(),
      await all.where(orm.inArray(orders.id, db.select().from(lines))).count(),
    ]);
  }
  assertEquals(results, Array(4).fill([1, 1]));
}, { onEngine: false });

databaseTest("a parameter in plain SQL is a stored value", async (db) => {
  const columns = { price: orm.integer().mapped(CENTS), heat: orm.integer().mapped(CELSIUS) };
  const t = await tableOf(db, "t", columns, "(1999, 10)");
  const plain = orm.sql`${500}`;
  assertEquals(await storedBy(db, t, "price", plain), 500);
  assertEquals(await storedBy(db, t, "price", plain.reads("integer")), 500);
  assertEquals(await storedBy(db, t, "price", orm.add(t.price, plain)), 2_499);
  assertEquals(await db.select().from(t).where(orm.gt(t.price, plain)).count(), 1);
  assertEquals(await storedBy(db, t, "heat", orm.add(t.heat, orm.sql`${5}`)), 15);
}, { onEngine: false });

databaseTest(
  "`round()` for a column of integers rounds to the stored unit, and a cast to text gives it",
  async (db) => {
    const cents = orm.integer().mapped(CENTS);
    const columns = { price: cents, plain: orm.integer(), rate: orm.numeric(5, 3) };
    const t = await tableOf(db, "t", columns, "(1999, 0, '1.190')");
    const gross = orm.round(orm.multiply(t.price, t.rate));
    const copies = orm.table("copies", { price: cents });
    const source = { price: cents, rate: orm.numeric(5, 3) };
    const { price, rate } = orm.table("computed", source);
    const computed = orm.table("computed", {
      ...source,
      gross: orm.integer().generatedAs(orm.round(orm.multiply(price, rate))),
    });
    await db.createTables(copies, computed);
    await db.insert(copies).select(db.select({ price: gross }).from(t)).run();
    await db.insert(computed).values({ price: 19.99, rate: "1.19" }).run();

    assertEquals(await storedBy(db, t, "price", gross), 2_379);
    assertEquals(await storedBy(db, t, "plain", gross), 2_379);
    assertEquals(await storedBy(db, t, "price", orm.cast(gross, "integer")), 2_379);
    assertEquals(await storedBy(db, t, "price", orm.add(t.price, gross)), 4_378);
    assertEquals(
      await storedBy(db, t, "price", orm.round(orm.multiply(t.price, orm.sql`1.19`), 0)),
      2_379,
    );
    assertEquals((await db.query(orm.sql`SELECT price FROM copies`))[0].price, 2_379);
    assertEquals((await db.select().from(computed).first()).gross, 2_379);
    assertEquals((await db.select({ x: orm.cast(t.price, "text") }).from(t).first()).x, "1999");
  },
  { onEngine: false },
);

Deno.test("stored values cause a warning where the program may mean others, but not between keys", async () => {
  await using db = orm.memory();
  const uses = [
    (t) => orm.eq(t.price, t.paid),
    (t) => orm.subtract(t.price, t.paid),
    (t) => orm.cast(t.price, "text"),
    (t) => db.update(t).set({ price: orm.round(orm.multiply(t.price, t.rate)) }).all().prepare(),
    (t) => orm.eq(t.id, t.paid),
  ];
  assertEquals(
    uses.map((use, at) => {
      using warnings = collectWarnings();
      use(orm.table(`doubtful${at}`, {
        id: orm.integer().mapped(CELSIUS).primaryKey(),
        price: orm.integer().mapped(CENTS),
        paid: orm.integer().mapped(BRANDED),
        rate: orm.real(),
      }));
      return warnings.messages.filter((message) => /stored values.*doubtful/.test(message)).length;
    }),
    [1, 1, 1, 1, 0],
  );
});

databaseTest("a column with an offset is compared with its average", async (db) => {
  const t = await tableOf(db, "t", { x: orm.integer().mapped(CELSIUS) }, "(282), (293)");
  const above = (mean) => db.select().from(t).where(orm.gt(t.x, db.select({ mean }).from(t)));
  assertEquals(await above(orm.avg(t.x)).find(), [{ x: 20 }]);
  assertEquals(await above(orm.avg(t.x, { exact: true })).find(), [{ x: 20 }]);
}, { onEngine: false });

databaseTest(
  "`value()` has a named unit in a choice and in the select of an insert",
  async (db) => {
    const price = orm.integer().mapped(CENTS, { unit: "euro" });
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

const per = (size) => ({ read: (n) => n / size, write: (n) => n * size });

/** Compares, subtracts and copies columns with the scales 1,000 and 10, and these options of `mapped()`. */
async function onScales(db, ...options) {
  const [a, b] = [1_000, 10].map((size, at) => orm.integer().mapped(per(size), options[at]));
  const t = await tableOf(db, "t", { a, b }, "(2000, 500)");
  const row = await db.select({ isMore: orm.gt(t.b, t.a), rest: orm.subtract(t.a, t.b) })
    .from(t).first();
  return [row.isMore, row.rest, await storedBy(db, t, "b", t.a)];
}

databaseTest("columns that show one stored unit in two scales meet as they are", async (db) => {
  assertEquals(await onScales(db), [false, 1.5, 2_000]);
}, { onEngine: false });

databaseTest("columns that name different units meet as they are", async (db) => {
  assertEquals(await onScales(db, { unit: "kB" }, { unit: "daB" }), [false, 1.5, 2_000]);
}, { onEngine: false });

databaseTest("columns that name one unit are converted", async (db) => {
  assertEquals(await onScales(db, { unit: "euro" }, { unit: "euro" }), [true, -48, 20]);
}, { onEngine: false });

/** The expressions that may mean the stored unit or the program's. */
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

Deno.test("an expression that may mean either unit has the stored one", async () => {
  assertEquals(await onItems(CENTS, [1.5, 2.5], inEitherUnit), [
    150,
    150,
    1.5,
    false,
    1.52,
    0.37,
    0,
    1,
  ]);
});

Deno.test("an expression that may mean either unit has the one that is named", async () => {
  assertEquals(await onItems(CENTS, [1.5, 2.5], inEitherUnit, { unit: "euro" }), [
    1.5,
    1.5,
    2,
    true,
    3.5,
    0.375,
    4 / 150 * 100,
    2,
  ]);
});

Deno.test("an expression that may mean either unit warns, unless the unit is named", () => {
  assertEquals(
    [{}, { unit: "euro" }].map((options) =>
      inEitherUnit().map((_, at) => {
        using warnings = collectWarnings();
        const columns = { x: orm.integer().mapped(CENTS, options), qty: orm.integer() };
        inEitherUnit(orm.table(`either${at}${options.unit}`, columns))[at]();
        return warnings.messages.filter((message) => message.includes("either")).length;
      })
    ),
    [Array(8).fill(1), Array(8).fill(0)],
  );
});

/** Mappings that give something other than a number. */
const OTHER_TYPES = [
  { read: String, write: Number },
  { read: (n) => n !== 0, write: Number },
  { read: (n) => `user_${n}`, write: (id) => Number(id.slice(5)) },
  { read: (n) => (n / 100).toFixed(2), write: (text) => Math.round(text * 100) },
  { read: (n) => new Date(n * 1_000), write: (date) => date / 1_000 },
  IN_CENTS,
  WRAPPERS.sealed,
];

databaseTest(
  "a number keeps its type and its fraction beside a column that is mapped to another type",
  async (db) => {
    const { add, divide, gt, multiply, subtract, sum } = orm;
    const results = [];
    for (const [at, mapping] of OTHER_TYPES.entries()) {
      const columns = { x: orm.integer().mapped(mapping), qty: orm.integer(), rate: orm.real() };
      const t = await tableOf(db, `other${at}`, columns, "(7, 2, 1.5)");
      const row = [];
      for (
        const x of [
          multiply(t.qty, t.x),
          sum(multiply(t.qty, t.x)),
          multiply(t.rate, t.x),
          multiply(t.x, t.rate),
          add(t.qty, t.x),
          add(t.rate, t.x),
          add(t.x, t.rate),
          subtract(t.rate, t.x),
          subtract(t.x, t.rate),
          divide(t.x, add(t.rate, 0.5)),
          gt(multiply(t.qty, t.x), 14),
        ]
      ) row.push((await db.select({ x }).from(t).first()).x);
      results.push(row);
    }
    assertEquals(
      results,
      OTHER_TYPES.map(() => [14, 14, 10.5, 10.5, 9, 8.5, 8.5, -5.5, 5.5, 3.5, false]),
    );
  },
  { onEngine: false },
);

Deno.test("a number keeps its fraction beside a string whose unit is named", async () => {
  await using db = orm.memory();
  const x = orm.integer().mapped(OTHER_TYPES[0], { unit: "piece" });
  const t = await tableOf(db, "t", { x, rate: orm.real() }, "(7, 1.5)");
  const fields = { product: orm.multiply(t.rate, t.x), sum: orm.add(t.rate, t.x) };
  assertEquals(Object.values(await db.select(fields).from(t).first()), [10.5, 8.5]);
});

databaseTest("a bigint keeps the fraction of a mapped factor", async (db) => {
  const columns = { big: orm.bigint(), rate: orm.real().mapped(BRANDED) };
  const t = await tableOf(db, "t", columns, "(3, 1.5)");
  const fields = { product: orm.multiply(t.big, t.rate), sum: orm.add(t.big, t.rate) };
  assertEquals(Object.values(await db.select(fields).from(t).first()), [4.5, 4.5]);
}, { onEngine: false });

databaseTest("a mapped quantity times a decimal keeps every digit", async (db) => {
  const columns = { qty: orm.integer().mapped(BRANDED), price: orm.numeric(20, 18) };
  const t = orm.table("t", columns);
  await db.createTables(t);
  await db.insert(t).values({ qty: 3, price: "0.100000000000000001" }).run();
  const fields = { product: orm.multiply(t.qty, t.price), sum: orm.add(t.qty, t.price) };
  assertEquals(Object.values(await db.select(fields).from(t).first()), [
    "0.300000000000000003",
    "3.100000000000000001",
  ]);
}, { onEngine: false });

databaseTest(
  "`value()` of a query gives stored values if it names their kind, or they are not another unit",
  async (db) => {
    const t = orm.table("stored_values", {
      price: orm.integer().mapped(CENTS),
      at: orm.integer().mapped({ read: (n) => new Date(n * 1000), write: (date) => date / 1000 }),
      tags: orm.text().mapped({ read: (text) => text.split(","), write: (list) => list.join() }),
      rate: orm.numeric(4, 2).mapped({ read: Number, write: (n) => n.toFixed(2) }),
      fee: orm.integer().mapped({ read: (n) => ({ euros: n / 100 }), write: (m) => m.euros * 100 }),
    });
    const row = {
      price: 1.5,
      at: new Date(60_000),
      tags: ["a", "b"],
      rate: 1.5,
      fee: { euros: 1.5 },
    };
    await db.createTables(t);
    await db.insert(t).values(row).run();

    using _warnings = collectWarnings();
    const queryOf = (x) => db.select({ x }).from(t);
    const fields = [
      orm.value(queryOf(t.price), "integer"),
      orm.value(queryOf(t.price.reads("integer"))),
      ...[t.at, t.tags, t.rate, t.fee].flatMap((column) => [
        orm.value(queryOf(column), column.kind),
        orm.value(queryOf(column)),
      ]),
    ];
    assertEquals(Object.values(await db.select({ ...fields }).from(t).first()), [
      150,
      150,
      60,
      60,
      "a,b",
      "a,b",
      "1.50",
      "1.50",
      150,
      150,
    ]);
  },
  { onEngine: false },
);

Deno.test("`value()` of a query warns of a stored unit, and converts a named one and `Date`s", async () => {
  await using db = orm.memory();
  const dates = (tickMs) => ({ read: (n) => new Date(n * tickMs), write: (at) => at / tickMs });
  const t = orm.table("valued", {
    unnamed: orm.integer().mapped(CENTS),
    named: orm.integer().mapped(CENTS, { unit: "euro" }),
    seconds: orm.integer().mapped(dates(1000)),
    ms: orm.integer().mapped(dates(1)),
  });
  const at = new Date(60_000);
  await db.createTables(t);
  await db.insert(t).values({ unnamed: 1.5, named: 1.5, seconds: at, ms: at }).run();

  using warnings = collectWarnings();
  const valueOf = (x, kind) => orm.value(db.select({ x }).from(t), kind);
  valueOf(t.unnamed, "integer");
  const row = await db.select({
    euros: valueOf(t.named, "integer"),
    isSameDate: orm.eq(t.ms, valueOf(t.seconds)),
  }).from(t).first();
  const stored = warnings.messages.filter((text) => text.includes("stored values of valued."));
  assertEquals({ warnings: stored.length, ...row }, { warnings: 1, euros: 1.5, isSameDate: true });
});

/** Expressions on `x` that give the mapped unit. */
const inProgramUnit = (t, db) => [
  () => orm.avg(t.x),
  () => orm.avg(t.x, { exact: true }),
  () => orm.avg(orm.multiply(t.x, t.qty)),
  () => orm.multiply(t.qty, t.x),
  () => orm.multiply(t.tax, t.x),
  () => orm.multiply(t.x, t.rate),
  () => orm.multiply(t.qty, db.select({ x: orm.max(t.x) }).from(t)),
  () => orm.add(t.x, t.rate),
  () => orm.value(db.select({ x: orm.max(t.x) }).from(t)),
];

/** Expressions on `x` whose unit leaves no doubt. */
const inSameUnit = (t, db) => [
  () => orm.sql`1 + ${db.select({ x: t.x }).from(t)}`,
  () => orm.sum(orm.multiply(t.x, t.qty)),
  () => orm.avg(t.x.reads("integer")),
  () => orm.multiply(t.qty, t.x.reads("integer")),
  () => orm.gt(t.x, db.select({ x: t.x }).from(t)),
  () => orm.exists(db.select({ x: t.x }).from(t)),
  () => db.update(t).set({ x: db.select({ x: t.x }).from(t) }).all().prepare(),
];

Deno.test("an expression in the mapped unit warns once for each column, unless the unit is named", async () => {
  await using db = orm.memory();
  let tables = 0;
  const countWarnings = (expressionsOf, mapping, options) => {
    const x = orm.integer().mapped(mapping, options);
    const columns = { x, qty: orm.integer(), rate: orm.real(), tax: orm.numeric(4, 2) };
    return expressionsOf().map((_, at) => {
      using warnings = collectWarnings();
      const name = `warned${tables++}`;
      expressionsOf(orm.table(name, columns), db)[at]();
      return warnings.messages.filter((text) => text.includes("mapped unit") && text.includes(name))
        .length;
    });
  };

  const allAtOnce = (...given) => [() => inProgramUnit(...given).forEach((make) => make())];
  assertEquals(countWarnings(inProgramUnit, CENTS), Array(9).fill(1));
  assertEquals(countWarnings(allAtOnce, CENTS), [1]);
  assertEquals(countWarnings(inProgramUnit, CENTS, { unit: "euro" }), Array(9).fill(0));
  assertEquals(countWarnings(inProgramUnit, BRANDED), Array(9).fill(0));
  assertEquals(countWarnings(inSameUnit, CENTS), Array(7).fill(0));
});

Deno.test("a mapping that limits its numbers is calculated with", async () => {
  assertEquals(
    await onItems({ read: (n) => Math.min(5, Math.max(1, n)), write: (n) => n }, [4, 5], (t) => [
      () => orm.avg(t.x),
      () => orm.divide(t.x, 2),
      () => orm.round(t.x),
      () => orm.add(t.x, 1),
    ]),
    [4.5, 2, 4, 5],
  );
});

Deno.test("a difference of numbers with an offset, and their sum, can be cast", async () => {
  assertEquals(
    await onItems(CELSIUS, [10, 20], (t) => [
      () => orm.cast(orm.subtract(t.x, t.x), "integer"),
      () => orm.cast(orm.sum(t.x), "integer"),
    ]),
    [0, 576],
  );
});

const bySize = (t) => [() => orm.between(t.x, 3, 0), () => orm.max(t.x)];

Deno.test("a mapping that reverses the order is compared as it is stored", async () => {
  assertEquals(await onItems(NEGATED, [1, 2], bySize), [true, 1]);
});

Deno.test("a named unit in the reverse order is not compared", async () => {
  assertEquals(await onItems(NEGATED, [1, 2], bySize, { unit: "debt" }), [
    "bad_query",
    "bad_query",
  ]);
});

Deno.test("a comparison, `min()` and `max()` read no other values than those of the rows", async () => {
  const seen = [];
  const read = (n) => {
    seen.push(n);
    return `#${n}`;
  };
  await onItems({ read, write: (text) => Number(text.slice(1)) }, ["#1", "#2"], (t) => [
    () => orm.gt(t.x, "#1"),
    () => orm.between(t.x, "#1", "#2"),
    () => orm.min(t.x),
    () => orm.max(t.x),
  ]);
  assertEquals(seen, [1, 2]);
});

Deno.test("checks keep the constants that count in the stored unit", async () => {
  const { divide, gt, lte, multiply, value } = orm;
  const items = orm.table("items", {
    price: orm.integer().mapped(CENTS),
    mills: orm.integer().mapped(per(1_000)),
    qty: orm.integer(),
    rate: orm.real(),
  }, (t) => ({
    checks: {
      a: lte(t.price, value(10_000)),
      b: lte(multiply(t.qty, t.price), 10_000),
      c: lte(multiply(t.price, t.rate), 10_000),
      d: lte(multiply(t.price, value(1.5)), 10_000),
      e: gt(divide(t.price, t.qty), 1),
      f: gt(t.price, t.mills),
    },
  }));
  const { up } = await orm.generateMigration([], [items], "start");
  assertEquals(up.match(/CHECK \(.*\)/g), [
    'CHECK ("price" <= 10000)',
    'CHECK (("qty" * "price") <= 10000)',
    'CHECK (("price" * "rate") <= 10000)',
    'CHECK (("price" * 1.5) <= 10000)',
    'CHECK (("price" / "qty") > 100)',
    'CHECK ("price" > "mills")',
  ]);
});

const datesOf = (tickMs) => ({ read: (n) => new Date(n * tickMs), write: (date) => date / tickMs });

Deno.test("`Date`s that are mapped to seconds and to milliseconds are converted", async () => {
  await using db = orm.memory();
  const [s, ms] = [1_000, 1].map((tickMs) => orm.integer().mapped(datesOf(tickMs)));
  const t = await tableOf(db, "t", { s, ms }, "(9, 2000)");
  assertEquals((await db.select({ x: orm.gt(t.ms, t.s) }).from(t).first()).x, false);
  assertEquals(await storedBy(db, t, "ms", t.s), 9_000);
  assertEquals(await storedBy(db, t, "s", t.ms), 2);
  assertEquals(await storedBy(db, t, "ms", orm.multiply(t.s, orm.sql`1000`)), 9_000);
});

Deno.test("on SQLite, a subquery is rounded for a column of integers", async () => {
  await using db = orm.memory();
  const columns = { a: orm.integer().mapped(CENTS), b: orm.integer(), c: orm.integer() };
  const rows = [100, 100, 100, 103].map((n) => `(${n}, ${n}, ${n})`).join();
  const t = await tableOf(db, "t", columns, rows);
  const mean = (column) => db.select({ x: orm.avg(column) }).from(t);
  await db.update(t).set({ a: mean(t.a), b: mean(t.b), c: orm.value(mean(t.c)) }).all().run();
  assertEquals(Object.values((await db.query(orm.sql`SELECT * FROM t`))[0]), [101, 101, 101]);
});

databaseTest("a factor in plain SQL may have a fraction", async (db) => {
  const t = await tableOf(db, "t", { price: orm.integer().mapped(CENTS) }, "(150)");

  const gross = orm.multiply(t.price, orm.sql`1.19`);
  assertEquals(await db.select({ gross }).from(t).first(), { gross: 1.785 });
  assertEquals(await storedBy(db, t, "price", gross), 179);
}, { onEngine: false });

Deno.test("a plain column counts in the stored unit of a mapped one", async () => {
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
    [1.54, 1.46, 154, -146, false, true, 4, 1.5, 4, 6.04, true, 150, 1.5],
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
    await onItems({ read: (n) => n, write: (n) => n }, [1, 2], (t) => [
      () => orm.add(t.x, t.qty),
      () => orm.gt(orm.multiply(t.qty, t.x), 3.5),
      () => orm.lt(t.x, orm.value(1.2)),
      () => orm.caseWhen([[orm.gt(t.qty, 9), t.x]], orm.value(2.5)),
      () => orm.cast(t.x, "text"),
    ]),
    [5, true, true, 2.5, "1"],
  );
});

Deno.test("a mapping that shows no number is averaged, measured and cast as it is stored", async () => {
  assertEquals(
    await onItems(
      { read: (n) => new Date(n * 1_000), write: (date) => date / 1_000 },
      [new Date(100_000), new Date(200_000)],
      (t) => [
        () => orm.avg(t.x),
        () => {
          const frame = { unit: "range", start: "current row", end: { following: 100 } };
          return orm.over(orm.count(), { orderBy: [t.x], frame });
        },
        () => orm.cast(t.x, "text"),
        () => orm.gt(t.x, t.qty),
      ],
    ),
    [150, 2, "100", true],
  );
});

Deno.test("a shifted key is joined with a plain reference, and sorted", async () => {
  assertEquals(
    await onItems({ read: (n) => n + 1_000, write: (n) => n - 1_000 }, [1_004, 1_005], (t, db) => [
      () => orm.eq(t.qty, t.x),
      () => orm.inArray(t.x, db.select({ qty: t.qty }).from(t)),
      () => db.select().from(t).orderBy(orm.desc(t.x)),
    ]),
    [true, true, 1_005],
  );
});

Deno.test("definitions on mapped columns have their constants in the stored unit", async () => {
  const cents = () => orm.integer().mapped(CENTS);
  const { price, qty } = orm.table("items", { price: cents(), qty: orm.integer() });
  const items = orm.table("items", {
    price: cents().check(orm.gt(price, 0.5)),
    qty: orm.integer(),
    a: cents().generatedAs(orm.multiply(price, qty)),
    b: cents().generatedAs(orm.multiply(qty, price)),
    c: cents().generatedAs(orm.add(orm.coalesce(price, 0), 1)),
  });
  const { up } = await orm.generateMigration([], [items], "start");
  assertEquals(up.match(/(?:CHECK|AS) \(.*\)/g), [
    'CHECK ("price" > 50)',
    'AS (("price" * "qty"))',
    'AS (("qty" * "price"))',
    'AS ((coalesce("price", 0) + 100))',
  ]);
});
