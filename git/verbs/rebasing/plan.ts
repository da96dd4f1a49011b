/**
 * The range and base of a rebase, and its list of steps.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { patchId } from "../../diff/patch_id.ts";
import { commitLinks, mergeBases } from "../../merge_base.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { subjectOf } from "../../history/message_parts.ts";
import { walkCommits } from "../../rev_list.ts";
import { forkPoint } from "../merging/fork_point.ts";
import { arrangeBranches } from "./_rebase_merges.ts";
import type { Step } from "./todo.ts";
import { type Context, decline, die, Exit } from "../context.ts";
import type { RebaseOptions } from "../rebase.ts";
import { refuseTaken } from "../switch.ts";
import { currentBranch, refsCalled, spellOutBranch, trackingRef } from "../../revision.ts";
import { readForReuse } from "../commit_encoding.ts";
import { writeCommit } from "../../objects/write_commit.ts";

function noUpstream(context: Context): never {
  const branch = context.repo.headBranch()?.replace(/^refs\/heads\//, "");
  if (branch === undefined) {
    throw new Exit(
      1,
      "HEAD is detached, so there is no upstream. Name the new base: git rebase BRANCH\n",
    );
  }
  const names = context.repo.config.subsections("remote");
  throw new Exit(
    1,
    `The branch '${branch}' has no upstream. Name the new base: git rebase BRANCH\n` +
      "To record an upstream: git branch -u " +
      `${names.length === 1 ? names[0] : "<remote>"}/BRANCH\n`,
  );
}

/** Writes the empty commit that `HEAD` points at while a rebase is about to make a root commit. */
export function writeRootPlaceholder(context: Context): ObjectId {
  const { objects } = context.repo;
  const people = { author: context.ident("author"), committer: context.ident("committer") };
  const tree = objects.write("tree", new Uint8Array(0));
  const commit = { tree, parents: [], ...people, extra: [], message: "" };
  return writeCommit(objects, commit);
}

/** A commit, and what the user, hooks and reflogs call it. */
interface Named {
  readonly name: ByteString;
  readonly id: ObjectId;
}

/** The commits that a rebase is about. */
export interface Plan {
  /** The last commit to take along. */
  readonly tip: ObjectId;
  /** The ref that gets the result, if any. */
  readonly branch: ByteString | undefined;
  /** The operand that chose the tip; `undefined` for the current branch. */
  readonly tipName: ByteString | undefined;
  /** The history that stays behind; `undefined` with `--root`. */
  readonly upstream: Named | undefined;
  /** An earlier tip of the upstream, whose history also stays behind. */
  readonly fork: ObjectId | undefined;
  readonly onto: Named;
  /** Whether `onto` only stands for the start of history. */
  readonly makesRoot: boolean;
}

/** Fills in what the command line leaves out. */
function operandsOf(context: Context, names: readonly ByteString[], { root }: RebaseOptions) {
  if (root) return { tipName: names[0] };

  const current = currentBranch(context.repo);
  const typed = names[0] ?? (current && trackingRef(context.repo, current)) ?? noUpstream(context);
  return { upstreamName: typed === "-" ? "@{-1}" : typed, tipName: names[1] };
}

function commitOf(context: Context, name: ByteString): ObjectId {
  return context.tryCommit(name) ??
    decline("not_found", `Cannot find a branch or commit named '${name}'`);
}

/** Evaluates a base, where `A...B` means the one best ancestor that the two have in common. */
function baseOf(context: Context, expression: ByteString, name = expression): Named {
  const [first, ...others] = expression.split("...").map((side) =>
    commitOf(context, side || (expression && "HEAD"))
  );
  const [id, rival] = others.length > 0
    ? mergeBases(context.repo.objects, first!, others)
    : [first];
  if (id === undefined || rival !== undefined) {
    die(`The two sides of '${name}' have no single common ancestor`);
  }
  return { name, id };
}

function tipOf(context: Context, tipName: ByteString | undefined): Pick<Plan, "tip" | "branch"> {
  const { repo } = context;
  if (tipName === undefined) {
    return { tip: repo.head() ?? die("HEAD points to no commit"), branch: repo.headBranch() };
  }

  const branch = [`refs/heads/${tipName}`].find((name) => repo.refs.exists(name));
  if (branch !== undefined) refuseTaken(context, branch);
  return { tip: commitOf(context, branch ?? tipName), branch };
}

/** Resolves the operands of a rebase. */
export function readPlan(
  context: Context,
  names: readonly ByteString[],
  options: RebaseOptions,
): Plan {
  const { tipName, upstreamName: name } = operandsOf(context, names, options);
  const moved = { tipName, ...tipOf(context, tipName) };
  const chosen = options.onto === undefined ? undefined : baseOf(context, options.onto);
  if (name === undefined) {
    const onto = chosen ?? baseOf(context, writeRootPlaceholder(context));
    return {
      ...moved,
      onto,
      makesRoot: chosen === undefined,
      upstream: undefined,
      fork: undefined,
    };
  }

  const id = context.tryCommit(name) ?? decline("not_found", `invalid upstream '${name}'`);
  const kept = options.keepBase
    ? baseOf(context, `${id}...${moved.tip}`, `${name}...${tipName ?? "HEAD"}`)
    : undefined;
  const forks = options.forkPoint ??
    (names.length === 0 && !kept && context.config.bool("rebase.forkpoint", true));
  if (forks && refsCalled(context.repo, spellOutBranch(context.repo, name)).length === 0) {
    die(`--fork-point needs the log of a ref, but '${name}' is not a ref`);
  }

  return {
    ...moved,
    onto: kept ?? chosen ?? { name, id },
    makesRoot: false,
    // Commits that the upstream has too are kept if the base is.
    upstream: { name, id: kept && options.reapplyCherryPicks !== false ? kept.id : id },
    fork: forks ? forkPoint(context, name, moved.tip) : undefined,
  };
}

/** Whether the commits that the upstream lacks are one chain, which hangs from the new base. */
export function isInPlace(
  { repo }: Context,
  { tip, upstream, onto, fork = onto.id }: Plan,
): boolean {
  if (upstream === undefined || fork !== onto.id) return false;

  const chain = [
    ...walkCommits(repo.objects, { include: [tip], exclude: [upstream.id], order: "topo" }),
  ];
  const links = [tip, ...chain.map(({ parents }) => parents.join())];
  return links.every((link, at) => link === (chain[at]?.id ?? onto.id));
}

/** How many of the upstream's commits are compared with those of the branch. */
const MAX_COMPARED = 10_000;

/** Returns a test for whether the upstream already has the change of a commit. */
function duplicateTest({ repo: { objects } }: Context, { upstream, onto, tip }: Plan) {
  const theirs = [...walkCommits(objects, { include: [(upstream ?? onto).id], exclude: [tip] })];
  const patches = new Set(theirs.slice(0, MAX_COMPARED).map(({ id }) => patchId(objects, id)));
  patches.delete(undefined);
  return (id: ObjectId) => patches.size > 0 && patches.has(patchId(objects, id));
}

/** A commit of the range. */
interface Candidate {
  readonly id: ObjectId;
  readonly kind: "change" | "duplicate" | "empty" | "merge";
}

/** Lists the range, parents first. */
function candidatesOf(context: Context, plan: Plan, options: RebaseOptions): Candidate[] {
  const { objects } = context.repo;
  const isDuplicate = options.reapplyCherryPicks || plan.makesRoot
    ? undefined
    : duplicateTest(context, plan);
  const limit = (plan.upstream ?? plan.onto).id;
  const exclude = plan.makesRoot ? [] : [limit, plan.fork ?? limit];

  const range = walkCommits(objects, {
    include: [plan.tip],
    exclude,
    order: "topo",
    reverse: true,
  });
  return Array.from(range, ({ id }): Candidate => {
    const { parents, tree } = commitLinks(objects, id);
    if (parents.length > 1) return { id, kind: "merge" };
    if (parents.length > 0 && context.treeOf(parents[0]) === tree) return { id, kind: "empty" };
    return { id, kind: isDuplicate?.(id) ? "duplicate" : "change" };
  });
}

function reportDuplicates(context: Context, candidates: readonly Candidate[]): void {
  const duplicates = candidates.filter(({ kind }) => kind === "duplicate");
  if (duplicates.length === 0) return;

  for (const { id } of duplicates) {
    context.warn(`Leaving out ${context.abbrev(id)}, whose change the upstream already has`);
  }
  context.advise(
    "skippedCherryPicks",
    "Pass --reapply-cherry-picks to keep such commits.\n" +
      "Set advice.skippedCherryPicks to false to hide this hint.",
  );
}

function stepOf(context: Context, { id, kind }: Candidate): Step {
  const text = subjectOf(readForReuse(context, id).message) +
    (kind === "empty" ? " # empty" : "");
  return kind === "merge" ? { verb: "merge", flag: "-C", id, text } : { verb: "pick", id, text };
}

/** Returns the steps that take the commits along. */
export function planSteps(context: Context, plan: Plan, options: RebaseOptions): Step[] {
  const candidates = candidatesOf(context, plan, options);
  if (!options.quiet) reportDuplicates(context, candidates);

  const { rebaseMerges = false, keepEmpty = true } = options;
  const wanted = {
    change: true,
    duplicate: false,
    empty: keepEmpty,
    merge: rebaseMerges !== false,
  };
  const steps = candidates.filter(({ kind }) => wanted[kind]).map((commit) =>
    stepOf(context, commit)
  );
  if (!wanted.merge) return steps;

  const cousins = rebaseMerges === "rebase-cousins";
  return arrangeBranches(context, candidates.map(({ id }) => id), steps, {
    bases: [
      mergeBases(context.repo.objects, (plan.upstream ?? plan.onto).id, [plan.tip])[0],
      plan.fork,
    ],
    cousins,
    roots: cousins || (plan.upstream === undefined && !plan.makesRoot),
  });
}
