/**
 * The settings of PostgreSQL that a migration may change only for itself. They decide where the
 * table of migrations is, who may write to it, and who owns what later migrations create.
 *
 * @module
 */
import { read } from "./schema_diff.ts";
import type { Dialect } from "../dialect.ts";
import type { DriverConnection } from "../driver.ts";

/** In the order of their restoration: a change of the session's user also resets its role. */
const SETTINGS = [
  { name: "session_authorization", mention: /\bSESSION[\s_]+AUTHORIZATION\b/i },
  {
    name: "role",
    mention: /SET\s+(?:\w+\s+)?"?ROLE\b|\(\s*'role'|\bSESSION[\s_]+AUTHORIZATION\b/i,
  },
  { name: "search_path", mention: /\bsearch_path\b|\bSET\s+SCHEMA\s+'/i },
];

/** The values of settings by their names. */
export type SessionSettings = ReadonlyMap<string, string>;

/** Reads the settings that a migration's text may change. */
export async function readSettings(
  dialect: Dialect,
  connection: DriverConnection,
  text: string,
): Promise<SessionSettings> {
  const settings = new Map<string, string>();
  for (const { name, mention } of dialect.name === "postgres" ? SETTINGS : []) {
    if (!mention.test(text)) continue;

    const [[value]] = await read(connection, "SELECT current_setting($1)", name) as [[string]];
    settings.set(name, value);
  }
  return settings;
}

/** Gives the session its settings back. */
export async function restoreSettings(
  connection: DriverConnection,
  settings: SessionSettings,
): Promise<void> {
  for (const [name, value] of settings) {
    if (connection.restoreSetting) await connection.restoreSetting(name, value);
    else await read(connection, "SELECT set_config($1, $2, false)", name, value);
  }
}

/** Restores the settings until the open transaction ends, when the migration's apply again. */
export async function restoreLocally(
  connection: DriverConnection,
  settings: SessionSettings,
): Promise<void> {
  for (const [name, value] of settings) {
    await read(connection, "SELECT set_config($1, $2, true)", name, value);
  }
}
