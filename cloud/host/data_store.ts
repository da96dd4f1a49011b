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
import { existsSync, mkdirSync } from "node:fs";
import { createHash } from "node:crypto";
import { basename, dirname, join, posix, relative, resolve, sep } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { systemClock } from "../../_internal/time.ts";
import { serviceNamed } from "../services/catalog.ts";
import { NO_VOLUME } from "../stack/snapshot_store.ts";
import { type Checkout, checkoutAt, realPathOf } from "../stack/checkout.ts";
import { idOf } from "../stack/defined_service.ts";
import {
  adviseRestore,
  type Command,
  deleteExempt,
  discard,
  exchange,
  newCommand,
  type ProjectConsent,
  type Removal,
  strangersAmong,
} from "../stack/deletion_gate.ts";
import { folderSize } from "../stack/folder_size.ts";
import type { KeptData, LiveData } from "../stack/kept_data.ts";
import { moveTree } from "../stack/move_tree.ts";
import { dataEntriesOf, readPlaceInfo, writePlaceInfo } from "../stack/place_info.ts";
import { findRunning } from "../stack/running.ts";
import { SHARED_FOLDER } from "../stack/set_aside.ts";
import { userProjectsFolder } from "../stack/user_folder.ts";
import type { SnapshotScope } from "../stack/snapshots.ts";
import { BindPlaces, hasDataOutOfReach, OWN_FOLDER } from "./bind_places.ts";
import {
  type ContainerSpec,
  type ServerData,
  type Storage,
  volumeNameOf,
} from "./container_spec.ts";
import { type ForkOrigin, readForkOrigin } from "./forks.ts";
import { findMoved, marksOfMount } from "./moved_folders.ts";
import { projectsIn, readOrigin } from "./project_index.ts";
import { isUnfinished, tryReadRecords } from "./records.ts";
import {
  describeUnpurged,
  formerProjectsIn,
  snapshotMarksOf,
  volumeMarksOf,
} from "./snapshot_owners.ts";

/** The container that some data is of. */
export type Owner = Pick<ContainerSpec, "name" | "project" | "service">;

/** Takes notes for the user. */
type Say = (line: string) => void;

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

const FILES_FOLDER = "files";
const TMPFS_FOLDER = ".tmpfs";
/** The Engine API knows no commands, so removals that follow each other within this time count as one. */
const SAME_COMMAND_MS = 2_000;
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

/** A tmpfs has a folder of its own, so that it never takes the place of data that lasts. */
function tmpfsBeside(place: string): string {
  return join(dirname(place), TMPFS_FOLDER, basename(place));
}

function isMounted(type: string): boolean {
  return type === "volume" || type === "bind";
}

/**
 * Keeps the data of all projects below one folder. What it deletes passes `deletion_gate.ts`, and its callers see
 * to it that no server uses that.
 */
export class DataStore {
  /** The user's folder of projects, a `.groundwork`, or the folder of a temporary host. */
  readonly root: string;
  /** Whether it ends with a command. */
  readonly isTemporary: boolean;
  readonly binds: BindPlaces;
  /** The folder whose bin it uses. That of a test run has none. */
  readonly binRoot: string | undefined;
  readonly #hostProject: string | undefined;
  #latest: { readonly command: Command; readonly timeMs: number } | undefined;

  constructor(root: string, options: StoreOptions = {}) {
    this.root = root;
    this.isTemporary = options.isTemporary ?? false;
    this.binds = new BindPlaces(root, this.isTemporary);
    this.binRoot = this.isTemporary ? options.binRoot : root;
    this.#hostProject = options.hostProject;
  }

  /**
   * Whether it has the projects of all checkouts. It is not asked before it matters, since `start`
   * also runs without a home folder, and without the permission to ask for it.
   */
  get #isUsers(): boolean {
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
  listContainers(project: string = this.#hostProject ?? SHARED_FOLDER): StoredContainer[] {
    return ["containers", "standalone"].flatMap((kind) =>
      dataEntriesOf(join(this.root, project, kind)).map((entry) => {
        const [name, folder] = [decode(entry), join(this.root, project, kind, entry)];
        const owner = kind === "containers" ? { name, project, service: name } : { name };
        return { owner, folder, fork: readForkOrigin(folder) };
      })
    ).filter(({ folder }) => dataEntriesOf(folder).length > 0);
  }

  /** Returns the removal for a request of the Engine API, which names what it removes. */
  requestedRemoval(): Removal {
    const timeMs = systemClock.monotonic();
    const isSame = this.#latest !== undefined && timeMs - this.#latest.timeMs < SAME_COMMAND_MS;
    const command = isSame ? this.#latest!.command : newCommand(this.#hostProject);
    this.#latest = { command, timeMs };
    return { consent: "named", command, say() {} };
  }

  /** Makes a volume that belongs to no project. */
  createVolume(name: string, labels: Readonly<Record<string, string>>): void {
    writePlaceInfo(this.#volumePlace(SHARED_FOLDER, name), { labels, users: [] });
  }

  /** Returns the name of a container of any project that uses the folder of a volume or of a mount's data. */
  findUserOf(place: string): string | undefined {
    return this.#findUserAmong(projectsIn(this.root), place);
  }

  /** Notes that a checkout uses the data in some mounts, and the labels that its file gives them. */
  noteUse(owner: Owner, storages: readonly Storage[], checkout: Checkout | undefined): void {
    for (const storage of storages) {
      const isOfContainer = storage.type === "anonymous" && this.#isUsers;
      if (storage.type !== "volume" && !isOfContainer) continue;

      const place = this.#placeOf(owner, storage);
      const isReplaced = ({ folder, identity }: Checkout): boolean =>
        identity === undefined ? folder === checkout?.folder : identity === checkout?.identity;
      const others = this.#usersOf(place).filter((user) => !isReplaced(user));
      const known = readPlaceInfo(place)?.labels;
      const ofFile = { "com.docker.compose.project": owner.project!, ...storage.labels };
      writePlaceInfo(place, {
        labels: storage.isExternal ? known : { ...known, ...ofFile },
        users: checkout && this.#isUsers ? [checkout, ...others] : others,
      });
    }
  }

  /** Returns the folders of the unrelated checkouts that have used the data in a mount. */
  findStrangers(owner: Owner, storage: Storage, consent: ProjectConsent): string[] {
    const place = this.#placeOf(owner, storage);
    return dataEntriesOf(place).length > 0 ? strangersAmong(this.#usersOf(place), consent) : [];
  }

  /**
   * Returns the path to which kept data goes back. If its mounted folder has moved, it follows that.
   *
   * @param known Mounts that no container may have yet.
   * @throws {Error} If its note cannot be read, or its checkout is nowhere to be found.
   */
  homeOf({ name, from, mount }: KeptData, known: readonly Storage[] = []): string {
    if (from === undefined) throw new Error(`Cannot restore ${name}: its origin is unknown`);
    if (mount === undefined || existsSync(dirname(mount.path))) return from;

    const projects = projectsIn(this.root);
    const recorded = projects.flatMap((folder) => tryReadRecords(folder) ?? [])
      .flatMap(({ spec }) => storagesOf(spec));
    const moved = findMoved(
      mount,
      [...known, ...recorded].flatMap(({ path }) => path ?? []),
      [resolve("."), ...projects.flatMap((folder) => readOrigin(folder).folders)],
    );
    if (moved !== undefined) return join(moved, relative(mount.path, from));
    throw new Error(
      `Cannot restore ${name}: ${dirname(mount.path)} is gone. If you have moved it, run this ` +
        "there; otherwise create it again",
    );
  }

  /**
   * Moves kept data to a path, and keeps what is there in turn. A server's folder joins the other data of its
   * volume or container, and so do its users.
   *
   * @throws {Error} If a container runs on that path.
   */
  putBack(data: KeptData, to: string, removal: Removal): void {
    this.refuseIfRunningOn(to, `restore ${data.name}`);

    const isServerFolder = basename(dirname(to)).startsWith("_");
    const place = isServerFolder ? resolve(to, "..", "..") : to;
    const users = this.#usersOf(place);
    exchange(data, { root: this.root, path: to, users, mount: this.#mountOf(place) }, removal);
    if (isServerFolder && data.users.length > 0) {
      writePlaceInfo(place, { ...readPlaceInfo(place), users: [...users, ...data.users] });
    }
  }

  /** Returns the description of data that has gone back to a path, with the mounted folder that it is of. */
  describeAt({ description, from, mount }: KeptData, home: string): string {
    const isAround = ({ folder }: { folder: string }): boolean =>
      home.startsWith(resolve(folder) + sep);
    const mounted = mount === undefined
      ? this.binds.list().find(isAround)?.path
      : resolve(home, relative(from!, mount.path));
    return mounted === undefined ? description : `${description} in ${mounted}`;
  }

  /** Whether a container has data at a path, above it or below it. */
  hasDataAt(spec: ContainerSpec, path: string): boolean {
    const overlaps = (place: string): boolean =>
      (path + sep).startsWith(place + sep) || place.startsWith(path + sep);
    const kept = spec.server && this.#keptInPlace(spec, spec.server);
    return [...storagesOf(spec).map((storage) => this.#placeOf(spec, storage)), kept ?? []].flat()
      .some((place) => overlaps(resolve(place)));
  }

  /** @throws {Error} If a container runs on a path. `action` is what cannot be done then. */
  refuseIfRunningOn(path: string, action: string): void {
    const user = this.#findRunningOn(path);
    if (user !== undefined) throw new Error(`Cannot ${action}: ${user} runs; stop it first`);
  }

  /**
   * Moves a folder into the place of a volume, which may be new. The volume keeps its labels and
   * users, and its earlier data is set aside.
   *
   * @throws {Error} If a container runs on it.
   */
  fillVolume(name: string, folder: string, say: Say): void {
    const known = this.listVolumes().find((volume) => volume.name === name);
    const place = known?.folder ?? this.#volumePlace(SHARED_FOLDER, name);
    this.refuseIfRunningOn(place, `replace ${name}`);

    const labels = known ? readPlaceInfo(place)?.labels : {};
    writePlaceInfo(folder, { labels, users: this.#usersOf(place) });
    const title = { stem: name, description: `the earlier data of ${name}` };
    this.#discardPlace(place, title, { consent: "none", command: newCommand(known?.project), say });
    moveTree(folder, place);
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
    return { root, project: this.#hostProject, marks, formerProjects: formerProjectsIn(root) };
  }

  /** Returns the folder of the data that a container has in no mount. */
  containerPlace({ name, project, service }: Owner): string {
    if (project !== undefined) {
      return join(this.root, project, "containers", fileName(service ?? name));
    }
    return join(this.root, this.#hostProject ?? SHARED_FOLDER, "standalone", fileName(name));
  }

  /** Returns the folder in which a server makes its own. */
  folderOf(owner: Owner, data: ServerData): string {
    return this.#keptInPlace(owner, data) ??
      join(this.#placeOf(owner, data.storage), fileName(`_${data.storage.subpath}`));
  }

  /** Returns a server's own folder. It may not exist yet. */
  serverFolderOf(owner: Owner, data: ServerData): string {
    return join(this.folderOf(owner, data), serverId(data));
  }

  /** Returns the folder of the files that programs see in a volume. It may not exist yet. */
  filesOf(owner: Owner, storage: Storage): string {
    const subpath = posix.resolve("/", storage.subpath);
    return resolve(join(this.#placeOf(owner, storage), FILES_FOLDER, subpath));
  }

  /** Returns the paths below the mount of a volume at which servers have their data. */
  dataPathsIn(owner: Owner, storage: Storage): string[] {
    return dataEntriesOf(this.#placeOf(owner, storage)).filter((entry) => entry.startsWith("_"))
      .map((entry) =>
        posix.relative(`/${storage.subpath}`, `/${decodeURIComponent(entry.slice(1))}`)
      )
      .filter((path) => path.split("/")[0] !== "..");
  }

  /** Makes a server's folder ready for a start, and returns it. `say` hears of data that it will not find. */
  prepare(owner: Owner, data: ServerData, say: Say): string {
    const { storage } = data;
    this.refuseIfServed(owner, data);
    this.upgrade(owner, data);
    this.#latest = undefined;
    if (storage.type === "tmpfs") deleteExempt(this.#placeOf(owner, storage));
    if (storage.type === "bind") this.#prepareBind(owner, storage, say);
    if (!existsSync(this.serverFolderOf(owner, data))) {
      if (isMounted(storage.type)) this.#pointOutHidden(owner, data, say);
      if (storage.type === "volume") this.#pointOutRenamed(owner, data, say);
    }

    const folder = this.folderOf(owner, data);
    makePrivateFolder(folder);
    return folder;
  }

  /** Moves a server's data from where an earlier release has it, unless its new place has data too. */
  upgrade(owner: Owner, data: ServerData): void {
    const { storage, releasedStorage: released } = data;
    if (this.#findServer(owner, data) !== undefined) return;
    if (storage.type === "bind") this.binds.bringHome(storage);
    if (released === undefined || this.#keptInPlace(owner, data) !== undefined) return;
    const target = this.serverFolderOf(owner, data);
    if (existsSync(target)) return;

    // A mounted folder moves with its project, whose name then changes.
    const isShared = storage.type === "bind" && released.type === "bind" ||
      storage.isGlobal && released.type === "volume";
    const others = isShared && !this.#isUsers ? this.#restingProjects(owner) : [];
    const projects = [owner.project ?? "", ...others];
    const source = projects
      .map((project) => join(this.#releasedPlace(project, released), serverId(data)))
      .find((folder) => existsSync(folder));
    if (source === undefined) return;
    if (storage.type === "bind") this.#makeBind(storage);
    moveTree(source, target);
  }

  /** Takes a server's data away, whatever holds it. Returns whether it has deleted any. */
  reset(owner: Owner, data: ServerData, removal: Removal): boolean {
    this.upgrade(owner, data);
    const place = this.#placeOf(owner, data.storage);
    const marks = snapshotMarksOf(this.root, owner.project, data.storage);
    const isDeleted = this.#discard(
      this.serverFolderOf(owner, data),
      place,
      dataOf(owner),
      removal,
    );
    if (isDeleted) this.#pointOutSnapshots(owner, marks, removal);
    return isDeleted;
  }

  /** Takes away the data that a container has in no mount. Returns whether it has deleted any. */
  removeContainer(owner: Owner, removal: Removal): boolean {
    const place = this.containerPlace(owner);
    const hadTmpfs = this.#discardPlace(tmpfsBeside(place), dataOf(owner), removal);
    const title = titleOf({ owner, fork: readForkOrigin(place) });
    const isDeleted = this.#discardPlace(place, title, removal) || hadTmpfs;
    if (isDeleted) this.#pointOutSnapshots(owner, [NO_VOLUME], removal);
    return isDeleted;
  }

  /** Takes away a volume that no container uses. */
  removeVolume({ name, folder, project }: StoredVolume, removal: Removal): void {
    this.#discardVolume({ name, ...project && { project } }, folder, name, removal);
  }

  /** Returns the sentences about the snapshots that would outlast a purge of a volume's or a container's folder. */
  describeSnapshotsAt(place: string): string[] {
    const volume = this.listVolumes().find(({ folder }) => folder === place);
    if (volume !== undefined) {
      return volumeMarksOf(volume.name, place)
        .flatMap((mark) => describeUnpurged(this.root, volume.project, volume, [mark]) ?? []);
    }

    const project = basename(resolve(place, "..", ".."));
    return this.listContainers(project).filter(({ folder }) => folder === place)
      .flatMap(({ owner }) => describeUnpurged(this.root, project, owner, [NO_VOLUME]) ?? []);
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
    const { user, project } = this.#findServer(owner, data) ?? {};
    if (user === undefined) return;
    throw new Error(
      `${user} runs on the data of ${owner.service ?? owner.name}, in ${data.storage.name}. ` +
        `Stop it first: "${commandLine(`stop --project-name ${project}`)}"`,
    );
  }

  /** Takes away the volume that holds a server's data, unless it is external. Returns whether it has deleted one. */
  removeVolumeOf(owner: Owner, data: ServerData, removal: Removal): boolean {
    const { storage, releasedStorage: released } = data;
    const kept = this.#keptInPlace(owner, data);
    const isRemovable = kept === undefined
      ? storage.type === "volume" && !storage.isExternal
      : released!.type === "volume";
    const place = kept ?? this.#placeOf(owner, storage);
    const name = volumeNameOf(owner.project, storage);
    return isRemovable && this.#discardVolume(owner, place, name, removal);
  }

  /**
   * Takes away the files in a volume, unless it is external. Returns whether the volume is deleted with them,
   * which it is not if it also has a server's data.
   */
  removeFilesOf(owner: Owner, storage: Storage, removal: Removal): boolean {
    if (storage.isExternal) return false;
    const place = this.#placeOf(owner, storage);
    const title = volumeOf(owner, storage);
    if (dataEntriesOf(place).every((entry) => entry === FILES_FOLDER)) {
      return this.#discardPlace(place, title, removal);
    }
    this.#discard(join(place, FILES_FOLDER), place, title, removal);
    return false;
  }

  /** Passes a place, or a path in it, through the gate. */
  #discard(path: string, place: string, title: Title, { consent, command, say }: Removal): boolean {
    // Version 1 may have a server's data in a volume, and so outside the place of its tmpfs.
    const isTmpfs = basename(dirname(place)) === TMPFS_FOLDER && path.startsWith(place);
    if (isTmpfs || this.binRoot === undefined) {
      const hasData = existsSync(path);
      deleteExempt(path);
      return hasData;
    }

    const data = { path, users: this.#usersOf(place), mount: this.#mountOf(place), ...title };
    return discard({ root: this.binRoot, ...data }, consent, say, command);
  }

  /** A place without data has nothing to keep, and does not count as deleted. */
  #discardPlace(place: string, title: Title, removal: Removal): boolean {
    if (dataEntriesOf(place).length > 0) return this.#discard(place, place, title, removal);
    deleteExempt(place);
    return false;
  }

  #discardVolume(owner: Owner, place: string, name: string, removal: Removal): boolean {
    const marks = volumeMarksOf(name, place);
    const title = { stem: name, description: `the volume ${name}` };
    if (!this.#discardPlace(place, title, removal)) return false;
    for (const mark of marks) this.#pointOutSnapshots(owner, [mark], removal);
    return true;
  }

  /** Snapshots outlast a purge, so its user must hear of them. */
  #pointOutSnapshots(owner: Owner, marks: readonly string[], { command, say }: Removal): void {
    if (command?.purges !== "all" || this.isTemporary) return;
    const note = describeUnpurged(this.root, owner.project ?? this.#hostProject, owner, marks);
    if (note !== undefined) say(note);
  }

  #mountOf(place: string): LiveData["mount"] {
    return basename(place) === OWN_FOLDER ? marksOfMount(dirname(place)) : undefined;
  }

  /** Only the user's store has data of several checkouts. Earlier releases noted those only for a whole project. */
  #usersOf(place: string): readonly Checkout[] {
    if (!this.#isUsers) return [];
    const noted = readPlaceInfo(place)?.users;
    if (noted !== undefined) return noted;

    const projectFolder = resolve(place, "..", "..");
    const isOfProject = dirname(projectFolder) === resolve(this.root);
    if (!isOfProject || dataEntriesOf(place).length === 0) return [];
    const { folders } = readOrigin(projectFolder);
    return folders.map((folder) => checkoutAt(folder, basename(projectFolder)));
  }

  /** Returns the name of a running container whose data is at a path, above it or below it. */
  #findRunningOn(path: string): string | undefined {
    for (const folder of projectsIn(this.root)) {
      const user = runningSpecs(folder).find((spec) => this.#of(folder).hasDataAt(spec, path));
      if (user !== undefined) return user.name;
    }
    return undefined;
  }

  /** Returns the store as a project's host sees it, which has its own containers of no project. */
  #of(projectFolder: string): DataStore {
    return new DataStore(this.root, { hostProject: basename(projectFolder) });
  }

  /** Returns the container of another project whose server runs on the same data. */
  #findServer(
    owner: Owner,
    { kind, storage }: ServerData,
  ): { user: string; project: string } | undefined {
    if (!isMounted(storage.type)) return undefined;
    const placeOf = (owner: Owner, storage: Storage): string =>
      join(realPathOf(storage.path ?? this.#placeOf(owner, storage)), storage.subpath);

    for (const project of this.#otherProjects(owner)) {
      const user = runningSpecs(join(this.root, project)).find((spec) =>
        spec.server?.kind === kind && placeOf(spec, spec.server.storage) === placeOf(owner, storage)
      );
      if (user !== undefined) return { user: user.name, project };
    }
    return undefined;
  }

  #uses(spec: ContainerSpec, place: string): boolean {
    return storagesOf(spec).some((storage) => this.#placeOf(spec, storage) === place);
  }

  /** A project whose containers are unknown may use its own volumes, and while it runs any shared one. */
  #findUserAmong(projectFolders: readonly string[], place: string): string | undefined {
    const isShared = place.startsWith(join(this.root, SHARED_FOLDER));
    for (const folder of projectFolders) {
      const specs = tryReadRecords(folder)?.map(({ spec }) => spec);
      const user = specs?.find((spec) => this.#of(folder).#uses(spec, place));
      if (user !== undefined) return user.name;

      const mayUse = () => isShared ? findRunning(folder) : dirname(dirname(place)) === folder;
      if (specs === undefined && mayUse()) return `the project ${basename(folder)}`;
    }
    return undefined;
  }

  #volumePlace(project: string, name: string): string {
    return join(this.root, project, "volumes", fileName(name));
  }

  #placeOf(owner: Owner, storage: Storage): string {
    if (storage.type === "bind") return this.binds.placeOf(storage);
    if (storage.type === "tmpfs") return tmpfsBeside(this.containerPlace(owner));
    if (storage.type !== "volume") return this.containerPlace(owner);
    const project = storage.isGlobal ? undefined : owner.project;
    const place = this.#volumePlace(project ?? SHARED_FOLDER, storage.name);
    if (existsSync(place)) return place;

    // Outside its project, a volume goes by the name that Docker has for it: `shop_backups`.
    const name = volumeNameOf(owner.project, storage);
    const isSame = (volume: StoredVolume): boolean =>
      volume.name === name && (project === undefined || volume.project === undefined);
    return this.listVolumes().find(isSame)?.folder ?? place;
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

  #makeBind(storage: Storage): void {
    try {
      mkdirSync(storage.path!, { recursive: true });
    } catch {
      // It is a file, or Docker would make it as root. Its data is kept apart then.
    }
    this.binds.make(storage);
  }

  #prepareBind(owner: Owner, storage: Storage, say: Say): void {
    const isNew = !existsSync(this.#placeOf(owner, storage));
    this.#makeBind(storage);
    if (!isNew || hasDataOutOfReach(storage)) return;

    for (const { path, asideName } of this.binds.list()) {
      if (asideName === undefined || realPathOf(path) !== realPathOf(storage.path!)) continue;
      say(
        `${owner.service ?? owner.name} starts empty. The data of an earlier ${storage.name} is ` +
          `set aside; ${adviseRestore(asideName)}`,
      );
    }
  }

  /** A new mount point or data path leaves the earlier data in the mount, where the server does not look. */
  #pointOutHidden(owner: Owner, data: ServerData, say: Say): void {
    const { storage } = data;
    const place = this.#placeOf(owner, storage);
    const name = owner.service ?? owner.name;
    const subpaths = dataEntriesOf(place)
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

  #pointOutRenamed(owner: Owner, data: ServerData, say: Say): void {
    const { storage, releasedStorage: released } = data;
    if (owner.project === undefined || storage.isGlobal) return;
    const hasData = (project: string): boolean =>
      existsSync(this.serverFolderOf({ ...owner, project }, data)) ||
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

/** How some data is named once it has left its place. */
interface Title {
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

function volumeOf({ project }: Owner, storage: Storage): Title {
  const stem = volumeNameOf(project, storage);
  return { stem, description: `the volume ${stem}` };
}

/** Returns the mount of a container's server, and its named volumes. */
export function storagesOf({ server, volumes = [] }: ContainerSpec): Storage[] {
  return [...server ? [server.storage] : [], ...volumes.map(({ storage }) => storage)];
}

function serverId({ kind }: ServerData): string {
  return idOf(serviceNamed(kind));
}
