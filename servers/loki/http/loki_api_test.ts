// @ts-nocheck: tests need no type annotations
import { assertAlmostEquals, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { recordedCases, separateSteps } from "../../../_internal/testing/recorded_cases.ts";
import { NOW, openStore, sortedJson, texts } from "../_test_helpers.ts";
import { HEADERS } from "../protocol.ts";
import { createHandler } from "./handler.ts";

const API = "http://localhost/loki/api/v1";
const PUSHED_LINE = /^(?<seconds>\d+) (?<labels>\S+) (?<line>.*?)(?: \| (?<metadata>.*))?$/;

function pushOf(streams: object[], headers = {}): RequestInit {
  const type = { "content-type": "application/json" };
  return { method: "POST", headers: { ...type, ...headers }, body: JSON.stringify({ streams }) };
}

/** Leaves out times, statistics and the order of sets. Volumes are estimates, so only their order stays. */
function summaryOf(path: string, text: string): string {
  const body = JSON.parse(text, (key, it) => {
    if (/^(?:stats|sketch|status|limit)$/.test(key)) return undefined;
    if (key === "value") return path === "index/volume" ? undefined : it[1];
    if (key === "values" && Array.isArray(it[0])) return it.map((value: string[]) => value[1]);
    return it;
  });
  const list = body.data?.result ?? body.data ?? body.fields ?? body.values ?? body.detectedLabels;
  if (!Array.isArray(list)) return typeof list === "string" ? list : sortedJson(body);
  const rows = list.map(sortedJson);
  return (path === "index/volume" ? rows : rows.sort()).join("\n") || "nothing";
}

/** Returns the way to run steps on a server. Their period is the minute before `nowMs`. */
function stepsOn(send, nowMs: number) {
  const end = Math.floor(nowMs / 1000);
  const start = end - 60;
  const streamOf = (row: string) => {
    const { seconds, labels, line, metadata = "{}" } = PUSHED_LINE.exec(row).groups;
    const value = [`${start + Number(seconds)}000000000`, line, JSON.parse(metadata)];
    return { stream: JSON.parse(labels), values: [value] };
  };

  return async (input: string): Promise<string> => {
    const [request, ...rows] = input.split("\n");
    const [, path, rest] = /^(\S+) ?(.*)/.exec(request);
    if (path === "push") return `status ${(await send(path, pushOf(rows.map(streamOf)))).status}`;

    const pairs = rest.split(" & ").filter(Boolean).map((it) => it.split(/=(.*)/, 2));
    const period = [["start", start], ["end", end], ["time", end]];
    const response = await send(`${path}?${new URLSearchParams([...period, ...pairs])}`);
    const text = await response.text();
    return response.ok ? summaryOf(path, text) : `status ${response.status}`;
  };
}

recordedCases("Loki's API responds as Loki does", {
  folder: new URL("../testdata/", import.meta.url),
  files: /^loki_api$/,
  async startOurs() {
    const stack = new AsyncDisposableStack();
    const logs = stack.use(await openStore({ discoverLabels: true }));
    const handler = stack.use(createHandler(logs));
    return {
      run: stepsOn((path, init) => handler(new Request(`${API}/${path}`, init)), NOW),
      [Symbol.asyncDispose]: () => stack.disposeAsync(),
    };
  },
  startIncumbent(_, url) {
    if (url === undefined) throw new Error("Set GROUNDWORK_INCUMBENT to the URL of an empty Loki");
    const send = (path, init) => fetch(`${url}/loki/api/v1/${path}`, init);
    return separateSteps(stepsOn(send, Date.now()));
  },
});

Deno.test("Volumes and patterns count the lines of a period, also in chunks", async () => {
  await using logs = await openStore();
  await using handler = createHandler(logs);
  const start = NOW / 1000 - 100, period = `query={app="a"}&start=${start + 50}&end=${start + 80}`;
  const get = async (path: string) => (await handler(new Request(`${API}/${path}`))).json();
  const lineAt = (i: number) => ({ line: `user ${100 + i} in`, time: 1000 * (start + i) });
  await logs.write({ app: "a" }, Array.from({ length: 100 }, (_, i) => lineAt(i)));
  const sizeOf = async () => Number((await get(`index/volume?${period}`)).data.result[0].value[1]);
  assertEquals(await sizeOf(), 30 * 11);
  const range = async () => (await get(`index/volume_range?${period}&step=20s`)).data;
  const values = [[start + 59.999, "110"], [start + 80, "220"]];
  const result = [{ metric: { app: "a" }, values }];
  assertEquals(await range(), { resultType: "matrix", result, stats: {} });
  await logs.flush();
  assertAlmostEquals(await sizeOf(), 30 * 11, 40);
  const estimates = [[start + 59.999, "122"], [start + 80, "243"]];
  assertEquals((await range()).result[0].values, estimates);
  assertEquals((await get(`patterns?${period}&step=20s`)).data, [
    { pattern: "user <_> in", samples: [[start + 40, 10], [start + 60, 20]] },
  ]);
  const { limits } = await get("drilldown-limits");
  assertEquals([limits.discover_service_name, limits.retention_period], [[], "0s"]);
  assertEquals((await get(`labels?${period}`)).data, ["app"]);
});

Deno.test("__timestamp__ has the nanoseconds that were pushed", async () => {
  await using logs = await openStore();
  await using handler = createHandler(logs);
  const time = `${NOW - 1}123456`;
  await handler(
    new Request(`${API}/push`, pushOf([{ stream: { a: "b" }, values: [[time, "x"]] }])),
  );
  const query = '{a="b"} | line_format "{{ __timestamp__ | unixEpochNanos }}"';
  assertEquals(await texts(logs, { query }), [time]);
});

Deno.test("Metadata keeps its name when a parser finds a field with the same", async () => {
  await using logs = await openStore();
  await logs.write({ app: "a" }, [{ line: "level=debug", metadata: { level: "error" } }]);
  const query = '{} | logfmt | level="error" | level_extracted="debug"';
  assertEquals((await logs.count({ query })).lines, 1);
});

ifAllowed.test("/metrics tells of requests, refused lines and agents, and needs the token", async () => {
  await using logs = await openStore({ limits: { maxLineBytes: 5 } });
  await using handler = createHandler(logs, { token: "secret" });
  const headers = { authorization: "Bearer secret" };
  const values = ["short", "too long"].map((line) => [`${NOW}000000`, line]);
  const agent = { ...headers, [HEADERS.agent]: "web-01", [HEADERS.lagBytes]: "70" };
  await handler(new Request(`${API}/push`, pushOf([{ stream: { a: "b" }, values }], agent)));
  await handler(new Request(`${API}/label/a/values`, { headers }));
  await handler(new Request(`${API}/unknown`, { method: "PATCH", headers }));
  assertEquals((await handler(new Request("http://localhost/metrics"))).status, 401);
  const text = await (await handler(new Request("http://localhost/metrics", { headers }))).text();
  const requests = "loki_request_duration_seconds_count";
  const expected = [
    `${requests}{method="POST",route="loki_api_v1_push",status_code="400"} 1`,
    `${requests}{method="GET",route="loki_api_v1_label_name_values",status_code="200"} 1`,
    `${requests}{method="other",route="other",status_code="404"} 1`,
    'loki_distributor_lines_received_total{tenant="fake"} 1',
    'loki_distributor_bytes_received_total{tenant="fake"} 5',
    'loki_discarded_samples_total{tenant="fake"} 1',
    "loki_panic_total 0",
    "groundwork_loki_writable 1",
    'groundwork_loki_agent_up{agent="web-01"} 1',
    'groundwork_loki_agent_lag_bytes{agent="web-01"} 70',
  ];
  for (const line of expected) assertStringIncludes(text, `\n${line}\n`);
  assertMatch(text, /^process_start_time_seconds \d/m);
});

Deno.test("A repeated batch gets the same refusal, and is stored and counted once", async () => {
  await using logs = await openStore({ limits: { maxLineBytes: 5 } });
  await using handler = createHandler(logs);
  const values = ["short", "too long", "tiny"].map((line) => [`${NOW}000000`, line]);
  const headers = { [HEADERS.agent]: "web-01", [HEADERS.batch]: "1" };
  const push = async () => {
    const init = pushOf([{ stream: { a: "b" }, values }], headers);
    const response = await handler(new Request(`${API}/push`, init));
    return `${response.status} ${await response.text()}`;
  };
  const first = await push();
  assertMatch(first, /^400 max entry size .*\ntotal ignored: 1 out of 3\s*$/);
  assertEquals(await push(), first);
  assertEquals([(await logs.count()).lines, logs.stats().linesRefused], [2, 1]);
});

Deno.test("Loki's API refuses a limit of 0, too many selectors and a stream without values", async () => {
  await using logs = await openStore();
  await using handler = createHandler(logs);
  const statusOf = async (path: string, init?: RequestInit) => {
    const response = await handler(new Request(`${API}/${path}`, init));
    await response.text();
    return response.status;
  };
  const series = (count: number) => statusOf(`series?${'match[]={a="b"}&'.repeat(count)}`);
  assertEquals([await series(100), await series(101)], [200, 400]);
  assertEquals(await statusOf('query_range?query={a="b"}&limit=0'), 400);
  assertEquals(await statusOf('query_range?query=rate({a="b"}[1m])&start=200&end=100'), 400);
  for (const stream of [null, { stream: { a: "b" } }]) {
    assertEquals(await statusOf("push", pushOf([stream])), 400);
  }
});
