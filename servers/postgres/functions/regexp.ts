/** The operator `~` and the `regexp_` functions (PostgreSQL 15, section 9.7.3). */
import { casingOf } from "../types/collation.ts";
import { checkLength, invalidParameter } from "../types/errors.ts";
import { checkParts } from "../types/room.ts";
import { characterCount, sliceCharacters } from "../types/text.ts";
import { type CallContext, SqlArray, type Value } from "../types/type.ts";
import { foldOf } from "./lenient_search.ts";
import type { Library } from "./library.ts";
import { compileAsciiRegex, compileRegex, type Regex, type RegexCompiler } from "./regex.ts";
import type { Spans } from "./regex_groups.ts";
import { similarToRegex } from "./like.ts";
import type { CallSite, Implementation } from "./registry.ts";

/** The session of a call, and the compiler for its collation. */
interface Search {
  readonly context: CallContext;
  readonly compile: RegexCompiler;
}

type Searcher<Result> = (search: Search, ...args: Parameters<Implementation>) => Result;

function searchOf(site: CallSite): Search {
  foldOf(site, "regular expressions");
  return {
    context: site.context,
    compile: casingOf(site).isAscii ? compileAsciiRegex : compileRegex,
  };
}

function define(library: Library, signature: string, code: Searcher<Value>): void {
  library.generic(signature, (site) => code.bind(null, searchOf(site)));
}

function defineSet(library: Library, signature: string, code: Searcher<Iterable<Value>>): void {
  library.set(signature, (site) => code.bind(null, searchOf(site)));
}

const textOf = (text: string, span: Spans[number]) => span ? text.slice(...span) : null;

/** Compiles for a function that has no use for the flag `g`. */
function compileFor(search: Search, name: string, pattern: string, flags = ""): Regex {
  search.compile("", flags);
  if (!flags.includes("g")) return search.compile(pattern, flags);
  const hint = name === "match" ? "regexp_matches() returns all matches." : undefined;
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

function substring(search: Search, text: string, pattern: string): string | null {
  return captures(search.compile(pattern), text, search.context).next().value
    ?.values[0] as string ?? null;
}

export function replaceMatches(
  search: Search,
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
  for (
    const spans of chosen(search.compile(pattern, flags).matches(text, search.context, from), n)
  ) {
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
  search: Search,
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
  const regex = compileFor(search, name, pattern, flags);
  const [spans] = chosen(regex.matches(text, search.context, from), n);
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
    define(
      library,
      `${left} ${symbol} ${right} -> bool`,
      (search, text, pattern) => search.compile(pattern, all).test(text, search.context),
    );
    define(
      library,
      `${left} !${symbol} ${right} -> bool`,
      (search, text, pattern) => !search.compile(pattern, all).test(text, search.context),
    );
  }
}

/** Defines the functions that `citext` has too. `preset` comes before the flags of each call. */
export function defineRegexSearches(library: Library, type: string, preset = ""): void {
  const list = `(${type}, ${type} [, text])`;
  define(
    library,
    `regexp_match${list} -> text[]`,
    (search, text, pattern, flags = "") =>
      captures(compileFor(search, "match", pattern, preset + flags), text, search.context).next()
        .value ?? null,
  );
  defineSet(
    library,
    `regexp_matches${list} -> text[]`,
    (search, text, pattern, flags = "") =>
      captures(search.compile(pattern, preset + flags), text, search.context, flags.includes("g")),
  );
  define(
    library,
    `regexp_split_to_array${list} -> text[]`,
    (search, text, pattern, flags = "") =>
      new SqlArray(
        splitAtMatches(
          compileFor(search, "split_to_array", pattern, preset + flags),
          text,
          search.context,
        ),
      ),
  );
  defineSet(
    library,
    `regexp_split_to_table${list} -> text`,
    (search, text, pattern, flags = "") =>
      splitAtMatches(
        compileFor(search, "split_to_table", pattern, preset + flags),
        text,
        search.context,
      ),
  );
  define(
    library,
    `regexp_replace(${type}, ${type}, text [, text]) -> text`,
    (search, text, pattern, replacement, flags = "") => {
      if (!/^\d/.test(flags)) {
        return replaceMatches(
          search,
          text,
          pattern,
          replacement,
          1,
          flags.includes("g") ? 0 : 1,
          preset + flags,
        );
      }
      throw invalidParameter(`invalid regular expression option: "${flags[0]}"`, {
        hint: "A fourth argument of type text holds flags. For a start position, cast it to " +
          "integer.",
      });
    },
  );
}

export function defineRegexFunctions(library: Library): void {
  for (const type of ["text", "bpchar", "name"]) defineRegexOperators(library, type, "text");
  defineRegexSearches(library, "text");
  define(library, "substring(text, text) -> text", substring);
  define(
    library,
    "substring(text, text, text) -> text",
    (search, text, pattern, escape) => substring(search, text, similarToRegex(pattern, escape)),
  );
  define(
    library,
    "regexp_replace(text, text, text, int4 [, int4 [, text]) -> text",
    replaceMatches,
  );
  define(
    library,
    "regexp_like(text, text [, text]) -> bool",
    (search, text, pattern, flags) =>
      compileFor(search, "like", pattern, flags).test(text, search.context),
  );
  define(
    library,
    "regexp_count(text, text [, int4 [, text]) -> int4",
    (search, text, pattern, start = 1, flags) => {
      const from = offsetOf(text, start);
      let count = 0;
      for (
        const _ of compileFor(search, "count", pattern, flags).matches(text, search.context, from)
      ) count++;
      return count;
    },
  );
  define(
    library,
    "regexp_substr(text, text [, int4 [, int4 [, text [, int4]) -> text",
    (search, text, pattern, ...rest) =>
      textOf(text, locate("substr", search, text, pattern, ...rest)),
  );
  define(
    library,
    "regexp_instr(text, text [, int4 [, int4 [, int4 [, text [, int4]) -> int4",
    (search, text, pattern, start, n, end = 0, flags, group) => {
      checkParameter("start", start, 1);
      checkParameter("n", n, 1);
      checkParameter("endoption", end, 0, 1);
      const span = locate("instr", search, text, pattern, start, n, flags, group);
      return span ? characterCount(text.slice(0, span[end])) + 1 : 0;
    },
  );
}
