// @ts-nocheck: tests need no type annotations
import {
  assert,
  assertEquals,
  assertMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { join } from "@std/path";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { sleep } from "../../../_internal/time.ts";
import { TimeSeries } from "../../../servers/prometheus/mod.ts";
import { serve } from "../../../web/server/mod.ts";
import { readConfigFile } from "../../commands/config_file.ts";
import { backup, restore } from "../../commands/backup_commands.ts";
import { loadServices, type ServiceSettings } from "../load_services.ts";
import { Stack, StackError, type StackOptions } from "../../stack/stack.ts";
import { PROMETHEUS } from "./definition.ts";

const DAY_MS = 86_400_000;

function temporaryFolder() {
  const path = Deno.makeTempDirSync();
  return { path, [Symbol.dispose]: () => Deno.removeSync(path, { recursive: true }) };
}

async function start(settings: ServiceSettings, options: StackOptions) {
  const services = await loadServices({
    prometheus: { port: 0, ...settings },
    console: { port: 0 },
  });
  const stack = new Stack(services, options);
  await stack.start();
  const [url, console] = services.map(({ endpoints }) => endpoints[0]!.url) as [string, string];
  const headers = options.password ? { authorization: `Bearer ${options.password}` } : undefined;
  const send = async (target: string, init: RequestInit = {}) => {
    const response = await fetch(new URL(target, url), { ...headers && { headers }, ...init });
    return { status: response.status, text: await response.text() };
  };
  const values = async (query: string): Promise<string[]> => {
    const { text } = await send(`/api/v1/query?${new URLSearchParams({ query })}`);
    return JSON.parse(text).data.result.map(({ value }: { value: string[] }) => value[1]);
  };
  return {
    send,
    values,
    write: (body: string) => send("/api/v1/import/prometheus", { method: "POST", body }),
    page: async (search: string) => (await send(`${console}prometheus?${search}`)).text,
    post: (path: string, form: Record<string, string>) =>
      send(`${console}prometheus/${path}`, { method: "POST", body: new URLSearchParams(form) }),
    async until(query: string) {
      while ((await values(query)).length === 0) await sleep(50);
    },
    [Symbol.asyncDispose]: () => stack.stop(),
  };
}

ifAllowed.test("prometheusService() stores the stack's metrics behind the stack's guards", async () => {
  using folder = temporaryFolder();
  await using stack = await start({}, { dataDir: folder.path, password: "open sesame" });
  await stack.until('up{job="groundwork"} == 1');
  assertEquals(await stack.values("groundwork_service_up"), ["1", "1"]);
  assertMatch((await stack.send("/api/v1/metadata")).text, /Whether a service runs/);
  assertStringIncludes((await stack.send("/api/v1/status/flags")).text, 'time":"15d"');

  for (const path of ["/", "/api/v1/labels", "/api/v1/write", "/federate", "/metrics"]) {
    assertEquals((await stack.send(path, { headers: {} })).status, 401, path);
  }
  assertEquals((await stack.send("/-/ready", { headers: {} })).status, 200);
  const foreign = { authorization: "Bearer open sesame", origin: "https://other.example" };
  assertEquals((await stack.send("/api/v1/labels", { headers: foreign })).status, 403);

  assertMatch(await stack.page("view=targets"), /data-tone="ok">up<[^]*services of this stack/);
  assertStringIncludes(await stack.page("view=rules"), "There are no rules");
  assertStringIncludes(await stack.page("query=sum("), "parse error");
  assertStringIncludes(await stack.page("view=table&query=1/0"), "Inf");
  await stack.write('orders{"<i>"="<i>"} 1\n');
  for (const search of ["view=cardinality", "view=table&query=orders[1m]", "query=<i>"]) {
    assert(!(await stack.page(search)).includes("<i>"), search);
  }
});

ifAllowed.test("groundwork.yaml gives Prometheus a configuration with targets and rules", async () => {
  using folder = temporaryFolder();
  await using app = serve(
    { port: 0, hostname: "127.0.0.1" },
    () =>
      new Response('queue_length{queue="<i>"} 120\n', {
        headers: { "content-type": "text/plain; version=0.0.4" },
      }),
  );
  const files = {
    "groundwork.yaml": "services: { prometheus: { config: prometheus.yml, retentionDays: .inf } }",
    "prometheus.yml": `global: { scrape_interval: 200ms, evaluation_interval: 200ms }
rule_files: [rules.yml]
scrape_configs: [{ job_name: shop, static_configs: [{ targets: ["127.0.0.1:${app.port}"] }] }]`,
  };
  for (const [name, text] of Object.entries(files)) {
    Deno.writeTextFileSync(join(folder.path, name), text);
  }
  const rules = join(folder.path, "rules.yml");
  const settings = readConfigFile(join(folder.path, "groundwork.yaml")).get(PROMETHEUS)!;
  const options = { dataDir: join(folder.path, "data"), log: () => {} };

  // A start that fails releases the folder.
  Deno.writeTextFileSync(
    rules,
    "groups: [{ name: queues, rules: [{ alert: Backlog, expr: 'sum(' }] }]",
  );
  await assertRejects(() => start(settings, options), StackError, "rules.yml");
  // On a busy machine a scrape can miss its 200 ms, which makes the series stale.
  Deno.writeTextFileSync(
    rules,
    "groups: [{ name: queues, rules: [{ alert: Backlog, expr: 'last_over_time(queue_length[1h])' }] }]",
  );
  await using stack = await start(settings, options);
  await stack.until('ALERTS{alertstate="firing", job="shop"}');
  const page = await stack.page("view=rules");
  assertMatch(page, /data-tone="bad">firing<[^]*Backlog[^]*&lt;i&gt;/);
  let alerts = "";
  while (!alerts.includes("Backlog")) {
    alerts = await sleep(50).then(() => stack.page("view=alerts"));
  }
  const [, silence] = /name="silence" value="(\w+)"/.exec(alerts)!;
  const silenced = (await stack.post("silence", { silence, span: "1h" })).text;
  const [, end] = />silenced<[^]*&lt;i&gt;[^]*name="end" value="([^"]+)"/.exec(silenced)!;
  assertMatch((await stack.post("silence", { end })).text, /data-tone="bad">firing</);
  assertStringIncludes(await stack.page("view=targets"), `127.0.0.1:${app.port}/metrics`);
  const graph = await stack.send("/graph?g0.expr=last_over_time(queue_length[1h])");
  assertStringIncludes(graph.text, 'id="graph"');
});

ifAllowed.test("a backup of Prometheus keeps samples that are older than the default retention", async () => {
  using folder = temporaryFolder();
  const [dataDir, restored, archive] = ["data", "new", "all.tar"]
    .map((name) => join(folder.path, name)) as [string, string, string];
  const settings = { retentionDays: 90, scrapeStack: false };
  {
    await using stack = await start(settings, { dataDir });
    const body = `orders 3 ${Date.now() - 60 * DAY_MS}\norders 4\n`;
    assertEquals((await stack.write(body)).status, 204);
    await stack.post("add", { dashboard: "Shop", query: "orders" });
  }
  Deno.writeTextFileSync(join(dataDir, "ports.json"), "{}");
  assertEquals([await backup(dataDir, archive), await restore(restored, archive)], [0, 0]);
  assertMatch(Deno.readTextFileSync(join(restored, "prometheus/dashboards/shop.json")), /orders/);
  await using db = await TimeSeries.open(join(restored, "prometheus"));
  assertEquals(await db.labelValues("__name__"), ["orders"]);
  const { type, result } = await db.query("sum_over_time(orders[90d])");
  assertEquals(type === "vector" && result.map(({ value }) => value), [7]);
});

ifAllowed.test("Prometheus' page suggests only metrics that have samples", async () => {
  using folder = temporaryFolder();
  await using stack = await start({ scrapeStack: false }, { dataDir: folder.path });
  assertStringIncludes(await stack.page(""), "No series has recent samples");

  await stack.write("orders 1\n");
  const page = await stack.page("");
  assertStringIncludes(page, ">orders</a>");
  assert(!page.includes("groundwork_service_up"));
});
