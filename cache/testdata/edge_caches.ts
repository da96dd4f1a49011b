/** Caches in a worker's global scope, which its requests share. */
import { sleep } from "../../_internal/time.ts";
import { LruCache } from "../lru.ts";

const seeded = new LruCache({ maxEntries: 9, ttlMs: 3_600_000, sweepIntervalMs: 1_000 });
seeded.set("key", "seed");
const lasting = new LruCache({ maxEntries: 9 });
const stale = new LruCache({ maxEntries: 9, ttlMs: 0, staleWhileRevalidateMs: 3_600_000 });
const early = new LruCache({ maxEntries: 9, ttlMs: 3_600_000, refreshAheadMs: 3_599_999 });

export default {
  async fetch(request: Request, _: unknown, context: { waitUntil(work: Promise<unknown>): void }) {
    const [, action, key, value] = new URL(request.url).pathname.split("/");
    const load = () => sleep(30).then(() => value);
    const actions: Record<string, () => unknown> = {
      seeded: () => seeded.get(key),
      load: () => lasting.getOrLoad(key, load, { signal: new AbortController().signal }),
      leave: () => void lasting.getOrLoad(key, () => sleep(3_600_000)),
      impatient: () =>
        lasting.getOrLoad(key, load, { signal: AbortSignal.timeout(0) }).catch(({ name }) => name),
      hold: () => context.waitUntil(lasting.getOrLoad(key, () => sleep(20_000))),
      stale: () => stale.getOrLoad(key, load),
      early: () => early.getOrLoad(key, load),
      background: () =>
        stale.getOrLoad(key, load, { waitUntil: (work) => context.waitUntil(work) }),
    };
    return new Response(String(await actions[action!]?.()));
  },
};
