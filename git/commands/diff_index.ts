/**
 * `git diff-index`: compares a tree with the index or the worktree.
 *
 * @module
 */
import type { ByteString } from "../_bytes.ts";
import { commitLinks, mergeBases } from "../merge_base.ts";
import { peelTo } from "../objects/object_store.ts";
import { diffTreeIndex } from "../worktree/status.ts";
import { makePathspec, parseRevs } from "../verbs/revisions.ts";
import { die, Exit } from "../verbs/context.ts";
import type { Cli } from "./cli.ts";
import { parseDiffOptions, refuseLeftovers } from "./_diff_arguments.ts";
import { diffResult } from "./_diff_result.ts";
import { VALUE_OPTIONS } from "./_revision_arguments.ts";

/** `git diff-index` */
export function run(cli: Cli, args: ByteString[]): number {
  const revs = parseRevs(cli, args, { takesValue: VALUE_OPTIONS });
  const { diff: d, rest } = parseDiffOptions(cli, revs.rest);
  refuseLeftovers(rest, ["--merge-base"]);
  const ignoresDeleted = d.mergeMode === "m";
  const mergeBase = rest.includes("--merge-base");
  if (revs.names.length !== 1) {
    throw new Exit(
      129,
      "usage: git diff-index [options] TREE [PATH...]\n",
    );
  }
  if (!d.given) d.raw = true;
  const { repo } = cli;
  let tree = peelTo(repo.objects, revs.names[0]!.id, "tree") ??
    die(`'${revs.names[0]!.name}' does not lead to a tree`);
  if (mergeBase) {
    tree = commitLinks(
      repo.objects,
      mergeBases(repo.objects, peelTo(repo.objects, revs.names[0]!.id, "commit")!, [
        cli.revision("HEAD"),
      ])[0] ?? die("The commits have no common ancestor"),
    ).tree;
  }
  if (!d.cached) cli.demandWorkTree();
  const index = repo.readIndex();
  const pathspec = revs.paths.length > 0 ? makePathspec(cli, revs.paths) : undefined;
  const pairs = diffTreeIndex(repo, tree, index, { cached: d.cached, pathspec, ignoresDeleted });
  return diffResult(cli, d, d.process(cli, pairs), true);
}
