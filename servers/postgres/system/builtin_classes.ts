// The OIDs of the operator classes that indexes, partition keys and range types use.
import { crc32c } from "../../../_internal/bytes/crc32c.ts";
import type { CatalogContext } from "../catalog/context.ts";
import type { Index } from "../catalog/objects.ts";
import { recorded } from "../catalog/recorded.ts";
import { indexAccess } from "../executor/indexes.ts";
import { encodeUtf8 } from "../types/binary.ts";
import { baseOf } from "../types/identity.ts";
import * as t from "../types/mod.ts";
import type { SystemContext } from "./context.ts";
import { INDEX_METHODS } from "../commands/key_classes.ts";
import { classOwner, type ExtensionClass, extensionClasses } from "../catalog/extension_classes.ts";
import type { Catalog } from "../catalog/catalog.ts";

/** A class of an extension, which PostgreSQL gives no fixed OID, has one from this on. */
export const FIRST_DERIVED_CLASS = 2 ** 30;

export const PG_OPCLASS = 2616;

const POLYMORPHIC = { array: 2277, enum: 3500, range: 3831, multirange: 4537, record: 2249 };

interface KeyClass {
  oid: number;
  name: string;
  /** The type that an index stores in place of that of the key, or 0. */
  keytype?: number;
}

/** The type whose classes serve a type that has none of its own. */
function servedAs(type: t.Type): number {
  if (type.element) return POLYMORPHIC.array;
  if (type.labels) return POLYMORPHIC.enum;
  if (type.fields) return POLYMORPHIC.record;
  if (type.rangeTypes) {
    return type.rangeTypes().range.oid === type.oid ? POLYMORPHIC.range : POLYMORPHIC.multirange;
  }
  if (type.extension) return type.oid;
  if (type.category === "S") return t.text.oid;
  if (type.category === "I") return t.inet.oid;
  return type.name.startsWith("reg") ? t.oid.oid : type.oid;
}

/** The OID follows from the name, so that the row of one index does not depend on the others. */
export function derivedClassOid({ method, name }: { method: string; name: string }): number {
  return FIRST_DERIVED_CLASS + crc32c(encodeUtf8(`${method} ${name}`)) % 2 ** 30;
}

export function extensionClassAt(catalog: Catalog, oid: number): ExtensionClass | undefined {
  return extensionClasses(catalog).find((entry) => derivedClassOid(entry) === oid);
}

/** The class with a name, or without one the default for a type. */
export function keyClass(
  { catalog, version }: CatalogContext,
  method: string,
  written: t.Type,
  name?: string,
): KeyClass {
  const type = baseOf(written);
  const added = extensionClasses(catalog).filter((entry) => entry.method === method)
    .map((entry) => ({ ...entry, oid: derivedClassOid(entry) }));
  const own = [...catalog.ofKind("operator class"), ...added].filter((one) =>
    one.method === method
  );
  const builtin = recorded("classes", version).filter((one) =>
    one.method === INDEX_METHODS.get(method)
  );
  const defaultFor = (oid: number) =>
    own.find((one) => one.isDefault && one.type === oid) ??
      builtin.find((one) => one.default && one.intype === oid);
  const found = name === undefined
    ? defaultFor(type.oid) ?? defaultFor(servedAs(type))
    : [...own, ...builtin].find((one) => one.name === name);
  if (found) return found;

  name ??= `${type.name}_ops`;
  return { name, oid: derivedClassOid({ method, name }) };
}

export function indexClasses(backend: SystemContext, index: Index): KeyClass[] {
  return indexAccess(backend, index).keys.map(({ type }, i) => {
    const key = index.keys[i]!;
    const owner = classOwner(backend.catalog, index.method, key);
    if (owner?.kind === "operator class") return owner;
    return keyClass(backend, index.method, type, key.operatorClass);
  });
}
