// The default operator classes of users' types. A B-tree class gives its type `compare` and
// `hashKey`, and so reaches every sort, hash table and index, also within arrays and rows.
import { classMethods } from "./class_methods.ts";
import { unsupported } from "../sql_error.ts";
import { baseOf } from "../types/identity.ts";
import type { Type } from "../types/mod.ts";
import type { Catalog } from "./catalog.ts";
import type { Index, OperatorClass, Routine, UserOperator } from "./objects.ts";

/** The meanings of a B-tree's strategies 1 to 5. */
export const STRATEGIES: readonly string[] = ["<", "<=", "=", ">=", ">"];
const COMPARISON_FUNCTION = 1;

/** Whether a class decides how its type compares. PostgreSQL ignores that of a domain. */
export function isEffective(catalog: Catalog, { isDefault, method, type }: OperatorClass): boolean {
  return isDefault && (method === "btree" || method === "hash") &&
    catalog.typeOwner(type)?.kind !== "domain";
}

function classesOf(catalog: Catalog, type: number): OperatorClass[] {
  return catalog.ofKind("operator class")
    .filter((entry) => entry.type === type && isEffective(catalog, entry));
}

/** The default classes of a type, and of its elements and fields at any depth. */
export function classesWithin(catalog: Catalog, type: Type): OperatorClass[] {
  if (catalog.ofKind("operator class").length === 0) return [];
  const { oid, element, fields = [] } = baseOf(type);
  const parts = element ? [element] : fields.map((field) => field.type);
  return classesOf(catalog, oid).concat(parts.flatMap((part) => classesWithin(catalog, part)));
}

/** The default classes that an index needs. All methods keep their keys in the B-tree's order. */
export function classesOfIndex(catalog: Catalog, index: Index): OperatorClass[] {
  if (catalog.ofKind("operator class").length === 0) return [];
  return index.keys.flatMap(({ source, classType }) => {
    const oid = typeof source === "number"
      ? catalog.get(index.parent)?.columns[source]?.type
      : classType;
    const type = oid && catalog.findType(oid);
    return type ? classesWithin(catalog, type) : [];
  }).filter(({ method }) => method === "btree" || method === index.method);
}

/** The function by which a B-tree class compares two values of its type. */
export function comparisonOf(
  catalog: Catalog,
  { members, type }: OperatorClass,
): Routine | undefined {
  return members
    .filter(({ kind, number }) => kind === "function" && number === COMPARISON_FUNCTION)
    .map(({ oid }) => catalog.find(oid) as Routine | undefined)
    .find((routine) =>
      routine?.parameters.length === 2 && routine.parameters.every((input) => input.type === type)
    );
}

/** The comparison that an operator stands for in the default class of its operands. */
export function strategyOf(catalog: Catalog, { oid, types }: UserOperator): string | undefined {
  if (types[0] !== types[1]) return undefined;
  const btree = classesOf(catalog, types[0]!).find(({ method }) => method === "btree");
  const member = btree?.members.find((member) => member.oid === oid);
  return member && STRATEGIES[member.number - 1];
}

/** The type in the order of its default B-tree class, if it has such a class. */
export function withDefaultClass(catalog: Catalog, type: Type): Type {
  const btree = classesOf(catalog, type.oid).find(({ method }) => method === "btree");
  const routine = btree && comparisonOf(catalog, btree);
  if (!routine) return type;
  return { ...type, ...classMethods(type, btree.oid, routine), withoutClass: type };
}

/** @throws {SqlError} 0A000 if the type has a default class, which `use` cannot follow. */
export function refuseDefaultClass(catalog: Catalog, type: Type, use: string): void {
  const [found] = classesWithin(catalog, type);
  if (found) throw unsupported(`${use} with the ${found.method} operator class "${found.name}"`);
}
