// Roles and their memberships.
import { BOOTSTRAP_ROLE, DATABASE_OWNER, EVERYBODY } from "../catalog/acl.ts";
import type { Catalog } from "../catalog/catalog.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { describePart } from "../catalog/dependencies.ts";
import { mentioning } from "../catalog/mentions.ts";
import { FIRST_USER_OID, type Role } from "../catalog/objects.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { onlyAdmins, onlyWith, refusal } from "../catalog/role_refusals.ts";
import { isShared, plainRole } from "../catalog/shared_objects.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { largeObjectsOf } from "../state/large_object.ts";
import { int8Value } from "../state/sequences.ts";
import type { GrantClauses, RoleFlag, RoleOptions, RoleSpec } from "../syntax/access_ast.ts";
import type { Of } from "../syntax/ast.ts";
import type { Definition } from "../syntax/statement_ast.ts";
import { UNIX_EPOCH } from "../types/calendar.ts";
import * as t from "../types/mod.ts";
import { removeObject, saveObject, unlessMissing } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { storedPassword } from "./passwords.ts";
import { sameStructure } from "../plan/expr.ts";

const POSTGRES_EPOCH_MS = -UNIX_EPOCH / 1000;

export function roleOf({ names, settings }: CommandContext, spec: RoleSpec): Role {
  return names.shared.role(
    typeof spec === "string" ? spec : names.shared.roleName(settings[spec.keyword]),
  );
}

export function granteeOf(backend: CommandContext, spec: RoleSpec): number {
  return spec === "public" ? EVERYBODY : roleOf(backend, spec).oid;
}

function checkNewName({ names }: CatalogContext, name: string): void {
  if (/^(?:pg_|public$|none$)/.test(name)) {
    throw new SqlError(
      "42939",
      `role name "${name}" is reserved`,
      name.startsWith("pg_")
        ? { detail: 'Only the system\'s own roles may begin with "pg_".' }
        : {},
    );
  }
  if (names.shared.findRole(name)) throw new SqlError("42710", `role "${name}" already exists`);
}

export function checkConnectionLimit(limit: number): number {
  if (!Number.isInteger(limit) || limit < -1 || limit >= 2 ** 31) {
    throw new SqlError("22023", `invalid connection limit: ${limit}`);
  }
  return limit;
}

function withOptions(
  backend: CommandContext,
  old: Role,
  { password, validUntil, ...attributes }: RoleOptions,
): Role {
  const role = { ...old, ...attributes };
  checkConnectionLimit(role.connectionLimit);
  if (password === "") {
    backend.notice("NOTICE", "00000", "empty string is not a valid password, clearing password");
  }
  if (password !== undefined) {
    role.password = password
      ? storedPassword(password, role.name, backend.setting("password_encryption"))
      : undefined;
  }
  if (validUntil !== undefined) {
    const ms = Number(t.timestamptz.parse(validUntil, backend)) / 1000 + POSTGRES_EPOCH_MS;
    // JSON has no infinities.
    role.validUntil = Number.isFinite(ms) ? ms : Math.sign(ms) * Number.MAX_VALUE;
  }
  return role;
}

/** VALID UNTIL as a `timestamptz`. */
export function expiryOf({ validUntil }: Role): t.Value | undefined {
  if (validUntil === undefined) return undefined;
  const micros = Math.round((validUntil - POSTGRES_EPOCH_MS) * 1000);
  return Number.isFinite(micros) ? int8Value(BigInt(micros)) : micros;
}

function changeMembership(
  backend: CommandContext,
  role: Role,
  member: Role,
  { revoke, option, membership, grantor: spec }: Partial<GrantClauses>,
): void {
  const { rights, shared } = backend.names;
  const grantor = (spec ? roleOf(backend, spec) : rights.role).oid;
  const verb = revoke ? "revoke" : "grant";
  const action = `${verb} role "${role.name}"`;
  if (role.superuser && !rights.role.superuser) {
    throw refusal(
      backend,
      "must be superuser to alter superusers",
      action,
      onlyWith("superuser", verb),
    );
  }
  if (!rights.manages(role.oid) && !rights.isAdminOf(role.oid)) {
    throw refusal(
      backend,
      `must have admin option on role "${role.name}"`,
      action,
      onlyAdmins(role, verb, false),
    );
  }
  if (grantor !== rights.role.oid) rights.requireSuperuser("set grantor");
  if (role.oid === DATABASE_OWNER || member.oid === DATABASE_OWNER) {
    throw new SqlError(
      "0LP01",
      `role "pg_database_owner" cannot ${
        role.oid === DATABASE_OWNER ? "have explicit members" : "be a member of any role"
      }`,
    );
  }
  const old = member.memberOf.find((one) => one.role === role.oid);
  const relation = (adverb: "not" | "already") =>
    backend.version < 16
      ? `role "${member.name}" is ${adverb} a member of role "${role.name}"`
      : `role "${member.name}" has ${adverb} been granted membership in role "${role.name}" by role "${
        shared.roleName(grantor)
      }"`;
  // Since version 16, a role takes back only what it has given.
  const isOthers = backend.version >= 16 && !rights.role.superuser && old &&
    !rights.hasPrivilegesOf(old.grantor);
  if (revoke && (!old || isOthers)) return backend.notice("WARNING", "01000", relation("not"));
  const inherit = backend.version >= 16 ? member.inherit : undefined;
  const base = old ?? { role: role.oid, admin: false, inherit };
  const changed = { ...base, grantor, ...option && { admin: !revoke }, ...membership };
  if (!revoke && old && sameStructure({ ...changed, grantor: old.grantor }, old)) {
    return backend.notice("NOTICE", "00000", relation("already"));
  }
  if (!revoke && shared.memberships(role.oid, false).has(member.oid)) {
    throw new SqlError("0LP01", `role "${role.name}" is a member of role "${member.name}"`);
  }
  const kept = revoke && !option && !membership ? [] : [changed];
  backend.transaction.lockTable(role, "access share");
  saveObject(backend, {
    ...member,
    memberOf: member.memberOf.filter((one) => one !== old).concat(kept),
  });
}

export function grantRoles(backend: CommandContext, node: GrantClauses): void {
  for (const { name, columns } of node.items) {
    if (columns) {
      throw new SqlError("0LP01", "column names cannot be included in GRANT/REVOKE ROLE");
    }
    for (const member of node.grantees) {
      changeMembership(backend, roleOf(backend, name), roleOf(backend, member), node);
    }
  }
}

/** Before version 16, only superusers give the stronger attributes. Since then, a role gives those that it has. */
function checkCreation(backend: CommandContext, options: Partial<Record<RoleFlag, boolean>>): void {
  const { rights } = backend.names;
  const isLater = backend.version >= 16;
  const mayCreate = rights.hasAttribute("createrole");
  for (const flag of ["superuser", "createdb", "replication", "bypassrls"] as const) {
    const mayGive = isLater
      ? !mayCreate || rights.hasAttribute(flag)
      : flag === "createdb" || rights.role.superuser;
    if (!options[flag] || mayGive) continue;
    const earlier = `must be superuser to create ${
      flag === "superuser" ? "superusers" : `${flag} users`
    }`;
    throw refusal(backend, earlier, "create role", onlyWith(flag, "create"));
  }
  if (mayCreate) return;
  const detail = "This takes the CREATEROLE attribute.";
  throw refusal(backend, "permission denied to create role", "create role", detail);
}

export function createRole(
  backend: CommandContext,
  { name, options }: Of<Definition, "createRole">,
): void {
  const { rights } = backend.names;
  const { inRoles = [], members = [], admins = [], ...attributes } = options;
  checkCreation(backend, options);
  checkNewName(backend, name);
  const role = saveObject(
    backend,
    withOptions(backend, plainRole(backend.database.newOid(), name), attributes),
  );
  if (backend.version >= 16 && !rights.role.superuser) {
    const membership = {
      role: role.oid,
      grantor: BOOTSTRAP_ROLE,
      admin: true,
      inherit: false,
      set: false,
    };
    saveObject(backend, { ...rights.role, memberOf: [...rights.role.memberOf, membership] });
  }
  for (const spec of inRoles) {
    changeMembership(backend, roleOf(backend, spec), roleOf(backend, name), {});
  }
  for (const spec of [...admins, ...members]) {
    changeMembership(backend, role, roleOf(backend, spec), { option: admins.includes(spec) });
  }
}

/** With `bySelf`, the change is one that any role may make to itself. */
export function checkRoleChange(
  { names: { rights } }: CatalogContext,
  role: Role,
  bySelf: boolean,
): void {
  if (role.name.startsWith("pg_")) {
    throw new SqlError("42939", `role name "${role.name}" is reserved`, {
      detail: "The system's own roles stay as they are.",
    });
  }
  if (role.superuser) rights.requireSuperuser("alter superusers");
  if (!rights.manages(role.oid) && !(bySelf && role.oid === rights.role.oid)) {
    throw insufficientPrivilege("permission denied");
  }
}

export function alterRole(
  backend: CommandContext,
  { role: spec, options }: Of<Definition, "alterRole">,
): void {
  const { rights } = backend.names;
  const role = roleOf(backend, spec);
  for (const flag of ["superuser", "replication"] as const) {
    if (role[flag] || flag in options) {
      rights.requireSuperuser(`alter ${flag} roles or change ${flag} attribute`);
    }
  }
  if ("bypassrls" in options) rights.requireSuperuser("change bypassrls attribute");
  checkRoleChange(backend, role, Object.keys(options).join() === "password");
  if (role.oid === BOOTSTRAP_ROLE && options.superuser === false) {
    throw unsupported("taking SUPERUSER from the first role");
  }
  saveObject(backend, withOptions(backend, role, options));
}

export function renameRole(backend: CommandContext, name: string, to: string): void {
  const role = roleOf(backend, name);
  const { sessionRole, currentRole } = backend.settings;
  if (role.oid === sessionRole || role.oid === currentRole) {
    throw new SqlError(
      "0A000",
      `${role.oid === sessionRole ? "session" : "current"} user cannot be renamed`,
    );
  }
  if (role.oid === BOOTSTRAP_ROLE) throw unsupported("renaming the first role");
  checkNewName(backend, to);
  checkRoleChange(backend, role, false);
  const isSaltedByName = role.password?.startsWith("md5");
  if (isSaltedByName) {
    backend.notice("NOTICE", "00000", "MD5 password cleared because of role rename");
  }
  saveObject(backend, { ...role, name: to, password: isSaltedByName ? undefined : role.password });
}

/** A line for each object that keeps a role from being dropped, and one for each other database that has any. */
function usesOfRole(backend: CommandContext, oid: number): string[] {
  const { names, catalog, database } = backend;
  const users = (catalog: Catalog) => mentioning(catalog, `role ${oid}`);
  const lines = users(catalog).map((one) =>
    `${one.owner === oid ? "owner of" : one.kind === "policy" ? "target of" : "privileges for"} ${
      describePart(names, [one.oid])
    }`
  );
  for (const one of largeObjectsOf(backend, [oid])) lines.push(`owner of large object ${one}`);
  for (const [name, other] of database.cluster.databases) {
    const count = other === database
      ? 0
      : users(other.committedCatalog()).filter((one) => !isShared(one)).length;
    if (count > 0) lines.push(`${count} object${count > 1 ? "s" : ""} in database ${name}`);
  }
  return [...new Set(lines)];
}

function dropRole(backend: CommandContext, role: Role): void {
  const { names: { rights, shared }, settings } = backend;
  const { oid, name } = role;
  if (oid === settings.currentRole || oid === settings.sessionRole) {
    throw new SqlError(
      "55006",
      `${oid === settings.currentRole ? "current" : "session"} user cannot be dropped`,
    );
  }
  if (role.superuser && !rights.role.superuser) {
    throw refusal(
      backend,
      "must be superuser to drop superusers",
      "drop role",
      onlyWith("superuser", "drop"),
    );
  }
  if (!rights.manages(oid)) {
    throw refusal(backend, "permission denied to drop role", "drop role", onlyAdmins(role, "drop"));
  }
  if (oid < FIRST_USER_OID) {
    throw new SqlError(
      "2BP01",
      `cannot drop role ${name} because it is required by the database system`,
    );
  }
  const detail = usesOfRole(backend, oid).join("\n");
  if (detail) {
    throw new SqlError(
      "2BP01",
      `role "${name}" cannot be dropped because some objects depend on it`,
      { detail },
    );
  }
  removeObject(backend, role);
  for (const member of shared.roles) {
    const memberOf = member.memberOf.filter((one) => one.role !== oid);
    if (memberOf.length < member.memberOf.length) saveObject(backend, { ...member, memberOf });
  }
}

export function dropRoles(
  backend: CommandContext,
  { names, ifExists }: Of<Definition, "dropRoles">,
): void {
  if (!backend.names.rights.hasAttribute("createrole")) {
    const detail = "This takes CREATEROLE, and the ADMIN option on each role to be dropped.";
    throw refusal(backend, "permission denied to drop role", "drop role", detail);
  }
  for (const name of backend.version >= 16 ? new Set(names) : names) {
    const role = unlessMissing(backend, ifExists, () => roleOf(backend, name));
    if (role) dropRole(backend, role);
  }
}

/** ALTER ROLE … SET and ALTER DATABASE … SET. */
export function setSessionDefault(
  backend: CommandContext,
  node: Of<Definition, "sessionDefault">,
): void {
  const { rights, shared } = backend.names;
  const database = node.database === undefined ? undefined : shared.database(node.database);
  const holder = node.role ? roleOf(backend, node.role) : database;
  if (!holder) {
    if (!rights.role.superuser) {
      throw backend.version < 16
        ? insufficientPrivilege("must be superuser to alter settings globally")
        : insufficientPrivilege("permission denied to alter setting", {
          detail: "ALTER ROLE ALL needs a superuser.",
        });
    }
    const settingsOfAll = backend.settings.amend(shared.settingsOfAll, node.setting);
    saveObject(backend, { ...shared.findRole(BOOTSTRAP_ROLE)!, settingsOfAll });
    return;
  }

  if (holder.kind === "role") checkRoleChange(backend, holder, true);
  else rights.requireOwner(holder);
  const key = holder === database ? 0 : database?.oid ?? 0;
  saveObject(backend, {
    ...holder,
    settings: {
      ...holder.settings,
      [key]: backend.settings.amend(holder.settings[key], node.setting),
    },
  });
}
