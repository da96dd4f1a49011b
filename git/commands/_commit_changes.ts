/**
 * The comparisons that a log shows below a commit (git-log, "Diff formatting").
 *
 * @module
 */
import { type ByteString, splitLines } from "../_bytes.ts";
import { mergeCommits, type MergeMessage } from "../diff/merge_trees.ts";
import { type DiffPair, diffTrees } from "../diff/tree_diff.ts";
import { commitLinks } from "../merge_base.ts";
import type { ObjectId } from "../objects/hash_algorithm.ts";
import { peelTo, readCommit } from "../objects/object_store.ts";
import type { Pathspec } from "../pathspec.ts";
import { FollowedFile } from "../history/followed_file.ts";
import { runSteps } from "../history/steps.ts";
import { subjectOf } from "../history/message_parts.ts";
import type { WalkedCommit } from "../rev_list.ts";
import type { DiffOutput } from "../verbs/diff_output.ts";
import { mergeSettings } from "../verbs/merging/merge_settings.ts";
import type { Cli } from "./cli.ts";

/** The choice of the parents and the files that commits are compared by. */
export interface ChangeOptions {
  pathspec?: Pathspec | undefined;
  /** Compute differences of merges only. */
  mergesOnly?: boolean;
  /** Show what the first commit adds. */
  showRoot: boolean;
  /** Raw output has whole ids unless told otherwise. */
  rawFull?: boolean;
  /** Only what happens to this file, under the names it had before too. */
  follow?: ByteString;
}

/** The differences between a commit and one earlier state. */
export interface PairwiseComparison {
  readonly pairs: DiffPair[];
  /** The parent, where a merge is compared with each. */
  readonly from?: ObjectId;
  /** The conflicts of the merge, where it was made again. */
  readonly conflicts?: readonly MergeMessage[];
}

/** A merge that is compared with all its parents at once has no pairs. */
export type Comparison = PairwiseComparison | "combined";

/** Compares commits with their parents. Give it children first, for the sake of `follow`. */
export class CommitChanges {
  readonly #cli: Cli;
  readonly #diff: DiffOutput;
  readonly #options: ChangeOptions;
  readonly #followed: FollowedFile | undefined;

  constructor(cli: Cli, diff: DiffOutput, options: ChangeOptions) {
    this.#cli = cli;
    this.#diff = diff;
    this.#options = options;
    this.#followed = options.follow === undefined
      ? undefined
      : new FollowedFile(cli.repo.objects, options.follow);
  }

  /** Returns the comparisons of a commit that have something to show. */
  of(commit: WalkedCommit): Comparison[] {
    const { parents } = commit;
    if (parents.length > 1 && this.#diff.combined !== "") return ["combined"];

    const { tree } = commitLinks(this.#cli.repo.objects, commit.id);
    const all = parents.length > 1 ? this.#ofMerge(parents, tree) : this.#ofPlain(parents[0], tree);
    return all.filter(({ pairs, conflicts = [] }) => pairs.length + conflicts.length > 0);
  }

  #ofPlain(parent: ObjectId | undefined, tree: ObjectId): PairwiseComparison[] {
    const { mergesOnly, showRoot } = this.#options;
    if (mergesOnly || (parent === undefined && !showRoot)) return [];
    return [{ pairs: this.#pairs(parent, tree) }];
  }

  #ofMerge(parents: readonly ObjectId[], tree: ObjectId): PairwiseComparison[] {
    switch (this.#diff.mergeMode) {
      case "first":
        return [{ pairs: this.#pairs(parents[0], tree) }];
      case "m":
        return parents.map((from) => ({ from, pairs: this.#pairs(from, tree) }));
      case "remerge":
        return parents.length === 2 ? [this.#remerge(parents[0]!, parents[1]!, tree)] : [];
      default:
        return [];
    }
  }

  /** Compares a merge with what merging its parents gives without a person's help. */
  #remerge(ours: ObjectId, theirs: ObjectId, tree: ObjectId): PairwiseComparison {
    const cli = this.#cli;
    const store = cli.repo.objects;
    const label = (id: ObjectId) =>
      `${cli.abbrev(id)} (${subjectOf(readCommit(store, id).message)})`;
    const automatic = mergeCommits(store, ours, theirs, {
      ...mergeSettings(cli),
      ours: label(ours),
      theirs: label(theirs),
    });

    const { pathspec } = this.#options;
    const conflicts = automatic.messages.filter(({ kind, paths }) =>
      kind.startsWith("CONFLICT") && (pathspec?.matches(paths[0]!) ?? true)
    );
    return { pairs: this.#pairs(automatic.tree, tree), conflicts };
  }

  #pairs(parent: ObjectId | undefined, tree: ObjectId): DiffPair[] {
    const store = this.#cli.repo.objects;
    const d = this.#diff;
    const before = parent === undefined ? undefined : peelTo(store, parent, "tree");
    if (this.#followed !== undefined) {
      const thresholds = () => ({
        minimumScore: d.renameScore,
        limit: d.renameLimit ?? this.#cli.config.int("diff.renamelimit") ?? 1000,
      });
      return d.process(this.#cli, runSteps(this.#followed.changes(before, tree, thresholds)));
    }

    const { pathspec } = this.#options;
    const pairs = diffTrees(store, before, tree, {
      recursive: d.recursive || !(this.#options.rawFull ?? false) || d.needsRecursion,
      showTrees: d.showTrees,
      pathspec,
    });
    const unchanged = d.copies === "harder" && before !== undefined
      ? diffTrees(store, before, tree, { unchanged: true }).filter((pair) => pair.status === "")
      : [];
    return d.process(this.#cli, pairs, unchanged);
  }
}

/** Puts each conflict below the `diff --git` line of its file, or after the patch if it has none. */
export function withConflicts(
  cli: Cli,
  diff: DiffOutput,
  patch: ByteString,
  conflicts: readonly MergeMessage[],
): ByteString {
  const colors = diff.colors(cli);
  const meta = (text: ByteString) =>
    diff.prefixLines(`${colors.diff("meta")}${text}${colors.reset}\n`);
  const { quote, oldPrefix = "a/", newPrefix = "b/" } = diff.format(cli);
  const opening = `${diff.linePrefix}${colors.diff("meta")}diff --git `;

  const lines = splitLines(patch);
  for (const { paths: [path], text } of conflicts) {
    const name = quote(newPrefix + path);
    let at = lines.findIndex((line) =>
      line.startsWith(opening) && line.includes(` ${name}${colors.reset}\n`)
    );
    if (at < 0) at = lines.push(meta(`diff --git ${quote(oldPrefix + path)} ${name}`)) - 1;
    lines[at] += meta(`remerge ${text}`);
  }
  return lines.join("");
}
