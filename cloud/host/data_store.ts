/**
 * The folders of servers' data. Each is named after what holds the data in Docker, so that it lasts as
 * long. Version 2 of the layout, below `.groundwork`:
 *
 * - `PROJECT/volumes/NAME`: a volume of the project, until `down --volumes`;
 * - `PROJECT/containers/NAME`: no mount, an anonymous volume or a tmpfs, until the container is removed;
 * - `PROJECT/standalone/NAME`: the same for a container of `docker run` on the project's host;
 * - `_shared/volumes/NAME`: a volume with a name of its own, which outlives a project's name;
 * - `_shared/binds/PATH`: a mounted folder. Its file `mounted` says that the folder has existed.
 *
 * Each of them has a folder `_SUBPATH` for each data path below the mount, and that has the service's own
 * folder, such as `sql`. A volume may also have a folder `files`, with what programs have written into it.
 * No project's name begins with `_`.
 *
 * Version 3 is the same below the user's data folder, but for the mounted folders of
 * `bind_places.ts`.
 *
 * Version 1 has `PROJECT/TYPE/NAME/sql`, where TYPE is `volume`, `bind`, `container` or `tmpfs`. Such a
 * folder is moved when its service is first used.
 */
import { existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from "node:fs";
import { createHash } from "node:crypto";
import { basename, dirname, join, posix, relative, resolve } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { replaceSharedContents } from "../../_internal/disk/replace_contents.ts";
import { syncFolder } from "../../_internal/platform.ts";
import { serviceNamed } from "../services/catalog.ts";
import { idOf } from "../stack/defined_service.ts";
import { findRunning } from "../stack/running.ts";
import { userProjectsFolder } from "../stack/user_folder.ts";
import type { ContainerSpec, ServerData, Storage } from "./container_spec.ts";
import { bindNameOf, findMoved, markerOf, MOUNTED_FILE, readMarker } from "./bind_places.ts";
import { projectsIn, readOrigin } from "./project_index.ts";
import { isUnfinished, tryReadRecords } from "./records.ts";

/** The container that some data is of. */
export type Owner = Pick<ContainerSpec, "name" | "project" | "service">;

/** A volume, or the data that stands for a mounted folder. */
export interface StoredVolume {
  /** The name that Docker has for it, or the folder's path. */
  readonly name: string;
  readonly folder: string;
  readonly project?: string;
  readonly isBind?: boolean;
}

export const SHARED_FOLDER = "_shared";
const FILES_FOLDER = "files";
const SET_ASIDE_FOLDER = "deleted";
/** From version 18 on, PostgreSQL's image has its data here, and refuses a mount with an earlier one's. */
const VERSIONED_DATA_PATH = /^\d+\/docker$/;
const POSTGRES_HOME = "/var/lib/postgresql";
/** File systems take names of 255 bytes. */
const MAX_NAME_LENGTH = 200;

function encode(text: string): string {
  return encodeURIComponent(text).replace(/^\.|^$/, "_$&");
}

function decode(name: string): string {
  return decodeURIComponent(name.replace(/^_(?=\.|$)/, ""));
}

function runningSpecs(projectFolder: string): ContainerSpec[] {
  const records = tryReadRecords(projectFolder)?.filter(isUnfinished) ?? [];
  return records.length > 0 && findRunning(projectFolder) ? records.map(({ spec }) => spec) : [];
}

/** Returns a text as the name of a file, on every system. */
function fileName(text: string): string {
  const name = encode(text).replaceAll("*", "%2A");
  if (name.length <= MAX_NAME_LENGTH) return name;
  return createHash("sha256").update(text).digest("hex");
}

function remove(folder: string): boolean {
  if (!existsSync(folder)) return false;
  rmSync(folder, { recursive: true, force: true });
  return true;
}

function move(from: string, to: string): void {
  makePrivateFolder(dirname(to));
  renameSync(from, to);
  syncFolder(dirname(to));
  syncFolder(dirname(from));
}

function isMounted(type: string): boolean {
  return type === "volume" || type === "bind";
}

/** Keeps the data of all projects below one folder. Its callers see to it that no server uses what it deletes. */
export class DataStore {
  /** The user's folder of projects, a `.groundwork`, or the folder of a temporary host. */
  readonly root: string;
  readonly #hostProject: string | undefined;

  /** @param hostProject The project whose folder has the data of containers that belong to none. */
  constructor(root: string, hostProject?: string) {
    this.root = root;
    this.#hostProject = hostProject;
  }

  /**
   * Whether it has the projects of all checkouts. It is not asked before it matters, since `start`
   * also runs without a home folder, and without the permission to ask for it.
   */
  get #isUsers(): boolean {
    return resolve(this.root) === userProjectsFolder();
  }

  /** Returns all volumes, and the data that stands for mounted folders. */
  listVolumes(): StoredVolume[] {
    const inside = (...parts: string[]) => {
      const parent = join(...parts);
      // macOS leaves a `.DS_Store` in each folder that its user opens.
      return (existsSync(parent) ? readdirSync(parent) : []).sort()
        .filter((entry) => !entry.startsWith("."))
        .map((entry) => ({ name: decode(entry), folder: join(parent, entry) }));
    };
    const ofProjects = projectsIn(this.root).flatMap((folder) => {
      const project = basename(folder);
      return inside(folder, "volumes")
        .map((volume) => ({ ...volume, name: `${project}_${volume.name}`, project }));
    });
    const binds = inside(this.root, SHARED_FOLDER, "binds")
      .map(({ name, folder }) => ({
        name: this.#isUsers && readMarker(folder)?.path || name,
        folder,
        isBind: true,
      }));
    return [...ofProjects, ...inside(this.root, SHARED_FOLDER, "volumes"), ...binds];
  }

  /** Returns the name of a container of any project that uses a volume. */
  findUserOf({ folder }: StoredVolume): string | undefined {
    return this.#findUserAmong(projectsIn(this.root), folder);
  }

  /** Returns the folder in which a server makes its own. */
  folderOf(owner: Owner, data: ServerData): string {
    return this.#keptInPlace(owner, data) ??
      join(this.#placeOf(owner, data.storage), fileName(`_${data.storage.subpath}`));
  }

  /** Returns the folder of the files that programs see in a volume. It may not exist yet. */
  filesOf(owner: Owner, storage: Storage): string {
    const subpath = posix.resolve("/", storage.subpath);
    return resolve(join(this.#placeOfFiles(owner, storage), FILES_FOLDER, subpath));
  }

  /** Makes a server's folder ready for a start, and returns it. `say` hears of data that it will not find. */
  prepare(owner: Owner, data: ServerData, say: (line: string) => void): string {
    const { storage } = data;
    this.upgrade(owner, data);
    this.refuseIfServed(owner, data);
    if (storage.type === "tmpfs") remove(this.#placeOf(owner, storage));
    if (storage.type === "bind") this.#followBind(owner, storage, say);
    if (!existsSync(this.#serverFolder(owner, data))) {
      if (isMounted(storage.type)) this.#pointOutHidden(owner, data, say);
      if (storage.type === "volume") this.#pointOutRenamed(owner, data, say);
    }

    const folder = this.folderOf(owner, data);
    makePrivateFolder(folder);
    return folder;
  }

  /** Moves a server's data from where version 1 or its folder's earlier path has it, unless its new place has data too. */
  upgrade(owner: Owner, data: ServerData): void {
    const { storage, releasedStorage: released } = data;
    if (storage.type === "bind" && this.#isUsers) this.#followMove(owner, storage);
    if (released === undefined || this.#keptInPlace(owner, data) !== undefined) return;
    const target = this.#serverFolder(owner, data);
    if (existsSync(target)) return;

    // A mounted folder moves with its project, whose name then changes.
    const isShared = storage.type === "bind" && released.type === "bind" ||
      storage.isGlobal && released.type === "volume";
    const others = isShared && !this.#isUsers ? this.#restingProjects(owner) : [];
    const projects = [owner.project ?? "", ...others];
    const source = projects
      .map((project) => join(this.#releasedPlace(project, released), serverId(data)))
      .find((folder) => existsSync(folder));
    if (source !== undefined) move(source, target);
  }

  /** Deletes a server's data, whatever holds it. Returns whether it had any. */
  reset(owner: Owner, data: ServerData): boolean {
    this.upgrade(owner, data);
    return remove(this.#serverFolder(owner, data));
  }

  /** Deletes the data that a container has in no mount. Returns whether it had any. */
  removeContainer(owner: Owner): boolean {
    return remove(this.#containerPlace(owner));
  }

  /** Returns the name of a container that uses this volume: one of some, or of another project. */
  findUserOfVolume(
    owner: Owner,
    storage: Storage,
    specs: readonly ContainerSpec[],
  ): string | undefined {
    if (storage.type !== "volume" || storage.isExternal) return undefined;
    const others = this.#otherProjects(owner).map((project) => join(this.root, project));
    const place = this.#placeOf(owner, storage);
    return specs.find((spec) => this.#uses(spec, place))?.name ??
      this.#findUserAmong(others, place);
  }

  /** @throws {Error} If a server of another project runs on the same data. */
  refuseIfServed(owner: Owner, data: ServerData): void {
    if (data.storage.type !== "bind" && !data.storage.isGlobal) return;
    const folder = this.#serverFolder(owner, data);
    for (const project of this.#otherProjects(owner)) {
      const user = runningSpecs(join(this.root, project))
        .filter(({ server }) => server?.kind === data.kind)
        .find((spec) => this.#serverFolder(spec, spec.server!) === folder);
      if (user === undefined) continue;
      const stop = commandLine(`stop --project-name ${project}`);
      throw new Error(
        `${user.name} runs on the data of ${owner.service ?? owner.name}, in ` +
          `${data.storage.name}. Stop it first: "${stop}"`,
      );
    }
  }

  /** Deletes the volume that holds a server's data, unless it is external. Returns whether there was one. */
  removeVolumeOf(owner: Owner, data: ServerData): boolean {
    const kept = this.#keptInPlace(owner, data);
    if (kept !== undefined) return data.releasedStorage!.type === "volume" && remove(kept);
    const { storage } = data;
    return storage.type === "volume" && !storage.isExternal &&
      remove(this.#placeOf(owner, storage));
  }

  /**
   * Deletes the files in a volume, unless it is external. Returns whether the volume is gone with them,
   * which it is not if it also has a server's data.
   */
  removeFilesOf(owner: Owner, storage: Storage): boolean {
    const place = this.#placeOf(owner, storage);
    if (storage.isExternal || !remove(join(place, FILES_FOLDER))) return false;
    return readdirSync(place).every((entry) => entry.startsWith(".")) && remove(place);
  }

  #uses(spec: ContainerSpec, place: string): boolean {
    const { server, volumes = [] } = spec;
    return server !== undefined && this.#placeOf(spec, server.storage) === place ||
      volumes.some(({ storage }) => this.#placeOfFiles(spec, storage) === place);
  }

  /** Outside its project, a volume goes by the name that Docker has for it: `shop_backups`. */
  #placeOfFiles(owner: Owner, storage: Storage): string {
    const place = this.#placeOf(owner, storage);
    if (!storage.isGlobal || existsSync(place)) return place;
    const ofProject = this.listVolumes().find(({ name, project }) =>
      project && name === storage.name
    );
    return ofProject?.folder ?? place;
  }

  /** A project whose containers are unknown may use its own volumes, and while it runs any shared one. */
  #findUserAmong(projectFolders: readonly string[], place: string): string | undefined {
    const isShared = place.startsWith(join(this.root, SHARED_FOLDER));
    for (const folder of projectFolders) {
      const specs = tryReadRecords(folder)?.map(({ spec }) => spec);
      const user = specs?.find((spec) => this.#uses(spec, place));
      if (user !== undefined) return user.name;

      const mayUse = () => isShared ? findRunning(folder) : dirname(dirname(place)) === folder;
      if (specs === undefined && mayUse()) return `the project ${basename(folder)}`;
    }
    return undefined;
  }

  #serverFolder(owner: Owner, data: ServerData): string {
    return join(this.folderOf(owner, data), serverId(data));
  }

  #containerPlace({ name, project, service }: Owner): string {
    if (project !== undefined) {
      return join(this.root, project, "containers", fileName(service ?? name));
    }
    return join(this.root, this.#hostProject ?? SHARED_FOLDER, "standalone", fileName(name));
  }

  #placeOf(owner: Owner, { type, name, path, isGlobal }: Storage): string {
    if (type === "bind") {
      return join(
        this.root,
        SHARED_FOLDER,
        "binds",
        this.#isUsers ? bindNameOf(path!) : fileName(name),
      );
    }
    if (type !== "volume") return this.#containerPlace(owner);
    const project = isGlobal ? undefined : owner.project;
    return join(this.root, project ?? SHARED_FOLDER, "volumes", fileName(name));
  }

  #releasedPlace(project: string, { type, name }: { type: string; name: string }): string {
    return join(this.root, project, encode(type), encode(name));
  }

  /**
   * Returns the folder of version 1 for data that it kept in a mount which is not the server's real one.
   * That data stays there: in its container's folder, the next `down` would delete it.
   */
  #keptInPlace(owner: Owner, data: ServerData): string | undefined {
    const { storage, releasedStorage: released } = data;
    if (released === undefined || !isMounted(released.type)) return undefined;
    const lastsAsLong = storage.type === "bind" || storage.type === released.type;
    if (lastsAsLong) return undefined;
    const place = this.#releasedPlace(owner.project ?? "", released);
    return existsSync(join(place, serverId(data))) ? place : undefined;
  }

  #otherProjects({ project }: Owner): string[] {
    return projectsIn(this.root).map((folder) => basename(folder)).filter((name) =>
      name !== project
    );
  }

  /** Returns the other projects of this folder that do not run. */
  #restingProjects(owner: Owner): string[] {
    return this.#otherProjects(owner).filter((name) =>
      findRunning(join(this.root, name)) === undefined
    );
  }

  #followMove(owner: Owner, storage: Storage): void {
    const place = this.#placeOf(owner, storage);
    if (existsSync(place)) return;
    const aside = join(this.root, SHARED_FOLDER, SET_ASIDE_FOLDER);
    const earlier = findMoved(storage.path!, [dirname(place), aside]);
    if (earlier !== undefined) move(earlier, place);
  }

  /** People reset a database by deleting its mounted folder. Its data is set aside, in case they did not mean to. */
  #followBind(owner: Owner, storage: Storage, say: (line: string) => void): void {
    const place = this.#placeOf(owner, storage);
    const marker = join(place, MOUNTED_FILE);
    if (existsSync(marker) && !existsSync(storage.path!)) {
      const aside = join(this.root, SHARED_FOLDER, SET_ASIDE_FOLDER, basename(place));
      remove(aside);
      move(place, aside);
      say(
        `${owner.service ?? owner.name} starts empty, since ${storage.name} was deleted; ` +
          `its earlier data is in ${this.#isUsers ? aside : relative(dirname(this.root), aside)}`,
      );
    }

    try {
      mkdirSync(storage.path!, { recursive: true });
    } catch {
      // Docker makes it as root. Without it the data is kept, and only that reset is missing.
      return;
    }
    makePrivateFolder(place);
    const text = markerOf(storage.path!);
    const isCurrent = existsSync(marker) && readFileSync(marker, "utf8") === text;
    if (!isCurrent) replaceSharedContents(marker, text);
  }

  /** A new mount point or data path leaves the earlier data in the mount, where the server does not look. */
  #pointOutHidden(owner: Owner, data: ServerData, say: (line: string) => void): void {
    const { storage } = data;
    const place = this.#placeOf(owner, storage);
    const name = owner.service ?? owner.name;
    const subpaths = (existsSync(place) ? readdirSync(place) : [])
      .filter((entry) => entry.startsWith("_") && existsSync(join(place, entry, serverId(data))))
      .map((entry) => decodeURIComponent(entry.slice(1)));

    for (const subpath of subpaths) {
      const where = `${storage.name} has data ${subpath === "" ? "at its root" : `in ${subpath}`}`;
      if (data.kind === "postgres" && VERSIONED_DATA_PATH.test(storage.subpath)) {
        throw new Error(
          `Cannot start ${name}: ${where}, and this version looks in ${storage.subpath}. To open that ` +
            `data, set PGDATA=${posix.join(POSTGRES_HOME, subpath)}, or else use another volume`,
        );
      }
      say(`${name} starts empty, though ${where}. The earlier data path still leads to it`);
    }
  }

  #pointOutRenamed(owner: Owner, data: ServerData, say: (line: string) => void): void {
    const { storage, releasedStorage: released } = data;
    if (owner.project === undefined || storage.isGlobal) return;
    const hasData = (project: string): boolean =>
      existsSync(this.#serverFolder({ ...owner, project }, data)) ||
      released?.type === "volume" &&
        existsSync(join(this.#releasedPlace(project, released), serverId(data)));

    // Of all the user's projects, only one whose checkout is gone can be an earlier name of this one.
    const isGone = (project: string): boolean =>
      !this.#isUsers ||
      readOrigin(join(this.root, project)).folders.every((folder) => !existsSync(folder));

    for (const project of this.#restingProjects(owner).filter(hasData).filter(isGone)) {
      say(
        `${owner.service} starts empty: its volume ${storage.name} has data under the project name ` +
          `${project}. To use that data, add --project-name ${project}`,
      );
    }
  }
}

function serverId({ kind }: ServerData): string {
  return idOf(serviceNamed(kind));
}
