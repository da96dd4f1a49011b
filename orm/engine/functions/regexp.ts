/** The operator `~` and the `regexp_` functions (PostgreSQL 15, section 9.7.3). */
import { checkLength, invalidParameter } from "../types/errors.ts";
import { checkParts } from "../types/room.ts";
import { characterCount, sliceCharacters } from "../types/text.ts";
import { type CallContext, SqlArray } from "../types/type.ts";
import type { Library } from "./library.ts";
import { compileRegex, type Regex } from "./regex.ts";
import type { Spans } from "./regex_groups.ts";
import { similarToRegex } from "./like.ts";

const textOf = (text: string, span: Spans[number]) => span ? text.slice(...span) : null;

/** Compiles for a function that has no use for the flag `g`. */
function compileFor(name: string, pattern: string, flags = ""): Regex {
  compileRegex("", flags);
  if (!flags.includes("g")) return compileRegex(pattern, flags);
  const hint = name === "match" ? "Use the regexp_matches function instead." : undefined;
  throw invalidParameter(`regexp_${name}() does not support the "global" option`, { hint });
}

function checkParameter(name: string, value: number, min: number, max = Infinity): void {
  if (value < min || value > max) {
    throw invalidParameter(`invalid value for parameter "${name}": ${value}`);
  }
}

/** The offset of the character at `start`, which may be beyond the text. */
function offsetOf(text: string, start: number): number {
  checkParameter("start", start, 1);
  if (start === 1) return 0;
  return start - 1 > characterCount(text) ? Infinity : sliceCharacters(text, 0, start - 1).length;
}

/** The `n`th match, or all if `n` is 0. */
function* chosen(matches: Iterable<Spans>, n: number): Generator<Spans> {
  for (const spans of matches) {
    if (--n <= 0) yield spans;
    if (n === 0) return;
  }
}

function* captures(
  regex: Regex,
  text: string,
  context: CallContext,
  all = false,
): Generator<SqlArray, undefined> {
  const groups = regex.groupCount === 0
    ? [0]
    : Array.from({ length: regex.groupCount }, (_, at) => at + 1);
  for (const spans of chosen(regex.matches(text, context), all ? 0 : 1)) {
    yield new SqlArray(groups.map((group) => textOf(text, spans[group])));
  }
}

function substring(context: CallContext, text: string, pattern: string): string | null {
  return captures(compileRegex(pattern), text, context).next().value?.values[0] as string ?? null;
}

export function replaceMatches(
  context: CallContext,
  text: string,
  pattern: string,
  replacement: string,
  start = 1,
  n = 1,
  flags = "",
): string {
  const from = offsetOf(text, start);
  checkParameter("n", n, 0);
  let result = "";
  let copied = 0;
  const parts = replacement.split(/\\([1-9&\\])/);
  for (const spans of chosen(compileRegex(pattern, flags).matches(text, context, from), n)) {
    result += text.slice(copied, spans[0]![0]);
    parts.forEach((part, at) => {
      result += at % 2 === 0 || part === "\\" ? part : textOf(text, spans[Number(part) || 0]) ?? "";
      checkLength(result.length);
    });
    copied = spans[0]![1];
  }
  return result + text.slice(copied);
}

/** Empty matches at either end or right after another match do not split. */
export function splitAtMatches(regex: Regex, text: string, context: CallContext): string[] {
  const parts: string[] = [];
  let copied = 0;
  for (const [span] of regex.matches(text, context)) {
    const [start, end] = span!;
    if (start === text.length || end === copied) continue;
    checkParts(parts.push(text.slice(copied, start)));
    copied = end;
  }
  parts.push(text.slice(copied));
  return parts;
}

function locate(
  name: string,
  context: CallContext,
  text: string,
  pattern: string,
  start = 1,
  n = 1,
  flags = "",
  group = 0,
): Spans[number] {
  const from = offsetOf(text, start);
  checkParameter("n", n, 1);
  checkParameter("subexpr", group, 0);
  const regex = compileFor(name, pattern, flags);
  const [spans] = chosen(regex.matches(text, context, from), n);
  return spans?.[group === 1 && regex.groupCount === 0 ? 0 : group];
}

/** Defines `~`, `~*` and their negations. `flags` apply to all four. */
export function defineRegexOperators(
  library: Library,
  left: string,
  right: string,
  flags = "",
): void {
  for (const [symbol, all] of [["~", flags], ["~*", "i"]]) {
    library.contextual(
      `${left} ${symbol} ${right} -> bool`,
      (context, text, pattern) => compileRegex(pattern, all).test(text, context),
      {},
    );
    library.contextual(
      `${left} !${symbol} ${right} -> bool`,
      (context, text, pattern) => !compileRegex(pattern, all).test(text, context),
      {},
    );
  }
}

/** Defines the functions that `citext` has too. `preset` comes before the flags of each call. */
export function defineRegexSearches(library: Library, type: string, preset = ""): void {
  const list = `(${type}, ${type} [, text])`;
  library.contextual(
    `regexp_match${list} -> text[]`,
    (context, text, pattern, flags = "") =>
      captures(compileFor("match", pattern, preset + flags), text, context).next().value ?? null,
    {},
  );
  library.set(
    `regexp_matches${list} -> text[]`,
    ({ context }) => (text, pattern, flags = "") =>
      captures(compileRegex(pattern, preset + flags), text, context, flags.includes("g")),
  );
  library.contextual(
    `regexp_split_to_array${list} -> text[]`,
    (context, text, pattern, flags = "") =>
      new SqlArray(
        splitAtMatches(compileFor("split_to_array", pattern, preset + flags), text, context),
      ),
    {},
  );
  library.set(
    `regexp_split_to_table${list} -> text`,
    ({ context }) => (text, pattern, flags = "") =>
      splitAtMatches(compileFor("split_to_table", pattern, preset + flags), text, context),
  );
  library.contextual(
    `regexp_replace(${type}, ${type}, text [, text]) -> text`,
    (context, text, pattern, replacement, flags = "") => {
      if (!/^\d/.test(flags)) {
        return replaceMatches(
          context,
          text,
          pattern,
          replacement,
          1,
          flags.includes("g") ? 0 : 1,
          preset + flags,
        );
      }
      throw invalidParameter(`invalid regular expression option: "${flags[0]}"`, {
        hint:
          "If you meant to use regexp_replace() with a start parameter, cast the fourth argument to integer explicitly.",
      });
    },
    {},
  );
}

export function defineRegexFunctions(library: Library): void {
  for (const type of ["text", "bpchar", "name"]) defineRegexOperators(library, type, "text");
  defineRegexSearches(library, "text");
  const define: Library["contextual"] = (signature, code) =>
    library.contextual(signature, code, {});
  define("substring(text, text) -> text", substring);
  define(
    "substring(text, text, text) -> text",
    (context, text, pattern, escape) => substring(context, text, similarToRegex(pattern, escape)),
  );
  define("regexp_replace(text, text, text, int4 [, int4 [, text]) -> text", replaceMatches);
  define(
    "regexp_like(text, text [, text]) -> bool",
    (context, text, pattern, flags) => compileFor("like", pattern, flags).test(text, context),
  );
  define(
    "regexp_count(text, text [, int4 [, text]) -> int4",
    (context, text, pattern, start = 1, flags) => {
      const from = offsetOf(text, start);
      let count = 0;
      for (const _ of compileFor("count", pattern, flags).matches(text, context, from)) count++;
      return count;
    },
  );
  define(
    "regexp_substr(text, text [, int4 [, int4 [, text [, int4]) -> text",
    (context, text, pattern, ...rest) =>
      textOf(text, locate("substr", context, text, pattern, ...rest)),
  );
  define(
    "regexp_instr(text, text [, int4 [, int4 [, int4 [, text [, int4]) -> int4",
    (context, text, pattern, start, n, end = 0, flags, group) => {
      checkParameter("start", start, 1);
      checkParameter("n", n, 1);
      checkParameter("endoption", end, 0, 1);
      const span = locate("instr", context, text, pattern, start, n, flags, group);
      return span ? characterCount(text.slice(0, span[end])) + 1 : 0;
    },
  );
}
