// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertObjectMatch, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { ByteWriter } from "../../../_internal/bytes/byte_writer.ts";
import { immediate } from "../../../_internal/time.ts";
import { compress } from "../../series/http/internal.ts";
import { storeOf } from "../_internals.ts";
import { found, NOW, openStore, surroundings } from "../_test_helpers.ts";
import { createHandler, type LogHandlerOptions, type LogStoreOptions } from "../mod.ts";
import { HEADERS, PUSH_PATH } from "../protocol.ts";
import { formatNanoseconds } from "../storage/entry.ts";
import { parseSyslog } from "../syslog/parse.ts";
import { parseDocumentTime, toText } from "./_intake.ts";
import { toJsonBytes } from "./_json_body.ts";
import { storeSyslog } from "./_syslog.ts";

const NS = `${NOW}000000`;

async function setUp(options: LogHandlerOptions = {}, storeOptions: LogStoreOptions = {}) {
  const world = surroundings(), logs = await openStore({ ...world, ...storeOptions });
  const handler = createHandler(logs, options);
  const send = async (path: string, body?: string | Uint8Array, headers = {}) => {
    const init = body === undefined ? {} : { method: "POST", body: body as BodyInit };
    const response = await handler(new Request(`http://localhost${path}`, { ...init, headers }));
    return `${response.status} ${await response.text()}`.trim();
  };
  return {
    ...world,
    logs,
    handler,
    send,
    json: async (path: string, body?: string) => JSON.parse((await send(path, body)).slice(4)),
    stored: async () =>
      (await found(logs)).map((it) => [it.line, it.labels, ...it.fields ? [it.fields] : []]),
    [Symbol.asyncDispose]: () => handler.close().then(() => logs.close()),
  };
}

function field(number: number, ...parts: (string | Uint8Array)[]): Uint8Array {
  const out = new ByteWriter();
  out.byte(number << 3 | 2);
  out.prefixed(Buffer.concat(parts.map((part) => Buffer.from(part))));
  return out.view();
}

Deno.test("parseDocumentTime() tells the unit of a number by its size", () => {
  const cases: [value: unknown, nanoseconds?: string][] = [
    [99_999_999],
    [1e8, "100000000000000000"],
    ["1736521200.5", "1736521200500000000"],
    [1e11, "100000000000000000"],
    ["1736521200123.4", "1736521200123400000"],
    [1e14, "100000000000000000"],
    ["1736521200123456789", "1736521200123456789"],
    [1e19],
    [[1e9]],
    ["2025-01-10 16:00:00,000000001+0100", "1736521200000000001"],
    ["2025-13-10T15:00:00Z"],
    ["soon"],
  ];
  for (const [value, expected] of cases) {
    const time = parseDocumentTime(value);
    assertEquals(time && formatNanoseconds(time), expected, `${value}`);
  }
  assertEquals([null, undefined, false, { a: [1] }].map(toText), ["", "", "false", '{"a":[1]}']);
});

Deno.test("toJsonBytes() gives what JSON.stringify() does, at any depth and in several parts", () => {
  const body = {
    a: [1, null, { b: undefined, c: "x".repeat(300_000) }],
    d: { toJSON: () => 2 },
    e: {},
  };
  for (const depth of [0, 1, 5]) assertEquals(`${toJsonBytes(body, depth)}`, JSON.stringify(body));
});

Deno.test("JSON lines name their host, unless the URL names a source or a host", async () => {
  await using it = await setUp();
  const hosts = [
    '{"host":{"name":"h"}}',
    `{"host":"${"x".repeat(256)}","fromhost":"f"}`,
    '{"host":1}',
  ];
  await it.send("/logs/v1/lines", `${hosts.join("\r\n")}\n \nlast`);
  for (const query of ["source=s", "host=u", "app=host&empty="]) {
    await it.send(`/logs/v1/lines?${query}`, hosts[0]);
  }
  const unknown = { source: "unknown" };
  assertEquals(await it.stored(), [
    [hosts[0], { host: "h" }],
    [hosts[1], { host: "f" }],
    [hosts[2], unknown],
    ["last", unknown],
    [hosts[0], { source: "s" }],
    [hosts[0], { host: "u" }],
    [hosts[0], { app: "host", host: "h" }],
  ]);
});

Deno.test("`_bulk` echoes or makes up IDs, and counts also the items that it refuses", async () => {
  await using it = await setUp({ limits: { maxBatchLines: 4 } });
  const item = (target: string) => `{"index":{${target}}}\n{}\n`;
  const body = ['"_id":"x"', '"_id":9007199254740993', '"_index":"b"'].map(item).join("");
  const { errors, items } = await it.json("/a/_bulk", body);
  assertMatch(
    items.map(({ index }: { index: object }) => Object.values(index).slice(0, 2)).join(),
    /^a,x,a,9007199254740993,b,[\da-f]{12}-2$/,
  );
  assertEquals(errors, false);
  assertMatch(await it.send("/_bulk", item("")), /^200 .*"errors":true.*index is missing/);
  assertMatch(
    await it.send("/_bulk", item("").repeat(5)),
    /^413 .*more than 4 lines; see maxBatchLines/,
  );
  assertMatch(await it.send("/a/_bulk", `${item("")}{"index":1}\n{}`), /^400 .*of item \[2\]/);
  assertMatch(await it.send("/a/_bulk", '{"other":{}}\n{}'), /^400 .*of item \[1\]/);
  assertEquals((await it.json("/_cluster/health")).status, "green");
  assertEquals((await it.json("/")).version.build_flavor, "default");
});

Deno.test("Loki's push tells JSON from protobuf by the type, and then by the first byte", async () => {
  await using it = await setUp();
  const json = Buffer.from(`{"streams":[{"stream":{"a":"b"},"values":[["${NS}","json"]]}]}`);
  const entry = field(
    2,
    field(2, "proto"),
    field(3, field(1, "k"), field(2, "v"), field(3, "other")),
    field(4, "other"),
  );
  const stream = (labels: string, ...rest: Uint8Array[]) => field(1, field(1, labels), ...rest);
  const proto = compress(
    Buffer.concat([field(2, "other"), stream("no lines"), stream('{a="b"}', entry, field(3, "x"))]),
  );
  const push = (body: Uint8Array, type?: string) =>
    it.send(PUSH_PATH, body, type ? { "content-type": type } : {});
  const statuses = [
    await push(json, "text/plain"),
    await push(proto, "text/plain"),
    await push(proto),
    await push(json),
    await push(json, "application/x-protobuf"),
  ];
  assertEquals(statuses.map((it) => it.slice(0, 3)), ["204", "204", "204", "400", "400"]);
  assertEquals((await found(it.logs)).map(({ line, fields }) => [line, fields?.k]), [
    ["json", undefined],
    ["proto", "v"],
    ["proto", "v"],
  ]);
  assertMatch(await push(compress(stream("a=b", entry))), /^400 error parsing labels 'a=b'/);
  for (const value of [`["${NS}",1]`, '[1,"a"]', '"a"']) {
    assertMatch(
      await push(
        Buffer.from(`{"streams":[{"stream":{"a":"b"},"values":[${value}]}]}`),
        "application/json",
      ),
      /^400 each value/,
    );
  }
});

Deno.test("An agent's name, lag and clock are listed until it has been silent for 30 seconds", async () => {
  await using it = await setUp();
  const push = (headers: object, values = "") =>
    it.send(PUSH_PATH, `{"streams":[{"stream":{"a":"b"},"values":[${values}]}]}`, headers);
  await push({ [HEADERS.agent]: "c+d%20e", [HEADERS.lagBytes]: "-1" });
  await it.clock.advance(1);
  await push({ [HEADERS.agent]: "b" }, `["${NS}",""]`);
  await push({ [HEADERS.agent]: "b", [HEADERS.lagBytes]: "5", [HEADERS.clockMs]: `${NOW - 9}` });
  await push({});
  assertMatch(await push({ [HEADERS.agent]: "x".repeat(257) }), /^400 .*longer than 256/);
  assertMatch(await push({ [HEADERS.batch]: "x".repeat(129) }), /^400 .*128 ASCII/);
  await it.clock.advance(29_999);
  assertEquals(it.handler.agents(), [
    {
      name: "b",
      address: "",
      isConnected: true,
      lastSeenMs: NOW + 1,
      lines: 1,
      lagBytes: 5,
      clockSkewMs: -10,
    },
    {
      name: "c+d e",
      address: "",
      isConnected: false,
      lastSeenMs: NOW,
      lines: 0,
      lagBytes: 0,
      clockSkewMs: 0,
    },
  ]);
  const shared = [
    { token: "t", agentTokens: { "": "a" } },
    { token: "t", agentTokens: { a: "t" } },
    { password: "p", agentTokens: { a: "p" } },
    { token: "t", agentTokens: { a: "s", b: "s" } },
  ];
  for (const options of shared) {
    assertThrows(
      () => createHandler(it.logs, options as LogHandlerOptions),
      TypeError,
      "of its own",
    );
  }
});

Deno.test("storeSyslog() marks cut messages, and counts those that the store refuses for five seconds", async () => {
  await using it = await setUp({}, { limits: { maxSourceBytesPerSecond: 1 } });
  const message = { ...parseSyslog("<11>text", NOW), address: "192.0.2.1", isCut: true };
  const store = (signal = new AbortController().signal) =>
    storeSyslog(storeOf(it.logs), [message], signal);
  await store();
  assertEquals(await it.stored(), [["text", { input: "syslog", source: "192.0.2.1" }, {
    level: "error",
    facility: "user",
    incomplete: "cut",
  }]]);
  await store(AbortSignal.abort());
  let isDone = false;
  void store().then(() => isDone = true);
  let waits = 0;
  for (await new Promise<void>(immediate); !isDone; waits++) await it.clock.advance(250);
  assertEquals(waits, 19);
  assertObjectMatch(it.logs.stats(), { lines: 1, linesRefused: 2 });
});

Deno.test("Loki's queries take times in several forms, an interval and categories of labels", async () => {
  await using it = await setUp({ limits: { maxLokiLines: 100 } }, { discoverLabels: true });
  const lines = [7200, 3, 2, 1].map((age) => ({
    line: `n=${age}`,
    time: NOW - 1000 * age,
    metadata: { k: "v" },
  }));
  await it.logs.write({ app: "a" }, lines);
  const path = "/loki/api/v1/query_range?query={}", seconds = NOW / 1000;
  const cases = {
    "": "n=1,n=2,n=3",
    "since=3h&limit=2&direction=forward": "n=7200,n=3",
    "interval=2s": "n=1,n=3",
    [`start=${seconds - 2.5}&end=2025-01-10T14:59:59Z`]: "n=2",
    [`end=${seconds - 7000}`]: "n=7200",
    [`end=${seconds + 7000}&since=2s`]: "n=1",
  };
  for (const [parameters, expected] of Object.entries(cases)) {
    const { data, warnings } = await it.json(`${path}&${parameters}`);
    assertEquals([data.result[0].values.map((value: string[]) => value[1]).join(), warnings], [
      expected,
      undefined,
    ], parameters);
  }
  assertMatch(await it.send(`${path}&start=soon`), /^400 .*cannot parse "soon"/);
  assertMatch(await it.send(`${path}&limit=101`), /^400 max entries limit/);
  const text = await it.send(`${path}|logfmt&limit=1`, undefined, {
    "x-loki-response-encoding-flags": "categorize-labels",
  });
  assertEquals(JSON.parse(text.slice(4)).data.result, [{
    stream: { app: "a", service_name: "a" },
    values: [[`${NOW - 1000}000000`, "n=1", {
      structuredMetadata: { detected_level: "unknown", k: "v" },
      parsed: { n: "1" },
    }]],
  }]);
  assertEquals(await it.json("/loki/api/v1/index/stats"), {
    streams: 1,
    chunks: 1,
    entries: 4,
    bytes: 15,
  });
  assertEquals((await it.json("/loki/api/v1/detected_fields?query={}&limit=1")).fields.length, 1);
  assertMatch(await it.send("/loki/api/v1/tail?query={}"), /^501 /);
  assertMatch(await it.send(`/logs/v1/count?from=${seconds - 2}&to=${NOW - 1000}.0`), /"lines":1,/);
  assertMatch(await it.send("/logs/v1/query?query=vector(1)/0"), /"values":\["(?:NaN|Infinity)"\]/);
});

ifAllowed.test("An internal error is logged and counted, and its message stays on the server", async () => {
  const world = surroundings();
  await using it = await setUp({}, world);
  it.logs.count = () => Promise.reject(new Error("a secret"));
  it.logs.search = async function* () {
    yield [];
    throw new Error("a secret");
  };
  assertMatch(await it.send("/logs/v1/count"), /^500 .*internal error; the server's log/);
  assertMatch(await it.send("/logs/v1/search"), /^200 \n.*internal error; the server's log/);
  assertEquals(world.logged.map(({ message }) => message), [
    "cannot handle a request",
    "cannot send a result",
  ]);
  assertMatch(await it.send("/metrics"), /^loki_panic_total 1$/m);
});

const pushOf = (...values) => JSON.stringify({ streams: [{ stream: { job: "a" }, values }] });

Deno.test("a repeated push is stored once, at the same time and after a flush", async () => {
  await using api = await setUp();
  const push = (body, headers) => api.send(PUSH_PATH, body, headers);
  const body = pushOf([NS, "a"], [NS, "b"], [NS, "a"], [NS, "a", { id: "1" }], [
    `${NOW}000001`,
    "a",
  ]);

  assertEquals(await Promise.all([push(body), push(body)]), ["204", "204"]);
  assertEquals([await push(body), api.logs.stats().lines], ["204", 4]);
  await api.logs.flush();
  assertEquals([await push(body), api.logs.stats().lines], ["204", 4]);
  await push(pushOf([NS, "b"], [NS, "c"]));
  assertEquals(api.logs.stats().lines, 5);

  await push(pushOf([NS, "c"], [NS, "c"]), { [HEADERS.batch]: "1" });
  assertEquals(api.logs.stats().lines, 7, "a batch with an ID keeps its equal lines");
});

Deno.test("a pushed line that is an hour ahead gets a 400, and the others are stored", async () => {
  await using api = await setUp();
  const body = pushOf([NS, "now"], [`${NOW + 3_600_000}000000`, "ahead"]);
  assertMatch(await api.send(PUSH_PATH, body), /^400 .*timestamp too new/s);
  assertEquals((await api.stored()).map(([line]) => line), ["now"]);
});
