// The built-in functions as statements see them.
import {
  BOOTSTRAP_ROLE,
  EVERYBODY,
  functionKey,
  initialAcl,
  routineKey,
  systemPrivileges,
  withGrant,
} from "../../catalog/acl.ts";
import type { CatalogObject, Routine, SystemPrivileges } from "../../catalog/objects.ts";
import { builtins, type SqlFunction } from "../../functions/mod.ts";
import { WINDOW_SIGNATURES } from "../../functions/window.ts";
import { saveObject } from "../catalog_changes.ts";
import type { CommandContext } from "../context.ts";

type Form = Pick<SqlFunction, "name" | "args" | "extension" | "since">;

/** The functions of this version that are not in the catalog: those with a name, or all. */
export function builtinFunctions(backend: CommandContext, name?: string): Form[] {
  return [builtins().functions, backend.systemFunctions().functions, WINDOW_SIGNATURES]
    .flatMap((functions): readonly Form[] =>
      name === undefined ? [...functions.values()].flat() : functions.get(name) ?? []
    )
    .filter(({ since = 0 }) => since <= backend.version);
}

/** The holder for the function of an extension goes when the extension is dropped. */
export function functionHolder(
  { catalog }: CommandContext,
  key: string,
  extension: string | undefined,
): SystemPrivileges {
  const holder = systemPrivileges(catalog, "function", key);
  return { ...holder, extension: catalog.extension(extension)?.oid };
}

/** Stores a holder, which has no OID until its object is first changed. */
export function saveHolder(backend: CommandContext, holder: SystemPrivileges): SystemPrivileges {
  const oid = holder.oid || backend.database.newOid();
  // Saving a new object gives it the default privileges.
  if (!holder.oid) saveObject(backend, { ...holder, oid });
  return saveObject(backend, { ...holder, oid }, "share update exclusive");
}

/** Gives the functions of a new built-in extension the default privileges of their creator. */
export function applyDefaultPrivileges(
  backend: CommandContext,
  { name, schema }: CatalogObject,
): void {
  // The functions of a trusted extension belong to the first role, unless a superuser creates it.
  const { role } = backend.names.rights;
  const creator = role.superuser ? role.oid : BOOTSTRAP_ROLE;
  const acl = initialAcl(
    backend.catalog,
    { ...functionHolder(backend, "", name), schema },
    creator,
  );
  if (!acl) return;

  const members = builtinFunctions(backend).filter(({ extension }) => extension === name);
  for (const key of new Set(members.map(functionKey))) {
    const holder = functionHolder(backend, key, name);
    // The extension's script would take the right away from PUBLIC afterwards.
    const granted = acl.filter(({ grantee }) => !holder.isRestricted || grantee !== EVERYBODY);
    saveHolder(backend, {
      ...holder,
      owner: creator,
      acl: granted.reduce(withGrant, holder.acl ?? []),
    });
  }
}

/** A row of `pg_proc`. A built-in one has its `prokind` as `form`. */
type Listed = Routine & { form?: string; extension?: string };

/** Whether a routine is not a procedure, an aggregate or a window function. */
export function isPlainFunction({ kind, aggregate, form = "f" }: Listed): boolean {
  return kind === "function" && !aggregate && form === "f";
}

/** The built-in extension that has a function. */
export function extensionOf(
  { catalog }: CommandContext,
  routine: Listed,
): CatalogObject | undefined {
  return catalog.extension(routine.extension);
}

export function requireExecutable({ catalog, names }: CommandContext, routine: Listed): void {
  const holder = routine.form
    ? systemPrivileges(catalog, "function", routineKey(catalog, routine))
    : routine;
  names.rights.require(holder, "execute");
}
