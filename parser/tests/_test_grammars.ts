/** Random grammars and texts, and a plain recogniser that knows nothing of diagnostics or recovery. */
import type { Random } from "../../_internal/random.ts";

export const KINDS: readonly string[] = ["a", "b", "c", ";", ",", "(", ")", "[", "]"];
export const PAIRS: readonly (readonly [string, string])[] = [["(", ")"], ["[", "]"]];
/** A character that is not a token. */
const STRAY = "@";

const TOKEN_CALLS = ["expect", "expectText", "accept", "at", "kind"] as const;

/** Where and how a failed rule recovers. */
export interface Recovery {
  readonly call: "recovering" | "synchronize" | "synchronize from";
  readonly before: readonly string[];
  readonly after: readonly string[];
}

/** A parsing expression: the first alternative that matches is taken. */
export type Rule =
  | { type: "token"; kind: string; call: (typeof TOKEN_CALLS)[number] }
  /** Any token of `kinds`, with a report of this severity if it is the first of them. */
  | { type: "checked"; kinds: [string, string]; severity: "error" | "warning" }
  | { type: "sequence"; parts: Rule[]; stopsAtError: boolean }
  | { type: "choice"; first: Rule; second: Rule }
  | { type: "peek"; offset: number; kind: string; first: Rule; second: Rule }
  | { type: "repeat"; body: Rule }
  | { type: "list"; item: Rule; close: string; trailing: boolean }
  | { type: "recover"; body: Rule; recovery: Recovery };

/** A text is any number of statements. */
export interface Grammar {
  readonly statement: Rule;
  readonly recovery: Recovery;
  readonly backtracking: "rewind" | "backtracking";
  readonly maxDiagnostics: number;
}

/**
 * Draws a grammar. An index cannot tell apart two attempts at one token that have an error between
 * them. So with `rewind`, a sequence stops at an error, and a token precedes each inner recovery.
 */
export function drawGrammar(random: Random, backtracking: Grammar["backtracking"]): Grammar {
  const isFree = () => backtracking === "backtracking" && random.below(2) === 0;
  const kind = () => random.pick(KINDS);
  const token = (name = kind()): Rule => (
    { type: "token", kind: name, call: random.pick(TOKEN_CALLS) }
  );
  const sequence = (...parts: Rule[]): Rule => (
    { type: "sequence", parts, stopsAtError: !isFree() }
  );
  const recovery = (): Recovery => ({
    call: random.pick(["recovering", "synchronize", "synchronize from"] as const),
    before: KINDS.filter(() => random.below(3) === 0),
    after: KINDS.filter(() => random.below(6) === 0),
  });

  function rule(depth: number): Rule {
    if (depth === 0) return token();
    const inner = () => rule(random.below(depth));
    const [open, close] = random.pick(PAIRS);
    return random.pick<() => Rule>([
      () => sequence(inner(), inner(), inner()),
      () => sequence(token(open), inner(), token(close)),
      () => sequence(token(open), { type: "list", item: inner(), close, trailing: depth > 2 }),
      () => ({ type: "choice", first: inner(), second: inner() }),
      () => ({ type: "choice", first: inner(), second: sequence() }),
      () => {
        const offset = random.below(3);
        return { type: "peek", offset, kind: kind(), first: inner(), second: inner() };
      },
      () => ({ type: "repeat", body: sequence(token(), inner()) }),
      () => {
        const severity = random.pick(["error", "warning"] as const);
        return { type: "checked", kinds: [kind(), kind()], severity };
      },
      () => {
        const recover: Rule = { type: "recover", body: inner(), recovery: recovery() };
        return isFree() ? recover : sequence(token(), recover);
      },
    ])();
  }

  // Each form ends with a token, so that a statement is never empty.
  const form = () => sequence(rule(4), rule(3), token());
  return {
    statement: { type: "choice", first: form(), second: form() },
    recovery: recovery(),
    backtracking,
    maxDiagnostics: random.pick([0, 2, 100, 100]),
  };
}

function derive(random: Random, rule: Rule): string[] {
  const some = (body: Rule) => Array.from({ length: random.below(3) }, () => derive(random, body));
  switch (rule.type) {
    case "token":
      return [rule.kind];
    case "checked":
      return [random.pick(rule.kinds)];
    case "sequence":
      return rule.parts.flatMap((part) => derive(random, part));
    case "choice":
    case "peek":
      return derive(random, random.pick([rule.first, rule.second]));
    case "repeat":
      return some(rule.body).flat();
    case "list":
      return [...some(rule.item).flatMap((item, i) => i > 0 ? [",", ...item] : item), rule.close];
    case "recover":
      return derive(random, rule.body);
  }
}

/** Draws a few statements, and then up to two typing mistakes. Each character is a token. */
export function drawText(random: Random, grammar: Grammar): string {
  const length = 1 + random.below(4);
  const tokens = Array.from({ length }, () => derive(random, grammar.statement)).flat();
  for (let mistakes = random.below(3); mistakes > 0; mistakes--) {
    const inserted = random.below(2) === 0 ? [random.pick([...KINDS, STRAY])] : [];
    tokens.splice(random.below(tokens.length + 1), random.below(2), ...inserted);
  }
  return tokens.join("");
}

/** Returns the index at which a rule ends if it matches from `at`. */
export function match(rule: Rule, text: string, at: number): number | undefined {
  switch (rule.type) {
    case "token":
      return text[at] === rule.kind ? at + 1 : undefined;
    case "checked":
      if (text[at] === rule.kinds[0]) return rule.severity === "error" ? undefined : at + 1;
      return text[at] === rule.kinds[1] ? at + 1 : undefined;
    case "sequence":
      return rule.parts.reduce<number | undefined>(
        (end, part) => end === undefined ? undefined : match(part, text, end),
        at,
      );
    case "choice":
      return match(rule.first, text, at) ?? match(rule.second, text, at);
    case "peek":
      return match(text[at + rule.offset] === rule.kind ? rule.first : rule.second, text, at);
    case "repeat": {
      const end = match(rule.body, text, at);
      return end === undefined ? at : match(rule, text, end);
    }
    case "list":
      return text[at] === rule.close ? at + 1 : matchItems(rule, text, at);
    case "recover":
      return match(rule.body, text, at);
  }
}

function matchItems(list: Rule & { type: "list" }, text: string, at: number): number | undefined {
  const end = match(list.item, text, at);
  if (end === undefined) return undefined;
  if (text[end] === list.close) return end + 1;
  if (text[end] !== ",") return undefined;
  return list.trailing ? match(list, text, end + 1) : matchItems(list, text, end + 1);
}

/** Whether a text belongs to a grammar. */
export function recognises(grammar: Grammar, text: string): boolean {
  return match({ type: "repeat", body: grammar.statement }, text, 0) === text.length;
}
