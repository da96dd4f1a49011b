// CREATE COLLATION, and ALTER COLLATION … REFRESH VERSION.
import {
  builtinProviderLocale,
  findCollation,
  localeOf,
  newCollationKey,
  userCollation,
} from "../catalog/collations.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { isOn } from "../state/settings.ts";
import type { Name, Of } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import type { Definition } from "../syntax/statement_ast.ts";
import type { Options } from "../syntax/storage_clauses.ts";
import { languageTag, type Locale, orderOfLocale } from "../types/locale.ts";
import { placeFor, saveObject, skipping } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { BOOTSTRAP_ROLE } from "../catalog/acl.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";

function localeFrom(options: Options, version: number): Locale {
  const {
    provider = "libc",
    lc_collate,
    lc_ctype,
    locale = lc_collate,
    deterministic,
    version: _,
    ...others
  } = options;
  const [stray] = Object.keys(others);
  if (stray === "rules" && version >= 16) throw unsupported("a collation with RULES");
  if (stray) throw syntaxError(`collation attribute "${stray}" not recognized`);
  const kind = provider.toLowerCase();
  if (kind === "builtin" && version >= 17) return builtinProviderLocale(locale);
  if (kind !== "libc" && kind !== "icu") {
    throw new SqlError("42P17", `unrecognized collation provider: ${provider}`);
  }
  if (locale === undefined) {
    const missing = kind === "icu" ? "locale" : "lc_collate";
    throw new SqlError("42P17", `parameter "${missing}" must be specified`);
  }
  if (kind === "libc" && !options.locale && lc_ctype === undefined) {
    throw new SqlError("42P17", 'parameter "lc_ctype" must be specified');
  }
  if (lc_ctype !== undefined) orderOfLocale({ provider: "libc", locale: lc_ctype });
  const isLenient = deterministic !== undefined && !isOn(deterministic, "deterministic");
  if (isLenient && kind === "libc") {
    throw new SqlError("0A000", "nondeterministic collations not supported with this provider");
  }
  return { provider: kind, locale, isLenient, ctype: lc_ctype === locale ? undefined : lc_ctype };
}

export function createCollation(
  backend: CommandContext,
  node: Of<Definition, "createCollation">,
): void {
  const place = placeFor(backend, node.name), { name } = place;
  const other = backend.catalog.named(name).filter((object) => object.kind === "collation").find((
    { schema },
  ) => schema === place.schema);
  if (other) {
    const message = `collation "${name}"${
      other.provider === "libc" ? ' for encoding "UTF8"' : ""
    } already exists`;
    if (node.ifNotExists) return skipping(backend, "42710", message);
    throw new SqlError("42710", message);
  }

  const { source } = node;
  const { provider, locale, ctype, isLenient = false } = "from" in source
    ? localeOf(backend, findCollation(backend, source.from))
    : localeFrom(source.options, backend.version);
  // It refuses an unknown locale.
  orderOfLocale({ provider, locale, ctype, isLenient });

  const tag = provider === "icu" && backend.version >= 16 && "options" in source
    ? languageTag(locale)
    : locale;
  if (tag !== locale) {
    backend.notice("NOTICE", "00000", `using standard form "${tag}" for ICU locale "${locale}"`);
  }
  saveObject(backend, {
    kind: "collation",
    ...place,
    key: newCollationKey(place.oid),
    provider,
    locale: tag,
    ctype,
    isLenient,
  });
}

/** No version is ever out of date, since opening a folder rebuilds the indexes whose order has changed. */
export function refreshVersion(backend: CommandContext, name: Name): void {
  const { owner = BOOTSTRAP_ROLE } = userCollation(backend.catalog, findCollation(backend, name)) ??
    {};
  if (!backend.names.rights.hasPrivilegesOf(owner)) {
    throw insufficientPrivilege(`must be owner of collation ${name.name}`);
  }
  backend.notice("NOTICE", "00000", "version has not changed");
}
