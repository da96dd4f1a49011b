/**
 * `Git.merge()` and `Git.revert()` on a branch that is not checked out. They make a commit, or report
 * the conflicts and change nothing.
 *
 * @module
 */
import { type ByteString, decodeText, encodeText } from "../_bytes.ts";
import { mergeCommits, mergeTrees, type MergeTreesResult } from "../diff/merge_trees.ts";
import { mergeBases, shallowCommits } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { reencodeCommit } from "../text/encoding.ts";
import { commitsOf, type PickAction } from "../verbs/cherry_pick.ts";
import { type Context, decline, die, refuse } from "../verbs/context.ts";
import { withLazyFetch } from "../verbs/lazy_fetch.ts";
import { type MergeRevisionsOptions, requireSignatures } from "../verbs/merge.ts";
import { describeHead, logLength, mergeLog, mergeTitle } from "../verbs/merging/merge_message.ts";
import { parseMergeOptions } from "../verbs/merging/merge_options.ts";
import { mergeSettings } from "../verbs/merging/merge_settings.ts";
import { cleanupMessage } from "../verbs/message.ts";
import {
  advanceBranch,
  branchOf,
  refOf,
  signatureOf,
  type Step,
  writeCommit,
} from "./_branch_writer.ts";
import { useAttributesOf } from "./_committed_attributes.ts";
import type { LockSleep } from "./lock_wait.ts";
import { nameOf } from "./names.ts";
import { misuse } from "./signatures.ts";
import { peeledId } from "./trees.ts";

interface Merged {
  head: ObjectId;
  conflicts: string[];
}

interface Target {
  branch?: string;
  author?: string;
  committer?: string;
  committerDate?: Date;
  dryRun?: boolean;
}

interface MergeRequest extends Target {
  message?: string;
  squash?: boolean;
  fastForward: "only" | "never" | "preferred" | undefined;
}

/** Whether a call writes a branch directly, and not by way of this working tree. */
export function isDirect({ repo }: Context, { branch, dryRun }: Target): boolean {
  if (dryRun) return true;
  if (repo.bare || branch === undefined) return repo.bare;
  const name = encodeText(branch);
  return ![name, `refs/heads/${name}`].includes(repo.headBranch() ?? "HEAD");
}

/** Sets the people and dates of the commits that a verb makes in the working tree. */
export function setIdentities(context: Context, method: string, request: Target): void {
  for (const role of ["author", "committer"] as const) {
    if (request[role] === undefined && request.committerDate === undefined) continue;
    context.standIns[role] = signatureOf(context, method, role, request);
  }
}

/** Fails for a commit whose changes are unknown, because a shallow clone lacks its parents. */
export function refuseShallowEnd(
  { repo: { objects } }: Context,
  action: PickAction,
  ids: readonly ObjectId[],
): void {
  for (const id of ids.filter((id) => shallowCommits(objects).has(id))) {
    const { parents } = readCommit(objects, id);
    if (parents.length === 0 || parents.some((parent) => objects.has(parent))) continue;
    refuse(
      "not_found",
      `Cannot ${action} ${id}: the clone is shallow, and lacks its parent. Fetch more history.`,
    );
  }
}

/** The paths in conflict. An unclear rename of a folder names them only in its message. */
function conflictedPaths({ clean, conflicts, messages }: MergeTreesResult): ByteString[] {
  if (!clean && conflicts.length === 0) {
    return messages.filter(({ kind }) => kind.startsWith("CONFLICT")).map(({ paths }) => paths[0]!);
  }

  // A spare name such as `x~main` exists only in a working tree.
  const realPaths = new Map(messages.flatMap(({ kind, paths }): [ByteString, ByteString][] => {
    if (kind === "CONFLICT (file/directory)") return [[paths[0]!, paths[1]!]];
    return kind === "CONFLICT (distinct modes)" ? paths.map((spare) => [spare, paths[0]!]) : [];
  }));
  return [...new Set(conflicts.map(({ path }) => realPaths.get(path) ?? path))];
}

function moved(newId: ObjectId, reason: ByteString): Step<Merged> {
  return { newId, reason, result: { head: newId, conflicts: [] } };
}

function unmoved(head: ObjectId, merge?: MergeTreesResult): Step<Merged> {
  const conflicts = merge === undefined ? [] : conflictedPaths(merge).map(decodeText);
  return { newId: undefined, reason: "", result: { head, conflicts } };
}

/** Plans in a partial clone too, and requires that a branch which was named exists. */
function advance(
  context: Context,
  ref: ByteString,
  { branch, dryRun }: Target,
  sleep: LockSleep,
  plan: (tip: ObjectId | undefined) => Step<Merged>,
): Promise<Merged> {
  return advanceBranch(context, ref, sleep, async (tip) => {
    if (tip === undefined && branch !== undefined && ref !== context.repo.headBranch()) {
      refuse("not_found", `There is no branch '${ref}'`);
    }
    const step = await withLazyFetch(context, () => plan(tip));
    return dryRun ? { ...step, newId: undefined } : step;
  });
}

/** A dry run moves nothing, so its branch may be checked out. */
function targetOf(context: Context, method: string, { branch, dryRun }: Target): ByteString {
  return dryRun ? refOf(context, method, branch) : branchOf(context, method, branch);
}

function configuredFastForward({ config }: Context): MergeRequest["fastForward"] {
  if (config.entry("merge.ff")?.value === "only") return "only";
  return config.bool("merge.ff", true) ? "preferred" : "never";
}

/** The `mergeOptions` of a branch. Fails for those that only a merge in a working tree follows. */
function configuredOptions(
  context: Context,
  branch: ByteString,
  request: MergeRequest,
): MergeRevisionsOptions {
  const { config } = context;
  const setting = `branch.${branch}.mergeOptions`;
  const options = parseMergeOptions(context, config.get(`branch.${branch}.mergeoptions`) ?? "");
  const strategy = options.strategy?.[0] ?? config.get("pull.twohead") ?? "ort";

  const unsupported = {
    "--cleanup": options.cleanup !== undefined,
    "--file": options.file !== undefined,
    "--message": Boolean(options.message?.length),
    "--no-commit": options.commit === false && !request.squash,
    "--signoff": options.signoff,
    "--squash": options.squash && request.squash === undefined,
    "--strategy": strategy !== "ort" && strategy !== "recursive",
  };
  const [option] = Object.entries(unsupported).find(([, isSet]) => isSet) ?? [];
  if (option === undefined) return options;

  const source = option === "--strategy" && !options.strategy?.length
    ? "pull.twohead"
    : `${option} in ${setting}`;
  die(`${source} is not supported without a working tree. Remove it, or merge in a checkout.`);
}

/** Merges a revision into a branch. */
export function mergeIntoBranch(
  context: Context,
  revision: string,
  request: MergeRequest,
  sleep: LockSleep,
): Promise<Merged> {
  const { objects } = context.repo;
  const ref = targetOf(context, "merge", request);
  const branch = ref.replace(/^refs\/heads\//, "");
  const name = nameOf(revision);
  const theirs = peeledId(context, revision, "commit");
  const heads = [describeHead(context, name, theirs)];
  const options = configuredOptions(context, branch, request);
  const fastForward = request.fastForward ?? options.fastForward ?? configuredFastForward(context);
  if (options.verifySignatures ?? context.config.bool("merge.verifysignatures")) {
    requireSignatures(context, heads, true);
  }

  return advance(context, ref, request, sleep, (tip) => {
    if (tip === undefined && request.squash) refuse("not_found", `'${branch}' has no commits`);
    if (tip === undefined) return moved(theirs, `merge ${name}: Fast-forward`);
    const bases = mergeBases(objects, tip, [theirs]);
    if (bases.includes(theirs)) return unmoved(tip);
    if (bases.includes(tip) && fastForward !== "never" && !request.squash) {
      return moved(theirs, `merge ${name}: Fast-forward`);
    }
    if (bases.length === 0 && !options.allowUnrelatedHistories) {
      die(`Cannot merge '${name}': it shares no history with '${branch}'`);
    }
    if (fastForward === "only" && !bases.includes(tip)) {
      decline("conflict", `Cannot fast-forward '${branch}': '${name}' has diverged`);
    }

    useAttributesOf(context, tip);
    const settings = {
      ...mergeSettings(context, options.strategyOption),
      ours: branch,
      theirs: name,
    };
    const merge = mergeCommits(objects, tip, theirs, settings, bases);
    if (!merge.clean) return unmoved(tip, merge);
    if (request.squash && merge.tree === context.treeOf(tip)) return unmoved(tip);

    const text = request.message === undefined
      ? mergeTitle(context, heads, options.intoName ?? branch)
      : `${encodeText(request.message)}\n`;
    const log = request.squash
      ? ""
      : mergeLog(context, heads, logLength(context, options.log), tip);
    const message = cleanupMessage(text + log, "whitespace", "#");
    if (message === "") throw misuse("merge", "the message is empty");

    const author = signatureOf(context, "merge", "author", request);
    const committer = signatureOf(context, "merge", "committer", request);
    const parents = request.squash ? [tip] : [tip, theirs];
    const id = writeCommit(
      context,
      { tree: merge.tree, parents, author, committer, message },
      options.gpgSign,
    );
    return moved(id, `merge ${name}: Merge made`);
  });
}

/** The parent whose state a revert restores, and the message that Git gives the revert. */
function describeRevert(
  context: Context,
  id: ObjectId,
  mainline: number | undefined,
): { parent: ObjectId | undefined; message: ByteString } {
  const { parents, message } = reencodeCommit(readCommit(context.repo.objects, id), "UTF-8");
  const isMerge = parents.length > 1;
  const parent = parents[(mainline ?? 1) - 1];
  if (isMerge && mainline === undefined) throw misuse("revert", `the merge ${id} needs "mainline"`);
  if (parent === undefined && (parents.length > 0 || (mainline ?? 1) !== 1)) {
    throw misuse("revert", `${id} has no parent ${mainline}`);
  }

  const [subject] = message.replace(/^\n+/, "").split("\n", 1);
  const side = isMerge ? `, reversing\nchanges made to ${parent}` : "";
  return { parent, message: `Revert "${subject}"\n\nThis reverts commit ${id}${side}.\n` };
}

/** Reverts a commit or a range on a branch. Of a range, all commits are reverted or none. */
export function revertOnBranch(
  context: Context,
  revision: string,
  request: Target & { mainline?: number },
  sleep: LockSleep,
): Promise<Merged> {
  const ref = targetOf(context, "revert", request);
  const { ids } = commitsOf(context, "revert", { names: [nameOf(revision)] });
  if (ids.length === 0) decline("nothing_to_commit", `'${nameOf(revision)}' has no commits`);
  refuseShallowEnd(context, "revert", ids);

  return advance(context, ref, request, sleep, (tip) => {
    if (tip === undefined) refuse("not_found", `The branch '${ref}' has no commits`);

    let head = tip;
    for (const id of ids) {
      const { parent, message } = describeRevert(context, id, request.mainline);
      const ours = context.treeOf(head);
      const [base, theirs] = [context.treeOf(id), context.treeOf(parent)];
      useAttributesOf(context, head);
      const merge = mergeTrees(context.repo.objects, base, ours, theirs, mergeSettings(context));
      if (!merge.clean) return unmoved(tip, merge);
      if (merge.tree === ours) {
        decline("nothing_to_commit", `The changes of ${id} are undone already`);
      }

      const author = signatureOf(context, "revert", "author", request);
      const committer = signatureOf(context, "revert", "committer", request);
      head = writeCommit(context, {
        tree: merge.tree,
        parents: [head],
        author,
        committer,
        message,
      });
    }
    return moved(head, `revert: ${nameOf(revision)}`);
  });
}
