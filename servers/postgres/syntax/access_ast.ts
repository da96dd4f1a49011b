// The syntax tree of statements about roles, databases, privileges and policies.
import type { Expression, Name, Optional, Sourced } from "./ast.ts";
import type { ObjectKind, ObjectReference } from "./statement_ast.ts";

/** A name, which is "public" for everybody, or one of the session's roles. */
export type RoleSpec = string | { keyword: "currentRole" | "sessionRole" };
export type RoleFlag =
  | "superuser"
  | "inherit"
  | "createrole"
  | "createdb"
  | "login"
  | "replication"
  | "bypassrls";

export type RoleOptions = Partial<
  Record<RoleFlag, boolean> & Record<"inRoles" | "members" | "admins", RoleSpec[]> & {
    connectionLimit: number;
    password: string | null;
    validUntil: string;
  }
>;

/** SET or RESET for future sessions or calls. Without a name it is RESET ALL. */
export type SettingClause = Optional<{ name: string; value: string; fromCurrent: boolean }>;

/** The parts that all forms of GRANT and REVOKE have. */
export type MembershipOptions = Partial<Record<"admin" | "inherit" | "set", boolean>>;

export interface GrantClauses {
  revoke: boolean;
  /** The privileges, where "all" is all of them, or the roles. */
  items: { name: string; columns: string[] | undefined }[];
  grantees: RoleSpec[];
  /** With the grant or admin option; for REVOKE, only that option. */
  option: boolean;
  /** The options of a membership. For REVOKE, the one that is taken away is `false`. */
  membership?: MembershipOptions | undefined;
  grantor: RoleSpec | undefined;
  cascade: boolean;
}

export type PolicyCommand = "all" | "select" | "insert" | "update" | "delete";
export type PolicyClauses = Optional<
  { roles: RoleSpec[]; using: Sourced<Expression>; check: Sourced<Expression> }
>;

export type AccessDefinition =
  | { kind: "createRole"; name: string; options: RoleOptions }
  | { kind: "alterRole"; role: RoleSpec; options: RoleOptions }
  | { kind: "renameRole" | "renameDatabase"; name: string; to: string }
  | { kind: "dropRoles"; names: string[]; ifExists: boolean }
  | { kind: "sessionDefault"; setting: SettingClause }
    & Optional<{ role: RoleSpec; database: string }>
  | { kind: "createDatabase" | "alterDatabase"; name: string; options: Map<string, string> }
  | { kind: "dropDatabase"; name: string; ifExists: boolean; force: boolean }
  | { kind: "grantRoles" } & GrantClauses
  | { kind: "grant"; on: ObjectKind; objects: ObjectReference[]; schemas: string[] } & GrantClauses
  | { kind: "defaultPrivileges"; on: AclClass }
    & GrantClauses
    & Optional<{ roles: RoleSpec[]; schemas: string[] }>
  | { kind: "reassignOwned"; roles: RoleSpec[]; to: RoleSpec }
  | { kind: "dropOwned"; roles: RoleSpec[]; cascade: boolean }
  | { kind: "createPolicy"; name: string; table: Name; command: PolicyCommand; permissive: boolean }
    & PolicyClauses;

/** The kinds of objects that have privileges. */
export type AclClass =
  | "table"
  | "column"
  | "sequence"
  | "function"
  | "type"
  | "schema"
  | "database"
  | "language"
  | "tablespace"
  | "large object"
  | "foreign-data wrapper"
  | "server";
