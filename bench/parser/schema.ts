/**
 * `JsonSchema.strict()` beside Zod. Both check a parsed value, and remove its undeclared properties.
 * A call is so short that the machine's speed varies more than theirs, so they take turns in short rounds.
 */
import { z } from "npm:zod@4.6.7";
import { formatTable } from "../../_internal/cli/table.ts";
import { JsonSchema } from "../../parser/json/mod.ts";

const ROUNDS = 61;
const CALLS = 4_000;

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

function nanosecondsOf(schema: { parse(value: unknown): unknown }, value: unknown): number {
  const startMs = performance.now();
  for (let call = 0; call < CALLS; call++) {
    if (schema.parse(value) === undefined) throw new Error("A schema has returned nothing");
  }
  return (performance.now() - startMs) * 1e6 / CALLS;
}

function median(values: number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1]!;
}

const groups = Object.entries(CASES).flatMap(([name, [source, peer, declared]]) => {
  const schema = JsonSchema.strict(source);
  const values = { [name]: declared, [`${name}, undeclared property`]: { ...declared, admin: 1 } };
  return Object.entries(values).map(([title, written]) => {
    const value: unknown = JSON.parse(JSON.stringify(written));
    return { title, schema, peer, value, ours: [] as number[], theirs: [] as number[] };
  });
});

for (let round = 0; round < ROUNDS; round++) {
  for (const { schema, peer, value, ours, theirs } of groups) {
    ours.push(nanosecondsOf(schema, value));
    theirs.push(nanosecondsOf(peer, value));
  }
}

const rows = groups.map(({ title, ours, theirs }) => {
  const ratio = median(ours.map((time, round) => theirs[round]! / time));
  return [title, median(ours).toFixed(0), median(theirs).toFixed(0), ratio.toFixed(2)];
});
console.log(formatTable([["", "groundwork, ns", "zod, ns", "ratio"], ...rows]));
