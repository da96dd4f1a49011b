/** `web`'s Redis store with three clients. It stands here because `web` may not import `cache`. */
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertEquals } from "@std/assert";
import { Redis } from "npm:ioredis@6.0.0";
import { createClient } from "npm:redis@6.3.1";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { RedisClient } from "../../../cache/redis_client/mod.ts";
import { RedisRateLimitStore, SharedRateLimiter, SlidingLog } from "../../../web/mod.ts";

const hasRedis = await Promise.try(() =>
  new Deno.Command("redis-server", { args: ["-v"] }).output()
)
  .then(() => true, () => false);

async function startRedis(stack: AsyncDisposableStack, extra: string[]): Promise<number> {
  const port = freePort();
  const args = ["--bind", "127.0.0.1", "--port", `${port}`, "--save", "", ...extra];
  const child = stack.use(new Deno.Command("redis-server", { args, stdout: "piped" }).spawn());
  for await (const chunk of child.stdout) {
    if (new TextDecoder().decode(chunk).includes("Ready to accept")) break;
  }
  return port;
}

for (
  const [command, extra] of Object.entries({ eval: [], watch: ["--rename-command", "EVAL", ""] })
) {
  Deno.test({
    name: `Three Redis clients share one limit by ${command}${
      hasRedis ? "" : " (needs redis-server)"
    }`,
    ignore: !hasRedis,
    // The npm clients close their sockets after they report it.
    sanitizeOps: false,
    sanitizeResources: false,
    async fn() {
      await using stack = new AsyncDisposableStack();
      const url = `redis://127.0.0.1:${await startRedis(stack, extra)}`;
      const ours = stack.use(await RedisClient.connect(url));
      const limiters = [
        ours,
        stack.adopt(new Redis(url), (client) => client.disconnect()),
        stack.adopt(await createClient({ url }).connect(), (client) => client.destroy()),
      ].map((client) =>
        new SharedRateLimiter(new SlidingLog(40, 3_600_000), new RedisRateLimitStore(client))
      );
      const allowed = { a: 0, b: 0 };
      for (const limiter of limiters) assert(await limiter.allow("alone"));
      await Promise.all(
        limiters.flatMap((limiter) =>
          (["a", "a", "b"] as const).map(async (key) => {
            for (let i = 0; i < 20; i++) if (await limiter.allow(key)) allowed[key]++;
          })
        ),
      );
      assertEquals(allowed, { a: 40, b: 40 });
      assert(Number(await ours.command("PTTL", "rate:sliding-log:40/3600000:a")) > 0);
      assert(String(await ours.command("INFO", "commandstats")).includes(`cmdstat_${command}:`));
    },
  });
}
