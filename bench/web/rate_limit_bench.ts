/**
 * Rate limit checks in memory with the real clock, 1,000 to an iteration. `limiter` has no keys, so it
 * gets a `Map` of limiters; rate-limiter-flexible has only an asynchronous interface.
 */
import "../_optional_variables.ts";
import { TokenBucket as PeerBucket } from "npm:limiter@4.1.0";
import { RateLimiterMemory } from "npm:rate-limiter-flexible@11.6.2";
import { TokenBucket } from "../../web/mod.ts";

const CHECKS = 1_000;
const LOADS = [
  { title: "one key, allowed", keyCount: 1, rate: 1e9 },
  { title: "one key, denied", keyCount: 1, rate: 10 },
  { title: "10,000 keys, allowed", keyCount: 10_000, rate: 1e9 },
];

for (const { title, keyCount, rate } of LOADS) {
  const group = `rate limit, ${CHECKS} checks: ${title}`;
  const keys = Array.from({ length: keyCount }, (_, i) => `10.0.${i >> 8}.${i & 255}`);
  let at = 0;
  const nextKey = () => keys[at = at + 1 === keyCount ? 0 : at + 1]!;

  const ours = new TokenBucket(rate, rate);
  Deno.bench("groundwork", { group, baseline: true }, () => {
    for (let i = 0; i < CHECKS; i++) ours.allow(nextKey());
  });

  const limiters = new Map(
    keys.map((
      key,
    ) => [key, new PeerBucket({ bucketSize: rate, tokensPerInterval: rate, interval: "second" })]),
  );
  Deno.bench("limiter", { group }, () => {
    for (let i = 0; i < CHECKS; i++) limiters.get(nextKey())!.tryRemoveTokens(1);
  });

  const flexible = new RateLimiterMemory({ points: rate, duration: 1 });
  Deno.bench("rate-limiter-flexible", { group }, async () => {
    for (let i = 0; i < CHECKS; i++) {
      try {
        await flexible.consume(nextKey());
      } catch {
        // A denial.
      }
    }
  });
}
