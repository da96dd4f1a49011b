// @ts-nocheck: tests need no type annotations
/** The query, headers and bodies of a request. */
import { onBoth, postForm, postJson, postMultipart, readResponse, send } from "./_test_rig.ts";

const echoQuery = (c) => c.json(c.req.query());
const echoJson = async (c) => c.json(await c.req.json());
const echoForm = (options) => async (c) => c.json(await c.req.parseBody(options));

export const cases = [
  {
    task: "Read the query",
    ...onBoth((app) => send(app.get("/", echoQuery), "/?q=green+tea&page=2&draft")),
    result: { q: "green tea", page: "2", draft: "" },
  },
  {
    task: "Read a repeated query parameter",
    ...onBoth((app) => send(app.get("/", (c) => c.json(c.req.queries("tag"))), "/?tag=a&tag=b")),
    result: ["a", "b"],
  },
  {
    task: "Read a query with a bare percent sign",
    ...onBoth((app) => send(app.get("/", echoQuery), "/?q=100%")),
    result: { q: "100%" },
  },
  {
    task: "Read a query that has an unused parameter in Latin-1",
    ...onBoth((app) =>
      send(app.get("/", (c) => c.text(c.req.query().q)), "/?q=tea&utm_term=caf%E9")
    ),
    result: "tea",
  },
  {
    task: "Read the headers",
    ...onBoth((app) => {
      app.get("/", (c) => c.json({ one: c.req.header("X-Shop"), all: c.req.header()["x-shop"] }));
      return send(app, "/", { headers: { "x-shop": "tea" } });
    }),
    result: { one: "tea", all: "tea" },
  },
  {
    task: "Read the method, the path and the URL",
    ...onBoth((app) => {
      app.get("/a", (c) => c.json({ method: c.req.method, path: c.req.path, url: c.req.raw.url }));
      return send(app, "/a?b=1");
    }),
    result: { method: "GET", path: "/a", url: "http://localhost/a?b=1" },
  },
  {
    task: "Destructure a handler's context",
    ...onBoth((app) => send(app.get("/", ({ req, json }) => json(req.method)))),
    result: "GET",
  },
  {
    task: "Read a JSON body",
    ...onBoth((app) => send(app.post("/", echoJson), "/", postJson({ name: "Zoë", tags: [1.5] }))),
    result: { name: "Zoë", tags: [1.5] },
  },
  {
    task: "Calculate with a large number in a JSON body",
    ...onBoth((app) => {
      app.post("/", async (c) => c.json({ ether: (await c.req.json()).wei / 1e18 }));
      return send(app, "/", postJson({ wei: 2e18 }));
    }),
    result: { ether: 2 },
    difference: {
      kind: "protective",
      reason:
        "An integer from 2^53 on is a `bigint`, since a number would round a 64-bit id to another id. Convert it with `Number()` before you calculate.",
      result: 500,
    },
  },
  {
    task: "Read a JSON body of 5 MB",
    ...onBoth((app) => {
      app.post("/", async (c) => c.json({ length: (await c.req.json()).image.length }));
      return send(app, "/", postJson({ image: "a".repeat(5_000_000) }));
    }),
    result: { length: 5_000_000 },
    difference: {
      kind: "protective",
      reason:
        "A body over 4 MiB gets 413 when it is parsed, since one client could otherwise exhaust the heap and end every request of the process. Raise the limit with `bodyLimit()`.",
      result: 413,
    },
  },
  {
    task: "Read a webhook's body as text, and then as JSON",
    ...onBoth((app) => {
      app.post("/", async (c) => c.json({ text: await c.req.text(), json: await c.req.json() }));
      return send(app, "/", postJson({ id: 1 }));
    }),
    result: { text: '{"id":1}', json: { id: 1 } },
  },
  {
    task: "Read a binary body",
    ...onBoth((app) => {
      app.post("/", async (c) => c.json([...new Uint8Array(await c.req.arrayBuffer())]));
      return send(app, "/", { method: "POST", body: Uint8Array.of(0, 255) });
    }),
    result: [0, 255],
  },
  {
    task: "Read a form without a schema",
    ...onBoth((app) =>
      send(app.post("/", echoForm()), "/", postForm("name=Ada&note=&tags[]=a&tags[]=b"))
    ),
    result: { name: "Ada", note: "", "tags[]": ["a", "b"] },
  },
  {
    task: "Read the repeated fields of a form",
    ...onBoth((app) => send(app.post("/", echoForm({ all: true })), "/", postForm("tag=a&tag=b"))),
    result: { tag: ["a", "b"] },
  },
  {
    task: "Read the dotted names of a form as objects",
    ...onBoth((app) =>
      send(app.post("/", echoForm({ dot: true })), "/", postForm("user.name=Ada"))
    ),
    result: { user: { name: "Ada" } },
  },
  {
    task: "Read a form from a request without a body",
    ...onBoth((app) => send(app.post("/", echoForm()), "/", { method: "POST" })),
    result: {},
  },
  {
    task: "Take an uploaded file",
    ...onBoth((app) => {
      app.post("/", async (c) => {
        const { photo } = await c.req.parseBody();
        return c.json({ name: photo.name, text: await photo.text() });
      });
      return send(app, "/", postMultipart(["photo", new File(["abc"], "Zoë.png")]));
    }),
    result: { name: "Zoë.png", text: "abc" },
  },
  {
    task: "Copy a request to pass it on",
    ...onBoth((app) => {
      app.post(
        "/",
        async (c) => c.text(await new Request("http://inner.example/", c.req.raw).text()),
      );
      return send(app, "/", { method: "POST", body: "tea" });
    }),
    result: "tea",
  },
  {
    task: "Read the bindings of an edge runtime",
    ...onBoth(async (app) => {
      app.get("/", (c) => c.text(c.env.SHOP));
      return await readResponse(await app.fetch(new Request("http://localhost/"), { SHOP: "tea" }));
    }),
    result: "tea",
  },
];
