/**
 * The checks that come before a linked worktree is moved or removed.
 *
 * @module
 */
import { isDirectory, lstat, realPath } from "../_files.ts";
import { commitLinks } from "../merge_base.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { Repository } from "../repository.ts";
import { readGitFile } from "../_git_directory.ts";
import { diffIndexWorktree, diffTreeIndex, listUntracked } from "../status.ts";
import { isPopulated } from "../submodules.ts";
import { die } from "../verbs/context.ts";
import type { WorktreeInfo } from "../worktree_list.ts";
import type { Cli } from "./cli.ts";

function open(cli: Cli, { gitDir, path }: WorktreeInfo): Repository {
  return Repository.at(
    { gitDir, commonDir: cli.repo.paths.commonDir, workTree: path },
    { environment: cli.env, overrides: cli.global.overrides },
  );
}

/** Whether a worktree has staged, unstaged or untracked changes. */
export function hasChanges(cli: Cli, worktree: WorktreeInfo): boolean {
  using repository = open(cli, worktree);
  const index = repository.readIndex();
  const head = repository.head();
  const tree = head === undefined ? undefined : commitLinks(repository.objects, head).tree;
  return diffTreeIndex(repository, tree, index, { cached: true }).length > 0 ||
    diffIndexWorktree(repository, index).length > 0 ||
    listUntracked(repository, index).untracked.length > 0;
}

/** Fails if a worktree has submodules: their repositories live in it or in its Git directory. */
export function refuseSubmodules(cli: Cli, worktree: WorktreeInfo): void {
  using repository = open(cli, worktree);
  const found = isDirectory(`${worktree.gitDir}/modules`) ||
    repository.readIndex().entries.some(({ mode, path }) =>
      isGitlinkMode(mode) && isPopulated(repository, path)
    );
  if (found) die("Cannot move or remove a worktree that has submodules");
}

/** Fails if the directory at a worktree's path is no longer that worktree. */
export function refuseReplaced({ path, gitDir }: WorktreeInfo, verb: "move" | "remove"): void {
  const fail = (why: string) => die(`Cannot ${verb} the worktree: ${why}`);
  const dotGit = `${path}/.git`;
  if (lstat(dotGit) === undefined) fail(`'${dotGit}' is missing`);
  const target = readGitFile(dotGit) ??
    fail(`'${dotGit}' should be a file that names the repository`);
  if (target !== realPath(gitDir)) fail(`'${path}' belongs to another worktree than '${gitDir}'`);
}
