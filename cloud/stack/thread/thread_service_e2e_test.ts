// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertRejects, assertStringIncludes } from "@std/assert";
import { onSmallHeap } from "../../../_internal/testing/deno.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { Stack, StackError } from "../stack.ts";
import { GATE_PORT, IS_OPEN, IS_WAITING, STARTS } from "../testdata/gate_service.ts";
import { webConsole } from "../../services/console/service.ts";
import { threadService, type ThreadServiceOptions } from "./thread_service.ts";

const text = async (url: string) => await (await fetch(url)).text();

function gate(more: Partial<ThreadServiceOptions> = {}) {
  const cells = new Int32Array(new SharedArrayBuffer(12));
  const service = threadService({
    name: "gate",
    description: "Waits.",
    page: { path: "/gate", title: "Gate" },
    module: new URL("../testdata/gate_service.ts", import.meta.url),
    factory: "gateService",
    options: cells,
    ...more,
  });
  return { cells, service };
}

ifAllowed.test("`threadService()` loads at the first connection, and stalls nobody", async (t) => {
  using folder = temporaryFolder();
  const { cells, service } = gate({
    firstUse: {
      port: GATE_PORT,
      endpoints: (_, port) => [{ label: "HTTP", url: `http://127.0.0.1:${port}/` }],
    },
  });
  const console = webConsole({ port: 0 });
  const lines: string[] = [];
  const options = { dataDir: folder.path, log: (line: string) => lines.push(line) };
  await using stack = new Stack([service, console], options);
  await stack.start();
  const [url, page] = [service.endpoints[0]!.url, console.endpoints[0]!.url];

  await t.step("the console and its metrics load nothing", async () => {
    assertStringIncludes(await text(page), url);
    assertStringIncludes(await text(`${page}metrics`), 'service_up{service="gate"} 1');
    assertEquals(cells[STARTS], 0);
  });

  await t.step("clients that come together wait for one start", async () => {
    assertEquals(await Promise.all([url, url, url].map(text)), ["hello", "hello", "hello"]);
    assertEquals(cells[STARTS], 1);
  });

  await t.step("its page has the layout, assets and streams", async () => {
    const html = await text(`${page}gate`);
    assertStringIncludes(html, "<h1>&lt;Gate&gt;</h1>");
    assertStringIncludes(html, "<title>Gate · groundwork</title>");
    assertEquals(await text(page + /assets\/gate\.\w+\.js/.exec(html)![0]), "// gate");
    const body = "0123456789".repeat(100_000);
    const echo = await fetch(`${page}gate/echo`, { method: "PUT", body });
    assertEquals([echo.status, await echo.text() === body], [201, true]);
    assertStringIncludes(await text(`${page}gate/none`), "There is nothing at this address");
  });

  await t.step("the console answers while the thread is blocked", async () => {
    assertStringIncludes(await text(`${page}metrics`), 'gates{service="gate"} 1');
    const waiting = text(`${url}wait`);
    await until(() => Atomics.load(cells, IS_WAITING) === 1);
    assertStringIncludes(await text(`${page}metrics`), 'gates{service="gate"} 1');
    Atomics.store(cells, IS_OPEN, 1);
    assertEquals(await waiting, "opened");
  });

  await t.step("after a failure it runs again on its port", async () => {
    await text(`${url}fail`);
    await until(() => lines.includes("gate: It runs again"));
    assertEquals([await text(url), cells[STARTS]], ["hello", 2]);
  });
});

ifAllowed.test("`threadService()` gives up a thread that stays busy past the deadline", async () => {
  using folder = temporaryFolder();
  const { cells, service } = gate();
  const lines: string[] = [];
  const log = (line: string) => lines.push(line);
  await using stack = new Stack([service], { dataDir: folder.path, stopTimeoutMs: 0, log });
  await stack.start();
  const controller = new AbortController();
  const cut = assertRejects(() => fetch(`${service.endpoints[0]!.url}wait`, controller));
  await until(() => Atomics.load(cells, IS_WAITING) === 1);
  await stack.stop();
  assertEquals(lines, ["Cannot stop gate: it did not stop in time"]);
  controller.abort();
  await cut;
  Atomics.store(cells, IS_OPEN, 1);
});

ifAllowed.test("`threadService()` fails the start with the thread's reason", async () => {
  using folder = temporaryFolder();
  await using stack = new Stack([gate({ factory: "none" }).service], { dataDir: folder.path });
  await assertRejects(() => stack.start(), StackError, 'exports no function "none"');
});

ifAllowed.test("`threadService()` logs why a service has not started at its first use", async () => {
  using folder = temporaryFolder();
  const { service } = gate({ factory: "none", firstUse: {} });
  const lines: string[] = [];
  await using stack = new Stack([service], {
    dataDir: folder.path,
    log: (line) => lines.push(line),
  });
  await stack.start();

  await assertRejects(() => service.snapshot({ action: "list" }));
  assertMatch(
    lines[0] ?? "",
    /^gate: Cannot start it at its first use: .* exports no function "none"$/,
  );
});

const ALONE = "`threadService()` starts a service again that fills its heap or forgets an error";
ifAllowed.test(ALONE, () =>
  onSmallHeap(ALONE, 160, async () => {
    using folder = temporaryFolder();
    const { cells, service } = gate();
    const lines: string[] = [];
    const log = (line: string) => lines.push(line);
    await using stack = new Stack([service], { dataDir: folder.path, log });
    await stack.start();
    const { url } = service.endpoints[0]!;
    for (
      const [index, [path, reason]] of [["fill", "out of memory"], ["forget", "forgotten"]]
        .entries()
    ) {
      lines.length = 0;
      await text(url + path).catch(() => {});
      await until(() => service.state === "failed");
      await until(() => stack.reload() ?? lines.includes("gate: It runs again"));
      assertStringIncludes(lines[0], reason);
      assertEquals([await text(url), cells[STARTS]], ["hello", index + 2]);
    }
  }));
