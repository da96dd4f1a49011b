// COMMENT and ALTER for built-in objects.
import { BOOTSTRAP_ROLE, commentHolder } from "../../catalog/acl.ts";
import { insufficientPrivilege } from "../../catalog/rights.ts";
import { unsupported } from "../../sql_error.ts";
import type { Of } from "../../syntax/ast.ts";
import type { Alteration } from "../../syntax/statement_ast.ts";
import type { Builtin, CommandContext } from "../context.ts";
import { changeOwner } from "../ownership.ts";
import { roleOf } from "../roles.ts";
import { saveHolder } from "./functions.ts";
import { holdersOf, requireOwner } from "./ownership.ts";

/** The clauses of ALTER FUNCTION that only a planner reads. */
const HINTS = ["parallel", "cost", "rows", "leakproof"];

export function commentOnBuiltin(
  backend: CommandContext,
  builtin: Builtin,
  comment: string | undefined,
): void {
  const { catalog } = backend;
  const { partOf } = builtin;
  if (partOf && builtin.columnNumber && !backend.names.rights.owns(partOf)) {
    throw insufficientPrivilege(`must be owner of relation ${partOf.name}`);
  }
  requireOwner(backend, builtin);
  const old = commentHolder(catalog, builtin.oid, builtin.listedIn, builtin.columnNumber);

  // A holder without a comment hides the one that the object came with.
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
    partOf: builtin.partOf?.oid,
    columnNumber: builtin.columnNumber,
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
