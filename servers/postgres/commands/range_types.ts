import { findCollation, localeOf } from "../catalog/collations.ts";
import { SqlError } from "../sql_error.ts";
import type { Of } from "../syntax/ast.ts";
import { truncateName } from "../syntax/lexer.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import type { Definition } from "../syntax/statement_ast.ts";
import { inCategory } from "../types/categories.ts";
import { isCollatable, withDefaultOrder } from "../types/collation.ts";
import { placeFor, saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { refuseDefaultClass } from "../catalog/default_classes.ts";

/** Creates a range type and its multirange type. */
export function createRange(backend: CommandContext, node: Of<Definition, "createRange">): void {
  const { schema, name } = node.name;
  const subtype = backend.names.type(node.subtype);
  if (!subtype.compare || inCategory(subtype, "pseudo", "unknown")) {
    throw new SqlError("42804", `range subtype cannot be ${subtype.sqlName}`);
  }
  refuseDefaultClass(backend.catalog, subtype, "a range type");
  if (node.collation && !isCollatable(subtype)) {
    throw new SqlError("42809", "range collation specified but subtype does not support collation");
  }
  // The type keeps the default order of today, in which the bounds of its stored values are.
  const isDefault = isCollatable(subtype) &&
    withDefaultOrder(subtype, backend.names.shared.defaultOrder) !== subtype;
  const collationName = node.collation
    ? findCollation(backend, node.collation)
    : subtype.collation?.name ?? (isDefault ? "default" : undefined);
  const collation = collationName === undefined
    ? undefined
    : { name: collationName, locale: localeOf(backend, collationName) };
  const routine = node.difference &&
    [node.difference.schema ?? [], node.difference.name].flat().map(quoteIdentifier).join(".");
  const operand = backend.names.printType(subtype);
  const difference = routine
    ? backend.objectNames!.parse("regprocedure", `${routine}(${operand}, ${operand})`)
    : undefined;
  const derived = name.includes("range")
    ? name.replace("range", "multirange")
    : `${name}_multirange`;
  const range = placeFor(backend, node.name);
  const multirange = placeFor(backend, node.multirange ?? { schema, name: truncateName(derived) });
  for (const place of [range, multirange]) {
    saveObject(backend, {
      kind: "range",
      ...place,
      subtype: subtype.oid,
      family: [range.oid, multirange.oid],
      constructors: [range.name, multirange.name],
      collation,
      difference,
    });
  }
}
