/**
 * The worktrees of a repository: the main one and those below `worktrees/`.
 *
 * @module
 */
import { throwIfDenial } from "../../_internal/permissions.ts";
import type { ByteString } from "../_bytes.ts";
import {
  directoryName,
  isAbsolute,
  listDirectory,
  normalisePath,
  readTextIfAny,
  realPath,
} from "../_files.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { openRefStore } from "../refs/reftable_store.ts";
import type { Repository } from "../repository.ts";

/** One worktree. */
export interface WorktreeInfo {
  /** The name of its directory below `worktrees/`; `undefined` for the main one. */
  readonly id: ByteString | undefined;
  /** Its top directory (for a bare main repository, the repository itself). */
  readonly path: ByteString;
  /** Its Git directory. */
  readonly gitDir: ByteString;
  /** Whether there is nothing checked out. */
  readonly bare: boolean;
  /** The commit of its `HEAD`. */
  readonly head: ObjectId | undefined;
  /** The branch of its `HEAD`, full; `undefined` when detached. */
  readonly branch: ByteString | undefined;
  /** Why it is locked; `undefined` when it is not. */
  readonly locked: ByteString | undefined;
}

/** All worktrees, the main one first. */
export function listWorktrees(repository: Repository): WorktreeInfo[] {
  const { commonDir } = repository.paths;
  const out: WorktreeInfo[] = [];
  const read = (
    id: ByteString | undefined,
    gitDir: ByteString,
    path: ByteString,
    bare: boolean,
  ): void => {
    const refs = openRefStore(gitDir, commonDir, repository.algorithm);
    let branch: ByteString | undefined;
    try {
      const head = refs.read("HEAD");
      if (head?.kind === "symbolic") branch = head.target;
    } catch (error) {
      // A broken HEAD names no branch.
      throwIfDenial(error);
    }
    const locked = id === undefined ? undefined : readTextIfAny(`${gitDir}/locked`);
    out.push({
      id,
      path,
      gitDir,
      bare,
      head: refs.id("HEAD"),
      branch,
      locked: locked?.trimEnd(),
    });
  };
  const bare = repository.config.bool("core.bare", false) ?? false;
  let top = realPath(commonDir);
  if (top.endsWith("/.git")) top = top.slice(0, -5) || "/";
  else if (
    !bare && repository.paths.gitDir === commonDir && repository.paths.workTree !== undefined
  ) {
    top = repository.paths.workTree;
  }
  read(undefined, commonDir, top, bare);
  for (
    const { name } of listDirectory(`${commonDir}/worktrees`).sort((a, b) =>
      a.name < b.name ? -1 : 1
    )
  ) {
    const gitDir = `${commonDir}/worktrees/${name}`;
    const text = readTextIfAny(`${gitDir}/gitdir`)?.trimEnd();
    if (text === undefined || text === "") continue;
    const dotGit = isAbsolute(text) ? text : normalisePath(`${gitDir}/${text}`);
    read(name, gitDir, dotGit.endsWith("/.git") ? directoryName(dotGit) : dotGit, false);
  }
  return out;
}

/** The files that name the branch that an operation returns to, with the prefix that they omit. */
const RETURN_ADDRESSES = {
  "BISECT_START": "refs/heads/",
  "rebase-apply/head-name": "",
  "rebase-merge/head-name": "",
};

/** The worktree in which a branch is checked out, or being rebased or bisected. */
export function checkedOutAt(
  worktrees: readonly WorktreeInfo[],
  branch: ByteString,
): WorktreeInfo | undefined {
  const claimsOf = (worktree: WorktreeInfo) =>
    Object.entries(RETURN_ADDRESSES).flatMap(([file, prefix]) => {
      const text = readTextIfAny(`${worktree.gitDir}/${file}`);
      return text === undefined ? [] : prefix + text.trim();
    }).concat(worktree.branch ?? []);
  return worktrees.find((worktree) => !worktree.bare && claimsOf(worktree).includes(branch));
}
