/** How downsampled blocks relate to the blocks of samples from which they were made. */
import { type Block, overlaps } from "./_block.ts";
import type { Head } from "./_head.ts";

/** Marks a day that was downsampled after some of its samples had expired. */
export const PARTIAL_HINT = "partial-day";

export function isPartial({ meta }: Block): boolean {
  return meta.compaction.hints?.includes(PARTIAL_HINT) ?? false;
}

export function sourcesOf(blocks: readonly Block[]): string[] {
  return [...new Set(blocks.flatMap(({ meta, name }) => meta.compaction.sources ?? [name]))].sort();
}

/** Whether samples have come for a day since it was downsampled. */
export function isOutdated(downsampled: Block, raw: readonly Block[], head?: Head): boolean {
  const known = downsampled.meta.compaction.sources ?? [];
  return (head !== undefined && head.minMs <= downsampled.interval[1]) ||
    raw.some((block) =>
      overlaps(block.interval, downsampled.interval) &&
      !(block.meta.compaction.sources ?? [block.name]).some((source) => known.includes(source))
    );
}

/** Whether a downsampled block was made from samples of which some are gone. */
export function hasLostSources(downsampled: Block, raw: readonly Block[]): boolean {
  const left = new Set(sourcesOf(raw));
  return sourcesOf([downsampled]).some((source) => !left.has(source));
}
