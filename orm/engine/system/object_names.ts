import { describePart } from "../catalog/dependencies.ts";
import { findObject } from "../commands/catalog_changes.ts";
import { quoteIdentifier } from "../functions/mod.ts";
import type { Backend } from "../session/backend.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { parseWhole } from "../syntax/grammar.ts";
import { label, type Parser, toName } from "../syntax/parser.ts";
import { objectReference } from "../syntax/signatures.ts";
import { typeName } from "../syntax/type_names.ts";

/** The input function by which tools recognize array types. */
export const ARRAY_IN = 750;

function anyName(p: Parser) {
  const names = [label(p)];
  while (p.accept(".")) names.push(label(p));
  return toName(names);
}

/** The text forms of `regclass` and its kin. */
export class ObjectNames {
  constructor(readonly backend: Backend) {}

  parse(type: string, text: string): number {
    try {
      return this.#find(type, text);
    } catch (error) {
      if (error instanceof SqlError) error.fields.position = undefined;
      throw error;
    }
  }

  format(type: string, oid: number): string | undefined {
    const { names, catalog } = this.backend;
    if (type === "regrole") {
      return names.shared.findRole(oid) && quoteIdentifier(names.shared.roleName(oid));
    }
    if (type === "regtype") return catalog.findType(oid) && names.printType(catalog.type(oid));
    if (type === "regproc" && oid === ARRAY_IN) return "array_in";
    const object = catalog.find(oid);
    return object &&
      (type === "regprocedure"
        ? describePart(names, [oid]).replace("function ", "")
        : names.print(object));
  }

  #find(type: string, text: string): number {
    const { backend, backend: { names } } = this;
    switch (type) {
      case "regclass":
        return names.relation(parseWhole(text, anyName)).oid;
      case "regtype":
        return names.type(parseWhole(text, typeName)).oid;
      case "regnamespace":
        return names.schema(parseWhole(text, label));
      case "regoperator":
        throw unsupported("looking up an operator by name");
      case "regrole":
        return names.shared.role(parseWhole(text, label)).oid;
      default:
        return /^(?:pg_catalog\.)?array_in$/.test(text)
          ? ARRAY_IN
          : findObject(backend, parseWhole(text, (p) => objectReference(p, "function"))).oid;
    }
  }
}
