// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { SnapshotPacer } from "./snapshot_pacer.ts";

/** Returns the pacer of a member whose last snapshot took `pauseMs`, and the world that it sees. */
function pacerAfter(pauseMs, id, hasSuccessor = true) {
  const world = { nowMs: 0, lead: 2n, handovers: 0 };
  const pacer = new SnapshotPacer({
    nowMs: () => world.nowMs,
    status: () => ({ id, lead: world.lead, confState: { voters: [1n, 2n, 3n] } }),
    handOver: () => hasSuccessor && ++world.handovers > 0,
    heartbeatMs: 50,
    electionMs: 150,
  });
  pacer.begin();
  world.nowMs += pauseMs;
  pacer.end();
  return { pacer, world };
}

function waitMsOf({ pacer, world }, isUrgent = false) {
  const dueMs = world.nowMs;
  while (!pacer.mayBegin(isUrgent)) world.nowMs += 10;
  return world.nowMs - dueMs;
}

Deno.test("`SnapshotPacer` lets slow snapshots take turns, the leader's last", () => {
  const waitsOf = (pauseMs) =>
    [1n, 3n, 2n, 4n].map((id) => waitMsOf(pacerAfter(pauseMs, id, false)));
  assertEquals(waitsOf(1000), [0, 2000, 4000, 0]);
  assertEquals(waitsOf(90), [0, 0, 0, 0]);
  assertEquals(waitMsOf(pacerAfter(1000, 3n), true), 0);
});

Deno.test("`SnapshotPacer` holds a leader back until its successor leads, but not forever", () => {
  const { pacer, world } = pacerAfter(1000, 2n);
  const answers = [2n, 0n, 3n].map((lead) => {
    world.lead = lead;
    return pacer.mayBegin(true);
  });
  assertEquals([answers, world.handovers], [[false, false, true], 1]);
  assertEquals(waitMsOf(pacerAfter(1000, 2n), true), 600);
});

Deno.test("`SnapshotPacer` does not count the time in which ticks went on", () => {
  const member = pacerAfter(0, 3n);
  member.pacer.begin();
  for (let i = 0; i < 500; i++) member.pacer.tick(member.world.nowMs += 10);
  member.pacer.end();
  assertEquals(waitMsOf(member), 0);
});
