// @ts-nocheck: tests need no type annotations
import { assertEquals, assertMatch, assertThrows } from "@std/assert";
import { type } from "npm:arktype@3.0.7";
import * as S from "npm:effect@4.2.3/Schema";
import * as v from "npm:valibot@1.6.0";
import * as yup from "npm:yup@1.7.1";
import { z } from "npm:zod@4.6.7";
import * as mini from "npm:zod@4.6.7/mini";
import { z as z3 } from "npm:zod@4.6.7/v3";
import { JsonSchema } from "../../parser/json/mod.ts";
import { App, client, validate } from "../mod.ts";
import { openApi } from "../openapi.ts";

async function send(schema, value) {
  const handler = validate({ responses: { 200: schema } }, (c) => c.json(value));
  const response = await new App({ logError() {} }).get("/", handler).request("/");
  return response.ok ? await response.json() : response.status;
}

class User {
  hash = "secret";
  get name() {
    return "Ada";
  }
}
const ADA = { name: "Ada" };
const ROW = { ...ADA, hash: "secret" };

const zodWords = (z) => ({ ...z, text: z.string(), trimmed: z.string().trim() });
const LIBRARIES = {
  "zod 3": zodWords(z3),
  "zod 4": zodWords(z),
  Valibot: { ...v, text: v.string(), trimmed: v.pipe(v.string(), v.trim()) },
  ArkType: {
    object: (shape) => type(shape),
    array: (item) => item.array(),
    nullable: (inner) => inner.or("null"),
    union: ([a, b]) => a.or(b),
    text: "string",
    trimmed: "string.trim",
  },
  Effect: {
    object: S.Struct,
    array: S.Array,
    nullable: S.NullOr,
    union: S.Union,
    text: S.String,
    trimmed: S.Trim,
    finish: (schema) => S.toStandardJSONSchemaV1(S.toStandardSchemaV1(schema)),
  },
};

for (const [library, words] of Object.entries(LIBRARIES)) {
  Deno.test(`A route sends the output of ${library}, without undeclared properties`, async () => {
    const { object, array, nullable, union, text, trimmed, finish = (schema) => schema } = words;
    const user = object({ name: text });
    const cases = [
      ["an object", user, ROW, ADA],
      ["a nested list", object({ all: array(user) }), { all: [ROW], n: 1 }, { all: [ADA] }],
      ["a nullable object", nullable(user), ROW, ADA],
      ["a union", union([object({ error: text }), user]), ROW, ADA],
      ["a transform", object({ name: trimmed }), { ...ROW, name: " Ada " }, ADA],
      ["a wrong type", user, { name: 7 }, 500],
      ["a missing property", user, {}, 500],
    ];
    for (const [name, schema, value, sent] of cases) {
      assertEquals(await send(finish(schema), value), sent, name);
    }
  });
}

Deno.test("A response has what its schema says, or becomes a 500", async () => {
  const strict = (x, more) =>
    JsonSchema.strict({ type: "object", properties: { x }, required: ["x"], ...more });
  const Named = { type: "object", properties: { name: { type: "string" } } };
  const price = z.codec(z.number(), z.int(), { decode: (x) => x * 100, encode: (x) => x / 100 });
  const cases = [
    ["zod's getter", z.object({ name: z.string() }), new User(), ADA],
    ["a getter", JsonSchema.strict(Named), new User(), ADA],
    ["a default", strict({ type: "integer", default: 1 }), {}, { x: 1 }],
    ["a missing property", strict({ type: "integer" }), {}, 500],
    ["a bigint", strict({ type: "integer" }), { x: 5n }, { x: 5 }],
    ["a day", strict({ type: "string", format: "date" }), { x: new Date(0) }, { x: "1970-01-01" }],
    [
      "an anchor",
      strict({ $ref: "#a" }, { $defs: { a: { $anchor: "a", ...Named } } }),
      { x: ROW },
      { x: ADA },
    ],
    [
      "an $id",
      strict({ $ref: "urn:a" }, { $defs: { a: { $id: "urn:a", ...Named } } }),
      { x: ROW },
      { x: ADA },
    ],
    ["a part's $defs", strict(JsonSchema.strict({ $ref: "#/$defs/a", $defs: { a: Named } })), {
      x: ROW,
    }, { x: ADA }],
    ["a codec", z.object({ price }), { price: 1999 }, { price: 19.99 }],
    [
      "an async check",
      z.object({ name: z.string().refine(() => Promise.resolve(true)) }),
      ROW,
      ADA,
    ],
    ["a morph", type({ name: "string" }).pipe((user) => ({ ...user })), ROW, ADA],
    [
      "ArkType's mark",
      type({ name: "string", hash: type.string.configure({ writeOnly: true }).pipe(String) }),
      ROW,
      ADA,
    ],
  ];
  for (const [name, schema, value, sent] of cases) {
    assertEquals(await send(schema, value), sent, name);
  }
});

Deno.test("`validate()` refuses a response schema that could send a secret", () => {
  const cases = [
    [yup.object({ name: yup.string() }), "has no JSON Schema"],
    [v.object({ pin: v.pipe(v.string(), v.metadata({ writeOnly: true })) }), "writeOnly"],
    [
      mini.object({ pin: mini.string().register(mini.globalRegistry, { writeOnly: true }) }),
      "writeOnly",
    ],
  ];
  for (const [schema, message] of cases) {
    assertThrows(() => validate({ responses: { 200: schema } }, () => {}), TypeError, message);
  }
  assertThrows(() => validate({ transforms: "run" }, () => {}), TypeError, "the schema's input");
});

Deno.test("A value of the typed client arrives as it was given", async () => {
  const fields = [
    ["null", z.string().nullable().optional(), null],
    ["an empty string", z.string().nullable(), ""],
    ["a list with null", z.array(z.number().nullable()), [1, null, 3]],
    ["an empty list", z.array(z.string()).default(["a"]), []],
    ["a list with empty items", z.array(z.string().nullable()), [null, "a", "", null, "b"]],
    ["an object", z.object({ status: z.string() }).optional(), { status: "open" }],
    ["rows", z.array(z.object({ note: z.string() })), [{ note: "a\r\nb" }, { note: "" }]],
    ["a date", z.date(), new Date(0)],
    ["a bigint", z.bigint(), 5n],
  ];
  for (const part of ["query", "form", "json"]) {
    for (const [name, x, value] of fields) {
      let got;
      const app = new App().post(
        "/",
        validate({ [part]: z.object({ x }) }, (c, valid) => {
          got = valid[part];
          return c.text("");
        }),
      );
      const api = client("http://localhost", { fetch: (request) => app.request(request) });
      await api.post("/", { [part]: { x: value } });
      assertEquals(got, { x: value }, `${name} in ${part}`);
    }
  }
});

Deno.test("A route reads and sends what its document describes", async () => {
  const Book = z.object({ title: z.string() }).meta({ id: "Book" });
  const ids = z.object({ ids: z.array(z.number()) });
  const responses = { 200: Book, 201: "text/csv", 204: z.void() };
  const app = new App()
    .post("/", validate({ json: Book, query: z.object({ filter: Book }), responses }, () => {}))
    .get("/:ids", validate({ params: ids, headers: ids }, (c, valid) => c.json(valid)));
  const { paths, components } = openApi(app, { title: "T", version: "1" });
  assertEquals(paths["/"].post.parameters[0].style, "deepObject");
  assertEquals(Object.keys(paths["/"].post.responses[201].content), ["text/csv"]);
  assertEquals(paths["/"].post.responses[204].content, undefined);
  assertEquals(Object.keys(components.schemas), ["Book"]);

  const response = await app.request("/1,2", { headers: { ids: "3, 4" } });
  assertEquals(await response.json(), { params: { ids: [1, 2] }, headers: { ids: [3, 4] } });
});

Deno.test("A body with the issues of 40,000 rows gets a 400", async () => {
  const json = z.object({
    rows: z.array(z.object({ a: z.string(), b: z.string(), c: z.string(), d: z.string() })),
  });
  const app = new App().post("/", validate({ json }, (c) => c.text("")));
  const body = JSON.stringify({ rows: Array(40_000).fill({}) });
  assertEquals((await app.request("/", { method: "POST", body })).status, 400);
});

class Account {
  name = "Ada";
  hash = "secret";
  toJSON() {
    return { name: this.name };
  }
}

class Post {
  #author = new Account();
  get author() {
    return this.#author;
  }
}

Deno.test("A response's schema gets the result of `toJSON()`", async () => {
  const loose = z.looseObject({ name: z.string() });
  const url = new URL("http://a.test/");
  const host = z.instanceof(URL).transform((url) => url.host);
  const link = z.codec(z.string(), z.instanceof(URL), {
    decode: (text) => new URL(text),
    encode: (url) => url.host,
  });
  const cyclic = { author: new Account() };
  cyclic.self = cyclic;
  const cases = [
    ["zod's loose object", loose, new Account(), ADA],
    ["a nested one", z.object({ all: z.array(loose) }), { all: [new Account()] }, { all: [ADA] }],
    ["Valibot's", v.looseObject({ name: v.string() }), new Account(), ADA],
    ["an optional property", loose.extend({ hash: z.string().optional() }), new Account(), ADA],
    ["ArkType's", type({ name: "string", "hash?": "string" }), new Account(), ADA],
    ["a hidden required property", z.object({ hash: z.string() }), new Account(), 500],
    ["a getter's row", z.object({ author: loose }), new Post(), { author: ADA }],
    ["ArkType's getter", type({ author: { name: "string.trim" } }), new Post(), { author: ADA }],
    ["an undeclared cycle", z.object({ author: loose }), cyclic, { author: ADA }],
    ["an added property", loose, { toJSON: () => ADA }, ADA],
    ["a text", z.object({ url: z.string() }), { url }, { url: url.href }],
    ["a declared class", z.object({ url: host }), { url }, { url: "a.test" }],
    ["a codec's class", z.object({ url: link }), { url }, { url: "a.test" }],
    ["a date", z.array(z.date()), [new Date(0)], ["1970-01-01T00:00:00.000Z"]],
  ];
  for (const [name, schema, value, sent] of cases) {
    assertEquals(await send(schema, value), sent, name);
  }
});

Deno.test("A row may lack a required `writeOnly` property of zod", async () => {
  const password = z.string().min(8).meta({ writeOnly: true });
  const user = z.object({ name: z.string(), password });
  const tree = z.object({ password, all: z.lazy(() => z.array(tree)) });
  const tagged = z.discriminatedUnion("name", [user.extend({ name: z.literal("Ada") })]);
  const views = z.union([user.extend({ hash: z.string() }), z.object({ name: z.string() })]);
  const cases = [
    ["an object", user, ROW, ADA],
    ["a row that has it", user, { ...ROW, password: "12345678" }, ADA],
    ["a nested list", z.object({ all: z.array(user.nullable()) }), { all: [ROW] }, { all: [ADA] }],
    ["a nullable one", user.extend({ password: password.nullable() }), ROW, ADA],
    ["a transform", user.transform(() => ({ name: "***" })), ROW, { name: "***" }],
    ["a recursive schema", tree, { all: [{ all: [] }] }, { all: [{ all: [] }] }],
    ["a discriminated union", tagged, ROW, ADA],
    ["a union", z.union([z.string(), user]), ROW, ADA],
    ["an alternative that fits as it is", views, ROW, ADA],
    ["another missing property", user, {}, 500],
  ];
  for (const [name, schema, value, sent] of cases) {
    assertEquals(await send(schema, value), sent, name);
  }
});

Deno.test("The error for a `Date` in place of a text names its path and the remedy", async () => {
  for (const at of [z.string(), z.iso.datetime()]) {
    let logged;
    const responses = { 200: z.array(z.object({ at })) };
    await new App({ logError: (error) => logged = error })
      .get("/", validate({ responses }, (c) => c.json([{ at: new Date(0) }])))
      .request("/");
    assertMatch(logged.message, /at "0\.at".*toISOString\(\)/);
  }
});
