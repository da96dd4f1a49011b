/**
 * The data of servers whose data path is in a mounted folder. It is in `groundwork-data` in that folder, and so
 * goes wherever the folder goes. The name is not hidden, since `rm -rf pgdata/*` must take it too.
 *
 * Where we must not write, the data is kept apart, in `_shared/binds/HASH` of the store. The file `mounted`
 * there is `{ "version": 2, "path": PATH, "identity": TEXT, "hasServerFiles": BOOLEAN }`, with
 * `"subpath"` if those files are below the folder. HASH is that of the identity, so no two folders ever have one
 * place. Data that no folder leads to any more counts as set aside.
 *
 * Where `mounted` is empty or has version 1, all data is kept apart. It is named after the folder's path from the
 * project, or after a hash of its real path, and `_shared/deleted` has the data of folders that were found
 * missing. Such data is moved when its folder is first used.
 */
import { createHash } from "node:crypto";
import { accessSync, constants, existsSync, readFileSync, rmSync, statSync } from "node:fs";
import { basename, dirname, join, resolve } from "node:path";
import { makePrivateFolder } from "../../_internal/disk/private_files.ts";
import { replaceSharedContents } from "../../_internal/disk/replace_contents.ts";
import { tryParseJson } from "../../_internal/is_json.ts";
import { identityOf, realPathOf } from "../stack/checkout.ts";
import { moveTree } from "../stack/move_tree.ts";
import { dataEntriesOf } from "../stack/place_info.ts";
import { plainWord, SHARED_FOLDER } from "../stack/set_aside.ts";
import { hasIgnoreFile, ignoreFolder } from "../stack/stack_folder.ts";
import type { Storage } from "./container_spec.ts";

/** The folder that we make in a mounted one. */
export const OWN_FOLDER = "groundwork-data";
const MOUNTED_FILE = "mounted";
const VERSION = 2;
/** Short, since Windows allows 260 characters in a path. */
const HASH_DIGITS = 24;
const NAME_DIGITS = 8;
/** The data folder of a real server has one of these. Some would take a further folder for a topic or a bucket. */
const SERVER_FILES = [
  "PG_VERSION",
  "appendonlydir",
  "appendonly.aof",
  "meta.properties",
  ".redpanda_data_dir",
  ".erlang.cookie",
  ".minio.sys",
  ".rustfs.sys",
  "node.lock",
  "nodes",
  "member",
  "chunks_head",
];

/** The part of a mount that decides where its data is. */
export type MountedFolder =
  & Pick<Storage, "path" | "isReadOnly">
  & Partial<Pick<Storage, "subpath">>;

interface Marker {
  readonly version?: number;
  readonly path?: string;
  readonly identity?: string;
  readonly hasServerFiles?: boolean;
  readonly subpath?: string;
}

/** Data of a mounted folder that is in the store. */
export interface StoredBind {
  readonly folder: string;
  /** The mounted folder, where it was last seen. */
  readonly path: string;
  /** Its name if it counts as set aside: the folder at that path does not lead to it. */
  readonly asideName: string | undefined;
}

function hashOf(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, HASH_DIGITS);
}

function isFile(path: string): boolean {
  return existsSync(path) && !statSync(path).isDirectory();
}

/** A mounted file is replaced at each save, so only its path lasts. */
function keyOf(path: string): string {
  return isFile(path) ? `file ${realPathOf(path)}` : identityOf(path) ?? realPathOf(path);
}

export function hasServerFiles(path: string): boolean {
  return SERVER_FILES.some((name) => existsSync(join(path, name)));
}

/** Whether a folder exists that cannot be listed or entered. */
export function isUnreadable(path: string): boolean {
  try {
    accessSync(path, constants.R_OK | constants.X_OK);
    return false;
  } catch {
    return existsSync(path) && !isFile(path);
  }
}

/**
 * Returns the path of a real server's data in a mounted folder: at its top, or on the way to `subpath`. Docker's
 * servers leave folders that only their own user may read.
 */
export function findServerFolder(path: string, subpath = ""): string | undefined {
  if (hasServerFiles(path)) return "";
  const names = subpath.split("/").filter(Boolean);
  return names.map((_, index) => names.slice(0, index + 1).join("/"))
    .find((below) => hasServerFiles(join(path, below)) || isUnreadable(join(path, below)));
}

/** Docker makes a missing folder as root, and its servers take theirs over. */
function mayWrite(path: string): boolean {
  if (!existsSync(path) && dirname(path) !== path) return mayWrite(dirname(path));
  try {
    accessSync(path, constants.R_OK | constants.W_OK | constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Whether a mounted folder has, or may have, data of ours that its server cannot use. */
export function hasDataOutOfReach({ path, isReadOnly }: MountedFolder): boolean {
  if (isUnreadable(path!)) return true;
  return existsSync(join(path!, OWN_FOLDER)) && (isReadOnly || !mayWrite(path!));
}

function readMarker(place: string): Marker | undefined {
  const path = join(place, MOUNTED_FILE);
  return existsSync(path) ? tryParseJson<Marker>(readFileSync(path, "utf8")) ?? {} : undefined;
}

function writeMarker(place: string, marker: Marker): void {
  const text = JSON.stringify({ version: VERSION, ...marker });
  if (JSON.stringify(readMarker(place)) === text) return;
  replaceSharedContents(join(place, MOUNTED_FILE), text);
}

/** The places of mounted folders, for one store. */
export class BindPlaces {
  readonly #root: string;
  readonly #isTemporary: boolean;

  /** @param isTemporary Whether the store ends with a command. Its servers then leave mounted folders alone. */
  constructor(root: string, isTemporary: boolean) {
    this.#root = root;
    this.#isTemporary = isTemporary;
  }

  /** Says why a mount cannot have its data in itself. */
  whyApart(mount: MountedFolder): string | undefined {
    const path = mount.path!;
    if (isFile(path)) return "it is a file";
    if (mount.isReadOnly) return "it is mounted read-only";
    if (!mayWrite(path)) return "you may not write to it";
    if (existsSync(join(path, OWN_FOLDER))) return undefined;
    return this.#serverFolderIn(mount) === undefined
      ? undefined
      : "it has the files of another server";
  }

  isApart(mount: MountedFolder): boolean {
    return this.#isTemporary || this.whyApart(mount) !== undefined;
  }

  /** Returns the folder of a mount's data. It may not exist yet. */
  placeOf(mount: MountedFolder): string {
    const path = mount.path!;
    return this.isApart(mount) ? this.#inStore(hashOf(keyOf(path))) : join(path, OWN_FOLDER);
  }

  /** Makes the folder of a mount's data, or marks one that has been moved there. */
  make(mount: MountedFolder): void {
    const path = mount.path!;
    const place = this.placeOf(mount);
    makePrivateFolder(place);
    if (this.isApart(mount)) {
      const subpath = this.#serverFolderIn(mount);
      const files = { hasServerFiles: subpath !== undefined, ...subpath && { subpath } };
      writeMarker(place, { path, identity: keyOf(path), ...files });
      return;
    }
    if (!hasIgnoreFile(place)) ignoreFolder(place);
    rmSync(join(place, MOUNTED_FILE), { force: true });
  }

  list(): StoredBind[] {
    return this.#folders().map((folder) => {
      const path = this.#pathOf(folder);
      const hash = hashOf(join(basename(dirname(folder)), basename(folder)));
      const name = `${plainWord(basename(path))}-${hash.slice(0, NAME_DIGITS)}`;
      return { folder, path, asideName: this.#findFor(path) === folder ? undefined : name };
    });
  }

  /** Moves the data that the store has for a mount to its place, unless that has data too. */
  bringHome(mount: MountedFolder): void {
    const path = mount.path!;
    const place = this.placeOf(mount);
    const stored = this.#findFor(path);
    if (stored !== undefined && stored !== place && !existsSync(place)) {
      moveTree(stored, place);
      this.make(mount);
    }

    // What is left must not come back by itself, when the folder is emptied or made anew.
    for (const folder of this.#folders().filter((folder) => folder !== place)) {
      const { identity } = readMarker(folder) ?? {};
      const isOfFolder = identity === keyOf(path);
      if (!isOfFolder && !this.#isNamedAfter(folder, path)) continue;
      writeMarker(folder, { path, ...!isOfFolder && identity !== undefined && { identity } });
      moveTree(folder, this.#inStore(crypto.randomUUID()));
    }
  }

  /** Notes the whole path in data that is named after a path from the project, so that it can leave the checkout. */
  describeForMove(folder: string, copy: string): void {
    const path = this.#pathOf(folder);
    const isCurrent = this.#findFor(path) === folder;
    writeMarker(copy, {
      ...readMarker(folder),
      version: VERSION,
      path,
      ...isCurrent && { identity: keyOf(path) },
    });
  }

  /** All mounts of a folder share a place, so what one of them has found counts for the others too. */
  #serverFolderIn({ path, subpath }: MountedFolder): string | undefined {
    const noted = readMarker(this.#inStore(hashOf(keyOf(path!))))?.subpath;
    return findServerFolder(path!, noted) ?? findServerFolder(path!, subpath);
  }

  #inStore(name: string): string {
    return join(this.#root, SHARED_FOLDER, "binds", name);
  }

  #folders(): string[] {
    return ["binds", "deleted"].map((name) => join(this.#root, SHARED_FOLDER, name))
      .flatMap((parent) => dataEntriesOf(parent).map((name) => join(parent, name)));
  }

  #pathOf(folder: string): string {
    const { version, path } = readMarker(folder) ?? {};
    const isHash = /^[\da-f]{24,}$/.test(basename(folder));
    if (path !== undefined && (version === VERSION || isHash)) return path;
    const name = decodeURIComponent(basename(folder).replace(/^_(?=\.|$)/, ""));
    return resolve(dirname(this.#root), name);
  }

  /** Whether this data has a path's name, as where `mounted` is empty or has version 1. */
  #isNamedAfter(folder: string, path: string): boolean {
    if (folder !== this.#inStore(basename(folder))) return false;
    if (readMarker(folder)?.version === VERSION) return false;
    const realPath = realPathOf(path);
    return basename(folder) === hashOf(realPath) || realPathOf(this.#pathOf(folder)) === realPath;
  }

  /** Returns the data in the store that belongs to the folder which is at a path now. */
  #findFor(path: string): string | undefined {
    const folders = this.#folders();
    const own = folders.find((folder) => readMarker(folder)?.identity === keyOf(path));
    if (own !== undefined) {
      const { hasServerFiles: hadServerFiles, subpath } = readMarker(own)!;
      const isEmptied = hadServerFiles && mayWrite(path) &&
        findServerFolder(path, subpath) === undefined;
      return isEmptied && !this.#isTemporary ? undefined : own;
    }

    // The file `mounted` says that the folder has existed, and so has been deleted if it is missing.
    return folders.find((folder) =>
      this.#isNamedAfter(folder, path) && (existsSync(path) || readMarker(folder) === undefined)
    );
  }
}
