/** The CPU time of a list of 1,000 rows with a zod response schema, beside Hono with `parse()`. */
import { cpuUsage } from "node:process";
import { assertEquals } from "@std/assert";
import { Hono } from "npm:hono@4.13.19";
import { z } from "npm:zod@4.6.7";
import { App, validate } from "../../web/mod.ts";

const Users = z.array(z.object({ name: z.string(), tags: z.array(z.string()) }));
const users = Array.from(
  { length: 1_000 },
  (_, id) => ({ name: `User ${id}`, tags: ["a", "b"], id }),
);
const apps = [
  new App().get("/", validate({ responses: { 200: Users } }, (c) => c.json(users))),
  new Hono().get("/", (c) => c.json(Users.parse(users))),
];
const read = async (at: number) =>
  await (await apps[at]!.fetch(new Request("http://localhost/"))).text();
assertEquals(await read(0), await read(1));

const ratios: number[] = [];
for (let turn = 0; turn < 21; turn++) {
  const times: number[] = [];
  for (const at of apps.keys()) {
    const start = cpuUsage();
    for (let count = 0; count < 100; count++) await read(at);
    const { user, system } = cpuUsage(start);
    times.push(user + system);
  }
  ratios.push(times[0]! / times[1]!);
}
console.log(`Median ratio to Hono: ${ratios.sort((a, b) => a - b)[10]!.toFixed(2)}`);
