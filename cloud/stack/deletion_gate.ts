/**
 * The rules for a user's data. Whatever removes or replaces such data calls this file, and
 * `.ci/check/_deletions.ts` sees to that.
 *
 * 1. Only data that its user has asked to delete goes to the bin: if the user has named it, if the command comes from
 *    a checkout to which it belongs, or if the user has confirmed whose it is. All other data is set aside.
 * 2. Only an order to purge deletes data at once. Without room to keep it, it stays in its place.
 * 3. A server's folder moves with the settings of its first start.
 */
import { existsSync } from "node:fs";
import { basename, resolve } from "node:path";
import { invariant } from "../../_internal/invariant.ts";
import { isDiskFull } from "../../_internal/disk/disk_full.ts";
import { systemClock } from "../../_internal/time.ts";
import { binOf, listAllKept } from "./bin.ts";
import { describeSetAside } from "./bin_messages.ts";
import { checkRoom, type Departure, noRoomFor } from "./bin_room.ts";
import { type Checkout, isRelated } from "./checkout.ts";
import { copyFirstStart, describeUnknownLogin, forgetFirstStart } from "./first_start_settings.ts";
import { sizeOfTree } from "./folder_size.ts";
import {
  hasData,
  hasLostLogin,
  keep,
  type KeptData,
  type LiveData,
  type Shelf,
  type Stamp,
  stemOf,
} from "./kept_data.ts";
import { moveTree, removeTree } from "./move_tree.ts";
import { asideOf } from "./set_aside.ts";

/** A command that removes data. `undo` brings back all of it together. It is JSON, since it is sent to hosts. */
export interface Command {
  readonly id: string;
  /** Its words, such as `down --volumes`. */
  readonly title: string;
  /** The command that it undoes. */
  readonly reverses?: string | undefined;
  /** Missing under `start`, and outside any project. */
  readonly project?: string | undefined;
  /** The checkout of that project which it comes from, if that is known. */
  readonly checkout?: Checkout | undefined;
  /** Present if its user has ordered the data to skip the bin. */
  readonly purges?: "all" | undefined;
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
export function newCommand(title: string, project?: string, hasPurgeFlag = false): Command {
  return { id: crypto.randomUUID(), title, project, purges: hasPurgeFlag ? "all" : undefined };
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

/**
 * Checks, before a command changes anything, that all data which it removes can be kept.
 *
 * @throws {Error} If there is no room, unless the command purges.
 */
export function checkRoomFor(
  root: string,
  command: Command | undefined,
  departures: readonly Departure[],
): void {
  if (command?.purges !== "all") checkRoom(root, departures);
}

/** Returns the name that the data has on the shelf. */
function shelve(
  shelf: Shelf,
  data: LiveData,
  command: Command | undefined,
  marks: Pick<Stamp, "isVacancy" | "isPurged" | "remedy"> = {},
): string {
  const others = listAllKept(data.root);
  const stamp = {
    command: command?.id,
    title: command?.title,
    reverses: command?.reverses,
    project: command?.project,
    checkout: command?.checkout,
    sequence: (others.at(-1)?.stamp?.sequence ?? 0) + 1,
    timeMs: systemClock.now(),
    sizeBytes: marks.isPurged ? 0 : sizeOfTree(data.path),
    ...marks,
  };

  // Data that was set aside keeps its name while it is in the bin, since it goes back under it.
  const taken = others.flatMap(({ name, from = "" }) => [name, basename(from)]);
  return keep(shelf, data, stamp, taken);
}

/** Makes a move that needs room. Another program may fill the disk after the check. */
function withRoom(root: string, departure: Departure, move: () => void): void {
  checkRoom(root, [departure]);
  try {
    move();
  } catch (error) {
    throw isDiskFull(error) && existsSync(departure.path) ? noRoomFor(root, departure) : error;
  }
}

function setAside(data: LiveData, { command, say }: Omit<Removal, "consent">): void {
  const name = shelve(asideOf(data.root), data, command);
  say(describeSetAside(data.root, { name, description: data.description }));
}

/**
 * Leaves a note in the bin if there is room, which keeps `undo` from taking an older command for the latest.
 *
 * @param remedy The command that brings the data back, unless it is deleted for good.
 */
export function noteIrreversible(
  data: LiveData,
  command: Command | undefined,
  remedy?: string,
): void {
  try {
    shelve(binOf(data.root), data, command, { isPurged: true, ...remedy && { remedy } });
  } catch (error) {
    if (!isDiskFull(error)) throw error;
  }
}

/**
 * Frees the path of some data: moves it to the bin if the consent covers that, and otherwise sets it aside and says
 * so. The caller sees to it that no server uses it.
 *
 * @returns Whether it counts as deleted: it was there, and is not set aside.
 * @throws {Error} If there is no room to keep it. It is then in its place.
 */
export function discard(
  data: LiveData,
  consent: Consent,
  say: Removal["say"],
  command?: Command,
): boolean {
  const { root, path } = data;
  invariant(resolve(path) !== resolve(root), "a store is never discarded as a whole");
  if (!existsSync(path)) return false;

  const strangers = typeof consent === "string" ? [] : strangersAmong(data.users, consent);
  if (consent === "none" || strangers.length > 0) {
    const usedBy = strangers.length > 0 ? `, which ${strangers.join(" and ")} has used` : "";
    const described = { ...data, description: data.description + usedBy };
    withRoom(root, data, () => setAside(described, { command, say }));
    return false;
  }

  if (command?.purges === "all") {
    removeTree(data.path);
    forgetFirstStart(path);
    noteIrreversible(data, command);
  } else withRoom(root, data, () => shelve(binOf(root), data, command));
  invariant(!existsSync(path), "discarded data has left its place");
  return true;
}

/**
 * Moves kept data to a path, and sets aside what is there, so that `undo` can reverse it. The caller sees to it that
 * no server uses the path.
 *
 * @throws {Error} If there is no room for either move. Nothing has changed then.
 */
export function exchange(
  piece: KeptData,
  place: Pick<LiveData, "root" | "path" | "users" | "mount">,
  { command, say }: Omit<Removal, "consent">,
): void {
  const { root, path } = place;
  const isTaken = existsSync(path);
  const isLoginUnknown = hasLostLogin(piece, path);
  // The description of other data that is set aside also says why, which is not true of its successor.
  const isAlike = !isTaken || piece.folder.startsWith(binOf(root).folder) ||
    piece.stamp?.reverses !== undefined;
  const description = isAlike ? piece.description : `the data that ${piece.name} has replaced`;
  const present = { ...place, stem: stemOf(piece.name), description };
  withRoom(root, { ...present, successor: piece.path }, () => {
    if (isTaken) setAside(present, { command, say });
    else shelve(binOf(root), present, command, { isVacancy: true });
  });

  if (hasData(piece)) {
    // Version 1 has left the file at the path, where it is still the right one unless a server has started since.
    if (!piece.lacksFirstStart) copyFirstStart(piece.path, path);
    moveTree(piece.path, path);
  }
  invariant(!existsSync(piece.path), "only the note of restored data is deleted");
  removeTree(piece.folder);

  if (isLoginUnknown) say(describeUnknownLogin(piece.description, path));
}
