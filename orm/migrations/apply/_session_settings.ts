/**
 * A migration changes PostgreSQL's settings only for itself. Some decide where the table of
 * migrations is, who may write to it, and who owns what later migrations create. Behind a pooler,
 * any of them would stay in a session that other clients get.
 *
 * @module
 */
import { statementsOf } from "../_step.ts";
import { read } from "../schema_diff.ts";
import type { Dialect } from "../../dialect.ts";
import type { DriverConnection } from "../../driver.ts";

/** In the order of their restoration: a change of the session's user also resets its role. */
const SETTINGS = [
  { name: "session_authorization", mention: /\bSESSION[\s_]+AUTHORIZATION\b/i },
  {
    name: "role",
    mention: /SET\s+(?:\w+\s+)?"?ROLE\b|\(\s*'role'|\bSESSION[\s_]+AUTHORIZATION\b/i,
  },
  { name: "search_path", mention: /\bsearch_path\b|\bSET\s+SCHEMA\s+'/i },
];

const SET = /^SET\s+(?:SESSION\s+)?(?:"?(?<name>[\w.]+)"?\s*(?:=|TO\b)|TIME\s+ZONE\b)/i;
const SET_CONFIG = /^SELECT\s+(?:pg_catalog\.)?set_config\s*\(\s*'(?<name>[\w.]+)'/i;
const SETS_LOCALLY = /^(?:SET\s+LOCAL\b|SELECT\s[^]*\bset_config\b[^]*,\s*true\s*\))/i;
/** The settings that end with their transaction, or that cannot be read. */
const FLEETING = /^(?:transaction_(?!timeout)\w+|seed)$/;

/** The values of settings by their names; `null` for one that the session does not know yet. */
export type SessionSettings = ReadonlyMap<string, string | null>;

function changedSettings(text: string): Set<string> {
  const mentioned = SETTINGS.filter(({ mention }) => mention.test(text)).map(({ name }) => name);
  const assigned = statementsOf(text, "postgres").flatMap((statement) => {
    const match = SET.exec(statement) ?? SET_CONFIG.exec(statement);
    return match === null ? [] : match.groups!.name?.toLowerCase() ?? "timezone";
  });
  return new Set([...mentioned, ...assigned.filter((name) => !FLEETING.test(name))]);
}

async function readValues(connection: DriverConnection, text: string): Promise<SessionSettings> {
  const settings = new Map<string, string | null>();
  for (const name of changedSettings(text)) {
    const rows = await read(connection, "SELECT current_setting($1, true)", name);
    settings.set(name, rows[0]![0] as string | null);
  }
  return settings;
}

/** Reads the settings that a migration's text may change. */
export function readSettings(
  dialect: Dialect,
  connection: DriverConnection,
  text: string,
): Promise<SessionSettings> {
  return readValues(connection, dialect.name === "postgres" ? text : "");
}

/** Reads the settings that a commit would restore. Every migration turns `row_security` off. */
export function readLocalSettings(
  connection: DriverConnection,
  text: string,
): Promise<SessionSettings> {
  const locals = statementsOf(text, "postgres").filter((statement) => SETS_LOCALLY.test(statement));
  const plain = locals.map((statement) => statement.replace(/^SET\s+LOCAL\b/i, "SET"));
  return readValues(connection, [...plain, "SET row_security = off"].join("\n;"));
}

/** Gives the session its settings back. */
export async function restoreSettings(
  connection: DriverConnection,
  settings: SessionSettings,
): Promise<void> {
  for (const [name, value] of settings) {
    if (connection.restoreSetting && value !== null) await connection.restoreSetting(name, value);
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
