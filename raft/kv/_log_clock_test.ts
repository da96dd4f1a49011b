// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { LogClock } from "./_log_clock.ts";

const START_MS = 1_800_000_000_000;
const DAY_MS = 86_400_000;

/** `offsetsMs` are the errors of the clocks that the new leader knows, its own first. */
const TAKEOVERS = [
  { name: "right clocks", outageMs: 3000, offsetsMs: [0, 0, 0], passedMs: 3000 },
  { name: "a leader ahead", outageMs: 3000, offsetsMs: [DAY_MS, 0, 0], passedMs: 3000 },
  { name: "one of two ahead", outageMs: 3000, offsetsMs: [0, DAY_MS], passedMs: 3000 },
  { name: "one of two behind", outageMs: 3000, offsetsMs: [-DAY_MS, 0], passedMs: 3000 },
  { name: "an inherited command", outageMs: 3000, offsetsMs: [0, 0], inherits: true, passedMs: 0 },
  { name: "a long outage", outageMs: DAY_MS, offsetsMs: [0, 0], inherits: true, passedMs: DAY_MS },
];

Deno.test("`LogClock.stamp()` of a new leader counts the outage by the majority's clocks", () => {
  for (const { name, outageMs, offsetsMs, inherits, passedMs } of TAKEOVERS) {
    let elapsedMs = 0;
    const clock = new LogClock({ monotonic: () => elapsedMs });
    clock.observe({ timeMs: START_MS, leadMs: 0 });
    elapsedMs = outageMs;
    if (inherits) clock.inherit(2);

    const clocks = offsetsMs.map((offsetMs) => START_MS + outageMs + offsetMs);
    const { timeMs, leadMs } = clock.stamp(2, clocks);
    assertEquals(timeMs - START_MS, passedMs, name);
    assertEquals(timeMs - leadMs, START_MS + outageMs, name);
  }
});
