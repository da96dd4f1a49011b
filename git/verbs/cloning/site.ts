/**
 * The places on disk that a clone fills.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import {
  absolutePath,
  isDirectory,
  listDirectory,
  lstat,
  makeDirectories,
  removeTree,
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
  /** Deletes all that has been put there since. */
  vacate(): void;
}

/**
 * Takes some places for a clone, and makes the folder. A place is free exactly if cleaning up after
 * a failure would delete nothing from it now.
 */
export function claimSite(named: Places): Site {
  const places = {
    folder: absolutePath(named.folder),
    separateGitDir: named.separateGitDir && absolutePath(named.separateGitDir),
    workTree: named.workTree && absolutePath(named.workTree),
  };
  const paths = Object.values(places).flatMap((path) => path || []);
  // A folder that the user has prepared stays. A working tree elsewhere must be new.
  const prepared = new Set(paths.filter((path) => path !== places.workTree && isDirectory(path)));
  const contentOf = (path: ByteString): ByteString[] =>
    prepared.has(path)
      ? listDirectory(path).map(({ name }) => `${path}/${name}`)
      : [path].filter((path) => lstat(path) !== undefined);

  const taken = paths.find((path) => contentOf(path).length > 0);
  if (taken !== undefined) {
    const detail = prepared.has(taken) ? " and is not empty" : "";
    refuse("exists", `Cannot clone into '${taken}': it already exists${detail}`);
  }

  createFolder(named.folder);
  return {
    ...places,
    vacate() {
      for (const path of paths) {
        for (const made of isDirectory(path) ? contentOf(path) : []) removeTree(made);
      }
    },
  };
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
