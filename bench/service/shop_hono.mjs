/** The API of `../requests.ts` on Hono and Zod, for Deno. */
import { zValidator } from "@hono/zod-validator";
import { Hono } from "hono";
import * as z from "zod";
import { HOST, PORT } from "./contract.mjs";
import { addReading, findProduct, listOrders, renderStock } from "./shop_sql.mjs";

const Reading = z.object({
  value: z.number(),
  takenAt: z.iso.datetime(),
  details: z.object({ sensor: z.int(), unit: z.string() }),
});

const app = new Hono();
app.get("/products/:id", async (c) => c.json(await findProduct(Number(c.req.param("id")))));
app.get("/orders", async (c) => c.json(await listOrders()));
app.get("/orders/prepared", async (c) => c.json(await listOrders()));
app.post("/readings", zValidator("json", Reading), async (c) => {
  return c.json(await addReading(c.req.valid("json")), 201);
});
app.get("/stock", async (c) => c.html(await renderStock()));
Deno.serve({ hostname: HOST, port: PORT, onListen() {} }, app.fetch);
