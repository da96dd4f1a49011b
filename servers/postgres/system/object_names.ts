import {
  isOperator,
  isRelation,
  isRoutine,
  type Routine,
  type UserOperator,
} from "../catalog/objects.ts";
import { findSearchObject } from "../catalog/text_search.ts";
import { SqlError } from "../sql_error.ts";
import type { Name, TypeName } from "../syntax/ast.ts";
import { parseWhole } from "../syntax/grammar.ts";
import type { Parser } from "../syntax/parser.ts";
import { quoteIdentifier, withQuoting } from "../syntax/quote.ts";
import type { ObjectReference } from "../syntax/statement_ast.ts";
import { typeName } from "../syntax/type_names.ts";
import { parseAclItem } from "./acl_text.ts";
import {
  findBuiltin,
  inputTypesOf,
  isOverloadVisible,
  overloadsOnPath,
} from "./builtin_entries.ts";
import { collationKeyOf, collationOid, toastOwner, toastRows } from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import { dottedName, simpleName, splitSignature } from "./text_names.ts";
import { findCollation, printCollation } from "../catalog/collations.ts";

function typeList(p: Parser): TypeName[] {
  return p.tupleOrEmpty(() => p.accept("none") ? [] : typeName(p)).flat();
}

type Overload = Routine | UserOperator;

/**
 * A function or an operator as an OID alias type prints it: with its schema, unless the rest finds
 * only it.
 */
function overloadText(backend: SystemContext, object: Overload, hasTypes: boolean): string {
  const { names, catalog } = backend;
  const name = names.printExact(object, !isOverloadVisible(backend, object, hasTypes));
  if (!hasTypes) return name;

  const types = inputTypesOf(object).map((oid) => names.printType(catalog.type(oid)));
  return `${name}(${isOperator(object) ? ["NONE", ...types].slice(-2) : types})`;
}

/** The text forms of `regclass` and the other OID alias types. */
export class ObjectNames {
  constructor(readonly backend: SystemContext) {}

  parse(type: string, text: string): number {
    try {
      return this.#find(type, text);
    } catch (error) {
      if (error instanceof SqlError) error.fields.position = undefined;
      throw error;
    }
  }

  format(type: string, oid: number): string | undefined {
    return withQuoting(this.backend, () => this.#format(type, oid));
  }

  #format(type: string, oid: number): string | undefined {
    const { names, catalog } = this.backend;
    if (type === "regrole") {
      return names.shared.findRole(oid) && quoteIdentifier(names.shared.roleName(oid));
    }
    if (type === "regtype") return catalog.findType(oid) && names.printType(catalog.type(oid));
    if (type === "regcollation") {
      const key = collationKeyOf(this.backend, oid);
      return key && printCollation(this.backend, key);
    }
    if (!/^reg(?:proc|oper)/.test(type)) {
      const object = catalog.find(oid);
      const toasted = !object && type === "regclass" && toastOwner(catalog, oid);
      if (toasted) return `pg_toast.pg_toast_${toasted.oid}`;
      return object && names.printExact(object);
    }

    const object = catalog.find(oid) ?? findBuiltin(this.backend, oid);
    if (!object || !(isRoutine(object) || isOperator(object))) return undefined;
    if (isOperator(object) !== type.startsWith("regoper")) return undefined;
    return overloadText(this.backend, object, type === "regprocedure" || type === "regoperator");
  }

  #find(type: string, text: string): number {
    const { backend, backend: { names } } = this;
    const kind = type.startsWith("regoper") ? "operator" : "function";
    switch (type) {
      case "aclitem":
        return parseAclItem(backend, text).grantee;
      case "regclass":
        return this.#findRelation(dottedName(text, "relation"));
      case "regconfig":
        return findSearchObject(names, "text search configuration", dottedName(text)).oid;
      case "regdictionary":
        return findSearchObject(names, "text search dictionary", dottedName(text)).oid;
      case "regtype":
        return names.type(parseWhole(text, typeName), true).oid;
      case "regnamespace":
        return names.schema(simpleName(text));
      case "regoper":
      case "regproc":
        return this.#findOverload(text, { kind, name: dottedName(text) });
      case "regcollation":
        return collationOid(backend, findCollation(backend, dottedName(text)));
      case "regrole":
        return names.shared.role(simpleName(text)).oid;
      default: {
        const [name, types] = splitSignature(text);
        return this.#findOverload(text, { kind, name, args: parseWhole(types, typeList) });
      }
    }
  }

  #findRelation(name: Name): number {
    const { names, catalog } = this.backend;
    const owner = name.schema === "pg_toast" &&
      catalog.find(Number(/^pg_toast_(\d+)$/.exec(name.name)?.[1] ?? 0));
    const [toast] = owner && isRelation(owner) ? toastRows(owner) : [];
    return toast ? toast.oid as number : names.relation(name).oid;
  }

  #findOverload(text: string, { kind, name, args }: ObjectReference): number {
    const { backend, backend: { names } } = this;
    const types = args?.map((arg) => names.type(arg, true).oid).join();
    const [found, rival] = overloadsOnPath<Overload>(
      backend,
      name,
      kind === "operator" ? isOperator : isRoutine,
    ).filter((one) => types === undefined || types === inputTypesOf(one).join());
    if (!found && kind === "operator") {
      throw new SqlError("42883", `operator does not exist: ${text}`);
    }
    if (!found) throw new SqlError("42883", `function "${text}" does not exist`);
    if (rival && !args) {
      const shown = kind === "operator" ? text : `"${text}"`;
      throw new SqlError("42725", `more than one ${kind} named ${shown}`);
    }
    return found.oid;
  }
}
