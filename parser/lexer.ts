import { checkOptions } from "../_internal/options.ts";
import { POLICY } from "./_options.ts";
import { LexerDefinitionError, parseLiteral, parsePattern } from "./_lexer_pattern.ts";
import { compileRegExp, findMatchEnd } from "./_lexer_regexp.ts";
import {
  acceptAlike,
  buildTable,
  type DfaTable,
  rangeSet,
  type RegexpNode,
  wideClass,
} from "./regexp/internal.ts";
import type { Span } from "./span.ts";
export { LexerDefinitionError } from "./_lexer_pattern.ts";

/**
 * One row of a {@linkcode Lexer}'s table. Give exactly one of `pattern` and `literal`.
 *
 * @category Lexers and parsers
 */
export interface TokenRule<K extends string = string> {
  /** Kind of the token; several rules may share one. */
  readonly name: K;
  /**
   * A `RegExp`, or the source of one with the flag `u`. It matches what the `RegExp` matches at that
   * place, in whole code points. `^` and `$` match at the ends of each line. An alternative that an
   * earlier one hides, as in `/=|==/`, is refused.
   *
   * A pattern with an assertion (`\b`, an anchor, lookaround), a back-reference, a range of surrogates
   * or other irregular syntax runs as a `RegExp`, and may backtrack. If it matches no characters, it
   * counts only where it changes the mode, and once in a place.
   */
  readonly pattern?: string | RegExp;
  /** Text that stands for exactly itself. */
  readonly literal?: string;
  /** Match letters in either case, as SQL and Pascal do with their keywords. */
  readonly ignoreCase?: boolean;
  /** Leave the token out of the buffer (white space, comments); see {@linkcode Lexer.tokenize}. */
  readonly skip?: boolean;
  /** Modes in which the rule applies. Default `["main"]`. */
  readonly modes?: readonly string[];
  /** Mode to enter after the token; `pop` goes back to the one before. */
  readonly push?: string;
  /**
   * Go back to the mode that was entered from. In the outermost mode it does nothing. A text must not end
   * in a mode that has such a rule, unless a line break would leave the mode.
   */
  readonly pop?: boolean;
}

/**
 * Options of a {@linkcode Lexer}.
 *
 * @category Lexers and parsers
 */
export interface LexerOptions {
  /** Modes that nest deeper than this stop nesting: the token is reported as an error. Default 10,000. */
  maxModeDepth?: number;
  /** Compile the table when it is first used instead of in the constructor; errors in it are then thrown on first use. Default false. */
  lazy?: boolean;
}

/**
 * Kind of a run of characters that no rule matches.
 *
 * @category Lexers and parsers
 */
export const ERROR_TOKEN = 0;
/**
 * Kind of the token that ends every buffer.
 *
 * @category Lexers and parsers
 */
export const END_TOKEN = 1;

const RETRY_LIMIT = 256;
const BYTE_ORDER_MARK = 0xfeff;

const FIRST_CAPACITY = 256;
const SHARED_CAPACITY = 1_024;
/** A start, an end and a kind. */
const TOKEN_BYTES = 10;
const NO_KINDS = new Uint16Array(0);
const NO_OFFSETS = new Uint32Array(0);

/** The memory of three arrays of tokens. Its allocation takes as long as reading a hundred tokens. */
class Block {
  readonly capacity: number;
  readonly #memory: ArrayBuffer;
  /** The tokens that buffers have taken. */
  used = 0;

  constructor(capacity: number) {
    this.capacity = capacity;
    this.#memory = new ArrayBuffer(capacity * TOKEN_BYTES);
  }

  /** Gives a buffer the unused part. */
  lendTo(tokens: TokenBuffer): void {
    const { capacity, used } = this;
    const size = capacity - used;
    tokens.starts = new Uint32Array(this.#memory, 4 * used, size);
    tokens.ends = new Uint32Array(this.#memory, 4 * (capacity + used), size);
    tokens.kinds = new Uint16Array(this.#memory, 8 * capacity + 2 * used, size);
  }
}

/** The block in which short texts have their tokens one after another. */
let shared: Block | undefined;

/**
 * The tokens of a text as three arrays, so that a million tokens are three allocations and not a million objects. The last
 * token is always {@linkcode END_TOKEN}.
 *
 * @see {@linkcode Lexer} for an example.
 *
 * @category Lexers and parsers
 */
export class TokenBuffer {
  /** Kind of each token. */
  kinds: Uint16Array = NO_KINDS;
  /** Start offset of each token. */
  starts: Uint32Array = NO_OFFSETS;
  /** End offset of each token. */
  ends: Uint32Array = NO_OFFSETS;
  /** Number of tokens, the end token included. */
  length = 0;
  /**
   * The token that entered a mode which the text has not left. An empty {@linkcode ERROR_TOKEN} then
   * precedes the end token.
   */
  unclosed: Span | undefined;
  /** @ignore The skipped tokens in a mode that a skipped token has opened. */
  inner: Set<number> | undefined;

  /** Appends a token. Amortised O(1). */
  push(kind: number, start: number, end: number): void {
    if (this.length === this.kinds.length) this.#grow();
    this.kinds[this.length] = kind;
    this.starts[this.length] = start;
    this.ends[this.length++] = end;
  }

  #grow(): void {
    const { kinds, starts, ends } = this;
    new Block(Math.max(this.length * 2, FIRST_CAPACITY)).lendTo(this);
    this.kinds.set(kinds);
    this.starts.set(starts);
    this.ends.set(ends);
  }
}

/**
 * A lexer made from a table of rules. The whole table becomes one deterministic automaton over classes of characters;
 * reading a token is two array look-ups per character. Of the rules that match, the one with the longest match wins; of equal
 * matches, the earlier rule.
 *
 * Lexing is linear in the text: a rule that reads far ahead and fails is remembered and not tried again from the same
 * state and place (T. Reps, "Maximal-munch tokenization in linear time", 1998). The exception is a
 * {@linkcode TokenRule.pattern} that runs as a `RegExp`, which takes that expression's time at each token.
 *
 * @example
 * ```ts
 * import { Lexer } from "@groundwork/std/parser";
 * import { assertEquals } from "@std/assert";
 *
 * const lexer = new Lexer([
 *   { name: "space", pattern: "\\s+", skip: true },
 *   { name: "let", literal: "let" },
 *   { name: "name", pattern: "[A-Za-z_]\\w*" },
 *   { name: "number", pattern: "\\d+" },
 *   { name: "=", literal: "=" },
 * ]);
 * const text = "let letter = 42";
 * const tokens = lexer.tokenize(text);
 * const seen = Array.from({ length: tokens.length }, (_, i) => lexer.nameOf(tokens.kinds[i]!));
 * assertEquals(seen, ["let", "name", "=", "number", "end"]);
 * ```
 *
 * @category Start here
 */
export class Lexer<K extends string = string> {
  /**
   * The names of the token kinds, indexed by number. Kinds 0 and 1 are always the built-in `error`
   * and `end`, even if your rules also use these names.
   */
  readonly names: readonly string[];
  readonly #kinds: ReadonlyMap<string, number>;
  readonly #rules: readonly TokenRule<K>[];
  readonly #maxModeDepth: number;
  #compiled: Table | undefined;

  /**
   * Compiles the table.
   *
   * @throws {LexerDefinitionError} If a pattern is malformed, matches the empty text, names an unknown mode, or the table
   * needs more than 20,000 states. Also if a rule, or a part of one, can never match.
   */
  constructor(rules: readonly TokenRule<K>[], options: LexerOptions = {}) {
    options = checkOptions(
      "Lexer",
      options,
      { maxModeDepth: "nonNegative", lazy: "boolean" },
      POLICY,
    );
    if (typeof rules?.[Symbol.iterator] !== "function") {
      throw new TypeError("Cannot use Lexer: the rules must be an array of { name, pattern }");
    }
    this.#maxModeDepth = options.maxModeDepth ?? 10_000;
    const names = ["error", "end"];
    const kinds = new Map<string, number>();
    for (const { name } of rules) {
      if (kinds.has(name)) continue;
      kinds.set(name, names.length);
      names.push(name);
    }
    this.names = names;
    this.#kinds = kinds;
    this.#rules = rules;
    if (options.lazy !== true) this.#compiled = compile(rules, kinds);
  }

  /**
   * Returns the number of a token kind. A rule named `error` or `end` takes precedence over the
   * built-in kind.
   *
   * @throws {TypeError} If no kind has this name.
   */
  kind(name: K | "error" | "end"): number {
    const kind = this.#kinds.get(name);
    if (kind !== undefined) return kind;
    if (name === "error") return ERROR_TOKEN;
    if (name === "end") return END_TOKEN;
    throw new TypeError(`There is no token kind '${name}'`);
  }

  /**
   * Name of a kind.
   *
   * @example
   * ```ts
   * import { Lexer, TokenStream } from "@groundwork/std/parser";
   * import { assertEquals } from "@std/assert";
   *
   * const lexer = new Lexer([{ name: "number", pattern: /\d+/ }, { name: ";", literal: ";" }]);
   * const stream = new TokenStream(lexer, "42");
   * assertEquals(lexer.nameOf(stream.kind), "number");
   * ```
   */
  nameOf(kind: number): string {
    return this.names[kind] ?? "error";
  }

  /** @ignore Whether a rule of this name has `skip`. */
  skips(name: K): boolean {
    return this.#rules.some((rule) => rule.name === name && rule.skip);
  }

  /**
   * Splits a text into tokens. A run of characters that no rule matches becomes one
   * {@linkcode ERROR_TOKEN}; nothing is thrown. Pass `skipped` to collect the tokens of rules with
   * `skip`, such as comments for a formatter. A leading byte order mark is in no token. O(length).
   */
  tokenize(text: string, skipped?: TokenBuffer): TokenBuffer {
    return this.#read(text, new TokenBuffer(), skipped);
  }

  /**
   * As `tokenize()`, for a caller that neither shows the arrays nor adds to them. They may have the
   * tokens of other texts behind their own.
   *
   * @internal
   */
  "~tokenize"(text: string, skipped?: TokenBuffer): TokenBuffer {
    if (shared === undefined || shared.capacity - shared.used < FIRST_CAPACITY / 2) {
      shared = new Block(SHARED_CAPACITY);
    }
    const tokens = new TokenBuffer();
    shared.lendTo(tokens);
    const { kinds } = tokens;
    this.#read(text, tokens, skipped);
    // A longer text has moved to a block of its own.
    if (tokens.kinds === kinds) shared.used += tokens.length;
    return tokens;
  }

  #read(text: string, tokens: TokenBuffer, skipped: TokenBuffer | undefined): TokenBuffer {
    const table = this.#compiled ??= compile(this.#rules, this.#kinds);
    const { classOf, classCount, next, accept, starts } = table.automaton;
    const { kindOf, flags, regExps } = table;
    const length = text.length;
    /** The modes to go back to, each with the token that left it. */
    const modes: (Span & { mode: number; isSkipped: boolean })[] = [];
    let mode = 0;
    let start = starts[0]!;
    let failures: Set<number> | undefined;
    let errorStart = -1;
    /** The place of the last empty token. A second one there could begin an endless loop. */
    let emptyAt = -1;
    const first = text.charCodeAt(0) === BYTE_ORDER_MARK ? 1 : 0;
    /** The text as a `RegExp` sees it, so that `^` matches behind a byte order mark. */
    const body = text.slice(first);
    // An empty match may still leave a mode at the end of the text.
    const last = regExps === undefined ? length - 1 : length;
    let at = first;
    while (at <= last) {
      let state = start;
      let rule = -1;
      let end = at;
      let i = at;
      while (i < length) {
        const unit = text.charCodeAt(i);
        if ((unit & 0xfc00) === 0xd800 && isPair(text, i)) {
          state = next[state + wideClass(table.automaton, text.codePointAt(i)!)]!;
          if (state === 0) break;
          i += 2;
        } else {
          state = next[state + classOf[unit]!]!;
          if (state === 0) break;
          i++;
        }
        const accepted = accept[state / classCount]!;
        if (accepted >= 0) {
          rule = accepted;
          end = i;
        } else if (failures !== undefined && failures.has(i * next.length + state)) break;
      }
      if (i - end > RETRY_LIMIT) {
        failures ??= new Set();
        remember(table.automaton, text, rule < 0 ? at : end, i, at, start, failures);
      }
      if (regExps !== undefined) {
        for (const { index, regExp } of regExps[mode]!) {
          if (at === length && table.pop[index] === 0) continue;
          const matchEnd = first + findMatchEnd(regExp, body, at - first);
          if (matchEnd === at && (emptyAt === at || (flags[index]! & 2) === 0)) continue;
          if (matchEnd > end || (matchEnd === end && (rule < 0 || index < rule))) {
            rule = index;
            end = matchEnd;
          }
        }
        if (end === at) emptyAt = at;
      }
      if (rule < 0) {
        if (at === length) break;
        if (errorStart < 0) errorStart = at;
        // A surrogate pair is one character of the error.
        at += isPair(text, at) ? 2 : 1;
        continue;
      }
      if (errorStart >= 0) {
        tokens.push(ERROR_TOKEN, errorStart, at);
        errorStart = -1;
      }
      const flag = flags[rule]!;
      if ((flag & 1) === 0) tokens.push(kindOf[rule]!, at, end);
      else if (skipped !== undefined) {
        if (modes.at(-1)?.isSkipped) (skipped.inner ??= new Set()).add(skipped.length);
        skipped.push(kindOf[rule]!, at, end);
      }
      if ((flag & 2) !== 0) {
        if (table.pop[rule] === 1 && modes.length > 0) mode = modes.pop()!.mode;
        const target = table.push[rule]!;
        if (target >= 0 && modes.length < this.#maxModeDepth) {
          modes.push({ start: at, end, mode, isSkipped: (flag & 1) !== 0 });
          mode = target;
        } else if (target >= 0) {
          if ((flag & 1) === 0) tokens.length--;
          tokens.push(ERROR_TOKEN, at, end);
        }
        start = starts[mode]!;
      }
      at = end;
    }
    if (errorStart >= 0) tokens.push(ERROR_TOKEN, errorStart, length);

    for (let left = modes.pop(); left !== undefined; left = modes.pop()) {
      if (table.mustClose.has(mode)) tokens.unclosed ??= { start: left.start, end: left.end };
      mode = left.mode;
    }
    if (tokens.unclosed !== undefined) tokens.push(ERROR_TOKEN, length, length);
    tokens.push(END_TOKEN, length, length);
    return tokens;
  }
}

/** Whether two units make one character. Imported from another file, it made lexing a quarter slower. */
function isPair(text: string, at: number): boolean {
  return (text.charCodeAt(at) & 0xfc00) === 0xd800 &&
    (text.charCodeAt(at + 1) & 0xfc00) === 0xdc00;
}

/** The compiled form of a table of rules. */
interface Table {
  readonly automaton: DfaTable;
  /** The rules of each mode that run as a `RegExp`, if the table has any. */
  readonly regExps: readonly (readonly { index: number; regExp: RegExp }[])[] | undefined;
  readonly kindOf: Uint16Array;
  /** 1 skip, 2 changes the mode. */
  readonly flags: Uint8Array;
  readonly push: Int32Array;
  readonly pop: Uint8Array;
  /** The modes that a text must not end in. A bracket that enters `main` again is for the parser to close. */
  readonly mustClose: ReadonlySet<number>;
}

const RULE_NAMES: ReadonlySet<string> = new Set(
  ["name", "pattern", "literal", "ignoreCase", "skip", "modes", "push", "pop"],
);

/** A rule in one of its modes. */
interface Entry {
  readonly rule: TokenRule;
  readonly pattern: RegexpNode;
  /** Stands in for a pattern that the automaton cannot match. `pattern` then matches nothing. */
  readonly regExp?: RegExp;
  /** The number of the mode. */
  readonly start: number;
  readonly isLongest?: boolean;
}

/** `\p{…}` or `\u{…}`, which stand for their own letters without the flag `u`. */
const UNICODE_ESCAPE = /(?<!\\)(?:\\\\)*\\[pPu]\{/;

function patternOf(rule: TokenRule): Pick<Entry, "pattern" | "regExp"> {
  const { name, pattern, literal, ignoreCase = false } = rule;
  const refusal = (reason: string) =>
    new LexerDefinitionError(`Cannot read the rule '${name}': ${reason}`);
  if ((pattern === undefined) === (literal === undefined)) {
    throw refusal("give a pattern or a literal");
  }

  const source = pattern instanceof RegExp ? pattern.source : literal ?? pattern;
  if (typeof source !== "string") {
    throw refusal("a literal must be a string, and a pattern a string or a RegExp");
  }
  if (literal !== undefined) return { pattern: parseLiteral(source, ignoreCase) };

  const flags = (pattern instanceof RegExp ? pattern.flags : "u") + (ignoreCase ? "i" : "");
  if (!/[uv]/.test(flags) && UNICODE_ESCAPE.test(source)) {
    throw refusal(`${pattern} has an escape that needs the flag u`);
  }

  const node = flags.includes("v") ? undefined : parsePattern(source, {
    ignoreCase: flags.includes("i"),
    unicode: flags.includes("u"),
    dotAll: flags.includes("s"),
  });
  if (node !== undefined) return { pattern: node };
  return { pattern: rangeSet([]), regExp: compileRegExp(name, source, flags) };
}

function automatonOf(entries: readonly Entry[], modeCount: number): DfaTable {
  return buildTable(entries, modeCount, (maxStates) => {
    throw new LexerDefinitionError(`Cannot compile the rules: over ${maxStates} states`);
  });
}

/** The rules that win for some text. */
function winnersOf(entries: readonly Entry[], automaton: DfaTable): Set<TokenRule | undefined> {
  return new Set(Array.from(automaton.accept, (index) => entries[index]?.rule));
}

/** Finds a rule that can never match, unless it only repeats earlier rules of its own name. */
function findUnreachable(
  entries: readonly Entry[],
  automaton: DfaTable,
): { name: string; reason: string } | undefined {
  const entered = new Set(["main", ...entries.map(({ rule }) => rule.push)]);
  const winners = winnersOf(entries, automaton);
  for (const { rule } of entries) {
    const { name } = rule;
    if (rule.modes?.every((mode) => !entered.has(mode))) {
      return { name, reason: `no rule enters the mode '${rule.modes[0]}'` };
    }
    if (winners.has(rule)) continue;

    const namesakes = entries.filter((entry) => entry.rule.name === name);
    if (winnersOf(namesakes, automatonOf(namesakes, automaton.starts.length)).has(rule)) {
      const source = rule.literal ?? rule.pattern;
      return { name, reason: `earlier rules match all of ${source}; list it before them` };
    }
  }
  return undefined;
}

function checkReachable(entries: readonly Entry[], automaton: DfaTable): void {
  // A hidden part that would add no match does no harm.
  for (const { rule, pattern } of automaton.shadowed.map((index) => entries[index]!)) {
    const readings = [{ rule, pattern, start: 0 }, { rule, pattern, start: 1, isLongest: true }];
    if (acceptAlike(automatonOf(readings, readings.length))) continue;
    throw new LexerDefinitionError(
      `Cannot use the rule '${rule.name}': a part of ${rule.pattern} can never match, since the ` +
        "first alternative that matches wins, as in a RegExp; put the longer one first, and end " +
        "with no lazy repetition",
    );
  }

  const unreachable = findUnreachable(entries, automaton);
  if (unreachable === undefined) return;
  throw new LexerDefinitionError(
    `Cannot use the rule '${unreachable.name}': it can never match, since ${unreachable.reason}`,
  );
}

function compile(rules: readonly TokenRule[], kinds: ReadonlyMap<string, number>): Table {
  const modes = new Map<string, number>([["main", 0]]);
  for (const rule of rules) {
    const unknown = Object.keys(rule).find((name) => !RULE_NAMES.has(name));
    if (unknown !== undefined) {
      throw new LexerDefinitionError(`Cannot read the rule '${rule.name}': it has no '${unknown}'`);
    }
    for (const mode of rule.modes ?? []) if (!modes.has(mode)) modes.set(mode, modes.size);
  }

  const flat = rules.flatMap((rule): Entry[] => {
    const parsed = patternOf(rule);
    return (rule.modes ?? ["main"]).map((mode) => ({
      rule,
      ...parsed,
      start: modes.get(mode)!,
    }));
  });
  const automaton = automatonOf(flat, modes.size);
  const kindOf = Uint16Array.from(flat, (entry) => kinds.get(entry.rule.name)!);
  const flags = Uint8Array.from(
    flat,
    ({ rule }) => (rule.skip ? 1 : 0) | (rule.push !== undefined || rule.pop ? 2 : 0),
  );
  const pop = Uint8Array.from(flat, ({ rule }) => rule.pop ? 1 : 0);
  const push = Int32Array.from(flat, ({ rule }) => {
    if (rule.push === undefined) return -1;
    const mode = modes.get(rule.push);
    if (mode === undefined) {
      throw new LexerDefinitionError(
        `Cannot read the rule '${rule.name}': no rule is in the mode '${rule.push}'`,
      );
    }
    return mode;
  });
  const empty = flat.find(({ regExp }, index) => {
    const mayBeEmpty = regExp !== undefined && (flags[index]! & 2) !== 0;
    return !mayBeEmpty && matchesPrefix(flat, index, automaton, "");
  });
  if (empty !== undefined) {
    throw new LexerDefinitionError(
      `Cannot use the rule '${empty.rule.name}': it matches the empty text`,
    );
  }
  checkReachable(flat, automaton);

  const regExps = groupRegExps(flat, modes.size);
  return {
    automaton,
    regExps,
    kindOf,
    flags,
    push,
    pop,
    mustClose: findMustClose(flat, automaton),
  };
}

function groupRegExps(entries: readonly Entry[], modeCount: number): Table["regExps"] {
  if (entries.every(({ regExp }) => regExp === undefined)) return undefined;
  return Array.from(
    { length: modeCount },
    (_, mode) =>
      entries.flatMap(({ regExp, start }, index) =>
        regExp !== undefined && start === mode ? { index, regExp } : []
      ),
  );
}

/** Whether an entry matches at the start of an ASCII text. */
function matchesPrefix(
  entries: readonly Entry[],
  index: number,
  { starts, next, classOf, accept, classCount }: DfaTable,
  text: string,
): boolean {
  const { regExp, start } = entries[index]!;
  if (regExp !== undefined) return findMatchEnd(regExp, text, 0) >= 0;

  const states = [starts[start]!];
  for (const char of text) states.push(next[states.at(-1)! + classOf[char.charCodeAt(0)]!]!);
  return states.some((state) => accept[state / classCount] === index);
}

/** The end of a text also ends its last line and its last paragraph. */
const IMPLIED_ENDINGS = ["\n\n", "\r\n\r\n"];

/** Finds the modes that a rule can leave, but not at a line break. */
function findMustClose(entries: readonly Entry[], automaton: DfaTable): Set<number> {
  const modes = new Set(entries.flatMap(({ rule, start }) => rule.pop && start > 0 ? start : []));
  for (const [index, { rule, start }] of entries.entries()) {
    if (!rule.pop) continue;
    if (IMPLIED_ENDINGS.some((text) => matchesPrefix(entries, index, automaton, text))) {
      modes.delete(start);
    }
  }
  return modes;
}

/** Notes the states of a read-ahead that came to nothing, from `from` to `to`. */
function remember(
  automaton: DfaTable,
  text: string,
  from: number,
  to: number,
  at: number,
  start: number,
  failures: Set<number>,
): void {
  const { classOf, next } = automaton;
  let state = start;
  // The set is bounded; beyond it the lexer is right but no longer protected against read-ahead.
  for (let i = at; i < to && failures.size < 8_000_000;) {
    const width = isPair(text, i) ? 2 : 1;
    const cls = width === 2
      ? wideClass(automaton, text.codePointAt(i)!)
      : classOf[text.charCodeAt(i)]!;
    state = next[state + cls]!;
    i += width;
    if (i > from) failures.add(i * next.length + state);
  }
}
