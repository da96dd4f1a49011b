/**
 * The changes in submodules, commit by commit, for `status.submoduleSummary`.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { formatPatch } from "../diff/diff_format.ts";
import { type DiffPair, diffTrees } from "../diff/tree_diff.ts";
import { isAncestor, mergeBases } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import { isGitlinkMode } from "../objects/objects.ts";
import { subjectOf } from "../pretty.ts";
import type { Repository } from "../repository.ts";
import { walkCommits } from "../rev_list.ts";
import { openSubmodule } from "../submodules.ts";
import type { Context } from "./context.ts";

/** The paragraphs of changed submodules; at most `limit` commits each (negative: all). */
export function submoduleSummary(
  context: Context,
  pairs: readonly DiffPair[],
  limit: number,
): ByteString {
  let out = "";
  for (const pair of pairs) {
    const isOld = isGitlinkMode(pair.old.mode), isNew = isGitlinkMode(pair.new.mode);
    if (!isOld && !isNew) continue;
    const path = pair.new.path;
    let sub: Repository | undefined;
    try {
      sub = openSubmodule(context.repo, path);
    } catch { /* Not checked out: nothing is known of its commits. */ }
    const to = isNew ? pair.new.idKnown ? pair.new.id : sub?.head() : undefined;
    const from = isOld ? pair.old.id : undefined;
    if (from !== undefined && from === to) {
      sub?.close();
      continue;
    }
    const zero = context.repo.algorithm.zero;
    const short = (id: ObjectId | undefined): string => (id ?? zero).slice(0, 7);
    const has = (id: ObjectId | undefined): boolean =>
      id === undefined || (sub?.objects.has(id) ?? false);
    let header = `* ${path} ${short(from)}...${short(to)}`;
    if (pair.old.mode !== 0 && !isOld) {
      header = `* ${path} ${short(pair.old.id)}(blob)->${short(to)}(submodule)`;
    }
    if (pair.new.mode !== 0 && !isNew) {
      header = `* ${path} ${short(from)}(submodule)->${short(pair.new.id)}(blob)`;
    }
    let total = -1;
    const lines: string[] = [];
    const missing = [from, to].filter((id) => !has(id));
    if (missing.length === 0 && sub !== undefined) {
      const store = sub.objects;
      const walk = (include: ObjectId[], exclude: ObjectId[]): ObjectId[] =>
        [...walkCommits(store, { include, exclude, firstParent: true })].map(({ id }) => id);
      const subject = (id: ObjectId): ByteString => subjectOf(readCommit(store, id).message);
      if (from !== undefined && to !== undefined) {
        const bases = mergeBases(store, from, [to]);
        const right = walk([to], bases), left = walk([from], bases);
        total = right.length + left.length;
        const all = [
          ...right.map((id) => [">", id] as const),
          ...left.map((id) => ["<", id] as const),
        ];
        for (const [mark, id] of limit < 0 ? all : all.slice(0, limit)) {
          lines.push(`  ${mark} ${subject(id)}\n`);
        }
      } else {
        const only = (to ?? from)!;
        total = walk([only], []).length;
        lines.push(`  ${to === undefined ? "<" : ">"} ${subject(only)}\n`);
      }
    }
    sub?.close();
    out += `${header}${total < 0 ? ":" : ` (${total}):`}\n`;
    if (missing.length > 0 && sub !== undefined) {
      out += `  The submodule ${path} lacks the commit${missing.length > 1 ? "s" : ""} ` +
        `${missing.join(" and ")}\n`;
    } else out += lines.join("");
    out += "\n";
  }
  return out;
}

/** A submodule's change for `--submodule`: its commits, or the patch between them. */
export function submoduleDiff(
  context: Context,
  { old, new: { id, path, mode, dirty } }: DiffPair,
  patch: boolean,
): ByteString {
  const state = dirty ? `Submodule ${path} contains modified content\n` : "";
  if (old.id === id) return state;
  using inner = openSubmodule(context.repo, path);
  const title = (dots: string) =>
    `${state}Submodule ${path} ${old.id.slice(0, 7)}${dots}${id.slice(0, 7)}`;
  const store = inner?.objects;
  if (!store?.has(old.id) || !store.has(id)) {
    return `${title("...")} (${
      old.mode === 0 ? "new submodule" : mode === 0 ? "submodule deleted" : "commits not present"
    })\n`;
  }
  const exclude = mergeBases(store, old.id, [id]);
  const lines = patch
    ? diffTrees(store, peelTo(store, old.id, "tree"), peelTo(store, id, "tree")).map((pair) =>
      formatPatch(store, pair, { oldPrefix: `a/${path}/`, newPrefix: `b/${path}/` })
    )
    : Array.from(
      walkCommits(store, { include: [old.id, id], exclude, firstParent: true }),
      (one) =>
        `  ${isAncestor(store, one.id, id) ? ">" : "<"} ${
          subjectOf(readCommit(store, one.id).message)
        }\n`,
    );
  return `${
    exclude[0] === id ? `${title("..")} (rewind)` : title(exclude[0] === old.id ? ".." : "...")
  }:\n${lines.join("")}`;
}
