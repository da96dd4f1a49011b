// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertMatch } from "@std/assert";
import { ProtobufWriter } from "../../../_internal/bytes/protobuf_writer.ts";
import { runWithHeap } from "../../../_internal/testing/deno.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { compress, uncompress } from "../../series/http/internal.ts";
import { EMPTY_HISTOGRAM } from "../../series/internal.ts";
import { writeInt64 } from "./protobuf.ts";
import { SeriesCache } from "./_series_cache.ts";
import { NOW_MS, testApi, writeBody, writeSeries } from "./_test_client.ts";

const WRITE = "/api/v1/write";
const VERSION_2 = { "content-type": "application/x-protobuf;proto=io.prometheus.write.v2.Request" };
const HISTOGRAM = {
  ...EMPTY_HISTOGRAM,
  schema: -1,
  count: 6,
  sum: 9.5,
  positive: { indexes: [-1, 0, 4], counts: [3, 1, 2] },
};

async function valuesOf({ db }, selector) {
  const { result } = await db.query(`${selector}[1h]`);
  return result.map(({ labels, values }) => [Object.values(labels).join(), ...values]);
}

function version2(symbols, series) {
  const out = new ProtobufWriter();
  for (const { refs, timeMs = NOW_MS, value, metadata, hasHistogram } of series) {
    out.messageField(5, () => {
      out.messageField(1, () => refs.forEach((ref) => out.varint(ref)));
      if (hasHistogram) out.messageField(3, () => writeIntegerHistogram(out));
      else {
        out.messageField(2, () => {
          out.tag(9);
          out.double(value);
          writeInt64(out, 2, timeMs);
        });
      }
      if (metadata) {
        out.messageField(
          5,
          () => [1, 3, 4].forEach((field, i) => out.uintField(field, metadata[i])),
        );
      }
    });
  }
  for (const symbol of symbols) out.bytesField(4, new TextEncoder().encode(symbol));
  return compress(out.view());
}

/** Writes {@linkcode HISTOGRAM} as senders do, with differences between its counts. */
function writeIntegerHistogram(out) {
  out.uintField(1, 6);
  out.tag(25);
  out.double(9.5);
  out.uintField(4, 1);
  out.bytesField(11, Uint8Array.of(8, 1, 16, 2));
  out.bytesField(11, Uint8Array.of(8, 6, 16, 1));
  out.bytesField(12, Uint8Array.of(6, 3, 2));
  writeInt64(out, 15, NOW_MS);
}

Deno.test("Remote write 1.0 stores floats, histograms and stale markers, whatever the labels' order", async () => {
  await using api = await testApi();
  const body = writeBody([
    [["job", "é", "empty", "", "__name__", "a"], [NOW_MS - 2, 1], [NOW_MS - 1, -0], [
      NOW_MS,
      "stale",
    ]],
    [["__name__", "h"], [NOW_MS, HISTOGRAM]],
  ]);
  // A request that is sent again is not an error.
  for (let i = 0; i < 2; i++) {
    assertEquals((await api.post(`${WRITE}?sync=true`, body)).status, 204);
  }
  assertEquals(await valuesOf(api, "a"), [["a,é", 1, -0]]);
  assertEquals((await api.db.query("a")).result, []);
  assertEquals(await valuesOf(api, "h"), [["h", HISTOGRAM]]);
  await api.db.delete("a");
  await api.post(WRITE, body);
  assertEquals(await valuesOf(api, "a"), [["a,é", 1, -0]]);
});

Deno.test("Remote write 1.0 takes metadata, and fields in any order", async () => {
  await using api = await testApi();
  const out = new ProtobufWriter(),
    text = (field, value) => out.bytesField(field, new TextEncoder().encode(value));
  out.messageField(
    3,
    () => [out.uintField(1, 2), text(2, "m"), text(4, "Help."), text(5, "bytes")],
  );
  for (const job of ["a", "b"]) {
    out.messageField(1, () => {
      out.messageField(1, () => [text(2, "m"), text(1, "__name__")]);
      out.messageField(2, () => writeInt64(out, 2, NOW_MS));
      out.messageField(1, () => [text(1, "job"), text(2, job)]);
    });
  }
  assertEquals((await api.post(WRITE, compress(out.view()))).status, 204);
  assertEquals(await valuesOf(api, "m"), [["m,a", 0], ["m,b", 0]]);
  assertEquals((await api.get("metadata", { metric: "m" })).data, {
    m: [{ type: "gauge", help: "Help.", unit: "bytes" }],
  });
});

Deno.test("Remote write 2.0 reports what it has written, and follows each request's symbols", async () => {
  await using api = await testApi();
  const written = ({ status, headers }) => [
    status,
    ...["samples", "histograms", "exemplars"].map((kind) =>
      headers.get(`x-prometheus-remote-write-${kind}-written`)
    ),
  ];
  const first = version2(["", "__name__", "a", "h", "Help."], [
    { refs: [1, 2], timeMs: NOW_MS - 1, value: 1, metadata: [1, 4, 0] },
    { refs: [1, 3], hasHistogram: true },
  ]);
  assertEquals(written(await api.post(WRITE, first, VERSION_2)), [204, "1", "1", "0"]);
  const second = version2(["", "__name__", "b", "a"], [
    { refs: [1, 9], value: 0 },
    { refs: [1], value: 0 },
    { refs: [1, 2], value: 2 },
    { refs: [1, 3], value: 3 },
  ]);
  assertEquals(written(await api.post(WRITE, second, VERSION_2)), [400, "2", "0", "0"]);
  assertEquals(await valuesOf(api, '{__name__=~".+"}'), [["a", 1, 3], ["b", 2], ["h", HISTOGRAM]]);
  assertEquals((await api.get("metadata")).data, {
    a: [{ type: "counter", help: "Help.", unit: "" }],
  });
  assertEquals(
    (await api.post(WRITE, second, { "content-type": "application/x-protobuf;proto=v3" })).status,
    415,
  );
  assertEquals((await api.post(WRITE, second, { "content-encoding": "zstd" })).status, 415);
});

Deno.test("One bad series gives a 400 with its reason, and never drops its neighbours", async () => {
  const bad = [
    [[["__name__", "m", "a", "1", "a", "2"], [NOW_MS, 1]], /duplicate|not unique/],
    [[["job", "nameless"], [NOW_MS, 1]], /name/],
    [[["__name__", "m"], [NOW_MS + 86_400_000, 1]], /too far in the future/],
    [[["__name__", "m"], [-(2 ** 62), 1]], /out of bounds/],
    [[["__name__", "before"], [NOW_MS, 7]], /duplicate sample/],
    [[["__name__", "before", "user", "1"], [NOW_MS, 1]], /before/],
    [[["__name__", "m"], [NOW_MS, { ...HISTOGRAM, schema: 99 }]], /schema/],
    [
      [["__name__", "m"], [NOW_MS, { ...HISTOGRAM, negative: { indexes: [1], counts: [] } }]],
      /number of buckets/,
    ],
    [Uint8Array.of(10, 3, 10, 1, 0xff), /not UTF-8/],
    [Uint8Array.of(10, 100, 1), /invalid protobuf/],
  ];
  for (const [series, reason] of bad) {
    await using api = await testApi({}, { limits: { maxSeriesPerMetric: 1 } });
    const out = new ProtobufWriter();
    writeSeries(out, [["__name__", "before"], [NOW_MS, 1]]);
    if (Array.isArray(series)) writeSeries(out, series);
    else out.bytesField(1, series);
    writeSeries(out, [["__name__", "next"], [NOW_MS, 2]]);
    const response = await api.post(WRITE, compress(out.view())), text = await response.text();
    assertEquals([response.status, text.slice(-23)], [400, "(1 refused, 2 written)\n"], text);
    assertMatch(text, reason);
    assertEquals(await valuesOf(api, '{__name__=~".+"}'), [["before", 1], ["next", 2]]);
  }
});

Deno.test("A write that can succeed later gets a 503, even beside one that cannot", async () => {
  await using api = await testApi({}, { limits: { maxHeadBytes: 1 } });
  const series = [
    [["job", "nameless"], [NOW_MS, 1]],
    ...["a", "b"].map((name) => [["__name__", name], [NOW_MS, 1]]),
  ];
  const response = await api.post(WRITE, writeBody(series));
  assertEquals([response.status, response.headers.get("retry-after")], [503, "1"]);
});

Deno.test("Lengths that lie and symbols that multiply are refused", async () => {
  await using api = await testApi({ limits: { maxBodyBytes: 10_000 } });
  const status = async (...args) => (await api.post(WRITE, ...args)).status;
  assertEquals(await status(Uint8Array.of(0xff, 0xff, 0xff, 0xff, 0x0f, 0)), 400);
  assertEquals(await status(Uint8Array.of(20, 0, 1)), 400);
  assertEquals(await status(new Uint8Array()), 400);
  assertEquals(await status(compress(new Uint8Array())), 204);
  assertEquals(await status(compress(new Uint8Array(20_000))), 413);
  const series = Array(100).fill({ refs: [1, 2], value: 1 });
  assertEquals(await status(version2(["", "__name__", "x".repeat(5_000)], series), VERSION_2), 413);
});

Deno.test("Damaged messages never give a 500", async () => {
  await using api = await testApi();
  const bodies = [
    [writeBody([[["__name__", "h", "a", "b"], [NOW_MS - 1, 1], [NOW_MS, HISTOGRAM]]]), {}],
    [
      version2(["", "__name__", "i"], [{ refs: [1, 2], hasHistogram: true, metadata: [1, 2, 0] }]),
      VERSION_2,
    ],
  ];
  for (const [body, headers] of bodies) {
    const plain = uncompress(body);
    for (let at = 0; at < plain.length; at++) {
      for (
        const damaged of [
          plain.subarray(0, at),
          plain.with(at, 0xff),
          plain.with(at, plain[at] ^ 2),
        ]
      ) {
        const { status } = await api.post(WRITE, compress(damaged), headers);
        assert(status === 204 || status === 400, `Status ${status} for damage at byte ${at}`);
      }
    }
  }
  assertEquals((await api.get("query", { query: '{__name__=~".+"}[1h]' })).code, 200);
});

Deno.test("`SeriesCache` stays within its size, keeps part of a larger cycle, and follows a new one", () => {
  const cache = new SeriesCache(600_000), key = new DataView(new ArrayBuffer(7));
  const cycle = (from, count) => {
    let hits = 0;
    for (let id = from; id < from + count; id++) {
      key.setUint32(3, id);
      const known = cache.get(key, 0, 7);
      if (known) hits += Number(known.found.id === id) || NaN;
      else cache.add(key, 0, 7, { found: { id, labels: [] } });
    }
    assert(cache.sizeBytes < 601_000);
    return hits;
  };
  assertEquals([cycle(0, 3000), cycle(0, 3000) > 2000], [0, true]);
  assertEquals(Array.from({ length: 10 }, () => cycle(1e6, 1500)).at(-1), 1500);
});

ifAllowed.test("Endless new series are refused on a heap of 128 MB, and the old ones go on (e2e)", async () => {
  const output = await runWithHeap(
    128,
    `
    import { NOW_MS, testApi, writeBody } from "${import.meta.resolve("./_test_client.ts")}";
    globalThis.application = Array.from({ length: 70 }, () => Array(2 ** 17).fill(0.5));
    const api = await testApi({}, { limits: { maxSeriesPerMetric: Infinity }, log() {} });
    const write = async (from, timeMs) => {
      const series = Array.from({ length: 500 }, (_, i) =>
        [["__name__", "m", "id", String(from + i).padEnd(2000, "x")], [timeMs, 1]]);
      const response = await api.post("${WRITE}", writeBody(series));
      return response.status + await response.text();
    };
    let from = 0, outcome;
    do outcome = await write(500 * from++, NOW_MS); while (outcome === "204");
    console.log(await write(0, NOW_MS + 1), outcome.slice(0, 200));`,
  );
  assertMatch(output, /^204 400.*no more memory for new series/);
});
