// @ts-nocheck: tests need no type annotations
/** Chromium saves the edit form of a drawn row, which must then differ only in the changed field. */
import { assertEquals } from "@std/assert";
import { z } from "npm:zod@4.6.7";
import { Random } from "../../_internal/random.ts";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { createElement as h } from "../../web/jsx/mod.ts";
import { App, FormState, serve, validate } from "../../web/mod.ts";
import { safeHtml, TemplateSet } from "../../web/template/mod.ts";
import * as orm from "../mod.ts";

const { bigint, blob, boolean, date, integer, json, numeric, real, text, time, timestamp } = orm;
const executable = findChromium();
const timeZone = "Europe/Berlin";

const input = (type) => (form, name) => h("input", { ...form.input(name, type) });
const textarea = (form, name) => h("textarea", { ...form.field(name) }, form.value(name));
const jsonArea = (form, name) => h("textarea", { ...form.field(name) }, form.json(name));
const checkbox = (form, name) => form.checkbox(name);
const boxes = (form, name) => ["a", "b", "c"].map((choice) => form.checkbox(name, choice));
const radios = (form, name) =>
  [19, 7].map((choice) => h("input", { ...form.input(name, "radio", choice) }));
const select = (choices, multiple) => (form, name) =>
  h(
    "select",
    { ...form.field(name), multiple },
    choices.map((choice) => h("option", { ...form.option(name, choice) })),
  );
const parts = (form, name) =>
  ["[plan]", "[seats]", "[address][city]"].map((key) => input("text")(form, name + key));
const rows = (form, name) =>
  form.rows(name, 1).map((row) => [
    input("number")(form, `${row}[qty]`),
    input("text")(form, `${row}[sku]`),
    checkbox(form, `${row}[_destroy]`),
  ]);
const settings = (form, name) => [
  [1, 2, 3].map((day) => form.checkbox(`${name}[days]`, day)),
  input("number")(form, `${name}[limit]`),
  input("datetime-local")(form, `${name}[at]`),
  input("date")(form, `${name}[since]`),
  select(["S", "L"])(form, `${name}[size]`),
  rows(form, `${name}[lines]`),
];

const templates = new TemplateSet();
templates.add("day", `<input {{.form.input .name "date"}}>`);
const templateDay = (form, name) => safeHtml(templates.render("day", { form, name }));

const Lines = z.array(z.object({ sku: z.string(), qty: z.number(), id: z.number().optional() }));
const Terms = z.object({ seats: z.number().default(14), plan: z.string().optional() });
const RULES = { contact: z.email(), ruledLines: Lines };

const TEXTS = ["Tea", "", ' <"é&=+%> '];
const RATES = ["19.00", "7.00", "0.00", "16.00"];
const LISTS = [[], ["a"], ["c", "a"], ["old", "b"]];
const OBJECTS = [
  { plan: "a", providerId: "cus_1" },
  { plan: "a", seats: 5, address: { city: "Ulm", zip: "89073" } },
  { address: null },
];
const LINES = [[{ sku: "a", qty: 1, id: 9 }, { sku: "", qty: 2 }], [{ sku: "a", qty: 1 }], []];
const SETTINGS = [
  { days: [2, 1], limit: null, at: "2027-07-01T10:00:00Z", since: "2027-07-01T10:00:00Z" },
  { days: [1], limit: 5, size: null, lines: [{ sku: null, qty: null }, ...LINES[0]] },
];
const INSTANTS = [new Date("2027-07-01T10:00:01.5Z"), new Date("2027-10-31T01:30Z")];

const REMOVE_FIRST = [
  "c.parentNode.querySelector('[type=checkbox]').checked = true",
  (old) => old?.slice(1) ?? null,
];
const NEW_DAY = ["c.value = '2027-01-01'", () => new Date("2026-12-31T23:00Z")];

/**
 * Each kind of field: its column, its control, the values that it may hold, and an edit. That is a
 * statement on the first visible control `c`, and the value that it leads to.
 */
const FIELDS = {
  title: [text, input("text"), [...TEXTS, "a\nb"], "c.value = 'New'", () => "New"],
  note: [text, textarea, [...TEXTS, "\na\n", "a\r\nb\nc"], "c.value = 'New'", () => "New"],
  token: [text, input("hidden"), TEXTS],
  apiKey: [text, input("password"), ["k-123"], "c.value = 'k-4'", () => "k-4"],
  code: [text, select(["7", "007"]), ["7", "007", "07", ""], "c.value = '007'", () => "007"],
  count: [integer, input("number"), [0, -7], "c.value = '3'", () => 3],
  serial: [bigint, input("number"), [2n ** 62n + 1n], "c.value = '3'", () => 3n],
  weight: [real, input("number"), [0.1 + 0.2, 1e21], "c.value = '.5'", () => 0.5],
  rate: [() => numeric(5, 2), select([19, 7, 0]), RATES, "c.value = '7'", () => "7.00"],
  duty: [() => numeric(5, 2), radios, RATES, "c.checked = true", () => "19.00"],
  isOn: [boolean, checkbox, [true, false], "c.checked = !c.checked", (old) => !old],
  day: [date, input("date"), ["2027-02-28"], "c.value = '2027-03-01'", () => "2027-03-01"],
  opens: [time, input("time"), ["09:30:00", "09:30:15.123456"]],
  at: [
    timestamp,
    input("datetime-local"),
    INSTANTS,
    "c.value = '2027-01-01T01:00'",
    () => new Date("2027-01-01T00:00Z"),
  ],
  due: [timestamp, input("date"), INSTANTS, ...NEW_DAY],
  sent: [timestamp, templateDay, INSTANTS, ...NEW_DAY],
  billed: [timestamp, input("month"), INSTANTS, "c.value = '2027-01'", NEW_DAY[1]],
  period: [date, input("month"), ["2027-02-28"], "c.value = '2027-03'", () => "2027-03-01"],
  contact: [text, input("email"), ["", " a@b.de"], "c.value = 'c@d.de'", () => "c@d.de"],
  mail: [text, input("email"), ["a@müller.de"]],
  photo: [blob, input("file"), [Uint8Array.of(1, 2)]],
  tags: [
    () => text().array(),
    boxes,
    LISTS,
    "c.checked = !c.checked",
    (old) => old?.includes("a") ? old.filter((tag) => tag !== "a") : [...old ?? [], "a"],
  ],
  roles: [() => text().array(), select(["a", "b", "c"], true), LISTS],
  extras: [json, jsonArea, [...OBJECTS, [1], "1"], "c.value = '{}'", () => ({})],
  meta: [json, parts, OBJECTS, "c.value = 'b'", (old) => ({ ...old, plan: "b" })],
  terms: [() => json().validatedBy(Terms), parts, [{}, { seats: 2 }]],
  lines: [json, rows, LINES, ...REMOVE_FIRST],
  ruledLines: [json, rows, LINES, ...REMOVE_FIRST],
  typedLines: [() => json().validatedBy(Lines), rows, LINES, ...REMOVE_FIRST],
  settings: [json, settings, SETTINGS],
};
const DEFAULTS = { isActive: true, groups: ["reader"] };

/** Draws a table, its row, and the fields that its form has. */
function draw(random) {
  const columns = {
    id: integer().primaryKey(),
    name: text().notNull(),
    isActive: boolean().notNull().default(DEFAULTS.isActive),
    groups: text().array().notNull().default(DEFAULTS.groups),
  };
  const values = {};
  for (const [name, [column, , stored]] of Object.entries(FIELDS)) {
    const isNullable = random.chance(0.7);
    columns[name] = isNullable ? column() : column().notNull();
    values[name] = isNullable && random.chance(0.3) ? null : random.pick(stored);
  }
  const shown = Object.keys(FIELDS).filter(() => random.chance(0.85));
  return { model: orm.table("things", columns), values, shown };
}

function createSite(db, { model, values, shown }) {
  const page = (form, names) =>
    `<meta charset="utf-8"><link rel="icon" href="data:,">` + h(
      "form",
      { method: "post", enctype: "multipart/form-data" },
      input("text")(form, "name"),
      names.map((name) => h("p", { id: name }, FIELDS[name][1](form, name))),
    );
  const added = orm.insertSchema(model, { omit: ["id", ...Object.keys(FIELDS)] });
  const edited = orm.updateSchema(model, { omit: ["id"], rules: RULES });

  return new App()
    .get("/new", (c) => c.html(page(new FormState({ name: "Ada" }), [])))
    .post(
      "/new",
      validate({ form: added }, async (c, { form }) => {
        await db.insert(model).values({ ...values, ...form }).run();
        return c.redirect("/edit", 303);
      }),
    )
    .get("/edit", async (c) => {
      const row = await db.select().from(model).first();
      return c.html(page(new FormState(row, { timeZone }), shown));
    })
    .post(
      "/edit",
      validate({ form: edited, timeZone }, async (c, { form }) => {
        await db.update(model).set(form).all().run();
        return c.text("Saved");
      }),
    );
}

async function submit(page, script = "") {
  await page.evaluate(`{ window.isOld = true; ${script}; document.forms[0].submit(); }`);
  await page.waitFor("!window.isOld && document.readyState === 'complete'");
}

Deno.test("saving an edit form in Chromium changes only what the user changed (seeded)", {
  ignore: executable === undefined,
  // The WebSocket to the browser ends with the browser.
  sanitizeOps: false,
}, async () => {
  let app;
  const options = { port: 0, limits: { headTimeoutMs: 120_000 } };
  await using server = serve(options, (request) => app.fetch(request));
  await using browser = await Chromium.launch(executable);
  const page = await browser.open("about:blank", 800, 600);

  for (const seed of drawSeeds(6)) {
    const random = new Random(seed);
    const drawn = draw(random);
    await using db = orm.open(seed % 2 === 0 ? "sqlite::memory:" : "engine::memory:");
    await db.createTables(drawn.model);
    app = createSite(db, drawn);

    await page.navigate(new URL("/new", server.url).href);
    await submit(page);
    const expected = { ...await db.select().from(drawn.model).first(), ...DEFAULTS };

    let script = "";
    const name = random.pick(drawn.shown);
    const [, , , edit, change] = FIELDS[name];
    if (edit !== undefined && random.chance(0.7)) {
      script = `const c = document.querySelector("#${name} > :not([type=hidden])"); ${edit}`;
      expected[name] = change(expected[name]);
    }
    await submit(page, script);

    assertEquals(await page.evaluate("document.body.textContent"), "Saved", `seed ${seed}`);
    assertEquals(await db.select().from(drawn.model).first(), expected, `seed ${seed}`);
  }
});
