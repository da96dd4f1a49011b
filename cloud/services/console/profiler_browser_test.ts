import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { Chromium, findChromium } from "../../../_internal/testing/browser.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { flameGraph, readProfile, timelinePage } from "../../profile/mod.ts";
import { RedisClient } from "../../../cache/redis_client/mod.ts";
import { loadServices } from "../load_services.ts";
import { Stack } from "../../stack/stack.ts";
import { CUT_OFF, LOW_CONTRAST } from "../../console/_test_pages.ts";
import { webConsole } from "./service.ts";

const executable = findChromium();

ifAllowed.test("The stack serves profiles of all its threads, behind its password", async () => {
  using folder = temporaryFolder();
  const services = await loadServices({ redis: { port: 0 }, console: { port: 0 } });
  const stack = new Stack(services, { dataDir: folder.path, password: "secret" });
  await stack.start();
  await using _stop = { [Symbol.asyncDispose]: () => stack.stop() };
  const { url } = services.at(-1)!.endpoints[0]!;
  for (const path of ["debug/pprof/", "debug/pprof/profile", "profiler", "profiler/drawing"]) {
    const response = await fetch(url + path);
    await response.body?.cancel();
    assertEquals(response.status, 401);
  }
  const headers = { authorization: `Basic ${btoa("admin:secret")}` };
  const redisUrl = new URL(services[0]!.endpoints[0]!.url);
  redisUrl.password = "secret";
  // During a recording, a busy machine can take longer to answer than the default allows.
  await using redis = await RedisClient.connect(redisUrl.href, { commandTimeoutMs: 180_000 });

  // A worker joins a recording once it has loaded the inspector, which can take a busy machine that second.
  let hasWorker = false;
  for (let attempt = 0; attempt < 10 && !hasWorker; attempt++) {
    let response: Response | undefined;
    void fetch(`${url}debug/pprof/profile?seconds=1`, { headers }).then((got) => response = got);
    while (response === undefined) await redis.set("key", "value");
    const { samples } = readProfile(await response.bytes());
    hasWorker = samples.some(({ labels }) => labels!.thread === "worker 1");
  }
  assert(hasWorker);
});

ifAllowed.test(
  `The profiler's page and drawings work in a browser${executable ? "" : " (needs Chromium)"}`,
  {
    ignore: executable === undefined,
  },
  async (t) => {
    await using cleanup = new AsyncDisposableStack();
    const folder = cleanup.use(temporaryFolder()).path;
    const web = webConsole({ port: 0 });
    const stack = new Stack([web], { dataDir: `${folder}/data` });
    await stack.start();
    cleanup.defer(() => stack.stop());
    const browser = cleanup.use(await Chromium.launch(executable!));
    const page = await browser.open(`${web.endpoints[0]!.url}profiler`, 390, 844);
    const textOf = (id: string) => page.evaluate(`document.getElementById("${id}").textContent`);
    const show = (name: string, text: string) => {
      Deno.writeTextFileSync(`${folder}/${name}`, text);
      return page.navigate(`file://${folder}/${name}`);
    };

    await t.step("the page records and draws", async () => {
      await page.evaluate(`document.forms[0].seconds.value = 0.2; document.forms[0].submit()`);
      await page.waitFor(
        `document.getElementById("drawing") && document.readyState === "complete"`,
      );
      assertEquals([await page.evaluate(CUT_OFF), await page.evaluate(LOW_CONTRAST)], [[], []]);
    });

    await t.step("a flame graph is navigated, zoomed and searched", async () => {
      await show("flame.svg", flameGraph(readProfile("main;<b>&parse;lex 3\nmain;print 1\n")));
      const shown = () =>
        page.evaluate(
          `[...document.querySelectorAll("#frames g")].filter((g) => !g.style.display).length`,
        );
      for (const key of ["ArrowDown", "ArrowDown", "ArrowRight", "Enter"]) await page.press(key);
      assertEquals([await textOf("details"), await shown()], ["print · 1 (25.0%), own 1", 3]);
      for (const key of ["Escape", "/"]) await page.press(key);
      await page.send("Input.insertText", { text: "parse|lex" });
      await page.press("Enter");
      assertEquals([await textOf("matches"), await shown()], ["Matched 75.0%", 5]);
      assertStringIncludes(await textOf("details"), "<b>&parse");
    });

    await t.step("a timeline shows its longest stall, and steps on", async () => {
      const events = [
        {
          kind: "stall",
          thread: "main",
          name: "fib",
          startMs: 10,
          durationMs: 80,
          details: ["fib", "main"],
        },
        {
          kind: "span",
          thread: "main",
          name: "</script>",
          startMs: 20,
          durationMs: 5,
          details: [],
        },
      ] as const;
      await show("trace.html", timelinePage({ startMs: 0, durationMs: 100, dropped: 0, events }));
      assertEquals(await textOf("details"), "at fib\nat main");
      await page.press("n");
      assertEquals(await textOf("selected"), "</script>: 5.0 ms at 20.0 ms in main");
    });
    assertEquals(page.problems, []);
  },
);
