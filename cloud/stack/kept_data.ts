/**
 * Data that has left its place and can go back: the format of the bin, and of data that is set aside. Each piece
 * has a folder whose name no other piece has, with:
 *
 * - `data`: the file or the folder, unless the stamp says that there is none;
 * - `data.first-start.json`, if the data is a server's folder that has such a file;
 * - a note: `{ "version": 2, "description": TEXT, "from": PATH, "users": [Checkout, …], "mount": MountMarks,
 *   "stamp": Stamp }`. A relative path starts in the store. The last two may be missing.
 *
 * Version 1 has no `data.first-start.json`, and its stamps do not name their commands.
 */
import { existsSync, mkdirSync } from "node:fs";
import { isAbsolute, join, relative, resolve, sep } from "node:path";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { replaceContents } from "../../_internal/disk/replace_contents.ts";
import { systemClock } from "../../_internal/time.ts";
import type { Checkout } from "./checkout.ts";
import { copyFirstStart, firstStartFileOf, forgetFirstStart } from "./first_start_settings.ts";
import { moveTree, removeTree } from "./move_tree.ts";
import { dataEntriesOf } from "./place_info.ts";
import { readSaved } from "./read_saved.ts";

const DATA_ENTRY = "data";
const VERSION = 2;

/** A folder of kept data. */
export interface Shelf {
  /** The store, or the data folder of `start`. */
  readonly root: string;
  readonly folder: string;
  /** The name of each piece's note. */
  readonly noteFile: string;
}

/** Says when some data left its place, and at which command. */
export interface Stamp {
  /** The same for all that one command has removed. `undo` passes over data without it. */
  readonly command?: string | undefined;
  /** The words of that command, such as `down --volumes`. */
  readonly title?: string | undefined;
  /** The command that it has undone, if it is an `undo`. */
  readonly reverses?: string | undefined;
  readonly project?: string | undefined;
  /** The checkout that the command came from, if that is known. */
  readonly checkout?: Checkout | undefined;
  /** Counts up within a store, whatever the clock does. */
  readonly sequence: number;
  readonly timeMs: number;
  readonly sizeBytes: number;
  /** Whether there is no data: the command has filled a free path, and `undo` frees it again. */
  readonly isVacancy?: boolean;
  /** Whether the data is deleted for good. Its note keeps `undo` from taking an older command for the latest. */
  readonly isPurged?: boolean;
  /** When it left the bin, and whether that was for its age. */
  readonly purgedMs?: number;
  readonly hasExpired?: boolean;
  /** Present if the command keeps what it replaces by itself: the command that reverses it. */
  readonly remedy?: string;
}

/** A mounted folder, with the identities that it and its parent keep when they are renamed. */
export interface MountMarks {
  readonly path: string;
  readonly identity: string | undefined;
  readonly parentIdentity: string | undefined;
}

/** Data in its place. */
export interface LiveData {
  /** The store that is to keep it. */
  readonly root: string;
  readonly path: string;
  /** The beginning of its name. */
  readonly stem: string;
  /** A noun phrase, such as "the data of db". */
  readonly description: string;
  /** The checkouts that have used it. */
  readonly users: readonly Checkout[];
  /** The mounted folder that it is in, by whose identity it can follow a checkout that moves. */
  readonly mount?: MountMarks | undefined;
}

interface Note extends Pick<LiveData, "description" | "users" | "mount"> {
  readonly version: number;
  readonly from: string;
  readonly stamp?: Stamp | undefined;
}

/** Data that is in the bin, or set aside. */
export interface KeptData extends Omit<Note, "from" | "version"> {
  readonly name: string;
  /** The folder that has it, and nothing else. */
  readonly folder: string;
  /** The file or folder that goes back. */
  readonly path: string;
  /** Where it goes back to, if that is known. */
  readonly from: string | undefined;
  /** Whether its note has version 1, so that the settings of its first start have stayed behind. */
  readonly lacksFirstStart?: boolean;
}

/** Whether a piece is more than its note. */
export function hasData({ stamp }: Pick<KeptData, "stamp">): boolean {
  return !stamp?.isVacancy && !stamp?.isPurged;
}

/** Whether a piece has left the settings of its first start at a path, where other data has since replaced them. */
export function hasLostLogin(piece: KeptData, path: string): boolean {
  if (!piece.lacksFirstStart || !hasData(piece)) return false;
  return existsSync(path) && existsSync(firstStartFileOf(path));
}

/** Whether a piece has come from a path, from above it or from below it. */
export function isFrom({ from }: KeptData, path: string): boolean {
  if (from === undefined) return false;
  const [origin, place] = [from + sep, resolve(path) + sep];
  return origin.startsWith(place) || place.startsWith(origin);
}

/** Returns a name that needs no quotes in a shell. */
export function plainWord(text: string): string {
  return text.replace(/[^\w.-]+/g, "-").replace(/^[.-]+/, "") || "data";
}

/** Returns a name without the time at its end. */
export function stemOf(name: string): string {
  return name.replace(/-\d{8}T\d{6}(?:-\d+)?$/, "");
}

function readNote(path: string): Note | undefined {
  return readSaved<Note>(path, VERSION) ?? readSaved<Note>(path, 1);
}

/** Makes a folder with a new name, also if another process does the same, and returns that name. */
function claimName(parent: string, stem: string, taken: readonly string[]): string {
  const time = new Date(systemClock.now()).toISOString().replace(/[-:]|\..*/g, "");
  makePrivateFolder(parent);
  for (let count = 1;; count++) {
    const name = `${plainWord(stem)}-${time}${count > 1 ? `-${count}` : ""}`;
    if (taken.includes(name)) continue;
    try {
      mkdirSync(join(parent, name));
      return name;
    } catch (error) {
      if ((error as { code?: string }).code !== "EEXIST") throw error;
    }
  }
}

/**
 * Moves data to a shelf, and returns the name that it has there.
 *
 * @param taken The names that other data of the store has.
 */
export function keep(
  { root, folder, noteFile }: Shelf,
  { path, stem, description, users, mount }: LiveData,
  stamp: Stamp,
  taken: readonly string[],
): string {
  const name = claimName(folder, stem, taken);
  const kept = join(folder, name, DATA_ENTRY);
  const way = relative(root, path);
  const from = way.startsWith("..") || isAbsolute(way) ? resolve(path) : way;

  try {
    // The note comes first, so that no crash leaves data without its way back.
    const note = { version: VERSION, description, from, users, mount, stamp };
    replaceContents(join(folder, name, noteFile), JSON.stringify(note));
    if (!hasData({ stamp })) return name;
    copyFirstStart(path, kept);
    moveTree(path, kept);
  } catch (error) {
    if (!existsSync(kept)) removeTree(join(folder, name));
    throw error;
  }
  forgetFirstStart(path);
  return name;
}

/** Returns the pieces on a shelf, without those that a crash has left empty. */
export function listKept({ root, folder: parent, noteFile }: Shelf): KeptData[] {
  return dataEntriesOf(parent).flatMap((name): KeptData[] => {
    const folder = join(parent, name);
    const path = join(folder, DATA_ENTRY);
    const note = readNote(join(folder, noteFile));
    if (!existsSync(path) && hasData(note ?? {})) return [];

    if (note === undefined) {
      const description = `the data in ${path}`;
      return [{ name, folder, path, description, from: undefined, users: [] }];
    }
    const { version, from, ...rest } = note;
    const lacksFirstStart = version === 1;
    return [{ ...rest, name, folder, path, from: resolve(root, from), lacksFirstStart }];
  });
}

/** Notes that the data of a piece is deleted for good. `folder` is the piece's own. */
export function markPurged(folder: string, { noteFile }: Shelf, hasExpired: boolean): void {
  const path = join(folder, noteFile);
  const note = readNote(path);
  if (note?.stamp === undefined) return;

  const purgedMs = systemClock.now();
  const stamp = { ...note.stamp, sizeBytes: 0, isPurged: true, purgedMs, hasExpired };
  replaceContents(path, JSON.stringify({ ...note, stamp }));
}

/** Has the note of a piece lead to a project's new name. `folder` is the piece's own. */
export function renameProjectIn(
  folder: string,
  { noteFile }: Shelf,
  name: string,
  newName: string,
): void {
  const path = join(folder, noteFile);
  const note = readNote(path);
  if (note === undefined) return;

  const [first, ...rest] = note.from.split(/[\\/]/);
  const from = first === name ? join(newName, ...rest) : note.from;
  const stamp = note.stamp?.project === name ? { ...note.stamp, project: newName } : note.stamp;
  replaceContents(path, JSON.stringify({ ...note, from, stamp }));
}
