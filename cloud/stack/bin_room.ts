/** The room that kept data needs. A lack of it stops a command before it starts, and never deletes anything. */
import { existsSync, renameSync, statfsSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { format } from "@std/fmt/bytes";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { listBin } from "./bin.ts";
import { dataOptionOf } from "./bin_messages.ts";
import { sizeOfTree } from "./folder_size.ts";

/** The code of the error for data that cannot be kept, since a disk is too full. */
export const NO_ROOM = "no_room";

const GIB = 2 ** 30;
/** The room for the folder and the notes of one piece. */
const NOTE_BYTES = 16 * 2 ** 10;
/** The room that a copy into the store leaves, so that its servers can still write. */
const RESERVE_BYTES = 8 * 2 ** 20;
const LARGE_BIN_BYTES = 10 * GIB;
/** A disk is nearly full if its free room is below both. */
const LOW_FREE_BYTES = GIB;
const LOW_FREE_SHARE = 0.05;

/** A path whose data is to go to the bin, or to be set aside. */
export interface Departure {
  readonly path: string;
  /** A noun phrase. */
  readonly description: string;
  /** The kept data that is to take its place. The path may be free then. */
  readonly successor?: string;
}

/** Returns a size for a message. */
export function formatSize(sizeBytes: number): string {
  return format(sizeBytes, { binary: true, maximumFractionDigits: 1 });
}

function nearestExisting(path: string): string {
  return existsSync(path) || dirname(path) === path ? path : nearestExisting(dirname(path));
}

/** The room is endless if the system does not tell. */
function roomOn(folder: string): { freeBytes: number; totalBytes: number } {
  try {
    const { bavail, blocks, bsize } = statfsSync(folder);
    if (blocks > 0) return { freeBytes: bavail * bsize, totalBytes: blocks * bsize };
  } catch {
    // The work itself then finds out.
  }
  return { freeBytes: Infinity, totalBytes: Infinity };
}

/** Whether a move from one folder to another needs a copy. */
function areApart(a: string, b: string): boolean {
  if (statSync(a).dev !== statSync(b).dev) return true;

  // Two mounts of one disk have one device number. Linux compares them before it looks for the file.
  const missing = `.${crypto.randomUUID()}`;
  try {
    renameSync(join(a, missing), join(b, missing));
  } catch (error) {
    return (error as { code?: string }).code === "EXDEV";
  }
  return false;
}

function sizeOfBin(root: string): number {
  return listBin(root).reduce((sum, { stamp }) => sum + (stamp?.sizeBytes ?? 0), 0);
}

function advisePurge(root: string): string {
  return `"${commandLine(["volume purge", ...dataOptionOf(root)].join(" "))}"`;
}

/** Returns the error for data that cannot be kept in a store. */
export function noRoomFor(root: string, { path, description, successor }: Departure): Error {
  const what = `${description} (${formatSize(sizeOfTree(path))})`;
  const isCopy = areApart(nearestExisting(dirname(path)), nearestExisting(resolve(root)));
  const problem = successor === undefined
    ? `${isCopy ? "copy" : "move"} ${what} to the bin in ${root}`
    : `set aside ${what} in ${root}`;
  const remedy = successor === undefined
    ? "To delete this data for good, add --purge to groundwork's command"
    : "If you no longer need this data, delete it first with --purge";
  const message = `There is no room to ${problem}. Free some space: the bin has ` +
    `${formatSize(sizeOfBin(root))}, which ${advisePurge(root)} deletes. ${remedy}`;
  return Object.assign(new Error(message), { code: NO_ROOM });
}

/**
 * Checks that all moves of a command can be made, one after the other.
 *
 * @throws {Error} With the code {@linkcode NO_ROOM}.
 */
export function checkRoom(root: string, departures: readonly Departure[]): void {
  const store = nearestExisting(resolve(root));
  const takenBytes = new Map<number, number>();
  /** Counts some bytes against the disk of a folder, and returns the room that is left there. */
  function take(folder: string, sizeBytes: number): number {
    const { dev } = statSync(folder);
    takenBytes.set(dev, (takenBytes.get(dev) ?? 0) + sizeBytes);
    return roomOn(folder).freeBytes - takenBytes.get(dev)!;
  }

  for (const departure of departures) {
    const { path, description, successor } = departure;
    if (successor === undefined && !existsSync(path)) continue;

    const home = nearestExisting(dirname(resolve(path)));
    const isCopy = areApart(home, store);
    const copiedBytes = isCopy ? sizeOfTree(path) : 0;
    const reserveBytes = copiedBytes > 0 ? RESERVE_BYTES : 0;
    if (take(store, copiedBytes + NOTE_BYTES) < reserveBytes) throw noRoomFor(root, departure);
    take(home, -copiedBytes);
    if (successor === undefined || !isCopy) continue;

    const returningBytes = sizeOfTree(successor);
    if (take(home, returningBytes + NOTE_BYTES) < 0) {
      const message = `There is no room to bring back ${description} ` +
        `(${formatSize(returningBytes)}). Free some space on the disk of ${home}`;
      throw Object.assign(new Error(message), { code: NO_ROOM });
    }
    take(store, -returningBytes);
  }
}

/** Warns if a bin is large, or has data on a disk that is nearly full. */
export function warnOfFullBin(root: string, say: (line: string) => void): void {
  const sizeBytes = sizeOfBin(root);
  if (sizeBytes === 0) return;

  const { freeBytes, totalBytes } = roomOn(root);
  const isNearlyFull = freeBytes < Math.min(LOW_FREE_BYTES, totalBytes * LOW_FREE_SHARE);
  if (!isNearlyFull && sizeBytes <= LARGE_BIN_BYTES) return;

  const disk = isNearlyFull ? `, and its disk has only ${formatSize(freeBytes)} free` : "";
  say(`Warning: the bin has ${formatSize(sizeBytes)}${disk}. ${advisePurge(root)} empties it.`);
}
