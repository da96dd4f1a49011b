/** No test here opens a socket: names resolve from a table, and every dial ends in this process. */
import { assert, assertEquals, assertRejects, assertThrows } from "@std/assert";
import { Buffer } from "node:buffer";
import { gzipSync } from "node:zlib";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { serveConnection, streamPair } from "../mod.ts";
import { Crawler, type CrawlOptions, type CrawlProblem } from "./mod.ts";

type Site = Record<string, string | ((request: Request) => Response | Promise<Response>)>;

const START = "http://a.test";
const PUBLIC = "192.0.2.1";
const short = (url: string) => url.replace(`${START}/`, "/");
const links = (...hrefs: string[]) => hrefs.map((href) => `<a href="${href}">x</a>`).join("");
const html = (body: string | Uint8Array | ReadableStream, headers = {}) =>
  new Response(body as BodyInit, { headers: { "content-type": "text/html", ...headers } });
const status = (status: number, headers = {}) => () => new Response(null, { status, headers });
const redirect = (location: string) => status(302, { location });

async function crawl(
  site: Site,
  options: CrawlOptions = {},
  addresses: Record<string, string[]> = {},
) {
  const requested: string[] = [];
  const dialled = new Set<string>();
  const connections: Promise<void>[] = [];
  const respond = (request: Request) => {
    requested.push(short(request.url));
    const page = site[short(request.url)] ?? status(404);
    return typeof page === "string" ? html(page) : page(request);
  };
  const result = await new Crawler(START, {
    delayMs: 0,
    retries: 0,
    ...options,
    network: {
      resolve: (name) => addresses[name] ?? [PUBLIC],
      dial({ address, hostname, port }) {
        const [near, far] = streamPair();
        dialled.add(`${hostname} ${address}:${port}`);
        connections.push(serveConnection(far, {}, respond));
        return near;
      },
    },
  }).run().finally(() => Promise.all(connections));
  const problems = Object.fromEntries(
    [...result.errors, ...result.skipped].map((
      { url, reason }: CrawlProblem,
    ) => [short(url), reason]),
  );
  const urls = result.pages.map(({ url }) => short(url)).sort();
  return { ...result, urls, problems, requested, dialled: [...dialled].sort() };
}

Deno.test("`Crawler` fetches each URL once, on its host and to its depth", async () => {
  const { urls, requested, problems, pages } = await crawl({
    "/": links(
      "/~a",
      "/%7ea#top",
      "HTTP://A.test:80/x/../~a?",
      "mailto:a@a.test",
      "//b.test",
      "/gone",
    ),
    "/~a": links("/", "/two"),
    "/two": links("/three"),
  }, { depth: 2 });
  assertEquals(urls, ["/", "/two", "/~a"]);
  assertEquals(requested.sort(), ["/", "/gone", "/robots.txt", "/two", "/~a"]);
  assertEquals(problems, { "/gone": "404 not found" });
  assertEquals(pages[0]!.links.map(short), ["/~a", "http://b.test/", "/gone"]);
});

Deno.test("`Crawler` counts depth by the shortest way, even if that is the slowest", async () => {
  const slow = Promise.withResolvers<Response>();
  const { urls } = await crawl({
    "/": links("/slow", "/1"),
    "/1": links("/2"),
    "/2": links("/both"),
    "/slow": () => slow.promise,
    "/both": links("/last"),
    "/last": "",
  }, {
    onEvent: (event) =>
      event.type === "page" && event.page.url.endsWith("/both") &&
      slow.resolve(html(links("/both"))),
  });
  assertEquals(urls, ["/", "/1", "/2", "/both", "/last", "/slow"]);
});

Deno.test("`Crawler` obeys robots.txt behind redirects, and takes 5xx for no", async () => {
  const { problems, requested } = await crawl({
    "/robots.txt": redirect("/rules"),
    "/rules": `User-agent: *\nDisallow: /\nUser-agent: Groundwork\nDisallow: /%7eno\n#${
      "x".repeat(600_000)
    }`,
    "/": links("/via", "//b.test/"),
    "/via": redirect("/~no"),
    "http://b.test/robots.txt": status(500),
  }, { hosts: ["B.test"] });
  assertEquals(problems, {
    "/~no": "disallowed by robots.txt",
    "http://b.test/": "robots.txt: 500 internal server error",
  });
  assertEquals(requested.filter((url) => url in problems), []);
});

Deno.test("`Crawler` bounds redirects, and lets only the start move to another host", async () => {
  const { problems } = await crawl({
    "/": links("/loop", "/1", "/away", "/file"),
    "/loop": redirect("/back"),
    "/back": redirect("/loop"),
    ...Object.fromEntries([1, 2, 3, 4].map((n) => [`/${n}`, redirect(`/${n + 1}`)])),
    "/away": redirect("//b.test/"),
    "/file": redirect("ftp://a.test/"),
  }, { limits: { redirects: 3 } });
  assertEquals(problems, {
    "/back": "redirect loop",
    "/4": "too many redirects",
    "/away": "redirects to another host",
    "/file": "302 found",
  });
  const moved = await crawl({
    "/": ({ headers }) => redirect(`//www.a.test/${headers.get("cookie")}`)(),
    "http://www.a.test/secret": ({ headers }) => html(links(`/${headers.get("cookie")}`)),
    "http://www.a.test/null": "",
  }, { headers: { cookie: "secret" } });
  assertEquals(moved.urls, ["http://www.a.test/null", "http://www.a.test/secret"]);
});

Deno.test("`Crawler` dials no private address but the one that the user named", async () => {
  const hosts =
    "inner.test a.test:81 2130706433 0.0.0.0 10.0.0.1 169.254.0.1 100.64.0.1 [::] [::1] " +
    "[::ffff:10.0.0.1] [64:ff9b::a00:1] [2002:a00:1::] [fd00::1]";
  const refused = hosts.split(" ").map((host) => `//${host}/`);
  const { dialled, errors } = await crawl(
    {
      "/robots.txt": "Sitemap: http://inner.test/map.xml",
      "/": links(...refused, "/via", "//mixed.test/", "//10.9.0.1/"),
      "/via": redirect("//inner.test/2"),
      "http://mixed.test/robots.txt": redirect("//inner.test/3"),
      "http://10.9.0.1/": "",
    },
    { hosts: ["*"], sitemaps: true, allowAddresses: ["10.9.0.0/16"] },
    {
      "a.test": ["127.0.0.1"],
      "inner.test": ["127.0.0.1"],
      "mixed.test": ["127.0.0.1", PUBLIC],
    },
  );
  assertEquals(dialled, ["10.9.0.1 10.9.0.1:80", "a.test 127.0.0.1:80", `mixed.test ${PUBLIC}:80`]);
  assertEquals(
    errors.map(({ reason }) => reason),
    Array(refused.length + 3).fill("private address"),
  );
});

Deno.test("`Crawler` keeps a host's Crawl-delay across workers and redirects", async () => {
  const startMs = performance.now();
  const { requested } = await crawl({
    "/robots.txt": "User-agent: *\nCrawl-delay: 0.1",
    "/": links("/1", "/2", "//b.test/"),
    "/1": redirect("/3"),
    "http://b.test/": redirect(`${START}/4`),
  }, { hosts: ["b.test"] });
  assertEquals(requested.filter((url) => url.startsWith("/")).length, 6);
  // A lower bound, which a busy machine cannot break.
  assert(performance.now() - startMs >= 500);
});

Deno.test("`Crawler` retries what may pass, and bounds bodies after decompression", async () => {
  const flaky = [status(429, { "retry-after": "0" })(), html("")];
  const gzip = { "content-encoding": "gzip" };
  const { urls, problems, requested } = await crawl({
    "/": () => html(gzipSync(links("/flaky", "/down", "/large", "/damaged", "/image")), gzip),
    "/flaky": () => flaky.shift()!,
    "/down": status(502),
    "/large": () => html(gzipSync(" ".repeat(2_000_000)), gzip),
    "/damaged": () => html("not gzip", gzip),
    "/image": () => html(links("/no").repeat(9_000), { "content-type": "image/png" }),
  }, { retries: 1, limits: { bodyBytes: 10_000 } });
  assertEquals(urls, ["/", "/flaky", "/image"]);
  assertEquals(problems, {
    "/down": "502 bad gateway",
    "/large": "body too large",
    "/damaged": "unreadable body",
  });
  assertEquals(requested.length, 9);
});

Deno.test("`Crawler` gives up on a body that never ends", async () => {
  const site = { "/robots.txt": () => html(new ReadableStream()) };
  assertEquals((await crawl(site, { limits: { timeoutMs: 100 } })).problems, {
    "/": "robots.txt: timeout",
  });
});

Deno.test("`Crawler` reads sitemap indexes, gzipped XML and plain lists", async () => {
  const entry = (path: string) => `<sitemap><loc>\n${START}${path} </loc></sitemap>`;
  const xml = `<?xml version="1.0"?><urlset><url><loc>${START}/1?a&amp;b</loc>` +
    `<image:loc>${START}/no</image:loc></url><url><loc><![CDATA[${START}/2]]></loc></url></urlset>`;
  const pages = ["/", "/1?a&b", "/2", "/3", "/4"];
  const { urls, problems } = await crawl({
    ...Object.fromEntries(pages.map((path) => [path, ""])),
    "/sitemap.xml": `<sitemapindex>${
      ["/a.gz", "/b.txt", "/sitemap.xml"].map(entry)
    }</sitemapindex>`,
    "/a.gz": () => html(gzipSync(xml)),
    "/b.txt": `${START}/3\r\nhttp://b.test/\n${START}/4`,
  }, { sitemaps: true });
  assertEquals([urls, problems], [pages, {}]);
});

Deno.test("`Crawler` detects the charset", async () => {
  const cases: [bytes: string, charset: string, title: string][] = [
    ["\xef\xbb\xbf<title>\xc3\xa4", ";charset=latin1", "ä"],
    ["<meta charset=utf-8><title>\xe4", '; Charset="windows-1251"', "д"],
    ["<!-- <meta charset=utf-8> --><meta charset=shift_jis><title>\x83\x63", ";charset=no", "ツ"],
    ["<meta http-equiv=Content-Type content='text/html;charset=koi8-r'><title>\xc4", "", "д"],
    ["<meta charset=utf-16><title>\xc3\xa4", "", "ä"],
    [`${" ".repeat(200_000)}<title>\x80 5`, "", "€ 5"],
    ["<title>\xc3\xa4", "", "ä"],
  ];
  for (const [bytes, charset, title] of cases) {
    const page = () =>
      html(Buffer.from(bytes, "latin1"), { "content-type": `text/html${charset}` });
    assertEquals((await crawl({ "/": page })).pages[0]!.title, title);
  }
});

ifAllowed.test("`Crawler` stops at a signal or a limit, and resumes from a torn state file", async () => {
  const statePath = await Deno.makeTempFile();
  const site = {
    "/": links("/1"),
    "/1": redirect("/2"),
    "/2": links("/3"),
    "/3": links("/4"),
    "/4": "",
  };
  const stop = new AbortController();
  const hang = () => (stop.abort(), html(new ReadableStream()));
  const first = await crawl({ ...site, "/3": hang }, { statePath, signal: stop.signal });
  assertEquals([first.status, first.urls, first.problems], ["interrupted", ["/", "/2"], {}]);
  await Deno.writeTextFile(statePath, '["http://a.te', { append: true });
  const second = await crawl(site, { statePath, limits: { urls: 4 } });
  assertEquals([second.status, second.requested], ["limit_reached", ["/robots.txt", "/3"]]);
  const third = await crawl(site, { statePath });
  assertEquals([third.status, third.urls.length, third.requested.length], ["complete", 4, 2]);
  await assertRejects(() => crawl(site, { statePath, select: { a: "a" } }), Error, "Cannot resume");
  assertEquals((await crawl(site, { limits: { resultBytes: 1 } })).urls, ["/"]);
  await Deno.remove(statePath);
});

Deno.test("`Crawler` checks its options before it starts", () => {
  for (const url of ["a.test", "ftp://a.test", "http://u:p@a.test"]) {
    assertThrows(() => new Crawler(url), TypeError);
  }
  for (const options of [{ delay: 1 }, { hosts: ["http://b.test"] }, { userAgent: "" }]) {
    assertThrows(() => new Crawler(START, options as CrawlOptions), TypeError);
  }
  assertThrows(() => new Crawler(START, { workers: 0 }), RangeError);
});

/** A page whose characters are its bytes. */
const bytes = (text: string, type = "text/html") => () =>
  html(Buffer.from(text, "latin1"), { "content-type": type });

Deno.test("`Crawler` counts no fragments as links, and reports a page that it cut", async () => {
  const site = { "/": links("/a#1", "/a#2", "/a#3", "/b#1"), "/a": "", "/b": "" };
  const whole = await crawl(site, { limits: { links: 2 } });
  assertEquals([whole.status, whole.urls], ["complete", ["/", "/a", "/b"]]);
  const cut = await crawl(site, { limits: { links: 1 } });
  assertEquals([cut.status, cut.pages[0]!.truncated], ["limit_reached", true]);
});

Deno.test("`Crawler` reads sitemaps with a prefix and feeds, and reports other documents", async () => {
  const found = [
    `<sm:urlset><sm:url><sm:loc>${START}/a</sm:loc><image:loc>${START}/no</image:loc></sm:url></sm:urlset>`,
    `<?xml version="1.0"?><rss><channel><item><link>${START}/a</link></item></channel></rss>`,
    `<feed><link rel="self" href="${START}/no"/><entry><link href="${START}/a"/></entry></feed>`,
  ];
  for (const sitemap of found) {
    const site = { "/": "", "/a": "", "/sitemap.xml": sitemap };
    const { urls, problems } = await crawl(site, { sitemaps: true });
    assertEquals([urls, problems], [["/", "/a"], {}], sitemap);
  }
  const { problems } = await crawl({ "/": "", "/sitemap.xml": "<html>Log in" }, { sitemaps: true });
  assertEquals(problems, { "/sitemap.xml": "not a sitemap" });
});

Deno.test("`Crawler` sends a query in the encoding of its page", async () => {
  const cases = [
    ["shift_jis", "\x93\x8c\x8b\x9e", "%93%8C%8B%9E"],
    ["euc-jp", "&#x6771;", "%C5%EC"],
    ["iso-2022-jp", "&#x6771;&#x4eac;", "%1B$BEl5~%1B(B"],
    ["gb18030", "&euro;&#x80;&#x1f600;", "%A2%E3%A2%E3%949%FC6"],
    ["windows-1252", "\xe9&#x6771;", "%E9%26%2326481%3B"],
    ["utf-8", "&eacute;", "%C3%A9"],
  ];
  for (const [charset, query, expected] of cases) {
    const page = bytes(`<meta charset=${charset}>${links(`/&eacute;?q=${query}#top`)}`);
    const { pages } = await crawl({ "/": page }, { depth: 0 });
    assertEquals(pages[0]!.links, [`${START}/%C3%A9?q=${expected}`], charset);
  }
});

Deno.test("`Crawler` finds a late `meta` in the head, and reads XHTML as XML", async () => {
  const title = "<title>\x93\xfa\x96\x7b\x8c\xea</title>";
  const pages = [
    bytes(`<!--${"x".repeat(1_100)}--><meta charset=shift_jis>${title}${links("/a")}`),
    bytes(
      `<?xml version="1.0" encoding="Shift_JIS"?><html>${title}<script src="a.js"/>${links("/a")}`,
      "application/xhtml+xml",
    ),
  ];
  for (const page of pages) {
    const [first] = (await crawl({ "/": page }, { depth: 0 })).pages;
    assertEquals([first!.title, first!.links], ["日本語", [`${START}/a`]]);
  }
});

Deno.test("`Crawler` checks resources, and names the pages that hold a broken link", async () => {
  const { errors, urls } = await crawl({
    "/": `${links("/moved", "/a")}<link rel=stylesheet href=/ok.css><script src=/gone></script>`,
    "/a": `${links("/gone")}<img src=//b.test/x srcset="/1,2.png 1x,/ok.css 2x">`,
    "/moved": redirect("/lost"),
    "/ok.css": "",
  }, { resources: true, depth: 1 });
  assertEquals(urls, ["/", "/a"]);
  assertEquals(
    Object.fromEntries(errors.map(({ url, linkedFrom }) => [short(url), linkedFrom!.map(short)])),
    { "/lost": ["/"], "/gone": ["/", "/a"], "/1,2.png": ["/a"] },
  );
});

Deno.test("`Crawler` keeps to `include` and `exclude`, also after a redirect", async () => {
  const { requested, problems } = await crawl({
    "/": links("/docs/a", "/docs/b", "/docs/calendar?day=1", "/docs/calendar?day=2", "/blog"),
    "/docs/a": "",
    "/docs/b": redirect("/blog"),
  }, { include: ["/docs/"], exclude: [/calendar/g] });
  assertEquals(requested.sort(), ["/", "/docs/a", "/docs/b", "/robots.txt"]);
  assertEquals(problems, { "/docs/b": "redirects to an excluded URL" });
  assertThrows(() => new Crawler(START, { exclude: ["("] }), SyntaxError);
});

Deno.test("`Crawler` reads pages whose heads are malformed", async () => {
  for (
    const head of [
      "HTTP/1.1 200 OK\nContent-Type: text/html\nContent-Length: 17\n\n",
      "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nContent-Length: 17\r\nContent-Length: 17\r\n\r\n",
      "HTTP/1.1 200 OK\r\nContent-Type: text/html\r\nX-Frame-Options : DENY\r\n\r\n",
    ]
  ) {
    const served: Promise<void>[] = [];
    const dial = () => {
      const [near, far] = streamPair();
      served.push(
        far.read(new Uint8Array(4_096))
          .then(() => far.write(Buffer.from(`${head}<title>Hi</title>`)))
          .then(() => far.closeWrite()),
      );
      return near;
    };
    const network = { resolve: () => [PUBLIC], dial };
    const { pages, errors } = await new Crawler(START, { delayMs: 0, retries: 0, network }).run();
    await Promise.all(served);
    assertEquals([pages.map(({ title }) => title), errors], [["Hi"], []], head);
  }
});

Deno.test("`Crawler` checks the files that CSS refers to", async () => {
  const css = (text: string) => () => html(text, { "content-type": "text/css" });
  const { errors } = await crawl({
    "/": `<link rel=stylesheet href=s/a.css><style>p{background:url(1.png)}</style>
      <a style="background: URL( '2.png' )">url(text.png)</a>`,
    "/s/a.css": css(String.raw`@import "3.css"; @import url(a.css); /* url(comment.png) */
      @namespace url(/name); p { content: "url(string.png)"; fill: url(#id) url(data:,x);
      background: url(\34 .png), image-set("5.png" type("image/png"), "6.png" 2x) }`),
  }, { resources: true });

  assertEquals(
    errors.map(({ url, linkedFrom }) => `${short(url)} ${linkedFrom!.map(short)}`).sort(),
    [
      "/1.png /",
      "/2.png /",
      ...["3.css", "4.png", "5.png", "6.png"].map((name) => `/s/${name} /s/a.css`),
    ],
  );
});
