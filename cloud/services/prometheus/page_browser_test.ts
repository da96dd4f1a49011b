import { assertEquals } from "@std/assert";
import { Chromium, findChromium } from "../../../_internal/testing/browser.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { prometheusService } from "./service.ts";
import { Stack } from "../../stack/stack.ts";
import { CUT_OFF, LOW_CONTRAST } from "../../console/_test_pages.ts";
import { logsService } from "../loki/service.ts";
import { webConsole } from "../console/service.ts";

const executable = findChromium();
const MARKUP = "</textarea><b id=markup>bold</b>";
const panel = (type: string, expr: string, defaults = {}) => ({
  type,
  title: type,
  fieldConfig: { defaults },
  targets: [{ expr, legendFormat: "in {{shop}}" }],
});
const GRAFANA = {
  title: "Shop",
  time: { from: "now-5m" },
  templating: { list: [{ name: "shop", type: "query", query: "label_values(orders, shop)" }] },
  panels: [
    panel("stat", 'max_over_time(orders{shop="$shop"}[$__range])', { unit: "reqps" }),
    panel("gauge", "orders / 10", { unit: "percentunit", decimals: 1 }),
    panel("table", "orders"),
    panel("timeseries", "max_over_time(orders[$__rate_interval] offset 30s)"),
    { type: "geomap", title: "Map" },
  ],
};

ifAllowed.test(
  "Prometheus' page completes a query, draws it, and keeps labels as text (needs Chromium)",
  {
    ignore: executable === undefined,
  },
  async (t) => {
    await using cleanup = new AsyncDisposableStack();
    const dataDir = cleanup.adopt(
      await Deno.makeTempDir(),
      (path) => Deno.remove(path, { recursive: true }),
    );
    const services = [
      prometheusService({ port: 0 }),
      logsService({ port: 0, shipStack: false }),
      webConsole({ port: 0 }),
    ];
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

    const click = async (selector: string) => {
      await page.waitFor(`document.querySelector("${selector}")`);
      await page.evaluate(`document.querySelector("${selector}").click()`);
    };
    const base = `${services[2]!.endpoints[0]!.url}prometheus`;
    const search = (name: string) => `new URLSearchParams(location.search).get("${name}")`;
    await page.resize(1440, 900);

    await t.step("an error is marked at its place", async () => {
      await page.navigate(`${base}?query=${encodeURIComponent('up{a="éé"} + wrong(1)')}`);
      await shows(".mistake mark", "wrong");
    });

    await t.step(
      "a past period is in the reader's zone, zooms, and leads to the logs",
      async () => {
        const noonMs = Math.floor(Date.now() / 86_400_000) * 86_400_000 - 12 * 3_600_000;
        const body = Array.from({ length: 60 }, (_, at) => `load ${at} ${noonMs + at * 60_000}\n`);
        await fetch(`${url}/api/v1/import/prometheus`, { method: "POST", body: body.join("") });
        const [from, to] = [0, 3_000_000].map((ms) => new Date(noonMs + ms).toISOString());
        await page.send("Emulation.setTimezoneOverride", { timezoneId: "Asia/Tokyo" });
        await page.navigate(`${base}?query=load&from=${from}&to=${to}`);
        const start = `document.querySelector("#period input").value.slice(11)`;
        await page.waitForValue(start, "21:00");
        await shows("#zone", "Times in Asia/Tokyo");
        await click("#zone");
        await page.waitForValue(start, "12:00");

        await page.evaluate("document.getElementById('graph').focus()");
        await page.press("End");
        await page.press("Enter");
        const link = new URL(await page.evaluate(`document.querySelector(".tip a").href`));
        assertEquals(link.pathname, "/logs");
        assertEquals([...link.searchParams.values()].map((time) => time.slice(11, 16)), [
          "12:49",
          "12:51",
        ]);

        const { x, y, width } = await page.evaluate("graph.getBoundingClientRect().toJSON()");
        for (const [type, share] of [["Pressed", 0.5], ["Moved", 1], ["Released", 1]] as const) {
          const event = { type: `mouse${type}`, x: x + share * width, y: y + 200 };
          await page.send("Input.dispatchMouseEvent", { ...event, button: "left", buttons: 1 });
        }
        await page.waitFor(`/T12:2[345]/.test(${search("from")}) && ${search("to")} === "${to}"`);
      },
    );

    await t.step("a graph is saved to a dashboard with its unit", async () => {
      await page.navigate(`${base}?query=orders*1024`);
      await page.evaluate(`{
        const form = document.querySelector("#save form");
        form.elements.dashboard.value = form.elements.title.value = ${JSON.stringify(MARKUP)};
        form.elements.unit.value = "bytes";
        form.requestSubmit();
      }`);
      await shows(".board h3", MARKUP);
      await page.waitFor(`${textOf(".board svg")}?.includes("8 KiB")`);
      await page.evaluate("window.confirm = (text) => (window.asked = text, false)");
      await click("#delete");
      assertEquals(await page.evaluate("window.asked"), `Delete the dashboard ${MARKUP}?`);
      await page.evaluate("window.confirm = () => true");
      await click(".board header button");
      await shows(".empty strong", "This dashboard has no panels");
    });

    await t.step("a Grafana dashboard is imported with its variables and panels", async () => {
      const file = new File([`\ufeff${JSON.stringify(GRAFANA)}`], "shop.json");
      const body = new FormData();
      body.set("file", file);
      const response = await fetch(`${base}/import`, { method: "POST", body });
      await response.body?.cancel();
      await page.navigate(response.url);
      await shows(".figures.stat", "7 req/s");
      await shows(".figures.gauge", "70.0%");
      await shows(".board tbody", `${MARKUP}7`);
      await shows(".board .legend", `in ${MARKUP}`);
      await shows("#left-out", 'Left out: "Map" (a geomap panel).');
      assertEquals(await page.evaluate(`document.querySelector(".variable select").value`), MARKUP);
      for (const width of [1440, 390]) {
        await page.resize(width, 900);
        assertEquals([await page.evaluate(CUT_OFF), await page.evaluate(LOW_CONTRAST)], [[], []]);
      }
      assertEquals(await page.evaluate("document.getElementById('markup')"), null);
    });
    assertEquals(page.problems, []);
  },
);
