import { assertEquals } from "@std/assert";
import { Chromium, findChromium } from "../../../_internal/testing/browser.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { LogClient } from "../../../servers/loki/mod.ts";
import { logsService } from "./service.ts";
import { Stack } from "../../stack/stack.ts";
import { CUT_OFF, LOW_CONTRAST } from "../../console/_test_pages.ts";
import { webConsole } from "../console/service.ts";

const executable = findChromium();
const MARKUP = "ERROR <b id=markup>bold</b>";
const LINES =
  `[...document.querySelectorAll("#lines summary .text")].map((it) => it.textContent).join()`;

ifAllowed.test(
  "the logs page tails, pauses, searches, zooms, filters by a field and shows context (needs Chromium)",
  {
    ignore: executable === undefined,
  },
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const services = [logsService({ port: 0, shipStack: false }), webConsole({ port: 0 })];
    await cleanup.use(new Stack(services, { dataDir: cleanup.use(temporaryFolder()).path }))
      .start();
    const { url } = services[0]!.endpoints[0]!, logs = cleanup.use(await LogClient.connect(url));
    const write = (...lines: Parameters<LogClient["write"]>[1]) =>
      logs.write({ source: "web-01" }, lines);
    await write({ line: "level=old", time: "5d ago" }, `\x1b[31m${MARKUP}`);
    const headers = { "x-groundwork-agent": "web-01", "x-groundwork-lag-bytes": "2000" };
    await fetch(`${url}/loki/api/v1/push`, {
      method: "POST",
      headers: { ...headers, "content-type": "application/json" },
      body: '{"streams":[]}',
    });
    const browser = cleanup.use(await Chromium.launch(executable!));
    const page = await browser.open(`${services[1]!.endpoints[0]!.url}logs?range=7d`, 1440, 900);
    const textOf = (selector: string) => `document.querySelector("${selector}")?.textContent`;
    const click = async (selector: string) => {
      await page.waitFor(`document.querySelector("${selector}")`);
      await page.evaluate(`document.querySelector("${selector}").click()`);
    };

    await page.waitForValue(LINES, `${MARKUP},level=old`);
    await page.waitFor(`/2 kB behind|Away/.test(${textOf("#agents")})`);
    await click("#pause");
    await write("level=new");
    await page.waitForValue(textOf("#state"), "Paused, 1 new");
    await click("#pause");
    await page.waitForValue(LINES, `level=new,${MARKUP},level=old`);

    await page.waitFor("document.querySelector('#histogram .bar')");
    const { x, y, width } = await page.evaluate("histogram.getBoundingClientRect().toJSON()");
    for (const [type, share] of [["Pressed", 0.05], ["Moved", 0.6], ["Released", 0.6]] as const) {
      const event = {
        type: `mouse${type}`,
        x: x + share * width,
        y: y + 40,
        button: "left",
        buttons: 1,
      };
      await page.send("Input.dispatchMouseEvent", event);
    }
    await page.waitForValue(LINES, "level=old");
    await page.evaluate(`range.value = "7d", range.onchange()`);
    await click("#facets [title=new]");
    await page.waitForValue(LINES, "level=new");
    await click("#chips button");

    await page.evaluate("document.getElementById('text').focus()");
    await page.send("Input.insertText", { text: "/err.r/" });
    await page.press("Enter");
    await page.waitForValue(LINES, MARKUP);
    await click("#lines summary");
    await page.waitForValue("document.querySelectorAll('.context li').length", 3);
    for (const width of [1440, 390]) {
      await page.resize(width, 900);
      assertEquals([await page.evaluate(CUT_OFF), await page.evaluate(LOW_CONTRAST)], [[], []]);
    }

    await page.evaluate("text.value = '', text.focus()");
    for (const [text, first] of [["sum(count_over_time({so", "source"], ["=", "web-01"]] as const) {
      await page.send("Input.insertText", { text });
      await page.waitForValue(textOf("#suggestions .code"), first);
      await page.press("Tab");
    }
    await page.send("Input.insertText", { text: '} |= "old" [1h]))' });
    await page.press("Enter");
    await page.waitFor("document.querySelector('#graph .line, #graph .dot')");
    await page.evaluate("graph.focus()");
    await page.press("Home");
    await page.press("Enter");
    const link = new URL(await page.evaluate(`document.querySelector("#graph .tip a").href`));
    assertEquals(link.searchParams.get("text"), '{source="web-01"} |= "old"');
    assertEquals([await page.evaluate("document.getElementById('markup')"), page.problems], [
      null,
      [],
    ]);
  },
);
