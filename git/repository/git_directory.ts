/**
 * How a git directory is recognised.
 *
 * @module
 */
import { type ByteString, trimSpaceEnd } from "../_bytes.ts";
import {
  directoryName,
  isAbsolute,
  isDirectory,
  joinPath,
  listDirectory,
  normalisePath,
  readTextIfAny,
  realPath,
  stat,
} from "../_files.ts";
import { GitError } from "../errors.ts";
import type { Environment } from "../ident.ts";
import { readRefText } from "../refs/loose_ref.ts";

/** A value of `HEAD`: a ref below `refs/`, or an ID of either hash. */
const HEAD_TEXT = /^ref:\s*refs\/|^\s*[0-9a-f]{40}(?:[0-9a-f]{24})?\s*$/;

function requiredFolders(gitDir: ByteString, environment: Environment): ByteString[] {
  const shared = commonDirectory(gitDir, environment);
  return [`${shared}/refs`, environment.get("GIT_OBJECT_DIRECTORY") ?? `${shared}/objects`];
}

/** Whether a directory has the parts that gitrepository-layout requires. */
export function holdsRepository(
  path: ByteString,
  environment: Environment = NO_ENVIRONMENT,
): boolean {
  const head = readRefText(`${path}/HEAD`, { followsLinks: false }) ?? "";
  return HEAD_TEXT.test(head) && requiredFolders(path, environment).every(isDirectory);
}

/** Whether a directory that is not taken for a repository has branches, and lacks only a sound `HEAD`. */
export function hasLostHead(path: ByteString): boolean {
  if (!requiredFolders(path, NO_ENVIRONMENT).every(isDirectory)) return false;
  const shared = commonDirectory(path);
  return stat(`${shared}/packed-refs`) !== undefined ||
    listDirectory(`${shared}/refs/heads`).length > 0;
}

/** The common directory of a Git directory (`commondir` file). */
export function commonDirectory(
  gitDir: ByteString,
  environment: Environment = NO_ENVIRONMENT,
): ByteString {
  const forced = environment.get("GIT_COMMON_DIR");
  if (forced !== undefined) return forced;
  const text = readTextIfAny(`${gitDir}/commondir`);
  if (text === undefined) return gitDir;
  const path = joinPath(gitDir, trimSpaceEnd(text));
  return isAbsolute(path) ? normalisePath(path) : path;
}

export const NO_ENVIRONMENT: Environment = { get: () => undefined };

/** Room for the longest path of any system. A larger file is something else, and is not read. */
const MAX_LINK_BYTES = 2 ** 17;
const LINK = /^gitdir: (?<target>.+?)[\r\n]*$/s;

/**
 * Follows a `.git` file, which names the Git directory of a linked worktree or a submodule (see
 * gitrepository-layout). Returns `undefined` if there is no such file, and throws if it leads nowhere.
 */
export function readGitFile(path: ByteString): ByteString | undefined {
  const found = stat(path);
  if (!found?.isFile) return undefined;

  const text = found.size > MAX_LINK_BYTES ? undefined : readTextIfAny(path);
  const target = LINK.exec(text ?? "")?.groups?.["target"];
  const gitDir = target && joinPath(directoryName(path), target);
  if (gitDir && holdsRepository(gitDir)) return realPath(gitDir) ?? gitDir;

  throw gitDir
    ? new GitError("not_found", `not a git repository: ${gitDir}`)
    : new GitError("invalid", `'${path}' must begin with 'gitdir: ' and a folder`);
}
