/** The options and listings of static files, for the code that names them without reading one. */

/**
 * Options of {@linkcode serveFile}.
 *
 * @category Files and uploads
 */
export interface ServeFileOptions {
  /**
   * How entity tags are made. `"auto"` takes size and modification time, weak while the file is
   * younger than two seconds (it may change again within one tick of the clock), strong after.
   * `"weak"` does the same, but is always weak. `"strong"` hashes the content (SHA-256, the last
   * 1,000 results are kept). `false` sends none.
   *
   * @default {"auto"}
   */
  etag?: "auto" | "strong" | "weak" | false;
  /**
   * A Cache-Control value, or a rule that picks one; `false` sends none.
   *
   * @default {defaultCacheRule}
   */
  cacheControl?: string | CacheRule | false;
  /**
   * Sends `name.br` or `name.gz` from the same folder if the client accepts that encoding and the
   * variant is not older than the file.
   *
   * @default {false}
   */
  precompressed?: boolean;
  /**
   * Content types by extension (`".ts"`), before the built-in ones.
   *
   * @default {none}
   */
  contentTypes?: Readonly<Record<string, string>>;
  /**
   * Headers added to every 200, 206 and 304 response. They override the computed ones.
   *
   * @default {none}
   */
  headers?: Readonly<Record<string, string>>;
  /**
   * A request for more ranges than this gets the whole file.
   *
   * @default {16}
   */
  maxRanges?: number;
  /**
   * The most bytes of a file that each response holds in memory.
   *
   * @default {262144}
   */
  chunkBytes?: number;
}

/**
 * One row of a listing.
 *
 * @category Files and uploads
 */
export interface ListingEntry {
  /** The name, as it is on disk. */
  name: string;
  /** Whether it is a directory; else it is a regular file. */
  isDirectory: boolean;
  /** Length in bytes; meaningless for directories. */
  sizeBytes: number;
  /** Last modification in epoch milliseconds, if the file system records it. */
  mtimeMs: number | undefined;
}

/**
 * The contents of a directory, for a page that shows it.
 *
 * @category Files and uploads
 */
export interface Listing {
  /** The decoded names from the root to the directory; empty for the root. */
  segments: readonly string[];
  /** Directories first, each sorted by name. */
  entries: readonly ListingEntry[];
  /** Whether there are more entries than `maxListingEntries`. */
  truncated: boolean;
}

/**
 * The file that a Cache-Control rule decides about.
 *
 * @category Files and uploads
 */
export interface CacheRuleFile {
  /** Path on disk, as it was asked for: of a symbolic link, not of its target. */
  path: string;
  /** Last segment of the path. */
  name: string;
  /** Length in bytes. */
  sizeBytes: number;
}

/**
 * Picks the Cache-Control value of a file; undefined sends no such header.
 *
 * @category Files and uploads
 */
export type CacheRule = (file: CacheRuleFile) => string | undefined;
