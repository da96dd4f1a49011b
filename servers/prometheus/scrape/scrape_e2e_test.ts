// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch } from "@std/assert";
import client from "npm:prom-client@15.1.3";
import { TestAuthority } from "../../../_internal/testing/certificates.ts";
import { runWithHeap } from "../../../_internal/testing/deno.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { serveTls } from "../../../web/http2/mod.ts";
import { mockServer, startMonitor, tempFolder } from "../_test_monitor.ts";
import { ask, missing, startPrometheus } from "../http/_test_programs.ts";
import { TimeSeriesServer } from "../http/server.ts";

const jobOf = (address, keys = {}) => ({
  job_name: "api",
  scrape_interval: "10s",
  static_configs: [{ targets: [address] }],
  ...keys,
});

ifAllowed.test("Monitor scrapes prom-client in both of its formats", async () => {
  for (const contentType of [client.prometheusContentType, client.openMetricsContentType]) {
    const registry = new client.Registry(contentType),
      common = { help: 'A "b"\nc', registers: [registry] };
    new client.Counter({ name: "hits_total", labelNames: ["path"], ...common }).inc({
      path: 'é\\"\n',
    }, 2);
    new client.Gauge({ name: "unset", ...common }).set(NaN);
    new client.Histogram({ name: "wait", buckets: [1, 2], ...common }).observe(1.5);
    new client.Summary({ name: "size", percentiles: [0.5], ...common }).observe(7);
    const headers = { "content-type": contentType };
    await using target = mockServer(async () =>
      new Response(await registry.metrics(), { headers })
    );
    await using it = await startMonitor({ config: { scrape_configs: [jobOf(target.address)] } });
    await it.step();
    const value = async (query) => (await it.db.query(query)).result[0]?.value;
    const queries = [
      "up",
      'hits_total{path="é\\\\\\"\\n"}',
      "unset",
      'size{quantile="0.5"}',
      "histogram_quantile(0.5, wait_bucket)",
    ];
    assertEquals(await Promise.all(queries.map(value)), [1, 2, NaN, 7, 1.5]);
    assertEquals(it.monitor.targetMetadata({ metric: "wait" })[0].help, common.help);
  }
});

ifAllowed.test("Monitor checks a target's certificate as tls_config says, and presents its own", async () => {
  using folder = tempFolder();
  const authority = new TestAuthority(), own = authority.issue("monitor", []);
  const tls = { ...authority.issue("api", ["api.test"]), authorities: [authority.cert] };
  await using target = await serveTls({ port: 0, tls, log() {} }, () => new Response("a 1"));
  const ca_file = folder.write("ca.pem", authority.cert), server_name = "api.test";
  const cases = {
    right: { ca_file, server_name, ...own },
    unchecked: { insecure_skip_verify: true, ...own },
    stranger: { server_name, ...own },
    misnamed: { ca_file, ...own },
    anonymous: { ca_file, server_name },
  };
  const scrape_configs = Object.entries(cases).map(([job_name, tls_config]) =>
    jobOf(`127.0.0.1:${target.port}`, { job_name, scheme: "https", tls_config })
  );
  await using it = await startMonitor({ config: { scrape_configs } });
  await it.step();
  const healths = it.monitor.targets().activeTargets.map(({ health }) => health);
  assertEquals(healths, ["up", "up", "down", "down", "down"]);
  assertEquals(it.monitor.configText().includes("PRIVATE KEY"), false);
});

ifAllowed.test("Monitor survives a target with endless series on a heap of 128 MB", async () => {
  const output = await runWithHeap(
    128,
    `
    import { mockServer, startMonitor } from "${import.meta.resolve("../_test_monitor.ts")}";
    let id = 0;
    const line = () => 'a{id="' + id++ + '",b="' + "x".repeat(4000) + '"} 1\\n';
    const pull = (stream) => stream.enqueue(new TextEncoder().encode(Array.from({ length: 20 }, line).join("")));
    await using target = mockServer(() => new Response(new ReadableStream({ pull })));
    const job = { job_name: "a", scrape_timeout: "1m", static_configs: [{ targets: [target.address] }] };
    await using it = await startMonitor({ config: { scrape_configs: [job] } });
    await it.step(1, 60_000);
    console.log(it.monitor.targets().activeTargets[0].lastError);
    target.respond = () => new Response("a 1");
    await it.step(1, 60_000);
    console.log(it.monitor.targets().activeTargets[0].health);`,
    56,
  );
  assertMatch(output, /^out of memory\nup$/);
});

ifAllowed.test({
  name: `Monitor and Prometheus make the same series and alerts of one configuration${
    missing("prometheus")
  }`,
  ignore: missing("prometheus") !== "",
  async fn() {
    using folder = tempFolder();
    const body = 'a{job="own",id="1",tmp="x"} 1\na{id="2",zone="own"} 5\ndebug_b 1\n';
    await using target = mockServer(() => new Response(body));
    await using theirManager = mockServer();
    await using ourManager = mockServer();
    const rules = [
      { record: "job:a:sum", expr: "sum by (job) (a)" },
      {
        alert: "High",
        expr: "a > 2",
        for: "200ms",
        labels: { id: "n{{ $labels.id }}" },
        annotations: { v: "{{ $value }}" },
      },
    ];
    const relabelling = {
      relabel_configs: [
        { source_labels: ["__address__"], target_label: "shard", modulus: 1000, action: "hashmod" },
        { target_label: "zone", replacement: "eu" },
        { target_label: "__param_q", replacement: "a b" },
      ],
      metric_relabel_configs: [
        { source_labels: ["__name__"], regex: "debug_.*", action: "drop" },
        { regex: "tmp", action: "labeldrop" },
      ],
      scrape_interval: "200ms",
    };
    const configOf = ({ address }) => ({
      global: { evaluation_interval: "200ms", external_labels: { site: "eu" } },
      rule_files: [folder.write("rules.yml", JSON.stringify({ groups: [{ name: "g", rules }] }))],
      alerting: { alertmanagers: [{ static_configs: [{ targets: [address] }] }] },
      scrape_configs: [
        jobOf(target.address, relabelling),
        jobOf(target.address, { ...relabelling, job_name: "honest", honor_labels: true }),
      ],
    });
    await using theirs = await startPrometheus(folder.path, configOf(theirManager));
    await using ours = await TimeSeriesServer.start({
      port: 0,
      config: configOf(ourManager),
      log() {},
    });
    const told = ({ requests }) =>
      Object.fromEntries(
        requests.flatMap(({ body }) => JSON.parse(body)).map((
          { labels, annotations },
        ) => [labels.job, { labels, annotations }]),
      );
    await until(
      "the alerts",
      () => [theirManager, ourManager].every((it) => Object.keys(told(it)).length === 2),
    );
    assertEquals(told(ourManager), told(theirManager));
    const query =
      '{__name__=~".+",__name__!~"scrape_(duration_seconds|series_added)|ALERTS_FOR_STATE"}';
    const seriesOf = async (server) =>
      new Set(
        (await ask(server, "query", { query })).data.result.map(({ metric, value }) =>
          `${JSON.stringify(Object.entries(metric).sort())} ${value[1]}`
        ),
      );
    // A scrape can miss its 200 ms on a busy machine.
    await until("equal series", async () => {
      const [a, b] = [await seriesOf(ours), await seriesOf(theirs)];
      return a.size === 15 && b.size === 15 && [...a].every((it) => b.has(it));
    });
  },
});
