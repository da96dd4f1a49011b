/** How the tags that `getOrLoad()` requests relate to those of the entry that it finds. */
import type { Found, LoadTerms } from "./shared_entries.ts";
import { NO_TOKEN } from "./tier.ts";

export type Tags = readonly string[] | undefined;

/** Bounds the tags of a key that is requested with ever new ones. */
const MAX_KEPT_TAGS = 32;

/** Returns the tags of the entry that a read has found. */
export function tagsOf({ stored }: Found<unknown>): Tags {
  return stored?.tags?.map(([tag]) => tag);
}

/** Stands for tags that cannot be computed. No entry has it. */
const UNMET_TAGS: readonly string[] = ["\0unmet"];

/** Computes the tags of a cached value. One that an earlier release has stored may not fit the function. */
export function computeCachedTags<V>(
  compute: (value: V) => readonly string[],
  value: V,
): readonly string[] {
  try {
    return compute(value);
  } catch {
    // The value is a miss, and the function's error shows if it fails for the loaded one too.
    return UNMET_TAGS;
  }
}

/** Returns the tags that a caller requires of the valid entry that a read has found. */
export function tagsFor<V>({ stored }: Found<V>, terms: LoadTerms<V>): Tags {
  const computed = terms.tagsOf && computeCachedTags(terms.tagsOf, stored!.value);
  return computed?.length ? [...terms.tags ?? [], ...computed] : terms.tags;
}

/** Whether a read has found no value, but the tags that overtaken loads have left for the next. */
export function hasLeftTags({ stored }: Found<unknown>): boolean {
  return stored?.tags?.[0]?.[1] === NO_TOKEN;
}

/** Whether a value with the `present` tags would outlive the invalidation of a `requested` one. */
export function lacksTags(present: Tags, requested: Tags): boolean {
  if (requested === undefined) return false;
  if (present === undefined) return true;
  if (present.length <= MAX_KEPT_TAGS) return requested.some((tag) => !present.includes(tag));

  const known = new Set(present);
  return requested.some((tag) => !known.has(tag));
}

/** Returns the tags for the replacement of an entry or a load. It keeps the old ones, or callers with different tags would replace it in turn. */
export function joinTags(old: Tags, tags: Tags): Tags {
  if (old === undefined) return tags;
  return [...new Set([...old.slice(-MAX_KEPT_TAGS), ...tags ?? []])];
}
