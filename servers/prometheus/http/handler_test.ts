// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertMatch, assertRejects, assertThrows } from "@std/assert";
import { join } from "@std/path";
import { gunzipSync, gzipSync } from "node:zlib";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { TimeSeries } from "../time_series.ts";
import { formOf, NOW_MS, testApi } from "./_test_client.ts";
import { createHandler } from "./handler.ts";
import { TimeSeriesServer } from "./server.ts";

const NOW = NOW_MS / 1000;
const IMPORT = "/api/v1/import/prometheus";

async function filled(options, dbOptions) {
  const api = await testApi(options, dbOptions);
  for (let i = 0; i < 3; i++) {
    api.db.append({ __name__: "up", job: "api" }, NOW_MS - 20_000 + 10_000 * i, i);
    api.db.append({ __name__: "up", job: "db" }, NOW_MS - 20_000 + 10_000 * i, 1);
  }
  return api;
}

/** Reads one server-sent event at each call. */
function eventsOf(response) {
  const reader = response.body.getReader();
  const next = async () => new TextDecoder().decode((await reader.read()).value);
  return Object.assign(next, { cancel: () => reader.cancel() });
}

Deno.test("`query` gives each type of result in Prometheus' form", async () => {
  await using api = await filled();
  const data = async (query, more) => (await api.get("query", { query, ...more })).data;
  const metric = { __name__: "up", job: "api" };
  assertEquals(await data('up{job="api"}'), {
    resultType: "vector",
    result: [{ metric, value: [NOW, "2"] }],
  });
  assertEquals((await data('up{job="api"}[15s]')).result, [{
    metric,
    values: [[NOW - 10, "1"], [NOW, "2"]],
  }]);
  assertEquals(await data('"a\\"b"', { time: 1.5 }), {
    resultType: "string",
    result: [1.5, 'a"b'],
  });
  assertEquals(
    (await data("time()", { time: "2020-01-01T01:00:00.25+01:00" })).result[1],
    "1577836800.25",
  );
  assertEquals((await data("up", { time: NOW + 60, lookback_delta: "30s" })).result, []);
  const values = ["1/0", "-1/0", "0/0", "-0", "1e-7", "1e21", "1e20"];
  assertEquals(
    await Promise.all(values.map(async (query) => (await data(query)).result[1])),
    ["+Inf", "-Inf", "NaN", "-0", "1e-07", "1e+21", "100000000000000000000"],
  );
  api.db.append({ __name__: "h" }, NOW_MS - 1000, 5);
  api.db.append({ __name__: "h" }, NOW_MS, {
    count: 3,
    sum: 4,
    positive: { indexes: [1], counts: [3] },
  });
  const histogram = [NOW, { count: "3", sum: "4", buckets: [[0, "1", "2", "3"]] }];
  assertEquals((await data("h")).result[0].histogram, histogram);
  assertEquals((await data("h[1m]")).result, [
    { metric: { __name__: "h" }, values: [[NOW - 1, "5"]], histograms: [histogram] },
  ]);
});

Deno.test("`query_range` takes `limit`, `stats` and `explain`, and passes on annotations", async () => {
  await using api = await filled();
  const range = { start: NOW - 10, end: NOW, step: "10s" };
  const { data, warnings } = await api.get("query_range", {
    query: "up",
    ...range,
    limit: 1,
    stats: "all",
    explain: "true",
  });
  assertEquals(data.result.map(({ values }) => values), [[[NOW - 10, "1"], [NOW, "2"]]]);
  assertEquals([warnings, data.stats.samples.totalSeries, data.plan.series], [
    ["results truncated due to limit"],
    2,
    2,
  ]);
  assertMatch(
    (await api.get("query_range", { query: "rate(up[1m])", ...range })).infos[0],
    /might not be a counter/,
  );
});

Deno.test("Wrong requests get Prometheus' statuses and messages", async () => {
  await using api = await filled({}, { limits: { maxSamples: 100 } });
  const range = { query: "up", start: 0, end: 10, step: 1 };
  for (
    const [path, form, code, message] of [
      ["query", { query: "up{" }, 400, /^invalid parameter "query": 1:\d+: parse error/],
      ["query", {}, 400, /no expression found in input/],
      ["query", { query: "1", time: "2026-02-30T00:00:00Z" }, 400, /"time": cannot parse/],
      ["query", { query: "1", time: "NaN" }, 400, /valid timestamp/],
      ["query", { query: "1", timeout: "soon" }, 400, /valid duration/],
      ["query", { query: "1", limit: -1 }, 400, /non-negative/],
      ["query", { query: "1", explain: "maybe" }, 400, /"explain"/],
      ["query", { query: "up + on() up" }, 422, /duplicate series/],
      ["query", { query: "up[5m:10ms]" }, 422, /too many samples/],
      [
        "query_range",
        { ...range, start: "" },
        400,
        /"start": cannot parse "" to a valid timestamp/,
      ],
      ["query_range", { ...range, start: 11 }, 400, /"end": end timestamp must not be before/],
      ["query_range", { ...range, step: 0 }, 400, /"step": zero or negative/],
      ["query_range", { ...range, end: 1e6 }, 400, /^exceeded maximum resolution of 11,000/],
      ["query_range", { ...range, query: "up[1m]" }, 400, /invalid expression type/],
      ["series", {}, 400, /no match\[\] parameter/],
      ["series", { "match[]": '{job=""}' }, 400, /at least one non-empty matcher/],
      ["labels", { "match[]": "up{" }, 400, /parse error/],
      ["label/%ff/values", {}, 400, /invalid label name/],
      ["status/tsdb", { limit: 0 }, 400, /"limit"/],
      ["write", {}, 405, /POST/],
      ["nothing", {}, 404, /no such path/],
    ]
  ) {
    const response = await api.get(path, form);
    assertEquals([path, response.code, response.status], [path, code, "error"]);
    assertMatch(response.error, message);
  }
  assertEquals(
    (await api.post("/api/v1/query", "{}", { "content-type": "application/json" })).status,
    415,
  );
  assertEquals(api.logged, []);
});

/** Takes minutes. */
const ENDLESS = "max_over_time(mad_over_time(vector(time())[1d:1s])[1d:1s])";

ifAllowed.test("A query ends at its `timeout`, and when its client leaves", async () => {
  await using server = await TimeSeriesServer.start({
    port: 0,
    limits: { maxConcurrentQueries: 1 },
  });
  const ask = (form, signal) => fetch(`${server.url}/api/v1/query?${formOf(form)}`, { signal });
  const late = await ask({ query: ENDLESS, timeout: "1ms" });
  assertEquals([late.status, (await late.json()).errorType], [503, "timeout"]);
  const leaving = new AbortController(), left = ask({ query: ENDLESS }, leaving.signal);
  await until("the request", () => server.stats().requests === 2);
  leaving.abort();
  await assertRejects(() => left);
  const metrics = async () => await (await fetch(`${server.url}/metrics`)).text();
  await until("the cancellation", async () => (await metrics()).includes('code="499"'));
  assertEquals((await (await ask({ query: "2", time: 1 })).json()).data.result, [1, "2"]);
});

Deno.test("Long responses are streamed, with gzip on request, and only so many at once", async () => {
  await using api = await testApi({ limits: { maxLongResponses: 1 } });
  for (let i = 0; i < 8; i++) api.db.append({ __name__: "m", i: `${i}` }, NOW_MS, i);
  const path = (step) => `/api/v1/query_range?query=m&start=${NOW}&end=${NOW + 250}&step=${step}`;
  for (const step of [0.05, 5]) {
    const plain = await (await api.send(path(step))).text();
    assertEquals(JSON.parse(plain).data.result[7].values.length, 250 / step + 1);
    const packed = await api.send(path(step), { headers: { "accept-encoding": "br, gzip;q=0.5" } });
    assertEquals(packed.headers.get("content-encoding"), "gzip");
    assert(gunzipSync(await packed.bytes()).toString() === plain);
  }
  const unread = await api.send(path(0.05), { headers: { "accept-encoding": "gzip;q=0" } });
  assertEquals([unread.headers.get("content-encoding"), (await api.send(path(0.05))).status], [
    null,
    503,
  ]);
  await unread.body.cancel();
  assertEquals((await api.send(path(0.05))).status, 200);
});

ifAllowed.test("Text import takes recent and old samples, and keeps the neighbours of a bad line", async () => {
  using folder = temporaryFolder();
  const options = { port: 0, dataDir: folder.path, retentionMs: 30 * 86_400_000, log() {} };
  await using server = await TimeSeriesServer.start(options);
  const send = async (body, search = "", headers = {}) => {
    const response = await fetch(server.url + IMPORT + search, { method: "POST", body, headers });
    return `${response.status} ${await response.text()}`;
  };
  const dayAgo = Date.now() - 86_400_000;
  const text = `\ufeff# HELP m Help.\r\nm 1\r\nm{ 2\r\nm 3 ${dayAgo}\r\nm 4 1000\r\nn 5\r\n`;
  assertMatch(await send(text, "?extra_label=site=a"), /^400 .*line 3.*\(2 refused, 3 written\)/);
  const openMetrics = gzipSync(`m{site="a"} 6 ${(dayAgo + 1000) / 1000}\n# EOF\n`);
  assertEquals(await send(openMetrics, "?sync=true", { "content-encoding": "gzip" }), "204 ");
  const { result } = await server.db.query('{site="a"}[60y]');
  assertEquals(result.map(({ values }) => values), [[3, 6, 1], [5]]);
  const twice = `m 1\nn 1\nm 7 ${dayAgo}\nm 8 ${dayAgo}\nn 9 ${dayAgo}\n`;
  assertMatch(await send(twice), /^400 .*duplicate sample.*\(1 refused, 4 written\)/);
  const kept = await server.db.query('{__name__=~"m|n", site=""}', { timeMs: dayAgo });
  assertEquals(kept.result.map(({ value }) => value), [7, 9]);
  assertMatch(await send("m 1\n", "?extra_labels=a=b"), /^400 .*extra_labels/);
  assertMatch(await send(Uint8Array.of(0xff)), /^400 .*not UTF-8/);
});

Deno.test("Bodies are bounded: plain, compressed, without a length, and all together", async () => {
  await using api = await testApi({ limits: { maxBodyBytes: 1000, maxPendingBytes: 1500 } });
  const status = async (...args) => (await api.post(IMPORT, ...args)).status;
  const blank = (length) => new Uint8Array(length).fill(10);
  assertEquals(await status(blank(1001)), 413);
  assertEquals(await status(gzipSync(blank(100_000)), { "content-encoding": "gzip" }), 413);
  assertEquals(await status("m 1\n", { "content-encoding": "gzip" }), 400);
  assertEquals(await status("m 1\n", { "content-encoding": "br" }), 415);
  let sender;
  const body = new ReadableStream({
    start: (controller) => (sender = controller).enqueue(blank(900)),
  });
  const slow = api.send(IMPORT, { method: "POST", body, duplex: "half" });
  await until("a full server", async () => await status(blank(900)) === 503);
  sender.close();
  assertEquals([(await slow).status, await status(blank(900))], [204, 204]);
});

Deno.test("`/federate` gives the latest sample of each series once", async () => {
  await using api = await filled();
  api.db.append({ __name__: "a.b", "c.d": 'x"\n', instance: "i" }, NOW_MS, 0.5);
  api.db.append({ __name__: "old" }, NOW_MS - 300_000, 1);
  const path = `/federate?${formOf({ "match[]": ['up{job="api"}', '{job!="db",__name__!=""}'] })}`;
  const up = `# TYPE up untyped\nup{job="api",instance=""} 2 ${NOW_MS}\n`;
  assertEquals(
    await (await api.send(path)).text(),
    `# TYPE a_b untyped\na_b{c_d="x\\"\\n",instance="i"} 0.5 ${NOW_MS}\n${up}`,
  );
  const quoted = await api.send(path, {
    headers: { accept: "text/plain;version=1.0.0;escaping=allow-utf-8" },
  });
  assertEquals(
    await quoted.text(),
    `# TYPE "a.b" untyped\n{"a.b","c.d"="x\\"\\n",instance="i"} 0.5 ${NOW_MS}\n${up}`,
  );
});

Deno.test("A live query sends a result at each step, and resumes after its last event", async () => {
  await using api = await filled({ limits: { maxLiveQueries: 1 } });
  const path = `/api/v1/query_live?${formOf({ query: "sum(up) + on() up{job='api'}", step: 10 })}`;
  const next = eventsOf(await api.send(path));
  assertMatch(await next(), new RegExp(`^event: result\nid: ${NOW_MS}\ndata: .*"5"\\]}\\]}}\n\n$`));
  assertEquals((await api.send(path)).status, 503);
  api.db.append({ __name__: "up", job: "db" }, NOW_MS + 1, 7);
  const [second] = await Promise.all([next(), api.clock.advance(10_000)]);
  assertMatch(second, new RegExp(`id: ${NOW_MS + 10_000}\n.*"11"`));
  api.db.append({ __name__: "up", job: "api", twin: "yes" }, NOW_MS + 15_000, 1);
  await api.clock.advance(10_000);
  assertMatch(await next(), /^event: failure\ndata: .*"execution"/);
  await next.cancel();
  assertEquals((await api.send(path)).status, 422);
  const resumed = eventsOf(await api.send(path, { headers: { "last-event-id": `${NOW_MS}` } }));
  assertEquals([await resumed(), api.handler.stats().liveQueries], [second, 1]);
  await api.handler.close();
  assertEquals([await resumed(), api.handler.stats().liveQueries], ["", 0]);
});

Deno.test("The admin API is off unless it is asked for", async () => {
  await using api = await filled();
  for (
    const path of [
      "delete_series?match[]=up",
      "snapshot",
      "clean_tombstones",
      "../../../../-/reload",
    ]
  ) {
    assertEquals((await api.post(`/api/v1/admin/tsdb/${path}`, "")).status, 403);
  }
  assertEquals((await api.db.series("up")).length, 2);
});

ifAllowed.test("The admin API deletes exactly what it is told, and takes snapshots", async () => {
  using folder = temporaryFolder();
  await using server = await TimeSeriesServer.start({ port: 0, dataDir: folder.path, admin: true });
  const admin = async (path) => {
    const response = await fetch(`${server.url}/api/v1/admin/tsdb/${path}`, { method: "POST" });
    return { code: response.status, ...JSON.parse(await response.text() || "{}") };
  };
  for (const seconds of [1, 2, 3]) server.db.append({ __name__: "m" }, 1000 * seconds, seconds);
  for (const search of ["match[]=m&strat=2", "match[]=m&end=", "start=2", "match[]={}"]) {
    assertEquals((await admin(`delete_series?${search}`)).code, 400);
  }
  assertEquals((await admin("delete_series?match[]=m&start=2&end=2")).code, 204);
  assertEquals((await admin("clean_tombstones")).code, 204);
  const { name } = (await admin("snapshot")).data;
  await using copy = await TimeSeries.open(join(folder.path, "snapshots", name));
  assertEquals((await copy.query("m[1m]", { timeMs: 5000 })).result[0].values, [1, 3]);
});

Deno.test("A password or token guards everything but the probes", async () => {
  await using api = await testApi({ password: "pa:ss", token: "t0ken" });
  const status = async (path, authorization = "") =>
    (await api.send(path, { headers: { authorization } })).status;
  for (const right of [`Basic ${btoa("any:pa:ss")}`, "bearer t0ken", "Bearer pa:ss"]) {
    assertEquals(await status("/api/v1/labels", right), 200);
  }
  for (const wrong of ["", "Bearer ", "Bearer t0ke", `Basic ${btoa("pa:ss")}`, "Token t0ken"]) {
    for (const path of ["/api/v1/labels", "/metrics", "/federate", "/api/v1/write", "/none"]) {
      assertEquals(await status(path, wrong), 401);
    }
  }
  assertEquals([await status("/-/healthy"), await status("/-/ready")], [200, 200]);
  for (
    const options of [{ password: "" }, { token: undefined }, { pasword: "a" }, {
      peers: ["b:9090"],
    }]
  ) {
    assertThrows(() => createHandler(api.db, options), TypeError);
  }
  await api.db.close();
  assertEquals([await status("/-/ready"), await status("/api/v1/labels", "Bearer t0ken")], [
    503,
    503,
  ]);
});

Deno.test("Only pages of this server and of `allowedOrigins` are served", async () => {
  await using api = await testApi({
    allowedOrigins: ["https://app.example"],
    externalUrl: "https://tsdb.example/",
  });
  const info = { localAddr: { hostname: "127.0.0.1" } };
  const send = (host, headers, method = "GET") =>
    api.handler(new Request(`http://${host}/api/v1/labels`, { headers, method }), info);
  for (
    const [host, headers, status] of [
      ["localhost:9090", { origin: "http://localhost:9090" }, 200],
      ["localhost:9090", { origin: "http://localhost:3000" }, 403],
      ["localhost", { origin: "null" }, 403],
      ["localhost", { "sec-fetch-site": "cross-site", "sec-fetch-dest": "image" }, 403],
      ["localhost", { "sec-fetch-site": "cross-site", "sec-fetch-dest": "document" }, 200],
      ["page.example", {}, 421],
      ["tsdb.example", {}, 200],
      ["host.docker.internal", {}, 200],
      ["[::1]", {}, 200],
    ]
  ) assertEquals([host, headers, (await send(host, headers)).status], [host, headers, status]);
  for (const [method, status] of [["OPTIONS", 204], ["GET", 200]]) {
    const response = await send("localhost", { origin: "https://app.example" }, method);
    assertEquals([response.status, response.headers.get("access-control-allow-origin")], [
      status,
      "https://app.example",
    ]);
  }
});

ifAllowed.test("The status endpoints and `/metrics` describe the database", async () => {
  await using api = await filled({}, { retentionMs: 86_400_000 });
  const { data } = await api.get("status/tsdb", { limit: 1 });
  assertEquals([data.headStats.numSeries, data.headStats.maxTime], [2, NOW_MS]);
  assertEquals(data.seriesCountByMetricName, [{ name: "up", value: 2 }]);
  assertEquals((await api.get("status/runtimeinfo")).data.storageRetention, "1d");
  assertEquals((await api.get("status/flags")).data["query.timeout"], "2m");
  assertEquals((await api.get("format_query", { query: "sum(a)by(b)" })).data, "sum by (b) (a)");
  const metrics = await (await api.send("/metrics")).text();
  assertMatch(metrics, /^prometheus_tsdb_head_samples_appended_total 6$/m);
  assertMatch(metrics, /^prometheus_http_requests_total\{.*status\/flags.*\} 1$/m);
});

ifAllowed.test("`TimeSeriesServer` leaves a given database open, and refuses settings for it", async () => {
  await using db = await TimeSeries.open();
  await (await TimeSeriesServer.start({ port: 0, db })).close();
  assertEquals(await db.labelNames(), []);
  for (const options of [{ retentionMs: 1 }, { dataDir: "x" }, { limits: { maxSeries: 1 } }]) {
    await assertRejects(
      () => TimeSeriesServer.start({ port: 0, db, ...options }),
      TypeError,
      "no effect",
    );
  }
});
