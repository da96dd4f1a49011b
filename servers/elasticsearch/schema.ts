/** The description of an index's fields. */
import type { JsonNumber } from "../../parser/json/value.ts";
import type { AnalysisSettings } from "./analysis/settings.ts";

/** A document: any JSON object. Each field may hold one value or an array of them. */
export type SearchDocument = Record<string, unknown>;

/**
 * A single value of a field. A date is a string or epoch milliseconds. Results show a `long` beyond
 * 2^53 as a string of its digits.
 */
export type FieldValue = string | number | boolean;

/** A value in a request. An integer beyond 2^53 keeps its digits as a string, a bigint or a `JsonNumber`. */
export type QueryValue = FieldValue | bigint | JsonNumber;

/**
 * The type of a field. `text` is split into words, and `keyword` is matched whole. A `long` holds
 * 64-bit integers. The objects of a `nested` array are matched one by one, where `object` mixes their values.
 * An `alias` is another name of a field. A `range` holds `{ gte, lt }` and the like. Only the HTTP API
 * searches `geo_point`, `completion`, `features` and `vector`, which are Elasticsearch's.
 */
export type FieldType =
  | "text"
  | "keyword"
  | "long"
  | "integer"
  | "short"
  | "byte"
  | "double"
  | "float"
  | "date"
  | "boolean"
  | "ip"
  | "alias"
  | "range"
  | "geo_point"
  | "completion"
  | "features"
  | "vector"
  | "object"
  | "nested";

/** The treatment of a field that the schema lacks: add it, store it unindexed, or refuse the document. */
export type Dynamic = boolean | "strict";

/** The way in which matches in a field are scored. */
export type Similarity = "bm25" | "tfidf" | "constant" | { k1: number; b: number };

/** The definition of a field. */
export interface Field {
  /** The type. */
  type: FieldType;
  /** For `text`: the analyzer. Default: the one named `default`, or else `standard`. */
  analyzer?: string;
  /** For `text`: the analyzer of queries. Default: `analyzer`. */
  searchAnalyzer?: string;
  /** The analyzer of a `text` field for phrases, for example one that keeps stop words. Default: `searchAnalyzer`. */
  phraseAnalyzer?: string;
  /** For `keyword`: the normalizer of values and queries, such as `lowercase`. */
  normalizer?: string;
  /** For `text` and `keyword`. Default `"bm25"`, with `k1` 1.2 and `b` 0.75. */
  similarity?: Similarity;
  /** For `text`: false leaves out the positions that phrases need. Default true. */
  positions?: boolean;
  /** For `text`: store where each word stands, so that highlighting need not analyze long texts. Default false. */
  offsets?: boolean;
  /** For `text`: false makes scores ignore the text's length. Default true. */
  norms?: boolean;
  /** For `text`: allow sorting and facets by its terms, which are then gathered in memory. Default false. */
  column?: boolean;
  /** For `text`: the number of positions between the values of an array. Default 100. */
  positionGap?: number;
  /** For `keyword`: longer values are stored but not indexed. */
  ignoreAbove?: number;
  /** For `date`: the accepted formats, as Elasticsearch writes them. Default: ISO 8601 or epoch milliseconds. */
  format?: string;
  /** The value that is indexed in place of `null`. */
  nullValue?: FieldValue;
  /** For `long`: take 0 to 2^64 - 1, in place of -2^63 to 2^63 - 1. Default false. */
  unsigned?: boolean;
  /** For `double`: index each value as the nearest multiple of 1 / `scalingFactor`. */
  scalingFactor?: number;
  /** For `float`: round each value to 16 bits. Default false. */
  half?: boolean;
  /** For `alias`: the full name of the field that it stands for. */
  path?: string;
  /** For `range`: the type of its bounds. */
  of?: "integer" | "long" | "float" | "double" | "date" | "ip";
  /** For `date`: compare with nanoseconds in `term` and `range` queries. Dates are then from 1970 to 2262. Default false. */
  nanos?: boolean;
  /** For `text`: also index up to this many words in a row, as `field._2gram` and so on, and their starts as `field._index_prefix`. */
  shingles?: number;
  /** For `keyword`: the names of children by that of their parent. A child's value is `{ name, parent }`, with its parent's id. */
  relations?: Record<string, string[]>;
  /** For `completion`: the settings that the server takes from a mapping. */
  completion?: unknown;
  /** For `vector`: the number of its components. Default: that of the first vector. */
  dimensions?: number;
  /** For `vector`: the measure by which the nearest ones are found. `dot_product` takes only unit vectors. */
  space?: "l2" | "l1" | "linf" | "cosine" | "dot_product" | "inner_product";
  /** For `vector`: take only integers from -128 to 127. Default false. */
  bytes?: boolean;
  /** Leave out a value that does not fit, instead of refusing the document. Default false. */
  ignoreMalformed?: boolean;
  /** For numbers: false refuses `"5"`, and fractions in integer fields. Default true. */
  coerce?: boolean;
  /** Other fields that also receive this field's values. */
  copyTo?: string[];
  /** For `nested`: the enclosing document or nested object also receives its values. Default false. */
  includeInParent?: boolean;
  /** For `nested`: the document also receives its values. Default false. */
  includeInRoot?: boolean;
  /** False stores the field's contents without making them searchable. Default true. */
  enabled?: boolean;
  /** Further ways to index the same values; each is addressed as `field.name`. */
  variants?: Fields;
  /** For `object` and `nested`: the fields inside. */
  fields?: Fields;
  /** For `object` and `nested`. Default: that of the enclosing object. */
  dynamic?: Dynamic;
  /** Any JSON of your own, which is kept with the field. */
  meta?: unknown;
}

/** Fields by name. A type's name stands for a field without options. */
export type Fields = Record<string, Field | FieldType>;

/** The fields and analyzers of an index. */
export interface Schema {
  /** The fields. */
  fields?: Fields;
  /**
   * Default true: a new string becomes `text` with the variant `keyword`, or a `date` if it is one in
   * ISO 8601; a new number becomes `double`, or `long` if it is an integer that needs up to 64 bits.
   */
  dynamic?: Dynamic;
  /** Analyzers and normalizers of your own. */
  analysis?: AnalysisSettings;
  /** Any JSON of your own, which is kept with the index. */
  meta?: unknown;
}
