/**
 * The changes in submodules, commit by commit, for `status.submoduleSummary`.
 *
 * @module
 */
import { throwIfDenial } from "../../_internal/permissions.ts";
import type { ByteString } from "../_bytes.ts";
import { formatPatch } from "../diff/diff_format.ts";
import { type DiffPair, diffTrees } from "../diff/tree_diff.ts";
import { isAncestor, mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { type ObjectStore, peelTo, readCommit } from "../objects/object_store.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { subjectOf } from "../history/message_parts.ts";
import type { Repository } from "../repository.ts";
import { walkCommits } from "../rev_list.ts";
import { openSubmodule } from "../worktree/submodules.ts";
import type { Context } from "./context.ts";

const SHORT_ID_LENGTH = 7;

/** The commits by which two states of a submodule differ. */
interface CommitList {
  readonly total: number;
  /** A line for each commit that is shown. */
  readonly lines: readonly ByteString[];
}

function shortId(id: ObjectId): string {
  return id.slice(0, SHORT_ID_LENGTH);
}

/** The line of a commit that was added (`>`) or removed (`<`). */
function commitLine(store: ObjectStore, mark: "<" | ">", id: ObjectId): ByteString {
  return `  ${mark} ${subjectOf(readCommit(store, id).message)}\n`;
}

function firstParents(store: ObjectStore, include: ObjectId[], exclude: ObjectId[]): ObjectId[] {
  return Array.from(walkCommits(store, { include, exclude, firstParent: true }), ({ id }) => id);
}

/** Lists the commits between two states. A submodule that was added or removed has only one. */
function listCommits(
  store: ObjectStore,
  from: ObjectId | undefined,
  to: ObjectId | undefined,
  limit: number,
): CommitList {
  if (from === undefined || to === undefined) {
    const tip = (to ?? from)!;
    const total = firstParents(store, [tip], []).length;
    return { total, lines: [commitLine(store, to === undefined ? "<" : ">", tip)] };
  }

  const bases = mergeBases(store, from, [to]);
  const added = firstParents(store, [to], bases).map((id) => ({ mark: ">" as const, id }));
  const removed = firstParents(store, [from], bases).map((id) => ({ mark: "<" as const, id }));

  const all = [...added, ...removed];
  const shown = limit < 0 ? all : all.slice(0, limit);
  return { total: all.length, lines: shown.map(({ mark, id }) => commitLine(store, mark, id)) };
}

function openIfCheckedOut(context: Context, path: ByteString): Repository | undefined {
  try {
    return openSubmodule(context.repo, path);
  } catch (error) {
    throwIfDenial(error);
    // Nothing is known of its commits then.
    return undefined;
  }
}

/** Names the two states. Either may be a file that a submodule replaces, or is replaced by. */
function describeChange(pair: DiffPair, from: ObjectId, to: ObjectId): string {
  const isBlob = (mode: number) => mode !== 0 && !isGitlinkMode(mode);
  if (isBlob(pair.new.mode)) return `${shortId(from)}(submodule)->${shortId(pair.new.id)}(blob)`;
  if (isBlob(pair.old.mode)) return `${shortId(pair.old.id)}(blob)->${shortId(to)}(submodule)`;
  return `${shortId(from)}...${shortId(to)}`;
}

/** The paragraph of one submodule; empty if it is still at the same commit. */
function summarize(context: Context, pair: DiffPair, limit: number): ByteString {
  const { path } = pair.new;
  using submodule = openIfCheckedOut(context, path);

  const from = isGitlinkMode(pair.old.mode) ? pair.old.id : undefined;
  let to: ObjectId | undefined;
  if (isGitlinkMode(pair.new.mode)) {
    to = pair.new.idKnown ? pair.new.id : submodule?.refs.id("HEAD");
  }
  if (from !== undefined && from === to) return "";

  const { zero } = context.repo.algorithm;
  const header = `* ${path} ${describeChange(pair, from ?? zero, to ?? zero)}`;
  if (submodule === undefined) return `${header}:\n\n`;

  const missing = [from, to].filter((id) => id !== undefined && !submodule.objects.has(id));
  if (missing.length > 0) {
    const noun = missing.length > 1 ? "commits" : "commit";
    return `${header}:\n  The submodule ${path} lacks the ${noun} ${missing.join(" and ")}\n\n`;
  }

  const { total, lines } = listCommits(submodule.objects, from, to, limit);
  return `${header} (${total}):\n${lines.join("")}\n`;
}

/** The paragraphs of changed submodules; at most `limit` commits each (negative: all). */
export function submoduleSummary(
  context: Context,
  pairs: readonly DiffPair[],
  limit: number,
): ByteString {
  return pairs
    .filter((pair) => isGitlinkMode(pair.old.mode) || isGitlinkMode(pair.new.mode))
    .map((pair) => summarize(context, pair, limit))
    .join("");
}

/** Says why the commits of a submodule's change cannot be compared. */
function reasonWithoutCommits(pair: DiffPair): string {
  if (pair.old.mode === 0) return "new submodule";
  return pair.new.mode === 0 ? "submodule deleted" : "commits not present";
}

/** The patch between two commits of a submodule, with the paths of the superproject. */
function patchBetween(store: ObjectStore, from: ObjectId, to: ObjectId, path: ByteString) {
  const prefixes = { oldPrefix: `a/${path}/`, newPrefix: `b/${path}/` };
  const pairs = diffTrees(store, peelTo(store, from, "tree"), peelTo(store, to, "tree"));
  return pairs.map((pair) => formatPatch(store, pair, prefixes)).join("");
}

/** A submodule's change for `--submodule`: its commits, or the patch between them. */
export function submoduleDiff(context: Context, pair: DiffPair, patch: boolean): ByteString {
  const { id: from } = pair.old;
  const { id: to, path, dirty } = pair.new;
  const state = dirty ? `Submodule ${path} contains modified content\n` : "";
  if (from === to) return state;

  using submodule = openSubmodule(context.repo, path);
  const store = submodule?.objects;
  const title = (dots: string) => `${state}Submodule ${path} ${shortId(from)}${dots}${shortId(to)}`;
  if (!store?.has(from) || !store.has(to)) {
    return `${title("...")} (${reasonWithoutCommits(pair)})\n`;
  }

  const bases = mergeBases(store, from, [to]);
  const isRewind = bases[0] === to;
  const isLinear = isRewind || bases[0] === from;
  const header = `${title(isLinear ? ".." : "...")}${isRewind ? " (rewind)" : ""}:\n`;
  if (patch) return header + patchBetween(store, from, to, path);

  const lines = firstParents(store, [from, to], bases)
    .map((id) => commitLine(store, isAncestor(store, id, to) ? ">" : "<", id));
  return header + lines.join("");
}
