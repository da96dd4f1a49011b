/** Brings data that is in the bin or set aside back to its place in a store. */
import { existsSync } from "node:fs";
import { basename, dirname, join, relative, resolve, sep } from "node:path";
import { restoreLineFor } from "../stack/bin_messages.ts";
import { identityOf } from "../stack/checkout.ts";
import { exchange, type Removal } from "../stack/deletion_gate.ts";
import { hasData, type KeptData } from "../stack/kept_data.ts";
import { readPlaceInfo, writePlaceInfo } from "../stack/place_info.ts";
import type { Storage } from "./container_spec.ts";
import { findMoved, findRenamed } from "./moved_folders.ts";
import { projectsIn, readOrigin } from "./project_index.ts";
import { tryReadRecords } from "./records.ts";
import { refuseIfRunningOn, usersOf } from "./data_users.ts";
import { type DataStore, storagesOf } from "./data_store.ts";

/**
 * Returns the path to which kept data goes back. If its mounted folder has moved, it follows that.
 *
 * @param known Mounts that no container may have yet.
 * @throws {Error} If its note cannot be read, or its checkout is nowhere to be found.
 */
export function homeOf(
  store: DataStore,
  { name, from, mount }: KeptData,
  known: readonly Storage[] = [],
): string {
  if (from === undefined) throw new Error(`Cannot restore ${name}: its origin is unknown`);
  if (mount === undefined) return from;
  const inSameParent = () => join(findRenamed(mount) ?? mount.path, relative(mount.path, from));
  const parentIdentity = identityOf(dirname(mount.path));
  if (parentIdentity !== undefined && parentIdentity === mount.parentIdentity) {
    return inSameParent();
  }

  const projects = projectsIn(store.root);
  const recorded = projects.flatMap((folder) => tryReadRecords(folder) ?? [])
    .flatMap(({ spec }) => storagesOf(spec));
  const moved = findMoved(
    mount,
    [...known, ...recorded].flatMap(({ path }) => path ?? []),
    [resolve("."), ...projects.flatMap((folder) => readOrigin(folder).folders)],
  );
  if (moved !== undefined) return join(moved, relative(mount.path, from));
  // The start of a container makes its old path anew, so that path comes only after the folder that has moved.
  if (parentIdentity !== undefined) return inSameParent();
  throw new Error(
    `Cannot restore ${name}: ${dirname(mount.path)} is gone. If you have moved it, run this ` +
      "there; otherwise create it again",
  );
}

/**
 * Like {@linkcode homeOf}, for data that its user has not named.
 *
 * @throws {Error} If another folder has taken the place of its mounted one, and has data of its own.
 */
export function homeForUndo(store: DataStore, piece: KeptData, known: readonly Storage[]): string {
  const home = homeOf(store, piece, known);
  const { name, description, from, mount } = piece;
  const isSwapped = mount?.identity !== undefined && home === from && existsSync(home) &&
    identityOf(mount.path) !== mount.identity;
  if (!isSwapped) return home;

  const anyway = hasData(piece)
    ? `, or run "${restoreLineFor(store.root, [name])}" to use this one`
    : "";
  throw new Error(
    `Cannot undo: ${mount.path} is not the folder that ${description} was in. Move that folder back${anyway}`,
  );
}

/**
 * Moves kept data to a path, and sets aside what is there. A server's folder joins the other data of its
 * volume or container, and so do its users.
 *
 * @throws {Error} If a container runs on that path.
 */
export function putBack(
  store: DataStore,
  data: KeptData,
  to: string,
  removal: Omit<Removal, "consent">,
): void {
  refuseIfRunningOn(store, to, `restore ${data.name}`);

  const isServerFolder = basename(dirname(to)).startsWith("_");
  const place = isServerFolder ? resolve(to, "..", "..") : to;
  const users = usersOf(store, place);
  exchange(data, { root: store.root, path: to, users, mount: store.mountOf(place) }, removal);
  if (isServerFolder && data.users.length > 0) {
    writePlaceInfo(place, { ...readPlaceInfo(place), users: [...users, ...data.users] });
  }
}

/** Returns the description of data that has gone back to a path, with the mounted folder that it is of. */
export function describeAt(
  store: DataStore,
  { description, from, mount }: KeptData,
  home: string,
): string {
  const isAround = ({ folder }: { folder: string }): boolean =>
    home.startsWith(resolve(folder) + sep);
  const mounted = mount === undefined
    ? store.binds.list().find(isAround)?.path
    : resolve(home, relative(from!, mount.path));
  return mounted === undefined ? description : `${description} in ${mounted}`;
}
