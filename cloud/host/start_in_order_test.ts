import { assertEquals, assertRejects } from "@std/assert";
import { bareSpecOf } from "./container_spec.ts";
import { Host } from "./host.ts";
import type { HostedContainer, Retries } from "./hosted_container.ts";
import { startInOrder } from "./start_in_order.ts";

/** Returns a set-up container that is in the middle of an attempt whenever it is looked at. */
function createJob(host: Host, retries: Retries): HostedContainer {
  const run = { ports: new Map(), retries, stop: () => Promise.resolve(0) };
  return host.create({ ...bareSpecOf("seed"), service: "seed" }, () => Promise.resolve(run));
}

function startStrictly(job: HostedContainer): Promise<void> {
  const caller = { tell() {}, signal: new AbortController().signal };
  const patience = { quietMs: 1, stuckMs: 1, maxMs: 1 };
  return startInOrder([job], { spared: new Set(), isStrict: true, patience }, caller);
}

Deno.test("`startInOrder()` fails for a set-up container that keeps failing, whoever has started it", async () => {
  for (const ranBefore of [false, true]) {
    await using host = new Host({ filesFolder: "/nonexistent" });
    let failures = 0;
    const job = createJob(host, {
      get count() {
        return ++failures;
      },
      lastExitCode: 3,
      isWaiting: false,
    });
    if (ranBefore) await job.start();
    await assertRejects(() => startStrictly(job), Error, "exited with code 3, and restarts");
  }
});

Deno.test("`startInOrder()` accepts a set-up container whose next attempt lasts", async () => {
  await using host = new Host({ filesFolder: "/nonexistent" });
  const job = createJob(host, { count: 1, lastExitCode: 3, isWaiting: false });
  await startStrictly(job);
  assertEquals(job.state, "running");
});
