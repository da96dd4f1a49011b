import { assertEquals, assertThrows } from "@std/assert";
import { App } from "../app.ts";
import { HttpError } from "../http_error.ts";
import { type StandardSchema, validate, ValidationError } from "./validate.ts";

/** A schema as the libraries make them, asynchronous as some are. */
const Item: StandardSchema<{ price: number }, { cents: number }> = {
  "~standard": {
    version: 1,
    vendor: "test",
    validate: async (value) => {
      const price = await (value as { price?: unknown })?.price;
      if (typeof price === "number") return { value: { cents: price * 100 } };
      return { issues: [{ message: "not a number", path: ["items", { key: 0 }, "price"] }] };
    },
  },
};

const only = (name: string) => (value: Record<string, string>) => {
  if (value[name] === undefined) throw new HttpError(400, `${name} is missing`);
  return value[name];
};

Deno.test("`validate()` gives the handler checked parts", async () => {
  const app = new App();
  app.post(
    "/items/:id",
    validate(
      {
        json: Item,
        query: (q: Record<string, unknown>) => q,
        params: only("id"),
        headers: only("x-a"),
      },
      (c, { json, query, params, headers }) =>
        c.json([json.cents, query, params, headers, c.param("id")]),
    ),
  );
  const response = await app.request("/items/7?a=1&b=2&a=3&__proto__=x", {
    method: "POST",
    body: '{"price":2}',
    headers: { "x-a": "h" },
  });
  assertEquals(await response.text(), '[200,{"a":["1","3"],"b":"2","__proto__":"x"},"7","h","7"]');
});

Deno.test("`validate()` tells all that is wrong at once", async () => {
  const app = new App({ logError: () => {} });
  app.post("/", validate({ json: Item, query: only("page") }, (c) => c.text("")));
  const response = await app.request("/", { method: "POST", body: "{}" });
  assertEquals(response.status, 400);
  assertEquals(response.headers.get("content-type"), "application/problem+json");
  assertEquals(await response.json(), {
    title: "Invalid request",
    status: 400,
    errors: [
      { in: "json", path: "items.0.price", message: "not a number" },
      { in: "query", path: "", message: "page is missing" },
    ],
  });
  assertEquals((await app.request("/", { method: "POST", body: "{" })).status, 400);
  app.put("/", validate({ json: ({ name }: { name: string }) => name }, (c) => c.text("")));
  const empty = await app.request("/", { method: "PUT", body: "null" });
  assertEquals(empty.status, 500);
  let issues: unknown;
  app.onError((error, c) => {
    issues = error instanceof ValidationError ? error.issues.length : error;
    return c.text("own", 422);
  });
  assertEquals((await app.request("/", { method: "POST", body: "{}" })).status, 422);
  assertEquals(issues, 2);
});

Deno.test("`validate()` reads forms with files, and lets errors with a status pass", async () => {
  const app = new App({ logError: () => {} });
  app.post(
    "/",
    validate({ form: (form: { tags: string[]; file: File }) => form }, async (c, { form }) => {
      return c.json([form.tags, form.file.name, await form.file.text()]);
    }),
  );
  app.get(
    "/",
    validate({
      query: () => {
        throw new HttpError(402);
      },
    }, (c) => c.text("")),
  );
  const body = new FormData();
  body.append("tags", "a");
  body.append("tags", "b");
  body.append("file", new File(["content"], "a.txt"));
  const response = await app.request("/", { method: "POST", body });
  assertEquals(await response.json(), [["a", "b"], "a.txt", "content"]);
  assertEquals((await app.request("/")).status, 402);
  assertThrows(() => validate({ jsn: Item } as object, () => new Response()), TypeError);
  assertThrows(() => validate({ json: undefined } as never, () => new Response()), TypeError);
});

Deno.test("`validate()` refuses a failure without issues, and reports 100 at most", async () => {
  for (const [count, reported] of [[0, 1], [500, 100]]) {
    const issues = Array(count).fill({ message: "wrong" });
    const query = {
      "~standard": { version: 1, vendor: "test", validate: () => ({ issues }) },
    } as const;
    const response = await new App().get("/", validate({ query }, (c) => c.json({}))).request("/");
    assertEquals([response.status, (await response.json()).errors.length], [400, reported]);
  }
});

Deno.test("`validate()` answers 500 for a failure behind a function, and 400 for its verdict", async () => {
  const cases: [error: Error, status: number][] = [
    [new Error("connect ECONNREFUSED postgres://app:secret@db"), 500],
    [Object.assign(new Error('relation "secret" does not exist'), { code: "42P01" }), 500],
    [new Error("secret", { cause: new TypeError("fetch failed") }), 500],
    [new DOMException("secret", "TimeoutError"), 500],
    [new HttpError(400, "page must be a number from 1 on"), 400],
    [Object.assign(new RangeError("the name is taken"), { code: "taken" }), 500],
    [Object.assign(new Error("too long"), { issues: [{ message: "too long" }] }), 400],
  ];
  for (const [error, status] of cases) {
    const app = new App({ logError() {} });
    app.get("/", validate({ query: () => Promise.reject(error) }, (c) => c.text("")));
    const response = await app.request("/");
    const isTold = (await response.text()).includes(error.message);
    assertEquals([response.status, isTold], [status, status === 400], error.message);
  }
});

Deno.test("`validate()` runs a zod schema once, through `safeParseAsync()`", async () => {
  let calls = 0;
  const lookUp = () => Promise.reject(new Error(`look-up ${++calls} failed`));
  const twice = () => [lookUp(), lookUp()][1]!;
  const query = {
    safeParseAsync: lookUp,
    "~standard": { version: 1, vendor: "zod", validate: twice },
  } as const;
  const app = new App({ logError() {} }).get("/", validate({ query }, (c) => c.text("")));
  assertEquals([(await app.request("/")).status, calls], [500, 1]);
});

Deno.test("`validate()` gives a list of one to a schema that asks for a list", async () => {
  const issues = [{ expected: "array", message: "Invalid input", path: ["tag"] }];
  const query: StandardSchema = {
    "~standard": {
      version: 1,
      vendor: "test",
      validate: (value) => Array.isArray((value as { tag: unknown }).tag) ? { value } : { issues },
    },
  };
  const app = new App().get("/", validate({ query }, (c, valid) => c.json(valid.query)));
  assertEquals(await (await app.request("/?tag=a&page=1")).json(), { tag: ["a"], page: "1" });
  assertEquals((await app.request("/?page=1")).status, 400);
});
