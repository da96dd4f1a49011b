// CREATE, ALTER and DROP DATABASE. Those that change the set of databases commit at once.
import { enforce, type Refusal } from "../refusals.ts";
import { type Locale, orderOfLocale, requireOrder } from "../types/locale.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { type DatabaseEntry, FIRST_USER_OID } from "../catalog/objects.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { plainDatabase, PREDEFINED_ROLES } from "../catalog/shared_objects.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import type { StateContext } from "../state/context.ts";
import { isOn } from "../state/settings.ts";
import { Wait } from "../state/wait.ts";
import type { Of } from "../syntax/ast.ts";
import type { Definition } from "../syntax/statement_ast.ts";
import { removeObject, saveObject, unlessMissing } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { checkConnectionLimit } from "./roles.ts";
import { refuseInBlock } from "./transactions.ts";
import { builtinProviderLocale } from "../catalog/collations.ts";

/** How long sessions that are about to end are waited for. */
const GRACE_MS = 1000, POLL_MS = 10;

/** The option values that every database of the engine already has. */
const FIXED_OPTIONS = new Map(
  Object.entries({
    encoding: /^(?:UTF-?8|unicode|6)$/i,
    tablespace: /^pg_default$/,
    strategy: /^(?:wal_log|file_copy)$/i,
  }),
);

function withOptions(old: DatabaseEntry, options: Iterable<[string, string]>): DatabaseEntry {
  const entry = { ...old };
  for (const [name, value] of options) {
    if (name === "allow_connections") entry.allowsConnections = isOn(value, name);
    else if (name === "is_template") entry.isTemplate = isOn(value, name);
    else if (name === "connection_limit") {
      entry.connectionLimit = checkConnectionLimit(Number(value));
    } else if (!FIXED_OPTIONS.get(name)?.test(value)) {
      throw unsupported(`database option ${name} = ${value}`);
    }
  }
  return entry;
}

/** The C library calls the locale POSIX by its other name. */
function withUsualLocale([name, value]: [string, string]): [string, string] {
  return [name, value === "POSIX" && /^(?:locale$|lc_)/.test(name) ? "C" : value];
}

/** The locale that the options of CREATE DATABASE name, if any. */
function chosenLocale(provider = "libc", libc?: string, icu?: string): Locale | undefined {
  const kind = provider.toLowerCase();
  if (kind !== "libc" && kind !== "icu") {
    throw new SqlError("42P17", `unrecognized locale provider: ${provider}`);
  }
  if (kind === "icu" && icu === undefined) {
    throw new SqlError("22023", "ICU locale must be specified");
  }
  if (kind === "libc" && icu !== undefined) {
    throw new SqlError("42P17", "ICU locale cannot be specified unless locale provider is ICU");
  }
  const locale = icu ?? libc;
  if (locale === undefined) return undefined;
  requireOrder({ provider: kind, locale });
  return { provider: kind, locale };
}

function otherSessions(backend: CommandContext, name: string): StateContext[] {
  return [...backend.database.cluster.databases.get(name)?.backends.values() ?? []].filter((one) =>
    one !== backend
  );
}

function requireUnused(backend: CommandContext, name: string, noun = "database"): void {
  const { length } = otherSessions(backend, name);
  if (length === 0) return;

  // The date alone would never end the wait if a test has frozen it or set it back.
  const waitedMs = backend.clock.now() - backend.statementMicros / 1000;
  if (Math.max(waitedMs, backend.scheduler.sleptMs) < GRACE_MS) throw new Wait(POLL_MS);
  throw new SqlError("55006", `${noun} "${name}" is being accessed by other users`, {
    detail:
      `${length > 1 ? `${length} more sessions are` : "One more session is"} still connected ` +
      "to it.",
  });
}

/** A change to the set of databases: a creation has no `old` entry, and a drop no `newName`. */
interface Change {
  backend: CommandContext;
  verb: "create" | "rename" | "drop";
  old?: DatabaseEntry;
  newName?: string;
}

function isOpen({ backend, old }: Change): boolean {
  return old?.name === backend.database.config.database;
}

/** The name that comes, the name that goes, and last the engine's own limits. */
const REFUSALS: Refusal<Change>[] = [
  {
    code: "42501",
    when: ({ backend, newName }) => newName && !backend.names.rights.hasAttribute("createdb"),
    message: ({ verb }) => `permission denied to ${verb} database`,
  },
  {
    code: "42P04",
    when: ({ backend, newName }) => newName && backend.names.shared.findDatabase(newName),
    message: ({ newName }) => `database "${newName}" already exists`,
  },
  {
    code: "55006",
    when: (change) => change.verb === "drop" && isOpen(change),
    message: "cannot drop the currently open database",
  },
  { code: "0A000", when: isOpen, message: "current database cannot be renamed" },
  {
    code: "42809",
    when: ({ verb, old }) => verb === "drop" && old!.isTemplate,
    message: "cannot drop a template database",
  },
  {
    code: "55006",
    when: ({ backend, verb, old }) =>
      verb === "drop" &&
      backend.database.cluster.databases.get(old!.name)?.feed.slots.values().some(({ pid }) =>
        pid !== undefined
      ),
    message: ({ old }) => `database "${old!.name}" is used by an active logical replication slot`,
    detail: "Stop the readers of its slots first.",
  },
  {
    code: "0A000",
    when: ({ old }) => old && old.oid < FIRST_USER_OID,
    message: ({ verb, old }) =>
      `${verb === "drop" ? "dropping" : "renaming"} database "${old!.name}" is not supported`,
  },
  {
    code: "0A000",
    when: ({ backend, verb }) => verb === "rename" && backend.inBlock,
    message: "renaming a database in a transaction block is not supported",
  },
];

/** Frees the name of a database, which gets another name or goes. */
function release(
  backend: CommandContext,
  old: DatabaseEntry,
  { newName, force }: { newName?: string; force?: boolean },
): void {
  const { cluster } = backend.database;
  enforce(REFUSALS, { backend, old, ...newName ? { verb: "rename", newName } : { verb: "drop" } });
  for (const other of otherSessions(backend, old.name)) {
    if (force) checkSignal(backend, other, "close");
    else requireUnused(backend, old.name);
  }

  if (newName) saveObject(backend, { ...old, name: newName });
  else removeObject(backend, old);
  backend.commit();
  if (newName) cluster.rename(old.name, newName);
  else cluster.drop(old.name);
}

function ownDatabase({ names: { rights, shared } }: CatalogContext, name: string): DatabaseEntry {
  const entry = shared.database(name);
  rights.requireOwner(entry);
  return entry;
}

const LOCALE_OPTION = /^(?:lc_collate|lc_ctype|locale_provider|(?:icu_|builtin_)?locale)$/;

/** The template's locale, overlaid with the options of CREATE DATABASE. */
function overlaidLocale(
  { version, names }: CommandContext,
  template: DatabaseEntry,
  options: Map<string, string>,
): Locale | undefined {
  const given = new Map(Array.from(options, withUsualLocale));
  const part = (name: string) => given.get(name) ?? given.get("locale");
  const provider = given.get("locale_provider");
  const ctype = part("lc_ctype");
  if (ctype !== undefined) orderOfLocale({ provider: "libc", locale: ctype });

  if (version >= 17 && provider?.toLowerCase() === "builtin") {
    const builtin = builtinProviderLocale(part("builtin_locale"));
    return { ...builtin, ctype: builtin.locale };
  }

  if (given.has("builtin_locale") && version < 17) {
    throw new SqlError("42601", 'option "builtin_locale" not recognized');
  }
  if (
    given.has("builtin_locale") &&
    (provider ?? names.shared.localeOf(template).provider) !== "builtin"
  ) {
    throw new SqlError(
      "42P17",
      "BUILTIN_LOCALE cannot be specified unless locale provider is builtin",
    );
  }

  const icu = version >= 16 && provider?.toLowerCase() === "icu"
    ? part("icu_locale")
    : given.get("icu_locale");
  const order = chosenLocale(provider, part("lc_collate"), icu);
  if (!order && !ctype) return template.locale;
  const base = names.shared.localeOf(template);
  return {
    ...order ?? base,
    ctype: ctype ?? base.ctype ?? (base.provider === "libc" ? base.locale : undefined),
  };
}

/**
 * Only a copy of `template0` can have another locale. An engine that was given no locale stands in for
 * a server with any locale, and so accepts all.
 */
function checkLocaleOfCopy(
  { names, database }: CommandContext,
  template: DatabaseEntry,
  copy: Locale,
): void {
  const base = names.shared.localeOf(template);
  const isFixed = template.name !== "template0" && (template.locale ?? database.config.locale);
  if (!isFixed || base.provider !== "libc" || copy.provider !== "libc") return;

  const plain = (locale: string) => locale.toLowerCase().replace("-", "");
  const changed = [
    { part: "collation", from: base.locale, to: copy.locale },
    { part: "LC_CTYPE", from: base.ctype ?? base.locale, to: copy.ctype ?? copy.locale },
  ].find(({ from, to }) => plain(from) !== plain(to));
  if (!changed) return;
  const { part, from, to } = changed;
  throw new SqlError(
    "22023",
    `new ${part} (${to}) is incompatible with the ${part} of the template database (${from})`,
    { hint: "Add TEMPLATE template0." },
  );
}

function findTemplate(
  { names: { rights, shared } }: CatalogContext,
  name = "template1",
): DatabaseEntry {
  const entry = shared.findDatabase(name);
  if (entry && (entry.isTemplate || rights.owns(entry))) return entry;
  throw entry
    ? insufficientPrivilege(`permission denied to copy database "${name}"`)
    : new SqlError("3D000", `template database "${name}" does not exist`);
}

/** Describes the whole database first, and only then asks whether it may be added. */
export function createDatabase(
  backend: CommandContext,
  name: string,
  options: Map<string, string>,
): void {
  const { names: { rights, shared }, database } = backend;
  refuseInBlock(backend, "CREATE DATABASE");

  const template = findTemplate(backend, options.get("template"));
  const locale = overlaidLocale(backend, template, options);
  const owner = shared.role(options.get("owner") ?? rights.role.name);
  const entry = withOptions(
    { ...plainDatabase(database.newOid(), name), owner: owner.oid, ...locale && { locale } },
    [...options].filter(([option]) =>
      option !== "owner" && option !== "template" && !LOCALE_OPTION.test(option)
    ),
  );

  enforce(REFUSALS, { backend, verb: "create", newName: name });
  rights.requireMember(owner);
  if (locale) checkLocaleOfCopy(backend, template, locale);
  saveObject(backend, entry);
  // The copy comes first, since it may be refused. The commit gives it the roles and the databases.
  database.cluster.create(name, database.cluster.databases.get(template.name));
  backend.commit();
}

export function alterDatabase(
  backend: CommandContext,
  name: string,
  options: Map<string, string>,
): void {
  const entry = withOptions(ownDatabase(backend, name), options);
  if (name === "template0") {
    throw unsupported(`changing database "${name}"`);
  }
  if (!entry.allowsConnections && name === backend.database.config.database) {
    throw new SqlError("22023", "cannot disallow connections for current database");
  }
  saveObject(backend, entry);
}

export function renameDatabase(backend: CommandContext, name: string, newName: string): void {
  release(backend, ownDatabase(backend, name), { newName });
}

/** Fails unless a session may cancel the query of another, or end it. */
export function checkSignal(
  { names: { rights } }: CatalogContext,
  { settings: { loginRole } }: StateContext,
  action: "cancel" | "close",
): void {
  const [verb, noun, done] = action === "cancel"
    ? ["cancel", "query", "canceled"]
    : ["terminate", "process", "terminated"];
  if (rights.of(loginRole).role.superuser && !rights.role.superuser) {
    throw insufficientPrivilege(`must be a superuser to ${verb} superuser ${noun}`);
  }
  if (
    rights.hasPrivilegesOf(loginRole) || rights.hasPrivilegesOf(PREDEFINED_ROLES.pg_signal_backend)
  ) return;
  throw insufficientPrivilege(
    `must be a member of the role whose ${noun} is being ${done} or member of pg_signal_backend`,
  );
}

export function dropDatabase(
  backend: CommandContext,
  { name, ifExists, force }: Of<Definition, "dropDatabase">,
): void {
  refuseInBlock(backend, "DROP DATABASE");
  const entry = unlessMissing(backend, ifExists, () => ownDatabase(backend, name));
  if (entry) release(backend, entry, { force });
}
