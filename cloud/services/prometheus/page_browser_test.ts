import { assertEquals } from "@std/assert";
import { Chromium, findChromium } from "../../../_internal/testing/browser.ts";
import { prometheusService } from "./service.ts";
import { Stack } from "../../stack/stack.ts";
import { CUT_OFF, LOW_CONTRAST } from "../../console/_test_pages.ts";
import { webConsole } from "../console/service.ts";

const executable = findChromium();
const MARKUP = "</textarea><b id=markup>bold</b>";

Deno.test(
  "Prometheus' page completes a query, draws it, and keeps labels as text (needs Chromium)",
  {
    ignore: executable === undefined,
    // The WebSocket to the browser ends with the browser.
    sanitizeOps: false,
  },
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const dataDir = cleanup.adopt(
      await Deno.makeTempDir(),
      (path) => Deno.remove(path, { recursive: true }),
    );
    const services = [prometheusService({ port: 0 }), webConsole({ port: 0 })];
    await cleanup.use(new Stack(services, { dataDir })).start();
    const { url } = services[0]!.endpoints[0]!;
    const body = `orders{shop="${MARKUP}"} 7 ${Date.now() - 60_000}\n`;
    await fetch(`${url}/api/v1/import/prometheus`, { method: "POST", body });
    const browser = cleanup.use(await Chromium.launch(executable!));
    const page = await browser.open(url, 1440, 900);
    const textOf = (selector: string) => `document.querySelector("${selector}")?.textContent`;
    const shows = (selector: string, text: string) =>
      page.waitFor(`${textOf(selector)} === ${JSON.stringify(text)}`);

    await page.evaluate("document.getElementById('query').focus()");
    for (const [text, first] of [["orde", "orders"], ["{", "shop"], ["=", MARKUP]] as const) {
      await page.send("Input.insertText", { text });
      await shows("#suggestions .code", first);
      await page.press("Tab");
    }
    await page.send("Input.insertText", { text: "}" });
    await page.press("Enter");
    const series = `orders{shop="${MARKUP}"}`;
    await shows("#legend button", series);
    await page.waitFor("document.querySelector('#graph .line')?.getAttribute('d').includes('L')");
    await page.evaluate("document.getElementById('graph').focus()");
    await page.press("ArrowLeft");
    assertEquals((await page.evaluate(textOf(".tip"))).split("\n")[1], `7  ${series}`);
    for (const width of [1440, 390]) {
      await page.resize(width, 900);
      assertEquals([await page.evaluate(CUT_OFF), await page.evaluate(LOW_CONTRAST)], [[], []]);
    }
    assertEquals(await page.evaluate("document.getElementById('markup')"), null);
    await page.evaluate("document.querySelectorAll('.tabs a')[1].click()");
    await shows("#result td", series);
    assertEquals(page.problems, []);
  },
);
