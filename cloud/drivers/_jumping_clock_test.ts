import { assertEquals } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { JumpingClock } from "./_jumping_clock.ts";

Deno.test("JumpingClock fires due timers in order, brings the others closer, and keeps running", async () => {
  const base = new ManualClock(0);
  const clock = new JumpingClock(base);
  const fired: string[] = [];
  clock.after(900, () => fired.push("second"));
  const cancelled = clock.after(950, () => fired.push("cancelled"));
  clock.after(500, () => (fired.push("first"), cancelled.cancel()));
  clock.after(1_050, () => fired.push("later"));
  clock.every(100, () => fired.push("tick"));
  await clock.advance(1_000);
  assertEquals(fired.splice(0), ["tick", "first", "second"]);
  await base.advance(100);
  assertEquals(fired, ["later", "tick"]);
  assertEquals([clock.now(), clock.monotonic()], [1_100, 1_100]);
});

Deno.test("JumpingClock freezes its date and its elapsed time, but not its timers", async () => {
  const base = new ManualClock(5_000);
  const clock = new JumpingClock(base);
  const start = clock.elapsed();
  const fired: number[] = [];
  clock.after(100, () => fired.push(clock.now()));

  await clock.setTime(1_000, true);
  await base.advance(100);
  assertEquals([fired, clock.elapsed() - start], [[1_000], 0]);

  await clock.setTime(1_500, false);
  await base.advance(10);
  assertEquals([clock.now(), clock.elapsed() - start], [1_510, 510]);
});
