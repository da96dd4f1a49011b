/** The env files that a project's tests may load. */
import { existsSync, readdirSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import type { Variables } from "../compose/addresses.ts";
import { leniently } from "../compose_file/compose_error.ts";
import { Files } from "../compose_file/files.ts";
import { readEnvFile, VariableError } from "../compose_file/variables.ts";

const ENV_FILE = /^\.env(?:[.-].+)?$|.\.env$/;
/** Templates, and the files of other stages. */
const NOT_LOADED = /example|sample|template|dist|prod|staging|backup|\.bak$|\.old$/i;
/** Folders that have env files without being packages. */
const SETTINGS_FOLDER = /^(?:tests?|e2e|prisma|config|env)$/;
const FOREIGN_FOLDER = /^(?:\..*|node_modules|examples?|fixtures|templates?)$/;
const MAX_DEPTH = 2;
const MAX_FOLDERS = 500;

function entriesOf(folder: string) {
  try {
    return readdirSync(folder, { withFileTypes: true });
  } catch {
    // The tests cannot read it either.
    return [];
  }
}

/** Returns the paths of the project's own folders in a folder. */
export function subfoldersOf(folder: string): string[] {
  return entriesOf(folder).filter((entry) =>
    entry.isDirectory() && !FOREIGN_FOLDER.test(entry.name)
  )
    .map(({ name }) => join(folder, name));
}

/** Returns the folders above the current one in its repository. */
function foldersAbove(): string[] {
  const folders: string[] = [];
  for (let folder = resolve("."); !existsSync(join(folder, ".git")); folder = dirname(folder)) {
    if (folder === dirname(folder)) return [];
    folders.push(relative(".", dirname(folder)));
  }
  return folders;
}

/** Returns the packages of a workspace, and the usual folders of settings. */
function foldersBelow(): string[] {
  const isPackage = (folder: string) => existsSync(join(folder, "package.json"));
  const found: string[] = [];

  let level = isPackage(".") ? ["."] : [];
  for (let depth = 0; depth < MAX_DEPTH; depth++) {
    level = level.flatMap(subfoldersOf).slice(0, MAX_FOLDERS);
    found.push(...level);
  }
  return found.filter((folder) => SETTINGS_FOLDER.test(basename(folder)) || isPackage(folder));
}

/** Reads a line at a time, since loaders pass over a line that they do not understand. */
function readVariables(path: string): Variables {
  const text = leniently(() => new Files(".").readText(path)) ?? "";
  const variables = new Map<string, string>();

  for (const line of text.split("\n")) {
    try {
      readEnvFile(line.trim(), { get: () => undefined, onUnset() {} }, variables);
    } catch (error) {
      if (!(error instanceof VariableError)) throw error;
    }
  }
  return Object.fromEntries(variables);
}

/** Tells whether a path is named like an env file. */
export function isEnvFile(path: string): boolean {
  return ENV_FILE.test(basename(path));
}

/**
 * Returns the variables of the env files around the current folder, by the files' paths.
 *
 * @param named Files that count whatever their names and places are.
 */
export function readEnvFiles(named: readonly string[]): Map<string, Variables> {
  const found = [".", ...foldersAbove(), ...foldersBelow()].flatMap((folder) =>
    entriesOf(folder).filter(({ name }) => isEnvFile(name) && !NOT_LOADED.test(name))
      .map(({ name }) => join(folder, name))
  );
  return new Map([...found, ...named].map((path) => [path, readVariables(path)]));
}
