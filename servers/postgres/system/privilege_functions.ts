// PostgreSQL 15, table 9.67.
import { SYSTEM_COLUMNS } from "../analyzer/system_columns.ts";
import {
  ACL_CLASSES,
  aclClassOf,
  allPrivileges,
  defaultAcl,
  letters,
  namedPrivileges,
  privilegeLetter,
  routineKey,
  systemPrivileges,
} from "../catalog/acl.ts";
import { aclitem } from "../catalog/builtin_types.ts";
import { wrongKind } from "../catalog/find_table.ts";
import { columnIndex } from "../catalog/names.ts";
import {
  type CatalogObject,
  isRelation,
  isRoutine,
  isTable,
  liveColumns,
  PG_CATALOG,
} from "../catalog/objects.ts";
import type { Rights } from "../catalog/rights.ts";
import { findObject } from "../commands/catalog_changes.ts";
import { granteeOf } from "../commands/roles.ts";
import { type Library, STABLE } from "../functions/library.ts";
import { SqlError } from "../sql_error.ts";
import type { AclClass } from "../syntax/access_ast.ts";
import * as t from "../types/mod.ts";
import { TABLESPACES } from "./access_catalogs.ts";
import { aclTexts, explodeAcl, parseAclItem } from "./acl_text.ts";
import { findBuiltin } from "./builtin_entries.ts";
import { definer } from "./catalog_functions.ts";
import { LANGUAGES } from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import type { CallSite } from "../functions/mod.ts";
import { LargeObject } from "../state/large_object.ts";
import { raise } from "../types/errors.ts";
import { objectAt } from "./object_addresses.ts";

/** A name or an OID. */
type Key = string | number;
/** Answers for one privilege, which is in lower case. `undefined` is NULL. */
type Inquiry = (
  backend: SystemContext,
  rights: Rights,
  keys: Key[],
  privilege: string,
  option: boolean,
) => boolean | undefined;

type InquiredClass = Exclude<AclClass, "large object">;

const NAME_TYPES = {
  table: "regclass",
  sequence: "regclass",
  column: "regclass",
  function: "regprocedure",
  type: "regtype",
};

function unrecognized(privilege: string): SqlError {
  return new SqlError("22023", `unrecognized privilege type: "${privilege}"`);
}

function languageOrTablespace(
  { catalog }: SystemContext,
  kind: "language" | "tablespace",
  key: Key,
): CatalogObject | undefined {
  if (typeof key === "string") return namedPrivileges(catalog, kind, key);

  const oids = Object.entries(kind === "language" ? LANGUAGES : TABLESPACES);
  const [name] = oids.find(([, oid]) => oid === key) ?? [];
  return name === undefined ? undefined : namedPrivileges(catalog, kind, name);
}

function routineAt(backend: SystemContext, oid: number): CatalogObject | undefined {
  const { catalog } = backend;
  const object = catalog.find(oid);
  if (object) return isRoutine(object) ? object : undefined;

  const builtin = findBuiltin(backend, oid);
  if (!builtin || !isRoutine(builtin)) return undefined;
  return systemPrivileges(catalog, "function", routineKey(catalog, builtin));
}

function typeAt({ catalog }: SystemContext, oid: number): CatalogObject | undefined {
  const object = catalog.typeOwner(oid);
  if (object && aclClassOf(object) === "type") return object;

  const type = catalog.findType(oid);
  if (!type) return undefined;
  if (!object) return systemPrivileges(catalog, "type", (type.element ?? type).name);

  // Row types are as open as the schema pg_catalog.
  return catalog.find(PG_CATALOG);
}

/** The object that holds the privileges for a name or an OID. */
function objectOf(
  backend: SystemContext,
  kind: InquiredClass,
  key: Key,
): CatalogObject | undefined {
  const { names, catalog, objectNames } = backend;
  const isName = typeof key === "string";

  switch (kind) {
    case "language":
    case "tablespace":
      return languageOrTablespace(backend, kind, key);
    case "foreign-data wrapper":
    case "server":
      return isName ? findObject(backend, { kind, name: { name: key } }) : catalog.find(key);
    case "database":
      return isName ? names.shared.database(key) : names.shared.findDatabase(key);
    case "schema": {
      const object = catalog.find(isName ? names.schema(key) : key);
      return object?.kind === "schema" ? object : undefined;
    }
  }

  const oid = isName ? objectNames.parse(NAME_TYPES[kind], key) : key;
  if (kind === "function") return routineAt(backend, oid);
  if (kind === "type") return typeAt(backend, oid);

  const object = catalog.find(oid);
  return object && isRelation(object) ? object : undefined;
}

function inquiry(kind: InquiredClass): Inquiry {
  return (backend, rights, [key, column], privilege, option) => {
    const [object, letter] = [objectOf(backend, kind, key!), privilegeLetter(privilege)];
    if (!letter || !allPrivileges(backend.catalog, kind).includes(letter)) {
      throw unrecognized(privilege);
    }
    if (!object) return undefined;
    if (kind === "sequence" && object.kind !== kind) throw wrongKind(object, kind);
    const has = (index?: number) =>
      rights.held(object, index, option ? "grantable" : "granted").includes(letter);
    if (kind !== "column" || !isTable(object)) return has();
    if (column === undefined) return has() || liveColumns(object).some(has);
    if (object.kind !== "view" && SYSTEM_COLUMNS.has(String(column))) return has();
    const index = typeof column === "string" ? columnIndex(object, column) : column - 1;
    return liveColumns(object).includes(index) ? has(index) : undefined;
  };
}

const hasRole: Inquiry = (backend, rights, [key], privilege, option) => {
  const oid = typeof key === "number" ? key : rights.shared.role(key!).oid;
  if (privilege === "set" && backend.version >= 16) return rights.canSetRole(oid);
  if (privilege !== "usage" && privilege !== "member") throw unrecognized(privilege);
  return option
    ? rights.isAdminOf(oid)
    : privilege === "usage"
    ? rights.hasPrivilegesOf(oid)
    : rights.isMemberOf(oid);
};

/** Nothing can be granted on a setting, so only superusers have these. */
const hasParameter: Inquiry = (_, rights, __, privilege) => {
  if (privilege !== "set" && privilege !== "alter system") throw unrecognized(privilege);
  return rights.role.superuser;
};

const hasLargeObject: Inquiry = (backend, rights, [oid], privilege, option) => {
  if (privilege !== "select" && privilege !== "update") throw unrecognized(privilege);
  const object = new LargeObject(backend, oid as number, false);
  if (object.owner === undefined) return undefined;
  return rights.held(object.definition, undefined, option ? "grantable" : "granted")
    .includes(privilegeLetter(privilege)!);
};

function makeAclItem(
  backend: SystemContext,
  grantee: number,
  grantor: number,
  privileges: string,
  isGrantable: boolean,
): string {
  const given = (backend.version >= 16 ? privileges.split(",") : [privileges]).map((name) =>
    privilegeLetter(name.trim().toLowerCase()) ?? raise(unrecognized(name.trim()))
  );
  const granted = letters((one) => given.includes(one));
  const grantable = isGrantable ? granted : "";
  return aclTexts(backend, [{ grantee, grantor, granted, grantable }])![0]!;
}

function containsAclItem(backend: SystemContext, acl: t.SqlArray, item: string): boolean {
  const wanted = parseAclItem(backend, item);
  return acl.values.map((text) => parseAclItem(backend, String(text))).some((held) =>
    held.grantee === wanted.grantee && held.grantor === wanted.grantor &&
    [...wanted.granted].every((one) => held.granted.includes(one)) &&
    [...wanted.grantable].every((one) => held.grantable.includes(one))
  );
}

function addAclItems(library: Library): void {
  const contextOf = (site: CallSite) => site.context as SystemContext;
  library.registry.addFunction({
    kind: "scalar",
    name: "makeaclitem",
    args: [t.oid, t.oid, t.text, t.bool],
    result: aclitem,
    bind: (site) => makeAclItem.bind(null, contextOf(site)),
  });
  // Stored tables and views may have the lists as `text[]`.
  const contains = {
    kind: "scalar" as const,
    args: [t.anyarray, aclitem],
    result: t.bool,
    bind: (site: CallSite) => containsAclItem.bind(null, contextOf(site)),
  };
  library.registry.addOperator({ ...contains, name: "@>" });
  library.registry.addFunction({ ...contains, name: "aclcontains" });
  library.registry.addFunction({
    kind: "scalar",
    name: "acldefault",
    volatility: "stable",
    args: [t.char, t.oid],
    result: t.arrayOf(aclitem),
    bind: (site) => (code, owner) => {
      const backend = contextOf(site);
      const kind = (Object.keys(ACL_CLASSES) as AclClass[]).find((one) =>
        (one === "sequence" ? "s" : ACL_CLASSES[one].code) === code
      );
      const acl = kind ? defaultAcl(backend.catalog, kind, owner) : [];
      return new t.SqlArray(aclTexts(backend, acl)!);
    },
  });
  library.registry.addFunction({
    kind: "scalar",
    name: "pg_get_acl",
    since: 18,
    args: [t.oid, t.oid, t.int4],
    argNames: ["classid", "objid", "objsubid"],
    result: t.arrayOf(aclitem),
    volatility: "stable",
    bind: (site) => (listedIn, oid, column) => {
      const backend = contextOf(site);
      const object = objectAt(backend, listedIn, oid);
      const holder = column === 0
        ? object
        : object && isTable(object) && object.columns[column - 1];
      const texts = aclTexts(backend, holder ? holder.acl : undefined);
      return texts ? new t.SqlArray(texts) : null;
    },
  });
}

/** Registers an inquiry about the current role and one about a given role. */
function addInquiry(library: Library, name: string, targets: string[], inquire: Inquiry): void {
  const run = (backend: SystemContext, role: Key, ...args: Key[]) => {
    const rights = backend.names.rights.of(
      typeof role === "number" ? role : granteeOf(backend, role),
    );
    return String(args.pop()).toLowerCase().split(",").map((text) => {
      const privilege = text.trim().replace(/ with (?:grant|admin) option$/, "");
      return inquire(backend, rights, args, privilege, privilege !== text.trim());
    }).reduce((a, b) => a || b);
  };
  for (const target of targets) {
    definer(library)(
      `${name}(${target}, text) -> bool`,
      (backend, ...args) => run(backend, backend.settings.currentRole, ...args),
    );
    for (const role of ["name", "oid"]) {
      definer(library)(`${name}(${role}, ${target}, text) -> bool`, run);
    }
  }
}

export function addPrivilegeFunctions(library: Library): void {
  library.registry.addCast({ source: aclitem, target: t.text, context: "implicit" });
  const keys = ["text", "oid"];
  for (
    const kind of [
      "table",
      "sequence",
      "function",
      "type",
      "schema",
      "database",
      "language",
      "tablespace",
      "foreign-data wrapper",
      "server",
    ] as const
  ) {
    addInquiry(library, `has_${kind.replace(/\W/g, "_")}_privilege`, keys, inquiry(kind));
  }
  addInquiry(library, "has_any_column_privilege", keys, inquiry("column"));
  addInquiry(
    library,
    "has_column_privilege",
    keys.flatMap((key) => [`${key}, text`, `${key}, int2`]),
    inquiry("column"),
  );
  addAclItems(library);
  addInquiry(library, "has_parameter_privilege", ["text"], hasParameter);
  addInquiry(library.since(18), "has_largeobject_privilege", ["oid"], hasLargeObject);
  addInquiry(library, "pg_has_role", ["name", "oid"], hasRole);
  for (const type of keys) {
    definer(library)(`row_security_active(${type}) -> bool`, (backend, key) => {
      const table = objectOf(backend, "table", key);
      return table?.kind === "table" && backend.names.rights.isRestricted(table);
    });
  }
  library.set(
    "aclexplode(text[]) -> (grantor oid, grantee oid, privilege_type text, is_grantable bool)",
    ({ context, result }) => (acl: t.SqlArray) =>
      explodeAcl(acl.values.map((text) => parseAclItem(context as SystemContext, String(text))))
        .map((
          row,
        ) => new t.SqlRow(result.fields!, row)),
    STABLE,
  );
}
