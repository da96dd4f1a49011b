import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { JsonSchema, parse } from "../../parser/json/mod.ts";
import { App, client, cors, FormState, type Middleware, TemplateSet, validate } from "../mod.ts";
import { formatSseEvent } from "../sse.ts";

const showTeam: Middleware = (c, next) => {
  c.header("team", `${c.param("team")},${c.req.param("team")},${c.params.team}`);
  return next();
};

Deno.test("Middleware gets its prefix's parameters when no route matches", async () => {
  const child = new App().use(showTeam).get("/members", (c) => c.text(""));
  const grouped = new App();
  grouped.group("/t/:team").use(showTeam).get("/members", (c) => c.text(""));
  const nested = new App().route("/t", new App().route("/:team", child));
  const requests = [
    ["GET", "/typo", 404],
    ["GET", "", 404],
    ["POST", "/members", 405],
    ["OPTIONS", "/members", 204],
    ["OPTIONS", "/typo", 404],
  ] as const;

  for (const app of [new App().route("/t/:team", child), grouped, nested]) {
    for (const [method, path, status] of requests) {
      const response = await app.request(`/t/r%20d${path}`, { method });
      assertEquals([response.status, response.headers.get("team")], [status, "r d,r d,r d"]);
    }
  }
});

Deno.test("Middleware before a passing route gets its own group's parameters", async () => {
  const app = new App();
  app.group("/t/:team").use(showTeam).get("/*", showTeam as never);
  app.group("/t/:organization");
  assertEquals((await app.request("/t/red/typo")).headers.get("team"), "red,red,red");
});

Deno.test("`cors()` can choose a preflight's origin by the prefix", async () => {
  const app = new App();
  app.group("/t/:team")
    .use(cors({ origin: (origin, c) => origin === `https://${c.param("team")}.test` }))
    .put("/name", (c) => c.text(""));
  const headers = { origin: "https://red.test", "access-control-request-method": "PUT" };
  const response = await app.request("/t/red/name", { method: "OPTIONS", headers });
  assertEquals(response.headers.get("access-control-allow-origin"), "https://red.test");
});

Deno.test("`c.json()` and events write a bigint as digits and bytes as Base64", async () => {
  const cases: [unknown, string][] = [
    [{ id: 2n ** 63n - 1n }, '{"id":"9223372036854775807"}'],
    [[{ bytes: Uint8Array.of(1) }], '[{"bytes":"AQ=="}]'],
    [{ bytes: new Uint8Array() }, '{"bytes":""}'],
    [{ toJSON: () => [Uint8Array.of(1)] }, '["AQ=="]'],
    [[1n, Uint8Array.of(1), new Date(0)], '["1","AQ==","1970-01-01T00:00:00.000Z"]'],
    [[{ 0: 1 }, {}, null], '[{"0":1},{},null]'],
  ];
  for (const [data, text] of cases) {
    const response = await new App().get("/", (c) => c.json(data)).request("/");
    assertEquals(await response.text(), text);
    assertEquals(formatSseEvent({ data }), `data: ${text}\n\n`);
  }

  const cycle: unknown[] = [];
  cycle.push(cycle);
  assertThrows(() => formatSseEvent({ data: cycle }), TypeError, "circular");
});

Deno.test("A handler gets the defaults of a `JsonSchema.typed()`", async () => {
  const query = JsonSchema.typed({
    type: "object",
    properties: { order: { type: "string", default: "name" } },
  });
  const app = new App().get("/", validate({ query }, (c, { query }) => c.json(query)));
  assertEquals(await (await app.request("/")).json(), { order: "name" });
  assertEquals(await (await app.request("/?order=age")).json(), { order: "age" });
});

ifAllowed.test("Under `Deno.serve`, `c.signal` aborts only if the client leaves (Deno)", async () => {
  const delivered: AbortSignal[] = [];
  let leaving = new AbortController();
  let noticed = Promise.withResolvers<unknown>();
  const app = new App({ trustedProxies: ["127.0.0.1"] }).all("/whole/:kind", (c) => {
    delivered.push(c.signal);
    return c.body(c.param("kind") === "text" ? "a" : ReadableStream.from([Uint8Array.of(97)]));
  }).get("/left/:when", async (c) => {
    c.signal.addEventListener("abort", noticed.resolve);
    if (c.param("when") === "early") {
      leaving.abort();
      await noticed.promise;
    }
    const step = c.param("when") === "busy" ? "pull" : "start";
    const send = (body: ReadableStreamDefaultController) => body.enqueue(new Uint8Array(1_000));
    return new Response(new ReadableStream({ [step]: send }));
  });
  await using server = Deno.serve({ hostname: "127.0.0.1", port: 0, onListen() {} }, app.fetch);
  const url = `http://127.0.0.1:${server.addr.port}`;

  for (const init of [{}, { method: "POST" }, { headers: { "x-forwarded-for": "192.0.2.1" } }]) {
    for (const kind of ["text", "stream"]) await (await fetch(`${url}/whole/${kind}`, init)).text();
  }
  for (const when of ["early", "idle", "busy"]) {
    leaving = new AbortController();
    noticed = Promise.withResolvers();
    await assertRejects(async () => {
      const response = await fetch(`${url}/left/${when}`, { signal: leaving.signal });
      leaving.abort();
      await response.text();
    });
    await noticed.promise;
  }
  assertEquals(delivered.map(({ aborted }) => aborted), Array(6).fill(false));
});

Deno.test("`c.json()` refuses a promise that was not awaited", async () => {
  const rows = Promise.resolve([]);
  class Job {
    readonly done = rows;
  }
  const errors: string[] = [];
  const app = new App({ logError: (error) => void errors.push(String(error)) })
    .get("/member", (c) => c.json({ id: 1n, rows }))
    .get("/whole", (c) => c.json(rows))
    .get("/instance", (c) => c.json(new Job()));

  assertEquals((await app.request("/member")).status, 500);
  assertEquals((await app.request("/whole")).status, 500);
  assertEquals(errors, [
    'TypeError: Cannot write JSON: "rows" is a promise or a query; await it first',
    "TypeError: Cannot write JSON: the value is a promise or a query; await it first",
  ]);
  assertEquals(await (await app.request("/instance")).json(), { done: {} });
});

Deno.test("`c.req.json()` gives a bigint for an integer that a number would change", async () => {
  let got: unknown;
  const app = new App().post("/", async (c) => {
    got = await c.req.json();
    assertEquals(await c.req.clone().json(), got);
    return c.text("");
  });

  const texts = [
    "9007199254740993",
    '{"id":-9007199254740993,"list":[1,\n18446744073709551615,{"a":1152921504606847000}]}',
    "[9007199254740992,0.30000000000000004,12345678901234567.5,12345678901234567e3,1e21]",
    String.raw`["a: 9007199254740993","\" 9007199254740993 \\",9007199254740993]`,
    '{"__proto__":9007199254740993,"a":9007199254740993,"a":"9007199254740993"}',
  ];
  for (const body of texts) {
    assertEquals((await app.request("/", { method: "POST", body })).status, 200, body);
    assertEquals(got, parse(body), body);
  }

  for (const body of ["[09007199254740993]", "{ 9007199254740993:1}", "9".repeat(100_001)]) {
    assertEquals((await app.request("/", { method: "POST", body })).status, 400);
  }
});

Deno.test("The client, templates and forms write a bigint's digits", async () => {
  const json = { id: 9007199254740993n };
  const written = '{"id":"9007199254740993"}';
  const app = new App().post("/", async (c) => c.text(await c.req.text()));
  const api = client<typeof app>("http://localhost", { fetch: app.request });
  assertEquals(await (await api.post("/", { json })).text(), written);

  const templates = new TemplateSet();
  templates.add("page", "<script>x={{.}}</script>");
  assertEquals(String(templates.render("page", json)), `<script>x=${written}</script>`);
  assertEquals(
    String(templates.render("page", [1e21, "+1"])),
    '<script>x=[1e+21,"\\u002b1"]</script>',
  );

  // The text is read again when the form is saved, so a number must stay a number.
  const meta = { ...json, list: ["1", 2n] };
  assertEquals(new FormState({ meta }).json("meta"), '{"id":9007199254740993,"list":["1",2]}');
});
