/**
 * The bin: deleted data, until it expires. It is `.bin` in a store or in the data folder of `start`, in the format
 * of `kept_data.ts`.
 */
import { existsSync, readdirSync, statfsSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { isDiskFull } from "../../_internal/disk/disk_full.ts";
import { systemClock } from "../../_internal/time.ts";
import { hasData, type KeptData, listKept, markPurged, type Shelf } from "./kept_data.ts";
import { removeTree } from "./move_tree.ts";
import { shellWord } from "./program.ts";
import { listSetAside } from "./set_aside.ts";
import { LOCK_FILE } from "./stack_folder.ts";

const DAY_MS = 86_400_000;
const GIB = 2 ** 30;
const KEPT_DAYS = 7;
/** A small disk counts as nearly full only below this share of its size. */
const MIN_FREE_SHARE = 0.05;

export interface BinLimits {
  readonly maxAgeMs: number;
  /** Above this size the oldest data goes, but never that of the latest command. */
  readonly maxBytes: number;
  /** With less room than this, a disk is nearly full. */
  readonly minFreeBytes: number;
}

export const BIN_LIMITS: BinLimits = {
  maxAgeMs: KEPT_DAYS * DAY_MS,
  maxBytes: 10 * GIB,
  minFreeBytes: GIB,
};

export function binOf(root: string): Shelf {
  return { root, folder: join(root, ".bin"), noteFile: "bin.json" };
}

function bySequence(a: KeptData, b: KeptData): number {
  return (a.stamp?.sequence ?? 0) - (b.stamp?.sequence ?? 0);
}

/** Returns the data in a bin, oldest first. */
export function listBin(root: string): KeptData[] {
  return listKept(binOf(root)).filter(hasData).sort(bySequence);
}

/** Returns all pieces that are in the bin or set aside, oldest first. */
export function listAllKept(root: string): KeptData[] {
  return [...listKept(binOf(root)), ...listSetAside(root)].sort(bySequence);
}

/** Returns the room on a folder's disk beyond the point where it is nearly full. It is endless if the system does not tell. */
export function spareBytesOf(folder: string, { minFreeBytes }: BinLimits = BIN_LIMITS): number {
  try {
    const { bavail, blocks, bsize } = statfsSync(folder);
    return bavail * bsize - Math.min(minFreeBytes, blocks * bsize * MIN_FREE_SHARE);
  } catch {
    return Infinity;
  }
}

function hasSetAsideSince(root: string, oldestMs: number): boolean {
  return listSetAside(root).some(({ stamp }) => stamp !== undefined && stamp.timeMs >= oldestMs);
}

/** Removes what a crash has left of a deletion or of a move. */
function removeRemains(root: string, oldestMs: number): void {
  const { folder } = binOf(root);
  const whole = listKept(binOf(root)).map(({ name }) => name);

  for (const name of readdirSync(folder).filter((name) => !whole.includes(name))) {
    const changedMs = statSync(join(folder, name), { throwIfNoEntry: false })?.mtimeMs ?? Infinity;
    if (name.endsWith(".deleting") || changedMs < oldestMs) removeTree(join(folder, name));
  }
}

/**
 * Deletes the data that is too old, and then the oldest while the bin is too large or its disk nearly full. The data
 * of one command goes together. Data whose note cannot be read stays, since a later version may have written it.
 *
 * @param spared A command that is still under way.
 */
export function expire(root: string, spared?: string, limits: BinLimits = BIN_LIMITS): void {
  if (!existsSync(binOf(root).folder)) return;
  const oldestMs = systemClock.now() - limits.maxAgeMs;
  removeRemains(root, oldestMs);

  const pieces = listKept(binOf(root)).filter(({ stamp }) => stamp).sort(bySequence);
  const commands = Map.groupBy(pieces, ({ name, stamp }) => stamp!.command ?? name);
  const sizeOf = (some: readonly KeptData[]): number =>
    some.reduce((sum, { stamp }) => sum + stamp!.sizeBytes, 0);

  // The latest command does not count, so that one large volume does not push out all else.
  const latest = [...commands.values()].findLast((some) => sizeOf(some) > 0) ?? [];
  let sizeBytes = sizeOf(pieces) - sizeOf(latest);
  const hasSetAside = hasSetAsideSince(root, oldestMs);
  for (const [command, some] of commands) {
    const isOld = some.every(({ stamp }) => stamp!.timeMs < oldestMs);
    const isTooMuch = sizeBytes > limits.maxBytes || spareBytesOf(root, limits) < 0;
    if (command === spared || !isOld && !isTooMuch) continue;

    // Older commands have left the bin before, but `undo` could still reach what they have set aside.
    const keepsNotes = hasSetAside && !isOld;
    for (const piece of some) {
      if (keepsNotes) purge(piece);
      else removeTree(piece.folder);
    }
    sizeBytes -= sizeOf(some);
  }
}

/** Like {@linkcode expire}, for work that must go on even if the bin cannot be read or changed. */
export function tryExpire(root: string, spared?: string): void {
  try {
    expire(root, spared);
  } catch {
    // Another process is at it, or the bin is another user's. The next attempt starts over.
  }
}

/** Deletes data in the bin for good. Its note stays until it expires, if there is room for it. */
export function purge({ folder, path, stamp }: KeptData): void {
  if (stamp === undefined) return removeTree(folder);
  if (stamp.isPurged) return;

  removeTree(path);
  try {
    markPurged(folder, binOf(dirname(dirname(folder))));
  } catch (error) {
    if (!isDiskFull(error)) throw error;
    removeTree(folder);
  }
}

/**
 * Deletes the notes in a bin that has been emptied, so that no later `undo` frees a place that an earlier one has
 * filled. While `undo` could reach data that is set aside, they stay to prevent that.
 */
export function purgeNotes(root: string): void {
  const keepsNotes = hasSetAsideSince(root, systemClock.now() - BIN_LIMITS.maxAgeMs);
  for (const piece of listKept(binOf(root)).filter((piece) => !hasData(piece))) {
    if (keepsNotes) purge(piece);
    else removeTree(piece.folder);
  }
}

/**
 * Returns the line that says what has gone into a bin, and how to get it back.
 *
 * @param remedy The command that does so. By default it names each piece.
 */
export function describeBinned(root: string, pieces: readonly KeptData[], remedy?: string): string {
  const list = new Intl.ListFormat("en-GB").format(pieces.map(({ description }) => description));
  // The data folder of `start` can be anywhere, so `volume restore` must be told of it.
  const dataOption = existsSync(join(root, LOCK_FILE)) ? ["--data", root] : [];
  const words = [...pieces.map(({ name }) => name), ...dataOption].map(shellWord);
  const command = remedy ?? commandLine(`volume restore ${words.join(" ")}`);
  const time = spareBytesOf(root) < 0
    ? "until the bin empties itself, which is soon: the disk is nearly full"
    : `within ${KEPT_DAYS} days`;
  return `Moved to the bin: ${list}. "${command}" brings ${
    pieces.length > 1 ? "them" : "it"
  } back ${time}.`;
}

/**
 * Returns a function that prints what has gone into a bin since this call, or since its own last one.
 *
 * @param isOwn Tells the data of this command from that of other processes.
 */
export function watchBin(
  root: string,
  isOwn: (piece: KeptData) => boolean,
  findRemedy: () => string | undefined,
): () => void {
  const keyOf = ({ name, stamp }: KeptData): string => `${name} ${stamp?.command}`;
  const seen = new Set(listBin(root).map(keyOf));
  return () => {
    const fresh = listBin(root).filter((piece) => !seen.has(keyOf(piece)) && isOwn(piece));
    for (const piece of fresh) seen.add(keyOf(piece));
    if (fresh.length > 0) console.error(describeBinned(root, fresh, findRemedy()));
  };
}

/** Runs the work of a command, and prints what has gone into a bin meanwhile, even if it fails. */
export async function reportingBin<Result>(
  root: string,
  isOwn: (piece: KeptData) => boolean,
  remedy: string | undefined,
  work: () => Result | Promise<Result>,
): Promise<Result> {
  const report = watchBin(root, isOwn, () => remedy);
  try {
    return await work();
  } finally {
    report();
  }
}

/** Returns the line that says what has come back. */
export function describeRestored(descriptions: readonly string[]): string {
  return `Restored ${new Intl.ListFormat("en-GB").format(new Set(descriptions))}.`;
}
