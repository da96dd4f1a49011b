import { assert, assertEquals, assertRejects } from "@std/assert";
import { FakeTime } from "@std/testing/time";
import { ifAllowed } from "./testing/permissions.ts";
import { backoffMs } from "./backoff.ts";
import { ManualClock } from "./manual_clock.ts";
import {
  callerClock,
  type Clock,
  deadline,
  formatPreciseTime,
  nowMicros,
  sleep,
  systemClock,
  timeoutSignal,
} from "./time.ts";

Deno.test("fake timers move `callerClock` and not `systemClock`", async () => {
  using time = new FakeTime(0);
  const fired: string[] = [];
  callerClock.after(5, () => fired.push("caller"));
  await sleep(10);
  assertEquals([fired, callerClock.now()], [[], 0]);
  assert(systemClock.now() > Date.UTC(2025));
  time.tick(5);
  assertEquals(fired, ["caller"]);
});

ifAllowed.test("`systemClock` is real where `Date` was mocked before the import", async () => {
  using _time = new FakeTime(0);
  const { systemClock } = await import(`${import.meta.resolve("./time.ts")}?again`);
  assert(systemClock.now() > Date.UTC(2025));
});

Deno.test("timers take delays beyond 2^31 ms", () => {
  using time = new FakeTime(0);
  const fired: number[] = [];
  callerClock.after(Infinity, () => fired.push(-1));
  callerClock.after(2 ** 32, () => fired.push(Date.now()));
  const repeating = callerClock.every(3 * 2 ** 30, () => fired.push(Date.now()));
  time.tick(7 * 2 ** 30);
  repeating.cancel();
  time.tick(2 ** 34);
  assertEquals(fired, [3 * 2 ** 30, 2 ** 32, 6 * 2 ** 30]);
});

Deno.test("`sleep()`, `deadline()` and `timeoutSignal()` follow their clock and signal", async () => {
  const clock = new ManualClock(0);
  const events: string[] = [];
  const controller = new AbortController();
  sleep(20, { clock }).then(() => events.push(`slept ${clock.now()}`));
  sleep(99, { clock, signal: controller.signal }).then(() => events.push("aborted"));
  deadline(new Promise(() => {}), 10, () => events.push(`late ${clock.now()}`), clock);
  using timeout = timeoutSignal(30, clock);
  controller.abort();
  await clock.advance(29);
  assertEquals([events, timeout.signal.aborted], [["aborted", "late 10", "slept 20"], false]);
  await clock.advance(1);
  assertEquals(timeout.signal.reason.name, "TimeoutError");
  assertEquals(await deadline(Promise.resolve(1), 60_000, () => 2), 1);
  await assertRejects(() => clock.advance(-1), RangeError);
});

Deno.test("`backoffMs()` grows up to its bound, with the jitter asked for", () => {
  const waits = [0, 1, 2, 5_000].map((attempt) =>
    backoffMs(attempt, { baseMs: 10, maxMs: 30, jitter: 0 })
  );
  assertEquals(waits, [10, 20, 30, 30]);
  assertEquals(backoffMs(1, { baseMs: 10, maxMs: 99, jitter: 0.5, random: () => 0.5 }), 15);
  assertEquals(backoffMs(5_000, { baseMs: 0, maxMs: 99 }), 0);
});

Deno.test("`nowMicros()` stays within the clock's millisecond, and follows a clock that is set", () => {
  let [wholeMs, elapsedMs] = [1000, 0];
  const clock: Clock = { ...systemClock, now: () => wholeMs, monotonic: () => elapsedMs };
  const readings = [[1000, 0], [1000, 0.5], [1000, 1.25], [1000, 9], [5000, 10], [5000, 10.25], [
    2000,
    11,
  ]];
  const times = readings.map((reading) => {
    [wholeMs, elapsedMs] = reading as [number, number];
    return nowMicros(clock);
  });
  assertEquals(times, [1000_000, 1000_500, 1000_999, 1000_999, 5000_000, 5000_250, 2000_000]);
});

Deno.test("`formatPreciseTime()` has nine digits after the second", () => {
  assertEquals(formatPreciseTime(Date.UTC(2030, 0, 1) + 7.0625), "2030-01-01T00:00:00.007062500Z");
});

Deno.test("a pinned `Date` beside real timers does not stop `callerClock`", async () => {
  const RealDate = Date;
  globalThis.Date = class extends RealDate {
    static override now = () => 0;
  } as DateConstructor;
  try {
    const startMs = callerClock.monotonic();
    await sleep(2);
    assert(callerClock.monotonic() > startMs);
  } finally {
    globalThis.Date = RealDate;
  }
});
