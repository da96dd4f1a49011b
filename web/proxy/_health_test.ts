import { assertEquals } from "@std/assert";
import { Health } from "./_health.ts";

Deno.test("`Health` changes only after several checks in a row", () => {
  const health = new Health();
  const states = [..."--+---+-++"].map((outcome) => {
    health.checked(outcome === "+", { rise: 2, fall: 3 });
    return health.state[0];
  });
  assertEquals([states.join(""), health.ejections], ["uuuuuddddu", 1]);
});

Deno.test("`Health` opens the circuit, backs off, and closes it after trials", () => {
  const breaker = { failures: 2, successes: 2, openMs: 10, maxOpenMs: 15, failFast: true };
  let nowMs = 0;
  const health = new Health(() => nowMs);
  const steps = [
    [0, "failed", "up", true],
    [0, "failed", "ejected", false],
    [9, "succeeded", "ejected", false],
    [10, "started", "ejected", false],
    [10, "failed", "ejected", false],
    [24, "failed", "ejected", false],
    [25, "failed", "ejected", true],
    [25, "started", "ejected", false],
    [25, "succeeded", "recovering", true],
    [25, "started", "recovering", false],
    [25, "succeeded", "up", true],
  ] as const;
  for (const [atMs, event, ...expected] of steps) {
    nowMs = atMs;
    health[event](breaker);
    assertEquals([health.state, health.isAvailable], expected, `${event} at ${atMs}`);
  }
});
