/**
 * Finding the repository that a directory belongs to, and checking that it may be used.
 *
 * @module
 */
import type { ByteString } from "./_bytes.ts";
import { directoryName, isAbsolute, lstat, normalisePath, realPath, stat } from "./_files.ts";
import { commonDirectory, holdsRepository, NO_ENVIRONMENT, readGitFile } from "./_git_directory.ts";
import { userId } from "./_process.ts";
import { type ConfigEntry, expandHome } from "./config.ts";
import { loadConfig } from "./config_files.ts";
import { GitError } from "./errors.ts";
import type { Environment } from "./ident.ts";
import type { RepositoryPaths } from "./repository.ts";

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
  const absolute = normalisePath(start) || "/";
  const ceilings = (environment.get("GIT_CEILING_DIRECTORIES") ?? "").split(":").filter((path) =>
    isAbsolute(path)
  )
    .map((path) => realPath(normalisePath(path)));
  const device = environment.get("GIT_DISCOVERY_ACROSS_FILESYSTEM") === "1"
    ? undefined
    : stat(absolute)?.dev;
  let at = absolute;
  for (;;) {
    const dotGit = `${at === "/" ? "" : at}/.git`;
    const info = stat(dotGit);
    let gitDir: ByteString | undefined;
    if (info?.isFile) gitDir = readGitFile(dotGit);
    else if (info?.isDirectory && holdsRepository(dotGit)) gitDir = dotGit;
    if (gitDir !== undefined) {
      ensureSafe(at, gitDir, environment);
      const prefix = absolute === at ? "" : `${absolute.slice(at === "/" ? 1 : at.length + 1)}/`;
      return {
        gitDir,
        commonDir: commonDirectory(gitDir, environment),
        workTree: at,
        prefix,
        found: at,
      };
    }
    if (holdsRepository(at)) {
      ensureBareAllowed(at, environment);
      ensureSafe(at, at, environment);
      return {
        gitDir: at,
        commonDir: commonDirectory(at, environment),
        workTree: undefined,
        prefix: "",
        found: at,
      };
    }
    const above = directoryName(at);
    if (above === at) return undefined;
    if (ceilings.includes(above) || (device !== undefined && stat(above)?.dev !== device)) {
      return undefined;
    }
    at = above;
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

/** Throws `GitError` ("unsafe") for another user's repository that `safe.directory` does not name. */
export function ensureSafe(
  workTree: ByteString,
  gitDir: ByteString,
  environment: Environment,
): void {
  const uid = userId();
  if (uid === undefined) return;
  const forced = environment.get("GIT_TEST_ASSUME_DIFFERENT_OWNER");
  const paths = workTree === gitDir ? [gitDir] : [workTree, gitDir];
  const foreign = paths.some((path) => {
    const owner = lstat(path)?.uid;
    if (owner === uid || owner === undefined || owner === null) return false;
    // sudo keeps the caller's own repositories usable.
    return !(uid === 0 && String(owner) === environment.get("SUDO_UID"));
  });
  if (!foreign && forced !== "1" && forced !== "true") return;
  let safe = false;
  for (const { value } of protectedSettings(environment, "safe.directory")) {
    if (value === undefined || value === "") safe = false;
    else if (value === "*") safe = true;
    else if (normalisePath(expandHome(value, environment.get("HOME"))) === workTree) safe = true;
  }
  if (!safe) {
    throw new GitError(
      "unsafe",
      `detected dubious ownership in repository at '${workTree}'\n` +
        "It belongs to another user, whose hooks and settings could run programs as you.\n" +
        `If you trust it: git config --global --add safe.directory ${workTree}`,
    );
  }
}
