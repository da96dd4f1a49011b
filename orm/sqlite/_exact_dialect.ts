/** SQLite's dialect under the option `exact`. */
import type { Dialect } from "../dialect.ts";
import { compareDecimals } from "./_decimal_template.ts";
import { refuseDifference } from "./_differences.ts";
import { timeTemplate } from "./_plain_times.ts";
import { sqliteSchema } from "./_sqlite_schema.ts";
import { sqliteDialect } from "./sqlite_dialect.ts";

let exactDialect: Dialect | undefined;

function createExactDialect(): Dialect {
  const key = sqliteDialect.comparable("numeric")!;
  const dialect: Dialect = {
    ...sqliteDialect,
    onDifference: refuseDifference,
    decimalTemplate: (strings, isDecimal) =>
      compareDecimals(strings, isDecimal, key, refuseDifference),
    timeTemplate: (strings, kinds) => timeTemplate(strings, kinds, refuseDifference),
  };
  return { ...dialect, schema: sqliteSchema(dialect, refuseDifference) };
}

/** The dialect of a driver. If `isExact`, it refuses the SQL that the usual one warns of. */
export function dialectOf(isExact = false): Dialect {
  return isExact ? exactDialect ??= createExactDialect() : sqliteDialect;
}
