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
  const parentsOf = (id: ObjectId) => commitLinks(objects, id).parents;
  const inside = new Set(range);
  const labels = new Labels(context, moving.bases);
  const tips: ObjectId[] = [];
  const stepOf = new Map(steps.map((step) => {
    if (step.verb !== "merge") return [step.id!, step];
    const names = parentsOf(step.id!).slice(1).map((parent) => {
      if (!inside.has(parent)) return labels.get(parent) ?? context.abbrev(parent);
      tips.push(parent);
      return labels.assign(parent, mergedBranchName(step.text));
    });
    return [step.id!, { ...step, text: `${names.join(" ")} # ${step.text}` }];
  }));
  const hasChild = new Set<ObjectId>();
  for (const parent of range.flatMap(parentsOf)) {
    if (hasChild.has(parent)) labels.assign(parent, "branch-point");
    else if (inside.has(parent)) hasChild.add(parent);
  }
  const resetTarget = (start: ObjectId | undefined): ByteString => {
    if (start === undefined) return moving.roots ? "onto" : "[new root]";
    const name = labels.get(start) ?? (moving.cousins ? "onto" : context.abbrev(start));
    return name === "onto" ? name : `${name} # ${subjectOf(readCommit(objects, start).message)}`;
  };
  const out: Step[] = [{ verb: "label", text: "onto" }];
  const pending = new Set(range);
  for (const tip of [...tips, ...range.slice(-1)]) {
    const branch: ObjectId[] = [];
    let at: ObjectId | undefined = tip;
    for (; at !== undefined && pending.delete(at); at = parentsOf(at)[0]) branch.push(at);
    const heading = labels.get(tip) === undefined ? "" : `# Branch ${labels.get(tip)}\n`;
    if (branch.length > 0) out.push({ verb: "reset", text: resetTarget(at), heading });
    for (const id of branch.reverse()) {
      const step = stepOf.get(id), label = labels.get(id);
      if (step !== undefined) out.push(step);
      if (label !== undefined) out.push({ verb: "label", text: label });
    }
  }
  return out;
}
