/** `initScripts`, as `docker-entrypoint.sh` of the official image runs them, and `init`. */
import { existsSync, readdirSync, statSync } from "node:fs";
import { basename, dirname, join, posix, resolve } from "node:path";
import { quote } from "../../../orm/internal.ts";
import { readScripts } from "../../stack/first_start.ts";
import { InitContainer, needsShell } from "./_init_container.ts";
import { throughMounts } from "./_mounts.ts";
import type { InitTarget } from "./_init_target.ts";
import { runPsql, type ScriptOutput } from "./_psql.ts";
import { asUser, runScript, ScriptError } from "./_script.ts";
import { loginOf, type OwnerSettings, type PostgresSettings } from "./definition.ts";

const SCRIPT = /\.(?:sh|sql(?:\.(?:gz|xz|zst))?)$/;
/** A path in the folder that the image runs, whose working directory is the root. */
const IN_CONTAINER = /^(?:\.?\/)?docker-entrypoint-initdb\.d\/(.+)$/;

/** A file that is named itself is SQL, unless it ends in `.sh`. */
async function filesOf(target: InitTarget, path: string, output: ScriptOutput): Promise<string[]> {
  if (!existsSync(path)) throw new ScriptError(path, "there is no such file or folder");
  if (!statSync(path).isDirectory()) return [path];
  const names = readdirSync(path).filter((name) => !name.startsWith("."));
  for (const name of names) {
    if (!SCRIPT.test(name)) output.print(`Ignoring ${join(path, name)}`);
  }
  const scripts = await target.sortNames(names.filter((name) => SCRIPT.test(name)));
  return scripts.map((name) => join(path, name));
}

function locate(
  { initScripts, initMounts = {} }: PostgresSettings,
  path: string,
  from: string,
): string {
  const mounted = throughMounts(initMounts, posix.resolve("/", path));
  if (mounted !== undefined && existsSync(mounted)) return mounted;

  const roots = initScripts as readonly string[];
  const name = IN_CONTAINER.exec(path)?.[1];
  if (name === undefined) return resolve(dirname(from), path);
  const places = roots.map((root) => basename(root) === name ? root : join(root, name));
  return places.find((place) => existsSync(place)) ?? join(dirname(from), name);
}

/** Creates the role of a `user` who is not the superuser, and gives it its database. */
function createOwner(target: InitTarget, settings: PostgresSettings): Promise<void> {
  const { user, password, database } = loginOf(settings);
  const sql = `CREATE ROLE ${quote(user)} CREATEDB LOGIN PASSWORD '${
    password.replaceAll("'", "''")
  }';
    ALTER DATABASE ${quote(database)} OWNER TO ${quote(user)};
    ALTER SCHEMA public OWNER TO ${quote(user)};`;
  return runScript(target, database, `the role ${user}`, sql);
}

/**
 * Runs the scripts of the settings, whose paths are absolute. Their databases must exist.
 *
 * @throws {ScriptError} At the first that fails, or before any has run if one needs a shell in vain.
 */
export async function runInitScriptsOn(
  target: InitTarget,
  settings: PostgresSettings & OwnerSettings,
  output: ScriptOutput,
): Promise<void> {
  const roots = settings.initScripts as readonly string[] | undefined ?? [];
  const { user, database } = loginOf(settings);
  const files = (await Promise.all(roots.map((path) => filesOf(target, path, output)))).flat();
  const container = new InitContainer(target, settings);
  for (const path of files.filter((path) => path.endsWith(".sh") && !settings.allowShell)) {
    const problem = container.findUnsupported(path);
    if (problem !== undefined) throw new ScriptError(path, needsShell(problem));
  }

  if (settings.superuser !== undefined) await createOwner(target, settings);
  for (const path of files) {
    output.print(`Running ${path}`);
    if (path.endsWith(".sh")) {
      const text = await container.runShellScript(path, output.warn).catch((error) => {
        throw new ScriptError(path, error);
      });
      if (text !== "") output.print(text);
    } else {
      await runPsql(path, {
        ...output,
        container,
        login: { user: settings.initUser ?? user, dbname: database },
        locate: (name, from) => locate(settings, name, from),
      });
    }
  }

  // The image restarts its server here, which applies ALTER SYSTEM.
  await target.reload();
  for (const { path, text } of readScripts(settings.init ?? [], ".sql")) {
    await runScript(asUser(target, settings), database, path, text);
  }
}
