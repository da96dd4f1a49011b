// @ts-nocheck: tests need no type annotations
/** A request that is refused has no effect, and one that does not fit gets 429. */
import { assertEquals, assertMatch, assertRejects } from "@std/assert";
import { join } from "@std/path";
import { MemoryFileSystem } from "../../../_internal/disk/memory_file_system.ts";
import { writeAll } from "../../../_internal/net/byte_stream.ts";
import { dial } from "../../../_internal/net/dial.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { check, followAdvice } from "../_test_store.ts";
import { SearchIndex } from "../search_index.ts";
import { Client, idsOf, open } from "./_test_client.ts";
import { SearchServer } from "./server.ts";

const lines = (count: number, text = "") => `{"index":{}}\n{"text":"${text}"}\n`.repeat(count);
const UNINDEXED = { mappings: { dynamic: false } };

Deno.test("on a full disk no route changes an index, so a repeated _bulk counts once", async () => {
  const query = { match_all: {} };
  for (
    const [line, body] of [
      ["POST /n/_bulk", lines(100)],
      ["PUT /n/_doc/0", { text: "new" }],
      ["DELETE /n/_doc/0"],
      ["POST /n/_update/0", { doc: { added: 1 } }],
      ["POST /n/_delete_by_query", { query }],
      ["POST /n/_update_by_query", { query }],
      ["POST /_reindex", { source: { index: "other" }, dest: { index: "n" } }],
      ["PUT /n/_mapping", { _meta: { a: 1 }, properties: { added: { type: "long" } } }],
    ]
  ) {
    const fileSystem = new MemoryFileSystem();
    await using n = await SearchIndex.open("/n", { fileSystem });
    await using api = await open({ indexes: { n } });
    await api.load("n", [{ text: "old" }]);
    await api.load("other", [{}, {}]);
    const state =
      async () => [(await api.ok("GET /n/_search?version")).hits, await api.ok("GET /n/_mapping")];
    const before = await state();
    fileSystem.fail = ({ name }) => name === "append" ? "short" : undefined;
    assertMatch(await api.text(line, body), /"status":429/, line);
    assertEquals(await state(), before, line);
    fileSystem.fail = undefined;
    await api.ok("POST /n/_bulk?refresh", lines(100));
    assertEquals((await api.ok("GET /n/_count")).count, 101, line);
  }
});

Deno.test("a long _bulk that is refused at its end has written nothing", async () => {
  await using api = await open({ limits: { maxBodyBytes: 6e6 } });
  await api.ok("PUT /n", UNINDEXED);
  const start = lines(50, "x".repeat(1e5));
  for (
    const [end, status] of [['{"inedx":{}}\n{}\n', 400], ['{"update":{"_id":1}}\n{\n', 400], [
      "{",
      400,
    ], [start, 413]]
  ) {
    const body = ReadableStream.from([start, end]).pipeThrough(new TextEncoderStream());
    const init = { method: "POST", body, duplex: "half" };
    assertEquals((await api.handler(new Request("http://localhost/n/_bulk", init))).status, status);
    assertEquals(api.handler.stats().documentsWritten, 0);
  }
});

Deno.test("a change that one of its indexes refuses is made in none", async () => {
  await using given = await SearchIndex.open();
  await using api = await open({ indexes: { given } });
  await api.ok("PUT /a");
  await api.ok("PUT /b/_doc/1", { n: 1 });
  assertMatch(await api.error("PUT /a,b/_mapping", { properties: { n: { type: "ip" } } }), /^400/);
  const actions = [{ add: { index: "a", alias: "live" } }, { remove_index: { index: "given" } }];
  assertMatch(await api.error("POST /_aliases", { actions }), /^400/);
  const { mappings, aliases } = (await api.ok("GET /a")).a;
  assertEquals([mappings, aliases], [{}, {}]);
});

Deno.test("a page beyond maxPendingBytes gets 429, and the scroll stays where it was", async () => {
  await using api = await open({ limits: { maxPendingBytes: 1e6 } });
  await api.ok("PUT /n", UNINDEXED);
  for (const [id, length] of [1, 1, 6e5, 6e5].entries()) {
    await api.ok(`PUT /n/_doc/${id}?refresh`, { text: "x".repeat(length) });
  }
  assertMatch(await api.error("POST /n/_search", {}), /^429 circuit_breaking_exception/);
  const first = await api.ok("POST /n/_search?scroll=1m", { size: 2, sort: "_doc" });
  assertEquals(idsOf(first), "0 1");
  for (const _ of ["first", "again"]) {
    assertMatch(await api.error("POST /_search/scroll", { scroll_id: first._scroll_id }), /^429/);
  }
});

ifAllowed.test("a response counts against maxPendingBytes until its client has it or is gone", async () => {
  await using server = await SearchServer.start({ port: 0, limits: { maxPendingBytes: 4e7 } });
  const api = new Client(server.url);
  await api.ok("PUT /n", UNINDEXED);
  await api.ok("PUT /n/_doc/1", { text: "x".repeat(1e6) });
  const body = JSON.stringify({ ids: Array(36).fill("1") });
  const status = async () => (await api.send("POST /n/_mget", { ids: Array(25).fill("1") })).status;
  {
    const connection = await dial({ hostname: "127.0.0.1", port: server.port });
    using _closer = { [Symbol.dispose]: () => connection.close() };
    const head =
      `POST /n/_mget HTTP/1.1\r\nHost: localhost\r\nContent-Length: ${body.length}\r\n\r\n`;
    await writeAll(connection, new TextEncoder().encode(head + body));
    await connection.read(new Uint8Array(1));
    assertEquals(await status(), 429);
  }
  await until("room", async () => await status() === 200);
});

ifAllowed.test("a server notices the loss of an index's folder, and repairs its state with the aliases", async () => {
  using folder = temporaryFolder();
  const dataDir = folder.path;
  {
    await using api = await open({ dataDir });
    for (const name of ["kept", "lost", "deleted"]) {
      await api.ok(`PUT /${name}`, { aliases: { [`${name}-alias`]: {} } });
    }
    await api.ok("DELETE /deleted");
  }
  Deno.removeSync(join(dataDir, "lost"), { recursive: true });
  {
    await using api = await open({ dataDir });
    assertEquals(await api.ok("GET /_cat/indices?h=index,health"), "kept green\nlost red\n");
    assertMatch(
      await api.error("PUT /lost/_doc/1", {}),
      /^503.*lost.*missing.*check --repair --data/,
    );
  }
  assertEquals(await check("--data", dataDir), false);
  Deno.removeSync(join(dataDir, "_server.json"));
  await followAdvice((await assertRejects(() => open({ dataDir }))).message);
  await using api = await open({ dataDir });
  assertEquals(await api.ok("GET /_cat/aliases?h=alias"), "kept-alias\n");
});

ifAllowed.test("a state that lacks a member is refused, and repaired from its copy", async () => {
  using folder = temporaryFolder();
  const dataDir = folder.path;
  {
    await using api = await open({ dataDir });
    await api.ok("PUT /kept", { aliases: { "kept-alias": {} } });
  }

  const path = join(dataDir, "_server.json");
  const state = JSON.parse(Deno.readTextFileSync(path));
  for (const name of Object.keys(state)) {
    Deno.writeTextFileSync(path, JSON.stringify({ ...state, [name]: undefined }));
    await followAdvice((await assertRejects(() => open({ dataDir }), Error, "is damaged")).message);
    await using api = await open({ dataDir });
    assertEquals(await api.ok("GET /_cat/aliases?h=alias"), "kept-alias\n", name);
  }
});
