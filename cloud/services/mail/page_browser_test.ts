import { assertEquals } from "@std/assert";
import { listenSockets } from "../../../_internal/net/listen.ts";
import { Chromium, findChromium } from "../../../_internal/testing/browser.ts";
import { temporaryFolder } from "../../../_internal/testing/folders.ts";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { until } from "../../../_internal/testing/until.ts";
import { sendMail } from "../../../servers/mail/_test_client.ts";
import { find, MARKUP } from "../../console/_test_user.ts";
import { Stack } from "../../stack/stack.ts";
import { webConsole } from "../console/service.ts";
import { mailService } from "./service.ts";

const executable = findChromium();

/** A message that tries to reach a URL, and to tell the page around it that its script has run. */
function curiousMessage(url: string): string {
  return `Subject: ${MARKUP}\nContent-Type: text/html\n
<link rel="preconnect" href="${url}"><link rel="stylesheet" href="${url}"><img src="${url}">
<meta http-equiv="refresh" content="0;url=${url}"><iframe src="${url}"></iframe>
<p style="background: url(${url})">Hello</p><script>parent.postMessage("ran", "*")</script>`;
}

ifAllowed.test("the inbox updates live, and a message runs and loads nothing (needs Chromium)", {
  ignore: executable === undefined,
}, async () => {
  await using cleanup = new AsyncDisposableStack();
  const services = [mailService({ port: 0 }), webConsole({ port: 0 })];
  await cleanup.use(new Stack(services, { dataDir: cleanup.use(temporaryFolder()).path })).start();
  const [smtp, inbox] = services[0]!.endpoints;

  let remoteLoads = 0;
  const remote = await listenSockets({}, (socket) => {
    remoteLoads++;
    socket.destroy();
  });
  cleanup.defer(() => remote.close());

  const browser = cleanup.use(await Chromium.launch(executable!));
  for (const url of [inbox!.url, `${services[1]!.endpoints[0]!.url}mail`]) {
    const page = await browser.open(url, 1440, 900);
    const shows = (selector: string, text: string) =>
      page.waitFor(`${find(selector)}?.textContent.includes(${JSON.stringify(text)})`);
    await shows("#list", "No mail yet");
    await page.evaluate(`addEventListener("message", () => window.hasRun = true);
      document.addEventListener("load", () => window.isFramed = true, true)`);

    await sendMail(smtp!.url, curiousMessage(`http://127.0.0.1:${remote.port}/`));
    await shows("#message h2", MARKUP);
    await page.waitFor("window.isFramed");
    await sendMail(smtp!.url, "Subject: Broken\nno field\n\ntext");
    await shows("#list", "2 messages");
    assertEquals(await page.evaluate(`[window.hasRun, ${find("#markup")}]`), [null, null]);

    await page.evaluate(`${find(".messages a")}.click()`);
    await shows("#message pre", "Subject: Broken");
    await shows("#message .banner", "This message is malformed.");
    await page.waitFor(`document.readyState === "complete"`);
    await page.evaluate(`window.confirm = (text) => (window.asked = text, false);
      ${find("#message .danger")}.click()`);
    assertEquals(await page.evaluate("window.asked"), "Delete this message?");
    await page.evaluate(`window.confirm = () => true; ${find("#message .danger")}.click()`);
    await shows(".done", 'Deleted "Broken".');
    await page.waitFor(`document.readyState === "complete"`);
    await page.evaluate(`window.confirm = () => true; ${find("[data-confirm]")}.click()`);
    await until("an empty inbox", async () => (await services[0]!.stats!())["messages"] === 0);
  }
  assertEquals(remoteLoads, 0);
});
