/**
 * The bin: data that its user has deleted, until it is seven days old. Nothing but that age and an order to purge
 * empties it. It is `.bin` in a store or in the data folder of `start`, in the format of `kept_data.ts`. `.bin.log`
 * beside it has a line for each expiry.
 */
import { appendFileSync, existsSync, readdirSync, statSync } from "node:fs";
import { dirname, join } from "node:path";
import { isDiskFull } from "../../_internal/disk/disk_full.ts";
import { systemClock } from "../../_internal/time.ts";
import { forgetFirstStart } from "./first_start_settings.ts";
import {
  hasData,
  type KeptData,
  listKept,
  markPurged,
  type Shelf,
  type Stamp,
} from "./kept_data.ts";
import { removeTree } from "./move_tree.ts";
import { listSetAside } from "./set_aside.ts";

export const DAY_MS = 86_400_000;
const KEPT_MS = 7 * DAY_MS;
/** How long a note outlasts its data, so that `undo` can say what has become of that. */
export const NOTE_KEPT_MS = 30 * DAY_MS;
const LOG_FILE = ".bin.log";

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

/** Returns the time until which a piece stays in the bin. */
export function expiryMsOf({ timeMs }: Stamp): number {
  return timeMs + KEPT_MS;
}

/** Removes what a crash has left of a deletion or of a move, and the notes that are no longer needed. */
function tidy(root: string, nowMs: number): void {
  const { folder } = binOf(root);
  const pieces = listKept(binOf(root));
  for (const piece of pieces.filter((piece) => !hasData(piece))) {
    const { timeMs, purgedMs = timeMs } = piece.stamp!;
    if (purgedMs + NOTE_KEPT_MS < nowMs) removeTree(piece.folder);
  }

  const whole = pieces.map(({ name }) => name);
  for (const name of readdirSync(folder).filter((name) => !whole.includes(name))) {
    const changedMs = statSync(join(folder, name), { throwIfNoEntry: false })?.mtimeMs ?? Infinity;
    if (name.endsWith(".deleting") || changedMs + KEPT_MS < nowMs) removeTree(join(folder, name));
  }
}

/**
 * Deletes the data whose time is up, and logs that. The data of one command goes together. Data whose note cannot be
 * read stays, since a later version may have written it.
 */
export function expire(root: string, say: (line: string) => void): void {
  if (!existsSync(binOf(root).folder)) return;
  const nowMs = systemClock.now();
  tidy(root, nowMs);

  const pieces = listBin(root).filter(({ stamp }) => stamp !== undefined);
  const commands = Map.groupBy(pieces, ({ name, stamp }) => stamp!.command ?? name);
  for (const some of commands.values()) {
    if (some.some(({ stamp }) => nowMs <= expiryMsOf(stamp!))) continue;
    for (const piece of some) {
      purge(piece, "expiry");
      const line = `Expired from the bin after 7 days: ${piece.description} (${piece.name})`;
      say(line);
      const entry = `${new Date(nowMs).toISOString()} ${line}\n`;
      appendFileSync(join(root, LOG_FILE), entry, { mode: 0o600 });
    }
  }
}

/** Like {@linkcode expire}, for work that must go on even if the bin cannot be read or changed. */
export function tryExpire(root: string, say: (line: string) => void): void {
  try {
    expire(root, say);
  } catch {
    // Another process is at it, or the bin is another user's. The next attempt starts over.
  }
}

/** Deletes data in the bin for good. Its note stays for a while, if there is room for it. */
export function purge(
  { folder, path, stamp }: KeptData,
  cause: "order" | "expiry" = "order",
): void {
  if (stamp === undefined) return removeTree(folder);

  removeTree(path);
  forgetFirstStart(path);
  try {
    markPurged(folder, binOf(dirname(dirname(folder))), cause === "expiry");
  } catch (error) {
    if (!isDiskFull(error)) throw error;
    removeTree(folder);
  }
}
