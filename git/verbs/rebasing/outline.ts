/**
 * Applies `--autosquash`, `--exec` and `--update-refs` to a todo list. Every step gets a number as
 * in an outline (3, 3.7, 3.7.9), which says what it belongs under, and one sort does the rest.
 *
 * @module
 */
import type { ByteString } from "../../_bytes.ts";
import { subjectOf } from "../../history/message_parts.ts";
import { checkedOutAt, listWorktrees } from "../../worktree/worktree_list.ts";
import type { Context } from "../context.ts";
import type { RebaseOptions } from "../rebase.ts";
import type { Step } from "./todo.ts";
import { readForReuse } from "../commit_encoding.ts";

interface Item {
  readonly step: Step;
  readonly number: readonly number[];
  /** Only for a commit that others can be folded into. */
  readonly subject?: ByteString;
}

const ADDRESS = /^(?<marker>amend|fixup|squash)! +(?:(?:amend|fixup|squash)! +)*(?<target>.*)$/s;
const MARKED_STEPS: Record<string, Pick<Step, "verb" | "flag">> = {
  amend: { verb: "fixup", flag: "-C" },
  fixup: { verb: "fixup" },
  squash: { verb: "squash" },
};

function byNumber({ number: a }: Item, { number: b }: Item): number {
  const at = a.findIndex((part, at) => part !== b[at]);
  return at < 0 || at >= b.length ? a.length - b.length : a[at]! - b[at]!;
}

/** Returns the first of the items that fit a target best. */
function addressee(context: Context, target: ByteString, items: readonly Item[]): Item | undefined {
  const id = /^[\w./~^-]+$/.test(target) ? context.tryCommit(target) : undefined;
  const fits = items.map(({ step, subject }) =>
    subject === undefined
      ? 0
      : [subject.startsWith(target), step.id === id, subject === target].lastIndexOf(true) + 1
  );
  return items[fits.indexOf(fits.reduce((best, fit) => Math.max(best, fit), 1))];
}

/** Numbers a pick, under the earlier one that its subject addresses. */
function placePick(context: Context, step: Step, earlier: readonly Item[]): Item {
  const subject = subjectOf(readForReuse(context, step.id!).message);
  const address = ADDRESS.exec(subject)?.groups;
  const above = address && addressee(context, address.target!, earlier);
  return {
    step: { ...step, ...above && MARKED_STEPS[address.marker!] },
    number: [...above?.number ?? [], earlier.length],
    subject,
  };
}

/** Returns the branches that may follow their commits. */
function freeBranches({ repo }: Context, rebased: ByteString | undefined) {
  const worktrees = listWorktrees(repo);
  return repo.refs.list("refs/heads/").reverse().filter(({ broken, name }) =>
    !broken && name !== rebased && checkedOutAt(worktrees, name) === undefined
  );
}

/** Returns the complete list for a rebase of `branch`. It is never empty. */
export function outline(
  context: Context,
  steps: readonly Step[],
  branch: ByteString | undefined,
  options: RebaseOptions,
): Step[] {
  if (steps.length === 0) return [{ verb: "noop", text: "" }];
  const { config } = context;
  const {
    autosquash = options.interactive && config.bool("rebase.autosquash"),
    updateRefs = config.bool("rebase.updaterefs"),
    exec = [],
  } = options;

  const items: Item[] = [];
  for (const [at, step] of steps.entries()) {
    items.push(
      autosquash && step.verb === "pick" ? placePick(context, step, items) : { step, number: [at] },
    );
  }

  // These come last under their commit, so that they see it with all its fixups.
  const branches = Map.groupBy(updateRefs ? freeBranches(context, branch) : [], ({ id }) => id);
  const additions = items.flatMap(({ step: { id }, number }, at) => {
    if (id === undefined) return [];
    const commands = number.length > 1 ? [] : exec.map((text): Step => ({ verb: "exec", text }));
    const updates = (branches.get(id) ?? []).map(({ name }): Step => ({
      verb: "update-ref",
      text: name,
    }));
    return [...commands, ...updates].map((step) => ({ step, number: [at, steps.length] }));
  });
  return [...items, ...additions].sort(byNumber).map(({ step }) => step);
}
