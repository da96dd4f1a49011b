// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { type } from "npm:arktype@3.0.7";
import * as Schema from "npm:effect@4.2.3/Schema";
import * as v from "npm:valibot@1.6.0";
import * as yup from "npm:yup@1.7.1";
import * as mini from "npm:zod@4.6.7/mini";
import { z as z3 } from "npm:zod@4.6.7/v3";
import { z } from "npm:zod@4.6.7";
import { App, validate } from "../mod.ts";
import { openApi } from "../openapi.ts";

const textOrStatus = (response) => response.ok ? response.text() : response.status;

Deno.test("The body can be read after `validate()` has read its form", async () => {
  const handler = validate({ form: (form) => form }, async (c) => c.text(await c.req.text()));
  const init = { method: "POST", body: new URLSearchParams({ a: "1" }) };
  const actual = await textOrStatus(
    await new App({ logError() {} }).post("/", handler).request("/", init),
  );
  assertEquals(actual, "a=1");
});

/** Sends a form whose one input is empty, and returns the kind of value that the handler gets. */
async function emptyInput(isFile, schema) {
  const handler = validate(
    { form: z.object({ a: schema }) },
    (c, { form }) => c.text(typeof form.a),
  );
  const head = `Content-Disposition: form-data; name="a"${isFile ? '; filename=""' : ""}`;
  const response = await new App().post("/", handler).request("/", {
    method: "POST",
    headers: { "content-type": "multipart/form-data; boundary=b" },
    body: `--b\r\n${head}\r\n\r\n\r\n--b--\r\n`,
  });
  return await textOrStatus(response);
}

Deno.test("A schema runs once, and gets an empty input only if it takes text or any value", async () => {
  let runs = 0;
  const counted = z.any().refine(() => ++runs).optional();
  const ifChosen = z.preprocess((file) => file.size ? file : undefined, z.file().optional());
  const actual = [
    await emptyInput(true, z.file().mime(["image/png"]).optional()),
    await emptyInput(true, z.file().optional()),
    await emptyInput(false, z.email().optional()),
    await emptyInput(false, z.string().min(1).optional()),
    await emptyInput(true, ifChosen),
    [await emptyInput(true, counted), runs],
  ];
  assertEquals(actual, ["undefined", "undefined", "undefined", "undefined", "undefined", [
    "object",
    1,
  ]]);
});

Deno.test("An empty input passes for neither a number nor a file", async () => {
  assertEquals([
    await emptyInput(false, z.string().optional()),
    await emptyInput(false, z.coerce.number().optional()),
    await emptyInput(true, z.file()),
    await emptyInput(false, z.email()),
  ], ["string", "undefined", 400, 400]);
});

Deno.test("OpenAPI describes an upload as binary, and only in a multipart form", () => {
  const form = z.object({ photo: z.instanceof(File) });
  const app = new App().post("/", validate({ form }, (c) => c.text("")));

  const { content } = openApi(app, { title: "Photos", version: "1" }).paths["/"].post.requestBody;
  const actual = Object.fromEntries(
    Object.entries(content).map(([type, { schema }]) => [type, schema.properties.photo.format]),
  );
  assertEquals(actual, { "multipart/form-data": "binary" });
});

Deno.test("An empty input is absent if it is piped into an optional format", async () => {
  const piped = (schema) => emptyInput(false, z.string().trim().pipe(schema).optional());
  const filled = z.string().transform((text) => text || "a@example.com").pipe(z.email());
  assertEquals([
    await piped(z.email()),
    await piped(z.enum(["a"])),
    await piped(z.email().or(z.literal(""))),
    await piped(z.string()),
    await emptyInput(false, filled.optional()),
  ], ["undefined", "undefined", "string", "string", "string"]);
});

/** Returns the JSON of what a handler gets for a form, a query or a JSON text, or the status. */
async function receive(route, text) {
  const handler = validate(route, (c, { form, query, json }) => c.json(form ?? query ?? json));
  const init = { method: "POST", body: route.json ? text : new URLSearchParams(text) };
  const response = await new App().post("/", handler).request(
    route.query ? `/?${text}` : "/",
    init,
  );
  return response.ok ? await response.json() : response.status;
}

const toStandard = (fields) => Schema.toStandardSchemaV1(Schema.Struct(fields));
const effect = (fields) => Schema.toStandardJSONSchemaV1(toStandard(fields));

Deno.test("An empty input is absent wherever an optional field would refuse it", async () => {
  const schemas = {
    "zod's length()": z.object({ a: z.string().length(5).optional() }),
    "zod's refine()": z.object({ a: z.string().refine((text) => text !== "").optional() }),
    "zod's coercion": z.object({ a: z.string().pipe(z.coerce.number()).optional() }),
    "zod/mini": mini.object({ a: mini.optional(mini.string().check(mini.minLength(3))) }),
    "zod 3": z3.object({ a: z3.string().min(3).optional() }),
    "Valibot's minLength()": v.object({ a: v.optional(v.pipe(v.string(), v.minLength(3))) }),
    "Valibot's toNumber()": v.object({ a: v.optional(v.pipe(v.string(), v.toNumber())) }),
    "ArkType's URL": type({ "a?": "string.url" }),
    "ArkType's date": type({ "a?": "string.date" }),
  };
  for (const [name, schema] of Object.entries(schemas)) {
    assertEquals(await receive({ form: schema }, "a="), {}, name);
    assertEquals(await receive({ query: schema }, "a="), {}, name);
  }

  const form = z.object({ nick: z.string().min(3).optional(), bio: z.string().optional() });
  assertEquals(await receive({ form }, "nick=&bio="), { bio: "" });
  assertEquals(await receive({ form: z.object({ a: z.coerce.number() }) }, "a=+"), 400);
});

Deno.test("`omitEmpty` wins over `null`, unless the field is required", async () => {
  const schema = z.object({ a: z.string().nullish(), b: z.string().nullable() });
  for (const part of ["form", "query"]) {
    assertEquals(await receive({ [part]: schema, omitEmpty: true }, "a=&b="), { b: null });
  }
});

Deno.test("A time without an offset is read in `timeZone` or refused, whoever parses it", async () => {
  const schemas = {
    "zod's coercion": z.object({ at: z.coerce.date() }),
    "zod's transform": z.object({ at: z.string().transform((text) => new Date(text)) }),
    Valibot: v.object({ at: v.pipe(v.string(), v.isoDateTime(), v.toDate()) }),
    "ArkType's ISO parser": type({ at: "string.date.iso.parse" }),
    "ArkType's parser": type({ at: "string.date.parse" }),
    Effect: effect({ at: Schema.DateFromString }),
    Yup: yup.object({ at: yup.date() }),
  };
  const bodies = { form: "at=2027-07-01T12:00", json: '{"at":"2027-07-01T12:00"}' };
  for (const [name, schema] of Object.entries(schemas)) {
    for (const [part, body] of Object.entries(bodies)) {
      const placed = await receive({ [part]: schema, timeZone: "Europe/Berlin" }, body);
      assertEquals(placed, { at: "2027-07-01T10:00:00.000Z" }, `${name}, ${part}`);
      assertEquals(await receive({ [part]: schema }, body), 400, `${name}, ${part}`);
    }
  }
});

Deno.test("A box can be unchecked in Effect and Yup, and Effect needs its JSON Schema", async () => {
  const schemas = [
    effect({ a: Schema.optional(Schema.Boolean) }),
    yup.object({ a: yup.boolean().default(true) }),
  ];
  for (const form of schemas) {
    assertEquals(await receive({ form }, "_fields=a"), { a: false });
    assertEquals(await receive({ form, checkboxes: ["a"] }, ""), { a: false });
  }

  const form = toStandard({ a: Schema.Number });
  assertThrows(() => validate({ form }, () => {}), TypeError, "toStandardJSONSchemaV1");
});

Deno.test("A control that sends nothing is read in a record, a union and a radio group", async () => {
  const days = z.enum(["mon", "tue"]);
  const gift = z.discriminatedUnion("isGift", [
    z.object({ isGift: z.literal(true), to: z.string() }),
    z.object({ isGift: z.literal(false), hasBill: z.boolean() }),
  ]);
  const cases = [
    [z.record(days, z.boolean()), "mon=on", { mon: true, tue: false }],
    [z.partialRecord(days, z.boolean()), "mon=on", { mon: true }],
    [gift, "", { isGift: false, hasBill: false }],
    [z.object({ day: days.nullable() }), "", { day: null }],
    [z.object({ note: z.string().nullable() }), "", 400],
    [z.object({ size: z.number().default(5) }).partial(), "", {}],
  ];
  for (const [form, body, expected] of cases) assertEquals(await receive({ form }, body), expected);
});
