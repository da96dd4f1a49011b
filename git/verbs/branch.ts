/**
 * Deleting, renaming and copying branches.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { readTextIfAny } from "../_files.ts";
import { type Context, die, Exit } from "./context.ts";
import { copySection, renameSection, updateConfigFile } from "../config.ts";
import { GitError, unlessFailing } from "../errors.ts";
import { isAncestor } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { isRefName } from "../refs/ref_name.ts";
import { openRefStore } from "../refs/reftable_store.ts";
import { interpretBranchName, trackingRef } from "../revision.ts";
import { listWorktrees } from "../worktree_list.ts";
import { branchCheckedOut } from "./_create_branch.ts";

function readQuietly(
  context: Context,
  name: ByteString,
): ReturnType<Context["repo"]["refs"]["read"]> {
  return unlessFailing(() => context.repo.refs.read(name));
}

/** Whether everything of a branch is in its upstream or HEAD. */
function isMerged(
  context: Context,
  name: ByteString,
  id: ObjectId,
  head: ObjectId | undefined,
): boolean {
  const { repo } = context;
  const upstream = trackingRef(repo, name);
  const upstreamId = upstream === undefined ? undefined : repo.refs.id(upstream);
  const reference = upstreamId ?? head;
  const merged = reference !== undefined && isAncestor(repo.objects, id, reference);
  if (upstreamId !== undefined && upstreamId !== head) {
    const inHead = head !== undefined && isAncestor(repo.objects, id, head);
    if (inHead !== merged) {
      context.warn(
        merged
          ? `HEAD lacks commits of '${name}', but '${upstream}' has them, so the branch is ` +
            "deleted"
          : `Keeping '${name}': HEAD has its commits, but its upstream '${upstream}' lacks some`,
      );
    }
  }
  return merged;
}

/** Deletes branches, or with `remote` remote-tracking ones; returns the exit code. */
export function deleteBranches(
  context: Context,
  names: readonly ByteString[],
  { force = false, remote = false, quiet = false },
): number {
  const { repo } = context;
  const head = repo.head();
  let failed = 0;
  for (const raw of names) {
    const name = interpretBranchName(repo, raw);
    const full = remote
      ? name.startsWith("refs/remotes/") ? name : `refs/remotes/${name}`
      : `refs/heads/${name}`;
    const where = remote ? undefined : branchCheckedOut(context, full);
    if (where !== undefined) {
      failed = context.error(
        `Cannot delete the branch '${name}': it is in use by the worktree '${where}'`,
      );
      continue;
    }
    if (!repo.refs.exists(full)) {
      failed = context.error(
        remote ? `There is no remote-tracking branch '${name}'` : `There is no branch '${name}'`,
      );
      continue;
    }
    const value = readQuietly(context, full);
    const id = repo.refs.id(full);
    if (!remote && id !== undefined && value?.kind === "id" && !force) {
      if (peelTo(repo.objects, id, "commit") === undefined) {
        failed = context.error(`'${full}' points to no commit`);
        continue;
      }
      if (!isMerged(context, name, id, head)) {
        failed = context.error(
          `The branch '${name}' is not fully merged\n` +
            `To delete it and lose its commits: git branch -D ${name}`,
        );
        continue;
      }
    }
    if (!deleteRef(context, full)) {
      failed = 1;
      continue;
    }
    const file = `${repo.paths.commonDir}/config`;
    if (!remote && repo.config.subsections("branch").includes(name)) {
      updateConfigFile(
        file,
        (text) => renameSection(text, `file ${file}`, `branch.${name}`, undefined) ?? text,
      );
    }
    const shownId = id === undefined ? "broken" : context.abbrev(id);
    const shown = value?.kind === "symbolic" ? value.target : shownId;
    if (!quiet) {
      context.out(`Deleted ${remote ? "remote-tracking " : ""}branch ${name} (was ${shown}).\n`);
    }
  }
  return failed;
}

/** Renames or copies a branch, with its reflog and settings. */
export function renameBranch(
  context: Context,
  from: ByteString,
  to: ByteString,
  copy: boolean,
  force: boolean,
): void {
  const { repo } = context;
  const { refs } = repo;
  const current = repo.headBranch()?.replace(/^refs\/heads\//, "");
  const oldName = `refs/heads/${from}`, newName = `refs/heads/${to}`;
  const invalid = from.startsWith("-") || !isRefName(oldName);
  if (invalid && !refs.exists(oldName)) die(`'${from}' is not allowed as the name of a branch`);
  if ((copy || current !== from) && !refs.exists(oldName)) {
    die(
      copy && current === from
        ? `The branch '${from}' needs a commit first`
        : `There is no branch '${from}'`,
    );
  }
  if (to.startsWith("-") || !isRefName(newName)) die(`'${to}' is not a valid branch name`);
  if (from !== to && refs.id(newName) !== undefined) {
    if (!force) die(`The branch '${to}' already exists`);
    const where = branchCheckedOut(context, newName);
    if (where !== undefined) {
      die(`Cannot move the branch '${to}': it is in use by the worktree '${where}'`);
    }
  }
  const trees = listWorktrees(repo);
  for (const tree of trees) {
    if (tree.bare || tree.branch !== undefined) continue;
    for (const file of ["rebase-merge/head-name", "rebase-apply/head-name"]) {
      if (readTextIfAny(`${tree.gitDir}/${file}`)?.trim() === oldName) {
        die(`A rebase of ${oldName} is in progress at ${tree.path}; finish it first`);
      }
    }
    if (readTextIfAny(`${tree.gitDir}/BISECT_START`)?.trim() === from) {
      die(`A bisection of ${oldName} is in progress at ${tree.path}; finish it first`);
    }
  }
  const message = `Branch: ${copy ? "copied" : "renamed"} ${oldName} to ${newName}`;
  if (refs.exists(oldName)) {
    try {
      refs.rename(oldName, newName, message, { copy });
    } catch (error) {
      if (!(error instanceof GitError)) throw error;
      throw new Exit(
        128,
        `error: ${error.message}\nfatal: Cannot ${copy ? "copy" : "rename"} the branch\n`,
      );
    }
  }
  if (invalid) {
    context.warn(
      copy
        ? `Copied the branch '${from}', whose name is not allowed`
        : `Renamed the branch '${from}', whose name was not allowed`,
    );
  }
  if (!copy) {
    for (const tree of trees) {
      if (tree.branch !== oldName) continue;
      const own = tree.gitDir === repo.paths.gitDir
        ? refs
        : openRefStore(tree.gitDir, repo.paths.commonDir, repo.algorithm, refs.options);
      own.setSymbolic("HEAD", newName, message);
    }
  }
  if (copy && to === current) {
    const id = refs.id(newName)!;
    refs.appendLog("HEAD", id, id, message, false);
  }
  if (from === to) return;
  const file = `${repo.paths.commonDir}/config`;
  if (!repo.config.subsections("branch").includes(from)) return;
  updateConfigFile(
    file,
    (text) =>
      copy
        ? copySection(text, `file ${file}`, `branch.${from}`, `branch.${to}`)
        : renameSection(text, `file ${file}`, `branch.${from}`, `branch.${to}`) ?? text,
  );
}

/** Deletes a branch or a tag, or says why that fails. */
export function deleteRef(context: Context, name: ByteString): boolean {
  const { refs, algorithm } = context.repo;
  try {
    refs.update({ name, newId: algorithm.zero, noDeref: true });
    return true;
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    context.error(`Cannot delete ${name}: ${error.message}`);
    return false;
  }
}
