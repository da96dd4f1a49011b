/** `volume ls`, `rm`, `restore` and `snapshot list`: the data in the stores, whichever project it is of, and what is set aside. */
import { existsSync } from "node:fs";
import { basename, join } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { DataStore, type StoredVolume } from "../host/data_store.ts";
import { projectsIn, visibleStores } from "../host/project_index.ts";
import { readRecords } from "../host/records.ts";
import { POSTGRES } from "../services/postgres/definition.ts";
import { isBeforeRestore, SnapshotStore } from "../services/postgres/snapshot_store.ts";
import { deleteNamed } from "../stack/deletion_gate.ts";
import { listSetAside, plainWord } from "../stack/set_aside.ts";
import { folderSize } from "../stack/folder_size.ts";
import { dataEntriesOf } from "../stack/place_info.ts";
import { snapshot } from "../stack/snapshot_commands.ts";
import type { SnapshotInfo } from "../stack/snapshots.ts";
import { isProjectFolder } from "../stack/stack_folder.ts";
import { type ListFormat, print } from "./inventory.ts";

/** A volume, the data that is kept apart for a mounted folder, or data that is set aside. */
interface Entry {
  readonly name: string;
  readonly folder: string;
  /** The container that uses it. */
  readonly user?: string | undefined;
  /** Present if it is set aside. */
  readonly aside?: { readonly description: string; restore(): void | Promise<void> };
}

function setAsideIn(store: DataStore): Entry[] {
  return listSetAside(store.root).map(({ name, folder, path, description, from, users }) => {
    function restore(): void {
      if (from === undefined) throw new Error(`Cannot restore ${name}: its origin is unknown`);
      store.putBack({ name, path, users }, from, console.error);
      deleteNamed(folder);
      console.log(`Restored ${description}.`);
    }
    return { name, folder, aside: { description, restore } };
  });
}

function bindsIn(store: DataStore): Entry[] {
  return store.binds.list().map(({ folder, path, asideName: name }) => {
    if (name === undefined) {
      // The data of an earlier release is not yet in the place that its containers lead to.
      const user = store.findUserOf(folder) ?? store.findUserOf(store.binds.placeOf({ path }));
      return { name: path, folder, user };
    }

    function restore(): void {
      const data = { name: name!, path: folder, users: [] };
      store.putBack(data, store.binds.placeOf({ path }), console.error);
      store.binds.make({ path });
      console.log(`Restored the data of ${path}.`);
    }
    return { name, folder, aside: { description: `the data of an earlier ${path}`, restore } };
  });
}

/** Returns the snapshots in a stack's folder, by the servers that have some. */
function snapshotStoresIn(folder: string): Map<string, SnapshotStore> {
  const parent = join(folder, "snapshots");
  return new Map(
    dataEntriesOf(parent).map((
      entry,
    ) => [decodeURIComponent(entry), new SnapshotStore(join(parent, entry))]),
  );
}

/**
 * Returns the snapshots of a stack's PostgreSQL, whether it runs or not.
 *
 * @throws {Error} If it has several, or none of the name that is given.
 */
export function readSnapshots(folder: string, service: string | undefined): SnapshotInfo[] {
  if (!existsSync(folder)) throw new Error(`No stack has run on ${folder}`);
  const stores = snapshotStoresIn(folder);
  const isProject = isProjectFolder(folder);
  const created = readRecords(folder).filter(({ spec }) => spec.server?.kind === POSTGRES.name)
    .map(({ spec }) => spec.service ?? spec.name);

  // After `down` there are no containers, and only the snapshots tell of the servers.
  const names = !isProject ? [POSTGRES.name] : created.length > 0 ? created : [...stores.keys()];
  const isKnown = service === undefined
    ? names.length === 1
    : names.includes(service) || stores.has(service);
  if (!isKnown && names.length > 0) {
    throw new Error(`Choose a PostgreSQL server with --service: ${names.sort().join(", ")}`);
  }
  return stores.get(isProject ? service ?? names[0] ?? "" : POSTGRES.id)?.list() ?? [];
}

/** Returns the states that the restores of a project's snapshots have replaced. */
function replacedIn(projectFolder: string): Entry[] {
  return [...snapshotStoresIn(projectFolder)].flatMap(([service, store]) => {
    const saved = store.readable();
    return saved.filter(({ name }) => isBeforeRestore(name)).map(({ name, folder }) => ({
      name: plainWord(`${basename(projectFolder)}-${service}-${name}`),
      folder,
      aside: {
        description: `the data of ${service} before a snapshot was restored`,
        restore: () => snapshot(projectFolder, { action: "restore", name }, { service }),
      },
    }));
  });
}

function allEntries(): Entry[] {
  return visibleStores().map((root) => new DataStore(root)).flatMap((store) => [
    ...store.listVolumes()
      .map(({ name, folder }) => ({ name, folder, user: store.findUserOf(folder) })),
    ...bindsIn(store),
    ...setAsideIn(store),
    ...projectsIn(store.root).flatMap(replacedIn),
  ]);
}

/** Returns the error for a name that no volume has. */
export function missingVolume(name: string): Error {
  return new Error(`There is no volume ${name}; "${commandLine("volume ls")}" lists them`);
}

function findNamed<Item extends Entry>(all: readonly Item[], name: string): Item | undefined {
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

export function listVolumes(format: ListFormat): void {
  const all = allEntries();
  const hasAside = all.some(({ aside }) => aside);
  const items = all.map(({ name, folder, user = "", aside }) => ({
    Name: name,
    SizeBytes: folderSize(folder),
    UsedBy: user,
    ...hasAside && { SetAside: aside?.description ?? "" },
  }));
  print(items, ["NAME", "SIZE", "USED BY", ...hasAside ? ["SET ASIDE"] : []], format);
}

/** Deletes none unless all can go. */
export function removeVolumes(names: readonly string[]): void {
  const all = allEntries();
  const chosen = names.map((name) => findEntry(all, name));
  const used = chosen.find(({ user }) => user !== undefined);
  if (used !== undefined) {
    throw new Error(`Cannot delete ${used.name}: ${used.user} uses it; run down first`);
  }

  for (const { name, folder, aside } of chosen) {
    deleteNamed(folder);
    console.log(`Deleted ${aside ? "" : "the volume "}${name}.`);
  }
}

/** Brings back data that is set aside. What is in its place is set aside in turn. */
export async function restoreVolume(name: string): Promise<void> {
  const { aside } = findEntry(allEntries(), name);
  if (aside === undefined) throw new Error(`Cannot restore ${name}: it is not set aside`);
  await aside.restore();
}
