/** SQLite's dialect under the option `exact`. */
import type { Dialect } from "../dialect.ts";
import { compareDecimals } from "./_decimal_template.ts";
import { refuseDifference } from "./_differences.ts";
import { timeTemplate } from "./_plain_times.ts";
import { sqliteDialect } from "./sqlite_dialect.ts";
import { portable } from "./sqlite_portable.ts";
import { createTables } from "./_create_tables.ts";

let exactDialect: Dialect | undefined;

/** A view keeps SQLite's own functions for these, so that other programs can read it. */
function exactView(query: string): string {
  if (/\bjson_as_text\(/.test(query)) {
    refuseDifference("jsonText() in a view", "it prints objects in its own way; select jsonGet()");
  }
  if (/, 'text', '(?:interval|time)'\)/.test(query)) {
    refuseDifference("cast() from text in a view", "it keeps the text; cast it in the query");
  }
  return portable(query);
}

function createExactDialect(): Dialect {
  const key = sqliteDialect.comparable("numeric")!;
  const dialect: Dialect = {
    ...sqliteDialect,
    onDifference: refuseDifference,
    decimalTemplate: (strings, isDecimal) =>
      compareDecimals(strings, isDecimal, key, refuseDifference),
    timeTemplate: (strings, kinds) => timeTemplate(strings, kinds, refuseDifference),
    isExact: true,
    schemaText: exactView,
    createTables: (models) => createTables(dialect, models, refuseDifference),
  };
  return dialect;
}

/** The dialect of a driver. If `isExact`, it refuses the SQL that the usual one warns of. */
export function dialectOf(isExact = false): Dialect {
  return isExact ? exactDialect ??= createExactDialect() : sqliteDialect;
}
