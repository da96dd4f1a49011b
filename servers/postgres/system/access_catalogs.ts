// The catalogs of roles, databases, default privileges and policies.
import type { Catalog } from "../catalog/catalog.ts";
import type { Locale } from "../types/locale.ts";
import { ACL_CLASSES, BOOTSTRAP_ROLE, ownerOf, privilegeLetter } from "../catalog/acl.ts";
import type { DatabaseEntry, Policy, Role } from "../catalog/objects.ts";
import { expiryOf } from "../commands/roles.ts";
import { rowDefinition } from "../deparser/stored.ts";
import { optionTexts } from "../deparser/text.ts";
import { aclTexts } from "./acl_text.ts";
import { memberOid, named } from "./catalog_rows.ts";
import type { SystemContext } from "./context.ts";
import { located } from "./pg_views.ts";
import {
  nodeTree,
  partsOf,
  type SystemColumns,
  type SystemTable,
  withName,
  withOid,
} from "./system_table.ts";
import { sharedCommentRows } from "./builtins/comments.ts";

const UTF8_ENCODING = 6;
export const DEFAULT_TABLESPACE = 1663;
export const TABLESPACES = { pg_default: DEFAULT_TABLESPACE, pg_global: 1664 };
const HIDDEN_PASSWORD = "********";

function roleTable(prefix: string, columns: SystemColumns, restricted = false): SystemTable {
  return {
    prefix,
    columns,
    restricted,
    rows: ({ names }) =>
      names.shared.roles.filter(({ login }) => login || prefix === "rol").map((role) => {
        const { oid, name, inherit, createrole, createdb, replication, bypassrls } = role;
        const [password, validuntil, config] = [
          restricted ? role.password : HIDDEN_PASSWORD,
          expiryOf(role),
          optionTexts(role.settings[0]),
        ];
        return prefix === "rol"
          ? {
            oid,
            name,
            super: role.superuser,
            inherit,
            createrole,
            createdb,
            canlogin: role.login,
            replication,
            bypassrls,
            connlimit: role.connectionLimit,
            password,
            validuntil,
            config,
          }
          : {
            usename: name,
            usesysid: oid,
            usecreatedb: createdb,
            usesuper: role.superuser,
            userepl: replication,
            usebypassrls: bypassrls,
            passwd: password,
            valuntil: validuntil,
            useconfig: config,
          };
      }),
  };
}

const USER_COLUMNS: SystemColumns = {
  usename: "name",
  usesysid: "oid",
  usecreatedb: "bool",
  usesuper: "bool",
  userepl: "bool",
  usebypassrls: "bool",
  passwd: "text",
  valuntil: "timestamptz",
  useconfig: "text[]",
};

function policyText(
  backend: SystemContext,
  policy: Policy,
  clause: "using" | "check",
  pretty = false,
): string | undefined {
  const condition = policy[clause];
  return condition && backend.names.cached(
    `policy ${policy.oid} ${clause} ${pretty}`,
    () => rowDefinition(backend, condition, backend.catalog.get(policy.parent), pretty),
  );
}

function localeColumns({ provider, locale, ctype }: Locale): Record<string, string> {
  if (provider === "libc") {
    return { datlocprovider: "c", datcollate: locale, datctype: ctype ?? locale };
  }
  return {
    datlocprovider: "i",
    datcollate: "C",
    datctype: ctype ?? "C.UTF-8",
    daticulocale: locale,
    datlocale: locale,
  };
}

/** The roles and databases that have been created or changed, oldest first. */
function sharedObjects(catalog: Catalog): (Role | DatabaseEntry)[] {
  return [...catalog.ofKind("role"), ...catalog.ofKind("database")].sort((a, b) => a.oid - b.oid);
}

export const ACCESS_CATALOGS: Record<string, SystemTable> = {
  pg_authid: {
    oid: 1260,
    ...roleTable(
      "rol",
      {
        oid: "oid",
        name: "name",
        super: "bool",
        inherit: "bool",
        createrole: "bool",
        createdb: "bool",
        canlogin: "bool",
        replication: "bool",
        bypassrls: "bool",
        connlimit: "int4",
        password: "text",
        validuntil: "timestamptz",
      },
      true,
    ),
  },
  pg_roles: roleTable(
    "rol",
    {
      name: "name",
      super: "bool",
      inherit: "bool",
      createrole: "bool",
      createdb: "bool",
      canlogin: "bool",
      replication: "bool",
      connlimit: "int4",
      password: "text",
      validuntil: "timestamptz",
      bypassrls: "bool",
      config: "text[]",
      oid: "oid",
    },
  ),
  pg_user: roleTable("", USER_COLUMNS),
  pg_shadow: roleTable("", USER_COLUMNS, true),
  pg_group: {
    columns: { groname: "name", grosysid: "oid", grolist: "oid[]" },
    rows: ({ names: { shared: { roles } } }) =>
      roles.filter(({ login }) => !login).map(({ name, oid }) => ({
        groname: name,
        grosysid: oid,
        grolist: roles.filter(({ memberOf }) => memberOf.some(({ role }) => role === oid)).map((
          member,
        ) => member.oid),
      })),
  },
  pg_auth_members: {
    oid: 1261,
    columns: { roleid: "oid", member: "oid", grantor: "oid", admin_option: "bool" },
    rows: ({ names }) =>
      names.shared.roles.flatMap(({ oid, memberOf, inherit: byDefault }) =>
        memberOf.map(({ role, grantor, admin, inherit = byDefault, set = true }, i) => ({
          oid: memberOid(oid, i),
          inherit_option: inherit,
          set_option: set,
          roleid: role,
          member: oid,
          grantor,
          admin_option: admin,
        }))
      ),
  },
  pg_db_role_setting: {
    oid: 2964,
    prefix: "set",
    columns: { database: "oid", role: "oid", config: "text[]" },
    rows: ({ catalog, names }) =>
      sharedObjects(catalog).flatMap(({ kind, oid, settings }) =>
        Object.entries(settings).map(([key, values]) => ({
          database: Number(key),
          [kind]: oid,
          config: optionTexts(values),
        }))
      ).concat({ database: 0, config: optionTexts(names.shared.settingsOfAll) }).filter((
        { config, database },
      ) => config && (!database || names.shared.findDatabase(database))),
  },
  pg_database: {
    oid: 1262,
    columns: {
      oid: "oid",
      datname: "name",
      datdba: "oid",
      encoding: "int4",
      datlocprovider: "char",
      datistemplate: "bool",
      datallowconn: "bool",
      datconnlimit: "int4",
      datfrozenxid: "xid",
      datminmxid: "xid",
      dattablespace: "oid",
      datcollate: "text",
      datctype: "text",
      daticulocale: "text",
      datcollversion: "text",
      datacl: "aclitem[]",
    },
    rows: (backend) =>
      backend.names.shared.databases.map((one) => ({
        oid: one.oid,
        datname: one.name,
        datdba: ownerOf(backend.catalog, one),
        encoding: UTF8_ENCODING,
        datistemplate: one.isTemplate,
        datallowconn: one.allowsConnections,
        datconnlimit: one.connectionLimit,
        dattablespace: DEFAULT_TABLESPACE,
        ...localeColumns(backend.names.shared.localeOf(one)),
        datacl: aclTexts(backend, one.acl),
      })),
  },
  pg_tablespace: {
    oid: 1213,
    prefix: "spc",
    columns: { oid: "oid", name: "name", owner: "oid", acl: "aclitem[]", options: "text[]" },
    rows: () =>
      Object.entries(TABLESPACES).map(([name, oid]) => ({ oid, name, owner: BOOTSTRAP_ROLE })),
  },
  pg_shdescription: {
    oid: 2396,
    columns: { objoid: "oid", classoid: "oid", description: "text" },
    rows: sharedCommentRows,
  },
  pg_default_acl: {
    oid: 826,
    prefix: "defacl",
    columns: { oid: "oid", role: "oid", namespace: "oid", objtype: "char", acl: "aclitem[]" },
    rows: (backend) =>
      backend.catalog.ofKind("default privileges").map((one) => ({
        ...named(backend, one),
        role: one.owner,
        objtype: ACL_CLASSES[one.on].code,
      })),
  },
  pg_policy: {
    oid: 3256,
    prefix: "pol",
    columns: {
      oid: "oid",
      name: "name",
      relid: "oid",
      cmd: "char",
      permissive: "bool",
      roles: "oid[]",
      qual: "pg_node_tree",
      withcheck: "pg_node_tree",
    },
    keys: { polrelid: partsOf(withOid, "policy"), polname: withName },
    rows: (backend, among) =>
      among.ofKind("policy").map((one) => ({
        ...named(backend, one),
        relid: one.parent,
        cmd: privilegeLetter(one.command) ?? "*",
        permissive: one.permissive,
        roles: one.roles,
        qual: nodeTree(backend, (pretty) => policyText(backend, one, "using", pretty)),
        withcheck: nodeTree(backend, (pretty) => policyText(backend, one, "check", pretty)),
      })),
  },
  pg_policies: {
    columns: {
      schemaname: "name",
      tablename: "name",
      policyname: "name",
      permissive: "text",
      roles: "name[]",
      cmd: "text",
      qual: "text",
      with_check: "text",
    },
    keys: { tablename: partsOf(withName, "policy"), policyname: withName },
    rows: (backend, among) =>
      among.ofKind("policy").map((one) => ({
        ...located(backend, backend.catalog.get(one.parent), "table"),
        policyname: one.name,
        permissive: one.permissive ? "PERMISSIVE" : "RESTRICTIVE",
        roles: one.roles.map((oid) => backend.names.shared.findRole(oid)?.name ?? "public").sort(),
        cmd: one.command.toUpperCase(),
        qual: policyText(backend, one, "using"),
        with_check: policyText(backend, one, "check"),
      })),
  },
};
