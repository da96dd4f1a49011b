// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { WorkerForks } from "./worker_forks.ts";

Deno.test("`WorkerForks.containerFor()` tries a fork again that has failed, and keeps one that works", async () => {
  const fork = { ports: [] };
  const results = [() => Promise.reject(new Error("No memory")), () => Promise.resolve(fork)];
  const host = { fork: () => results.shift()() };
  const workers = { stateOf: () => ({ sinceMs: 2, generation: "0" }) };
  const forks = new WorkerForks(host, { record() {} }, workers, {}, 1);
  const original = { record: { createdMs: 1 }, spec: { name: "db", server: { links: [] } } };

  await assertRejects(() => forks.containerFor("1.0", original), Error, "No memory");
  assertEquals(await forks.containerFor("1.0", original), fork);
  assertEquals(await forks.containerFor("1.0", original), fork);
});
