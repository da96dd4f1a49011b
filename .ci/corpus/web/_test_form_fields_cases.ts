// @ts-nocheck: tests need no type annotations
/** The types of fields that Conform converts, with schemas of zod, Valibot and ArkType. */
import { parseWithValibot } from "npm:@conform-to/valibot@1.21.3";
import { parseWithZod } from "npm:@conform-to/zod@1.21.3/v4";
import { type } from "npm:arktype@3.0.7";
import * as v from "npm:valibot@1.6.0";
import { z } from "npm:zod@4.6.7";
import { App, validate } from "../../../web/mod.ts";

const REFUSED = "refused";
const ABSENT = "absent";

/** Each type in zod, in Valibot and in ArkType. */
const TYPES = {
  text: [z.string(), v.string(), type("string")],
  "long text": [z.string().min(3), v.pipe(v.string(), v.minLength(3)), type("string >= 3")],
  "email address": [z.email(), v.pipe(v.string(), v.email()), type("string.email")],
  URL: [z.url(), v.pipe(v.string(), v.url()), type("string.url")],
  number: [z.number(), v.number(), type("number")],
  bigint: [z.bigint(), v.bigint(), type("bigint")],
  checkbox: [z.boolean(), v.boolean(), type("boolean")],
  date: [z.date(), v.date(), type("Date")],
  choice: [z.enum(["S", "L"]), v.picklist(["S", "L"]), type("'S' | 'L'")],
  file: [z.file(), v.file(), type("File")],
  "list of numbers": [z.array(z.number()), v.array(v.number()), type("number[]")],
  "list of files": [z.array(z.file()), v.array(v.file()), type("File[]")],
  group: [z.object({ n: z.number() }), v.object({ n: v.number() }), type({ n: "number" })],
  "list of rows": [
    z.array(z.object({ n: z.number() })),
    v.array(v.object({ n: v.number() })),
    type({ n: "number" }).array(),
  ],
};

const KEEPS_EMPTY_TEXT = {
  kind: "harmless",
  reason: 'An empty input is `""` for a string that takes it, so that a user can clear a text. ' +
    "Give the string a least length, or set `omitEmpty`.",
  result: "",
};
const UNCHECKED_IS_FALSE = {
  kind: "harmless",
  reason: "A required boolean is `false`. Write `z.literal(true)` for a box that must be checked.",
  result: false,
};
const NEEDS_ZONE = {
  kind: "protective",
  reason: "A time without an offset is refused, since the user's zone is unknown. Set `timeZone`.",
  result: REFUSED,
};

/** What is sent, as a query string in which `@NAME` is a file, and Conform's value. */
const FIELDS = [
  { kind: "text", sent: "a=Tea", result: "Tea" },
  { kind: "text", sent: "a=", result: REFUSED, difference: KEEPS_EMPTY_TEXT },
  { kind: "text", isOptional: true, sent: "a=", result: ABSENT, difference: KEEPS_EMPTY_TEXT },
  { kind: "long text", isOptional: true, sent: "a=", result: ABSENT },
  { kind: "long text", isOptional: true, sent: "a=x", result: REFUSED },
  { kind: "email address", isOptional: true, sent: "a=", result: ABSENT },
  { kind: "URL", isOptional: true, sent: "a=", result: ABSENT },
  { kind: "number", sent: "a=1.5", result: 1.5 },
  { kind: "number", sent: "a=42+", result: 42 },
  { kind: "number", sent: "a=+", result: REFUSED },
  { kind: "number", sent: "a=", result: REFUSED },
  { kind: "number", isOptional: true, sent: "a=", result: ABSENT },
  { kind: "bigint", sent: "a=9007199254740993", result: "9007199254740993n" },
  { kind: "checkbox", sent: "a=on", result: true },
  { kind: "checkbox", sent: "", result: REFUSED, difference: UNCHECKED_IS_FALSE },
  { kind: "checkbox", isOptional: true, sent: "", result: ABSENT },
  { kind: "date", sent: "a=2027-07-01", result: "2027-07-01T00:00:00.000Z" },
  { kind: "date", sent: "a=2027-07-01T12:00Z", result: "2027-07-01T12:00:00.000Z" },
  { kind: "date", sent: "a=2027-07-01T12:00", result: "a date", difference: NEEDS_ZONE },
  { kind: "date", isOptional: true, sent: "a=", result: ABSENT },
  { kind: "choice", sent: "a=L", result: "L" },
  { kind: "choice", isOptional: true, sent: "a=", result: ABSENT },
  { kind: "file", sent: "a=@a.png", result: "a.png" },
  { kind: "file", sent: "a=@", result: REFUSED },
  { kind: "file", isOptional: true, sent: "a=@", result: ABSENT },
  { kind: "list of numbers", sent: "a=1", result: [1] },
  { kind: "list of numbers", sent: "a=1&a=2", result: [1, 2] },
  { kind: "list of numbers", sent: "", result: [] },
  { kind: "list of files", sent: "a=@a.png&a=@b.png", result: ["a.png", "b.png"] },
  { kind: "list of files", sent: "a=@", result: [] },
  { kind: "group", sent: "a.n=1", result: { n: 1 } },
  { kind: "list of rows", sent: "a[0].n=1&a[1].n=2", result: [{ n: 1 }, { n: 2 }] },
];

/** Conform has no adapter for ArkType, so its value for zod's same type stands in. */
const LIBRARIES = [
  { name: "zod", object: z.object, optional: z.optional },
  { name: "Valibot", object: v.object, optional: v.optional },
  { name: "ArkType", object: type, optional: (schema) => schema.optional() },
];

function createSchema(at, { kind, isOptional }) {
  const { object, optional } = LIBRARIES[at];
  return object({ a: isOptional ? optional(TYPES[kind][at]) : TYPES[kind][at] });
}

/** Writes the body as a browser does, which also sends a file input without a file. */
function createRequest({ sent }) {
  const parts = Array.from(new URLSearchParams(`${sent}&save=1`), ([name, value]) => {
    const isFile = value.startsWith("@");
    const file = isFile ? `; filename="${value.slice(1)}"\r\nContent-Type: image/png` : "";
    const content = isFile ? value.slice(1) : value;
    return `--b\r\nContent-Disposition: form-data; name="${name}"${file}\r\n\r\n${content}\r\n`;
  });
  const headers = { "content-type": "multipart/form-data; boundary=b" };
  const body = `${parts.join("")}--b--\r\n`;
  return new Request("http://localhost/", { method: "POST", headers, body });
}

function toPlain(value) {
  if (value instanceof File) return value.name;
  if (value instanceof Date) return value.toISOString();
  if (typeof value === "bigint") return `${value}n`;
  return Array.isArray(value) ? value.map(toPlain) : value ?? ABSENT;
}

async function readWithConform(at, field) {
  const isValibot = LIBRARIES[at].name === "Valibot";
  const parse = isValibot ? parseWithValibot : parseWithZod;
  const schema = createSchema(isValibot ? at : 0, field);
  const { status, value } = parse(await createRequest(field).formData(), { schema });
  if (status !== "success") return REFUSED;
  // Its instant may depend on the zone of the machine.
  return field.difference === NEEDS_ZONE && value.a instanceof Date ? "a date" : toPlain(value.a);
}

async function read(at, field) {
  const route = validate(
    { form: createSchema(at, field) },
    (c, { form }) => c.json(toPlain(form.a)),
  );
  const response = await new App().post("/", route).fetch(createRequest(field));
  const body = await response.json();
  return response.status === 400 ? REFUSED : body;
}

export const cases = LIBRARIES.flatMap(({ name }, at) =>
  FIELDS.map((field) => ({
    task: `Read ${field.sent ? `\`${field.sent}\`` : "nothing"} as ${name}'s ` +
      `${field.isOptional ? "optional " : ""}${field.kind}`,
    peer: "Conform",
    theirs: () => readWithConform(at, field),
    ours: () => read(at, field),
    result: field.result,
    difference: field.difference,
  }))
);
