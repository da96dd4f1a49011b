import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { storeOf } from "../_internals.ts";
import { NOW, openStore } from "../_test_helpers.ts";
import { LogsError, type LogStore } from "../mod.ts";
import { Entry } from "../storage/entry.ts";
import { parseQuery } from "./parse.ts";

async function valuesOf(logs: LogStore, query: string): Promise<string> {
  const { series } = await logs.query(query, { time: NOW });
  return series.map(({ labels, values }) => `${Object.values(labels)}:${+values[0]!.toFixed(4)}`)
    .join(" ");
}

/** Writes `n=VALUE` for each stream, at some seconds before the present. */
async function storeWith(streams: Record<string, Record<number, string | number>>, limits = {}) {
  const logs = await openStore({ limits });
  for (const [app, values] of Object.entries(streams)) {
    await logs.write(
      { app },
      Object.entries(values).map(([age, n]) => ({ line: `n=${n}`, time: NOW - 1000 * +age })),
    );
  }
  await logs.flush();
  return logs;
}

// The values follow extrapolatedRate() of Prometheus, which Loki's rate_counter is a copy of.
Deno.test("rate_counter() extrapolates to near edges, not below zero, and over resets", async () => {
  await using logs = await storeWith({
    far: { 60: 100, 50: 110 },
    near: { 95: 100, 5: 190 },
    negative: { 60: -1, 50: 9 },
    reset: { 60: 100, 50: 110, 40: 20 },
    single: { 50: 1 },
    zero: { 60: 1, 50: 11 },
  });
  assertEquals(
    await valuesOf(logs, "100 * rate_counter({} | logfmt | unwrap n [100s])"),
    "far:20 near:100 negative:20 reset:45 single:0 zero:16",
  );
});

Deno.test("Metric queries read the text and the labels that they need, and keep a wanted order", async () => {
  await using logs = await storeWith({
    a: { 3: "NaN", 2: 5, 1: 1 },
    b: { 2: 7 },
    c: { 2: 2, 1: 4 },
  });
  const count = "count_over_time({}[10s])", values = "{} | logfmt | unwrap n [10s]";
  const cases = {
    [`max_over_time(${values})`]: "a:5 b:7 c:4",
    [`min_over_time(${values})`]: "a:1 b:7 c:2",
    'stddev_over_time({app="c"} | logfmt | unwrap n [10s])': "c:1",
    "sum(bytes_rate({}[10s]))": ":2",
    'sum(count_over_time({} |= "7" [10s]))': ":1",
    [`sum without (app) (${count})`]: ":6",
    [`sort(${count}) * 2`]: "b:2 c:4 a:6",
    [`2 * sort(${count})`]: "b:2 c:4 a:6",
    [`sort(${count}) * ${count}`]: "a:9 b:1 c:4",
    [`${count} > bool 2`]: "a:1 b:0 c:0",
    [`${count} + bool +1`]: "a:4 b:2 c:3",
    [`sum(${count}) - ignoring (app) group_right () ${count}`]: "a:3 b:5 c:4",
    [`${count} * on () group_left (k) label_replace(vector(1), "k", "v", "", "")`]:
      "a,v:3 b,v:1 c,v:2",
    [`${count} * on () group_left (k, l) vector(1)`]: "a:3 b:1 c:2",
    [`${count} * on () group_left (vector(2))`]: "a:6 b:2 c:4",
    [`approx_topk(1, ${count})`]: "a:3",
    "sum(max_over_time({} | logfmt | unwrap n [10s]))": ":16",
    "sum(3) - 2 - 1": ":0",
    "count_over_time({}[2s] offset -1s)": "",
    'absent_over_time({app="d", e!="f"}[1s])': "d:1",
  };
  for (const [query, expected] of Object.entries(cases)) {
    assertEquals(await valuesOf(logs, query), expected, query);
  }
  const error = await assertRejects(
    () => logs.query(`${count} * on () ${count}`),
    LogsError,
    "duplicate series on the right",
  );
  assertEquals(error.code, "bad_data");
});

Deno.test("A window holds the lines after its start by as little as a nanosecond", async () => {
  await using logs = await openStore();
  const entries = [[-10, 0], [-10, 1], [0, 0], [0, 1]].map(([ms, nanos]) =>
    new Entry(NOW + ms!, nanos!, "", "")
  );
  await storeOf(logs).append({ runs: [{ labels: ["app", "a"], entries }], agent: "", id: "" });
  const { series } = await logs.query("count_over_time({}[10ms])", {
    from: NOW - 10,
    to: NOW + 10,
    stepMs: 10,
  });
  assertEquals(series[0]!.values, [1, 2, 1]);
});

Deno.test("Sums hold a sample for each step, and other aggregations one for each line", async () => {
  const lines = Object.fromEntries(Array.from({ length: 50 }, (_, age) => [age, 1]));
  await using logs = await storeWith({ a: lines }, { maxSamples: 20 });
  assertEquals([
    await valuesOf(logs, "count_over_time({}[1m])"),
    await valuesOf(logs, "absent_over_time({}[1m])"),
  ], ["a:50", ""]);
  await assertRejects(
    () => logs.query("max_over_time({} | logfmt | unwrap n [1m])"),
    LogsError,
    "samples",
  );
  const points = async (from: number) =>
    (await logs.query("vector(1) > 1", { from, to: NOW, stepMs: 1 })).series;
  await assertRejects(() => points(NOW - 11_001), LogsError, "11,000 points");
  await assertRejects(() => points(NOW + 1), LogsError, "before start");
  for (const options of [{ to: NOW }, { stepMs: 1 }, { from: NOW, time: NOW }]) {
    await assertRejects(() => logs.query("vector(1)", options), LogsError, 'either "time"');
  }
});

Deno.test("parseQuery() takes for needles only what the stored text or metadata must have", () => {
  const counts = {
    '|= "word" |~ "long.*more" | a="b"': 4,
    '|~ "long.*more" or "other"': 1,
    '|= "word" or ""': 0,
    '!= "word" | a!="b" | a="" | a=~"b"': 0,
    '| json |= "word" | a="b"': 1,
    '| decolorize |= "word"': 0,
    '| n > 1 | a="b"': 0,
    '|> "<_> word <_>"': 1,
    [`|= "a"${' or "a"'.repeat(64)}`]: 0,
  };
  for (const [pipeline, count] of Object.entries(counts)) {
    const query = parseQuery(`{} ${pipeline}`, 1000);
    assertEquals("logs" in query && query.logs.needles.length, count, pipeline);
  }
});

Deno.test("parseQuery() has limits, and knows which aggregations take values or groups", () => {
  const nested = (depth: number, inner: string) =>
    `${"(".repeat(depth)}${inner}${")".repeat(depth)}`;
  for (const query of [nested(64, "1"), `{} | ${nested(64, 'a="b"')}`, `1${"+1".repeat(256)}`]) {
    parseQuery(query, 1000);
  }
  const messages = {
    [nested(65, "1")]: "nested too deeply",
    [`{} | ${nested(65, 'a="b"')}`]: "nested too deeply",
    [`1${"+1".repeat(257)}`]: "too many operators",
    "count_over_time({}[1m]) by (a)": "grouping not allowed",
    "count_over_time({} | unwrap a [1m])": "count_over_time with unwrap",
    "max_over_time({}[1m])": "max_over_time without unwrap",
    'rate({} | unwrap a |= "b" [1m])': "unexpected |=",
    "{} | unwrap a": "a parser, a format or a label filter",
    "word": "a stream selector",
    "1 + word": "a metric query such as rate",
    "{} | a > b": "a string, a number, a duration or a size",
    '{} | a > ip("::1")': "a string, a number, a duration or a size",
    "{} | a =~ 1": "expecting a string",
    '{}\n  |= "a\\"': "line 2, col 6: literal not terminated",
  };
  for (const [query, part] of Object.entries(messages)) {
    assertThrows(() => parseQuery(query, 1000), LogsError, part, query);
  }
});
