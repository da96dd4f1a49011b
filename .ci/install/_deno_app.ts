/** Follows the board's guide in a copy beside a link to this clone, and then uses it in Chromium. */
import { assert, assertEquals, assertMatch, assertStringIncludes } from "@std/assert";
import { dirname, join } from "@std/path";
import { cpSync } from "node:fs";
import { delimiter } from "node:path";
import { OAuth2Server } from "npm:oauth2-mock-server@9.4.0";
import { Webhook } from "npm:standardwebhooks@1.4.2";
import { Chromium, findChromium, type Page } from "../../_internal/testing/browser.ts";
import { freePort } from "../../_internal/testing/free_port.ts";
import { until } from "../../_internal/testing/until.ts";
import { type Environment, run } from "../_programs.ts";
import { DENO_APP_FOLDER, ROOT } from "../_project.ts";

const GUIDE = join(ROOT, "docs", "guides", "deno_app.md");
const PASSWORD = "correct horse";
const MARKUP = '<img src=x onerror="window.isHacked = true"> & </script>';
const MESSAGES = '[...document.querySelectorAll("li")].map((item) => item.textContent).join("|")';
const STATUS = 'document.querySelector("#status")?.textContent';
const HEADING = 'document.querySelector("h1").textContent';
const ALERT = 'document.querySelector("[role=alert]").textContent';

/** The tasks find this Deno. Nothing listens at that registry, so an import from JSR fails. */
const TASK_ENV: Environment = {
  PATH: dirname(Deno.execPath()) + delimiter + Deno.env.get("PATH"),
  JSR_URL: "http://127.0.0.1:9",
  NO_COLOR: "1",
};

/** The addresses of a running board and of its mail server's API. */
interface Board {
  url: string;
  inboxUrl: string;
}

/** Returns the words of the guide's command that runs a task. */
function findCommand(task: string): string[] {
  const line = new RegExp(`^deno task ${task}\\b[^#\\n]*`, "m").exec(Deno.readTextFileSync(GUIDE));
  assert(line !== null, `The guide does not run the task ${task}`);
  return line[0].trim().split(" ");
}

/** Copies the board beside a link to this clone, and gives it the guide's `links`. */
function copyBoard(parent: string): string {
  Deno.symlinkSync(ROOT, join(parent, "groundwork"), { type: "junction" });
  const folder = join(parent, "board");
  cpSync(join(ROOT, DENO_APP_FOLDER), folder, { recursive: true });

  const links = /"links": \[.*?\]/;
  const fromGuide = links.exec(Deno.readTextFileSync(GUIDE));
  assert(fromGuide !== null, "The guide does not give the links of a copy");
  const config = join(folder, "deno.json");
  Deno.writeTextFileSync(config, Deno.readTextFileSync(config).replace(links, fromGuide[0]));
  return folder;
}

/** Adds a table. The migration has nothing else only if the committed ones match the models. */
async function checkMigration(folder: string): Promise<void> {
  const model = 'export const tags = table("tags", { name: text() });\n';
  Deno.writeTextFileSync(join(folder, "tables.ts"), model, { append: true });
  await run(folder, findCommand("migrate"), TASK_ENV);

  const names = Array.from(Deno.readDirSync(join(folder, "migrations")), ({ name }) => name);
  const newest = names.filter((name) => name.endsWith(".up.sql")).sort().at(-1)!;
  const script = Deno.readTextFileSync(join(folder, "migrations", newest));
  assertEquals(script.match(/^(?:CREATE|ALTER|DROP) \w+ \S+/gm), ['CREATE TABLE "tags"']);
}

/** Runs the guide's `deno task dev` during some work. The board must log nothing meanwhile. */
async function withBoard(
  cwd: string,
  env: Environment,
  work: (board: Board) => Promise<void>,
): Promise<void> {
  const child = new Deno.Command(Deno.execPath(), {
    args: findCommand("dev").slice(1),
    cwd,
    env: { ...TASK_ENV, ...env, PORT: String(freePort()) },
    stdin: "null",
    stdout: "piped",
    stderr: "piped",
  }).spawn();

  const started = Promise.withResolvers<Board>();
  let log = "";
  const drained = Promise.all([child.stdout, child.stderr].map(async (stream) => {
    for await (const text of stream.pipeThrough(new TextDecoderStream())) {
      log += text;
      const found = /is on (?<url>\S+)\nIts mail is on (?<inboxUrl>\S+)\n/.exec(log)?.groups;
      if (found) started.resolve({ url: found["url"]!, inboxUrl: found["inboxUrl"]! });
    }
    started.reject(new Error(`The board has ended:\n${log}`));
  }));

  try {
    await using _task = child;
    await work(await started.promise);
  } finally {
    await drained;
  }
  assertEquals(log.replace(/^.*Its mail is on \S+\n/s, ""), "");
}

/** Starts an OIDC provider that logs everyone in as Grace. */
async function startProvider(): Promise<AsyncDisposable & { env: Environment }> {
  const server = new OAuth2Server();
  await server.issuer.keys.generate("RS256");
  await server.start(0, "127.0.0.1");
  server.issuer.url = `http://127.0.0.1:${server.address().port}`;
  const claims = { name: "Grace", email: "grace@example.com", email_verified: true };
  server.service.on("beforeTokenSigning", ({ payload }) => Object.assign(payload, claims));

  const env = { OIDC_ISSUER: server.issuer.url, OIDC_CLIENT_ID: "board", OIDC_CLIENT_SECRET: "s" };
  return { env, [Symbol.asyncDispose]: () => server.stop() };
}

/** Starts a receiver of webhooks, which keeps the messages whose signature is right. */
function startReceiver(): AsyncDisposable & { env: Environment; messages: string[] } {
  const secret = `whsec_${btoa(crypto.randomUUID())}`;
  const messages: string[] = [];
  const server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, async (request) => {
    const body = await request.text();
    new Webhook(secret).verify(body, Object.fromEntries(request.headers));
    messages.push(JSON.parse(body).data.body);
    return new Response(null, { status: 204 });
  });

  const env = { WEBHOOK_URL: `http://127.0.0.1:${server.addr.port}/`, WEBHOOK_SECRET: secret };
  return { env, messages, [Symbol.asyncDispose]: () => server.shutdown() };
}

/** Waits for a mail, and returns its link. */
async function receiveLink({ inboxUrl }: Board, to: string, subject: string): Promise<string> {
  const get = async (path: string) => await (await fetch(new URL(path, inboxUrl))).json();
  const query = new URLSearchParams({ query: `to:${to} subject:"${subject}"` });
  const { ID } = await until(async () => (await get(`/api/v1/search?${query}`)).messages[0]);
  return /http\S+/.exec((await get(`/api/v1/message/${ID}`)).Text)![0];
}

function findControl(label: string): string {
  return `[...document.querySelectorAll("a, button")].find((e) => e.textContent === "${label}")`;
}

/** Fills in fields, double-clicks a button or a link, and waits for the next page. */
async function press(page: Page, label: string, fields: Record<string, string> = {}) {
  await page.evaluate(`{
    window.isOld = true;
    for (const [name, value] of Object.entries(${JSON.stringify(fields)})) {
      document.getElementsByName(name)[0].value = value;
    }
    const control = ${findControl(label)};
    control.click();
    if (control.form) setTimeout(() => control.click(), 10);
  }`);
  await page.waitFor("!window.isOld");
}

async function checkSignUp(board: Board, ada: Page): Promise<void> {
  const email = "ada@example.com";
  await press(ada, "Sign up");
  await press(ada, "Send a link", { email });
  const link = await receiveLink(board, email, "Verify your address");

  await ada.navigate(link.replace("token=", "token=x"));
  await press(ada, "Sign up", { name: "Ada", password: PASSWORD });
  assertEquals(await ada.evaluate(ALERT), "The link is invalid or has expired");
  assertMatch(ada.problems.splice(0).join(), /status of 422/);

  await ada.navigate(link);
  await press(ada, "Sign up", { name: "Ada Lovelace", password: PASSWORD });
  assertEquals(await ada.evaluate(HEADING), "Hello, Ada Lovelace");
  assertEquals(await ada.evaluate("document.compatMode"), "CSS1Compat");
}

async function checkReset(board: Board, ada: Page): Promise<void> {
  const email = "ada@example.com";
  await press(ada, "Log out");
  await press(ada, "Reset your password");
  await press(ada, "Send a link", { email });

  await ada.navigate(await receiveLink(board, email, "Reset your password"));
  await press(ada, "Save", { newPassword: "battery staple" });
  await press(ada, "Log in", { email, password: "battery staple" });
  assertEquals(await ada.evaluate(HEADING), "Hello, Ada Lovelace");
}

async function checkProfile(ada: Page): Promise<void> {
  for (const [row, skill] of ["Lisp", "Go"].entries()) {
    await press(ada, "Edit your profile");
    await press(ada, "Save", { [`skills[${row}][name]`]: skill, [`skills[${row}][years]`]: "2" });
  }
  await press(ada, "Edit your profile");
  await ada.evaluate('document.querySelector("[type=checkbox][name*=_destroy]").click()');
  await press(ada, "Save");

  // A form that is saved unchanged changes nothing.
  const skills = "[...document.querySelectorAll(\"[name$='[name]']\")].map((e) => e.value)";
  for (const button of ["Save", "Cancel"]) {
    await press(ada, "Edit your profile");
    assertEquals(await ada.evaluate(skills), ["Go", ""]);
    await press(ada, button);
  }
}

async function checkInvitation(board: Board, ada: Page, grace: Page): Promise<void> {
  await press(ada, "Create an organization");
  await press(ada, "Create", { name: "Engines" });
  await press(ada, "Engines");
  await press(ada, "Invite a member");
  await press(ada, "Invite", { email: "grace@example.com" });

  await grace.navigate(await receiveLink(board, "grace@example.com", "Join Engines"));
  await press(grace, "Log in with single sign-on");
  await press(grace, "Accept the invitation");
  assertEquals(await grace.evaluate(HEADING), "Hello, Grace");
  for (const page of [ada, grace]) {
    await press(page, "Engines");
    await page.waitForValue(STATUS, "Live");
  }
}

/** Posts a message with a page as its file. The other browser must download it, and not show it. */
async function checkUpload(folder: string, ada: Page, grace: Page): Promise<void> {
  const path = join(folder, "notes.html");
  Deno.writeTextFileSync(path, MARKUP);
  const expression = 'document.querySelector("[type=file]")';
  const { result: { objectId } } = await ada.send("Runtime.evaluate", { expression });
  await ada.send("DOM.setFileInputFiles", { objectId, files: [path] });
  await press(ada, "Post", { body: MARKUP });
  await ada.waitForValue(STATUS, "Live");
  await grace.waitForValue(MESSAGES, `Ada Lovelace: ${MARKUP}notes.html`);

  const downloadPath = join(folder, "downloads");
  await grace.browser.send("Browser.setDownloadBehavior", { behavior: "allow", downloadPath });
  await grace.evaluate(`${findControl("notes.html")}.click()`);
  const download = join(downloadPath, "notes.html");
  assertEquals(await until(() => Deno.readTextFile(download).catch(() => undefined)), MARKUP);

  await press(grace, "Post", { body: "Hello" });
  for (const page of [ada, grace]) {
    await page.waitForValue(MESSAGES, `Grace: Hello|Ada Lovelace: ${MARKUP}notes.html`);
    assertEquals(await page.evaluate("[document.images.length, !!window.isHacked]"), [0, false]);
  }
}

async function useInChromium(folder: string, chromium: string): Promise<void> {
  await using provider = await startProvider();
  await using receiver = startReceiver();

  await withBoard(folder, { ...provider.env, ...receiver.env }, async (board) => {
    // Each browser has its own cookies.
    await using adasBrowser = await Chromium.launch(chromium);
    await using gracesBrowser = await Chromium.launch(chromium);
    const ada = await adasBrowser.open(board.url, 800, 600);
    const grace = await gracesBrowser.open(board.url, 800, 600);

    await checkSignUp(board, ada);
    await checkReset(board, ada);
    await checkProfile(ada);
    await checkInvitation(board, ada, grace);
    await checkUpload(folder, ada, grace);

    await until(() => receiver.messages.length >= 2);
    assertEquals(receiver.messages.toSorted(), [MARKUP, "Hello"]);
    assertEquals([...ada.problems, ...grace.problems], []);
  });
}

/** Runs the check in an empty folder. */
export async function checkDenoApp(parent: string): Promise<void> {
  const folder = copyBoard(parent);
  await run(folder, [Deno.execPath(), "lint"], TASK_ENV);
  assertMatch(await run(folder, findCommand("test"), TASK_ENV), /\b[1-9]\d* passed \| 0 failed/);
  await checkMigration(folder);

  const chromium = findChromium();
  if (chromium !== undefined) return await useInChromium(folder, chromium);

  await withBoard(folder, {}, async ({ url }) => {
    const response = await fetch(url, { headers: { accept: "text/html" } });
    assertStringIncludes(await response.text(), "Sign up");
  });
  console.log("skipped the Deno application in Chromium: it is not installed");
}
