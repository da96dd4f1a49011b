import { assertEquals } from "@std/assert";
import { App, FixedWindow, rateLimit, type RateLimitStore, SharedRateLimiter } from "../mod.ts";

Deno.test("`rateLimit()` with `allowOnError` does not wait for a store that is down", async () => {
  const back = Promise.withResolvers<void>();
  let updates = 0;
  const store: RateLimitStore = {
    async update(_key, change) {
      updates++;
      await back.promise;
      change(undefined, 0);
    },
  };
  const errors: string[] = [];
  const app = new App().use(rateLimit(new SharedRateLimiter(new FixedWindow(1, 60_000), store), {
    timeoutMs: 1,
    allowOnError: (error, c) => errors.push((error as Error).name) > 0 && c.path === "/open",
  })).get("/*", (c) => c.text(""));
  for (let i = 0; i < 2; i++) assertEquals((await app.request("/open")).status, 200);
  assertEquals([errors, updates], [["TimeoutError", "TimeoutError"], 1]);
  const guarded = app.request("/login");
  back.resolve();
  assertEquals((await guarded).headers.has("ratelimit"), true);
  assertEquals((await app.request("/open")).headers.has("ratelimit"), true);
});

Deno.test("`rateLimit()` with `allowOnError` still limits the keys of healthy shards", async () => {
  let state: number[] | undefined;
  const store: RateLimitStore = {
    update(key, change) {
      if (key.includes("sick")) return new Promise(() => {});
      state = change(state, 0)?.state.slice() ?? state;
    },
  };
  const app = new App().use(rateLimit(new SharedRateLimiter(new FixedWindow(1, 60_000), store), {
    timeoutMs: 1,
    key: (c) => c.path,
    allowOnError: () => true,
  })).get("/*", (c) => c.text(""));

  const statuses = [];
  for (const path of ["/sick/1", "/healthy", "/sick/2", "/healthy", "/sick/1", "/healthy"]) {
    statuses.push((await app.request(path)).status);
  }
  assertEquals(statuses, [200, 200, 200, 429, 200, 429]);
});
