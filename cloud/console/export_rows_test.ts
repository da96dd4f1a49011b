import { assertEquals, assertRejects, assertStringIncludes } from "@std/assert";
import { type ExportFormat, exportRows } from "./export_rows.ts";

/** Returns the file without its first line. */
async function bodyOf(form: ExportFormat, row: readonly unknown[]): Promise<string> {
  const response = await exportRows("rows", form, row.map(() => "a"), ReadableStream.from([[row]]));
  return (await response.text()).replace(/^.*\r\n/, "");
}

Deno.test("`exportRows()` tells NULL from an empty text, and quotes what a reader would change", async () => {
  const row = [null, "", " a", 'b"', "c,d", "e\nf", "g\rh", "i;j", 1.5, Uint8Array.of(255)];
  assertEquals(await bodyOf("csv", row), ',""," a","b""","c,d","e\nf","g\rh",i;j,1.5,ff\r\n');
  assertEquals(await bodyOf("csv", ["i;j"]), '"i;j"\r\n');
});

Deno.test("`exportRows()` quotes the line that would end the data of `COPY`", async () => {
  assertEquals(await bodyOf("csv", ["\\."]), '"\\."\r\n');
});

Deno.test("`exportRows()` names the file as the table", async () => {
  const { headers } = await exportRows('"umsätze_märz"', "csv", [], ReadableStream.from([]));
  assertStringIncludes(headers.get("content-disposition")!, "''ums%C3%A4tze_m%C3%A4rz.csv");
});

Deno.test("`exportRows()` refuses a text that a spreadsheet would cut", async () => {
  await assertRejects(
    () => bodyOf("spreadsheet", ["x".repeat(32_768)]),
    RangeError,
    "download CSV",
  );
});

Deno.test("`exportRows()` gives a workbook's sheet the name that ExcelJS looks for", async () => {
  assertStringIncludes(await bodyOf("spreadsheet", [1]), "xl/worksheets/sheet1.xml");
});
