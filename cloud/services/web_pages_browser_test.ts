import { assertEquals, assertStringIncludes } from "@std/assert";
import { App, serve } from "../../web/mod.ts";
import { crawlService } from "./crawl/service.ts";
import { limiterService } from "./limiter/service.ts";
import { Stack } from "../stack/stack.ts";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { CUT_OFF, LOW_CONTRAST } from "../console/_test_pages.ts";
import { webConsole } from "./console/service.ts";

const executable = findChromium();

ifAllowed.test(
  `The limiter and crawl pages work in a browser${executable ? "" : " (needs Chromium)"}`,
  {
    ignore: executable === undefined,
  },
  async (t) => {
    await using cleanup = new AsyncDisposableStack();
    const dataDir = cleanup.adopt(
      await Deno.makeTempDir(),
      (path) => Deno.remove(path, { recursive: true }),
    );
    const web = webConsole({ port: 0 });
    const stack = new Stack([limiterService(), crawlService(), web], { dataDir });
    await stack.start();
    cleanup.defer(() => stack.stop());
    const { url } = web.endpoints[0]!;
    const page = await cleanup.use(await Chromium.launch(executable!)).open(
      `${url}limiter`,
      390,
      844,
    );
    const texts = (selector: string) =>
      page.evaluate(
        `[...document.querySelectorAll("${selector}")].map((each) => each.textContent)`,
      );
    const submit = async (values: object, button = ".primary") => {
      await page.evaluate(`window.isOld = true;
      for (const [name, value] of Object.entries(${
        JSON.stringify(values)
      })) document.forms[0][name].value = value;
      document.querySelector("${button}").click()`);
      await page.waitFor(`!window.isOld && document.readyState === "complete"`);
    };

    await t.step("limiter", async () => {
      assertEquals((await texts("#fixed-window dd"))[2], "39");
      await submit({ pattern: "steady", load: 20, rate: 5 });
      assertEquals(await texts("#sliding-log dd"), ["30", "90", "5"]);
    });

    await t.step("crawl", async () => {
      const released = Promise.withResolvers<void>();
      await using site = serve(
        { port: 0 },
        new App().get("/", async (c) => {
          await released.promise;
          return c.html(`<title><i>Tea</title><b>4.50</b><a href=/${"gone".repeat(40)}>`);
        }),
      );
      await page.navigate(`${url}crawl`);
      await submit({ url: site.url, selector: "b:last-child" });
      assertStringIncludes((await texts("#problem"))[0], "is not supported");
      await submit({ selector: "b" });
      await submit({}, "#stop");
      assertEquals(await texts("#state"), ["Stopped"]);
      await submit({});
      released.resolve();
      await page.waitFor(`document.getElementById("state").textContent === "Complete"`);
      assertEquals(await texts("#rows .badge"), ["404 not found"]);
      assertStringIncludes((await texts("#rows"))[0], "<i>Tea");
      for (const check of [CUT_OFF, LOW_CONTRAST]) assertEquals(await page.evaluate(check), []);
      const { pages } = await (await fetch(`${url}crawl/results.json`)).json();
      assertEquals(pages[0].data, { selected: ["4.50"] });
      assertEquals(page.problems.filter((problem) => problem.includes("exceptionDetails")), []);
    });
  },
);
