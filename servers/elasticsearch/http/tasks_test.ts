// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch } from "@std/assert";
import { ManualClock } from "../../../_internal/manual_clock.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { open, startCluster } from "./_test_client.ts";

const COPY = { source: { index: "a", size: 1 }, dest: { index: "b" } };
const SLOWLY = "POST /_reindex?wait_for_completion=false&requests_per_second=1";

Deno.test("a task is throttled, rethrottled and cancelled, and a server closes while one waits", async () => {
  await using api = await open({ clock: new ManualClock() });
  await api.load("a", [{}, {}, {}]);
  const start = async () => {
    const { task } = await api.ok(SLOWLY, COPY);
    await until(
      "a batch",
      async () => (await api.ok(`GET /_tasks/${task}`)).task.status.batches === 1,
    );
    return task;
  };
  const outcomeOf = async (task) =>
    (await api.ok(`GET /_tasks/${task}?wait_for_completion`)).response;
  const first = await start();
  assertEquals((await api.ok("GET /_tasks?group_by=none&actions=*reindex")).tasks.length, 1);
  await api.ok(`POST /_reindex/${first}/_rethrottle?requests_per_second=-1`);
  assertEquals((await outcomeOf(first)).created, 3);
  const second = await start();
  await api.ok(`POST /_tasks/${second}/_cancel`);
  const { updated, canceled } = await outcomeOf(second);
  assertEquals([updated, canceled], [1, "by user request"]);
  assertMatch(await api.error("GET /_tasks/node-0:999"), /^404 resource_not_found/);
  await start();
});

ifAllowed.test("any server reports a task of another, and its error", async () => {
  await using cluster = await startCluster(2);
  const [one, other] = cluster.clients;
  const { task } = await one.ok("POST /none/_update_by_query?wait_for_completion=false");
  const { completed, error } = await other.ok(`GET /_tasks/${task}?wait_for_completion`);
  assertEquals([completed, error.type], [true, "index_not_found_exception"]);
});

ifAllowed.test("pipelines, scripts and closed indexes outlast a restart", async () => {
  using folder = temporaryFolder();
  {
    await using api = await open({ dataDir: folder.path });
    await api.ok("PUT /_ingest/pipeline/p", { processors: [{ script: { id: "s" } }] });
    await api.ok("PUT /_scripts/s", { script: { lang: "painless", source: "ctx.n = 1" } });
    await api.ok("PUT /a", { settings: { default_pipeline: "p" } });
    await api.ok("POST /a/_close");
  }
  await using api = await open({ dataDir: folder.path });
  assertMatch(await api.error("PUT /a/_doc/1", {}), /^400 index_closed/);
  await api.ok("POST /a/_open");
  await api.ok("PUT /a/_doc/1", {});
  assertEquals(await api.ok("GET /a/_source/1"), { n: 1 });
});

Deno.test("pipelines and templates that never end, or name __proto__, do no harm", async () => {
  await using api = await open();
  const put = (processor) => api.error("PUT /_ingest/pipeline/p", { processors: [processor] });
  await put({ pipeline: { name: "p" } });
  assertMatch(await api.error("PUT /a/_doc/1?pipeline=p", {}), /^400.*Cycle/);
  assertMatch(
    await put({ grok: { field: "a", patterns: ["%{A}"], pattern_definitions: { A: "%{A}" } } }),
    /^400.*circular/,
  );
  await put({ set: { field: "__proto__.polluted", value: 1 } });
  await api.ok("PUT /a/_doc/1?pipeline=p", {});
  assertEquals({}.polluted, undefined);
  const source = "{{#l}}".repeat(9) + "{{/l}}".repeat(9);
  const params = { l: Array(50).fill(1) };
  assertMatch(await api.error("POST /_render/template", { source, params }), /^400.*longer/);
});
