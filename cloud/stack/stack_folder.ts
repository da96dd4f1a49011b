/** Where a stack's files are, seen from any folder of its project. */
import { existsSync, readdirSync, readFileSync, statSync } from "node:fs";
import { basename, dirname, join, relative, resolve } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { replaceSharedContents } from "../../_internal/disk/replace_contents.ts";
import { shellWord } from "./shell_word.ts";
import { userProjectsFolder } from "./user_folder.ts";

/** The folder beside a Compose file that stands in for the user's data folder. */
export const PROJECTS_FOLDER = ".groundwork";
export const LOCK_FILE = "stack.lock";
export const LOG_FILE = "stack.log";
/** Holds the forks of a running `start`. */
export const FORKS_FOLDER = ".forks";
const DATA_FOLDER = "data";
/** The folder of `start` where `data` is somebody else's. No project's name begins with `_`. */
export const SPARE_DATA_FOLDER = "_data";
const IGNORE_FILE = ".gitignore";
const IGNORE_ALL = "*\n";
const CONFIG_FILES = ["groundwork.yaml", "groundwork.yml"];

/** Makes a private folder that git ignores, unless there is one. */
export function makeIgnoredFolder(path: string): void {
  if (existsSync(path)) return;
  if (basename(dirname(path)) === PROJECTS_FOLDER) makeIgnoredFolder(dirname(path));
  makePrivateFolder(path);
  ignoreFolder(path);
}

/** Has git ignore all of a folder. Several commands may do so at once, before any has its lock. */
export function ignoreFolder(path: string): void {
  replaceSharedContents(join(path, IGNORE_FILE), IGNORE_ALL);
}

export function hasIgnoreFile(folder: string): boolean {
  const path = join(folder, IGNORE_FILE);
  return existsSync(path) && readFileSync(path, "utf8") === IGNORE_ALL;
}

/** Whether a stack's folder is that of a Compose project. */
export function isProjectFolder(dataDir: string): boolean {
  const path = resolve(dataDir);
  if (dirname(path) === userProjectsFolder()) return true;
  return basename(dirname(path)) === PROJECTS_FOLDER && basename(path) !== SPARE_DATA_FOLDER;
}

/** Returns the first of some paths that exists in the current folder, or else in the nearest one above it. */
export function findUpwards(names: readonly string[]): string | undefined {
  for (let folder = resolve(".");; folder = dirname(folder)) {
    const path = names.map((name) => join(folder, name)).find((path) => existsSync(path));
    if (path !== undefined) return relative(".", path);
    if (folder === dirname(folder)) return undefined;
  }
}

/** Returns the named configuration file, or the nearest. A folder with a stack of its own uses none from above. */
export function findConfigFile(named?: string): string | undefined {
  if (named !== undefined) return named;
  const path = findUpwards(CONFIG_FILES);
  const hasOwnStack = [DATA_FOLDER, join(PROJECTS_FOLDER, SPARE_DATA_FOLDER)]
    .some((folder) => existsSync(join(folder, LOCK_FILE)));
  const isForeign = dirname(path ?? ".") !== "." && hasOwnStack;
  return isForeign ? undefined : path;
}

/** A stack that a program has composed leaves no lock file, but its stores have inventories. */
function holdsStack(folder: string): boolean {
  const hasInventory = (name: string) => existsSync(join(folder, name, "INVENTORY"));
  return existsSync(join(folder, LOCK_FILE)) || readdirSync(folder).some(hasInventory);
}

/**
 * Returns the data folder of a `start` without `--data`: `data` beside the configuration file, or else here.
 * If somebody else has files in that, it is one in `.groundwork`.
 */
export function defaultDataDir(): string {
  const parent = dirname(findConfigFile() ?? ".");
  const usual = join(parent, DATA_FOLDER);
  const spare = join(parent, PROJECTS_FOLDER, SPARE_DATA_FOLDER);
  const found = statSync(usual, { throwIfNoEntry: false });
  if (existsSync(join(usual, LOCK_FILE))) return usual;
  if (existsSync(spare) || found?.isDirectory() === false) return spare;
  const isFree = found === undefined || readdirSync(usual).every((name) => name === "lost+found");
  return isFree || holdsStack(usual) ? usual : spare;
}

/** Returns the sentence for a default data folder that is not `data`, at its first use. */
export function explainDataDir(dataDir: string): string | undefined {
  if (basename(dataDir) !== SPARE_DATA_FOLDER || existsSync(dataDir)) return undefined;
  if (dataDir !== defaultDataDir()) return undefined;
  const usual = join(dataDir, "..", "..", DATA_FOLDER);
  return `${usual} has files that groundwork has not written, so the data goes to ${dataDir}.`;
}

/** Returns the `undo` for the stack on a folder, which can be pasted. */
export function undoLineFor(dataDir: string): string {
  if (isProjectFolder(dataDir)) return commandLine(`undo --project-name ${basename(dataDir)}`);
  // Even the default folder is named, since a Compose project may be beside it.
  return commandLine(`undo --data ${shellWord(dataDir)}`);
}
