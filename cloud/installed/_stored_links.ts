/**
 * The foreign servers and subscriptions by which a PostgreSQL links to itself. Each start and each fork has another
 * port, so a stored one would lead to the original, or to a server of this machine. Without it, libpq takes the
 * port from the variables of the server that opens the link.
 */
import { POSTGRES } from "../services/postgres/definition.ts";
import type { DriverContext } from "../drivers/driver.ts";
import type { Copy, InstalledSettings } from "./_data_folders.ts";
import { warnOfTakenPort } from "./_link_warnings.ts";
import { isClosedDatabase, type Postmaster } from "./_postmaster.ts";

const LOOPBACK = ["localhost", "127.0.0.1", "::1", "0.0.0.0"];
const DATABASES = "SELECT datname AS name FROM pg_database WHERE datallowconn";
const EXTENSIONS = "SELECT FROM pg_extension WHERE extname IN ('dblink', 'postgres_fdw')";
/** A row that an open transaction has changed would make the copy wait for ever. */
const SERVERS = `SELECT s.oid::text, srvoptions AS options FROM pg_foreign_server s
  JOIN pg_foreign_data_wrapper w ON w.oid = srvfdw JOIN pg_proc p ON p.oid = fdwvalidator
  WHERE srvoptions IS NOT NULL AND proname IN ('postgres_fdw_validator', 'dblink_fdw_validator')
  FOR UPDATE OF s SKIP LOCKED`;
const SUBSCRIPTIONS =
  "SELECT oid::text, subconninfo AS text FROM pg_subscription FOR UPDATE SKIP LOCKED";
const OPTION = /\w+\s*=\s*(?:'(?:\\.|[^'\\])*'|(?:\\.|\S)*)/gs;
const ADDRESS_OPTION = /^(?<name>host|hostaddr|port)\s*=\s*'?(?<value>.*?)'?$/s;

/** The names and ports that mean the server itself. */
interface Self {
  readonly hosts: readonly (string | undefined)[];
  readonly ports: readonly (number | undefined)[];
}

/** Returns the options for a link to the server itself, or nothing if they need no change. */
function redirect(options: readonly string[], { hosts, ports }: Self): string[] | undefined {
  const address = new Map(options.map((option) => {
    const { name, value } = ADDRESS_OPTION.exec(option)?.groups ?? {};
    return [name, value];
  }));
  const host = address.get("hostaddr") ?? address.get("host");
  const port = address.get("port");
  const isSocket = !host || host.startsWith("/");
  if (!(isSocket || hosts.includes(host)) || (port && !ports.includes(Number(port)))) {
    return undefined;
  }
  if (port === undefined && [undefined, "localhost", "127.0.0.1"].includes(host)) return undefined;

  // A link by TCP stays one, since a role without privileges must be asked for its password.
  return [
    ...isSocket ? [] : ["host=127.0.0.1"],
    ...options.filter((option) => !ADDRESS_OPTION.test(option)),
  ];
}

/** Returns whether the database has an extension for links. */
async function redirectServers(
  postmaster: Postmaster,
  database: string,
  self: Self,
): Promise<boolean> {
  await using session = await postmaster.administer(database);
  for (
    const { oid, options } of (await session.query<{ oid: string; options: string[] }>(SERVERS))
      .rows
  ) {
    const changed = redirect(options, self);
    if (changed === undefined) continue;
    await session.query(
      "UPDATE pg_foreign_server SET srvoptions = nullif($2::text[], '{}') WHERE oid::text = $1",
      [oid, changed],
    );
  }
  return (await session.query(EXTENSIONS)).rows.length > 0;
}

/** Makes those links hold for each server that starts on this one's data, and warns of further links. */
export async function redirectStoredLinks(
  postmaster: Postmaster,
  context: DriverContext<InstalledSettings, Copy>,
): Promise<void> {
  const { settings, doors } = context;
  const self = {
    hosts: [...LOOPBACK, settings.installed?.name],
    ports: [postmaster.port, postmaster.usualPort, doors.portOf(POSTGRES.name)],
  };
  for (const database of await redirectSubscriptions(postmaster, self)) {
    const hasLinks = await redirectServers(postmaster, database, self).catch((error) => {
      if (!isClosedDatabase(error)) throw error;
    });
    if (hasLinks) await warnOfTakenPort(postmaster, context);
  }
}

/** Returns the names of the databases, so that one connection at a time is enough. */
async function redirectSubscriptions(postmaster: Postmaster, self: Self): Promise<string[]> {
  await using admin = await postmaster.administer();
  for (
    const { oid, text } of (await admin.query<{ oid: string; text: string }>(SUBSCRIPTIONS)).rows
  ) {
    const changed = /^postgres(?:ql)?:/.test(text)
      ? undefined
      : redirect(text.match(OPTION) ?? [], self);
    if (changed === undefined) continue;
    await admin.query("UPDATE pg_subscription SET subconninfo = $2 WHERE oid::text = $1", [
      oid,
      changed.join(" "),
    ]);
  }
  return (await admin.query<{ name: string }>(DATABASES)).rows.map(({ name }) => name);
}
