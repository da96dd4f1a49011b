import { assertEquals, assertNotEquals, assertRejects } from "@std/assert";
import { FakeTime } from "@std/testing/time";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { sleep, systemClock } from "../../_internal/time.ts";
import { open, sql } from "../../orm/mod.ts";
import { untilWaiting } from "./_test_helpers.ts";
import { Engine, SqlError } from "./mod.ts";

const codeOf = (promise: Promise<unknown>) => promise.then(() => "ok", (error) => error.code);

Deno.test("Engine sleeps, times out and finds deadlocks under fake timers", async () => {
  using _time = new FakeTime("2020-01-01");
  await using db = await Engine.open();
  await db.query("CREATE TABLE t AS SELECT generate_series(1, 2) id; SELECT pg_sleep(0.01)");
  assertNotEquals((await db.query("SELECT extract(year FROM now())::int y")).rows, [{ y: 2020 }]);
  const [a, b] = [db.session(), db.session()];
  await a.query("BEGIN; SET deadlock_timeout = 20; DELETE FROM t WHERE id = 1");
  await b.query("BEGIN; SET deadlock_timeout = 20; DELETE FROM t WHERE id = 2");
  assertEquals(await codeOf(db.query("SET lock_timeout = 50; DELETE FROM t")), "55P03");
  const codes = await Promise.all([a, b].map((one) => codeOf(one.query("DELETE FROM t"))));
  assertEquals(codes.sort(), ["40P01", "ok"]);
});

Deno.test("Engine.socket() works while queueMicrotask() is held back, as by Jest", async () => {
  const real = globalThis.queueMicrotask;
  using _restored = { [Symbol.dispose]: () => void (globalThis.queueMicrotask = real) };
  globalThis.queueMicrotask = () => {};
  await using db = open("engine::memory:");
  assertEquals(await db.query(sql`SELECT 1 AS one`), [{ one: 1 }]);
});

Deno.test("Engine and its forks follow the clock option", async () => {
  const clock = new ManualClock(Date.UTC(2030, 0, 1));
  await using seeded = await Engine.open(undefined, { clock });
  await using db = seeded.fork();
  const hours = "SELECT to_char(now(), 'YYYY HH24') a, to_char(clock_timestamp(), 'YYYY HH24') b";
  await db.query("SET timezone = 'UTC'");
  assertEquals((await db.query(hours)).rows, [{ a: "2030 00", b: "2030 00" }]);
  const slept = db.query("SELECT pg_sleep(3600)");
  await untilWaiting(db, 1);
  await clock.advance(3_600_000);
  await slept;
  assertEquals((await db.query(hours)).rows, [{ a: "2030 01", b: "2030 01" }]);
  await db.query("SET statement_timeout = '1min'");
  const late = assertRejects(
    () => db.query("SELECT pg_sleep(3600)"),
    SqlError,
    "statement timeout",
  );
  await untilWaiting(db, 1);
  await clock.advance(60_000);
  await late;
});

Deno.test("clock_timestamp() advances within a millisecond, and never runs ahead of the clock", async () => {
  await using db = await Engine.open(undefined, { clock: new ManualClock() });
  await db.query("CREATE TABLE log (at timestamptz DEFAULT clock_timestamp(), id int)");
  await db.query("INSERT INTO log (id) SELECT generate_series(1, 100)");
  const { rows } = await db.query(`
    SELECT count(DISTINCT at)::int AS times, max(at) < now() AS before, max(at) = max(at) FILTER (WHERE id = 100) AS last
    FROM log`);
  assertEquals(rows, [{ times: 100, before: true, last: true }]);

  const lead =
    "SELECT max(clock_timestamp()) - now() < '1 ms' AS small FROM generate_series(1, 5000)";
  assertEquals((await db.query(lead)).rows, [{ small: true }]);
});

Deno.test("a repeated statement reads the clock again for its literals", async () => {
  const clock = new ManualClock();
  await using db = await Engine.open(undefined, { clock });
  for (
    const literal of [
      "'now()'::timestamptz",
      "E'\\x6eow'::timestamptz",
      "lower('[\"now()\",)'::tstzrange)",
    ]
  ) {
    for (let round = 0; round < 2; round++) {
      await clock.advance(1000);
      assertEquals(
        (await db.query(`select ${literal} = now() as fresh`)).rows,
        [{ fresh: true }],
        literal,
      );
    }
  }
});

Deno.test("the clocks of SQL have microseconds, which a `Date` loses", async () => {
  await using db = await Engine.open(undefined, { version: 18 });
  await db.query("CREATE TABLE doc (a timestamptz, b timestamptz, c timestamptz, d text)");
  for (let row = 0; row < 20; row++) {
    // Readings within one millisecond have always differed.
    await sleep(2);
    await using session = db.session();
    await session.query(`
      INSERT INTO doc SELECT now(), clock_timestamp(), backend_start, substr(uuidv7()::text, 16, 3)
      FROM pg_stat_activity WHERE pid = pg_backend_pid()`);
  }

  const digits = ["a", "b", "c"].map((column) => `to_char(${column}, 'US')::int % 1000`);
  for (const value of [...digits, "d"]) {
    const { rows } = await db.query(`SELECT count(DISTINCT ${value}) > 10 AS varies FROM doc`);
    assertEquals(rows, [{ varies: true }], value);
  }
});

Deno.test("now() follows a clock that is set back", async () => {
  let timeMs = Date.UTC(2030, 0, 1);
  await using db = await Engine.open(undefined, { clock: { ...systemClock, now: () => timeMs } });
  const year = "SELECT extract(year FROM now() + '2 days')::int AS year";
  assertEquals((await db.query(year)).rows, [{ year: 2030 }]);
  timeMs = Date.UTC(2020, 0, 1);
  assertEquals((await db.query(year)).rows, [{ year: 2020 }]);
});
