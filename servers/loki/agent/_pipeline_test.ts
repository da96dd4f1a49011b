// @ts-nocheck: tests need no type annotations
import { assertEquals, assertObjectMatch } from "@std/assert";
import { Buffer } from "node:buffer";
import * as fs from "node:fs";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { lockFile, type StorageLock } from "../../../_internal/disk/lock_file.ts";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { immediate } from "../../../_internal/time.ts";
import { NOW } from "../_test_helpers.ts";
import { HEADERS } from "../protocol.ts";
import { loadTree, readConfig } from "./_config.ts";
import { Pipeline } from "./_pipeline.ts";
import { setUp } from "./_test_rig.ts";

/** A pipeline on a manual clock. `wait()` moves that by any amount, since requests take real time. */
async function open(limits: object = {}) {
  const cleanup = new AsyncDisposableStack(),
    rig = cleanup.use(setUp()),
    clock = new ManualClock(NOW);
  const config = readConfig(...loadTree(undefined, {
    state_dir: rig.path("state"),
    sources: [rig.path("*.log")],
    aggregators: [rig.url],
    limits: { request_timeout: "3m", ...limits },
  }));
  const lock = lockFile(rig.path("lock")) as StorageLock,
    place = { folder: config.stateDir, lock, repair: false };
  const pipeline = new Pipeline(
    config,
    config.aggregators[0]!,
    place,
    clock,
    (it) => rig.logged.push(it),
  );
  let running: Promise<void> | undefined;
  cleanup.defer(async () => {
    pipeline.stop();
    await running;
    await pipeline.close();
    lock.release();
  });
  await pipeline.prepare();
  const wait = async (isDone: () => unknown) => {
    running ??= pipeline.run();
    while (!isDone()) await clock.advance(25).then(() => new Promise<void>(immediate));
  };
  return {
    rig,
    pipeline,
    clock,
    wait,
    async flush() {
      let isDone = false;
      void pipeline.flush().then(() => isDone = true);
      await wait(() => isDone);
    },
    enqueue: (line: string) =>
      pipeline.enqueue(Buffer.from(`{"a":"b"}\t["1000000","${line}"]\n`), 1),
    messages: () => rig.logged.map(({ message }) => message),
    [Symbol.asyncDispose]: () => cleanup.disposeAsync(),
  };
}

ifAllowed.test("Pipeline gives the spool half of a batch, and all of it once the files are read", async () => {
  await using it = await open({ max_batch_size: "200KiB" });
  const batches: string[] = [];
  it.rig.before = (values) => void batches.push(values.map(({ line }) => line[0]).join(""));
  for (let i = 0; i < 8; i++) it.enqueue("s".repeat(60_000));
  fs.writeFileSync(it.rig.path("a.log"), `${"f".repeat(60_000)}\n`.repeat(3));
  await it.flush();
  assertEquals(batches.filter(Boolean), ["ssff", "sssf", "sss"]);
  assertObjectMatch(it.pipeline.stats, { lines: 11, lagBytes: 0, isConnected: true });
});

ifAllowed.test("Pipeline counts the lines for which the spool has no room, and says so every ten minutes", async () => {
  await using it = await open({ max_spool_size: "1KiB" });
  for (const waitMs of [0, 0, 599_999, 1]) {
    await it.clock.advance(waitMs);
    it.enqueue("x".repeat(1024));
  }
  assertObjectMatch(it.pipeline.stats, { droppedLines: 3, lagBytes: 1049, isConnected: false });
  assertEquals([it.pipeline.hasRoom, it.pipeline.isAway], [false, false]);
  assertEquals(it.messages(), ["lines are dropped", "lines are dropped"]);
});

ifAllowed.test("Pipeline calls only a second failure in a row an outage, and a pause none", async () => {
  await using it = await open();
  const send = async (...statuses: number[]) => {
    const away: boolean[] = [];
    it.rig.before = (values) => {
      if (values.length === 0) return;
      away.push(it.pipeline.isAway);
      if (statuses.length > 0) return new Response("no", { status: statuses.shift()! });
    };
    it.enqueue("a");
    await it.flush();
    return [away, [...new Set(it.rig.logged.splice(0).map(({ message }) => message))]];
  };
  const outage = ["cannot send; retrying", "connected"];
  assertEquals(await send(500), [[false, true], outage]);
  assertEquals(await send(500), [[false, false], []]);
  assertEquals(await send(500, 500, 500), [[false, false, true, true], outage]);
  assertEquals(await send(429, 429), [[false, false, false], ["the aggregator asks to slow down"]]);
  assertEquals(await send(413), [[false], ["lines were refused"]]);
  assertObjectMatch(it.pipeline.stats, { lines: 4, refusedBatches: 1 });
});

ifAllowed.test("Pipeline sends heartbeats while it is idle, and one that fails gives way to lines", async () => {
  await using it = await open({ poll_interval: "1s" });
  const { rig, wait } = it,
    timesMs = () => rig.requests.map((it) => Number(it.get(HEADERS.clockMs)));
  await wait(() => rig.requests.length === 2);
  assertEquals(timesMs()[1]! - timesMs()[0]! >= 10_000, true);
  rig.before = (values) => values.length === 0 ? new Response("", { status: 500 }) : undefined;
  await wait(() => it.pipeline.isAway);
  it.enqueue("a");
  await wait(() => it.pipeline.stats.lines === 1);
  it.pipeline.stop();
  assertEquals(await it.pipeline.flush(), false);
});

ifAllowed.test("Pipeline counts the files that it cannot read", async () => {
  await using it = await open();
  fs.writeFileSync(it.rig.path("a.log.1.xz"), "");
  await it.flush();
  assertEquals(it.pipeline.stats.unreadableFiles, 1);
  assertObjectMatch(it.rig.logged[0]!, {
    message: "cannot read",
    reason: "only gzip is supported as compression",
  });
});
