import { assert, assertEquals } from "@std/assert";
import { encodeText } from "../../_internal/text_file.ts";
import { assertFails, assertFailsLater, csvOf, customers } from "./_test_data.ts";
import { Table, TableModel } from "./mod.ts";

const ROWS = customers(100), CLEAN = csvOf(ROWS);
const train = async (file, options) =>
  await TableModel.train(Table.parse(file), { target: "churned", rounds: 5, ...options });
const mapCells = (change) => ROWS.map((row, at) => at === 0 ? row : row.map(change));

Deno.test("a table gives the same model however it was saved", async () => {
  const expected = (await train(CLEAN)).model.save();
  const german = mapCells((cell) =>
    cell.replace(".", ",").replace(/^(\d)(\d{3},)/, "$1.$2").replace(
      /^(\d{4})-(..)-(..)/,
      "$3.$2.$1",
    )
  );
  for (
    const [name, file] of Object.entries({
      "semicolons and decimal commas": csvOf(german, ";"),
      "tabs and decimal commas": csvOf(german, "\t"),
      "quotes and currency": csvOf(mapCells((cell, i) => i === 2 ? `"$${cell}"` : `"${cell}"`)),
      "title rows": `Customers, March\nExported today,,,,,\n\n${CLEAN}`,
      "Excel's sep line": `sep=;\n${csvOf(ROWS, ";")}`,
      "a byte order mark and CRLF": new TextEncoder().encode(
        `\ufeff${CLEAN.replaceAll("\n", "\r\n")}`,
      ),
      "dates with slashes": CLEAN.replace(/(\d{4})-(..)-(..)/g, "$2/$3/$1"),
      "names of months": CLEAN.replace(/2023-03-(..)/g, "$1 March 2023"),
      "other spellings": CLEAN.replace("basic", "ＢＡＳＩＣ").replace("plus", "Plus.").replace(
        ".",
        "．",
      ),
      "UTF-16": encodeText(CLEAN, { encoding: "utf-16le", mark: true }),
      "empty rows": CLEAN.replaceAll("yes\n", "yes\n\n,,,,,\n"),
      "NA and padding": csvOf(mapCells((cell) => ` ${cell || "NA"} `)),
      "an index without a name": csvOf(ROWS.map((row, at) => [at || "", ...row])),
    })
  ) assertEquals((await train(file)).model.save().join(), expected.join(), name);
});

Deno.test("a table that is unclear is refused with its line and cause", async () => {
  const refuse = (file, ...parts) => assertFailsLater(() => train(file), "invalid_data", ...parts);
  const withCell = (column, cell) => csvOf(ROWS.with(4, ROWS[4].with(column, cell)));
  await refuse(withCell(2, "twelve"), "line 5", '"twelve" in column "charge"');
  await refuse(withCell(2, "12,5"), "line 5", "6 cells, and this row 7");
  await refuse(withCell(4, "01/02/2024"), "line 5", "unambiguous date");
  await refuse(withCell(1, '"open'), "line 5", "quote");
  await refuse(`${CLEAN}Total,,123456,,,\n`, "line 102", "summary");
  await refuse(CLEAN.replace("months", "Plan"), "two columns");
  await refuse(CLEAN.replace("churned", "churnd"), 'Did you mean "churnd"');
  await refuse(csvOf(ROWS.slice(0, 5)), "needs 20 rows");
  await refuse("\n", "empty");
  assertFails(
    () => Table.parse("a;b\n1,234;x").numbers("a"),
    "invalid_data",
    "line 2",
    "--decimal",
  );
  assertEquals(Table.parse("a;b\n1,234;x", { decimal: "," }).numbers("a"), [1.234]);
  assertEquals(Table.parse("a\n1,5\n2,5").numbers("a"), [1.5, 2.5]);
  assertEquals(Table.parse("a;b\n1,234;0,5").numbers("a"), [1.234]);
  assertEquals(Table.parse("a\n(5)\n−1.5\n12 %\n1e3").numbers("a"), [-5, -1.5, 0.12, 1_000]);
  assertEquals(Table.parse('a,b\n"x ""y""\nz",1\n,2').cells("a"), ['x "y"\nz', ""]);
});

Deno.test("`TableModel` predicts numbers from objects", async () => {
  const records = Array.from(
    { length: 100 },
    (_, i) => ({ big: i % 2 === 0, price: (i % 2 ? 10 : 50) + i % 3 }),
  );
  const { model, report } = await TableModel.train(records, { target: "price" });
  const [{ value }] = TableModel.load(model.save()).predict([{ big: true }]);
  assert(Math.abs(value - 51) < 1, `${value}`);
  assertEquals(report.rows, { training: 70, validation: 10, test: 20, skipped: 0 });
  assert(report.quality[0].model < 1.5 && report.quality[0].baseline > 15);
});

Deno.test("classes that are 64-bit codes keep their digits", async () => {
  const codes = ["1234567890123456788", "1234567890123456789"];
  const rows = Array.from({ length: 200 }, (_, x) => ({ x, code: codes[Number(x >= 100)] }));
  const { model } = await TableModel.train(rows, { target: "code" });
  assertEquals(model.classes, codes);
});
