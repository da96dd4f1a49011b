/** Thompson's construction ("Regular expression search algorithm", 1968). */
import {
  contextOf,
  EDGE,
  isNullable,
  NEWLINE,
  OTHER,
  type RegexpNode,
  type RepeatNode,
  WORD,
} from "./_tree.ts";

/** Options of an {@linkcode Nfa}. */
export interface NfaOptions {
  /** The most states that the automaton may have. */
  readonly maxStates: number;
  /** Throws the syntax's own error for an expression that is too large or too deeply nested. */
  readonly tooLarge: () => never;
  /** Tells whether a character belongs to a word. Default: ASCII letters, digits and `_`. */
  readonly isWord?: (code: number) => boolean;
}

/** A state of an {@linkcode Nfa}. */
export interface NfaState {
  /**
   * `character` reads one. `fork` goes to `next` or, less preferably, to `other`. `save` records the
   * position. `assertion` tests the context, and `external` a lookaround or back-reference.
   */
  readonly op: "character" | "fork" | "save" | "assertion" | "external" | "accept";
  /** The number of the state, from 0. */
  readonly id: number;
  /** The slot of `save` (twice the group, plus 1 at its end), the contexts of `assertion`, the tag of `accept`. */
  readonly value: number;
  /** The node of `character` and `external`. */
  readonly node: RegexpNode | undefined;
  /** The test of `character`. */
  readonly test: ((code: number) => boolean) | undefined;
  /** The following state; `accept` has none. */
  next: NfaState | undefined;
  /** The second way out of `fork`. */
  other: NfaState | undefined;
  /** The last step that reached the state. */
  visited: number;
}

/** Bounds the recursion over a tree. */
const MAX_DEPTH = 2_500;
/** Bounds the work on nodes that need no state, such as a repeated `(?:)`. */
const MAX_NODES_PER_STATE = 16;

function isAsciiWord(code: number): boolean {
  return (code >= 97 && code <= 122) || (code >= 65 && code <= 90) || (code >= 48 && code <= 57) ||
    code === 95;
}

/** A nondeterministic automaton, to be run with all its states at once. */
export class Nfa {
  /** Whether it reads the text from right to left. */
  readonly backward: boolean;
  readonly #options: NfaOptions;
  readonly #isWord: (code: number) => boolean;
  readonly #pending: NfaState[] = [];
  #size = 0;
  #nodes = 0;
  #step = 0;
  #hasAssertions = false;

  /** Creates an automaton without states. */
  constructor(options: NfaOptions, backward = false) {
    this.#options = options;
    this.#isWord = options.isWord ?? isAsciiWord;
    this.backward = backward;
  }

  /** The number of states so far. */
  get size(): number {
    return this.#size;
  }

  /** Compiles an expression and returns its first state. Its `accept` state has the value `tag`. */
  add(root: RegexpNode, tag = 0): NfaState {
    return this.#build(root, this.#state("accept", undefined, tag), 0);
  }

  /** Returns the code point that is read next from a position in the automaton's direction, or -1 at the edge. */
  read(text: string, position: number): number {
    return this.backward ? codeBefore(text, position) : text.codePointAt(position) ?? -1;
  }

  /** Classifies a character, or the edge of the text (-1), as far as this automaton's assertions care. */
  sideOf(code: number): number {
    if (code < 0 || !this.#hasAssertions) return EDGE;
    return code === 10 ? NEWLINE : this.#isWord(code) ? WORD : OTHER;
  }

  /** Returns the context of a position: a bit that is set in the `value` of each assertion that holds there. */
  contextAt(text: string, position: number): number {
    if (!this.#hasAssertions) return 0;
    const right = text.codePointAt(position) ?? -1;
    return contextOf(this.sideOf(codeBefore(text, position)), this.sideOf(right));
  }

  /** Starts a step, within which each state is visited at most once. */
  beginStep(): void {
    this.#step++;
    // A callback that threw may have left some.
    if (this.#pending.length > 0) this.#pending.length = 0;
  }

  /** Marks a state as visited, and tells whether that is the first time in this step. */
  visit(state: NfaState): boolean {
    if (state.visited === this.#step) return false;
    state.visited = this.#step;
    return true;
  }

  /**
   * Finds the `character` and `accept` states that `first` leads to without reading, the preferred
   * ones first. Writes them to the start of `reached` and returns their number. `holds` decides
   * whether an `external` state is passed.
   */
  follow(
    first: NfaState,
    context: number,
    reached: NfaState[],
    holds?: (node: RegexpNode) => boolean,
  ): number {
    // The common case is kept small enough to be inlined.
    if (first.test === undefined) return this.#followAll(first, context, reached, holds);
    reached[0] = first;
    return this.visit(first) ? 1 : 0;
  }

  #followAll(
    first: NfaState,
    context: number,
    reached: NfaState[],
    holds: ((node: RegexpNode) => boolean) | undefined,
  ): number {
    let count = 0;
    const pending = this.#pending;
    for (let state: NfaState | undefined = first; state !== undefined;) {
      let next: NfaState | undefined;
      if (this.visit(state)) {
        const { op } = state;
        if (op === "character" || op === "accept") reached[count++] = state;
        else if (op === "fork") {
          pending.push(state.other!);
          next = state.next;
        } else if (
          op === "save" || (op === "assertion" ? state.value & context : holds?.(state.node!))
        ) next = state.next;
      }
      state = next ?? pending.pop();
    }
    return count;
  }

  #state(op: NfaState["op"], next: NfaState | undefined, value = 0, node?: RegexpNode): NfaState {
    if (this.#size >= this.#options.maxStates) this.#options.tooLarge();
    const test = node?.kind === "character" ? node.test : undefined;
    return { op, id: this.#size++, value, node, test, next, other: undefined, visited: 0 };
  }

  #fork(preferred: NfaState, other: NfaState): NfaState {
    const fork = this.#state("fork", preferred);
    fork.other = other;
    return fork;
  }

  /** Builds from the back: returns the first state of `node`, whose last ones lead to `exit`. */
  #build(node: RegexpNode, exit: NfaState, depth: number): NfaState {
    if (++depth > MAX_DEPTH || ++this.#nodes > this.#options.maxStates * MAX_NODES_PER_STATE) {
      this.#options.tooLarge();
    }
    switch (node.kind) {
      case "character":
        return this.#state("character", exit, 0, node);
      case "assertion":
        this.#hasAssertions = true;
        return this.#state("assertion", exit, node.contexts);
      case "sequence":
        for (let i = 0, last = node.parts.length - 1; i <= last; i++) {
          exit = this.#build(node.parts[this.backward ? i : last - i]!, exit, depth);
        }
        return exit;
      case "choice": {
        let entry = this.#build(node.parts.at(-1)!, exit, depth);
        for (let i = node.parts.length - 2; i >= 0; i--) {
          entry = this.#fork(this.#build(node.parts[i]!, exit, depth), entry);
        }
        return entry;
      }
      case "group": {
        if (this.backward) return this.#build(node.body, exit, depth);
        const end = this.#state("save", exit, node.index * 2 + 1);
        return this.#state("save", this.#build(node.body, end, depth), node.index * 2);
      }
      case "repeat":
        return this.#repeat(node, exit, depth);
      default:
        return this.#state("external", exit, 0, node);
    }
  }

  #repeat({ body, min, max, greedy }: RepeatNode, exit: NfaState, depth: number): NfaState {
    const optional = (again: NfaState): NfaState =>
      greedy === false ? this.#fork(exit, again) : this.#fork(again, exit);
    let entry = exit;
    if (max === Infinity) {
      const loop = optional(exit);
      entry = this.#build(body, loop, depth);
      loop[greedy === false ? "other" : "next"] = entry;
      if (min > 0) min--;
      // As `(x+)?`: an empty round would otherwise come back to a fork that is already visited.
      else entry = isNullable(body) ? optional(entry) : loop;
    } else {
      for (let count = min; count < max; count++) {
        const round = this.#build(body, entry, depth);
        if (round === entry) break;
        entry = optional(round);
      }
    }
    for (let count = 0; count < min; count++) {
      const round = this.#build(body, entry, depth);
      if (round === entry) break;
      entry = round;
    }
    return entry;
  }
}

/** Returns the code point that ends at a position, or -1 at the start of the text. */
export function codeBefore(text: string, position: number): number {
  if (position === 0) return -1;
  const unit = text.charCodeAt(position - 1);
  if ((unit & 0xfc00) !== 0xdc00 || position === 1) return unit;
  const pair = text.codePointAt(position - 2)!;
  return pair > 0xffff ? pair : unit;
}
