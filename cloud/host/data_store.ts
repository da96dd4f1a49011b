/**
 * The folders of servers' data. Each is named after what holds the data in Docker, so that it lasts as
 * long. Version 2 of the layout, below `.groundwork`:
 *
 * - `PROJECT/volumes/NAME`: a volume of the project, until `down --volumes`;
 * - `PROJECT/containers/NAME`: no mount or an anonymous volume, until the container is removed;
 * - `PROJECT/standalone/NAME`: the same for a container of `docker run` on the project's host;
 * - `.tmpfs/NAME` in either of those two folders: a tmpfs, until the next start;
 * - `_shared/volumes/NAME`: a volume with a name of its own, which outlives a project's name;
 * - `_shared/binds`, `_shared/aside` and `.bin`: see `bind_places.ts`, `set_aside.ts` and `bin.ts`.
 *
 * Each of them has a folder `_SUBPATH` for each data path below the mount, and that has the service's own
 * folder, such as `sql`. A volume may also have a folder `files`, with what programs have written into it,
 * and the file of `place_info.ts`.
 *
 * Version 3 is the same below the user's data folder.
 *
 * Version 1 has `PROJECT/TYPE/NAME/sql`, where TYPE is `volume`, `bind`, `container` or `tmpfs`. Such a
 * folder is moved when its service is first used.
 */
import { existsSync } from "node:fs";
import { createHash } from "node:crypto";
import { basename, dirname, join, posix, resolve } from "node:path";
import { systemClock } from "../../_internal/time.ts";
import { serviceNamed } from "../services/catalog.ts";
import { idOf } from "../stack/defined_service.ts";
import { type Command, newCommand, type Removal } from "../stack/deletion_gate.ts";
import { folderSize } from "../stack/folder_size.ts";
import type { LiveData } from "../stack/kept_data.ts";
import { dataEntriesOf, writePlaceInfo } from "../stack/place_info.ts";
import { SHARED_FOLDER } from "../stack/set_aside.ts";
import { userProjectsFolder } from "../stack/user_folder.ts";
import type { SnapshotScope } from "../stack/snapshots.ts";
import { BindPlaces, OWN_FOLDER } from "./bind_places.ts";
import {
  type ContainerSpec,
  type ServerData,
  type Storage,
  volumeNameOf,
} from "./container_spec.ts";
import { type ForkOrigin, readForkOrigin } from "./forks.ts";
import { marksOfMount } from "./moved_folders.ts";
import { projectsIn } from "./project_index.ts";
import { formerProjectsIn, snapshotMarksOf } from "./snapshot_owners.ts";

/** The container that some data is of. */
export type Owner = Pick<ContainerSpec, "name" | "project" | "service">;

/** Takes notes for the user. */
export type Say = (line: string) => void;

export interface StoredVolume {
  /** The name that Docker has for it. */
  readonly name: string;
  readonly folder: string;
  readonly project?: string;
}

/** The data that a container has, or had, in no mount. */
export interface StoredContainer {
  readonly owner: Owner;
  readonly folder: string;
  /** Present if it is a fork's. */
  readonly fork: ForkOrigin | undefined;
}

interface StoreOptions {
  /** The project whose folder has the data of containers that belong to none. */
  readonly hostProject?: string;
  readonly isTemporary?: boolean;
  /** The folder whose bin a temporary store uses. Without one, its data is exempt. */
  readonly binRoot?: string | undefined;
}

export const FILES_FOLDER = "files";
export const TMPFS_FOLDER = ".tmpfs";
/** The Engine API knows no commands, so removals that follow each other within this time count as one. */
const SAME_COMMAND_MS = 2_000;
/** File systems take names of 255 bytes. */
const MAX_NAME_LENGTH = 200;

function encode(text: string): string {
  return encodeURIComponent(text).replace(/^\.|^$/, "_$&");
}

function decode(name: string): string {
  return decodeURIComponent(name.replace(/^_(?=\.|$)/, ""));
}

/** Returns a text as the name of a file, on every system. */
function fileName(text: string): string {
  const name = encode(text).replaceAll("*", "%2A");
  if (name.length <= MAX_NAME_LENGTH) return name;
  return createHash("sha256").update(text).digest("hex");
}

/** A tmpfs has a folder of its own, so that it never takes the place of data that lasts. */
export function tmpfsBeside(place: string): string {
  return join(dirname(place), TMPFS_FOLDER, basename(place));
}

export function isMounted(type: string): boolean {
  return type === "volume" || type === "bind";
}

/**
 * Names the folders of all projects' data below one folder. `data_users.ts`, `prepare_data.ts`, `remove_data.ts` and
 * `restore_data.ts` work on them.
 */
export class DataStore {
  /** The user's folder of projects, a `.groundwork`, or the folder of a temporary host. */
  readonly root: string;
  /** Whether it ends with a command. */
  readonly isTemporary: boolean;
  readonly binds: BindPlaces;
  /** The folder whose bin it uses. That of a test run has none. */
  readonly binRoot: string | undefined;
  readonly hostProject: string | undefined;
  #latest: { readonly command: Command; readonly timeMs: number } | undefined;

  constructor(root: string, options: StoreOptions = {}) {
    this.root = root;
    this.isTemporary = options.isTemporary ?? false;
    this.binds = new BindPlaces(root, this.isTemporary);
    this.binRoot = this.isTemporary ? options.binRoot : root;
    this.hostProject = options.hostProject;
  }

  /**
   * Whether it has the projects of all checkouts. It is not asked before it matters, since `start`
   * also runs without a home folder, and without the permission to ask for it.
   */
  get isUsers(): boolean {
    return resolve(this.root) === userProjectsFolder();
  }

  listVolumes(): StoredVolume[] {
    const inside = (parent: string) =>
      dataEntriesOf(join(parent, "volumes"))
        .map((entry) => ({ name: decode(entry), folder: join(parent, "volumes", entry) }));
    const ofProjects = projectsIn(this.root).flatMap((folder) => {
      const project = basename(folder);
      return inside(folder)
        .map((volume) => ({ ...volume, name: `${project}_${volume.name}`, project }));
    });
    return [...ofProjects, ...inside(join(this.root, SHARED_FOLDER))];
  }

  /** Returns the data in no mount: of a project's services, and of its host's other containers. */
  listContainers(project: string = this.hostProject ?? SHARED_FOLDER): StoredContainer[] {
    return ["containers", "standalone"].flatMap((kind) =>
      dataEntriesOf(join(this.root, project, kind)).map((entry) => {
        const [name, folder] = [decode(entry), join(this.root, project, kind, entry)];
        const owner = kind === "containers" ? { name, project, service: name } : { name };
        return { owner, folder, fork: readForkOrigin(folder) };
      })
    ).filter(({ folder }) => dataEntriesOf(folder).length > 0);
  }

  /** Returns the removal for a request of the Engine API, which names what it removes. `title` is that of a new command. */
  requestedRemoval(title: string): Removal {
    const timeMs = systemClock.monotonic();
    const isSame = this.#latest !== undefined && timeMs - this.#latest.timeMs < SAME_COMMAND_MS;
    const command = isSame ? this.#latest!.command : newCommand(title, this.hostProject);
    this.#latest = { command, timeMs };
    return { consent: "named", command, say() {} };
  }

  /** Has the next request of the Engine API count as a new command. */
  endRequestedRemoval(): void {
    this.#latest = undefined;
  }

  /** Makes a volume that belongs to no project. */
  createVolume(name: string, labels: Readonly<Record<string, string>>): void {
    writePlaceInfo(this.volumePlace(SHARED_FOLDER, name), { labels, users: [] });
  }

  /** Returns the size of the data that a container has in no mount. */
  sizeOfContainer(owner: Owner): number {
    const place = this.containerPlace(owner);
    return folderSize(place) + folderSize(tmpfsBeside(place));
  }

  /** Says whose a server's snapshots are, unless the store is temporary. */
  snapshotScopeOf(owner: Owner, { storage }: ServerData): SnapshotScope | undefined {
    if (this.isTemporary) return undefined;
    const { root } = this;
    const marks = snapshotMarksOf(root, owner.project, storage);
    return { root, project: this.hostProject, marks, formerProjects: formerProjectsIn(root) };
  }

  /** Returns the folder of the data that a container has in no mount. */
  containerPlace({ name, project, service }: Owner): string {
    if (project !== undefined) {
      return join(this.root, project, "containers", fileName(service ?? name));
    }
    return join(this.root, this.hostProject ?? SHARED_FOLDER, "standalone", fileName(name));
  }

  /** Returns the folder in which a server makes its own. */
  folderOf(owner: Owner, data: ServerData): string {
    return this.keptInPlace(owner, data) ??
      join(this.placeOf(owner, data.storage), fileName(`_${data.storage.subpath}`));
  }

  /** Returns a server's own folder. It may not exist yet. */
  serverFolderOf(owner: Owner, data: ServerData): string {
    return join(this.folderOf(owner, data), serverId(data));
  }

  /** Returns the folder of the files that programs see in a volume. It may not exist yet. */
  filesOf(owner: Owner, storage: Storage): string {
    const subpath = posix.resolve("/", storage.subpath);
    return resolve(join(this.placeOf(owner, storage), FILES_FOLDER, subpath));
  }

  /** Returns the paths below the mount of a volume at which servers have their data. */
  dataPathsIn(owner: Owner, storage: Storage): string[] {
    return dataEntriesOf(this.placeOf(owner, storage)).filter((entry) => entry.startsWith("_"))
      .map((entry) =>
        posix.relative(`/${storage.subpath}`, `/${decodeURIComponent(entry.slice(1))}`)
      )
      .filter((path) => path.split("/")[0] !== "..");
  }

  /** Returns the mounted folder that a place is in, if it is in one. */
  mountOf(place: string): LiveData["mount"] {
    return basename(place) === OWN_FOLDER ? marksOfMount(dirname(place)) : undefined;
  }

  /** Returns the folder of a volume. */
  volumePlace(project: string, name: string): string {
    return join(this.root, project, "volumes", fileName(name));
  }

  /** Returns the folder of a mount's data. */
  placeOf(owner: Owner, storage: Storage): string {
    if (storage.type === "bind") return this.binds.placeOf(storage);
    if (storage.type === "tmpfs") return tmpfsBeside(this.containerPlace(owner));
    if (storage.type !== "volume") return this.containerPlace(owner);
    const project = storage.isGlobal ? undefined : owner.project;
    const place = this.volumePlace(project ?? SHARED_FOLDER, storage.name);
    if (existsSync(place)) return place;

    // Outside its project, a volume goes by the name that Docker has for it: `shop_backups`.
    const name = volumeNameOf(owner.project, storage);
    const isSame = (volume: StoredVolume): boolean =>
      volume.name === name && (project === undefined || volume.project === undefined);
    return this.listVolumes().find(isSame)?.folder ?? place;
  }

  /** Returns the folder of a mount's data in version 1. */
  version1Place(project: string, { type, name }: { type: string; name: string }): string {
    return join(this.root, project, encode(type), encode(name));
  }

  /**
   * Returns the folder of version 1 for data that it kept in a mount which is not the server's real one.
   * That data stays there: in its container's folder, the next `down` would delete it.
   */
  keptInPlace(owner: Owner, data: ServerData): string | undefined {
    const { storage, releasedStorage: version1 } = data;
    if (version1 === undefined || !isMounted(version1.type)) return undefined;
    const lastsAsLong = storage.type === "bind" || storage.type === version1.type;
    if (lastsAsLong) return undefined;
    const place = this.version1Place(owner.project ?? "", version1);
    return existsSync(join(place, serverId(data))) ? place : undefined;
  }
}

/** How some data is named once it has left its place. */
export interface Title {
  readonly stem: string;
  readonly description: string;
}

export function dataOf({ name, project, service }: Owner): Title {
  const stem = project === undefined ? name : `${project}-${service}`;
  return { stem, description: `the data of ${service ?? name}` };
}

export function titleOf({ owner, fork }: Omit<StoredContainer, "folder">): Title {
  return fork ? { stem: owner.name, description: `the fork ${owner.name}` } : dataOf(owner);
}

/** Returns the mount of a container's server, and its named volumes. */
export function storagesOf({ server, volumes = [] }: ContainerSpec): Storage[] {
  return [...server ? [server.storage] : [], ...volumes.map(({ storage }) => storage)];
}

export function serverId({ kind }: ServerData): string {
  return idOf(serviceNamed(kind));
}
