import { assert, assertEquals } from "@std/assert";
import { Chromium, findChromium } from "../../../_internal/testing/browser.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { CUT_OFF, LOW_CONTRAST } from "../../console/_test_pages.ts";
import type { AppReport, NodeReport } from "../api.ts";
import { DEFAULT_SETTINGS } from "../spec.ts";
import { consoleHandler } from "./handler.ts";

const executable = findChromium();
const MARKUP = "<img src=x><b>bold</b>";
const node: NodeReport = {
  ...{ name: "node-1", state: "healthy", driver: "process", isLeader: true, labels: {} },
  ...{ url: "http://127.0.0.1:8080", api: "", dns: "", replicas: 1, problems: [MARKUP] },
  ...{ memoryBytes: 2 ** 33, reservedMemoryBytes: 2 ** 29, cpus: 4, reservedCpus: 0.5 },
  storageBytes: 0,
};
const replica = { name: "shop-1", release: 1, node: "node-1", address: "127.0.0.1:4000" };
const app: AppReport = {
  ...{ name: "shop", release: 1, isUpdating: false, wanted: 1, ready: 0, domains: ["shop.local"] },
  replicas: [{ ...replica, state: "backoff", failures: 2, reason: MARKUP }],
};

ifAllowed.test(
  "the platform's console shows the cluster as text, and follows logs (needs Chromium)",
  { ignore: executable === undefined },
  async () => {
    const nextLine = Promise.withResolvers<void>(), logsEnded = Promise.withResolvers<void>();
    const handler = consoleHandler({
      status: () => Promise.resolve({ nodes: [node], apps: [app], volumes: [], isStale: false }),
      metrics: () => Promise.reject(new Error("A node is away")),
      events: () =>
        Promise.resolve([{ timeMs: 0, app: "shop", subject: "shop-1", kind: "", message: MARKUP }]),
      releases: () =>
        Promise.resolve([{
          ...{ number: 1, digest: "", createdMs: 0, note: MARKUP, state: "current", reason: "" },
          artifact: { kind: "folder", digest: "", sizeBytes: 0, name: "shop" },
          settings: { ...DEFAULT_SETTINGS, env: { PASSWORD: "hunter2" } },
          secrets: [],
        }]),
      async *logs(_, options) {
        options!.signal!.addEventListener("abort", () => logsEnded.resolve());
        yield { timeMs: 0, replica: "shop-1", text: MARKUP };
        await nextLine.promise;
        yield { timeMs: 1, replica: "shop-1", text: "\x1b[31msecond\x1b[0m" };
        await logsEnded.promise;
      },
    });
    const view = await handler(new Request("http://localhost/console-api/view?app=shop"));
    assert(!(await view.text()).includes("hunter2"));
    await using server = Deno.serve(
      { hostname: "127.0.0.1", port: 0, onListen() {} },
      (request) =>
        request.url.includes("/console/") || request.headers.get("authorization") === "Bearer a+b"
          ? handler(request)
          : new Response(null, { status: 401 }),
    );
    await using browser = await Chromium.launch(executable!);
    const url = `http://127.0.0.1:${server.addr.port}/console/`;
    const page = await browser.open(`${url}#token=wrong`, 1440, 900);
    const shows = (id: string, text: string) =>
      page.waitFor(`document.querySelector("${id}").innerText.includes("${text}")`);
    await shows("#banner", "needs the cluster's token");
    await page.evaluate(`location.hash = "token=a%2Bb"`);
    await shows("#nodes", MARKUP);
    assertEquals(await page.evaluate("location.hash"), "");
    await page.evaluate(`document.querySelector("#apps a").click()`);
    for (const id of ["#replicas", "#releases", "#events", "#log"]) await shows(id, MARKUP);
    nextLine.resolve();
    await shows("#log", "[shop-1] second");
    assertEquals(await page.evaluate(`document.querySelectorAll("main img, main b").length`), 0);
    for (const [width, isDark] of [[1440, false], [390, true]] as const) {
      await page.resize(width, 900);
      await page.setDark(isDark);
      assertEquals([await page.evaluate(CUT_OFF), await page.evaluate(LOW_CONTRAST)], [[], []]);
    }
    await page.evaluate(`location.hash = ""`);
    await logsEnded.promise;
  },
);
