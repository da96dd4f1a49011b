// The built-in functions as statements see them.
import { routineKey, systemPrivileges } from "../../catalog/acl.ts";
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
