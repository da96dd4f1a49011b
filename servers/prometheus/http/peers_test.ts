// @ts-nocheck: tests need no type annotations
/** Remote read, as a server and as the client of peers. */
import { assert, assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { serve } from "../../../web/server/mod.ts";
import { compress, uncompress } from "../../series/http/internal.ts";
import { Matcher, Samples } from "../../series/internal.ts";
import {
  CHUNKED_TYPE,
  decodeReadResponse,
  encodeFrames,
  encodeReadRequest,
  SAMPLES,
  STREAMED_CHUNKS,
} from "./_read_messages.ts";
import { NOW_MS, testApi, writeBody } from "./_test_client.ts";
import { TimeSeriesServer } from "./server.ts";

const HISTOGRAM = { count: 3, sum: 4, negative: { indexes: [2], counts: [3] } };
const QUERY = { minMs: NOW_MS - 299, maxMs: Infinity, matchers: [new Matcher("job", "=~", "a|b")] };

function listen(handler) {
  return serve({ port: 0, log() {} }, handler);
}

async function valuesOf(api, query, more) {
  const { data, warnings } = await api.get("query", { query, ...more });
  const values = data.result.map((
    one,
  ) => [
    Object.values(one.metric).join(),
    ...(one.values ?? [one.value]).map(([, value]) => +value),
  ]);
  return warnings ? [values, warnings] : values;
}

Deno.test("Remote read gives the same samples whole and as chunks", async () => {
  await using api = await testApi();
  const points = Array.from({ length: 400 }, (_, i) => [NOW_MS - 400 + i, i / 3]);
  await api.post(
    "/api/v1/write",
    writeBody([
      [["__name__", "m", "job", "a"], ...points, [NOW_MS, "stale"]],
      [["__name__", "m", "job", "c"], [NOW_MS, 1]],
    ]),
  );
  api.db.append({ __name__: "n", job: "b" }, NOW_MS - 1, HISTOGRAM);
  api.db.append({ __name__: "n", job: "b" }, NOW_MS, 5);
  for (const type of [SAMPLES, STREAMED_CHUNKS]) {
    const bytes = await (await api.post("/api/v1/read", encodeReadRequest(QUERY, [7, type])))
      .bytes();
    const found = decodeReadResponse(type ? bytes : uncompress(bytes), type !== SAMPLES, QUERY);
    assertEquals(found.map(({ labels }) => labels.join()), [
      "__name__,m,job,a",
      "__name__,n,job,b",
    ]);
    const [m, n] = found.map(({ read }) => {
      const samples = new Samples();
      read(samples);
      return samples;
    });
    assertEquals([m.length, m.times[0], m.values[0], m.isStale(299)], [
      300,
      NOW_MS - 299,
      101 / 3,
      true,
    ]);
    assertEquals([n.length, n.histograms[0].negative, n.values[1]], [2, HISTOGRAM.negative, 5]);
  }
});

Deno.test("Remote read refuses what it cannot serve", async () => {
  await using api = await testApi({ limits: { maxReadBytes: 10 } });
  api.db.append({ __name__: "m", job: "a" }, NOW_MS, 1);
  for (
    const [body, reason] of [
      [encodeReadRequest(QUERY, [SAMPLES]), /maxReadBytes/],
      [encodeReadRequest(QUERY, [7]), /response types/],
      [
        encodeReadRequest({ ...QUERY, matchers: [{ name: "a", operator: "=~", value: "(" }] }),
        /missing closing/,
      ],
      [compress(Uint8Array.of(10, 9)), /invalid protobuf/],
    ]
  ) {
    const response = await api.post("/api/v1/read", body);
    assertEquals(response.status, 400);
    assertMatch((await response.json()).error, reason);
  }
});

ifAllowed.test("Queries and look-ups see the peers' series, also when servers name each other", async () => {
  let first;
  await using front = listen((request) => first.handler(request));
  await using other = await testApi({ peers: [front.url], token: "s3cret" });
  await using back = listen(other.handler);
  await using api = first = await testApi({ peers: [{ url: back.url, token: "s3cret" }] });
  for (const [{ db }, shard, offsets] of [[api, "a", [3, 2]], [other, "b", [2, 1]]]) {
    db.append({ __name__: "m", [shard]: "yes" }, NOW_MS, 10);
    for (const offset of offsets) db.append({ __name__: "both" }, NOW_MS - offset, offset);
  }
  assertEquals(await valuesOf(api, "sum(m)"), [["", 20]]);
  assertEquals(await valuesOf(api, "sum(m)", { local: "true" }), [["", 10]]);
  assertEquals(await valuesOf(api, "both[1m]"), [["both", 3, 2, 1]]);
  assertEquals((await api.get("labels")).data, ["__name__", "a", "b"]);
  assertEquals((await api.get("label/b/values")).data, ["yes"]);
  assertEquals((await api.get("series", { "match[]": ["m", "both"] })).data.length, 3);
  assertEquals(api.handler.stats().peerFailures, 0);
});

ifAllowed.test("A second replica only fills the gaps of the first", async () => {
  await using other = await testApi();
  await using server = listen(other.handler);
  await using api = await testApi({
    peers: [`${server.url}/api/v1/read`],
    replicaLabels: ["replica"],
  });
  for (let i = 0; i < 10; i++) {
    const timeMs = NOW_MS - 100_000 + 10_000 * i;
    if (i < 4 || i > 6) api.db.append({ __name__: "m", replica: "a" }, timeMs, 10 * i);
    other.db.append({ __name__: "m", replica: "b" }, timeMs + 1000, 10 * i + 1);
  }
  assertEquals(await valuesOf(api, "m[5m]"), [["m", 0, 10, 20, 30, 41, 51, 61, 70, 80, 90]]);
  assertEquals((await api.get("series", { "match[]": "m" })).data, [{ __name__: "m" }]);
});

ifAllowed.test("A peer that is dead, silent or confused gives a warning beside the partial result", async () => {
  const samples = new Samples();
  samples.push(NOW_MS, 1);
  const damaged = encodeFrames(["__name__", "m"], samples, 0);
  damaged[10] ^= 1;
  const dead = await TimeSeriesServer.start({ port: 0 });
  await dead.close();
  let waiting = 0;
  const responses = {
    damaged: () => new Response(damaged, { headers: { "content-type": CHUNKED_TYPE } }),
    page: () => new Response("<html>"),
    locked: () => new Response("no entry", { status: 401 }),
    silent: ({ signal }) =>
      new Promise((resolve) => {
        waiting++;
        signal.addEventListener("abort", () => resolve(new Response()));
      }),
  };
  await using mock = listen((request) =>
    responses[new URL(request.url).pathname.split("/")[1]](request)
  );
  for (
    const [url, reason] of [
      [dead.url.replace("//", "//user:s3cret@"), /connect/i],
      [`${mock.url}/damaged`, /a frame is damaged/],
      [`${mock.url}/page`, /snappy/],
      [`${mock.url}/locked`, /status 401: no entry/],
      [`${mock.url}/silent`, /no response in time/],
    ]
  ) {
    await using api = await testApi({ peers: [url] });
    api.db.append({ __name__: "m" }, NOW_MS, 2);
    const asked = valuesOf(api, "m + m offset -1s");
    if (url.endsWith("silent")) {
      await until("the request", () => waiting > 0);
      await api.clock.advance(10_000);
    } else assertEquals((await api.get("labels")).warnings.length, 1);
    const [values, warnings] = await asked;
    assertEquals([values, warnings.length], [[["", 4]], 1]);
    assertMatch(warnings[0], reason);
    assert(!warnings[0].includes("s3cret"));
  }
});
