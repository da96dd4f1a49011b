import { assertEquals } from "@std/assert";
import * as fs from "node:fs";
import { writeAll } from "../../../_internal/net/byte_stream.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { serverContract } from "../../../_internal/testing/server_contract.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { storeContract } from "../../../_internal/testing/store_contract.ts";
import { texts } from "../_test_helpers.ts";
import { LogClient, LogServer } from "../mod.ts";

async function connect(url: string, ca?: string, token?: string) {
  const client = await LogClient.connect(url, {
    ...ca && { tls: { caCerts: [ca] } },
    ...token && { token },
  });
  return {
    put: (key: string, value: string) => client.write({ source: key }, [value]),
    get: async (key: string) =>
      (await texts(client, { source: key, newestFirst: true, limit: 1 }))[0],
    [Symbol.asyncDispose]: () => client.close(),
  };
}

serverContract({
  name: "LogServer",
  start: (options) =>
    LogServer.start({ log() {}, retentionMsBySource: { brief: 60_000 }, ...options }),
  connect,
  login: (url, password) => connect(url, undefined, password),
  readablePath: "/loki/api/v1/labels",
  smallLimits: { maxBodyBytes: 100_000 },
  provokeLog: ({ store }) => store.write({}, ["no labels"]).catch(() => {}),
  forgery: { path: "/logs/v1/lines?source=forged", body: "yes" },
  async startMinute({ store }) {
    await store.write({ source: "brief" }, ["line"]);
    return async () => (await store.count()).lines === 0;
  },
  async flood(url, stall) {
    await using client = await LogClient.connect(url);
    await client.write({ source: "large" }, ["x".repeat(2 ** 20)]);
    const connection = await dial({ hostname: "127.0.0.1", port: Number(new URL(url).port) });
    const request = "GET /logs/v1/search HTTP/1.1\r\nHost: localhost\r\n\r\n";
    stall();
    writeAll(connection, new TextEncoder().encode(request.repeat(600))).catch(() => {});
    return { [Symbol.asyncDispose]: () => Promise.resolve(connection.close()) };
  },
  startOnFolder: (dataDir) => LogServer.start({ port: 0, dataDir, log() {} }),
  async echoJson({ url }, json) {
    const members = [...json.matchAll(/"(\w+)":([^,}]+)/g)], nowNs = `${Date.now()}000001`;
    // OpenTelemetry's numbers are 64-bit integers or doubles, so a decimal's zeros need a string.
    const values = members.map(([, key, text]) =>
      `{"key":"${key}","value":${
        text!.includes(".") ? `{"stringValue":"${text}"}` : `{"intValue":${text}}`
      }}`
    );
    const otlp = (record: string) =>
      `{"resourceLogs":[{"scopeLogs":[{"logRecords":[${record}]}]}]}`;
    const bodies: [path: string, body: string][] = [
      ["/logs/v1/lines", json],
      ["/a/_bulk", `{"index":{}}\n${json}\n`],
      ["/loki/api/v1/push", `{"streams":[{"stream":${json},"values":[["${nowNs}","labels"]]}]}`],
      [
        "/loki/api/v1/push",
        `{"streams":[{"stream":{"a":"b"},"values":[["${nowNs}","",${json}]]}]}`,
      ],
      ["/v1/logs", otlp(`{"attributes":[${values}]}`)],
      ["/v1/logs", otlp(`{"body":{"kvlistValue":{"values":[${values}]}}}`)],
    ];
    for (const [path, body] of bodies) {
      const headers = { "content-type": "application/json" };
      await (await fetch(url + path, { method: "POST", headers, body })).text();
    }
    const search = async (query: string) =>
      (await (await fetch(`${url}/logs/v1/search?${new URLSearchParams({ query })}`)).text())
        .split("\n").filter((line) => line.startsWith('{"type":"line"'));
    const template = "{{ (fromJson __line__).id }} {{ (fromJson __line__).low }} {{ .price }}";
    const echoes = [
      ...await search("{}"),
      ...await search(
        `{index="a"} | json price | line_format "${template}"`,
      ),
    ];
    assertEquals(echoes.length, bodies.length + 1);
    return echoes;
  },
  notApplicable: {
    "failing callbacks": "`log` is its only callback",
    "stale socket": "it listens on TCP only",
    "fake timers": "no request waits for a timer",
  },
});

const READS = [
  "/logs/v1/search?format=raw",
  ...IS_SOAK
    ? [
      "/logs/v1/search?pattern=^1499&before=1000",
      "/logs/v1/facets",
      "/logs/v1/query?query=bytes_over_time({}[2d])",
    ]
    : [],
  "/loki/api/v1/query_range?query={}&limit=100000&since=48h",
];

storeContract({
  name: "LogServer",
  fixtures: { folder: new URL("../testdata/folders/server/", import.meta.url), format: 1 },
  async open(dataDir, log) {
    const limits = { maxSourceBytesPerSecond: Infinity };
    const server = await LogServer.start({ port: 0, dataDir, log, limits });
    const { store, url } = server;
    const statusOf = async (path: string) => {
      const response = await fetch(url + path);
      await response.body!.pipeTo(new WritableStream());
      return response.status;
    };
    return {
      // With one time for all lines, all chunks overlap.
      put: (source, line) => store.write({ source }, [{ line, time: "today" }]),
      get: async (source) => (await texts(store, { source }))[0],
      isHealthy: async () => await statusOf("/ready") === 200,
      settle: () => store.flush(),
      async readEverything() {
        assertEquals(await statusOf(READS[0]!), 200);
        for (const path of READS.slice(1)) await statusOf(path);
      },
      [Symbol.asyncDispose]: () => server.close(),
    };
  },
  smallHeapMib: 192,
  smallValueLength: 30_000,
  advice: /loki serve --repair/,
  bookkeeping: /^FORMAT$/,
  failsReads: /are missing: .*\.seg is damaged/,
  repair: async (dataDir) =>
    (await LogServer.start({ port: 0, dataDir, repair: true, log() {} })).close(),
  tear(folder) {
    const path = `${folder}/${fs.readdirSync(folder).find((name) => name.endsWith(".wal"))}`;
    fs.appendFileSync(path, fs.readFileSync(path).subarray(0, 13));
    return { path, sizeBytes: 13 };
  },
});
