/** The term, phrase and completion suggesters. */
import { parseExact } from "../_exact_json.ts";
import { mappingOf } from "../_internals.ts";
import { CHARACTER_BYTES, requireRoom } from "../_room.ts";
import type { Analyzer } from "../analysis/analyzer.ts";
import { defined } from "../query_string/leaves.ts";
import type { SearchSnapshot } from "../snapshot.ts";
import { complete, type CompleteOptions } from "../text/complete.ts";
import {
  didYouMean,
  type PhraseSuggestion,
  type PhraseSuggestOptions,
  suggestTerms,
  type TermSuggestOptions,
} from "../text/suggest.ts";
import { readFuzziness, suggestCompletions, type Suggestion } from "./fields/completion.ts";
import { illegal, malformed } from "./_failure.ts";
import { type Json, own, readAll, Reader } from "./_reader.ts";
import { filterSource, type SourceFilter } from "./_source.ts";

type Option = Json & { text: string; score?: number; _score?: number; freq?: number };

/** A word or a text, with its suggestions. */
export interface SuggestEntry {
  text: string;
  offset: number;
  length: number;
  options: Option[];
}

export interface Suggester {
  name: string;
  kind: string;
  size: number;
  run(snapshot: SearchSnapshot, index: string, source: SourceFilter): Promise<SuggestEntry[]>;
}

type Common = { field: string; text: string; limit: number };

function readCandidates(reader: Reader) {
  const least = reader.number("min_doc_freq");
  reader.choice("accuracy", "0.5");
  reader.choice("string_distance", "internal");
  reader.ignore("max_inspections");
  return {
    mode: reader.choice("suggest_mode", "missing", "popular", "always"),
    maxEdits: reader.integer("max_edits", 1),
    prefixLength: reader.integer("prefix_length"),
    minWordLength: reader.integer("min_word_length", 1),
    // Lucene wants more documents than that number.
    minDocuments: least !== undefined && least >= 1 ? least + 1 : least,
    maxDocuments: reader.number("max_term_freq"),
  };
}

function whole(text: string, options: Option[]): SuggestEntry[] {
  return [{ text, offset: 0, length: text.length, options }];
}

function analyzerOf(snapshot: SearchSnapshot, { field, analyzer }: PhraseSuggestOptions): Analyzer {
  const mapping = mappingOf(snapshot);
  if (analyzer !== undefined) return mapping.analysis.analyzer(analyzer);
  return mapping.field(field)!.searchAnalyzer ?? mapping.analysis.analyzer("keyword");
}

/** Lists the terms of a suggestion: its corrections as they are, and the words between them analyzed. */
function wordsOf(text: string, changes: PhraseSuggestion["changes"], analyzer: Analyzer) {
  const words: { term: string; isNew: boolean }[] = [];
  let from = 0;
  for (const change of [...changes, undefined]) {
    let reached = 0;
    analyzer.analyze(text.slice(from, change?.start), (term, _, start, end) => {
      // Of synonyms and shingles, only the first token of each stretch counts.
      if (start < reached || term === "") return;
      words.push({ term, isNew: false });
      reached = end;
    });
    if (change) words.push({ term: text.slice(change.start, change.end), isNew: true });
    from = change?.end ?? from;
  }
  return words;
}

const KINDS: Readonly<Record<string, (reader: Reader, common: Common) => Suggester["run"]>> = {
  term(reader, common) {
    const options = defined<TermSuggestOptions>({
      ...common,
      ...readCandidates(reader),
      analyzer: reader.string("analyzer"),
      order: reader.choice("sort", "score", "frequency"),
    });
    return async (snapshot) =>
      (await suggestTerms(snapshot, options)).map(({ text, start, end, corrections }) => ({
        text,
        offset: start,
        length: end - start,
        options: corrections.map(({ text, score, documents }) => ({
          text,
          score,
          freq: documents,
        })),
      }));
  },
  phrase(reader, common) {
    const [generator, second] = reader.list("direct_generator") ?? [];
    if (second) throw reader.error("supports only one [direct_generator]");
    const candidates = readAll("direct_generator", generator ?? {}, (one) => {
      one.ignore("size");
      return { ...readCandidates(one), field: one.string("field") ?? common.field };
    });
    const options = defined<PhraseSuggestOptions>({
      ...common,
      ...candidates,
      analyzer: reader.string("analyzer"),
      maxErrors: reader.number("max_errors") ?? 0.5,
      confidence: reader.number("confidence"),
      realWordLikelihood: reader.number("real_word_error_likelihood"),
    });
    // Pairs of words are counted from positions, so no field of shingles is needed.
    reader.ignore("gram_size");
    const tags = reader.inner(
      "highlight",
      (one) => [one.string("pre_tag"), one.string("post_tag")],
    );
    return async (snapshot) =>
      whole(
        common.text,
        (await didYouMean(snapshot, options)).map(({ text, score, changes }) => {
          const words = wordsOf(text, changes, analyzerOf(snapshot, options));
          const marked = words.map(({ term, isNew }) =>
            isNew ? `${tags?.[0]}${term}${tags?.[1]}` : term
          );
          return {
            text: words.map(({ term }) => term).join(" "),
            highlighted: tags && marked.join(" "),
            score,
          };
        }),
      );
  },
  completion(reader, { field: name, text, limit }) {
    const fuzzy = typeof reader.json.fuzzy === "boolean"
      ? reader.boolean("fuzzy") ? readFuzziness(new Reader("fuzzy", {})) : undefined
      : reader.inner("fuzzy", readFuzziness);
    const skipsDuplicates = reader.boolean("skip_duplicates") ?? false;
    const request = {
      prefix: text,
      limit,
      skipsDuplicates,
      fuzzy,
      contexts: reader.object("contexts") ?? {},
    };
    const suggest = (snapshot: SearchSnapshot): Promise<Suggestion[]> => {
      const field = mappingOf(snapshot).field(name);
      if (field?.type === "completion") return suggestCompletions(snapshot, field, request);
      // A stored mapping may have a completion field as a keyword.
      if (field?.type !== "keyword") {
        throw illegal(`Field [${name}] is not a completion suggest field`);
      }
      const maxEdits = fuzzy?.edits;
      return complete(
        snapshot,
        defined<CompleteOptions>({ field: name, prefix: text, limit, maxEdits }),
      );
    };
    return async (snapshot, index, filter) => {
      const found = (await suggest(snapshot)).map(async ({ text, score, id, contexts }) => {
        const source = filterSource((await snapshot.get(id, { documents: "text" }))!.text!, filter);
        requireRoom(CHARACTER_BYTES * (source?.length ?? 0));
        return {
          text,
          _index: index,
          _id: id,
          _score: score,
          _source: source && parseExact(source),
          contexts,
        };
      });
      return whole(text, await Promise.all(found));
    };
  },
};

export function readSuggesters(all: Reader): Suggester[] {
  const shared = all.string("text");
  return all.unread().map((name) => {
    const reader = new Reader(name, all.any(name));
    const text = reader.string("text") ?? reader.string("prefix") ?? shared ??
      reader.missing("text");
    const [kind, body] = reader.only("type of suggester"), read = own(KINDS, kind);
    if (!read) throw malformed(`unknown suggester [${kind}]: it is misspelt or not supported`);
    return readAll(kind, body, (options) => {
      const field = options.string("field") ?? options.missing("field");
      const size = options.integer("size", 1) ?? 5;
      options.ignore("shard_size");
      return { name, kind, size, run: read(options, { field, text, limit: size }) };
    });
  });
}

/** Merges the shards' suggestions. Those of the same text add up their frequencies. */
export function mergeSuggestions(shards: SuggestEntry[][], size: number): SuggestEntry[] {
  if (shards.length < 2) return shards[0] ?? [];
  const scoreOf = ({ score, _score }: Option) => score ?? _score!;
  return shards[0]!.map((entry, at) => {
    const best = new Map<string, Option>();
    for (const option of shards.flatMap((entries) => entries[at]?.options ?? [])) {
      const known = best.get(option.text);
      if (known?.freq !== undefined) known.freq += option.freq!;
      else if (!known || scoreOf(option) > scoreOf(known)) best.set(option.text, option);
    }
    const options = [...best.values()]
      .sort((one, other) => scoreOf(other) - scoreOf(one) || (other.freq ?? 0) - (one.freq ?? 0));
    return { ...entry, options: options.slice(0, size) };
  });
}
