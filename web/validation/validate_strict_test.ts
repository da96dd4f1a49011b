import { assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { FILTER, nestedFilter } from "../../parser/json/_test_schemas.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import { App } from "../app.ts";
import type { RouteHandler } from "../context.ts";
import { openApi } from "../openapi.ts";
import type { RouteDescription } from "./types.ts";
import { validate } from "./validate.ts";

const ID = { type: "object", properties: { id: { type: "integer" } }, required: ["id"] } as const;
const ROW = { id: 1, passwordHash: "secret" };

/** The response of a route, and the message of the error that it logs. */
async function respond(route: RouteDescription, handler: RouteHandler) {
  let logged = "";
  const app = new App({ logError: (error) => logged = String(error) });
  const response = await app.get("/", validate(route as object, handler)).request("/");
  return { response, logged };
}

Deno.test("`validate()` gives a handler only what a strict schema declares", async () => {
  const user = { type: "object", properties: { name: { type: "string" } }, required: ["name"] };
  const json = JsonSchema.strict({ type: "object", properties: { user } });
  const query = JsonSchema.strict(ID);
  const app = new App().post("/", validate({ json, query }, (c, valid) => c.json(valid)));
  const post = async (body: object) =>
    await (await app.request("/?id=1&x=2", { method: "POST", body: JSON.stringify(body) })).json();

  assertEquals(await post({ user: { name: "Ada", admin: true }, admin: true }), {
    json: { user: { name: "Ada" } },
    query: { id: 1 },
  });
  assertEquals((await post({ user: {} })).errors, [
    { in: "json", path: "user.name", message: "is required" },
  ]);
});

Deno.test("A strict route sends only what the schema of the status declares", async () => {
  const Id = JsonSchema.strict(ID);
  const cases: [route: RouteDescription, status: number, sent: object][] = [
    [{ responses: { 200: Id } }, 200, { id: 1 }],
    [{ responses: { 200: null, default: Id } }, 409, { id: 1 }],
    [{ responses: { 201: JsonSchema.typed(ID) }, strict: true }, 201, { id: 1 }],
    [{ responses: { 200: Id } }, 418, ROW],
    [{ responses: { 200: Id }, strict: false }, 200, ROW],
    [{ responses: { 200: JsonSchema.typed(ID) } }, 200, { id: 1 }],
  ];
  for (const [route, status, sent] of cases) {
    const { response } = await respond(route, (c) => c.json(ROW, status));
    assertEquals([response.status, await response.json()], [status, sent]);
  }
});

Deno.test("A strict route keeps its headers, and responses that are not JSON", async () => {
  const route = { responses: { 200: JsonSchema.strict(ID) } };
  const { response } = await respond(route, (c) => {
    c.setCookie("a", "1");
    const headers = { "content-type": "application/vnd.api+json", "content-length": "32" };
    return Response.json(ROW, { headers });
  });
  assertEquals(await response.text(), '{"id":1}');
  assertEquals([...response.headers.keys()], ["content-type", "set-cookie"]);

  assertEquals(await (await respond(route, (c) => c.text("Hi"))).response.text(), "Hi");
  assertEquals((await respond(route, (c) => c.body(null, 204))).response.status, 204);
});

Deno.test("A strict route responds with 500 where it cannot tell what to send", async () => {
  const cases: [schema: object, status: number, body: unknown, message: string][] = [
    [ID, 203, ROW, "declares no schema"],
    [ID, 200, [ROW], "an array where its schema has object"],
    [ID, 200, { id: ROW }, "an object where its schema has integer"],
    [{ anyOf: [ID, { type: "null" }] }, 200, { ...ROW, id: "1" }, "fits no alternative"],
    [{ $dynamicRef: "#/$defs/a", $defs: { a: ID } }, 200, ROW, "Cannot follow"],
  ];
  for (const [schema, status, body, message] of cases) {
    const route = { strict: true, responses: { 200: new JsonSchema(schema) } };
    const { response, logged } = await respond(route, (c) => c.json(body, status));
    assertEquals([response.status, await response.text()], [500, "Internal Server Error"]);
    assertStringIncludes(logged, message);
  }
});

Deno.test("`strict` needs `responses`, and is not part of the OpenAPI document", () => {
  const ok = () => new Response();
  assertThrows(() => validate({ strict: true }, ok), TypeError, '"strict" needs "responses"');

  const app = new App().get("/", validate({ strict: true, responses: { 204: null } }, ok));
  const operation = openApi(app, { title: "T", version: "1" }).paths["/"]!.get!;
  assertEquals(Object.keys(operation), ["parameters", "responses"]);
});

Deno.test("A strict route sends nothing of an alternative whose constraints fail", async () => {
  const role = (pattern: string) => ({ role: { type: "string", pattern } });
  const hash = { passwordHash: { type: "string" } };
  const schemas = [
    { anyOf: [{ properties: { ...role("^admin$"), ...hash } }, { properties: role("") }] },
    { properties: role(""), if: { properties: role("^admin$") }, then: { properties: hash } },
    { anyOf: [{ properties: role("") }, { maxProperties: 0 }, { propertyNames: { const: "a" } }] },
    { propertyNames: { enum: ["role"] }, additionalProperties: { type: "string" } },
    {
      oneOf: [
        { propertyNames: { pattern: "^pass" }, additionalProperties: { type: "string" } },
        { properties: role(""), required: ["role"] },
      ],
    },
    { propertyNames: { maxLength: 4 }, additionalProperties: { type: "string" } },
    { propertyNames: { not: { const: "passwordHash" } }, allOf: [{ additionalProperties: true }] },
    { properties: { ...role(""), passwordHash: { type: "string", writeOnly: true } } },
  ];
  for (const schema of schemas) {
    const responses = { "4XX": JsonSchema.strict(schema) } as object;
    const row = { role: "user", passwordHash: "secret" };
    const { response } = await respond({ responses }, (c) => c.json(row, 404));
    assertEquals(await response.json(), { role: "user" }, JSON.stringify(schema));
  }

  const unclear = JsonSchema.strict({ properties: role(""), if: { properties: hash }, then: {} });
  const define = () => validate({ responses: { 404: unclear } }, (c) => c.body(null, 204));
  assertThrows(define, TypeError, '"passwordHash" only in an "if"');
});

Deno.test("`validate()` finds a header however its schema spells the name", async () => {
  const headers = JsonSchema.strict({ properties: { "X-Key": { type: "string", minLength: 2 } } });
  const app = new App().get("/", validate({ headers }, (c, valid) => c.json(valid.headers)));
  const get = (key: string) => app.request("/", { headers: { "x-key": key } });
  assertEquals(await (await get("ab")).json(), { "X-Key": "ab" });
  assertEquals((await get("a")).status, 400);
});

Deno.test("A strict route withholds a value that any applicable schema marks `writeOnly`", async () => {
  const secret = { type: "string", minLength: 8, writeOnly: true };
  const $defs = { secret };
  const cases: [pw: object, given: unknown, sent: object][] = [
    [{ $ref: "#/$defs/secret" }, "secret", {}],
    [{ allOf: [secret] }, "secret", {}],
    [{ anyOf: [secret, { type: "null" }] }, "secret", {}],
    [{ anyOf: [secret, { type: "null" }] }, null, { pw: null }],
    [{ anyOf: [{ properties: { a: secret } }, { type: "object" }] }, { a: "long secret", b: 1 }, {
      pw: { b: 1 },
    }],
    [{ items: secret }, ["secret"], { pw: [] }],
    [{ prefixItems: [secret, true] }, ["secret", 1], { pw: [null, 1] }],
    [secret, { type: "Buffer" }, {}],
  ];
  for (const [pw, given, sent] of cases) {
    const responses = { 200: JsonSchema.strict({ $defs, properties: { pw } }) };
    const { response } = await respond({ responses }, (c) => c.json({ pw: given }));
    assertEquals(await response.json(), sent, JSON.stringify(pw));
  }

  const uri = "https://example.com/secret.json";
  const loaded = new JsonSchema({ properties: { pw: { $ref: uri } } }, {
    documents: { [uri]: secret },
  });
  const route = { strict: true, responses: { 200: loaded } };
  assertEquals(await (await respond(route, (c) => c.json({ pw: "a" }))).response.json(), {});
});

Deno.test("A strict route follows a recursive union, and refuses a body that is too deep", async () => {
  const Filter = JsonSchema.strict(FILTER);
  const post = (route: RouteDescription, body: unknown) =>
    new App().post("/", validate(route as object, (c) => c.json(body)))
      .request("/", { method: "POST", body: JSON.stringify(body) });

  const leaf = { field: "a", admin: true };
  const echoed = await post({ json: Filter, responses: { 200: Filter } }, nestedFilter(200, leaf));
  assertEquals(await echoed.json(), nestedFilter(200));

  const refused = await post({ json: Filter }, nestedFilter(340));
  assertEquals([refused.status, (await refused.json()).errors], [400, [
    { in: "json", path: "", message: "is nested too deeply" },
  ]]);
  assertEquals((await post({ responses: { 200: Filter } }, nestedFilter(340))).status, 200);
});

Deno.test("A strict route can send a cached response again", async () => {
  let cached: Response | undefined;
  const route = { strict: true, responses: { 200: new JsonSchema(ID) } };
  const app = new App().get("/", validate(route as object, (c) => cached ??= c.json(ROW)));
  for (let count = 0; count < 2; count++) {
    assertEquals(await (await app.request("/")).json(), { id: 1 });
  }
});

Deno.test("A strict route sends only what is declared below a strict schema's `$dynamicRef`", async () => {
  const properties = { ...ID.properties, next: { $dynamicRef: "#node" } };
  const list = JsonSchema.strict({ ...ID, $dynamicAnchor: "node", properties });
  const route = { strict: true, responses: { 200: list } };

  // Enough responses for the schema to be compiled.
  for (let count = 0; count < 40; count++) {
    const { response } = await respond(route, (c) => c.json({ ...ROW, next: ROW }));
    assertEquals(await response.json(), { id: 1, next: { id: 1 } });
  }
});
