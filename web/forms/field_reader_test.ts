// @ts-nocheck: tests need no type annotations
import { assertEquals, assertStringIncludes, assertThrows } from "@std/assert";
import { JsonSchema } from "../../parser/json/mod.ts";
import { App } from "../app.ts";
import { validate } from "../validation/validate.ts";
import { FormState } from "./form_state.ts";

const [TEXT, INTEGER, NUMBER, BOOLEAN] = ["string", "integer", "number", "boolean"]
  .map((type) => ({ type }));
const list = (items) => ({ type: "array", items });
const object = (properties, required = []) => ({ type: "object", properties, required });
const post = (body) => ({ method: "POST", body: new URLSearchParams(body) });

/** Returns what the handler gets, or the errors. */
async function read(schema, body, options = {}) {
  const handler = validate(
    { form: JsonSchema.strict(schema), ...options },
    (c, { form }) => c.json(form),
  );
  const response = await new App().post("/", handler).request("/", post(body));
  const json = await response.json();
  return response.ok ? json : json.errors.map(({ path, message }) => `${path} ${message}`);
}

Deno.test("`validate()` keeps the positions of repeated names, or refuses the form", async () => {
  const order = (qty) => object({ sku: list(TEXT), qty: list(qty) });
  const body = "sku=mug&qty=&sku=pot&qty=5";
  for (const options of [{}, { omitEmpty: true }]) {
    assertEquals(await read(order(INTEGER), body, options), ["qty.0 is required"]);
    assertEquals((await read(order({ type: ["integer", "null"] }), body, options)).qty, [null, 5]);
    assertEquals((await read(order(TEXT), body, options)).qty, ["", "5"]);
  }
  assertEquals(await read(object({ a: list(BOOLEAN) }), "a[2]=on"), { a: [false, false, true] });
  assertEquals(await read(object({ a: list(TEXT) }), "a[99999999]=x"), ["a skips too many items"]);
});

Deno.test("`omitEmpty` moves no value without a schema either", async () => {
  const app = new App()
    .post("/a", async (c) => c.json(await c.req.parseBody({ omitEmpty: true, all: true })))
    .post("/b", validate({ form: (form) => form, omitEmpty: true }, (c, { form }) => c.json(form)));
  for (const path of ["/a", "/b"]) {
    const response = await app.request(path, post("qty=&qty=5&note=&a[0][b]=1"));
    assertEquals(await response.json(), { qty: ["", "5"], "a[0][b]": "1" });
  }
});

Deno.test("`validate()` makes an empty input null where its schema allows that", async () => {
  const schema = object({ title: TEXT, sale: { type: ["integer", "null"] }, age: INTEGER });
  assertEquals(await read(schema, "title=&sale=&age="), { title: "", sale: null });
  assertEquals(await read(schema, "title=&sale=&age=", { omitEmpty: true }), {});
  assertEquals(await read(object({ a: { ...TEXT, format: "email" } }), "a="), {});
});

Deno.test("`validate()` takes what browsers send", async () => {
  const cases = [
    [NUMBER, "a=.5", 0.5],
    [NUMBER, "a=-.5", -0.5],
    [INTEGER, "a=1e3", 1000],
    [BOOLEAN, "a=on", true],
    [BOOLEAN, "a=false&a=true", true],
    [BOOLEAN, "a=0", false],
    [BOOLEAN, "", false],
    [{ enum: [1, 2] }, "a=1", 1],
    [{ enum: [1, "1"] }, "a=1", "1"],
    [TEXT, "a=x%0D%0Ay", "x\ny"],
    [list(TEXT), "", []],
    [list(TEXT), "a[]=x", ["x"]],
  ];
  for (const [a, body, expected] of cases) {
    assertEquals(await read(object({ a }, ["a"]), body), { a: expected }, body);
  }
  for (const text of ["0x10", "1,5", ".", "1e999", "9007199254740993", "1&a=2"]) {
    assertEquals((await read(object({ a: NUMBER }), `a=${text}`)).length, 1, text);
  }
});

Deno.test("`validate()` tells an unchecked box from one that the form lacks", async () => {
  const schema = object({ done: BOOLEAN, tags: list(TEXT), isAdmin: BOOLEAN });
  assertEquals(await read(schema, "_fields=done&_fields=tags"), { done: false, tags: [] });
});

Deno.test("`validate()` reads rows in each notation, and drops the blank ones", async () => {
  const schema = object({ lines: list(object({ sku: TEXT, qty: INTEGER })) });
  const bodies = [
    "lines[0][sku]=mug&lines[1][sku]=pot&lines[1][qty]=5&lines[2][sku]=&lines[2][qty]=",
    "lines[1700000000000].sku=pot&lines[1700000000000].qty=5&lines[9].sku=mug",
    "lines.0.sku=mug&lines.1.sku=pot&lines.1.qty=5",
    "lines[][sku]=mug&lines[][qty]=&lines[][sku]=pot&lines[][qty]=5",
  ];
  for (const body of bodies) {
    assertEquals(
      await read(schema, body),
      { lines: [{ sku: "mug" }, { sku: "pot", qty: 5 }] },
      body,
    );
  }
  assertEquals(await read(schema, "lines[0][qty]=&lines[1][qty]=5"), { lines: [{ qty: 5 }] });
  const removable = object({
    lines: list({ anyOf: [object({ qty: INTEGER }), { type: "null" }] }),
  });
  assertEquals(await read(removable, "lines[0][qty]=&lines[1][qty]=5"), {
    lines: [null, { qty: 5 }],
  });
  assertEquals(await read(schema, "lines[x][qty]=1"), ["lines must have items with numbers"]);
  assertEquals(await read(object({ "a[b]": INTEGER }), "a[b]=1"), { "a[b]": 1 });

  await read(schema, "lines[0][__proto__][isAdmin]=1&__proto__[isAdmin]=1");
  assertEquals({}.isAdmin, undefined);
});

Deno.test("`validate()` limits the nested keys of a form", async () => {
  const form = JsonSchema.strict(object({ a: list(list(TEXT)) }));
  const app = new App().post("/", validate({ form }, (c) => c.text("")));
  const body = `a${".0".repeat(25)}=&`.repeat(2_001);
  assertEquals((await app.request("/", post(body))).status, 413);
});

Deno.test("`validate()` reads the alternative of a union that the form names", async () => {
  const kind = (name, value) => object({ kind: { const: name }, value }, ["kind", "value"]);
  const schema = { oneOf: [kind("text", TEXT), kind("count", INTEGER)] };
  assertEquals(await read(schema, "kind=text&value=1"), { kind: "text", value: "1" });
  assertEquals(await read(schema, "kind=count&value=1"), { kind: "count", value: 1 });
});

Deno.test("`validate()` reads a local time only in the zone that the route names", async () => {
  const schema = object({ at: { ...TEXT, format: "date-time" } });
  const cases = [
    ["2027-07-01T12:00", { at: "2027-07-01T10:00:00.000Z" }],
    ["2027-10-31T02:30", { at: "2027-10-31T00:30:00.000Z" }],
    ["2027-07-01T12:00:00Z", { at: "2027-07-01T12:00:00Z" }],
    ["2027-03-28T02:30", ["at does not exist, since the clocks skip it"]],
  ];
  for (const timeZone of ["Europe/Berlin", () => "Europe/Berlin"]) {
    for (const [at, expected] of cases) {
      assertEquals(await read(schema, { at }, { timeZone }), expected);
    }
  }
  assertEquals((await read(schema, "at=2027-02-30T12:00", { timeZone: "UTC" })).length, 1);
  assertEquals(await read(schema, "at=2027-07-01T12:00"), [
    "at needs an offset, since the route has no timeZone",
  ]);
  assertThrows(() => validate({ timeZone: "Berlin" }, () => {}), TypeError, "Europe/Berlin");
});

const GIFTS = object({
  l: list(object({ gift: BOOLEAN, sku: TEXT, qty: INTEGER }, ["gift", "sku", "qty"])),
});

Deno.test("`validate()` keeps a checkbox in its unnumbered row, or refuses the form", async () => {
  const form = JsonSchema.strict(GIFTS);
  const app = new App().post("/", validate({ form }, (c, { form }) => c.json(form.l)));

  for (const marker of ["", "_fields=l[][gift]", "l[][gift]=false", "l[][gift]=0"]) {
    for (const position of [0, 1, 2]) {
      for (let ticks = 0; ticks < 8; ticks++) {
        const rows = [0, 1, 2].map((qty) => ({ gift: (ticks >> qty) % 2 === 1, sku: "a", qty }));
        const body = rows.flatMap(({ gift, qty }) =>
          ["l[][sku]=a", `l[][qty]=${qty}`].toSpliced(position, 0, marker, gift && "l[][gift]=on")
        ).filter(Boolean).join("&");

        const response = await app.request("/", post(body));
        const mayBeAmbiguous = marker === "" && position !== 1 && ticks !== 0 && ticks !== 7;
        if (response.ok || !mayBeAmbiguous) assertEquals(await response.json(), rows, body);
        else assertStringIncludes(await response.text(), 'number them, as in "l[0][gift]"', body);
      }
    }
  }
  const ambiguous = [
    "l[][sku]=a&l[][qty]=1&l[][gift]=on&l[][sku]=b&l[][qty]=2",
    "l[][gift]=false&l[][gift]=true",
  ];
  for (const body of ambiguous) assertEquals((await app.request("/", post(body))).status, 400);
});

Deno.test("`validate()` keeps a list in its unnumbered row", async () => {
  const schema = object({ l: list(object({ tags: list(TEXT), qty: INTEGER })) });
  for (const name of ["l[][tags]", "l[][tags][]"]) {
    const box = `_fields=${name}`;
    const body = `${box}&${box}&l[][qty]=0&${box}&${name}=a&${box}&${name}=b&l[][qty]=1`;
    assertEquals((await read(schema, body)).l, [{ tags: [], qty: 0 }, {
      tags: ["a", "b"],
      qty: 1,
    }]);
  }
  assertEquals((await read(schema, "l[][qty]=0&l[][qty]=1")).l, [{ qty: 0 }, { qty: 1 }]);
});

Deno.test("`validate()` takes a row for blank despite the hidden `false` of its checkbox", async () => {
  const body = "l[0][sku]=a&l[0][qty]=1&l[0][gift]=false&l[1][sku]=&l[1][qty]=&l[1][gift]=false";
  assertEquals(await read(GIFTS, body), { l: [{ sku: "a", qty: 1, gift: false }] });
  assertEquals((await read(GIFTS, `${body}&l[1][gift]=on`)).length, 1);
  assertEquals((await read(GIFTS, "l[0][sku]=&l[0][qty]=0&l[0][gift]=0")).l.length, 1);

  const removable = object({ l: list({ anyOf: [GIFTS.properties.l.items, { type: "null" }] }) });
  assertEquals((await read(removable, `${body}&l[2][sku]=b&l[2][qty]=2`)).l[1], null);
});

Deno.test("`validate()` moves no choice up to an empty select before it", async () => {
  const schema = object({ answers: list({ enum: ["a", "b"] }) });
  assertEquals(await read(schema, "answers[]=&answers[]=a"), ["answers.0 is required"]);
  assertEquals(await read(schema, "_fields=answers[]&answers[]=a"), { answers: ["a"] });
});

Deno.test("`validate()` names both types of a form to a client that sends another", async () => {
  const app = new App().post("/", validate({ form: (form) => form }, (c) => c.text("")));
  const headers = { "content-type": "application/json" };
  const response = await app.request("/", { method: "POST", headers, body: "{}" });
  assertEquals(response.status, 415);
  assertStringIncludes(await response.text(), "x-www-form-urlencoded nor multipart/form-data");
});

Deno.test("an empty `tags[]` alone, as Rails sends it, clears an optional list", async () => {
  const schema = object({ tags: list({ enum: ["a", "b"] }) });
  assertEquals(await read(schema, "tags[]="), { tags: [] });
  assertEquals(await read(schema, "tags="), {});

  const texts = object({ tags: list(TEXT) });
  assertEquals(await read(texts, "tags[]="), { tags: [] });
  assertEquals(await read(texts, "tags[]=&tags[]="), { tags: ["", ""] });
});

Deno.test("a form that is saved as it was shown keeps a time of the repeated hour", async () => {
  const schema = object({ at: { ...TEXT, format: "date-time" } });
  const cases = [
    ["Europe/Berlin", "2027-10-31T00:30:00.000Z", "datetime-local", "2027-10-31T02:30"],
    ["Europe/Berlin", "2027-10-31T01:30:00.000Z", "text", "2027-10-31T02:30+01:00"],
    ["Europe/Berlin", "2027-10-31T02:00:00.000Z", "datetime-local", "2027-10-31T03:00"],
    ["America/St_Johns", "2027-11-07T04:30:15.000Z", "text", "2027-11-07T01:00:15-03:30"],
  ];
  for (const [timeZone, at, ...shown] of cases) {
    const form = new FormState({ at: new Date(at) }, { timeZone });
    const { type, value } = form.input("at", "datetime-local");
    assertEquals([type, value], shown);
    assertEquals(await read(schema, { at: value }, { timeZone }), { at });
  }
});

Deno.test("`validate()` keeps the default of a box, unless the form is known to have it", async () => {
  const schema = object({
    consent: { ...BOOLEAN, default: true },
    topics: { ...list(TEXT), default: ["news"] },
    size: { ...INTEGER, default: 5 },
    isAdmin: BOOLEAN,
  });
  const declared = { checkboxes: ["consent", "topics"] };
  const unchecked = { consent: false, topics: [], size: 5 };
  assertEquals(await read(schema, ""), { consent: true, topics: ["news"], size: 5 });
  assertEquals(await read(schema, "_fields=consent&_fields=topics"), unchecked);
  assertEquals(await read(schema, "", declared), unchecked);
  assertEquals(await read(schema, "consent=on&topics=a", declared), {
    consent: true,
    topics: ["a"],
    size: 5,
  });
});

Deno.test("`validate()` keeps the default of a group, unless the form is known to have it", async () => {
  const schema = object({ g: { ...object({ mail: BOOLEAN }), default: { mail: true } } });
  assertEquals(await read(schema, ""), { g: { mail: true } });
  assertEquals(await read(schema, "_fields=g[mail]"), { g: { mail: false } });
  assertEquals(await read(schema, "", { checkboxes: ["g[mail]"] }), { g: { mail: false } });
});

Deno.test("`validate()` refuses a hand-written box that nobody could uncheck", async () => {
  const form = JsonSchema.strict(object({ news: { ...BOOLEAN, default: true } }));
  const app = new App().post("/", validate({ form }, (c) => c.text("Saved")));
  const response = await app.request("/", post("news=on"));
  assertEquals(response.status, 400);
  assertStringIncludes((await response.json()).errors[0].message, '"checkboxes"');
  assertEquals(await (await app.request("/", post("news=false&news=on"))).text(), "Saved");
});

Deno.test("`validate()` removes a row by `_destroy`, and a spare one with a select at its preset", async () => {
  const schema = object({ l: list(object({ sku: TEXT, rate: INTEGER }, ["sku", "rate"])) });
  const kept = "l[1][sku]=pot&l[1][rate]=7&_fields=l[1][_destroy]";
  const spare = "l[2][sku]=&_stored:preset:l[2][rate]=19&l[2][rate]=";
  const pot = { sku: "pot", rate: 7 };
  assertEquals(await read(schema, `l[0][sku]=mug&l[0][_destroy]=1&${kept}`), { l: [pot] });
  assertEquals(await read(schema, `${kept}&${spare}19`), { l: [pot] });
  assertEquals(await read(schema, `${kept}&${spare}7`), { l: [pot, { sku: "", rate: 7 }] });
});

Deno.test("`validate()` drops Rails' empty `tags[]` from a required list, and beside named boxes", async () => {
  const schema = object({ tags: list(TEXT) }, ["tags"]);
  assertEquals(await read(schema, "tags[]="), { tags: [] });
  assertEquals(await read(schema, "tags[]=&tags[]=a", { checkboxes: ["tags"] }), { tags: ["a"] });
});

Deno.test("`validate()` reads a `time` input for the format `time` in the route's zone", async () => {
  const schema = object({ at: { ...TEXT, format: "time" } });
  assertEquals(await read(schema, "at=09:30", { timeZone: "Asia/Tokyo" }), {
    at: "09:30:00+09:00",
  });
  assertEquals(await read(schema, "at=09:30"), [
    "at needs an offset, since the route has no timeZone",
  ]);
});

Deno.test("`validate()` leaves out an empty optional text with a least length", async () => {
  assertEquals(await read(object({ nick: { ...TEXT, minLength: 3 } }), "nick="), {});
});

Deno.test("`validate()` takes a multipart form of 900 rows, and marks each wrong one", async () => {
  const body = new FormData();
  for (let row = 0; row < 900; row++) {
    for (const key of ["a", "b", "c", "at"]) body.set(`l[${row}][${key}]`, "2027-07-01T12:00");
  }
  const form = JsonSchema.strict(
    object({ l: list(object({ at: { ...TEXT, format: "date-time" } })) }),
  );
  const route = validate({ form, onInvalid: (c, { errors }) => c.json(errors.length) }, () => {});
  const response = await new App().post("/", route).request("/", { method: "POST", body });
  assertEquals(await response.json(), 900);
});
