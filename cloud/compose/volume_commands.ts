/** `volume ls`, `rm`, `restore` and `purge`: the data in the stores, whichever project it is of, and what has left its place. */
import { basename, resolve } from "node:path";
import { askYesNo } from "../../_internal/cli/ask_yes_no.ts";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { leniently } from "../compose_file/compose_error.ts";
import { DataStore, type StoredVolume, titleOf } from "../host/data_store.ts";
import { projectsIn, visibleStores } from "../host/project_index.ts";
import { expiryMsOf, listBin, purge } from "../stack/bin.ts";
import { describeRestored, formatTime, removeLineFor } from "../stack/bin_messages.ts";
import { checkRoom, type Departure, warnOfFullBin } from "../stack/bin_room.ts";
import { pointOutUnpurged, reportingBin } from "../stack/watch_bin.ts";
import { checkRoomFor, type Command, discard, newCommand } from "../stack/deletion_gate.ts";
import { folderSize } from "../stack/folder_size.ts";
import { isFrom, type KeptData, plainWord, type Stamp, stemOf } from "../stack/kept_data.ts";
import { listSetAside } from "../stack/set_aside.ts";
import { defaultDataDir } from "../stack/stack_folder.ts";
import { checkoutOfProject, findProjectFolder, openProject } from "./folders.ts";
import { type ListFormat, print } from "./inventory.ts";
import { listReplaced } from "./stored_snapshots.ts";
import { findUserOf } from "../host/data_users.ts";
import { describeSnapshotsAt } from "../host/remove_data.ts";
import { describeAt, homeOf, putBack } from "../host/restore_data.ts";

/** A volume, other data in a store, or data that is set aside or in the bin. */
interface Entry {
  readonly name: string;
  /** The store that has it, or the data folder of `start`. */
  readonly root: string;
  readonly folder: string;
  /** A noun phrase. */
  readonly description: string;
  /** The container that uses it. */
  readonly user?: string | undefined;
  /** Present if it is in the bin. */
  readonly binned?: KeptData;
  /** Whether it is in the bin or set aside. */
  readonly isKept?: boolean;
  /** Present if the command that has removed it is known. */
  readonly stamp?: Stamp | undefined;
  /** Returns the move that bringing it back takes. */
  findDeparture?(): Departure;
  /** Present if it is kept, unless by `start`. */
  restore?(command: Command): void | Promise<void>;
}

function keptIn(store: DataStore, piece: KeptData): Entry {
  const { name, folder, description, stamp } = piece;
  const findDeparture = () => ({ path: homeOf(store, piece), description, successor: piece.path });
  function restore(command: Command): void {
    const home = homeOf(store, piece);
    putBack(store, piece, home, { command, say: console.error });
    console.log(describeRestored([describeAt(store, piece, home)]));
  }
  return {
    name,
    root: store.root,
    folder,
    description,
    stamp,
    isKept: true,
    findDeparture,
    restore,
  };
}

function bindsIn(store: DataStore): Entry[] {
  const { root } = store;
  return store.binds.list().map(({ folder, path, asideName: name }) => {
    if (name === undefined) {
      // Data whose `mounted` is empty or has version 1 is not yet in the place that its containers lead to.
      const user = findUserOf(store, folder) ?? findUserOf(store, store.binds.placeOf({ path }));
      return { name: path, root, folder, description: `the volume ${path}`, user };
    }

    const description = `the data of an earlier ${path}`;
    function restore(command: Command): void {
      const data = { name: name!, folder, path: folder, description, from: undefined, users: [] };
      const removal = { command, say: console.error };
      putBack(store, data, store.binds.placeOf({ path }), removal);
      store.binds.make({ path });
      console.log(`Restored the data of ${path}.`);
    }
    return { name, root, folder, description, isKept: true, restore };
  });
}

/** Returns a project's forks, and the data in no volume that none of its containers has now. */
function unmountedIn(store: DataStore, project: string): Entry[] {
  return store.listContainers(project).flatMap((stored) => {
    const { owner, folder, fork } = stored;
    const user = findUserOf(store, folder);
    if (user !== undefined && fork === undefined) return [];
    const name = plainWord(`${project}-${owner.name}`);
    return { name, root: store.root, folder, description: titleOf(stored).description, user };
  });
}

function entriesIn(store: DataStore): Entry[] {
  const { root } = store;
  const projects = projectsIn(root);
  return [
    ...store.listVolumes().map(({ name, folder }) => (
      { name, root, folder, description: `the volume ${name}`, user: findUserOf(store, folder) }
    )),
    ...projects.flatMap((folder) => unmountedIn(store, basename(folder))),
    ...bindsIn(store),
    ...listSetAside(root).map((piece) => keptIn(store, piece)),
    ...projects.flatMap(listReplaced).map((snapshot) => ({ ...snapshot, root, isKept: true })),
    ...listBin(root).map((piece) => ({ ...keptIn(store, piece), binned: piece })),
  ];
}

function keptByStart(dataDir: string): Entry[] {
  const root = resolve(dataDir);
  const entryOf = ({ name, folder, description, stamp }: KeptData): Entry => (
    { name, root, folder, description, stamp, isKept: true }
  );
  const binned = listBin(root).map((piece) => ({ ...entryOf(piece), binned: piece }));
  return [...listSetAside(root).map(entryOf), ...binned];
}

/** @param dataDir The data folder of `start`, whose bin counts too. */
function allEntries(dataDir: string = defaultDataDir()): Entry[] {
  const stores = visibleStores().map((root) => new DataStore(root));
  return [...stores.flatMap(entriesIn), ...keptByStart(dataDir)];
}

/** Returns a command whose `undo` also works in the project that is here. */
function commandHere(title: string, hasPurgeFlag = false): Command {
  try {
    const folder = findProjectFolder({});
    const project = leniently(() => openProject({}));
    const checkout = project && checkoutOfProject(project);
    return { ...newCommand(title, folder && basename(folder), hasPurgeFlag), checkout };
  } catch {
    // These commands need no project, so neither a faulty file nor a choice of several stops them.
    return newCommand(title, undefined, hasPurgeFlag);
  }
}

/** Returns the error for a name that no volume has. */
export function missingVolume(name: string): Error {
  return new Error(`There is no volume ${name}; "${commandLine("volume ls")}" lists them`);
}

function findNamed<Item extends Pick<Entry, "name" | "folder">>(
  all: readonly Item[],
  name: string,
): Item | undefined {
  const [found, other] = all.filter((entry) => entry.name === name);
  if (other !== undefined) {
    throw new Error(`Two volumes are named ${name}: ${found!.folder} and ${other.folder}`);
  }
  return found;
}

function findEntry(all: readonly Entry[], name: string): Entry {
  const found = findNamed(all, name);
  if (found === undefined) throw missingVolume(name);
  return found;
}

/** A named volume, and the store that has it. */
export interface VolumeInStore extends StoredVolume {
  readonly store: DataStore;
}

/** @throws {Error} If two stores have a volume of that name. */
export function findVolume(name: string): VolumeInStore | undefined {
  const all = visibleStores().map((root) => new DataStore(root))
    .flatMap((store) => store.listVolumes().map((volume) => ({ ...volume, store })));
  return findNamed(all, name);
}

/** Returns when an entry leaves the bin: in the local time for a table, and otherwise in ISO 8601. */
function describeExpiry({ isKept, binned, stamp }: Entry, format: ListFormat): string {
  if (!binned || !stamp) return isKept && format === "table" ? "never" : "";
  const expiryMs = expiryMsOf(stamp);
  return format === "table" ? formatTime(expiryMs) : new Date(expiryMs).toISOString();
}

/** The formats for scripts leave the bin out unless it is asked for, since scripts pass such lists to `rm`. */
export function listVolumes(format: ListFormat, isBinOnly: boolean, dataDir?: string): void {
  const all = allEntries(dataDir)
    .filter(({ binned }) => isBinOnly ? binned : format === "table" || !binned);

  const hasAside = all.some(({ isKept, binned }) => isKept && !binned);
  const hasBinned = all.some(({ binned }) => binned);
  const hasKept = hasAside || hasBinned;
  const items = all.map((entry) => {
    const { name, folder, description, user = "", isKept, binned, stamp } = entry;
    return {
      Name: name,
      SizeBytes: folderSize(folder),
      UsedBy: user,
      ...hasAside && { SetAside: isKept && !binned ? description : "" },
      ...hasBinned && { InBin: binned ? description : "" },
      ...hasKept && { Command: stamp?.title ?? "", Expires: describeExpiry(entry, format) },
    };
  });
  const more = [
    ...hasAside ? ["SET ASIDE"] : [],
    ...hasBinned ? ["IN THE BIN"] : [],
    ...hasKept ? ["COMMAND", "EXPIRES"] : [],
  ];
  print(items, ["NAME", "SIZE", "USED BY", ...more], format);

  const roots = new Set(all.filter(({ binned }) => binned).map(({ root }) => root));
  for (const root of roots) warnOfFullBin(root, console.error);
}

/** Names the data that is set aside from the places of some entries, which are purged. */
function pointOutCopiesOf(purged: readonly Entry[]): void {
  for (const [root, entries] of Map.groupBy(purged, ({ root }) => root)) {
    const places = entries.map(({ binned, folder }) => binned?.from ?? folder);
    pointOutUnpurged(root, (piece) => places.some((place) => isFrom(piece, place)));
  }
}

/** Removes none unless all can go. */
export async function removeVolumes(
  names: readonly string[],
  hasPurgeFlag: boolean,
  dataDir?: string,
): Promise<void> {
  const all = allEntries(dataDir);
  const chosen = names.map((name) => findEntry(all, name));
  for (const { name, user, binned } of chosen) {
    if (user !== undefined) {
      throw new Error(`Cannot delete ${name}: ${user} uses it; run down first`);
    }
    if (binned === undefined || hasPurgeFlag) continue;
    const remedy = commandLine(`volume purge ${name}`);
    throw new Error(`${name} is in the bin already; "${remedy}" deletes it for good`);
  }

  const command = commandHere("volume rm", hasPurgeFlag);
  const byRoot = Map.groupBy(chosen, ({ root }) => root);
  for (const [root, entries] of byRoot) {
    checkRoomFor(
      root,
      command,
      entries.map(({ folder: path, description }) => ({ path, description })),
    );
  }

  const isOwn = ({ stamp }: KeptData): boolean => stamp?.command === command.id;
  for (const [root, entries] of byRoot) {
    await reportingBin(root, isOwn, undefined, () => {
      for (const { name, folder: path, description, isKept, binned } of entries) {
        const notes = hasPurgeFlag ? describeSnapshotsAt(new DataStore(root), path) : [];
        const stem = stemOf(name.split(/[\\/]/).at(-1)!);
        const data = { root, path, stem, description, users: [] };
        if (binned) purge(binned);
        else discard(data, "named", console.error, command);
        console.log(`Deleted ${isKept ? name : description}.`);
        for (const note of notes) console.error(note);
      }
    });
  }
  if (hasPurgeFlag) pointOutCopiesOf(chosen);
}

/**
 * Brings back data that is set aside or in the bin. What is in its place is set aside.
 *
 * @param restoreByStart Does that for the data of `start`.
 */
export async function restoreVolumes(
  names: readonly string[],
  restoreByStart: (dataDir: string, name: string) => Promise<void>,
  dataDir: string = defaultDataDir(),
): Promise<void> {
  const all = allEntries(dataDir);
  const chosen = [...new Set(names)].map((name) => findEntry(all, name));
  const live = chosen.find(({ isKept }) => !isKept);
  if (live) throw new Error(`Cannot restore ${live.name}: it is not set aside, nor in the bin`);

  // A command lists what it has removed from first to last, and that goes back from last to first.
  chosen.reverse();
  for (const [root, entries] of Map.groupBy(chosen, ({ root }) => root)) {
    checkRoom(root, entries.flatMap(({ findDeparture }) => findDeparture?.() ?? []));
  }

  const command = commandHere("volume restore");
  for (const { name, restore } of chosen) {
    await (restore ? restore(command) : restoreByStart(dataDir, name));
  }
}

/**
 * Deletes some data in the bin for good, or all after a question. Returns the exit code.
 *
 * @throws {UsageError} If it would ask without a terminal.
 */
export async function purgeBin(
  names: readonly string[],
  isConfirmed: boolean,
  dataDir?: string,
): Promise<number> {
  const all = allEntries(dataDir);
  const chosen = names.length > 0
    ? names.map((name) => findEntry(all, name))
    : all.filter(({ binned }) => binned);
  const live = chosen.find(({ binned }) => binned === undefined);
  if (live !== undefined) {
    const remedy = removeLineFor(live.root, [live.name, "--purge"]);
    const advice = live.isKept ? `, but set aside; "${remedy}" deletes it for good` : "";
    throw new Error(`Cannot purge ${live.name}: it is not in the bin${advice}`);
  }

  if (names.length === 0 && chosen.length > 0 && !isConfirmed) {
    if (!Deno.stdin.isTerminal()) {
      throw new UsageError("purge empties the bin of all projects: confirm it with --yes.");
    }
    const list = chosen.map(({ name, description }) => `${name}: ${description}`).join("\n");
    if (!await askYesNo(`${list}\nDelete all of this for good?`)) return 1;
  }

  for (const { name, binned } of chosen) {
    purge(binned!);
    console.log(`Deleted ${name} for good.`);
  }
  if (chosen.length === 0) console.log("The bin is empty.");

  if (names.length > 0) pointOutCopiesOf(chosen);
  else for (const root of new Set(all.map(({ root }) => root))) pointOutUnpurged(root, () => true);
  return 0;
}
