/**
 * A complete deterministic automaton for a set of rules, as a lexer needs: the subset construction over
 * classes of characters, then Moore's partition refinement to merge states.
 */
import { Nfa, type NfaState } from "./_nfa.ts";
import type { CharacterNode, RegexpNode } from "./_tree.ts";

/** The code points from the first to the second, inclusive. */
export type Range = readonly [number, number];

/** A set whose members can be listed. All the sets of a table must be of this kind. */
interface RangeSet extends CharacterNode {
  readonly ranges: readonly Range[];
}

/** One more than the last code point. */
export const BEYOND = 0x110000;
const MAX_NFA_STATES = 100_000;
const MAX_DFA_STATES = 20_000;

/** The class of every character. Characters that no set tells apart are one class. */
interface Classes {
  /** The class of each character up to U+FFFF. */
  readonly classOf: Uint16Array;
  /** Where runs of one class begin beyond that, ascending, and their classes. */
  readonly wideStarts: readonly number[];
  readonly wideClasses: readonly number[];
  /** The number of classes: the length of one row of `next`. */
  readonly classCount: number;
}

/** One state machine with several start states. */
export interface DfaTable extends Classes {
  /** Row offset of the following state, by row offset plus class; row 0 is the dead state. */
  readonly next: Int32Array;
  /** Rule that a state accepts, by row index; -1 for none. */
  readonly accept: Int32Array;
  /** Row offset of each start state. */
  readonly starts: readonly number[];
  /** The rules with a part that is never reached, since a way that they prefer has always matched. */
  readonly shadowed: readonly number[];
}

interface Rule {
  /** An expression without assertions, whose characters come from {@linkcode rangeSet}. */
  readonly pattern: RegexpNode;
  /** The start state that the rule belongs to. */
  readonly start: number;
  /** Whether it takes its longest match. Otherwise it takes the one that backtracking finds first. */
  readonly isLongest?: boolean;
}

/** Returns the node that accepts the characters of some ranges, which may overlap. */
export function rangeSet(unsorted: readonly Range[]): RangeSet {
  const ranges: [number, number][] = [];
  for (const [low, high] of unsorted.toSorted((a, b) => a[0] - b[0])) {
    const last = ranges.at(-1);
    if (last !== undefined && low <= last[1] + 1) last[1] = Math.max(last[1], high);
    else ranges.push([low, high]);
  }
  const test = (code: number) => ranges.some(([low, high]) => code >= low && code <= high);
  return { kind: "character", test, ranges };
}

/** The class of a character beyond U+FFFF. */
export function wideClass(
  { wideStarts, wideClasses }: Pick<Classes, "wideStarts" | "wideClasses">,
  point: number,
): number {
  let low = 0;
  let high = wideStarts.length - 1;
  while (low < high) {
    const middle = low + high + 1 >>> 1;
    if (wideStarts[middle]! <= point) low = middle;
    else high = middle - 1;
  }
  return wideClasses[low]!;
}

/**
 * Compiles rules; where two match the same text, the earlier rule wins. `tooLarge` is called with
 * the limit on states that was exceeded.
 */
export function buildTable(
  rules: readonly Rule[],
  startCount: number,
  tooLarge: (maxStates: number) => never,
): DfaTable {
  const nfa = new Nfa({ maxStates: MAX_NFA_STATES, tooLarge: () => tooLarge(MAX_NFA_STATES) });
  const entries = Array.from({ length: startCount }, (): NfaState[] => []);
  const sets = new Set<RangeSet>();
  /** The rule of each state, by its id. */
  const ruleOf: number[] = [];
  rules.forEach(({ pattern, start }, index) => {
    entries[start]!.push(nfa.add(pattern, index));
    while (ruleOf.length < nfa.size) ruleOf.push(index);
    collectSets(pattern, sets);
  });
  const { classes, classesOf } = classify([...sets]);
  const width = classes.classCount;

  const ids = new Map<string, number>([["", 0]]);
  const members: NfaState[][] = [[]];
  const followed: NfaState[] = [];
  const stateOf = (seeds: readonly NfaState[]): number => {
    // In the order of the rules, and within each the preferred ways first. A match ends the later ones.
    const reached: NfaState[] = [];
    let matchedRule = -1;
    nfa.beginStep();
    for (const seed of seeds) {
      const rule = ruleOf[seed.id]!;
      const count = nfa.follow(seed, 0, followed);
      for (let i = 0; i < count && rule !== matchedRule; i++) {
        reached.push(followed[i]!);
        if (followed[i]!.op === "accept" && !rules[rule]!.isLongest) matchedRule = rule;
      }
    }
    const key = reached.map(({ id }) => id).join();
    if (!ids.has(key)) {
      if (members.length >= MAX_DFA_STATES) tooLarge(MAX_DFA_STATES);
      ids.set(key, members.push(reached) - 1);
    }
    return ids.get(key)!;
  };
  const starts = entries.map(stateOf);
  const rows: number[] = [];
  const accept: number[] = [];
  // `members` grows while it is read.
  for (const reached of members) {
    const targets = new Array<NfaState[] | undefined>(width);
    for (const { op, node, next } of reached) {
      if (op !== "character") continue;
      for (const cls of classesOf.get(node!)!) (targets[cls] ??= []).push(next!);
    }
    // Many classes go to the same places.
    const found = new Map<string, number>([["", 0]]);
    for (const seeds of targets) {
      const key = seeds?.map(({ id }) => id).join() ?? "";
      if (!found.has(key)) found.set(key, stateOf(seeds!));
      rows.push(found.get(key)!);
    }
    accept.push(reached.find(({ op }) => op === "accept")?.value ?? -1);
  }

  const used = new Set(members.flat().map(({ node }) => node));
  const shadowed = rules.flatMap(({ pattern }, index) =>
    [...collectSets(pattern, new Set())].every((set) => used.has(set)) ? [] : index
  );
  return { ...minimize(rows, accept, starts, classes), shadowed };
}

/** Tells whether the first two start states of a table accept the same texts. */
export function acceptAlike({ next, accept, classCount, starts }: DfaTable): boolean {
  const pairs = new Map([[starts.join(), starts]]);
  for (const states of pairs.values()) {
    const [first, second] = states.map((state) => accept[state / classCount]! >= 0);
    if (first !== second) return false;

    for (let cls = 0; cls < classCount; cls++) {
      const following = states.map((state) => next[state + cls]!);
      pairs.set(following.join(), following);
    }
  }
  return true;
}

function collectSets(node: RegexpNode, sets: Set<RangeSet>): Set<RangeSet> {
  if (node.kind === "character") sets.add(node as RangeSet);
  else if ("body" in node) collectSets(node.body, sets);
  else if ("parts" in node) node.parts.forEach((part) => collectSets(part, sets));
  return sets;
}

/** Divides the characters into classes, and lists the classes that each set consists of. */
function classify(
  sets: readonly RangeSet[],
): { classes: Classes; classesOf: Map<RegexpNode, Set<number>> } {
  const cuts = new Set<number>([0, BEYOND]);
  for (const { ranges } of sets) for (const [low, high] of ranges) cuts.add(low).add(high + 1);
  const sorted = [...cuts].sort((a, b) => a - b);
  const places = new Map(sorted.map((cut, i) => [cut, i]));
  // Two intervals between cuts are one class when the same sets contain both.
  const owners = sorted.slice(1).map((): number[] => []);
  sets.forEach(({ ranges }, index) => {
    for (const [low, high] of ranges) {
      for (let i = places.get(low)!; sorted[i]! <= high; i++) owners[i]!.push(index);
    }
  });
  const classesOf = new Map<RegexpNode, Set<number>>(sets.map((set) => [set, new Set()]));
  const classOf = new Uint16Array(0x10000);
  const known = new Map<string, number>();
  const wideStarts: number[] = [];
  const wideClasses: number[] = [];
  owners.forEach((indexes, i) => {
    const key = indexes.join();
    let id = known.get(key);
    if (id === undefined) {
      known.set(key, id = known.size);
      for (const index of indexes) classesOf.get(sets[index]!)!.add(id);
    }
    classOf.fill(id, sorted[i], sorted[i + 1]);
    if (sorted[i + 1]! > 0x10000) {
      wideStarts.push(Math.max(sorted[i]!, 0x10000));
      wideClasses.push(id);
    }
  });
  return { classes: { classOf, wideStarts, wideClasses, classCount: known.size }, classesOf };
}

function minimize(
  rows: readonly number[],
  accept: readonly number[],
  starts: readonly number[],
  { classOf, wideStarts, wideClasses, classCount: width }: Classes,
): Omit<DfaTable, "shadowed"> {
  // State 0 is dead and keeps block 0, since no other state has both no rule and no way out.
  let block = accept.map((rule, state) => state === 0 ? 0 : rule + 2);
  let count = new Set(block).size;
  for (;;) {
    const ids = new Map<string, number>();
    const refined = block.map((own, state) => {
      let key = `${own}`;
      for (let cls = 0; cls < width; cls++) key += `,${block[rows[state * width + cls]!]}`;
      let id = ids.get(key);
      if (id === undefined) ids.set(key, id = ids.size);
      return id;
    });
    block = refined;
    if (ids.size === count) break;
    count = ids.size;
  }
  const next = new Int32Array(count * width);
  const merged = new Int32Array(count).fill(-1);
  block.forEach((own, state) => {
    merged[own] = accept[state]!;
    for (let cls = 0; cls < width; cls++) {
      next[own * width + cls] = block[rows[state * width + cls]!]! * width;
    }
  });
  return {
    classOf,
    wideStarts,
    wideClasses,
    classCount: width,
    next,
    accept: merged,
    starts: starts.map((start) => block[start]! * width),
  };
}
