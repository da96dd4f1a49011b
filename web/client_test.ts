// @ts-nocheck Some calls are wrong on purpose.
import { assertEquals, assertRejects, assertThrows } from "@std/assert";
import { App } from "./app.ts";
import { client } from "./client.ts";
import { validate } from "./validation/validate.ts";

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

const api = client<typeof app & typeof typed>("http://localhost/", {
  fetch: (request) => app.request(request),
  headers: { "x-a": "1" },
});

Deno.test("`client()` fills paths and sends what a route takes", async () => {
  assertEquals(await (await api.get("/")).json(), "root");
  const user = await (await api.get("/users/:id/:tab?", { params: { id: "a/b" } })).json();
  const at = user.at;
  assertEquals([user.id, user.tab, at], ["a/b", undefined, "1970-01-01T00:00:00.000Z"]);
  const path = await api.get("/files/*path", { params: { path: "a b/ä" } });
  assertEquals(await path.json(), "a b/ä");
  assertEquals(await (await api.get("/@:user/x", { params: { user: "ada" } })).json(), "ada");
  const response = await api.post("/users", { json: { name: "Ada" }, query: { dry: "true" } });
  const { hello, isDry } = await response.json();
  assertEquals([response.status, hello, isDry], [201, "Ada", true]);
});

Deno.test("`client()` reports an unknown route and a missing parameter", async () => {
  assertEquals((await api.get("/nope")).status, 404);
  assertThrows(() => api.get("/users/:id/:tab?"), TypeError, "id is missing");
});

Deno.test("`client()` refuses parameters that would lead to another path", async () => {
  for (const id of [".", ".."]) {
    assertThrows(() => api.get("/users/:id/:tab?", { params: { id } }), TypeError, "another path");
  }
  for (const path of ["..", "a/../b", "./a", "a/."]) {
    assertThrows(() => api.get("/files/*path", { params: { path } }), TypeError, "another path");
  }
  for (const id of ["...", ".a", "%2e%2e", "*"]) {
    assertEquals((await (await api.get("/users/:id/:tab?", { params: { id } })).json()).id, id);
  }
});

Deno.test("`client()` sends dates in ISO 8601, refuses a `Map`, and omits undefined headers", async () => {
  const echo = client<typeof app>("http://localhost", {
    fetch: ({ url, headers }) => Promise.resolve(new Response(`${url} ${headers.has("x-a")}`)),
  });
  const headers = { "x-a": undefined as never };
  const response = await echo.get("/", { query: { at: new Date(0) }, headers });
  assertEquals(await response.text(), "http://localhost/?at=1970-01-01T00%3A00%3A00.000Z false");
  assertThrows(() => echo.get("/", { query: { filter: new Map() } }), TypeError, '"filter"');
});

Deno.test("`client()` tells responses apart by `ok` and `status`", async () => {
  const app = new App().get("/:id", (c) => {
    if (c.param("id") === "a") return c.text("Bad", 400);
    if (c.param("id") === "b") return c.json({ error: "Missing" }, 404);
    if (c.param("id") === "c") return c.json({ error: "Gone", since: 1 }, 410);
    // Responses of different statuses can be assigned to each other.
    let response = c.json({ name: "Ada" });
    if (c.query("new")) response = c.json<{ name: string }>({ name: "Bob" }, 201);
    if (c.query("late")) response = c.json({ name: "Eve" }, 202);
    return response;
  });
  const api = client<typeof app>("http://localhost", { fetch: (request) => app.request(request) });
  const read = async (id: string) => {
    const response = await api.get("/:id", { params: { id } });
    if (response.status === 400) return await response.text();
    if (response.status === 410) return (await response.json()).since;
    return response.ok ? (await response.json()).name : (await response.json()).error;
  };
  assertEquals(await Promise.all([..."abcd"].map(read)), ["Bad", "Missing", 1, "Ada"]);
});

Deno.test("`client()` asks for its headers each time, and refuses what JSON would lose", async () => {
  const app = new App().post("/", (c) => c.json(c.req.headers.get("x-n")));
  let count = 0;
  const api = client<typeof app>("http://localhost", {
    fetch: (request) => app.request(request),
    headers: () => Promise.resolve({ "x-n": String(++count) }),
  });
  assertEquals(await (await api.post("/")).json(), "1");
  assertEquals(await (await api.post("/")).json(), "2");
  assertEquals(await (await api.post("/", { headers: { "x-n": "own" } })).json(), "own");
  for (const a of [NaN, Infinity, new Map(), new Set(), new Blob()]) {
    assertThrows(() => api.post("/", { json: { a } }), TypeError, 'Cannot send the JSON: "a" is');
  }
  assertThrows(() => api.post("/", { json: 1, form: {} }), TypeError, "json and form");
});

Deno.test("`client()` refuses an optional parameter after one that is left out", async () => {
  const app = new App().get("/log/:year?/:month?", (c) => c.text(""));
  const api = client<typeof app>("http://app.test", { fetch: (request) => app.request(request) });

  await assertRejects(
    async () => await api.get("/log/:year?/:month?", { params: { month: 3 } }),
    TypeError,
    "month is given without year",
  );
});

Deno.test("A handler without a schema sees only the fields that `client()` was given", async () => {
  const given = { q: "", none: null, tags: ["a", null, ""] };
  const lists = { q: [""], tags: ["a", ""] };
  const cases = [
    ["query()", (c) => c.req.query(), { q: "", tags: "a" }],
    ["queries()", (c) => c.req.queries(), lists],
    ["parseBody()", (c) => c.req.parseBody({ all: true }), { ...lists, q: "" }],
    ["formData()", async (c) => [...(await c.req.formData()).keys()], ["q", "tags", "tags"]],
  ];
  for (const [name, read, seen] of cases) {
    const app = new App().post("/", async (c) => c.json(await read(c)));
    const api = client("http://localhost", { fetch: (request) => app.request(request) });
    const response = await api.post("/", { query: given, form: given });
    assertEquals(await response.json(), seen, name);
  }
});
