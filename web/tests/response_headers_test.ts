// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { gzipSync } from "node:zlib";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App, csrf, secureHeaders, serve } from "../mod.ts";

const textOrStatus = (response) => response.ok ? response.text() : response.status;

async function cookiesOf(handle) {
  const app = new App({ logError() {} }).get("/", (c) => handle(c) ?? c.text(""));
  const response = await app.request("/");
  return response.ok ? response.headers.getSetCookie() : response.status;
}

Deno.test("A cookie named `__Host-…` is sent in a form that browsers keep, or refused", async () => {
  assertEquals([
    await cookiesOf((c) => c.setCookie("__Host-id", "1")),
    await cookiesOf((c) => c.setCookie("__Host-id", "1", { secure: true, path: "/app" })),
  ], [["__Host-id=1; Path=/; HttpOnly; Secure; SameSite=Lax"], 500]);
});

async function policyOf(url, makers) {
  const app = new App().use(...makers.map((make) => make())).get(
    "/",
    (c) => c.html("<form>"),
  );
  return (await app.request(url)).headers.get("referrer-policy");
}

Deno.test("With `csrf()` on plain HTTP, `secureHeaders()` lets forms send their origin", async () => {
  assertEquals(await policyOf("http://desk.test/", [secureHeaders, csrf]), "same-origin");
});

Deno.test("Everywhere else, `secureHeaders()` sends no referrer", async () => {
  assertEquals([
    await policyOf("https://desk.test/", [secureHeaders, csrf]),
    await policyOf("http://localhost/", [secureHeaders, csrf]),
    await policyOf("http://desk.test/", [secureHeaders]),
    await policyOf("http://desk.test/", [csrf]),
  ], ["no-referrer", "no-referrer", "no-referrer", null]);
});

/** Returns what middleware finds under the result of `next()`, with and without an earlier header. */
async function notesFound() {
  const found = [];
  for (const isHeaderSet of [false, true]) {
    const notes = new WeakMap();
    const app = new App().use(async (c, next) => {
      if (isHeaderSet) c.header("x-early", "1");
      found.push(notes.get(await next()) ?? "none");
    }).get("/", (c) => {
      const response = c.text("Hello");
      notes.set(response, "noted");
      return response;
    });
    await app.request("/");
  }
  return found;
}

Deno.test("`next()` resolves to a copy of the handler's response", async () => {
  assertEquals(await notesFound(), ["none", "none"]);
});

ifAllowed.test("A fetched, compressed response can be passed on, as it is or as a copy", async () => {
  const headers = { "content-encoding": "gzip" };
  await using upstream = serve({ port: 0 }, () => new Response(gzipSync("Hello"), { headers }));
  const app = new App()
    .get("/same", (c) => {
      c.header("x-from", "upstream");
      return fetch(upstream.url);
    })
    .get("/copy", async () => {
      const response = await fetch(upstream.url);
      const copy = new Response(response.body, response);
      for (const name of ["content-encoding", "content-length"]) copy.headers.delete(name);
      return copy;
    });

  await using server = serve({ port: 0 }, app);
  const actual = await Promise.all(
    ["/same", "/copy"].map((path) => fetch(server.url + path).then(textOrStatus)),
  );
  assertEquals(actual, ["Hello", "Hello"]);
});
