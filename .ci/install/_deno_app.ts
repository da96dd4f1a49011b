/** Follows the page of the Deno application from JSR's stand-in, and then uses it in Chromium. */
import { assert, assertEquals } from "@std/assert";
import { join } from "@std/path";
import { cpSync } from "node:fs";
import { Chromium, findChromium, type Page } from "../../_internal/testing/browser.ts";
import { type Environment, run } from "../_programs.ts";
import { DENO_APP_FOLDER, ROOT } from "../_project.ts";

const GUIDE = join(ROOT, "docs", "guides", "deno_app.md");
const PASSWORD = "correct horse";
const MARKUP = '<img src=x onerror="window.isHacked = true"> & </script>';
const MESSAGES = '[...document.querySelectorAll("li")].map((item) => item.textContent).join("|")';
const STATUS = 'document.querySelector("#status").textContent';
const HEADING = 'document.querySelector("h1").textContent';

/** Returns the arguments of the page's commands, by their first word. */
function readCommands(): Map<string, string[]> {
  const lines = Deno.readTextFileSync(GUIDE).match(/(?<=^deno )\w.*/gm) ?? [];
  const commands = new Map(lines.map((line) => [line.split(" ")[0]!, line.split(" ")]));
  assertEquals([...commands.keys()], ["serve", "check", "lint", "test"]);

  const wide = [...commands.values()].flat().filter((word) => /^(?:-A|--allow-\w+)$/.test(word));
  assertEquals(wide, [], "The page grants a permission without a list");
  return commands;
}

/** Runs the page's `deno serve` on a free port during some work, in which it must log nothing. */
async function withServer(
  cwd: string,
  command: string[],
  env: Environment,
  work: (url: string) => Promise<void>,
): Promise<void> {
  const child = new Deno.Command(Deno.execPath(), {
    args: command.map((word) => word.replace(/^--port=\d+$/, "--port=0")),
    cwd,
    env: { ...env, NO_COLOR: "1" },
    stdin: "null",
    stdout: "null",
    stderr: "piped",
  }).spawn();

  const started = Promise.withResolvers<string>();
  let log = "";
  const drained = (async () => {
    for await (const text of child.stderr.pipeThrough(new TextDecoderStream())) {
      log += text;
      const url = /Listening on (?<url>\S+)\/\n/.exec(log)?.groups?.["url"];
      if (url !== undefined) started.resolve(url);
    }
    started.reject(new Error(`deno serve has ended:\n${log}`));
  })();

  try {
    await using _server = child;
    await work(await started.promise);
  } finally {
    await drained;
  }
  assertEquals(log.replace(/^.*Listening on \S+\n/s, ""), "");
}

/** Fills in a form, presses its button and waits for the next page. */
async function submit(page: Page, button: string, fields: Record<string, string>): Promise<void> {
  await page.evaluate(`{
    window.isOld = true;
    for (const [name, value] of Object.entries(${JSON.stringify(fields)})) {
      document.querySelector(\`input[name=\${name}]\`).value = value;
    }
    [...document.querySelectorAll("button")].find((b) => b.textContent === "${button}").click();
  }`);
  await page.waitFor("!window.isOld");
}

async function signUp(browser: Chromium, url: string, name: string): Promise<Page> {
  const page = await browser.open(url, 800, 600);
  await submit(page, "Sign up", { name, password: PASSWORD });
  assertEquals(await page.evaluate(HEADING), `Hello, ${name}`);
  await page.waitForValue(STATUS, "Live");
  return page;
}

/** `env` leads Deno to the registry. */
export async function checkDenoApp(parent: string, env: Environment): Promise<void> {
  const folder = join(parent, "board");
  cpSync(join(ROOT, DENO_APP_FOLDER), folder, { recursive: true });
  const commands = readCommands();
  for (const name of ["check", "lint", "test"]) {
    await run(folder, [Deno.execPath(), ...commands.get(name)!], env);
  }
  const serve = (work: (url: string) => Promise<void>) =>
    withServer(folder, commands.get("serve")!, env, work);

  const chromium = findChromium();
  if (chromium === undefined) {
    await serve(async (url) => assert((await (await fetch(url)).text()).includes("Sign up")));
    return console.log("skipped the Deno application in Chromium: it is not installed");
  }

  // Each browser has its own cookies.
  await using adasBrowser = await Chromium.launch(chromium);
  await using alansBrowser = await Chromium.launch(chromium);
  const both = `alan: Hello|ada: ${MARKUP}`;

  await serve(async (url) => {
    const ada = await signUp(adasBrowser, url, "ada");
    const alan = await signUp(alansBrowser, url, "alan");
    assertEquals(await ada.evaluate("document.compatMode"), "CSS1Compat");

    await submit(ada, "Post", { body: MARKUP });
    await alan.waitForValue(MESSAGES, `ada: ${MARKUP}`);
    await ada.waitForValue(STATUS, "Live");
    await submit(alan, "Post", { body: "Hello" });
    for (const page of [ada, alan]) {
      await page.waitForValue(MESSAGES, both);
      assertEquals(await page.evaluate("[document.images.length, !!window.isHacked]"), [0, false]);
    }

    const alansOtherTab = await alansBrowser.open(url, 800, 600);
    await alansOtherTab.waitForValue(STATUS, "Live");
    await submit(alan, "Log out", {});
    await alansOtherTab.waitForValue(STATUS, "Offline: reload the page");
    assertEquals(await ada.evaluate(STATUS), "Live");
    assertEquals([...ada.problems, ...alan.problems], []);
  });

  // The accounts, the login, the logout and the messages outlast a restart.
  await serve(async (url) => {
    const ada = await adasBrowser.open(url, 800, 600);
    assertEquals(await ada.evaluate(MESSAGES), both);

    const alan = await alansBrowser.open(url, 800, 600);
    assertEquals(await alan.evaluate(HEADING), "Log in");
    await submit(alan, "Log in", { name: "alan", password: PASSWORD });
    assertEquals(await alan.evaluate(HEADING), "Hello, alan");
  });
}
