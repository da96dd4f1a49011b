// @ts-nocheck: tests need no type annotations
/** A monitor on a manual clock, with servers for it to talk to. */
import { ManualClock } from "../../_internal/manual_clock.ts";
import { until } from "../../_internal/testing/until.ts";
import { serve } from "../../web/server/mod.ts";
import { formatLabels, toLabelList } from "../series/internal.ts";
import { Monitor } from "./monitor.ts";
import { TimeSeries } from "./time_series.ts";

export const START_MS = 1_700_000_000_000;

/** A server whose `respond` can be replaced, and that keeps its requests. */
export function mockServer(respond = () => new Response("")) {
  const mock = { respond, requests: [] };
  const server = serve({ port: 0 }, async (request) => {
    const { method, headers } = request, url = new URL(request.url);
    mock.requests.push({ method, url, headers: new Headers(headers), body: await request.text() });
    return await mock.respond(request);
  });
  return Object.assign(mock, {
    address: `127.0.0.1:${server.port}`,
    [Symbol.asyncDispose]: () => server[Symbol.asyncDispose](),
  });
}

export function tempFolder() {
  // With a space in its name, as people's folders have.
  const path = Deno.makeTempDirSync({ prefix: "groundwork monitor-" });
  return {
    path,
    write: (name, text) => (Deno.writeTextFileSync(`${path}/${name}`, text), `${path}/${name}`),
    [Symbol.dispose]: () => Deno.removeSync(path, { recursive: true }),
  };
}

/** All jobs and groups must have the interval of `step()`, ten seconds by default. */
export async function startMonitor(options, { path, startMs = START_MS, ...dbOptions } = {}) {
  const clock = new ManualClock(startMs), logs = [];
  const db = await TimeSeries.open(path, { clock, log: (it) => logs.push(it), ...dbOptions });
  const monitor = await Monitor.start(db, options).catch(async (error) => {
    await db.close();
    throw error;
  });
  const lastRuns = () => [
    ...monitor.targets().activeTargets.map((it) => it.lastScrape),
    ...monitor.rules().groups.map((it) => it.lastEvaluation),
  ];
  return {
    clock,
    db,
    logs,
    monitor,
    /** Lets each target and group run once for each of `count` intervals. */
    async step(count = 1, intervalMs = 10_000) {
      for (let i = 0; i < count; i++) {
        const beforeMs = clock.now();
        await clock.advance(intervalMs);
        await until(() => lastRuns().every((time) => Date.parse(time) > beforeMs));
      }
    },
    /** The value of each series of an instant query. */
    async values(query, timeMs) {
      const { result } = await db.query(query, { timeMs });
      return Object.fromEntries(
        result.map((it) => [formatLabels(toLabelList(it.labels)), it.value]),
      );
    },
    async [Symbol.asyncDispose]() {
      await monitor.close();
      await db.close();
    },
  };
}
