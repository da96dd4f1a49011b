/** The options and limits of an index. */
import type { FileSystem } from "../../_internal/disk/file_system.ts";
import type { Log } from "../../_internal/log.ts";
import type { Clock } from "../../_internal/time.ts";
import type { Field, Schema } from "./schema.ts";

/** The bounds of an index. Limits that also exist in Elasticsearch have the same defaults. */
export interface SearchLimits {
  /** The number of fields, objects and variants. @default {1000} */
  maxFields: number;
  /** The depth of objects in a document. @default {20} */
  maxDepth: number;
  /** The number of nested objects in a document. @default {10000} */
  maxNestedObjects: number;
  /** The size of a document's JSON. @default {104857600} */
  maxDocumentBytes: number;
  /** The number of clauses in a query, after expansion. @default {1024} */
  maxClauses: number;
  /** The depth of queries in queries, and of facets in facets. @default {30} */
  maxQueryDepth: number;
  /** The number of values in a `terms` query. @default {65536} */
  maxTerms: number;
  /** The length of a regular expression or a wildcard pattern. @default {1000} */
  maxPatternLength: number;
  /** The most that `offset` and `limit` may add up to. @default {10000} */
  maxResultWindow: number;
  /** The number of buckets in the facets of a search. @default {65536} */
  maxBuckets: number;
  /** The time after which a search fails, or ends if it has a `timeoutMs`. @default {30000} */
  searchTimeoutMs: number;
  /** The size of the cache for what is read from segments. @default {67108864} */
  cacheBytes: number;
  /**
   * The size of the documents that are collected before they become a segment.
   *
   * @default {8388608}
   */
  bufferBytes: number;
  /** The size of an index that has no folder. @default {536870912} */
  maxMemoryBytes: number;
}

/** The default limits of an index. */
export const DEFAULT_SEARCH_LIMITS: Readonly<SearchLimits> = {
  maxFields: 1_000,
  maxDepth: 20,
  maxNestedObjects: 10_000,
  maxDocumentBytes: 100 * 2 ** 20,
  maxClauses: 1_024,
  maxQueryDepth: 30,
  maxTerms: 65_536,
  maxPatternLength: 1_000,
  maxResultWindow: 10_000,
  maxBuckets: 65_536,
  searchTimeoutMs: 30_000,
  cacheBytes: 64 * 2 ** 20,
  bufferBytes: 8 * 2 ** 20,
  maxMemoryBytes: 512 * 2 ** 20,
};

/** Options of {@linkcode SearchIndex.open}. The schema's parts are added to those that the folder has. */
export interface SearchIndexOptions extends Schema {
  /**
   * The time for which searches may miss a write. Default 0: each search sees all earlier writes. With
   * `Infinity`, only `refresh()` shows them.
   */
  refreshIntervalMs?: number;
  /** False acknowledges writes without fsync: they survive the end of the process, but not a power cut. Default true. */
  sync?: boolean;
  /**
   * Chooses the definition of a field that the schema lacks, given its first value and the usual choice.
   * For a number, `digits` is its text in the document, such as `"10.0"`. If it throws, the document is refused.
   */
  dynamicField?: (path: string, value: unknown, usual: Field, digits?: string) => Field;
  /** Rebuild damaged segments from their stored documents, and drop what cannot be read. Default false. */
  repair?: boolean;
  /** Bounds on sizes, counts and times. */
  limits?: Partial<SearchLimits>;
  /** Receives entries about repairs, and about failures of background work. */
  log?: Log;
  /** A clock in place of the real one. */
  clock?: Clock;
  /** A file system in place of the real one. */
  fileSystem?: FileSystem;
}
