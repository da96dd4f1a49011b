/** What the settings mean for an engine, in a stack and in tests. */
import type { Engine, EngineOptions } from "../../../servers/postgres/mod.ts";
import { quote } from "../../../orm/internal.ts";
import { DEFAULT_NAME, loginOf, type PostgresSettings, superuserOf } from "./definition.ts";

/** PostgreSQL would cut a longer name, which then is never found. */
const MAX_NAME_BYTES = 63;

/** Returns the engine's options. As after `initdb`, its first database is always `postgres`. */
export function engineOptionsOf(given: PostgresSettings): EngineOptions {
  const { user, version, locale, ctype, timeZone, settings, readableFolders } = given;
  return {
    database: DEFAULT_NAME,
    ...user !== undefined && { user: superuserOf(given) },
    ...version !== undefined && { version },
    ...locale !== undefined && { locale },
    ...ctype !== undefined && { ctype },
    ...readableFolders !== undefined && { readableFolders },
    settings: { ...timeZone !== undefined && { timezone: timeZone }, ...settings },
  };
}

/** Returns the databases that take connections. */
export async function listDatabases(engine: Engine): Promise<string[]> {
  await using session = engine.session();
  const { rows } = await session.query<{ datname: string }>(
    "SELECT datname FROM pg_database WHERE datallowconn AND NOT datistemplate ORDER BY oid",
  );
  return rows.map(({ datname }) => datname);
}

/** Creates those of the settings' databases that do not exist. */
export async function createDatabases(engine: Engine, settings: PostgresSettings): Promise<void> {
  const names = new Set([loginOf(settings).database, ...settings.databases ?? []]);
  names.delete(DEFAULT_NAME);
  if (names.size === 0) return;
  await using session = engine.session();
  for (const name of names) {
    if (name === "" || new TextEncoder().encode(name).length > MAX_NAME_BYTES) {
      throw new Error(`the database name "${name}" must have 1 to ${MAX_NAME_BYTES} bytes`);
    }
    await session.query(`CREATE DATABASE ${quote(name)}`).catch((error) => {
      if (error.code !== "42P04") throw error;
    });
  }
}
