import { SqlError, type SqlErrorFields } from "../sql_error.ts";
import type { AclClass, RoleFlag } from "../syntax/access_ast.ts";
import {
  aclClassOf,
  aclOf,
  EVERYBODY,
  letters,
  ownerOf,
  type Privilege,
  PRIVILEGES,
} from "./acl.ts";
import { type CatalogObject, isTable, liveColumns, type Role, type Table } from "./objects.ts";
import { plainRole, PREDEFINED_ROLES, type SharedObjects } from "./shared_objects.ts";

/** The privileges that predefined roles have on every object of a class. */
const BLANKET_PRIVILEGES: [number, Partial<Record<AclClass, string>>][] = [
  [PREDEFINED_ROLES.pg_read_all_data, { table: "r", sequence: "r", schema: "U" }],
  [PREDEFINED_ROLES.pg_write_all_data, { table: "awd", sequence: "w", schema: "U" }],
  [PREDEFINED_ROLES.pg_maintain, { table: "m" }],
];

export function insufficientPrivilege(message: string, fields?: SqlErrorFields): SqlError {
  return new SqlError("42501", message, fields);
}

function describe(object: CatalogObject): string {
  if (object.kind === "system privileges") return `${object.on} ${object.name.split("(")[0]}`;
  if (object.kind === "server") return `foreign server ${object.name}`;
  return `${aclClassOf(object) === "type" ? "type" : object.kind} ${object.name}`;
}

export function permissionDenied(object: CatalogObject, position?: number): SqlError {
  return insufficientPrivilege(`permission denied for ${describe(object)}`, { position });
}

/** The rights of one role, as of one version of the catalog. */
export class Rights {
  #role: Role | undefined;
  #inherited: Set<number> | undefined;

  constructor(readonly shared: SharedObjects, readonly oid: number) {}

  /** A role that has been dropped has no attributes and no memberships. */
  get role(): Role {
    const { shared, oid } = this;
    return this.#role ??= shared.findRole(oid) ?? plainRole(oid, shared.roleName(oid));
  }

  /** The roles whose privileges it has, itself first. */
  get inherited(): ReadonlySet<number> {
    return this.#inherited ??= this.shared.memberships(this.role.oid, true).add(EVERYBODY);
  }

  of(oid: number): Rights {
    return oid === this.oid ? this : new Rights(this.shared, oid);
  }

  ofOwner(object: CatalogObject): Rights {
    return this.of(ownerOf(this.shared.catalog, object));
  }

  hasAttribute(flag: RoleFlag): boolean {
    return this.role.superuser || this.role[flag];
  }

  hasPrivilegesOf(role: number): boolean {
    return this.role.superuser || this.inherited.has(role);
  }

  isMemberOf(role: number): boolean {
    return this.role.superuser || this.shared.memberships(this.role.oid, false).has(role);
  }

  canSetRole(role: number): boolean {
    return this.role.superuser || this.shared.memberships(this.role.oid, "set").has(role);
  }

  isAdminOf(oid: number): boolean {
    return this.role.superuser ||
      [...this.shared.memberships(this.role.oid, false)].some((each) =>
        this.shared.findRole(each)?.memberOf.some(({ role, admin }) => admin && role === oid)
      );
  }

  /** Whether CREATEROLE lets it change a role. Since version 16, that also takes the admin option. */
  manages(oid: number): boolean {
    return this.hasAttribute("createrole") &&
      (this.shared.catalog.builtins.version < 16 || this.isAdminOf(oid));
  }

  owns(object: CatalogObject): boolean {
    return this.hasPrivilegesOf(ownerOf(this.shared.catalog, object));
  }

  /** The letters of the privileges on an object, or on one of its columns, that it has or can grant. */
  held(object: CatalogObject, column?: number, key: "granted" | "grantable" = "granted"): string {
    const kind = aclClassOf(object) ?? "table";
    if (this.role.superuser || (key === "grantable" && this.owns(object))) {
      return letters(() => true);
    }
    const acl = aclOf(this.shared.catalog, object).concat(
      column !== undefined && isTable(object) && object.columns[column]?.acl || [],
    );
    return [
      ...acl.map((item) => this.inherited.has(item.grantee) ? item[key] : ""),
      ...BLANKET_PRIVILEGES.map(([role, classes]) =>
        key === "granted" && this.inherited.has(role) ? classes[kind] : ""
      ),
    ].join("");
  }

  has(object: CatalogObject, privilege: Privilege, column?: number): boolean {
    return this.role.superuser || this.held(object, column).includes(PRIVILEGES[privilege]);
  }

  /** Whether it has a privilege on all of the columns, or without any on some column. */
  hasOnColumns(
    table: CatalogObject,
    privilege: Privilege,
    columns: readonly number[] = [],
  ): boolean {
    const test = (column: number) => this.has(table, privilege, column);
    return this.has(table, privilege) ||
      isTable(table) && (columns.length > 0 ? columns.every(test) : liveColumns(table).some(test));
  }

  /** Whether the policies of a table apply to it. */
  isRestricted(table: Table): boolean {
    return table.rowSecurity === true && !this.hasAttribute("bypassrls") &&
      (table.forceRowSecurity || !this.owns(table));
  }

  /** Whether an error may quote a table's rows. */
  seesAllOf(table: Table): boolean {
    return this.has(table, "select") && !this.isRestricted(table);
  }

  /** Fails unless it has one of the privileges. */
  require(object: CatalogObject, ...privileges: Privilege[]): void {
    if (!privileges.some((one) => this.has(object, one))) throw permissionDenied(object);
  }

  requireOwner(object: CatalogObject): void {
    if (this.owns(object)) return;
    throw insufficientPrivilege(
      `must be owner of ${
        object.parent && !object.schema
          ? `relation ${this.shared.catalog.get(object.parent).name}`
          : describe(object)
      }`,
    );
  }

  /** Fails unless it owns a table or an index, or may maintain it. */
  requireMaintainer(object: CatalogObject): void {
    const table = object.kind === "index" ? this.shared.catalog.get(object.parent) : object;
    if (this.shared.catalog.builtins.version < 17 || !isTable(table)) this.requireOwner(object);
    else if (!this.owns(table) && !this.has(table, "maintain")) throw permissionDenied(object);
  }

  requireMember({ oid, name }: Role): void {
    if (this.canSetRole(oid)) return;
    const need = this.shared.catalog.builtins.version >= 16 ? "able to SET ROLE" : "member of role";
    throw insufficientPrivilege(`must be ${need} "${name}"`);
  }

  requireSuperuser(action: string): void {
    if (!this.role.superuser) throw insufficientPrivilege(`must be superuser to ${action}`);
  }

  requirePredefined(role: keyof typeof PREDEFINED_ROLES, action: string): void {
    if (!this.hasPrivilegesOf(PREDEFINED_ROLES[role])) {
      throw insufficientPrivilege(
        `must be superuser or have privileges of the ${role} role to ${action}`,
      );
    }
  }
}
