// @ts-nocheck: tests need no type annotations
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assertEquals } from "@std/assert";
import axe from "npm:axe-core@4.14.1";
import { temporaryFolder } from "../../_internal/testing/folders.ts";
import { visitViews } from "./_test_views.ts";
import { defaultServices } from "./default_services.ts";
import { Stack } from "../stack/stack.ts";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { CUT_OFF, LOW_CONTRAST } from "../console/_test_pages.ts";

const executable = findChromium();
const reason = executable === undefined ? " (ignored: there is no Chromium in PATH)" : "";

const IS_SOAK = Boolean(Deno.env.get("GROUNDWORK_SOAK"));
/** Each is a width, and whether it is dark. */
const LOOKS = [[390, false], [1440, true], ...IS_SOAK ? [[390, true], [1440, false]] : []];
/** Its check of contrast takes most of its time, and `LOW_CONTRAST` does the same. */
const RULES = JSON.stringify({ "color-contrast": { enabled: IS_SOAK } });
/** The serious violations that axe-core finds. */
const VIOLATIONS =
  `axe.run({ resultTypes: ["violations"], rules: ${RULES} }).then(({ violations }) => violations
  .filter(({ impact }) => impact === "serious" || impact === "critical")
  .map(({ id, nodes }) => id + " " + nodes[0].html.slice(0, 100)))`;
/** The place and the look of a page's header. */
const HEADER = `(() => {
  const header = document.querySelector(".page-head");
  const { left, top } = header.getBoundingClientRect();
  const { backgroundColor, padding } = getComputedStyle(header);
  const { font } = getComputedStyle(header.querySelector("h1"));
  return [left, Math.round(top + scrollY), backgroundColor, padding, font].join(" ");
})()`;

async function checkViews(chosen) {
  using folder = temporaryFolder();
  const services = defaultServices({ port: 0, filesPort: 0, redisPort: 0 });
  await using stack = new Stack(services, { dataDir: folder.path });
  await stack.start();
  await using browser = await Chromium.launch(executable!);
  const page = await browser.open(services.at(-1)!.endpoints[0]!.url, 1440, 900);
  const problems: string[] = [];
  const headers = new Set();
  const looks = [...chosen];
  const audited = new Set();
  for await (const [state, path] of visitViews(page, services, folder.path, IS_SOAK)) {
    // axe-core costs more than all else, so it sees a page's other views only in a soak.
    const subject = `${state} ${path.split(/\W/)[0]}`;
    const isAudited = IS_SOAK || !audited.has(subject);
    audited.add(subject);
    if (isAudited) await page.evaluate(axe.source);

    // A view begins in the last look of the one before, which saves drawing it once.
    for (const [width, isDark] of looks.reverse()) {
      await page.resize(width, 900);
      await page.setDark(isDark);
      const place = `${state} /${path} ${width} ${isDark ? "dark" : "light"}`;
      headers.add(await page.evaluate(HEADER));
      const scrolls = `document.documentElement.scrollWidth > document.documentElement.clientWidth`;
      if (await page.evaluate(scrolls)) problems.push(`${place}: scrolls sideways`);
      const checks = [CUT_OFF, LOW_CONTRAST];
      if (IS_SOAK || isAudited && width === 390) checks.push(VIOLATIONS);
      for (const check of checks) {
        for (const found of await page.evaluate(check)) problems.push(`${place}: ${found}`);
      }
    }
  }
  assertEquals(problems, []);
  assertEquals(headers.size, chosen.length, `Headers differ:\n${[...headers].join("\n")}`);

  // The checks themselves find what is wrong.
  await page.evaluate(axe.source);
  await page.resize(1440, 900);
  await page.setDark(false);
  await page.evaluate(`document.documentElement.style.setProperty("--text", "#a0a0a0")`);
  await page.evaluate(`document.documentElement.removeAttribute("lang")`);
  await page.evaluate(`document.querySelector("main").style.marginLeft = "200px"`);
  assertEquals((await page.evaluate(LOW_CONTRAST)).length > 0, true);
  assertEquals((await page.evaluate(CUT_OFF)).length > 0, true);
  assertEquals((await page.evaluate(VIOLATIONS)).length > 0, true);
}

// A soak audits every view in every look, which is too much for one test.
for (const looks of IS_SOAK ? LOOKS.map((look) => [look]) : [LOOKS]) {
  const [[width, isDark]] = looks;
  const place = IS_SOAK ? ` at ${width} pixels, ${isDark ? "dark" : "light"}` : "";
  Deno.test(
    `no view cuts anything off, has too little contrast, or fails axe-core${place}${reason}`,
    {
      ignore: executable === undefined,
      // All views share one deadline. Each wait for one has its own.
      timeout: 20 * 60_000,
    },
    () => checkViews(looks),
  );
}

Deno.test(`on a phone every page is a touch away${reason}`, {
  ignore: executable === undefined,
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
