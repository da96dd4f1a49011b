// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { StoppedClock } from "./_test_waits.ts";
import { EngineDriver, openEngine } from "./engine_driver.ts";

const ACQUIRE_TIMEOUT_MS = 30_000;

ifAllowed.test("`acquireTimeoutMs` limits the wait for a session, and not the engine's start", async () => {
  const engine = await openEngine();
  const opening = Promise.withResolvers();
  using clock = new StoppedClock();
  await using stack = new AsyncDisposableStack();
  const driver = new EngineDriver("engine::memory:", { max: 1 }, () => opening.promise);
  stack.defer(() => driver.close());

  const first = driver.acquire();
  await until(() => clock.hasTimer(ACQUIRE_TIMEOUT_MS));
  clock.advance(3 * ACQUIRE_TIMEOUT_MS);
  opening.resolve(engine);
  stack.adopt(await first, (session) => session.release());

  const second = assertRejects(() => driver.acquire());
  await until(() => clock.hasTimer(ACQUIRE_TIMEOUT_MS));
  clock.advance(ACQUIRE_TIMEOUT_MS);
  assertEquals((await second).code, "busy");
});
