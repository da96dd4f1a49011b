import { assertEquals } from "@std/assert";
import { type ExportFormat, exportRows } from "./export_rows.ts";

/** Returns the file without its first line. */
async function bodyOf(form: ExportFormat, row: readonly unknown[]): Promise<string> {
  const response = exportRows("rows", form, row.map(() => "a"), ReadableStream.from([[row]]));
  return (await response.text()).replace(/^.*\r\n/, "");
}

Deno.test("`exportRows()` tells NULL from an empty text, and quotes what a reader would change", async () => {
  const row = [null, "", " a", 'b"', "c,d", "e\nf", "g\rh", "i;j", 1.5, Uint8Array.of(255)];
  assertEquals(await bodyOf("csv", row), ',""," a","b""","c,d","e\nf","g\rh",i;j,1.5,ff\r\n');
  assertEquals(await bodyOf("csv", ["i;j"]), '"i;j"\r\n');
});

Deno.test("`exportRows()` gives a spreadsheet no formula", async () => {
  assertEquals(await bodyOf("spreadsheet", ["=1+1", "a\r=1", -1]), `'=1+1,"a\r=1",-1\r\n`);
});
