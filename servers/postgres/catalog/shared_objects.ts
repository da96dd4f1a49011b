// Roles and databases. The catalog of every database has a copy of those that were created or altered.
import { DEFAULT_LOCALE, defaultCtypeOf } from "../../common/postgres_settings.ts";
import { type Locale, type Order, orderOfLocale } from "../types/locale.ts";
import { SqlError } from "../sql_error.ts";
import { BOOTSTRAP_ROLE, DATABASE_OWNER, EVERYBODY } from "./acl.ts";
import type { Catalog } from "./catalog.ts";
import { type CatalogObject, type DatabaseEntry, FIRST_USER_OID, type Role } from "./objects.ts";

export const FIRST_DATABASE = 5;

export const PREDEFINED_ROLES = {
  pg_database_owner: DATABASE_OWNER,
  pg_read_all_data: 6181,
  pg_write_all_data: 6182,
  pg_monitor: 3373,
  pg_read_all_settings: 3374,
  pg_read_all_stats: 3375,
  pg_stat_scan_tables: 3377,
  pg_read_server_files: 4569,
  pg_write_server_files: 4570,
  pg_execute_server_program: 4571,
  pg_signal_backend: 4200,
  pg_checkpoint: 4544,
  pg_maintain: 6337,
  pg_use_reserved_connections: 4550,
  pg_create_subscription: 6304,
  pg_signal_autovacuum_worker: 6392,
} as const;

/** The first version of each role that PostgreSQL 15 does not have. */
const LATER_ROLES: Record<string, number> = {
  pg_use_reserved_connections: 16,
  pg_create_subscription: 16,
  pg_maintain: 17,
  pg_signal_autovacuum_worker: 18,
};

export function isShared(object: CatalogObject): object is Role | DatabaseEntry {
  return object.kind === "role" || object.kind === "database";
}

/** A role with the attributes that CREATE ROLE starts from. */
export function plainRole(oid: number, name: string): Role {
  return {
    kind: "role",
    oid,
    name,
    schema: 0,
    parent: 0,
    superuser: false,
    inherit: true,
    createrole: false,
    createdb: false,
    login: false,
    replication: false,
    bypassrls: false,
    connectionLimit: -1,
    memberOf: [],
    settings: {},
  };
}

export function plainDatabase(oid: number, name: string): DatabaseEntry {
  return {
    kind: "database",
    oid,
    name,
    schema: 0,
    parent: 0,
    allowsConnections: true,
    isTemplate: false,
    connectionLimit: -1,
    settings: {},
  };
}

const BUILTIN_ROLES: Role[] = [
  {
    ...plainRole(BOOTSTRAP_ROLE, ""),
    superuser: true,
    createrole: true,
    createdb: true,
    login: true,
    replication: true,
    bypassrls: true,
  },
  ...Object.entries(PREDEFINED_ROLES).map(([name, oid]) => ({
    ...plainRole(oid, name),
    memberOf: (name === "pg_monitor"
      ? [
        PREDEFINED_ROLES.pg_read_all_settings,
        PREDEFINED_ROLES.pg_read_all_stats,
        PREDEFINED_ROLES.pg_stat_scan_tables,
      ]
      : []).map((role) => ({ role, grantor: BOOTSTRAP_ROLE, admin: false })),
  })),
];

const rolesByVersion: Role[][] = [];

function builtinRoles(version: number): Role[] {
  return rolesByVersion[version] ??= BUILTIN_ROLES.filter(({ name }) =>
    (LATER_ROLES[name] ?? 0) <= version
  );
}

const BUILTIN_DATABASES: DatabaseEntry[] = [
  plainDatabase(FIRST_DATABASE, ""),
  ...[plainDatabase(1, "template1"), plainDatabase(4, "template0")].map((one) => ({
    ...one,
    isTemplate: true,
    allowsConnections: one.name === "template1",
    acl: [
      { grantee: EVERYBODY, grantor: BOOTSTRAP_ROLE, granted: "c", grantable: "" },
      { grantee: BOOTSTRAP_ROLE, grantor: BOOTSTRAP_ROLE, granted: "CTc", grantable: "" },
    ],
  })),
];

/** The database that a catalog belongs to, and the names that its engine was opened with. */
interface CatalogOwner {
  readonly config: {
    readonly database: string;
    readonly locale?: string | undefined;
    readonly ctype?: string | undefined;
  };
  readonly cluster: {
    readonly config: {
      readonly database: string;
      readonly user: string;
      readonly locale?: string | undefined;
    };
  };
}

/** The roles and databases as of one version of a catalog. */
export class SharedObjects {
  /** Only the configuration is kept, so that a shared plan does not keep a closed fork alive. */
  readonly host: CatalogOwner;
  #defaultOrder: Order | undefined;

  constructor(readonly catalog: Catalog, { config, cluster }: CatalogOwner) {
    this.host = { config, cluster: { config: cluster.config } };
  }

  get roles(): Role[] {
    return this.#all(this.#builtinRoles);
  }

  get #builtinRoles(): Role[] {
    return builtinRoles(this.catalog.builtins.version);
  }

  get databases(): DatabaseEntry[] {
    return this.#all(BUILTIN_DATABASES);
  }

  /** The locale that a database orders strings by. */
  localeOf(entry: DatabaseEntry | undefined): Locale {
    const { locale = DEFAULT_LOCALE, ctype } = this.host.config;
    const usual: Locale = locale.endsWith("-x-icu")
      ? { provider: "icu", locale: locale.slice(0, -"-x-icu".length) }
      : { provider: "libc", locale, ctype };
    const chosen = entry?.locale ?? usual;
    // Without a word on its letters, a database in the order of `C` has those of Unicode.
    return chosen.ctype || chosen.locale !== DEFAULT_LOCALE
      ? chosen
      : { ...chosen, ctype: defaultCtypeOf(chosen.locale) };
  }

  get defaultLocale(): Locale {
    return this.localeOf(this.findDatabase(this.host.config.database));
  }

  get defaultOrder(): Order {
    return this.#defaultOrder ??= orderOfLocale(this.defaultLocale);
  }

  /** The settings that ALTER ROLE ALL has given to every session. */
  get settingsOfAll(): Record<string, string> | undefined {
    return this.findRole(BOOTSTRAP_ROLE)!.settingsOfAll;
  }

  get currentDatabase(): DatabaseEntry {
    this.catalog.noteUnrecorded();
    return this.database(this.host.config.database);
  }

  findRole(key: string | number): Role | undefined {
    return this.#find(this.#builtinRoles, key);
  }

  findDatabase(key: string | number): DatabaseEntry | undefined {
    return this.#find(BUILTIN_DATABASES, key);
  }

  role(name: string, code = "42704"): Role {
    const role = this.findRole(name);
    if (!role) throw new SqlError(code, `role "${name}" does not exist`);
    return role;
  }

  database(name: string): DatabaseEntry {
    const database = this.findDatabase(name);
    if (!database) throw new SqlError("3D000", `database "${name}" does not exist`);
    return database;
  }

  roleName(oid: number): string {
    return this.findRole(oid)?.name ?? `unknown (OID=${oid})`;
  }

  /** A role and all that it is a member of; with `true` only those whose privileges it has, with `set` those that it can become. */
  memberships(oid: number, only: boolean | "set"): Set<number> {
    const found = new Set([oid]);
    const databaseOwner = this.findDatabase(this.host.config.database)?.owner ?? BOOTSTRAP_ROLE;
    for (const each of found) {
      const role = this.findRole(each);
      if (!role) continue;
      for (const { role: group, inherit = role.inherit, set = true } of role.memberOf) {
        if (only === "set" ? set : !only || inherit) found.add(group);
      }
      if (each === databaseOwner && (only !== true || role.inherit)) found.add(DATABASE_OWNER);
    }
    return found;
  }

  /** The first role and the first database have the names that the engine was opened with. */
  #nameOf({ oid, name }: CatalogObject): string {
    const { user, database } = this.host.cluster.config;
    return oid === BOOTSTRAP_ROLE ? user : oid === FIRST_DATABASE ? database : name;
  }

  #find<T extends CatalogObject>(builtins: T[], key: string | number): T | undefined {
    const builtin = builtins.find((one) => one.oid === key || this.#nameOf(one) === key);
    if (builtin) {
      return { ...this.catalog.get<T>(builtin.oid) ?? builtin, name: this.#nameOf(builtin) };
    }
    const found = typeof key === "number" ? [this.catalog.find(key)] : this.catalog.named(key);
    return found.find((one): one is T =>
      one?.kind === builtins[0]!.kind && one.oid >= FIRST_USER_OID
    );
  }

  #all<T extends CatalogObject>(builtins: T[]): T[] {
    const oids = new Set(
      [...builtins, ...this.catalog.ofKind(builtins[0]!.kind)].map(({ oid }) => oid),
    );
    return [...oids].map((oid) => this.#find(builtins, oid)!);
  }
}
