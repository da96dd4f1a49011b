/** Who uses the data in a store: the checkouts that have started on it, and the containers that have it now. */
import { basename, dirname, join, resolve, sep } from "node:path";
import { commandLine } from "../../_internal/cli/command_name.ts";
import { type Checkout, checkoutAt, realPathOf } from "../stack/checkout.ts";
import { type ProjectConsent, strangersAmong } from "../stack/deletion_gate.ts";
import { dataEntriesOf, readPlaceInfo, writePlaceInfo } from "../stack/place_info.ts";
import { findRunning } from "../stack/running.ts";
import { SHARED_FOLDER } from "../stack/set_aside.ts";
import type { ContainerSpec, ServerData, Storage } from "./container_spec.ts";
import { projectsIn, readOrigin } from "./project_index.ts";
import { isUnfinished, tryReadRecords } from "./records.ts";
import { DataStore, isMounted, type Owner, storagesOf } from "./data_store.ts";

function runningSpecs(projectFolder: string): ContainerSpec[] {
  const records = tryReadRecords(projectFolder)?.filter(isUnfinished) ?? [];
  return records.length > 0 && findRunning(projectFolder) ? records.map(({ spec }) => spec) : [];
}

/** Returns the name of a container of any project that uses the folder of a volume or of a mount's data. */
export function findUserOf(store: DataStore, place: string): string | undefined {
  return findUserAmong(store, projectsIn(store.root), place);
}

/** Notes that a checkout uses the data in some mounts, and the labels that its file gives them. */
export function noteUse(
  store: DataStore,
  owner: Owner,
  storages: readonly Storage[],
  checkout: Checkout | undefined,
): void {
  for (const storage of storages) {
    const isOfContainer = storage.type === "anonymous" && store.isUsers;
    if (storage.type !== "volume" && !isOfContainer) continue;

    const place = store.placeOf(owner, storage);
    const isReplaced = ({ folder, identity }: Checkout): boolean =>
      identity === undefined ? folder === checkout?.folder : identity === checkout?.identity;
    const others = usersOf(store, place).filter((user) => !isReplaced(user));
    const known = readPlaceInfo(place)?.labels;
    const ofFile = { "com.docker.compose.project": owner.project!, ...storage.labels };
    writePlaceInfo(place, {
      labels: storage.isExternal ? known : { ...known, ...ofFile },
      users: checkout && store.isUsers ? [checkout, ...others] : others,
    });
  }
}

/** Returns the folders of the unrelated checkouts that have used the data in a mount. */
export function findStrangersOf(
  store: DataStore,
  owner: Owner,
  storage: Storage,
  consent: ProjectConsent,
): string[] {
  const place = store.placeOf(owner, storage);
  return dataEntriesOf(place).length > 0 ? strangersAmong(usersOf(store, place), consent) : [];
}

/** Whether a container has data at a path, above it or below it. */
export function hasDataAt(store: DataStore, spec: ContainerSpec, path: string): boolean {
  const overlaps = (place: string): boolean =>
    (path + sep).startsWith(place + sep) || place.startsWith(path + sep);
  const kept = spec.server && store.keptInPlace(spec, spec.server);
  return [...storagesOf(spec).map((storage) => store.placeOf(spec, storage)), kept ?? []].flat()
    .some((place) => overlaps(resolve(place)));
}

/**
 * @param spared A project whose containers do not count, since its host will stop them.
 * @throws {Error} If a container runs on a path. `action` is what cannot be done then.
 */
export function refuseIfRunningOn(
  store: DataStore,
  path: string,
  action: string,
  spared?: string,
): void {
  const user = findRunningOn(store, path, spared);
  if (user !== undefined) throw new Error(`Cannot ${action}: ${user} runs; stop it first`);
}

/** Returns the name of a container that uses this volume: one of some, or of another project. */
export function findUserOfVolume(
  store: DataStore,
  owner: Owner,
  storage: Storage,
  specs: readonly ContainerSpec[],
): string | undefined {
  if (storage.type !== "volume" || storage.isExternal) return undefined;
  const others = otherProjects(store, owner).map((project) => join(store.root, project));
  const place = store.placeOf(owner, storage);
  return specs.find((spec) => uses(store, spec, place))?.name ??
    findUserAmong(store, others, place);
}

/** @throws {Error} If a server of another project runs on the same data. */
export function refuseIfServed(store: DataStore, owner: Owner, data: ServerData): void {
  const { user, project } = findServer(store, owner, data) ?? {};
  if (user === undefined) return;
  throw new Error(
    `${user} runs on the data of ${owner.service ?? owner.name}, in ${data.storage.name}. ` +
      `Stop it first: "${commandLine(`stop --project-name ${project}`)}"`,
  );
}

/** Only the user's store has data of several checkouts. Data without a note of its own has those of its project. */
export function usersOf(store: DataStore, place: string): readonly Checkout[] {
  if (!store.isUsers) return [];
  const noted = readPlaceInfo(place)?.users;
  if (noted !== undefined) return noted;

  const projectFolder = resolve(place, "..", "..");
  const isOfProject = dirname(projectFolder) === resolve(store.root);
  if (!isOfProject || dataEntriesOf(place).length === 0) return [];
  const { folders } = readOrigin(projectFolder);
  return folders.map((folder) => checkoutAt(folder, basename(projectFolder)));
}

/** Returns the name of a running container whose data is at a path, above it or below it. */
function findRunningOn(store: DataStore, path: string, spared?: string): string | undefined {
  for (const folder of projectsIn(store.root).filter((folder) => basename(folder) !== spared)) {
    const user = runningSpecs(folder).find((spec) => hasDataAt(storeOf(store, folder), spec, path));
    if (user !== undefined) return user.name;
  }
  return undefined;
}

/** Returns the store as a project's host sees it, which has its own containers of no project. */
function storeOf(store: DataStore, projectFolder: string): DataStore {
  return new DataStore(store.root, { hostProject: basename(projectFolder) });
}

/** Returns the container of another project whose server runs on the same data. */
export function findServer(
  store: DataStore,
  owner: Owner,
  { kind, storage }: ServerData,
): { user: string; project: string } | undefined {
  if (!isMounted(storage.type)) return undefined;
  const placeOf = (owner: Owner, storage: Storage): string =>
    join(realPathOf(storage.path ?? store.placeOf(owner, storage)), storage.subpath);

  for (const project of otherProjects(store, owner)) {
    const user = runningSpecs(join(store.root, project)).find((spec) =>
      spec.server?.kind === kind && placeOf(spec, spec.server.storage) === placeOf(owner, storage)
    );
    if (user !== undefined) return { user: user.name, project };
  }
  return undefined;
}

function uses(store: DataStore, spec: ContainerSpec, place: string): boolean {
  return storagesOf(spec).some((storage) => store.placeOf(spec, storage) === place);
}

/** A project whose containers are unknown may use its own volumes, and while it runs any shared one. */
function findUserAmong(
  store: DataStore,
  projectFolders: readonly string[],
  place: string,
): string | undefined {
  const isShared = place.startsWith(join(store.root, SHARED_FOLDER));
  for (const folder of projectFolders) {
    const specs = tryReadRecords(folder)?.map(({ spec }) => spec);
    const user = specs?.find((spec) => uses(storeOf(store, folder), spec, place));
    if (user !== undefined) return user.name;

    const mayUse = () => isShared ? findRunning(folder) : dirname(dirname(place)) === folder;
    if (specs === undefined && mayUse()) return `the project ${basename(folder)}`;
  }
  return undefined;
}

function otherProjects(store: DataStore, { project }: Owner): string[] {
  return projectsIn(store.root).map((folder) => basename(folder)).filter((name) =>
    name !== project
  );
}

/** Returns the other projects of this folder that do not run. */
export function restingProjects(store: DataStore, owner: Owner): string[] {
  return otherProjects(store, owner).filter((name) =>
    findRunning(join(store.root, name)) === undefined
  );
}
