// GRANT, REVOKE and ALTER DEFAULT PRIVILEGES.
import {
  type Acl,
  ACL_CLASSES,
  aclClassOf,
  aclOf,
  allPrivileges,
  defaultAcl,
  defaultsName,
  findDefaults,
  functionKey,
  letters,
  namedPrivileges,
  ownerOf,
  privilegeLetter,
  systemPrivileges,
  withGrant,
  withoutGrant,
} from "../catalog/acl.ts";
import { wrongKind } from "../catalog/find_table.ts";
import { columnIndex } from "../catalog/names.ts";
import {
  type CatalogObject,
  type Column,
  FIRST_USER_OID,
  isOfKind,
  isRoutine,
  isTable,
  PG_CATALOG,
  PUBLIC,
  type SystemPrivileges,
  type Table,
} from "../catalog/objects.ts";
import { insufficientPrivilege, permissionDenied, type Rights } from "../catalog/rights.ts";
import { sameStructure } from "../plan/expr.ts";
import { SqlError, unsupported } from "../sql_error.ts";
import { namedLargeObject } from "../state/large_object.ts";
import type { AclClass, GrantClauses } from "../syntax/access_ast.ts";
import type { Of } from "../syntax/ast.ts";
import { syntaxError } from "../syntax/parser.ts";
import type { Definition, ObjectReference } from "../syntax/statement_ast.ts";
import { builtinFunctions, functionHolder, saveHolder } from "./builtins/functions.ts";
import { findObject, newPlace, removeObject, saveObject } from "./catalog_changes.ts";
import type { CommandContext } from "./context.ts";
import { granteeOf, roleOf } from "./roles.ts";
import { needsVersion } from "../versions.ts";
import { extensionLacking } from "../catalog/extensions.ts";
import { recordedFunctions } from "../catalog/recorded.ts";

function invalidGrant(message: string): SqlError {
  return new SqlError("0LP01", message);
}

function lettersOf(
  { catalog, version }: CommandContext,
  { revoke }: GrantClauses,
  items: GrantClauses["items"],
  kind: AclClass,
): string {
  // A folder may have privileges from a later version.
  const all = revoke ? ACL_CLASSES[kind].all : allPrivileges(catalog, kind);
  const given = items.map(({ name }) => {
    if (name === "maintain" && version < 17) {
      throw needsVersion(syntaxError(`unrecognized privilege type "${name}"`), 17);
    }
    const found = name === "all" ? all : privilegeLetter(name);
    if (!found) throw syntaxError(`unrecognized privilege type "${name}"`);
    if (!all.includes(found)) {
      throw invalidGrant(`invalid privilege type ${name.toUpperCase()} for ${kind}`);
    }
    return found;
  }).join("");
  return letters((one) => given.includes(one));
}

/** Revokes privileges whose grant option no longer traces back to the owner. For a column, `above` is its table's list. */
export function withoutOrphans(acl: Acl, owner: number, cascade: boolean, above: Acl = []): Acl {
  for (const letter of letters(() => true)) {
    const entitled = new Set([owner]);
    for (const role of entitled) {
      for (const item of acl.concat(above)) {
        if (item.grantor === role && item.grantable.includes(letter)) entitled.add(item.grantee);
      }
    }
    for (
      const item of acl.filter(({ grantor, granted }) =>
        granted.includes(letter) && !entitled.has(grantor)
      )
    ) {
      if (!cascade) {
        throw new SqlError("2BP01", "dependent privileges exist", {
          hint: "Others hold this right by that grant. Add CASCADE to take it from them too.",
        });
      }
      acl = withoutGrant(acl, { ...item, granted: letter, grantable: letter });
    }
  }
  return acl;
}

function applyTo(
  backend: CommandContext,
  acl: Acl,
  { grantees, revoke, option }: GrantClauses,
  grantor: number,
  privileges: string,
): Acl {
  return grantees.reduce((list, spec) => {
    const parties = { grantee: granteeOf(backend, spec), grantor };
    if (revoke) {
      return withoutGrant(list, {
        ...parties,
        granted: option ? "" : privileges,
        grantable: privileges,
      });
    }
    if (option && spec === "public") {
      throw invalidGrant("grant options can only be granted to roles");
    }
    return withGrant(list, {
      ...parties,
      granted: privileges,
      grantable: option ? privileges : "",
    });
  }, acl);
}

/** The privileges that the current role can pass on, and the role in whose name it does. */
interface Authority {
  grantor: number;
  allowed: string;
}

/** Tallies the grant options in one pass over a list. An owner has them all without an entry. */
function authorityIn(rights: Rights, acl: Acl, owner: number, wanted: string): Authority {
  const tally = new Map(Array.from(rights.inherited, (role) => [role, ""]));
  for (const { grantee, grantable } of acl) {
    if (tally.has(grantee)) tally.set(grantee, tally.get(grantee) + grantable);
  }

  const offers = Array.from(
    tally,
    ([grantor, options]) => ({
      grantor,
      allowed: letters((letter) => wanted.includes(letter) && options.includes(letter)),
    }),
  );
  if (rights.hasPrivilegesOf(owner)) offers.unshift({ grantor: owner, allowed: wanted });
  const most = Math.max(...offers.map(({ allowed }) => allowed.length));
  return offers.find(({ allowed }) => allowed.length === most)!;
}

function warnOfShortfall(
  backend: CommandContext,
  { revoke, items }: GrantClauses,
  wanted: string,
  allowed: string,
  place: string,
): void {
  if (allowed && (allowed === wanted || items[0]!.name === "all")) return;
  const outcome = revoke ? "could be revoked" : "were granted";
  const message = `${allowed ? "not all" : "no"} privileges ${outcome} for ${place}`;
  backend.notice("WARNING", revoke ? "01006" : "01007", message);
}

/** The list of an object or a column, the list that also covers it, and its name in warnings. */
function listsOf(
  { catalog }: CommandContext,
  object: CatalogObject,
  index: number | undefined,
): { acl: Acl; above: Acl; label: string } {
  const whole = aclOf(catalog, object);
  if (index === undefined) return { acl: whole, above: [], label: `"${object.name}"` };
  const { acl = [], name } = (object as Table).columns[index]!;
  return { acl, above: whole, label: `column "${name}" of relation "${object.name}"` };
}

function requireAnyOnColumn(held: string, label: string): void {
  if ([...ACL_CLASSES.column.all].some((letter) => held.includes(letter))) return;
  throw insufficientPrivilege(`permission denied for ${label}`);
}

/** Refuses a grant option to a role through which the grantor has its own. */
function refuseOptionCycle(
  backend: CommandContext,
  { grantees }: GrantClauses,
  acl: Acl,
  owner: number,
  { grantor, allowed }: Authority,
): void {
  const rights = backend.names.rights.of(grantor);
  for (const grantee of grantees.map((spec) => granteeOf(backend, spec))) {
    const rest = withoutOrphans(acl.filter((item) => item.grantee !== grantee), owner, true);
    if (authorityIn(rights, rest, owner, allowed).allowed !== allowed) {
      throw invalidGrant("grant options cannot be granted back to your own grantor");
    }
  }
}

/** The new list of an object or of one of its columns. What the role cannot do is left out, and reported last. */
function changedAcl(
  backend: CommandContext,
  node: GrantClauses,
  object: CatalogObject,
  wanted: string,
  index?: number,
): Acl {
  const { rights, catalog } = backend.names;
  const owner = ownerOf(catalog, object);
  const { acl, above, label } = listsOf(backend, object, index);
  const { grantor, allowed } = authorityIn(rights, [...acl, ...above], owner, wanted);
  if (node.option && !node.revoke) {
    refuseOptionCycle(backend, node, acl, owner, { grantor, allowed });
  }
  const applied = applyTo(backend, acl, node, grantor, allowed);
  const result = node.revoke ? withoutOrphans(applied, owner, node.cascade, above) : applied;

  if (!allowed && index !== undefined) requireAnyOnColumn(rights.held(object, index), label);
  else if (!allowed && !rights.held(object)) throw permissionDenied(object);
  warnOfShortfall(backend, node, wanted, allowed, label);
  return result;
}

const SYSTEM_COLUMNS = ["tableoid", "cmax", "xmax", "cmin", "xmin", "ctid"];
const SEQUENCE_COLUMNS = [...SYSTEM_COLUMNS, "last_value", "log_cnt", "is_called"];

/** Revoking from a relation also revokes from its columns, those of the system included. */
function impliedOnColumns({ revoke }: GrantClauses, whole: string): string {
  return letters((one) => revoke && whole.includes(one) && ACL_CLASSES.column.all.includes(one));
}

/** Checks the right to revoke privileges from columns that have no list of their own. */
function checkFixedColumns(
  backend: CommandContext,
  node: GrantClauses,
  relation: CatalogObject,
  wanted: string,
  columns: readonly string[],
): void {
  if (!wanted) return;

  const { rights, catalog } = backend.names;
  const owner = ownerOf(catalog, relation);
  const { allowed } = authorityIn(rights, aclOf(catalog, relation), owner, wanted);
  for (const name of columns) {
    const label = `column "${name}" of relation "${relation.name}"`;
    if (!allowed) requireAnyOnColumn(rights.held(relation), label);
    warnOfShortfall(backend, node, wanted, allowed, label);
  }
}

function changedColumns(
  backend: CommandContext,
  node: GrantClauses,
  table: Table,
  whole: string,
): Column[] {
  const listed = node.items.map(({ columns = [] }) =>
    columns.map((name) => columnIndex(table, name))
  );
  const implied = impliedOnColumns(node, whole);
  if (table.kind !== "view") checkFixedColumns(backend, node, table, implied, SYSTEM_COLUMNS);

  return table.columns.map((column, i) => {
    const given = lettersOf(
      backend,
      node,
      node.items.filter((_, at) => listed[at]!.includes(i)),
      "column",
    ) +
      (column.dropped ? "" : implied);
    const wanted = letters((one) => given.includes(one) && ACL_CLASSES.column.all.includes(one));
    const acl = wanted ? changedAcl(backend, node, table, wanted, i) : column.acl;
    return { ...column, acl: acl?.length ? acl : undefined };
  });
}

function grantOnBuiltin(
  backend: CommandContext,
  node: GrantClauses,
  holder: SystemPrivileges,
  initial = aclOf(backend.catalog, holder),
): void {
  if (node.items.some(({ columns }) => columns)) {
    throw unsupported("a column privilege of a built-in object");
  }
  const acl = changedAcl(
    backend,
    node,
    { ...holder, acl: initial },
    lettersOf(backend, node, node.items, holder.on),
  );
  if (sameStructure(acl, initial) && holder.on === "function") return;
  saveHolder(backend, { ...holder, acl });
}

/**
 * The holders for a language, a tablespace, a large object or a built-in function or type, which
 * are not in the catalog.
 */
function builtinHolders(backend: CommandContext, reference: ObjectReference): SystemPrivileges[] {
  const { kind, name } = reference;
  if (kind === "language" && ["c", "internal"].includes(name.name)) {
    throw new SqlError("42809", `language "${name.name}" is not trusted`, {
      detail: "It is for superusers only, so it has no privileges to give or take.",
    });
  }
  if (kind === "language" || kind === "tablespace") {
    return [namedPrivileges(backend.catalog, kind, name.name)];
  }
  if (kind === "large object") return [namedLargeObject(backend, name.name).definition];

  const builtin = backend.findBuiltin(reference);
  if (!builtin) return [];
  if (kind !== "type") {
    return builtin.privilegeKeys.map((key) => functionHolder(backend, key, builtin.extension));
  }
  const extension = backend.catalog.extension(builtin.extension)?.oid;
  return [{ ...systemPrivileges(backend.catalog, kind, builtin.name), extension }];
}

/**
 * Dumps grant all functions of an extension. Nobody can call one that the engine lacks, whatever
 * they may.
 */
function isLackingFunction(backend: CommandContext, { kind, name }: ObjectReference): boolean {
  const { catalog } = backend;
  if (kind !== "function" && kind !== "routine") return false;
  if (catalog.definedAs(name.name).some(isRoutine)) return false;

  const extension = extensionLacking(catalog, "function", name.name);
  if (!extension || builtinFunctions(backend, name.name).some((fn) => fn.extension === extension)) {
    return false;
  }
  return name.schema === undefined
    ? !recordedFunctions(backend.version).has(name.name)
    : backend.names.findSchema(name.schema) === catalog.extension(extension)!.schema;
}

/** ALL FUNCTIONS IN SCHEMA also means those of `pg_catalog` and of the extensions. */
function grantOnBuiltinsIn(backend: CommandContext, node: GrantClauses, schemas: number[]): void {
  const { catalog } = backend;
  const functions = builtinFunctions(backend).filter(({ extension }) =>
    schemas.includes(extension ? catalog.extension(extension)?.schema ?? 0 : PG_CATALOG)
  );
  for (const [key, extension] of new Map(functions.map((fn) => [functionKey(fn), fn.extension]))) {
    grantOnBuiltin(backend, node, functionHolder(backend, key, extension));
  }
}

function grantOn(
  backend: CommandContext,
  node: Of<Definition, "grant">,
  object: CatalogObject,
): void {
  const kind = aclClassOf(object);
  if (!kind || !(isOfKind(object, node.on) || (node.on === "table" && kind !== "type"))) {
    throw wrongKind(object, node.on);
  }
  if (object.oid < FIRST_USER_OID && object.oid !== PUBLIC && kind !== "database") {
    return grantOnBuiltin(
      backend,
      node,
      systemPrivileges(backend.catalog, kind, object.name),
      aclOf(backend.catalog, object),
    );
  }
  if (kind !== "table" && node.items.some(({ columns }) => columns)) {
    throw invalidGrant("column privileges are only valid for relations");
  }
  const whole = lettersOf(backend, node, node.items.filter(({ columns }) => !columns), kind);
  const changed = whole ? { ...object, acl: changedAcl(backend, node, object, whole) } : object;
  if (kind === "sequence") {
    checkFixedColumns(backend, node, object, impliedOnColumns(node, whole), SEQUENCE_COLUMNS);
  }
  saveObject(
    backend,
    isTable(changed)
      ? { ...changed, columns: changedColumns(backend, node, changed, whole) }
      : changed,
    "share update exclusive",
  );
}

export function grantPrivileges(backend: CommandContext, node: Of<Definition, "grant">): void {
  const { names, catalog } = backend;
  if (node.grantor && roleOf(backend, node.grantor).oid !== names.rights.role.oid) {
    throw new SqlError("0A000", "grantor must be current user");
  }
  for (const spec of node.grantees) granteeOf(backend, spec);
  for (const reference of node.objects) {
    if (isLackingFunction(backend, reference)) continue;
    const holders = builtinHolders(backend, reference);
    for (const holder of holders) grantOnBuiltin(backend, node, holder);
    if (holders.length === 0) grantOn(backend, node, findObject(backend, reference));
  }
  const schemas = node.schemas.map((name) => names.schema(name));
  const objects = schemas.length > 0 ? [...catalog.objects, ...catalog.builtins.all] : [];
  for (const object of objects.filter(({ schema }) => schemas.includes(schema))) {
    if (node.on === "table" ? aclClassOf(object) === "table" : isOfKind(object, node.on)) {
      grantOn(backend, node, object);
    }
  }
  if (schemas.length > 0 && (node.on === "function" || node.on === "routine")) {
    grantOnBuiltinsIn(backend, node, schemas);
  }
}

/** Stores default privileges, unless they equal the built-in defaults. */
export function saveDefaults(
  backend: CommandContext,
  owner: number,
  on: AclClass,
  schema: number,
  change: (acl: Acl) => Acl,
): void {
  const old = findDefaults(backend.catalog, owner, on, schema);
  const standard = schema ? [] : defaultAcl(backend.catalog, on, owner);
  const acl = change(old?.acl ?? standard).toSorted((a, b) => a.grantee - b.grantee);
  if (!sameStructure(acl, standard)) {
    saveObject(backend, {
      ...old ?? newPlace(backend, defaultsName(owner, on), schema),
      kind: "default privileges",
      on,
      owner,
      acl,
    });
  } else if (old) removeObject(backend, old);
}

export function alterDefaultPrivileges(
  backend: CommandContext,
  node: Of<Definition, "defaultPrivileges">,
): void {
  const { names } = backend;
  if (node.items.some(({ columns }) => columns)) {
    throw invalidGrant("default privileges cannot be set for columns");
  }
  if (node.schemas && node.on === "schema") {
    throw invalidGrant("cannot use IN SCHEMA clause when using GRANT/REVOKE ON SCHEMAS");
  }
  for (const role of node.roles?.map((spec) => roleOf(backend, spec)) ?? [names.rights.role]) {
    if (backend.version < 16) names.rights.requireMember(role);
    else if (!names.rights.hasPrivilegesOf(role.oid)) {
      throw insufficientPrivilege("permission denied to change default privileges");
    }
    for (const schema of node.schemas?.map((name) => names.schema(name)) ?? [0]) {
      saveDefaults(
        backend,
        role.oid,
        node.on,
        schema,
        (acl) =>
          applyTo(backend, acl, node, role.oid, lettersOf(backend, node, node.items, node.on)),
      );
    }
  }
}
