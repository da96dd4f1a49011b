// @ts-nocheck: tests need no type annotations
/**
 * Range queries over the same data here and in Prometheus. The ranges of version 2 include their
 * start, so neither a sample nor the step of a subquery lies on the edge of a window.
 */
import { assert, assertEquals } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { randomFractions } from "../../../_internal/testing/random.ts";
import { drawSeeds } from "../../../_internal/testing/seeds.ts";
import { writeBody } from "./_test_client.ts";
import { ask, missing, send, startPrometheus } from "./_test_programs.ts";
import { TimeSeriesServer } from "./server.ts";

const HOUR_MS = 3_600_000, INTERVAL_MS = 15_000, SAMPLES = 360;
const START_MS = HOUR_MS * (Math.floor(Date.now() / HOUR_MS) - 2);
const RANGE = { start: START_MS / 1000 + 601, end: START_MS / 1000 + 5701, step: 100 };
const TOLERANCE = 1e-5;

/** Counters with resets, gauges and classic histograms, with jitter, a gap and a target that goes. */
function makeSeries(seed) {
  const random = randomFractions(seed);
  const all = [];
  for (let host = 0; host < 6; host++) {
    const job = host < 4 ? "api" : "db", target = ["instance", `host-${host}:80`, "job", job];
    const times = Array.from(
      { length: SAMPLES },
      (_, i) => START_MS + i * INTERVAL_MS + 1000 * host + 7 + Math.floor(900 * random()),
    )
      .filter((_, i) => !(host === 1 && i > 100 && i < 135) && !(host === 5 && i > 250));
    const add = (name, labels, valueAt) => {
      const points = times.map((timeMs, i) => [timeMs, valueAt(i)]);
      if (host === 5) points.push([times.at(-1) + INTERVAL_MS, "stale"]);
      all.push([["__name__", name, ...target, ...labels], ...points]);
    };
    for (const status of ["200", "500"]) {
      let total = 1e5 * (1 + random());
      add(
        "requests_total",
        ["status", status],
        (i) => total = (host === 2 && i % 90 === 89 ? 0 : total) + 90 * random(),
      );
    }
    let level = 20 * random() - 5;
    add("temperature", [], () => level += 2 * random() - 1);
    add("queue", [], () => Math.floor(4 * random()));
    add("build_info", ["version", `1.${host % 2}`], () => 1);
    const shares = times.map(() => 1 + random());
    ["0.1", "0.5", "2", "+Inf"].forEach((le, rank) => {
      let total = 1e4 * (rank + 1);
      add("latency_bucket", ["le", le], (i) => total += Math.floor(10 * shares[i] ** (rank + 1)));
    });
  }
  return all;
}

/** Every way to choose one of the alternatives between each pair of guillemets. */
function expand(pattern) {
  const [group, choices] = /«(.*?)»/.exec(pattern) ?? [];
  return group
    ? choices.split("¦").flatMap((choice) => expand(pattern.replace(group, () => choice)))
    : [pattern];
}

const QUERIES = [
  'requests_total{«job="api"¦job!="api"¦status=~"5.."¦instance!~"host-[12].*"¦none=""»}',
  "temperature «offset 7m¦offset -3m¦@ start()¦@ end() offset 1h»",
  "«rate¦increase¦irate¦resets»(requests_total[«40s¦2m¦5m¦30m»])",
  "«delta¦idelta¦deriv¦changes»(«temperature¦queue»[«1m¦10m»])",
  "«avg¦sum¦min¦max¦count¦last¦present¦stddev¦stdvar»_over_time(«temperature[1m]¦temperature[20m]¦queue[5m] offset 2m»)",
  "quantile_over_time(«0¦0.5¦0.9¦1¦2», temperature[«2m¦15m»])",
  "predict_linear(temperature[«3m¦20m»], «0¦600»)",
  "«sum¦avg¦min¦max¦count¦group¦stddev¦stdvar» «¦by (job)¦without (instance)» («temperature¦rate(requests_total[3m])»)",
  "«topk¦bottomk» «¦by (job)» («1¦3», temperature)",
  "«sum¦max¦count» by (job) (rate(requests_total{status='500'}[«1m¦10m»])) «/¦-» on (job) sum by (job) (rate(requests_total[5m]))",
  "«topk¦bottomk»(2, «avg¦max»_over_time(temperature[«5m¦1h»]))",
  "temperature - «avg_over_time(temperature[30m])¦temperature offset 10m¦scalar(avg(temperature))»",
  "quantile «¦by (job)» («0.25¦0.99», temperature)",
  'count_values «¦by (job)» ("length", queue)',
  "temperature «+¦-¦*¦/¦%¦>¦<=¦> bool¦!= bool» «queue¦3»",
  // Version 2 keeps the metric's name after `atan2`.
  "deg(temperature atan2 «queue¦3»)",
  "«2¦time() / 1e9» «-¦/¦^¦<» temperature",
  "queue «==¦!=¦>=¦== bool» 2",
  "(temperature > 4) «and¦or¦unless» «¦on (job)¦ignoring (instance)» (queue > 2)",
  "requests_total «/¦>» «on (instance)¦ignoring (status)» group_left temperature",
  "build_info * on (instance) group_right (version) «temperature¦rate(requests_total[2m])»",
  "«abs¦ceil¦floor¦round¦exp¦ln¦log2¦log10¦sqrt¦sgn¦sin¦cos¦tan¦asin¦acos¦atan¦sinh¦cosh¦tanh¦asinh¦acosh¦atanh¦deg¦rad¦timestamp¦-»(temperature)",
  "«round¦clamp_min¦clamp_max»(temperature, «0.25¦5»)",
  "clamp(temperature, «-1¦3», 6)",
  "«minute¦hour¦day_of_week¦day_of_month¦day_of_year¦days_in_month¦month¦year»(«¦requests_total * 1e4»)",
  "histogram_quantile(«0.1¦0.5¦0.9¦0.99», «rate(latency_bucket[5m])¦sum by (job, le) (increase(latency_bucket[2m]))¦latency_bucket»)",
  "«max¦avg¦count»_over_time(«rate(requests_total[2m])¦sum(temperature)»[«10m:20s¦30m:1m»])",
  "«rate¦deriv»(sum by (job) (latency_bucket)[5m:30s] «¦offset 1m»)",
  '«absent(queue{instance="host-5:80"})¦absent_over_time(queue{instance="host-1:80"}[2m])»',
  'label_replace(queue, "host", "«$1¦n${1}x¦»", "instance", "host-([0-3]):.*")',
  'label_join(queue, "both", "«/¦»", "job", "instance")',
  '«scalar(queue{instance="host-5:80"})¦vector(time())¦scalar(queue)¦2 ^ 3 ^ 2 - -1»',
].flatMap(expand);

function isClose(a, b) {
  return a === b || Math.abs(a - b) <= TOLERANCE * Math.max(Math.abs(a), Math.abs(b), 1e-6);
}

/** The values by series and time. */
async function pointsOf(server, query) {
  const { result } = (await ask(server, "query_range", { query, ...RANGE })).data;
  return new Map(
    result.flatMap(({ metric, values }) =>
      values.map(([time, value]) => [`${JSON.stringify(metric)} at ${time}`, value])
    ),
  );
}

const note = missing("prometheus");

async function compareQueries(seed) {
  assert(new Set(QUERIES).size >= 300);
  using folder = temporaryFolder();
  await using ours = await TimeSeriesServer.start({ port: 0 });
  await using theirs = await startPrometheus(folder.path);
  const body = writeBody(makeSeries(seed)), differences = [];
  await Promise.all([send(ours, body), send(theirs, body)]);
  for (const query of QUERIES) {
    const [actual, expected] = await Promise.all([pointsOf(ours, query), pointsOf(theirs, query)]);
    assert(expected.size > 0, `${query} compares nothing`);
    const key = [...expected.keys(), ...actual.keys()].find((key) =>
      !isClose(actual.get(key), expected.get(key))
    );
    if (key) differences.push(`${query}: ${key} is ${actual.get(key)}, not ${expected.get(key)}`);
  }
  assertEquals(differences, []);
}

ifAllowed.test(`range queries give the results of Prometheus (seeded)${note}`, {
  ignore: note !== "",
}, async () => {
  for (const seed of drawSeeds(1)) await compareQueries(seed);
});
