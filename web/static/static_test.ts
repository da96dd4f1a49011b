import {
  assert,
  assertEquals,
  assertGreater,
  assertMatch,
  assertRejects,
  assertStringIncludes,
} from "@std/assert";
import { join } from "@std/path";
import { ifAllowed, IS_ALLOWED } from "../../_internal/testing/permissions.ts";
import { randomIntegers } from "../../_internal/testing/random.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { App } from "../app.ts";
import { serve } from "../server/http1.ts";
import { isHashedName } from "./cache_rule.ts";
import { FileChangedError, serveFile } from "./serve_file.ts";
import { staticFiles, type StaticFilesOptions } from "./static.ts";
import {
  acceptedCodings,
  evaluatePreconditions,
  matchesEtag,
  parseHttpDate,
  rangeApplies,
} from "./_conditional.ts";
import { parseRange } from "./_range.ts";

const OLD = new Date("2024-03-05T06:07:08.000Z");
const OLD_HTTP = "Tue, 05 Mar 2024 06:07:08 GMT";

/** A folder with files of a known age, removed at the end of the test. */
class Site implements Disposable {
  readonly base: string = Deno.makeTempDirSync();
  readonly root: string = join(this.base, "public");

  constructor(files: Record<string, string | Uint8Array>) {
    Deno.mkdirSync(this.root);
    for (const [name, content] of Object.entries(files)) this.write(name, content);
  }

  write(name: string, content: string | Uint8Array): string {
    const path = join(this.root, name);
    Deno.mkdirSync(join(path, ".."), { recursive: true });
    if (typeof content === "string") Deno.writeTextFileSync(path, content);
    else Deno.writeFileSync(path, content);
    Deno.utimeSync(path, OLD, OLD);
    return path;
  }

  get(
    path: string,
    headers: Record<string, string> = {},
    options: Partial<StaticFilesOptions> = {},
    method = "GET",
  ): Promise<Response> {
    const handler = staticFiles({ root: this.root, ...options });
    return handler(new Request("http://localhost" + path, { method, headers }));
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.base, { recursive: true });
  }
}

ifAllowed.test("`staticFiles()` sends a file with type, length and validators", async () => {
  using site = new Site({ "index.html": "<h1>Hi</h1>" });
  const response = await site.get("/index.html");
  assertEquals(response.status, 200);
  assertEquals(response.headers.get("content-type"), "text/html; charset=UTF-8");
  assertEquals(response.headers.get("content-length"), "11");
  assertEquals(response.headers.get("last-modified"), OLD_HTTP);
  assertMatch(response.headers.get("etag")!, /^"b-[0-9a-z]+"$/);
  assertEquals(response.headers.get("accept-ranges"), "bytes");
  assertEquals(response.headers.get("x-content-type-options"), "nosniff");
  assertEquals(response.headers.get("cache-control"), "no-cache");
  assertEquals(await response.text(), "<h1>Hi</h1>");
});

ifAllowed.test("`staticFiles()` picks content types by extension", async () => {
  using site = new Site({
    "a.js": "",
    "b.svg": "",
    "c.unknown-thing": "",
    "noext": "",
    "d.ts": "",
  });
  const type = async (path: string) => (await site.get(path)).headers.get("content-type");
  assertEquals(await type("/a.js"), "text/javascript; charset=UTF-8");
  assertEquals(await type("/b.svg"), "image/svg+xml");
  assertEquals(await type("/c.unknown-thing"), "application/octet-stream");
  assertEquals(await type("/noext"), "application/octet-stream");
  const own = await site.get("/d.ts", {}, { contentTypes: { ".ts": "text/plain" } });
  assertEquals(own.headers.get("content-type"), "text/plain");
});

ifAllowed.test("`staticFiles()` serves index files and redirects directories to the slash", async () => {
  using site = new Site({ "index.html": "root", "docs/index.html": "docs", "empty/x.txt": "" });
  assertEquals(await (await site.get("/")).text(), "root");
  assertEquals(await (await site.get("/docs/")).text(), "docs");
  const redirect = await site.get("/docs?x=1");
  assertEquals([redirect.status, redirect.headers.get("location")], [301, "./docs/?x=1"]);
  assertEquals((await site.get("/empty/")).status, 404);
  assertEquals((await site.get("/docs/", {}, { index: false })).status, 404);
  assertEquals((await site.get("/index.html/")).status, 404);
});

ifAllowed.test("`staticFiles()` never redirects to another host", async () => {
  using site = new Site({ "evil.example/x": "" });
  const redirect = await site.get("//evil.example");
  const target = new URL(redirect.headers.get("location")!, "http://localhost//evil.example");
  assertEquals(target.host, "localhost");
});

ifAllowed.test("`staticFiles()` strips its prefix", async () => {
  using site = new Site({ "a.txt": "a", "d/index.html": "d" });
  const options = { prefix: "/assets/" };
  assertEquals(await (await site.get("/assets/a.txt", {}, options)).text(), "a");
  assertEquals((await site.get("/assetsa.txt", {}, options)).status, 404);
  assertEquals((await site.get("/a.txt", {}, options)).status, 404);
  assertEquals((await site.get("/assets", {}, options)).headers.get("location"), "./assets/");
});

ifAllowed.test("`staticFiles()` refuses what is outside the root", async (t) => {
  using site = new Site({ "a.txt": "a", "sub/b.txt": "b" });
  Deno.writeTextFileSync(join(site.base, "secret.txt"), "secret");
  Deno.mkdirSync(join(site.base, "public-other"));
  Deno.writeTextFileSync(join(site.base, "public-other", "x.txt"), "other");
  Deno.symlinkSync(join(site.base, "secret.txt"), join(site.root, "link.txt"));
  Deno.symlinkSync(site.base, join(site.root, "up"));
  Deno.symlinkSync(join(site.base, "public-other"), join(site.root, "sibling"));
  Deno.symlinkSync(join(site.root, "a.txt"), join(site.root, "inside.txt"));
  Deno.symlinkSync(join(site.root, "loop"), join(site.root, "loop"));
  for (
    const [path, status] of [
      ["/link.txt", 404],
      ["/up/secret.txt", 404],
      ["/sibling/x.txt", 404],
      ["/sibling/", 404],
      ["/loop", 404],
      ["/..%2Fsecret.txt", 404],
      ["/%2e%2e/secret.txt", 404],
      ["/sub/%2e%2e%2f%2e%2e%2fsecret.txt", 404],
      ["/sub%2Fb.txt", 404],
      ["/a.txt%00.png", 404],
      ["/%", 400],
      ["/%zz", 400],
      ["/%ff", 400],
      ["/" + "x".repeat(4000), 404],
      ["/a.txt/more", 404],
      ["/" + "d/".repeat(1000), 404],
      ["/inside.txt", 200],
      ["/sub//b.txt", 404],
      ["//sub/b.txt", 404],
    ] as const
  ) {
    await t.step(path.slice(0, 40), async () => {
      const response = await site.get(path);
      await response.body?.cancel();
      assertEquals(response.status, status);
    });
  }
});

ifAllowed.test("`staticFiles()` does not let a raw target with dot segments out", async () => {
  using site = new Site({ "a.txt": "a" });
  Deno.writeTextFileSync(join(site.base, "secret.txt"), "secret");
  // A server may hand over a URL that no URL parser has normalised.
  const request = { method: "GET", url: "http://x/../secret.txt", headers: new Headers() };
  const response = await staticFiles({ root: site.root })(request as Request);
  assertEquals(response.status, 404);
});

ifAllowed.test("`staticFiles()` never leaves the root whatever the path is made of (seeded)", async () => {
  using site = new Site({ "a.txt": "inside", "d/b.txt": "inside" });
  for (const name of ["secret.txt", "a.txt", "b.txt"]) {
    Deno.writeTextFileSync(join(site.base, name), "secret");
  }
  const handler = staticFiles({ root: site.root, dotfiles: true, listing: true });
  const pieces = [
    "..",
    ".",
    "%2e",
    "%2E.",
    "..%2f",
    "..%5c",
    "\\",
    "/",
    "//",
    "%2f",
    "%00",
    "d",
    "a.txt",
  ];
  pieces.push(
    "secret.txt",
    "b.txt",
    "public",
    "%",
    "%c0%ae",
    "..;",
    "?",
    "#",
    "%252e%252e",
    "C:",
    "~",
  );
  for (const seed of drawSeeds([7_031])) {
    const random = randomIntegers(seed);
    let served = 0;
    for (let round = 0; round < 2_000; round++) {
      let path = "/";
      for (let i = random(8); i >= 0; i--) {
        path += pieces[random(pieces.length)]! + (random(2) ? "/" : "");
      }
      // Unlike `Request`, a server may hand a target over as it came.
      const request = { method: "GET", url: "http://x" + path, headers: new Headers() } as Request;
      const response = await handler(request);
      assert([200, 301, 400, 404].includes(response.status), `seed ${seed}: ${path}`);
      const text = await response.text();
      assert(!text.includes("secret"), `seed ${seed}: ${path}`);
      if (text === "inside") served++;
    }
    if (IS_SHORT_FORM) assertGreater(served, 0);
  }
});

ifAllowed.test("`staticFiles()` hides dotfiles unless they are asked for", async () => {
  using site = new Site({ ".env": "KEY", ".git/config": "x", ".well-known/a": "ok" });
  assertEquals((await site.get("/.env")).status, 404);
  assertEquals((await site.get("/%2eenv")).status, 404);
  assertEquals((await site.get("/.git/config")).status, 404);
  assertEquals((await site.get("/.env", {}, { dotfiles: true })).status, 200);
});

ifAllowed.test("`staticFiles()` answers HEAD without a body and refuses other methods", async () => {
  using site = new Site({ "a.txt": "hello" });
  const head = await site.get("/a.txt", { range: "bytes=0-1" }, {}, "HEAD");
  assertEquals([head.status, head.headers.get("content-length")], [200, "5"]);
  assertEquals(await head.text(), "");
  for (const method of ["POST", "PUT", "DELETE", "OPTIONS", "PATCH"]) {
    const response = await site.get("/a.txt", {}, {}, method);
    assertEquals([response.status, response.headers.get("allow")], [405, "GET, HEAD"]);
  }
});

Deno.test(
  "`staticFiles()` answers 403 for a file it may not read (needs a Unix user other than root)",
  {
    ignore: !IS_ALLOWED || Deno.build.os === "windows" || Deno.uid() === 0,
  },
  async () => {
    using site = new Site({ "a.txt": "hello" });
    Deno.chmodSync(join(site.root, "a.txt"), 0);
    assertEquals((await site.get("/a.txt")).status, 403);
  },
);

ifAllowed.test("`staticFiles()` does not open anything but regular files (e2e)", {
  ignore: Deno.build.os === "windows",
}, async () => {
  using site = new Site({ "a.txt": "" });
  const made = await new Deno.Command("mkfifo", { args: [join(site.root, "pipe")] }).output();
  if (made.success) assertEquals((await site.get("/pipe")).status, 404);
});

ifAllowed.test("`serveFile()` evaluates preconditions in the order of RFC 9110", async () => {
  using site = new Site({ "a.txt": "hello" });
  const etag = (await site.get("/a.txt")).headers.get("etag")!;
  const status = async (headers: Record<string, string>) => {
    const response = await site.get("/a.txt", headers);
    await response.body?.cancel();
    return response.status;
  };
  assertEquals(await status({ "if-none-match": etag }), 304);
  assertEquals(await status({ "if-none-match": "W/" + etag }), 304);
  assertEquals(await status({ "if-none-match": `"x", ${etag}` }), 304);
  assertEquals(await status({ "if-none-match": "*" }), 304);
  assertEquals(await status({ "if-none-match": '"x"' }), 200);
  assertEquals(await status({ "if-modified-since": OLD_HTTP }), 304);
  assertEquals(await status({ "if-modified-since": "Tue, 05 Mar 2024 06:07:07 GMT" }), 200);
  assertEquals(await status({ "if-modified-since": "yesterday" }), 200);
  // If-None-Match wins over If-Modified-Since.
  assertEquals(await status({ "if-none-match": '"x"', "if-modified-since": OLD_HTTP }), 200);
  assertEquals(await status({ "if-match": etag }), 200);
  assertEquals(await status({ "if-match": "W/" + etag }), 412);
  assertEquals(await status({ "if-match": '"x"' }), 412);
  assertEquals(await status({ "if-unmodified-since": "Tue, 05 Mar 2024 06:07:07 GMT" }), 412);
  assertEquals(await status({ "if-unmodified-since": OLD_HTTP }), 200);
  // If-Match wins over If-Unmodified-Since, and both come before If-None-Match.
  assertEquals(
    await status({ "if-match": etag, "if-unmodified-since": "Mon, 01 Jan 2001 00:00:00 GMT" }),
    200,
  );
  assertEquals(await status({ "if-match": '"x"', "if-none-match": etag }), 412);
  const response = await site.get("/a.txt", { "if-none-match": etag });
  assertEquals(response.headers.get("etag"), etag);
  assertEquals(response.headers.get("cache-control"), "no-cache");
  assertEquals(response.headers.get("content-length"), null);
  assertEquals(response.body, null);
});

ifAllowed.test("`serveFile()` makes strong, weak and no tags", async () => {
  using site = new Site({ "a.txt": "hello" });
  const tag = async (options: Partial<StaticFilesOptions>) => {
    const response = await site.get("/a.txt", {}, options);
    await response.body?.cancel();
    return response.headers.get("etag");
  };
  assertMatch((await tag({ etag: "weak" }))!, /^W\/"/);
  const strong = await tag({ etag: "strong" });
  // First 24 bytes of SHA-256("hello") in base64url.
  assertEquals(strong, '"LPJNul-wow4m6DsqxbninhsWHlwfp0Je"');
  assertEquals(await tag({ etag: "strong" }), strong);
  assertEquals(await tag({ etag: false }), null);
  site.write("a.txt", "jello");
  assert(await tag({ etag: "strong" }) !== null);
  // A file that was written this very second can change again unnoticed.
  Deno.writeTextFileSync(join(site.root, "a.txt"), "fresh");
  assertMatch((await tag({}))!, /^W\/"/);
});

ifAllowed.test("`serveFile()` sends one range", async () => {
  using site = new Site({ "a.txt": "0123456789" });
  const rows: [string, number, string, string | null][] = [
    ["bytes=0-0", 206, "0", "bytes 0-0/10"],
    ["bytes=2-4", 206, "234", "bytes 2-4/10"],
    ["bytes=5-", 206, "56789", "bytes 5-9/10"],
    ["bytes=-3", 206, "789", "bytes 7-9/10"],
    ["bytes=-99", 206, "0123456789", "bytes 0-9/10"],
    ["bytes=8-99", 206, "89", "bytes 8-9/10"],
    ["BYTES=1-1", 206, "1", "bytes 1-1/10"],
    ["bytes=99-,1-2", 206, "12", "bytes 1-2/10"],
    ["bytes=10-", 416, "416 Range Not Satisfiable\n", "bytes */10"],
    ["bytes=-0", 416, "416 Range Not Satisfiable\n", "bytes */10"],
    ["bytes=5-4", 200, "0123456789", null],
    ["bytes=a-b", 200, "0123456789", null],
    ["bytes=-", 200, "0123456789", null],
    ["bytes=", 200, "0123456789", null],
    ["items=0-1", 200, "0123456789", null],
    ["bytes=0-9,0-9", 200, "0123456789", null],
    ["bytes=99999999999999999999-", 200, "0123456789", null],
  ];
  for (const [range, status, body, contentRange] of rows) {
    const response = await site.get("/a.txt", { range });
    assertEquals(
      [response.status, await response.text(), response.headers.get("content-range")],
      [status, body, contentRange],
      range,
    );
    if (status !== 416) assertEquals(response.headers.get("content-length"), String(body.length));
  }
});

ifAllowed.test("`serveFile()` answers 416 for any range of an empty file", async () => {
  using site = new Site({ "empty.txt": "" });
  const response = await site.get("/empty.txt", { range: "bytes=0-" });
  assertEquals([response.status, response.headers.get("content-range")], [416, "bytes */0"]);
  const whole = await site.get("/empty.txt");
  assertEquals([whole.status, await whole.text()], [200, ""]);
  assertEquals(whole.headers.get("content-length"), "0");
});

ifAllowed.test("`serveFile()` sends several ranges as multipart/byteranges", async () => {
  using site = new Site({ "a.txt": "0123456789" });
  const response = await site.get("/a.txt", { range: "bytes=0-1, -2, 4-4" });
  assertEquals(response.status, 206);
  const type = response.headers.get("content-type")!;
  const boundary = /^multipart\/byteranges; boundary=(\S+)$/.exec(type)![1]!;
  const body = await response.text();
  assertEquals(response.headers.get("content-length"), String(body.length));
  const part = (range: string, text: string) =>
    `--${boundary}\r\nContent-Type: text/plain; charset=UTF-8\r\n` +
    `Content-Range: bytes ${range}/10\r\n\r\n${text}\r\n`;
  assertEquals(
    body,
    part("0-1", "01") + part("8-9", "89") + part("4-4", "4") + `--${boundary}--\r\n`,
  );
});

ifAllowed.test("`serveFile()` sends everything when too many ranges are asked for", async () => {
  using site = new Site({ "a.txt": "0123456789".repeat(10) });
  const many = (count: number) =>
    "bytes=" + Array.from({ length: count }, (_, i) => `${i * 2}-${i * 2}`).join(",");
  const within = await site.get("/a.txt", { range: many(16) });
  await within.body?.cancel();
  assertEquals(within.status, 206);
  const beyond = await site.get("/a.txt", { range: many(17) });
  assertEquals([beyond.status, (await beyond.text()).length], [200, 100]);
  const own = await site.get("/a.txt", { range: many(2) }, { maxRanges: 1 });
  await own.body?.cancel();
  assertEquals(own.status, 200);
});

ifAllowed.test("`serveFile()` applies a range only when If-Range matches strongly", async () => {
  using site = new Site({ "a.txt": "0123456789" });
  const etag = (await site.get("/a.txt")).headers.get("etag")!;
  const status = async (ifRange: string, options: Partial<StaticFilesOptions> = {}) => {
    const response = await site.get("/a.txt", { range: "bytes=0-0", "if-range": ifRange }, options);
    await response.body?.cancel();
    return response.status;
  };
  assertEquals(await status(etag), 206);
  assertEquals(await status("W/" + etag), 200);
  assertEquals(await status('"other"'), 200);
  assertEquals(await status(OLD_HTTP), 206);
  assertEquals(await status("Tue, 05 Mar 2024 06:07:09 GMT"), 200);
  assertEquals(await status("W/" + etag, { etag: "weak" }), 200);
});

ifAllowed.test("`serveFile()` prefers a precompressed variant, tagged by its coding", async () => {
  using site = new Site({
    "a.js": "source",
    "a.js.br": "brotli",
    "a.js.gz": "gzipped",
    "b.js": "b",
  });
  const get = async (accept: string | undefined, path = "/a.js") => {
    const headers: Record<string, string> = accept === undefined
      ? {}
      : { "accept-encoding": accept };
    const response = await site.get(path, headers, { precompressed: true });
    return {
      body: await response.text(),
      coding: response.headers.get("content-encoding"),
      vary: response.headers.get("vary"),
      etag: response.headers.get("etag"),
      type: response.headers.get("content-type"),
    };
  };
  const identity = await get(undefined);
  const br = await get("gzip, deflate, br");
  const gzip = await get("gzip");
  assertEquals([identity.body, identity.coding, identity.vary], [
    "source",
    null,
    "Accept-Encoding",
  ]);
  assertEquals([br.body, br.coding, br.vary, br.type], [
    "brotli",
    "br",
    "Accept-Encoding",
    "text/javascript; charset=UTF-8",
  ]);
  assertEquals([gzip.body, gzip.coding], ["gzipped", "gzip"]);
  assertEquals(new Set([identity.etag, br.etag, gzip.etag]).size, 3);
  assertEquals((await get("br;q=0, gzip;q=0.5")).body, "gzipped");
  assertEquals((await get("br;q=0.1, gzip;q=0.5")).body, "gzipped");
  assertEquals((await get("br;q=0, *;q=0")).body, "source");
  assertEquals((await get("br", "/b.js")).vary, null);
  // A variant older than its file is left alone.
  Deno.utimeSync(join(site.root, "a.js"), new Date(), new Date());
  assertEquals((await get("br")).body, "source");
});

ifAllowed.test("`serveFile()` picks Cache-Control by rule", async () => {
  using site = new Site({ "app.3f2a9c1b.js": "", "app.js": "" });
  const value = async (path: string, options: Partial<StaticFilesOptions> = {}) => {
    const response = await site.get(path, {}, options);
    await response.body?.cancel();
    return response.headers.get("cache-control");
  };
  assertEquals(await value("/app.3f2a9c1b.js"), "max-age=31536000, immutable");
  assertEquals(await value("/app.js"), "no-cache");
  assertEquals(await value("/app.js", { cacheControl: "max-age=5" }), "max-age=5");
  assertEquals(await value("/app.js", { cacheControl: false }), null);
  assertEquals(
    await value("/app.js", { cacheControl: ({ name, sizeBytes }) => `${name}-${sizeBytes}` }),
    "app.js-0",
  );
  const response = await site.get("/app.js", {}, { headers: { "x-extra": "1" } });
  assertEquals(response.headers.get("x-extra"), "1");
});

Deno.test("`isHashedName()` knows hashes from words and dates", () => {
  for (const name of ["a.3f2a9c1b.js", "index-BxK2a9Qd.css", "x.0a1b2c3d4e5f.min.js"]) {
    assert(isHashedName(name), name);
  }
  for (
    const name of [
      "app.js",
      "my-filename.js",
      "report-20250110.pdf",
      "minutes-March2024.pdf",
      "menu-Summer2025.pdf",
      "report-2024dec31.pdf",
      "plan-Q4Report2024.pdf",
      "photo-abcdefab.jpg",
      "3f2a9c1b.js",
      "a.3f2a9c1b",
    ]
  ) {
    assert(!isHashedName(name), name);
  }
});

ifAllowed.test("`staticFiles()` lists directories with escaped names, and only when told to", async () => {
  const hostile = `<img src=x onerror=alert(1)>"'&.txt`;
  using site = new Site({
    [`d/${hostile}`]: "x".repeat(2048),
    "d/javascript:alert(1)": "",
    "d/50%.txt": "",
    "d/.hidden": "",
    "d/sub/x": "",
  });
  Deno.symlinkSync(site.base, join(site.root, "d", "escape"));
  assertEquals((await site.get("/d/")).status, 404);
  const response = await site.get("/d/", {}, { listing: true });
  const html = await response.text();
  assertEquals(
    response.headers.get("content-length"),
    String(new TextEncoder().encode(html).length),
  );
  assert(!html.includes("<img"), html);
  assertStringIncludes(html, "&lt;img src=x onerror=alert(1)&gt;&quot;&#39;&amp;.txt</a>");
  assertStringIncludes(html, `href="./%3Cimg%20src%3Dx`);
  assertStringIncludes(html, `href="./javascript%3Aalert(1)"`);
  assertStringIncludes(html, `href="./50%25.txt"`);
  assertStringIncludes(html, `<a href="../">`);
  assertStringIncludes(html, "2 kiB");
  assert(!html.includes(".hidden") && !html.includes("escape<"), html);
  assert(html.indexOf("sub/") < html.indexOf("50%.txt"), "folders come first");
  assertStringIncludes(response.headers.get("content-security-policy")!, "default-src 'none'");
  const root = await (await site.get("/", {}, { listing: true })).text();
  assert(!root.includes("../"), root);
  const head = await site.get("/d/", {}, { listing: true }, "HEAD");
  assertEquals([head.status, await head.text()], [200, ""]);
});

ifAllowed.test("`staticFiles()` hands a listing to the function that shows it", async () => {
  using site = new Site({ "a b/c.txt": "123", "a b/d/e": "" });
  const response = await site.get("/a%20b/", {}, {
    listing: ({ segments, entries, truncated }) =>
      Response.json({ segments, truncated, names: entries.map(({ name }) => name) }),
  });
  assertEquals(await response.json(), {
    segments: ["a b"],
    truncated: false,
    names: ["d", "c.txt"],
  });
});

ifAllowed.test("`staticFiles()` caps a listing", async () => {
  using site = new Site(Object.fromEntries(Array.from({ length: 5 }, (_, i) => [`f${i}`, ""])));
  const html = await (await site.get("/", {}, { listing: true, maxListingEntries: 3 })).text();
  assertEquals(html.match(/<tr><td>/g)!.length, 3);
  for (const name of ["f0", "f1", "f2"]) assertStringIncludes(html, `>${name}</a>`);
  assertStringIncludes(html, "The first 3 entries; there are more.");
});

ifAllowed.test("`serveFile()` streams in chunks of bounded size", async () => {
  const content = crypto.getRandomValues(new Uint8Array(65_536));
  const big = new Uint8Array(300_000);
  for (let at = 0; at < big.length; at += content.length) {
    big.set(content.subarray(0, Math.min(content.length, big.length - at)), at);
  }
  using site = new Site({ "big.bin": big });
  const response = await site.get("/big.bin", {}, { chunkBytes: 10_000 });
  const chunks: Uint8Array[] = [];
  for await (const chunk of response.body!) chunks.push(chunk);
  assert(chunks.every((chunk) => chunk.length <= 10_000));
  assertEquals(new Uint8Array(await new Blob(chunks as BlobPart[]).arrayBuffer()), big);
  const ranged = await site.get("/big.bin", { range: "bytes=1000-200999" });
  assertEquals(await ranged.bytes(), big.slice(1000, 201_000));
  const multi = await site.get("/big.bin", { range: "bytes=0-99999,150000-249999" });
  assertEquals((await multi.bytes()).length, Number(multi.headers.get("content-length")));
});

ifAllowed.test("`serveFile()` holds no file for a body that is cancelled or never read", async () => {
  using site = new Site({ "big.bin": new Uint8Array(300_000) });
  await site.get("/big.bin"); // Dropped: the resource sanitizer would see an open file.
  const response = await site.get("/big.bin");
  const reader = response.body!.getReader();
  await reader.read();
  await reader.cancel();
});

ifAllowed.test("`serveFile()` breaks the body of a file that shrinks or is replaced", async () => {
  using site = new Site({ "big.bin": new Uint8Array(300_000) });
  const path = join(site.root, "big.bin");
  const shrinking = await site.get("/big.bin");
  const reader = shrinking.body!.getReader();
  await reader.read();
  Deno.truncateSync(path, 100_000);
  await assertRejects(
    async () => {
      while (!(await reader.read()).done);
    },
    FileChangedError,
    "it became shorter",
  );

  site.write("big.bin", new Uint8Array(300_000));
  const replaced = await site.get("/big.bin");
  site.write("new.bin", new Uint8Array(300_000));
  Deno.renameSync(join(site.root, "new.bin"), path);
  await assertRejects(() => replaced.bytes(), FileChangedError, "it was replaced");
});

ifAllowed.test("`staticFiles()` on a server breaks the connection of a file that shrinks", async () => {
  // Far more than the buffers of both ends hold.
  using site = new Site({ "big.bin": new Uint8Array(32 * 1024 * 1024) });
  const errors: unknown[] = [];
  await using server = serve({
    port: 0,
    onError: (error) => {
      errors.push(error);
      return new Response(null, { status: 500 });
    },
  }, staticFiles({ root: site.root }));
  const response = await fetch(`http://127.0.0.1:${server.addr.port}/big.bin`);
  assertEquals(response.headers.get("content-length"), String(32 * 1024 * 1024));
  const reader = response.body!.getReader();
  await reader.read();
  Deno.truncateSync(join(site.root, "big.bin"), 1024);
  await assertRejects(async () => {
    while (!(await reader.read()).done);
  });
  assert(errors[0] instanceof FileChangedError, String(errors[0]));
});

ifAllowed.test("`serveFile()` answers 404 for a missing file and a directory", async () => {
  using site = new Site({ "a.txt": "" });
  const request = new Request("http://localhost/");
  assertEquals((await serveFile(request, join(site.root, "none"))).status, 404);
  assertEquals((await serveFile(request, site.root)).status, 404);
  const post = new Request("http://localhost/", { method: "POST" });
  assertEquals((await serveFile(post, join(site.root, "a.txt"))).status, 405);
});

Deno.test("`parseHttpDate()` reads the three forms and nothing else", () => {
  const now = Date.UTC(2026, 0, 1);
  const expected = Date.UTC(1994, 10, 6, 8, 49, 37);
  assertEquals(parseHttpDate("Sun, 06 Nov 1994 08:49:37 GMT", now), expected);
  assertEquals(parseHttpDate("Sunday, 06-Nov-94 08:49:37 GMT", now), expected);
  assertEquals(parseHttpDate("Sun Nov  6 08:49:37 1994", now), expected);
  assertEquals(
    parseHttpDate("Friday, 06-Nov-76 08:49:37 GMT", now),
    Date.UTC(2076, 10, 6, 8, 49, 37),
  );
  for (
    const text of [
      "",
      "0",
      "1994-11-06",
      "Sun, 06 Nov 1994 08:49:37 PST",
      "Sun, 06 Foo 1994 08:49:37 GMT",
      "Sun, 06 anF 1994 08:49:37 GMT",
      "Sun, 32 Nov 1994 08:49:37 GMT",
      "Sun, 06 Nov 1994 24:49:37 GMT",
      "x".repeat(1000),
    ]
  ) assertEquals(parseHttpDate(text), undefined, text);
});

Deno.test("`matchesEtag()` reads lists with commas inside tags", () => {
  assert(matchesEtag('"a,b", "c"', '"c"', true));
  assert(matchesEtag('"a,b"', '"a,b"', true));
  assert(!matchesEtag('"a,b"', '"a"', true));
  assert(!matchesEtag('c, "c"', '"c"', false));
  assert(!matchesEtag('"c', '"c"', false));
  assert(matchesEtag('W/"c"', '"c"', false));
  assert(!matchesEtag('"c"', 'W/"c"', true));
  assert(!matchesEtag('"c"', undefined, false));
});

Deno.test("`rangeApplies()` refuses a date that is too young to be strong", () => {
  const headers = new Headers({ "if-range": OLD_HTTP });
  const validators = { etag: undefined, mtimeMs: OLD.getTime() };
  assert(rangeApplies(headers, { ...validators, mtimeIsStrong: true }));
  assert(!rangeApplies(headers, { ...validators, mtimeIsStrong: false }));
  assert(!rangeApplies(headers, { etag: undefined, mtimeMs: undefined, mtimeIsStrong: false }));
});

Deno.test("`evaluatePreconditions()` ignores dates when the file has none", () => {
  const none = { etag: undefined, mtimeMs: undefined, mtimeIsStrong: false };
  assertEquals(evaluatePreconditions(new Headers({ "if-modified-since": OLD_HTTP }), none), 200);
  assertEquals(evaluatePreconditions(new Headers({ "if-match": '"a"' }), none), 412);
  assertEquals(evaluatePreconditions(new Headers({ "if-match": "*" }), none), 200);
});

Deno.test("`acceptedCodings()` orders by weight, then by our preference", () => {
  const offered = ["br", "gzip"] as const;
  assertEquals(acceptedCodings("gzip, br", offered), ["br", "gzip"]);
  assertEquals(acceptedCodings("gzip;q=1.0, br;q=0.9", offered), ["gzip", "br"]);
  assertEquals(acceptedCodings("*", offered), ["br", "gzip"]);
  assertEquals(acceptedCodings("x-gzip", offered), ["gzip"]);
  assertEquals(acceptedCodings("identity", offered), []);
  assertEquals(acceptedCodings(null, offered), []);
});

Deno.test("`parseRange()` survives a header made of commas", () => {
  assertEquals(parseRange("bytes=" + ",".repeat(100_000), 10, 16), "ignore");
  assertEquals(parseRange("bytes=" + "9".repeat(100_000) + "-", 10, 16), "ignore");
});

ifAllowed.test("`staticFiles()` is a route's handler, and a middleware that hands on", async () => {
  using site = new Site({ "a.txt": "a", "d/b.txt": "b", "index.html": "shell" });
  const { root } = site;
  const app = new App();
  app.get("/f/*", staticFiles({ root }));
  app.group("/g").get("/x/*rest", staticFiles({ root }));
  app.use("/m/*", staticFiles({ root }));
  app.get("/m/route", (c) => c.text("route"));
  app.notFound((c) => c.text("own 404", 404));
  const cases: Record<string, [number, string]> = {
    "/f/a.txt": [200, "a"],
    "/f/d/b.txt": [200, "b"],
    "/f/none": [404, "own 404"],
    "/g/x/d/b.txt": [200, "b"],
    "/m/a.txt": [200, "a"],
    "/m/route": [200, "route"],
    "/m/none": [404, "own 404"],
  };
  for (const [path, expected] of Object.entries(cases)) {
    const response = await app.request(path);
    assertEquals([response.status, await response.text()], expected, path);
  }
  assertEquals((await app.request("/m/route", { method: "POST" })).status, 405);
});

ifAllowed.test("`staticFiles()` sends the page of an application that routes in the browser", async () => {
  using site = new Site({ "a.txt": "a", "index.html": "shell" });
  const app = new App();
  app.use(staticFiles({ root: site.root, fallback: "index.html" }));
  app.get("/api/user/:id", (c) => c.notFound());
  const ask = async (path: string, headers: HeadersInit = {}, method = "GET") => {
    const response = await app.request(path, { headers, method });
    return [response.status, await response.text()];
  };
  assertEquals(await ask("/cart/7"), [200, "shell"]);
  assertEquals(await ask("/cart", { accept: "text/html,*/*" }), [200, "shell"]);
  assertEquals(await ask("/users/ada.l", { accept: "text/html" }), [200, "shell"]);
  assertEquals(await ask("/v/1.2", { "sec-fetch-dest": "document" }), [200, "shell"]);
  assertEquals(await ask("/a.txt"), [200, "a"]);
  // Neither for scripts nor files nor what a route has answered.
  assertEquals((await ask("/api/typo", { "sec-fetch-dest": "empty" }))[0], 404);
  assertEquals((await ask("/cart", { accept: "application/json" }))[0], 404);
  assertEquals((await ask("/missing.js"))[0], 404);
  assertEquals((await ask("/api/user/7"))[0], 404);
  assertEquals((await ask("/cart", {}, "POST"))[0], 404);
});

ifAllowed.test("`staticFiles()` goes by the name that was asked for, not by a link's target", async () => {
  using site = new Site({ "app.3f2a9c1b.js": "js", "store/0a1b2c": "css" });
  Deno.symlinkSync("app.3f2a9c1b.js", join(site.root, "latest.js"));
  Deno.symlinkSync("store/0a1b2c", join(site.root, "style.css"));
  const latest = await site.get("/latest.js");
  assertEquals([latest.headers.get("cache-control"), await latest.text()], ["no-cache", "js"]);
  const style = await site.get("/style.css");
  assertEquals(style.headers.get("content-type"), "text/css; charset=UTF-8");
  await style.body?.cancel();
});

ifAllowed.test("`staticFiles()` serves `.well-known`, and `.git` only by a rule of yours", async () => {
  const names = [".well-known/acme", ".git/config", ".env", "a/.hidden"];
  using site = new Site(Object.fromEntries(names.map((name) => [name, ""])));
  const served = async (dotfiles: StaticFilesOptions["dotfiles"]) => {
    const found: string[] = [];
    for (const name of names) {
      const response = await site.get(`/${name}`, {}, dotfiles === undefined ? {} : { dotfiles });
      if (response.status === 200) found.push(name);
      await response.body?.cancel();
    }
    return found;
  };
  assertEquals(await served(undefined), [".well-known/acme"]);
  assertEquals(await served(true), [".well-known/acme", ".env", "a/.hidden"]);
  assertEquals(await served((name) => name === ".git"), [".git/config"]);
});
