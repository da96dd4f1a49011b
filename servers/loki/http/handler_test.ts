import {
  assert,
  assertEquals,
  assertRejects,
  assertStringIncludes,
  assertThrows,
} from "@std/assert";
import { Buffer } from "node:buffer";
import { gunzipSync, gzipSync } from "node:zlib";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { compress } from "../../series/http/internal.ts";
import { found, NOW, numbered, openStore, surroundings, texts } from "../_test_helpers.ts";
import { createHandler, type LogHandlerOptions, type LogStoreOptions } from "../mod.ts";

const PUSH = "/loki/api/v1/push",
  JSON_TYPE = { "content-type": "application/json" },
  NS = `${NOW - 1000}000000`;

async function api(options: LogHandlerOptions = {}, storeOptions: LogStoreOptions = {}) {
  const logs = await openStore(storeOptions), handler = createHandler(logs, options);
  const request = (path: string, init?: RequestInit) =>
    handler(new Request(`http://localhost${path}`, init));
  const call = async (path: string, init?: RequestInit) => {
    const response = await request(path, init), text = await response.text();
    const isJson = /application\/json/.test(response.headers.get("content-type") ?? "");
    return {
      status: response.status,
      headers: response.headers,
      body: isJson ? JSON.parse(text) : text,
    };
  };
  return {
    logs,
    handler,
    request,
    get: (path: string, parameters: Record<string, string> = {}, headers = {}) =>
      call(`${path}?${new URLSearchParams(parameters)}`, { headers }),
    post: (path: string, body: unknown, headers: Record<string, string> = JSON_TYPE) =>
      call(path, {
        method: "POST",
        headers,
        body: typeof body === "string" || ArrayBuffer.isView(body)
          ? body as BodyInit
          : JSON.stringify(body),
      }),
    stored: async () =>
      (await found(logs)).map((
        { id, labels, line, fields },
      ) => [id.split("-")[0], labels, line, ...fields ? [fields] : []]),
    [Symbol.asyncDispose]: () => handler.close().then(() => logs.close()),
  };
}

function pushOf(stream: object, ...values: unknown[]) {
  return { streams: [{ stream, values }] };
}

/** A protobuf message of fields with numbers, text or other messages. */
function message(...fields: [number: number, value: number | string | Uint8Array][]): Uint8Array {
  const out = new ByteWriter();
  for (const [number, value] of fields) {
    out.byte(number << 3 | (typeof value === "number" ? 0 : 2));
    if (typeof value === "number") out.varint(value);
    else out.prefixed(typeof value === "string" ? Buffer.from(value) : value);
  }
  return out.view();
}

const PROTOBUF = message([
  1,
  message(
    [
      2,
      message([1, message([1, NOW / 1000], [2, 123_456_789])], [2, "héllo"], [
        3,
        message([1, "trace.id"], [2, "t1"]),
      ]),
    ],
    [1, '{app="a\\"b", env="prod"}'],
  ),
]);

Deno.test("the push takes JSON, gzip and protobuf, with nanoseconds and metadata", async () => {
  await using it = await api();
  assertEquals(
    (await it.post(PUSH, pushOf({ app: "a", empty: "" }, [NS, "one", { n: 1 }], [NS, "one"])))
      .status,
    204,
  );
  const zipped = gzipSync(JSON.stringify(pushOf({ app: "a" }, [`${NOW}000007`, "two"])));
  assertEquals(
    (await it.post(PUSH, zipped, { ...JSON_TYPE, "content-encoding": "gzip" })).status,
    204,
  );
  assertEquals((await it.post(PUSH, compress(PROTOBUF), {})).status, 204);
  await it.logs.flush();
  assertEquals(await it.stored(), [
    [NS, { app: "a" }, "one", { n: "1" }],
    [NS, { app: "a" }, "one"],
    [`${NOW}000007`, { app: "a" }, "two"],
    [`${NOW / 1000}123456789`, { app: 'a"b', env: "prod" }, "héllo", { trace_id: "t1" }],
  ]);
});

Deno.test("the push refuses malformed, half-sent and oversized batches whole, with Loki's statuses", async () => {
  await using it = await api({ limits: { maxBodyBytes: 10_000, maxBatchLines: 3 } });
  const good = [NS, "good"], whole = JSON.stringify(pushOf({ app: "a" }, good));
  for (
    const body of [
      whole.slice(0, -3),
      {},
      [],
      pushOf({ app: "a" }, good, [1, "x"]),
      pushOf({ app: "a" }, good, [NS]),
      pushOf([], good),
    ]
  ) {
    assertEquals((await it.post(PUSH, body)).status, 400, JSON.stringify(body));
  }
  for (let size = 1; size < PROTOBUF.length; size++) {
    assertEquals((await it.post(PUSH, compress(PROTOBUF.subarray(0, size)), {})).status, 400);
  }
  const zeros = new Uint8Array(100_000);
  assertEquals(
    (await it.post(PUSH, gzipSync(zeros), { ...JSON_TYPE, "content-encoding": "gzip" })).status,
    413,
  );
  assertEquals((await it.post(PUSH, compress(zeros), {})).status, 413);
  assertEquals((await it.post(PUSH, pushOf({ app: "a" }, good, good, good, good))).status, 413);
  const broken = new ReadableStream({
    start: (it) => it.enqueue(Buffer.from("whole line\nhal")),
    pull: (it) => it.error(new Error("reset")),
  });
  const response = await it.request(
    "/logs/v1/lines",
    { method: "POST", body: broken, duplex: "half" } as RequestInit,
  );
  assertEquals([response.status, (await response.json()).code, await it.stored()], [
    400,
    "bad_data",
    [],
  ]);
});

Deno.test("the push stores the valid lines of a batch once, and tells a fast source to wait", async () => {
  await using it = await api({}, { limits: { maxLineBytes: 10, maxSourceBytesPerSecond: 1 } });
  const body = pushOf({ source: "web" }, [NS, "short"], [NS, "far too long"]);
  const headers = {
    ...JSON_TYPE,
    "x-groundwork-agent": "w%C3%A9b",
    "x-groundwork-batch": "1",
    "x-groundwork-lag-bytes": "7",
    "x-groundwork-clock-ms": `${NOW + 5}`,
  };
  const first = await it.post(PUSH, body, headers);
  assertEquals(first.status, 400);
  assertStringIncludes(
    first.body,
    "max entry size '10' bytes exceeded for stream '{source=\"web\"}'",
  );
  const again = await it.post(PUSH, body, headers);
  assertEquals([again.status, again.body], [400, first.body]);
  const next = await it.post(PUSH, body, { ...headers, "x-groundwork-batch": "2" });
  assertEquals([next.status, next.headers.get("retry-after"), await texts(it.logs)], [429, "1", [
    "short",
  ]]);
  assertEquals((await it.get("/logs/v1/agents")).body, [
    {
      name: "wéb",
      address: "",
      isConnected: true,
      lastSeenMs: NOW,
      lines: 1,
      lagBytes: 7,
      clockSkewMs: 5,
    },
  ]);
});

Deno.test("`_bulk` stores each document as it is, and reports each item", async () => {
  await using it = await api({}, { limits: { maxLineBytes: 100 } });
  const timed = '{"@timestamp":"2025-01-10T15:59:00.123456+01:00","host":{"name":"web"}}';
  const lines = [
    '{"index":{}}',
    timed,
    '{"create":{"_index":"other"}}',
    '{"a":1}\r',
    '{"delete":{"_id":"1"}}',
    '{"index":{}}',
    "[1]",
    '{"index":{}}',
    `{"a":"${"x".repeat(100)}"}`,
  ];
  const { body, headers } = await it.post("/app/_bulk", `${lines.join("\n")}\n`);
  assertEquals([body.errors, headers.get("x-elastic-product")], [true, "Elasticsearch"]);
  assertEquals(
    body.items.map((item: object) =>
      Object.entries(item).map(([action, { status }]) => `${action} ${status}`)[0]
    ),
    ["index 201", "create 201", "delete 400", "index 400", "index 400"],
  );
  assertEquals((await it.post("/one/_doc", { time: NOW + 1 })).status, 201);
  for (const text of ['{"index":{}}\n{}\n{"index":{}}\n', '{"a":1}\n']) {
    assertEquals((await it.post("/app/_bulk", text)).body.error.type, "illegal_argument_exception");
  }
  assertEquals(await it.stored(), [
    [`${NOW / 1000 - 60}123456000`, { host: "web", index: "app" }, timed],
    [`${NOW}000000`, { index: "other" }, '{"a":1}'],
    [`${NOW + 1}000000`, { index: "one" }, `{"time":${NOW + 1}}`],
  ]);
});

Deno.test("OTLP and JSON lines are stored with their times, sources and attributes", async () => {
  await using it = await api();
  const attribute = (key: string, value: object) => ({ key, value });
  const resource = {
    attributes: [
      attribute("service.name", { stringValue: "shop" }),
      attribute("process.pid", { intValue: "7" }),
    ],
  };
  const logRecords = [
    {
      timeUnixNano: NS,
      severityText: "ERROR",
      traceId: "5b8e",
      body: { stringValue: "failed" },
      attributes: [
        attribute("http", { kvlistValue: { values: [attribute("ok", { boolValue: false })] } }),
      ],
    },
    {
      timeUnixNano: "0",
      observedTimeUnixNano: NS,
      body: { arrayValue: { values: [{ intValue: "1" }] } },
    },
  ];
  assertEquals(
    (await it.post("/otlp/v1/logs", { resourceLogs: [{ resource, scopeLogs: [{ logRecords }] }] }))
      .body,
    {},
  );
  assertEquals((await it.post("/v1/logs", "{}", { "content-type": "text/plain" })).status, 415);
  assertEquals((await it.post("/v1/logs", { resourceLogs: [1] })).status, 400);
  assertEquals(
    (await it.post(
      "/logs/v1/lines?app=cron",
      `\ufeffplain\r\n\n{"ts":${NOW / 1000 + 0.5},"hostname":"db"}`,
      {},
    )).status,
    204,
  );
  assertEquals(await it.stored(), [
    [NS, { service_name: "shop" }, "failed", {
      process_pid: "7",
      http_ok: "false",
      severity_text: "ERROR",
      trace_id: "5b8e",
    }],
    [NS, { service_name: "shop" }, "[1]", { process_pid: "7" }],
    [`${NOW}000000`, { app: "cron" }, "plain"],
    [
      `${NOW + 500}000000`,
      { app: "cron", host: "db" },
      `{"ts":${NOW / 1000 + 0.5},"hostname":"db"}`,
    ],
  ]);
});

Deno.test("OTLP is taken as protobuf, and gets its response in protobuf", async () => {
  await using it = await api({}, { limits: { maxLineBytes: 100 } });
  const post = (body: Uint8Array) =>
    it.post("/v1/logs", body, { "content-type": "application/x-protobuf" });
  const pair = (key: string, value: Uint8Array) => message([1, key], [2, value]);
  const requestOf = (...records: Uint8Array[]) =>
    message([
      1,
      message(
        [1, message([1, pair("service.name", message([1, "shop"]))])],
        [2, message(...records.map((record): [number, Uint8Array] => [2, record]))],
      ),
    ]);
  const time = Buffer.alloc(9, 1 << 3 | 1);
  time.writeBigUInt64LE(BigInt(NS), 1);
  const map = message([6, message([1, pair("n", message([3, 7]))], [1, pair("none", message())])]);
  const stored = await post(requestOf(
    Buffer.concat([time, message([2, 17], [5, map], [9, Uint8Array.of(0x5b, 0x8e)], [15, "new"])]),
    message([12, "login"], [6, pair("ok", message([2, 0]))]),
  ));
  assertEquals([stored.status, stored.body], [200, ""]);
  assertEquals(stored.headers.get("content-type"), "application/x-protobuf");

  const refused = await post(requestOf(message([5, message([1, "x".repeat(101)])])));
  assertEquals([refused.status, refused.body[0]], [200, "\n"]);
  assertStringIncludes(refused.body, "\x08\x01\x12");
  let nested = message();
  for (let i = 0; i < 200; i++) nested = message([5, message([1, nested])]);
  for (
    const body of [requestOf(message([5, nested])), requestOf(map).slice(0, -1), message([1, 1])]
  ) {
    assertEquals((await post(body)).status, 400);
  }
  const labels = { service_name: "shop" };
  assertEquals(await it.stored(), [
    [NS, labels, '{"n":7,"none":null}', { severity_number: "17", trace_id: "5b8e" }],
    [`${NOW}000000`, labels, "login", { ok: "false", event_name: "login" }],
  ]);
});

Deno.test("Loki's queries return streams, matrices, vectors, labels and series", async () => {
  await using it = await api();
  const at = (nanos: number) => `${NOW - 1000}00000${nanos}`;
  await it.post(
    PUSH,
    pushOf({ app: "a" }, [at(1), "n=1"], [at(2), "n=2", { user: "u" }], [at(3), "n=1"]),
  );
  await it.post(PUSH, pushOf({ app: "b", env: "x" }, [at(4), "other"]));
  const data = async (path: string, parameters = {}, headers = {}) =>
    (await it.get(`/loki/api/v1/${path}`, parameters, headers)).body.data;
  assertEquals(await data("query_range", { query: '{app="a"} | logfmt' }), {
    resultType: "streams",
    result: [
      { stream: { app: "a", n: "1" }, values: [[at(3), "n=1"], [at(1), "n=1"]] },
      { stream: { app: "a", n: "2", user: "u" }, values: [[at(2), "n=2"]] },
    ],
    stats: {},
  });
  const categorized = await data(
    "query_range",
    { query: "{} | logfmt", start: at(2), end: at(3) },
    { "x-loki-response-encoding-flags": "categorize-labels" },
  );
  assertEquals(categorized.result, [{
    stream: { app: "a" },
    values: [[at(2), "n=2", { parsed: { n: "2" }, structuredMetadata: { user: "u" } }]],
  }]);
  assertEquals(
    (await data("query_range", { query: "{}", limit: "1", direction: "FORWARD", since: "5m" }))
      .result[0].values,
    [[at(1), "n=1"]],
  );
  const range = {
    query: "sum by (app) (count_over_time({}[1m]))",
    start: "2025-01-10T14:59:00Z",
    end: `${NOW / 1000}`,
    step: "30s",
  };
  assertEquals((await data("query_range", range)).result[0], {
    metric: { app: "a" },
    values: [[NOW / 1000, "3"]],
  });
  // Grafana's check of a data source.
  assertEquals((await data("query", { query: "vector(1)+vector(1)", time: "4000000000" })).result, [
    { metric: {}, value: [4e9, "2"] },
  ]);
  assertEquals([
    await data("labels"),
    await data("label/app/values", { query: '{env="x"}' }),
    await data("labels", { end: "1" }),
  ], [["app", "env"], ["b"], []]);
  assertEquals((await it.post("/loki/api/v1/series", 'match[]={app="b"}', {})).body.data, [{
    app: "b",
    env: "x",
  }]);
  assertEquals((await it.get("/loki/api/v1/index/stats", { query: '{app="a"}' })).body, {
    streams: 1,
    chunks: 1,
    entries: 3,
    bytes: 9,
  });
  for (
    const wrong of [{ query: "{" }, { start: "soon" }, { limit: "1000000" }, { direction: "up" }, {
      start: at(1),
      end: "1",
    }]
  ) {
    assertEquals(
      (await it.get("/loki/api/v1/query_range", { query: "{}", ...wrong } as never)).status,
      400,
    );
  }
});

Deno.test("searches and exports stream in each format, and refuse unknown parameters", async () => {
  await using it = await api({ limits: { maxLongResponses: 1 } });
  await it.logs.write({ source: "web" }, ["\x1b[1mbold", ...numbered(6_000)]);
  assertEquals(
    (await it.get("/logs/v1/search", { limit: "1", format: "text", from: "1h ago" })).body,
    "[web] 2025-01-10 15:00:00 bold\n",
  );
  const events = (await it.get("/logs/v1/search", { limit: "1" })).body.trim().split("\n").map((
    line: string,
  ) => JSON.parse(line));
  assertEquals(events, [...await found(it.logs, { limit: 1 }), { type: "end" }]);
  const exported = await it.request("/logs/v1/export?format=raw&text=line");
  assertEquals((await it.get("/logs/v1/search")).status, 503);
  assertEquals(
    gunzipSync(await exported.arrayBuffer()).toString(),
    `${numbered(6_000).join("\n")}\n`,
  );
  await (await it.request("/logs/v1/search")).body!.cancel();
  for (
    const wrong of [{ patern: "x" }, { limit: "many" }, { newestFirst: "yes" }, { format: "csv" }, {
      pattern: "(",
    }]
  ) {
    assertEquals((await it.get("/logs/v1/search", wrong as never)).body.code, "bad_data");
  }
  assertEquals((await it.post("/logs/v1/delete?source=web", "")).status, 403);
  const cut = await it.request("/logs/v1/export");
  await it.handler.close();
  await assertRejects(() => cut.arrayBuffer());
});

Deno.test("a quiet tail sends heartbeats, and ends when its reader leaves", async () => {
  const { clock } = surroundings();
  await using it = await api({}, { clock });
  const reader = (await it.request("/logs/v1/tail")).body!.getReader(),
    next = async () => Buffer.from((await reader.read()).value!).toString();
  assertEquals(await next(), '{"type":"live","cursor":"0"}\n');
  const beat = next();
  await clock.advance(1).then(() => clock.advance(15_000));
  assertEquals([await beat, it.logs.stats().tails], ["\n", 1]);
  await reader.cancel();
  assertEquals(it.logs.stats().tails, 0);
});

Deno.test("every path needs a token, and an agent's can only send under its own name", async () => {
  await using it = await api({ token: "root", agentTokens: { web: "secret" }, admin: true });
  const as = (authorization: string) => ({ ...JSON_TYPE, authorization }),
    body = pushOf({ source: "db" }, [NS, "x"]);
  const sends = [PUSH, "/_bulk", "/a/_doc", "/v1/logs", "/logs/v1/lines"];
  const reads = [
    "/logs/v1/search",
    "/logs/v1/tail",
    "/logs/v1/export",
    "/logs/v1/delete",
    "/loki/api/v1/labels",
    "/loki/api/v1/tail",
  ];
  for (const path of [...sends, ...reads]) {
    assertEquals((await it.post(path, body, as("Bearer wrong"))).status, 401, path);
  }
  for (const path of reads) {
    assertEquals((await it.get(path, {}, as("Bearer secret"))).status, 403, path);
  }
  assertEquals(
    (await it.post(PUSH, body, { ...as("Bearer secret"), "x-groundwork-agent": "db" })).status,
    403,
  );
  assertEquals((await it.post(PUSH, body, as(`Basic ${btoa("any:secret")}`))).status, 204);
  assertEquals((await it.post("/a/_doc", { host: "db" }, as("ApiKey secret"))).status, 201);
  assertEquals((await found(it.logs)).map(({ labels }) => labels), [{
    original_source: "db",
    source: "web",
  }, { host: "db", index: "a", source: "web" }]);
  assertEquals(
    (await it.post("/logs/v1/delete?source=web", "text=x", as("Bearer root"))).status,
    400,
  );
  assertEquals((await it.post("/logs/v1/delete?source=web", "", as("Bearer root"))).body, {
    lines: 2,
  });
  assertEquals((await it.get("/ready")).status, 200);
  for (
    const options of [{ token: "" }, { token: undefined }, { agentTokens: { a: "x" } }, {
      token: "x",
      agentTokens: { a: "x" },
    }, { token: "x", agentTokens: { a: 12_345 } }]
  ) {
    assert(
      !assertThrows(() => createHandler(it.logs, options as never), TypeError).message.includes(
        "12345",
      ),
    );
  }
});
