/**
 * The todo list of `rebase --rebase-merges`, which rebuilds a history one branch at a time.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { commitLinks } from "../../merge_base.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { subjectOf } from "../../history/message_parts.ts";
import type { Context } from "../context.ts";
import type { Step } from "./todo.ts";
import { readForReuse } from "../commit_encoding.ts";

/** The branches that move to the new base. The others keep their starting points. */
export interface Moving {
  /** Those that start at one of these commits. */
  bases: readonly (ObjectId | undefined)[];
  /** Those that start at any other commit outside the range. */
  cousins: boolean;
  /** Those that start with a root commit. */
  roots: boolean;
}

/** Turns the wishes for labels into distinct names. A commit's first wish counts. */
function grantLabels(
  wishes: readonly (readonly [ObjectId, ByteString])[],
): Map<ObjectId, ByteString> {
  const stems = Array.from(Map.groupBy(wishes, ([id]) => id), ([id, [first]]) => ({
    id,
    stem: first![1].split(/[^A-Za-z0-9\x80-\xff]+/).join("-").replace(/^-/, "") || "branch",
  }));

  // Labels are files, so case does not tell them apart.
  const rivals = Map.groupBy(
    [{ id: "", stem: "onto" }, ...stems],
    ({ stem }) => stem.toLowerCase(),
  );
  return new Map(
    [...rivals].flatMap(([key, group]) =>
      group.map(({ id, stem }, at): [ObjectId, ByteString] => {
        // No stem has an underscore, so it is safe where a hyphen would give another stem.
        const joint = rivals.has(`${key}-${at + 1}`) ? "_" : "-";
        return [id, at === 0 ? stem : `${stem}${joint}${at + 1}`];
      })
    ),
  );
}

function mergedBranchName(subject: ByteString): ByteString {
  return (/^Merge [^']*'([^']*)'/.exec(subject) ??
    /^Merge pull request .*? from (.*)/.exec(subject))
    ?.[1] ?? subject;
}

/** Commits that follow each other as first parents, oldest first. */
interface Run {
  readonly commits: ObjectId[];
  /** The first parent of the oldest; `undefined` for a root. */
  readonly base: ObjectId | undefined;
}

/** The parents of each commit in a range. */
type Graph = ReadonlyMap<ObjectId, readonly ObjectId[]>;

/**
 * Lists a range depth first, each commit after its parents. First parents are visited last, so that
 * a merge tends to follow its first parent directly and needs no `reset`.
 */
function replayOrder(graph: Graph, tip: ObjectId | undefined): Set<ObjectId> {
  const listed = new Set<ObjectId>();
  const path = tip === undefined ? [] : [tip];

  while (path.length > 0) {
    const [first, ...merged] = graph.get(path.at(-1)!)!;
    const next = [...merged, first].find((id) =>
      id !== undefined && graph.has(id) && !listed.has(id)
    );
    if (next === undefined) listed.add(path.pop()!);
    else path.push(next);
  }
  return listed;
}

/** Starts a new run wherever a commit does not build on the one before it. */
function splitAtJumps(graph: Graph, order: Iterable<ObjectId>): Run[] {
  const runs: Run[] = [];
  for (const id of order) {
    const [base] = graph.get(id)!;
    const current = runs.at(-1)?.commits;
    if (current !== undefined && current.at(-1) === base) current.push(id);
    else runs.push({ base, commits: [id] });
  }
  return runs;
}

/**
 * Orders picks and merges by branch, and joins them with `label` and `reset`.
 *
 * `range` lists the commits, parents first. It includes those that are dropped and have no step,
 * because branches may start or end at them.
 */
export function arrangeBranches(
  context: Context,
  range: readonly ObjectId[],
  steps: readonly Step[],
  moving: Moving,
): Step[] {
  const { objects } = context.repo;
  const subject = (id: ObjectId) => subjectOf(readForReuse(context, id).message);
  const graph: Graph = new Map(range.map((id) => [id, commitLinks(objects, id).parents]));
  const runs = splitAtJumps(graph, replayOrder(graph, range.at(-1)));

  // Merged commits are named first, because the name of a branch says more than "branch-point".
  const wishes = [
    ...[...graph].flatMap(([id, [, ...merged]]) =>
      merged.map((parent) => [parent, mergedBranchName(subject(id))] as const)
    ),
    ...runs.map(({ base = "" }) => [base, "branch-point"] as const),
  ];
  const labels = grantLabels(wishes.filter(([id]) => graph.has(id)));
  for (const id of moving.bases) if (id !== undefined) labels.set(id, "onto");

  const nameOf = (id: ObjectId) => labels.get(id) ?? context.abbrev(id);
  const startOf = (base: ObjectId | undefined): ByteString => {
    if (base === undefined) return moving.roots ? "onto" : "[new root]";
    const moves = moving.bases.includes(base) || (moving.cousins && !graph.has(base));
    return moves ? "onto" : `${nameOf(base)} # ${subject(base)}`;
  };

  const stepOf = new Map(steps.map((step) => [step.id, step]));
  const todo: Step[] = [{ verb: "label", text: "onto" }];
  for (const { base, commits } of runs) {
    const branch = labels.get(commits.at(-1)!);
    const heading = branch === undefined ? "" : `# Branch ${branch}\n`;
    todo.push({ verb: "reset", text: startOf(base), heading });

    for (const id of commits) {
      const step = stepOf.get(id);
      if (step?.verb === "merge") {
        const merged = graph.get(id)!.slice(1).map(nameOf);
        todo.push({ ...step, text: `${merged.join(" ")} # ${step.text}` });
      } else if (step !== undefined) todo.push(step);

      const label = labels.get(id);
      if (label !== undefined) todo.push({ verb: "label", text: label });
    }
  }
  return todo;
}
