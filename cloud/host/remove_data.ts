/** Takes data out of a store, through `deletion_gate.ts`. Callers see to it that no server uses it. */
import { existsSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { NO_VOLUME } from "../stack/snapshot_store.ts";
import type { Departure } from "../stack/bin_room.ts";
import {
  checkRoomFor,
  type Command,
  deleteExempt,
  discard,
  newCommand,
  type Removal,
} from "../stack/deletion_gate.ts";
import { moveTree } from "../stack/move_tree.ts";
import { dataEntriesOf, readPlaceInfo, writePlaceInfo } from "../stack/place_info.ts";
import { SHARED_FOLDER } from "../stack/set_aside.ts";
import { type ServerData, type Storage, volumeNameOf } from "./container_spec.ts";
import { readForkOrigin } from "./forks.ts";
import { describeUnpurged, snapshotMarksOf, volumeMarksOf } from "./snapshot_owners.ts";
import { refuseIfRunningOn, usersOf } from "./data_users.ts";
import { upgradeData } from "./prepare_data.ts";
import {
  dataOf,
  type DataStore,
  FILES_FOLDER,
  type Owner,
  type Say,
  type StoredVolume,
  type Title,
  titleOf,
  TMPFS_FOLDER,
  tmpfsBeside,
} from "./data_store.ts";

function volumeOf({ project }: Owner, storage: Storage): Title {
  const stem = volumeNameOf(project, storage);
  return { stem, description: `the volume ${stem}` };
}

/** The data that a command is about to remove. */
export interface Doomed {
  /** Those whose data in no mount goes. */
  readonly containers?: readonly Owner[];
  /** Those whose own folder goes. */
  readonly servers?: readonly (readonly [Owner, ServerData])[];
  /** Those of which only the named volumes go. */
  readonly mounts?: readonly (readonly [Owner, Storage])[];
}

/**
 * Checks, before a command changes anything, that all data which it removes can be kept.
 *
 * @throws {Error} If there is no room, unless the command purges.
 */
export function checkRoomToRemove(
  store: DataStore,
  command: Command | undefined,
  { containers = [], servers = [], mounts = [] }: Doomed,
): void {
  if (store.binRoot === undefined) return;
  const places: Departure[] = [
    ...containers.map((owner) => ({ path: store.containerPlace(owner), ...dataOf(owner) })),
    ...mounts.filter(([, { type, isExternal }]) => type === "volume" && !isExternal)
      .map(([owner, storage]) => ({
        path: store.placeOf(owner, storage),
        ...volumeOf(owner, storage),
      })),
  ];
  const folders = servers.filter(([, { storage }]) => storage.type !== "tmpfs")
    .map(([owner, data]) => ({ path: store.serverFolderOf(owner, data), ...dataOf(owner) }));
  const filled = places.filter(({ path }) => dataEntriesOf(path).length > 0);
  checkRoomFor(store.binRoot, command, [...filled, ...folders]);
}

/** Deletes the copy for a fork that has never started, and so has nothing that its original lacks. */
export function deleteUnusedCopy(store: DataStore, fork: Owner): void {
  deleteExempt(store.containerPlace(fork));
}

/** Takes a server's data away, whatever holds it. Returns whether it has deleted any. */
export function resetData(
  store: DataStore,
  owner: Owner,
  data: ServerData,
  removal: Removal,
): boolean {
  upgradeData(store, owner, data);
  const place = store.placeOf(owner, data.storage);
  const marks = snapshotMarksOf(store.root, owner.project, data.storage);
  const isDeleted = discardIn(
    store,
    store.serverFolderOf(owner, data),
    place,
    dataOf(owner),
    removal,
  );
  if (isDeleted) pointOutSnapshots(store, owner, marks, removal);
  return isDeleted;
}

/** Takes away the data that a container has in no mount. Returns whether it has deleted any. */
export function removeContainerData(store: DataStore, owner: Owner, removal: Removal): boolean {
  const place = store.containerPlace(owner);
  const hadTmpfs = discardPlace(store, tmpfsBeside(place), dataOf(owner), removal);
  const title = titleOf({ owner, fork: readForkOrigin(place) });
  const isDeleted = discardPlace(store, place, title, removal) || hadTmpfs;
  if (isDeleted) pointOutSnapshots(store, owner, [NO_VOLUME], removal);
  return isDeleted;
}

/** Takes away a volume that no container uses. */
export function removeVolume(
  store: DataStore,
  { name, folder, project }: StoredVolume,
  removal: Removal,
): void {
  discardVolume(store, { name, ...project && { project } }, folder, name, removal);
}

/** Returns the sentences about the snapshots that would outlast a purge of a volume's or a container's folder. */
export function describeSnapshotsAt(store: DataStore, place: string): string[] {
  const volume = store.listVolumes().find(({ folder }) => folder === place);
  if (volume !== undefined) {
    return volumeMarksOf(volume.name, place)
      .flatMap((mark) => describeUnpurged(store.root, volume.project, volume, [mark]) ?? []);
  }

  const project = basename(resolve(place, "..", ".."));
  return store.listContainers(project).filter(({ folder }) => folder === place)
    .flatMap(({ owner }) => describeUnpurged(store.root, project, owner, [NO_VOLUME]) ?? []);
}

/** Takes away the volume that holds a server's data, unless it is external. Returns whether it has deleted one. */
export function removeVolumeOf(
  store: DataStore,
  owner: Owner,
  data: ServerData,
  removal: Removal,
): boolean {
  const { storage, releasedStorage: version1 } = data;
  const kept = store.keptInPlace(owner, data);
  const isRemovable = kept === undefined
    ? storage.type === "volume" && !storage.isExternal
    : version1!.type === "volume";
  const place = kept ?? store.placeOf(owner, storage);
  const name = volumeNameOf(owner.project, storage);
  return isRemovable && discardVolume(store, owner, place, name, removal);
}

/**
 * Takes away the files in a volume, unless it is external. Returns whether the volume is deleted with them,
 * which it is not if it also has a server's data.
 */
export function removeFilesOf(
  store: DataStore,
  owner: Owner,
  storage: Storage,
  removal: Removal,
): boolean {
  if (storage.isExternal) return false;
  const place = store.placeOf(owner, storage);
  const title = volumeOf(owner, storage);
  if (dataEntriesOf(place).every((entry) => entry === FILES_FOLDER)) {
    return discardPlace(store, place, title, removal);
  }
  discardIn(store, join(place, FILES_FOLDER), place, title, removal);
  return false;
}

/**
 * Moves a folder into the place of a volume, which may be new. The volume keeps its labels and
 * users, and its earlier data is set aside.
 *
 * @param words Those of the command.
 * @throws {Error} If a container runs on it.
 */
export function fillVolume(
  store: DataStore,
  name: string,
  folder: string,
  words: string,
  say: Say,
): void {
  const known = store.listVolumes().find((volume) => volume.name === name);
  const place = known?.folder ?? store.volumePlace(SHARED_FOLDER, name);
  refuseIfRunningOn(store, place, `replace ${name}`);

  const labels = known ? readPlaceInfo(place)?.labels : {};
  writePlaceInfo(folder, { labels, users: usersOf(store, place) });
  const title = { stem: name, description: `the earlier data of ${name}` };
  discardPlace(store, place, title, {
    consent: "none",
    command: newCommand(words, known?.project),
    say,
  });
  moveTree(folder, place);
}

/** Passes a place, or a path in it, through the gate. */
function discardIn(
  store: DataStore,
  path: string,
  place: string,
  title: Title,
  { consent, command, say }: Removal,
): boolean {
  // Version 1 may have a server's data in a volume, and so outside the place of its tmpfs.
  const isTmpfs = basename(dirname(place)) === TMPFS_FOLDER && path.startsWith(place);
  if (isTmpfs || store.binRoot === undefined) {
    const hasData = existsSync(path);
    deleteExempt(path);
    return hasData;
  }

  const data = { path, users: usersOf(store, place), mount: store.mountOf(place), ...title };
  return discard({ root: store.binRoot, ...data }, consent, say, command);
}

/** A place without data has nothing to keep, and does not count as deleted. */
function discardPlace(store: DataStore, place: string, title: Title, removal: Removal): boolean {
  if (dataEntriesOf(place).length > 0) return discardIn(store, place, place, title, removal);
  deleteExempt(place);
  return false;
}

function discardVolume(
  store: DataStore,
  owner: Owner,
  place: string,
  name: string,
  removal: Removal,
): boolean {
  const marks = volumeMarksOf(name, place);
  const title = { stem: name, description: `the volume ${name}` };
  if (!discardPlace(store, place, title, removal)) return false;
  for (const mark of marks) pointOutSnapshots(store, owner, [mark], removal);
  return true;
}

/** Snapshots outlast a purge, so its user must hear of them. */
function pointOutSnapshots(
  store: DataStore,
  owner: Owner,
  marks: readonly string[],
  { command, say }: Removal,
): void {
  if (command?.purges !== "all" || store.isTemporary) return;
  const note = describeUnpurged(store.root, owner.project ?? store.hostProject, owner, marks);
  if (note !== undefined) say(note);
}
