/**
 * A page of 100 rows in JSX, against Hono's JSX and Preact, with each of Deno's two transforms.
 * A run creates the elements, renders them and encodes the text, since a string that was only
 * concatenated has not been copied yet. One note in five needs escaping.
 */
import "../_optional_variables.ts";
import { assertEquals } from "@std/assert";
import "npm:hono@4.13.19/jsx/jsx-runtime";
import "npm:preact@11.3.0/jsx-runtime";
import { render } from "npm:preact-render-to-string@6.8.4";
import { parse, serialize } from "npm:parse5@8.0.0";
import { importJsx } from "../../web/jsx/_test_compile.ts";
import "../_only.ts";

interface Library {
  readonly name: string;
  /** The `jsxImportSource`, unless it is ours. */
  readonly source?: string;
  readonly toHtml: (element: never) => string;
}

const LIBRARIES: readonly Library[] = [
  { name: "groundwork", toHtml: String },
  { name: "hono", source: "npm:hono@4.13.19/jsx", toHtml: String },
  { name: "preact", source: "npm:preact@11.3.0", toHtml: render },
];

const ORDERS = Array.from({ length: 100 }, (_, index) => ({
  id: 1000 + index,
  customer: `Customer ${index}`,
  email: `customer${index}@example.com`,
  note: index % 5 === 0 ? `Tea & "cake" for <${index}> guests` : "Leave it at the front door",
  total: (index * 3.7).toFixed(2),
  isPaid: index % 3 === 0,
}));

const PAGE = Deno.readTextFileSync(new URL("./testdata/orders_page.tsx", import.meta.url));
const encoder = new TextEncoder();
const buffer = new Uint8Array(65_536);
let expected: string | undefined;

for (const transform of ["precompile", "react-jsx"] as const) {
  for (const { name, source, toHtml } of LIBRARIES) {
    const { page } = await importJsx<{ page(orders: unknown): never }>(PAGE, transform, source);

    // The libraries spell entities differently, and only ours writes a doctype.
    const document = serialize(parse(toHtml(page(ORDERS)))).replace("<!DOCTYPE html>", "");
    assertEquals(document, expected ??= document, `${name} renders another page`);

    const fn = (): void => void encoder.encodeInto(toHtml(page(ORDERS)), buffer);
    for (let round = 0; round < 1000; round++) fn();
    Deno.bench({ name, group: `jsx: 100 rows, ${transform}`, baseline: name === "groundwork", fn });
  }
}
