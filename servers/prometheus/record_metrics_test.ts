// @ts-nocheck: tests need no type annotations
import { assertAlmostEquals, assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { Metrics } from "../../web/telemetry/mod.ts";
import { TimeSeriesError } from "../series/internal.ts";
import { mockServer, startMonitor } from "./_test_monitor.ts";
import { recordMetrics } from "./record_metrics.ts";
import { TimeSeries } from "./time_series.ts";

ifAllowed.test("recordMetrics() stores the series that a scrape of the same metrics gives", async () => {
  const metrics = new Metrics();
  metrics.counter("jobs_total", { help: "Jobs.", labels: ["job"] }).labels({ job: "mail" }).inc();
  metrics.histogram("wait_seconds", { help: "Waits.", buckets: [0.5, 1] }).observe(0.7);
  const points = [{ labels: {}, value: 3 }];
  const passing = metrics.register(
    () => [{ name: "passing", help: "Goes.", type: "gauge", points }],
  );
  await using target = mockServer(metrics.fetch);
  const job = {
    job_name: "scraped",
    scrape_interval: "10s",
    static_configs: [{ targets: [target.address] }],
  };
  await using it = await startMonitor({ config: { scrape_configs: [job] } });
  await using _ = recordMetrics(it.db, metrics, { intervalMs: 10_000, labels: { job: "direct" } });
  const of = (job) =>
    it.values(`sum by (__name__, le, exported_job) ({job="${job}",__name__!~"up|scrape.*"})`);
  for (const count of [7, 6]) {
    await it.step();
    await until(async () => Object.keys(await of("direct")).length === count);
    assertEquals(await of("direct"), await of("scraped"));
    passing[Symbol.dispose]();
  }
});

Deno.test("recordMetrics() stores exponential histograms as native ones, and reports refusals", async () => {
  const metrics = new Metrics(), size = metrics.exponentialHistogram("size", { help: "Sizes." });
  await using db = await TimeSeries.open(undefined, { limits: { maxSeries: 1 } });
  await using recorder = recordMetrics(db, metrics);
  const value = async (query) => (await db.query(query)).result[0].value;
  size.observe(4);
  await recorder.record();
  const { schema, positive } = await value("size");
  assertEquals([schema, positive], [8, { indexes: [512], counts: [1] }]);
  for (const observed of [0, -3, ...Array.from({ length: 1000 }, (_, i) => i + 1)]) {
    size.observe(observed);
  }
  await recorder.record();
  assertEquals(await value("histogram_count(size)"), 1003);
  assertAlmostEquals(await value("histogram_quantile(0.9, size)"), 900, 5);
  metrics.gauge("more", { help: "One too many." }).set(1);
  await assertRejects(() => recorder.record(), TimeSeriesError, "1 sample was refused");
});
