// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertStringIncludes } from "@std/assert";
import { unescape } from "@std/html";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { serve } from "../../../web/mod.ts";
import { scratchFolder } from "../../tests/_test_scratch.ts";
import { HAVE_GIT, shell } from "../../tests/_test_support.ts";
import { createWiki } from "./wiki.ts";

const USERS = { ada: "one", Zoë: "two" };
const LINES = Array.from({ length: 12 }, (_, at) => `line ${at}`);
const TEXT = `${LINES.join("\n\n")}\n`;

const withGit = (name, fn) => Deno.test({ name, ignore: !HAVE_GIT, fn });

/** A user's browser. */
function browser(url, user) {
  const credentials = String.fromCharCode(...new TextEncoder().encode(`${user}:${USERS[user]}`));
  const headers = { authorization: `Basic ${btoa(credentials)}`, origin: url };

  async function request(path, fields) {
    const post = fields && { method: "POST", body: new URLSearchParams(fields) };
    const response = await fetch(url + path, { headers, redirect: "manual", ...post });
    const html = await response.text();
    const base = /name="base" value="(\w+)"/.exec(html)?.[1];
    const text = unescape(/<textarea[^>]*>\n([^<]*)</.exec(html)?.[1] ?? "");
    return { status: response.status, html, base, text };
  }

  const urlOf = (page) => `/pages/${encodeURIComponent(page)}`;
  const get = (page, tab = "") => request(urlOf(page) + tab);
  const save = (page, text, base) => request(urlOf(page), { text, base });
  return {
    request,
    get,
    save,
    open: (page) => get(page, "/edit"),
    write: async (page, text) => await save(page, text, (await get(page, "/edit")).base),
    rename: (page, to, base) => request(`${urlOf(page)}/rename`, { to, base }),
  };
}

/** Two servers of one wiki, with a user on each. */
async function start() {
  await using stack = new AsyncDisposableStack();
  const root = stack.use(scratchFolder()).path;
  const listen = async () => {
    const wiki = await createWiki({ root, users: USERS });
    return stack.use(serve({ hostname: "127.0.0.1", port: 0 }, wiki)).url;
  };
  const [first, second] = [await listen(), await listen()];

  async function sh(script) {
    const { code, out, err } = await shell(root, `set -e; ${script}`);
    assertEquals(code, 0, err);
    return out;
  }
  const remote = `${first.replace("//", "//ada:one@")}/git/wiki.git`;
  const users = { ada: browser(first, "ada"), zoe: browser(second, "Zoë") };
  return Object.assign(stack.move(), { root, sh, remote, url: first, ...users });
}

ifAllowed.test("the wiki merges two users' edits of one page, and returns a conflict", async () => {
  await using wiki = await start();
  const { ada, zoe } = wiki;
  await ada.write("Café", TEXT);
  const { base } = await ada.open("Café");

  const saved = await Promise.all([
    ada.save("Café", TEXT.replace("line 0", "Ada's").replaceAll("\n", "\r\n"), base),
    zoe.save("Café", TEXT.replace("line 9", "Zoë's"), base),
  ]);
  assertEquals(saved.map(({ status }) => status), [303, 303]);
  const both = TEXT.replace("line 0", "Ada's").replace("line 9", "Zoë's");
  assertEquals((await ada.open("Café")).text, both);
  assertStringIncludes((await ada.get("Café", "/blame")).html, "<td>Zoë</td><td>Zoë&#39;s</td>");

  const late = await zoe.save("Café", TEXT.replace("line 0", "田中"), base);
  assertEquals(late.status, 409);
  assertStringIncludes(late.text, "<<<<<<< current\nAda's\n=======\n田中\n>>>>>>> edited\n");
  assertEquals((await ada.open("Café")).text, both);

  assertEquals((await zoe.save("Café", "settled\n", late.base)).status, 303);
  assertEquals((await ada.open("Café")).text, "settled\n");
});

ifAllowed.test("a page of the wiki keeps its history and an open edit through a rename", async () => {
  await using wiki = await start();
  const { ada, zoe } = wiki;
  await ada.write("Old", TEXT);
  const { base } = await zoe.open("Old");

  assertEquals((await ada.rename("Old", "Home", base)).status, 409);
  assertEquals((await ada.rename("Old", "Größe", base)).status, 303);
  assertEquals((await zoe.save("Old", `${TEXT}\nspam\n`, base)).status, 303);
  assertEquals((await ada.get("Old")).status, 404);
  assertStringIncludes((await ada.get("Größe")).html, "<p>spam</p>");

  const { html } = await ada.get("Größe", "/history");
  const versions = Array.from(html.matchAll(/href="([^"]*\?version=\w+)"/g), ([, url]) => url);
  assertEquals(versions.length, 3);
  assert(versions[2].startsWith("/pages/Old?"));
  assertStringIncludes((await ada.request(versions[2])).html, "<p>line 0</p>");

  assertEquals((await ada.request(/\/revert\/\w+/.exec(html)[0], {})).status, 303);
  assertEquals((await zoe.open("Größe")).text, TEXT);
});

withGit("the wiki loses no edit beside Git's pushes and `gc`", async () => {
  await using wiki = await start();
  const { ada, zoe, sh } = wiki;
  await ada.write("Notes", TEXT);
  await sh(`git clone -q ${wiki.remote} clone`);

  async function edit(user, numbers) {
    for (const number of numbers) {
      const { base, text } = await user.open("Notes");
      const edited = text.replace(`line ${number}\n`, `done ${number}\n`);
      assertEquals((await user.save("Notes", edited, base)).status, 303);
    }
  }
  // Half of the pushes go through the wiki's host, and half straight to the folder.
  const pushes = sh(`cd clone; for to in origin:8 ../wiki.git:9 origin:10 ../wiki.git:11; do
    n=\${to#*:}; sed "s/^line $n$/done $n/" Notes.md > new; mv new Notes.md; git commit -qam $n
    for try in $(seq 20); do git pull -q --rebase; git push -q \${to%:*} main && break; done
    git -C ../wiki.git gc -q || true
  done`);
  await Promise.all([pushes, edit(ada, [0, 1, 2, 3]), edit(zoe, [4, 5, 6, 7])]);

  const expected = TEXT.replaceAll("line", "done");
  assertEquals((await zoe.open("Notes")).text, expected);
  assertEquals(await sh("cd wiki.git; git fsck --no-dangling; git show main:Notes.md"), expected);
});

withGit("the wiki's backlinks follow a push, and a history that was rewritten", async () => {
  await using wiki = await start();
  const { ada, sh } = wiki;
  const backlinks = async () =>
    /<aside>.*/.exec((await ada.get("Home")).html)[0].match(/(?<=">)[^<]+/g);

  await ada.write("One", "[[Home]]");
  assertEquals(await backlinks(), ["One"]);
  await sh(`git clone -q ${wiki.remote} clone; cd clone; echo '[[Home|up]]' > Two.md
    git add .; git commit -qm Two; git push -q`);
  assertEquals(await backlinks(), ["One", "Two"]);

  await sh(`cd clone; git rm -q One.md; git commit -q --amend -m Again; git push -qf
    git -C ../wiki.git gc -q --prune=now`);
  assertEquals(await backlinks(), ["Two"]);
});

ifAllowed.test("the wiki refuses wrong input, and does not take damage for a missing page", async () => {
  await using wiki = await start();
  const { ada } = wiki;
  const { base } = await ada.open("Home");

  for (const path of ["/pages/Home", "/git/wiki.git/info/refs?service=git-receive-pack"]) {
    const anonymous = await fetch(wiki.url + path);
    await anonymous.body?.cancel();
    assertEquals(anonymous.status, 401);
  }
  assertEquals((await ada.save("a/b", "text", base)).status, 400);
  assertEquals((await ada.save("Home", "text", "main")).status, 400);
  assertEquals((await ada.save("Home", "text", "1".repeat(40))).status, 404);
  assertEquals((await ada.get("Nothing", "/blame")).status, 404);

  Deno.writeTextFileSync(`${wiki.root}/wiki.git/refs/heads/main`, "");
  assertEquals((await ada.get("Home")).status, 500);
});
