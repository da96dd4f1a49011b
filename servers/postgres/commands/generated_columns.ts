// The limits of virtual generated columns (PostgreSQL 18, section 5.4).
import { type Column, FIRST_USER_OID, type Index, type Table } from "../catalog/objects.ts";
import { contains, type Expr } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import type { Type } from "../types/mod.ts";

function userDefined(message: string, what: string, position?: number): SqlError {
  return new SqlError("0A000", message, {
    position,
    detail: `A virtual generated column can use only built-in ${what}.`,
  });
}

export function checkVirtualType({ name, virtual }: Column, type: Type): void {
  if (!virtual) return;
  if (type.base ?? (type.element ?? type.subtype)?.base) {
    throw new SqlError("0A000", `virtual generated column "${name}" cannot have a domain type`);
  }
  if (type.oid >= FIRST_USER_OID) {
    throw userDefined(
      `virtual generated column "${name}" cannot have a user-defined type`,
      "types",
    );
  }
}

export function checkVirtualExpression(expr: Expr): void {
  if (contains(expr, (part) => part.kind === "call" && part.routine !== undefined)) {
    throw userDefined("generation expression uses user-defined function", "functions", expr.pos);
  }
  if (contains(expr, ({ type }) => type.oid >= FIRST_USER_OID)) {
    throw userDefined("generation expression uses user-defined type", "types", expr.pos);
  }
}

/** `what` is a plural, such as "primary keys". */
export function refuseVirtual(
  table: Table,
  columns: readonly (number | undefined)[],
  what: string,
): void {
  if (columns.some((column) => column !== undefined && table.columns[column]!.virtual)) {
    throw new SqlError("0A000", `${what} on virtual generated columns are not supported`);
  }
}

export function refuseVirtualKeys(table: Table, { keys, include, where }: Index): void {
  const used = [...keys.map(({ source }) => source), ...include, ...where ? [where] : []].flatMap((
    source,
  ) =>
    typeof source === "number"
      ? source
      : source.uses.map(([oid, column]) => oid === table.oid ? column : undefined)
  );
  refuseVirtual(table, used, "indexes");
}

/** The error for a child's column that is not generated in the same way as its parent's. */
export function differentKind(
  name: string,
  isParentVirtual: boolean | undefined,
  code: string,
): SqlError {
  const [parent, child] = isParentVirtual ? ["VIRTUAL", "STORED"] : ["STORED", "VIRTUAL"];
  return new SqlError(code, `column "${name}" inherits from generated column of different kind`, {
    detail: `It is ${parent} in the parent, but ${child} in the child.`,
  });
}
