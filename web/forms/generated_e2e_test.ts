// @ts-nocheck: tests need no type annotations
/** Chromium fills in and sends drawn forms, and the handler must get what was typed. */
import { assertEquals } from "@std/assert";
import { type } from "npm:arktype@3.0.7";
import * as v from "npm:valibot@1.6.0";
import { z } from "npm:zod@4.6.7";
import { z as z3 } from "npm:zod@4.6.7/v3";
import { Random } from "../../_internal/random.ts";
import { Chromium, findChromium } from "../../_internal/testing/browser.ts";
import { RefusalCounter } from "../../_internal/testing/refusals.ts";
import { drawSeeds } from "../../_internal/testing/seeds.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import { createElement as h } from "../jsx/mod.ts";
import { App, serve, TemplateSet, validate, ValidationError } from "../mod.ts";
import { FormState } from "./form_state.ts";

const executable = findChromium();
const timeZone = "America/New_York";

/** Each control, with what a user types into it and what that means. */
const CONTROLS = {
  text: [["Tea"], [' <"é&=+%> '], ["1"], ["on"]],
  textarea: [["\nfirst"], ["a\n\nb\n"], ["</textarea>"]],
  password: [["hunter2"]],
  email: [["ada@example.com"]],
  number: [[".5", 0.5], ["1e3", 1000], ["-7", -7], ["0", 0], ["007", 7]],
  select: [["1", 1], ["2", 2]],
  checkbox: [[true], [false]],
  "datetime-local": [
    ["2027-01-15T09:30", "2027-01-15T14:30:00.000Z"],
    ["2027-07-15T23:59:58.5", "2027-07-16T03:59:58.500Z"],
  ],
  file: [["abc", "file:abc"]],
};
const TEXTS = ["text", "textarea", "password"];

/** A library's schemas for the controls that are more than text, and its ways to combine them. */
const zodLike = (z) => ({
  text: z.string(),
  email: z.string().email(),
  number: z.number(),
  select: z.union([z.literal(1), z.literal(2)]),
  checkbox: z.boolean(),
  "datetime-local": z.date(),
  file: z.file?.(),
  nullable: (schema) => schema.nullable(),
  list: z.array,
  object: (members) =>
    z.object(entries(members, ({ schema, isOptional }) => isOptional ? schema.optional() : schema)),
});
const LIBRARIES = {
  JsonSchema: {
    text: { type: "string" },
    email: { type: "string", format: "email" },
    number: { type: "number" },
    select: { enum: [1, 2] },
    checkbox: { type: "boolean" },
    "datetime-local": { type: "string", format: "date-time" },
    file: { type: "string", format: "binary" },
    nullable: (schema) => ({ anyOf: [schema, { type: "null" }] }),
    list: (items) => ({ type: "array", items }),
    object: (members) => ({
      type: "object",
      properties: entries(members, ({ schema }) => schema),
      required: Object.keys(members).filter((name) => !members[name].isOptional),
    }),
    finish: (schema) => JsonSchema.strict(schema),
  },
  zod: zodLike(z),
  "zod 3": zodLike(z3),
  Valibot: {
    text: v.string(),
    email: v.pipe(v.string(), v.email()),
    number: v.number(),
    select: v.picklist([1, 2]),
    checkbox: v.boolean(),
    "datetime-local": v.date(),
    file: v.file(),
    nullable: v.nullable,
    list: v.array,
    object: (members) =>
      v.object(
        entries(members, ({ schema, isOptional }) => isOptional ? v.optional(schema) : schema),
      ),
  },
  ArkType: {
    text: type("string"),
    email: type("string.email"),
    number: type("number"),
    select: type("1 | 2"),
    checkbox: type("boolean"),
    "datetime-local": type("Date"),
    file: type("File"),
    nullable: (schema) => schema.or("null"),
    list: (schema) => schema.array(),
    object: (members) =>
      type(entries(members, ({ schema, isOptional }) => isOptional ? schema.optional() : schema)),
  },
};

function entries(object, map) {
  return Object.fromEntries(Object.entries(object).map(([name, value]) => [name, map(value)]));
}

/** A drawn form: its schema, its controls, and the value and the errors that it must give. */
class Case {
  controls = [];
  refused = [];

  constructor(seed) {
    const names = Object.keys(LIBRARIES);
    this.random = new Random(seed);
    this.libraryName = names[seed % names.length];
    this.library = LIBRARIES[this.libraryName];
    this.hasMistakes = this.random.chance(0.3);
    this.isTemplate = this.random.chance(0.5);
    this.isMultipart = this.random.chance(0.5);

    const members = {};
    this.expected = {};
    for (let index = 0; index < 16; index++) {
      const name = `f${index}`;
      const [member, value] = this.random.pick([this.single, this.single, this.repeated, this.rows])
        .call(this, name);
      members[name] = member;
      if (value !== undefined) this.expected[name] = value;
    }
    const schema = this.library.object(members);
    this.schema = this.library.finish?.(schema) ?? schema;
  }

  member({ isItem = false, without = [] } = {}) {
    const kinds = Object.keys(CONTROLS).filter((kind) =>
      !without.includes(kind) && (kind !== "file" || (this.isMultipart && this.library.file))
    );
    const kind = this.random.pick(kinds);
    const isNullable = this.random.chance(0.4);
    const base = this.library[kind] ?? this.library.text;
    const schema = isNullable ? this.library.nullable(base) : base;
    return { kind, schema, isNullable, isOptional: !isItem && this.random.chance(0.4) };
  }

  /** Adds a control, and returns the value that it stands for. */
  fill({ kind, isNullable, isOptional }, name, { shownAs = name, mayBeEmpty = true } = {}) {
    const isText = TEXTS.includes(kind);
    const takesEmpty = isNullable || isOptional || isText;
    const isEmpty = mayBeEmpty && kind !== "checkbox" && (takesEmpty || this.hasMistakes) &&
      this.random.chance(0.4);
    const [typed, value = typed] = isEmpty ? [""] : this.random.pick(CONTROLS[kind]);
    this.controls.push({ kind, name, shownAs, typed });
    if (!isEmpty) return value;

    if (!takesEmpty) this.refused.push(shownAs);
    if (kind === "file" && isOptional) return undefined;
    return isNullable ? null : isText ? "" : undefined;
  }

  single(name) {
    const member = this.member();
    return [member, this.fill(member, name)];
  }

  repeated(name) {
    const item = this.member({ isItem: true, without: ["checkbox", "file"] });
    const sentAs = this.random.pick([name, `${name}[]`]);
    const values = Array.from(
      { length: 1 + this.random.below(3) },
      (_, index) => this.fill(item, sentAs, { shownAs: `${name}[${index}]` }),
    );
    return [{ schema: this.library.list(item.schema) }, values];
  }

  rows(name) {
    const members = {
      a: this.member({ without: ["checkbox"] }),
      b: this.member(),
      c: this.member(),
    };
    const step = this.random.pick([1, 10]);
    const rows = Array.from({ length: this.random.below(4) }, (_, index) =>
      Object.fromEntries(
        Object.entries(members).flatMap(([key, member]) => {
          const value = this.fill(member, `${name}[${index * step}][${key}]`, {
            mayBeEmpty: key !== "a",
          });
          return value === undefined ? [] : [[key, value]];
        }),
      ));
    return [{ schema: this.library.list(this.library.object(members)) }, rows];
  }
}

function jsxControl(form, { kind, name, shownAs }) {
  if (kind === "checkbox") return form.checkbox(name);
  if (kind === "textarea") {
    return h("textarea", { ...form.field(shownAs), name }, form.value(shownAs));
  }
  if (kind !== "select") return h("input", { ...form.input(shownAs, kind), name });

  const options = ["", 1, 2].map((choice) => h("option", { ...form.option(shownAs, choice) }));
  return h("select", { ...form.field(shownAs), name }, options);
}

/** Of two attributes with one name, a browser takes the first. */
const templates = new TemplateSet();
templates.add(
  "controls",
  `{{range $c := .controls}}
    {{if eq .kind "checkbox"}}{{$.form.checkbox .name}}
    {{else if eq .kind "textarea"}}
      <textarea name="{{.name}}" {{$.form.field .shownAs}}>{{$.form.value .shownAs}}</textarea>
    {{else if eq .kind "select"}}<select name="{{.name}}" {{$.form.field .shownAs}}>
      {{range $.choices}}<option {{$.form.option $c.shownAs .}}></option>{{end}}</select>
    {{else}}<input name="{{.name}}" {{$.form.input .shownAs .kind}}>{{end}}
  {{end}}`,
);

function pageOf({ controls, isTemplate, isMultipart }, form) {
  const html = isTemplate
    ? templates.render("controls", { controls, form, choices: ["", 1, 2] })
    : controls.map((control) => jsxControl(form, control)).join("");
  const enctype = isMultipart ? 'enctype="multipart/form-data"' : "";
  return `<link rel="icon" href="data:,"><form method="post" ${enctype}>${html}</form>`;
}

async function comparable(value) {
  if (value instanceof File) return `file:${await value.text()}`;
  if (value instanceof Date) return value.toISOString();
  if (Array.isArray(value)) return await Promise.all(value.map(comparable));
  if (typeof value !== "object" || value === null) return value;
  return Object.fromEntries(await comparable(Object.entries(value)));
}

/** The handler refuses each form too, so that a valid one is also shown again. */
function siteOf(drawn, received) {
  const onInvalid = async (c, form) => {
    received.fields.push(await comparable([...await c.req.formData()]));
    return c.html(pageOf(drawn, form));
  };
  return new App()
    .get("/", (c) => c.html(pageOf(drawn, new FormState())))
    .post(
      "/",
      validate({ form: drawn.schema, timeZone, onInvalid }, async (_c, { form }) => {
        received.values.push(await comparable(form));
        throw new ValidationError([{ in: "form", path: "", message: "Try again" }]);
      }),
    );
}

const CONTROLS_IN_PAGE = `[...document.forms[0].elements].filter(({ type }) => type !== "hidden")`;

/** Types into the controls that have an entry, and sends the form. */
async function send(page, typed) {
  await page.evaluate(`window.isOld = true;
    ${CONTROLS_IN_PAGE}.forEach((control, index) => {
      const typed = ${JSON.stringify(typed)}[index];
      if (typed === null || typed === "") return;
      if (control.type === "checkbox") control.checked = typed;
      else if (control.type !== "file") control.value = typed;
      else {
        const transfer = new DataTransfer();
        transfer.items.add(new File([typed], "a.txt"));
        control.files = transfer.files;
      }
    });
    document.forms[0].submit();`);
  await page.waitFor("!window.isOld");
}

Deno.test("a handler gets what was typed in Chromium, also from a refused form (seeded)", {
  ignore: executable === undefined,
  // The WebSocket to the browser ends with the browser.
  sanitizeOps: false,
}, async () => {
  let app;
  const options = { port: 0, limits: { headTimeoutMs: 120_000 } };
  await using server = serve(options, (request) => app.fetch(request));
  await using browser = await Chromium.launch(executable);
  const page = await browser.open("about:blank", 800, 600);
  const inputs = new RefusalCounter("inputs of forms");

  for (const seed of drawSeeds(5)) {
    const drawn = new Case(seed);
    const { controls, refused } = drawn;
    const about = `seed ${seed}, ${drawn.libraryName}`;
    const received = { values: [], fields: [] };
    app = siteOf(drawn, received);

    await page.navigate(server.url);
    await send(page, controls.map(({ typed }) => typed));
    assertEquals(received.values, refused.length > 0 ? [] : [drawn.expected], about);

    const shown = await page.evaluate(`${CONTROLS_IN_PAGE}.map((c) => [c.ariaInvalid, c.value])`);
    const marked = controls.filter((_, index) => shown[index][0] === "true");
    assertEquals(marked.map(({ shownAs }) => shownAs), refused, about);
    for (const control of controls) inputs.count({ isRefused: marked.includes(control) });

    // Only passwords and files have to be given again.
    const isSecret = ({ kind }) => kind === "password" || kind === "file";
    assertEquals(
      controls.filter((one, index) => isSecret(one) && shown[index][1] !== ""),
      [],
      about,
    );
    await send(page, controls.map((control) => isSecret(control) ? control.typed : null));
    assertEquals([received.fields.length, received.fields[1]], [2, received.fields[0]], about);
  }
  inputs.check(0);
});
