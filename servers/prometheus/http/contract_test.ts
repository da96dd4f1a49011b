// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import * as fs from "node:fs";
import { writeAll } from "../../../_internal/net/byte_stream.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { serverContract } from "../../../_internal/testing/server_contract.ts";
import { storeContract } from "../../../_internal/testing/store_contract.ts";
import { systemClock } from "../../../_internal/time.ts";
import { HttpClient } from "../../../web/http_client/mod.ts";
import { formOf, writeBody } from "./_test_client.ts";
import { TimeSeriesServer } from "./server.ts";

/** A value is a series with four characters in each sample. */
const CHARACTERS = 4, START_MS = systemClock.now() - 300_000;
const encoder = new TextEncoder(), decoder = new TextDecoder();

function bodyOf(key, value) {
  const bytes = new Uint8Array(Math.ceil(value.length / CHARACTERS) * CHARACTERS);
  encoder.encodeInto(value, bytes);
  const points = Array.from(new Uint32Array(bytes.buffer), (word, i) => [START_MS + i, word]);
  return writeBody([[["__name__", "stored", "key", key]].concat(points)]);
}

function connect(url, ca, headers = {}) {
  const client = new HttpClient(ca === undefined ? {} : { tls: { caCerts: [ca] } });
  return {
    async put(key, value) {
      const init = { method: "POST", headers, body: bodyOf(key, value) };
      using response = await client.request(`${url}/api/v1/write`, init);
      assertEquals(response.status, 204);
    },
    async get(key) {
      const form = formOf({ query: `stored{key="${key}"}[1h]` });
      using response = await client.request(`${url}/api/v1/query?${form}`, { headers });
      const [series] = (await response.json()).data.result;
      const words = series && Uint32Array.from(series.values, ([, word]) => Number(word));
      return words && decoder.decode(words).replaceAll("\0", "");
    },
    [Symbol.asyncDispose]: () => client.close(),
  };
}

/** Starts a live query and waits for its first event. `second` resolves with the next. */
async function follow({ url }, step) {
  const client = new HttpClient();
  const response = await client.request(`${url}/api/v1/query_live?query=1&step=${step}`);
  let text = "";
  const until = async (events) => {
    while (text.split("event: result").length <= events) {
      const part = await response.read();
      if (part === null) return false;
      text += decoder.decode(part);
    }
    return true;
  };
  await until(1);
  return { second: until(2).finally(() => (response.cancel(), client.close())) };
}

serverContract({
  name: "TimeSeriesServer",
  start: (options) => TimeSeriesServer.start({ log() {}, ...options }),
  connect,
  login: (url, password) =>
    connect(url, undefined, password && { authorization: `Bearer ${password}` }),
  readablePath: "/api/v1/labels",
  smallLimits: { maxBodyBytes: 100_000 },
  async provokeLog({ url }) {
    await using client = connect(url);
    await client.put("greeting", "other").catch(() => {});
  },
  forgery: { path: "/api/v1/write", body: bodyOf("forged", "yes") },
  waitOnServer: async (server) => await (await follow(server, "50ms")).second,
  async startMinute(server) {
    let hasEnded = false;
    (await follow(server, "1m")).second.then((hasCome) => hasEnded = hasCome);
    return () => hasEnded;
  },
  async flood(url, stall) {
    const connection = await dial({ hostname: "127.0.0.1", port: Number(new URL(url).port) });
    const query = formOf({ query: "vector(pi())", start: 1e9, end: 1e9 + 11_000, step: 1 });
    const request = `GET /api/v1/query_range?${query} HTTP/1.1\r\nHost: localhost\r\n\r\n`;
    stall();
    writeAll(connection, encoder.encode(request.repeat(1_500))).catch(() => {});
    return { [Symbol.asyncDispose]: () => Promise.resolve(connection.close()) };
  },
  startOnFolder: (dataDir) => TimeSeriesServer.start({ port: 0, dataDir, log() {} }),
  notApplicable: {
    "stale socket": "it listens on TCP only",
    "digits": "it takes no JSON: labels are text, and values are doubles",
    "failing callbacks": "`log` is its only callback",
  },
});

const READS = [
  "/api/v1/label/text/values",
  "/api/v1/series?match[]=stored",
  "/api/v1/query?query=stored[1h]",
  "/federate?match[]=stored",
];

storeContract({
  name: "TimeSeriesServer",
  fixtures: { folder: new URL("../testdata/folders/server/", import.meta.url), format: 1 },
  async open(dataDir, log) {
    const server = await TimeSeriesServer.start({ port: 0, dataDir, log, admin: true });
    const { db, url } = server, timeMs = START_MS - 12 * 3_600_000;
    const statusOf = async (path) => {
      const response = await fetch(url + path, {
        method: path.includes("admin") ? "POST" : "GET",
        headers: { "accept-encoding": "identity" },
      });
      await response.body.pipeTo(new WritableStream());
      return response.status;
    };
    return {
      // In labels, a value takes its whole size on the heap.
      async put(key, value) {
        const series = value.match(/.{1,15000}/gs).map((text, part) => [
          ["__name__", "stored", "key", key, "part", `${part}`, "text", text],
          [START_MS, 1],
        ]);
        const response = await fetch(`${url}/api/v1/write`, {
          method: "POST",
          body: writeBody(series),
        });
        assertEquals([response.status, await response.text()], [204, ""]);
      },
      async get(key) {
        const parts = await db.series(`stored{key="${key}"}`);
        return parts.sort((a, b) => a.part - b.part).map(({ text }) => text).join("") || undefined;
      },
      isHealthy: async () => await statusOf("/-/healthy") === 200,
      async settle() {
        const labels = { __name__: "old", id: crypto.randomUUID() };
        await db.import([{ labels, timeMs, value: 1 }]);
      },
      async readEverything() {
        assertEquals(await statusOf(READS[0]), 200);
        for (const path of READS.slice(1)) await statusOf(path);
        await statusOf("/api/v1/admin/tsdb/snapshot");
      },
      [Symbol.asyncDispose]: () => server.close(),
    };
  },
  smallHeapMib: 192,
  advice: /prometheus serve --repair/,
  bookkeeping: /groundwork\.json$/,
  failsReads: /chunks\W\d+: /,
  async repair(dataDir) {
    await using _server = await TimeSeriesServer.start({
      port: 0,
      dataDir,
      repair: true,
      log() {},
    });
  },
  tear(folder) {
    const path = `${folder}/wal/${fs.readdirSync(`${folder}/wal`).sort().at(-1)}`;
    fs.appendFileSync(path, fs.readFileSync(path).subarray(0, 13));
    return { path, sizeBytes: 13 };
  },
});
