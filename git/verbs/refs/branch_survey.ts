/**
 * The facts about a branch's name, and the conditions that commands place on them.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { readTextIfAny } from "../../_files.ts";
import { GitError } from "../../errors.ts";
import { isAddressable, isShortName } from "../../refs/ref_name.ts";
import type { RefValue } from "../../refs/ref_store.ts";
import { inspectRef } from "../../refs/ref_trail.ts";
import type { Repository } from "../../repository.ts";
import { checkedOutAt, listWorktrees, type WorktreeInfo } from "../../worktree/worktree_list.ts";
import type { GitErrorReason } from "../../errors.ts";
import { decline } from "../context.ts";

/** A branch, which may not exist. */
export interface BranchSurvey {
  readonly name: ByteString;
  readonly ref: ByteString;
  readonly noun: string;
  readonly exists: boolean;
  /** A damaged ref exists, but has no value. */
  readonly value: RefValue | undefined;
  /** The worktrees that are on the branch, or whose rebase or bisection will come back to it. */
  readonly users: readonly WorktreeInfo[];
}

/** Gathers the facts about a local or remote-tracking branch. */
export function surveyBranch(repo: Repository, name: ByteString, isRemote = false): BranchSurvey {
  const ref = `refs/${isRemote ? "remotes" : "heads"}/${name}`;
  const found = isAddressable(ref) ? inspectRef(repo.refs, ref) : undefined;
  const uses = (worktree: WorktreeInfo) =>
    checkedOutAt([worktree], ref) !== undefined ||
    readTextIfAny(`${worktree.gitDir}/rebase-merge/update-refs`)?.split("\n").includes(ref);

  return {
    name,
    ref,
    noun: isRemote ? "remote-tracking branch" : "branch",
    exists: found !== undefined,
    value: found instanceof GitError ? undefined : found,
    get users() {
      return isRemote ? [] : listWorktrees(repo).filter(uses);
    },
  };
}

/** Each condition returns its complaint, if it has one. */
const CONDITIONS = {
  absent: ({ exists, name }) => exists && `a branch named '${name}' already exists`,
  idle(branch) {
    const user = branch.exists && branch.users[0];
    return user && `The branch '${branch.name}' is in use by the worktree '${user.path}'`;
  },
  present: ({ exists, noun, name }) => !exists && `There is no ${noun} '${name}' with a commit`,
  unawaited({ users, ref }) {
    const user = checkedOutAt(users.filter(({ branch }) => branch === undefined), ref);
    return user &&
      `A rebase or bisection of ${ref} is in progress at ${user.path}; finish it first`;
  },
  wellNamed: ({ name }) => !isShortName(name) && `'${name}' is not a valid branch name`,
} satisfies Record<string, (branch: BranchSurvey) => ByteString | false | undefined>;

/** The conditions that a branch must meet. */
export type Demands = Partial<
  Record<"absent" | "idle" | "present" | "unawaited" | "wellNamed", boolean>
>;

const REASONS: Readonly<Record<keyof Demands, GitErrorReason>> = {
  absent: "exists",
  idle: "conflict",
  present: "not_found",
  unawaited: "conflict",
  wellNamed: "invalid",
};

/** A condition that a branch does not meet, if there is one. */
export function unmetDemand(
  branch: BranchSurvey,
  demands: Demands,
): { reason: GitErrorReason; complaint: ByteString } | undefined {
  for (const name of Object.keys(CONDITIONS) as (keyof Demands)[]) {
    const complaint = demands[name] && CONDITIONS[name](branch);
    if (complaint) return { reason: REASONS[name], complaint };
  }
  return undefined;
}

/** Fails unless a branch meets some conditions. */
export function demand(branch: BranchSurvey, demands: Demands): void {
  const unmet = unmetDemand(branch, demands);
  if (unmet) decline(unmet.reason, unmet.complaint);
}
