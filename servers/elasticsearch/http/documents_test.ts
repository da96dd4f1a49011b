// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { gzipSync } from "node:zlib";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { open } from "./_test_client.ts";

const statuses = ({ items }) => items.map((item) => Object.values(item)[0].status);

Deno.test("a document has versions, conditions and the text that was sent", async () => {
  await using api = await open();
  const text = '{"b": 1.0, "a": {"x": 1, "y": [2]}}';
  const { status, body } = await api.send("PUT /notes/_doc/a%2Fb", text);
  assertEquals([status, body._id, body._version, body._seq_no], [201, "a/b", 1, 0]);
  const response = await api.handler(new Request("http://localhost/notes/_source/a%2Fb"));
  assertEquals(await response.text(), text);
  const path = "/notes/_doc/a%2Fb";
  assertEquals((await api.ok(`GET ${path}?_source=a.*&_source_excludes=*.y`))._source, {
    a: { x: 1 },
  });
  assertMatch(await api.error("PUT /notes/_create/a%2Fb", {}), /^409 version_conflict/);
  assertMatch(await api.error(`PUT ${path}?if_seq_no=7&if_primary_term=1`, {}), /^409/);
  assertEquals((await api.ok(`PUT ${path}?if_seq_no=0&if_primary_term=1`, {})).result, "updated");
  assertEquals((await api.ok(`PUT ${path}?version=9&version_type=external`, {}))._version, 9);
  assertEquals((await api.ok(`DELETE ${path}`)).result, "deleted");
  for (const method of ["GET", "HEAD", "DELETE"]) {
    assertEquals((await api.send(`${method} ${path}`)).status, 404);
  }
  assertMatch(await api.error("DELETE /none/_doc/1"), /^404 index_not_found/);
  assertMatch(await api.error("POST /notes/_doc", "{"), /^400 document_parsing/);
  assertMatch(await api.error("POST /notes/_doc", Uint8Array.of(0x22, 0xff)), /^400.*UTF-8/);
});

Deno.test("a write is found after the refresh interval, or at once on request", async () => {
  const clock = new ManualClock();
  await using api = await open({ clock });
  await api.ok("PUT /notes/_doc/1", {});
  assertEquals(await api.ids("notes", {}), "");
  await clock.advance(1_000);
  assertEquals(await api.ids("notes", {}), "1");
  await api.ok("PUT /notes/_doc/2?refresh=wait_for", {});
  assertEquals(await api.ids("notes", {}), "1 2");
});

Deno.test("_update merges objects, upserts, and notices when nothing changes", async () => {
  await using api = await open();
  const update = (body) => api.ok("POST /notes/_update/1?_source", body);
  assertMatch(await api.error("POST /notes/_update/1", { doc: {} }), /^404 document_missing/);
  assertEquals(
    (await update({ doc: { a: 0 }, upsert: { o: { x: 1, l: [1] } } })).result,
    "created",
  );
  assertEquals((await update({ doc: { o: { l: [2] } } })).get._source, { o: { x: 1, l: [2] } });
  assertEquals((await update({ doc: { o: { x: 1 } } })).result, "noop");
  assertEquals((await update({ doc: {}, detect_noop: false }))._version, 3);
  assertMatch(
    await api.error("POST /notes/_update/1", { script: "x" }),
    /^400.*failed to execute script/,
  );
});

Deno.test("_bulk reports each item, and writes nothing of a malformed request", async () => {
  await using api = await open();
  const result = await api.ok("POST /notes/_bulk", [
    ...[{ index: { _id: 1 } }, { n: 1 }, { create: { _id: 1 } }, {}, { index: {} }, { n: "x" }],
    ...[{ update: { _id: 1 } }, { doc: { m: 2 } }, { delete: { _id: 2 } }, {
      index: { _index: "A" },
    }, {}],
  ]);
  assertEquals([result.errors, statuses(result)], [true, [201, 409, 400, 200, 404, 400]]);
  const good = '{"index":{"_id":"new"}}\r\n{}\r\n';
  for (
    const rest of [
      '{"upsert":{}}\n',
      '{"index":{}}\n',
      '{"index":{}}\n{}',
      '{"index":{"x":1}}\n{}\n',
    ]
  ) {
    assertMatch(await api.error("POST /notes/_bulk", good + rest), /^400 illegal_argument/);
  }
  const { docs } = await api.ok("POST /notes/_mget", {
    docs: [{ _id: 1 }, { _id: "new" }, { _id: 1, _index: "x" }],
  });
  assertEquals(docs.map((doc) => doc._source ?? doc.found ?? doc.error.type), [
    { n: 1, m: 2 },
    false,
    "index_not_found_exception",
  ]);
});

Deno.test("_bulk streams a body that is larger than the memory for requests", async () => {
  await using api = await open({ limits: { maxPendingBytes: 5e6, maxBodyBytes: 6e6 } });
  await api.ok("PUT /big", { mappings: { dynamic: false } });
  const lines = (count) => `{"index":{}}\n{"text":"${"x".repeat(1e5)}"}\n`.repeat(count);
  const send = (text) =>
    api.send("POST /big/_bulk", gzipSync(text), { "content-encoding": "gzip" });
  assertEquals(statuses((await send(lines(55))).body), Array(55).fill(201));
  const { status, body } = await send(lines(65));
  assertEquals(status, 413);
  assertStringIncludes(body.error.reason, "the first 42 actions were carried out");
  assertMatch(await api.error("POST /big/_search", " ".repeat(5.5e6)), /^429.*maxPendingBytes/);
  assertEquals(
    (await api.send("POST /big/_bulk", "plain", { "content-encoding": "gzip" })).status,
    400,
  );
});

Deno.test("writes by query work on a snapshot, and report conflicts", async () => {
  await using api = await open();
  await api.ok("PUT /old", { settings: { refresh_interval: -1 }, mappings: { dynamic: false } });
  await api.load("old", [0, 1, 2, 3, 4].map((n) => ({ n, secret: n })));
  await api.ok("PUT /old/_mapping", { properties: { n: { type: "long" } } });
  assertEquals((await api.ok("POST /old/_update_by_query?refresh&scroll_size=2")).updated, 5);
  const query = { range: { n: { gte: 2 } } }, source = { index: "old", query, _source: ["n"] };
  assertEquals(
    (await api.ok("POST /_reindex?refresh", { source, dest: { index: "new" } })).created,
    3,
  );
  assertEquals(await api.ok("GET /new/_source/4"), { n: 4 });
  await api.ok("PUT /old/_doc/3", { n: 0 });
  const { status, body } = await api.send("POST /old/_delete_by_query?refresh", { query });
  assertEquals([status, body.deleted, body.failures[0].id], [409, 2, "3"]);
  assertEquals(await api.ids("old", {}), "0 1 3");
  assertMatch(await api.error("POST /old/_delete_by_query", {}), /query is missing/);
  assertEquals(api.handler.stats().openContexts, 0);
});
