/**
 * `ALTER SYSTEM` takes effect at a reload or a restart, and a fork must be neither. So a copy's file ends with the
 * values that are in effect, and loses those lines once a server has started on it.
 */
import { appendFileSync, readFileSync, truncateSync } from "node:fs";
import { join } from "node:path";
import type { PostgresConnection } from "../../orm/postgres/mod.ts";

const FILE = "postgresql.auto.conf";
const HEADING = "\n# In effect in the original\n";
/** Any other source hides the server's own value from this session. */
const IN_EFFECT = `SELECT name, setting FROM pg_settings
  WHERE source IN ('default', 'configuration file') AND (sourcefile LIKE '%${FILE}'
    OR lower(name) IN (SELECT lower(name) FROM pg_file_settings WHERE sourcefile LIKE '%${FILE}'))`;

export async function pinSettings(admin: PostgresConnection, copy: string): Promise<void> {
  const { rows } = await admin.query<{ name: string; setting: string }>(IN_EFFECT);
  const lines = rows.map(({ name, setting }) =>
    `${name} = '${setting.replace(/['\\]/g, "$&$&")}'\n`
  );
  if (lines.length > 0) appendFileSync(join(copy, FILE), HEADING + lines.join(""));
}

export function unpinSettings(folder: string): void {
  const path = join(folder, FILE);
  const start = readFileSync(path).indexOf(HEADING);
  if (start >= 0) truncateSync(path, start);
}
