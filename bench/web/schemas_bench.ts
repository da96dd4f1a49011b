/** Requests and responses with Zod's schemas beside Hono, and defaults beside Zod, each small and large. */
import "../_optional_variables.ts";
import { JsonSchema } from "../../parser/json/mod.ts";
import { App, validate } from "../../web/mod.ts";
import { addRow, orders, peer } from "../_rows.ts";

const { z } = await peer("zod@4.6.7");
const { Hono } = await peer("hono@4.13.19");
const { validator } = await peer("hono@4.13.19/validator");

// deno-lint-ignore no-explicit-any
type Untyped = any;

const Order = z.object({
  id: z.int(),
  status: z.enum(["open", "paid", "sent"]),
  placed: z.iso.datetime(),
  customer: z.object({ name: z.string().min(1), email: z.email(), tags: z.array(z.string()) }),
  payment: z.object({ kind: z.string(), last4: z.string().optional() }),
  lines: z.array(z.object({ sku: z.string(), qty: z.int().min(1), price: z.number() })),
});
const payment = z.discriminatedUnion("kind", [
  z.object({ kind: z.literal("cash") }),
  z.object({ kind: z.literal("card"), last4: z.string() }),
]);
const KINDS = {
  "plain": Order,
  "with a union": Order.extend({ payment }),
  "with a date": Order.extend({ placed: z.coerce.date() }),
};

function asking(app: Untyped, path: string, init?: RequestInit): () => Promise<string> {
  return async () => {
    const response = await app.fetch(new Request(`http://localhost${path}`, init));
    return await response.text();
  };
}

for (const count of [1, 100]) {
  for (const [kind, schema] of Object.entries(KINDS)) {
    const Orders = z.array(schema);
    const list = Orders.parse(orders(count));
    const ours = new App().get(
      "/",
      validate({ responses: { 200: Orders } }, (c: Untyped) => c.json(list)),
    );
    const theirs = new Hono().get("/", (c: Untyped) => c.json(Orders.parse(list)));
    await addRow(`zod: a response of ${count} orders, ${kind}`, {
      groundwork: asking(ours, "/"),
      hono: asking(theirs, "/"),
    });
  }

  for (const kind of ["with a union", "with a date"] as const) {
    const Orders = z.array(KINDS[kind]);
    const ours = new App().post(
      "/",
      validate({ json: Orders }, (c, { json }: Untyped) => c.json(json.length)),
    );
    const theirs = new Hono().post(
      "/",
      validator("json", (value: unknown) => Orders.parse(value)),
      (c: Untyped) => c.json(c.req.valid("json").length),
    );
    const init = {
      method: "POST",
      body: JSON.stringify(orders(count)),
      headers: { "content-type": "application/json" },
    };
    await addRow(`zod: a body of ${count} orders, ${kind}`, {
      groundwork: asking(ours, "/", init),
      hono: asking(theirs, "/", init),
    });
  }

  const Filled = z.array(
    Order.extend({ note: z.string().default(""), labels: z.array(z.string()).default([]) }),
  );
  const { $schema: _, ...source } = z.toJSONSchema(Filled, { io: "input" });
  const strict = JsonSchema.strict(source);
  const value = orders(count);
  await addRow(`zod: JsonSchema.strict() with defaults, ${count} orders`, {
    groundwork: () => strict.parse(value),
    zod: () => Filled.parse(value),
  });
}

const Search = z.object({
  text: z.string(),
  page: z.coerce.number().int().default(1),
  size: z.coerce.number().int().max(100).default(20),
  order: z.enum(["new", "old"]).optional(),
});
const ours = new App().get(
  "/",
  validate({ query: Search }, (c, { query }: Untyped) => c.json(query)),
);
const theirs = new Hono().get(
  "/",
  validator("query", (value: unknown) => Search.parse(value)),
  (c: Untyped) => c.json(c.req.valid("query")),
);
await addRow("zod: a query", {
  groundwork: asking(ours, "/?text=tea&page=2&order=new"),
  hono: asking(theirs, "/?text=tea&page=2&order=new"),
});
