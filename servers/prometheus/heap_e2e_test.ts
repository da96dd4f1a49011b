import { assertEquals } from "@std/assert";
import { runWithHeap } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";

/** Runs code with a database on a small heap, which fills sooner than a usual one. */
async function run(source: string, heapMib = 48): Promise<string> {
  using folder = temporaryFolder();
  return await runWithHeap(
    heapMib,
    `
    import { createHandler, TimeSeries } from "${import.meta.resolve("./mod.ts")}";
    const HOUR = 3_600_000, db = await TimeSeries.open(${JSON.stringify(folder.path)});
    const outcome = (promise) => promise.then(() => "ok", (error) => error.code);
    const handler = createHandler(db), statusOf = async (path) => {
      const response = await handler(new Request("http://localhost" + path));
      await response.body.pipeTo(new WritableStream());
      return response.status;
    };
    const indexes = Array.from({ length: 200 }, (_, i) => i);
    const histogram = { count: 200, sum: 1, positive: { indexes, counts: indexes.map(() => 1) } };
    ${source}
    await db.close();`,
  );
}

ifAllowed.test("Series that fill the heap can be queried and written to blocks (soak)", async () => {
  const output = await run(`
    for (const timeMs of [0, 2 * HOUR]) {
      let count = 0;
      try {
        for (;; count++) db.append({ __name__: "m", id: timeMs + "-" + count }, timeMs, 1);
      } catch (error) {
        console.log(error.code, (await db.query("count(m)", { timeMs })).result[0].value === count);
      }
      try {
        db.append({ __name__: "later" }, timeMs + 3.5 * HOUR, 1);
      } catch {
        await db.compact();
      }
    }
    db.append({ __name__: "later" }, 9 * HOUR, 1);
    await db.compact();
    console.log(db.stats().headSeries, db.stats().blocks);`);
  assertEquals(output, "too_many_series true\ntoo_many_series true\n1 2");
});

ifAllowed.test("Queries that outgrow the heap fail, and the next one works", async () => {
  const output = await run(`
    for (let id = 0; id < 1000; id++) db.append({ __name__: "m", id: String(id) }, 0, id + 0.5);
    db.append({ __name__: "h" }, 0, histogram);
    for (const query of ["quantile(0.5, m)", "topk by (id) (1, m)"]) {
      console.log(await outcome(db.queryRange(query, { startMs: 0, endMs: 10_000, stepMs: 1 })));
    }
    for (const query of ["sum_over_time((h * 2)[5m:1ms])", "vector(1)[20m:1ms]", "sum(m)"]) {
      console.log(await outcome(db.query(query, { timeMs: 299_000 })));
    }`);
  assertEquals(output, "execution\n".repeat(4) + "ok");
});

ifAllowed.test("More histograms than fit the heap are imported, and read in parts (soak)", async () => {
  const output = await run(`
    console.log(await db.import((function* () {
      for (let timeMs = 1; timeMs <= 20_000; timeMs++) yield { labels: { __name__: "h" }, timeMs, value: histogram };
    })()));
    for (const range of ["1m", "1s"]) {
      console.log(await outcome(db.query("count_over_time(h[" + range + "])", { timeMs: 20_000 })));
    }`);
  assertEquals(output, "20000\nfull\nok");
});

ifAllowed.test("A read of histograms stops in time in the pause after a slow collection", async () => {
  const output = await run(
    `
    const memory = await import("${import.meta.resolve("../../_internal/memory.ts")}");
    const { systemClock } = await import("${import.meta.resolve("../../_internal/time.ts")}");
    for (let timeMs = 1; timeMs <= 6000; timeMs++) db.append({ __name__: "h" }, timeMs, histogram);

    // Other data fills 71 % of the heap. The guard collects, and its pause never ends.
    memory.collectGarbage();
    const ballastMib = (memory.heapLimitBytes() * 0.71 - memory.heapUsedBytes()) / 2 ** 20;
    globalThis.ballast = Array.from({ length: ballastMib }, () => Array(2 ** 17).fill(0.5));
    memory.heapGuard.excessBytes(2 ** 20 * 8);
    systemClock.monotonic = () => 0;

    // All samples would take it to 80 %, where V8 aborts if its collections are slow.
    for (const range of ["1m", "100ms"]) {
      console.log(await outcome(db.query("count_over_time(h[" + range + "])", { timeMs: 6000 })));
    }`,
    112,
  );
  assertEquals(output, "full\nok");
});

ifAllowed.test("Reads of long labels that outgrow the heap fail, in the head and in blocks (soak)", async () => {
  const output = await run(`
    const labels = (id) => ({ __name__: "m", id: id + "€".repeat(8000) });
    for (let block = 1; block <= 20; block++) {
      const timeMs = Date.now() - 2 * HOUR * block;
      await db.import(Array.from({ length: 100 }, (_, id) => ({ labels: labels(block + "-" + id), timeMs, value: 1 })));
    }
    console.log(await statusOf("/api/v1/labels"), await statusOf("/api/v1/label/id/values"));
    await outcome((async () => {
      for (let id = 0;; id++) db.append(labels(id), Date.now(), 1);
    })());
    console.log(await statusOf("/federate?match[]=m"));`);
  assertEquals(output, "200 503\n503");
});
