/** Thompson's automata for regular expressions, run in either direction with all states at once. */
import type { CallContext } from "../types/type.ts";
import { type RegexNode, tooComplex } from "./regex_syntax.ts";

const MAX_STATES = 100_000;

/** A state that passes to `next` if its node matches. Without a node it forks, or accepts if there is no `next`. */
export interface State {
  readonly node: RegexNode | undefined;
  readonly next: State[];
  /** The last step that reached the state. */
  visited: number;
}

/** Builds the automaton of an expression. With `marked`, each group is between two states that name it. */
export function buildAutomaton(root: RegexNode, backward: boolean, marked = false): State {
  let size = 0;
  const state = (node: RegexNode | undefined, next: State[]): State => ({ node, next, visited: 0 });
  const repeat = ({ body, min, max, greedy }: RegexNode & { kind: "repeat" }, exit: State) => {
    const either = (again: State) => greedy === false ? [exit, again] : [again, exit];
    let start = exit;
    if (max === Infinity) {
      start = state(undefined, []);
      start.next.push(...either(build(body, start)));
    } else {for (let count = min; count < max; count++) {
        start = state(undefined, either(build(body, start)));
      }}
    for (let count = 0; count < min; count++) start = build(body, start);
    return start;
  };
  const build = (node: RegexNode, exit: State): State => {
    if (++size > MAX_STATES) tooComplex();
    switch (node.kind) {
      case "sequence":
        return (backward ? node.parts : node.parts.toReversed()).reduce(
          (next, part) => build(part, next),
          exit,
        );
      case "choice":
        return state(undefined, node.parts.map((part) => build(part, exit)));
      case "repeat":
        return repeat(node, exit);
      case "group":
        return marked
          ? state(node, [build(node.body, state(node, [exit]))])
          : build(node.body, exit);
      default:
        return state(node, [exit]);
    }
  };
  return build(root, state(undefined, []));
}

const automata = {
  forward: new WeakMap<RegexNode, State>(),
  backward: new WeakMap<RegexNode, State>(),
};

function automatonOf(node: RegexNode, backward: boolean): State {
  const cache = backward ? automata.backward : automata.forward;
  if (!cache.has(node)) cache.set(node, buildAutomaton(node, backward));
  return cache.get(node)!;
}

/** Whether matches begin only where a scan does, or anywhere; then, which of two that meet survives. */
type Origins = "anchored" | "longest" | "shortest";

let steps = 0;

/** A text that expressions are run on. */
export class Subject {
  #lookarounds: Map<RegexNode, Uint8Array> | undefined;

  constructor(readonly text: string, readonly context: CallContext) {}

  /**
   * Reads from `from` to `to`, backwards if that is less, and reports each position that a match
   * reaches, until `report` returns `true`. Takes time in proportion to the distance. With
   * `mayBegin`, matches begin only where it allows, and are not empty.
   */
  scan(
    node: RegexNode,
    from: number,
    to: number,
    origins: Origins,
    report: (position: number, origin: number) => unknown,
    mayBegin?: (position: number) => boolean,
  ): void {
    const backward = to < from;
    const start = automatonOf(node, backward);
    let threads: { state: State; origin: number }[] = [];
    const pending: State[] = [];
    for (let position = from;;) {
      let step = ++steps;
      if (step % 4096 < 2) this.context.checkInterrupt();
      const begins = origins === "anchored" ? position === from : mayBegin?.(position) ?? true;
      if (begins) {
        threads[origins === "shortest" ? "unshift" : "push"]({ state: start, origin: position });
      }
      const code = position === to ? -1 : this.#codeAt(position, backward);
      const survivors: typeof threads = [];
      for (const { state: first, origin } of threads) {
        for (let state: State | undefined = first; state !== undefined; state = pending.pop()) {
          if (state.visited === step) continue;
          state.visited = step;
          if (state.node?.kind === "character") {
            if (code >= 0 && state.node.test(code)) {
              survivors.push({ state: state.next[0]!, origin });
            }
          } else if (state.next.length === 0) {
            if (!(mayBegin && origin === position) && report(position, origin) === true) return;
          } else if (this.holds(state.node, position)) {
            for (const next of state.next) pending.push(next);
          }
        }
        // The empty match must not block the way to acceptance for the others.
        if (mayBegin && origin === position) step = ++steps;
      }
      if (code < 0 || origins === "anchored" && survivors.length === 0) return;
      threads = survivors;
      position += (code > 0xffff ? 2 : 1) * (backward ? -1 : 1);
    }
  }

  #codeAt(position: number, backward: boolean): number {
    if (!backward) return this.text.codePointAt(position)!;
    const pair = position > 1 ? this.text.codePointAt(position - 2)! : 0;
    return pair > 0xffff ? pair : this.text.charCodeAt(position - 1);
  }

  /** Tests a constraint. One scan answers a lookaround for every position. */
  holds(node: RegexNode | undefined, position: number): boolean {
    if (node?.kind === "constraint") {
      node.sticky.lastIndex = position;
      return node.sticky.test(this.text);
    }
    if (node?.kind !== "lookaround") return true;
    this.#lookarounds ??= new Map();
    if (!this.#lookarounds.has(node)) {
      const { length } = this.text;
      const reached = new Uint8Array(length + 1);
      this.scan(
        node.body,
        node.behind ? 0 : length,
        node.behind ? length : 0,
        "longest",
        (at) => reached[at] = 1,
      );
      this.#lookarounds.set(node, reached);
    }
    return this.#lookarounds.get(node)![position] !== Number(node.negated);
  }
}
