import { assert, assertEquals, assertRejects } from "@std/assert";
import { delay } from "@std/async";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { type OutgoingRequest, sourceOf } from "../http_client/internal.ts";
import { ClientResponse } from "../_test_internal.ts";
import { HttpCache } from "./_cache.ts";
import { startRig, startServer } from "./_test_rig.ts";
import type { ProxyCacheOptions } from "./options.ts";

type Fields = Record<string, string>;
const FRESH = { "cache-control": "max-age=10" };

/** A cache with a clock of its own, before an origin whose bodies count its requests. */
function setUp(fields: Fields, options: ProxyCacheOptions = {}) {
  const origin = { nowMs: 1e12, status: 200, fields, seen: [] as Fields[] };
  const cache = new HttpCache(options, () => origin.nowMs);
  function forward(request: OutgoingRequest) {
    if (origin.status === 0) return Promise.reject(new Error("unreachable"));
    const text = `v${origin.seen.push(Object.fromEntries(request.fields))}`;
    const body = sourceOf(ReadableStream.from([new TextEncoder().encode(text)]));
    return Promise.resolve({
      status: origin.status,
      statusText: "",
      fields: Object.entries(origin.fields),
      body,
    });
  }
  async function ask(fields: Fields = {}, method = "GET", path = "/") {
    const request = { method, fields: Object.entries(fields) } as unknown as OutgoingRequest;
    return new ClientResponse(
      await cache.fetch({ url: `http://a.test${path}`, request, forward }),
      Infinity,
    );
  }
  const text = async (...args: Parameters<typeof ask>) => await (await ask(...args)).text();
  return { origin, cache, ask, text };
}

Deno.test("the cache serves what is fresh, its ranges and conditions, and validates what is not", async () => {
  const { origin, ask, text } = setUp({ ...FRESH, etag: '"a"' });
  await text();
  origin.nowMs += 9_000;
  assertEquals((await ask()).headers.get("age"), "9");
  assertEquals([
    await text({ range: "bytes=1-" }),
    await text({ "range": "bytes=1-", "if-range": '"b"' }),
  ], ["1", "v1"]);
  assertEquals((await ask({ "if-none-match": 'W/"a"' })).status, 304);
  origin.nowMs += 1_000;
  origin.status = 304;
  assertEquals([await text(), await text(), origin.seen], ["v1", "v1", [{}, {
    "if-none-match": '"a"',
  }]]);
});

Deno.test("the cache gives nobody a response that was meant for another", async () => {
  const cases: [response: Fields, request: Fields][] = [
    [{ "cache-control": "max-age=10, Private" }, {}],
    [{ ...FRESH, "cdn-cache-control": "no-store" }, {}],
    [{ ...FRESH, "set-cookie": "session=1" }, {}],
    [{ ...FRESH, vary: "*" }, {}],
    [{ ...FRESH, vary: "User" }, { user: "ada" }],
    [FRESH, { authorization: "Bearer a" }],
    [{ "last-modified": new Date(0).toUTCString() }, { cookie: "session=1" }],
  ];
  for (const [response, request] of cases) {
    const { text } = setUp(response);
    assertEquals(
      await Promise.all([text(request), text()]),
      ["v1", "v2"],
      JSON.stringify(response),
    );
  }
});

Deno.test("the cache asks once for many, and serves stale responses within their windows", async () => {
  const { origin, text } = setUp({ "cache-control": "max-age=10, stale-while-revalidate=5" });
  assertEquals(await Promise.all([text(), text(), text()]), ["v1", "v1", "v1"]);
  origin.nowMs += 14_000;
  assertEquals(await Promise.all([text(), text()]), ["v1", "v1"]);
  await delay(0);
  assertEquals([await text(), origin.seen.length], ["v2", 2]);
  origin.status = 0;
  origin.nowMs += 69_000;
  assertEquals(await text(), "v2");
  origin.nowMs += 1_000;
  await assertRejects(() => text(), Error, "unreachable");
});

Deno.test("the cache stores neither half a body nor one that a write has overtaken", async () => {
  const { cache, ask, text } = setUp(FRESH);
  (await ask()).cancel();
  const slow = await ask();
  await text({}, "PUT");
  assertEquals([await slow.text(), await text(), await text()], ["v2", "v4", "v4"]);
  cache.purge("http://a.test/");
  assertEquals([cache.stats().sizeBytes, await text()], [0, "v5"]);
});

Deno.test("the cache stays within its bytes, and keeps what is used", async () => {
  const { cache, text } = setUp(FRESH, { maxBytes: 5_000 });
  for (let page = 0; page < 50; page++) {
    assertEquals(await text(), "v1");
    await text({}, "GET", `/${page}`);
    assert(cache.stats().sizeBytes <= 5_000);
  }
  assertEquals(await text({}, "GET", "/0"), "v52");
  const small = setUp(FRESH, { maxEntryBytes: 1 });
  assertEquals([await small.text(), await small.text()], ["v1", "v2"]);
});

ifAllowed.test("a caching proxy fetches the whole after a range, and shares no sticky cookie", async () => {
  await using origin = startServer(({ headers }) =>
    headers.has("range")
      ? new Response("a", { status: 206, headers: { ...FRESH, "content-range": "bytes 0-0/3" } })
      : new Response("abc", { headers: { "cache-control": "max-age=1000" } })
  );
  await using rig = await startRig({
    upstreams: [origin.url],
    balance: "sticky",
    cache: { lockTimeoutMs: Infinity },
  });
  assertEquals(await rig.text("/", { headers: { range: "bytes=0-0" } }), "a");
  const rest = await rig.request("/", { headers: { range: "bytes=1-" } });
  assertEquals([
    await rest.text(),
    rest.headers.get("cache-status"),
    rest.headers.get("set-cookie"),
  ], ["bc", "groundwork; hit", null]);
});
