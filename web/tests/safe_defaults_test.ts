// @ts-nocheck: tests need no type annotations
/** With default settings, a guard guards and a value arrives whole, or the program is told. */
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { bcrypt } from "../../_internal/bcrypt.ts";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { jsx } from "../jsx/jsx_runtime.ts";
import * as web from "../mod.ts";
import { hashPassword } from "../password.ts";

const { App } = web;
const ok = (c) => c.text("in");
const MIB = 1_048_576;

Deno.test("each secret of `web` refuses a variable that was not expanded", async () => {
  const secret = "${ADMIN_PASSWORD}";
  const uses = [
    () => web.basicAuth({ users: { ada: secret } }),
    () => web.bearerAuth({ token: ["a", secret] }),
    () => web.session({ keys: [secret] }),
    () => new App({ cookieKeys: [secret] }),
    () => web.jwtAuth({ algorithm: "HS256", key: secret }),
    () => web.signJwt({}, { algorithm: "HS256", key: secret }),
  ];
  for (const use of uses) {
    await assertRejects(async () => await use(), TypeError, "not expanded", String(use));
  }
});

Deno.test("`basicAuth()` verifies bcrypt and scrypt, and refuses other hashes", async () => {
  const users = {
    ada: await bcrypt("first", `$2b$04$${"a".repeat(21)}e`),
    bob: await hashPassword("second", { cost: 1 }),
    eve: "third",
  };
  const app = new App().use(web.basicAuth({ users })).get("/", ok);
  const statusOf = async (login) =>
    (await app.request("/", { headers: { authorization: `Basic ${btoa(login)}` } })).status;

  for (const login of ["ada:first", "ada:first", "bob:second", "eve:third"]) {
    assertEquals(await statusOf(login), 200, login);
  }
  for (const login of [`ada:${users.ada}`, `bob:${users.bob}`, "ada:x", "eve:first", "x:first"]) {
    assertEquals(await statusOf(login), 401, login);
  }
  const md5 = { ada: "$apr1$bXdx5sYy$O5/avPTZc.rsM4wvWQrIN." };
  assertThrows(() => web.basicAuth({ users: md5 }), TypeError, "must be bcrypt");
});

Deno.test("a JWT has no leeway after `exp`, and needs `exp` beside `requiredClaims`", async () => {
  const signing = { algorithm: "HS256", key: "a secret of at least 16 bytes" };
  const verdict = async (claims, options) => {
    const token = await web.signJwt(claims, signing);
    return await web.verifyJwt(token, { ...signing, now: () => 1_000_000, ...options })
      .then(() => "valid", (error) => error.code);
  };

  assertEquals(await verdict({ exp: 950 }), "expired");
  assertEquals(await verdict({ exp: 1_000 }), "expired");
  assertEquals(await verdict({ exp: 950 }, { clockSkewSeconds: 60 }), "valid");
  assertEquals(await verdict({ exp: 2_000, nbf: 1_050 }), "valid");
  assertEquals(await verdict({ exp: 2_000, nbf: 1_050 }, { clockSkewSeconds: 0 }), "not_yet_valid");
  assertEquals(await verdict({ sub: "ada" }, { requiredClaims: ["sub"] }), "missing_claim");
  assertEquals(await verdict({ sub: "ada" }, { allowNoExpiry: true }), "valid");
  assertEquals(await verdict({ exp: 950 }, { allowNoExpiry: true }), "expired");
});

Deno.test("whatever needs the client's address responds with 500 if it is unknown", async () => {
  const cases = [
    [{}, web.ipRules({ deny: ["203.0.113.7"] }), "ipRules()"],
    [{}, web.rateLimit(new web.FixedWindow(9, 60_000)), "rateLimit()"],
    [{ trustedProxies: ["loopback"] }, (_, next) => next(), "trustedProxies"],
  ];
  for (const [options, middleware, name] of cases) {
    const errors = [];
    const appOf = (more) =>
      new App({ ...options, ...more, logError: (error) => errors.push(error.message) })
        .use(middleware).get("/", ok);
    const request = () =>
      new Request("http://a/", { headers: { host: "a", "x-forwarded-for": "192.0.2.1" } });

    assertEquals((await appOf().fetch(request())).status, 500, name);
    assertEquals(errors.map((message) => message.includes(name)), [true]);
    assertEquals((await appOf().request(request())).status, 200, name);
    assertEquals((await appOf({ fallbackAddress: "::1" }).fetch(request())).status, 200, name);
  }
});

function formOf(...values) {
  const form = new FormData();
  for (const value of values) form.append("a", value);
  return form;
}

const LARGE = "a".repeat(4 * MIB);
const PARSED = [
  ["json", () => `"${LARGE}"`],
  ["text", () => `${LARGE}a`],
  ["formData", () => new URLSearchParams({ a: LARGE })],
  ["formData", () => formOf(LARGE, "a")],
  ["parseBody", () => formOf(`${LARGE}a`)],
];

Deno.test("a body that is parsed takes 4 MiB, unless `bodyLimit()` allows more", async () => {
  const inner = new App().post("/:reader", async (c) => {
    await c.req[c.param("reader")]();
    return c.text("read");
  });
  const app = new App().use("/raised/*", web.bodyLimit({ maxBytes: 5 * MIB }))
    .route("/plain", inner).route("/raised", inner).mount("/raised/mounted", inner);
  const post = async (path, body) => (await app.request(path, { method: "POST", body })).status;

  for (const [reader, body] of PARSED) {
    assertEquals(await post(`/plain/${reader}`, body()), 413, reader);
    assertEquals(await post(`/raised/${reader}`, body()), 200, reader);
  }
  assertEquals(await post("/raised/mounted/text", `${LARGE}a`), 200);
  assertEquals(await post("/plain/text", LARGE), 200);
  assertEquals(await post("/plain/arrayBuffer", `${LARGE}a`), 200);
  assertEquals(await post("/plain/formData", formOf(new Blob([LARGE, "a"]))), 200);
});

ifAllowed.test("the limit counts a compressed body's content, also without an `App`", async () => {
  const packed = new Blob([`"${LARGE}"`]).stream().pipeThrough(new CompressionStream("gzip"));
  const body = await new Response(packed).arrayBuffer();
  const app = new App().post("/", web.validate({ json: (value) => value }, ok));
  const headers = { "content-encoding": "gzip" };
  assertEquals((await app.request("/", { method: "POST", headers, body })).status, 413);

  await using server = web.serve(
    { port: 0 },
    async (request) => new Response(await request.text()),
  );
  const unsized = new Blob([LARGE, "a"]).stream();
  const response = await fetch(server.url, { method: "POST", body: unsized, duplex: "half" });
  await response.body.cancel();
  assertEquals(response.status, 413);
});

function render(source, value) {
  const templates = new web.TemplateSet();
  templates.add("page", source);
  return String(templates.render("page", value));
}

Deno.test("a collection is refused wherever JSON would have `{}` for it", async () => {
  const writers = {
    json: (c, value) => c.json(value),
    sse: async (c, value) => {
      const sending = Promise.withResolvers();
      const response = c.sse(async (stream) => {
        await Promise.resolve().then(() => stream.send({ data: value }))
          .then(sending.resolve, sending.reject);
      });
      await Promise.all([sending.promise, response.text()]);
      return c.text("sent");
    },
    script: (c, value) => c.text(render("<script>f({{.}})</script>", value)),
    jsx: (c, value) => c.html(jsx("script", { type: "application/json", children: { value } })),
    helper: (c, value) => c.text(render("{{json .}}", value)),
  };
  const collections = [new Map([["a", 1]]), new Set([1]), new Headers({ a: "1" }), [1].values()];
  const places = [(it) => it, (it) => ({ a: [{ it }] }), (it) => ({ toJSON: () => ({ it }) })];

  for (const [name, write] of Object.entries(writers)) {
    const send = async (value) => {
      const app = new App().onError((error, c) => c.text(error.message, 500));
      const response = await app.get("/", (c) => write(c, value)).request("/");
      return [response.status, (await response.text()).includes("is a collection")];
    };
    for (const value of collections.flatMap((it) => places.map((place) => place(it)))) {
      assertEquals(await send(value), [500, true], name);
    }
    const described = Object.assign(new Set([1]), { toJSON: () => [1] });
    assertEquals(await send({ empty: {}, described }), [200, false], name);
  }
});

ifAllowed.test("a WebSocket refuses a collection as a message", async () => {
  const app = new App().ws("/", (socket) => socket.receive());
  await using server = web.serve({ port: 0 }, app);
  await using socket = await web.connectWebSocket(server.url);
  for (const value of [new Map([["a", 1]]), new Set([1])]) {
    assertThrows(() => socket.send(value), TypeError);
  }
});
