// @ts-nocheck: tests need no type annotations
/** Strict responses and OpenAPI with the validation libraries themselves. */
import { assertEquals } from "@std/assert";
import { toStandardJsonSchema } from "npm:@valibot/to-json-schema@1.8.1";
import { type } from "npm:arktype@3.0.7";
import * as v from "npm:valibot@1.6.0";
import { z } from "npm:zod@4.6.7";
import * as zodMini from "npm:zod@4.6.7/mini";
import { z as zod3 } from "npm:zod@4.6.7/v3";
import { ifAllowed } from "../../_internal/testing/permissions.ts";
import { App } from "../app.ts";
import { openApi } from "../openapi.ts";
import { validate } from "./validate.ts";

const HASH = { passwordHash: "secret" };
const ROW = { id: 1n, at: new Date(0), friends: [{ name: "Ada", ...HASH }], ...HASH };
const SENT = { id: "1", at: "1970-01-01T00:00:00.000Z", friends: [{ name: "Ada" }] };

const ValibotUser = v.object({
  id: v.bigint(),
  at: v.date(),
  friends: v.array(v.object({ name: v.string() })),
});
const USERS = {
  zod: z.object({ id: z.bigint(), at: z.date(), friends: z.array(z.object({ name: z.string() })) }),
  arktype: type({ id: "bigint", at: "Date", friends: type({ name: "string" }).array() }),
  valibot: toStandardJsonSchema(ValibotUser),
};

async function send(schema, value, options) {
  const handler = validate({ responses: { 200: schema }, ...options }, (c) => c.json(value));
  const response = await new App({ logError() {} }).get("/", handler).request("/");
  return response.ok ? await response.json() : response.status;
}

ifAllowed.test("A strict route sends only what each library's schema declares", async () => {
  for (const [name, schema] of Object.entries({ ...USERS, unconverted: ValibotUser })) {
    assertEquals(await send(schema, ROW), SENT, name);
  }
  assertEquals(await send(ValibotUser, HASH), 500);
});

ifAllowed.test("`openApi()` describes a date and a `bigint` as they are sent", () => {
  const describe = (schema) => {
    const route = validate({ json: schema, responses: { 200: schema } }, () => new Response());
    const { post } = openApi(new App().post("/", route), { title: "T", version: "1" }).paths["/"];
    return [post.requestBody, post.responses[200]]
      .map(({ content }) => content["application/json"].schema);
  };
  const dateTime = { type: "string", format: "date-time" };

  assertEquals(describe(z.coerce.date()), [dateTime, dateTime]);
  for (const [name, schema] of Object.entries(USERS)) {
    for (const { properties } of describe(schema)) {
      assertEquals([properties.at, properties.id.type], [dateTime, "string"], name);
    }
  }
});

ifAllowed.test("A strict route withholds `writeOnly` behind each of zod's wrappers", async () => {
  const secret = z.string().meta({ writeOnly: true });
  const schemas = [
    secret.nullable(),
    secret.nullish(),
    z.string().meta({ id: "Password", writeOnly: true }),
    secret.transform((text) => text.trim()),
    secret.nullable().pipe(z.string()),
    z.union([secret, z.number()]),
  ];
  for (const [index, pw] of schemas.entries()) {
    const schema = z.object({ name: z.string(), pw });
    const sent = await send(schema, { name: "a", pw: "SECRET" });
    assertEquals(sent, { name: "a" }, `case ${index}`);
  }
});

ifAllowed.test("A body that is too deep for a library's recursion gets a 400", async () => {
  const Nested = z.lazy(() => z.array(Nested));
  const app = new App().post("/", validate({ json: Nested }, (c) => c.text("OK")));
  const body = "[".repeat(50_000) + "]".repeat(50_000);
  assertEquals((await app.request("/", { method: "POST", body })).status, 400);
});

ifAllowed.test("An alternative that JSON Schema cannot describe does not leave an object open", async () => {
  const Public = z.object({ id: z.number() });
  const others = [
    ...[
      z.undefined(),
      z.void(),
      z.never(),
      z.nan(),
      z.symbol(),
      z.function(),
      z.literal(undefined),
    ],
    ...[
      z.map(z.string(), z.string()),
      z.set(z.string()),
      z.instanceof(URL),
      z.undefined().optional(),
    ],
  ];
  const schemas = [
    ...others.map((other) => z.union([Public, other])),
    ...["undefined", "Map"].map((other) => type({ id: "number" }).or(other)),
    toStandardJsonSchema(v.union([v.object({ id: v.number() }), v.never()])),
  ];
  for (const [index, schema] of schemas.entries()) {
    assertEquals(await send(schema, { id: 1, ...HASH }), { id: 1 }, `case ${index}`);
  }
  assertEquals(await send(z.union([z.unknown(), Public]), { id: 1, more: 2 }), { id: 1, more: 2 });
});

ifAllowed.test("A later alternative of a library's union does not leave a response open", async () => {
  const Public = z.object({ id: z.number() });
  const others = [z.record(z.string(), z.unknown()), z.looseObject({}), z.unknown()];
  for (const other of others) {
    assertEquals(await send(z.union([Public, other]), { id: 1, ...HASH }), { id: 1 });
  }
});

const UPLOADS = {
  "z.file()": z.object({ photo: z.file().mime(["image/png"]).optional() }),
  "z.instanceof()": z.object({ photo: z.instanceof(File).optional() }),
  arktype: type({ "photo?": "File" }),
  valibot: toStandardJsonSchema(v.object({ photo: v.optional(v.file()) })),
};

for (const [name, form] of Object.entries(UPLOADS)) {
  Deno.test(`an optional upload of ${name} may be left empty, and is described as a file`, async () => {
    const app = new App().post(
      "/",
      validate({ form, omitEmpty: true }, (c, valid) => c.json("photo" in valid.form)),
    );
    const headers = { "content-type": "multipart/form-data; boundary=b" };
    const body =
      '--b\r\nContent-Disposition: form-data; name="photo"; filename=""\r\n\r\n\r\n--b--\r\n';
    assertEquals(await (await app.request("/", { method: "POST", headers, body })).json(), false);

    const { content } = openApi(app, { title: "Photos", version: "1" }).paths["/"].post.requestBody;
    const { type, format } = content["multipart/form-data"].schema.properties.photo;
    assertEquals([type, format], ["string", "binary"]);
  });
}

Deno.test("An unchecked box is false in every library, also if its default is true", async () => {
  const schemas = [
    z.object({ a: z.boolean().default(true), b: z.boolean().optional() }),
    z.object({ a: z.boolean().prefault(() => true) }),
    v.object({ a: v.optional(v.boolean(), true), b: v.optional(v.boolean()) }),
    type({ a: "boolean = true", "b?": "boolean" }),
  ];
  for (const form of schemas) {
    const app = new App().post(
      "/",
      validate({ form, checkboxes: ["a"] }, (c, { form }) => c.json(form)),
    );
    const response = await app.request("/", { method: "POST", body: new URLSearchParams() });
    assertEquals(await response.json(), { a: false }, form["~standard"].vendor);
  }
});

/** Returns what a handler gets for a body, or the status. */
async function received(validators, body) {
  let got;
  const handler = validate(validators, (c, { form, json }) => {
    got = form ?? json;
    return c.text("");
  });
  const init = { method: "POST", body: validators.form ? new URLSearchParams(body) : body };
  const response = await new App().post("/", handler).request("/", init);
  return response.ok ? got : response.status;
}

const CHECKED = z.boolean().default(true);

Deno.test("A box can be unchecked through wrappers, and as a `stringbool()`", async () => {
  const boxes = [
    z.stringbool(),
    z.stringbool().default(true),
    z.stringbool().prefault("yes"),
    z.stringbool({ truthy: ["on"], falsy: ["nein"] }).default(true),
    z.boolean().catch(true),
    CHECKED.nullable(),
    CHECKED.readonly(),
    CHECKED.transform((isChecked) => isChecked),
  ];
  for (const [index, a] of boxes.entries()) {
    const form = z.object({ a });
    assertEquals(await received({ form, checkboxes: ["a"] }, ""), { a: false }, `box ${index}`);
    assertEquals(await received({ form }, "_fields=a"), { a: false }, `box ${index}`);
    assertEquals(await received({ form, checkboxes: ["a"] }, "a=on"), { a: true }, `box ${index}`);
    assertEquals(await received({ form }, "a=false&a=on"), { a: true }, `box ${index}`);
  }
  assertEquals(await received({ form: z.object({ a: z.stringbool().optional() }) }, ""), {});
});

Deno.test("Under `partial()`, a box changes only if the form has it", async () => {
  const form = z.object({
    a: CHECKED,
    tags: z.array(z.string()).default(["x"]),
    group: z.object({ b: CHECKED }).default({ b: true }),
  }).partial();
  assertEquals(await received({ form }, ""), {});
  assertEquals(await received({ form }, "a=on"), { a: true });
  assertEquals(await received({ form }, "_fields=a&_fields=tags&_fields=group[b]"), {
    a: false,
    tags: [],
    group: { b: false },
  });

  const rows = z.object({ l: z.array(z.object({ n: z.string(), a: CHECKED }).partial()) });
  assertEquals(await received({ form: rows }, "l[3][n]=x"), { l: [{ n: "x" }] });
  const frozen = z.object({ a: CHECKED }).partial().readonly();
  assertEquals(await received({ form: frozen }, ""), {});
});

Deno.test("A group's default does not check its boxes again", async () => {
  const schemas = [
    z.object({ g: z.object({ a: CHECKED }).default({ a: true }) }),
    z.object({ g: z.object({ a: z.boolean() }).default({ a: true }) }),
    z.object({ g: z.object({ a: CHECKED }).prefault({}) }),
    v.object({ g: v.optional(v.object({ a: v.boolean() }), { a: true }) }),
    type({ g: type({ a: "boolean" }).default(() => ({ a: true })) }),
  ];
  for (const form of schemas) {
    assertEquals(await received({ form }, "_fields=g[a]"), { g: { a: false } });
  }
});

Deno.test("A 64-bit id in a request keeps its digits, or gets a 400", async () => {
  const id = (schema, digits) => received({ json: z.object({ id: schema }) }, `{"id":${digits}}`);
  // JavaScript writes the second one for 2^60, and a number holds the third one by chance.
  for (const digits of ["9007199254740993", "1152921504606847000", "1300234659376025600"]) {
    for (const schema of [z.bigint(), z.coerce.bigint(), z.unknown()]) {
      assertEquals(await id(schema, digits), { id: BigInt(digits) });
    }
  }
  for (const schema of [z.number(), z.coerce.number()]) {
    assertEquals(await id(schema, "9007199254740993"), 400);
    assertEquals(await received({ form: z.object({ id: schema }) }, "id=9007199254740993"), 400);
    for (const number of [2 ** 60, 1.2345678901234567e20, 1e300, 0.1 + 0.2]) {
      assertEquals(await id(schema, JSON.stringify(number)), { id: number });
    }
  }
});

Deno.test("A schema that converts to a number never rounds a long integer", async () => {
  const id = (schema, json) => received({ json: z.object({ id: schema }) }, `{"id":${json}}`);
  for (const schema of [z.coerce.number(), z.preprocess(Number, z.number())]) {
    assertEquals(await id(schema, '"9007199254740993"'), 400);
    assertEquals(await id(z.array(schema), '["1","-9007199254740993"]'), 400);
    assertEquals(await id(schema, "9007199254740993"), 400);
    assertEquals(await id(schema, '"9007199254740991"'), { id: Number.MAX_SAFE_INTEGER });
    assertEquals(await received({ form: z.object({ id: schema }) }, "id=9007199254740993"), 400);
  }

  const id64 = "9007199254740993";
  const blankAsAbsent = (schema) => z.preprocess((value) => value || undefined, schema);
  assertEquals(await id(blankAsAbsent(z.number()), JSON.stringify(2 ** 60)), { id: 2 ** 60 });
  assertEquals(await id(blankAsAbsent(z.bigint()), id64), { id: BigInt(id64) });
  for (const schema of [z.string(), z.string().or(z.number()), blankAsAbsent(z.string())]) {
    assertEquals(await id(schema, `"${id64}"`), { id: id64 });
  }
  assertEquals(await id(z.literal(id64).or(z.number()), `"${id64}"`), { id: id64 });
});

Deno.test("No transform rounds a long integer on its way to the handler", async () => {
  const number = z.coerce.number();
  const cases = [
    [number, (digits) => ` +${digits} `],
    [z.string().pipe(number), (digits) => digits],
    [z.string().transform(Number), (digits) => `-${digits}`],
    [z.preprocess((text) => text.split(","), z.array(number)), (digits) => `1,${digits}`],
  ];
  for (const [id, write] of cases) {
    for (const [digits, isRefused] of [["9007199254740993", true], ["9007199254740992", false]]) {
      const [schema, sent] = [z.object({ id }), { id: write(digits) }];
      const expected = isRefused ? 400 : schema.parse(sent);
      assertEquals(await received({ json: schema }, JSON.stringify(sent)), expected, sent.id);
      assertEquals(await received({ form: schema }, sent), expected, sent.id);
    }
  }

  const unwrapped = z.preprocess(({ data }) => data, z.object({ id: number }));
  assertEquals(await received({ json: unwrapped }, '{"data":{"id":9007199254740993}}'), 400);
  const round = await received({ form: z.object({ n: z.number() }) }, "n=10000000000000000");
  assertEquals(round, { n: 1e16 });
});

Deno.test("A long integer that stays text passes beside a number or a getter", async () => {
  const json = z.object({ id: z.number(), text: z.string() });
  const post = { id: 1234567890123456800, text: "1234567890123456789" };
  assertEquals(await received({ json }, JSON.stringify(post)), post);

  const lazy = z.string().transform((id) => ({
    id,
    get row() {
      throw new Error("Not loaded");
    },
  }));
  assertEquals((await received({ json: lazy }, `"${post.text}"`)).id, post.text);
});

ifAllowed.test("A public view sends nothing of a private one that the value only nearly fits", async () => {
  const Public = z.object({ id: z.number() });
  const absentMembers = [
    z.string().meta({ writeOnly: true }),
    z.literal("private").default("private"),
  ];
  for (const absent of absentMembers) {
    const Private = Public.extend({ email: z.string(), absent });
    assertEquals(await send(z.union([Public, Private]), { id: 1, email: "a@b" }), { id: 1 });
  }
});

ifAllowed.test("ArkType's index signature declares its members, whatever its keys are", async () => {
  const keySchemas = [
    type("string < 2"),
    type(/^A$/i),
    type("/^[ap]/").and("/a$/"),
    type("/^[ap]/").atMostLength(1),
    type.string.narrow((name, context) => name < "b" || context.mustBe("early")),
  ];
  const a = { name: "Ada" };
  const row = { id: 1, a: { ...a, ...HASH }, ...HASH };
  for (const keys of keySchemas) {
    const People = type.Record(keys, { name: "string" });
    assertEquals(await send(People, row), { a }, keys.expression);
    assertEquals(await send(People.or("null"), row), { a }, keys.expression);
    assertEquals(await send(People.and({ id: "number" }), row), { id: 1, a }, keys.expression);
  }
});

ifAllowed.test("Each item of a tuple is reduced by its own schema, also at the end", async () => {
  const ada = { name: "Ada" };
  for (const rest of ["string[]", "unknown[]"]) {
    const Ending = type(["...", rest, { name: "string" }]);
    assertEquals(await send(Ending, ["x", { ...ada, ...HASH }]), ["x", ada]);
    assertEquals(await send(Ending.or("null"), [{ ...ada, ...HASH }]), [ada]);
  }

  const Single = toStandardJsonSchema(v.tuple([v.object({ name: v.string() })]));
  assertEquals(await send(Single, [{ ...ada, ...HASH }]), [ada]);
  assertEquals(await send(Single, [ada, HASH]), [ada]);
});

ifAllowed.test("ArkType's index signature checks keys that are dates, URLs or JSON", async () => {
  const keys = { date: "2026-01-01", url: "https://example.com/", json: "[]" };
  for (const [keyword, key] of Object.entries(keys)) {
    const Counts = type({ [`[string.${keyword}]`]: "number" });
    assertEquals(await send(Counts.or("null"), { [key]: 1, ...HASH }), { [key]: 1 }, keyword);
  }
});

ifAllowed.test("A required property may be `undefined` where its schema admits that", async () => {
  const schemas = [
    z.object({ id: z.number(), details: z.unknown() }).nullable(),
    z.object({ id: z.number(), details: z.union([z.string(), z.undefined()]) }).nullable(),
    v.object({ id: v.number(), details: v.unknown() }),
    toStandardJsonSchema(v.nullable(v.object({ id: v.number(), details: v.unknown() }))),
  ];
  for (const schema of schemas) {
    assertEquals(await send(schema, { id: 1, details: undefined, ...HASH }), { id: 1 });
  }
});

ifAllowed.test("An object is not sent in the place of a literal", async () => {
  const row = { role: { name: "admin", ...HASH } };
  assertEquals(await send(z.object({ role: z.enum({ user: "user", none: 0 }) }), row), 500);
  assertEquals(await send(toStandardJsonSchema(v.object({ role: v.literal("user") })), row), 500);
});

ifAllowed.test("A union that its library runs tells a string from a date or a `bigint`", async () => {
  for (const { object, union, date, bigint, string, unknown } of [v, zodMini, zod3]) {
    const texts = { zip: "01234", at: "2020-02-03T00:00:00.123456Z" };
    const Texts = object({ zip: union([bigint(), string()]), at: union([date(), string()]) });
    assertEquals(await send(Texts, texts), texts);

    const ada = { id: "12", name: "Ada" };
    const ById = union([object({ id: bigint() }), object({ id: string(), name: string() })]);
    assertEquals(await send(ById, ada), ada);

    const Views = union([object({ name: string(), bio: unknown() }), object({})]);
    assertEquals(await send(Views, { name: "Ada", bio: undefined }), { name: "Ada" });
  }
});

ifAllowed.test("A transformed optional property may be absent from a nullable object", async () => {
  const User = z.object({ id: z.number(), bio: z.string().optional().transform((x) => x?.trim()) });
  assertEquals(await send(User.nullable(), { id: 1, ...HASH }), { id: 1 });
});

ifAllowed.test("zod's alternative is complete with a property that is `undefined`", async () => {
  const User = z.object({ name: z.string(), bio: z.union([z.string(), z.undefined()]) });
  const row = { name: "Ada", bio: undefined, ...HASH };
  for (const other of [z.object({}), z.record(z.string(), z.unknown())]) {
    assertEquals(await send(z.union([User, other]), row), { name: "Ada" });
  }
  assertEquals(await send(z.union([User, z.object({})]), { name: "Ada" }), {});
});

ifAllowed.test("A later alternative does not undo a transform of `zod/mini`", async () => {
  const { looseObject, object, pipe, string, transform, union } = zodMini;
  const Masked = object({ card: pipe(string(), transform((text) => `**${text.slice(-2)}`)) });
  for (const other of [looseObject({}), object({ card: string() })]) {
    const sent = await send(union([Masked, other]), { card: "4212", ...HASH });
    assertEquals(sent, { card: "**12" });
  }
});

ifAllowed.test("Digits with a leading zero are not taken for a `bigint`", async () => {
  const Zip = z.object({ zip: z.union([z.bigint().transform(String), z.string()]) });
  assertEquals(await send(Zip, { zip: "01234" }), { zip: "01234" });
});

ifAllowed.test("An alternative with an `undefined` property gives way to no open or private one", async () => {
  const data = v.union([v.string(), v.undefined()]);
  const row = { data: undefined, error: "No", ...HASH };
  const error = v.string();
  assertEquals(await send(v.union([v.object({ data }), v.looseObject({ error })]), row), {});

  const Loose = v.union([v.looseObject({ data }), v.object({ error })]);
  assertEquals(await send(Loose, row), { error: "No", ...HASH });

  const Public = v.object({ data, error: v.pipe(error, v.trim()) });
  const Views = v.union([Public, v.object({ error, passwordHash: v.string() })]);
  assertEquals(await send(Views, row), { error: "No" });
});

function postJson(app, body, headers = {}) {
  const allHeaders = { "content-type": "application/json", ...headers };
  return app.request("/", { method: "POST", headers: allHeaders, body: JSON.stringify(body) });
}

ifAllowed.test("A request runs zod's own checks without its slower asynchronous entry", async () => {
  const User = z.object({ name: z.string().trim().min(1), tags: z.array(z.email()).default([]) });
  let calls = 0;
  const { safeParseAsync } = User;
  Object.defineProperty(User, "safeParseAsync", {
    value(value) {
      calls++;
      return safeParseAsync(value);
    },
  });
  const app = new App().post("/", validate({ json: User }, (c, { json }) => c.json(json)));

  assertEquals(await (await postJson(app, { name: " Ada " })).json(), { name: "Ada", tags: [] });
  assertEquals((await (await postJson(app, { name: " " })).json()).errors[0].path, "name");
  assertEquals(calls, 0);
});

ifAllowed.test("A request runs an asynchronous step of zod once, wherever it is", async () => {
  let calls = 0;
  const step = () => Promise.resolve(++calls > 0);
  const parts = {
    refine: z.string().refine(step),
    superRefine: z.string().superRefine(step),
    transform: z.string().transform(step),
    custom: z.custom(step),
    lazy: z.lazy(() => z.string().refine(step)),
    property: z.string().check(z.property("length", z.number().refine(step))),
    union: z.union([z.null(), z.string().refine(step).optional()]),
  };
  for (const [name, part] of Object.entries(parts)) {
    const json = z.array(z.record(z.string(), part));
    const app = new App().post("/", validate({ json }, (c) => c.text("ok")));
    calls = 0;
    assertEquals(await (await postJson(app, [{ name: "Ada" }])).text(), "ok", name);
    assertEquals(calls, 1, name);
  }
});

ifAllowed.test("A local time in JSON becomes an instant in each request that has a zone", async () => {
  const options = { json: z.array(z.iso.datetime()), timeZone: (c) => c.req.header("zone") };
  const app = new App().post("/", validate(options, (c, { json }) => c.json(json)));
  const times = ["2026-01-05T09:00"];

  assertEquals((await postJson(app, times)).status, 400);
  const placed = await postJson(app, times, { zone: "Asia/Tokyo" });
  assertEquals(await placed.json(), ["2026-01-05T00:00:00.000Z"]);
});
