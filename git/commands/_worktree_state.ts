/**
 * The conditions of a worktree that stand in the way of changing it.
 *
 * @module
 */
import { exists, realPath } from "../_files.ts";
import { commitLinks } from "../merge_base.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { Repository } from "../repository.ts";
import { readGitFile } from "../repository/git_directory.ts";
import { diffIndexWorktree, diffTreeIndex, listUntracked } from "../worktree/status.ts";
import { die } from "../verbs/context.ts";
import type { WorktreeInfo } from "../worktree/worktree_list.ts";
import type { Cli } from "./cli.ts";
import { unlessFailing } from "../errors.ts";
import type { ByteString } from "../_bytes.ts";

function open(cli: Cli, { gitDir, path }: WorktreeInfo): Repository {
  return Repository.at(
    { gitDir, commonDir: cli.repo.paths.commonDir, workTree: path },
    { environment: cli.env, overrides: cli.global.overrides },
  );
}

/** Whether a worktree has staged, unstaged or untracked changes. */
function hasChanges(cli: Cli, worktree: WorktreeInfo): boolean {
  using repository = open(cli, worktree);
  const index = repository.readIndex();
  const head = repository.refs.id("HEAD");
  const tree = head === undefined ? undefined : commitLinks(repository.objects, head).tree;
  return diffTreeIndex(repository, tree, index, { cached: true }).length > 0 ||
    diffIndexWorktree(repository, index).length > 0 ||
    listUntracked(repository, index).untracked.length > 0;
}

/** The places where a worktree may keep repositories of submodules. */
function submoduleHomes(cli: Cli, worktree: WorktreeInfo): ByteString[] {
  using repository = open(cli, worktree);
  const links = repository.readIndex().entries.filter(({ mode }) => isGitlinkMode(mode));
  return [
    ...links.map(({ path }) => `${worktree.path}/${path}/.git`),
    `${worktree.gitDir}/modules`,
  ];
}

/** Whether the folder at a worktree's path is that worktree. */
function isInPlace({ path, gitDir }: WorktreeInfo): boolean {
  return unlessFailing(() => readGitFile(`${path}/.git`)) === realPath(gitDir);
}

type Condition =
  | "changed"
  | "gone"
  | "locked"
  | "main"
  | "nesting"
  | "registered"
  | "replaced"
  | "unlocked";

/** Each describes a worktree that is in the condition. */
const CONDITIONS: Record<Condition, (worktree: WorktreeInfo, cli: Cli) => ByteString | false> = {
  changed: (tree, cli) =>
    isInPlace(tree) && hasChanges(cli, tree) && "contains modified or untracked files",
  gone: ({ path }) => !exists(path) && "is missing",
  locked: ({ locked }) => locked !== undefined && `is locked${locked && ` (${locked})`}`,
  main: ({ id }) => id === undefined && "is the main worktree",
  nesting: (tree, cli) =>
    isInPlace(tree) && submoduleHomes(cli, tree).some(exists) && "has submodules",
  registered: () => "is still registered as a worktree",
  replaced: (tree) =>
    exists(tree.path) && !isInPlace(tree) && `has no .git file that leads to '${tree.gitDir}'`,
  unlocked: ({ locked }) => locked === undefined && "is not locked",
};

type Operation = "lock" | "move" | "remove" | "replace" | "unlock";

/**
 * The conditions that stop each operation, with the number of `-f` that overrides them, highest
 * first.
 */
const OBSTACLES: Record<Operation, Partial<Record<Condition, number>>> = {
  lock: { locked: Infinity, main: Infinity },
  move: { gone: Infinity, main: Infinity, nesting: Infinity, replaced: Infinity, locked: 2 },
  remove: { main: Infinity, replaced: Infinity, locked: 2, nesting: 1, changed: 1 },
  replace: { main: Infinity, locked: 2, registered: 1 },
  unlock: { main: Infinity, unlocked: Infinity },
};

const OVERRIDES = new Map([[1, "; pass -f to go ahead"], [2, "; pass -f twice to go ahead"]]);

/** Fails with the highest obstacle to an operation that `force` does not override. */
export function refuseObstacles(
  cli: Cli,
  operation: Operation,
  worktree: WorktreeInfo,
  force: number,
): void {
  for (const [condition, height] of Object.entries(OBSTACLES[operation])) {
    const text = force < height && CONDITIONS[condition as Condition](worktree, cli);
    if (text) {
      die(`Cannot ${operation} '${worktree.path}': it ${text}${OVERRIDES.get(height) ?? ""}`);
    }
  }
}
