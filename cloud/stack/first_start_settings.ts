/**
 * The settings that an image applies only to an empty data folder, such as its login and its locale. They are kept
 * beside the server's own folder in `ID.first-start.json`: `{ "version": 1, "settings": { NAME: VALUE, … } }`.
 * Data without that file takes the settings of its next start, so whatever moves or copies the folder takes the
 * file along.
 */
import { existsSync, readFileSync, rmSync } from "node:fs";
import { dirname } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import type { Settings } from "./definition.ts";
import { readSaved } from "./read_saved.ts";

const VERSION = 1;

/** Returns the path of the file that belongs to a server's folder. */
export function firstStartFileOf(folder: string): string {
  return `${folder}.first-start.json`;
}

/** Records the named settings as those of a folder's first start. */
export function saveFirstStart(folder: string, settings: Settings, names: readonly string[]): void {
  const fixed = Object.fromEntries(names.map((name) => [name, settings[name]]));
  replaceContents(firstStartFileOf(folder), JSON.stringify({ version: VERSION, settings: fixed }));
}

/**
 * Returns some settings, with the named ones as a folder's data has fixed them. Returns undefined if it has not.
 *
 * @throws {Error} If the file cannot be read.
 */
export function withFirstStart(
  folder: string,
  settings: Settings,
  names: readonly string[],
): Settings | undefined {
  const path = firstStartFileOf(folder);
  if (!existsSync(folder) || !existsSync(path)) return undefined;

  const fixed = readSaved<{ settings?: Settings }>(path, VERSION)?.settings;
  if (fixed === undefined) {
    throw new Error(
      `${path} is damaged or of a later version; remove it, and the login of the Compose file counts`,
    );
  }
  const others = Object.entries(settings).filter(([name]) => !names.includes(name));
  return { ...Object.fromEntries(others), ...fixed };
}

/**
 * Returns the warning for data that comes without its file, and so takes that of the data in a folder.
 *
 * @param description A noun phrase for the data that comes.
 */
export function describeUnknownLogin(description: string, folder: string): string {
  const up = commandLine("up --detach --force-recreate");
  return `The bin has not kept the login and locale of ${description}, so it takes those of ` +
    "the data that it replaces. If they differ, put its own into the Compose file, " +
    `delete ${firstStartFileOf(folder)} and run "${up}"`;
}

/** Removes the file of a folder whose data has left. */
export function forgetFirstStart(folder: string): void {
  rmSync(firstStartFileOf(folder), { force: true });
}

/** Gives a path the file of a folder, or none if that has none. It comes before the data, which is then never without. */
export function copyFirstStart(from: string, to: string): void {
  if (!existsSync(firstStartFileOf(from))) return forgetFirstStart(to);
  makePrivateFolder(dirname(to));
  replaceContents(firstStartFileOf(to), readFileSync(firstStartFileOf(from)));
}
