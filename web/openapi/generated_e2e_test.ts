// @ts-nocheck: tests need no type annotations
// Sends random requests to random applications, and holds each response against the document.
import "../../_internal/testing/whole_file_if_allowed.ts";
import { assert, assertEquals } from "@std/assert";
import { createConfig, lintFromString } from "npm:@redocly/openapi-core@2.76.0";
import { Ajv2020 } from "npm:ajv@8.21.0/dist/2020.js";
import { z } from "npm:zod@4.6.7";
import { Random } from "../../_internal/random.ts";
import { RefusalCounter } from "../../_internal/testing/refusals.ts";
import { drawSeeds, IS_SHORT_FORM } from "../../_internal/testing/seeds.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import { CREDENTIALS, LOGINS, MIDDLEWARE } from "../middleware/_test_catalog.ts";
import { App, every, except, HttpError, some, validate } from "../mod.ts";
import { openApi } from "../openapi.ts";
import { runStartCheck } from "../routing/start_check.ts";

const APPLICATIONS = 24;
const REQUESTS_PER_ROUTE = 6;
const REDOCLY = await createConfig({ extends: ["spec"] });

const STRING = { type: "string" };
const objectOf = (properties, more) => (
  { type: "object", properties, required: Object.keys(properties), ...more }
);
const TITLES = ["Item", "Item", "Create user", "Größe", "用户", "a/b", "constructor"];

/** Each returns a schema, a value that fits it, and the titles that it has. */
const SCHEMAS = [
  (title) => [JsonSchema.strict(objectOf({ a: STRING }, { title })), { a: "x" }, [title]],
  (title) => [
    JsonSchema.strict({ type: "array", items: objectOf({ n: { type: "integer" } }, { title }) }),
    [{ n: 1 }],
    [title],
  ],
  () => [
    JsonSchema.strict(objectOf({ b: { type: "array", items: { $ref: "#" } } })),
    { b: [{ b: [] }] },
    [],
  ],
  () => [
    new JsonSchema({
      $id: "urn:example:c",
      ...objectOf({ c: { $ref: "#/$defs/a~1b" }, d: { $ref: "#/properties/c" } }),
      $defs: { "a/b": { $anchor: "here", ...STRING } },
    }),
    { c: "x", d: "y" },
    [],
  ],
  (
    title,
  ) => [z.object({ e: z.object({ f: z.number() }).meta({ title }) }), { e: { f: 1 } }, [title]],
  () => [z.union([z.object({ g: z.null() }), z.object({ h: z.boolean() })]), { h: true }, []],
  () => [z.object({ i: z.string().default("x") }).optional(), { i: "y" }, []],
  () => {
    const Tree = z.object({
      get j() {
        return z.array(Tree);
      },
    });
    return [Tree, { j: [{ j: [] }] }, []];
  },
];
const FIELDS = [
  () => z.object({ q: z.string() }),
  () => z.object({ q: z.string().optional() }).meta({ title: "Query" }),
  () => z.intersection(z.object({ q: z.string() }), z.object({ r: z.string().optional() })),
  () => JsonSchema.strict(objectOf({ q: STRING })),
];
const Problem = JsonSchema.strict(objectOf({ reason: STRING }, { title: "Problem" }));

/** Each pattern of the router's grammar, with a path that it matches and no other pattern does better. */
const PATTERNS = [
  ["/open", "/open"],
  ["/u/:id", "/u/x"],
  ["/u/:userId", "/u/x"],
  ["/u/:number{[0-9]+}", "/u/7"],
  ["/u/:id/posts/:post?", "/u/x/posts"],
  ["/@:name", "/@x"],
  ["/files/*path", "/files/x"],
  ["/admin/tools", "/admin/tools"],
];
const SCOPES = ["/open", "/u/*", "/u/:any", "/u/:n{[0-9]+}", "/admin/*", "/files/x", "/*"];

function drawMiddleware(random, depth = 0) {
  const inner = () => drawMiddleware(random, depth + 1);
  const login = () => MIDDLEWARE[random.pick(LOGINS)]();
  const forms = [
    () => MIDDLEWARE[random.pick(Object.keys(MIDDLEWARE))](random.below(4) === 0),
    login,
    () => every(inner(), inner()),
    () => every((c) => !c.req.headers.has("origin")),
    () => some(login(), every(MIDDLEWARE.requestId(), login())),
    () => except(random.pick(SCOPES), inner()),
    () => except((c) => c.method === "GET", inner()),
  ];
  return depth === 2 || random.below(2) === 0 ? forms[0]() : random.pick(forms)();
}

function drawRoute(random, titles) {
  const drawSchema = () => {
    const drawn = random.pick(SCHEMAS)(random.pick(TITLES));
    titles.push(...drawn[2]);
    return drawn;
  };
  const method = random.pick(["GET", "POST", "PUT", "PATCH", "DELETE"]);
  const body = method === "GET" ? undefined : random.pick(["json", "json", "form", undefined]);
  const [json, sent] = body === "json" ? drawSchema() : [];
  const [result, value] = drawSchema();
  const status = random.pick([200, 201]);

  const description = {
    ...random.below(2) === 0 && { operationId: random.pick(["list", "save"]) },
    ...json && { json },
    ...body === "form" && { form: random.pick(FIELDS)() },
    ...random.below(3) === 0 && { [random.pick(["query", "headers"])]: random.pick(FIELDS)() },
    responses: { [status]: result, 204: null, [random.pick([409, "default"])]: Problem },
  };
  const handler = validate(description, (c) => {
    const wish = c.req.headers.get("x-wish");
    if (wish === "conflict") return c.json({ reason: "taken" }, 409);
    return wish === "nothing" ? c.body(null, 204) : c.json(value, status);
  });
  return { method, body, sent, handler };
}

function drawApplication(random, refusals) {
  const inner = new App();
  const [routes, titles] = [[], []];
  const shared = random.pick([undefined, { 401: Problem }, { default: Problem }]);
  if (shared && random.below(2) === 0) {
    inner.onError((error, c) => {
      const isOurs = error instanceof HttpError && (shared.default || error.status === 401);
      if (!isOurs) throw error;
      return c.json({ reason: error.message }, error.status);
    });
  }

  for (let count = 1 + random.below(5); count > 0; count--) {
    if (random.below(3) === 0) inner.use(drawMiddleware(random));
    if (random.below(4) === 0) inner.use(random.pick(SCOPES), drawMiddleware(random));
    const [pattern, path] = random.pick(PATTERNS);
    const mine = [];
    const route = drawRoute(random, mine);
    const own = random.below(4) === 0 ? [drawMiddleware(random)] : [];
    try {
      inner[route.method.toLowerCase()](pattern, ...own, route.handler);
    } catch (error) {
      if (error.code !== "ERR_ROUTE_CONFLICT") throw error;
      refusals.routes.count({ isRefused: true });
      continue;
    }
    refusals.routes.count({ isRefused: false });
    routes.push({ ...route, path });
    titles.push(...mine);
  }

  const prefix = random.pick(["", "/v1"]);
  const app = prefix ? new App().route(prefix, inner) : inner;
  const document = openApi(app, { title: "API", version: "1", ...shared && { responses: shared } });
  for (const route of routes) route.path = prefix + route.path;
  return { app, document, routes, titles };
}

/** Draws again if a middleware misses its routes, since such an application serves nothing. */
function drawServable(random, refusals) {
  while (true) {
    try {
      const drawn = drawApplication(random, refusals);
      runStartCheck(drawn.app);
      refusals.applications.count({ isRefused: false });
      return drawn;
    } catch (error) {
      if (!error.message.startsWith("Cannot use the App: the middleware for")) throw error;
      refusals.applications.count({ isRefused: true });
    }
  }
}

function operationFor({ paths }, routes, { method, path }) {
  const matches = (template, given) =>
    new RegExp(`^${template.replace(/\{\w+\}/g, "[^/]+")}$`).test(given);
  const templates = Object.keys(paths).filter((template) => matches(template, path));
  assertEquals(templates.length, 1, `the paths for ${path}`);

  // Routes that differ only in a constraint share an operation, which lists the logins of both.
  const isShared =
    routes.filter((route) => route.method === method && matches(templates[0], route.path))
      .length > 1;
  return { ...paths[templates[0]][method.toLowerCase()], isShared };
}

function drawRequest(random, { method, body, sent }) {
  const headers = new Headers();
  const maybe = (name, ...values) => {
    const value = random.pick([undefined, ...values]);
    if (value !== undefined) headers.set(name, value);
  };
  maybe("authorization", ...Object.values(CREDENTIALS), CREDENTIALS.bearer, "Bearer a b");
  maybe("x-wish", undefined, "conflict", "nothing");
  maybe("origin", undefined, undefined, "https://other.example");
  maybe("if-none-match", undefined, "*");
  maybe("content-encoding", ...Array(8), "gzip");
  maybe("q", "x", "x");

  const form = new FormData();
  form.set("q", "x");
  const fitting = body === "form" ? [form, new URLSearchParams("q=x")] : [JSON.stringify(sent)];
  const content = random.pick([...fitting, ...fitting, undefined, "{", "42", form]);
  if (content === "{") maybe("content-type", "multipart/form-data; boundary=x");
  return { method, headers, body: method === "GET" ? undefined : content };
}

async function checkResponse(ajv, operation, request, response) {
  const { status, headers } = response;
  const text = await response.text();
  const declared = operation.responses[status] ?? operation.responses.default;
  assert(declared, `${status} is not declared`);

  if (text !== "") {
    const mediaType = headers.get("content-type").split(";")[0];
    const schema = declared.content?.[mediaType]?.schema;
    assert(schema, `${status} with ${mediaType} is not declared`);
    const local = JSON.stringify(schema).replaceAll('"#/components', '"document#/components');
    const value = mediaType.endsWith("json") ? JSON.parse(text) : text;
    assert(ajv.validate(JSON.parse(local), value), `${status} with ${text} is not declared`);
  }

  // A request has one `Authorization` header, so it can satisfy one scheme.
  const authorization = request.headers.get("authorization");
  const ways = (operation.security ?? []).map(Object.keys);
  const fits = (way) => way.every((name) => CREDENTIALS[name] === authorization);
  if (status === 401) {
    const asked = headers.get("www-authenticate")?.split(" ")[0].toLowerCase();
    assert(ways.flat().some((name) => name === (asked ?? name)), "the login is not described");

    const isCertain = ways.every((way) => way.length === 1) && !operation.isShared;
    assert(!isCertain || !ways.some(fits), "the login fails");
  }
  if (response.ok && request.body === undefined) {
    assert(!operation.requestBody?.required, "the body is not required");
  }
}

Deno.test("the document declares what a random application does, and Redocly accepts it (seeded)", async () => {
  const statuses = new Set();
  const refusals = {
    applications: new RefusalCounter("applications"),
    routes: new RefusalCounter("routes"),
    requests: new RefusalCounter("requests, valid or not"),
  };
  for (const seed of drawSeeds(APPLICATIONS)) {
    const random = new Random(seed);
    const { app, document, routes, titles } = drawServable(random, refusals);

    const problems = await lintFromString({ source: JSON.stringify(document), config: REDOCLY });
    const errors = problems.filter(({ severity }) => severity === "error");
    assertEquals(errors.map(({ ruleId, message }) => `${ruleId}: ${message}`), [], `seed ${seed}`);
    const named = Object.values(document.components.schemas).map(({ title }) => title);
    assertEquals(titles.filter((title) => !named.includes(title)), [], `seed ${seed}`);

    const ajv = new Ajv2020({ strict: false, validateSchema: false, meta: false });
    ajv.addSchema({ components: document.components }, "document");
    for (const route of routes) {
      const { path } = route;
      for (let count = 0; count < REQUESTS_PER_ROUTE; count++) {
        const request = drawRequest(random, route);
        const response = await app.request(path + random.pick(["", "?q=x", "?q=x"]), request);
        statuses.add(response.status);
        refusals.requests.count({ isRefused: response.status >= 400 });
        await checkResponse(ajv, operationFor(document, routes, route), request, response)
          .catch((cause) => {
            throw new Error(`seed ${seed}, ${route.method} ${path}: ${cause.message}`, { cause });
          });
      }
    }
  }

  refusals.applications.check(11.2);
  refusals.routes.check(4.6);
  refusals.requests.check(66.5);
  if (!IS_SHORT_FORM) return;
  assertEquals([200, 204, 400, 401, 403, 409, 415].filter((status) => !statuses.has(status)), []);
});
