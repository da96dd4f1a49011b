// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { mockServer, START_MS, startMonitor, tempFolder } from "../_test_monitor.ts";

const configOf = (rules, rest = {}) => ({
  groups: [{ name: "main", interval: "10s", rules }],
  ...rest,
});
const HIGH = {
  alert: "High",
  expr: "load > 1",
  for: "20s",
  keep_firing_for: "20s",
  labels: { severity: "page" },
  annotations: { summary: "{{ $labels.host }} at {{ $value }}" },
};
const statesOf = ({ monitor }) => monitor.alerts().alerts.map(({ state }) => state).join();
const setLoad = ({ db, clock }, value) =>
  db.append({ __name__: "load", host: "a" }, clock.now(), value);
const bodiesOf = ({ requests }) => requests.map(({ body }) => JSON.parse(body));
const resolvedAt = (hook) =>
  bodiesOf(hook).flatMap(({ alerts }) => alerts).filter(({ status }) => status === "resolved")
    .map(({ labels }) => labels.alertname);

Deno.test("Recording rules run in order, and their series end with their results", async () => {
  const rules = [
    { record: "high", expr: "load > 1", labels: { host: "", team: "x" } },
    { record: "double", expr: "high * 2" },
    { record: "clash", expr: '{__name__=~"high|double"}' },
  ];
  await using it = await startMonitor({ config: configOf(rules) });
  setLoad(it, 3);
  await it.step();
  assertEquals(await it.values('{team="x"}'), {
    '{__name__="double", team="x"}': 6,
    '{__name__="high", team="x"}': 3,
  });
  const [{ rules: [clash] }] = it.monitor.rules({ ruleNames: ["clash"] }).groups;
  assertMatch(`${clash.health} ${clash.lastError}`, /^err .* same labelset/);
  assertEquals(it.monitor.rules({ type: "alert" }), { groups: [] });
  setLoad(it, 0);
  await it.step();
  assertEquals(await it.values('{team="x"}'), {});
});

ifAllowed.test("Alerts wait, fire, keep firing and resolve, and both kinds of receivers hear of it", async () => {
  await using manager = mockServer();
  await using hook = mockServer(() =>
    new Response("", { status: hook.requests.length > 1 ? 200 : 503 })
  );
  const config = configOf([HIGH], {
    global: { external_labels: { site: "eu", replica: "1" } },
    alerting: {
      alert_relabel_configs: [{ regex: "replica", action: "labeldrop" }],
      alertmanagers: [{ path_prefix: "/am/", static_configs: [{ targets: [manager.address] }] }],
      webhooks: [{ url: `http://${hook.address}/hush` }],
    },
  });
  await using it = await startMonitor({ config, externalUrl: "http://metrics.test/" });
  const states = [],
    deliveries = {
      5: () => manager.requests.length === 1 && it.logs.length === 1,
      6: () => hook.requests.length === 2,
      11: () => manager.requests.length === 2,
      14: () => manager.requests.length === 3 && hook.requests.length === 3,
    };
  for (const load of [2, 0, 2, 2, 2, 0, 2, 2, 2, 2, 2, 0, 0, 0]) {
    setLoad(it, load);
    await it.step();
    states.push(statesOf(it)[0] ?? "-");
    // Notices of one alert that wait for a receiver are merged, so each must arrive before the next.
    await until(deliveries[states.length] ?? (() => true));
  }
  assertEquals(states.join(""), "p-ppfffffffff-");
  const labels = { alertname: "High", host: "a", severity: "page", site: "eu" };
  const [[first], [again], [last]] = bodiesOf(manager),
    after = (time) => Date.parse(time) - Date.parse(first.startsAt);
  assertEquals([first.labels, first.annotations], [labels, { summary: "a at 2" }]);
  assertEquals(first.generatorURL, "http://metrics.test/graph?g0.expr=load+%3E+1&g0.tab=1");
  assertEquals([first, again, last].map(({ endsAt }) => after(endsAt)), [240_000, 300_000, 90_000]);
  assertEquals(manager.requests[0].url.pathname, "/am/api/v2/alerts");
  assertEquals(bodiesOf(hook).map(({ status }) => status), ["firing", "firing", "resolved"]);
  assertEquals(bodiesOf(hook)[2].commonLabels, labels);
  assertEquals(JSON.stringify([it.logs, it.monitor.configText()]).includes("hush"), false);
});

ifAllowed.test("Alerts keep their state over a restart, without the outage counting towards for", async () => {
  using folder = tempFolder();
  await using hook = mockServer();
  const slow = { alert: "Slow", expr: "load > 1", for: "1m" };
  const alerting = { webhooks: [{ url: `http://${hook.address}/` }] };
  const config = configOf([HIGH, slow], { alerting, global: { scrape_interval: "10s" } });
  const start = (afterMs) =>
    startMonitor({ config }, { path: folder.path, startMs: START_MS + afterMs });
  {
    await using it = await start(0);
    setLoad(it, 2);
    await it.step(4);
    assertEquals(statesOf(it), "firing,pending");
  }
  {
    await using it = await start(20 * 60_000);
    await it.step();
    assertEquals(statesOf(it), "firing,pending", "before the first data");
    setLoad(it, 2);
    await it.step();
    assertEquals(statesOf(it), "firing,pending");
    await it.step(2);
    assertEquals(statesOf(it), "firing,firing");
  }
  assertEquals(resolvedAt(hook), []);
  {
    await using it = await start(40 * 60_000);
    await it.step(8);
    assertEquals([statesOf(it), await it.values("ALERTS")], ["", {}]);
    await until(() => resolvedAt(hook).length === 2);
  }
  assertEquals(resolvedAt(hook).sort(), ["High", "Slow"]);
});

ifAllowed.test("Recording rules make up the evaluations that a stop has cost", async () => {
  using folder = tempFolder();
  const rules = [{ record: "double", expr: "load * 2" }, { record: "more", expr: "double + 1" }];
  const config = { groups: [{ name: "main", interval: "1m", rules }] }, { path } = folder;
  const hoursMs = 5 * 3_600_000;
  {
    await using it = await startMonitor({ config }, { path, maxFutureMs: Infinity });
    setLoad(it, 0);
    await it.step(2, 60_000);
    await it.monitor.close();
    for (let ms = 180_000; ms <= hoursMs; ms += 60_000) {
      it.db.append({ __name__: "load", host: "a" }, START_MS + ms, ms);
    }
  }
  await using it = await startMonitor({ config }, { path, startMs: START_MS + hoursMs });
  await until(async () => (await it.values("count_over_time(more[1d])"))['{host="a"}'] === 300);
  const [load, more] = (await it.db.query('{__name__=~"load|more"}[1d]')).result;
  const latest = (timeMs) => load.values[load.timesMs.findLastIndex((it) => it <= timeMs)];
  assertEquals(more.values, more.timesMs.map((timeMs) => latest(timeMs) * 2 + 1));
  assertEquals([more.timesMs.at(-1) - more.timesMs[0], it.logs], [299 * 60_000, []]);
});

ifAllowed.test("A reload keeps the alerts of rules that stay, and resolves those of rules that go", async () => {
  using folder = tempFolder();
  await using hook = mockServer();
  const write = (...names) => {
    const rules = names.map((alert) => ({ alert, expr: "vector(1)" }));
    folder.write("a.rules", JSON.stringify(configOf(rules)));
  };
  write("Stays", "Goes");
  const yaml = `rule_files: ["*.rules"]\nalerting: {webhooks: [{url: "http://${hook.address}"}]}`;
  await using it = await startMonitor({ configFile: folder.write("p.yml", yaml) });
  await it.step();
  const [stays] = it.monitor.alerts().alerts;
  write("Stays");
  await it.monitor.reload();
  await it.step();
  assertEquals(it.monitor.alerts().alerts, [stays]);
  assertEquals(await it.values("count by (alertname) (ALERTS)"), { '{alertname="Stays"}': 1 });
  await until(() => resolvedAt(hook).length > 0);
  assertEquals(resolvedAt(hook), ["Goes"]);
});

for (const place of ["the head", "a block"]) {
  ifAllowed.test(`A recording rule makes up what it missed, but not what was deleted from ${place}`, async () => {
    using folder = tempFolder();
    const { path } = folder;
    const config = configOf([{ record: "one", expr: "vector(1)" }]);
    const timesOf = async ({ db }) => (await db.query("one[1d]")).result[0].timesMs;
    let all;
    {
      await using it = await startMonitor({ config }, { path });
      await it.step(7);
      all = [...await timesOf(it)];
      await it.monitor.close();
      if (place === "a block") {
        await it.clock.advance(6 * 3_600_000);
        it.db.append({ __name__: "other" }, it.clock.now(), 1);
        await it.db.compact();
        assertEquals(it.db.stats().headSeries, 1);
      }
      await it.db.delete("one", { startMs: all[3] });
    }

    await using it = await startMonitor({ config }, { path, startMs: START_MS + 7 * 3_600_000 });
    const firstMissedMs = all.at(-1) + 10_000;
    await until("the missed results", async () => (await timesOf(it)).includes(firstMissedMs));
    const times = [...await timesOf(it)];
    assertEquals(times.slice(0, 4), [...all.slice(0, 3), firstMissedMs]);
  });
}
