/** The parts of `servers/elasticsearch` that other units of the package use. Users cannot import this file. */
export type { Hit, SearchRequest } from "./request.ts";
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
export type {
  BucketFacet,
  CardinalityFacet,
  CompositeFacet,
  CompositeSource,
  Facet,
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
export type { Explanation, ScoringStatistics, Sort, StoredDocument } from "./request.ts";
export type { FieldValue, QueryValue, SearchDocument } from "./schema.ts";
export type { HighlightOptions, HighlightStyle } from "./text/highlight_options.ts";
