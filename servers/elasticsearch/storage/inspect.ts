/** Figures about a store, and the search for damage in it. */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { SearchError } from "../errors.ts";
import type { SearchIndexStats, SegmentStats } from "../stats.ts";
import type { LiveSegment } from "./live_segment.ts";
import type { Store } from "./store.ts";

function segmentStats({ segment, documents, deletedRoots }: LiveSegment): SegmentStats {
  return {
    name: segment.file.name,
    documents,
    deleted: deletedRoots,
    sizeBytes: segment.file.sizeBytes,
    isOnDisk: segment.isOnDisk,
    storedBytes: segment.storedBytes,
    fields: Object.fromEntries(
      Array.from(segment.fields, ([name, { terms, sizeBytes }]) => [name, { terms, sizeBytes }]),
    ),
  };
}

export function statsOf(store: Store): SearchIndexStats {
  const segments = store.segments.map(segmentStats);
  const sum = (part: "documents" | "deleted" | "sizeBytes"): number =>
    segments.reduce((total, segment) => total + segment[part], 0);
  const problem = store.options.folder?.problem();
  return {
    documents: sum("documents") + store.buffer.documents,
    deleted: sum("deleted"),
    sizeBytes: sum("sizeBytes") + (store.log?.sizeBytes ?? store.buffer.records.length),
    cacheBytes: store.cache.sizeBytes,
    merges: store.merger.completed,
    segments,
    ...problem !== undefined && { problem },
  };
}

export async function findDamage(segments: readonly LiveSegment[]): Promise<string[]> {
  const messages: string[] = [];
  for (const { segment } of segments) {
    try {
      for (const _ of segment.file.verify()) await turnIfDue(64);
    } catch (error) {
      if (!(error instanceof SearchError)) throw error;
      messages.push(error.message);
    }
  }
  return messages;
}
