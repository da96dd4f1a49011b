/** Dividing a match among the groups of its expression (PostgreSQL 15, section 9.7.3.5). */
import type { RegexpNode, RepeatNode } from "../../../parser/regexp/automaton.ts";
import type { Subject } from "./regex_subject.ts";
import { tooComplex } from "../types/regex_syntax.ts";

/** The offsets of a match, then those of each group that took part. */
export type Spans = ([start: number, end: number] | undefined)[];

/** Whether a node prefers the longest match or the shortest; `undefined` if it has no choice. */
export function isGreedy(node: RegexpNode): boolean | undefined {
  if (node.kind === "choice") return true;
  if (node.kind === "sequence") {
    return node.parts.map(isGreedy).find((greedy) => greedy !== undefined);
  }
  if (node.kind === "repeat") {
    return node.max === 0 ? undefined : node.greedy ?? isGreedy(node.body);
  }
  return node.kind === "group" ? isGreedy(node.body) : undefined;
}

function hasGroups(node: RegexpNode): boolean {
  return node.kind === "group" ||
    ("parts" in node
      ? node.parts.some(hasGroups)
      : node.kind === "repeat" && node.max > 0 && hasGroups(node.body));
}

/** Nodes that are made from others are kept, as their automata are. */
const derivations = new WeakMap<RegexpNode, RegexpNode>();

function derived(from: RegexpNode, make: () => RegexpNode): RegexpNode {
  if (!derivations.has(from)) derivations.set(from, make());
  return derivations.get(from)!;
}

function oneFewer(node: RepeatNode): RepeatNode {
  return derived(
    node,
    () => ({ ...node, min: Math.max(node.min - 1, 0), max: node.max - 1 }),
  ) as RepeatNode;
}

const divisions = new WeakMap<RegexpNode, { head: RegexpNode; tail: RegexpNode }[]>();

/** The pieces of a sequence up to its last group. Neighbours without groups that agree in greed are one piece. */
function piecesOf(
  sequence: RegexpNode & { parts: readonly RegexpNode[] },
): { head: RegexpNode; tail: RegexpNode }[] {
  const known = divisions.get(sequence);
  if (known) return known;
  const runs: { parts: RegexpNode[]; plain: boolean; greedy: boolean | undefined }[] = [];
  for (const part of sequence.parts) {
    const [plain, greedy, last] = [!hasGroups(part), isGreedy(part), runs.at(-1)];
    if (plain && last?.plain && (greedy === undefined || (last.greedy ??= greedy) === greedy)) {
      last.parts.push(part);
    } else runs.push({ parts: [part], plain, greedy });
  }
  if (runs.length * sequence.parts.length > 1_000_000) tooComplex();
  const heads = runs.map(({ parts }): RegexpNode =>
    parts.length === 1 ? parts[0]! : { kind: "sequence", parts }
  );
  const pieces = heads.slice(0, runs.findLastIndex((run) => !run.plain) + 1)
    .map((head, at) => ({ head, tail: { kind: "sequence" as const, parts: heads.slice(at + 1) } }));
  divisions.set(sequence, pieces);
  return pieces;
}

export class GroupFinder {
  constructor(readonly subject: Subject, readonly spans: Spans) {}

  /** Records the groups within a node that is known to match from `start` to `end`. */
  find(node: RegexpNode, start: number, end: number): void {
    if (!hasGroups(node)) return;
    if (node.kind === "group") {
      this.spans[node.index] = [start, end];
      this.find(node.body, start, end);
    } else if (node.kind === "choice") {
      this.find(node.parts.find((part) => this.#matches(part, start, end))!, start, end);
    } else if (node.kind === "sequence") {
      for (const { head, tail } of piecesOf(node)) {
        this.find(head, start, start = this.#boundary(head, tail, start, end));
      }
    } else if (node.kind === "repeat") {
      const last = this.#lastRound(node, start, end);
      if (last !== undefined) this.find(node.body, last, end);
    }
  }

  #matches(node: RegexpNode, start: number, end: number): boolean {
    return this.#starts(node, start, end)(start);
  }

  /** A test of whether `node` matches from a position to `end`. */
  #starts(node: RegexpNode, start: number, end: number): (position: number) => boolean {
    const reached = new Uint8Array(end - start + 1);
    this.subject.scan(node, end, start, "anchored", (position) => reached[position - start] = 1);
    return (position) => reached[position - start] === 1;
  }

  /** Where `head` prefers to stop, no sooner than `earliest`, so that `tail` matches the rest. */
  #boundary(
    head: RegexpNode,
    tail: RegexpNode,
    start: number,
    end: number,
    earliest = start,
  ): number {
    const continues = this.#starts(tail, start, end);
    const lazy = isGreedy(head) === false;
    let boundary = end;
    this.subject.scan(head, start, end, "anchored", (position) => {
      if (position < earliest || !continues(position)) return false;
      boundary = position;
      return lazy;
    });
    return boundary;
  }

  /** Where the last repetition begins, which is the one that groups report. */
  #lastRound(node: RepeatNode, start: number, end: number): number | undefined {
    const { body } = node;
    const lazy = isGreedy(body) === false;
    if (node.min > 0) return this.#boundary(oneFewer(node), body, start, end);
    if (start === end) return !lazy && this.#matches(body, end, end) ? end : undefined;
    if (node.max !== Infinity) {
      const next = this.#boundary(body, oneFewer(node), start, end, start + 1);
      return next === end ? start : this.#lastRound(oneFewer(node), next, end);
    }
    // One backward scan finds the preferred end of a round for every start.
    const ends = new Int32Array(end - start + 1);
    this.subject.scan(
      body,
      end,
      start,
      lazy ? "shortest" : "longest",
      (position, origin) => ends[position - start] = origin,
      this.#starts(node, start, end),
    );
    let last = start;
    while (ends[last - start]! < end) last = ends[last - start]!;
    return last;
  }
}
