/** Privileges, as the statements that lead from those that an object starts with to those it has. */
import { joined, statements } from "../sql_text.ts";
import { type Change, changesOf, keyOfParties } from "./acl.ts";
import {
  type Acl,
  type Address,
  addressOf,
  CATALOG,
  type DumpObject,
  type Granted,
  type GrantKind,
} from "./objects.ts";
import { FIRST_USER_OID, groupBy, schemaName, type Source } from "./source.ts";

/** The kinds of objects by their letters in `pg_default_acl`. */
const DEFAULT_KINDS: Readonly<Record<string, GrantKind>> = {
  r: "TABLE",
  S: "SEQUENCE",
  f: "FUNCTION",
  T: "TYPE",
  n: "SCHEMA",
  L: "LARGE OBJECT",
};

interface Target extends Pick<Granted, "kind" | "sql" | "acl" | "initial" | "column"> {
  readonly owner: string;
}

/** A row of `pg_default_acl`. */
interface Defaults {
  readonly kind: GrantKind;
  readonly owner: string;
  readonly schema: string | null;
  readonly acl: Acl;
}

/** @param what The privileges, and the objects that they are on. */
function commandOf(source: Source, { action, grantee }: Change, what: string): string {
  const role = grantee === "" ? "PUBLIC" : source.quote(grantee);
  if (action === "revoke") return `REVOKE ${what} FROM ${role}`;
  return `GRANT ${what} TO ${role}${action === "grant" ? "" : " WITH GRANT OPTION"}`;
}

/** Returns nothing if the privileges are as they start. */
export function privilegeStatements(source: Source, target: Target): string {
  const { kind, sql, acl, initial = null, column, owner } = target;
  const lists = { kind: column ? "COLUMN" : kind, owner, initial, acl } as const;
  const changes = changesOf(lists, source.version);
  const write = (change: Change) => {
    const names = change.privileges.map((name) => column ? `${name}(${column.quoted})` : name);
    return commandOf(source, change, `${names.join(",")} ON ${sql}`);
  };

  // A grant is recorded as made by the session's role.
  const isDelegated = ({ action, grantor }: Change) => action !== "revoke" && grantor !== owner;
  const direct = changes.filter((change) => !isDelegated(change));
  const delegated = [...groupBy(changes.filter(isDelegated), keyOfParties).values()];
  return statements(
    ...direct.map(write),
    ...delegated.flatMap((group) => [
      `SET SESSION AUTHORIZATION ${source.quote(group[0]!.grantor)}`,
      ...group.map(write),
      "RESET SESSION AUTHORIZATION",
    ]),
  );
}

function defaultStatements(source: Source, { kind, owner, schema, acl }: Defaults): string {
  const head = joined(" ", [
    `ALTER DEFAULT PRIVILEGES FOR ROLE ${source.quote(owner)}`,
    schema !== null && `IN SCHEMA ${source.quote(schema)}`,
  ]);
  // Those of a schema add to those of the database.
  const initial = schema === null ? null : [];
  const commands = changesOf({ kind, owner, initial, acl }, source.version)
    .map((change) => commandOf(source, change, `${change.privileges.join(",")} ON ${kind}S`));
  return statements(...commands.map((command) => `${head} ${command}`));
}

/** Returns a key for an object or one of its columns. */
export function placeOf(address: Address, column = 0): string {
  return `${address}/${column}`;
}

/** Returns the privileges that built-in objects and members of extensions start with, by place. */
export async function readInitialPrivileges(source: Source): Promise<Map<string, Acl>> {
  const rows = await source.select<{ address: Address; column: number; acl: Acl }>(
    "SELECT classoid || '/' || objoid AS address, objsubid AS column, initprivs AS acl FROM pg_init_privs",
  );
  return new Map(rows.map(({ address, column, acl }) => [placeOf(address, column), acl]));
}

export async function readDefaultPrivileges(source: Source): Promise<DumpObject[]> {
  type Row = { oid: string; owner: string; schema: string | null; kind: string; acl: Acl };
  const rows = await source.userRows<Row>(
    "pg_default_acl",
    `o.oid, pg_get_userbyid(defaclrole) AS owner, ${schemaName("defaclnamespace")} AS schema,
      defaclobjtype AS kind, defaclacl AS acl`,
  );
  return rows.map(({ oid, owner, schema, acl, ...row }) => {
    const kind = DEFAULT_KINDS[row.kind]!;
    return {
      type: "DEFAULT ACL",
      name: `DEFAULT PRIVILEGES FOR ${kind}S`,
      sortKey: `${kind}\0${owner}`,
      schema: schema ?? undefined,
      owner,
      address: addressOf("defaultPrivileges", oid),
      create: defaultStatements(source, { kind, owner, schema, acl }),
    };
  });
}

/** Returns the built-in objects that have privileges, which may have been changed. */
export async function readBuiltInPrivileges(source: Source): Promise<DumpObject[]> {
  type Row = Record<"name" | "suffix" | "owner", string> & {
    address: Address;
    kind: GrantKind;
    schema: string | null;
    acl: Acl;
    isRecorded: boolean;
  };
  const part = (table: string, prefix: string, catalog: number, kind: string, suffix = "''") => {
    const schema = /nsp|lan/.test(prefix) ? "NULL" : schemaName(`${prefix}namespace`);
    return `SELECT '${catalog}/' || o.oid AS address, '${kind}' AS kind, ${schema} AS schema,
        ${prefix}name AS name, ${suffix} AS suffix, pg_get_userbyid(${prefix}owner) AS owner,
        ${prefix}acl::text[] AS acl,
        o.oid IN (SELECT objoid FROM pg_init_privs WHERE classoid = ${catalog}) AS "isRecorded"
      FROM ${table} o WHERE o.oid < ${FIRST_USER_OID} AND ${prefix}acl IS NOT NULL`;
  };
  const signature = "'(' || pg_get_function_identity_arguments(o.oid) || ')'";
  const rows = await source.select<Row>([
    part("pg_class", "rel", CATALOG.relation, "TABLE"),
    part("pg_proc", "pro", CATALOG.routine, "FUNCTION", signature),
    part("pg_type", "typ", CATALOG.type, "TYPE"),
    part("pg_language", "lan", CATALOG.language, "LANGUAGE"),
    `${part("pg_namespace", "nsp", CATALOG.schema, "SCHEMA")} AND nspname <> 'public'`,
  ].join(" UNION ALL "));

  // PostgreSQL does not record the privileges that the information schema starts with.
  const isComparable = ({ schema, name, isRecorded }: Row) =>
    isRecorded || (schema ?? name) !== "information_schema";
  return rows.filter(isComparable).map((row) => {
    const { address, kind, name, suffix, owner, acl } = row;
    const schema = row.schema ?? undefined;
    const sql = `${kind} ${source.qualify({ name, ...schema && { schema } })}${suffix}`;
    const label = `${kind} ${source.quote(name)}${suffix}`;
    const grants = [{ address, kind, sql, label, acl }];
    return { type: "OTHER", name, schema, owner, isGlobal: true, grants };
  });
}
