// CREATE, ALTER and DROP DATABASE. Those that change the set of databases commit at once.
import { type Locale, orderOfLocale } from "../types/locale.ts";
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
  orderOfLocale({ provider: kind, locale });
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

function checkNewName(
  { names: { rights, shared } }: CatalogContext,
  name: string,
  verb: string,
): void {
  if (!rights.hasAttribute("createdb")) {
    throw insufficientPrivilege(`permission denied to ${verb} database`);
  }
  if (shared.findDatabase(name)) throw new SqlError("42P04", `database "${name}" already exists`);
}

function ownDatabase({ names: { rights, shared } }: CatalogContext, name: string): DatabaseEntry {
  const entry = shared.database(name);
  rights.requireOwner(entry);
  return entry;
}

export function createDatabase(
  backend: CommandContext,
  name: string,
  options: Map<string, string>,
): void {
  const { names: { rights, shared }, database, database: { cluster } } = backend;
  const {
    owner: ownerName = rights.role.name,
    template = "template1",
    locale,
    lc_collate = locale,
    lc_ctype = locale,
    locale_provider,
    icu_locale = backend.version >= 16 && locale_provider?.toLowerCase() === "icu"
      ? locale
      : undefined,
    builtin_locale = locale,
    ...others
  } = Object
    .fromEntries(Array.from(options, withUsualLocale));
  refuseInBlock(backend, "CREATE DATABASE");
  checkNewName(backend, name, "create");
  const [owner, source] = [shared.role(ownerName), shared.findDatabase(template)];
  rights.requireMember(owner);
  if (!source) throw new SqlError("3D000", `template database "${template}" does not exist`);
  if (!source.isTemplate && !rights.owns(source)) {
    throw insufficientPrivilege(`permission denied to copy database "${template}"`);
  }
  const isBuiltin = backend.version >= 17 && locale_provider?.toLowerCase() === "builtin";
  const named = isBuiltin
    ? builtinProviderLocale(builtin_locale)
    : chosenLocale(locale_provider, lc_collate, icu_locale);
  if (lc_ctype !== undefined) orderOfLocale({ provider: "libc", locale: lc_ctype });
  const inherited = shared.localeOf(source);
  const ctype = isBuiltin ? named!.locale : lc_ctype ?? inherited.ctype ??
    (inherited.provider === "libc" ? inherited.locale : undefined);
  const chosen = named || lc_ctype ? { ...named ?? inherited, ctype } : source.locale;
  saveObject(
    backend,
    withOptions(
      {
        ...plainDatabase(database.newOid(), name),
        owner: owner.oid,
        ...chosen && { locale: chosen },
      },
      Object.entries(others),
    ),
  );
  // The copy comes first, since it may be refused. The commit gives it the roles and the databases.
  cluster.create(name, cluster.databases.get(template));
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

export function renameDatabase(backend: CommandContext, name: string, to: string): void {
  const entry = ownDatabase(backend, name);
  checkNewName(backend, to, "rename");
  if (name === backend.database.config.database) {
    throw new SqlError("0A000", "current database cannot be renamed");
  }
  if (entry.oid < FIRST_USER_OID) throw unsupported(`renaming database "${name}"`);
  if (backend.inBlock) throw unsupported("renaming a database in a transaction block");
  requireUnused(backend, name);
  saveObject(backend, { ...entry, name: to });
  backend.commit();
  backend.database.cluster.rename(name, to);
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
  if (!entry) return;
  if (entry.isTemplate) throw new SqlError("42809", "cannot drop a template database");
  if (name === backend.database.config.database) {
    throw new SqlError("55006", "cannot drop the currently open database");
  }
  if (entry.oid < FIRST_USER_OID) throw unsupported(`dropping database "${name}"`);
  const slots = backend.database.cluster.databases.get(name)?.feed.slots.values() ?? [];
  const activeCount = [...slots].filter(({ pid }) => pid !== undefined).length;
  if (activeCount > 0) {
    throw new SqlError(
      "55006",
      `database "${name}" is used by an active logical replication slot`,
      {
        detail: activeCount === 1
          ? "One of its slots is in use."
          : `${activeCount} of its slots are in use.`,
      },
    );
  }
  if (!force) requireUnused(backend, name);
  for (const other of otherSessions(backend, name)) checkSignal(backend, other, "close");
  removeObject(backend, entry);
  backend.commit();
  backend.database.cluster.drop(name);
}
