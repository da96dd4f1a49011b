// @ts-nocheck: tests need no type annotations
/** Races ordinary transactions on PostgreSQL, step by step, with the guard and without it. */
import { assert, assertEquals } from "@std/assert";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { until } from "../../_internal/testing/until.ts";
import { add, eq, integer, open, sql, table, text } from "../mod.ts";
import { cluster, postgresTest } from "../postgres/_test_cluster.ts";

const SEEDS = 60;
const DEADLOCK = "40P01";

const invoices = table("invoices", {
  id: integer().primaryKey(),
  number: text().unique(),
  total: integer(),
  visits: integer(),
});
const lines = table("lines", { invoiceId: integer().references(() => invoices.id) });

const isFirst = eq(invoices.id, 1);
const select = (tx) => tx.select().from(invoices).where(isFirst);
const update = (tx, set) => tx.update(invoices).set(set).where(isFirst).run();
const upsert = (tx, set) =>
  tx.insert(invoices).values({ id: 1 }).onConflict({ columns: [invoices.id], set }).run();

/** Each step gets the row as it was last read. Those whose name starts with "pay" add 1 to the total. */
const STEPS = {
  read: async (tx, row) => Object.assign(row, await select(tx).first()),
  lock: (tx) => tx.query(sql`SELECT pg_advisory_xact_lock(1)`),
  addLine: (tx) => tx.insert(lines).values({ invoiceId: 1 }).run(),
  visit: (tx) => update(tx, { visits: add(invoices.visits, 1) }),
  number: (tx) => update(tx, { number: crypto.randomUUID() }),
  numberBySql: (tx) => update(tx, { number: sql`${invoices.number} || 'x'` }),
  numberByUpsert: (tx, row) => upsert(tx, { number: row.number }),
  pay: (tx, row) => update(tx, { total: row.total + 1 }),
  payAndSave: (tx, row) => update(tx, { number: row.number, total: row.total + 1 }),
  payByUpsert: (tx, row) => upsert(tx, { total: row.total + 1 }),
};

const PROGRAMS = [
  ["addLine", "visit"],
  ["read", "addLine", "pay"],
  ["read", "addLine", "payAndSave"],
  ["read", "number"],
  ["read", "numberBySql"],
  ["read", "numberByUpsert"],
  ["read", "visit", "pay"],
  ["read", "payByUpsert"],
  ["read", "lock", "read", "pay"],
];

/** Runs programs at once. `turns` says which one may take its next step, or commit. */
async function race(db, programs, turns, options) {
  await db.script(`DELETE FROM lines; UPDATE invoices SET number = 'N', total = 0, visits = 0`);
  const racers = programs.map((steps) => {
    const racer = { steps, allowed: 0, done: 0, outcome: undefined, wake() {} };
    const waitForTurn = async () => {
      while (racer.allowed <= racer.done) await new Promise((resolve) => racer.wake = resolve);
    };
    racer.ended = db.transaction(async (tx) => {
      const row = {};
      for (const step of steps) {
        await waitForTurn();
        await STEPS[step](tx, row);
        racer.done++;
      }
      await waitForTurn();
    }, options).then(() => "committed", (error) => error.sqlState ?? error.code)
      .then((outcome) => racer.outcome = outcome);
    return racer;
  });

  const isQuiet = async () => {
    const countRunning = () =>
      racers.filter(({ outcome, allowed, done }) => !outcome && allowed > done).length;
    const running = countRunning();
    const blocked = await db.query(sql`SELECT 1 FROM pg_stat_activity
      WHERE datname = current_database() AND pg_blocking_pids(pid) <> '{}'`);
    return running < racers.length && running === countRunning() && running === blocked.length;
  };
  for (const turn of turns) {
    racers[turn].allowed++;
    racers[turn].wake();
    await until(isQuiet);
  }

  const outcomes = await Promise.all(racers.map(({ ended }) => ended));
  const paid = racers.filter(({ steps, outcome }) =>
    outcome === "committed" && steps.at(-1).startsWith("pay")
  );
  return { outcomes, lost: paid.length - (await select(db).first()).total };
}

postgresTest("`transaction()` loses no update and adds no deadlock in a race", async () => {
  const settings = { deadlock_timeout: "20ms" };
  await using db = open(await cluster.createDatabase(), { postgres: { settings } });
  await db.createTables(invoices, lines);
  await db.insert(invoices).values({ id: 1 }).run();

  let prevented = 0;
  async function compare(name, programs, turns) {
    const plain = await race(db, programs, turns, { isolation: "read committed" });
    const guarded = await race(db, programs, turns, {});
    const context = `${name}: ${JSON.stringify({ programs, turns, plain, guarded })}`;

    assertEquals(guarded.lost, 0, context);
    assert(!guarded.outcomes.includes(DEADLOCK) || plain.outcomes.includes(DEADLOCK), context);
    const known = ["committed", "serialization", DEADLOCK];
    assert(guarded.outcomes.every((outcome) => known.includes(outcome)), context);
    if (plain.lost > 0) prevented++;
    return guarded.outcomes;
  }

  const both = ["committed", "committed"];
  for (const step of ["number", "numberBySql", "numberByUpsert", "payAndSave"]) {
    const programs = [["addLine", "visit"], ["read", step]];
    assertEquals(await compare(step, programs, [0, 1, 1, 0, 0, 1]), both, step);
  }

  for (let seed = 1; seed <= SEEDS; seed++) {
    const random = randomIntegers(seed);
    const programs = [0, 1].map(() => PROGRAMS[random(PROGRAMS.length)]);
    const left = programs.flatMap((steps, at) => Array(steps.length + 1).fill(at));
    const turns = [...left].flatMap(() => left.splice(random(left.length), 1));
    await compare(`seed ${seed}`, programs, turns);
  }
  assert(prevented > 0, "No race would have lost an update");
});
