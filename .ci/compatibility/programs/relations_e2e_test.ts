// @ts-nocheck: tests need no type annotations
// Needs Deno: it imports the source of earlier releases.
import { toFileUrl } from "@std/path";
import { collectWarnings } from "../../../_internal/testing/warnings.ts";
import { cluster, postgresTest } from "../../../orm/postgres/_test_cluster.ts";
import { Choices, Sealed, WRAPPERS } from "../../../orm/testdata/column_mappings.ts";
import { readsPrelude } from "../../../orm/testdata/conditional_reads.ts";
import { ARITHMETIC_SEEDS, checkArithmetic } from "../../../orm/testdata/random_arithmetic.ts";
import { checkKeyForms, KEY_FORM_SEEDS } from "../../../orm/testdata/random_key_forms.ts";
import { checkRelations, RELATION_SEEDS } from "../../../orm/testdata/random_relations.ts";
import { refusedLines } from "../../../orm/testdata/refused_lines.ts";
import { acrossReleases, corrected, releaseOf } from "./releases.ts";

const CENTS = { read: (n) => n / 100, write: (n) => Math.round(n * 100) };
const CELSIUS = { read: (n) => n - 273, write: (n) => n + 273 };
const HIDING = ["sealed", "lazy"];
const NEGATED = { read: (n) => -n, write: (n) => -n };

/** Makes a program that gets the ORM and a database. */
function onSqlite(program) {
  return async (release) => {
    const orm = await release.load("orm");
    await using db = orm.memory();
    return await program(orm, db);
  };
}

/** Stores users and notes with these keys, and returns the numbers of each user's notes. */
async function notesOfUsers(orm, db, [userKey, noteKey], userKeys, noteKeys) {
  const users = orm.table("users", { id: orm.integer(), key: userKey });
  const notes = orm.table("notes", { id: orm.integer(), key: noteKey });
  await db.createTables(users, notes);
  await db.insert(users).values(userKeys.map((key, id) => ({ id, key }))).run();
  await db.insert(notes).values(noteKeys.map((key, id) => ({ id, key }))).run();

  const relations = { users: { notes: orm.many("notes", { from: "key", to: "key" }) } };
  const rows = await new orm.Schema({ users, notes }, relations)
    .find(db, "users", { orderBy: [users.id], with: { notes: { orderBy: [notes.id] } } });
  return rows.map((user) => user.notes.map(({ id }) => id));
}

/**
 * Makes a program on two items, whose `x` has a mapping. `expressionsOf` gives functions that make
 * an expression or a query, and the program returns the first value of each or the error's code.
 */
function onItems(mapping, [first, second], expressionsOf, options) {
  return onSqlite(async (orm, db) => {
    const t = orm.table("items", { x: orm.integer().mapped(mapping, options), qty: orm.integer() });
    await db.createTables(t);
    await db.insert(t).values([{ x: first, qty: 4 }, { x: second, qty: 4 }]).run();

    const results = [];
    for (const make of expressionsOf(orm, t, db)) {
      try {
        const made = make();
        const query = made instanceof orm.Sql ? db.select({ x: made }).from(t) : made;
        results.push((await query.find())[0]?.x);
      } catch (error) {
        results.push(error.code);
      }
    }
    return results;
  });
}

corrected(
  "A relation whose key is mapped to a class with private fields gave a row another row's children",
  { "0.5.0": [[1], [1]], now: [[0], [1]] },
  onSqlite((orm, db) => {
    const key = orm.integer().mapped(WRAPPERS.sealed);
    const keys = [new Sealed(1), new Sealed(2)];
    return notesOfUsers(orm, db, [key, key], keys, keys);
  }),
);

corrected(
  "A relation lost the rows whose key is equal but has another case, padding or scale",
  { "0.5.0": [[[0]], [[]]], now: [[[0, 1]], [[0]]] },
  async (release) => [
    await onSqlite((orm, db) => {
      const key = orm.text().databaseType("TEXT COLLATE NOCASE");
      return notesOfUsers(orm, db, [key, key], ["Ada"], ["Ada", "ada"]);
    })(release),
    await onSqlite((orm, db) =>
      notesOfUsers(orm, db, [orm.numeric(10, 0), orm.numeric(10, 2)], ["1"], ["1"])
    )(release),
  ],
);

corrected(
  "On PostgreSQL, a relation lost the rows of a `timestamp()` key that holds microseconds",
  { "0.5.0": [[]], now: [[0]] },
  async (release) => {
    const orm = await release.load("orm");
    await using db = orm.postgres(await cluster.createDatabase());
    const keys = [orm.raw("'2027-03-01T10:00:00.123456Z'")];
    const key = orm.timestamp().databaseType("timestamptz");
    return await notesOfUsers(orm, db, [key, key], keys, keys);
  },
  postgresTest,
);

corrected(
  "`multiply()` and `divide()` converted a factor as if it were a value of the mapped column",
  { "0.5.0": [300, 0, 300], now: [3, 0.75, 3] },
  onItems(CENTS, [1.5, 2.5], ({ divide, multiply }, t, db) => [
    () => multiply(t.x, 2),
    () => divide(t.x, 2),
    () => db.update(t).set({ x: multiply(t.x, 2) }).all().returning(),
  ]),
);

corrected(
  "`avg()`, `value()` of a query and the right side of a product gave a mapped column's stored unit",
  { "0.5.0": [200, 250, 1600, true], now: [2, 2.5, 16, false] },
  onItems(CENTS, [1.5, 2.5], (orm, t, db) => [
    () => orm.avg(t.x),
    () => orm.value(db.select({ x: orm.max(t.x) }).from(t)),
    () => orm.sum(orm.multiply(t.qty, t.x)),
    () => orm.gt(orm.multiply(t.qty, t.x), 500),
  ]),
);

corrected(
  "An expression used a mapped column's stored values, without a warning",
  { "0.5.0": 0, now: 1 },
  onSqlite((orm) => {
    using warnings = collectWarnings();
    const t = orm.table("mixed", { x: orm.integer().mapped(CENTS), euros: orm.integer() });
    orm.add(t.x, t.euros);
    orm.lt(t.x, t.euros);
    return warnings.messages.filter((message) => message.includes("mixed.x")).length;
  }),
);

corrected(
  "Arithmetic gave wrong numbers if a mapping adds an offset",
  { "0.5.0": [288, 288, -273], now: [15, 15, 0] },
  onItems(CELSIUS, [10, 20], ({ add, avg, subtract }, t) => [
    () => avg(t.x),
    () => add(t.x, 5),
    () => subtract(t.x, t.x),
  ]),
);

const same = (results) => ({ "0.5.0": results, now: results });

/** Registers a test of each database, which must give the same results. */
function onBoth(name, results, program) {
  acrossReleases(name, results, onSqlite(program));
  const onPostgres = async (release) => {
    const orm = await release.load("orm");
    await using db = orm.postgres(await cluster.createDatabase());
    return await program(orm, db);
  };
  acrossReleases(`${name} (PostgreSQL)`, results, onPostgres, postgresTest);
}

/** Creates a table with these rows of stored values. */
async function tableOf(orm, db, name, columns, rows) {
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

onBoth(
  "columns that store cents meet as they are, if one only wraps them",
  same([[1, 0, 1_999, 1_999, 1, 1], [1, 0, 1_999, 1_999, 1, 1]]),
  async (orm, db) => {
    const results = [];
    for (const [at, mapping] of [BRANDED, IN_CENTS].entries()) {
      const columns = { price: orm.integer().mapped(CENTS), paid: orm.integer().mapped(mapping) };
      const t = await tableOf(orm, db, `bills${at}`, columns, "(1999, 1999)");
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
    return results;
  },
);

onBoth(
  "keys with different mappings are joined by their stored values",
  same(Array(4).fill([1, 1])),
  async (orm, db) => {
    const times = (factor) => ({ read: (n) => n * factor, write: (n) => n / factor });
    const pairs = [[CELSIUS, BRANDED], [times(10), BRANDED], [times(10), CENTS], [CELSIUS, CENTS]];
    const results = [];
    for (const [at, mappings] of pairs.entries()) {
      const [id, reference] = mappings.map((mapping) => orm.integer().mapped(mapping));
      const orders = await tableOf(orm, db, `orders${at}`, { id: id.primaryKey() }, "(1), (2)");
      const lines = await tableOf(orm, db, `lines${at}`, { reference }, "(1)");
      const all = db.select().from(orders);
      results.push([
        await all.innerJoin(lines, orm.eq(orders.id, lines.reference)).count(),
        await all.where(orm.inArray(orders.id, db.select().from(lines))).count(),
      ]);
    }
    return results;
  },
);

onBoth(
  "a parameter in plain SQL is a stored value",
  same([500, 500, 2_499, 1, 15]),
  async (orm, db) => {
    const columns = { price: orm.integer().mapped(CENTS), heat: orm.integer().mapped(CELSIUS) };
    const t = await tableOf(orm, db, "t", columns, "(1999, 10)");
    const plain = orm.sql`${500}`;
    return [
      await storedBy(db, t, "price", plain),
      await storedBy(db, t, "price", plain.reads("integer")),
      await storedBy(db, t, "price", orm.add(t.price, plain)),
      await db.select().from(t).where(orm.gt(t.price, plain)).count(),
      await storedBy(db, t, "heat", orm.add(t.heat, orm.sql`${5}`)),
    ];
  },
);

onBoth(
  "`round()` for a column of integers rounds to the stored unit, and a cast to text gives it",
  same([2_379, 2_379, 2_379, 4_378, 2_379, 2_379, 2_379, "1999"]),
  async (orm, db) => {
    const cents = orm.integer().mapped(CENTS);
    const columns = { price: cents, plain: orm.integer(), rate: orm.numeric(5, 3) };
    const t = await tableOf(orm, db, "t", columns, "(1999, 0, '1.190')");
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

    return [
      await storedBy(db, t, "price", gross),
      await storedBy(db, t, "plain", gross),
      await storedBy(db, t, "price", orm.cast(gross, "integer")),
      await storedBy(db, t, "price", orm.add(t.price, gross)),
      await storedBy(db, t, "price", orm.round(orm.multiply(t.price, orm.sql`1.19`), 0)),
      (await db.query(orm.sql`SELECT price FROM copies`))[0].price,
      (await db.select().from(computed).first()).gross,
      (await db.select({ x: orm.cast(t.price, "text") }).from(t).first()).x,
    ];
  },
);

acrossReleases(
  "stored values cause a warning where the program may mean others, but not between keys",
  { "0.5.0": [0, 0, 0, 0, 0], now: [1, 1, 1, 1, 0] },
  onSqlite((orm, db) => {
    const uses = [
      (t) => orm.eq(t.price, t.paid),
      (t) => orm.subtract(t.price, t.paid),
      (t) => orm.cast(t.price, "text"),
      (t) => db.update(t).set({ price: orm.round(orm.multiply(t.price, t.rate)) }).all().prepare(),
      (t) => orm.eq(t.id, t.paid),
    ];
    return uses.map((use, at) => {
      using warnings = collectWarnings();
      use(orm.table(`doubtful${at}`, {
        id: orm.integer().mapped(CELSIUS).primaryKey(),
        price: orm.integer().mapped(CENTS),
        paid: orm.integer().mapped(BRANDED),
        rate: orm.real(),
      }));
      return warnings.messages.filter((message) => /stored values.*doubtful/.test(message)).length;
    });
  }),
);

onBoth(
  "a column with an offset is compared with its average",
  same([[{ x: 20 }], [{ x: 20 }]]),
  async (orm, db) => {
    const t = await tableOf(orm, db, "t", { x: orm.integer().mapped(CELSIUS) }, "(282), (293)");
    const above = (mean) => db.select().from(t).where(orm.gt(t.x, db.select({ mean }).from(t)));
    return [await above(orm.avg(t.x)).find(), await above(orm.avg(t.x, { exact: true })).find()];
  },
);

onBoth(
  "`value()` has a named unit in a choice and in the select of an insert",
  { now: [500, 700, 500] },
  async (orm, db) => {
    const price = orm.integer().mapped(CENTS, { unit: "euro" });
    const t = await tableOf(orm, db, "t", { price }, "(1999)");
    const choice = (limit) => orm.caseWhen([[orm.gt(t.price, limit), orm.value(5)]], orm.value(7));
    const results = [
      await storedBy(db, t, "price", choice(10)),
      await storedBy(db, t, "price", choice(30)),
    ];
    const inserted = await db.insert(t).select(db.select({ price: orm.value(5) }).from(t))
      .returning({ stored: t.price.reads("integer") }).first();
    return [...results, inserted.stored];
  },
);

const STATES = ["draft", "live"];
const BY_POSITION = { read: (n) => STATES[n], write: (name) => STATES.indexOf(name) };

onBoth(
  "a relation pairs the program's values of keys that are stored in different ways",
  same([[[1], [0], []], [[1], [0]], [[0], [1]], [[0], []], [[]]]),
  async (orm, db) => {
    const fromZero = orm.integer().mapped({ read: (n) => n + 1, write: (n) => n - 1 });
    const upper = { read: (text) => text.toUpperCase(), write: (text) => text.toLowerCase() };
    const position = orm.integer().mapped(BY_POSITION);
    const cases = [
      [[orm.text(), position], ["live", "draft", "gone"], ["draft", "live"]],
      [[position, orm.text()], ["live", "draft"], ["draft", "live"]],
      [[orm.integer(), fromZero], [1, 2], [1, 2]],
      [[orm.text(), orm.text().mapped(upper)], ["US", "us"], ["US"]],
      [[orm.text(), position], ["gone"], ["live"]],
    ];

    const results = [];
    for (const each of cases) {
      await db.script("DROP TABLE IF EXISTS users; DROP TABLE IF EXISTS notes");
      results.push(await notesOfUsers(orm, db, ...each));
    }
    return results;
  },
);

acrossReleases(
  "random keys that are stored in different ways are paired",
  same([]),
  onSqlite(async (orm, db) => {
    const faults = [];
    for (let seed = 1; seed <= KEY_FORM_SEEDS; seed++) {
      faults.push(...await checkKeyForms(orm, db, new Choices(seed, new Set())));
    }
    return faults;
  }),
);

acrossReleases(
  "a foreign key pairs the stored values of keys with different mappings",
  { now: [[1], [1], [1]] },
  onSqlite(async (orm, db) => {
    const users = await tableOf(orm, db, "users", {
      id: orm.integer().mapped(CELSIUS).primaryKey(),
    }, "(1), (274)");
    const notes = orm.table("notes", {
      a: orm.integer().references(() => users.id),
      b: orm.integer(),
    }, (t) => ({ foreignKeys: [{ columns: [t.b], references: () => [users.id] }] }));
    await db.createTables(notes);
    await db.insert(notes).values({ a: 274, b: 274 }).run();

    const schema = new orm.Schema({ users, notes, copies: orm.alias(users, "copies") }, {
      notes: {
        first: orm.many("users", { from: "a", to: "id" }),
        second: orm.many("users", { from: "b", to: "id" }),
        third: orm.many("copies", { from: "a", to: "id" }),
      },
    });
    const note = await schema.first(db, "notes", {
      with: { first: true, second: true, third: true },
    });
    return [note.first, note.second, note.third].map((rows) => rows.map(({ id }) => id));
  }),
);

const per = (size) => ({ read: (n) => n / size, write: (n) => n * size });

/** Makes a program on two columns with the scales 1,000 and 10, and these options of `mapped()`. */
function onScales(...options) {
  return async (orm, db) => {
    const [a, b] = [1_000, 10].map((size, at) => orm.integer().mapped(per(size), options[at]));
    const t = await tableOf(orm, db, "t", { a, b }, "(2000, 500)");
    const row = await db.select({ isMore: orm.gt(t.b, t.a), rest: orm.subtract(t.a, t.b) })
      .from(t).first();
    return [row.isMore, row.rest, await storedBy(db, t, "b", t.a)];
  };
}

onBoth(
  "columns that show one stored unit in two scales meet as they are",
  same([false, 1.5, 2_000]),
  onScales(),
);
onBoth(
  "columns that name different units meet as they are",
  { now: [false, 1.5, 2_000] },
  onScales({ unit: "kB" }, { unit: "daB" }),
);
onBoth(
  "columns that name one unit are converted",
  { now: [true, -48, 20] },
  onScales({ unit: "euro" }, { unit: "euro" }),
);

/** The expressions that may mean the stored unit or the program's. */
const inEitherUnit = (orm, t) => [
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

acrossReleases(
  "an expression that may mean either unit has the stored one",
  same([150, 150, 1.5, false, 1.52, 0.37, 0, 1]),
  onItems(CENTS, [1.5, 2.5], inEitherUnit),
);

acrossReleases(
  "an expression that may mean either unit has the one that is named",
  { now: [1.5, 1.5, 2, true, 3.5, 0.375, 4 / 150 * 100, 2] },
  onItems(CENTS, [1.5, 2.5], inEitherUnit, { unit: "euro" }),
);

acrossReleases(
  "an expression that may mean either unit warns, unless the unit is named",
  { now: [Array(8).fill(1), Array(8).fill(0)] },
  onSqlite((orm) =>
    [{}, { unit: "euro" }].map((options) =>
      inEitherUnit(orm).map((_, at) => {
        using warnings = collectWarnings();
        const columns = { x: orm.integer().mapped(CENTS, options), qty: orm.integer() };
        inEitherUnit(orm, orm.table(`either${at}${options.unit}`, columns))[at]();
        return warnings.messages.filter((message) => message.includes("either")).length;
      })
    )
  ),
);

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

onBoth(
  "a number keeps its type and its fraction beside a column that is mapped to another type",
  same(OTHER_TYPES.map(() => [14, 14, 10.5, 10.5, 9, 8.5, 8.5, -5.5, 5.5, 3.5, false])),
  async (orm, db) => {
    const { add, divide, gt, multiply, subtract, sum } = orm;
    const results = [];
    for (const [at, mapping] of OTHER_TYPES.entries()) {
      const columns = { x: orm.integer().mapped(mapping), qty: orm.integer(), rate: orm.real() };
      const t = await tableOf(orm, db, `other${at}`, columns, "(7, 2, 1.5)");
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
    return results;
  },
);

acrossReleases(
  "a number keeps its fraction beside a string whose unit is named",
  { now: [10.5, 8.5] },
  onSqlite(async (orm, db) => {
    const x = orm.integer().mapped(OTHER_TYPES[0], { unit: "piece" });
    const t = await tableOf(orm, db, "t", { x, rate: orm.real() }, "(7, 1.5)");
    const fields = { product: orm.multiply(t.rate, t.x), sum: orm.add(t.rate, t.x) };
    return Object.values(await db.select(fields).from(t).first());
  }),
);

onBoth("a bigint keeps the fraction of a mapped factor", same([4.5, 4.5]), async (orm, db) => {
  const columns = { big: orm.bigint(), rate: orm.real().mapped(BRANDED) };
  const t = await tableOf(orm, db, "t", columns, "(3, 1.5)");
  const fields = { product: orm.multiply(t.big, t.rate), sum: orm.add(t.big, t.rate) };
  return Object.values(await db.select(fields).from(t).first());
});

onBoth(
  "a mapped quantity times a decimal keeps every digit",
  same(["0.300000000000000003", "3.100000000000000001"]),
  async (orm, db) => {
    const columns = { qty: orm.integer().mapped(BRANDED), price: orm.numeric(20, 18) };
    const t = orm.table("t", columns);
    await db.createTables(t);
    await db.insert(t).values({ qty: 3, price: "0.100000000000000001" }).run();
    const fields = { product: orm.multiply(t.qty, t.price), sum: orm.add(t.qty, t.price) };
    return Object.values(await db.select(fields).from(t).first());
  },
);

onBoth(
  "`value()` of a query gives stored values if it names their kind, or they are not another unit",
  same([150, 150, 60, 60, "a,b", "a,b", "1.50", "1.50", 150, 150]),
  async (orm, db) => {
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
    return Object.values(await db.select({ ...fields }).from(t).first());
  },
);

acrossReleases(
  "`value()` of a query warns of a stored unit, and converts a named one and `Date`s",
  { now: { warnings: 1, euros: 1.5, isSameDate: true } },
  onSqlite(async (orm, db) => {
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
    return { warnings: stored.length, ...row };
  }),
);

acrossReleases(
  "a hook can give its event a `session` of its own",
  same(["web-1"]),
  onSqlite(async (orm, db) => {
    const t = orm.table("t", { id: orm.integer() });
    await db.createTables(t);

    const logged = [];
    db.hook("after", "insert", t, (event) => {
      event.session = "web-1";
      logged.push({ ...event }.session);
    });
    await db.insert(t).values({ id: 1 }).run();
    return logged;
  }),
);

/** Expressions on `x` that had its stored unit, and have the program's. */
const inProgramUnit = ({ add, avg, max, multiply, value }, t, db) => [
  () => avg(t.x),
  () => avg(t.x, { exact: true }),
  () => avg(multiply(t.x, t.qty)),
  () => multiply(t.qty, t.x),
  () => multiply(t.tax, t.x),
  () => multiply(t.x, t.rate),
  () => multiply(t.qty, db.select({ x: max(t.x) }).from(t)),
  () => add(t.x, t.rate),
  () => value(db.select({ x: max(t.x) }).from(t)),
];

/** Expressions on `x` whose unit has never changed. */
const inSameUnit = ({ avg, exists, gt, multiply, sql, sum }, t, db) => [
  () => sql`1 + ${db.select({ x: t.x }).from(t)}`,
  () => sum(multiply(t.x, t.qty)),
  () => avg(t.x.reads("integer")),
  () => multiply(t.qty, t.x.reads("integer")),
  () => gt(t.x, db.select({ x: t.x }).from(t)),
  () => exists(db.select({ x: t.x }).from(t)),
  () => db.update(t).set({ x: db.select({ x: t.x }).from(t) }).all().prepare(),
];

acrossReleases(
  "an expression whose unit has changed warns once for each column, unless the unit is named",
  { now: [Array(9).fill(1), [1], Array(9).fill(0), Array(9).fill(0), Array(7).fill(0)] },
  onSqlite((orm, db) => {
    let tables = 0;
    const countWarnings = (expressionsOf, mapping, options) => {
      const x = orm.integer().mapped(mapping, options);
      const columns = { x, qty: orm.integer(), rate: orm.real(), tax: orm.numeric(4, 2) };
      return expressionsOf(orm).map((_, at) => {
        using warnings = collectWarnings();
        const name = `changed${tables++}`;
        expressionsOf(orm, orm.table(name, columns), db)[at]();
        return warnings.messages.filter((text) => text.includes("0.6.0") && text.includes(name))
          .length;
      });
    };

    const allAtOnce = (...given) => [() => inProgramUnit(...given).forEach((make) => make())];
    return [
      countWarnings(inProgramUnit, CENTS),
      countWarnings(allAtOnce, CENTS),
      countWarnings(inProgramUnit, CENTS, { unit: "euro" }),
      countWarnings(inProgramUnit, BRANDED),
      countWarnings(inSameUnit, CENTS),
    ];
  }),
);

acrossReleases(
  "a mapping that limits its numbers is calculated with",
  same([4.5, 2, 4, 5]),
  onItems({ read: (n) => Math.min(5, Math.max(1, n)), write: (n) => n }, [4, 5], (orm, t) => [
    () => orm.avg(t.x),
    () => orm.divide(t.x, 2),
    () => orm.round(t.x),
    () => orm.add(t.x, 1),
  ]),
);

acrossReleases(
  "a difference of numbers with an offset, and their sum, can be cast",
  same([0, 576]),
  onItems(CELSIUS, [10, 20], ({ cast, subtract, sum }, t) => [
    () => cast(subtract(t.x, t.x), "integer"),
    () => cast(sum(t.x), "integer"),
  ]),
);

const bySize = ({ between, max }, t) => [() => between(t.x, 3, 0), () => max(t.x)];

acrossReleases(
  "a mapping that reverses the order is compared as it is stored",
  same([true, 1]),
  onItems(NEGATED, [1, 2], bySize),
);

acrossReleases(
  "a named unit in the reverse order is not compared",
  { now: ["bad_query", "bad_query"] },
  onItems(NEGATED, [1, 2], bySize, { unit: "debt" }),
);

acrossReleases(
  "a comparison, `min()` and `max()` read no other values than those of the rows",
  same([1, 2]),
  async (release) => {
    const seen = [];
    const read = (n) => {
      seen.push(n);
      return `#${n}`;
    };
    await onItems({ read, write: (text) => Number(text.slice(1)) }, ["#1", "#2"], (orm, t) => [
      () => orm.gt(t.x, "#1"),
      () => orm.between(t.x, "#1", "#2"),
      () => orm.min(t.x),
      () => orm.max(t.x),
    ])(release);
    return seen;
  },
);

acrossReleases(
  "checks that count in the stored unit need no migration",
  same([
    'CHECK ("price" <= 10000)',
    'CHECK (("qty" * "price") <= 10000)',
    'CHECK (("price" * "rate") <= 10000)',
    'CHECK (("price" * 1.5) <= 10000)',
    'CHECK (("price" / "qty") > 100)',
    'CHECK ("price" > "mills")',
  ]),
  async (release) => {
    const orm = await release.load("orm");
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
    return up.match(/CHECK \(.*\)/g);
  },
);

const datesOf = (tickMs) => ({ read: (n) => new Date(n * tickMs), write: (date) => date / tickMs });

corrected(
  "`Date`s that are mapped to seconds and to milliseconds mixed their stored values",
  { "0.5.0": [true, 9, 2_000, 9_000], now: [false, 9_000, 2, 9_000] },
  onSqlite(async (orm, db) => {
    const [s, ms] = [1_000, 1].map((tickMs) => orm.integer().mapped(datesOf(tickMs)));
    const t = await tableOf(orm, db, "t", { s, ms }, "(9, 2000)");
    return [
      (await db.select({ x: orm.gt(t.ms, t.s) }).from(t).first()).x,
      await storedBy(db, t, "ms", t.s),
      await storedBy(db, t, "s", t.ms),
      await storedBy(db, t, "ms", orm.multiply(t.s, orm.sql`1000`)),
    ];
  }),
);

corrected(
  "On SQLite, a subquery stored a fraction in a column of integers, which could not be read",
  { "0.5.0": [100.75, 100.75, 100.75], now: [101, 101, 101] },
  onSqlite(async (orm, db) => {
    const columns = { a: orm.integer().mapped(CENTS), b: orm.integer(), c: orm.integer() };
    const rows = [100, 100, 100, 103].map((n) => `(${n}, ${n}, ${n})`).join();
    const t = await tableOf(orm, db, "t", columns, rows);
    const mean = (column) => db.select({ x: orm.avg(column) }).from(t);
    await db.update(t).set({ a: mean(t.a), b: mean(t.b), c: orm.value(mean(t.c)) }).all().run();
    return Object.values((await db.query(orm.sql`SELECT * FROM t`))[0]);
  }),
);

onBoth(
  "a factor in plain SQL may have a fraction",
  { "0.5.0": ["bad_value"], now: [1.785, 179] },
  async (orm, db) => {
    const t = await tableOf(orm, db, "t", { price: orm.integer().mapped(CENTS) }, "(150)");
    const gross = orm.multiply(t.price, orm.sql`1.19`);
    return await db.select({ gross }).from(t).first().then(
      async (row) => [row.gross, await storedBy(db, t, "price", gross)],
      (error) => [error.code],
    );
  },
);

acrossReleases(
  "on SQLite, a relation from a number finds the texts that a join finds",
  { "0.5.0": "bad_value", now: [[0], [1]] },
  onSqlite((orm, db) =>
    notesOfUsers(orm, db, [orm.integer(), orm.text()], [1, 2], ["1", "02"])
      .catch((error) => error.code)
  ),
);

acrossReleases(
  "on PostgreSQL, a parent's key may be too large for the type of its reference",
  { "0.5.0": "bad_value", now: [[0], []] },
  async (release) => {
    const orm = await release.load("orm");
    await using db = orm.postgres(await cluster.createDatabase());
    const keys = [orm.integer(), orm.integer().databaseType("smallint")];
    return await notesOfUsers(orm, db, keys, [1, 70_000], [1]).catch((error) => error.code);
  },
  postgresTest,
);

acrossReleases(
  "a plain column counts in the stored unit of a mapped one",
  same([1.54, 1.46, 154, -146, false, true, 4, 1.5, 4, 6.04, true, 150, 1.5]),
  onItems(CENTS, [1.5, 2.5], (orm, t, db) => [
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
);

acrossReleases(
  "expressions on a scaled column that were right stay so",
  same([4, 2.5, 2.5, 0.5, 1.5, 16, 3, 1.54, 300]),
  onItems(CENTS, [1.5, 2.5], (orm, t) => [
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
);

acrossReleases(
  "a mapping that changes no number meets plain columns and fractions",
  same([5, true, true, 2.5, "1"]),
  onItems({ read: (n) => n, write: (n) => n }, [1, 2], (orm, t) => [
    () => orm.add(t.x, t.qty),
    () => orm.gt(orm.multiply(t.qty, t.x), 3.5),
    () => orm.lt(t.x, orm.value(1.2)),
    () => orm.caseWhen([[orm.gt(t.qty, 9), t.x]], orm.value(2.5)),
    () => orm.cast(t.x, "text"),
  ]),
);

acrossReleases(
  "a mapping that shows no number is averaged, measured and cast as it is stored",
  same([150, 2, "100", true]),
  onItems(
    { read: (n) => new Date(n * 1_000), write: (date) => date / 1_000 },
    [new Date(100_000), new Date(200_000)],
    ({ avg, cast, count, gt, over }, t) => [
      () => avg(t.x),
      () => {
        const frame = { unit: "range", start: "current row", end: { following: 100 } };
        return over(count(), { orderBy: [t.x], frame });
      },
      () => cast(t.x, "text"),
      () => gt(t.x, t.qty),
    ],
  ),
);

acrossReleases(
  "a shifted key is joined with a plain reference, and sorted",
  same([true, true, 1_005]),
  onItems({ read: (n) => n + 1_000, write: (n) => n - 1_000 }, [1_004, 1_005], (orm, t, db) => [
    () => orm.eq(t.qty, t.x),
    () => orm.inArray(t.x, db.select({ qty: t.qty }).from(t)),
    () => db.select().from(t).orderBy(orm.desc(t.x)),
  ]),
);

acrossReleases(
  "definitions on mapped columns that were right need no migration",
  same(
    [
      'CHECK ("price" > 50)',
      'AS (("price" * "qty"))',
      'AS (("qty" * "price"))',
      'AS ((coalesce("price", 0) + 100))',
    ],
  ),
  async (release) => {
    const orm = await release.load("orm");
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
    return up.match(/(?:CHECK|AS) \(.*\)/g);
  },
);

const FIXED = { read: Number, write: (n) => n.toFixed(2) };
const UNCHANGED = { read: (n) => n, write: (n) => n };

/** Returns models with each kind of definition, all of which have a product or a quotient. */
function definitionsOf(orm, column, calculate) {
  const source = orm.table("items", { x: column(), qty: orm.integer() });
  const result = (t) => calculate(orm, t);
  // SQLite can calculate with decimals only in a check.
  const isDecimal = source.x.kind === "numeric";
  const items = orm.table("items", {
    x: column(),
    qty: orm.integer(),
    ...!isDecimal && { generated: column().generatedAs(result(source)) },
  }, (t) => ({
    checks: { enough: orm.gt(result(t), 3) },
    indexes: isDecimal ? [] : [{ name: "large", columns: [t.qty], where: orm.gt(result(t), 3) }],
  }));
  return [items];
}

/** Returns what a release generates for unchanged models, after 0.5.0's first migration. */
async function nextMigration(release, modelsOf) {
  const [first, orm] = [
    await (releaseOf("0.5.0") ?? release).load("orm"),
    await release.load("orm"),
  ];
  const start = await first.generateMigration([], modelsOf(first), "start");
  return await orm.generateMigration([start], modelsOf(orm));
}

/** These programs begin with a migration of 0.5.0. */
const afterRelease = releaseOf("0.5.0") ? Deno.test : Deno.test.ignore;

acrossReleases(
  "a factor that its mapping leaves as it is needs no migration",
  same([]),
  async (release) => {
    const cases = [
      ["numeric", FIXED, ({ multiply }, t) => multiply(t.x, 2)],
      ["numeric", FIXED, ({ divide }, t) => divide(t.x, 1.5)],
      ["real", UNCHANGED, ({ divide }, t) => divide(t.x, 2)],
      ["real", UNCHANGED, ({ divide, multiply }, t) => divide(multiply(t.x, 3), 2)],
      ["integer", IN_CENTS, ({ multiply }, t) => multiply(t.qty, t.x)],
      ["bigint", UNCHANGED, ({ multiply }, t) => multiply(multiply(t.qty, t.x), 2)],
    ];

    const changes = [];
    for (const [kind, mapping, calculate] of cases) {
      const next = await nextMigration(release, (orm) => {
        const column = () =>
          (kind === "numeric" ? orm.numeric(12, 2) : orm[kind]()).mapped(mapping);
        return definitionsOf(orm, column, calculate);
      });
      if (next !== undefined) changes.push(next.up);
    }
    return changes;
  },
  afterRelease,
);

corrected(
  "`multiply()` and `divide()` converted a factor as if it were a value of the mapped column",
  { "0.5.0": undefined, now: ['"x" * 2)', '"x" * 2)', '"x" * 2)'] },
  async (release) => {
    const next = await nextMigration(release, (orm) => {
      const cents = () => orm.integer().mapped(CENTS);
      return definitionsOf(orm, cents, ({ multiply }, t) => multiply(t.x, 2));
    });
    return next?.up.match(/"x" \* \d+\)/g);
  },
  afterRelease,
);

/** Reads relations that have no parent, or only a NULL key, while their table is locked. */
async function readBesideLock(release, url, sessionOf) {
  const orm = await release.load("orm");
  const users = orm.table("users", { id: orm.integer().primaryKey(), pinned: orm.integer() });
  const notes = orm.table("notes", { id: orm.integer().primaryKey(), author: orm.integer() });
  const schema = new orm.Schema({ users, notes }, {
    users: {
      notes: orm.many("notes", { from: "id", to: "author" }),
      note: orm.one("notes", { from: "pinned", to: "id" }),
    },
  });
  await using db = orm.open(url, { maxConnections: 3 });
  await db.createTables(users, notes);
  await db.insert(users).values({ id: 1 }).run();

  // The limit only ends a read that waits for the lock.
  const read = (options) => schema.find(sessionOf(db), "users", { ...options, timeoutMs: 20_000 });
  const readBoth = async () => [
    await read({ where: orm.eq(users.id, 2), with: { notes: true } }),
    await read({ with: { note: true } }),
  ];
  await readBoth();

  const holder = await db.reserve();
  try {
    await holder.script("BEGIN; LOCK TABLE notes");
    return await readBoth();
  } finally {
    holder.release();
  }
}

const BESIDE_LOCK = [[], [{ id: 1, pinned: null, note: null }]];

acrossReleases(
  "a relation without parents does not wait for a lock on its table",
  same(BESIDE_LOCK),
  async (release) => readBesideLock(release, await cluster.createDatabase(), (db) => db),
  postgresTest,
);

acrossReleases(
  "a relation without parents does not wait for a lock in the SQL engine",
  same(BESIDE_LOCK),
  (release) => readBesideLock(release, "engine::memory:", (db) => db),
);

acrossReleases(
  "a relation without parents does not wait for a lock under `actAs()`",
  { now: BESIDE_LOCK },
  async (release) => {
    using _warnings = collectWarnings();
    const acting = (db) => db.actAs({ settings: { lock_timeout: "0" } });
    return await readBesideLock(release, await cluster.createDatabase(), acting);
  },
  postgresTest,
);

acrossReleases(
  "a relation without parents needs no right to its table, and no setting for its policy",
  same([[], [], []]),
  async (release) => {
    const orm = await release.load("orm");
    const url = await cluster.createDatabase();
    const role = `role_${crypto.randomUUID().slice(0, 8)}`;
    await using owner = orm.open(url);
    await owner.script(`CREATE ROLE ${role};
      CREATE TABLE users (id int PRIMARY KEY);
      CREATE TABLE denied (id int PRIMARY KEY);
      CREATE TABLE guarded (id int PRIMARY KEY);
      GRANT SELECT ON users, guarded TO ${role};
      ALTER TABLE guarded ENABLE ROW LEVEL SECURITY;
      CREATE POLICY own ON guarded USING (id = current_setting('app.user')::int)`);

    await using db = orm.open(url, { postgres: { settings: { role } } });
    const tableOf = (name) => orm.table(name, { id: orm.integer().primaryKey() });
    const results = [];
    for (const name of ["denied", "guarded", "missing"]) {
      const keys = { from: "id", to: "id" };
      const schema = new orm.Schema({ users: tableOf("users"), other: tableOf(name) }, {
        users: { one: orm.one("other", keys), many: orm.many("other", keys) },
      });
      results.push(await schema.find(db, "users", { with: { one: true, many: true } }));
    }
    return results;
  },
  postgresTest,
);

acrossReleases(
  "a relation takes at most one statement for everyday keys",
  { ...same([2, 2, 2, 2, 2]), now: [1, 1, 1, 2, 2] },
  async (release) => {
    const orm = await release.load("orm");
    const url = await cluster.createDatabase();
    const cases = [
      [orm.integer(), [1, 2]],
      [orm.integer().mapped(WRAPPERS.open), [{ stored: 1 }, { stored: 2 }]],
      [orm.uuid(), [crypto.randomUUID(), crypto.randomUUID()]],
      [orm.text(), ["ada", "Ada", "éva"]],
      [orm.text().databaseType("char(2)"), ["de", "fr"]],
    ];

    const counts = [];
    for (const [key, keys] of cases) {
      let selects = 0;
      const log = ({ text }) => selects += Number(/^(?:SELECT|WITH)/.test(text));
      await using db = orm.postgres(url, { log });
      await db.script("DROP TABLE IF EXISTS users, notes");
      await notesOfUsers(orm, db, [key, key], keys, keys);
      counts.push(selects);
    }
    return counts;
  },
  postgresTest,
);

acrossReleases(
  "the random relations find keys with private fields, and keys that ignore case",
  { "0.5.0": [true, true], now: [false, false] },
  onSqlite(async (orm, db) => {
    const faults = [];
    for (let seed = 1; seed <= RELATION_SEEDS.sqlite; seed++) {
      faults.push(...await checkRelations(orm, db, new Choices(seed, new Set())));
    }

    const wrongRows = faults.filter(({ actual }) => Array.isArray(actual));
    const isFound = (fits) => wrongRows.some(({ columns }) => columns.every(fits));
    return [
      isFound(({ mapping, collation }) => mapping === "sealed" && collation === undefined),
      isFound(({ mapping, collation }) => !HIDING.includes(mapping) && /NOCASE/.test(collation)),
    ];
  }),
);

acrossReleases(
  "the random expressions find a wrong product and a wrong average of cents",
  { "0.5.0": [true, true], now: [false, false] },
  onSqlite(async (orm, db) => {
    const wrong = [];
    for (let seed = 1; seed <= ARITHMETIC_SEEDS; seed++) {
      const results = await checkArithmetic(orm, db, new Choices(seed, new Set()));
      wrong.push(...results.filter(({ outcome }) => outcome === "wrong"));
    }
    return [/multiply\(a, 2\).*with a \w+ cents/, /avg\(a\).*with a \w+ cents/]
      .map((pattern) => wrong.some(({ text }) => pattern.test(text)));
  }),
);

/** Makes a program that says, for each line, whether it compiles. */
function compiles(module, ...lines) {
  return async (release) => {
    const prelude = readsPrelude(toFileUrl(release.fileOf(module)).href);
    const refused = await refusedLines(release.flags, prelude, lines);
    return lines.map((line) => !refused.includes(line));
  };
}

const user = (options) => `(await schema.firstOrThrow(db, "users", ${options}))`;

corrected(
  "A row's type had a relation, count or column that a conditional option leaves out",
  { "0.5.0": [true, true, true, true, true], now: [false, false, false, false, true] },
  compiles(
    "orm/models",
    `${user("{ with: { posts: full ? true : undefined } }")}.posts.length;`,
    `${user("{ with: full ? { posts: true } : undefined }")}.posts.length;`,
    `${user("{ count: { posts: full ? true : undefined } }")}._count.posts;`,
    `${user('{ columns: full ? ["id", "name"] : ["id"] }')}.name.length;`,
    `${user("{ with: { posts: full ? true : undefined } }")}.posts?.length;`,
  ),
);

const POST_OPTIONS = 'orm.FindOptions<typeof tables, typeof relations, "posts">';
const INCLUDE = 'orm.Include<typeof tables, typeof relations, "users">';
const SURE_READS = [
  `${user('{ with: { posts: JSON.parse("true") } }')}.posts.map((post) => post);`,
  `${user("{ count: { posts: {} as any } }")}._count.posts.toFixed();`,
  `${user("{ count: {} as any }")}._count.posts.toFixed();`,
  `${user("{ computed: {} as any }")}.loud;`,
  `${user("{ with: { posts: full ? { limit: 1 } : true } }")}.posts.length;`,
  `${user("{ with: { posts: true, ...full && { drafts: true } } }")}.posts.length;`,
  ...[
    [POST_OPTIONS, "{ with: { posts: given } }", "posts.length"],
    ["true | { limit: number }", "{ with: { posts: given } }", "posts[0].id"],
    ["{ limit: number }", "{ with: { posts: given, drafts: true } }", "drafts[0].id"],
    ["orm.Sql", "{ count: { posts: given } }", "_count.posts.toFixed()"],
    ["{ posts: true }", "{ with: given }", "posts.length"],
    ["{ drafts?: true }", "{ with: { ...given, posts: true as const } }", "posts.length"],
  ].map(([bound, options, path]) =>
    `async <G extends ${bound}>(given: G) => ${user(options)}.${path};`
  ),
  `async <G extends { posts: true }>(given: G) => ` +
  `(await schema.load(db, "users", [], given))[0].posts.length;`,
  `async <G extends ${INCLUDE}>(given: G): ` +
  `Promise<orm.LoadedRelations<typeof tables, typeof relations, "users", G>> => ` +
  `${user("{ with: given }")};`,
];

acrossReleases(
  "a relation or a count that cannot be missing keeps its type",
  same(SURE_READS.map(() => true)),
  compiles("orm/models", ...SURE_READS),
);

acrossReleases(
  "subclasses, drivers, wrappers, doubles and variables of columns keep their types",
  same(Array(8).fill(true)),
  compiles(
    "orm",
    "{ class Own extends orm.Database { override hook(moment: orm.HookMoment, " +
      'operation: orm.HookEvent["operation"], table: orm.TableBase, run: orm.Hook) ' +
      "{ return super.hook(moment, operation, table, run); } } }",
    '(run: Parameters<orm.Database["hook"]>[3]): orm.Hook => run;',
    "{ class Own extends orm.Database { combining = 1; } }",
    "{ interface Own extends orm.DriverConnection { transact: number } }",
    "(driver: orm.Driver) => class extends orm.Database " +
      "{ override reserve() { return driver.acquire(); } };",
    '(driver: orm.Driver): Pick<orm.Database, "reserve"> => ({ reserve: () => driver.acquire() });',
    "async (driver: orm.Driver) => " +
      "{ let held = await orm.memory().reserve(); held = await driver.acquire(); };",
    '{ const t = table("t", { on: orm.date(), at: orm.instant() }); let by = t.on; by = t.at; }',
  ),
);

acrossReleases(
  "a generic function passes its list of columns on",
  same([true, true, true, true]),
  compiles(
    "orm/models",
    ...[
      ["K[]", "{ columns: given }", "Pick"],
      ["readonly K[]", "{ columns: given, with: { posts: true } }", "Pick"],
      ["K", "{ columns: [given] }", "Pick"],
      ["K[]", "{ omit: given }", "Omit"],
    ].map(([type, options, part]) =>
      `{ type User = orm.InferSelect<typeof users>; <K extends keyof User>(given: ${type}): ` +
      `Promise<${part}<User, K>[]> => schema.find(db, "users", ${options}); }`
    ),
  ),
);

acrossReleases(
  "the type of a selected condition has the `null` that a nullable column gives it",
  {
    "0.4.0": { compiles: [true, true], value: null },
    now: { compiles: [false, true], value: null },
  },
  async (release) => {
    const big = (column) =>
      `(await orm.memory().select({ big: orm.gt(${column}, 1) }).from(t).find())[0].big`;
    const declared = 'const t = table("t", { a: integer(), b: integer().notNull() });';
    const types = compiles(
      "orm",
      `{ ${declared} const _: boolean = ${big("t.a")}; }`,
      `{ ${declared} const _: boolean = ${big("t.b")}; }`,
    );
    const value = onSqlite(async (orm, db) => {
      const t = orm.table("t", { a: orm.integer() });
      await db.createTable(t);
      await db.insert(t).values({ a: null }).run();
      return (await db.select({ big: orm.gt(t.a, 1) }).from(t).find())[0].big;
    });
    return { compiles: await types(release), value: await value(release) };
  },
);

const TERMS = "The terms of the shop";
const SHOP_ROWS = `INSERT INTO shops VALUES (1, '${TERMS}');
  INSERT INTO notices VALUES (1, 1, '${TERMS}');
  INSERT INTO orders VALUES (1, 1, 1), (2, 1, 1), (3, 1, 1);
  INSERT INTO lines VALUES (1, 1), (2, 2), (3, 3);
  INSERT INTO buyers VALUES (1);
  INSERT INTO links VALUES (1, 1), (2, 1), (3, 1)`;

/** Returns the rows that the driver gives during a read. */
async function receivedDuring(orm, read) {
  const { prototype } = orm.Database;
  const { send } = prototype;
  const received = [];
  prototype.send = async function (...given) {
    const result = await send.apply(this, given);
    received.push(...result.rows);
    return result;
  };

  try {
    await read();
    return received;
  } finally {
    prototype.send = send;
  }
}

/** Counts how often a text that three orders share is received, for each way to reach it. */
async function copiesOfShared(release, url) {
  const orm = await release.load("orm");
  const { integer, many, manyThrough, one, table, text } = orm;
  const id = () => integer().primaryKey();
  const tables = {
    shops: table("shops", { id: id(), terms: text() }),
    notices: table("notices", { id: id(), shop: integer().unique(), body: text() }),
    orders: table("orders", { id: id(), shopId: integer(), buyerId: integer() }),
    lines: table("lines", { id: id(), orderId: integer() }),
    buyers: table("buyers", { id: id() }),
    links: table("links", { orderId: integer(), shopId: integer() }),
  };
  const through = { through: "links", throughFrom: "orderId", throughTo: "shopId" };
  const schema = new orm.Schema(tables, {
    shops: {
      notice: one("notices", { from: "id", to: "shop" }),
      notices: many("notices", { from: "id", to: "shop" }),
      orders: many("orders", { from: "id", to: "shopId" }),
    },
    orders: {
      shop: one("shops", { from: "shopId", to: "id" }),
      notices: many("notices", { from: "shopId", to: "shop" }),
      shops: manyThrough("shops", { from: "id", to: "id", ...through }),
    },
    lines: { order: one("orders", { from: "id", to: "id" }) },
    buyers: { orders: many("orders", { from: "id", to: "buyerId" }) },
  });
  await using db = orm.open(url);
  await db.createTables(...Object.values(tables));
  await db.script(SHOP_ROWS);

  const withShop = { with: { shop: true } };
  const shopWith = (below) => ({ columns: ["id"], orderBy: [tables.shops.id], with: below });
  const reads = {
    "to one": ["orders", withShop],
    "in a page": ["orders", { ...withShop, limit: 2 }],
    "below a join": ["lines", { with: { order: withShop } }],
    "below a list": ["buyers", { limit: 1, with: { orders: withShop } }],
    "below a shared row": ["orders", {
      with: { shop: { omit: ["terms"], with: { notice: true } } },
    }],
    "a list below a shared row": ["orders", { with: { shop: shopWith({ notices: true }) } }],
    "a list on a shared key": ["orders", { with: { notices: true } }],
    "below many to many": ["orders", { with: { shops: shopWith({ notice: true }) } }],
    "a parent": ["shops", { with: { orders: true } }],
  };

  const repeated = [];
  for (const [title, [name, options]] of Object.entries(reads)) {
    const rows = await receivedDuring(orm, () => schema.find(db, name, options));
    const copies = rows.flat().filter((cell) => cell === TERMS).length;
    if (copies !== 1) repeated.push(`${title}: ${copies}`);
  }
  return repeated;
}

for (const url of ["sqlite::memory:", "engine::memory:"]) {
  acrossReleases(
    `a shared row is received once from ${url}`,
    same([]),
    (release) => copiesOfShared(release, url),
  );
}

acrossReleases(
  "a shared row is received once from PostgreSQL",
  same([]),
  async (release) => copiesOfShared(release, await cluster.createDatabase()),
  postgresTest,
);

acrossReleases(
  "narrow rows are not received with the width of another table",
  same([1, 1]),
  async (release) => {
    const orm = await release.load("orm");
    const names = Array.from({ length: 100 }, (_, at) => `c${at}`);
    const columns = Object.fromEntries(names.map((name) => [name, orm.integer()]));
    const wide = orm.table("wide", { id: orm.integer().primaryKey(), ...columns });
    const narrow = orm.table("narrow", { id: orm.integer() });
    const keys = { from: "id", to: "id" };
    const schema = new orm.Schema({ wide, narrow }, {
      wide: { others: orm.many("narrow", keys) },
      narrow: { others: orm.many("wide", keys) },
    });
    await using db = orm.open(await cluster.createDatabase());
    await db.createTables(wide, narrow);
    await db.script("INSERT INTO wide (id) VALUES (1); INSERT INTO narrow VALUES (1), (1), (1)");

    const wideRows = [];
    for (const name of ["wide", "narrow"]) {
      const rows = await receivedDuring(
        orm,
        () => schema.find(db, name, { with: { others: true } }),
      );
      wideRows.push(rows.filter((row) => row.length > names.length).length);
    }
    return wideRows;
  },
  postgresTest,
);
