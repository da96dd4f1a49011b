/**
 * The permissions of `core.sharedRepository`. A repository declares its folders here when it is
 * opened, so that the code that writes a file needs only its path. Paths are the platform's.
 *
 * @module
 */

const SET_GROUP_ID = 0o2000;
/** The rights that `group` and `all` add. */
const ADDED_RIGHTS: Readonly<Record<string, number>> = { "1": 0o660, "2": 0o664 };

/** Returns the mode that sharing gives a file (git-init, `--shared`). */
export function sharedMode(mode: number, isDirectory: boolean, shared: string): number {
  const added = ADDED_RIGHTS[shared];
  const rights = added ?? parseInt(shared, 8) & 0o666;

  // Whoever may read may also execute, and nobody may do what the owner may not.
  const owner = (mode >> 6) & 0o7;
  const granted = (rights | (rights & 0o444) >> 2) & owner * 0o111;
  const kept = added === undefined ? 0 : mode & 0o777;
  return kept | granted | (isDirectory ? SET_GROUP_ID : 0);
}

const UNSHARED = "0";

/** The setting by folder. Only a folder that differs from its surroundings has an entry. */
const folders = new Map<string, string>();

function sharingAround(path: string): string {
  if (folders.size === 0) return UNSHARED;
  for (let end = path.lastIndexOf("/"); end > 0; end = path.lastIndexOf("/", end - 1)) {
    const shared = folders.get(path.slice(0, end));
    if (shared !== undefined) return shared;
  }
  return UNSHARED;
}

/** Sets the sharing of all that is written below a folder, in the setting's stored form. */
export function declareSharing(folder: string, shared: string = UNSHARED): void {
  if (Deno.build.os === "windows") return;
  if (shared === sharingAround(folder)) folders.delete(folder);
  else folders.set(folder, shared);
}

/** Gives a file or folder the permissions of its repository. Returns whether that is shared. */
export function share(path: string): boolean {
  const shared = sharingAround(path);
  if (shared === UNSHARED) return false;

  try {
    const { mode, isDirectory, isSymlink } = Deno.lstatSync(path);
    const wanted = sharedMode(mode!, isDirectory, shared);
    if (!isSymlink && wanted !== (mode! & 0o7777)) Deno.chmodSync(path, wanted);
  } catch (error) {
    // Another member of the group may own it, or may have removed it.
    const { PermissionDenied, NotFound } = Deno.errors;
    if (!(error instanceof PermissionDenied || error instanceof NotFound)) throw error;
  }
  return true;
}
