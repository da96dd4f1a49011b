/** Programs that the types of `web` must accept or refuse; see `library_types.ts`. Nothing here runs. */
import { cors as honoCors } from "npm:hono@4.13.19/cors";
import { etag as honoEtag } from "npm:hono@4.13.19/etag";
import { zValidator } from "npm:@hono/zod-validator@0.9.4";
import { z } from "npm:zod@4.6.7";
import { JsonSchema } from "../../parser/json/mod.ts";
import * as web from "../../web/mod.ts";
import { App, client, type Context, type Middleware, validate } from "../../web/mod.ts";

type IsSame<Left, Right> = 0 extends 1 & Left ? false
  : [Left, Right] extends [Right, Left] ? true
  : false;

/** Compiles only if the value has the expected type, which rules out `never` and `any`. */
declare function typeOf<Actual>(
  value: Actual,
): { is<Expected>(...proof: IsSame<Actual, Expected> extends true ? [] : [never]): Response };

declare function outputOf<Output>(schema: web.StandardSchema<unknown, Output>): Output;

const STRING = { type: "string" } as const;
const NAMED = { type: "object", properties: { name: STRING }, required: ["name"] } as const;
const JWT = { algorithm: "HS256", key: "" } as const;

export function strictSchemasShowWhatTheyKeep(): void {
  const tree = outputOf(JsonSchema.strict({
    type: "object",
    properties: {
      owner: { $ref: "#/$defs/named" },
      children: { type: "array", items: { $ref: "#" } },
      both: { allOf: [NAMED, { type: "object", properties: { age: { type: "integer" } } }] },
      either: { anyOf: [NAMED, { type: "null" }] },
      scores: { type: "object", additionalProperties: { type: "number" } },
      pair: { type: "array", prefixItems: [STRING, NAMED], minItems: 2, items: false },
      free: { type: "object" },
      size: { type: "integer", default: 20 },
    },
    required: ["owner", "children", "both", "either", "scores", "pair", "free"],
    $defs: { named: NAMED },
  }));
  typeOf(tree.children[0]!.children[0]!.owner.name).is<string>();
  typeOf([tree.both.name, tree.both.age] as const).is<readonly [string, number | undefined]>();
  typeOf(tree.either).is<{ name: string } | null>();
  typeOf(tree.scores.ada).is<number | undefined>();
  typeOf(tree.pair[1].name).is<string>();
  typeOf(tree.free.anything).is<unknown>();
  typeOf(tree.size).is<number>();
  // @ts-expect-error: it is not declared
  tree.owner.admin;
}

export async function errorsHaveTypes(): Promise<void> {
  const Named = JsonSchema.strict(NAMED);
  const app = new App()
    .post(
      "/",
      validate({ json: Named, responses: { 201: Named } }, (c, { json }) => c.json(json, 201)),
    )
    .get("/", (c) => c.query("a") ? c.json({ id: 1 }) : c.json({ gone: true }, 410));
  const request = { json: { name: "Ada" } };

  const shared = { 401: Named };
  const response = await client<typeof app, typeof shared>("").post("/", request);
  if (response.ok) typeOf(await response.json()).is<{ name: string }>();
  else if (response.status === 400) typeOf(await response.json()).is<web.ValidationProblem>();
  else if (response.status === 401) typeOf(await response.json()).is<{ name: string }>();
  else typeOf(await response.json()).is<unknown>();

  const api = client<typeof app, { default: { reason: string } }>("");
  const posted = await api.post("/", request);
  if (!posted.ok) typeOf(await posted.json()).is<{ reason: string }>();
  const read = await api.get("/");
  if (read.status === 410) typeOf(await read.json()).is<{ gone: boolean }>();
  else if (read.ok) typeOf(await read.json()).is<{ id: number }>();

  // Without the second type argument, a response can be read unchecked.
  typeOf(await (await client<typeof app>("").post("/", request)).json()).is<{ name: string }>();
}

declare const tracer: web.Tracer;
declare const tenant: Middleware<{ team: number }>;

export async function builtInMiddlewareAddsVariables(): Promise<void> {
  const app = new App()
    .get("/open", (c) => c.json(1))
    .use(web.jwtAuth(JWT), web.logger(), web.session<{ user: string }>())
    .use(web.basicAuth({ users: {} }), web.bearerAuth({ token: "" }), tenant)
    .use("/*", web.language({ supported: ["en"] }))
    .use(web.every(web.requestId(), web.timing()), web.trace(tracer))
    .get("/", (c) => {
      typeOf(c.get("jwt").sub).is<string | undefined>();
      typeOf(c.get("jwtPayload") satisfies web.JwtClaims);
      typeOf(c.get("session").get("user")).is<string | undefined>();
      typeOf(c.get("session") satisfies web.Session<{ user: string }>);
      typeOf(c.get("username")).is<string>();
      typeOf(c.get("token")).is<string>();
      typeOf(c.get("team")).is<number>();
      typeOf(c.get("language")).is<string>();
      typeOf(c.get("requestId")).is<string>();
      typeOf(c.get("timing")).is<web.Timing>();
      typeOf(c.get("span")).is<web.Span>();
      return c.json("");
    });
  typeOf(await (await client<typeof app>("").get("/open")).json()).is<number>();
  typeOf(await (await client<typeof app>("").get("/")).json()).is<string>();

  new App().use(web.session())
    .get("/", (c) => typeOf(c.get("session").get("user")).is<unknown>());
  new App().use(tenant, (c, next) => c.query("a") ? next() : c.text(""), web.requestId())
    .get("/", (c) => typeOf(c.get("team")).is<number>());

  const login = web.jwtAuth<{ role: string }>(JWT);
  new App()
    .get("/a", login, (c) => typeOf(c.get("jwt").role).is<string>())
    .get("/b", web.requestId(), login, (c) => typeOf(c.get("jwt").role).is<string>())
    .get("/c", [web.etag(), login], (c) => typeOf(c.get("jwt").role).is<string>())
    .get("/d", login, validate({}, (c) => typeOf(c.get("jwt").role).is<string>()))
    .get("/e", (c) => typeOf(c.get("jwt")).is<unknown>())
    .get("/f", web.except("/f", login), (c) => typeOf(c.get("jwt")).is<unknown>());
  new App<{ team: number }>().group("/g").use(login)
    .get("/", (c) => typeOf(c.get("jwt").role).is<string>());
}

interface Claims {
  userId: number;
}

declare function plainHandler(c: Context<unknown, Record<string, unknown>>): Response;

export function programsMayTypeTheVariablesThemselves(): App {
  new App<{ jwt: Claims; session: web.Session<Claims> }>().use(web.jwtAuth(JWT), web.session())
    .get("/", web.jwtAuth(JWT), (c) => {
      c.set("jwt", { userId: 1 });
      return typeOf(c.get("session").get("userId")).is<number | undefined>();
    });

  let guard = web.jwtAuth(JWT);
  guard = web.basicAuth({ users: {} });
  const guards = [guard, web.session(), tenant];
  guards.push(web.logger());

  return new App().use(web.jwtAuth(JWT), web.session(), web.requestId())
    .use((c, next) => {
      c.set("requestId", 7);
      c.set("user", (c.get("jwt") as Claims).userId);
      (c.get("session") as web.Session<Claims>).get("userId");
      (c.get("session") as web.Session<{ user: string }>).get("user");
      return next();
    })
    .get("/a", plainHandler)
    .get("/b", web.timing(), plainHandler)
    .get("/c", (c, next) => c.query("a") ? next() : c.text(""), (c) => c.text(c.path));
}

export function applicationsMayBeGeneric<Variables extends { user: string }>(
  app: App<Variables>,
  user: Variables["user"],
): App<Variables> {
  return app.use(web.requestId()).get("/", web.timing(), (c) => {
    c.set("user", user);
    return c.text(c.get("user"));
  });
}

declare function allowIf<Variables extends object>(
  test: (c: Context<unknown, Variables>) => boolean,
): Middleware<Variables>;

export function middlewareMayInferItsVariables(app: App<{ team: number }>): void {
  app.use(allowIf((c) => c.get("team") > 0));
  app.use("/a", web.requestId(), allowIf((c) => c.get("team") > 0));
  app.get("/b", allowIf((c) => c.get("team") > 0), (c) => c.text(""));
  app.get("/c", web.requestId(), allowIf((c) => c.get("team") > 0), (c) => c.text(""));
  app.get("/d", [allowIf((c) => c.get("team") > 0)], (c) => c.text(""));
  app.use(web.every((c) => c.get("team") > 0, (_c, next) => next()));
}

export async function routesKnowTheirOwnMiddleware(name: string | undefined): Promise<void> {
  const login: Middleware<{ user: string }> = (c, next) => {
    c.set("user", "ada");
    return next();
  };
  const Id = JsonSchema.strict({ type: "object", properties: { id: { type: "integer" } } });
  const Ids = JsonSchema.strict({ type: "array", items: Id });
  const app = new App()
    .get("/me", login, (c) => c.json({ user: c.get("user").trim(), name }))
    .post("/ids", login, validate({ json: Ids }, (c, { json }) => c.json(json[0]?.id?.toFixed())));

  const response = await client<typeof app, { default: unknown }>("").get("/me");
  // @ts-expect-error: JSON leaves out a property that is undefined
  if (response.ok) (await response.json()).name.trim();
}

export function middlewareOfHonoNeedsItsAdapter(): void {
  const { fromHono } = web;
  const app = new App().use(fromHono(honoEtag())).use("/api/*", fromHono(honoCors()), web.logger());
  app.get("/:id", fromHono(honoEtag()), (c) => typeOf(c.params).is<{ id: string }>());
  app.get("/", fromHono((c) => c.text("home")));

  const validator = fromHono(zValidator("json", z.object({ name: z.string() })));
  app.post("/", validator, (c) => typeOf(c.req.valid("json")).is<{ name: string }>());

  // @ts-expect-error: it would skip its work when a handler throws
  app.use(honoEtag());
  // @ts-expect-error: the same in a route
  app.get("/a", honoCors(), (c) => c.text("a"));
  // @ts-expect-error: another function is still not a middleware
  app.use((text: string) => Promise.resolve(text));
}

export function anAppIsAWorker(): void {
  interface Env {
    NAME: string;
  }
  const app = new App().get("/", (c) => c.text((c.env as Env).NAME));
  app satisfies { fetch(request: Request, env: Env, context: { waitUntil(): void }): unknown };
}

export function segmentsHaveTextAndParameters(): void {
  const paramsOf = <Pattern extends string>(_pattern: Pattern) =>
    typeOf({} as keyof web.PathParams<Pattern>);
  paramsOf("/:a/jobs:purge").is<"a">();
  paramsOf("/jobs/:id:cancel").is<"id">();
  paramsOf("/v:major.:minor/@:user.json").is<"major" | "minor" | "user">();
  paramsOf("/:from-:to/:user-id").is<"from" | "to" | "user-id">();
  paramsOf("/page:n{[0-9]+}/urn%3A:id").is<"n" | "id">();
  paramsOf("/:time{\\d{2}:\\d{2}}/:tab{[a-z]+}?").is<"time" | "tab">();
  typeOf({} as web.PathParams<"/:a{x}?/:b?">).is<{ a?: string; b?: string }>();
}

export async function aChainedRouteHasTheLastPattern(): Promise<void> {
  const app = new App()
    .get("/notes/:id", (c) => c.json(1))
    .get("/users/:name", (c) => c.json(1))
    .put((c) => c.json(c.param("name")))
    .head("/notes/:id", (c) => c.json(1))
    .patch((_c, next) => next(), (c) => c.json([c.param("id")]))
    .post(validate({ json: z.object({ size: z.number() }) }, (c, { json }) => c.json(json.size)))
    // @ts-expect-error The pattern has no such parameter.
    .delete((c) => c.json(c.param("name")));

  const api = client<typeof app>("/");
  const params = { id: "7" };
  typeOf(await (await api.put("/users/:name", { params: { name: "a" } })).json()).is<string>();
  typeOf(await (await api.patch("/notes/:id", { params })).json()).is<string[]>();
  const posted = await api.post("/notes/:id", { params, json: { size: 1 } });
  if (posted.ok) typeOf(await posted.json()).is<number>();
  // @ts-expect-error The route for PUT has another pattern.
  await api.put("/notes/:id", { params });
}
