import { assertEquals, assertRejects } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { SearchError } from "../errors.ts";
import { SearchIndex } from "../search_index.ts";
import { readPage } from "./_page_text.ts";
import { PageIndex } from "./page_index.ts";

const SITE = "https://example.com";
const LONG = Array.from({ length: 200 }, (_, index) => `word${index}`).join(" ");

async function found(pages: PageIndex, words: string): Promise<string[]> {
  return (await pages.search(words)).hits.map(({ id }) => id.replace(SITE, ""));
}

Deno.test("readPage() leaves out navigation and code, and keeps words apart", () => {
  const page = readPage(
    `<title>Tea &amp; more</title><header>Shop</header><ul class="top nav"><li>Home</ul>
    <script>let a = "<p>code"</script><svg><title>Icon</title><path/></svg>
    <article><header><h1>Green <em>t</em>ea</h1></header><ul><li hidden>old<li>new</ul>
    <table><tr><td>a<td>b</table></article><footer>Legal</footer>`,
  );
  assertEquals([page.title, page.headings, page.text], [
    "Tea & more",
    ["Green tea"],
    "Green tea\n\nnew\n\na b",
  ]);
  assertEquals(readPage("<p>Offer<nav>Home<main><h2>Only</h2>this</main>").text, "Only\n\nthis");
  assertEquals(readPage(`${"<div>".repeat(5_000)}deep${"</b>".repeat(5_000)}`).text, "deep");
});

Deno.test("PageIndex.search() weighs titles over headings over text, and needs all words", async () => {
  await using pages = await PageIndex.open();
  await pages.addPage(`${SITE}/text`, {}, "<title>One</title><h2>First</h2><p>Kettles and cups");
  await pages.addPage(
    `${SITE}/heading`,
    {},
    "<title>Two</title><h2>Kettles</h2><p>Second and third",
  );
  await pages.addPage(
    `${SITE}/title`,
    {},
    "<title>Kettles</title><h2>Third</h2><p>Spoons and cups",
  );
  assertEquals(await found(pages, "kettle"), ["/title", "/heading", "/text"]);
  assertEquals(await found(pages, "kettle spoon"), ["/title"]);
  assertEquals((await pages.search("spoon")).hits[0]!.highlights, {
    text: ["<em>Spoons</em> and cups"],
  });
});

Deno.test("PageIndex.addPage() skips what has not changed, and drops what must not be indexed", async () => {
  await using pages = await PageIndex.open();
  const add = (headers: HeadersInit, html: string) => pages.addPage(`${SITE}/a#top`, headers, html);
  assertEquals(await add({ ETag: '"1"' }, "old"), "added");
  assertEquals(await add({ ETag: '"1"' }, "not read"), "unchanged");
  assertEquals(await add({ ETag: '"2"' }, "<nav>12:00</nav>old"), "unchanged");
  assertEquals(await pages.etagOf(`${SITE}/a`), '"2"');
  assertEquals(await add({ "x-robots-tag": "otherbot: noindex" }, "new"), "updated");
  assertEquals([await found(pages, "old"), await found(pages, "new")], [[], ["/a"]]);
  assertEquals(await add({}, '<meta name=ROBOTS content="follow, noindex">new'), "excluded");
  assertEquals(await add({ "x-robots-tag": "none" }, "new"), "excluded");
  assertEquals(await add({ "content-type": "image/png" }, "new"), "excluded");
  assertEquals(await pages.urls(), []);
  await assertRejects(() => pages.addPage("/a", {}, ""), SearchError, "not an HTTP URL");
  await assertRejects(() => add({}, new Uint8Array() as never), SearchError, "must be a string");
});

Deno.test("PageIndex finds one of some duplicates, and another when that one changes or goes", async () => {
  await using pages = await PageIndex.open();
  const outcomes = await Promise.all(
    ["/copy", "/a", "/another"].map((path) => pages.addPage(SITE + path, {}, `${LONG} at ${path}`)),
  );
  assertEquals(outcomes, ["added", "added", "duplicate"]);
  assertEquals(await found(pages, "word7"), ["/a"]);
  await pages.addPage(`${SITE}/a`, {}, "Something else");
  assertEquals(await found(pages, "word7"), ["/copy"]);
  assertEquals([await pages.removePage(`${SITE}/copy`), await pages.removePage(`${SITE}/copy`)], [
    true,
    false,
  ]);
  assertEquals(await found(pages, "word7"), ["/another"]);
});

Deno.test("PageIndex follows a canonical link within its host only", async () => {
  await using pages = await PageIndex.open();
  const html = (href: string, text: string) => `<link rel="canonical" href="${href}">Tea ${text}`;
  await pages.addPage(`${SITE}/?id=1`, {}, html("/products/tea", "sorted"));
  assertEquals((await pages.search("tea")).hits.map(({ document }) => document.url), [
    `${SITE}/products/tea`,
  ]);
  await pages.addPage(`${SITE}/products/tea`, {}, "Tea itself");
  assertEquals(
    await pages.addPage(`${SITE}/t`, { link: '</products/tea>; rel="canonical"' }, "Tea"),
    "duplicate",
  );
  await pages.addPage("https://example.net/", {}, html(`${SITE}/products/tea`, "from elsewhere"));
  assertEquals((await found(pages, "tea")).sort(), ["/products/tea", "https://example.net/"]);
});

ifAllowed.test("PageIndex.open() keeps the folder's analyzer, and refuses another kind of index", async () => {
  const folder = await Deno.makeTempDir();
  try {
    await using first = await PageIndex.open(`${folder}/pages`, { analyzer: "german" });
    await first.addPage(SITE, {}, "Häuser", { source: "one" });
    await first.close();
    await using again = await PageIndex.open(`${folder}/pages`);
    assertEquals([await found(again, "haus"), await again.urls("one"), await again.urls("two")], [
      ["/"],
      [`${SITE}/`],
      [],
    ]);
    await (await SearchIndex.open(`${folder}/other`, { fields: { name: "text" } })).close();
    await assertRejects(
      () => PageIndex.open(`${folder}/other`),
      SearchError,
      "not an index of pages",
    );
  } finally {
    await Deno.remove(folder, { recursive: true });
  }
});

Deno.test("PageIndex takes URLs that are too long for an id or a term", async () => {
  await using pages = await PageIndex.open();
  const [long, longer] = [600, 40_000].map((length) => `${SITE}/?q=${"x".repeat(length)}`);
  const urls = async () => (await pages.search("word1")).hits.map(({ document }) => document.url);
  assertEquals(await pages.addPage(longer!, { etag: '"1"' }, LONG), "added");
  assertEquals(await pages.addPage(long!, {}, "other"), "added");
  assertEquals([await urls(), await pages.etagOf(longer!)], [[longer], '"1"']);
  await pages.addPage(`${SITE}/short`, {}, LONG);
  assertEquals((await pages.urls()).sort(), [long, longer, `${SITE}/short`]);
  await pages.removePage(`${SITE}/short`);
  assertEquals(await urls(), [longer]);
  await pages.removePage(longer!);
  assertEquals(await pages.urls(), [long]);
});

Deno.test("PageIndex.addPage() obeys a new X-Robots-Tag on a page with the same ETag", async () => {
  await using pages = await PageIndex.open();
  await pages.addPage(SITE, { etag: '"1"' }, "draft");
  const headers = { etag: '"1"', "x-robots-tag": "noindex" };
  assertEquals(await pages.addPage(SITE, headers, "draft"), "excluded");
  assertEquals(await found(pages, "draft"), []);
});

Deno.test("readPage() reads the head's facts, and goes by roles as by names", () => {
  const { description, canonical, base, robots, text } = readPage(
    `<base href="/b/"><link rel="icon" href="/i"><link rel="Canonical" href="/c"><a name="description" rel="canonical">
    <meta name="other" content="x"><meta name="description" content=" A  page "><meta name="ROBOTS" content="NoIndex">
    <html class="nav"><body class="menu"><div role="navigation">a</div><p aria-hidden="true">b<p aria-hidden="false">c</p>
    <section><footer>d</footer></section><svg/>e`,
  );
  assertEquals([description, canonical, base, robots, text], [
    "A page",
    "/c",
    "/b/",
    ["noindex"],
    "c\n\nd\n\ne",
  ]);
  assertEquals(readPage('<p>Offer</p><div role="main" class="nav">Only</div>').text, "Only");
});
