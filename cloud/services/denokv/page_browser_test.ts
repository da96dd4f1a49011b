import { assertEquals } from "@std/assert";
import { Chromium, findChromium } from "../../../_internal/testing/browser.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { shardedService } from "./service.ts";
import { Stack } from "../../stack/stack.ts";
import { CUT_OFF, LOW_CONTRAST } from "../../console/_test_pages.ts";
import { webConsole } from "../console/service.ts";

const executable = findChromium();
const replicasOn = (store: number) =>
  `document.querySelectorAll(".shard-store:nth-child(${store}) i:not([data-role=''])").length`;

ifAllowed.test(
  "the sharded store's page shows regions split, and replicas leave a stopped store (needs Chromium)",
  { ignore: executable === undefined },
  async () => {
    await using cleanup = new AsyncDisposableStack();
    const services = [shardedService({ port: 0 }), webConsole({ port: 0 })];
    await cleanup.use(new Stack(services, { dataDir: cleanup.use(temporaryFolder()).path }))
      .start();
    const browser = cleanup.use(await Chromium.launch(executable!));
    const page = await browser.open(`${services[1]!.endpoints[0]!.url}sharded?row=new`, 1440, 900);
    const click = (selector: string) =>
      page.evaluate(`document.querySelector("${selector}").click()`);
    await page.evaluate(
      `row.elements.text0.value = '["a", -1.5, true]'; row.elements.text1.value = '{"b":[1]}'`,
    );
    await click("[value=save]");
    await page.waitForValue(
      `document.querySelector("#rows tbody")?.textContent`,
      'Open["a", -1.5, true]{"b":[1]}',
    );
    await click("[href$=demonstration]");
    await page.waitFor(`document.querySelectorAll(".shard-store").length === 4`);
    await click("[value=fill]");
    await page.waitFor(`document.querySelector("[value=fill]").ariaBusy === "false"`);
    await page.waitFor(
      `document.querySelectorAll("#shard-regions tr").length > 2 && ${replicasOn(1)} > 0`,
    );
    await click("[data-store='1']");
    await page.waitFor(`document.querySelector("[data-store='1']").value === "start"`);
    await page.waitFor(`${replicasOn(1)} === 0`);
    await click("[data-store='1']");
    await page.waitFor(`document.querySelector(".shard-store .badge").textContent === "up"`);
    for (const [width, isDark] of [[1440, false], [390, true]] as const) {
      await page.resize(width, 900);
      await page.setDark(isDark);
      assertEquals([await page.evaluate(CUT_OFF), await page.evaluate(LOW_CONTRAST)], [[], []]);
    }
  },
);
