// Finds the operator class that the key of an index names.
import { isRestoring } from "../analyzer/printed_sql.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { extensionClass, extensionClasses } from "../catalog/extension_classes.ts";
import { type CatalogObject, type OperatorClass, PG_CATALOG } from "../catalog/objects.ts";
import { recorded } from "../catalog/recorded.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { type Name, nameText } from "../syntax/ast.ts";
import type { Type } from "../types/mod.ts";
import type { AnalyzerContext } from "../analyzer/context.ts";
import { findOperator } from "../analyzer/operators.ts";
import { rootScope } from "../analyzer/stored.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import { baseOf } from "../types/identity.ts";

/** All are kept as B-trees, which serve equality and order. */
export const INDEX_METHODS = new Map(
  Object.entries({
    btree: 403,
    hash: 405,
    gist: 783,
    gin: 2742,
    brin: 3580,
    spgist: 4000,
    ivfflat: 16230,
    hnsw: 16231,
    bloom: 16232,
  }),
);

interface Candidate {
  schema: number;
  type: number;
  /** The OID of the user's class or of the extension, or 0. */
  owner: number;
}

function classesNamed(
  { catalog, version }: CatalogContext,
  method: string,
  name: string,
): Candidate[] {
  const isClass = (object: CatalogObject): object is OperatorClass =>
    object.kind === "operator class" && object.method === method;
  const builtin = recorded("classes", version)
    .filter((row) => row.name === name && row.method === INDEX_METHODS.get(method))
    .map(({ intype }) => ({ schema: PG_CATALOG, type: intype, owner: 0 }));
  const added = extensionClasses(catalog)
    .filter((entry) => entry.name === name && entry.method === method)
    .map(({ extension, type }) => {
      const { schema, oid } = catalog.extension(extension)!;
      return { schema, type, owner: oid };
    });
  const defined = catalog.named(name).filter(isClass)
    .map(({ schema, type, oid }) => ({ schema, type, owner: oid }));
  return [...builtin, ...added, ...defined];
}

/** Checks a key's class, and returns the key's `classOwner`. */
export function resolveClass(
  backend: CatalogContext,
  method: string,
  name: Name,
  keyType: Type,
): number {
  const { names, catalog } = backend;
  if (name.schema !== undefined) names.schema(name.schema);
  const all = classesNamed(backend, method, name.name);
  const [visible] = names.schemasFor({ ...name, pos: undefined })
    .flatMap((oid) => all.filter(({ schema }) => schema === oid));

  // A dump may name some classes without their schema.
  const found = visible ?? (name.schema === undefined && isRestoring(backend) ? all[0] : undefined);
  if (!found) {
    const extension = extensionClass(method, name.name)?.extension;
    throw new SqlError(
      "42704",
      `operator class "${nameText(name)}" does not exist for access method "${method}"`,
      {
        hint: extension && all.length === 0
          ? `It comes with the extension ${extension}.`
          : undefined,
      },
    );
  }

  const { category } = catalog.type(found.type);
  const isOfOtherType = catalog.type(found.type).withoutClass &&
    baseOf(catalog.type(found.type)).oid !== baseOf(keyType).oid;
  if (isOfOtherType || (category !== "P" && category !== keyType.category)) {
    throw new SqlError(
      "42804",
      `operator class "${nameText(name)}" does not accept data type ${names.printType(keyType)}`,
    );
  }
  if (found.owner === 0 && keyType.withoutClass) {
    throw unsupported("a built-in operator class for a type with a default class of its own");
  }
  return found.owner;
}

/** Whether a built-in class is the one that a key of this type has if it names none. */
export function isDefaultClass(
  { catalog, version }: CatalogContext,
  method: string,
  name: string,
  keyType: Type,
): boolean {
  const defaults = recorded("classes", version)
    .filter((row) => row.default && row.method === INDEX_METHODS.get(method));
  const { oid, extension } = baseOf(keyType);
  const exact = defaults.find(({ intype }) => intype === oid);
  if (exact || extension) return exact?.name === name;

  const named = defaults.find((row) => row.name === name);
  const accepted = named && catalog.type(named.intype);
  return accepted !== undefined && (accepted.preferred || accepted.category === "P");
}

/** An exclusion constraint compares an extension's type by that extension's operators, which must be visible. */
export function checkExclusionOperator(
  backend: AnalyzerContext,
  method: string,
  { schema, name }: Name,
  keyType: Type,
): void {
  const operator = schema === undefined ? name : `${quoteIdentifier(schema)}.${name}`;
  const found = findOperator(rootScope(backend), operator, [keyType, keyType]);
  const usual = extensionClasses(backend.catalog).find((entry) =>
    entry.isDefault && entry.method === method && entry.type === baseOf(keyType).oid
  );
  if (!usual || found.extension || !baseOf(keyType).extension || keyType.element) return;

  const operands = found.args.map(({ sqlName }) => sqlName).join();
  throw new SqlError(
    "42809",
    `operator ${name}(${operands}) is not a member of operator family "${usual.name}"`,
    { detail: `Name the operator with the schema of the extension ${usual.extension}.` },
  );
}
