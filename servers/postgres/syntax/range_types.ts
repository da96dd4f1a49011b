import type { Name, TypeName } from "./ast.ts";
import { type Parser, qualifiedName, syntaxError } from "./parser.ts";
import type { Definition } from "./statement_ast.ts";
import { typeName } from "./type_names.ts";

/** The attributes after CREATE TYPE … AS RANGE. */
export function rangeType(p: Parser, name: Name): Definition {
  let subtype: TypeName | undefined, multirange: Name | undefined;
  let collation: Name | undefined;
  let difference: Name | undefined;
  p.tuple(() => {
    p.refuseAfter("a range type with", "subtype_opclass", "canonical");
    if (p.accept("subtype =")) subtype = typeName(p);
    else if (p.accept("collation =")) collation = qualifiedName(p);
    else if (p.accept("subtype_diff =")) difference = qualifiedName(p);
    else multirange = p.required("multirange_type_name =", typeName);
  });
  if (!subtype) throw syntaxError('type attribute "subtype" is required');
  return { kind: "createRange", name, subtype, multirange, collation, difference };
}
