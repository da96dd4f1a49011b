/** Valid and invalid values under each way to make a schema, beside Ajv with its formats. */
import "../_optional_variables.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import { addRow, orders, peer } from "../_rows.ts";

const { Ajv2020 } = await peer("ajv@8.21.0/dist/2020.js");
const { default: addFormats } = await peer("ajv-formats@3.0.1");

function object(properties: object, more: object = {}): object {
  return { type: "object", properties, required: Object.keys(properties), ...more };
}

const text = { type: "string", minLength: 1 };
const head = { id: { type: "integer", minimum: 0 }, status: { enum: ["open", "paid", "sent"] } };
const body = {
  placed: { type: "string", format: "date-time" },
  customer: object({
    name: text,
    email: { type: "string", format: "email" },
    tags: { type: "array", items: text, uniqueItems: true },
  }),
  payment: {
    oneOf: [
      object({ kind: { const: "cash" } }),
      object({ kind: { const: "card" }, last4: { type: "string", pattern: "^\\d{4}$" } }),
    ],
  },
  lines: {
    type: "array",
    items: object({ sku: text, qty: { type: "integer", minimum: 1 }, price: { type: "number" } }),
  },
};
const ORDER = object({ ...head, ...body });
const SOURCES: Record<string, object> = {
  "a record": ORDER,
  "a closed record": { ...ORDER, additionalProperties: false },
  "allOf": { allOf: [object(head), object(body)] },
  "unevaluatedProperties": { allOf: [object(head), object(body)], unevaluatedProperties: false },
};

function ajvFor(source: object, validateFormats: boolean): (value: unknown) => boolean {
  return addFormats(new Ajv2020({ strict: false, validateFormats })).compile(source);
}

for (const count of [1, 500]) {
  const value = orders(count);
  for (const [title, items] of Object.entries(SOURCES)) {
    const source = { type: "array", items };
    const [schema, ajv] = [new JsonSchema(source), ajvFor(source, false)];
    await addRow(`schema: ${title}, ${count}`, {
      groundwork: () => schema.isValid(value),
      ajv: () => ajv(value),
    });
  }

  const source = { type: "array", items: ORDER };
  for (const kind of ["typed", "strict"] as const) {
    const [schema, ajv] = [JsonSchema[kind](source), ajvFor(source, true)];
    await addRow(`schema: ${kind}() with formats, ${count}`, {
      groundwork: () => schema.parse(value),
      ajv: () => ajv(value) && value,
    });
  }
}

for (const count of [1, 20]) {
  const source = { type: "array", items: ORDER };
  const value = orders(count).map((order) => ({ ...order, id: -1, status: "lost", placed: 7 }));
  const schema = new JsonSchema(source);
  const ajv = new Ajv2020({ strict: false, validateFormats: false, allErrors: true })
    .compile(source);
  await addRow(`schema: issues, ${count}`, {
    groundwork: () => schema.validate(value).length,
    ajv: () => ajv(value) || ajv.errors.length,
  });
}

interface Tree {
  name: string;
  children: Tree[];
}

function treeOf(depth: number): Tree {
  const children = depth === 0 ? [] : [1, 2, 3].map(() => treeOf(depth - 1));
  return { name: `level ${depth}`, children };
}

const TREE = object({ name: text, children: { type: "array", items: { $ref: "#" } } });
for (const depth of [1, 6]) {
  const [schema, ajv, value] = [new JsonSchema(TREE), ajvFor(TREE, false), treeOf(depth)];
  await addRow(`schema: a tree of depth ${depth}`, {
    groundwork: () => schema.isValid(value),
    ajv: () => ajv(value),
  });
}
