import { assertEquals } from "@std/assert";
import { Waiters } from "./waiters.ts";

Deno.test("Waiters.wait() ends at a wake or an abort, and leaves nothing behind", async () => {
  const waiters = new Waiters();
  const controller = new AbortController();
  const aborted = waiters.wait(controller.signal);
  const woken = [waiters.wait(), waiters.wait()];
  controller.abort();
  await aborted;
  await waiters.wait(controller.signal);
  assertEquals(waiters.size, 2);
  waiters.wake();
  await Promise.all(woken);
  assertEquals(waiters.size, 0);
});
