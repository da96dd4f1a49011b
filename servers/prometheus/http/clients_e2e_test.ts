// @ts-nocheck: tests need no type annotations
/** Prometheus as a reader, a peer and a federating scraper, and the clients from npm. */
import "../../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals, assertRejects } from "@std/assert";
import { PrometheusDriver } from "npm:prometheus-query@3.5.1";
import { pushTimeseries } from "npm:prometheus-remote-write@0.5.1";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { until } from "../../../_internal/testing/until.ts";
import { writeBody } from "./_test_client.ts";
import { ask, missing, send, startPrometheus } from "./_test_programs.ts";
import { TimeSeriesServer } from "./server.ts";

const note = missing("prometheus");

function bodyOf(name, nowMs) {
  const points = (factor) =>
    Array.from({ length: 300 }, (_, i) => [nowMs - 299_007 + 1000 * i, factor * i / 7]);
  return writeBody(
    [1, 2].map((factor) => [["__name__", name, "factor", `${factor}`], ...points(factor)]),
  );
}

Deno.test(`Prometheus reads from us by remote read and federation, and we read from it${note}`, {
  ignore: note !== "",
}, async () => {
  using folder = temporaryFolder();
  await using server = await TimeSeriesServer.start({ port: 0, token: "s3cret" });
  const nowMs = Date.now(), time = nowMs / 1000, authorization = { credentials: "s3cret" };
  await using open = await TimeSeriesServer.start({ port: 0, db: server.db });
  await send(open, bodyOf("ours", nowMs));
  server.db.append({ __name__: "federated", path: 'a"\\' }, nowMs, 1e-7);
  await using prometheus = await startPrometheus(folder.path, {
    remote_read: [{ url: `${server.url}/api/v1/read`, read_recent: true, authorization }],
    scrape_configs: [{
      job_name: "federation",
      scrape_interval: "200ms",
      metrics_path: "/federate",
      params: { "match[]": ["federated"] },
      authorization,
      static_configs: [{ targets: [`127.0.0.1:${server.port}`] }],
    }],
  });
  const dataOf = async (from, query) => (await ask(from, "query", { query, time })).data.result;
  assertEquals((await dataOf(prometheus, "ours[10m]")).map(({ values }) => values.length), [
    300,
    300,
  ]);
  for (
    const query of ["ours[10m]", 'ours{factor!~"1|3"} offset 1m', "sum(count_over_time(ours[1m]))"]
  ) {
    assertEquals(await dataOf(prometheus, query), await dataOf(open, query));
  }

  const federated = 'federated{job="federation"}';
  await until("a scrape", async () => (await dataOf(prometheus, federated)).length > 0);
  const [{ metric, value }] = await dataOf(prometheus, federated);
  assertEquals([metric.path, value[1]], ['a"\\', "1e-07"]);

  await send(prometheus, bodyOf("theirs", nowMs));
  await using front = await TimeSeriesServer.start({ port: 0, peers: [prometheus.url] });
  assertEquals((await dataOf(front, "theirs[100s]")).map(({ values }) => values.length), [
    100,
    100,
  ]);
  assertEquals(await dataOf(front, "theirs[10m]"), await dataOf(prometheus, "theirs[10m]"));
  assertEquals((await ask(front, "label/factor/values")).data, ["1", "2"]);
  assertEquals(front.stats().peerFailures, 0);
});

// The agent of `node:http` keeps its sockets and their timers after a response.
Deno.test("`prometheus-remote-write` and `prometheus-query` work", {
  sanitizeOps: false,
  sanitizeResources: false,
}, async () => {
  await using server = await TimeSeriesServer.start({ port: 0, password: "s3cret" });
  const nowMs = 1000 * Math.floor(Date.now() / 1000),
    auth = { username: "ada", password: "s3cret" };
  const samples = [{ value: 1.5, timestamp: nowMs - 1000 }, { value: 2.5, timestamp: nowMs }];
  const { status } = await pushTimeseries(
    { labels: { room: "hall", __name__: "temperature" }, samples },
    { url: `${server.url}/api/v1/write`, auth, labels: { site: "a" }, fetch },
  );
  assertEquals(status, 204);
  const [start, end] = [new Date(nowMs - 1000), new Date(nowMs)];
  for (const preferPost of [false, true]) {
    const driver = new PrometheusDriver({ endpoint: server.url, auth, preferPost, proxy: false });
    const [instant] = (await driver.instantQuery("temperature", end)).result;
    assertEquals([instant.metric.labels, instant.value.value], [{ room: "hall", site: "a" }, 2.5]);
    const [range] = (await driver.rangeQuery("temperature", start, end, 1)).result;
    assertEquals(range.values.map(({ time, value }) => [time, value]), [[start, 1.5], [end, 2.5]]);
    assertEquals((await driver.series("temperature", start, end)).map(({ name }) => name), [
      "temperature",
    ]);
    assertEquals(await driver.labelNames(), ["__name__", "room", "site"]);
    assertEquals(await driver.labelValues("room"), ["hall"]);
    assertEquals([await driver.rules(), await driver.alerts()], [[], []]);
    assertEquals(
      (await assertRejects(() => driver.instantQuery("up{"))).prometheus.errorType,
      "bad_data",
    );
  }
});
