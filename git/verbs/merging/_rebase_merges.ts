/**
 * The todo list of `rebase --rebase-merges`, which rebuilds a history one branch at a time.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { commitLinks } from "../../merge_base.ts";
import type { ObjectId } from "../../objects/hash_algorithm.ts";
import { readCommit } from "../../objects/object_store.ts";
import { subjectOf } from "../../pretty.ts";
import type { Context } from "../context.ts";
import type { Step } from "./_sequencer.ts";

/** The branches that move to the new base. The others keep their starting points. */
export interface Moving {
  /** Those that start at one of these commits. */
  bases: readonly (ObjectId | undefined)[];
  /** Those that start at any other commit outside the range. */
  cousins: boolean;
  /** Those that start with a root commit. */
  roots: boolean;
}

/** The names by which a todo list refers to commits. */
class Labels {
  readonly #context: Context;
  readonly #names = new Map<ObjectId, ByteString>();
  /** In lower case, since labels are files. */
  readonly #taken = new Set<ByteString>(["onto"]);

  constructor(context: Context, bases: Moving["bases"]) {
    this.#context = context;
    for (const id of bases) if (id !== undefined) this.#names.set(id, "onto");
  }

  get(id: ObjectId): ByteString | undefined {
    return this.#names.get(id);
  }

  /** Returns the label of a commit, after making one from `hint` if it has none. */
  assign(id: ObjectId, hint: ByteString): ByteString {
    const known = this.#names.get(id);
    if (known !== undefined) return known;
    const stem = hint.replace(/[^A-Za-z0-9\x80-\xff]+/g, "-").replace(/^-/, "") ||
      `rev-${this.#context.abbrev(id)}`;
    let name = stem;
    for (let i = 2; this.#taken.has(name.toLowerCase()); i++) name = `${stem}-${i}`;
    this.#taken.add(name.toLowerCase());
    this.#names.set(id, name);
    return name;
  }
}

function mergedBranchName(subject: ByteString): ByteString {
  return (/^Merge [^']*'([^']*)'/.exec(subject) ??
    /^Merge pull request .*? from (.*)/.exec(subject))
    ?.[1] ?? subject;
}

/** Commits that follow each other as first parents, oldest first. */
interface Run {
  readonly commits: readonly ObjectId[];
  /** The first parent of the oldest; `undefined` for a root. */
  readonly base: ObjectId | undefined;
}

/** Cuts a range into runs that end at some tips. A shared commit goes to the earliest tip. */
function cutIntoRuns(
  { repo }: Context,
  range: readonly ObjectId[],
  tips: readonly ObjectId[],
): Run[] {
  const unclaimed = new Set(range);
  return tips.map((tip): Run => {
    const commits: ObjectId[] = [];
    let base: ObjectId | undefined = tip;
    while (base !== undefined && unclaimed.delete(base)) {
      commits.push(base);
      base = commitLinks(repo.objects, base).parents[0];
    }
    return { commits: commits.reverse(), base };
  }).filter(({ commits }) => commits.length > 0);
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
  const inRange = new Set(range);
  const labels = new Labels(context, moving.bases);

  // Every commit that a later step refers to needs a label: the merged tips and the runs' bases.
  const tips: ObjectId[] = [];
  const stepOf = new Map<ObjectId, Step>();
  for (const step of steps) {
    const names = commitLinks(objects, step.id!).parents.slice(1).map((parent) => {
      if (!inRange.has(parent)) return labels.get(parent) ?? context.abbrev(parent);
      tips.push(parent);
      return labels.assign(parent, mergedBranchName(step.text));
    });
    const text = names.length === 0 ? step.text : `${names.join(" ")} # ${step.text}`;
    stepOf.set(step.id!, { ...step, text });
  }
  const runs = cutIntoRuns(context, range, [...tips, ...range.slice(-1)]);
  for (const { base } of runs) {
    if (base !== undefined && inRange.has(base)) labels.assign(base, "branch-point");
  }

  const resetTarget = (base: ObjectId | undefined): ByteString => {
    if (base === undefined) return moving.roots ? "onto" : "[new root]";
    const name = labels.get(base) ?? (moving.cousins ? "onto" : context.abbrev(base));
    return name === "onto" ? name : `${name} # ${subjectOf(readCommit(objects, base).message)}`;
  };

  const todo: Step[] = [{ verb: "label", text: "onto" }];
  for (const { commits, base } of runs) {
    const branch = labels.get(commits.at(-1)!);
    const heading = branch === undefined ? "" : `# Branch ${branch}\n`;
    todo.push({ verb: "reset", text: resetTarget(base), heading });

    for (const id of commits) {
      const [step, label] = [stepOf.get(id), labels.get(id)];
      if (step !== undefined) todo.push(step);
      if (label !== undefined) todo.push({ verb: "label", text: label });
    }
  }
  return todo;
}
