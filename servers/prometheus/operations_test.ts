// @ts-nocheck: tests need no type annotations
import { assertEquals, assertRejects } from "@std/assert";
import { ManualClock } from "../../_internal/manual_clock.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { until } from "../../_internal/testing/until.ts";
import { mailServer, webhookServer } from "../alerts/_test_receivers.ts";
import { mockServer, START_MS, startMonitor, tempFolder } from "./_test_monitor.ts";
import { TimeSeriesServer } from "./http/server.ts";

/** The metrics that the rules of awesome-prometheus-alerts on Prometheus itself use. */
const WATCHED = `config_last_reload_successful notifications_alertmanagers_discovered
  rule_evaluation_failures_total template_text_expansion_failures_total rule_group_last_duration_seconds
  rule_group_interval_seconds notifications_queue_length sd_discovered_targets target_interval_length_seconds
  target_scrapes_exceeded_sample_limit_total target_scrapes_sample_duplicate_timestamp_total
  tsdb_checkpoint_creations_failed_total tsdb_checkpoint_deletions_failed_total tsdb_compactions_failed_total
  tsdb_head_truncations_failed_total tsdb_reloads_failures_total tsdb_wal_corruptions_total
  tsdb_wal_truncations_failed_total`.split(/\s+/).map((name) => `prometheus_${name}`);
const log = () => {};

ifAllowed.test("A server that scrapes itself reports a broken configuration by mail and webhook", async () => {
  using folder = tempFolder();
  await using smtp = await mailServer();
  await using hook = webhookServer();
  const mail = { smarthost: smtp.address, from: "a@b.test", to: "c@d.test", require_tls: false };
  const receiver = { name: "a", email_configs: [mail], webhook_configs: [{ url: hook.url }] };
  const route = { receiver: "a", group_by: ["alertname"], group_wait: "0s" };
  const configFile = folder.write("p.yml", "{}"), alertmanager = { route, receivers: [receiver] };
  await using server = await TimeSeriesServer.start({
    port: 0,
    configFile,
    alertmanager,
    log,
    routePrefix: "p",
  });
  const job = {
    job_name: "self",
    metrics_path: "/p/metrics",
    always_scrape_classic_histograms: true,
  };
  folder.write(
    "p.yml",
    JSON.stringify({
      global: { scrape_interval: "300ms", evaluation_interval: "100ms" },
      scrape_configs: [{ ...job, static_configs: [{ targets: [`127.0.0.1:${server.port}`] }] }],
      groups: [{ name: "g", rules: [{ alert: "Reload", expr: `${WATCHED[0]} != 1` }] }],
    }),
  );
  await server.monitor.reload();
  await until("all metrics", async () => {
    const names = await server.db.labelValues("__name__");
    return WATCHED.every((name) => names.includes(name));
  });
  folder.write("p.yml", "global: [");
  await assertRejects(() => server.monitor.reload());
  await until("both messages", () => smtp.mails.length > 0 && hook.bodies.length > 0);
  assertEquals(hook.bodies[0].body.groupLabels, { alertname: "Reload" });
  assertEquals(smtp.mails[0].Subject.startsWith("[FIRING:1] Reload"), true);
  const { data } = await (await fetch(`${server.url}/api/v1/status/runtimeinfo`)).json();
  assertEquals(data.reloadConfigSuccess, false);
});

ifAllowed.test("remote_write keeps the log through a long outage and a restart, and then lets it go", async () => {
  using folder = tempFolder();
  const clock = new ManualClock(START_MS + 6 * 3_600_000);
  await using receiver = await TimeSeriesServer.start({ port: 0, clock, log, token: "right" });
  const config = (bearer_token) => ({
    global: { external_labels: { site: "eu" } },
    remote_write: [{
      url: `${receiver.url}/api/v1/write`,
      bearer_token,
      queue_config: { max_samples_per_send: 7 },
    }],
  });
  const hasCheckpoint = () =>
    [...Deno.readDirSync(`${folder.path}/wal`)].some((it) => it.isDirectory);
  {
    await using it = await startMonitor({ config: config("wrong") }, {
      path: folder.path,
      maxFutureMs: Infinity,
    });
    for (let i = 0; i < 36; i++) {
      it.db.append({ __name__: "load", hour: String(i / 6 | 0) }, START_MS + i * 600_000, i);
      if (i % 6 === 5) await it.clock.advance(3_600_000).then(() => it.db.compact());
    }
    assertEquals([it.db.stats().blocks > 0, hasCheckpoint()], [true, false]);
  }
  const options = { path: folder.path, startMs: clock.now(), maxFutureMs: Infinity };
  await using it = await startMonitor({ config: config("right") }, options);
  await it.clock.advance(5000);
  await until("all samples", () => receiver.db.stats().appendedSamples === 36);
  assertEquals(
    (await receiver.db.query('sum(sum_over_time(load{site="eu"}[1d]))')).result[0].value,
    630,
  );
  await it.clock.advance(4 * 3_600_000);
  it.db.append({ __name__: "later" }, it.clock.now(), 1);
  await until(
    "a checkpoint",
    () => it.clock.advance(5000).then(() => it.db.compact()).then(hasCheckpoint),
  );
});

ifAllowed.test("HTTP and Docker discovery find targets, and keep them while a source fails", async () => {
  const container = {
    Id: "c1",
    Names: ["/web"],
    Labels: { "com.example": "x" },
    HostConfig: { NetworkMode: "bridge" },
    Ports: [{ PrivatePort: 81, Type: "tcp" }, { PrivatePort: 53, Type: "udp" }],
    NetworkSettings: { Networks: { bridge: { IPAddress: "127.0.0.1", NetworkID: "n1" } } },
  };
  const bodies = {
    "/sd": [{ targets: ["127.0.0.1:82"] }],
    "/containers/json": [container],
    "/networks": [{ Id: "n1", Name: "bridge" }],
  };
  await using source = mockServer((request) =>
    Response.json(bodies[new URL(request.url).pathname])
  );
  const job = {
    job_name: "a",
    http_sd_configs: [{ url: `http://${source.address}/sd` }],
    docker_sd_configs: [{ host: `tcp://${source.address}` }],
    relabel_configs: [{ action: "drop" }],
  };
  await using it = await startMonitor({ config: { scrape_configs: [job] } });
  const found = () => it.monitor.targets().droppedTargets.map((one) => one.discoveredLabels);
  await until(() => found().length === 2);
  source.respond = () => new Response("", { status: 500 });
  await it.monitor.reload();
  await until(() => it.logs.length === 2);
  assertEquals(found().map((one) => one.__address__), ["127.0.0.1:82", "127.0.0.1:81"]);
  const { __meta_docker_network_name, __meta_docker_container_label_com_example } = found()[1];
  assertEquals([__meta_docker_network_name, __meta_docker_container_label_com_example], [
    "bridge",
    "x",
  ]);
});

ifAllowed.test("OpenTelemetry's metrics get Prometheus' names, and deltas are refused", async () => {
  await using server = await TimeSeriesServer.start({ port: 0, log });
  const point = { timeUnixNano: `${Date.now() - 1000}000000` },
    cumulative = { aggregationTemporality: 2 };
  const histogram = {
    ...point,
    count: "3",
    sum: 4,
    bucketCounts: ["1", "2"],
    explicitBounds: [0.5],
  };
  const metrics = [
    {
      name: "sent.total",
      unit: "By",
      sum: { ...cumulative, isMonotonic: true, dataPoints: [{ ...point, asInt: "7" }] },
    },
    { name: "wait", unit: "s", histogram: { ...cumulative, dataPoints: [histogram] } },
    { name: "delta", sum: { aggregationTemporality: 1, dataPoints: [point] } },
  ];
  const attributes = ["service.name", "host.name"].map((key) => ({
    key,
    value: { stringValue: "a" },
  }));
  const body = JSON.stringify({
    resourceMetrics: [{ resource: { attributes }, scopeMetrics: [{ metrics }] }],
  });
  const init = { method: "POST", headers: { "content-type": "application/json" }, body };
  const response = await fetch(`${server.url}/api/v1/otlp/v1/metrics`, init);
  assertEquals((await response.json()).partialSuccess.rejectedDataPoints, 1);
  const { result } = await server.db.query('{job="a"}');
  assertEquals(result.map(({ labels, value }) => `${Object.values(labels)} ${value}`).sort(), [
    "sent_bytes_total,a 7",
    "target_info,a,a 1",
    "wait_seconds_bucket,a,+Inf 3",
    "wait_seconds_bucket,a,0.5 1",
    "wait_seconds_count,a 3",
    "wait_seconds_sum,a 4",
  ]);
});
