// @ts-nocheck: tests need no type annotations
/** Strict routes whose response schemas have transforms or conditions, on each release. */
// Needs Deno: it imports the source of earlier releases.
import { join } from "@std/path";
import { type } from "npm:arktype@3.0.7";
import * as v from "npm:valibot@1.6.0";
import { z } from "npm:zod@4.6.7";
import { z as z3 } from "npm:zod@4.6.7/v3";
import { collectWarnings } from "../../../_internal/testing/warnings.ts";
import { acrossReleases, corrected } from "./releases.ts";

/** Returns the body or the status that a route sends, or the error of its definition. */
async function send(release, schema, value, options = {}) {
  const { App, validate } = await release.load("web");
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
async function warnsOf(release, schema, field) {
  const { App, validate } = await release.load("web");
  using warnings = collectWarnings();
  const route = { strict: true, responses: { 200: schema } };
  new App().get("/users/:id", validate(route, (c) => c.json({})));
  return warnings.messages.some((text) => text.includes("GET /users/:id") && text.includes(field));
}

/** Sends the field `x` of each case. */
async function sendFields(release, cases, options) {
  const sent = [];
  for (const [x, value] of cases) {
    const body = await send(release, z.object({ x }), { x: value }, options);
    sent.push(typeof body === "object" ? body.x ?? "absent" : body);
  }
  return sent;
}

/** The option came with 0.5.0, and 0.4.0 always did what `"skip"` does. */
const skipping = ({ version }) => version === "0.4.0" ? {} : { transforms: "skip" };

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
acrossReleases(
  "Without `transforms`, a strict route guesses as it did",
  { now: GUESSED, "0.5.0": GUESSED },
  (release) => sendFields(release, [...OUTPUTS, ...SECRETS]),
);

const UNCHANGED = OUTPUTS.map(([, value]) => value);
acrossReleases(
  '`transforms: "skip"` sends a schema\'s output as it is',
  { now: UNCHANGED, "0.5.0": UNCHANGED, "0.4.0": UNCHANGED },
  (release) => sendFields(release, OUTPUTS, skipping(release)),
);

acrossReleases(
  '`transforms: "run"` masks or refuses each secret',
  { now: [500, 500, 87, false], "0.5.0": [500, 500, 87, false] },
  (release) => sendFields(release, SECRETS, { transforms: "run" }),
);

corrected(
  "A strict route could send a value unmasked, without a warning",
  { now: [true, true, true, true], "0.5.0": [false, false, false, false] },
  async (release) => {
    const warned = [];
    for (const [secret] of SECRETS) {
      warned.push(await warnsOf(release, z.object({ secret }), '"secret"'));
    }
    return warned;
  },
);

const UNCONVERTED = [
  z3.object({ x: z3.string() }),
  z3.object({ x: z3.string().trim() }),
  v.object({ x: v.pipe(v.string(), v.trim()) }),
];
const REFUSAL = "Cannot skip the transforms of a schema that has no JSON Schema";
acrossReleases(
  '`transforms: "skip"` works with zod 3 and with Valibot',
  {
    now: UNCONVERTED.map(() => ({ x: "Ada" })),
    "0.5.0": UNCONVERTED.map(() => REFUSAL),
    "0.4.0": UNCONVERTED.map(() => ({ x: "Ada" })),
  },
  async (release) => {
    const sent = [];
    for (const schema of UNCONVERTED) {
      sent.push(await send(release, schema, { x: "Ada", hash: "secret" }, skipping(release)));
    }
    return sent;
  },
);

const RENAMING = type({ first_name: "string" }).pipe((user) => ({ name: user.first_name }));
const NAMED = { name: "Ada" };
acrossReleases(
  "The output of an ArkType morph that renames members is sent",
  { now: [NAMED, NAMED], "0.5.0": [500, 500], "0.4.0": [NAMED, NAMED] },
  async (release) => [
    await send(release, RENAMING, NAMED),
    await send(release, RENAMING, NAMED, skipping(release)),
  ],
);

acrossReleases(
  "An invalid input of an ArkType morph is not taken for its output",
  { now: 500, "0.5.0": 500 },
  (release) => send(release, RENAMING, { first_name: null, hash: "secret" }),
);

const NARROWED = type({ name: "string", "nick?": "string.trim" }).narrow(() => true);
corrected(
  'With `transforms: "skip"`, a narrowed ArkType object with a morph kept undeclared properties',
  { now: NAMED, "0.5.0": { ...NAMED, hash: "secret" } },
  (release) => send(release, NARROWED, { ...NAMED, hash: "secret" }, { transforms: "skip" }),
);

const ADDRESS = { zip: "12345", country: "US" };

async function addressSchema(release, declared = {}) {
  const { JsonSchema } = await release.load("parser/json");
  return JsonSchema.strict({
    type: "object",
    properties: { zip: { type: "string" }, ...declared },
    if: { properties: { country: { const: "US" } } },
    then: { required: ["zip"] },
  });
}

acrossReleases(
  "A response has no property that only an `if` names",
  { now: { zip: "12345" }, "0.5.0": { zip: "12345" } },
  async (release) => await send(release, await addressSchema(release), ADDRESS),
);

acrossReleases(
  "A response has a property of an `if` that `properties` also declares",
  { now: ADDRESS, "0.5.0": ADDRESS, "0.4.0": ADDRESS },
  async (release) =>
    await send(release, await addressSchema(release, { country: { type: "string" } }), ADDRESS),
);

corrected(
  "A response lost a property that only an `if` names, without a warning",
  { now: true, "0.5.0": false },
  async (release) => await warnsOf(release, await addressSchema(release), '"country"'),
);

/** Each line is a route, and the test reports those that do not compile. */
const ROUTES = {
  input: `validate({ ...route, transforms: "run" }, (c) => c.json({ price: 5 }))`,
  asyncInput: `validate({ ...route, transforms: "run" }, async (c) => c.json({ price: await 5 }))`,
  output: `validate({ ...route, transforms: "run" }, (c) => c.json({ price: "$5" }))`,
  neither: `validate({ ...route, transforms: "run" }, (c) => c.json({ price: true }))`,
  otherStatus: `validate({ ...route, transforms: "run" }, (c) => c.json({ price: 5 }, 201))`,
  skippedInput: `validate({ ...route, transforms: "skip" }, (c) => c.json({ price: 5 }))`,
  skippedOutput: `validate({ ...route, transforms: "skip" }, (c) => c.json({ price: "$5" }))`,
  guessedInput: `validate(route, (c) => c.json({ price: 5 }))`,
  eitherOutput: `validate({ ...route, transforms: mode }, (c) => c.json({ price: "$5" }))`,
  generic: `<Mode extends "run" | "skip">(transforms: Mode) => ` +
    `validate({ ...route, transforms }, (c) => c.json({ price: "$5" }))`,
};
const PRELUDE = [
  `import { type StandardSchema, validate } from "@groundwork/std/web";`,
  `declare const priced: StandardSchema<{ price: number }, { price: string }>;`,
  `declare const mode: "run" | "skip";`,
  `const route = { strict: true, responses: { 200: priced, 204: null } } as const;`,
];
const WRONG = ["neither", "otherStatus", "skippedInput", "guessedInput"];

acrossReleases(
  'With `transforms: "run"`, a handler may also return the type of the schema\'s input',
  { now: WRONG, "0.5.0": ["input", "asyncInput", ...WRONG] },
  async (release) => {
    const folder = await Deno.makeTempDir();
    try {
      const lines = Object.entries(ROUTES).map(([name, code]) => `export const ${name} = ${code};`);
      const file = join(folder, "routes.ts");
      await Deno.writeTextFile(file, [...PRELUDE, ...lines].join("\n"));

      const args = ["check", ...release.flags, file];
      const command = new Deno.Command(Deno.execPath(), { args, env: { NO_COLOR: "1" } });
      const report = new TextDecoder().decode((await command.output()).stderr);
      return Object.keys(ROUTES)
        .filter((_, index) => report.includes(`routes.ts:${PRELUDE.length + index + 1}:`));
    } finally {
      await Deno.remove(folder, { recursive: true });
    }
  },
);
