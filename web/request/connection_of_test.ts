// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { client as browserClient } from "../client.ts";
import { App, client, ipRules, methodOverride } from "../mod.ts";

const STRANGER = { remoteAddr: { transport: "tcp", hostname: "192.0.2.9", port: 1 } };
const request = (headers) => new Request("http://localhost/", { headers });

function createApp(rules) {
  return new App({ logError() {} }).use(ipRules(rules)).get("/", (c) => c.text("in"));
}

Deno.test("a wrapper that passes on only the request keeps its address", async () => {
  const app = createApp({ allow: ["127.0.0.1"] });
  const outerApps = [
    new App().mount("/", (given) => app.fetch(given)),
    new App().mount("/", (given) => app.request(given)),
    new App().all("/*", (c) => app.fetch(c.req)),
  ];

  for (const outer of outerApps) {
    assertEquals((await outer.fetch(request(), STRANGER)).status, 403);
    assertEquals((await outer.request("/")).status, 200);
  }
});

Deno.test("an unknown address is neither a local one nor a trusted proxy", async () => {
  for (const rules of [{ allow: ["127.0.0.1"] }, { deny: ["loopback"] }, { deny: ["192.0.2.9"] }]) {
    assertEquals((await createApp(rules).fetch(request())).status, 500);
    assertEquals((await methodOverride(createApp(rules).fetch)(request())).status, 500);
  }

  const app = new App({ trustedProxies: ["loopback"], logError() {} })
    .get("/", (c) => c.text(c.info.remoteAddr.hostname));
  const response = await app.fetch(request({ "x-forwarded-for": "10.0.0.1" }));
  assertEquals(response.status, 500);
  assertEquals(await (await app.fetch(request())).text(), "0.0.0.0");
});

Deno.test("a client that is given `app.fetch` has a local address", async () => {
  const app = createApp({ allow: ["127.0.0.1"] });
  for (const connect of [client, browserClient]) {
    for (const fetch of [app.fetch, methodOverride(app.fetch)]) {
      assertEquals((await connect("http://localhost", { fetch }).get("/")).status, 200);
    }
  }
});

Deno.test("a client gives any other `fetch` only the request, without an address", async () => {
  const app = createApp({ allow: ["127.0.0.1"] });
  for (const connect of [client, browserClient]) {
    const fetch = (given, ...rest) => {
      assertEquals(rest, []);
      return app.fetch(given);
    };
    assertEquals((await connect("http://localhost", { fetch }).get("/")).status, 500);
  }
});

Deno.test("`app.request` works apart from its application", async () => {
  const app = new App().get("/", (c) => c.text(c.info.remoteAddr.hostname));
  const response = await client("http://localhost", { fetch: app.request }).get("/");
  assertEquals(await response.text(), "127.0.0.1");
});
