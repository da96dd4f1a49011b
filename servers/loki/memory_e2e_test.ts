import { assertEquals, assertMatch } from "@std/assert";
import { runWithHeap } from "../../_internal/testing/deno.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";

/** Each has 2 MB. The soak test writes more than the heap holds. */
const BATCHES = IS_SOAK ? 80 : 14;
const SET_UP = `import { createHandler, LogStore } from "${import.meta.resolve("./mod.ts")}";
  await using logs = await LogStore.open(undefined, { limits: { maxSourceBytesPerSecond: Infinity } });`;

ifAllowed.test("with a heap of 128 MB, lines are written and searched beside a reader that has stopped (soak)", async () => {
  const output = await runWithHeap(
    128,
    `${SET_UP}
    const stalled = logs.tail();
    await stalled.next();
    const padding = "x".repeat(400);
    for (let batch = 0; batch < ${BATCHES}; batch++) {
      await logs.write({ source: "web-" + batch % 4 }, Array.from({ length: 5000 }, (_, i) => [i, padding].join(" ")));
    }
    let lines = 0;
    for await (const events of logs.search()) lines += events.length;
    const around = (await Array.fromAsync(logs.search({ pattern: "^4999 ", before: 1 }))).flat();
    console.log(lines, around.length, (await stalled.next()).value.some(({ type }) => type === "missed"));`,
  );
  assertEquals(output.trim(), `${5_000 * BATCHES} ${2 * BATCHES} true`);
});

ifAllowed.test("the few lines that a search finds do not keep their chunks in memory", async () => {
  const output = await runWithHeap(
    128,
    `${SET_UP}
    const { collectGarbage, heapUsedBytes } = await import("${
      import.meta.resolve("../../_internal/memory.ts")
    }");
    for (let batch = 0; batch < 8; batch++) {
      await logs.write({ source: "web" }, Array.from({ length: 5000 }, (_, i) => [i, "x".repeat(400)].join(" ")));
    }
    await logs.flush();
    collectGarbage();
    const emptyBytes = heapUsedBytes(), found = [];
    for (const context of [{}, { before: 1 }, { after: 1 }]) {
      found.push((await Array.fromAsync(logs.search({ pattern: "^\\\\d?998 ", ...context }))).flat());
      collectGarbage();
      console.log(found.at(-1).length, heapUsedBytes() - emptyBytes < 8 * 2 ** 20);
    }`,
  );
  assertEquals(output.trim(), "40 true\n80 true\n80 true");
});

ifAllowed.test("with a heap of 128 MB, small bodies that would fill it are refused", async () => {
  const output = await runWithHeap(
    128,
    `${SET_UP}
    const handler = createHandler(logs), statuses = [];
    const post = async (path, start, item, end) => {
      const body = Buffer.concat([Buffer.from(start), Buffer.alloc(item.length * Math.floor(7e6 / item.length), item), Buffer.from(end)]);
      const init = { method: "POST", headers: { "content-type": "application/json" }, body };
      statuses.push((await handler(new Request("http://localhost" + path, init))).status);
    };
    await post("/loki/api/v1/push", '{"streams":[', "{},", "{}]}");
    await post("/logs/v1/lines", "", "a\\n", "");
    await post("/a/_bulk", "", '{"index":{}}\\n1\\n', "");
    await post("/v1/logs", '{"resourceLogs":[', "[", "");
    await logs.write({ source: "web" }, ["alive"]);
    console.log(statuses.join(" "), logs.stats().lines);`,
  );
  assertEquals(output.trim(), "413 413 413 413 1");
});

ifAllowed.test("with a heap of 128 MB, a batch that is too long for it is told so", async () => {
  const output = await runWithHeap(
    128,
    `${SET_UP}
    const init = { method: "POST", body: "a\\n".repeat(70_000) };
    console.log(await (await createHandler(logs)(new Request("http://localhost/logs/v1/lines", init))).text());`,
  );
  assertMatch(output, /more than 65536 lines; the server's heap .* --max-old-space-size/);
});

ifAllowed.test("with a heap of 64 MB, chunks that all overlap are read in order, or refused (soak)", async () => {
  const output = await runWithHeap(
    64,
    `${SET_UP}
    const padding = "€" + "x".repeat(20_000), startMs = Date.now() - 600_000;
    for (let host = 0; host < 40; host++) {
      const lines = Array.from({ length: 40 }, (_, i) => ({ line: 40 * i + host + padding, time: startMs + i }));
      await logs.write({ source: "web-" + host }, lines);
    }
    await logs.flush();
    const numbersOf = async (search) => {
      const numbers = [];
      for await (const events of search) numbers.push(...events.map(({ line }) => parseInt(line)));
      return numbers;
    };
    const stalled = logs.search({ limit: 400 }), { value: first } = await stalled.next();
    const newest = await numbersOf(logs.search({ newestFirst: true, text: "€x", limit: 200 }));
    const rest = await numbersOf(stalled), handler = createHandler(logs);
    console.log(newest.filter((n, i) => n === 1599 - i).length, first.length + rest.filter((n, i) => n === first.length + i).length);
    for (const limit of [100, 100_000]) {
      console.log((await handler(new Request("http://localhost/loki/api/v1/query_range?query={}&limit=" + limit))).status);
    }`,
  );
  assertEquals(output, "200 400\n200\n503");
});
