// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertMatch, assertRejects } from "@std/assert";
import { gzipSync } from "node:zlib";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { TimeSeriesError } from "../../series/internal.ts";
import { mockServer, startMonitor, tempFolder } from "../_test_monitor.ts";

const text = (body, headers) => () => new Response(body, { headers });

function configOf(address, job = {}) {
  const static_configs = [{ targets: [address], labels: { instance: "one" } }];
  return {
    global: { scrape_interval: "10s" },
    scrape_configs: [{ job_name: "api", static_configs, ...job }],
  };
}

ifAllowed.test("Monitor scrapes a target, and marks series stale when they or the target go", async () => {
  await using target = mockServer(text("# HELP a Some.\n# TYPE a gauge\na 1\nb 2\n"));
  await using it = await startMonitor({ config: configOf(target.address) });
  const byName = async () => {
    const { result } = await it.db.query('{job="api",instance="one",__name__!~".*seconds"}');
    return Object.fromEntries(result.map(({ labels, value }) => [labels.__name__, value]));
  };
  const reports = (up, samples, added) => ({
    up,
    scrape_samples_scraped: samples,
    scrape_samples_post_metric_relabeling: samples,
    scrape_series_added: added,
  });
  assertEquals(it.monitor.targets().activeTargets[0].health, "unknown");
  await it.step();
  assertEquals(await byName(), { a: 1, b: 2, ...reports(1, 2, 2) });
  assertEquals(it.monitor.targetMetadata({ matchTarget: '{job="api"}', metric: "a" }), [
    { target: { instance: "one", job: "api" }, type: "gauge", help: "Some.", unit: "" },
  ]);
  target.respond = text(gzipSync("a 3\n"), { "content-encoding": "gzip" });
  await it.step();
  assertEquals(await byName(), { a: 3, ...reports(1, 1, 0) });
  target.respond = () => new Response("", { status: 503 });
  await it.step(2);
  assertEquals(await byName(), reports(0, 0, 0));
  assertMatch(it.monitor.targets().activeTargets[0].lastError, /HTTP status 503/);
  assertEquals(it.logs.map(({ message }) => message), ["scrape failed"]);
  target.respond = text("a 4\n");
  await it.step();
  assertEquals(await byName(), { a: 4, ...reports(1, 1, 1) });
  const [{ timesMs }] = (await it.db.query("up[1m]")).result;
  assertEquals(timesMs.slice(1).map((timeMs, i) => timeMs - timesMs[i]), Array(4).fill(10_000));
});

ifAllowed.test("Monitor stores nothing of a scrape that is malformed or over a limit", async () => {
  await using target = mockServer();
  const limits = {
    sample_limit: 3,
    label_limit: 4,
    label_name_length_limit: 10,
    label_value_length_limit: 10,
    body_size_limit: "4MB",
  };
  await using it = await startMonitor({ config: configOf(target.address, limits) });
  const openMetrics = { "content-type": "application/openmetrics-text" };
  const cases = [
    [text("a 1\nb{ 2\n"), "line 2: expected"],
    [text("a 1\n", openMetrics), "does not end with # EOF"],
    [text("a 1\nb 1\nc 1\nd 1\n"), "sample limit exceeded"],
    [text('a{b="1",c="1"} 1'), "label_limit exceeded"],
    [text('a{abcdefghijk="1"} 1'), "label_name_length_limit exceeded"],
    [text('a{b="éééééé"} 1'), "label_value_length_limit exceeded"],
    [
      text(gzipSync(`#${" ".repeat(999)}\n`.repeat(5000)), { "content-encoding": "gzip" }),
      "body size",
    ],
    [text("a".repeat(2e6)), "longer than 1 MiB"],
    [text(Uint8Array.of(97, 255)), "not valid UTF-8"],
    [text("a 1", { "content-type": "application/vnd.google.protobuf" }), "not supported"],
    [() => new Response(null, { status: 302, headers: { location: "/" } }), "10 redirects"],
  ];
  for (const [respond, reason] of cases) {
    target.respond = respond;
    await it.step();
    const [{ health, lastError }] = it.monitor.targets().activeTargets;
    assert(health === "down" && lastError.includes(reason), `${reason}: ${lastError}`);
  }
  assertEquals(await it.db.series("a"), []);
});

ifAllowed.test("Monitor gives up on a target that stalls, and reports samples that were refused", async () => {
  await using target = mockServer(() => new Response(new ReadableStream()));
  {
    const config = configOf(target.address, { scrape_timeout: "20ms" });
    await using it = await startMonitor({ config });
    await it.step();
    assertEquals(
      it.monitor.targets().activeTargets[0].lastError,
      "no complete response within 20ms",
    );
  }
  target.respond = text('a{n="1"} 1\na{n="2"} 1\n');
  const limits = { maxSeriesPerMetric: 1 };
  await using it = await startMonitor({ config: configOf(target.address) }, { limits });
  await it.step();
  const [{ health, lastError }] = it.monitor.targets().activeTargets;
  assertEquals([health, await it.values("count(a)")], ["up", { "{}": 1 }]);
  assertMatch(lastError, /^1 sample was refused: /);
});

ifAllowed.test("Monitor relabels targets and series, and keeps clashing labels and own times", async () => {
  const body = 'a{job="x",exported_job="y"} 1\ndebug 1\nold 5 1699999999000\n' +
    '# TYPE h histogram\nh_bucket{le="1"} 1\n';
  await using target = mockServer(text(body));
  const config = `
global: { scrape_interval: 10s }
scrape_configs:
  - job_name: probe
    params: { module: [http, tcp] }
    static_configs: [{ targets: ["site:1", "skip:1"], labels: { version: 1.0 } }]
    relabel_configs:
      - { source_labels: [__address__], regex: "skip.*", action: drop }
      - { source_labels: [__address__], target_label: __param_target }
      - { source_labels: [__address__], regex: "(.*):1", target_label: instance }
      - { target_label: __address__, replacement: "${target.address}" }
    metric_relabel_configs: [{ source_labels: [__name__], regex: debug, action: drop }]`;
  await using it = await startMonitor({ config });
  await it.step();
  assertEquals(target.requests[0].url.search, "?module=http&module=tcp&target=site%3A1");
  const own = 'instance="site", job="probe"';
  assertEquals(await it.values('{__name__=~"a|debug|h_bucket"}'), {
    [`{__name__="a", exported_exported_job="x", exported_job="y", ${own}, version="1.0"}`]: 1,
    [`{__name__="h_bucket", ${own}, le="1.0", version="1.0"}`]: 1,
  });
  assertEquals(it.monitor.targets().droppedTargetCounts, { probe: 1 });
  target.respond = text("");
  await it.step();
  assertEquals(await it.values("sum(timestamp(old))"), { "{}": 1_699_999_999 });
});

ifAllowed.test("Monitor sends credentials only to the target's origin, and shows none", async () => {
  using folder = tempFolder();
  await using other = mockServer(text("a 1"));
  await using target = mockServer(() => Response.redirect(`http://${other.address}/moved`));
  const http_headers = { "X-Key": { secrets: ["hush-1"] } };
  const cases = [
    [{ basic_auth: { username: "ada", password: "hush-2" } }, `Basic ${btoa("ada:hush-2")}`],
    [{ authorization: { type: "Token", credentials: "hush-3" } }, "Token hush-3"],
    [{ bearer_token_file: folder.write("token", "hush-4\r\n") }, "Bearer hush-4"],
  ];
  for (const [job, expected] of cases) {
    await using it = await startMonitor({
      config: configOf(target.address, { ...job, http_headers }),
    });
    await it.step();
    const sent = ({ requests }) =>
      ["authorization", "x-key"].map((n) => requests.at(-1).headers.get(n));
    assertEquals([sent(target), sent(other)], [[expected, "hush-1"], [null, null]]);
    assertEquals(await it.values("sum(a)"), { "{}": 1 });
    assertMatch(it.monitor.configText(), /^(?![^]*hush)[^]*<secret>/);
  }
});

ifAllowed.test("Monitor follows files of targets and reloads, and survives broken ones", async () => {
  using folder = tempFolder();
  await using target = mockServer(text("a 1"));
  const groups = (...names) =>
    JSON.stringify(names.map((instance) => ({ targets: [target.address], labels: { instance } })));
  folder.write("a.json", groups("one", "two"));
  const yaml = (job) =>
    `\ufeffglobal: {scrape_interval: 10s}\r\nscrape_configs:\r\n- job_name: ${job}\r\n` +
    "  file_sd_configs: [{files: ['*.json']}]\r\n";
  await using it = await startMonitor({ configFile: folder.write("p.yml", yaml("api")) });
  const live = async () => {
    const { result } = await it.db.query("a and up", { timeMs: it.clock.now() + 1 });
    return result.map(({ labels }) => `${labels.job}/${labels.instance}`);
  };
  await it.step();
  assertEquals(await live(), ["api/one", "api/two"]);
  folder.write("a.json", "[{");
  await it.step(2);
  assertEquals([await live(), it.logs.length], [["api/one", "api/two"], 1]);
  folder.write("a.json", groups("two"));
  await it.clock.advance(5000);
  await until(async () => (await live()).join() === "api/two");
  folder.write("p.yml", "scrape_config: []");
  await assertRejects(() => it.monitor.reload(), TimeSeriesError, 'Did you mean "scrape_configs"?');
  assertEquals(it.monitor.scrapePools(), { scrapePools: ["api"] });
  folder.write("p.yml", yaml("web"));
  await it.monitor.reload();
  await it.step();
  assertEquals(await live(), ["web/two"]);
});

Deno.test("A configuration may end in a separator, but may not have a second document", async () => {
  const config = "groups: [{name: a, rules: [{record: b, expr: c}]}]\r\n---\r\n\r\n";
  await using it = await startMonitor({ config });
  assertEquals(it.monitor.rules().groups.map(({ name }) => name), ["a"]);
  await assertRejects(() => startMonitor({ config: config + config }), TimeSeriesError, "document");
});
