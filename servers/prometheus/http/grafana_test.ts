// @ts-nocheck: tests need no type annotations
/**
 * The requests of Grafana's Prometheus data source, as `pkg/promlib` (client, health check, heuristics and
 * the list of allowed resources) and `packages/grafana-prometheus/src/resource_clients.ts` make them.
 */
import { assertEquals, assertMatch } from "@std/assert";
import { formOf, NOW_MS, testApi } from "./_test_client.ts";

const NOW = NOW_MS / 1000, PERIOD = { start: NOW - 3600, end: NOW, limit: 40_000 };
const API = { __name__: "requests_total", "http.method": "GET", job: "api" };
const UP = { __name__: "up", job: "db" };
const TEXT = `# HELP requests_total Requests.
# TYPE requests_total counter
requests_total{job="api","http.method"="GET"} 0 ${NOW_MS - 30_000}
requests_total{job="api","http.method"="GET"} 60 ${NOW_MS}
up{job="db"} 1
`;

/** Each request with the data of its response. */
const REQUESTS = {
  "health check": ["query", { query: "1+1", time: 4 }, { resultType: "scalar", result: [4, "2"] }],
  "instant query": ["query", { query: "up", time: `${NOW}.123456`, timeout: "60s" }, {
    resultType: "vector",
    result: [{ metric: UP, value: [NOW + 0.123, "1"] }],
  }],
  "range query": [
    "query_range",
    {
      query: 'sum(irate(requests_total{job=~"(api|db)"}[1m0s]))',
      start: NOW,
      end: NOW + 1,
      step: 0.6,
    },
    { resultType: "matrix", result: [{ metric: {}, values: [[NOW, "2"], [NOW + 0.6, "2"]] }] },
  ],
  "exemplars": ["query_exemplars", { query: "test", start: NOW - 1800, end: NOW }, []],
  "metric names": ["label/__name__/values", PERIOD, ["requests_total", "up"]],
  "label names": ["labels", PERIOD, ["__name__", "http.method", "job"]],
  "label names of a metric": ["labels", { ...PERIOD, "match[]": "up" }, ["__name__", "job"]],
  "label values of a metric": ["label/job/values", { ...PERIOD, "match[]": '{__name__="up"}' }, [
    "db",
  ]],
  "values of an escaped name": ["label/U__http_2e_method/values", PERIOD, ["GET"]],
  "labels of an empty period": ["labels", { start: 1, end: 2 }, []],
  "all series": ["series", { ...PERIOD, "match[]": '{__name__!=""}' }, [API, UP]],
  "series with a quoted name": ["series", { ...PERIOD, "match[]": '{"http.method"!=""}' }, [API]],
  "limited series": ["series", { "match[]": ["up", "requests_total"], limit: 1 }, [API]],
  "metadata": ["metadata", { limit: 40_000 }, {
    requests_total: [{ type: "counter", help: "Requests.", unit: "" }],
  }],
  "rules": ["rules", {}, { groups: [] }],
};

for (const [name, [path, form, data]] of Object.entries(REQUESTS)) {
  Deno.test(`Grafana's request works by GET and by POST: ${name}`, async () => {
    await using api = await testApi();
    assertEquals((await api.post("/api/v1/import/prometheus", TEXT)).status, 204);
    assertEquals((await api.get(path, form)).data, data);
    const posted = await api.post(`/api/v1/${path}?custom=parameter`, formOf(form));
    assertEquals([posted.headers.get("content-type"), (await posted.json()).data], [
      "application/json",
      data,
    ]);
  });
}

Deno.test("Grafana takes the build information for that of Prometheus 3", async () => {
  await using api = await testApi();
  const { data } = await api.get("status/buildinfo");
  assertMatch(data.version, /^3\.\d+\.\d+$/);
  assertEquals([data.features, [...new Set(Object.values(data).map((value) => typeof value))]], [
    undefined,
    ["string"],
  ]);
});
