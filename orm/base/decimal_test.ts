import { assertEquals, assertRejects } from "@std/assert";
import { DatabaseSync } from "node:sqlite";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { calculateDecimals, decimalKey } from "./decimal.ts";
import { portableKey } from "../sqlite/sqlite_portable.ts";
import {
  add,
  asc,
  DatabaseError,
  desc,
  divide,
  eq,
  gt,
  integer,
  multiply,
  numeric,
  sql,
  sqlite,
  subtract,
  sum,
  table,
} from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const accounts = table("accounts", {
  id: integer().primaryKey(),
  balance: numeric(),
  price: numeric(10, 2),
});

databaseTest("Decimals are calculated with exactly", async (db) => {
  await db.createTables(accounts);
  await db.insert(accounts).values([
    { balance: "12345678901234567890.10", price: "9" },
    { balance: "0.10", price: "-0.5" },
    { balance: "10.05", price: "10" },
  ]);
  assertEquals(
    await db.update(accounts).set({
      balance: add(accounts.balance, "0.20"),
      price: multiply(accounts.price, "1.005"),
    }).all().returning(),
    [
      { id: 1, balance: "12345678901234567890.30", price: "9.05" },
      { id: 2, balance: "0.30", price: "-0.50" },
      { id: 3, balance: "10.25", price: "10.05" },
    ],
  );
  assertEquals(
    await db.select({
      third: divide(accounts.balance, "3"),
      left: subtract(accounts.balance, accounts.price),
      product: multiply(accounts.balance, accounts.price),
    }).from(accounts).where(eq(accounts.id, 2)).find(),
    [{ third: "0.10000000000000000000", left: "0.80", product: "-0.1500" }],
  );
  for (const wrong of [divide(accounts.price, "0"), multiply(accounts.price, "1e9")]) {
    const error = await assertRejects(
      async () => await db.update(accounts).set({ price: wrong }).all(),
      DatabaseError,
    );
    assertEquals(error.code, "bad_value");
  }
  assertEquals(
    await db.update(accounts).set({ id: add(accounts.id, 10) }).where(eq(accounts.id, 3)),
    1,
  );
});

databaseTest("Decimals in `sql` compare and sort by their value", async (db) => {
  await db.createTables(accounts);
  await db.insert(accounts).values(["9.5", "10", "-2", "-10.25"].map((price) => ({ price })));
  const { price, id } = accounts;
  const found = async (condition: ReturnType<typeof sql>) =>
    (await db.select({ id }).from(accounts).where(condition).orderBy(id).find())
      .map((row) => row.id);
  assertEquals(await found(sql`${price} > ${9}`), [1, 2]);
  assertEquals(await found(sql`${price} > 9`), [1, 2]);
  assertEquals(await found(sql`-3 < ${price} AND ${price} <= 9.50`), [1, 3]);
  assertEquals(await found(sql`${price} = ${"9.500"} OR ${price} = ${price}`), [1, 2, 3, 4]);
  assertEquals(await found(sql`${price} BETWEEN ${"-3"} AND ${0}`), [3]);
  assertEquals(await found(sql`${price} IS NOT NULL AND coalesce(${price}, ${"0"}) IS NOT NULL`), [
    1,
    2,
    3,
    4,
  ]);
  assertEquals(
    await db.query(sql`SELECT id FROM accounts ORDER BY ${price} DESC`),
    [{ id: 2 }, { id: 1 }, { id: 3 }, { id: 4 }],
  );
  assertEquals(await found(sql`${price} + ${"0.20"} > 1`), [1, 2]);
  assertEquals(await found(sql`1 > 2 * ${price}`), [3, 4]);
  assertEquals(await found(sql`${price} IN (${"9.500"}, ${"2"})`), [1]);
  assertEquals(await found(sql`${price} > ${"1"} + 1`), [1, 2]);
  const totalOver = (limit: number) =>
    db.select({ total: sum(price) }).from(accounts).having(sql`sum(${price}) > ${limit}`).find();
  assertEquals(await totalOver(7), [{ total: "7.25" }]);
  assertEquals(await totalOver(10), []);
  // What a statement stores in another column stays as it is written.
  await db.run(sql`UPDATE accounts SET balance = ${price} WHERE ${id} = ${1}`);
  assertEquals((await db.select().from(accounts).where(eq(id, 1)).first())?.balance, "9.50");
});

databaseTest("Checks of decimals hold, and their order is that of their values", async (db) => {
  const goods = table("goods", {
    id: integer().primaryKey(),
    price: numeric(),
    cost: numeric(),
  }, (t) => ({
    checks: {
      positive: gt(t.price, "0"),
      sane: sql`${t.price} < ${"1000000"} AND ${t.price} >= ${t.cost}`,
    },
  }));
  await db.createTables(goods);
  await db.insert(goods).values([{ price: "10", cost: "9.5" }, { price: "9.75", cost: "-1" }]);
  for (const row of [{ price: "0" }, { price: "1000000.0" }, { price: "9.5", cost: "10" }]) {
    const error = await assertRejects(
      async () => await db.insert(goods).values(row),
      DatabaseError,
    );
    assertEquals(error.code, "check");
  }
  const ids = async (order: Parameters<typeof desc>[0] | ReturnType<typeof desc>) =>
    (await db.select().from(goods).orderBy(order).find()).map(({ price }) => price);
  assertEquals(await ids(asc(goods.price)), ["9.75", "10"]);
  assertEquals(await ids(desc(goods.price)), ["10", "9.75"]);
});

ifAllowed.test("A file with checks of decimals is written by other programs, too", async () => {
  const folder = await Deno.makeTempDir();
  const goods = table("goods", { price: numeric().check(gt(accounts.price, "9.5")) });
  {
    await using db = sqlite(`${folder}/a.db`);
    await db.createTables(goods);
  }
  const other = new DatabaseSync(`${folder}/a.db`);
  other.exec("INSERT INTO goods VALUES ('10')");
  let message = "";
  try {
    other.exec("INSERT INTO goods VALUES ('9.50')");
  } catch (error) {
    message = (error as Error).message;
  }
  assertEquals(message.includes("CHECK constraint failed"), true);
  other.close();
  await Deno.remove(folder, { recursive: true });
});

Deno.test("`portableKey()` sorts as `decimalKey()` does (seeded)", () => {
  for (const seed of drawSeeds([15])) {
    const random = randomIntegers(seed);
    const values = ["0", "0.5", "-0.5", "1.0", "1.00", "10", "9.99", "-10", "-9.99"];
    for (let count = 0; count < 200; count++) {
      const scale = random(4);
      const whole = String(random(10 ** (1 + random(6))));
      const fraction = scale === 0 ? "" : `.${String(random(10 ** scale)).padStart(scale, "0")}`;
      const text = `${whole}${fraction}`;
      values.push(random(2) === 0 || !/[1-9]/.test(text) ? text : `-${text}`);
    }
    const db = new DatabaseSync(":memory:");
    db.exec("CREATE TABLE t (x TEXT)");
    const insert = db.prepare("INSERT INTO t VALUES (?)");
    for (const value of values) insert.run(value);
    const rows = db.prepare(`SELECT x, ${portableKey('"x"')} AS k FROM t ORDER BY k, x`).all() as {
      x: string;
      k: string;
    }[];
    const expected = values.toSorted((a, b) =>
      decimalKey(a) < decimalKey(b) ? -1 : decimalKey(a) > decimalKey(b) ? 1 : a < b ? -1 : 1
    );
    assertEquals(rows.map(({ x }) => x), expected);
    for (const { x, k } of rows) assertEquals(portableKey(`'${x}'`), `'${k}'`, x);
    db.close();
  }
});

Deno.test("`calculateDecimals()` gives what PostgreSQL gives", () => {
  // Results of PostgreSQL 15.
  const table: [string, "+" | "-" | "*" | "/", string, string][] = [
    ["0.1", "+", "0.20", "0.30"],
    ["1e3", "-", "0.5", "999.5"],
    ["-1.50", "*", "2.0", "-3.000"],
    ["1", "/", "3", "0.33333333333333333333"],
    ["10", "/", "4", "2.5000000000000000"],
    ["100000", "/", "3", "33333.333333333333"],
    ["2", "/", "-3", "-0.66666666666666666667"],
    ["0.0001", "/", "7", "0.000014285714285714285714"],
    ["0", "/", "7", "0.00000000000000000000"],
    ["123456789", "/", "0.0007", "176366841428.57142857"],
    ["0.10", "/", "3", "0.03333333333333333333"],
  ];
  for (const [a, operator, b, result] of table) {
    assertEquals(calculateDecimals(a, operator, b), result, `${a} ${operator} ${b}`);
  }
});
