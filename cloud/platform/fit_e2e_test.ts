/** A cluster as a guest in somebody's program, and on a small heap. Each test has a process of its own. */
import { assertEquals, assertLess } from "@std/assert";
import { runWithHeap } from "../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { IS_SOAK } from "../../_internal/testing/settings.ts";

const SERVER = `require("http").createServer((_, response) => response.end("Hello"))
  .listen(process.env.PORT, process.env.HOST);`;
const urlOf = (specifier: string) => JSON.stringify(import.meta.resolve(specifier));

/** Runs a program that has `Platform` and the deployment `app`, and returns the JSON that it prints. */
async function run(program: string) {
  using folder = temporaryFolder();
  Deno.writeTextFileSync(`${folder.path}/server.cjs`, SERVER);
  const source = { kind: "folder", path: folder.path };
  const app = { name: "web", source, command: ["node", "server.cjs"] };
  return JSON.parse(
    await runWithHeap(
      128,
      `// Deno itself adds the last, with its modules of Node.js.
      const globals = new Set([...Object.keys(globalThis), "nodeBootstrap"]);
      const { Platform, PlatformClient } = await import(${urlOf("./mod.ts")});
      const app = ${JSON.stringify(app)};
      ${program}`,
    ),
  );
}

ifAllowed.test("A cluster updates under fake timers, adds no global, and lets its process end", async () => {
  const result = await run(`
    const { FakeTime } = await import("@std/testing/time");
    new FakeTime(0);
    const platform = await Platform.start({ nodes: 2 });
    await platform.deploy([{ ...app, settleMs: 50, monitorMs: 50 }]);
    await platform.restart("web");
    const page = await (await fetch(await platform.urlOf("web"))).text();
    const [{ createdMs }] = await platform.releases("web");
    const unclosed = await PlatformClient.connect({ server: platform.apiUrl, token: platform.token });
    const { apps: [{ release }] } = await unclosed.status();
    await platform.close();
    const added = Object.keys(globalThis).filter((name) => !globals.has(name));
    console.log(JSON.stringify({ page, release, hasRealTime: createdMs > 0, added }));`);
  assertEquals(result, { page: "Hello", release: 2, hasRealTime: true, added: [] });
});

ifAllowed.test("A node lives on a small heap through requests, calls, releases and a flood of output (soak)", async () => {
  const [before, after] = await run(`
    const { HttpClient } = await import(${urlOf("../../web/http_client/mod.ts")});
    const { collectGarbage } = await import(${urlOf("../../_internal/memory.ts")});
    await using platform = await Platform.start();
    await using client = new HttpClient();
    await platform.deploy([{ ...app, monitorMs: 0 }]);
    const flooding = "for (;;) try { require('fs').writeSync(1, 'line\\\\n'.repeat(999)) } catch {}";
    let serial = 0;
    async function ask() {
      const host = serial++ % 2 ? "web.local" : "host-" + serial + ".example";
      await (await client.request(platform.url + "/" + serial, { headers: { host } })).text();
    }
    async function round() {
      const flood = { ...app, name: "flood-" + serial, command: ["node", "-e", flooding], worker: true, settleMs: 0 };
      await platform.deploy([{ ...flood, monitorMs: 0 }]);
      await Promise.all(Array.from({ length: 10 }, async () => {
        for (let left = 200; left > 0; left--) await ask();
      }));
      await Promise.all([platform.status(), platform.metrics(), platform.events()]);
      await platform.remove(flood.name);
    }
    const heaps = [];
    for (let half = 0; half < 2; half++) {
      for (let left = ${IS_SOAK ? 60 : 1}; left > 0; left--) await round();
      collectGarbage();
      heaps.push(Deno.memoryUsage().heapUsed / 2 ** 20);
    }
    console.log(JSON.stringify(heaps));`);
  // Compiled code and the first samples of the history take a few megabytes.
  assertLess(after - before, 8);
});
