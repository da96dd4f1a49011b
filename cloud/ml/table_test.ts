// @ts-nocheck: tests need no type annotations
import { assert, assertEquals, assertThrows } from "@std/assert";
import { readTime } from "./_cells.ts";
import { assertFails, assertFailsLater, csvOf, customers } from "./_test_data.ts";
import { Table, TableModel } from "./mod.ts";
import { Random } from "./random.ts";

const ROWS = customers(100), CLEAN = csvOf(ROWS);
const train = async (file, options) =>
  await TableModel.train(Table.parse(file), { target: "churned", rounds: 5, ...options });
const mapCells = (change) => ROWS.map((row, at) => at === 0 ? row : row.map(change));

Deno.test("a table gives the same model however it was saved", async () => {
  const learntOf = async (file) => {
    const { model, report } = await train(file);
    const columns = model.columns.map(({ decimal: _decimal, dateOrder: _order, ...rest }) => rest);
    return [columns, report, model.predict(Table.parse(CLEAN, { decimal: "." }))];
  };
  const expected = await learntOf(CLEAN);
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
      "spaces around quotes": csvOf(mapCells((cell) => ` "${cell}" `)),
      "empty rows": CLEAN.replaceAll("yes\n", "yes\n\n,,,,,\n"),
      "NA and padding": csvOf(mapCells((cell) => ` ${cell || "NA"} `)),
      "an index without a name": csvOf(ROWS.map((row, at) => [at || "", ...row])),
    })
  ) assertEquals(await learntOf(file), expected, name);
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
  await refuse(Uint8Array.of(0xff, 0xfe, 0x61, 0), "the table: it is not UTF-8");
  await refuse(withCell(5, '"open'), "line 5", "a quote is never closed");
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

Deno.test("`Table.parse()` keeps bare quotes and empty cells, and knows each row's line", () => {
  const table = Table.parse('a\tb\tc\n\n5" nail\t\t="007"\n"x\n\ny"\t1\t2\n\t\t\nz\t3\t4\n');
  assertEquals(table.cells("a"), ['5" nail', "x\n\ny", "z"]);
  assertEquals(table.cells("c"), ["007", "2", "4"]);
  assertEquals(table.lines, [3, 4, 8]);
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

const rowsOf = (count, make) => Array.from({ length: count }, (_, i) => make(i));
const learn = (rows, options) => TableModel.train(rows, { target: "y", rounds: 40, ...options });
const measured = ({ report }, name) => report.quality.find((own) => own.name === name).model;
const valuesOf = ({ model }, rows) =>
  TableModel.load(model.save()).predict(rows).map(({ value }) => value);

Deno.test("categories with few rows are learnt from, however a code is written", async () => {
  const rows = rowsOf(800, (i) => ({ zip: `${10100 + i % 100}.0`, y: "abc"[i % 100 % 3] }));
  const trained = await learn(rows, { categories: ["zip"], rounds: 5 });
  assert(measured(trained, "accuracy") > 0.98);
  const fresh = [{ zip: 10199 }, { zip: "10197.0" }, { zip: 10198 }];
  assertEquals(valuesOf(trained, fresh), ["a", "b", "c"]);
  const flags = await learn(rowsOf(40, (i) => ({ on: i % 2 ? "True" : "False", y: "ab"[i % 2] })));
  assertEquals(valuesOf(flags, [{ on: 0 }, { on: 1 }]), ["a", "b"]);
});

Deno.test("weekdays and hours are learnt from", async () => {
  const rows = rowsOf(500, (i) => {
    const at = new Date(Date.UTC(2024, 0, 1, 5 * i));
    return { at, y: (at.getUTCDay() % 6 ? 10 : 20) + (at.getUTCHours() >= 12 ? 5 : 0) };
  });
  const later = [{ at: "2025-03-02 13:00" }, { at: "2025-03-03 02:00" }];
  assertEquals(valuesOf(await learn(rows), later).map(Math.round), [25, 10]);
});

Deno.test("the words of a text are learnt from", async () => {
  const rows = rowsOf(200, (i) => ({
    text: `Note n${i}: ${i % 2 ? `WIN prize${i % 20}!` : `lunch place${i % 20}?`}`,
    y: i % 2 ? "spam" : "ham",
  }));
  const fresh = [{ text: "you win" }, { text: "Lunch today" }, { text: "prize7" }];
  assertEquals(valuesOf(await learn(rows), fresh), ["spam", "ham", "spam"]);
});

Deno.test("a model warns if it is no better than a guess, also with many categories", async () => {
  const random = new Random(1);
  const rows = rowsOf(600, (i) => ({ city: `c${i % 200}`, y: random.next() < 0.5 }));
  const { report } = await learn(rows);
  assertEquals(report.warnings, ["The model is no better than a constant guess."]);
  assertEquals((await train(CLEAN, { rounds: 20 })).report.warnings, []);
});

Deno.test("times, months, units, versions and placeholders are told apart", async () => {
  const rows = rowsOf(48, (i) => ({
    clock: `${i % 12 + 1}:35 ${i < 24 ? "am" : "PM"}`,
    dotted: `${i % 24}.00.00`,
    month: `${2020 + (i >> 2)}-0${1 + i % 4}`,
    distance: `${i}000 km`,
    version: `1.2.1${i % 3}`,
    size: i % 4 ? i : "Unknown",
    y: i,
  }));
  const { model } = await learn(rows, { rounds: 10, categories: ["size"] });
  const kinds = model.columns.map(({ kind, unit }) => unit ?? kind);
  assertEquals(kinds, ["time", "time", "date", "km", "category", "category"]);
  assertEquals(["12:30 am", "12:30 PM", "1:00:36", "18.30.00"].map(readTime), [
    0.5,
    12.5,
    1.01,
    18.5,
  ]);
  assertFails(() => model.predict([{ ...rows[0], distance: "5 mi" }]), "invalid_data", '"5 mi"');
  assertEquals(Table.parse('"x","y"\n"1",5,6\n"2",7,8\n').numbers("y"), [6, 8]);
});

Deno.test("`missing` and `keep` change the words for a missing cell", async () => {
  const regions = ["NA", "EU", "AS"];
  const rows = rowsOf(
    60,
    (i) => ({ x: i === 5 ? "none" : i, from: regions[i % 3], y: regions[i % 3] }),
  );
  await assertFailsLater(
    () => learn(rows, { keep: ["NA"] }),
    "invalid_data",
    '"none"',
    "--missing",
  );
  await assertFailsLater(
    () => learn(rows, { missing: ["None"] }),
    "invalid_data",
    '"NA"',
    "--keep",
  );
  const { report } = await learn(rows, { missing: ["None", "NA"] });
  assertEquals([report.rows.skipped, report.warnings], [20, []]);
  const trained = await learn(rows, { missing: ["None"], keep: ["NA"] });
  assertEquals(trained.report.warnings, []);
  assertEquals(valuesOf(trained, [{ x: "none", from: "NA" }, { x: "NA", from: "EU" }]), [
    "NA",
    "EU",
  ]);
});

Deno.test("a model of version 2 predicts as it did, and a new one is of version 4", async () => {
  const saved = atob(
    "uAEAAAAAAAB7Il9fbWV0YWRhdGFfXyI6eyJraW5kIjoiVGFibGVNb2RlbCIsInZlcnNpb24iOiIyIiwic2V0dGlu" +
      "Z3MiOiJ7XCJ0YXNrXCI6XCJyZWdyZXNzaW9uXCIsXCJ3aWR0aFwiOjMsXCJzdGFydFwiOls4LjM1NzE0Mjg1NzE0" +
      "Mjg1OF0sXCJ0YXJnZXRcIjpcInlcIixcImNvbHVtbnNcIjpbe1wibmFtZVwiOlwib25cIixcImtpbmRcIjpcImNh" +
      "dGVnb3J5XCIsXCJ2YWx1ZXNcIjpbXCJmYWxzZVwiLFwidHJ1ZVwiXX0se1wibmFtZVwiOlwiZGF5XCIsXCJraW5k" +
      "XCI6XCJkYXRlXCJ9XSxcImNsYXNzZXNcIjpbXX0iLCJncm91bmR3b3JrLmNyYzMyYyIgOiIyNzUzNTg1OTcwIn0s" +
      "InJvb3RzIjp7ImR0eXBlIjoiRjY0Iiwic2hhcGUiOlsxXSwiZGF0YV9vZmZzZXRzIjpbMCw4XX0sIm5vZGVzIjp7" +
      "ImR0eXBlIjoiRjY0Iiwic2hhcGUiOls3LDRdLCJkYXRhX29mZnNldHMiOls4LDIzMl19fQAAAAAAAAAAAAAAAAAA" +
      "8D8AAAAAAADgPwAAAAAAAPA/AAAAAAAAAAAAAAAAAAAAQAAAAACAR9NAAAAAAAAACEAAAAAAAAAAAAAAAAAAAABA" +
      "AAAAACBH00AAAAAAAAAUQAAAAAAAAAAAAAAAAAAA8L8CAAAAAEAbwAAAAAAAAAAAAAAAAAAAAAAAAAAAAADwvwIA" +
      "AAAAAP+/AAAAAAAAAAAAAAAAAAAAAAAAAAAAAPC///////9/AkAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA8L/+////" +
      "/78ZQAAAAAAAAAAAAAAAAAAAAAA=",
  );
  const model = TableModel.load(Uint8Array.from(saved, (letter) => letter.charCodeAt(0)));
  const rows = [{ on: "true", day: "2024-01-28" }, { on: "false", day: "2024-01-11" }];
  assertEquals(model.predict(rows), [{ value: 14.794642857142856 }, { value: 1.5446428571428559 }]);
  const written = new TextDecoder().decode((await train(CLEAN)).model.save());
  assert(written.includes('"version":"4"'));
});

Deno.test("a saved model reads one row as it read its training table", async () => {
  const spellings = {
    "day first": (day, month) => `${day}/${month}/2024`,
    "month first": (day, month) => `${month}/${day}/2024`,
    "decimal comma": (day, month) => day === 3 ? `${month}.000` : `${month}.000,5`,
    "decimal point": (day, month) => day === 3 ? `${month},000` : `${month},000.5`,
  };
  for (const [name, spell] of Object.entries(spellings)) {
    const lines = Array.from({ length: 12 * 28 }, (_, index) => {
      const month = 1 + index % 12;
      return `${spell(1 + Math.floor(index / 12), month)};${100 * month}`;
    });
    const table = Table.parse(["x;sales", ...lines].join("\n"));
    const { model: trained } = await TableModel.train(table, { target: "sales" });
    const model = TableModel.load(trained.save());
    const predict = (...cells) =>
      model.predict(Table.parse(["x;other", ...cells.map((cell) => `${cell};a`)].join("\n")))[0];

    assertEquals(predict(spell(3, 11)), predict(spell(3, 11), spell(25, 11)), name);
    if (name.startsWith("decimal")) continue;
    assertEquals(Math.round(predict(spell(3, 11)).value / 100), 11, name);
    assertThrows(() => predict(spell(3, 11), spell(11, 25)), Error, "as in training");
    assertEquals(predict(spell(11, 25)), predict(spell(25, 11)), name);
    assertThrows(() => predict(spell(25, 25)), Error, "as in training");
  }
});

Deno.test("a model reads an object's strings with its decimal comma, and its numbers as they are", async () => {
  const lines = Array.from({ length: 240 }, (_, i) => `${i * 10},5 km;${i > 60 ? "far" : "near"}`);
  const { model } = await train(["x;y", ...lines].join("\n"), { target: "y" });
  const predict = (...cells) => model.predict(cells.map((x) => ({ x }))).map(({ value }) => value);

  assertEquals(predict("1,234"), ["near"]);
  assertEquals(predict("2,5 km", 1.234, "1.234", 2000.5), ["near", "near", "far", "far"]);
  assertEquals(predict("1.234,5", "1.234.567"), ["far", "far"]);
  assertThrows(() => predict("1,234", "2,345.5"), Error, "is not a number like 1234,5");
});

Deno.test("`Table.parse()` changes nothing inside a quoted cell, whatever is around it", () => {
  const cells = ['Smith, "Bob"', '["x" , "y"]', 'a; "b" ;c', 'x\n  "y" \nz', 'a\t "b"'];
  for (const delimiter of [",", ";", "\t"]) {
    for (const padding of ["", " ", delimiter === "\t" ? "  " : " \t"]) {
      const quote = (cell) => `${padding}"${cell.replaceAll('"', '""')}"${padding}`;
      const rows = [["a", "b"], ...cells.map((cell) => [cell, cell])];
      const table = Table.parse(rows.map((row) => row.map(quote).join(delimiter)).join("\n"));
      assertEquals([table.cells("a"), table.cells("b")], [cells, cells]);
    }
  }
});
