/**
 * The places on disk that a clone fills.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import {
  absolutePath,
  exists,
  isDirectory,
  listDirectory,
  makeDirectories,
  removeEmptyDirectory,
  removeFile,
  removeTree,
  writeFile,
} from "../../_files.ts";
import { die, refuse } from "../context.ts";

/** The paths of a new clone. */
export interface Places {
  /** The folder that was named. */
  readonly folder: ByteString;
  /** A working tree elsewhere, which makes `folder` the Git directory. */
  readonly workTree: ByteString | undefined;
  readonly separateGitDir: ByteString | undefined;
}

/** Absolute paths that held nothing when the clone began. */
export interface Site extends Places {
  /**
   * Takes the places for this clone alone, and runs `fill`, which must put something into them.
   * Fails with "exists" if another clone was first.
   */
  claim(fill: () => void): void;
  /** Deletes what this clone has put there. */
  vacate(): void;
}

/** The file that keeps other clones out of a place until it has contents. */
const MARKER = ".clone.lock";

/**
 * Checks that some places are free, and makes the folder. It stays empty until it is claimed, so a
 * clone that is interrupted while it connects can be started again.
 */
export function prepareSite(named: Places): Site {
  const places = {
    folder: absolutePath(named.folder),
    separateGitDir: named.separateGitDir && absolutePath(named.separateGitDir),
    workTree: named.workTree && absolutePath(named.workTree),
  };
  // A place comes before any that is inside it.
  const paths = [...new Set(Object.values(places).flatMap((path) => path || []))].sort();
  // A folder that the user has prepared stays. A working tree elsewhere must be new.
  const prepared = new Set(paths.filter((path) => path !== places.workTree && isDirectory(path)));
  for (const path of paths) {
    if (prepared.has(path) ? listDirectory(path).length > 0 : exists(path)) refuseTaken(path);
  }
  createFolder(named.folder);

  let isClaimed = false;
  return {
    ...places,
    claim(fill) {
      whileMarked(paths, () => {
        isClaimed = true;
        fill();
      });
    },
    vacate() {
      for (const made of isClaimed ? paths.flatMap(contentsOf) : []) removeTree(made);
      for (const path of paths.toReversed()) {
        if (!prepared.has(path)) removeEmptyDirectory(path);
      }
    },
  };
}

function contentsOf(folder: ByteString): ByteString[] {
  return listDirectory(folder).filter(({ name }) => name !== MARKER)
    .map(({ name }) => `${folder}/${name}`);
}

function refuseTaken(path: ByteString): never {
  const detail = listDirectory(path).length > 0 ? " and is not empty" : "";
  refuse("exists", `Cannot clone into '${path}': it already exists${detail}`);
}

/** Runs a function if the folders hold nothing but each other, and keeps other clones out meanwhile. */
function whileMarked(folders: readonly ByteString[], run: () => void): void {
  const isOnTheWay = (path: ByteString) => folders.some((to) => `${to}/`.startsWith(`${path}/`));
  const markers: ByteString[] = [];
  try {
    for (const folder of folders) {
      markers.push(createMarker(folder));
      if (!contentsOf(folder).every(isOnTheWay)) refuseTaken(folder);
    }
    run();
  } finally {
    for (const marker of markers) removeFile(marker);
  }
}

function createMarker(folder: ByteString): ByteString {
  const marker = `${folder}/${MARKER}`;
  createFolder(folder);
  try {
    writeFile(marker, "", { createNew: true });
    return marker;
  } catch (error) {
    if (error instanceof Deno.errors.AlreadyExists) refuseTaken(folder);
    throw error;
  }
}

function createFolder(directory: ByteString): void {
  try {
    makeDirectories(directory);
  } catch (error) {
    const isDenied = error instanceof Deno.errors.PermissionDenied;
    die(
      `could not create work tree dir '${directory}': ${
        isDenied ? "Permission denied" : (error as Error).message
      }`,
    );
  }
}
