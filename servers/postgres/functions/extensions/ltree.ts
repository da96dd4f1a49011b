/** The functions of the extension `ltree` (PostgreSQL 15, appendix F.23). */
import { SqlError } from "../../sql_error.ts";
import { invalidParameter } from "../../types/errors.ts";
import {
  checkLevels,
  type LabelPattern,
  type LabelQuery,
  labelsOf,
  type Level,
  ltree,
  parseLquery,
  parseLtxtquery,
} from "../../types/ltree.ts";
import { memoize } from "../../types/memoize.ts";
import { lowerCase } from "../../types/text.ts";
import type { CallContext, SqlArray } from "../../types/type.ts";
import { subscriptError } from "../array_subscripts.ts";
import { Library } from "../library.ts";

const MAX_LCA_ARGUMENTS = 8;
const CACHED_QUERIES = 64;

type Test = (path: string, other: never, context: CallContext) => boolean;

const levelsOf = memoize(parseLquery, CACHED_QUERIES);
const labelQueryOf = memoize(parseLtxtquery, CACHED_QUERIES);

function matchesLabel({ label, flags }: LabelPattern, candidate: string): boolean {
  const split = (text: string) => {
    const folded = flags.includes("@") ? lowerCase(text) : text;
    return flags.includes("%") ? folded.split("_").filter(Boolean) : [folded];
  };
  const words = split(candidate);
  return split(label).every((wanted) =>
    words.some((word) => flags.includes("*") ? word.startsWith(wanted) : word === wanted)
  );
}

/** Follows all ways at once, so that the time is the product of the two lengths at most. */
function matchesLevels(levels: readonly Level[], labels: string[], context: CallContext): boolean {
  let starts = [0];
  for (const { variants, isNegated, least, most } of levels) {
    context.checkInterrupt();
    const fits = (label: string) =>
      variants.length === 0 || variants.some((one) => matchesLabel(one, label)) !== isNegated;
    const ends: number[] = [];
    let reach = 0;
    for (const start of starts) {
      reach = Math.max(reach, start);
      while (reach < labels.length && reach - start < most && fits(labels[reach]!)) reach++;
      const first = Math.max(start + least, (ends.at(-1) ?? -1) + 1);
      for (let end = first; end <= reach; end++) ends.push(end);
    }
    starts = ends;
  }
  return starts.at(-1) === labels.length;
}

function matchesQuery(query: LabelQuery, labels: string[]): boolean {
  if ("label" in query) return labels.some((label) => matchesLabel(query, label));
  const matches = (operand: LabelQuery) => matchesQuery(operand, labels);
  if (query.operator === "&") return query.operands.every(matches);
  return query.operands.some(matches) === (query.operator === "|");
}

function itemsOf({ values, lengths }: SqlArray): string[] {
  if (lengths.length > 1) throw subscriptError("array must be one-dimensional");
  if (values.includes(null)) throw new SqlError("22004", "array must not contain nulls");
  return values as string[];
}

function isAncestor(upper: string, lower: string): boolean {
  return upper === "" || upper === lower || lower.startsWith(`${upper}.`);
}

function matchesPattern(path: string, pattern: string, context: CallContext): boolean {
  return matchesLevels(levelsOf(pattern), labelsOf(path), context);
}

/** The operator with a path on its left, its commutator, the other side's type, and the test. */
const TESTS: [string, string, string, Test][] = [
  ["@>", "<@", "ltree", isAncestor],
  ["<@", "@>", "ltree", (path, other) => isAncestor(other, path)],
  ["~", "~", "lquery", matchesPattern],
  [
    "?",
    "?",
    "lquery[]",
    (path, all, context) => itemsOf(all).some((one) => matchesPattern(path, one, context)),
  ],
  ["@", "@", "ltxtquery", (path, query) => matchesQuery(labelQueryOf(query), labelsOf(path))],
];

function defineTests(library: Library): void {
  const define = (signature: string, run: Parameters<Library["contextual"]>[1]) =>
    library.contextual(signature, run, {});
  for (const [symbol, commutator, type, test] of TESTS) {
    const first = (context: CallContext, paths: SqlArray, other: unknown) =>
      itemsOf(paths).find((path) => test(path, other as never, context)) ?? null;
    if (symbol !== "?") define(`ltree[] ?${symbol} ${type} -> ltree`, first);
    // With ^ they use no index in PostgreSQL.
    for (const prefix of ["", "^"]) {
      const [forward, backward] = [`${prefix}${symbol} ${type}`, `${type} ${prefix}${commutator}`];
      define(`ltree ${forward} -> bool`, (context, a, b) => test(a, b as never, context));
      define(`ltree[] ${forward} -> bool`, (context, a, b) => first(context, a, b) !== null);
      define(`${backward} ltree[] -> bool`, (context, a, b) => first(context, b, a) !== null);
      if (type === "ltree") continue;
      define(`${backward} ltree -> bool`, (context, a, b) => test(b, a as never, context));
    }
  }
}

function concatenate(a: string, b: string): string {
  const labels = [...labelsOf(a), ...labelsOf(b)];
  checkLevels(labels.length);
  return labels.join(".");
}

function slice(labels: string[], start: number, end: number): string {
  if (start < 0 || end < start || start >= labels.length) {
    throw invalidParameter("invalid positions");
  }
  return labels.slice(start, end).join(".");
}

function subpath(path: string, offset: number, count?: number): string {
  const labels = labelsOf(path), { length } = labels;
  const fromEnd = (at: number) => at < 0 ? length + at : at;
  // PostgreSQL 15 counts a negative offset from the end twice.
  const start = fromEnd(fromEnd(offset));
  const end = count === undefined ? length : count < 0 ? length + count : start + count;
  return slice(labels, start, end);
}

function indexOf(path: string, part: string, offset = 0): number {
  const [labels, wanted] = [labelsOf(path), labelsOf(part)];
  const start = offset < 0 ? Math.max(0, labels.length + offset) : offset;
  if (wanted.length === 0) return -1;
  return labels.findIndex((_, at) =>
    at >= start && wanted.every((label, i) => labels[at + i] === label)
  );
}

/** The longest path that is a proper ancestor of all. */
function commonAncestor(paths: string[]): string | null {
  if (paths.length === 0 || paths.includes("")) return null;
  const parents = paths.map((path) => labelsOf(path).slice(0, -1));
  const end = parents[0]!.findIndex((label, at) => parents.some((other) => other[at] !== label));
  return parents[0]!.slice(0, end < 0 ? undefined : end).join(".");
}

export function defineLtree({ registry }: Library): void {
  const library = new Library(registry, "ltree");
  defineTests(library);
  library.scalar("ltree || ltree as ltree_addltree -> ltree", concatenate);
  library.contextual(
    "ltree || text as ltree_addtext -> ltree",
    (context, a, b) => concatenate(a, ltree.parse(b, context)),
    {},
  );
  library.contextual(
    "text || ltree as ltree_textadd -> ltree",
    (context, a, b) => concatenate(ltree.parse(a, context), b),
    {},
  );
  library.contextual(
    "text2ltree(text) -> ltree",
    (context, text) => ltree.parse(text, context),
    {},
  );
  library.scalar("ltree2text(ltree) -> text", (path) => path);
  library.scalar("ltree_isparent(ltree, ltree) -> bool", isAncestor);
  library.scalar("nlevel(ltree) -> int4", (path) => labelsOf(path).length);
  library.scalar(
    "subltree(ltree, int4, int4) -> ltree",
    (path, start, end) => slice(labelsOf(path), start, end),
  );
  library.scalar("subpath(ltree, int4 [, int4]) -> ltree", subpath);
  library.scalar("index(ltree, ltree [, int4]) -> int4", indexOf);
  library.scalar("lca(ltree[]) -> ltree", (paths) => commonAncestor(itemsOf(paths)));
  const optional = " [, ltree".repeat(MAX_LCA_ARGUMENTS - 2);
  library.scalar(`lca(ltree, ltree${optional}]) -> ltree`, (...paths) => commonAncestor(paths));
}
