/**
 * `LruCache` beside lru-cache, with and without a TTL. With `ttlResolution: 0`, lru-cache also reads
 * the clock on every hit, so that neither serves an expired entry.
 */
import { LRUCache } from "npm:lru-cache@11.5.3";
import { randomFractions } from "../../_internal/testing/random.ts";
import { LruCache } from "../../cache/mod.ts";
import { printRatios } from "../_turns.ts";

const ENTRIES = 10_000;
const KEYS = 100_000;
const REQUESTS = 50_000;
const TTL_MS = 600_000;

interface Store {
  get(key: string): number | undefined;
  set(key: string, value: number): unknown;
}

const keys = Array.from({ length: KEYS }, (_, index) => `key:${index}`);
const random = randomFractions(1);
const draw = (pick: () => number) =>
  Array.from({ length: REQUESTS }, () => keys[Math.floor(pick())]!);

function readThrough(store: Store, load: readonly string[]): number {
  let hits = 0;
  for (let request = 0; request < load.length; request++) {
    if (store.get(load[request]!) !== undefined) hits++;
    else store.set(load[request]!, request);
  }
  return hits;
}

function write(store: Store, load: readonly string[]): number {
  for (let request = 0; request < load.length; request++) store.set(load[request]!, request);
  return load.length;
}

const WORKLOADS = [
  {
    name: "skewed reads, a write for each miss",
    run: readThrough,
    load: draw(() => KEYS ** random()),
  },
  { name: "only hits", run: readThrough, load: draw(() => ENTRIES * random()) },
  { name: "writes that evict", run: write, load: draw(() => KEYS * random()) },
  { name: "writes that replace", run: write, load: draw(() => ENTRIES * random()) },
];

const contests = [true, false].flatMap((hasTtl) =>
  WORKLOADS.map(({ name, run, load }) => {
    const ours = new LruCache<string, number>({
      maxEntries: ENTRIES,
      ...hasTtl && { ttlMs: TTL_MS },
    });
    const theirs = new LRUCache<string, number>({
      max: ENTRIES,
      ...hasTtl && { ttl: TTL_MS, ttlResolution: 0 },
    });
    return {
      title: `${hasTtl ? "TTL" : "no TTL"}, ${name}`,
      ours: () => run(ours, load),
      theirs: () => run(theirs, load),
    };
  })
);
await printRatios("lru-cache", contests);
