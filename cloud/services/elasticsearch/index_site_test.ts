import { assertEquals } from "@std/assert";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { PageIndex } from "../../../servers/elasticsearch/pages/mod.ts";
import { serve } from "../../../web/mod.ts";
import { indexSite } from "./index_site.ts";

ifAllowed.test("indexSite() adds a site's pages, and later removes those that have gone", async () => {
  const menu = (...paths: string[]) =>
    `<body><nav><ul>${paths.map((path) => `<li><a href="${path}">Menu</a>`).join("")}</ul></nav>`;
  const site = new Map<string, string | number>([
    ["/robots.txt", "User-agent: *\nDisallow: /private"],
    ["/", `${menu("/tea", "/tea?print", "/cups", "/pots", "/private", "/draft")}<p>Welcome`],
    ["/tea", `<title>Tea</title>${menu("/")}<h1>Sorts</h1><ul><li>green<li>black &lt;b&gt;</ul>`],
    ["/cups", "<p>Porcelain cups"],
    ["/pots", "<p>Iron pots"],
    ["/private", "<p>Secret"],
    ["/draft", '<meta name="robots" content="noindex"><p>Secret'],
  ]);
  await using server = serve({ port: 0 }, (request) => {
    const page = site.get(new URL(request.url).pathname) ?? 404;
    return typeof page === "number"
      ? new Response(null, { status: page })
      : new Response(page, { headers: { "content-type": "text/html" } });
  });
  await using index = await PageIndex.open();
  const crawl = async () => {
    const { pages } = await indexSite(server.url, index, { delayMs: 0, retries: 0, workers: 1 });
    return Object.fromEntries(Object.entries(pages).filter(([, count]) => count > 0));
  };
  const found = async (words: string) =>
    (await index.search(words)).hits.map(({ document }) => document.text);

  assertEquals(await crawl(), { added: 4, duplicate: 1, excluded: 1 });
  assertEquals([await found("black"), await found("menu"), await found("secret")], [
    ["Sorts\n\ngreen\n\nblack <b>"],
    [],
    [],
  ]);

  // While a page fails, nobody knows which others it leads to.
  site.set("/", `${menu("/tea", "/cups")}<p>Welcome back`).set("/tea", 500).delete("/cups");
  assertEquals(await crawl(), { updated: 1, removed: 1 });
  assertEquals([await found("cups"), await found("pots")], [[], ["Iron pots"]]);

  site.set("/tea", "<p>Sold out");
  assertEquals(await crawl(), { updated: 1, unchanged: 1, removed: 2 });
  assertEquals((await index.urls()).sort(), [`${server.url}/`, `${server.url}/tea`]);

  site.clear();
  assertEquals(await crawl(), {});
});
