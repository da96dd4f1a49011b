import { backoffMs } from "../../_internal/backoff.ts";
import { DenoKvTable, RETRIES } from "../../_internal/deno_kv/table.ts";
import type { DenoKv } from "../../_internal/deno_kv/types.ts";
import { callerClock, sleep } from "../../_internal/time.ts";
import type { RateLimitStore } from "./shared_rate_limiter.ts";

/** Keeps the states of rate limits in Deno KV, which has no clock: each machine uses its own. */
export function denoKvStore(kv: DenoKv): RateLimitStore {
  const table = new DenoKvTable(kv, "rate");
  return {
    async update(key, change) {
      for (let attempt = 0; attempt < RETRIES.attempts; attempt++) {
        const stored = await table.read(key);
        const state = stored.bytes && JSON.parse(new TextDecoder().decode(stored.bytes));
        const next = change(state, Math.floor(callerClock.now() * 1_000));
        if (next === undefined) return;

        const bytes = new TextEncoder().encode(JSON.stringify(next.state));
        if (await table.write(key, bytes, next.ttlMs, stored) !== undefined) return;
        if (attempt > 0) await sleep(backoffMs(attempt, RETRIES));
      }
      throw new Error(
        `Cannot update a rate limit in Deno KV: ${RETRIES.attempts} conflicts in a row`,
      );
    },
  };
}
