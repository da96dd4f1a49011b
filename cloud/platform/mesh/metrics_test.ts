import {
  assert,
  assertAlmostEquals,
  assertEquals,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { ExponentialHistogram } from "../../../web/telemetry/mod.ts";
import { VirtualTime } from "../_test_stubs.ts";
import { PlatformError } from "../platform_error.ts";
import { seriesOf } from "./_series.ts";
import { Rig, routeOf } from "./_test_rig.ts";
import { TrafficMeter } from "./_traffic.ts";
import { type MetricsOptions, openMetrics } from "./metrics.ts";

ifAllowed.test("metrics count each request once, on whichever node it entered and was served", async () => {
  await using rig = await Rig.start(2);
  const metrics = rig.metrics();
  const respond = ({ url }: Request) => new Response("", { status: Number(url.slice(-3)) });
  rig.update([routeOf("app", [rig.httpReplica("node-2", respond)])]);
  for (const node of ["node-1", "node-2"]) {
    for (const path of ["/200", "/200", "/404", "/500"]) {
      await rig.text("app.local", { node, path });
    }
  }
  const { requestsPerSecond, errorsPerSecond, p50Ms, p99Ms, ...rest } =
    (await metrics.report("app"))[0]!;
  assertEquals(rest, { name: "app", wanted: 3, ready: 2, cpuPercent: 25, memoryBytes: 150 });
  assert(errorsPerSecond > 0 && requestsPerSecond > errorsPerSecond && p50Ms > 0 && p99Ms >= p50Ms);
  await assertRejects(() => metrics.report("other"), PlatformError, "no application");

  const get = (path: string) => metrics.handle(new Request(`http://localhost${path}`));
  const text = await (await get("/metrics"))!.text();
  assertStringIncludes(text, 'platform_requests_total{app="app",node="node-2",status="2xx"} 2\n');
  assertStringIncludes(text, 'platform_node_up{node="node-1"} 1\n');
  const { data } =
    await (await get("/api/v1/query?query=sum(platform_request_duration_seconds_count)"))!.json();
  assertEquals(data.result[0].value[1], "8");
  for (const path of ["/", "/api/v1/write", "/api/v1/admin/tsdb/snapshot"]) {
    assertEquals(await get(path), undefined);
  }
});

Deno.test("a histogram survives JSON, and its fixed buckets are exact", () => {
  const histogram = new ExponentialHistogram();
  for (const seconds of [0, 0.0001, 0.24, 0.25, 0.26, 100]) histogram.observe(seconds);
  const durations = JSON.parse(JSON.stringify(histogram.snapshot()));
  assertEquals(ExponentialHistogram.from(durations).snapshot(), histogram.snapshot());
  assertAlmostEquals(ExponentialHistogram.from(durations).quantile(1)!, 100, 10);
  const traffic = [{ ...new TrafficMeter().snapshot("app"), durations }];
  const series = seriesOf({ nodes: [], apps: [], volumes: [], isStale: false }, [{
    node: "a",
    traffic,
    usage: [],
  }]);
  const { bounds, counts } = series.find((each) => each.type === "histogram")!.points[0]!;
  const filled = counts.flatMap((count, i) => count > 0 ? [[bounds[i], count]] : []);
  assertEquals(filled, [[1 / 1_024, 2], [0.25, 2], [0.5, 1], [undefined, 1]]);
});

Deno.test("old requests leave the recent traffic and stay in the total", () => {
  const meter = new TrafficMeter();
  meter.end(meter.begin(), 503);
  meter.tick();
  assertEquals(meter.snapshot("app").recent.durations.count, 1);
  for (let tick = 0; tick < 5; tick++) meter.tick();
  const { recent, durations, responses } = meter.snapshot("app");
  assertEquals([recent.requestsPerSecond, durations.count, responses[5]], [0, 1, 1]);
});

Deno.test("the history is opened only once there is an application, and again after a failure", async () => {
  using time = new VirtualTime();
  const apps: object[] = [], logged: string[] = [];
  const metrics = openMetrics({
    peers: { others: () => [], handle() {} },
    mesh: { traffic: () => [] },
    usage: () => Promise.resolve([]),
    status: () => ({ apps }),
    vanished: () => new Error("it is gone"),
    log: ({ message }: { message: string }) => logged.push(message),
  } as unknown as MetricsOptions);
  await time.pass(15_000);
  assertEquals([logged, await metrics.report()], [[], []]);
  apps.push({ name: "a" }, { name: "b" });
  await time.pass(30_000);
  assertEquals(logged, Array(2).fill("the history of metrics was not opened"));
  const usage = async (name?: string) =>
    (await metrics.report(name)).map((
      { name, cpuPercent, memoryBytes },
    ) => [name, cpuPercent, memoryBytes]);
  assertEquals([await usage(), await usage("b")], [[["a", 0, 0], ["b", 0, 0]], [["b", 0, 0]]]);
  await metrics.close();
  assertEquals(await metrics.handle(new Request("http://node/api/v1/labels")), undefined);
});
