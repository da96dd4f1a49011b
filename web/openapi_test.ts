import { assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { JsonSchema } from "../parser/json/mod.ts";
import {
  App,
  basicAuth,
  bearerAuth,
  client,
  every,
  except,
  jwtAuth,
  type Middleware,
  some,
  statusText,
  validate,
} from "./mod.ts";
import { openApi, openApiPage } from "./openapi.ts";

const INFO = { title: "Notes", version: "1" };
const STRING = { type: "string" } as const;
const NOTE = { type: "object", properties: { text: STRING }, required: ["text"] } as const;
const Note = JsonSchema.typed(NOTE);
const Missing = JsonSchema.typed({ type: "object", properties: { id: STRING }, required: ["id"] });
const ok = () => new Response();
const ref = (name: string) => ({ $ref: `#/components/schemas/${name}` });

Deno.test("`openApi()` describes a route by its validators", () => {
  const query = JsonSchema.typed({ properties: { a: STRING, b: STRING }, required: ["b"] });
  const responses = { 201: Note, 204: null };
  const notes = new App().post(
    "/:id{[0-9]+}",
    validate(
      { summary: "Saves", query, json: Note, responses },
      (c, { json }) => c.json(json, 201),
    ),
  );
  const { paths } = openApi(new App().route("/notes", notes), INFO);
  const { responses: { 400: invalid, ...others }, ...operation } = paths["/notes/{id}"]!.post!;
  const content = { "application/json": { schema: NOTE } };
  assertEquals(operation, {
    summary: "Saves",
    parameters: [
      { name: "id", in: "path", required: true, schema: { ...STRING, pattern: "^(?:[0-9]+)$" } },
      { name: "a", in: "query", required: false, schema: STRING },
      { name: "b", in: "query", required: true, schema: STRING },
    ],
    requestBody: { required: true, content },
  });
  assertEquals(others, {
    201: { description: "Created", content },
    204: { description: "No Content" },
    413: { description: statusText(413), content: { "text/plain": { schema: STRING } } },
  });
  assertEquals(Object.keys(invalid.content), ["application/problem+json"]);
});

Deno.test("`openApi()` writes each form of a pattern, and leaves out what it cannot write", () => {
  const app = new App().get("/", ok).get("/@:user", ok).get("/files/*path", ok).get("/any/*", ok)
    .get("/posts/:year?", validate({ operationId: "posts" }, ok)).all("/all", ok).mount("/m", ok);
  const { paths } = openApi(app, INFO);
  assertEquals(Object.keys(paths), ["/", "/@{user}", "/files/{path}", "/posts/{year}", "/posts"]);
  assertEquals(paths["/posts/{year}"]!.get!.operationId, "posts");
  assertEquals(paths["/posts"]!.get, {
    parameters: [],
    responses: { "2XX": { description: "Success" } },
  });
  assertThrows(() => openApi(app, { title: "Notes" } as never), TypeError, '"version"');
});

Deno.test("`openApi()` moves definitions to the components, and keeps namesakes apart", () => {
  const using = (Id: object) =>
    validate({ json: new JsonSchema({ items: { $ref: "#/$defs/Id" }, $defs: { Id } }) }, ok);
  const tree = new JsonSchema({ title: "Tree", items: { $ref: "#" } });
  const app = new App().post("/a", using(STRING)).post("/b", using({ type: "null" }))
    .post("/c", using(STRING)).post("/d", validate({ json: tree }, ok));
  const { paths, components } = openApi(app, INFO);
  assertEquals(
    Object.values(paths).map(({ post }) => post!.requestBody.content["application/json"].schema),
    [{ items: ref("Id") }, { items: ref("Id2") }, { items: ref("Id") }, ref("Tree")],
  );
  assertEquals(components.schemas, {
    Id: STRING,
    Id2: { type: "null" },
    Tree: { title: "Tree", items: ref("Tree") },
  });
});

Deno.test("`openApi()` names the logins that a route is behind", () => {
  const middleware: Middleware = (_, next) => next();
  const scheme = { type: "apiKey", in: "cookie", name: "session" };
  const app = new App().use("/admin/*", basicAuth({ users: { ada: "secret" } }))
    .get("/open", ok).get("/admin/:id", ok).get("/token", bearerAuth({ token: "secret" }), ok)
    .get("/maybe", middleware, ok);
  const document = openApi(app, { ...INFO, logins: [{ middleware, scheme, optional: true }] });
  assertEquals(
    Object.values(document.paths).map(({ get }) => get!.security),
    [undefined, [{ basic: [] }], [{ bearer: [] }], [{}, { session: [] }]],
  );
  assertEquals(document.components.securitySchemes.basic, { type: "http", scheme: "basic" });
});

Deno.test("`openApiPage()` shows the schemas, and escapes all text", () => {
  const x = "<x>";
  const json = new JsonSchema({ properties: { [x]: { enum: [x], description: x } } });
  const route = { summary: x, description: x, tags: [x], json, responses: { 200: Note } };
  const app = new App().post("/a", validate(route, ok));
  const page = openApiPage(openApi(app, { title: x, version: x, description: x }));
  assertEquals(page.match(/<x|<script|https?:/g), null);
  assertStringIncludes(page, "<h3>200: OK</h3><pre>{\n  text: string");
  assertStringIncludes(page, "&lt;x&gt;?: &quot;&lt;x&gt;&quot;");
});

Deno.test("`validate()` reads a query's text as the types of a JSON Schema", async () => {
  const query = JsonSchema.typed({
    type: "object",
    properties: {
      ids: { type: "array", items: { type: "integer" } },
      all: { type: "boolean" },
      zip: STRING,
    },
  });
  const app = new App().get("/", validate({ query }, (c, { query }) => c.json(query)));
  const read = async (search: string) => await (await app.request(`/?${search}`)).json();
  assertEquals(await read("ids=1&all=false&zip=01"), { ids: [1], all: false, zip: "01" });
  assertEquals((await read("ids=1&ids=")).errors, [
    { in: "query", path: "ids.1", message: "is required" },
  ]);
});

Deno.test("`validate()` sends a declared error response to the client", async () => {
  const responses = { 200: Note, 404: Missing };
  const app = new App().get("/", validate({ responses }, (c) => c.json({ id: "7" }, 404)));
  const api = client<typeof app>("http://localhost", { fetch: (request) => app.request(request) });
  const response = await api.get("/");
  assertEquals(response.ok ? (await response.json()).text : (await response.json()).id, "7");
});

Deno.test("`openApi()` keeps the 400 of `validate()` beside shared responses", async () => {
  const app = new App().post("/", validate({ json: Note }, ok));
  const { responses } = openApi(app, { ...INFO, responses: { 401: Missing } }).paths["/"]!.post!;
  assertEquals(Object.keys(responses[400].content), ["application/problem+json"]);

  const messages = {
    "": "is required",
    "{": "Cannot read the request's body: it is not valid JSON",
  };
  for (const [body, message] of Object.entries(messages)) {
    const response = await app.request("/", { method: "POST", body });
    assertEquals(response.headers.get("content-type"), "application/problem+json");
    assertEquals((await response.json()).errors, [{ in: "json", path: "", message }]);
  }
});

Deno.test("`validate()` lets a schema that takes `undefined` do without a body", async () => {
  const json = {
    "~standard": { version: 1, vendor: "test", validate: (value: unknown) => ({ value }) },
  } as const;
  const app = new App().post("/", validate({ json }, (c, { json }) => c.text(typeof json)));
  assertEquals(await (await app.request("/", { method: "POST" })).text(), "undefined");
  assertEquals(openApi(app, INFO).paths["/"]!.post!.requestBody.required, false);
});

Deno.test("`openApi()` finds the logins in `except()`, `some()` and `every()`", () => {
  const bearer = bearerAuth({ token: "secret" });
  const basic = basicAuth({ users: { ada: "secret" } });
  const app = new App().get("/either", some(every(bearer), basic), ok)
    .get("/maybe", except((c) => c.query("draft") === undefined, basic), ok)
    .use(except(["/open", "/u/me"], bearer)).get("/open", ok).get("/u/:id", ok);
  assertEquals(Object.values(openApi(app, INFO).paths).map(({ get }) => get!.security), [
    [{ bearer: [] }, { basic: [] }],
    [{}, { basic: [] }],
    undefined,
    [{ bearer: [] }],
  ]);
});

Deno.test("`openApi()` refuses a login that it would describe as open", () => {
  const login = jwtAuth({ key: "k".repeat(32), algorithm: "HS256", token: (c) => c.cookie("a") });
  assertThrows(() => openApi(new App().get("/", login, ok), INFO), TypeError, '"logins"');

  const middleware = every(login);
  const logins = [{ middleware, scheme: { type: "apiKey", in: "cookie", name: "a" } }];
  const { get } = openApi(new App().get("/", middleware, ok), { ...INFO, logins }).paths["/"]!;
  assertEquals([get!.security, "401" in get!.responses], [[{ a: [] }], true]);
});

Deno.test("`openApi()` gives one path to patterns that differ in their names", () => {
  const { paths } = openApi(new App().get("/u/:id", ok).delete("/u/:userId", ok), INFO);
  assertEquals(Object.keys(paths), ["/u/{id}"]);
  assertEquals(paths["/u/{id}"]!.delete!.parameters[0].name, "id");
});

Deno.test("`openApi()` makes a component of any title, at any depth", () => {
  const json = new JsonSchema({ title: "Create user", items: { title: "Größe", ...STRING } });
  assertEquals(openApi(new App().post("/", validate({ json }, ok)), INFO).components.schemas, {
    Grosse: { title: "Größe", ...STRING },
    Create_user: { title: "Create user", items: ref("Grosse") },
  });
});

Deno.test("`openApi()` does not require a `writeOnly` property of a response", () => {
  const properties = { name: STRING, password: { ...STRING, writeOnly: true } };
  const User = new JsonSchema({ properties, required: ["name", "password"] });
  const app = new App().post("/", validate({ json: User, responses: { 200: User } }, ok));
  const { requestBody, responses } = openApi(app, INFO).paths["/"]!.post!;
  assertEquals(requestBody.content["application/json"].schema.required, ["name", "password"]);
  assertEquals(responses[200].content["application/json"].schema.required, ["name"]);
});

Deno.test("`validate()` reads a query's text through `allOf`, unions and `$ref`", async () => {
  const query = new JsonSchema({
    allOf: [
      { properties: { page: { $ref: "#/$defs/Page" } } },
      { properties: { size: { anyOf: [{ type: "integer" }, { const: "all" }] } } },
    ],
    $defs: { Page: { type: "integer" } },
  });
  const app = new App().get("/", validate({ query }, (c, { query }) => c.json(query)));
  assertEquals(await (await app.request("/?page=1&size=5")).json(), { page: 1, size: 5 });
});
