import { getOrInsert } from "../../_internal/get_or_insert.ts";
import { checkOptions } from "../../_internal/options.ts";
import {
  type CallNode,
  type CallTree,
  callTree,
  columnOf,
  FILTER_RULES,
  type SampleFilter,
} from "./_call_tree.ts";
import type { Frame, Profile, SampleType } from "./profile.ts";

/** The cost of a function, in the unit of the sample type. */
export interface FunctionCost {
  /** The function's name. */
  readonly name: string;
  /** Its file; empty if it is unknown. */
  readonly file: string;
  /** The line at which it begins; 0 if it is unknown. */
  readonly startLine: number;
  /** The cost of its own code. */
  readonly own: number;
  /** The cost with all that it calls. A recursive call counts once. */
  readonly total: number;
}

/** The result of {@linkcode analyze}. */
export interface Analysis {
  /** The quantity that was analysed. */
  readonly sampleType: SampleType;
  /** The sum of all samples, also of those that `focus` and `ignore` drop. */
  readonly total: number;
  /** The functions, by falling own cost. */
  readonly functions: readonly FunctionCost[];
  /** The costliest stack of each of the first ten functions, from its outermost call. A recursion is one step. */
  readonly hotPaths: readonly (readonly FunctionCost[])[];
  /** The lines, by falling own cost. */
  readonly lines: readonly (Frame & { readonly own: number })[];
}

const HOT_PATHS = 10;

/** Sums the nodes of each function, and finds the node of each that has the highest own cost. */
export function sumFunctions({ root }: CallTree): [Map<Frame, FunctionCost>, Map<Frame, CallNode>] {
  const sums = new Map<Frame, { own: number; total: number; activeCalls: number }>();
  const hottest = new Map<Frame, CallNode>();
  const pending = [...root.children.values()].map((node) => ({ node, isLeaving: false }));
  for (let step = pending.pop(); step !== undefined; step = pending.pop()) {
    const { node, isLeaving } = step;
    const sum = getOrInsert(sums, node.frame, () => ({ own: 0, total: 0, activeCalls: 0 }));
    if (isLeaving) {
      sum.activeCalls--;
      continue;
    }
    sum.own += node.own;
    if (sum.activeCalls++ === 0) sum.total += node.total;
    if (node.own > (hottest.get(node.frame)?.own ?? 0)) hottest.set(node.frame, node);
    pending.push({ node, isLeaving: true });
    for (const child of node.children.values()) pending.push({ node: child, isLeaving: false });
  }
  const costs = new Map<Frame, FunctionCost>();
  for (const [frame, { own, total }] of sums) {
    costs.set(frame, {
      name: frame.name,
      file: frame.file,
      startLine: frame.startLine,
      own,
      total,
    });
  }
  return [costs, hottest];
}

function pathTo(leaf: CallNode, costs: ReadonlyMap<Frame, FunctionCost>): FunctionCost[] {
  const path: FunctionCost[] = [];
  for (let node = leaf; node.parent !== undefined; node = node.parent) {
    if (node.frame !== node.parent.frame) path.push(costs.get(node.frame)!);
  }
  return path.reverse();
}

/**
 * Finds the costliest functions, stacks and lines of a profile.
 *
 * @throws {ProfileError} With `not_found` for a sample type that the profile lacks.
 */
export function analyze(profile: Profile, options: SampleFilter = {}): Analysis {
  options = checkOptions("analyze()", options, FILTER_RULES);
  const tree = callTree(profile, options);
  const [costs, hottest] = sumFunctions(tree);
  const ownOf = ({ frame }: CallNode) => costs.get(frame)!.own;
  return {
    sampleType: profile.sampleTypes[columnOf(profile, options.sampleType)]!,
    total: tree.whole,
    functions: [...costs.values()].sort((a, b) => b.own - a.own || b.total - a.total),
    hotPaths: [...hottest.values()].sort((a, b) => ownOf(b) - ownOf(a)).slice(0, HOT_PATHS).map((
      leaf,
    ) => pathTo(leaf, costs)),
    lines: [...tree.lines].map(([frame, own]) => ({ ...frame, own })).sort((a, b) => b.own - a.own),
  };
}
