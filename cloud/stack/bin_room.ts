/** The room that kept data needs. A lack of it stops a command before it starts, and never deletes anything. */
import { existsSync, renameSync, statfsSync, statSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { format } from "@std/fmt/bytes";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { listAllKept, listBin } from "./bin.ts";
import { dataOptionOf, restoreLineFor } from "./bin_messages.ts";
import { sizeOfTree } from "./folder_size.ts";
import { hasData, type KeptData } from "./kept_data.ts";
import { shellWord } from "./shell_word.ts";

/** The code of the error for data that cannot be kept, since a disk is too full. */
export const NO_ROOM = "no_room";

const GIB = 2 ** 30;
/** The room for the folder and the notes of one piece. */
const NOTE_BYTES = 16 * 2 ** 10;
/** The room that a copy into the store leaves, so that its servers can still write. */
const RESERVE_BYTES = 8 * 2 ** 20;
/** Files take whole blocks, and a server writes some as it stops. */
const MIN_RESERVE_BYTES = 2 ** 20;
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
// floor-ignore: it only gives the options of `format()`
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

function sizeOf(pieces: readonly KeptData[]): number {
  return pieces.reduce((sum, { stamp }) => sum + (stamp?.sizeBytes ?? 0), 0);
}

/** Returns the quoted command that purges some pieces, or the whole bin. */
function advisePurge(root: string, pieces: readonly KeptData[] = []): string {
  const names = pieces.map(({ name }) => shellWord(name));
  return `"${commandLine(["volume purge", ...names, ...dataOptionOf(root)].join(" "))}"`;
}

/** Returns the ways to make room for some moves that bring data back. None of them deletes that data. */
function adviseOnReturn(root: string, departures: readonly Departure[]): string {
  const kept = listAllKept(root);
  const returning = kept.filter(({ path }) =>
    departures.some(({ successor }) => successor === path)
  );
  // The rest of their commands may be yet to come back.
  const commands = returning.flatMap(({ stamp }) => stamp?.command ?? []);
  const others = listBin(root).filter(({ name, stamp }) =>
    !returning.some((piece) => piece.name === name) && !commands.includes(stamp?.command ?? "")
  );
  const freeing = others.length === 0
    ? `Free some space, but not with ${advisePurge(root)}: the bin has no other data`
    : `Free some space: the bin's other data has ${formatSize(sizeOf(others))}, which ` +
      `${advisePurge(root, others)} deletes`;

  // `undo` does not reach past a purge.
  const names = returning.filter(hasData).map(({ name }) => name);
  const restoring = names.length > 0
    ? `, stop the service and run "${restoreLineFor(root, names)}"`
    : "";
  return `${freeing}. If you no longer need the present data, delete it with --purge${restoring}`;
}

/**
 * Returns the error for data that cannot be kept in a store.
 *
 * @param departures All moves of its command.
 */
export function noRoomFor(
  root: string,
  departure: Departure,
  departures: readonly Departure[] = [departure],
): Error {
  const { path, description, successor } = departure;
  const what = `${description} (${formatSize(sizeOfTree(path))})`;
  const isCopy = areApart(nearestExisting(dirname(path)), nearestExisting(resolve(root)));
  const problem = successor === undefined
    ? `${isCopy ? "copy" : "move"} ${what} to the bin in ${root}`
    : `set aside ${what} in ${root}`;
  const reserve = isCopy ? `, with up to ${formatSize(RESERVE_BYTES)} left for servers` : "";
  const remedy = successor === undefined
    ? `Free some space: the bin has ${formatSize(sizeOf(listBin(root)))}, which ` +
      `${
        advisePurge(root)
      } deletes. To delete this data for good, add --purge to groundwork's command`
    : adviseOnReturn(root, departures);
  const message = `There is no room to ${problem}${reserve}. ${remedy}`;
  return Object.assign(new Error(message), { code: NO_ROOM });
}

/**
 * Returns the room that a copy into the store must leave.
 *
 * @param returningBytes Present if other data leaves the store in exchange, which frees room again.
 */
function reserveFor(copiedBytes: number, returningBytes: number | undefined): number {
  if (copiedBytes === 0) return 0;
  if (returningBytes === undefined) return RESERVE_BYTES;
  return Math.min(RESERVE_BYTES, Math.max(MIN_RESERVE_BYTES, copiedBytes - returningBytes));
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
    const returningBytes = isCopy && successor !== undefined ? sizeOfTree(successor) : 0;
    const reserveBytes = reserveFor(
      copiedBytes,
      successor === undefined ? undefined : returningBytes,
    );
    if (take(store, copiedBytes + NOTE_BYTES) < reserveBytes) {
      throw noRoomFor(root, departure, departures);
    }
    take(home, -copiedBytes);
    if (successor === undefined || !isCopy) continue;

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
  const sizeBytes = sizeOf(listBin(root));
  if (sizeBytes === 0) return;

  const { freeBytes, totalBytes } = roomOn(root);
  const isNearlyFull = freeBytes < Math.min(LOW_FREE_BYTES, totalBytes * LOW_FREE_SHARE);
  if (!isNearlyFull && sizeBytes <= LARGE_BIN_BYTES) return;

  const disk = isNearlyFull ? `, and its disk has only ${formatSize(freeBytes)} free` : "";
  say(`Warning: the bin has ${formatSize(sizeBytes)}${disk}. ${advisePurge(root)} empties it.`);
}
