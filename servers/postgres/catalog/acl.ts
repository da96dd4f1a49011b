// Owners and access control lists (PostgreSQL 15, section 5.7).
import { SqlError } from "../sql_error.ts";
import type { AclClass } from "../syntax/access_ast.ts";
import type { Catalog } from "./catalog.ts";
import {
  type CatalogObject,
  FIRST_USER_OID,
  inputsOf,
  isRoutine,
  isTable,
  isType,
  PG_TOAST,
  PUBLIC,
  type Routine,
  type SystemPrivileges,
} from "./objects.ts";
import { initialExecutors } from "./restricted_functions.ts";

/** The grantee PUBLIC. */
export const EVERYBODY = 0;
export const BOOTSTRAP_ROLE = 10;
export const DATABASE_OWNER = 6171;

/** The letter of each privilege, in the order in which they are printed. */
export const PRIVILEGES = {
  insert: "a",
  select: "r",
  update: "w",
  delete: "d",
  truncate: "D",
  references: "x",
  trigger: "t",
  execute: "X",
  usage: "U",
  create: "C",
  temporary: "T",
  connect: "c",
  maintain: "m",
} as const;
export type Privilege = keyof typeof PRIVILEGES;

/** For each class of objects: all its privileges, those that PUBLIC starts with, and its code in the catalogs. */
export const ACL_CLASSES = {
  table: { all: "arwdDxtm", open: "", code: "r" },
  column: { all: "arwx", open: "", code: "c" },
  sequence: { all: "rwU", open: "", code: "S" },
  function: { all: "X", open: "X", code: "f" },
  type: { all: "U", open: "U", code: "T" },
  schema: { all: "UC", open: "", code: "n" },
  database: { all: "CTc", open: "Tc", code: "d" },
  language: { all: "U", open: "U", code: "l" },
  tablespace: { all: "C", open: "", code: "t" },
  "large object": { all: "rw", open: "", code: "L" },
  "foreign-data wrapper": { all: "U", open: "", code: "F" },
  server: { all: "U", open: "", code: "S" },
} as const satisfies Record<AclClass, unknown>;

/** The privileges that one role has given another, as letters. */
export interface AclItem {
  grantee: number;
  grantor: number;
  granted: string;
  grantable: string;
}
export type Acl = readonly AclItem[];

/** The letters that pass a test, in their usual order. */
export function letters(test: (letter: string) => boolean): string {
  return Object.values(PRIVILEGES).filter(test).join("");
}

export function privilegeLetter(name: string): string | undefined {
  return name === "temp"
    ? "T"
    : Object.hasOwn(PRIVILEGES, name)
    ? PRIVILEGES[name as Privilege]
    : undefined;
}

export function aclClassOf(object: CatalogObject): AclClass | undefined {
  const { kind } = object;
  if (kind === "sequence" || kind === "schema" || kind === "database") return kind;
  if (kind === "foreign-data wrapper" || kind === "server") return kind;
  if (kind === "system privileges") return object.on;
  if (isTable(object) && kind !== "composite") return "table";
  return isType(object) ? "type" : isRoutine(object) ? "function" : undefined;
}

export function ownerOf(catalog: Catalog, object: CatalogObject): number {
  return (object.parent ? catalog.get(object.parent) : object).owner ??
    (object.oid === PUBLIC ? DATABASE_OWNER : BOOTSTRAP_ROLE);
}

/** The letters of all privileges on a class. MAINTAIN came with version 17. */
export function allPrivileges({ builtins }: Catalog, kind: AclClass): string {
  const { all } = ACL_CLASSES[kind];
  return builtins.version >= 17 ? all : all.replace(PRIVILEGES.maintain, "");
}

export function defaultAcl(catalog: Catalog, kind: AclClass, owner: number): Acl {
  const [all, open] = [allPrivileges(catalog, kind), ACL_CLASSES[kind].open];
  return [{ grantee: EVERYBODY, granted: open }, { grantee: owner, granted: all }].filter((
    { granted },
  ) => granted && kind !== "column").map((item) => ({ ...item, grantor: owner, grantable: "" }));
}

/** The list that is in force, whether or not one is stored. */
export function aclOf(catalog: Catalog, object: CatalogObject): Acl {
  const kind = aclClassOf(object);
  if (object.acl || !kind) return object.acl ?? [];
  const changed = object.oid < FIRST_USER_OID && systemPrivileges(catalog, kind, object.name).acl;
  if (changed) return changed;
  const grantor = ownerOf(catalog, object);
  const acl = defaultAcl(catalog, kind, grantor);
  if (
    object.oid >= FIRST_USER_OID || object.kind === "system privileges" ||
    (kind !== "schema" && kind !== "table") || object.oid === PG_TOAST ||
    catalog.builtins.definitions.get(object.oid)?.restricted
  ) return acl;
  return [...acl, {
    grantee: EVERYBODY,
    grantor,
    granted: kind === "schema" ? "U" : "r",
    grantable: "",
  }];
}

/** The object that holds the privileges of a built-in one. Its OID is 0 until they are changed. */
export function systemPrivileges(catalog: Catalog, on: AclClass, name: string): SystemPrivileges {
  const stored = catalog.named(name).filter((one) => one.kind === "system privileges").find((one) =>
    one.on === on
  );
  const holder = stored ??
    { kind: "system privileges", on, name, oid: 0, schema: 0, parent: 0, owner: BOOTSTRAP_ROLE };
  return on === "function" && !holder.isRestricted ? withRestriction(catalog, holder) : holder;
}

/** Closes a function to PUBLIC if PostgreSQL does. */
function withRestriction({ builtins }: Catalog, holder: SystemPrivileges): SystemPrivileges {
  const roles = initialExecutors(holder.name.slice(0, holder.name.indexOf("(")), builtins.version);
  if (!roles) return holder;
  const initial = [BOOTSTRAP_ROLE, ...roles].map((grantee) => (
    { grantee, grantor: BOOTSTRAP_ROLE, granted: PRIVILEGES.execute, grantable: "" }
  ));
  const granted = holder.acl?.filter(({ grantee }) => grantee !== EVERYBODY) ?? [];
  return { ...holder, isRestricted: true, acl: granted.reduce<Acl>(withGrant, initial) };
}

/** Like `systemPrivileges()` for a language or a tablespace, which must exist. */
export function namedPrivileges(
  catalog: Catalog,
  on: "language" | "tablespace",
  name: string,
): SystemPrivileges {
  const known = on === "language"
    ? ["internal", "c", "sql", "plpgsql", "typescript"]
    : ["pg_default", "pg_global"];
  if (!known.includes(name)) throw new SqlError("42704", `${on} "${name}" does not exist`);
  return systemPrivileges(catalog, on, name);
}

/** The name under which the privileges of a built-in function are kept. */
export function functionKey(
  { name, args, extension }: {
    name: string;
    args: readonly { sqlName: string }[];
    extension?: string | undefined;
  },
): string {
  const signature = `${name}(${args.map(({ sqlName }) => sqlName)})`;
  // This is the only function of an extension that `pg_catalog` has too.
  return extension && name === "gen_random_uuid" ? `${signature} of ${extension}` : signature;
}

/** Like `functionKey()`, for a built-in function as `pg_proc` lists it. */
export function routineKey(
  catalog: Catalog,
  routine: Routine & { extension?: string | undefined },
): string {
  const args = inputsOf(routine).map(({ type, mode }) =>
    mode === "variadic" && catalog.type(type).element || catalog.type(type)
  );
  return functionKey({ name: routine.name, args, extension: routine.extension });
}

/**
 * The object that holds the comment on something that is not stored, if COMMENT has named that.
 */
export function commentHolder(
  catalog: Catalog,
  oid: number,
  listedIn: number | undefined,
  column?: number,
): SystemPrivileges | undefined {
  return catalog.definedAs(String(oid)).filter((one) => one.kind === "system privileges")
    .find(({ describes, columnNumber }) =>
      describes && describes === (listedIn ?? describes) && columnNumber === column
    );
}

function sameParties(a: AclItem, b: AclItem): boolean {
  return a.grantee === b.grantee && a.grantor === b.grantor;
}

export function withGrant(acl: Acl, item: AclItem): Acl {
  const old = acl.find((one) => sameParties(one, item));
  if (!old) return item.granted ? [...acl, item] : acl;
  const merge = (key: "granted" | "grantable") =>
    letters((one) => (old[key] + item[key]).includes(one));
  return acl.with(acl.indexOf(old), {
    ...old,
    granted: merge("granted"),
    grantable: merge("grantable"),
  });
}

export function withoutGrant(acl: Acl, item: AclItem): Acl {
  return acl.map((old) => {
    const rest = (key: "granted" | "grantable") =>
      letters((one) => old[key].includes(one) && !item[key].includes(one));
    return sameParties(old, item)
      ? { ...old, granted: rest("granted"), grantable: rest("grantable") }
      : old;
  }).filter(({ granted }) => granted);
}

/** The object with its own list and those of its columns changed. */
export function mapAcls(object: CatalogObject, change: (acl: Acl) => Acl): CatalogObject {
  const apply = <T extends { acl?: Acl | undefined }>(one: T) =>
    one.acl ? { ...one, acl: change(one.acl) } : one;
  return isTable(object) ? { ...apply(object), columns: object.columns.map(apply) } : apply(object);
}

/** The roles that an object mentions, apart from its owner. */
export function granteesOf(object: CatalogObject): number[] {
  if (object.kind === "policy") return object.roles;
  return [object, ...isTable(object) ? object.columns : []].flatMap(({ acl }) => acl ?? []).flatMap(
    ({ grantee, grantor }) => [grantee, grantor],
  );
}

/** The name of the object that holds a role's default privileges for a class. */
export function defaultsName(role: number, kind: AclClass): string {
  return `${kind} ${role}`;
}

export function findDefaults(
  catalog: Catalog,
  role: number,
  kind: AclClass,
  schema: number,
): CatalogObject | undefined {
  return catalog.named(defaultsName(role, kind)).find((one) =>
    one.kind === "default privileges" && one.schema === schema
  );
}

/** The list of a new object, if ALTER DEFAULT PRIVILEGES has anything to say about it. */
export function initialAcl(
  catalog: Catalog,
  object: CatalogObject,
  owner: number,
): Acl | undefined {
  const kind = aclClassOf(object);
  if (!kind) return object.acl;
  const [global, local] = [0, object.schema].map((schema) =>
    findDefaults(catalog, owner, kind, schema)?.acl
  );
  return local?.reduce(withGrant, global ?? defaultAcl(catalog, kind, owner)).toSorted((a, b) =>
    a.grantee - b.grantee
  ) ?? global;
}
