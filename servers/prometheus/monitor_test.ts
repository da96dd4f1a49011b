// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { TimeSeriesError } from "../series/internal.ts";
import { startMonitor } from "./_test_monitor.ts";
import { Monitor } from "./monitor.ts";
import { TimeSeries } from "./time_series.ts";

ifAllowed.test("Monitor.start() refuses a wrong configuration, and names the place", async () => {
  await using db = await TimeSeries.open();
  const job = (keys) => `scrape_configs: [{ job_name: a, ${keys} }]`;
  const rule = (keys) => `groups: [{ name: a, rules: [{ ${keys} }] }]`;
  const bomb = Array.from({ length: 30 }, (_, i) => `a${i + 1}: &a${i + 1} [*a${i}, *a${i}]`);
  const cases = [
    ["remote_read: [url: a]", 'the key "remote_read" is not supported'],
    ["global: { scrape_interval: 15 }", "global.scrape_interval: expected a duration"],
    ["global: { scrape_interval: 5s, scrape_timeout: 6s }", "exceeds the scrape interval"],
    ["password: hush\n  a: [", "line 2"],
    [["a0: &a0 x", ...bomb].join("\n"), "too large"],
    ["rule_files: [missing.yml]", "missing.yml: there is no such file"],
    [
      job("kubernetes_sd_configs: [role: pod]"),
      'scrape_configs[0]: the key "kubernetes_sd_configs"',
    ],
    [job("tls_config: { max_version: TLS12 }"), 'tls_config: the key "max_version"'],
    [job("scrape_protocols: [PrometheusProto]"), '"PrometheusProto" is not supported'],
    [job("honor_labels: maybe"), "expected true or false"],
    [job("static_configs: [targets: 'a:1']"), "targets: expected a list"],
    [job("static_configs: [targets: ['ada:hush@a:1']]"), "is not a valid hostname"],
    [job("static_configs: [targets: ['http://a:1']]"), "write an address as host:port"],
    [job("basic_auth: { username: a, password: '' }"), "password: a value is required"],
    [job("bearer_token: hush, basic_auth: {}"), "only one of basic_auth and bearer_token"],
    [job("relabel_configs: [{ regex: 'a)(b', action: keep }]"), "relabel_configs[0].regex"],
    [job("relabel_configs: [{ action: hashmod, target_label: a }]"), "modulus: cannot be 0"],
    ["scrape_configs: [job_name: a, job_name: a]", '"a" is repeated'],
    [rule("record: a, alert: a, expr: a"), 'expected either "record" or "alert"'],
    [rule("record: a, expr: a, for: 1m"), "for: only alerts can have it"],
    [rule("alert: a, expr: 'a[5m]'"), "got a range vector"],
    ["alerting: { alertmanagers: [api_version: v1] }", 'expected v2, got "v1"'],
    ["alerting: { webhooks: [url: hush] }", "expected an HTTP URL"],
    [{ global: new Map() }, "a value of the type Map"],
  ];
  for (const [config, reason] of cases) {
    const error = await assertRejects(() => Monitor.start(db, { config }), TimeSeriesError, reason);
    assert(!error.message.includes("hush"), error.message);
  }
  await assertRejects(() => Monitor.start(db, {}), TypeError, 'either "configFile" or "config"');
  await assertRejects(() => Monitor.start(db, { configfile: "a" }), TypeError, "Did you mean");
});

Deno.test("Monitor reads its own configText(), and closes with its signal", async () => {
  const stop = new AbortController();
  const config = "global:\n  external_labels: { a: 1.0 }\nrule_files:\ngroups: [{ name: g }]";
  await using first = await startMonitor({ config, signal: stop.signal });
  await using second = await startMonitor({ config: first.monitor.configText() });
  assertEquals(second.monitor.externalLabels, { a: "1.0" });
  stop.abort();
  await assertRejects(() => first.monitor.reload(), TimeSeriesError, "closed");
});
