// Who may change which role, and the words of each version for a refusal.
import { SqlError } from "../sql_error.ts";
import type { CatalogContext } from "./context.ts";
import type { Role } from "./objects.ts";

/** `earlier` is the whole message before version 16, which explains in a detail. */
export function refusal(
  { version }: CatalogContext,
  earlier: string,
  action: string,
  detail: string,
): SqlError {
  return version < 16
    ? new SqlError("42501", earlier)
    : new SqlError("42501", `permission denied to ${action}`, { detail });
}

/** The detail that only roles with an attribute may do something to roles that have it. */
export function onlyWith(attribute: string, verb: string): string {
  const name = attribute.toUpperCase();
  return `You need ${name} yourself to ${verb} a role that has ${name}.`;
}

export function onlyAdmins({ name }: Role, verb: string, needsCreateRole = true): string {
  const attribute = needsCreateRole ? "CREATEROLE attribute and the " : "";
  return `To ${verb} "${name}", you need the ${attribute}ADMIN option on it.`;
}
