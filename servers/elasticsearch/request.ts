/** A search and its result. */
import type { FacetResult, Facets } from "./facet.ts";
import type { Query } from "./query.ts";
import type { FieldValue, QueryValue, SearchDocument } from "./schema.ts";
import type { HighlightOptions } from "./text/highlight_options.ts";

/** One criterion of an order. */
export interface Sort {
  /** A field (`text` only with `column`), `_id`, `_score`, or `_doc` for the order of writing. */
  field: string;
  /** Default: true for `_score`, otherwise false. */
  descending?: boolean;
  /** The place of documents without a value, or a value for them. Default `"last"`. With it, the index may lack the field. */
  missing?: "first" | "last" | { value: QueryValue };
  /** The one of several values that counts. Default: `min` ascending, `max` descending. */
  mode?: "min" | "max" | "sum" | "avg" | "median";
  /** Required for a field of nested objects. The values are those of all objects that match `filter`. */
  nested?: { filter?: Query };
}

/** The counts from which scores are computed. Those of several indexes are added up, number by number. */
export type ScoringStatistics = Record<string, {
  /** The number of documents with a term in the field. */
  documents: number;
  /** The number of terms in the field, in all documents. */
  length: number;
  /** For each term of the query, the number of documents that have it. */
  terms: [term: string, documents: number][];
}>;

/** A search. */
export interface SearchRequest {
  /** A query, or words to look for in all fields. Default: all documents. */
  query?: Query | string;
  /** Narrows the hits, but not the facets. */
  postFilter?: Query;
  /** Leaves out documents with a lower score. */
  minScore?: number;
  /** The number of hits. Default 10. */
  limit?: number;
  /** The number of hits to pass over. Default 0. */
  offset?: number;
  /** Default: by score. Ties are in the order of writing. */
  sort?: Sort[];
  /** Continues behind a hit: its `cursor`. Without the cursor's last item, all hits that tie with it are passed over. */
  after?: (QueryValue | null)[];
  /** Count the matches exactly up to this number. Lower is faster. Default 1,000. */
  countUpTo?: number;
  /** Ends the search after this many matches, taken in the order of writing. */
  stopAfter?: number;
  /** Facets of all matches. */
  facets?: Facets;
  /** Marks the matches in the hits' texts. */
  highlight?: HighlightOptions;
  /** Give the reason for each hit's score. Default false. */
  explain?: boolean;
  /** Queries whose scores are reported with each hit, for example to train a ranking. */
  features?: Record<string, Query>;
  /** Orders the best `window` hits anew, by a function of their score and their `features`. */
  rerank?: {
    window: number;
    score(score: number, features: Record<string, number | null>): number;
  };
  /** Give each hit's document as an `object` (the default), as its JSON `text`, or not at all. */
  documents?: "object" | "text" | "none";
  /** Statistics of several indexes together, in place of this one's. */
  statistics?: ScoringStatistics;
  /**
   * Return what was found so far after this time, or after the limit `searchTimeoutMs`. Without it,
   * a search throws `timeout` at that limit.
   */
  timeoutMs?: number;
  /** Ends the search with the signal's reason. */
  signal?: AbortSignal;
}

/** The reason for a score, as a tree. */
export interface Explanation {
  /** The score, or a number that went into it. */
  value: number;
  /** The meaning of the value. */
  description: string;
  /** The parts. */
  details: Explanation[];
}

/** A document as the index holds it. */
export interface StoredDocument<Document = SearchDocument> {
  /** The id. */
  id: string;
  /** The number of writes to this id. */
  version: number;
  /** The number of its write among all writes to the index, from 0. */
  sequence: number;
  /**
   * The document, unless `documents` asked for something else. An integer that a number would round is
   * a `JsonNumber` of `parser/json`.
   */
  document: Document;
  /** The document's JSON as it was written, if `documents` asked for it. */
  text?: string;
}

/** A document that was found. */
export interface Hit<Document = SearchDocument> extends StoredDocument<Document> {
  /** The score. */
  score: number;
  /** The values by which it is sorted (null if missing), and then its `sequence`. */
  cursor: (FieldValue | null)[];
  /** In a facet of nested objects: the object's field, and its place among all of that field in the document. */
  nested?: { path: string; offset: number };
  /** Fragments by field. */
  highlights?: Record<string, string[]>;
  /** The reason for the score. */
  explanation?: Explanation;
  /** The scores of the request's `features`; null where one does not match. */
  features?: Record<string, number | null>;
}

/** The result of a search. */
export interface SearchResult<Document = SearchDocument> {
  /** The hits, in order. */
  hits: Hit<Document>[];
  /** The number of matches, or a lower bound. */
  total: number;
  /** Whether `total` counts all matches. */
  isTotalExact: boolean;
  /** The results of the request's facets. */
  facets: Record<string, FacetResult>;
  /** Present if `stopAfter` left matches out. */
  stoppedEarly?: true;
  /** Whether `timeoutMs` ran out, so that hits and counts are partial. */
  timedOut: boolean;
}
