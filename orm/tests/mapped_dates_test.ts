// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import * as orm from "../mod.ts";
import { databaseTest } from "../testdata/databases.ts";

const COMPARISONS = {
  eq: (a, b) => a === b,
  ne: (a, b) => a !== b,
  lt: (a, b) => a < b,
  lte: (a, b) => a <= b,
  gt: (a, b) => a > b,
  gte: (a, b) => a >= b,
};
const STORED_MS = [-2_000, -1_000, 1_000, 2_000, 3_000];

databaseTest("A `Date` between two stored seconds compares as in JavaScript", async (db) => {
  for (const round of [Math.floor, Math.round]) {
    const seconds = { read: (n) => new Date(n * 1_000), write: (date) => round(date / 1_000) };
    const events = orm.table(`events_${round.name}`, {
      at: orm.integer().mapped(seconds, { epoch: "seconds" }),
    });
    const { at } = events;
    await db.createTables(events);
    await db.insert(events).values(STORED_MS.map((ms) => ({ at: new Date(ms) }))).run();

    const where = (condition) => db.select().from(events).where(condition).orderBy(at);
    const assertRows = async (rows, keeps, label) =>
      assertEquals((await rows).map((row) => +row.at), STORED_MS.filter(keeps), label);
    const open = orm.placeholder("date");

    for (const ms of [-1_500, 1_400, 1_600, 2_000]) {
      const date = new Date(ms);
      for (const [name, holds] of Object.entries(COMPARISONS)) {
        const label = `${name} ${ms}`;
        const keeps = (stored) => holds(stored, ms);
        await assertRows(where(orm[name](at, date)).find(), keeps, label);
        await assertRows(where(orm[name](at, orm.value(date))).find(), keeps, label);
        const swapped = where(orm[name](orm.value(date), at));
        await assertRows(swapped.find(), (stored) => holds(ms, stored), label);

        await assertRows(where(orm[name](at, open)).prepare().find({ date }), keeps, label);
        const openFirst = where(orm[name](open, at)).prepare();
        await assertRows(openFirst.find({ date }), (stored) => holds(ms, stored), label);
      }

      const isSame = (stored) => stored === ms;
      await assertRows(where(orm.between(at, date, date)).find(), isSame);
      await assertRows(where(orm.inArray(at, [date])).find(), isSame);
      await assertRows(where(orm.inArray(at, Array(20).fill(date))).find(), isSame);

      const list = [open, new Date(3_000)];
      const isListed = (stored) => stored === ms || stored === 3_000;
      const prepared = (condition) => where(condition).prepare().find({ date });
      await assertRows(prepared(orm.inArray(at, list)), isListed);
      await assertRows(prepared(orm.notInArray(at, list)), (stored) => !isListed(stored));
      await assertRows(prepared(orm.not(orm.eq(at, open))), (stored) => !isSame(stored));
    }
  }
});
