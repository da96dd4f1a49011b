// CREATE COLLATION, and ALTER COLLATION … REFRESH VERSION.
import {
  builtinProviderLocale,
  findCollation,
  localeOf,
  newCollationKey,
  userCollation,
} from "../catalog/collations.ts";
import { SqlError } from "../sql_error.ts";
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

const ATTRIBUTES = ["deterministic", "lc_collate", "lc_ctype", "locale", "provider", "version"];

/** LOCALE is short for the other attributes that name a locale. */
function localeAttribute(options: Options, name: string): string {
  const value = options[name] ?? options.locale;
  if (value === undefined) throw new SqlError("42P17", `parameter "${name}" must be specified`);
  return value;
}

/** Each provider reads the attributes that it needs. */
const PROVIDERS: { name: string; since: number; read(options: Options): Locale }[] = [
  { name: "builtin", since: 17, read: ({ locale }) => builtinProviderLocale(locale) },
  {
    name: "icu",
    since: 15,
    read: (options) => ({
      provider: "icu",
      locale: localeAttribute(options, "locale"),
      rules: options.rules,
    }),
  },
  {
    name: "libc",
    since: 15,
    read(options) {
      const locale = localeAttribute(options, "lc_collate");
      const ctype = localeAttribute(options, "lc_ctype");
      if (ctype === locale) return { provider: "libc", locale };
      orderOfLocale({ provider: "libc", locale: ctype });
      return { provider: "libc", locale, ctype };
    },
  },
];

function localeFrom(options: Options, version: number): Locale {
  for (const name of Object.keys(options)) {
    if (!ATTRIBUTES.includes(name) && (name !== "rules" || version < 16)) {
      throw syntaxError(`collation attribute "${name}" not recognized`);
    }
    if (name.startsWith("lc_") && "locale" in options) {
      throw new SqlError("42601", "conflicting or redundant options", {
        detail: "LOCALE already sets LC_COLLATE and LC_CTYPE.",
      });
    }
  }

  const { provider = "libc", deterministic = "true" } = options;
  const locale = PROVIDERS.find(({ name, since }) =>
    name === provider.toLowerCase() && since <= version
  )?.read(options);
  if (!locale) throw new SqlError("42P17", `unrecognized collation provider: ${provider}`);
  if (options.rules !== undefined && locale.provider !== "icu") {
    throw new SqlError("42P17", "ICU rules cannot be specified unless locale provider is ICU");
  }
  if (isOn(deterministic, "deterministic")) return locale;
  if (locale.provider === "icu") return { ...locale, isLenient: true };
  throw new SqlError("0A000", "nondeterministic collations not supported with this provider");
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
  if ("from" in source && findCollation(backend, source.from) === "default") {
    throw new SqlError("42P17", 'collation "default" cannot be copied');
  }
  const { provider, locale, ctype, rules, isLenient = false } = "from" in source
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
    rules,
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
