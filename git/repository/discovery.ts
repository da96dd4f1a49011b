/**
 * Finding the repository that a directory belongs to, and checking that it may be used.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import {
  directoriesAbove,
  directoryName,
  isAbsolute,
  isOutOfReach,
  joinPath,
  lstat,
  normalisePath,
  realPath,
  stat,
} from "../_files.ts";
import { commonDirectory, holdsRepository, NO_ENVIRONMENT, readGitFile } from "./git_directory.ts";
import { userId } from "../_process.ts";
import { type ConfigEntry, expandHome } from "../config.ts";
import { loadConfig } from "./config_files.ts";
import { GitError } from "../errors.ts";
import type { Environment } from "../ident.ts";
import type { RepositoryPaths } from "../repository.ts";

/** A repository found by {@linkcode discoverRepository}. */
export interface Discovery extends RepositoryPaths {
  /** The path from the top of the worktree to where the search began, with a trailing slash. */
  prefix: ByteString;
  /** The directory in which the repository was found. */
  found: ByteString;
}

/**
 * Looks for a repository at a directory and those above it. `undefined` when there is none.
 *
 * Throws `GitError`: "unsafe" when it belongs to another user (`safe.directory`) or is bare where
 * `safe.bareRepository` is `explicit`, "invalid" for a `.git` file that leads nowhere.
 */
export function discoverRepository(
  start: ByteString,
  environment: Environment = NO_ENVIRONMENT,
): Discovery | undefined {
  const origin = normalisePath(start) || "/";
  const [nearest] = repositoriesIn(searchRange(origin, environment));
  if (nearest === undefined) return undefined;

  const { found, gitDir, workTree } = nearest;
  ensureSafe(found, gitDir, environment);
  if (workTree === undefined) ensureBareAllowed(found, environment);

  const prefix = prefixWithin(workTree ?? origin, origin) ?? "";
  return { ...nearest, commonDir: commonDirectory(gitDir, environment), prefix };
}

/** The way from `top` down to `path`, with a trailing slash; `undefined` if it is elsewhere. */
export function prefixWithin(top: ByteString, path: ByteString): ByteString | undefined {
  const [outer, inner] = [top.replace(/\/?$/, "/"), path.replace(/\/?$/, "/")];
  return inner.startsWith(outer) ? inner.slice(outer.length) : undefined;
}

/** Yields the folders to search, nearest first. None is touched before it is asked for. */
function* searchRange(origin: ByteString, environment: Environment): Generator<ByteString> {
  yield origin;

  const ceilings = (environment.get("GIT_CEILING_DIRECTORIES") ?? "").split(":")
    .filter((path) => isAbsolute(path) && !isOutOfReach(path)).map((path) =>
      realPath(normalisePath(path))
    );
  const crossesDevices = environment.get("GIT_DISCOVERY_ACROSS_FILESYSTEM") === "1";
  const device = crossesDevices ? undefined : stat(origin)?.dev;
  const isInRange = (folder: ByteString) =>
    !ceilings.includes(folder) && !isOutOfReach(folder) &&
    (device === undefined || stat(folder)?.dev === device);

  const parents = directoriesAbove(origin).map((folder) => directoryName(`${folder}/`)).reverse();
  for (const folder of isAbsolute(origin) ? parents : [...parents, "."]) {
    if (!isInRange(folder)) return;
    yield folder;
  }
}

/** Yields the repositories that some folders contain or are. */
function* repositoriesIn(folders: Iterable<ByteString>) {
  for (const found of folders) {
    const marker = joinPath(found, ".git");
    const layout = [
      { gitDir: readGitFile(marker) ?? marker, workTree: found },
      { gitDir: found, workTree: undefined },
    ].find(({ gitDir }) => holdsRepository(gitDir));
    if (layout !== undefined) yield { ...layout, found };
  }
}

/** Settings that a repository cannot make for itself. */
function protectedSettings(environment: Environment, key: ByteString): ConfigEntry[] {
  return loadConfig({ environment, includes: true }).entries.filter((entry) =>
    entry.key === key && entry.scope !== "local" && entry.scope !== "worktree"
  );
}

/** A bare repository that lies in a worktree may be part of its content, hooks included. */
function ensureBareAllowed(path: ByteString, environment: Environment): void {
  const value = protectedSettings(environment, "safe.barerepository").at(-1)?.value;
  if (value === "explicit") {
    throw new GitError(
      "unsafe",
      `With safe.bareRepository=explicit, the bare repository '${path}' must be named by ` +
        "--git-dir",
    );
  }
}

/** Whether any of some paths belongs to another user. Under sudo, the caller counts as the user. */
function hasForeignOwner(paths: readonly ByteString[], environment: Environment): boolean {
  const uid = userId();
  if (uid === undefined) return false;

  const selves = [String(uid), uid === 0 && environment.get("SUDO_UID")];
  const owners = paths.map((path) => String(lstat(path)?.uid ?? uid));
  return owners.some((owner) => !selves.includes(owner)) ||
    /^(1|true)$/.test(environment.get("GIT_TEST_ASSUME_DIFFERENT_OWNER") ?? "");
}

/** The values of `safe.directory` that count: those after the last empty one. */
function trustedFolders(environment: Environment): Set<ByteString> {
  const values = protectedSettings(environment, "safe.directory").map(({ value }) => value ?? "");
  const home = environment.get("HOME");
  const spell = (value: ByteString) => isAbsolute(value) ? normalisePath(value) : value;
  return new Set(
    values.slice(values.lastIndexOf("") + 1).map((value) => spell(expandHome(value, home))),
  );
}

/** Throws `GitError` ("unsafe") for another user's repository that `safe.directory` does not name. */
export function ensureSafe(
  workTree: ByteString,
  gitDir: ByteString,
  environment: Environment,
): void {
  if (!hasForeignOwner([gitDir, workTree], environment)) return;

  const trusted = trustedFolders(environment);
  if (trusted.has(workTree) || trusted.has("*")) return;

  throw new GitError(
    "unsafe",
    `detected dubious ownership in repository at '${workTree}'\n` +
      "It belongs to another user, whose hooks and settings could run programs as you.\n" +
      `If you trust it: git config --global --add safe.directory ${workTree}`,
  );
}
