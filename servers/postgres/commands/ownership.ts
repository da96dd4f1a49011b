// OWNER TO, REASSIGN OWNED and DROP OWNED.
import { type Acl, aclOf, granteesOf, mapAcls, ownerOf, withGrant } from "../catalog/acl.ts";
import type { CatalogContext } from "../catalog/context.ts";
import { mentioning } from "../catalog/mentions.ts";
import { type CatalogObject, FIRST_USER_OID, type Role } from "../catalog/objects.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { grantsBy } from "../catalog/role_grants.ts";
import { isShared } from "../catalog/shared_objects.ts";
import { SqlError } from "../sql_error.ts";
import { LargeObject, largeObjectsOf, namedLargeObject } from "../state/large_object.ts";
import type { RoleSpec } from "../syntax/access_ast.ts";
import type { Of } from "../syntax/ast.ts";
import type { Definition } from "../syntax/statement_ast.ts";
import { removeObject, saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { dropObjects } from "./drop.ts";
import { saveDefaults, withoutOrphans } from "./grants.ts";
import { removeGrants, roleOf } from "./roles.ts";

const SUPERUSER_KINDS = ["event trigger", "foreign-data wrapper"];

function checkTransfer(
  { names: { rights, shared }, catalog }: CatalogContext,
  object: CatalogObject,
  role: Role,
): void {
  if (SUPERUSER_KINDS.includes(object.kind) && !role.superuser) {
    throw insufficientPrivilege(
      `permission denied to change owner of ${object.kind} "${object.name}"`,
      {
        hint: "Only a superuser can own it.",
      },
    );
  }
  if (rights.role.superuser) return;
  rights.requireMember(role);
  const coversFutureTables = object.kind === "publication" &&
    (object.allTables ||
      catalog.children(object.oid, "publication member").some(({ target }) =>
        catalog.find(target)!.kind === "schema"
      ));
  if (coversFutureTables && !role.superuser) {
    throw insufficientPrivilege(
      `permission denied to change owner of publication "${object.name}"`,
      { hint: "A publication of all tables, or of a schema, is for a superuser to own." },
    );
  }
  if (object.kind === "schema") rights.require(shared.currentDatabase, "create");
  else if (object.schema && !catalog.isTemporary(object)) {
    rights.of(role.oid).require(catalog.get(object.schema), "create");
  }
}

/** OWNER TO. Unlike REASSIGN OWNED, it needs CREATEDB to give away a database. */
export function changeOwner(backend: CommandContext, object: CatalogObject, role: Role): void {
  const { catalog, rights } = backend.names;
  const mayCreate = rights.role.superuser || rights.role.createdb;
  if (object.kind === "database" && !mayCreate && ownerOf(catalog, object) !== role.oid) {
    rights.requireMember(role);
    throw insufficientPrivilege("permission denied to change owner of database");
  }
  handOver(backend, object, role);
}

function handOver(backend: CommandContext, object: CatalogObject, role: Role): void {
  const { catalog } = backend;
  const old = ownerOf(catalog, object);
  if (old === role.oid) return;
  if (object.parent) {
    throw new SqlError(
      "0A000",
      `cannot change owner of ${object.kind} "${object.name}"`,
      object.kind === "sequence"
        ? {
          detail: `"${object.name}" belongs to a column of "${catalog.get(object.parent).name}".`,
        }
        : {},
    );
  }
  checkTransfer(backend, object, role);
  const swap = (oid: number) => oid === old ? role.oid : oid;
  const transfer = (acl: Acl) =>
    acl.map((item) => ({ ...item, grantee: swap(item.grantee), grantor: swap(item.grantor) }))
      .reduce(withGrant, []);
  for (const each of [object, ...catalog.children(object.oid, "sequence")]) {
    saveObject(backend, { ...mapAcls(each, transfer), owner: role.oid });
  }
}

export function changeLargeObjectOwner(backend: CommandContext, name: string, role: Role): void {
  const object = namedLargeObject(backend, name);
  const { definition } = object;
  if (definition.owner === role.oid) return;
  backend.names.rights.requireOwner(definition);
  checkTransfer(backend, definition, role);
  if (definition.oid) changeOwner(backend, definition, role);
  object.setOwner(role.oid);
}

function rolesToClear(backend: CommandContext, specs: RoleSpec[], verb: string): number[] {
  return specs.map((spec) => {
    const { oid, name } = roleOf(backend, spec);
    if (!backend.names.rights.hasPrivilegesOf(oid)) {
      throw insufficientPrivilege(`permission denied to ${verb} objects`);
    }
    if (oid >= FIRST_USER_OID) return oid;
    throw new SqlError(
      "2BP01",
      `cannot ${
        verb === "drop" ? verb : "reassign ownership of"
      } objects owned by role ${name} because they are required by the database system`,
    );
  });
}

function objectsOf({ catalog }: CatalogContext, roles: number[]): CatalogObject[] {
  return mentioning(catalog, ...roles.map((oid) => `role ${oid}` as const));
}

function ownedBy(backend: CatalogContext, roles: number[]): CatalogObject[] {
  return objectsOf(backend, roles).filter(({ owner, parent }) =>
    owner && !parent && roles.includes(owner)
  );
}

export function reassignObjects(
  backend: CommandContext,
  { roles, to }: Of<Definition, "reassignOwned">,
): void {
  const heir = roleOf(backend, to);
  const owners = rolesToClear(backend, roles, "reassign");
  if (!backend.names.rights.hasPrivilegesOf(heir.oid)) {
    throw insufficientPrivilege("permission denied to reassign objects");
  }
  for (const oid of largeObjectsOf(backend, owners)) {
    changeLargeObjectOwner(backend, String(oid), heir);
  }
  for (const object of ownedBy(backend, owners)) {
    if (object.kind === "default privileges" || object.kind === "user mapping") continue;
    handOver(backend, object, heir);
  }
}

export function dropOwnedObjects(backend: CommandContext, node: Of<Definition, "dropOwned">): void {
  const roles = rolesToClear(backend, node.roles, "drop");
  for (const role of roles) removeGrants(backend, grantsBy(backend.names.shared, role));
  for (const oid of largeObjectsOf(backend, roles)) new LargeObject(backend, oid, true).remove();
  dropObjects(
    backend,
    ownedBy(backend, roles).filter((one) => !isShared(one)).map(({ oid }) => [oid]),
    node.cascade,
  );
  const { catalog, rights } = backend.names;
  for (
    const object of objectsOf(backend, roles).filter((one) =>
      granteesOf(one).some((oid) => roles.includes(oid))
    )
  ) {
    const owner = ownerOf(catalog, object);
    const revoke = (acl: Acl) =>
      withoutOrphans(
        acl.filter(({ grantee }) => grantee === owner || !roles.includes(grantee)),
        owner,
        true,
        acl === object.acl ? [] : object.acl,
      );
    if (!rights.owns(object)) {
      backend.notice("WARNING", "01006", `no privileges could be revoked for "${object.name}"`);
    } else if (object.kind === "default privileges") {
      saveDefaults(backend, owner, object.on, object.schema, revoke);
    } else if (object.kind !== "policy") {
      saveObject(
        backend,
        mapAcls({ ...object, acl: aclOf(catalog, object) }, revoke),
        "share update exclusive",
      );
    } else if (object.roles.every((oid) => roles.includes(oid))) removeObject(backend, object);
    else {saveObject(backend, {
        ...object,
        roles: object.roles.filter((oid) => !roles.includes(oid)),
      });}
  }
}
