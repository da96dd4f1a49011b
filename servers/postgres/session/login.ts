// The start of a session as a role.
import type { DatabaseEntry, Role } from "../catalog/objects.ts";
import { insufficientPrivilege } from "../catalog/rights.ts";
import { SharedObjects } from "../catalog/shared_objects.ts";
import { SqlError } from "../sql_error.ts";
import type { Backend } from "./backend.ts";
import type { Database } from "./database.ts";

export function findRole(database: Database, name: string): Role | undefined {
  return new SharedObjects(database.committedCatalog(), database).findRole(name);
}

/** The first role has the name that the engine is opened with. Refuses one that a later role has. */
export function refuseDoubledRole(database: Database): void {
  const { user } = database.cluster.config;
  const { roles } = new SharedObjects(database.committedCatalog(), database);
  if (roles.filter(({ name }) => name === user).length < 2) return;
  throw new SqlError(
    "42710",
    `Cannot open the data with the user "${user}": that would give the first user the name of ` +
      "one that was created later. Name the user that the data was created with",
  );
}

function checkLimit({ kind, name, connectionLimit }: Role | DatabaseEntry, sessions: number): void {
  if (connectionLimit >= 0 && sessions > connectionLimit) {
    throw new SqlError("53300", `too many connections for ${kind} "${name}"`);
  }
}

/** Makes a new session that of an authenticated role. The caller closes the session if this fails. */
export function logIn(backend: Backend, name: string): void {
  const { rights, shared } = backend.names;
  const [role, database] = [shared.role(name, "28000"), shared.currentDatabase];
  if (!role.login) throw new SqlError("28000", `role "${name}" is not permitted to log in`);
  if (!database.allowsConnections) {
    throw new SqlError(
      "55000",
      `database "${database.name}" is not currently accepting connections`,
    );
  }
  if (!rights.of(role.oid).has(database, "connect")) {
    throw insufficientPrivilege(`permission denied for database "${database.name}"`, {
      detail: "The role lacks CONNECT on this database.",
    });
  }
  backend.settings.restart(
    role.oid,
    Object.entries({
      ...shared.settingsOfAll,
      ...database.settings[0],
      ...role.settings[0],
      ...role.settings[database.oid],
    }),
  );
  backend.database.counts.sessions++;
  if (role.superuser) return;
  checkLimit(
    role,
    backend.database.cluster.backends().filter(({ settings }) => settings.loginRole === role.oid)
      .length,
  );
  checkLimit(database, backend.database.backends.size);
}
