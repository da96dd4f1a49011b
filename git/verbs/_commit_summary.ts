/**
 * The lines that a command prints about the commit that it made.
 *
 * @module
 */
import { formatDate } from "../text/date.ts";
import { diffStats, formatShortStat, formatSummary } from "../diff/diff_format.ts";
import { diffTrees } from "../diff/tree_diff.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { readCommit } from "../objects/object_store.ts";
import { parseSignature } from "../objects/objects.ts";
import { subjectOf } from "../history/message_parts.ts";
import { DiffOutput } from "./diff_output.ts";
import type { Context } from "./context.ts";

/** The lines that `commit` prints when it is done. */
export function reportNewCommit(
  context: Context,
  id: ObjectId,
  { isFirst, showsDate }: { isFirst: boolean; showsDate: boolean },
): void {
  const { repo } = context;
  const made = readCommit(repo.objects, id);
  const where = repo.headBranch()?.replace(/^refs\/heads\//, "") ?? "detached HEAD";
  context.out(
    `[${where}${isFirst ? " (root-commit)" : ""} ${context.abbrev(id)}] ${
      subjectOf(made.message)
    }\n`,
  );
  const a = parseSignature(made.author), c = parseSignature(made.committer);
  if (a.name !== c.name || a.email !== c.email) context.out(` Author: ${a.name} <${a.email}>\n`);
  if (showsDate) {
    context.out(` Date: ${formatDate(a.time, a.zone, { type: "default" })}\n`);
  }
  if (made.parents.length > 1) return;
  const d = new DiffOutput();
  d.findRenames = true;
  const pairs = d.process(
    context,
    diffTrees(repo.objects, context.treeOf(made.parents[0]), made.tree),
  );
  const format = d.format(context);
  const stats = diffStats(repo.objects, pairs, format);
  if (stats.length > 0) context.out(formatShortStat(stats));
  context.out(formatSummary(pairs, format));
}
