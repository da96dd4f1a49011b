/**
 * The effect of `receive.denyCurrentBranch=updateInstead`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { GitError } from "../errors.ts";
import type { GitIndex } from "../index_file.ts";
import { commitLinks } from "../merge_base.ts";
import type { Repository } from "../repository.ts";
import { diffTreeIndex } from "../worktree/status.ts";
import { SwitchError, switchTree } from "../worktree.ts";
import type { PushCommand } from "./receive_pack.ts";

/** Brings the worktree of a branch that was pushed to along. */
export function updateWorktree(repository: Repository, command: PushCommand): string | undefined {
  const { index, dirty } = worktreeState(repository);
  if (dirty) return "the working tree has uncommitted changes";
  const before = repository.head();
  const tree = (id: ByteString): ByteString => commitLinks(repository.objects, id).tree;
  try {
    using lock = repository.lockIndex();
    switchTree(
      repository,
      index,
      before === undefined ? undefined : tree(before),
      tree(command.newId),
      {},
    );
    repository.writeIndex(index, lock);
    return undefined;
  } catch (error) {
    if (error instanceof SwitchError || error instanceof GitError) {
      return "the pushed files cannot be checked out";
    }
    throw error;
  }
}

function worktreeState(repository: Repository): { index: GitIndex; dirty: boolean } {
  const index = repository.readIndex();
  const head = repository.head();
  const staged = diffTreeIndex(
    repository,
    head === undefined ? undefined : commitLinks(repository.objects, head).tree,
    index,
    { cached: false },
  );
  return { index, dirty: staged.length > 0 };
}
