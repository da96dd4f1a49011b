import { assertEquals, assertThrows } from "@std/assert";
import { ifAllowed } from "../_internal/testing/permissions.ts";
import { App } from "./app.ts";
import { formatCookie, parseCookies } from "./cookies.ts";
import { serve } from "./server/http1.ts";

const KEYS = ["new key of 16 chars", "old key of 16 chars"];

Deno.test("`parseCookies()` reads what browsers send", () => {
  const header = 'a=1; b="two"; a=2; empty=; =x; novalue; enc=%C3%A4%20b; bad=%zz; eq=a=b';
  assertEquals([...parseCookies(header)], [
    ["a", "1"],
    ["b", "two"],
    ["empty", ""],
    ["enc", "ä b"],
    ["bad", "%zz"],
    ["eq", "a=b"],
  ]);
  assertEquals(parseCookies(formatCookie("a", 'ä;,"\\ %')).get("a"), 'ä;,"\\ %');
});

Deno.test("`formatCookie()` refuses what browsers would drop", () => {
  const bad: Parameters<typeof formatCookie>[] = [
    ["a b", ""],
    ["a;b", ""],
    ["", ""],
    ["a", "x".repeat(4_100)],
    ["a", "", { path: "/;x" }],
    ["a", "", { domain: "a\r\nb" }],
    ["a", "", { sameSite: "none" }],
    ["a", "", { prefix: "host", path: "/x" }],
    ["a", "", { prefix: "secure", secure: false }],
    ["a", "", { maxAgeSeconds: 1.5 }],
    ["a", undefined as unknown as string],
  ];
  for (const cookie of bad) assertThrows(() => formatCookie(...cookie), TypeError);
  assertEquals(
    formatCookie("a", "b", { prefix: "host", sameSite: "strict", httpOnly: false }),
    "__Host-a=b; Path=/; Secure; SameSite=Strict",
  );
});

Deno.test("`Context.setCookie()` replaces its own and keeps the others, wherever it is called", async () => {
  const app = new App();
  app.use(async (c, next) => {
    c.setCookie("early", "1");
    c.setCookie("twice", "middleware");
    await next();
    c.setCookie("late", "1");
    c.setCookie("twice", "last");
  });
  app.get("/", (c) => {
    c.setCookie("twice", "handler");
    return c.text("x", 200, { "set-cookie": "own=1" });
  });
  app.get("/gone", (c) => {
    c.deleteCookie("theme");
    return c.redirect("/");
  });
  const names = async (path: string) =>
    (await app.request(path)).headers.getSetCookie().map((cookie) => cookie.split(";")[0]).sort();
  assertEquals(await names("/"), ["early=1", "late=1", "own=1", "twice=last"]);
  assertEquals(await names("/gone"), ["early=1", "late=1", "theme=", "twice=last"]);
});

Deno.test("Signed cookies are good with any key, under their own name only", async () => {
  const make = (cookieKeys: string[]) => {
    const app = new App({ cookieKeys });
    app.get("/set", (c) => {
      c.setCookie("user", "ada", { signed: true });
      return c.text("");
    });
    app.get("/get/:name", (c) => c.text(String(c.cookie(c.param("name"), { signed: true }))));
    return app;
  };
  const [oldApp, newApp] = [make([KEYS[1]!]), make(KEYS)];
  const cookie = (await oldApp.request("/set")).headers.getSetCookie()[0]!.split(";")[0]!;
  const read = async (header: string, name = "user") =>
    await (await newApp.request(`/get/${name}`, { headers: { cookie: header } })).text();
  assertEquals(await read(cookie), "ada");
  assertEquals(await read(cookie.replace("ada", "bob")), "undefined");
  assertEquals(await read(cookie.replace("user", "admin"), "admin"), "undefined");
  assertEquals(await read("user=ada"), "undefined");
  assertThrows(() => new App({ cookieKeys: [] }), TypeError);
  assertThrows(() => new App({ cookieKeys: ["short"] }), TypeError);
  assertThrows(() => new App({ cookieKeys: undefined as never }), TypeError);
});

ifAllowed.test("Cookies that come in several fields are all read, and other fields stay one value", async () => {
  await using server = serve(
    { port: 0 },
    ({ headers }) =>
      Response.json([headers.get("cookie"), headers.get("content-type"), headers.get("accept")]),
  );
  using conn = await Deno.connect({ hostname: "127.0.0.1", port: server.addr.port });
  const fields = "Cookie: a=1\r\nCookie: b=2\r\nContent-Type: a/b\r\nContent-Type: c/d\r\n" +
    "Accept: x/y\r\nAccept: z/z\r\n";
  await conn.write(
    new TextEncoder().encode(`GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n${fields}\r\n`),
  );
  const text = await new Response(conn.readable).text();
  assertEquals(JSON.parse(text.split("\r\n\r\n")[1]!), ["a=1; b=2", "a/b", "x/y, z/z"]);
});

Deno.test("`c.setCookie()` replaces only the cookie of the same name, domain and path", async () => {
  const counts = [];
  const others = [
    [{}, {}],
    [{ domain: ".A.test" }, { domain: "a.test" }],
    [{}, { path: "/admin" }],
    [{}, { domain: "a.test" }],
    [{ secure: true }, { secure: true, partitioned: true }],
  ];
  for (const [first, second] of others) {
    const app = new App().get("/early", (c) => {
      c.deleteCookie("sid", first);
      c.setCookie("sid", "new", second);
      return c.text("");
    }).use(async (c, next) => {
      await next();
      c.setCookie("sid", "new", second);
    }).get("/late", (c) => c.text("", 200, { "set-cookie": formatCookie("sid", "old", first) }));

    for (const path of ["/early", "/late"]) {
      counts.push((await app.request(path)).headers.getSetCookie().length);
    }
  }
  assertEquals(counts, [1, 1, 1, 1, 2, 2, 2, 2, 2, 2]);
});

Deno.test("a prefix in a cookie's name has the rules of the option `prefix`", () => {
  assertEquals(formatCookie("__Host-id", "1"), formatCookie("id", "1", { prefix: "host" }));
  assertEquals(formatCookie("__Secure-id", "1"), formatCookie("id", "1", { prefix: "secure" }));

  const dropped = [
    ["__Host-id", { path: "/app" }],
    ["__HOST-id", { domain: "a.test" }],
    ["__Secure-id", { secure: false }],
    ["__Http-id", { httpOnly: false }],
    ["__Host-Http-id", { httpOnly: false }],
  ] as const;
  for (const [name, options] of dropped) {
    assertThrows(() => formatCookie(name, "1", options), TypeError, "its prefix");
  }
});
