import { assertEquals } from "@std/assert";
import { ormService } from "./service.ts";
import { Stack } from "../../stack/stack.ts";
import { Chromium, findChromium } from "../../../_internal/testing/browser.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { webConsole } from "../console/service.ts";

const executable = findChromium();
const reason = executable === undefined ? " (ignored: there is no Chromium in PATH)" : "";

ifAllowed.test(`the database's page remembers statements in the browser${reason}`, {
  ignore: executable === undefined,
}, async () => {
  const dataDir = await Deno.makeTempDir();
  const stack = new Stack([ormService(), webConsole({ port: 0 })], { dataDir });
  await stack.start();
  await using browser = await Chromium.launch(executable!);
  const page = await browser.open(`${stack.services[1]!.endpoints[0]!.url}orm?view=sql`, 1280, 800);
  const value = `document.getElementById("statement").value`;
  const isThere = `document.getElementById("answer") !== null`;
  const history =
    `[...document.querySelectorAll("#history-list button")].map((one) => one.textContent)`;
  assertEquals(await page.evaluate(`document.getElementById("history").hidden`), true);
  for (const statement of ["SELECT 1", "SELECT\\n2", "SELECT 1"]) {
    await page.evaluate(
      `${value} = "${statement}"; document.querySelector("#statement-form .primary").click()`,
    );
    await page.waitFor(`results.ariaBusy === "false" && ${isThere}`);
  }
  assertEquals(await page.evaluate(history), ["SELECT 1", "SELECT 2"]);
  await page.evaluate(`document.querySelectorAll("#history-list button")[1].click()`);
  assertEquals(await page.evaluate(value), "SELECT\n2");
  await page.evaluate(`document.getElementById("history-clear").click()`);
  assertEquals(await page.evaluate(history), []);
  assertEquals(page.problems, []);
  await stack.stop();
  await Deno.remove(dataDir, { recursive: true });
});
