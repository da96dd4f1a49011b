/**
 * Where a bisection stands, worked out from its ledger. Nothing here writes or prints.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { splitWords } from "../../system/program.ts";
import { isAncestor, mergeBases } from "../../merge_base.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { readCommit } from "../../objects/object_store.ts";
import { subjectOf } from "../../history/message_parts.ts";
import { walkCommits, type WalkedCommit } from "../../rev_list.ts";
import { bestTestable, bisectionOf, estimateSteps } from "../bisection.ts";
import type { Context } from "../context.ts";
import { makePathspec } from "../revisions.ts";
import { type Ledger, type Terms, termsOf, verdictsOf } from "./ledger.ts";

/** The position of a bisection, and all that is to be said about it. */
export interface Assessment {
  /** The exit code, if the marks allow no progress. */
  readonly failure?: number;
  /** The commit to test next. */
  readonly candidate?: ObjectId;
  /** The first bad commit. */
  readonly culprit?: ObjectId;
  /** Whether no merge base is left to test. */
  readonly basesTested?: boolean;
  /** Lines for standard output, for standard error, and for the comments of the log. */
  readonly report?: readonly ByteString[];
  readonly complaints?: readonly ByteString[];
  readonly notes?: readonly ByteString[];
}

interface Facts {
  readonly terms: Terms;
  readonly bad: ObjectId;
  readonly skipped: ReadonlySet<ObjectId>;
  /** The commits that may be the first bad one, oldest first. */
  readonly suspects: readonly WalkedCommit[];
  label(id: ObjectId): ByteString;
}

/** A commit as the log names it. */
export function labelOf({ repo }: Context, id: ObjectId): ByteString {
  return `[${id}] ${subjectOf(readCommit(repo.objects, id).message)}`;
}

/** Says which marks are needed before the search can begin, if any. */
export function missingMarks(ledger: Ledger): ByteString | undefined {
  const { bad, good } = verdictsOf(ledger);
  const terms = termsOf(ledger);
  const missing = [...good.length > 0 ? [] : [terms.good], ...bad ? [] : [terms.bad]];
  return missing.length === 0
    ? undefined
    : `mark a commit as ${missing.join(" and one as ")} to begin`;
}

/** The end of a search in which nothing is left to test. */
function conclusion({ terms, bad, skipped, suspects, label }: Facts): Assessment {
  const others = suspects.map(({ id }) => id).filter((id) => id !== bad).reverse();
  const title = `first ${terms.bad} commit`;
  // As in Git, a commit stays skipped when it is also marked as bad.
  if (others.length > 0 || (suspects.length > 0 && skipped.has(bad))) {
    return {
      failure: 2,
      report: [
        `Skipped commits hide which of these is the first ${terms.bad} one:`,
        ...others.toSorted(),
        bad,
      ],
      notes: [
        "only skipped commits left to test",
        ...[bad, ...others].map((id) => `possible ${title}: ${label(id)}`),
      ],
    };
  }

  return suspects.length > 0
    ? { culprit: bad, report: [`${bad} is the ${title}`], notes: [`${title}: ${label(bad)}`] }
    : { failure: 1, report: [`No commit is left between the ${terms.good} ones and ${bad}`] };
}

/** The test that comes closest to halving the suspects. */
function halving({ terms, bad, skipped, suspects }: Facts): Assessment | undefined {
  const bisection = bisectionOf(suspects);
  const candidate = bestTestable(bisection, skipped, bad);
  if (candidate === undefined) return undefined;

  const left = suspects.length - bisection.ancestorCounts.get(candidate)! - 1;
  const revisions = left === 1 ? "1 revision" : `${left} revisions`;
  const outlook = `further steps: about ${estimateSteps(suspects.length)}`;
  return {
    candidate,
    report: [`Bisecting: ${revisions} left if this one is ${terms.good} (${outlook})`],
  };
}

/** A good commit on a side branch says nothing about the point where that branch forked. */
function doubtAbout(fork: ObjectId, { terms, bad }: Facts, { offered }: Ledger): Assessment {
  if (fork !== bad) {
    return {
      candidate: fork,
      report: ["Bisecting: the histories fork, so their merge base is tested first"],
    };
  }

  const finding = `The ${terms.bad} commit ${bad} comes before one that is ${terms.good}.`;
  return offered?.includes(bad)
    ? {
      failure: 3,
      complaints: [finding, `The change to look for is the one back to ${terms.good}.`],
    }
    : { failure: 1, complaints: [finding, "Are the two marks swapped?"] };
}

/** Decides what follows from the marks. */
export function assess(context: Context, ledger: Ledger): Assessment {
  const { bad, good, skipped } = verdictsOf(ledger);
  if (bad === undefined || good.length === 0) {
    const status = [`status: ${missingMarks(ledger)}`];
    return { report: status, notes: status };
  }

  const store = context.repo.objects;
  const paths = splitWords(ledger.paths?.join("\n") ?? "").filter((word) => word !== "--");
  const suspects = [...walkCommits(store, {
    include: [bad],
    exclude: good,
    pathspec: paths.length === 0 ? undefined : makePathspec(context, paths),
    firstParent: ledger.firstParent !== undefined,
    reverse: true,
  })];
  const facts: Facts = {
    terms: termsOf(ledger),
    bad,
    skipped,
    suspects,
    label: (id) => labelOf(context, id),
  };

  const isSettled = ledger.basesTested !== undefined ||
    good.every((id) => isAncestor(store, id, bad));
  const forks = isSettled ? [] : mergeBases(store, bad, good).filter((id) => !good.includes(id));
  const doubtful = forks.find((id) => id === bad || !skipped.has(id));
  if (doubtful !== undefined) return doubtAbout(doubtful, facts, ledger);

  const complaints = forks.map((id) =>
    `warning: the merge base ${id} is skipped, so the change may be older than the result`
  );
  return { ...halving(facts) ?? conclusion(facts), basesTested: true, complaints };
}
