/**
 * Keeps the links of an installed PostgreSQL out of the servers outside its run, such as one that has its container's
 * port on this machine, or takes that port later.
 *
 * libpq cannot be told to avoid one address, but it sends `PGOPTIONS` with each login. Ours name an alias of `heap`
 * that only our servers have, so any other ends the login before the first statement. That works for every role
 * and through TLS. A link with `options` of its own, as every subscription has, is left to `_link_ports.ts`.
 */
import { findTakenPorts } from "../host/taken_ports.ts";
import { isPortAllowed } from "../drivers/allowed_ports.ts";
import type { DriverContext } from "../drivers/driver.ts";
import { DEFAULT_NAME, POSTGRES } from "../services/postgres/definition.ts";
import type { Copy, InstalledSettings } from "./_data_folders.ts";
import type { Variables } from "./_environment.ts";
import { majorOf, type Program } from "./_find_program.ts";
import { REFUSED_PORT } from "./_link_ports.ts";
import type { Postmaster } from "./_postmaster.ts";

type Context = DriverContext<InstalledSettings, Copy>;

const FIRST_WITH_TABLE_METHODS = 12;
/** The other server's refusal quotes this name. */
const ALIAS = "groundwork: links reach only servers of the test run";
/** Dumps take an object with so low an OID for built in. */
const CREATE_ALIAS = `INSERT INTO pg_am (oid, amname, amhandler, amtype)
  SELECT 9998, '${ALIAS}', amhandler, amtype FROM pg_am WHERE amname = 'heap'`;
/** The second value counts, so that no table gets the alias. */
const OPTIONS = [ALIAS.replaceAll(" ", "\\ "), "heap"]
  .map((method) => `-c default_table_access_method=${method}`).join(" ");

/** Tells whether the port that a server would have in its container leads to another program. */
export async function isUsualPortTaken({ doors, settings }: Context): Promise<boolean> {
  const { port = POSTGRES.ports[0].default, publishedPorts = [] } = settings.installed ?? {};
  const isOwn = port === doors.portOf(POSTGRES.name) || publishedPorts.includes(port);
  return !isOwn && (await findTakenPorts([port])).length > 0;
}

/** Returns the variables that guard the links of a server that is about to start. */
export async function guardVariables(program: Program, context: Context): Promise<Variables> {
  const { port = POSTGRES.ports[0].default } = context.settings.installed ?? {};
  const needsGuard = !isPortAllowed(port) || await isUsualPortTaken(context);
  return needsGuard && majorOf(program) >= FIRST_WITH_TABLE_METHODS ? { PGOPTIONS: OPTIONS } : {};
}

/** Tells whether a line of a server's log has the refusal of a link that would leave the run. */
export function showsRefusedLink(line: string): boolean {
  return line.includes(`"${ALIAS}"`) || line.includes(`value "${REFUSED_PORT}"`);
}

/** Lets guarded links into every database that a new server has or will have. */
export async function admitGuardedLinks(postmaster: Postmaster): Promise<void> {
  if (postmaster.major < FIRST_WITH_TABLE_METHODS) return;

  const run = async (database: string, sql: string): Promise<void> => {
    await using session = await postmaster.administer(database);
    await session.script(sql);
  };
  await run(DEFAULT_NAME, `${CREATE_ALIAS}; ALTER DATABASE template0 ALLOW_CONNECTIONS true`);
  await run("template0", CREATE_ALIAS);
  await run("template1", `${CREATE_ALIAS}; ALTER DATABASE template0 ALLOW_CONNECTIONS false`);
}
