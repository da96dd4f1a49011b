// PL/pgSQL converts a single value to a function's result type, but the types of a row must match.
import { isRow } from "../analyzer/coercion.ts";
import { baseType } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import * as t from "../types/mod.ts";
import type { PlpgsqlContext } from "./context.ts";

/** Fails with `message` unless a row with these fields can be a value of `result`. */
export function checkStructure(
  { names }: PlpgsqlContext,
  fields: readonly t.Field[],
  result: t.Type,
  message: string,
): void {
  const wanted = isRow(result) ? baseType(result).fields : [{ type: result }];
  if (!wanted || wanted === fields) return;
  if (wanted.length !== fields.length) {
    throw new SqlError("42804", message, {
      detail: `The row has ${fields.length} columns, and the result has ${wanted.length}.`,
    });
  }

  const at = fields.findIndex(({ type }, i) =>
    type.oid !== wanted[i]!.type.oid && type !== t.unknown
  );
  if (at < 0) return;
  const [given, expected] = [fields, wanted].map((row) => names.printType(row[at]!.type));
  throw new SqlError("42804", message, {
    detail: `Column ${at + 1} has the type ${given}, and needs a cast to ${expected}.`,
  });
}

export function requireRow(value: t.Value, result: t.Type): void {
  if (value === null || value instanceof t.SqlRow || !isRow(result)) return;
  throw new SqlError(
    "42804",
    "cannot return non-composite value from function returning composite type",
  );
}
