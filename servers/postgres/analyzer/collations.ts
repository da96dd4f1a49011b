// COLLATE clauses, and the database's default collation. That is applied where strings are ordered,
// and not to columns, so that stored indexes never depend on it.
import {
  collationKey,
  findCollation,
  userCollation,
  withCollation,
} from "../catalog/collations.ts";
import { call, type Expr } from "../plan/expr.ts";
import { SqlError } from "../sql_error.ts";
import { type Name, nameText, type SortItem } from "../syntax/ast.ts";
import { bringsCollation, isCollatable, withDefaultOrder } from "../types/collation.ts";
import { inCategory, type Type } from "../types/mod.ts";
import { located, type Scope } from "./scope.ts";
import type { CatalogContext } from "../catalog/context.ts";
import type { Collation } from "../catalog/objects.ts";

const ID = "default collation";

/** Returns the key of the collation that a COLLATE clause gives to a type. */
export function checkCollation(context: CatalogContext, name: Name, type: Type): string {
  if (!inCategory(type.element ?? type, "string", "unknown")) {
    throw new SqlError("42804", `collations are not supported by type ${type.sqlName}`);
  }
  const key = findCollation(context, name);
  withCollation(context, type, key);
  return key;
}

/** Like {@linkcode checkCollation}, but stored SQL keeps the collation that it was written for. */
export function bindCollation(scope: Scope, name: Name, type: Type, position?: number): string {
  const { backend, backend: { catalog }, stored } = scope;
  const binding = `collation ${nameText(name)}`;
  const oid = stored?.names[binding];
  // Stored SQL has no binding for a collation whose key is its name.
  const storedKey = oid ? collationKey(catalog.get<Collation>(oid)) : name.name;
  const key = stored ? storedKey : located(position, () => checkCollation(backend, name, type));

  const defined = userCollation(catalog, key);
  if (defined) scope.bind(binding, () => defined.oid);
  scope.use(defined);
  return key;
}

/** Gives the strings in a value the database's collation, unless they have one. */
export function inDefaultOrder(scope: Pick<Scope, "backend">, expr: Expr): Expr {
  const type = withDefaultOrder(expr.type, scope.backend.names.shared.defaultOrder);
  return type === expr.type ? expr : withOrder(expr, type, ID);
}

function withOrder(expr: Expr, type: Type, id: string): Expr {
  const marked = call(type, [expr], {
    id,
    strict: true,
    run: (value) => value,
    print: ([text]) => text!,
  });
  return { ...marked, type, typmod: expr.typmod };
}

/** A value as an item of ORDER BY compares it. */
export function inOrderOf(scope: Scope, item: SortItem | undefined, expr: Expr): Expr {
  const operator = item?.patternOperator;
  if (!operator) return inDefaultOrder(scope, expr);
  if (expr.type.element || !isCollatable(expr.type)) {
    const { sqlName } = expr.type;
    throw new SqlError("42883", `operator does not exist: ${sqlName} ${operator} ${sqlName}`, {
      hint: "Check the operator and the types on both sides; a cast may be missing.",
    });
  }
  return withOrder(expr, withCollation(scope.backend, expr.type, "C", true), "byte order");
}

/** Like {@linkcode inDefaultOrder}, for values that are compared with each other. */
export function allInDefaultOrder(scope: Scope, exprs: Expr[]): Expr[] {
  return exprs.some(bringsCollation) && exprs.every(({ type }) => isCollatable(type))
    ? exprs
    : exprs.map((expr) => inDefaultOrder(scope, expr));
}

export function withoutDefaultOrder(expr: Expr): Expr {
  return expr.kind === "call" && expr.id === ID ? expr.args[0]! : expr;
}
