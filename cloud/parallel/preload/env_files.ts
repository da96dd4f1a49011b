/** An env file sets only the variables that are unset, so it matters which ones a process has. */
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import util from "node:util";
import { restart } from "./restart.ts";
import { SERVICES_VARIABLE, VARIABLES_FILE, withPreload } from "./variables.ts";

const { process } = globalThis;

/** The packages whose programs read such a file, and then start a command. */
const LOADERS = ["dotenv-cli", "@dotenvx/dotenvx", "env-cmd"];
const OPTION = /^--env-file(?:-if-exists)?(?:=(?<path>.*))?$/;

/** Returns the `NODE_OPTIONS` of the last file of `--env-file` that has them. */
function readNodeOptions(): string | undefined {
  const { execArgv } = process;
  const paths = execArgv.flatMap((word, index) => {
    const match = OPTION.exec(word);
    return match === null ? [] : match.groups!["path"] ?? execArgv[index + 1]!;
  });

  // The function came with Node.js 20.12.
  const variables = paths.filter(existsSync).map((path) =>
    util.parseEnv?.(readFileSync(path, "utf8"))
  );
  return Object.assign({}, ...variables).NODE_OPTIONS;
}

/**
 * Applies a file's `NODE_OPTIONS`, which would be unset without the preload.
 *
 * @param packageName That of this process's program.
 */
export function honourEnvFiles(nodeOption: string, packageName: string | undefined): void {
  if (process.env["NODE_OPTIONS"]?.trim() !== nodeOption) return;
  // Its children get the preload again.
  if (LOADERS.includes(packageName ?? "")) return void delete process.env["NODE_OPTIONS"];

  // A restart would lose the channel to the parent.
  const nodeOptions = process.send === undefined && readNodeOptions()?.trim();
  if (!nodeOptions) return;
  process.env["NODE_OPTIONS"] = withPreload(nodeOptions, nodeOption);
  throw restart(process.execArgv);
}

/** Gives a task of Turborepo the run's variables, which that drops unless they are declared. */
export function restoreTaskVariables(detoursPath: string): void {
  const { env } = process;
  const path = join(dirname(detoursPath), VARIABLES_FILE);
  if (!("TURBO_HASH" in env) || SERVICES_VARIABLE in env || !existsSync(path)) return;

  const variables: Record<string, string> = JSON.parse(readFileSync(path, "utf8"));
  for (const [name, value] of Object.entries(variables)) env[name] ??= value;
}
