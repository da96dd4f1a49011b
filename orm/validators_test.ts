// @ts-nocheck Some calls are wrong on purpose.
import { assertEquals, assertThrows } from "@std/assert";
import { z } from "npm:zod@4.6.7";
import { App } from "../web/mod.ts";
import {
  blob,
  DatabaseError,
  insertSchema,
  integer,
  json,
  numeric,
  table,
  text,
  timestamp,
  updateSchema,
} from "./mod.ts";
import { databaseTest } from "./testdata/databases.ts";

const Layout = z.object({ seats: z.number(), isRound: z.boolean().default(false) });
const rooms = table("rooms", {
  layout: json().validatedBy(Layout).notNull(),
  earlier: json().validatedBy(Layout).array(),
  rate: numeric(24, 4),
  openedAt: timestamp(),
  plan: blob(),
});
const standard = insertSchema(rooms)["~standard"];
const pathsOf = (input: unknown) => standard.validate(input).issues?.map(({ path }) => path);
const TARGET = { target: "draft-2020-12" } as const;

Deno.test("`insertSchema()` and `updateSchema()` run the validator of a JSON column", () => {
  assertEquals(pathsOf({ layout: [] }), [["layout"]]);
  assertEquals(pathsOf({ layout: { seats: "4" }, earlier: [{ seats: 1 }, {}] }), [
    ["layout", "seats"],
    ["earlier", "1", "seats"],
  ]);
  assertEquals(updateSchema(rooms)["~standard"].validate({ layout: { seats: 4, more: 1 } }), {
    value: { layout: { seats: 4, isRound: false } },
  });
});

Deno.test("`validatedBy()` refuses other columns and asynchronous validators", () => {
  assertThrows(() => text().validatedBy(Layout), DatabaseError, "json()");
  const slow = json().validatedBy(Layout.refine(() => Promise.resolve(true)));
  const { validate } = insertSchema(table("slow", { slow }))["~standard"];
  assertThrows(() => validate({ slow: { seats: 1 } }), DatabaseError, "synchronous");
});

Deno.test("`insertSchema()` describes a validator, with its references", () => {
  const Tree = z.object({
    get children() {
      return z.array(Tree);
    },
  });
  const trees = table("trees", { tree: json().validatedBy(Tree) });
  const children = { type: "array", items: { $ref: "#/properties/tree/anyOf/0" } };
  const tree = { type: "object", properties: { children }, required: ["children"] };
  assertEquals(insertSchema(trees)["~standard"].jsonSchema!.input(TARGET).properties, {
    tree: { anyOf: [tree, { type: "null" }] },
  });
});

Deno.test("`insertSchema()` refuses a number whose digits a double may have changed", () => {
  const layout = { seats: 1, isRound: false };
  const rateOf = (text: string) => standard.validate({ layout, rate: JSON.parse(text) });
  for (const text of ["1234567890123.4567", "9007199254740993"]) {
    assertEquals(rateOf(text), {
      issues: [{ message: "must be a string to have more than 15 digits", path: ["rate"] }],
    });
  }
  assertEquals(rateOf("0.30000000000000004"), { value: { layout, rate: "0.3000" } });
  assertEquals(rateOf("1234567890123.5"), { value: { layout, rate: "1234567890123.5000" } });
  assertEquals(rateOf('"1234567890123.4567"'), { value: { layout, rate: "1234567890123.4567" } });
});

Deno.test("`insertSchema()` describes a decimal by a pattern", () => {
  const { properties } = standard.jsonSchema!.input(TARGET) as { properties: { rate: unknown } };
  assertEquals(properties.rate, {
    type: ["string", "null"],
    pattern: "^-?[0-9]{1,20}(\\.[0-9]{1,4})?$",
  });
});

Deno.test("`insertSchema()` takes only a row, and a route can send a row's bytes", async () => {
  const input = { layout: { seats: 1, isRound: true }, openedAt: "2027-03-01T00:00:00Z" };
  const wrong = 42;
  assertEquals([pathsOf(input), pathsOf(wrong)], [undefined, [undefined]]);

  const row = { plan: Uint8Array.of(65) };
  const app = new App().get("/", (c) => c.body(row.plan));
  assertEquals(await (await app.fetch(new Request("http://localhost/"))).text(), "A");
});

databaseTest("A column may be named like a member of `Object.prototype`", async (db) => {
  const cars = table("cars", {
    id: integer().primaryKey(),
    constructor: text(),
    valueOf: text().onUpdateWith(() => "changed"),
  });
  await db.createTables(cars);
  await db.insert(cars).values([{ id: 1 }, { id: 2, constructor: "x", valueOf: "new" }] as never);
  const read = async () =>
    (await db.select().from(cars).orderBy(cars.id).find()).map((row) => Object.values(row));
  assertEquals(await read(), [[1, null, "changed"], [2, "x", "new"]]);

  await db.update(cars).set("constructor", "y").all();
  assertEquals(await read(), [[1, "y", "changed"], [2, "y", "changed"]]);
});

Deno.test("`insertSchema()` makes a decimal of a request's long integer", () => {
  const schema = insertSchema(table("sums", { total: numeric() }));
  assertEquals(schema["~standard"].validate({ total: 9007199254740993n }), {
    value: { total: "9007199254740993" },
  });
});
