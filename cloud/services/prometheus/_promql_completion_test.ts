import { assert, assertEquals } from "@std/assert";
import { FUNCTION_NAMES } from "../../../servers/series/promql/internal.ts";
import { TimeSeries } from "../../../servers/prometheus/mod.ts";
import { complete } from "./_promql_completion.ts";

Deno.test("complete() continues a query by what stands before the caret", async () => {
  await using db = await TimeSeries.open();
  db.append({ __name__: "http_total", path: '/a.b"c', "k8s.pod": "web" }, 1_000, 1);
  db.append({ __name__: "queue.length", queue: "mail" }, 1_000, 1);
  const cases: Record<string, string[]> = {
    "sum(htt": ["sum(http_total"],
    "length": ['{"queue.length"}'],
    "rat": ["rate(", "irate(", "limit_ratio("],
    "http_total{": ['http_total{"k8s.pod"', "http_total{path"],
    '{"queue.length", ': ['{"queue.length", queue'],
    'http_total{a="}", path="': ['http_total{a="}", path="/a.b\\"c"'],
    "http_total{path=~": ['http_total{path=~"/a\\\\.b\\"c"'],
    'x or {"k8s.pod"!=\'w': ['x or {"k8s.pod"!="web"'],
    "sum by (path, qu": ["sum by (path, queue"],
    "sum(x) witho": ["sum(x) without "],
    'http_total{path="a"': [],
    "rate(x[5m": [],
    "x # htt": [],
  };
  for (const [text, expected] of Object.entries(cases)) {
    const { from, suggestions } = await complete(db, text, 2_000);
    assertEquals(suggestions.map(({ insert }) => text.slice(0, from) + insert), expected, text);
  }
});

Deno.test("complete() suggests only functions that the database has", async () => {
  await using db = await TimeSeries.open();
  const isUnknown = (name: string) =>
    db.query(`${name}(x)`).then(() => false, ({ message }) => /unknown function/.test(message));
  assert(await isUnknown("median"));
  for (const name of FUNCTION_NAMES) assertEquals(await isUnknown(name), false, name);
});
