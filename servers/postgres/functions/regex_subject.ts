/** Scans of a text in either direction, which PostgreSQL's rules for groups and lookaround are built on. */
import {
  Nfa,
  type NfaOptions,
  type NfaState,
  type RegexpNode,
} from "../../../parser/regexp/automaton.ts";
import type { CallContext } from "../types/type.ts";

interface Compiled {
  readonly nfa: Nfa;
  readonly entry: NfaState;
}

const automata = {
  forward: new WeakMap<RegexpNode, Compiled>(),
  backward: new WeakMap<RegexpNode, Compiled>(),
};

/** Compiles a node for one direction, once. */
export function automatonOf(node: RegexpNode, backward: boolean, options: NfaOptions): Compiled {
  const cache = backward ? automata.backward : automata.forward;
  if (!cache.has(node)) {
    const nfa = new Nfa(options, backward);
    cache.set(node, { nfa, entry: nfa.add(node) });
  }
  return cache.get(node)!;
}

/** Whether matches begin only where a scan does, or anywhere; then, which of two that meet survives. */
type Origins = "anchored" | "longest" | "shortest";

let steps = 0;

/** A text that expressions are run on. */
export class Subject {
  #lookarounds: Map<RegexpNode, Uint8Array> | undefined;

  constructor(readonly text: string, readonly context: CallContext, readonly options: NfaOptions) {}

  /**
   * Reads from `from` to `to`, backwards if that is less, and reports each position that a match
   * reaches, until `report` returns `true`. Takes time in proportion to the distance. With
   * `mayBegin`, matches begin only where it allows, and are not empty.
   */
  scan(
    node: RegexpNode,
    from: number,
    to: number,
    origins: Origins,
    report: (position: number, origin: number) => unknown,
    mayBegin?: (position: number) => boolean,
  ): void {
    const backward = to < from;
    const { nfa, entry } = automatonOf(node, backward, this.options);
    let threads: { state: NfaState; origin: number }[] = [];
    let position = from;
    const holds = (lookaround: RegexpNode) => this.holds(lookaround, position);
    const reached: NfaState[] = [];
    for (;;) {
      steps = (steps + 1) % 4096;
      if (steps === 0) this.context.checkInterrupt();
      const begins = origins === "anchored" ? position === from : mayBegin?.(position) ?? true;
      if (begins) {
        threads[origins === "shortest" ? "unshift" : "push"]({ state: entry, origin: position });
      }
      const code = position === to ? -1 : nfa.read(this.text, position);
      const context = nfa.contextAt(this.text, position);
      const survivors: typeof threads = [];
      nfa.beginStep();
      for (const { state: first, origin } of threads) {
        const isEmpty = mayBegin !== undefined && origin === position;
        for (let i = 0, count = nfa.follow(first, context, reached, holds); i < count; i++) {
          const { test, next } = reached[i]!;
          if (test !== undefined) {
            if (code >= 0 && test(code)) survivors.push({ state: next!, origin });
          } else if (!isEmpty && report(position, origin) === true) return;
        }
        // The empty match must not block the way to acceptance for the others.
        if (isEmpty) nfa.beginStep();
      }
      if (code < 0 || origins === "anchored" && survivors.length === 0) return;
      threads = survivors;
      position += (code > 0xffff ? 2 : 1) * (backward ? -1 : 1);
    }
  }

  /** Tests a lookaround; any other node holds. One scan answers it for every position. */
  holds(node: RegexpNode, position: number): boolean {
    if (node.kind !== "lookaround") return true;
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
