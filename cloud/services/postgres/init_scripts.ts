/** The init scripts of our engine, and the ORM's migrations. */
import type { Socket } from "node:net";
import { NodeStream } from "../../../_internal/net/byte_stream.ts";
import { isWindows } from "../../../_internal/platform.ts";
import { prepareAdmission } from "../../../servers/postgres/internal.ts";
import { type Engine, EngineServer } from "../../../servers/postgres/mod.ts";
import { noteRefusal } from "../../drivers/refusals.ts";
import { loginOf, POSTGRES, type PostgresSettings } from "./definition.ts";
import type { InitTarget } from "./_init_target.ts";
import { migrateWithOrm } from "./_orm_migrations.ts";
import type { ScriptOutput } from "./_psql.ts";
import { runInitScriptsOn } from "./_run_init_scripts.ts";
import { applyServerFiles, readServerFiles } from "./_server_files.ts";

/** As in the image, the Unix socket needs no password. Only this user can enter its folder. */
const SHELL_RULES = "local all all trust\nhost all all all scram-sha-256";
const SORT = 'SELECT name FROM unnest($1::text[]) AS name ORDER BY name COLLATE "en_US.utf8"';

function targetOf(engine: Engine, settings: PostgresSettings): InitTarget {
  const { password } = loginOf(settings);
  const secret = crypto.randomUUID();
  const door = prepareAdmission({
    hba: "local all all scram-sha-256",
    password,
    localSecret: secret,
    onRefusal: (message) => noteRefusal(POSTGRES, message),
  }).doorOf(engine);

  return {
    secret,
    connect: () => new NodeStream(door.socket() as Socket),
    session: (options) => engine.session(options),
    async sortNames(names) {
      const { rows } = await engine.query<{ name: string }>(SORT, [names]);
      return rows.map(({ name }) => name);
    },
    readFiles: () => readServerFiles(engine),
    applyFiles: (before, after, warn) => applyServerFiles(engine, before, after, warn),
    reload: async () => void await engine.query("SELECT pg_reload_conf()"),
    async serveShell(folder) {
      const socket = isWindows() ? undefined : { socketDirectory: folder };
      const server = await EngineServer.start({ engine, password, hba: SHELL_RULES, ...socket });
      return {
        host: socket ? folder : server.hostname,
        port: server.port,
        [Symbol.asyncDispose]: () => server.close(),
      };
    },
  };
}

/** Runs the scripts of the settings on an engine, as {@linkcode runInitScriptsOn} does. */
export function runInitScripts(
  engine: Engine,
  settings: PostgresSettings,
  output: ScriptOutput,
): Promise<void> {
  return runInitScriptsOn(targetOf(engine, settings), settings, output);
}

/** Applies a folder of the ORM's to an engine. */
export function runOrmMigrations(
  engine: Engine,
  settings: PostgresSettings,
  folder: string,
): Promise<void> {
  return migrateWithOrm(targetOf(engine, settings), settings, folder);
}
