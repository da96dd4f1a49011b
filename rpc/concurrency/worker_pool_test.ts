// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { once } from "node:events";
import { MessageChannel } from "node:worker_threads";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { turn } from "../../_internal/event_loop.ts";
import { RpcError } from "../internal.ts";
import { SharedChannel, SharedMutex, transfer, WorkerPool, type WorkerPoolOptions } from "./mod.ts";
import type { service } from "./testdata/pool_worker.ts";

const start = (options: WorkerPoolOptions) =>
  WorkerPool.start<typeof service>(new URL("./testdata/pool_worker.ts", import.meta.url), options);
const codeOf = (call: Promise<unknown>) => call.then(() => "resolved", (error) => error.code);

ifAllowed.test("`WorkerPool` calls, transfers, bounds its queue, cancels and replaces workers", async (t) => {
  const workerData = { cell: new Int32Array(new SharedArrayBuffer(4)).fill(7) };
  await using pool = await start({ size: 1, maxQueue: 2, cancelGraceMs: 100, workerData });
  const calls = pool.service();

  await t.step("results and errors", async () => {
    assertEquals(await calls.add(1, 2), 3);
    const error = await calls.fail().catch((error) => error);
    assertEquals([error.name, error.message, error.code], ["RangeError", "planned", "E_PLAN"]);
    assertMatch(error.stack, /^RangeError: planned\n.*pool_worker/);
    await assertRejects(() => calls.unclonable(), Error, "clone");
    await assertRejects(() => calls.add((() => {}) as never, 1), Error, "clone");
    assertEquals(
      await codeOf((calls as unknown as { absent(): Promise<void> }).absent()),
      "not_found",
    );
  });

  await t.step("transfer", async () => {
    const bytes = new Uint8Array([1, 2, 3]);
    assertEquals([...await calls.reverse(transfer(bytes, [bytes.buffer]))], [3, 2, 1]);
    assertEquals(bytes.length, 0);
  });

  await t.step("a port that is transferred works as one of `node:worker_threads`", async () => {
    const { port1, port2 } = new MessageChannel();
    await calls.answerOn(transfer(port2, [port2]));
    port1.postMessage(1);
    assertEquals(await once(port1, "message"), [2]);
    port1.close();
  });

  await t.step("calls that wait keep their arguments as they were", async () => {
    const bytes = new Uint8Array([1, 2]);
    const results = [calls.reverse(bytes), calls.reverse(bytes.fill(3))];
    results.push(calls.reverse(transfer(bytes.fill(4), [bytes.buffer])));
    assertEquals(bytes.length, 0);
    assertEquals((await Promise.all(results)).map((one) => one.join()), ["2,1", "3,3", "4,4"]);
  });

  await t.step("a full queue", async () => {
    const codes = await Promise.all([1, 2, 3, 4].map((n) => codeOf(calls.add(n, n))));
    assertEquals(codes, ["resolved", "resolved", "resolved", "overloaded"]);
  });

  await t.step("a worker that ignores a cancellation, and one that dies", async () => {
    const controller = new AbortController();
    const cancellable = pool.service({ signal: controller.signal });
    const cancelled = [cancellable.spin(), cancellable.add(1, 1)].map(codeOf);
    controller.abort({ code: "mine" });
    assertEquals(await Promise.all(cancelled), ["mine", "mine"]);
    assertEquals(await Promise.all([codeOf(calls.die()), calls.add(2, 2)]), ["unavailable", 4]);
    assertEquals(pool.stats(), { workers: 1, running: 0, queued: 0, lost: 2 });
    workerData.cell[0] = 8;
    assertEquals((await calls.data() as typeof workerData).cell[0], 8);
  });

  const accepted = [calls.add(1, 1), calls.add(2, 2)];
  await pool.close();
  assertEquals([...await Promise.all(accepted), await codeOf(calls.add(0, 0))], [
    2,
    4,
    "unavailable",
  ]);
});

ifAllowed.test("workers share a mutex and a channel, and see their calls' signals", async () => {
  await using pool = await start({ size: 2, cancelGraceMs: Infinity });
  const [mutex, channel] = [new SharedMutex(), new SharedChannel(10)];
  const cell = new Int32Array(new SharedArrayBuffer(4));
  const count = () => pool.service().count(mutex.buffer, channel.buffer, cell, 300);
  const done = Promise.all([count(), count()]).finally(() => channel.close());
  const seen = await Array.fromAsync(channel, (bytes) => Number(new TextDecoder().decode(bytes)));
  await done;
  assertEquals(seen, Array.from({ length: 600 }, (_, index) => index));

  const controller = new AbortController();
  const call = pool.service({ signal: controller.signal }).untilCancelled();
  controller.abort(new Error("enough"));
  await assertRejects(() => call, Error, "enough");
  await pool.close();
  assertEquals(pool.stats().lost, 0);
});

ifAllowed.test("`WorkerPool.start()` fails for a module that is missing", async () => {
  await assertRejects(() => WorkerPool.start("absent.js", { size: 1 }), RpcError, "Cannot start");
});

ifAllowed.test("`WorkerPool.close()` resolves only when its ports receive no more (Deno)", async () => {
  const ports = [];
  const { postMessage } = MessagePort.prototype;
  MessagePort.prototype.postMessage = function (...args) {
    ports.push(this);
    return postMessage.apply(this, args);
  };
  try {
    await using pool = await start({ size: 1 });
    await pool.service().add(1, 2);
    await turn();
  } finally {
    MessagePort.prototype.postMessage = postMessage;
  }

  // Deno has no public sign of the pending read that its sanitizer reports.
  const receives = Object.getOwnPropertySymbols(ports[0])
    .find(({ description }) => description === "enabled");
  assertEquals(ports[0][receives], false);
});
