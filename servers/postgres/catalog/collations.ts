// Finds collations. Columns and types refer to one by a key that never changes: the name of a built-in collation, or
// `#` and the OID of a user's. One from before format 11 has its first name as its key, since names were unique then.
import { UNICODE_FAST } from "../types/casing.ts";
import { SqlError } from "../sql_error.ts";
import { quoteIdentifier } from "../syntax/quote.ts";
import { collated } from "../types/collation.ts";
import { type Locale, orderOfLocale } from "../types/locale.ts";
import type { Type } from "../types/type.ts";
import type { Catalog } from "./catalog.ts";
import type { CatalogContext } from "./context.ts";
import { type CatalogObject, type Collation, PG_CATALOG } from "./objects.ts";
import { type Name, nameText } from "../syntax/ast.ts";
import { needsVersion } from "../versions.ts";

function isCollation(object: CatalogObject): object is Collation {
  return object.kind === "collation";
}

export function newCollationKey(oid: number): string {
  return `#${oid}`;
}

export function collationKey({ key, name }: Collation): string {
  return key ?? name;
}

export function userCollation(catalog: Catalog, key: string | undefined): Collation | undefined {
  if (key === undefined) return undefined;
  const byOid = /^#\d+$/.test(key) && catalog.find(Number(key.slice(1)));
  if (byOid && isCollation(byOid)) return byOid;
  return catalog.ofKind("collation").find((collation) => collationKey(collation) === key);
}

const FIXED_NAMES = ["default", "C", "POSIX", "ucs_basic"];

/** The collations that later versions have added, each with its version. */
const LATER_COLLATIONS: ReadonlyMap<string, Locale & { since: number }> = new Map([
  ["unicode", { since: 16, provider: "icu", locale: "und" }],
  ["pg_c_utf8", { since: 17, provider: "libc", locale: "C.UTF-8" }],
  ["pg_unicode_fast", { since: 18, provider: "libc", locale: "C.UTF-8", ctype: UNICODE_FAST }],
]);

/** The provider `builtin` of version 17 orders by code point, as the C library's C.UTF-8 does. */
export function builtinProviderLocale(locale: string | undefined): Locale {
  if (locale === UNICODE_FAST) return { provider: "libc", locale: "C.UTF-8", ctype: locale };
  if (/^(?:C|C\.UTF-?8)$/.test(locale ?? "")) {
    return { provider: "libc", locale: locale === "C" ? locale : "C.UTF-8" };
  }
  throw new SqlError("42809", `invalid locale name "${locale}" for builtin provider`);
}

/** The locale of a collation that PostgreSQL makes from those of ICU and of the system. */
export function builtinLocale(name: string): Locale | undefined {
  if (LATER_COLLATIONS.has(name)) return LATER_COLLATIONS.get(name);
  const locale: Locale = name.endsWith("-x-icu")
    ? { provider: "icu", locale: name.slice(0, -"-x-icu".length) }
    : { provider: "libc", locale: name === "ucs_basic" ? "C" : name };
  try {
    orderOfLocale(locale);
    return /^(?:c|posix)$|-u-(?!va-posix-x-icu$)|@/.test(name) ? undefined : locale;
  } catch {
    return undefined;
  }
}

/** The key of the collation that a name means on the search path. */
function lookUpCollation({ names, version }: CatalogContext, written: Name): string | undefined {
  const { schema, name } = written;
  const [defined] = names.lookUp(written, isCollation);
  if (defined && (schema !== undefined || names.hidesBuiltins(defined))) {
    return collationKey(defined);
  }

  const isBuiltin = (schema ?? "pg_catalog") === "pg_catalog" &&
    (name === "default" || builtinLocale(name)) &&
    (LATER_COLLATIONS.get(name)?.since ?? 0) <= version;
  // Locales are accepted by their form, so PostgreSQL may have no collation of such a name.
  const isCertain = FIXED_NAMES.includes(name) || name.endsWith("-x-icu");
  if (isBuiltin && (isCertain || !defined)) return name;
  return defined && collationKey(defined);
}

/**
 * Returns the key of a collation.
 *
 * @throws {SqlError} 42704 if there is no such collation, or 3F000 if there is no such schema.
 */
export function findCollation(context: CatalogContext, name: Name): string {
  const key = lookUpCollation(context, name);
  if (key !== undefined) return key;

  if (name.schema !== undefined) context.names.schema(name.schema);
  const error = missingCollation(nameText(name));
  const since = LATER_COLLATIONS.get(name.name)?.since ?? 0;
  throw since > context.version ? needsVersion(error, since) : error;
}

function missingCollation(name: string): SqlError {
  return new SqlError("42704", `collation "${name}" for encoding "UTF8" does not exist`);
}

/** The name and the schema that a collation has now. */
export function collationName(catalog: Catalog, key: string): { schema: string; name: string } {
  const { schema = PG_CATALOG, name = key } = userCollation(catalog, key) ?? {};
  return { schema: catalog.get(schema).name, name };
}

export function isCollationVisible(context: CatalogContext, key: string): boolean {
  return lookUpCollation(context, { name: collationName(context.catalog, key).name }) === key;
}

/** @throws {SqlError} 42704 if there is no such collation. */
export function localeOf({ catalog, names }: CatalogContext, key: string): Locale {
  const locale = key === "default"
    ? names.shared.defaultLocale
    : userCollation(catalog, key) ?? builtinLocale(key);
  if (locale) return locale;
  throw missingCollation(key);
}

/** The type under a collation: that of a column, or with `explicit` that of a COLLATE clause. */
export function withCollation(
  context: CatalogContext,
  type: Type,
  key: string | undefined,
  explicit = false,
): Type {
  if (key === undefined || (key === "default" && !explicit)) return type;
  const order = orderOfLocale(localeOf(context, key));
  return collated(type, {
    name: key,
    defined: userCollation(context.catalog, key),
    order,
    explicit,
  });
}

export function printCollation(context: CatalogContext, key: string): string {
  const { schema, name } = collationName(context.catalog, key);
  const prefix = isCollationVisible(context, key) ? "" : `${quoteIdentifier(schema)}.`;
  return prefix + quoteIdentifier(name);
}
