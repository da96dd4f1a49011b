/** How the tags that `getOrLoad()` requests relate to those of the entry that it finds. */
import type { Found } from "./shared_entries.ts";

/** Bounds the tags of a key that is requested with ever new ones. */
const MAX_KEPT_TAGS = 32;

/** Whether a valid entry would outlive the invalidation of one of the tags. */
export function lacksTags(
  { stored, freshMs }: Found<unknown>,
  tags: readonly string[] | undefined,
): boolean {
  if (tags === undefined || freshMs === -Infinity) return false;

  const present = new Set(stored!.tags?.map(([tag]) => tag));
  return tags.some((tag) => !present.has(tag));
}

/** Returns the tags for an entry's replacement. It keeps the old ones, or callers with different tags would replace it in turn. */
export function joinTags({ stored }: Found<unknown>, tags: readonly string[]): string[] {
  const kept = stored!.tags?.slice(-MAX_KEPT_TAGS).map(([tag]) => tag) ?? [];
  return [...new Set([...kept, ...tags])];
}
