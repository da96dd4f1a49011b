// @ts-nocheck: tests need no type annotations
import { assertEquals } from "@std/assert";
import { Table, TableModel } from "./mod.ts";

/** Trains a model that calls a number above 100 large, on a table with decimal commas. */
async function trainOnCommas() {
  const lines = Array.from({ length: 240 }, (_, i) => `${i},5;${i > 100 ? "large" : "small"}`);
  const table = Table.parse(["x;y", ...lines].join("\n"));
  return (await TableModel.train(table, { target: "y" })).model;
}

Deno.test("a model of decimal commas reads `1,234` as 1234 in a batch with decimal points", async () => {
  const model = await trainOnCommas();
  const batches = [
    ...["2,345.5", "1,234,567", "999.5"].map((x) => [{ x: "1,234" }, { x }]),
    [{ x: "1,234", total: "2,345.5" }],
    Table.parse("x;note\n1,234;a\n2,345.5;b"),
  ];
  assertEquals(batches.map((batch) => model.predict(batch)[0].value), Array(5).fill("large"));
});

Deno.test("a model of decimal commas reads a program's `1.125` as it is, in any batch", async () => {
  const model = await trainOnCommas();
  const batches = [
    ...[["1.125"], ["1.125", "1.5"], ["1.125", 2]].map((values) => values.map((x) => ({ x }))),
    Table.parse("x,note\n1.125,a"),
  ];
  const values = batches.flatMap((rows) => model.predict(rows).map(({ value }) => value));
  assertEquals(values, Array(6).fill("small"));
});
