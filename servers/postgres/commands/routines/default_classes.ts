// The conditions under which the engine can follow a new default operator class.
import { classesWithin, comparisonOf, STRATEGIES } from "../../catalog/default_classes.ts";
import { type CatalogObject, FIRST_USER_OID, type OperatorClass } from "../../catalog/objects.ts";
import { recorded } from "../../catalog/recorded.ts";
import { indexAccess } from "../../executor/indexes.ts";
import { partitionMap } from "../../executor/partitions.ts";
import { SqlError, unsupported } from "../../sql_error.ts";
import { baseOf } from "../../types/identity.ts";
import { int4, type Type } from "../../types/mod.ts";
import type { CommandContext } from "../context.ts";
import { INDEX_METHODS } from "../key_classes.ts";

function checkOnlyDefault({ catalog, version }: CommandContext, created: OperatorClass): void {
  const { oid, name, method, type } = created;
  const rival =
    catalog.ofKind("operator class").find((other) =>
      other.oid !== oid && other.isDefault && other.method === method && other.type === type
    ) ?? recorded("classes", version).find((row) =>
      row.default && row.method === INDEX_METHODS.get(method) && row.intype === type
    );
  if (!rival) return;
  throw new SqlError(
    "42710",
    `could not make operator class "${name}" be default for type ${catalog.type(type).sqlName}`,
    { detail: `The type's default is "${rival.name}".` },
  );
}

function checkBtreeMembers({ catalog }: CommandContext, created: OperatorClass): void {
  const routine = comparisonOf(catalog, created);
  if (routine?.volatility !== "immutable") {
    throw unsupported("a default operator class without an IMMUTABLE comparison function");
  }
  if (routine.returns !== int4.oid || routine.returnsSet) {
    throw new SqlError("42P17", "btree comparison functions must return integer");
  }

  // ORDER BY USING knows its operators by name.
  for (const symbol of ["<", "=", ">"]) {
    const strategy = STRATEGIES.indexOf(symbol) + 1;
    const isPresent = created.members.some(({ number, oid }) =>
      number === strategy && catalog.find(oid)?.name === symbol
    );
    if (!isPresent) {
      throw unsupported(`a default operator class whose operator ${strategy} is not ${symbol}`);
    }
  }
}

function fieldTypes(type: Type): Type[] {
  const { element, fields = [] } = baseOf(type);
  return element ? fieldTypes(element) : fields.map((field) => field.type);
}

/** The types whose present order is built into an object. */
function fixedTypes(backend: CommandContext, object: CatalogObject, method: string): Type[] {
  const { catalog } = backend;
  if (object.kind === "table" && object.partitionKey) {
    return partitionMap(backend, object).keys.map(({ type }) => type);
  }
  if (method !== "btree") return [];
  if (object.kind === "index") return indexAccess(backend, object).keys.map(({ type }) => type);
  if (object.kind === "range") return [catalog.type(object.subtype)];
  if (object.kind !== "table" && object.kind !== "materialized view") return [];

  // A stored composite value carries the types of its fields.
  return fieldTypes(catalog.rowType(object)).flatMap(fieldTypes);
}

/** Checks a default B-tree or hash class that has just been saved. */
export function checkDefaultClass(backend: CommandContext, created: OperatorClass): void {
  const { catalog } = backend;
  checkOnlyDefault(backend, created);
  const type = catalog.type(created.type);
  if (type.oid < FIRST_USER_OID || type.element || type.subtype) {
    throw unsupported(`a default operator class for type ${type.sqlName}`);
  }
  if (created.method === "btree") checkBtreeMembers(backend, created);

  const isAffected = (used: Type) =>
    classesWithin(catalog, used).some(({ oid }) => oid === created.oid);
  for (const object of catalog.objects) {
    // No other transaction may be building an index in the earlier order.
    const isUser = object.kind === "table" && isAffected(catalog.rowType(object));
    if (isUser) backend.transaction.lockTable(object, "exclusive");

    if (fixedTypes(backend, object, created.method).some(isAffected)) {
      throw unsupported(`a default operator class for a type that "${object.name}" already uses`);
    }
  }
}
