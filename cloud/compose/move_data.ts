/** `volume move`: takes the projects of a checkout's `.groundwork` to the user's data folder. */
import {
  closeSync,
  cpSync,
  existsSync,
  fsyncSync,
  mkdtempSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { syncFolder } from "../../_internal/platform.ts";
import { bindNameOf, markerOf, MOUNTED_FILE } from "../host/bind_places.ts";
import { DataStore, SHARED_FOLDER } from "../host/data_store.ts";
import { noteOrigin, projectsIn } from "../host/project_index.ts";
import { readRecords, writeRecords } from "../host/records.ts";
import { findRunning, FolderLock } from "../stack/running.ts";
import { LOCK_FILE, PROJECTS_FOLDER } from "../stack/stack_folder.ts";
import { userProjectsFolder } from "../stack/user_folder.ts";
import { readStorages } from "./plan.ts";
import { type Invocation, openTarget } from "./session.ts";
import { checkUserFolder, holdsProjects } from "./store.ts";

interface Move {
  readonly from: string;
  readonly to: string;
  /** Adapts the copy to its new place. */
  adapt?(copy: string): void;
}

function syncTree(path: string): void {
  for (const entry of readdirSync(path, { withFileTypes: true })) {
    const inner = join(path, entry.name);
    if (entry.isDirectory()) syncTree(inner);
    if (!entry.isFile()) continue;
    const descriptor = openSync(inner, "r+");
    fsyncSync(descriptor);
    closeSync(descriptor);
  }
  syncFolder(path);
}

function listMoves(store: string, projectFolder: string): Move[] {
  const root = userProjectsFolder();
  const projects = projectsIn(store).map((from): Move => ({
    from,
    to: join(root, basename(from)),
    adapt: (copy) => writeRecords(copy, readRecords(from)),
  }));
  const shared = new DataStore(store).listVolumes().filter(({ project }) => project === undefined);
  return [
    ...projects,
    ...shared.map(({ name, folder: from, isBind }): Move => {
      if (!isBind) return { from, to: join(root, SHARED_FOLDER, "volumes", basename(from)) };
      const path = resolve(projectFolder, name);
      return {
        from,
        to: join(root, SHARED_FOLDER, "binds", bindNameOf(path)),
        adapt: (copy) => writeFileSync(join(copy, MOUNTED_FILE), markerOf(path)),
      };
    }),
  ];
}

/** Copies all before any takes its place, so that a full disk changes nothing. */
function copyAll(moves: readonly Move[]): void {
  const staging = join(userProjectsFolder(), `_moving-${crypto.randomUUID()}`);
  const copyOf = (index: number) => join(staging, String(index));
  try {
    for (const [index, { from, adapt }] of moves.entries()) {
      makePrivateFolder(copyOf(index));
      cpSync(from, copyOf(index), {
        recursive: true,
        filter: (path) => basename(path) !== LOCK_FILE,
      });
      adapt?.(copyOf(index));
      syncTree(copyOf(index));
    }
    for (const [index, { to }] of moves.entries()) {
      makePrivateFolder(dirname(to));
      renameSync(copyOf(index), to);
      syncFolder(dirname(to));
    }
  } finally {
    rmSync(staging, { recursive: true, force: true });
  }
}

/** Moves the data, and keeps the old folder under another name. */
export async function moveData(invocation: Invocation): Promise<void> {
  const { project, name, treatAs } = openTarget(invocation, true);
  const store = join(dirname(project.paths[0]!), PROJECTS_FOLDER);
  if (!holdsProjects(store)) throw new Error(`There is nothing to move: ${store} has no project`);
  const obstacle = checkUserFolder();
  if (obstacle !== undefined) throw new Error(`Cannot move the data: ${obstacle}`);

  const folders = projectsIn(store);
  {
    using locks = new DisposableStack();
    for (const folder of folders) {
      const lock = findRunning(folder) ? undefined : await FolderLock.take(folder);
      if (!locks.use(lock)) {
        throw new Error(`Stop the project ${basename(folder)} before you move it`);
      }
    }
    for (const [service, data] of await readStorages({ project, treatAs })) {
      new DataStore(store).upgrade({ name: service, project: name, service }, data);
    }

    const moves = listMoves(store, project.folder);
    const taken = moves.find(({ to }) => existsSync(to));
    if (taken !== undefined) {
      throw new Error(
        `Cannot move ${taken.from}: ${taken.to} exists. Delete the one that you do not need`,
      );
    }
    copyAll(moves);
  }

  noteOrigin(join(userProjectsFolder(), name), project.paths);
  // Names that begin with a dot are not projects, so the next command looks in the user's folder.
  const kept = mkdtempSync(join(store, ".moved-"));
  for (const entry of readdirSync(store).filter((entry) => !/^(?:\.|_data$)/.test(entry))) {
    renameSync(join(store, entry), join(kept, entry));
  }
  const names = folders.map((folder) => basename(folder)).join(", ");
  console.log(`Moved ${names} to ${userProjectsFolder()}. You can delete the old copy in ${kept}.`);
}
