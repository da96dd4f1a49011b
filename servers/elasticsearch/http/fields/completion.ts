/** The completion suggester, and the mapping of its field. */
import type { FieldInfo } from "../../_field_info.ts";
import {
  type CompletionContext,
  type CompletionEntry,
  completionForms,
  type CompletionSettings,
  readCompletionTerm,
} from "../../fields/completion.ts";
import { geohashCell, geohashOf } from "../../fields/geo.ts";
import { customQuery } from "../../query/extensions.ts";
import { termSetPlan } from "../../query/value_plans.ts";
import type { SearchSnapshot } from "../../snapshot.ts";
import { prefixDistance } from "../../text/complete.ts";
import { illegal } from "../_failure.ts";
import { metersOf, pointOf } from "./geo.ts";
import { isObject, type Json, own, readAll, Reader } from "../_reader.ts";

export interface Suggestion {
  text: string;
  score: number;
  id: string;
  contexts?: Record<string, string[]> | undefined;
}

/** Returns the boost of a context's value, or undefined if it is not asked for. */
type ContextTest = (value: string) => number | undefined;

/** The best terms that are kept while all with a prefix are read. */
const MAX_CANDIDATES = 10_000;
const EQUATOR_METERS = 40_075_016.69;

/** Reads a length of geohashes, or the distance that their cells may span. */
function precisionOf(text: string): number {
  if (/^\d+$/.test(text)) return Math.max(1, Math.min(12, Number(text)));
  const spans = (length: number): number => {
    const { width, height } = geohashCell("0".repeat(length))!;
    return Math.hypot(width, height) / 360 * EQUATOR_METERS;
  };
  return Array.from({ length: 12 }, (_, at) => at + 1).find((length) =>
    spans(length) <= metersOf(text)
  ) ?? 12;
}

export function readCompletionSettings(reader: Reader): CompletionSettings {
  const contexts = (reader.list("contexts") ?? []).map((item) =>
    readAll("contexts", item, (context): CompletionContext => {
      const isGeo =
        (context.choice("type", "category", "geo") ?? context.missing("type")) === "geo";
      const path = context.string("path");
      return {
        name: context.string("name") ?? context.missing("name"),
        ...path !== undefined && { path },
        ...isGeo && { precision: precisionOf(context.string("precision") ?? "6") },
      };
    }, reader.errorType)
  );
  return {
    maxInputLength: reader.integer("max_input_length", 1) ?? 50,
    preservesSeparators: reader.boolean("preserve_separators") ?? true,
    preservesGaps: reader.boolean("preserve_position_increments") ?? true,
    contexts,
  };
}

function withNeighbours(hash: string): string[] {
  const { lat, lon, height, width } = geohashCell(hash)!;
  return [-0.5, 0.5, 1.5].flatMap((north) =>
    [-0.5, 0.5, 1.5].map((east) =>
      geohashOf(
        { lat: lat + north * height, lon: (lon + east * width + 540) % 360 - 180 },
        hash.length,
      )
    )
  );
}

function readContextTest({ precision }: CompletionContext, item: unknown): ContextTest {
  const isWhole = isObject(item) && (precision === undefined || !("lat" in item));
  const { lat, lon, ...rest } = isObject(item) ? item : {} as Json;
  const json = isWhole ? item : { ...rest, context: isObject(item) ? { lat, lon } : item };
  return readAll("contexts", json, (reader) => {
    const boost = reader.number("boost") ?? 1;
    if (precision === undefined) {
      const wanted = reader.string("context") ?? reader.missing("context");
      const isPrefix = reader.boolean("prefix");
      return (value) =>
        value === wanted || isPrefix && value.startsWith(wanted) ? boost : undefined;
    }
    const length = Math.min(precision, precisionOf(reader.string("precision") ?? "12"));
    const hash = geohashOf(pointOf(reader.any("context"), reader), length);
    const coarser = reader.strings("neighbours")?.map(precisionOf).filter((other) =>
      other < length
    );
    const cells = [
      hash,
      ...(coarser ?? [length]).flatMap((other) => withNeighbours(hash.slice(0, other))),
    ];
    return (value) => cells.some((cell) => value.startsWith(cell)) ? boost : undefined;
  });
}

/** Returns the function that gives an entry its best boost, and the contexts by which it is found. */
function readContexts(
  field: FieldInfo,
  json: Json,
): (entry: CompletionEntry) => [number, Suggestion["contexts"]] | undefined {
  const { contexts } = field.definition.completion as CompletionSettings;
  const reader = new Reader("contexts", json);
  const tests = contexts.flatMap((context) =>
    (reader.list(context.name) ?? []).map((item) =>
      [context.name, readContextTest(context, item)] as const
    )
  );
  const [unknown] = reader.unread();
  if (unknown !== undefined) throw illegal(`Unknown context name [${unknown}]`);
  if (contexts.length === 0) return () => [1, undefined];
  if (tests.length === 0) throw illegal("Missing mandatory contexts in context query");
  return ([, , values]) =>
    tests.flatMap(([name, test]) =>
      (own(values, name) ?? []).flatMap((value): [number, Suggestion["contexts"]][] => {
        const boost = test(value);
        return boost === undefined ? [] : [[boost, { [name]: [value] }]];
      })
    ).sort((a, b) => b[0] - a[0])[0];
}

export interface Fuzziness {
  edits: number;
  minLength: number;
  prefixLength: number;
}

export function readFuzziness(reader: Reader): Fuzziness {
  const edits = reader.choice("fuzziness", "0", "1", "2", "auto") ?? "1";
  reader.choice("transpositions", "true");
  // Edits always count letters here, never bytes.
  reader.ignore("unicode_aware", "max_determinized_states");
  return {
    // Unlike in a query, `auto` does not depend on the length.
    edits: edits === "auto" ? 1 : Number(edits),
    minLength: reader.integer("min_length") ?? 3,
    prefixLength: reader.integer("prefix_length") ?? 1,
  };
}

export interface CompletionRequest {
  prefix: string;
  limit: number;
  skipsDuplicates: boolean;
  fuzzy: Fuzziness | undefined;
  contexts: Json;
}

/** Lists the terms that go on from a prefix, each with the factor of its weight. */
function* candidatesOf(
  snapshot: SearchSnapshot,
  field: FieldInfo,
  { prefix, fuzzy }: CompletionRequest,
): Iterable<[string, number]> {
  for (const form of completionForms(field, field.searchAnalyzer!, prefix)) {
    if (form === "") continue;
    const letters = [...form];
    const {
      edits = 0,
      minLength = Infinity,
      prefixLength = 0,
    } = fuzzy ?? {};
    const maxEdits = letters.length < minLength ? 0 : edits;
    const start = maxEdits === 0 ? form : letters.slice(0, prefixLength).join("");
    for (const { term } of snapshot.terms(field.name, { prefix: start })) {
      const whole = term.slice(0, term.lastIndexOf("\0"));
      if (maxEdits > 0 && prefixDistance(letters, whole, maxEdits) > maxEdits) continue;
      yield [term, fuzzy ? sharedLength(letters, [...whole], maxEdits) : 1];
    }
  }
}

/** Lucene multiplies by the letters that the prefix shares with the shortest start of the term that matches it. */
function sharedLength(prefix: string[], term: string[], maxEdits: number): number {
  let shared = 0;
  while (shared < prefix.length && prefix[shared] === term[shared]) {
    shared++;
    if (prefix.length - shared <= maxEdits) break;
  }
  return shared;
}

/** Finds the heaviest inputs that start with a prefix, and at most one for each document. */
export async function suggestCompletions(
  snapshot: SearchSnapshot,
  field: FieldInfo,
  request: CompletionRequest,
): Promise<Suggestion[]> {
  const boostOf = readContexts(field, request.contexts);
  const best: (Omit<Suggestion, "id"> & { term: string })[] = [];
  const trim = () =>
    best.sort((a, b) => b.score - a.score || (a.text < b.text ? -1 : Number(a.text > b.text)))
      .splice(MAX_CANDIDATES);
  for (const [term, factor] of candidatesOf(snapshot, field, request)) {
    const [, entry] = readCompletionTerm(term);
    const [boost, contexts] = boostOf(entry) ?? [];
    if (boost === undefined) continue;
    const sum = request.fuzzy && contexts ? boost + factor : boost * factor;
    if (
      best.push({ term, text: entry[0], score: entry[1] * (sum || 1), contexts }) ===
        2 * MAX_CANDIDATES
    ) trim();
  }
  trim();
  const found = new Map<string, Suggestion>();
  const texts = new Set<string>();
  for (const { term, ...suggestion } of best) {
    const query = customQuery(
      [],
      ({ context, boost }) =>
        termSetPlan(
          context,
          { field: context.field(field.name)!, boost },
          "a completion",
          () => false,
          (dictionary) => [dictionary.find(term)].filter((ordinal) => ordinal >= 0),
        ),
    );
    const inRoots = field.nestedPath === ""
      ? query
      : { type: "nested", path: field.nestedPath, query } as const;
    const { hits } = await snapshot.search({
      query: inRoots,
      limit: request.limit,
      countUpTo: 0,
      documents: "none",
    });
    for (const { id } of hits) {
      if (found.has(id) || request.skipsDuplicates && texts.has(suggestion.text)) continue;
      texts.add(suggestion.text);
      if (found.set(id, { ...suggestion, id }).size === request.limit) return [...found.values()];
    }
  }
  return [...found.values()];
}
