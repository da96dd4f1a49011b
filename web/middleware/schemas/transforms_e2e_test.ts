// @ts-nocheck: tests need no type annotations
/** Puts each way to hide a value into each kind of schema that the libraries' APIs list. */
import { assertEquals, assertThrows } from "@std/assert";
import { toStandardJsonSchema } from "npm:@valibot/to-json-schema@1.8.1";
import { type } from "npm:arktype@3.0.7";
import * as v from "npm:valibot@1.6.0";
import { z } from "npm:zod@4.6.7";
import { z as z3 } from "npm:zod@4.6.7/v3";
import { ifAllowed } from "../../../_internal/testing/permissions.ts";
import { App } from "../../app.ts";
import { openApi } from "../../openapi.ts";
import { validate } from "../validate.ts";

const SECRET = "SECRET1234";
const MASKED = "****1234";
const RUN = { transforms: "run" };
const SKIP = { transforms: "skip" };
const MARK = { writeOnly: true };
/** Marks a holder whose output only a function knows. */
const SHAPELESS = true;
const mask = (text) => `****${text.slice(-4)}`;
const same = (value) => value;
const inList = (value) => [value];
const inObject = (value) => ({ a: value });
const tagged = (value) => ({ tag: "x", a: value });

/** Returns the body or the status that a route sends, or the error of its definition. */
async function send(schema, value, options = {}) {
  const app = new App({ logError() {} });
  try {
    app.get("/", validate({ responses: { 200: schema }, ...options }, (c) => c.json(value)));
  } catch (error) {
    return error.message;
  }

  const response = await app.request("/");
  return response.ok ? await response.json() : response.status;
}

/** `hiders` have a schema and what it sends. `holders` wrap a schema, and its value. */
const ZOD = {
  object: (card) => z.object({ name: z.string(), card }),
  hiders: [
    [z.string().transform(mask), MASKED],
    [z.string().transform((text) => Promise.resolve(mask(text))), MASKED],
    [z.string().length(10).transform(mask).pipe(z.string()), MASKED],
    [z.string().overwrite(mask), MASKED],
    [z.preprocess(mask, z.string()), MASKED],
    [z.codec(z.string(), z.string(), { decode: mask, encode: same }), MASKED],
    [z.literal("none").catch("none"), "none"],
    [z.coerce.boolean(), true],
    [z.string().transform((text) => text.length), 10],
    [z.string().transform(() => undefined).optional()],
    [z.string().meta(MARK).transform(mask)],
  ],
  forbidders: [z.never().optional(), z.undefined(), z.void()],
  holders: [
    ...["optional", "exactOptional", "nullable", "nullish", "nonoptional", "readonly", "promise"]
      .map((name) => [z[name], same]),
    ...["default", "prefault", "catch"].map((name) => [(a) => a[name]({ name: "" }), same]),
    ...["object", "strictObject", "looseObject"].map((name) => [(a) => z[name]({ a }), inObject]),
    ...["record", "partialRecord", "looseRecord"]
      .map((name) => [(a) => z[name](z.string(), a), inObject]),
    ...["union", "xor"].map((name) => [(a) => z[name]([z.number(), a]), same]),
    [(a) => z.object({}).catchall(a), inObject],
    [(a) => z.discriminatedUnion("tag", [z.object({ tag: z.literal("x"), a })]), tagged],
    [(a) => z.object({ tag: z.string() }).and(z.object({ a })), tagged],
    [(a) => z.object({ tag: z.string() }).and(z.preprocess(same, z.object({ a }))), tagged],
    [z.array, inList],
    [(a) => z.tuple([a]), inList],
    [(a) => z.tuple([], a), inList],
    [(a) => z.lazy(() => a), same],
    [(a) => z.preprocess(same, a), same],
    [(a) => a.refine(() => true).brand(), same],
  ],
};

const VALIBOT = {
  object: (card) => v.object({ name: v.string(), card }),
  hiders: [
    [v.pipe(v.string(), v.transform(mask)), MASKED],
    [v.pipe(v.string(), v.transform(mask), v.string()), MASKED],
    [v.pipe(v.string(), v.rawTransform(({ dataset }) => mask(dataset.value))), MASKED],
    [v.fallback(v.literal("none"), "none"), "none"],
    [v.pipe(v.string(), v.metadata(MARK))],
    [v.pipe(v.string(), v.trim(), v.metadata(MARK))],
    [v.optional(v.pipe(v.string(), v.metadata(MARK), v.transform(same), v.string()))],
  ],
  forbidders: [v.optional(v.never()), v.undefined(), v.void()],
  holders: [
    ...["optional", "exactOptional", "nullable", "nullish", "undefinedable"]
      .concat("nonOptional", "nonNullable", "nonNullish").map((name) => [v[name], same]),
    ...["object", "strictObject", "looseObject"].map((name) => [(a) => v[name]({ a }), inObject]),
    ...["tuple", "strictTuple", "looseTuple"].map((name) => [(a) => v[name]([a]), inList]),
    [(a) => v.objectWithRest({}, a), inObject],
    [(a) => v.record(v.string(), a), inObject],
    [(a) => v.tupleWithRest([], a), inList],
    [v.array, inList],
    [(a) => v.union([v.number(), a]), same],
    [(a) => v.variant("tag", [v.object({ tag: v.literal("x"), a })]), tagged],
    [(a) => v.intersect([v.object({ tag: v.string() }), v.object({ a })]), tagged],
    [(a) => v.lazy(() => a), same],
    [(a) => v.pipe(a, v.readonly()), same],
    [(a) => v.pipe(a, v.transform(same)), same, SHAPELESS],
    [(a) => v.fallback(a, { name: "" }), same],
  ],
};

const ARKTYPE = {
  object: (card) => type({ name: "string", "card?": card }),
  hiders: [
    [type("string").pipe(mask), MASKED],
    [type("string == 10").pipe(mask).to("string"), MASKED],
    [type("string").pipe(mask).or("null"), MASKED],
    [type("string").configure(MARK)],
    [type("string").configure(MARK).pipe(same)],
  ],
  forbidders: [type("never"), type("undefined")],
  holders: [
    ...["a", "a?", "[string]", "[/^a/]"].map((key) => [(a) => type({ [key]: a }), inObject]),
    [(a) => a.array(), inList],
    [(a) => type([a]), inList],
    [(a) => type([a.optional()]), inList],
    [(a) => type(["...", "number[]", a]).pipe(same), inList, SHAPELESS],
    [(a) => a.or("null"), same],
    [(a) => a.or(type("string").pipe(same)), same],
    [(a) => type({ tag: "'x'", a }).or({ tag: "'y'" }), tagged],
    [(a) => type({ tag: "string" }).and({ a }), tagged],
    [(a) => a.narrow(() => true), same],
    [(a) => a.pipe((value) => ({ ...value })), same, SHAPELESS],
    [(a) => a.onUndeclaredKey("delete"), same],
  ],
};

const LIBRARIES = {
  zod: ZOD,
  Valibot: VALIBOT,
  "converted Valibot": { ...VALIBOT, finish: toStandardJsonSchema },
  ArkType: ARKTYPE,
};

for (const [name, library] of Object.entries(LIBRARIES)) {
  const { object, hiders, forbidders, holders, finish = same } = library;
  const row = { name: "Ada", card: SECRET, hash: SECRET };

  ifAllowed.test(`A strict route hides what a schema of ${name} hides, in every holder`, async () => {
    const wrong = [];
    for (const [index, [hold, wrap]] of holders.entries()) {
      for (const [hiderIndex, [hider, card]] of hiders.entries()) {
        for (const transforms of [undefined, "run"]) {
          const sent = await send(finish(hold(object(hider))), wrap(row), { transforms });
          const text = JSON.stringify(sent);
          if (text === JSON.stringify(wrap({ name: "Ada", card }))) continue;
          if (transforms === undefined && text.includes("; set transforms")) continue;
          wrong.push(`holder ${index}, hider ${hiderIndex}, ${transforms}: ${text}`);
        }
      }

      // The library refuses such a value, so the route may too.
      for (const forbidder of forbidders) {
        for (const options of [{}, RUN]) {
          const text = JSON.stringify(
            await send(finish(hold(object(forbidder))), wrap(row), options),
          );
          if (text.includes(SECRET)) wrong.push(`holder ${index}, forbidden: ${text}`);
        }
      }
    }
    assertEquals(wrong, []);
  });
}

const ZOD_3 = {
  object: (card) => z3.object({ name: z3.string(), card }),
  hiders: [[z3.string().transform(mask)], [z3.preprocess(mask, z3.string())]],
  holders: [
    ...["optional", "nullable", "nullish", "readonly", "brand"]
      .map((name) => [(a) => a[name](), same]),
    ...["default", "catch"].map((name) => [(a) => a[name]({ name: "" }), same]),
    ...["strip", "strict", "passthrough"]
      .map((name) => [(a) => z3.object({ a })[name](), inObject]),
    [(a) => z3.object({}).catchall(a), inObject],
    [(a) => z3.record(z3.string(), a), inObject],
    [(a) => z3.union([z3.number(), a]), same],
    [(a) => z3.discriminatedUnion("tag", [z3.object({ tag: z3.literal("x"), a })]), tagged],
    [(a) => z3.object({ tag: z3.string() }).and(z3.object({ a })), tagged],
    [(a) => z3.array(a), inList],
    [(a) => z3.tuple([a]), inList],
    [(a) => z3.tuple([]).rest(a), inList],
    [(a) => z3.lazy(() => a), same],
    [(a) => z3.preprocess(same, a), same],
    [(a) => z3.unknown().pipe(a), same],
    [(a) => a.refine(() => true), same],
  ],
};

for (const [name, library] of Object.entries({ ...LIBRARIES, "zod 3": ZOD_3 })) {
  const { object, hiders, holders, finish = same } = library;
  const masked = object(hiders[0][0]);

  ifAllowed.test(`A transform of ${name} is refused, unless \`transforms\` is set`, async () => {
    const wrong = [];
    for (const [index, [hold, wrap]] of holders.entries()) {
      for (const transforms of [undefined, "run", "skip"]) {
        const row = wrap({ name: "Ada", card: SECRET });
        const sent = await send(finish(hold(masked)), row, { transforms });
        const isRefused = String(sent).includes("; set transforms");
        if (isRefused !== (transforms === undefined)) wrong.push(`holder ${index}, ${transforms}`);
      }
    }
    assertEquals(wrong, []);
  });

  ifAllowed.test(`\`"skip"\` runs no transform of ${name}, and leaks nothing`, async () => {
    const wrong = [];
    for (const [index, [hold, wrap, isShapeless]] of holders.entries()) {
      const row = wrap({ name: "Ada", card: "as it is", hash: SECRET });
      const sent = JSON.stringify(await send(finish(hold(masked)), row, { transforms: "skip" }));
      const asksForShape = sent.includes("add one with to()");
      if (isShapeless && (sent === "500" || asksForShape)) continue;
      if (sent === JSON.stringify(wrap({ name: "Ada", card: "as it is" }))) continue;
      wrong.push(`holder ${index}: ${sent}`);
    }
    assertEquals(wrong, []);
  });
}

ifAllowed.test("A narrowed object keeps the output of a member's morph", async () => {
  const schema = type({ data: "string.json.parse" }).narrow(() => true);
  const sent = await send(schema, { data: { a: [1] }, hash: SECRET }, { transforms: "skip" });
  assertEquals(sent, { data: { a: [1] } });
});

ifAllowed.test("The refusal of a transform has each field's path", () => {
  const card = z.object({ number: z.string().transform(mask) });
  const responses = { 200: z.object({ cards: z.array(card), nick: z.string().trim() }) };
  assertThrows(
    () => validate({ responses }, same),
    TypeError,
    'the schema of the 200 response transforms "nick", "cards.*.number"; set transforms',
  );
});

ifAllowed.test('`"skip"` sends a schema\'s output as it is', async () => {
  const cases = [
    [z.string().length(10).transform(mask), MASKED],
    [z.string().transform(Number).catch(0), 5],
    [z.number().transform((cents) => cents / 100), 12.5],
    [z.string().transform((path) => `/files/${path}`), "/files/a"],
    [z.enum(["a", "b"]).transform((code) => code === "a" ? "Active" : "Blocked"), "Active"],
    [z.url().transform((url) => new URL(url).host), "a.example"],
    [z.date().transform((date) => date.toISOString().slice(0, 10)), "2020-01-02"],
    [z.date().catch(new Date(0)), "2020-01-02T00:00:00.000Z"],
    [z.preprocess((value) => value === 1, z.boolean()), true],
    [z.preprocess(JSON.parse, z.object({ a: z.number() })), { a: 1 }],
    [z.coerce.number().nullable(), null],
    [z.stringbool(), false],
    [type("string.json.parse"), { a: 1 }],
    [
      type({ name: "string" }).pipe((user) => ({ ...user, n: 1 })).to({
        name: "string",
        n: "number",
      }),
      { name: "Ada", n: 1 },
    ],
  ];
  for (const [index, [schema, output]] of cases.entries()) {
    assertEquals(await send(schema, output, SKIP), output, `case ${index}`);
  }
});

ifAllowed.test('`"skip"` does not convert, escape or rename an output again', async () => {
  const renamed = z.object({ nick_name: z.string().optional() })
    .transform((row) => ({ nickName: row.nick_name ?? null }))
    .pipe(z.object({ nickName: z.string().nullable() }));
  const priced = z.object({ price: z.int() })
    .transform(({ price }) => ({ price: price / 100 }))
    .pipe(z.object({ price: z.number() }));
  const cases = [
    [z.int().transform((cents) => cents / 100), 19],
    [type("number.integer").pipe((cents) => cents / 100), 19],
    [priced, { price: 19 }],
    [z.number().transform((bytes) => Math.floor(bytes / 1_024)), 488],
    [z.string().transform(encodeURIComponent), "a%20b"],
    [z.string().transform((text) => text.replaceAll("&", "&amp;")), "a&amp;b"],
    [z.string().transform((text) => `$${Number(text).toFixed(2)}`), "$12.50"],
    [renamed, { nickName: "Ada" }],
  ];
  const sent = await Promise.all(cases.map(([schema, output]) => send(schema, output, SKIP)));
  assertEquals(sent, cases.map(([, output]) => output));
});

ifAllowed.test('`"run"` transforms inputs that resemble such outputs', async () => {
  const blanked = z.object({ name: z.string() })
    .transform((user) => ({ ...user, hash: null }))
    .pipe(z.object({ name: z.string(), hash: z.string().nullable() }));
  const cases = [
    [z.number().transform(() => 0), 488, 0],
    [z.number().positive().transform(() => 0), 488, 0],
    [z.number().transform((salary) => Math.floor(salary / 1_000) * 1_000), 488, 0],
    [z.string().transform(mask), "SECRETNaN", "****TNaN"],
    [z.string().transform(encodeURIComponent), "a b", "a%20b"],
    [blanked, { name: "Ada", hash: SECRET }, { name: "Ada", hash: null }],
  ];
  const sent = await Promise.all(cases.map(([schema, input]) => send(schema, input, RUN)));
  assertEquals(sent, cases.map(([, , expected]) => expected));
});

ifAllowed.test("A schema of zod 3 works while zod 4 is loaded", async () => {
  const Named = z3.object({ name: z3.string() });
  const app = new App().get("/", validate({ query: Named }, (c, valid) => c.json(valid.query)));
  assertEquals(await (await app.request("/?name=Ada")).json(), { name: "Ada" });
  assertEquals(await send(Named, { name: "Ada", hash: SECRET }), { name: "Ada" });
});

ifAllowed.test("A transform that a converted schema of Valibot hides is run or refused", async () => {
  const Card = v.object({ card: v.string() });
  const piped = v.pipe(Card, v.transform(({ card }) => ({ card: mask(card) })), Card);
  assertEquals(await send(toStandardJsonSchema(piped), { card: SECRET }), 500);
  assertEquals(await send(toStandardJsonSchema(piped), { card: SECRET }, RUN), { card: MASKED });
});

ifAllowed.test("`transforms` decides what a text is, and needs a strict route", async () => {
  const schema = z.string().transform((text) => btoa(text));
  assertEquals(await send(schema, SECRET, { transforms: "run" }), btoa(SECRET));
  assertEquals(await send(schema, "YQ==", { transforms: "skip" }), "YQ==");

  const lenient = { responses: { 200: schema }, transforms: "run", strict: false };
  assertThrows(() => validate(lenient, same), TypeError, '"transforms" has no effect');
});

ifAllowed.test("A list with a fallback gets a single query parameter as its item", async () => {
  const schemas = [
    z.object({ tag: z.array(z.string()).catch([]) }),
    v.object({ tag: v.fallback(v.array(v.string()), []) }),
  ];
  for (const query of schemas) {
    const app = new App().get("/", validate({ query }, (c, valid) => c.json(valid.query)));
    assertEquals(await (await app.request("/?tag=a")).json(), { tag: ["a"] });
  }
});

ifAllowed.test("`openApi()` describes a schema of Valibot that has a transformation", () => {
  const json = toStandardJsonSchema(v.pipe(v.string(), v.trim(), v.minLength(1)));
  const app = new App().post("/", validate({ json, responses: { 200: json } }, same));
  const { post } = openApi(app, { title: "T", version: "1" }).paths["/"];
  for (const { content } of [post.requestBody, post.responses[200]]) {
    assertEquals(content["application/json"].schema, { type: "string", minLength: 1 });
  }
});

ifAllowed.test("A `ValidationError` has the library's own issue, but does not send it", async () => {
  const query = z.object({ a: z.string().min(1) });
  const app = new App().get("/", validate({ query }, same));
  const { errors } = await (await app.request("/?a=")).json();
  assertEquals(Object.keys(errors[0]), ["in", "path", "message"]);

  app.onError((error, c) => c.json(error.issues[0].original.code, 400));
  assertEquals(await (await app.request("/?a=")).json(), "too_small");
});
