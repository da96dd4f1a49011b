/**
 * Machine learning without Python or a native add-on: tensors with gradients, layers, a training
 * loop, boosted trees, and models for tables and for search ranking.
 *
 * @example
 * ```ts
 * import { fit, Linear, meanSquaredError, Sgd, Tensor } from "@groundwork/std/cloud/ml";
 * import { assertAlmostEquals } from "@std/assert";
 *
 * using model = new Linear(1, 1);
 * const data = { inputs: Tensor.from([[0], [1], [2]]), targets: Tensor.from([1, 3, 5]) };
 * const optimizer = new Sgd(model.parameters(), { learningRate: 0.2 });
 * await fit(model, data, { loss: meanSquaredError, optimizer, epochs: 100 });
 * assertAlmostEquals(model.predict(Tensor.from([[3]])).item(), 7, 0.01);
 * ```
 *
 * @module
 */
export type { Spelling } from "./_cells.ts";
export type { TableColumn } from "./_encoding.ts";
export type { Measure } from "./_quality.ts";
export type { LabeledRows, Row } from "./_rows.ts";
export type { History, TrainingOptions } from "./_training.ts";
export {
  gelu,
  leakyRelu,
  logSoftmax,
  relu,
  sigmoid,
  softmax,
  softplus,
  tanh,
} from "./activations.ts";
export { attention, type AttentionOptions, MultiheadAttention } from "./attention.ts";
export {
  BoostedTrees,
  type BoostingData,
  type BoostingOptions,
  type Task,
  type TreeOptions,
} from "./boosted_trees.ts";
export {
  avgPool2d,
  conv2d,
  type ConvolutionOptions,
  maxPool2d,
  type PoolOptions,
} from "./convolution.ts";
export { MlError, type MlErrorCode, type MlErrorPlace } from "./errors.ts";
export { type Dataset, type EpochReport, fit, type FitOptions } from "./fit.ts";
export { KMeans, type KMeansOptions } from "./k_means.ts";
export { Layer } from "./layer.ts";
export {
  type BiasOptions,
  Conv2d,
  Dropout,
  Embedding,
  flatten,
  LayerNorm,
  Linear,
  Sequential,
} from "./layers.ts";
export {
  type JudgedQuery,
  LearnedRanking,
  type RankingOptions,
  type Searchable,
} from "./learned_ranking.ts";
export { type CurveOptions, learningCurve } from "./learning_curve.ts";
export { LogisticRegression, type LogisticRegressionOptions } from "./logistic_regression.ts";
export {
  accuracy,
  binaryCrossEntropy,
  crossEntropy,
  huberLoss,
  type Loss,
  meanAbsoluteError,
  meanSquaredError,
} from "./losses.ts";
export {
  checkGradient,
  defineOperation,
  type GradientCheckOptions,
  type OperationDefinition,
} from "./operation.ts";
export {
  AdamW,
  type AdamWOptions,
  clipGradients,
  cosineSchedule,
  type Optimizer,
  type Schedule,
  Sgd,
  type SgdOptions,
  stepSchedule,
} from "./optimizers.ts";
export { setSeed } from "./random.ts";
export { decodeSafetensors, encodeSafetensors, type Safetensors } from "./safetensors.ts";
export { Table, type TableOptions, type TableRecord } from "./table.ts";
export {
  type Prediction,
  TableModel,
  type TableModelOptions,
  type TrainingReport,
} from "./table_model.ts";
export { type NestedNumbers, noGrad, type ReduceOptions, scope, Tensor } from "./tensor.ts";

// Types that the signatures above name.
export { CodedError, type ErrorKind } from "../../_internal/coded_error.ts";
export type {
  Explanation,
  Hit,
  ScoringStatistics,
  SearchRequest,
  Sort,
  StoredDocument,
} from "../../servers/elasticsearch/request.ts";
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
} from "../../servers/elasticsearch/query.ts";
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
} from "../../servers/elasticsearch/facet.ts";
export type { FieldValue, QueryValue, SearchDocument } from "../../servers/elasticsearch/schema.ts";
export type {
  HighlightOptions,
  HighlightStyle,
} from "../../servers/elasticsearch/text/highlight_options.ts";
export type { JsonNumber } from "../../parser/json/value.ts";
