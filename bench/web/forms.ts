/** The CPU time of a form with 50 rows, beside Hono with the query-string parser qs and zod. */
import { cpuUsage } from "node:process";
import { assertEquals } from "@std/assert";
import { Hono } from "npm:hono@4.13.19";
import qs from "npm:qs@6.17.2";
import { z } from "npm:zod@4.6.7";
import { App, validate } from "../../web/mod.ts";

const Line = z.object({ sku: z.string(), qty: z.coerce.number(), price: z.coerce.number() });
const Order = z.object({ customer: z.string(), lines: z.array(Line) });

const fields = new URLSearchParams({ customer: "Ada" });
for (let row = 0; row < 50; row++) {
  const line = { sku: `SKU ${row}`, qty: String(row), price: "19.99" };
  for (const [key, value] of Object.entries(line)) fields.set(`lines[${row}][${key}]`, value);
}
const headers = { "content-type": "application/x-www-form-urlencoded" };
const init = { method: "POST", headers, body: fields.toString() };

const apps = [
  new App().post("/", validate({ form: Order }, (c, { form }) => c.json(form))),
  new Hono().post(
    "/",
    async (c) => c.json(Order.parse(qs.parse(await c.req.text(), { arrayLimit: 100 }))),
  ),
];
const send = async (at: number) =>
  await (await apps[at]!.fetch(new Request("http://localhost/", init))).text();
assertEquals(await send(0), await send(1));

const TURNS = 21;
const REQUESTS = 200;
const timesUs: number[][] = [[], []];
for (let turn = 0; turn < TURNS; turn++) {
  for (const at of apps.keys()) {
    const start = cpuUsage();
    for (let count = 0; count < REQUESTS; count++) await send(at);
    const { user, system } = cpuUsage(start);
    timesUs[at]!.push((user + system) / REQUESTS);
  }
}

const [ours = 0, theirs = 0] = timesUs.map((times) => times.sort((a, b) => a - b)[TURNS >> 1]!);
console.log(`Median: ${ours.toFixed(0)} µs, and ${theirs.toFixed(0)} µs with qs`);
console.log(`Ratio: ${(ours / theirs).toFixed(2)}`);
