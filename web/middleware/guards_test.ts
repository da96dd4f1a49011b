/** What guards promise, asked for in unusual ways: by other spellings, on errors, in logs. */
import { assertEquals, assertThrows } from "@std/assert";
import { join } from "@std/path";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App } from "../app.ts";
import { basicAuth } from "./basic_auth.ts";
import { bodyLimit } from "./body_limit.ts";
import { cors } from "./cors.ts";
import { serve } from "../server/http1.ts";
import { recovery } from "./recovery.ts";
import { secureHeaders } from "./secure_headers.ts";
import { staticFiles } from "../static/static.ts";

/** A folder with a public and a private file, removed at the end of the test. */
class Folder implements Disposable {
  readonly path: string = Deno.realPathSync(Deno.makeTempDirSync());

  constructor() {
    Deno.mkdirSync(join(this.path, "private"));
    Deno.mkdirSync(join(this.path, "public"));
    Deno.writeTextFileSync(join(this.path, "private", "s.txt"), "secret");
    Deno.writeTextFileSync(join(this.path, "public", "p.txt"), "public");
  }

  [Symbol.dispose](): void {
    Deno.removeSync(this.path, { recursive: true });
  }
}

/** Sends a target as it is: a URL would be normalised first. */
async function askRaw(port: number, target: string): Promise<{ status: number; text: string }> {
  using conn = await Deno.connect({ hostname: "127.0.0.1", port });
  const head = `GET ${target} HTTP/1.1\r\nHost: a.test\r\nConnection: close\r\n\r\n`;
  await conn.write(new TextEncoder().encode(head));
  const text = await new Response(conn.readable).text();
  return { status: Number(text.slice(9, 12)), text };
}

const WAYS = [
  "/private/s.txt",
  "//private/s.txt",
  "/private//s.txt",
  "///private///s.txt",
  "/./private/s.txt",
  "/x/../private/s.txt",
  "/public/%2e%2E/private/s.txt",
  "/public/.%2e/private/s.txt",
  "/%70rivate/s.txt",
  "/private%2Fs.txt",
  "/private%2fs.txt",
  "/public\\..\\private\\s.txt",
  "/private\\s.txt",
  "http://a.test/x/../private/s.txt",
  "http://a.test//private/s.txt",
];

ifAllowed.test("A middleware for `/private/*` guards what is below it, however the path is written", async (t) => {
  using folder = new Folder();
  const app = new App();
  app.use("/private/*", basicAuth({ users: { ada: "lovelace" } }));
  app.get("/*", staticFiles({ root: folder.path }));
  // A handler that reads the path itself, and drops what is empty.
  const careless = new App();
  careless.use("/private/*", basicAuth({ users: { ada: "lovelace" } }));
  careless.get("/*", (c) => {
    const names = decodeURIComponent(new URL(c.req.url).pathname).split("/").filter(Boolean);
    return c.text(Deno.readTextFileSync(join(folder.path, ...names)));
  });
  // Groups and routes of their own guard in the same way.
  const grouped = new App({ logError: () => {} });
  grouped.group("/private").use(basicAuth({ users: { ada: "lovelace" } }))
    .get("/*", staticFiles({ root: folder.path }));
  grouped.get("/*", staticFiles({ root: folder.path }));
  for (const [name, handler] of Object.entries({ app, careless, grouped })) {
    await using server = serve({ port: 0 }, handler.fetch);
    const other = Deno.serve({ port: 0, hostname: "127.0.0.1", onListen() {} }, handler.fetch);
    for (const way of WAYS) {
      await t.step(`${name} ${way}`, async () => {
        for (const port of [server.addr.port, other.addr.port]) {
          const { status, text } = await askRaw(port, way);
          assertEquals(text.includes("secret"), false);
          // One that sees a file's name in `private%2Fs.txt` finds none.
          assertEquals(status === 401 || (name === "grouped" && status === 404), true, text);
        }
      });
    }
    await other.shutdown();
  }
});

ifAllowed.test("`staticFiles()` by itself knows one path to a file", async () => {
  using folder = new Folder();
  await using server = serve({ port: 0 }, staticFiles({ root: folder.path }));
  for (const way of WAYS.slice(1)) {
    const { text } = await askRaw(server.addr.port, way);
    assertEquals(text.includes("secret"), way === "/%70rivate/s.txt", way);
  }
});

ifAllowed.test("`staticFiles()` serves a file by its own spelling only", async () => {
  using folder = new Folder();
  Deno.symlinkSync("private", join(folder.path, "link"));
  const files = staticFiles({ root: folder.path });
  const ask = async (path: string) => {
    const response = await files(new Request(`http://a.test${path}`));
    return [response.status, await response.text()];
  };
  // A file system that takes any case, as those of macOS and Windows do.
  const { realPathSync, statSync, lstatSync, openSync } = Deno;
  const find = (path: string | URL) =>
    folder.path + String(path).slice(folder.path.length).toLowerCase();
  Deno.realPathSync = (path) => realPathSync(find(path));
  Deno.statSync = (path) => statSync(find(path));
  Deno.lstatSync = (path) => lstatSync(find(path));
  Deno.openSync = (path, options) => openSync(find(path), options);
  try {
    assertEquals(await ask("/private/s.txt"), [200, "secret"]);
    assertEquals(await ask("/link/s.txt"), [200, "secret"]);
    for (const path of ["/PRIVATE/s.txt", "/private/S.TXT", "/LINK/s.txt", "/link/S.txt"]) {
      assertEquals((await ask(path))[0], 404, path);
    }
  } finally {
    Object.assign(Deno, { realPathSync, statSync, lstatSync, openSync });
  }
});

Deno.test("Headers that middleware promised are on errors, and none that let caches keep them", async () => {
  const app = new App({ logError: () => {} });
  app.use(secureHeaders(), cors({ origin: "https://a.example" }), recovery());
  // A layer that breaks after there was a response.
  app.use("/late", async (_c, next) => {
    await next();
    throw new Error("late");
  });
  app.get("/late", (c) => c.text("x"));
  app.get("/thrown", (c) => {
    c.header("cache-control", "public, max-age=3600");
    c.header("content-type", "text/csv");
    c.header("content-disposition", "attachment");
    c.header("etag", '"1"');
    throw new Error("thrown");
  });
  for (const path of ["/late", "/thrown", "/none", "/%ff"]) {
    const headers = { origin: "https://a.example" };
    const response = await app.request(path, { headers });
    assertEquals(response.headers.get("x-content-type-options"), "nosniff", path);
    assertEquals(response.headers.get("access-control-allow-origin"), headers.origin, path);
    assertEquals(response.headers.get("vary"), "Origin", path);
    for (const name of ["cache-control", "content-disposition", "etag"]) {
      assertEquals(response.headers.get(name), null, path);
    }
    assertEquals(response.headers.get("content-type"), "text/plain;charset=UTF-8");
  }
});

Deno.test("`cors()` lets an origin read for a clear yes only", async () => {
  for (const answer of [undefined, "no", Promise.resolve(false)] as unknown as boolean[]) {
    const app = new App();
    app.use(cors({ origin: () => answer }));
    app.get("/", (c) => c.text("x"));
    const response = await app.request("/", { headers: { origin: "https://evil.example" } });
    assertEquals(response.headers.get("access-control-allow-origin"), null);
  }
  const unset = undefined as unknown as string;
  assertThrows(() => cors({ origin: unset }), TypeError);
  assertThrows(() => cors({ origin: [unset] }), TypeError);
  assertThrows(() => cors({ origins: "https://a.example" } as object), TypeError, "origins");
});

Deno.test("A guard that is misspelt or missing is an error where it is made", () => {
  const app = new App();
  assertThrows(() => app.use("/private/*"), TypeError);
  assertThrows(() => app.use(null as never), TypeError);
  assertThrows(() => app.use("/private/*", undefined as never), TypeError);
  app.use(...[]);
  assertThrows(() => app.get("/", undefined as never), TypeError);
  assertThrows(() => bodyLimit({ maxBytes: 1, maxbytes: 2 } as never), TypeError);
  assertThrows(() => staticFiles({ root: undefined as never }), TypeError);
  assertThrows(() => staticFiles({ root: "" }), TypeError);
});

Deno.test("A client forges no line of the error log", async () => {
  const app = new App();
  app.get("/", (c) => {
    const cause = new Error(`Caused by ${c.query("name")}`);
    throw new Error(`No user ${c.query("name")}`, { cause });
  });
  const lines: string[] = [];
  const original = console.error;
  console.error = (...parts) => lines.push(...parts.join(" ").split("\n"));
  try {
    await app.request("/?name=%0A[2025]%20forged%1b[2J%E2%80%AE");
  } finally {
    console.error = original;
  }
  assertEquals(
    lines[0]!.slice(22),
    "Error: GET /: Error: No user \\x0a[2025] forged\\x1b[2J\\u{202e}",
  );
  const others = lines.slice(1).filter((line) => !line.startsWith("    at "));
  assertEquals(others, ["Caused by: Error: Caused by \\x0a[2025] forged\\x1b[2J\\u{202e}"]);
});
