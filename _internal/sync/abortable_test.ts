import { assertEquals, assertRejects } from "@std/assert";
import { abortable } from "./abortable.ts";

Deno.test("abortable() settles like the promise until the signal aborts", async () => {
  const controller = new AbortController();
  const { signal } = controller;
  assertEquals(await abortable(Promise.resolve(1), signal), 1);
  const work = Promise.withResolvers<void>();
  const waiting = abortable(work.promise, signal);
  controller.abort(new Error("stopped"));
  await assertRejects(() => waiting, Error, "stopped");
  work.reject(new Error("late"));
  await assertRejects(() => abortable(Promise.resolve(1), signal), Error, "stopped");
});
