/** The configuration files in `$PGDATA` as init scripts find them, and the effect of changes to them. */
import type { Engine } from "../../../servers/postgres/mod.ts";
import { quote } from "../../../orm/internal.ts";
import { isInclude, parseConfig } from "./_config_file.ts";
import { checkSettings } from "./_image_settings.ts";
import type { ServerFiles } from "./_init_target.ts";

const LOGIN_FILE = "pg_hba.conf";
/** The second overrides the first. */
const SETTINGS_FILES = ["postgresql.conf", "postgresql.auto.conf"];
/** The image's last rule matches every client, so only a rule for replication can follow it with effect. */
const LOGIN_RULES = "local all all trust\nhost all all all scram-sha-256\n";
/** The settings that `initdb` writes out. All others are comments, which scripts edit with `sed`. */
const WRITTEN_OUT =
  /^(?:max_connections|shared_buffers|(?:max|min)_wal_size|datestyle|(?:log_)?timezone|default_text_search_config)$/;
const SETTINGS =
  `SELECT lower(name) AS name, current_setting(name) AS value, vartype = 'string' AS "isText"
  FROM pg_settings WHERE context <> 'internal' ORDER BY 1`;
const VERSION = "SELECT current_setting('server_version_num')::int / 10000 AS version";
/** These are read before the server starts. */
const FILE_SETTING = /^(?:port|data_directory|hba_file)$/;
/** In SQL, each item of these is a value of its own. */
const NAME_LIST = /^(?:search_path|temp_tablespaces|\w+_preload_libraries)$/;

function literal(text: string): string {
  return `'${text.replaceAll("'", "''")}'`;
}

function valuesOf(name: string, value: string): string {
  const items = NAME_LIST.test(name)
    ? value.split(",").map((item) => item.trim().replace(/^"(.*)"$/, "$1"))
    : [value];
  return items.map(literal).join(", ");
}

export async function readServerFiles(engine: Engine): Promise<ServerFiles> {
  const { rows } = await engine.query<{ name: string; value: string; isText: boolean }>(SETTINGS);
  const lines = rows.map(({ name, value, isText }) => {
    const written = isText || !/^[\w.-]+$/.test(value) ? literal(value) : value;
    return `${WRITTEN_OUT.test(name) ? "" : "#"}${name} = ${written}\n`;
  });
  return {
    "postgresql.conf": lines.join(""),
    "postgresql.auto.conf": "",
    [LOGIN_FILE]: LOGIN_RULES,
  };
}

function settingsIn(files: ServerFiles): Map<string, string> {
  return new Map(SETTINGS_FILES.flatMap((name) =>
    parseConfig(files[name]!, () => {
      throw new Error(`it has written a line to ${name} that is not name = value`);
    })
  ));
}

/**
 * Stores the settings that a script has changed, as `ALTER SYSTEM` does.
 *
 * @throws {Error} For a change that cannot take effect.
 */
export async function applyServerFiles(
  engine: Engine,
  before: ServerFiles,
  after: ServerFiles,
  warn: (line: string) => void,
): Promise<void> {
  const fail = (reason: string): never => {
    throw new Error(reason);
  };
  if (!after[LOGIN_FILE]!.startsWith(LOGIN_RULES)) {
    fail(`it rewrites ${LOGIN_FILE}, which is not supported; mount the finished file instead`);
  }

  const old = settingsIn(before);
  const changed = [...settingsIn(after)].filter(([name, value]) => old.get(name) !== value);
  if (changed.length === 0) return;
  const refuse = (what: string) => fail(`${what} in postgresql.conf is not supported`);
  for (const [name] of changed) if (isInclude(name) || FILE_SETTING.test(name)) refuse(name);

  const { version } = (await engine.query<{ version: number }>(VERSION)).rows[0]!;
  const notes = new Set<string>();
  const ignore = (name: string) => notes.add(`the setting ${name} has no effect`);
  const taken = checkSettings(
    { notes, ignore, refuse, fail },
    Object.fromEntries(changed),
    version,
  );
  for (const [name, value] of Object.entries(taken)) {
    await engine.query(
      `ALTER SYSTEM SET ${name.split(".").map(quote).join(".")} = ${valuesOf(name, value)}`,
    );
  }
  notes.forEach((note) => warn(note));
}
