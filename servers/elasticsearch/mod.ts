/**
 * Full-text search as files in a folder, with a server that Elasticsearch's clients can use.
 *
 * @example
 * ```ts
 * import { SearchIndex } from "@groundwork/std/servers/elasticsearch";
 *
 * await using index = await SearchIndex.open();
 * await index.putAll([{ id: "1", title: "The quick brown fox" }, { id: "2", title: "A lazy dog" }]);
 * console.log((await index.search("quick fox")).hits);
 * ```
 *
 * @module
 */
export {
  type Analysis,
  type AnalysisChain,
  type AnalyzedToken,
  type Analyzer,
  loadAnalysis,
  type TokenSink,
} from "./analysis/analyzer.ts";
export type { AnalysisDefinition, AnalysisSettings } from "./analysis/settings.ts";
export { SearchError, type SearchErrorCode } from "./errors.ts";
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
} from "./facet.ts";
export { createHandler, type SearchHandler, type SearchHandlerStats } from "./http/handler.ts";
export { DEFAULT_SEARCH_HTTP_LIMITS, type SearchHttpLimits } from "./http/limits.ts";
export type { SearchHandlerOptions } from "./http/options.ts";
export {
  SearchServer,
  type SearchServerLimits,
  type SearchServerOptions,
  type SearchServerStats,
} from "./http/server.ts";
export { DEFAULT_SEARCH_LIMITS, type SearchIndexOptions, type SearchLimits } from "./options.ts";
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
} from "./query.ts";
export type { QueryStringOptions, SimpleOperator } from "./query_string/options.ts";
export { parseQueryString } from "./query_string/parse_query_string.ts";
export type {
  Explanation,
  Hit,
  ScoringStatistics,
  SearchRequest,
  SearchResult,
  Sort,
  StoredDocument,
} from "./request.ts";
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
} from "./schema.ts";
export { SearchIndex } from "./search_index.ts";
export type { SearchSnapshot } from "./snapshot.ts";
export type { SearchIndexStats, SegmentStats } from "./stats.ts";
export type { CompleteOptions, Completion } from "./text/complete.ts";
export type { HighlightOptions, HighlightStyle } from "./text/highlight_options.ts";
export type { Example, MoreLikeThisOptions } from "./text/more_like_this.ts";
export type {
  Correction,
  PhraseSuggestion,
  PhraseSuggestOptions,
  TermSuggestion,
  TermSuggestOptions,
} from "./text/suggest.ts";
export type { WriteConditions, WriteOperation, WriteResult } from "./write.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type { FileSystem, StorageFile } from "../../_internal/disk/file_system.ts";
export type { StorageLock } from "../../_internal/disk/lock_file.ts";
export type { Log, LogEntry } from "../../_internal/log.ts";
export type { ByteStream } from "../../_internal/net/byte_stream.ts";
export type { TlsFiles } from "../../_internal/net/server_tls.ts";
export type { Clock, Timer } from "../../_internal/time.ts";
export type { JsonNumber } from "../../parser/json/mod.ts";
export type { ClientTlsOptions } from "../../web/http_client/internal.ts";
export type { ConnectionInfo, UpgradedConnection } from "../../web/internal.ts";
export type { Bindings, ExecutionContext, TlsOptions } from "../../web/server/mod.ts";
