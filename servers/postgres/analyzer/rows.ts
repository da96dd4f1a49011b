import { call, type Expr } from "../plan/expr.ts";
import * as t from "../types/mod.ts";
import type { NamedExpr } from "./scope.ts";

export function fieldsOf(columns: readonly NamedExpr[]): t.Field[] {
  return columns.map(({ name, expr }) => ({ name, type: expr.type, typmod: expr.typmod ?? -1 }));
}

/** The type `record` where its fields are known. */
export function recordOf(fields: readonly t.Field[]): t.Type {
  return { ...t.record, fields };
}

export function rowOf(
  columns: readonly NamedExpr[],
  type = recordOf(fieldsOf(columns)),
  id = "row",
): Expr {
  return call(type, columns.map(({ expr }) => expr), {
    id,
    strict: false,
    run: (...values) => new t.SqlRow(type.fields!, values),
    print: (texts) => `ROW(${texts.join(", ")})`,
  });
}
