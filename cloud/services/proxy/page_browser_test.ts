import { assertEquals } from "@std/assert";
import { proxyService } from "./service.ts";
import { Stack } from "../../stack/stack.ts";
import { Chromium, findChromium } from "../../../_internal/testing/browser.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { CUT_OFF, LOW_CONTRAST } from "../../console/_test_pages.ts";
import { webConsole } from "../console/service.ts";

const executable = findChromium();

ifAllowed.test("the proxy's page shows ejections and health as they change (needs Chromium)", {
  ignore: executable === undefined,
}, async () => {
  await using cleanup = new AsyncDisposableStack();
  const dataDir = cleanup.adopt(
    await Deno.makeTempDir(),
    (path) => Deno.remove(path, { recursive: true }),
  );
  const stack = new Stack([proxyService(), webConsole({ port: 0 })], { dataDir });
  await stack.start();
  cleanup.defer(async () => void await stack.stop());
  const browser = cleanup.use(await Chromium.launch(executable!));
  const page = await browser.open(`${stack.services[1]!.endpoints[0]!.url}proxy`, 1440, 900);
  const texts = (selector: string) =>
    `[...document.querySelectorAll("${selector}")].map((each) => each.textContent)`;
  await page.evaluate(`const form = document.querySelector("main form");
    form["unix:app-2"].value = "failing"; form["unix:app-3"].value = "stopped"; form.submit()`);
  await page.waitFor(`${texts("td .badge")}.join() === "up,ejected,down"`, 60_000);
  const [up, requests, , lost, ejections] = await page.evaluate(texts(".tile dd"));
  assertEquals([up, requests, lost, ejections], ["1 of 3", "40", "0", "2"]);
  for (const width of [1440, 390]) {
    await page.resize(width, 900);
    assertEquals([await page.evaluate(CUT_OFF), await page.evaluate(LOW_CONTRAST)], [[], []]);
  }
  assertEquals(page.problems, []);
});
