import { assertEquals } from "@std/assert";
import { raftService } from "./service.ts";
import { Stack } from "../../stack/stack.ts";
import { Chromium, findChromium } from "../../../_internal/testing/browser.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { webConsole } from "../console/service.ts";

const executable = findChromium();
const reason = executable === undefined ? " (ignored: there is no Chromium in PATH)" : "";

ifAllowed.test(`the Raft page writes keys, and shows an election after a partition${reason}`, {
  ignore: executable === undefined,
}, async () => {
  const dataDir = await Deno.makeTempDir();
  const stack = new Stack([raftService({ port: 0 }), webConsole({ port: 0 })], { dataDir });
  await stack.start();
  try {
    await using browser = await Chromium.launch(executable!);
    const page = await browser.open(
      `${stack.services[1]!.endpoints[0]!.url}raft?row=new`,
      390,
      800,
    );
    const find = (selector: string) => `document.querySelector(${JSON.stringify(selector)})`;
    const click = (selector: string) => page.evaluate(`${find(selector)}.click()`);
    const shows = (selector: string, text: RegExp) =>
      page.waitFor(`${text}.test(${find(selector)}?.textContent)`, 60_000);

    const save = async (fields: object, action = "save") => {
      await page.evaluate(`window.isOld = true; window.confirm = () => true;
        for (const [name, text] of Object.entries(${
        JSON.stringify(fields)
      })) row.elements[name].value = text`);
      await click(`#row [value=${action}]`);
      await page.waitFor("!window.isOld");
    };
    const open = async () => page.navigate(await page.evaluate(`${find("#rows td a")}.href`));
    await save({ text0: "<b>real\\xff", text1: '{"id":12345678901234567890}' });
    await shows("#rows tbody", /^Open<b>real\\xff\{"id":12345678901234567890\}12$/);
    await open();
    await shows("[data-json] details div", /^id: 12345678901234567890$/);
    await save({ text1: "second" });
    await shows("#rows tbody", /second23$/);
    await open();
    await save({}, "delete");
    await shows(".empty", /No rows/);

    await click("[href$=demonstration]");
    await shows("#raft-summary", /leads/);
    await page.evaluate(
      `${find("[name=key]")}.value = "<b>name"; ${find("[name=value]")}.value = "Alice"`,
    );
    await click("[value=put]");
    await shows("#raft-events tr", /^2put<b>nameAlice$/);
    await click("#node-1 [value=partition]");
    await shows("#raft-summary", /Node [23] leads/);
    await click("[value=delete]");
    await shows("#raft-events tr", /^3delete<b>name$/);
    await click("#node-2 [value=stop]");
    await shows("#raft-summary", /No quorum/);
    await click("#node-1 [value=reconnect]");
    await shows("#raft-summary", /Node [13] leads/);
    await click("#node-2 [value=restart]");
    await shows("#node-2 .badge", /follower/);
    assertEquals(await page.evaluate("document.documentElement.scrollWidth <= innerWidth"), true);
  } finally {
    await stack.stop();
    await Deno.remove(dataDir, { recursive: true });
  }
});
