/** `volume move`: takes the projects of a checkout's `.groundwork` to the user's data folder. */
import { cpSync, existsSync, mkdtempSync, readdirSync, renameSync } from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { UsageError } from "../../_internal/cli/command_line.ts";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { plainName } from "../compose_file/project.ts";
import { DataStore } from "../host/data_store.ts";
import { noteOrigin, projectsIn } from "../host/project_index.ts";
import { readRecords, writeRecords } from "../host/records.ts";
import { binOf } from "../stack/bin.ts";
import { listKept, renameProjectIn } from "../stack/kept_data.ts";
import { moveTree, removeTree, syncTree } from "../stack/move_tree.ts";
import { asideOf, SHARED_FOLDER } from "../stack/set_aside.ts";
import { findRunning, FolderLock } from "../stack/running.ts";
import { LOCK_FILE, PROJECTS_FOLDER } from "../stack/stack_folder.ts";
import { userProjectsFolder } from "../stack/user_folder.ts";
import { readStorages } from "./plan.ts";
import { type Invocation, openTarget } from "./session.ts";
import { checkUserFolder, holdsProjects } from "./store.ts";
import { upgradeData } from "../host/prepare_data.ts";

interface Move {
  readonly from: string;
  readonly to: string;
  /** What its user can do if that path is taken. */
  readonly remedy: string;
  /** Adapts the copy to its new place. */
  adapt?(copy: string): void;
}

/** Containers have their project's name in theirs, so a renamed project gets new ones. Their data stays. */
function listMoves(store: DataStore, name: string, newName: string): Move[] {
  const root = userProjectsFolder();
  const projects = projectsIn(store.root).map((from): Move => {
    const project = basename(from);
    const isRenamed = project === name && newName !== name;
    const words = `volume move${project === name ? "" : ` --project-name ${project}`} --as NAME`;
    return {
      from,
      to: join(root, isRenamed ? newName : project),
      remedy: `Give this project another name: "${commandLine(words)}"`,
      adapt: (copy) => writeRecords(copy, isRenamed ? [] : readRecords(from)),
    };
  });

  const volumes = store.listVolumes().filter(({ project }) => project === undefined);
  const moveAsItIs = (from: string): Move => ({
    from,
    to: join(root, relative(store.root, from)),
    remedy:
      "Both have one name, so leave this checkout's data where it is: it goes on working there",
  });
  const shared = volumes.map(({ folder }) => moveAsItIs(folder));
  const kept = [asideOf(store.root), binOf(store.root)].flatMap((shelf) =>
    listKept(shelf).map(({ folder }): Move => ({
      ...moveAsItIs(folder),
      adapt: (copy) => renameProjectIn(copy, shelf, name, newName),
    }))
  );
  const binds = store.binds.list().map(({ folder: from }): Move => ({
    from,
    to: join(root, SHARED_FOLDER, "binds", crypto.randomUUID()),
    remedy: "Try again",
    adapt: (copy) => store.binds.describeForMove(from, copy),
  }));
  return [...projects, ...shared, ...kept, ...binds];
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
    for (const [index, { to }] of moves.entries()) moveTree(copyOf(index), to);
  } finally {
    removeTree(staging);
  }
}

/**
 * Moves the data, and keeps the old folder under another name.
 *
 * @param asName The project's name from then on, if that is to change.
 */
export async function moveData(invocation: Invocation, asName?: string): Promise<void> {
  const { project, name, treatAs } = openTarget(invocation, true);
  const newName = asName ?? name;
  if (!newName || newName !== plainName(newName)) {
    throw new UsageError(`--as needs lower-case letters, digits, "-" and "_", not "${newName}".`);
  }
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
      upgradeData(new DataStore(store), { name: service, project: name, service }, data);
    }

    const moves = listMoves(new DataStore(store), name, newName);
    const taken = moves.find(({ to }) => existsSync(to));
    if (taken !== undefined) {
      throw new Error(`Cannot move ${taken.from}: ${taken.to} exists. ${taken.remedy}`);
    }
    copyAll(moves);
  }

  noteOrigin(join(userProjectsFolder(), newName), project.paths);
  // Names that begin with a dot are not projects, so the next command looks in the user's folder.
  const kept = mkdtempSync(join(store, ".moved-"));
  for (const entry of readdirSync(store).filter((entry) => !/^(?:\.(?!bin$)|_data$)/.test(entry))) {
    renameSync(join(store, entry), join(kept, entry));
  }
  const names = folders.map((folder) => basename(folder)).join(", ");
  console.log(`Moved ${names} to ${userProjectsFolder()}. You can delete the old copy in ${kept}.`);
  if (newName !== name) {
    const file = basename(project.paths[0]!);
    console.log(`Now put "name: ${newName}" at the top of ${file}, so that up finds the data.`);
  }
}
