/** No request fails while `wrk` posts to an application that dies at once on SIGTERM. */
import { assert, assertEquals, assertRejects } from "@std/assert";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { isInstalled } from "../../../_internal/testing/programs.ts";
import { IS_SOAK } from "../../../_internal/testing/settings.ts";
import { eventually } from "../../../_internal/testing/until.ts";
import { Platform, PlatformError } from "../mod.ts";

const [UPDATES, BROKEN_RELEASES] = IS_SOAK ? [20, 5] : [1, 1];
/** The share of slow requests sets the rate, which is what the test costs. */
const SLOW_EVERY = IS_SOAK ? 10 : 3;
/** Some requests take longer than the way from the controller to a SIGTERM, also on a busy machine. */
const PROGRAM = `
const fault = Deno.env.get("FAULT");
let count = 0;
if (fault === "exit") Deno.exit(3);
Deno.serve({ hostname: "127.0.0.1", port: +Deno.env.get("PORT") }, async (request) => {
  if (fault === "unhealthy") return new Response("", { status: 500 });
  if (request.method === "POST" && await request.text() !== "order") return new Response("", { status: 400 });
  if (request.method === "POST" && ++count % ${SLOW_EVERY} === 0) await new Promise((done) => setTimeout(done, 700));
  return new Response(Deno.env.get("VERSION"));
});`;

function startWrk(url: string, script: string): { stop(): Promise<string> } {
  const args = ["-t1", "-c8", "-d1h", "--timeout=60s", "-H", "Host: app.local", "-s", script, url];
  const child = new Deno.Command("wrk", { args, stdin: "null", stdout: "piped" }).spawn();
  return {
    async stop() {
      child.kill("SIGINT");
      return new TextDecoder().decode((await child.output()).stdout);
    },
  };
}

const ignore = !isInstalled("wrk");

ifAllowed.test(
  `no POST fails in updates, broken releases, scaling and a drain${
    ignore ? " (ignored: needs wrk)" : ""
  }`,
  { ignore },
  async () => {
    using folder = temporaryFolder();
    const { path } = folder;
    Deno.writeTextFileSync(`${path}/main.js`, PROGRAM);
    Deno.writeTextFileSync(`${path}/post.lua`, 'wrk.method = "POST"\nwrk.body = "order"\n');
    await using platform = await Platform.start({ nodes: 3 });
    await platform.deploy([{
      name: "app",
      source: { kind: "folder", path },
      command: [Deno.execPath(), "run", "-A", "main.js"],
      health: { path: "/" },
      monitorMs: 0,
      replicas: 3,
    }]);
    const { nodes } = await platform.status();
    const loads = nodes.map(({ url }) => startWrk(url, `${path}/post.lua`));
    let reports: string[];
    try {
      await eventually(async () => (await platform.metrics("app"))[0]!.requestsPerSecond > 0);
      for (let update = 1; update <= UPDATES; update++) {
        await platform.deploy([{ name: "app", env: { VERSION: `${update}` } }]);
      }
      for (let release = 0; release < BROKEN_RELEASES; release++) {
        const env = { FAULT: release % 2 === 0 ? "exit" : "unhealthy" };
        await assertRejects(
          () => platform.deploy([{ name: "app", env, timeoutMs: 3_000 }]),
          PlatformError,
        );
      }
      for (const replicas of [5, 1, 3]) await platform.scale("app", replicas);
      await platform.drain("node-2");
    } finally {
      reports = await Promise.all(loads.map((load) => load.stop()));
    }
    for (const report of reports) {
      assert(/ [1-9]\d* requests in/.test(report) && !/Non-2xx|Socket errors/.test(report), report);
    }
    const { ready, replicas } = (await platform.status()).apps[0]!;
    assertEquals([ready, replicas.some(({ node }) => node === "node-2")], [3, false]);
    const failed = (await platform.releases("app")).filter(({ state }) => state === "failed");
    assertEquals(failed.length, BROKEN_RELEASES);
    console.log(
      `${
        reports.map((report) => /(\d+) requests in/.exec(report)![1]).join(" + ")
      } POSTs, none failed`,
    );
  },
);
