/** `JsonSchema.strict()` beside Zod. Both check a parsed value, and remove its undeclared properties. */
import "./_optional_variables.ts";
import { z } from "npm:zod@4.6.7";
import { JsonSchema } from "../parser/json/mod.ts";

const text = { type: "string", minLength: 1 } as const;
const integer = { type: "integer" } as const;

function object<const Properties extends object>(properties: Properties) {
  return { type: "object", properties, required: Object.keys(properties) } as const;
}

const note = object({ title: text, tags: { type: "array", items: { type: "string" } } });
const zodNote = z.object({ title: z.string().min(1), tags: z.array(z.string()) });

const line = object({ sku: text, qty: { ...integer, minimum: 1 }, price: { type: "number" } });
const zodLine = z.object({ sku: z.string().min(1), qty: z.int().min(1), price: z.number() });
const order = object({
  id: integer,
  customer: object({ name: text, address: object({ city: text }) }),
  lines: { type: "array", items: line },
});
const zodOrder = z.object({
  id: z.int(),
  customer: z.object({ name: z.string().min(1), address: z.object({ city: z.string().min(1) }) }),
  lines: z.array(zodLine),
});

const KINDS = ["cash", "card", "transfer"] as const;
const payment = { oneOf: KINDS.map((kind) => object({ kind: { const: kind }, total: integer })) };
const zodPaymentOf = (kind: string) => z.object({ kind: z.literal(kind), total: z.int() });
const zodPayment = z.discriminatedUnion("kind", [
  zodPaymentOf("cash"),
  zodPaymentOf("card"),
  zodPaymentOf("transfer"),
]);

const contact = { anyOf: [object({ email: text }), object({ phone: text })] };
const zodContact = z.union([
  z.object({ email: z.string().min(1) }),
  z.object({ phone: z.string().min(1) }),
]);

const lines = Array.from({ length: 5 }, (_, at) => ({ sku: `A${at}`, qty: 1, price: 2.5 }));
const customer = { name: "Ada", address: { city: "London" } };
const CASES: Record<string, [source: object, peer: z.ZodType, value: object]> = {
  "small": [note, zodNote, { title: "tea", tags: ["a", "b"] }],
  "nested": [order, zodOrder, { id: 1, customer, lines }],
  "tagged union": [payment, zodPayment, { kind: "transfer", total: 5 }],
  "union": [contact, zodContact, { phone: "123" }],
};

for (const [name, [source, peer, declared]] of Object.entries(CASES)) {
  const schema = JsonSchema.strict(source);
  const values = { [name]: declared, [`${name}, undeclared property`]: { ...declared, admin: 1 } };
  for (const [group, written] of Object.entries(values)) {
    const value = JSON.parse(JSON.stringify(written));
    Deno.bench("groundwork", { group, baseline: true }, () => void schema.parse(value));
    Deno.bench("zod", { group }, () => void peer.parse(value));
  }
}
