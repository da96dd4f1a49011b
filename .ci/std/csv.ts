/** Typed facade of `@std/csv` over the plain JavaScript build on npm. */
import * as parser from "npm:deno-std@1.4.0/csv/parse.js";
import * as printer from "npm:deno-std@1.4.0/csv/stringify.js";

export const parse: (
  input: string,
  options?: {
    separator?: string;
    comment?: string;
    trimLeadingSpace?: boolean;
    lazyQuotes?: boolean;
    fieldsPerRecord?: number;
  },
) => string[][] = parser.parse;
export const stringify: (
  data: readonly (readonly unknown[])[],
  options?: { headers?: boolean; separator?: string; bom?: boolean },
) => string = printer.stringify;
