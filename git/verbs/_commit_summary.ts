/**
 * The lines that a command prints about the commit that it made.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { formatDate } from "../date.ts";
import { diffStats, formatShortStat, formatSummary } from "../diff/diff_format.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";
import { subjectOf } from "../pretty.ts";
import { DiffOutput } from "./diff_output.ts";
import type { Context } from "./context.ts";

/** The lines that `commit` prints when it is done. */
export function reportNewCommit(
  context: Context,
  id: ObjectId,
  baseTree: ObjectId | undefined,
  branch: ByteString | undefined,
  root: boolean,
  author: ByteString,
  committer: ByteString,
  show?: { date: boolean },
): void {
  const { repo } = context;
  const made = readCommit(repo.objects, id);
  const where = branch === undefined ? "detached HEAD" : branch.replace(/^refs\/heads\//, "");
  context.out(
    `[${where}${root ? " (root-commit)" : ""} ${context.abbrev(id)}] ${subjectOf(made.message)}\n`,
  );
  const a = parseSignature(author), c = parseSignature(committer);
  if (a.name !== c.name || a.email !== c.email) context.out(` Author: ${a.name} <${a.email}>\n`);
  if (show?.date ?? (a.time !== c.time || a.zone !== c.zone)) {
    context.out(` Date: ${formatDate(a.time, a.zone, { type: "default" })}\n`);
  }
  if (made.parents.length > 1) return;
  const d = new DiffOutput();
  d.findRenames = true;
  const pairs = d.process(context, diffTrees(repo.objects, baseTree, made.tree));
  const format = d.format(context);
  const stats = diffStats(repo.objects, pairs, format);
  if (stats.length > 0) context.out(formatShortStat(stats));
  context.out(formatSummary(pairs, format));
}
