// DROP, COMMENT and ALTER for built-in functions, operators, casts and types.
import { BOOTSTRAP_ROLE, commentHolder } from "../../catalog/acl.ts";
import type { SystemPrivileges } from "../../catalog/objects.ts";
import { insufficientPrivilege } from "../../catalog/rights.ts";
import { SqlError, unsupported } from "../../sql_error.ts";
import type { Of } from "../../syntax/ast.ts";
import type { Alteration, ObjectReference } from "../../syntax/statement_ast.ts";
import { removeObject } from "../catalog_changes.ts";
import type { Builtin, CommandContext } from "../context.ts";
import { changeOwner } from "../ownership.ts";
import { roleOf } from "../roles.ts";
import { functionHolder, saveHolder } from "./functions.ts";

/** The clauses of ALTER FUNCTION that only a planner reads. */
const HINTS = ["parallel", "cost", "rows", "leakproof"];

function holdersOf(backend: CommandContext, builtin: Builtin): SystemPrivileges[] {
  return builtin.privilegeKeys.map((key) => functionHolder(backend, key, builtin.extension));
}

function requireOwner(backend: CommandContext, builtin: Builtin): void {
  const [{ owner = BOOTSTRAP_ROLE } = {}] = holdersOf(backend, builtin);
  if (backend.names.rights.hasPrivilegesOf(owner)) return;
  const { description, name } = builtin;
  const subject = builtin.privilegeKeys.length > 0 ? `function ${name}` : description;
  throw insufficientPrivilege(`must be owner of ${subject}`);
}

export function refuseDroppingBuiltin(backend: CommandContext, reference: ObjectReference): void {
  const builtin = backend.findBuiltin(reference);
  if (!builtin) return;

  requireOwner(backend, builtin);
  const { description, extension } = builtin;
  const reason = extension
    ? `extension ${extension} requires it`
    : "it is required by the database system";
  throw new SqlError("2BP01", `cannot drop ${description} because ${reason}`, {
    hint: extension && `It goes away when you drop extension ${extension}.`,
  });
}

export function commentOnBuiltin(
  backend: CommandContext,
  builtin: Builtin,
  comment: string | undefined,
): void {
  const { catalog } = backend;
  requireOwner(backend, builtin);
  const old = commentHolder(catalog, builtin.oid);
  if (!comment) return old && removeObject(backend, old);

  saveHolder(backend, {
    kind: "system privileges",
    on: "type",
    oid: old?.oid ?? 0,
    name: String(builtin.oid),
    schema: 0,
    parent: 0,
    owner: BOOTSTRAP_ROLE,
    describes: builtin.listedIn,
    extension: catalog.extension(builtin.extension)?.oid,
    comment,
  });
}

function setTraits(
  backend: CommandContext,
  builtin: Builtin,
  { traits, settings = [] }: Of<Alteration, "routine">,
): void {
  // The planner relies on the volatility of the functions of `pg_catalog`.
  const isAllowed = (name: string) =>
    HINTS.includes(name) || name === "volatility" && builtin.extension !== undefined;
  if (settings.length > 0 || !Object.keys(traits).every(isAllowed)) {
    throw unsupported(`this change of the built-in ${builtin.description}`);
  }
  if (traits.leakproof && !backend.names.rights.role.superuser) {
    throw insufficientPrivilege("only superuser can define a leakproof function");
  }
  for (const holder of holdersOf(backend, builtin)) {
    saveHolder(backend, { ...holder, traits: { ...holder.traits, ...traits } });
  }
}

export function alterBuiltin(
  backend: CommandContext,
  builtin: Builtin,
  alterations: Alteration[],
): void {
  requireOwner(backend, builtin);
  const isFunction = builtin.privilegeKeys.length > 0;
  for (const change of alterations) {
    if (change.kind === "routine") setTraits(backend, builtin, change);
    else if (change.kind === "owner" && isFunction) {
      const role = roleOf(backend, change.role);
      for (const holder of holdersOf(backend, builtin).filter(({ owner }) => owner !== role.oid)) {
        changeOwner(backend, saveHolder(backend, holder), role);
      }
    } else if (change.kind !== "owner" || roleOf(backend, change.role).oid !== BOOTSTRAP_ROLE) {
      throw unsupported(`this change of the built-in ${builtin.description}`);
    }
  }
}
