/** Completions of what is being typed. */
import { checkOptions, integer, type OptionRules } from "../../../_internal/options.ts";
import { parseExact } from "../_exact_json.ts";
import type { FieldInfo } from "../_field_info.ts";
import { textsAt } from "../_json.ts";
import type { Query } from "../query.ts";
import type { SearchSnapshot } from "../snapshot.ts";
import { requiring } from "./_arguments.ts";
import { termField, wordsOf } from "./_fields.ts";

/** Options of {@linkcode SearchIndex.complete}. */
export interface CompleteOptions {
  /** A keyword field, whose whole values are the completions, or a text field, in which the last word is completed. */
  field: string;
  /** The start of the text. Give a keyword field the normalizer `lowercase` to ignore its case. */
  prefix: string;
  /** The most completions. Default 5. */
  limit?: number;
  /** The number of typing errors that the prefix may have after its first character, up to 2. Default 0. */
  maxEdits?: number;
  /** A numeric field whose highest value ranks a completion. Default: the number of documents does. */
  weightField?: string;
  /** The documents to consider. Default: all. */
  filter?: Query;
}

/** A way to go on. */
export interface Completion {
  /** The whole text. A keyword is spelt as its document has it. */
  text: string;
  /** The weight, or the number of documents. */
  score: number;
  /** The id of the best document that has it. */
  id: string;
}

interface Candidate {
  readonly term: string;
  readonly edits: number;
  score: number;
}

const RULES: OptionRules<CompleteOptions> = {
  field: "string",
  prefix: "string",
  limit: integer(1, 1_000),
  maxEdits: integer(0, 2),
  weightField: "string",
  filter: "object",
};
const MAX_WORDS = 100;
/** The most terms that are tried one by one, the frequent ones first. */
const MAX_TRIED_TERMS = 1_000;

/** The fewest edits, with swaps, that turn a prefix into some start of a term. */
export function prefixDistance(prefix: readonly string[], term: string, maxEdits: number): number {
  let before: number[] = [];
  let row = Array.from({ length: prefix.length + 1 }, (_, index) => index);
  let best = prefix.length;
  let previous = "";
  for (const letter of term) {
    const next = [row[0]! + 1];
    prefix.forEach((typed, at) => {
      const swap = typed === previous && prefix[at - 1] === letter ? before[at - 1]! + 1 : Infinity;
      next.push(
        Math.min(next[at]! + 1, row[at + 1]! + 1, row[at]! + Number(typed !== letter), swap),
      );
    });
    [before, row, previous] = [row, next, letter];
    best = Math.min(best, row.at(-1)!);
    if (row.every((edits) => edits > maxEdits)) break;
  }
  return best;
}

function byRank(one: Candidate, other: Candidate): number {
  return one.edits - other.edits || other.score - one.score || (one.term < other.term ? -1 : 1);
}

function candidatesOf(
  snapshot: SearchSnapshot<unknown>,
  field: string,
  prefix: string,
  maxEdits: number,
): Candidate[] {
  const letters = [...prefix];
  // One or two letters with an error could be the start of anything.
  if (letters.length < 3) maxEdits = 0;
  const candidates: Candidate[] = [];
  const trim = () => candidates.sort(byRank).splice(MAX_TRIED_TERMS);
  for (
    const { term, documents } of snapshot.terms(field, {
      prefix: maxEdits > 0 ? letters[0]! : prefix,
    })
  ) {
    const edits = maxEdits > 0 ? prefixDistance(letters, term, maxEdits) : 0;
    if (
      edits <= maxEdits &&
      candidates.push({ term, edits, score: documents }) === 4 * MAX_TRIED_TERMS
    ) trim();
  }
  trim();
  return candidates;
}

function termsIn(field: FieldInfo, json: string): Map<string, string> {
  const spellings = new Map<string, string>();
  for (const value of textsAt(parseExact(json), field.sourcePath)) {
    if (field.type === "keyword") spellings.set(field.analyzer?.normalize(value) ?? value, value);
    else field.analyzer!.analyze(value, (term) => spellings.set(term, term));
  }
  return spellings;
}

/** Ranks the terms of the heaviest documents that match. */
async function heaviest(
  snapshot: SearchSnapshot<unknown>,
  field: FieldInfo,
  filter: Query[],
  accepts: (term: string) => boolean,
  { weightField, limit = 5 }: CompleteOptions,
): Promise<Candidate[]> {
  const found = new Map<string, Candidate>();
  while (found.size < limit) {
    const mustNot: Query[] = [{ type: "terms", field: field.name, values: [...found.keys()] }];
    const sort = [{ field: weightField!, descending: true }];
    const { hits } = await snapshot.search({
      query: { type: "bool", filter, mustNot },
      sort,
      limit,
      countUpTo: 0,
      documents: "text",
    });
    const size = found.size;
    for (const { text, cursor } of hits) {
      for (const term of termsIn(field, text!).keys()) {
        if (accepts(term) && !found.has(term)) {
          found.set(term, { term, edits: 0, score: Number(cursor[0]) });
        }
      }
    }
    if (found.size === size) break;
  }
  return [...found.values()];
}

/** Finds the likeliest completions of a prefix, without duplicates. */
export async function complete(
  snapshot: SearchSnapshot<unknown>,
  options: CompleteOptions,
): Promise<Completion[]> {
  options = checkOptions("complete()", options, RULES, requiring("field", "prefix"));
  const { limit = 5, maxEdits = 0, weightField } = options;
  const field = termField(snapshot, options.field);
  // The last word is not analyzed, since it may look like a stop word, or like another word's inflection.
  let cut = field.type === "text" ? options.prefix.length : 0;
  while (cut > 0 && /[\p{L}\p{M}\p{N}\p{Cs}_]/u.test(options.prefix[cut - 1]!)) cut--;
  const head = options.prefix.slice(0, cut);
  const prefix = field.analyzer?.normalize(options.prefix.slice(cut)) ?? options.prefix;
  const words = cut > 0 ? await wordsOf(snapshot, field, { text: head }, MAX_WORDS) : [];
  const filter: Query[] = options.filter ? [options.filter] : [];
  if (words.length > 0) {
    filter.push({ type: "match", fields: [field.name], text: head, operator: "and" });
  }
  const having = (value: string): Query => ({
    type: "bool",
    filter: [...filter, { type: "term", field: field.name, value }],
  });
  const isNew = (term: string) => !words.some((word) => word.term === term);

  let ranked: Candidate[] = [];
  if (weightField !== undefined && maxEdits === 0) {
    const start: Query = { type: "prefix", field: field.name, value: prefix };
    ranked = await heaviest(
      snapshot,
      field,
      [...filter, start],
      (term) => term.startsWith(prefix) && isNew(term),
      options,
    );
  } else {
    for (
      const candidate of candidatesOf(snapshot, field.name, prefix, maxEdits).filter(({ term }) =>
        isNew(term)
      )
    ) {
      // A filter only lowers a count, so the rest cannot do better.
      if (
        weightField === undefined && ranked.length >= limit &&
        byRank(candidate, ranked[limit - 1]!) > 0
      ) break;
      const query = having(candidate.term);
      if (weightField !== undefined) {
        const sort = [{ field: weightField, descending: true }];
        const [hit] =
          (await snapshot.search({ query, sort, limit: 1, countUpTo: 0, documents: "none" })).hits;
        if (hit === undefined) continue;
        candidate.score = Number(hit.cursor[0]);
      } else if (filter.length > 0 && (candidate.score = await snapshot.count(query)) === 0) {
        continue;
      }
      ranked = [...ranked, candidate].sort(byRank).slice(0, limit);
    }
  }
  const completions: Completion[] = [];
  for (const { term, score } of ranked.sort(byRank).slice(0, limit)) {
    const sort = [
      weightField === undefined ? { field: "_doc" } : { field: weightField, descending: true },
    ];
    const request = { query: having(term), sort, limit: 1, countUpTo: 0 };
    const [hit] = (await snapshot.search({ ...request, documents: "text" })).hits;
    if (hit === undefined) continue;
    const text = field.type === "text" ? head + term : termsIn(field, hit.text!).get(term) ?? term;
    completions.push({ text, score, id: hit.id });
  }
  return completions;
}
