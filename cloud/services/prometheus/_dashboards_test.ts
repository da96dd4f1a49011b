// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { TimeSeries } from "../../../servers/prometheus/mod.ts";
import { Dashboards } from "./_dashboards.ts";
import { readDashboard } from "./_grafana.ts";
import { chooseValues, interpolate } from "./_variables.ts";

const encode = (value: unknown) => new TextEncoder().encode(JSON.stringify(value));

Deno.test("variables depend on each other, and are escaped as in Grafana", async () => {
  await using db = await TimeSeries.open();
  const series = [["web", "a.example:1"], ["web", "b.example:1"], ["db", "c.example:2"]];
  for (const [job, instance] of series) db.append({ __name__: "up", job, instance }, Date.now(), 1);
  const list = [
    { name: "job", type: "query", query: { query: "label_values(job)" } },
    {
      name: "host",
      type: "query",
      query: 'label_values(up{job="$job", instance!=""}, instance)',
      regex: "/(.*):/",
      includeAll: true,
    },
    { name: "top", type: "query", query: "query_result(up)", regex: '/job="(w\\w+)"/' },
    { name: "step", type: "interval", query: "1m,5m", current: { value: "5m" } },
    { name: "bad", type: "query", query: "label_values(up{, job)" },
  ];
  const { variables } = readDashboard({ templating: { list } });
  const period = { startMs: Date.now() - 60_000, endMs: Date.now() + 1_000 };
  const fill = async (search: string, text: string) =>
    interpolate(text, await chooseValues(db, variables, new URLSearchParams(search), period));
  assertEquals(await fill("", "$job [[step]] ${top} $1 $__range"), "db 5m web $1 $__range");
  assertEquals(await fill("var-job=web", "$host"), String.raw`(a\\.example|b\\.example)`);
  assertEquals(await fill("var-job=web", "${host:csv}"), "a.example,b.example");
  assertEquals(await fill("var-job=web&var-host=b.example", "$host"), String.raw`b\\.example`);
  assertEquals(await fill('var-job="}', "$job"), "db");
});

Deno.test("readDashboard() reads the rows and panels of Grafana 4", () => {
  const graph = { type: "graph", span: 4, stack: true, yaxes: [{ format: "bytes" }] };
  const { rows, leftOut } = readDashboard({
    rows: [{ title: "Memory", collapse: true, panels: [graph, { type: "text" }, null] }],
  });
  const [{ title, isOpen, panels: [{ kind, box, look }] }] = rows;
  assertEquals([title, isOpen, kind, box.w], ["Memory", false, "graph", 8]);
  assertEquals([look.unit, look.stacking], ["bytes", "normal"]);
  assertEquals(leftOut[0], "a panel without a title (a text panel)");
});

ifAllowed.test("Dashboards keeps files as they came, and overwrites none", () => {
  using folder = temporaryFolder();
  const all = new Dashboards(`${folder.path}/dashboards`);
  const json = { title: "../A b", unknown: 1, panels: [{ type: "row", panels: [{ id: 7 }] }] };
  const ids = [json, { dashboard: json }].map((file) => all.import(encode(file), "a.json"));
  assertEquals([ids, all.get("a-b-2")], [["a-b", "a-b-2"], json]);
  assertEquals(all.get("../dashboards/a-b"), undefined);
  all.removePanel("a-b", 1);
  assertEquals(all.get("a-b")?.panels, [{ type: "row", panels: [] }]);
  all.remove("a-b");
  for (const title of ["One", "Two", "Three"]) all.addGraph("Mine", title, "up", "short");
  const places = readDashboard(all.get("mine")!).rows[0].panels.map(({ box }) => [box.x, box.y]);
  assertEquals(places, [[0, 0], [12, 0], [0, 8]]);
  assertEquals(all.list().map(({ title }) => title), ["../A b", "Mine"]);
  assertThrows(() => all.import(encode([]), "a.json"), SyntaxError, "not a Grafana dashboard");
  assertThrows(() => all.import(encode({ spec: { elements: {} } }), "a"), SyntaxError, "Classic");
});
