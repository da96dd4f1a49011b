/** Makes a server's folder ready for a start, and points out data that the server will not find. */
import { existsSync, mkdirSync } from "node:fs";
import { join, posix, relative, resolve, sep } from "node:path";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { realPathOf } from "../stack/checkout.ts";
import { binOf, expiryMsOf, listAllKept } from "../stack/bin.ts";
import { adviseRestore, describeCommand, formatTime } from "../stack/bin_messages.ts";
import type { KeptData } from "../stack/kept_data.ts";
import { deleteExempt } from "../stack/deletion_gate.ts";
import { moveTree } from "../stack/move_tree.ts";
import { dataEntriesOf } from "../stack/place_info.ts";
import { hasDataOutOfReach } from "./bind_places.ts";
import type { ServerData, Storage } from "./container_spec.ts";
import { readOrigin } from "./project_index.ts";
import { findServer, refuseIfServed, restingProjects } from "./data_users.ts";
import { type DataStore, isMounted, type Owner, type Say, serverId } from "./data_store.ts";

/** From version 18 on, PostgreSQL's image has its data here, and refuses a mount with an earlier one's. */
const VERSIONED_DATA_PATH = /^\d+\/docker$/;
const POSTGRES_HOME = "/var/lib/postgresql";

/** Makes a server's folder ready for a start, and returns it. `say` hears of data that it will not find. */
export function prepareData(store: DataStore, owner: Owner, data: ServerData, say: Say): string {
  const { storage } = data;
  refuseIfServed(store, owner, data);
  upgradeData(store, owner, data);
  store.endRequestedRemoval();
  if (storage.type === "tmpfs") deleteExempt(store.placeOf(owner, storage));
  if (storage.type === "bind") prepareBind(store, owner, storage, say);
  if (!existsSync(store.serverFolderOf(owner, data))) {
    pointOutKept(store, owner, data, say);
    if (isMounted(storage.type)) pointOutHidden(store, owner, data, say);
    if (storage.type === "volume") pointOutRenamed(store, owner, data, say);
  }

  const folder = store.folderOf(owner, data);
  makePrivateFolder(folder);
  return folder;
}

/** Moves a server's data from where version 1 of a project's folder has it, unless its new place has data too. */
export function upgradeData(store: DataStore, owner: Owner, data: ServerData): void {
  const { storage, releasedStorage: version1 } = data;
  if (findServer(store, owner, data) !== undefined) return;
  if (storage.type === "bind") store.binds.bringHome(storage);
  if (version1 === undefined || store.keptInPlace(owner, data) !== undefined) return;
  const target = store.serverFolderOf(owner, data);
  if (existsSync(target)) return;

  // A mounted folder moves with its project, whose name then changes.
  const isShared = storage.type === "bind" && version1.type === "bind" ||
    storage.isGlobal && version1.type === "volume";
  const others = isShared && !store.isUsers ? restingProjects(store, owner) : [];
  const projects = [owner.project ?? "", ...others];
  const source = projects
    .map((project) => join(store.version1Place(project, version1), serverId(data)))
    .find((folder) => existsSync(folder));
  if (source === undefined) return;
  if (storage.type === "bind") makeBind(store, storage);
  moveTree(source, target);
}

function makeBind(store: DataStore, storage: Storage): void {
  try {
    mkdirSync(storage.path!, { recursive: true });
  } catch {
    // It is a file, or Docker would make it as root. Its data is kept apart then.
  }
  store.binds.make(storage);
}

function prepareBind(store: DataStore, owner: Owner, storage: Storage, say: Say): void {
  const isNew = !existsSync(store.placeOf(owner, storage));
  makeBind(store, storage);
  if (!isNew || hasDataOutOfReach(storage)) return;

  for (const { path, asideName } of store.binds.list()) {
    if (asideName === undefined || realPathOf(path) !== realPathOf(storage.path!)) continue;
    say(
      `${owner.service ?? owner.name} starts empty. The data of an earlier ${storage.name} is ` +
        `set aside; ${adviseRestore(store.root, asideName)}`,
    );
  }
}

/** Names the latest data of a server that is in the bin or set aside. */
function pointOutKept(store: DataStore, owner: Owner, data: ServerData, say: Say): void {
  if (store.isTemporary) return;
  const folder = resolve(store.serverFolderOf(owner, data));
  const hasFolder = ({ from, path, stamp }: KeptData): boolean =>
    stamp !== undefined && (folder + sep).startsWith(from + sep) &&
    existsSync(join(path, relative(from!, folder)));
  const latest = listAllKept(store.root).findLast(hasFolder);
  if (latest === undefined) return;

  const server = owner.service ?? owner.name;
  const stamp = latest.stamp!;
  const fate = latest.folder.startsWith(binOf(store.root).folder)
    ? `moved its data to the bin. Until ${formatTime(expiryMsOf(stamp))},`
    : "set its data aside;";
  const remedy = `${adviseRestore(store.root, latest.name)} while ${server} is stopped`;
  say(`${server} starts empty: ${describeCommand(stamp)} has ${fate} ${remedy}`);
}

/** A new mount point or data path leaves the earlier data in the mount, where the server does not look. */
function pointOutHidden(store: DataStore, owner: Owner, data: ServerData, say: Say): void {
  const { storage } = data;
  const place = store.placeOf(owner, storage);
  const name = owner.service ?? owner.name;
  const subpaths = dataEntriesOf(place)
    .filter((entry) => entry.startsWith("_") && existsSync(join(place, entry, serverId(data))))
    .map((entry) => decodeURIComponent(entry.slice(1)));

  for (const subpath of subpaths) {
    const mount = `the ${storage.type === "bind" ? "folder" : "volume"} ${storage.name}`;
    const where = `${mount} has data ${
      subpath === "" ? "at its root" : `in its subfolder "${subpath}"`
    }`;
    if (data.kind === "postgres" && VERSIONED_DATA_PATH.test(storage.subpath)) {
      throw new Error(
        `Cannot start ${name}: ${where}, and this version looks in ${storage.subpath}. To open that ` +
          `data, set PGDATA=${posix.join(POSTGRES_HOME, subpath)}, or else use another volume`,
      );
    }
    say(`${name} starts empty, though ${where}. The earlier data path still leads to it`);
  }
}

function pointOutRenamed(store: DataStore, owner: Owner, data: ServerData, say: Say): void {
  const { storage, releasedStorage: version1 } = data;
  if (owner.project === undefined || storage.isGlobal) return;
  const hasData = (project: string): boolean =>
    existsSync(store.serverFolderOf({ ...owner, project }, data)) ||
    version1?.type === "volume" &&
      existsSync(join(store.version1Place(project, version1), serverId(data)));

  // Of all the user's projects, only one whose checkout is gone can be an earlier name of this one.
  const isGone = (project: string): boolean =>
    !store.isUsers ||
    readOrigin(join(store.root, project)).folders.every((folder) => !existsSync(folder));

  for (const project of restingProjects(store, owner).filter(hasData).filter(isGone)) {
    say(
      `${owner.service} starts empty: its volume ${storage.name} has data under the project name ` +
        `${project}. To use that data, add --project-name ${project}`,
    );
  }
}
