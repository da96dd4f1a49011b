/** Refuses a handle whose role is exempt from the database's policies. */
import { systemClock } from "../../_internal/time.ts";
import { outsideTrace } from "../../_internal/trace/active_trace.ts";
import type { Actor, DriverResult } from "../driver.ts";
import { DatabaseError } from "../errors.ts";
import type { CompiledQuery } from "../sql.ts";
import { currentSchemaVersion } from "../wire/schema_version.ts";

/** A program may take its roles from its input, so their number has a limit. */
const MAX_CHECKED_ROLES = 1_000;
/** How long the check of a role holds if a migration could make it bypass a new policy. */
const TRUST_PRIVILEGED_MS = 10_000;

/** Returns the current role, its privilege if it has one, and a table whose policies it bypasses. */
const FIND_BYPASS: CompiledQuery = {
  text: "SELECT rolname, CASE WHEN rolsuper THEN 'is a superuser' " +
    "WHEN rolbypassrls THEN 'has BYPASSRLS' " +
    "WHEN EXISTS (SELECT 1 FROM pg_catalog.pg_class WHERE relkind IN ('r', 'p') " +
    "AND pg_has_role(relowner, 'USAGE')) " +
    "OR has_schema_privilege(current_schema(), 'CREATE') THEN 'is its owner' END, " +
    "(SELECT min(relname::text) FROM pg_catalog.pg_class WHERE relrowsecurity " +
    "AND (rolsuper OR rolbypassrls OR NOT relforcerowsecurity AND pg_has_role(relowner, 'USAGE'))) " +
    "FROM pg_catalog.pg_roles WHERE rolname = current_user",
  parameters: [],
};

/** Whether an actor's role has to be checked before its next statement. */
export function needsCheck({ role = "", bypassPolicies, checkedRoles }: Actor): boolean {
  if (bypassPolicies) return false;
  const check = checkedRoles.get(role);
  if (check === undefined) return true;
  if (check.untilMs === Infinity) return false;
  return check.schemaVersion !== currentSchemaVersion() || systemClock.monotonic() >= check.untilMs;
}

/**
 * Checks an actor's role with a function that runs a query as that actor.
 *
 * @throws {DatabaseError} With code `bad_query` if the role bypasses the policies of a table.
 */
export async function refuseBypass(
  { role = "", checkedRoles }: Actor,
  run: (query: CompiledQuery) => DriverResult | Promise<DriverResult>,
): Promise<void> {
  const schemaVersion = currentSchemaVersion();
  const { rows } = await outsideTrace(() => run(FIND_BYPASS));
  const [name, privilege, table] = rows[0]!;
  if (table !== null) {
    const force = privilege === "is its owner" ? "give the table forceRowSecurity, " : "";
    throw new DatabaseError(
      "bad_query",
      `Cannot use actAs(): the role ${name} bypasses the policies of ${table}, since it ` +
        `${privilege}. Name another role, ${force}or pass bypassPolicies: true for an administrator`,
      { table: String(table) },
    );
  }

  if (checkedRoles.size >= MAX_CHECKED_ROLES) checkedRoles.clear();
  const untilMs = privilege === null ? Infinity : systemClock.monotonic() + TRUST_PRIVILEGED_MS;
  checkedRoles.set(role, { untilMs, schemaVersion });
}
