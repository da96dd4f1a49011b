// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { type } from "npm:arktype@3.0.7";
import { z } from "npm:zod@4.6.7";
import { collectWarnings } from "../../../_internal/testing/warnings.ts";
import { JsonSchema } from "../../../parser/json/mod.ts";
import { App, validate } from "../../mod.ts";
import * as v from "npm:valibot@1.6.0";
import { z as z3 } from "npm:zod@4.6.7/v3";

/** Returns the body or the status that a route sends, or the error of its definition. */
async function send(schema, value, options = {}) {
  using _warnings = collectWarnings();
  const app = new App({ logError() {} });
  try {
    const route = { strict: true, responses: { 200: schema }, ...options };
    app.get("/", validate(route, (c) => c.json(value)));
  } catch (error) {
    return error.message;
  }

  const response = await app.request("/");
  return response.ok ? await response.json() : response.status;
}

/** Returns whether the definition of a route causes a warning that names it and a field. */
function warnsOf(schema, field) {
  using warnings = collectWarnings();
  const route = { strict: true, responses: { 200: schema } };
  new App().get("/users/:id", validate(route, (c) => c.json({})));
  return warnings.messages.some((text) => text.includes("GET /users/:id") && text.includes(field));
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

const GUESSED = ["Unknown", "absent", "ºÇ«", 500, ...SECRETS.map(([, value]) => value)];
Deno.test("Without `transforms`, a strict route guesses whether a value is an input", async () => {
  assertEquals(await sendFields([...OUTPUTS, ...SECRETS]), GUESSED);
});

const UNCHANGED = OUTPUTS.map(([, value]) => value);
Deno.test('`transforms: "skip"` sends a schema\'s output as it is', async () => {
  assertEquals(await sendFields(OUTPUTS, SKIP), UNCHANGED);
});

Deno.test('`transforms: "run"` masks or refuses each secret', async () => {
  assertEquals(await sendFields(SECRETS, { transforms: "run" }), [500, 500, 87, false]);
});

Deno.test("A strict route warns of each value that it may send unmasked", () => {
  const warned = [];
  for (const [secret] of SECRETS) {
    warned.push(warnsOf(z.object({ secret }), '"secret"'));
  }
  assertEquals(warned, [true, true, true, true]);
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
Deno.test("The output of an ArkType morph that renames members is sent", async () => {
  assertEquals([
    await send(RENAMING, NAMED),
    await send(RENAMING, NAMED, SKIP),
  ], [NAMED, NAMED]);
});

Deno.test("An invalid input of an ArkType morph is not taken for its output", async () => {
  assertEquals(await send(RENAMING, { first_name: null, hash: "secret" }), 500);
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

Deno.test("A response has no property that only an `if` names", async () => {
  assertEquals(await send(addressSchema(), ADDRESS), { zip: "12345" });
});

Deno.test("A response has a property of an `if` that `properties` also declares", async () => {
  assertEquals(await send(addressSchema({ country: { type: "string" } }), ADDRESS), ADDRESS);
});

Deno.test("A route warns of a property that only an `if` names", () => {
  assertEquals(warnsOf(addressSchema(), '"country"'), true);
});
