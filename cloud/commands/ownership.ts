/** Takes away the data of a service of `start`, whose folder may also hold somebody else's files. */
import { existsSync, readdirSync, statSync } from "node:fs";
import { join, resolve } from "node:path";
import { printable } from "../../_internal/cli/command_line.ts";
import { INVENTORY_FILE } from "../../_internal/disk/inventory.ts";
import { isWindows } from "../../_internal/platform.ts";
import { findServiceById } from "../services/catalog.ts";
import { isEntryOf } from "../stack/defined_service.ts";
import { checkRoomFor, type Command, deleteExempt, discard } from "../stack/deletion_gate.ts";
import { moveTree } from "../stack/move_tree.ts";
import { hasIgnoreFile, LOCK_FILE } from "../stack/stack_folder.ts";

/** The inventory of a replicated store is in the folders of its nodes. */
const INVENTORY_DEPTH = 3;
const SHOWN_NAMES = 3;
/** Ends the name of the folder in which a service's own entries go to the bin and back, if its folder has others. */
export const GATHERED_SUFFIX = ".own";

/** The result of {@linkcode clearService}. */
export interface Cleared {
  readonly hadData: boolean;
  /** Sentences about the files that it has left. */
  readonly notes: readonly string[];
}

function isPrivate(path: string): boolean {
  return isWindows() || (statSync(path).mode & 0o077) === 0;
}

/** A stack makes private folders, in a data folder that it has made or after it has taken its lock. */
function isMadeByStack(dataDir: string, folder: string): boolean {
  if (!isPrivate(folder)) return false;
  if (isPrivate(dataDir) && hasIgnoreFile(dataDir)) return true;
  return statSync(folder).birthtimeMs >= statSync(join(dataDir, LOCK_FILE)).birthtimeMs;
}

function hasInventory(folder: string, depth: number): boolean {
  if (existsSync(join(folder, INVENTORY_FILE))) return true;
  return depth > 0 && readdirSync(folder, { withFileTypes: true })
    .some((entry) => entry.isDirectory() && hasInventory(join(folder, entry.name), depth - 1));
}

/** Returns the entries of a service's folder that the service has written. */
function ownEntries(dataDir: string, id: string): string[] {
  const folder = join(dataDir, id);
  const definition = findServiceById(id)!;
  const isOurs = isMadeByStack(dataDir, folder);
  if (definition.backup!.entries === undefined) return isOurs ? readdirSync(folder) : [];
  // The incumbent's own files have the same names.
  if (!isOurs && !hasInventory(folder, INVENTORY_DEPTH)) return [];

  return readdirSync(folder).filter((name) =>
    isEntryOf(definition, name) || existsSync(join(folder, name, INVENTORY_FILE))
  );
}

/** The inventory stays longest: until it goes, it shows that the rest is ours, and that a part of it is missing. */
function withInventoryLast(names: readonly string[]): string[] {
  const rank = (name: string) => name === INVENTORY_FILE ? 1 : 0;
  return names.toSorted((a, b) => rank(a) - rank(b));
}

function isFolder(path: string): boolean {
  return statSync(path, { throwIfNoEntry: false })?.isDirectory() ?? false;
}

/** Moves what a service, which is stopped, has written into a folder beside its own. */
export function gatherOwnEntries(dataDir: string, id: string): void {
  const folder = join(dataDir, id);
  for (const name of isFolder(folder) ? withInventoryLast(ownEntries(dataDir, id)) : []) {
    moveTree(join(folder, name), join(folder + GATHERED_SUFFIX, name));
  }
}

/** Reverses {@linkcode gatherOwnEntries}. */
export function scatterOwnEntries(dataDir: string, id: string): void {
  const gathered = join(dataDir, id + GATHERED_SUFFIX);
  for (const name of withInventoryLast(readdirSync(gathered)).reverse()) {
    moveTree(join(gathered, name), join(dataDir, id, name));
  }
  deleteExempt(gathered);
}

/** @throws {Error} If there is no room to keep the data of some services, unless the command purges. */
export function checkRoomToClear(dataDir: string, ids: readonly string[], command: Command): void {
  const departures = ids.map((id) => (
    { path: resolve(dataDir, id), description: `the data of ${findServiceById(id)!.name}` }
  ));
  checkRoomFor(resolve(dataDir), command, departures);
}

/** Takes away what a service, which is stopped, has written. Its folder goes too, unless that has other files. */
export function clearService(dataDir: string, id: string, command: Command): Cleared {
  const root = resolve(dataDir);
  const folder = join(dataDir, id);
  if (!isFolder(folder)) return { hadData: false, notes: [] };
  const own = ownEntries(dataDir, id);
  const others = readdirSync(folder).filter((name) => !own.includes(name)).sort();

  const { name: stem } = findServiceById(id)!;
  const notes: string[] = [];
  const takeAway = (path: string): void => {
    const data = { root, path: resolve(path), stem, description: `the data of ${stem}`, users: [] };
    discard(data, "named", (line) => notes.push(line), command);
  };
  if (others.length === 0) {
    takeAway(folder);
    return { hadData: true, notes };
  }

  // A crash may have left one.
  takeAway(folder + GATHERED_SUFFIX);
  // A purge needs no room, even if the folder is a disk of its own.
  if (command.purges === "all") {
    for (const name of withInventoryLast(own)) takeAway(join(folder, name));
  } else gatherOwnEntries(dataDir, id);
  takeAway(folder + GATHERED_SUFFIX);

  const more = others.length > SHOWN_NAMES ? ` and ${others.length - SHOWN_NAMES} more` : "";
  notes.push(
    `Kept ${printable(others.slice(0, SHOWN_NAMES).join(", "))}${more} in ${folder}, ` +
      "which groundwork may not have written. Init scripts run only in an empty folder.",
  );
  return { hadData: own.length > 0, notes };
}
