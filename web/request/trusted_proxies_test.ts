// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { http2 } from "../http2/mod.ts";
import { App, HttpClient, serve } from "../mod.ts";

const headers = {
  "x-forwarded-for": "203.0.113.9, 192.0.2.7",
  "x-forwarded-proto": "https",
  "x-forwarded-host": "blue.test",
  "forwarded": "for=198.51.100.1;host=red.test",
};

const describe = (c) => c.text(`${c.info.remoteAddr.hostname} ${c.url.protocol}${c.url.hostname}`);

ifAllowed.test("only the headers of `forwardedHeaders` are believed", async () => {
  const cases = [
    [undefined, "192.0.2.7 https:blue.test"],
    [["X-Forwarded-For"], "192.0.2.7 http:127.0.0.1"],
    [["x-forwarded-for", "x-forwarded-proto"], "192.0.2.7 https:127.0.0.1"],
    [["forwarded"], "198.51.100.1 http:red.test"],
    [[], "127.0.0.1 http:127.0.0.1"],
  ];
  for (const [forwardedHeaders, expected] of cases) {
    const trust = { trustedProxies: ["loopback"], forwardedHeaders };
    for (const [ofServer, ofApp] of [[trust, {}], [{}, trust]]) {
      const app = new App(ofApp).get("/", describe);
      await using server = serve({ port: 0, http2: http2(), ...ofServer }, app);
      for (const options of [{}, { http2: true }]) {
        await using client = new HttpClient(options);
        assertEquals(await (await client.request(server.url, { headers })).text(), expected);
      }
    }
  }
});

Deno.test("`forwardedHeaders` refuses a header that is not read", () => {
  const options = { trustedProxies: ["loopback"], forwardedHeaders: ["x-real-ip"] };
  assertThrows(() => new App(options), TypeError, "forwardedHeaders");
});
