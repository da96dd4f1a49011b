/**
 * The one rule for a user's data: no command deletes it, unless its user orders a purge. It goes to the bin if the
 * user has named it, if the command comes from a checkout to which it belongs, or if the user has confirmed whose it
 * is. In every other case it is set aside. Whatever removes or replaces such data calls this file, and
 * `.ci/check/_deletions.ts` sees to that.
 */
import { existsSync, lstatSync, statSync } from "node:fs";
import { basename, resolve } from "node:path";
import { format as formatBytes } from "@std/fmt/bytes";
import { assert } from "../../_internal/assert.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { isDiskFull } from "../../_internal/disk/disk_full.ts";
import { systemClock } from "../../_internal/time.ts";
import { binOf, listAllKept, spareBytesOf, tryExpire } from "./bin.ts";
import { type Checkout, isRelated } from "./checkout.ts";
import { folderSize } from "./folder_size.ts";
import { keep, type KeptData, type LiveData, type Shelf, stemOf } from "./kept_data.ts";
import { moveTree, removeTree } from "./move_tree.ts";
import { asideOf } from "./set_aside.ts";

/** The code of the error for data that would have to be copied to the bin, and does not fit. */
export const NO_ROOM = "no_room";

/** A command that removes data. `undo` brings back all of it together. It is JSON, since it is sent to hosts. */
export interface Command {
  readonly id: string;
  /** Missing under `start`, and outside any project. */
  readonly project?: string | undefined;
  /** The checkout of that project which it comes from, if that is known. */
  readonly checkout?: Checkout | undefined;
  /** The data that its user has ordered to skip the bin: all, or that for which there is no room. */
  purges?: "all" | "oversized" | undefined;
}

/** The data that a command for a project may delete. It is JSON too. */
export interface ProjectConsent {
  /** The checkout that the command comes from. */
  readonly checkout?: Checkout | undefined;
  /** The folders of unrelated checkouts, whose data the user has agreed to delete too. */
  readonly confirmed?: readonly string[] | undefined;
}

/** `named` if the user has named the very data, and `none` if it is we who need it out of the way. */
export type Consent = "named" | "none" | ProjectConsent;

/** The circumstances in which data passes the gate. */
export interface Removal {
  readonly consent: Consent;
  readonly command: Command | undefined;
  /** Takes notes for the user. */
  readonly say: (line: string) => void;
}

/** @param hasPurgeFlag Whether the user has given `--purge`. */
export function newCommand(project?: string, hasPurgeFlag = false): Command {
  return { id: crypto.randomUUID(), project, purges: hasPurgeFlag ? "all" : undefined };
}

/** Returns the folders of the users whom a consent does not cover. */
export function strangersAmong(
  users: readonly Checkout[],
  { checkout, confirmed = [] }: ProjectConsent,
): string[] {
  const strangers = users.filter((user) => checkout === undefined || !isRelated(checkout, user));
  return [...new Set(strangers.map(({ folder }) => folder))]
    .filter((folder) => !confirmed.includes(folder));
}

/** Deletes what is exempt from the bin: data on a tmpfs, that of a test run, and folders without data. */
export function deleteExempt(path: string): void {
  if (existsSync(path)) removeTree(path);
}

/** Returns the sentence that tells how to get data back. */
export function adviseRestore(name: string): string {
  return `"${commandLine(`volume restore ${name}`)}" brings it back`;
}

function sizeOf(path: string): number {
  const info = statSync(path, { throwIfNoEntry: false });
  return info?.isDirectory() ? folderSize(path) : info?.size ?? 0;
}

/** Returns the name that the data has on the shelf. */
function shelve(
  shelf: Shelf,
  data: LiveData,
  command: Command | undefined,
  isPurged = false,
): string {
  const others = listAllKept(data.root);
  const stamp = {
    command: command?.id,
    project: command?.project,
    checkout: command?.checkout,
    sequence: (others.at(-1)?.stamp?.sequence ?? 0) + 1,
    timeMs: systemClock.now(),
    sizeBytes: sizeOf(data.path),
    ...isPurged && { isPurged },
    ...!isPurged && !existsSync(data.path) && { isVacancy: true },
  };

  // Data that was set aside keeps its name while it is in the bin, since it goes back under it.
  const taken = others.flatMap(({ name, from = "" }) => [name, basename(from)]);
  return keep(shelf, data, stamp, taken);
}

/** Sets data aside unless a consent covers it, and says so. Returns whether it has. */
function setAsideUnlessCovered(data: LiveData, { consent, command, say }: Removal): boolean {
  const strangers = typeof consent === "string" ? [] : strangersAmong(data.users, consent);
  if (consent !== "none" && strangers.length === 0) return false;

  const usedBy = strangers.length > 0 ? `, which ${strangers.join(" and ")} has used` : "";
  const description = data.description + usedBy;
  const name = shelve(asideOf(data.root), { ...data, description }, command);
  say(`Set aside ${description}; ${adviseRestore(name)}`);
  return true;
}

function noRoomFor({ root, path, description }: LiveData): Error {
  const size = formatBytes(sizeOf(path), { binary: true, maximumFractionDigits: 1 });
  const message = `There is no room to copy ${description} (${size}) to the bin in ${root}`;
  return Object.assign(new Error(message), { code: NO_ROOM });
}

/** Returns false if the bin has no room for it. */
function tryMoveToBin(data: LiveData, command: Command | undefined, isCopy: boolean): boolean {
  // A copy that leaves the disk nearly full would expire at once.
  if (isCopy && sizeOf(data.path) > spareBytesOf(data.root)) return false;
  try {
    shelve(binOf(data.root), data, command);
    return true;
  } catch (error) {
    if (isDiskFull(error) && existsSync(data.path)) return false;
    throw error;
  }
}

/** Leaves a note in the bin if there is room, which tells `undo` that this command is the latest. */
function deleteForGood(data: LiveData, command: Command | undefined): void {
  removeTree(data.path);
  try {
    shelve(binOf(data.root), data, command, true);
  } catch (error) {
    if (!isDiskFull(error)) throw error;
  }
}

function moveToBin(data: LiveData, { command, say }: Removal): void {
  tryExpire(data.root, command?.id);
  const isCopy = existsSync(data.root) && lstatSync(data.path).dev !== statSync(data.root).dev;
  if (tryMoveToBin(data, command, isCopy)) return;
  if (isCopy && command?.purges !== "oversized") throw noRoomFor(data);

  // On a disk with no room even for its note, data expires on arrival. That is how a user makes room.
  deleteForGood(data, command);
  say(`Deleted ${data.description} for good, since the disk of the bin is full`);
}

/**
 * Frees the path of some data: moves it to the bin if the consent covers that, and otherwise sets it aside and says
 * so. The caller sees to it that no server uses it.
 *
 * @returns Whether it counts as deleted: it was there, and is not set aside.
 * @throws {Error} With the code {@linkcode NO_ROOM}. The data is then in its place.
 */
export function discard(
  data: LiveData,
  consent: Consent,
  say: Removal["say"],
  command?: Command,
): boolean {
  assert(resolve(data.path) !== resolve(data.root), "a store is never discarded as a whole");
  const removal = { consent, command, say };
  if (!existsSync(data.path) || setAsideUnlessCovered(data, removal)) return false;

  if (command?.purges === "all") deleteForGood(data, command);
  else moveToBin(data, removal);
  assert(!existsSync(data.path), "discarded data has left its place");
  return true;
}

/**
 * Moves kept data to a path, and keeps what is there in turn, so that `undo` can reverse it. Nothing expires
 * meanwhile. The caller sees to it that no server uses the path.
 */
export function exchange(
  piece: Pick<KeptData, "name" | "path" | "folder" | "description" | "stamp">,
  place: Pick<LiveData, "root" | "path" | "users" | "mount">,
  removal: Removal,
): void {
  // The description of data that is set aside also says why, which is not true of its successor.
  const isFromBin = piece.folder.startsWith(binOf(place.root).folder);
  const isAlike = !existsSync(place.path) || isFromBin && removal.consent !== "none";
  const description = isAlike ? piece.description : `the data that ${piece.name} has replaced`;
  const present = { ...place, stem: stemOf(piece.name), description };
  const isSetAside = existsSync(place.path) && setAsideUnlessCovered(present, removal);
  if (!isSetAside) shelve(binOf(place.root), present, removal.command);

  if (!piece.stamp?.isVacancy) moveTree(piece.path, place.path);
  assert(!existsSync(piece.path), "only the note of restored data is deleted");
  removeTree(piece.folder);
}
