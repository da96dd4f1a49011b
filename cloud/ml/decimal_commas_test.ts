// @ts-nocheck: tests need no type annotations
import { assertEquals, assertThrows } from "@std/assert";
import { Table, TableModel } from "./mod.ts";

/** Trains a model that calls a number above 100 large, on a table with decimal commas. */
async function trainOnCommas() {
  const lines = Array.from({ length: 240 }, (_, i) => `${i},5;${i > 100 ? "large" : "small"}`);
  const table = Table.parse(["x;y", ...lines].join("\n"));
  return (await TableModel.train(table, { target: "y" })).model;
}

Deno.test("a model of decimal commas reads `1,234` as 1.234 beside any neighbour", async () => {
  const model = await trainOnCommas();
  const batches = [
    ...["2.345,5", "1.234.567", 999.5].map((x) => [{ x: "1,234" }, { x }]),
    [{ x: "1,234", total: "2,345.5" }],
    Table.parse("x;total\n1,234;2,345.5"),
    [{ x: 1.125 }, { x: "2.345,5" }],
    Table.parse("x,note\n1.125,a", { decimal: "." }),
  ];
  assertEquals(batches.map((batch) => model.predict(batch)[0].value), Array(7).fill("small"));
});

Deno.test("a model of decimal commas refuses a cell with a decimal point, and names the remedy", async () => {
  const model = await trainOnCommas();
  assertThrows(() => model.predict([{ x: "1,234" }, { x: "2.5" }]), Error, "Pass a number");
  assertThrows(() => model.predict(Table.parse("x;note\n1,234;a\n2.5;b")), Error, "--decimal");
});
