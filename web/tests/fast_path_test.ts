// @ts-nocheck: tests need no type annotations
import { assert, assertEquals } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import * as web from "../mod.ts";
import { requestField } from "../request/request_field.ts";
import { TextResponse } from "../response/text_response.ts";

const JWT = { algorithm: "HS256", key: "a secret of more than sixteen bytes" };
const STRICT = { responses: { 200: JsonSchema.strict({ type: "string" }) } };

const FORMS = [
  (c) => c.json("tea"),
  (c) => c.json("tea", 200, { "X-Kind": ["green", "hot"] }),
  (c) => c.json("tea", { status: 200, headers: [["set-cookie", "a=1"], ["set-cookie", "b=2"]] }),
  (c) => {
    c.header("content-type", "application/ld+json");
    return c.json("tea");
  },
  (c) => c.json("grün".repeat(1_000)),
  (c) => c.json("grün".repeat(20_000)),
  web.validate(STRICT, (c) => c.json("tea")),
  web.validate(STRICT, (c) => c.json("tea", { status: 200 })),
];

function allMiddleware(token) {
  return [
    web.recovery(),
    web.requestId({ generate: () => "id" }),
    web.logger({ log() {} }),
    web.timing(),
    web.timeout(200_000),
    web.cors({ origin: ["https://shop.example"] }),
    web.csrf(),
    web.secureHeaders(),
    web.rateLimit(new web.TokenBucket(1_000, 1_000)),
    web.bearerAuth({ token }),
    web.jwtAuth(JWT),
    web.session(),
    web.etag(),
    web.compress(),
  ];
}

ifAllowed.test("no middleware makes a stream or `Headers` for any form of `c.json()`", async () => {
  const token = await web.signJwt({ exp: 2 ** 32 }, JWT);
  let unread;
  const app = new web.App().use(async (_, next) =>
    void (unread = TextResponse.unread(await next()))
  );
  for (const form of FORMS) {
    app.get(`/${app.routes.length}`, ...allMiddleware(token), form);
    app.get(`/${app.routes.length}`, ...allMiddleware(token).reverse(), form);
  }
  await using server = web.serve({ port: 0 }, app);
  await using client = new web.HttpClient();

  const headers = { "authorization": `Bearer ${token}`, "accept-encoding": "gzip" };
  for (const { pattern } of app.routes) {
    const sent = await client.request(server.url + pattern, { headers });
    await sent.text();
    assert(unread !== undefined && !(unread.headers instanceof Headers), pattern);
    assertEquals([sent.status, sent.headers.has("content-length")], [200, true], pattern);

    // Without a server, the platform's own classes make the response.
    const expected = await app.request(pattern, { headers });
    await expected.arrayBuffer();
    for (const name of expected.headers.keys()) {
      if (name === "server-timing" || name === "ratelimit") continue;
      assertEquals(sent.headers.get(name), expected.headers.get(name), `${pattern} ${name}`);
    }

    const conditional = { ...headers, "if-none-match": sent.headers.get("etag") };
    const again = await client.request(server.url + pattern, { headers: conditional });
    assertEquals([again.status, await again.text(), unread.body], [304, "", null], pattern);
  }
});

ifAllowed.test("`requestField()` agrees with `headers`, also after a change", async () => {
  const app = new web.App().get("/:name", (c) => {
    const name = c.param("name");
    const values = [requestField(c.lazyReq, name), c.req.headers.get(name)];
    c.req.headers.set(name, "changed");
    return c.json([...values, requestField(c.lazyReq, name)]);
  });
  await using server = web.serve({ port: 0 }, app);

  const fields = "ONE: \t a \r\nEmpty:\r\nTwo: a\r\ntwo: b\r\nCookie: a=1\r\nCookie: b=2\r\n";
  const expected = { one: "a", empty: "", two: "a, b", cookie: "a=1; b=2", none: null };
  for (const [name, value] of Object.entries(expected)) {
    const connection = await Deno.connect({ hostname: "127.0.0.1", port: server.port });
    await connection.write(new TextEncoder().encode(`GET /${name} HTTP/1.0\r\n${fields}\r\n`));
    const [, body] = (await new Response(connection.readable).text()).split("\r\n\r\n");
    connection[Symbol.dispose]();
    assertEquals(JSON.parse(body), [value, value, "changed"]);
  }
});
