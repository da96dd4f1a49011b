import { assert, assertEquals, assertRejects } from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import type { Executor } from "../execution/executor.ts";
import * as orm from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const { and, eq, gt, integer, raw, sql, table, text, timestamp, value } = orm;

type Pick = (below: number) => number;
type Builders = { [Name in "select" | "update" | "delete"]: orm.Session[Name] };

function defineItems(name = "items") {
  return table(name, {
    id: integer().primaryKey(),
    name: text().notNull(),
    price: orm.numeric({ precision: 8, scale: 2 }),
    stock: integer(),
    removedAt: timestamp(),
  }, (columns) => ({ softDelete: columns.removedAt }));
}

const items = defineItems();
const others = orm.alias(items, "others");
const ROWS = Array.from({ length: 12 }, (_, id) => ({
  id,
  name: `Item ${id}`,
  price: `${id * 3}.50`,
  stock: id % 4 === 0 ? null : id % 5,
  removedAt: id % 6 === 5 ? new Date(0) : null,
}));

/** `form` draws what three statements in a row share, and `data` what they do not. */
function drawCondition(form: Pick, data: Pick, depth = 0): orm.Sql {
  const inner = () => drawCondition(form, data, depth + 1);
  const choices = [
    () => eq(items.id, data(12)),
    () => eq(items.stock, data(5)),
    () => gt(items.id, data(24) / 2),
    () => gt(items.price, `${data(30)}.25`),
    () => gt(value([1, 2 ** 40, 0.5][data(3)]!), items.stock),
    () => orm.inArray(items.id, Array.from({ length: data(4) * 4 }, () => data(12))),
    () => orm.notInArray(items.id, Array.from({ length: 9 }, () => data(12))),
    () => orm.ilike(items.name, ["item 1%", "%É%", "_tem _"][data(3)]!),
    () => orm.isNull(items.stock),
    () => sql`${items.stock} < ${data(5)}`,
    () => and(inner(), inner()),
    () => orm.or(inner(), inner()),
    () => orm.not(inner()),
    () => [inner()].map((twice) => orm.or(twice, data(2) === 0 ? twice : inner()))[0]!,
  ];
  return choices[form(depth === 2 ? 10 : choices.length)]!();
}

/** A select that differs from the plainest one in a few clauses, so that a missing token shows. */
function drawSelect(db: Builders, form: Pick, data: Pick): Promise<unknown> {
  const fields: orm.SelectionFields[] = [
    { id: items.id },
    { renamed: items.id },
    { id: items.stock },
    { id: items.id, price: items.price },
    { id: orm.coalesce(items.stock, data(9)) },
  ];
  const start = form(2) === 0 ? db.select() : db.select(fields[form(fields.length)]!);
  let query = start.from(items) as unknown as orm.Select<unknown, orm.Scope, boolean>;
  let order: (orm.Sql | orm.Order)[] = [items.id];

  const on = () => eq(others.id, form(2) === 0 ? items.id : items.stock);
  const join = (["innerJoin", "leftJoin"] as const)[form(6)];
  if (join !== undefined) query = query[join](others, on()) as typeof query;
  if (form(2) === 0) query = query.where(drawCondition(form, data));
  if (form(4) === 0) query = query.withDeleted();
  if (form(3) === 0) {
    const { asc, desc } = orm;
    const { stock, price } = items;
    order = [[asc(stock), desc(stock), desc(stock).nullsLast(), price][data(4)]!, items.id];
  }
  if (form(4) === 0) query = query.limit([1, 3, 200, 300][data(4)]!);
  if (form(4) === 0) query = query.offset(data(5));
  return query.orderBy(...order).find();
}

function drawChange(db: Builders, form: Pick, data: Pick): PromiseLike<unknown> {
  const where = and(eq(items.id, data(12)), form(2) === 0 ? drawCondition(form, data) : undefined);
  if (form(4) === 0) {
    const removal = db.delete(items).where(where);
    return form(2) === 0 ? removal : removal.hard();
  }

  const sets = [{ stock: data(5) }, { stock: null }, { price: `${data(9)}.125` }, { name: "New" }];
  let change = db.update(items).set(sets[form(sets.length)]!).where(where);
  if (form(3) === 0) change = change.withDeleted();
  return [change, change.returning(), change.returning({ id: items.id })][form(3)]!;
}

/** Runs drawn statements, and returns what was sent and what came back. Undoes their changes. */
async function record(db: orm.Database, isCached: boolean): Promise<unknown[]> {
  const events: unknown[] = [];
  const undo = new Error("Undo");
  const running = db.transaction(async (tx) => {
    for (let seed = 0; seed < 900; seed++) {
      const executor: Executor = {
        // Statements are kept for the dialect itself, not for a copy.
        dialect: isCached ? tx.dialect : { ...tx.dialect },
        execute(query, wide) {
          events.push({ seed, ...query, wide });
          return tx.execute(query, wide);
        },
        stream: tx.stream,
        atomic: (run) => run(executor),
        hooks: () => undefined,
      };
      const builders = {
        select: tx.select.bind(executor),
        update: tx.update.bind(executor),
        delete: tx.delete.bind(executor),
      } as Builders;
      const draw = seed % 12 < 9 ? drawSelect : drawChange;
      const result = await draw(builders, randomIntegers(seed - seed % 3), randomIntegers(~seed));
      events.push({ seed, result });
    }
    throw undo;
  });
  assertEquals(await running.catch((error) => error), undo);
  return events;
}

/** A soft delete stores the present time, which differs between two runs. */
function withoutTimes(event: unknown): string {
  return Deno.inspect(event, { depth: 9 }).replaceAll(/\d{4}-\d\d-\d\dT[\d:.]+Z/g, "time");
}

/** Returns how many statements a function has compiled. */
async function countCompiled(run: () => Promise<void>): Promise<number> {
  const { prepare } = orm.Sql.prototype;
  let count = 0;
  orm.Sql.prototype.prepare = function (dialect) {
    if (/^(?:SELECT|UPDATE|DELETE|INSERT)/.test(String(this.chunks[0]))) count++;
    return prepare.call(this, dialect);
  };
  try {
    await run();
  } finally {
    orm.Sql.prototype.prepare = prepare;
  }
  return count;
}

Deno.test("kept statements send and return the same as new ones", async () => {
  await using db = orm.memory();
  await db.createTables(items);
  await db.insert(items).values(ROWS).run();

  let [expected, actual]: unknown[][] = [];
  const anew = await countCompiled(async () => void (expected = await record(db, false)));
  const kept = await countCompiled(async () => void (actual = await record(db, true)));
  for (const [at, event] of expected!.entries()) {
    assertEquals(withoutTimes(actual![at]), withoutTimes(event));
  }
  assert(kept < anew * 0.6, `${kept} of ${anew} statements were compiled`);
});

Deno.test("a statement is compiled once for all values and transactions", async () => {
  await using db = orm.memory();
  const own = defineItems("own");
  await db.createTables(own);
  await db.insert(own).values(ROWS).run();

  const count = await countCompiled(async () => {
    for (let id = 0; id < 4; id++) {
      await db.update(own).set({ name: `New ${id}` }).where(eq(own.id, id)).run();
      const row = await db.transaction((tx) => tx.select().from(own).where(eq(own.id, id)).first());
      assertEquals(row?.name, `New ${id}`);
      assertEquals(await db.delete(own).where(eq(own.id, id)).run(), 1);
    }
  });
  assertEquals(count, 3);
});

databaseTest("an upsert that sets values builds no statement from its rows", async (db) => {
  await db.createTables(items);
  await db.insert(items).values(ROWS.slice(0, 2)).run();

  const upsert = db.insert(items).values([{ id: 1, name: "A" }, { id: 2, name: "B" }])
    .onConflict({ columns: [items.id], set: { name: "Set", stock: 7 }, where: eq(value(1), 1) });
  await upsert.run();
  assertEquals(
    await db.select({ name: items.name, stock: items.stock }).from(items).orderBy(items.id).find(),
    [{ name: "Item 0", stock: null }, { name: "Set", stock: 7 }, { name: "B", stock: null }],
  );

  const plain = table("plain", { id: integer().primaryKey(), stock: integer() });
  await db.createTables(plain);
  const count = await countCompiled(async () => {
    await db.insert(plain).values([{ id: 1, stock: 1 }, { id: 1, stock: 2 }, { id: 2, stock: 3 }])
      .onConflict({ columns: [plain.id], set: { stock: 7 } }).run();
  });
  assertEquals(count, 0);
  assertEquals(await db.select().from(plain).orderBy(plain.id).find(), [
    { id: 1, stock: 7 },
    { id: 2, stock: 3 },
  ]);
}, { onEngine: false });

databaseTest("an upsert compares a decimal that its plain SQL names as a number", async (db) => {
  const offers = table("offers", { id: integer().primaryKey(), price: orm.numeric() });
  await db.createTables(offers);
  await db.insert(offers).values({ id: 1, price: "9.5" }).run();

  const rows = await db.insert(offers).values({ id: 1, price: "10.5" }).onConflict({
    columns: [offers.id],
    set: { price: orm.excluded(offers.price) },
    where: sql`offers.price < excluded.price`,
  }).returning().find();
  assertEquals(rows, [{ id: 1, price: "10.5" }]);
}, { onEngine: false });

Deno.test("the cache of statements is bounded", async () => {
  await using db = orm.memory();
  const first = defineItems();
  const compile = (number: number) => db.select().from(first).where(raw(`${number} = 1`)).compile();
  const countFirst = () => countCompiled(() => Promise.resolve(void compile(0)));
  assertEquals([await countFirst(), await countFirst()], [1, 0]);

  for (let number = 1; number <= 100; number++) compile(number);
  assertEquals([await countFirst(), await countFirst()], [1, 0]);
});

Deno.test("a kept statement still finds another program's format, and another database's select", async () => {
  await using db = orm.memory();
  await using other = orm.memory();
  const events = table("events", { id: integer().primaryKey(), at: timestamp() });
  await db.createTables(events);
  const moment = new Date("2024-01-02T03:04:05Z");
  const findAt = () =>
    db.select({ id: events.id }).from(events).where(eq(events.at, moment)).find();
  assertEquals(await findAt(), []);
  await db.script("INSERT INTO events VALUES (1, '2024-01-02 03:04:05')");
  assertEquals(await findAt(), [{ id: 1 }]);

  const findBy = (inner: orm.Database) =>
    db.select().from(events).where(orm.exists(inner.select().from(events))).find();
  assertEquals((await findBy(db)).length, 1);
  await assertRejects(() => findBy(other), orm.DatabaseError, "another database");
});
