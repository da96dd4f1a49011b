import { Automaton, type NfaState } from "../../../parser/regexp/automaton.ts";
import { SqlError } from "../sql_error.ts";
import { ASCII_CASING, UNICODE_CASING } from "../types/casing.ts";
import { invalidParameter } from "../types/errors.ts";
import { memoize } from "../types/memoize.ts";
import { widthAt } from "../types/text.ts";
import type { CallContext } from "../types/type.ts";
import { GroupFinder, isGreedy, type Spans } from "./regex_groups.ts";
import { automatonOf, Subject } from "./regex_subject.ts";
import { OPTION_LETTERS, RegexSyntax, tooComplex } from "../types/regex_syntax.ts";

const MAX_PATTERN_LENGTH = 100_000;
/** The steps that an expression with back-references may take on one text. */
const MAX_BACKTRACKING_STEPS = 2_000_000;

/** Finds the preferred match that begins at a position. */
type Matcher = (start: number) => Spans | undefined;

interface Attempt {
  state: NfaState;
  at: number;
  spans: Spans;
  /** The forks since the last character; a loop that comes back to one twice makes no progress. */
  forks: readonly NfaState[];
}

/** A regular expression. Without back-references, finding all matches takes time linear in the text. */
export class Regex {
  readonly #syntax: RegexSyntax;
  readonly #greedy: boolean;
  #automaton: Automaton | undefined;

  constructor(pattern: string, flags: string, isAscii: boolean) {
    if (pattern.length > MAX_PATTERN_LENGTH) tooComplex();
    this.#syntax = new RegexSyntax(pattern, flags, isAscii);
    this.#greedy = isGreedy(this.#syntax.root) ?? true;
  }

  get groupCount(): number {
    return this.#syntax.groupCount;
  }

  test(text: string, context: CallContext): boolean {
    if (this.#syntax.hasReferences) return !this.matches(text, context).next().done;
    if (!this.#syntax.hasLookarounds) {
      this.#automaton ??= new Automaton(this.#syntax.root, this.#syntax.nfaOptions);
      return this.#automaton.test(text, 0, text.length, () => context.checkInterrupt());
    }
    let found = false;
    new Subject(text, context, this.#syntax.nfaOptions).scan(
      this.#syntax.root,
      0,
      text.length,
      "longest",
      () => found = true,
    );
    return found;
  }

  /** The matches that do not overlap, from the offset `from` on. */
  *matches(text: string, context: CallContext, from = 0): Generator<Spans, undefined> {
    const subject = new Subject(text, context, this.#syntax.nfaOptions);
    const matchAt = this.#syntax.hasReferences
      ? this.#backtracker(subject)
      : this.#linearMatcher(subject);
    for (let start = from; start <= text.length;) {
      const spans = matchAt(start);
      if (spans) yield spans;
      start = Math.max(spans?.[0]?.[1] ?? 0, start + widthAt(text, start));
    }
  }

  /** One backward scan finds the preferred end for every start. */
  #linearMatcher(subject: Subject): Matcher {
    const { root } = this.#syntax;
    const ends = new Int32Array(subject.text.length + 1).fill(-1);
    subject.scan(
      root,
      subject.text.length,
      0,
      this.#greedy ? "longest" : "shortest",
      (start, end) => ends[start] = end,
    );
    return (start) => {
      if (ends[start]! < 0) return undefined;
      const spans: Spans = [[start, ends[start]!]];
      new GroupFinder(subject, spans).find(root, start, ends[start]!);
      return spans;
    };
  }

  #backtracker(subject: Subject): Matcher {
    const { nfa, entry } = automatonOf(this.#syntax.root, false, subject.options);
    let budget = MAX_BACKTRACKING_STEPS;
    return (start) => {
      let best: Attempt | undefined;
      const stack: Attempt[] = [{ state: entry, at: start, spans: [], forks: [] }];
      while (stack.length > 0 && best?.at !== (this.#greedy ? subject.text.length : start)) {
        const attempt = stack.pop()!;
        budget -= 1 + (attempt.forks.length + attempt.spans.length >> 4);
        if (budget < 0) {
          throw new SqlError(
            "2201B",
            "regular expression failed: regular expression is too complex",
          );
        }
        const { op, value, next, other } = attempt.state;
        if (op === "accept") {
          if (!best || (this.#greedy ? attempt.at > best.at : attempt.at < best.at)) best = attempt;
        } else if (
          op === "assertion"
            ? value & nfa.contextAt(subject.text, attempt.at)
            : this.#advance(attempt, subject)
        ) {
          if (other !== undefined) stack.push({ ...attempt, state: other });
          attempt.state = next!;
          stack.push(attempt);
        }
      }
      return best && [[start, best.at], ...best.spans.slice(1)];
    };
  }

  /** Takes an attempt through its state, and says whether it is still alive. */
  #advance(attempt: Attempt, subject: Subject): boolean {
    const { state, state: { node }, at, spans, forks } = attempt;
    const { text } = subject;
    if (state.op === "fork") {
      attempt.forks = [...forks, state];
      return forks.indexOf(state) === forks.lastIndexOf(state);
    }
    if (state.op === "save") {
      const index = state.value >> 1;
      attempt.spans = spans.slice();
      attempt.spans[index] = state.value & 1 ? [spans[index]![0], at] : [at, -1];
    } else if (node?.kind === "character") {
      if (at === text.length || !node.test(text.codePointAt(at)!)) return false;
      attempt.at += widthAt(text, at);
    } else if (node?.kind === "reference") {
      const span = spans[node.index];
      const { lower } = this.#syntax.isAscii ? ASCII_CASING : UNICODE_CASING;
      const fold = this.#syntax.options.ignoreCase ? lower : String;
      if (
        !span || fold(text.slice(...span)) !== fold(text.slice(at, attempt.at += span[1] - span[0]))
      ) return false;
    }
    if (attempt.at > at) attempt.forks = [];
    return node === undefined || subject.holds(node, at);
  }
}

/** Compiles an expression, or finds it among the recent ones. The flag `g` is left to the caller. */
export type RegexCompiler = (pattern: string, flags?: string) => Regex;

function compiler(isAscii: boolean): RegexCompiler {
  const byFlags = memoize((flags: string) => {
    const letters = flags.replaceAll("g", "");
    const stray = [...letters].find((letter) => !(letter in OPTION_LETTERS));
    if (stray) throw invalidParameter(`invalid regular expression option: "${stray}"`);
    return memoize((pattern: string) => new Regex(pattern, letters, isAscii), 32);
  }, 8);
  return (pattern, flags = "") => byFlags(flags)(pattern);
}

export const compileRegex: RegexCompiler = compiler(false);
/** For the locale `C`. */
export const compileAsciiRegex: RegexCompiler = compiler(true);
