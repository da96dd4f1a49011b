/**
 * A search index of web pages: their text without navigation, with titles and headings weighted, and
 * with one hit for a page and its duplicates.
 *
 * @module
 */
export {
  type AddPageOptions,
  type Page,
  PageIndex,
  type PageIndexOptions,
  type PageOutcome,
} from "./page_index.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../../_internal/coded_error.ts";
export type { FileSystem, StorageFile } from "../../../_internal/disk/file_system.ts";
export type { StorageLock } from "../../../_internal/disk/lock_file.ts";
export type { Log, LogEntry } from "../../../_internal/log.ts";
export type { Clock, Timer } from "../../../_internal/time.ts";
export type { AnalysisDefinition, AnalysisSettings } from "../analysis/settings.ts";
export type { SearchError, SearchErrorCode } from "../errors.ts";
export type {
  Bucket,
  BucketFacet,
  CardinalityFacet,
  Combination,
  CompositeFacet,
  CompositeSource,
  Facet,
  FacetResult,
  Facets,
  FieldFacet,
  FilterFacet,
  HistogramFacet,
  HitsFacet,
  PercentilesFacet,
  RangeFacet,
  ScopeFacet,
  StatsFacet,
  TermsFacet,
} from "../facet.ts";
export type { SearchIndexOptions, SearchLimits } from "../options.ts";
export type {
  AllOrNoneQuery,
  BestQuery,
  BoolQuery,
  BoostedQuery,
  ConstantQuery,
  ExistsQuery,
  FunctionQuery,
  FuzzyOptions,
  FuzzyQuery,
  MatchQuery,
  NearQuery,
  NestedQuery,
  PatternQuery,
  Query,
  RangeQuery,
  ScoreFunction,
  TermQuery,
  TermsQuery,
} from "../query.ts";
export type {
  Explanation,
  Hit,
  ScoringStatistics,
  SearchRequest,
  SearchResult,
  Sort,
  StoredDocument,
} from "../request.ts";
export type {
  Dynamic,
  Field,
  Fields,
  FieldType,
  FieldValue,
  QueryValue,
  Schema,
  SearchDocument,
  Similarity,
} from "../schema.ts";
export type { SearchIndex } from "../search_index.ts";
export type { SearchSnapshot } from "../snapshot.ts";
export type { SearchIndexStats, SegmentStats } from "../stats.ts";
export type { CompleteOptions, Completion } from "../text/complete.ts";
export type { HighlightOptions, HighlightStyle } from "../text/highlight_options.ts";
export type { Example, MoreLikeThisOptions } from "../text/more_like_this.ts";
export type {
  Correction,
  PhraseSuggestion,
  PhraseSuggestOptions,
  TermSuggestion,
  TermSuggestOptions,
} from "../text/suggest.ts";
export type { WriteConditions, WriteOperation, WriteResult } from "../write.ts";
export type { JsonNumber } from "../../../parser/json/mod.ts";
