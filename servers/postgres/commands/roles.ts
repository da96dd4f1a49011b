// Roles and their memberships.
import { BOOTSTRAP_ROLE, DATABASE_OWNER, EVERYBODY } from "../catalog/acl.ts";
import type { Catalog } from "../catalog/catalog.ts";
import { describePart } from "../catalog/dependencies.ts";
import { mentioning } from "../catalog/mentions.ts";
import { FIRST_USER_OID, type Role } from "../catalog/objects.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import {
  grantsBy,
  grantsOfRole,
  holdsAdmin,
  type RoleGrant,
  supportedGrants,
} from "../catalog/role_grants.ts";
import { onlyAdmins, onlyWith, refusal } from "../catalog/role_refusals.ts";
import { isShared, plainRole } from "../catalog/shared_objects.ts";
import { enforce, type Refusal } from "../refusals.ts";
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

function saveUnderNewName(backend: CommandContext, role: Role): void {
  const { name } = role;
  if (/^(?:pg_|public$|none$)/.test(name)) {
    throw new SqlError(
      "42939",
      `role name "${name}" is reserved`,
      name.startsWith("pg_")
        ? { detail: 'Only the system\'s own roles may begin with "pg_".' }
        : {},
    );
  }
  if (backend.names.shared.findRole(name)) {
    throw new SqlError("42710", `role "${name}" already exists`);
  }
  saveObject(backend, role);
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

type Membership = Role["memberOf"][number];

/** An edge in the graph of roles. */
interface Edge {
  role: Role;
  member: Role;
  grantor: number;
}

const IMPOSSIBLE_EDGES: Refusal<Edge & { closesCycle: boolean }>[] = [
  {
    code: "0LP01",
    when: ({ closesCycle }) => closesCycle,
    message: ({ role, member }) => `role "${role.name}" is a member of role "${member.name}"`,
  },
  {
    code: "0LP01",
    when: ({ member }) => member.oid === DATABASE_OWNER,
    message: 'role "pg_database_owner" cannot be a member of any role',
  },
  {
    code: "0LP01",
    when: ({ role }) => role.oid === DATABASE_OWNER,
    message: 'role "pg_database_owner" cannot have explicit members',
  },
];

/** Fails unless the current role may give, take or drop a role. */
function requireControl(
  backend: CommandContext,
  role: Role,
  verb: "grant" | "revoke" | "drop",
): void {
  const { rights } = backend.names;
  const isDrop = verb === "drop";
  const isDelegated = rights.manages(role.oid) || (!isDrop && rights.isAdminOf(role.oid));
  if (role.superuser ? rights.role.superuser : isDelegated) return;

  const words = isDrop
    ? { action: "drop role", ofSuperuser: "drop", ofOthers: "permission denied to drop role" }
    : {
      action: `${verb} role "${role.name}"`,
      ofSuperuser: "alter",
      ofOthers: `must have admin option on role "${role.name}"`,
    };
  throw role.superuser
    ? refusal(
      backend,
      `must be superuser to ${words.ofSuperuser} superusers`,
      words.action,
      onlyWith("superuser", verb),
    )
    : refusal(backend, words.ofOthers, words.action, onlyAdmins(role, verb, isDrop));
}

/** A membership after GRANT or REVOKE. It is `old` itself if the statement has no effect. */
function nextMembership(
  { version }: CommandContext,
  { role, member, grantor }: Edge,
  old: Membership | undefined,
  { revoke, option, membership }: Partial<GrantClauses>,
): Membership | undefined {
  const options = { ...option && { admin: !revoke }, ...membership };
  if (!old) {
    const inherit = version >= 16 ? member.inherit : undefined;
    return revoke ? old : { role: role.oid, admin: false, inherit, grantor, ...options };
  }

  const amended = { ...old, ...options };
  if (!revoke) return sameStructure(amended, old) ? old : { ...amended, grantor };
  return option || membership ? { ...amended, grantor } : undefined;
}

function reportNoChange(
  backend: CommandContext,
  { role, member, grantor }: Edge,
  revoke = false,
): void {
  const adverb = revoke ? "not" : "already";
  const state = backend.version < 16
    ? `is ${adverb} a member of role "${role.name}"`
    : `has ${adverb} been granted membership in role "${role.name}" by role "${
      backend.names.shared.roleName(grantor)
    }"`;
  backend.notice(
    revoke ? "WARNING" : "NOTICE",
    revoke ? "01000" : "00000",
    `role "${member.name}" ${state}`,
  );
}

function replaceMembership(
  backend: CommandContext,
  memberOid: number,
  old: Membership | undefined,
  next: Membership | undefined,
): void {
  const member = backend.names.shared.findRole(memberOid)!;
  const others = member.memberOf.filter((membership) => !sameStructure(membership, old));
  saveObject(backend, { ...member, memberOf: others.concat(next ?? []) });
}

export function removeGrants(backend: CommandContext, grants: readonly RoleGrant[]): void {
  for (const { member, membership } of grants) {
    replaceMembership(backend, member, membership, undefined);
  }
}

/** The role in whose name a membership is granted or revoked. */
function grantorOf(backend: CommandContext, role: Role, clauses: Partial<GrantClauses>): number {
  const { rights, shared } = backend.names;
  const named = clauses.grantor ? roleOf(backend, clauses.grantor) : undefined;
  if (backend.version < 16) {
    if (named && named.oid !== rights.oid) rights.requireSuperuser("set grantor");
    return (named ?? rights).oid;
  }

  const isAdmin = (oid: number) => oid === BOOTSTRAP_ROLE || holdsAdmin(shared, oid, role.oid);
  const usable = rights.role.superuser ? [BOOTSTRAP_ROLE] : [...rights.inherited];
  const grantor = named?.oid ?? usable.find(isAdmin);
  if (grantor && rights.hasPrivilegesOf(grantor) && (clauses.revoke || isAdmin(grantor))) {
    return grantor;
  }

  const action = clauses.revoke ? "revoke privileges granted by" : "grant privileges as";
  throw insufficientPrivilege(
    `permission denied to ${action} role "${(named ?? rights.role).name}"`,
    {
      detail: `You need the privileges of a grantor that has the ADMIN option on "${role.name}".`,
    },
  );
}

/** Refuses the ADMIN option to a member through which the grantor has its own. */
function refuseAdminCycle(grants: readonly RoleGrant[], { member, grantor }: Edge): void {
  const isIndependent = supportedGrants(grants.filter((grant) => grant.member !== member.oid))
    .some((grant) => grant.member === grantor && grant.membership.admin);
  if (grantor === BOOTSTRAP_ROLE || isIndependent) return;
  throw new SqlError("0LP01", "ADMIN option cannot be granted back to your own grantor");
}

/** Removes the grants that have lost their source. */
function revokeDependents(backend: CommandContext, rest: RoleGrant[], cascade = false): void {
  const supported = new Set(supportedGrants(rest));
  const dependents = rest.filter((grant) => !supported.has(grant));
  if (dependents.length > 0 && !cascade) {
    throw new SqlError("2BP01", "dependent privileges exist", {
      hint: "Others are members by that grant. Add CASCADE to remove them too.",
    });
  }
  removeGrants(backend, dependents);
}

function changeMembership(
  backend: CommandContext,
  role: Role,
  member: Role,
  clauses: Partial<GrantClauses>,
): void {
  const { version, names: { shared } } = backend;
  const { revoke, option, membership, cascade } = clauses;
  requireControl(backend, role, revoke ? "revoke" : "grant");

  const edge = { role, member, grantor: grantorOf(backend, role, clauses) };
  const grants = grantsOfRole(shared, role.oid);
  const held = grants.filter((grant) =>
    grant.member === member.oid && (version < 16 || grant.source === edge.grantor)
  );
  if (version >= 16 && !revoke && (option || membership?.admin)) refuseAdminCycle(grants, edge);

  const old = held[0]?.membership;
  const next = nextMembership(backend, edge, old, clauses);
  if (next === old) return reportNoChange(backend, edge, revoke);

  enforce(IMPOSSIBLE_EDGES, {
    ...edge,
    closesCycle: shared.memberships(role.oid, false).has(member.oid),
  });
  backend.transaction.lockTable(role, "access share");
  if (revoke && !next?.admin) {
    revokeDependents(backend, grants.filter((grant) => !held.includes(grant)), cascade);
  }
  // A folder that a later version has written may have several.
  removeGrants(backend, held.slice(1));
  replaceMembership(backend, member.oid, old, next);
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

const STRONG_ATTRIBUTES = ["superuser", "createdb", "replication", "bypassrls"] as const;

/** Before version 16, only superusers give the stronger attributes. Since then, a role gives those that it has. */
function checkCreation(backend: CommandContext, options: Partial<Record<RoleFlag, boolean>>): void {
  const { rights } = backend.names;
  const isLater = backend.version >= 16;
  const mayCreate = rights.hasAttribute("createrole");
  for (const flag of STRONG_ATTRIBUTES) {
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

/** The hold that a creator without SUPERUSER gets on a new role, since version 16. */
const CREATOR_MEMBERSHIP = { grantor: BOOTSTRAP_ROLE, admin: true, inherit: false, set: false };

export function createRole(
  backend: CommandContext,
  { name, options }: Of<Definition, "createRole">,
): void {
  const { inRoles = [], members = [], admins = [], ...attributes } = options;
  const creator = backend.names.rights.role;
  const draft = withOptions(backend, plainRole(backend.database.newOid(), name), attributes);
  // The three lists are short for statements of GRANT.
  const grants = [
    ...admins.map((to) => ({ of: name, to, option: true })),
    ...members.map((to) => ({ of: name, to, option: false })),
    ...inRoles.map((of) => ({ of, to: name, option: false })),
  ];
  checkCreation(backend, draft);

  saveUnderNewName(backend, draft);
  if (backend.version >= 16 && !creator.superuser) {
    replaceMembership(backend, creator.oid, undefined, { role: draft.oid, ...CREATOR_MEMBERSHIP });
  }
  for (const { of, to, option } of grants) {
    changeMembership(backend, roleOf(backend, of), roleOf(backend, to), { option });
  }
}

type RoleVerb = "alter" | "rename" | "drop";

function reserved({ name }: Role): SqlError {
  return new SqlError("42939", `role name "${name}" is reserved`, {
    detail: "The system's own roles stay as they are.",
  });
}

function required({ name }: Role): SqlError {
  return new SqlError(
    "2BP01",
    `cannot drop role ${name} because it is required by the database system`,
  );
}

/** The roles that even a superuser cannot treat freely, with the error for each forbidden verb. */
const PROTECTED_ROLES: (
  & { covers(role: Role, backend: CommandContext): boolean }
  & Partial<Record<RoleVerb, (role: Role, backend: CommandContext) => SqlError>>
)[] = [
  {
    covers: ({ name }) => name.startsWith("pg_"),
    alter: reserved,
    rename: reserved,
    drop: required,
  },
  {
    covers: ({ oid }, { settings }) => oid === settings.currentRole || oid === settings.sessionRole,
    rename: ({ oid }, { settings }) =>
      new SqlError(
        "0A000",
        `${oid === settings.sessionRole ? "session" : "current"} user cannot be renamed`,
      ),
    drop: ({ oid }, { settings }) =>
      new SqlError(
        "55006",
        `${oid === settings.currentRole ? "current" : "session"} user cannot be dropped`,
      ),
  },
  {
    covers: ({ oid }) => oid < FIRST_USER_OID,
    rename: () => unsupported("renaming the first role"),
    drop: required,
  },
];

function refuseProtected(backend: CommandContext, role: Role, verb: RoleVerb): void {
  const error = PROTECTED_ROLES.find(({ covers }) => covers(role, backend))?.[verb];
  if (error) throw error(role, backend);
}

/** With `bySelf`, the change is one that any role may make to itself. */
function mayChangeRole(
  { names: { rights } }: CommandContext,
  role: Role,
  bySelf: boolean,
): boolean {
  const isDelegated = (bySelf && role.oid === rights.role.oid) || rights.manages(role.oid);
  return role.superuser ? rights.role.superuser : isDelegated;
}

export function checkRoleChange(backend: CommandContext, role: Role, bySelf: boolean): void {
  if (mayChangeRole(backend, role, bySelf)) return refuseProtected(backend, role, "alter");
  throw insufficientPrivilege(
    role.superuser ? "must be superuser to alter superusers" : "permission denied",
  );
}

/**
 * The attributes that only a superuser changes before version 16. Some also shield their holders
 * from all other changes.
 */
const GUARDED_ATTRIBUTES = [
  { flag: "bypassrls", shields: false },
  { flag: "superuser", shields: true },
  { flag: "replication", shields: true },
] as const;

export function alterRole(
  backend: CommandContext,
  { role: spec, options }: Of<Definition, "alterRole">,
): void {
  const old = roleOf(backend, spec);
  const next = withOptions(backend, old, options);
  const named = Object.keys(options);
  const bySelf = named.join() === "password";
  const guard = GUARDED_ATTRIBUTES.find(({ flag, shields }) =>
    named.includes(flag) || (shields && old[flag])
  );

  if (backend.version >= 16) {
    const lacking = STRONG_ATTRIBUTES.find((flag) =>
      (named.includes(flag) || (flag === "superuser" && old.superuser)) &&
      !backend.names.rights.hasAttribute(flag)
    );
    if (lacking || !mayChangeRole(backend, old, bySelf)) {
      const detail = lacking
        ? `You need ${lacking.toUpperCase()} yourself for this change.`
        : onlyAdmins(old, "alter");
      throw insufficientPrivilege("permission denied to alter role", { detail });
    }
  } else if (guard) {
    const { flag, shields } = guard;
    backend.names.rights.requireSuperuser(
      `${shields ? `alter ${flag} roles or ` : ""}change ${flag} attribute`,
    );
  }
  checkRoleChange(backend, old, bySelf);
  if (next.oid === BOOTSTRAP_ROLE && !next.superuser) {
    throw unsupported("taking SUPERUSER from the first role");
  }
  saveObject(backend, next);
}

export function renameRole(backend: CommandContext, name: string, to: string): void {
  const old = roleOf(backend, name);
  // An MD5 hash is salted with the name.
  const next = {
    ...old,
    name: to,
    password: old.password?.startsWith("md5") ? undefined : old.password,
  };
  refuseProtected(backend, old, "rename");
  checkRoleChange(backend, old, false);

  saveUnderNewName(backend, next);
  if (next.password !== old.password) {
    backend.notice("NOTICE", "00000", "MD5 password cleared because of role rename");
  }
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
  for (const { member, membership } of grantsBy(names.shared, oid)) {
    const [inner, outer] = [member, membership.role].map((role) => names.shared.roleName(role));
    if (member !== oid) lines.push(`privileges for membership of role ${inner} in role ${outer}`);
  }
  for (const one of largeObjectsOf(backend, [oid])) lines.push(`owner of large object ${one}`);
  for (const [name, other] of database.cluster.databases) {
    const count = other === database
      ? 0
      : users(other.committedCatalog()).filter((one) => !isShared(one)).length;
    if (count > 0) lines.push(`${count} object${count > 1 ? "s" : ""} in database ${name}`);
  }
  return [...new Set(lines)];
}

/** Takes a role out of the graph: its edges go with it, but any other mention keeps it. */
function dropRole(backend: CommandContext, role: Role): void {
  refuseProtected(backend, role, "drop");
  requireControl(backend, role, "drop");
  const uses = usesOfRole(backend, role.oid);

  if (uses.length > 0) {
    throw new SqlError(
      "2BP01",
      `role "${role.name}" cannot be dropped because some objects depend on it`,
      { detail: uses.join("\n") },
    );
  }
  removeGrants(backend, grantsOfRole(backend.names.shared, role.oid));
  removeObject(backend, role);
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
  const { name, value, fromCurrent } = node.setting;
  const resetsCustom = name?.includes(".") && value === undefined && !fromCurrent;
  if (resetsCustom && Object.keys(holder.settings[key] ?? {}).length === 0) return;

  saveObject(backend, {
    ...holder,
    settings: {
      ...holder.settings,
      [key]: backend.settings.amend(holder.settings[key], node.setting),
    },
  });
}
