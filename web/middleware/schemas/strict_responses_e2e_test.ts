// @ts-nocheck: tests need no type annotations
import { assertEquals, assertStringIncludes } from "@std/assert";
import { type } from "npm:arktype@3.0.7";
import { z } from "npm:zod@4.6.7";
import { JsonSchema } from "../../../parser/json/mod.ts";
import { App, validate } from "../../mod.ts";
import * as v from "npm:valibot@1.6.0";
import { z as z3 } from "npm:zod@4.6.7/v3";

/** Returns the body or the status that a route sends, or the error of its definition. */
async function send(schema, value, options = {}) {
  const app = new App({ logError() {} });
  try {
    const route = { responses: { 200: schema }, ...options };
    app.get("/", validate(route, (c) => c.json(value)));
  } catch (error) {
    return error.message;
  }

  const response = await app.request("/");
  return response.ok ? await response.json() : response.status;
}

/** Sends the field `x` of each case. */
async function sendFields(cases, options) {
  const sent = [];
  for (const [x, value] of cases) {
    const body = await send(z.object({ x }), { x: value }, options);
    sent.push(typeof body === "object" ? body.x ?? "absent" : body);
  }
  return sent;
}

const SKIP = { transforms: "skip" };

const LABELS = { a: "Active" };
const OUTPUTS = [
  [z.string().transform((code) => LABELS[code] ?? "Unknown"), "Active"],
  [z.string().transform((code) => LABELS[code]), "Active"],
  [z.codec(z.string(), z.string(), { decode: atob, encode: btoa }), "user"],
  [z.string().transform((text) => btoa(text)), "aWQ6Nw=="],
];
const SECRETS = [
  [z.string().min(8).transform(() => undefined), "hunter2"],
  [z.string().transform((number) => `****${number.slice(-4)}`), 4242424242421234],
  [z.number().transform((salary) => Math.floor(salary / 1_000)), 87_654],
  [z.boolean().transform(() => false), true],
];

Deno.test("A route with `responses` sends only what they declare, unless `strict` is false", async () => {
  const row = { name: "Ada", passwordHash: "secret", pin: "1234" };
  const schemas = [
    z.object({ name: z.string(), pin: z.string().meta({ writeOnly: true }) }),
    z3.object({ name: z3.string() }),
    v.object({ name: v.string() }),
    type({ name: "string" }),
  ];
  for (const schema of schemas) {
    assertEquals(await send(schema, row), { name: "Ada" });
    assertEquals(await send(schema, row, { strict: false }), row);
  }
});

Deno.test("Without `transforms`, a schema with a transform is refused", async () => {
  const price = z.number().transform((cents) => cents / 100);
  for (const [x, value] of [[price, 1999], ...OUTPUTS, ...SECRETS]) {
    assertStringIncludes(await send(z.object({ x }), { x: value }), '"x"; set transforms: "run"');
  }
  assertEquals(await sendFields([[price, 1999]], { transforms: "run" }), [19.99]);
});

Deno.test("A transform that cannot be seen at the definition fails every request", async () => {
  const app = new App({ logError() {} });
  const responses = { 200: z.object({ price: z.lazy(() => price) }) };
  app.get("/", validate({ responses }, (c) => c.json({ price: 1999 })));
  const price = z.number().transform((cents) => cents / 100);
  assertEquals([(await app.request("/")).status, (await app.request("/")).status], [500, 500]);
});

const UNCHANGED = OUTPUTS.map(([, value]) => value);
Deno.test('`transforms: "skip"` sends a schema\'s output as it is', async () => {
  assertEquals(await sendFields(OUTPUTS, SKIP), UNCHANGED);
});

Deno.test('`transforms: "run"` masks or refuses each secret', async () => {
  assertEquals(await sendFields(SECRETS, { transforms: "run" }), [500, 500, 87, false]);
});

const UNCONVERTED = [
  z3.object({ x: z3.string() }),
  z3.object({ x: z3.string().trim() }),
  v.object({ x: v.pipe(v.string(), v.trim()) }),
];
Deno.test('`transforms: "skip"` works with zod 3 and with Valibot', async () => {
  const sent = [];
  for (const schema of UNCONVERTED) {
    sent.push(await send(schema, { x: "Ada", hash: "secret" }, SKIP));
  }
  assertEquals(sent, UNCONVERTED.map(() => ({ x: "Ada" })));
});

const RENAMING = type({ first_name: "string" }).pipe((user) => ({ name: user.first_name }));
const NAMED = { name: "Ada" };
Deno.test("The output of an ArkType morph needs a declared shape", async () => {
  const row = { ...NAMED, hash: "secret" };
  assertStringIncludes(await send(RENAMING, row, SKIP), "add one with to()");
  assertEquals(await send(RENAMING.to({ name: "string" }), row, SKIP), NAMED);
});

Deno.test("An invalid input of an ArkType morph is not taken for its output", async () => {
  const row = { first_name: null, hash: "secret" };
  assertEquals(await send(RENAMING, row, { transforms: "run" }), 500);
});

const NARROWED = type({ name: "string", "nick?": "string.trim" }).narrow(() => true);
Deno.test('With `transforms: "skip"`, a narrowed ArkType object with a morph drops undeclared properties', async () => {
  assertEquals(await send(NARROWED, { ...NAMED, hash: "secret" }, { transforms: "skip" }), NAMED);
});

const ADDRESS = { zip: "12345", country: "US" };

function addressSchema(declared = {}) {
  return JsonSchema.strict({
    type: "object",
    properties: { zip: { type: "string" }, ...declared },
    if: { properties: { country: { const: "US" } } },
    then: { required: ["zip"] },
  });
}

Deno.test("A response has a property of an `if` that `properties` also declares", async () => {
  assertEquals(await send(addressSchema({ country: { type: "string" } }), ADDRESS), ADDRESS);
});

Deno.test("A route refuses a property that only an `if` names", async () => {
  assertStringIncludes(await send(addressSchema(), ADDRESS), '"country" only in an "if"');
});
