import { assertEquals, assertRejects } from "@std/assert";
import {
  and,
  count,
  DatabaseError,
  eq,
  gt,
  integer,
  isNull,
  lt,
  memory,
  not,
  table,
} from "../mod.ts";
import * as orm from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const items = table("items", { n: integer() });
const others = table("others", { n: integer() });

databaseTest("`Select.having()` adds to the conditions given before", async (db) => {
  await db.createTables(items);
  await db.insert(items).values([1, 2, 2, 3, 3, 3].map((n) => ({ n })));
  const groups = db.select({ n: items.n }).from(items).groupBy(items.n);
  assertEquals(await groups.having(gt(count(), 1)).having(lt(count(), 3)).find(), [{ n: 2 }]);
});

Deno.test("An extra argument is refused rather than dropped", async () => {
  await using db = memory();
  await db.createTables(items, others);
  await db.insert(items).values({ n: 1 });
  const [a, b] = [eq(items.n, 1), eq(items.n, 2)];
  const select = db.select().from(items);
  const calls: [object, string, ...unknown[]][] = [
    [db.delete(items), "where", a, b],
    [db.delete(items), "all", b],
    [db.delete(items).where(a), "run", b],
    [db.update(items), "where", undefined, b],
    [db.update(items), "set", { n: 2 }, b],
    [db.insert(items), "values", { n: 2 }, { n: 3 }],
    [db, "delete", items, b],
    [select, "where", items.n, 2],
    [select, "having", a, b],
    [select, "leftJoin", others, a, b],
    [select, "crossJoin", others, b],
    [select, "find", { where: b }],
    [select, "count", b],
    [{ not }, "not", a, b],
    [{ eq }, "eq", items.n, 1, 2],
  ];
  for (const [target, name, ...given] of calls) {
    const call = async () => await Reflect.apply(Reflect.get(target, name), target, given);
    await assertRejects(call, DatabaseError, `${name}() takes`);
  }
  assertEquals(await select.where(and(...[items.n].map(isNull).map(not))).find(), [{ n: 1 }]);
});

databaseTest("isNull() and isNotNull() take a text parameter", async (db) => {
  const one = orm.table("one", { id: orm.integer() });
  await db.createTables(one);
  await db.insert(one).values({ id: 1 });
  const size = orm.value("small", "text");
  const fields = { absent: orm.isNull(size), present: orm.isNotNull(size) };
  assertEquals(await db.select(fields).from(one).find(), [{ absent: false, present: true }]);
});
