/**
 * Deleting, renaming and copying branches.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { readTextIfAny, realPath } from "../_files.ts";
import { type Context, Exit } from "./context.ts";
import { copySection, renameSection, updateConfigFile } from "../config.ts";
import { GitError, unlessFailing } from "../errors.ts";
import { isAncestor } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo } from "../objects/object_store.ts";
import { openRefStore } from "../refs/reftable_store.ts";
import { spellOutBranch, trackingRef } from "../revision.ts";
import { listWorktrees, type WorktreeInfo } from "../worktree/worktree_list.ts";
import type { RefValue } from "../refs/ref_store.ts";
import { type BranchSurvey, demand, surveyBranch, unmetDemand } from "./refs/branch_survey.ts";
import { isHex } from "../objects/objects.ts";
import { detachedLine } from "./_operation_state.ts";

/** Whether a branch's upstream has all its commits, or HEAD if it has no upstream (git-branch). */
function isMerged(context: Context, name: ByteString, id: ObjectId): boolean {
  const { repo } = context;
  const upstream = trackingRef(repo, name);
  const witnesses = upstream && context.tryCommit(upstream) ? [upstream, "HEAD"] : ["HEAD"];
  const holders = witnesses.filter((ref) => {
    const tip = context.tryCommit(ref);
    return tip !== undefined && isAncestor(repo.objects, id, tip);
  });

  if (holders.length > 0 && holders.length < witnesses.length) {
    context.warn(
      `Of HEAD and the upstream, which decides, only ${holders[0]} has all commits of '${name}'`,
    );
  }
  return holders[0] === witnesses[0];
}

/** Rewrites the repository's settings; `edit` returns `undefined` to leave them. */
function editSettings(
  context: Context,
  edit: (text: ByteString, origin: string) => ByteString | undefined,
): void {
  const file = `${context.repo.paths.commonDir}/config`;
  updateConfigFile(file, (text) => edit(text, `file ${file}`));
}

/**
 * Describes what deleting a branch would lose. A symbolic or damaged ref has no commits to lose.
 */
function lossOf(context: Context, { name, ref, value }: BranchSurvey): ByteString | undefined {
  if (value?.kind !== "id") return undefined;

  const tip = unlessFailing(() => peelTo(context.repo.objects, value.id, "commit"));
  if (tip && isMerged(context, name, tip)) return undefined;

  const doubt = tip ? `The branch '${name}' is not fully merged` : `'${ref}' points to no commit`;
  return `${doubt}\nTo delete it all the same: git branch -D ${name}`;
}

/** The value of a ref, in a form that lets the user restore it. */
function describeValue(context: Context, value: RefValue | undefined): ByteString {
  return value?.kind === "id" ? context.abbrev(value.id) : value?.target ?? "broken";
}

/** Removes the settings of some branches, in one write. */
function forgetSettings(context: Context, branches: readonly BranchSurvey[]): void {
  const configured = new Set(context.config.subsections("branch"));
  const sections = branches.flatMap(({ name }) => configured.has(name) ? `branch.${name}` : []);
  if (sections.length === 0) return;

  editSettings(
    context,
    (text, origin) =>
      sections.reduce((rest, name) => renameSection(rest, origin, name, undefined) ?? rest, text),
  );
}

/** Deletes branches, or with `remote` remote-tracking ones; returns the exit code. */
export function deleteBranches(
  context: Context,
  names: readonly ByteString[],
  { force = false, remote = false, quiet = false },
): number {
  const { repo } = context;
  const spelled = names.map((typed) => {
    const name = spellOutBranch(repo, typed);
    return remote && name !== typed ? name.replace(/^refs\/remotes\//, "") : name;
  });
  const branches = Array.from(new Set(spelled), (name) => surveyBranch(repo, name, remote));

  const objections = branches.map((branch) => {
    const unmet = unmetDemand(branch, { idle: true, present: true });
    context.failureReason ??= unmet?.reason;
    return unmet?.complaint ?? (force || remote ? undefined : lossOf(context, branch));
  });
  for (const objection of objections) if (objection) context.error(objection);

  const deleted = branches.filter(({ ref }, at) => !objections[at] && deleteRef(context, ref));
  for (const { noun, name, value } of quiet ? [] : deleted) {
    context.out(`Deleted ${noun} ${name} (was ${describeValue(context, value)}).\n`);
  }

  if (!remote) forgetSettings(context, deleted);
  return deleted.length === branches.length ? 0 : 1;
}

/** The refs as a worktree sees them. */
function refsOf({ repo }: Context, { gitDir }: WorktreeInfo): Context["repo"]["refs"] {
  const { commonDir, algorithm, options } = repo.refs;
  const isCurrent = realPath(gitDir) === realPath(repo.paths.gitDir);
  return isCurrent ? repo.refs : openRefStore(gitDir, commonDir, algorithm, options);
}

/** How renaming and copying differ. */
const RENAME = { failure: "Branch rename failed", done: "renamed", editSection: renameSection };
const COPY = { failure: "Cannot copy the branch", done: "copied", editSection: copySection };

/** Renames or copies a branch, with its reflog and settings. */
export function renameBranch(
  context: Context,
  from: ByteString,
  to: ByteString,
  copy: boolean,
  force: boolean,
): void {
  const { repo } = context;
  const [source, target] = [surveyBranch(repo, from), surveyBranch(repo, to)];
  const mode = copy ? COPY : RENAME;
  const message = `Branch: ${mode.done} ${source.ref} to ${target.ref}`;
  const isNewName = from !== to;

  // A name is recorded in up to three places. A branch without commits has no ref.
  const heads = listWorktrees(repo).filter(({ branch }) =>
    branch === source.ref && !(copy && isNewName)
  );
  const carriers = [
    ...source.exists ? [() => repo.refs.rename(source.ref, target.ref, message, { copy })] : [],
    ...heads.map((worktree) => () =>
      refsOf(context, worktree).setSymbolic("HEAD", target.ref, message)
    ),
  ];
  const carrySettings = () =>
    editSettings(
      context,
      (text, origin) => mode.editSection(text, origin, `branch.${from}`, `branch.${to}`),
    );
  demand(target, { absent: isNewName && !force, idle: isNewName, wellNamed: true });
  demand(source, { present: copy || carriers.length === 0, unawaited: true });

  try {
    for (const carry of isNewName ? [...carriers, carrySettings] : carriers) carry();
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    throw new Exit(128, `error: ${error.message}\nfatal: ${mode.failure}\n`, error);
  }
}

/** Deletes a branch or a tag, or says why that fails. */
export function deleteRef(context: Context, name: ByteString): boolean {
  const { refs, algorithm } = context.repo;
  try {
    refs.update({ name, newId: algorithm.zero, noDeref: true });
    return true;
  } catch (error) {
    if (!(error instanceof GitError)) throw error;
    if (error.is("conflict")) context.failureReason = "conflict";
    else if (error.is("locked")) context.failureCause = error;
    context.error(`Cannot delete ${name}: ${error.message}`);
    return false;
  }
}

/**
 * The files that say where an operation left from, with the words for a branch and for a commit.
 */
const DEPARTURES = [
  ...["rebase-apply", "rebase-merge"].map((folder) => ({
    files: [`${folder}/head-name`, `${folder}/orig-head`],
    branch: "rebasing",
    commit: "rebasing detached HEAD",
  })),
  { files: ["BISECT_START"], branch: "bisect started on", commit: "bisect started on" },
];

/** The name that `git branch` shows for a detached HEAD. */
export function detachedName(context: Context): ByteString {
  const [activity] = DEPARTURES.flatMap(({ files, branch, commit }) =>
    files.flatMap((file) =>
      /^(?:refs\/heads\/)?([^ \n]+)\n?$/.exec(readTextIfAny(context.gitPath(file)) ?? "")?.[1] ?? []
    )
      .map((place) =>
        isHex(place, context.repo.algorithm.hexSize)
          ? `${commit} ${context.abbrev(place)}`
          : `${branch} ${place}`
      )
  );
  if (activity !== undefined) return `(no branch, ${activity})`;

  const { words, name } = detachedLine(context);
  return name === "" ? "(no branch)" : `(${words}${name})`;
}
