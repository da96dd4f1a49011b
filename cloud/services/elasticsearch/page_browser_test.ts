import { assertEquals } from "@std/assert";
import { Chromium, findChromium } from "../../../_internal/testing/browser.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { searchService } from "./service.ts";
import { Stack } from "../../stack/stack.ts";
import { CUT_OFF, LOW_CONTRAST } from "../../console/_test_pages.ts";
import { User } from "../../console/_test_user.ts";
import { webConsole } from "../console/service.ts";

const executable = findChromium();
const MARKUP = "<b id=markup>bold</b>";

ifAllowed.test(
  "the search page finds the manual's sections as one types, and keeps documents as text (needs Chromium)",
  {
    ignore: executable === undefined,
  },
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const dataDir = cleanup.adopt(
      await Deno.makeTempDir(),
      (path) => Deno.remove(path, { recursive: true }),
    );
    const services = [searchService({ port: 0 }), webConsole({ port: 0 })];
    await cleanup.use(new Stack(services, { dataDir })).start();
    const [api, home] = services.map(({ endpoints }) => endpoints[0]!.url);
    for (const text of ["green tea", "black tea"]) {
      const body = JSON.stringify({
        title: MARKUP,
        text: `${text} ${MARKUP}`,
        url: "javascript:0",
      });
      await (await fetch(`${api}/shop/_doc?refresh`, { method: "POST", body })).body?.cancel();
    }
    const browser = cleanup.use(await Chromium.launch(executable!));
    const page = await browser.open(`${home}search`, 1440, 900);
    assertEquals(await page.evaluate("search.elements.index.value"), "shop");
    await page.navigate(`${home}search?index=`);
    const shows = (selector: string, text: string) =>
      page.waitFor(
        `[...document.querySelectorAll("${selector}")].some((one) => one.textContent === ${
          JSON.stringify(text)
        })`,
      );
    const click = (selector: string) =>
      page.evaluate(`document.querySelector("${selector}").click()`);

    await page.evaluate("document.getElementById('words').focus()");
    await page.send("Input.insertText", { text: "snowball stemme" });
    await shows(".hit mark", "Stemmers");
    await shows(".facet span", "Text analysis");
    await click(".hit summary");
    for (const width of [1440, 390]) {
      await page.resize(width, 900);
      assertEquals([await page.evaluate(CUT_OFF), await page.evaluate(LOW_CONTRAST)], [[], []]);
    }
    await click(".hit a[href*=search_analysis]");
    await shows("h1", "Text analysis");
    await page.navigate(`${home}search/manual/services/kafka`);
    await click(".manual a[href^='/search/manual/reference/conformance']");
    await shows("h1", "Conformance suites");

    await page.navigate(`${home}search?index=shop&q=grean+tea`);
    await shows("#meant", "green tea");
    await click("#meant");
    await shows(".hit p", `green tea ${MARKUP}`);
    await shows(".hit h2", MARKUP);
    assertEquals(await page.evaluate("document.querySelector('#markup, .hit a')"), null);

    const user = new User(page);
    await user.follows("[href*='view=requests']");
    await user.fills({
      "#requests":
        `# Two requests.\nPOST _bulk?refresh\n{"index":{"_index":"shop","_id":"${MARKUP}"}}
        {"title":"Oolong","price":9007199254740993}\nGET /shop/_search?q=title:oolong\nGET /gone/_count`,
    });
    await user.clicks("#request-form .primary");
    await user.sees(
      "#results",
      /"created"[^]*9007199254740993[^]*404[^]*index_not_found_exception/,
    );
    await user.findsItTidy();
    await user.follows("[href*='view=mapping']");
    await user.sees("#fields", /pricelong[^]*title.keywordkeywordignore_above: 256/);
    await page.navigate(`${home}search?index=shop&q=title:oolong+AND+price:>1`);
    await shows(".hit .id", `_id: ${MARKUP}`);
    assertEquals(page.problems, []);
  },
);
