// @ts-nocheck: tests need no type annotations
/** Prometheus and vmagent write to a server that is killed again and again, and to one that is not. */
import { assert, assertEquals } from "@std/assert";
import { join } from "@std/path";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { until } from "../../../_internal/testing/until.ts";
import { sleep } from "../../../_internal/time.ts";
import { serve } from "../../../web/server/mod.ts";
import {
  ask,
  missing,
  startOurs,
  startProgram,
  startPrometheus,
  writeConfig,
} from "./_test_programs.ts";
import { freePort } from "../../../_internal/testing/free_port.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { TimeSeriesServer } from "./server.ts";

/** How long the server lives before each kill. The longest life includes a run of its maintenance. */
const LIVES_MS = IS_SOAK ? [...Array(8).fill(2_000), 65_000, 2_000] : [0, 0];
const KILLS = LIVES_MS.length;
const SERIES = 50, SENDERS = ["prometheus", "vmagent"];
const note = missing(...SENDERS);

ifAllowed.test(`Prometheus and vmagent write through ${KILLS} kills without a gap${note}`, {
  ignore: note !== "",
}, async () => {
  using folder = temporaryFolder();
  let scrapes = 0;
  await using target = serve({ port: 0 }, () => {
    scrapes++;
    return new Response(
      Array.from({ length: SERIES }, (_, i) => `scrapes{i="${i}"} ${scrapes}\n`).join(""),
    );
  });
  await using witness = await TimeSeriesServer.start({ port: 0 });
  const port = freePort(), dataDir = join(folder.path, "data");
  let victim = await startOurs(dataDir, port);
  await using _victim = { [Symbol.asyncDispose]: () => victim[Symbol.asyncDispose]() };

  const urls = [victim, witness].map(({ url }) => `${url}/api/v1/write`);
  const scraping = (job_name) => ({
    global: { scrape_interval: "250ms" },
    scrape_configs: [{ job_name, static_configs: [{ targets: [`127.0.0.1:${target.port}`] }] }],
  });
  await using _prometheus = await startPrometheus(folder.path, {
    ...scraping("prometheus"),
    remote_write: urls.map((url) => ({
      url,
      queue_config: { batch_send_deadline: "100ms", max_backoff: "200ms" },
    })),
  });
  const agentPort = freePort();
  await using _vmagent = await startProgram(
    "vmagent",
    [
      `-httpListenAddr=127.0.0.1:${agentPort}`,
      `-promscrape.config=${writeConfig(folder.path, scraping("vmagent"))}`,
      `-remoteWrite.tmpDataPath=${join(folder.path, "vmagent")}`,
      "-remoteWrite.flushInterval=100ms",
      "-remoteWrite.queues=1",
      ...urls.map((url) => `-remoteWrite.url=${url}`),
    ],
    agentPort,
    "/health",
  );

  /** Waits until a server has samples of both senders from after a time. */
  const caughtUp = (server, timeMs) =>
    until("new samples of both senders", async () => {
      const query = `min by (job) (timestamp(scrapes)) > ${timeMs / 1000}`;
      await sleep(100);
      return (await ask(server, "query", { query })).data.result.length === SENDERS.length;
    });
  for (const lifeMs of LIVES_MS) {
    await Promise.all([caughtUp(victim, Date.now()), sleep(lifeMs)]);
    await victim[Symbol.asyncDispose]();
    const before = scrapes;
    await until("scrapes while the server is down", () => scrapes >= before + 6);
    victim = await startOurs(dataDir, port);
  }
  const endMs = Date.now(), form = { query: "scrapes[1h]", time: endMs / 1000 };
  const [kept, sent] = await Promise.all([victim, witness].map(async (server) => {
    await caughtUp(server, endMs + 500);
    return (await ask(server, "query", form)).data.result;
  }));
  assertEquals(sent.length, SERIES * SENDERS.length);
  assert(sent.every(({ values }) => values.length > KILLS));
  assertEquals(kept, sent);
});
