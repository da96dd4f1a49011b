// @ts-nocheck: tests need no type annotations
/** A server with a configuration: rules, targets, reloads and external labels. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { serve } from "../../../web/server/mod.ts";
import { TimeSeriesError } from "../../series/internal.ts";
import { ask } from "./_test_programs.ts";
import { TimeSeriesServer } from "./server.ts";

const GROUPS = [{
  name: "queues",
  rules: [
    { record: "doubled", expr: "2 * queue" },
    { alert: "Backlog", expr: "queue > 1", labels: { team: "mail" } },
  ],
}];

ifAllowed.test("The API shows the rules, alerts and targets of a configuration, and reloads it", async () => {
  using folder = temporaryFolder();
  await using target = serve(
    { port: 0 },
    () => new Response("# HELP queue Length.\n# TYPE queue gauge\nqueue 3\n"),
  );
  const configFile = join(folder.path, "prometheus.yml");
  const configure = (job_name) =>
    Deno.writeTextFileSync(
      configFile,
      JSON.stringify({
        global: { scrape_interval: "200ms", evaluation_interval: "200ms" },
        rule_files: ["rules.yml"],
        scrape_configs: [{ job_name, static_configs: [{ targets: [`127.0.0.1:${target.port}`] }] }],
      }),
    );
  configure("mail");
  Deno.writeTextFileSync(join(folder.path, "rules.yml"), JSON.stringify({ groups: GROUPS }));
  await using server = await TimeSeriesServer.start({ port: 0, configFile, admin: true, log() {} });
  const data = async (path, form) => (await ask(server, path, form)).data;
  await until("an alert", async () => (await data("alerts")).alerts[0]?.state === "firing");

  const names = async (form) =>
    (await data("rules", form)).groups.flatMap(({ rules }) => rules.map(({ name }) => name));
  assertEquals(await names(), ["doubled", "Backlog"]);
  assertEquals(await names({ type: "record" }), ["doubled"]);
  assertEquals(await names({ "rule_name[]": "Backlog", "rule_group[]": "queues" }), ["Backlog"]);
  assertEquals(await names({ "match[]": '{team="mail"}' }), ["Backlog"]);
  assertEquals(await names({ "file[]": "other.yml" }), []);
  await assertRejects(() => names({ type: "both" }), Error, "not supported value");
  assertEquals((await data("targets")).activeTargets.map(({ scrapeUrl }) => scrapeUrl), [
    `${target.url}/metrics`,
  ]);
  assertEquals((await data("targets", { state: "dropped" })).activeTargets, []);
  assertEquals(
    (await data("targets/metadata", { metric: "queue", match_target: '{job="mail"}' }))[0].help,
    "Length.",
  );
  assertEquals((await data("metadata")).queue[0].type, "gauge");
  assertEquals((await data("alertmanagers")).activeAlertmanagers, []);
  assertMatch((await data("status/config")).yaml, /job_name: mail/);

  const reload = async () => {
    const response = await fetch(`${server.url}/-/reload`, { method: "POST" });
    return `${response.status} ${await response.text()}`;
  };
  configure("post");
  assertEquals(await reload(), "200 ");
  Deno.writeTextFileSync(configFile, "scrape_config: []");
  assertMatch(await reload(), /^500 .*scrape_config/);
  assertEquals((await data("scrape_pools")).scrapePools, ["post"]);
  // A start that fails leaves neither its port nor its folder taken.
  const options = { port: 0, dataDir: join(folder.path, "data") };
  await assertRejects(() => TimeSeriesServer.start({ ...options, configFile }), TimeSeriesError);
  await (await TimeSeriesServer.start(options)).close();
});

ifAllowed.test("External labels go out with remote read and federation, and replicas line up by them", async () => {
  const start = (replica, more) =>
    TimeSeriesServer.start({
      port: 0,
      config: { global: { external_labels: { site: "berlin", replica } } },
      ...more,
    });
  await using second = await start("b");
  await using first = await start("a", { peers: [second.url], replicaLabels: ["replica"] });
  await using outside = await TimeSeriesServer.start({ port: 0, peers: [first.url, second.url] });
  const nowMs = Date.now();
  for (const { db } of [first, second]) db.append({ __name__: "m" }, nowMs, 1);
  second.db.append({ __name__: "n", site: "own" }, nowMs, 2);
  const labels = async (server, query) =>
    (await ask(server, "query", { query })).data.result.map(({ metric }) =>
      Object.values(metric).join()
    );
  assertEquals(await labels(first, "m"), ["m"]);
  assertEquals(await labels(outside, "m"), ["m,a,berlin", "m,b,berlin"]);
  assertEquals(await labels(outside, '{replica="b",site="berlin"}'), ["m,b,berlin"]);
  assertEquals(await labels(outside, '{site="own"}'), ["n,b,own"]);
  const text = await (await fetch(`${second.url}/federate?match[]=m`)).text();
  assertEquals(text, `# TYPE m untyped\nm{replica="b",site="berlin",instance=""} 1 ${nowMs}\n`);
});
