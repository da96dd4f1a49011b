import { assertEquals } from "@std/assert";
import { join } from "@std/path";
import type { Log } from "../../../_internal/log.ts";
import { writeAll } from "../../../_internal/net/byte_stream.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { serverContract } from "../../../_internal/testing/server_contract.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { storeContract } from "../../../_internal/testing/store_contract.ts";
import { sleep } from "../../../_internal/time.ts";
import { HttpClient } from "../../../web/http_client/mod.ts";
import { check, followAdvice, tearLog } from "../_test_store.ts";
import { SearchError } from "../errors.ts";
import { SearchIndex } from "../search_index.ts";
import { Client } from "./_test_client.ts";
import { SearchServer } from "./server.ts";

function connect(url: string, ca?: string, password?: string) {
  const headers = password ? { authorization: `Bearer ${password}` } : {};
  const client = new HttpClient(ca ? { tls: { caCerts: [ca] } } : {});
  const send = async (method: string, path: string, body?: object) => {
    const init = { method, headers, body: JSON.stringify(body) };
    using response = await client.request(url + path, init);
    const text = new TextDecoder().decode(await response.bytes());
    if (response.status >= 400 && response.status !== 404) throw new Error(text);
    return JSON.parse(text);
  };
  return {
    send,
    put: (key: string, value: string) => send("PUT", `/notes/_doc/${key}?refresh`, { value }),
    get: async (key: string) => (await send("GET", `/notes/_doc/${key}`))._source?.value,
    [Symbol.asyncDispose]: () => client.close(),
  };
}

async function openPointInTime(server: SearchServer, keepAlive: string) {
  await using client = connect(server.url);
  await client.put("greeting", "hello");
  await client.send("POST", `/notes/_pit?keep_alive=${keepAlive}`);
  return () => server.stats().openContexts === 0;
}

serverContract({
  name: "SearchServer",
  start: (options) => SearchServer.start(options),
  connect,
  login: (url, password) => connect(url, undefined, password),
  readablePath: "/_cat/indices",
  refusesLinks: true,
  smallLimits: { maxBodyBytes: 100_000 },
  forgery: { path: "/notes/_doc/forged", body: '{"value":"yes"}', contentType: "application/json" },
  async waitOnServer(server) {
    for (const hasEnded = await openPointInTime(server, "50ms"); !hasEnded();) await sleep(10);
  },
  startMinute: (server) => openPointInTime(server, "1m"),
  async flood(url, stall) {
    await using client = connect(url);
    await client.put("large", " ".repeat(400_000));
    const connection = await dial({ hostname: "127.0.0.1", port: Number(new URL(url).port) });
    const request = "GET /notes/_doc/large HTTP/1.1\r\nHost: localhost\r\n\r\n";
    stall();
    writeAll(connection, new TextEncoder().encode(request.repeat(1_500))).catch(() => {});
    return { [Symbol.asyncDispose]: () => Promise.resolve(connection.close()) };
  },
  startOnFolder: (dataDir) => SearchServer.start({ port: 0, dataDir, log() {} }),
  async echoJson(server, json) {
    const api = new Client(server.url);
    await api.ok("PUT /n/_doc/1", json);
    const updated = await api.text("POST /n/_update/1?_source&refresh", { doc: { other: 1 } });
    await api.ok("POST /n/_update_by_query?refresh", {});
    const source = { index: "n", _source: { excludes: ["other"] } };
    await api.ok("POST /_reindex", { source, dest: { index: "copy" } });
    const upsert = `{"update":{"_id":"2","_source":true}}\n{"doc":${json},"doc_as_upsert":true}\n`;
    return [
      updated,
      await api.text("POST /n/_bulk", upsert),
      await api.text("GET /copy/_doc/1?pretty"),
      await api.text("GET /n/_source/1?_source=id,low,price"),
      await api.text("POST /n/_mget?_source_excludes=other", { ids: ["1"] }),
      await api.text("GET /n/_search?filter_path=hits.hits._source"),
      await api.text("POST /n/_search", { size: 0, aggs: { top: { top_hits: {} } } }),
    ];
  },
  async withFailingCallbacks(fail) {
    await using notes = await SearchIndex.open(undefined, { dynamicField: fail as never });
    await using server = await SearchServer.start({ port: 0, indexes: { notes }, log: fail });
    const api = new Client(server.url);
    return [
      await api.text("PUT /notes/_doc/1", { value: 1 }),
      await api.text("POST /notes/_bulk", [{ index: {} }, { value: "text" }]),
    ];
  },
  notApplicable: { "stale socket": "it listens on TCP only" },
});

async function readEverything(url: string): Promise<void> {
  const api = new Client(url);
  /** Returns the status, without keeping the response. */
  const statusOf = async (path: string, json: object | string) => {
    const body = typeof json === "string" ? json : JSON.stringify(json);
    const response = await fetch(url + path, { method: "POST", body });
    await response.body!.pipeTo(new WritableStream());
    return response.status;
  };
  await api.ok("POST /notes/_refresh");
  const size = 10_000;
  // These alone are more than the heap has room for.
  const count = IS_SOAK ? 6_000 : 600;
  const top = { top_hits: { size: 100 } };
  const aggs = Object.fromEntries(Array.from({ length: 40 }, (_, name) => [name, top]));
  for (
    const [path, json, status] of [
      ["/notes/_search", { size }, 429],
      ["/notes/_search?scroll=1s", { size }, 429],
      ["/notes/_search", { aggs }, 429],
      ["/notes/_search?pretty", { size: count / 2 }, 429],
      ["/notes/_search", { size: count, _source: ["title"] }, 200],
      ["/notes/_msearch", `{}\n{"size":${count / 10}}\n`.repeat(10), 200],
      ["/notes/_mget", { ids: Array.from({ length: count }, (_, at) => `key${at}`) }, 200],
    ] as const
  ) {
    assertEquals(
      await statusOf(path, json),
      status,
      `${path} ${JSON.stringify(json).slice(0, 40)}`,
    );
  }
  await api.ok("PUT /copy", { mappings: { dynamic: false } });
  const copy = { source: { index: "notes", size }, dest: { index: "copy" }, max_docs: count };
  assertEquals((await api.ok("POST /_reindex?refresh", copy)).created, count);
  const query = { match_all: {} };
  assertEquals(
    (await api.ok(`POST /copy/_delete_by_query?scroll_size=${size}`, { query })).deleted,
    count,
  );
}

async function openStore(dataDir: string, log: Log) {
  const server = await SearchServer.start({ port: 0, dataDir, log });
  const client = connect(server.url);
  const close = () => client[Symbol.asyncDispose]().then(() => server.close());
  // An index that cannot be opened fails its own requests, and the server goes on with the others.
  const { error } = await client.send("GET", "/notes/_doc/any").catch((error) =>
    JSON.parse(error.message)
  );
  if (error?.type === "no_shard_available_action_exception") {
    await close();
    throw new SearchError("corrupt", error.reason);
  }
  if (error !== undefined) await client.send("PUT", "/notes", { mappings: { dynamic: false } });
  let lastSequence = -1;
  return {
    async put(key: string, value: string) {
      lastSequence = (await client.send("PUT", `/notes/_doc/${key}`, { value }))._seq_no;
    },
    position: () => lastSequence + 1,
    get: client.get,
    isHealthy: async () => (await client.send("GET", "/_cluster/health")).status === "green",
    readEverything: () => readEverything(server.url),
    [Symbol.asyncDispose]: close,
  };
}

storeContract({
  name: "SearchServer",
  fixtures: { folder: new URL("../testdata/folders/server/", import.meta.url), format: 1 },
  open: openStore,
  advice: /search check --repair --(?:data|index)/,
  bookkeeping: /manifest(\.copy)?$|\.json$/,
  repair: (_, refusal) => followAdvice(refusal),
  verify: (folder) => check("--data", folder),
  tear: (folder) => tearLog(join(folder, "notes")),
  smallHeapMib: 160,
});
