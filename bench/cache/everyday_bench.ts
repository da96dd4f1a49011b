/** The everyday calls of the guide on caches beside lru-cache, in a small and a large cache. */
import "../_optional_variables.ts";
import { LruCache } from "../../cache/mod.ts";
import { addRow, peer } from "../_rows.ts";

const { LRUCache } = await peer("lru-cache@11.5.3");

const CALLS = 1_000;
const TTL_MS = 3_600_000;
const load = (key: string) => Promise.resolve(key.length);

for (const entries of [100, 20_000]) {
  const keys = Array.from({ length: 2 * entries }, (_, number) => `user:${number}`);

  /** Asks for the first `count` keys in turn, so that more keys than entries always miss. */
  const asking = (count: number, callers: number, ask: (key: string) => unknown) => {
    let next = 0;
    return async () => {
      let answers = 0;
      for (let call = 0; call < CALLS; call += callers) {
        const key = keys[next++ % count]!;
        if (callers === 1) answers += Number(await ask(key) === key.length);
        else answers += (await Promise.all(Array(callers).fill(key).map((key) => ask(key)))).length;
      }
      return answers;
    };
  };

  const { signal } = new AbortController();
  const loads = [
    { name: "hits", count: entries },
    { name: "hits with a TTL", count: entries, ttlMs: TTL_MS },
    { name: "hits with a signal", count: entries, options: { signal } },
    { name: "misses", count: keys.length },
    { name: "misses with a TTL", count: keys.length, ttlMs: TTL_MS },
    { name: "shared misses", count: keys.length, callers: 10 },
  ];
  for (const { name, count, ttlMs, options, callers = 1 } of loads) {
    const ours = new LruCache<string, number>({ maxEntries: entries, ...ttlMs && { ttlMs } });
    const theirs = new LRUCache({ max: entries, ttl: ttlMs, fetchMethod: load });
    for (const key of keys.slice(count - entries, count)) {
      ours.set(key, key.length);
      theirs.set(key, key.length);
    }
    // lru-cache writes to the options that it is given.
    const theirOptions = options && { ...options };
    await addRow(`getOrLoad(): ${name}, ${entries} entries`, {
      groundwork: asking(count, callers, (key) => ours.getOrLoad(key, load, options)),
      "lru-cache": asking(count, callers, (key) => theirs.fetch(key, theirOptions)),
    });
  }

  const sizeOf = (value: string) => value.length;
  const maxBytes = 10 * entries;
  const onEvict = () => {};
  const ours = new LruCache<string, string>({ maxBytes, sizeOf, onEvict });
  const theirs = new LRUCache({ maxSize: maxBytes, sizeCalculation: sizeOf, dispose: onEvict });
  const filling = (cache: typeof ours) => () => {
    for (const key of keys) cache.set(key, key);
    return cache.size;
  };
  await addRow(`set() with sizes and a listener, ${entries} entries`, {
    groundwork: filling(ours),
    "lru-cache": filling(theirs),
  });
  await addRow(`entries(), ${entries} entries`, {
    groundwork: () => [...ours.entries()],
    "lru-cache": () => [...theirs.entries()],
  });
}
