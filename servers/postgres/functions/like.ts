/** LIKE and SIMILAR TO (PostgreSQL 15, sections 9.7.1 and 9.7.2). */
import { SqlError } from "../sql_error.ts";
import { bufferOf, bytesOf } from "../types/binary.ts";
import { casingOf } from "../types/collation.ts";
import { memoize } from "../types/memoize.ts";
import { Scanner } from "../types/scanner.ts";
import { characterCount, widthAt } from "../types/text.ts";
import { type Fold, foldOf, matchEnds } from "./lenient_search.ts";
import type { Library } from "./library.ts";
import type { CallSite, Implementation } from "./registry.ts";

/** The part of a pattern between two `%`: literal strings with one `_` between each and the next. */
type Segment = string[];

/** Where a segment ends if it matches at `at`; otherwise -1. */
function matchAt(text: string, segment: Segment, at: number): number {
  for (let index = 0; index < segment.length; index++) {
    if (index > 0) at += widthAt(text, at);
    if (at > text.length || !text.startsWith(segment[index]!, at)) return -1;
    at += segment[index]!.length;
  }
  return at;
}

/** Where the first match from `from` on ends that reaches `minEnd`; otherwise -1. */
function search(text: string, segment: Segment, from: number, minEnd = 0): number {
  for (
    let at = from;
    at <= text.length && (at = text.indexOf(segment[0]!, at)) >= 0;
    at += widthAt(text, at)
  ) {
    const end = matchAt(text, segment, at);
    if (end >= minEnd) return end;
  }
  return -1;
}

/** Each segment takes its earliest match, so nothing is tried twice. */
const compileLike: (pattern: string) => (text: string) => boolean = memoize((pattern: string) => {
  const segments: Segment[] = [[""]];
  for (const [token] of pattern.matchAll(/[^%_\\]+|\\?./gs)) {
    const segment = segments.at(-1)!;
    if (token === "\\") return danglingEscape(pattern);
    if (token === "%") segments.push([""]);
    else if (token === "_") segment.push("");
    else segment[segment.length - 1] += token.replace(/^\\/, "");
  }
  const first = segments.shift()!;
  const last = segments.pop();
  return (text) => {
    let at = matchAt(text, first, 0);
    if (last === undefined) return at === text.length;
    for (let index = 0; at >= 0 && index < segments.length; index++) {
      at = search(text, segments[index]!, at);
    }
    if (at < 0) return false;
    return last.length === 1
      ? at + last[0]!.length <= text.length && text.endsWith(last[0]!)
      : search(text, last, at, text.length) >= 0;
  };
});

/** A final backslash is an error only for a text that gets as far as it. */
function danglingEscape(pattern: string): (text: string) => boolean {
  const reaches = compileLike(`${pattern.slice(0, -1)}_%`);
  return (text) => {
    if (reaches(text)) {
      throw new SqlError("22025", "LIKE pattern must not end with escape character");
    }
    return false;
  };
}

function checkEscape(escape: string): void {
  if (characterCount(escape) <= 1) return;
  throw new SqlError("22025", "invalid escape string", {
    hint: "ESCAPE takes a single character, or none.",
  });
}

/** Rewrites a pattern so that its escape character is the backslash. */
function likeEscape(pattern: string, escape: string): string {
  checkEscape(escape);
  let result = "";
  for (const scanner = new Scanner(pattern); !scanner.done;) {
    const character = scanner.next();
    result += character === escape
      ? `\\${scanner.next()}`
      : character === "\\"
      ? "\\\\"
      : character;
  }
  return result;
}

const SIMILAR_SYMBOLS: Record<string, string> = {
  "%": ".*",
  _: ".",
  "(": "(?:",
  ".": "\\.",
  "^": "\\^",
  $: "\\$",
  "\\": "",
};

export function similarToRegex(pattern: string, escape = "\\"): string {
  // The part before the first separator is as short as it can be, and the middle as long.
  const separators = ["){1,1}?(", "){1,1}(?:"];
  const body = likeEscape(pattern, escape).replace(
    /\[\^?\]?(?:\[:\w+:\]|\\.|[^\]])*|\\?./gs,
    (token) => {
      if (token !== '\\"') return SIMILAR_SYMBOLS[token] ?? token;
      if (separators.length > 0) return separators.shift()!;
      throw new SqlError(
        "2200C",
        "SQL regular expression may not contain more than two escape-double-quote separators",
      );
    },
  );
  return `^(?:${body})$`;
}

/** LIKE under a nondeterministic collation. It follows all offsets that the pattern so far can reach. */
function likeLeniently(fold: Fold, text: string, pattern: string): boolean {
  let offsets = [0];
  for (const [token] of pattern.matchAll(/[%_]|(?:[^%_\\]|\\.)+|\\/gs)) {
    if (offsets.length === 0) return false;
    if (token === "\\") return danglingEscape(token)(text.slice(offsets[0]));

    const reached = token === "%" ? [offsets[0]!] : offsets.flatMap((at) => {
      if (token === "_") return at < text.length ? at + widthAt(text, at) : [];
      return matchEnds(fold, text, at, token.replace(/\\(.)/gs, "$1"));
    });
    for (let at = offsets[0]!; token === "%" && at < text.length;) {
      reached.push(at += widthAt(text, at));
    }
    offsets = [...new Set(reached)].sort((a, b) => a - b);
  }
  return offsets.includes(text.length);
}

type Like = Implementation<boolean>;

function bindLike(site: CallSite): Like {
  const fold = foldOf(site, "LIKE", 18);
  return fold ? likeLeniently.bind(null, fold) : (text, pattern) => compileLike(pattern)(text);
}

/** LIKE after both operands have been converted. */
function likeAfter(convert: Implementation<string>): Like {
  return (text, pattern) => compileLike(convert(pattern))(convert(text));
}

export function bindIlike(site: CallSite): Like {
  foldOf(site, "ILIKE");
  return likeAfter(casingOf(site).lower);
}

/** Defines a LIKE operator and its negation. */
export function defineLike(
  library: Library,
  left: string,
  symbol: string,
  right: string,
  bind: (site: CallSite) => Like,
): void {
  const named = (name: string) =>
    symbol === "~~" && ["text", "name", "bytea"].includes(left) ? ` as ${name}` : "";
  library.generic(`${left} ${symbol} ${right}${named("like")} -> bool`, bind);
  library.generic(`${left} !${symbol} ${right}${named("notlike")} -> bool`, (site) => {
    const like = bind(site);
    return (text, pattern) => !like(text, pattern);
  });
}

export function defineLikeFunctions(library: Library): void {
  const latin1 = (bytes: Uint8Array) => bufferOf(bytes).toString("latin1");
  for (const type of ["text", "bpchar", "name"]) {
    defineLike(library, type, "~~", "text", bindLike);
    defineLike(library, type, "~~*", "text", bindIlike);
  }
  defineLike(library, "bytea", "~~", "bytea", () => likeAfter(latin1));
  library.scalar("like_escape(text, text) -> text", likeEscape);
  library.scalar(
    "like_escape(bytea, bytea) -> bytea",
    (pattern, escape) => bytesOf(likeEscape(latin1(pattern), latin1(escape)), "latin1"),
  );
  library.scalar("similar_to_escape(text [, text]) -> text", similarToRegex);
}
