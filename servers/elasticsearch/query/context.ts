/** All that one search needs while its queries are compiled and run: fields, statistics, limits and time. */
import type { Clock } from "../../../_internal/time.ts";
import type { QueryLeaf } from "../_field_info.ts";
import { isObjectType, type MappedField, type Mapping } from "../_mapping.ts";
import { SearchError } from "../errors.ts";
import type { SearchLimits } from "../options.ts";
import type { FuzzyOptions } from "../query.ts";
import type { ScoringStatistics, Sort } from "../request.ts";
import { compareTerms } from "../storage/dictionary.ts";
import type { FieldStatistics, LiveSegment } from "../storage/live_segment.ts";
import { ID, type Segment } from "../storage/segment.ts";
import { Levenshtein } from "./levenshtein.ts";

/** The state of an index at one moment. */
export interface View {
  readonly segments: readonly LiveSegment[];
  readonly mapping: Mapping;
  readonly limits: SearchLimits;
  readonly clock: Clock;
}

/** Thrown through the scorers when a search's time is up. */
export class OutOfTime extends Error {}

/** A term, with its ordinal in each segment or -1. */
export interface Term {
  readonly text: string;
  readonly ordinals: readonly number[];
  /** The number of live documents that have it. */
  readonly documents: number;
}

/** Prepares for a segment, and then gives something for each of its documents. */
export type PerDocument<Result> = (
  context: QueryContext,
  segment: Segment,
) => (doc: number, score: () => number) => Result;

/** A field that is computed for sorting or facets. Its values come in ascending order. */
export interface ComputedField extends MappedField {
  /** `depth` is the number of computed fields that wait for this one. */
  compute(
    context: QueryContext,
    segment: Segment,
    depth?: number,
  ): ReturnType<PerDocument<(string | number)[]>>;
  /** Whether queries and scripts find it too, in place of the index's field of that name. */
  readonly isRuntime?: boolean;
  readonly needsScores?: boolean;
}

export function isComputed(field: MappedField): field is ComputedField {
  return "compute" in field;
}

export const ID_FIELD: MappedField = {
  name: ID,
  type: "keyword",
  definition: { type: "keyword", similarity: "constant" },
  sourcePath: ID,
  nestedPath: "",
  levels: [""],
  analyzer: undefined,
  searchAnalyzer: undefined,
  kind: "keys",
  detail: 0,
  hasNorms: false,
  positionGap: 0,
  isVariant: false,
  variants: [],
  dynamic: false,
};

/** A keyword field that no schema can have. To sort by it is to sort by the value for missing ones. */
export const EMPTY_FIELD: MappedField = { ...ID_FIELD, name: ".", sourcePath: "." };

const POLLS_PER_LOOK = 256;

export class QueryContext {
  readonly view: View;
  readonly nowMs: number;
  /** Collects what a highlighter looks for, while it is set. */
  leaves: QueryLeaf[] | undefined;
  /** Collects the statistics that scores need, while it is set. */
  recorded: Map<string, Map<string, number>> | undefined;
  /** Statistics that replace the index's own. */
  shared: ScoringStatistics | undefined;
  computed: ReadonlyMap<string, ComputedField> | undefined;
  indexOrder: readonly Sort[] = [];
  /** Whether BM25 leaves out its factor `k1 + 1`, and a keyword without a similarity has a constant score. */
  hasOpenSearch3Scores = false;
  /** For each segment the score of each match, if facets need them. */
  scores: readonly (Float32Array | undefined)[] = [];
  #deadlineMs: number;
  #clauses = 0;
  #polls = 0;

  constructor(view: View, timeoutMs: number = view.limits.searchTimeoutMs) {
    this.view = view;
    this.nowMs = view.clock.now();
    this.#deadlineMs = view.clock.monotonic() + timeoutMs;
  }

  /** Throws {@linkcode OutOfTime} once the time is up. Cheap enough for inner loops. */
  readonly poll = (work = 1): void => {
    if ((this.#polls += work) < POLLS_PER_LOOK) return;
    this.#polls = 0;
    if (this.view.clock.monotonic() >= this.#deadlineMs) throw new OutOfTime();
  };

  /** Grants more time, for the work that turns partial matches into a result. */
  extend(timeMs: number): void {
    this.#deadlineMs = this.view.clock.monotonic() + timeMs;
  }

  countClauses(count: number): void {
    const { maxClauses } = this.view.limits;
    if ((this.#clauses += count) <= maxClauses) return;
    throw new SearchError(
      "too_many_clauses",
      `Cannot use the query: it has more than ${maxClauses} clauses`,
    );
  }

  /** Starts the count of clauses anew, for another query of the same search. */
  resetClauses(): void {
    this.#clauses = 0;
  }

  /** A field that has values, or undefined. */
  field(name: string): MappedField | undefined {
    if (name === EMPTY_FIELD.name) return EMPTY_FIELD;
    const computed = this.computed?.get(name);
    if (computed?.isRuntime) return computed;
    const field = name === ID ? ID_FIELD : this.view.mapping.field(name);
    if (field?.definition.enabled === false) {
      throw new SearchError("invalid_query", `Cannot search "${name}": it is not enabled`);
    }
    return field && isObjectType(field.type) ? undefined : field;
  }

  term(field: string, text: string): Term {
    let documents = 0;
    const ordinals = this.view.segments.map((live) => {
      const ordinal = live.segment.dictionary(field)?.find(text) ?? -1;
      if (ordinal >= 0) documents += live.frequency(field, ordinal);
      return ordinal;
    });
    if (this.recorded) {
      this.recorded.set(field, (this.recorded.get(field) ?? new Map()).set(text, documents));
    }
    const shared = this.#sharedOf(field)?.terms.find(([term]) => term === text);
    return { text, ordinals, documents: shared?.[1] ?? documents };
  }

  #sharedOf(field: string): ScoringStatistics[string] | undefined {
    return this.shared && Object.hasOwn(this.shared, field) ? this.shared[field] : undefined;
  }

  statistics(field: string): FieldStatistics {
    const sum = { documents: 0, length: 0 };
    for (const live of this.view.segments) {
      const own = live.statistics(field);
      sum.documents += own?.documents ?? 0;
      sum.length += own?.length ?? 0;
    }
    return this.#sharedOf(field) ?? sum;
  }

  /** The terms of live documents that start with a prefix, in order, each with their number. */
  *terms(field: string, prefix: string): Generator<{ term: string; documents: number }> {
    const sources = this.view.segments.flatMap((live) => {
      const dictionary = live.segment.dictionary(field);
      return dictionary ? [{ live, dictionary, ordinal: dictionary.seek(prefix) }] : [];
    });
    for (;;) {
      const heads = sources.map(({ dictionary, ordinal }) =>
        ordinal < dictionary.count ? dictionary.term(ordinal) : undefined
      );
      const term = heads.reduce(
        (a, b) => a === undefined || b !== undefined && compareTerms(b, a) < 0 ? b : a,
        undefined,
      );
      if (term === undefined || !term.startsWith(prefix)) return;
      let documents = 0;
      sources.forEach((source, i) => {
        if (heads[i] === term) documents += source.live.frequency(field, source.ordinal++);
      });
      if (documents > 0) yield { term, documents };
    }
  }

  /** The terms of live documents that are spelt like a word, the most alike first. */
  similar(
    field: string,
    word: string,
    options: FuzzyOptions,
  ): (Term & { edits: number; likeness: number })[] {
    const automaton = new Levenshtein(word, options);
    const found = new Map<string, number>();
    for (const { segment } of this.view.segments) {
      const dictionary = segment.dictionary(field);
      if (dictionary) {
        automaton.walk(dictionary, (term, edits) => found.set(term, edits), this.poll);
      }
    }
    const { length } = [...word];
    const ranked = Array.from(found, ([text, edits]) => {
      const likeness = edits === 0 ? 1 : 1 - edits / Math.min(length, [...text].length);
      return { text, edits, likeness };
    }).sort((a, b) => b.likeness - a.likeness || compareTerms(a.text, b.text));
    const most = options.fuzzyScoring === "constant"
      ? Infinity
      : Math.min(options.maxExpansions ?? 50, this.view.limits.maxClauses);
    const kept = [];
    for (const candidate of ranked) {
      const term = this.term(field, candidate.text);
      if (term.documents > 0 && kept.push({ ...term, ...candidate }) === most) break;
    }
    return kept;
  }
}
