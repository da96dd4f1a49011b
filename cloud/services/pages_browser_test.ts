import { assertEquals } from "@std/assert";
import { formatCommit, formatTree, Repository } from "../../git/mod.ts";
import { defaultServices } from "./default_services.ts";
import { Stack } from "../stack/stack.ts";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { CUT_OFF, LOW_CONTRAST } from "../console/_test_pages.ts";

const executable = findChromium();
const reason = executable === undefined ? " (ignored: there is no Chromium in PATH)" : "";

/** A repository with a README, so that its page has all that there is. */
function makeRepository(path: string): void {
  using repository = Repository.init(path, { bare: true });
  const { objects, refs } = repository;
  const readme =
    "# Engine\n\nText, `code` and [a link](https://a.example).\n\n> quoted\n\n|a|\n|-|\n|1|\n";
  const id = objects.write("blob", new TextEncoder().encode(readme));
  const tree = objects.write("tree", formatTree([{ name: "README.md", id, mode: 0o100644 }]));
  const who = "Ada <a@b> 1700000000 +0000";
  const commit = formatCommit({
    tree,
    parents: [],
    author: who,
    committer: who,
    extra: [],
    message: "First\n\nWith a body.\n",
  });
  refs.update({ name: "refs/heads/main", newId: objects.write("commit", commit) });
}

const hex = (text: string) => new TextEncoder().encode(text).toHex();

Deno.test(`no page cuts anything off or has too little contrast${reason}`, {
  ignore: executable === undefined,
  // The WebSocket to the browser ends with the browser.
  sanitizeOps: false,
}, async () => {
  const dataDir = await Deno.makeTempDir();
  await Deno.mkdir(`${dataDir}/files`);
  await Deno.writeTextFile(`${dataDir}/files/${"a long name ".repeat(12)}.txt`, "a");
  const services = defaultServices({ port: 0, filesPort: 0, redisPort: 0 });
  const stack = new Stack(services, { dataDir });
  await stack.start();
  makeRepository(`${dataDir}/git/engine.git`);
  const { url } = services.at(-1)!.endpoints[0]!;
  const run = async (command: string): Promise<void> => {
    const body = new URLSearchParams({ command });
    await (await fetch(`${url}redis`, { method: "POST", body })).body?.cancel();
  };
  await run(`SET "${"long:".repeat(30)}" "{\\"a\\": 1}" EX 100`);
  await run("HSET user:1 name Ada email ada@example.com");

  const pages = [
    ...services.flatMap(({ page }) => page?.path.slice(1) ?? []),
    `redis?hex=${hex("user:1")}`,
    `redis?hex=${hex("long:".repeat(30))}&done=Saved.`,
    `kv?prefix=!planets!%3D&hex=${hex("!planets!=earth")}`,
    "orm?table=albums&view=structure",
    "git?repo=engine.git",
    "git?repo=engine.git&view=log",
    "git?repo=engine.git&view=branches",
    "git?repo=engine.git&view=commit",
    "git?repo=engine.git&view=blame&path=README.md",
    "rpc?method=/groundwork.chat.v1.ChatService/SendMessage",
    "nothing",
  ];
  await using browser = await Chromium.launch(executable!);
  const page = await browser.open(url, 1440, 900);
  const problems: string[] = [];
  for (const path of pages) {
    await page.resize(1440, 900);
    await page.navigate(url + path);
    if (path === "playground") {
      await page.waitFor(`document.querySelectorAll("#engine-rows tr").length > 0`);
    }
    for (const [width, isDark] of [[1440, false], [1440, true], [390, false]] as const) {
      await page.resize(width, 900);
      await page.setDark(isDark);
      const place = `/${path} ${width} ${isDark ? "dark" : "light"}`;
      const scrolls = `document.documentElement.scrollWidth > document.documentElement.clientWidth`;
      if (await page.evaluate(scrolls)) problems.push(`${place}: scrolls sideways`);
      for (const check of [CUT_OFF, LOW_CONTRAST]) {
        for (const found of await page.evaluate(check)) problems.push(`${place}: ${found}`);
      }
    }
  }
  assertEquals(problems, []);

  // The checks themselves find what is wrong.
  await page.evaluate(`document.documentElement.style.setProperty("--text", "#a0a0a0")`);
  await page.evaluate(`document.querySelector("main").style.marginLeft = "200px"`);
  assertEquals((await page.evaluate(LOW_CONTRAST)).length > 0, true);
  assertEquals((await page.evaluate(CUT_OFF)).length > 0, true);
  await stack.stop();
  await Deno.remove(dataDir, { recursive: true });
});

Deno.test(`on a phone every page is a touch away${reason}`, {
  ignore: executable === undefined,
  // The WebSocket to the browser ends with the browser.
  sanitizeOps: false,
}, async () => {
  const dataDir = await Deno.makeTempDir();
  const services = defaultServices({ port: 0, filesPort: 0, redisPort: 0 });
  const stack = new Stack(services, { dataDir });
  await stack.start();
  await using browser = await Chromium.launch(executable!);
  const page = await browser.open(`${services.at(-1)!.endpoints[0]!.url}git`, 390, 844);
  const links =
    `[...document.querySelectorAll("#pages a")].filter((link) => link.checkVisibility())`;
  assertEquals(await page.evaluate(`${links}.length`), 0);
  assertEquals(
    await page.evaluate(`document.querySelector(".menu").innerText`),
    "Git\n, all pages",
  );
  await page.evaluate(`document.querySelector(".menu").click()`);
  const boxes = await page.evaluate(`${links}.map((link) => {
    const { left, right, top, bottom, height } = link.getBoundingClientRect();
    return left >= 0 && right <= innerWidth && top >= 0 && bottom <= innerHeight && height >= 44;
  })`);
  // The console adds the profiler's page to those of the services.
  assertEquals(boxes, Array(services.filter((service) => service.page).length + 1).fill(true));
  await page.evaluate(`${links}.find((link) => link.pathname === "/playground").click()`);
  await page.waitFor(`document.querySelector("h1").textContent === "Playground"`);
  await stack.stop();
  await Deno.remove(dataDir, { recursive: true });
});
