import { assert, assertEquals, assertRejects } from "@std/assert";
import { Buffer } from "node:buffer";
import { join } from "@std/path";
import { gunzipSync } from "node:zlib";
import { writeAll } from "../../../_internal/net/byte_stream.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { serve } from "../../../web/server/mod.ts";
import { connectWebSocket } from "../../../web/websocket/mod.ts";
import {
  found,
  linesIn,
  NOW,
  numbered,
  openStore,
  readUntil,
  surroundings,
  texts,
} from "../_test_helpers.ts";
import { createHandler, LogClient, LogsError, LogServer } from "../mod.ts";

ifAllowed.test("`LogClient` gives the results that the store gives", async () => {
  await using server = await LogServer.start({
    port: 0,
    token: "secret",
    admin: true,
    ...surroundings(),
  });
  await using client = await LogClient.connect(`127.0.0.1:${server.port}`, { token: "secret" });
  const { store } = server, filter = { source: ["web-*", "db"], from: new Date(1e9), to: NOW + 1 };
  await client.write(
    { source: "web-01" },
    numbered(300).map((line) => ({ line: `é\n${line}`, time: NOW, metadata: { a: "b" } })),
  );
  const lines = await found(client, filter), { id } = lines[5]!;
  assertEquals(JSON.stringify(lines), JSON.stringify(await found(store, filter)));
  for (const method of ["count", "histogram", "facets", "patterns"] as const) {
    assertEquals(await client[method](filter), await store[method](filter));
  }
  assertEquals(await client.context(id, { before: 1 }), await store.context(id, { before: 1 }));
  assertEquals((await client.query("sum(rate({}[1m])) * 1e308 * 1e308")).series[0]!.values, [
    Infinity,
  ]);
  assertEquals([await client.delete({ text: "line 299" }), (await client.stats()).lines], [{
    lines: 1,
  }, 299]);
  await assertRejects(() => texts(client, { pattern: "(" }), LogsError, "not a regular expression");
  await using stranger = await LogClient.connect(server.url);
  assertEquals((await assertRejects(() => stranger.count(), LogsError)).code, "unauthorized");
  await server.close();
  assertEquals(
    (await assertRejects(() => LogClient.connect(server.url), LogsError)).code,
    "unavailable",
  );
});

/** Serves a store, and cuts each response to a tail or a search off after some bytes. */
async function serveUnreliably(limitBytes: number) {
  const logs = await openStore(), handler = createHandler(logs), faults = { refusesCursors: false };
  const server = serve({ port: 0, hostname: "127.0.0.1", log() {} }, async (request, info) => {
    if (faults.refusesCursors && request.url.includes("cursor=")) {
      return new Response(null, { status: 502 });
    }
    const response = await handler(request, info);
    let left = limitBytes;
    const cutter = new TransformStream<Uint8Array, Uint8Array>({
      transform(part, output) {
        output.enqueue(part.subarray(0, left));
        if ((left -= part.length) <= 0) output.terminate();
      },
    });
    return new Response(response.body?.pipeThrough(cutter), response);
  });
  const client = await LogClient.connect(server.url);
  const close = async () => {
    await Promise.all([client.close(), handler.close()]);
    await server.close();
    await logs.close();
  };
  return { logs, client, faults, [Symbol.asyncDispose]: close };
}

ifAllowed.test("`LogClient.tail()` reconnects in the history and in the live part, with no line lost or doubled", async () => {
  await using it = await serveUnreliably(500_000);
  const lines = numbered(1_600).map((line) => line.padEnd(1_000));
  await it.logs.write({ source: "a" }, lines.slice(0, 800));
  const tail = it.client.tail({ last: 700 }), history = await readUntil(tail, lines[799]!);
  await it.logs.write({ source: "a" }, lines.slice(800).map((line) => ({ line, time: "1h ago" })));
  const live = await readUntil(tail, lines[1_599]!);
  await tail.return();
  assertEquals(linesIn([...history, ...live]).map((line) => line.trim()), numbered(1_500, 100));
  assert([history, live].every((events) => events.some(({ type }) => type === "warning")));
});

ifAllowed.test("`LogClient.search()` asks for the rest of a broken response, and never ends early in silence", async () => {
  await using it = await serveUnreliably(2_000);
  await it.logs.write({ source: "a" }, numbered(50));
  assertEquals(
    await texts(it.client, { limit: 40, newestFirst: true }),
    numbered(40, 10).reverse(),
  );
  await assertRejects(() => texts(it.client, { before: 1 }), LogsError, "ended early");
});

ifAllowed.test("`LogClient.export()` goes on after a failure, and the file appears when it is whole", async () => {
  using folder = temporaryFolder();
  await using it = await serveUnreliably(5_500_000);
  const lines = numbered(800).map((line) => line.padEnd(10_000)),
    path = join(folder.path, "my logs.gz");
  await it.logs.write({ source: "a" }, lines);
  it.faults.refusesCursors = true;
  const names = () => [...Deno.readDirSync(folder.path)].map(({ name }) => name).sort();
  assertEquals(
    (await assertRejects(() => it.client.export(path, { format: "raw" }), LogsError)).code,
    "unavailable",
  );
  assertEquals(names(), ["my logs.gz.partial", "my logs.gz.resume"]);
  it.faults.refusesCursors = false;
  Deno.writeTextFileSync(`${path}.partial`, "half a piece", { append: true });
  const result = await it.client.export(path, { format: "raw" });
  assertEquals([result.lines, result.sizeBytes, result.resumedLines > 400, names()], [
    800,
    Deno.statSync(path).size,
    true,
    ["my logs.gz"],
  ]);
  assert(gunzipSync(Deno.readFileSync(path)).toString() === `${lines.join("\n")}\n`);
  assertEquals((await it.client.export(path, { source: "nobody" })).lines, 0);
  assertEquals(gunzipSync(Deno.readFileSync(path)).length, 0);
  await assertRejects(() => it.client.export(folder.path), LogsError, "not a regular file");
});

ifAllowed.test("`LogServer` tails by WebSocket as Loki does, and takes syslog", async () => {
  await using server = await LogServer.start({ port: 0, syslogPort: 0, ...surroundings() });
  await server.store.write({ app: "sshd" }, ["old", "recent"]);
  await using socket = await connectWebSocket(
    `${server.url}/loki/api/v1/tail?limit=1&query=${encodeURIComponent('{app="sshd"}')}`,
  );
  const next = async () => JSON.parse(await socket.receive() as string);
  assertEquals(await next(), {
    streams: [{ stream: { app: "sshd" }, values: [[`${NOW}000000`, "recent"]] }],
  });
  const connection = await dial({ hostname: "127.0.0.1", port: server.syslogPort! });
  await writeAll(
    connection,
    Buffer.from("<35>1 2025-01-10T14:00:00.5Z web-01 sshd 7 - - refused\n"),
  );
  connection.close();
  assertEquals((await next()).streams, [{
    stream: {
      app: "sshd",
      facility: "auth",
      input: "syslog",
      level: "error",
      pid: "7",
      source: "web-01",
    },
    values: [[`${NOW - 3_599_500}000000`, "refused"]],
  }]);
  const [{ code }] = await Promise.all([socket.closed, socket.receive(), server.close()]);
  assertEquals([code, server.stats().tails], [1001, 0]);
});

ifAllowed.test("an alert fires after `forMs` and resolves, and a webhook that was down hears of both", async () => {
  const { clock, log } = surroundings(), heard: string[] = [];
  let status = 500;
  await using hook = serve({ port: 0, hostname: "127.0.0.1" }, async (request) => {
    const { alerts } = await request.json();
    if (status === 200) {
      for (const { status, labels } of alerts) heard.push(`${status} ${Object.values(labels)}`);
    }
    return new Response(null, { status });
  });
  const rule = {
    name: "Errors",
    query: 'sum by (source) (count_over_time({} |= "ERROR" [5s])) > 1',
    webhook: hook.url,
    intervalMs: 1_000,
    forMs: 2_000,
  };
  await using server = await LogServer.start({ port: 0, clock, log, alerts: [rule] });
  await using client = await LogClient.connect(server.url);
  await server.store.write({ source: "web" }, ["ERROR", "ERROR"]);
  const state = async () => (await client.alerts())[0]!;
  await clock.advance(1_000);
  await until("pending", async () => (await state()).state === "pending");
  await clock.advance(1_000);
  assertEquals((await state()).state, "pending");
  await until("firing", async () => {
    await server.store.write({ source: "web" }, ["ERROR", "ERROR"]);
    return (await state()).state === "firing" || await clock.advance(1_000);
  });
  await until(
    "a failure",
    async () => (await state()).error === "the webhook responded with 500",
  );
  status = 200;
  await until("both notices", () => clock.advance(1_000).then(() => heard.length >= 2));
  assertEquals(heard, ["firing Errors,web", "resolved Errors,web"]);
  await assertRejects(
    () => LogServer.start({ port: 0, alerts: [{ ...rule, query: "{}" }] }),
    LogsError,
    "takes a metric query",
  );
  await assertRejects(
    () => LogServer.start({ port: 0, alerts: [{ ...rule, for: "5m" } as never] }),
    TypeError,
    "forMs",
  );
});
