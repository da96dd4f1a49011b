// @ts-nocheck: tests need no type annotations
/** Values that resemble an element or a store, on each release. */
// Needs Deno: it imports the source of earlier releases.
import { acrossReleases, corrected } from "./releases.ts";

async function send(release, page) {
  const { App } = await release.load("web");
  const response = await new App({ logError() {} }).get("/", (c) => c.html(page)).request("/");
  return [response.status, await response.text().catch(() => "cut off")];
}

acrossReleases(
  "`c.html()` sends `toString()` of an object that has a `toHtml()`",
  { "0.5.0": [200, "whole"], now: [200, "whole"] },
  (release) => send(release, { toHtml: () => "part", toString: () => "whole" }),
);

corrected(
  "`c.html()` sent a broken body for an array of promises or of Hono's elements",
  { "0.5.0": [200, "cut off"], now: [500, "Internal Server Error"] },
  (release) => send(release, [Promise.resolve("<li>")]),
);

corrected(
  "`TieredCache` and `SharedRateLimiter` accepted a promise as their store",
  { "0.5.0": ["accepted", "accepted"], now: ["TypeError", "TypeError"] },
  async (release) => {
    const { LruCache, TieredCache } = await release.load("cache");
    const { SharedRateLimiter, TokenBucket } = await release.load("web/rate_limit");
    const store = Promise.resolve(new Map());
    const constructions = [
      () => new TieredCache(new LruCache({ maxEntries: 1 }), store),
      () => new SharedRateLimiter(new TokenBucket({ rate: 1, burst: 1 }), store),
    ];
    return constructions.map((construct) => {
      try {
        construct();
        return "accepted";
      } catch (error) {
        return error.name;
      }
    });
  },
);
