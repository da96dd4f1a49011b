import { LruCache } from "./lru.ts";
import { S3FifoCache } from "./s3_fifo.ts";
import { TinyLfuCache } from "./tiny_lfu.ts";

const MAX_ENTRIES = 1_000;
const keys = Array.from({ length: 10 * MAX_ENTRIES }, (_, index) => `user:${index}`);

for (const [name, Cache] of Object.entries({ LruCache, S3FifoCache, TinyLfuCache })) {
  const full = new Cache<string, number>({ maxEntries: MAX_ENTRIES });
  for (const key of keys.slice(0, MAX_ENTRIES)) full.set(key, 1);
  let reads = 0;
  Deno.bench(`\`${name}.get()\` finds a key`, { group: "get" }, () => {
    full.get(keys[reads++ % MAX_ENTRIES]!);
  });

  const churning = new Cache<string, number>({ maxEntries: MAX_ENTRIES });
  let writes = 0;
  Deno.bench(`\`${name}.set()\` evicts an entry`, { group: "set" }, () => {
    churning.set(keys[writes++ % keys.length]!, 1);
  });
}
