/** Figures about an index. */

/** Figures about one segment. */
export interface SegmentStats {
  /** The name, which is that of its file unless it is only in memory. */
  name: string;
  /** The number of documents. */
  documents: number;
  /** The number of deleted documents that still take room. */
  deleted: number;
  /** The size. */
  sizeBytes: number;
  /** Whether it has been written to a file. */
  isOnDisk: boolean;
  /** The size of the stored documents. */
  storedBytes: number;
  /** For each field, the number of its terms and the size of all that is indexed for it. */
  fields: Record<string, { terms: number; sizeBytes: number }>;
}

/** Figures about an index, with the writes that no refresh has shown yet. */
export interface SearchIndexStats {
  /** The number of documents. */
  documents: number;
  /** The number of deleted documents that still take room. */
  deleted: number;
  /** The size of the segments and the log. */
  sizeBytes: number;
  /** The size of what is cached. */
  cacheBytes: number;
  /** The number of merges since it was opened. */
  merges: number;
  /** The segments, oldest first. */
  segments: SegmentStats[];
  /** The reason why it takes no more writes, if its folder was deleted or replaced. */
  problem?: string;
}
