/** What routes tell their handlers and clients. Nothing here runs. */
import { blob, type InferSelect, table } from "../../orm/mod.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import { App, client, type PathParams, validate } from "../../web/mod.ts";
import { identical } from "./_same_type.ts";

export function parametersFollowThePattern(): void {
  identical<PathParams<"/users/:id">, { id: string }>();
  identical<PathParams<"/a/:b/*rest">, { b: string; rest: string }>();
  identical<PathParams<"/a/:b?">, { b?: string }>();
  identical<PathParams<"/a/:b{[0-9]+}/*">, { b: string; "*": string }>();
  identical<PathParams<"/:y{\\d{4}}/:m{\\d\\d}?">, { y: string; m?: string }>();
  identical<PathParams<"/a/*/:b{.+/x}/c*">, { b: string; "*": string }>();
  identical<PathParams<"/a/*/:b">, { b: string }>();
  identical<PathParams<string>, Record<string, string | undefined>>();
}

export function handlersKnowParametersAndVariables(app: App<{ user: { name: string } }>): void {
  const group = app.group("/t/:tenant");
  group.get("/u/:id{[0-9]+}/:tab?", (c) => {
    const tenant: string = c.param("tenant");
    const id: string = c.params.id;
    const tab: string | undefined = c.param("tab");
    // @ts-expect-error the pattern has no such parameter
    c.param("missing");
    const user: { name: string } = c.get("user");
    return c.text([tenant, id, tab, user.name, c.pattern].join(" "));
  });
}

export async function clientsKnowTheRoutes(): Promise<void> {
  const app = new App()
    .get("/", (c) => c.json("root"))
    .get(
      "/users/:id/:tab?",
      (c) => c.json({ id: c.param("id"), tab: c.param("tab"), at: new Date(0) }),
    )
    .get("/files/*path", (c) => c.json(c.param("path")))
    .get("/@:user/x", (c) => c.json(c.param("user")))
    .post(
      "/users",
      validate({
        json: (user: { name: string; age?: number }) => user,
        query: (query: { dry?: string }) => query.dry === "true",
      }, (c, { json, query }) => c.json({ hello: json.name, isDry: query }, 201)),
    );
  const items = new App().group("/items");
  const typed = items.put("/:id", (c) => c.json([c.param("id")] as const));

  const api = client<typeof app & typeof typed>("http://localhost/");
  const user = await (await api.get("/users/:id/:tab?", { params: { id: "a/b" } })).json();
  user.at satisfies string;
  await api.get("/files/*path", { params: { path: "a/b" } });
  await api.get("/@:user/x", { params: { user: "ada" } });
  const response = await api.post("/users", { json: { name: "Ada" }, query: { dry: "true" } });
  (await response.json()) satisfies { hello: string; isDry: boolean };

  // @ts-expect-error There is no such route.
  await api.get("/nope");
  // @ts-expect-error A parameter is missing.
  await api.get("/users/:id/:tab?");
  // @ts-expect-error The name is missing.
  await api.post("/users", { json: {}, query: {} });
  const ask = () => api.put("/items/:id", { params: { id: 1 } });
  // @ts-expect-error It is a list of one text.
  (await (await ask()).json())[0] satisfies number;
}

export async function childrenShareTheirTypes(): Promise<string> {
  const members = new App<{ user: string }, "/orgs/:org">()
    .get("/", (c) => c.json({ org: c.param("org") }))
    .get("/members/:id", (c) => c.json([c.get("user"), c.param("org"), c.param("id"), c.pattern]));
  // @ts-expect-error The child reads a parameter that this prefix lacks.
  new App().route("/teams/:team", members);

  const app = new App().route("/v1", new App().route("/orgs/:org", members));
  const api = client<typeof app>("http://localhost");
  await api.get("/v1/orgs/:org/members/:id", { params: { org: "a", id: 7 } });
  const org = await api.get("/v1/orgs/:org", { params: { org: "b" } });
  return (await org.json()).org;
}

export async function handlersKeepToTheirResponses(): Promise<string> {
  const text = { type: "string" } as const;
  const Note = JsonSchema.typed({ type: "object", properties: { text }, required: ["text"] });
  const Missing = JsonSchema.typed({ type: "object", properties: { id: text }, required: ["id"] });
  const responses = { 200: Note, 404: Missing };
  const Kind = JsonSchema.typed({ type: "object", properties: { kind: { const: "gone" } } });
  validate({ responses: { ...responses, 410: Kind } }, (c) => c.json({ kind: "gone" }, 410));
  // @ts-expect-error The text is not a number.
  validate({ responses }, (c) => c.json({ text: 1 }));
  // @ts-expect-error This is the body of another status.
  validate({ responses }, (c) => c.json({ text: "a" }, 404));
  // @ts-expect-error The status is not declared.
  validate({ responses }, async (c) => c.json({ text: await c.req.text() }, 201));

  const app = new App().get("/", validate({ responses }, (c) => c.json({ id: "7" }, 404)));
  const response = await client<typeof app>("http://localhost").get("/");
  return response.ok ? (await response.json()).text : (await response.json()).id;
}

const rooms = table("rooms", { plan: blob() });

export function routesSendTheBytesOfARow(row: InferSelect<typeof rooms>): void {
  new App().get("/", (c) => c.body(row.plan));
}
