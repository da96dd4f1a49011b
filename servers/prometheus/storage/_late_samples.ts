/** Copies to a block the samples in `wal/` that Prometheus or `promtool` would not read there. */
import { Samples } from "../../series/internal.ts";
import { type Folder, LATE_HINT } from "./_folder.ts";
import type { Head } from "./_head.ts";
import { type Readable, samplesOf } from "./_maintenance.ts";
import type { Interval } from "./sample_edits.ts";
import { View } from "./view.ts";

/** Copying a larger head, only for the sake of `promtool`, would hold up a shutdown. */
const MAX_COPIED_SERIES = 10_000;

/**
 * Prometheus skips late samples, and those for a time that was deleted before. `promtool tsdb dump`
 * also skips the samples of all series up to the end of the last block.
 */
export async function saveLateSamples(head: Head, folder: Folder): Promise<void> {
  const late = [...head.series.values()].filter(({ hasLateSamples }) => hasLateSamples);
  const copiesAll = head.series.size <= MAX_COPIED_SERIES;
  const ends = late.map(({ maxMs }) => maxMs)
    .concat(copiesAll ? folder.raw.map(({ interval }) => interval[1]) : []);
  const interval: Interval = [head.minMs, ends.reduce((a, b) => Math.max(a, b), -Infinity)];
  if (interval[0] > interval[1]) return;

  const view = new View({ head, blocks: copiesAll ? folder.raw : [], ignoresHeap: true });
  const inBlocks = new Samples();
  const copies = (await view.find([], interval))
    .filter(({ inHead }) => inHead !== undefined && (copiesAll || inHead.hasLateSamples))
    .map((series): Readable => ({
      labels: series.labels,
      read(into) {
        inBlocks.clear();
        series.readBlocks(inBlocks, interval);
        series.read(into, interval);
        // An earlier run has copied them all.
        if (into.length === inBlocks.length) into.clear();
      },
    }));

  const compaction = { level: 1, hints: [LATE_HINT] };
  await folder.write("", { series: samplesOf(copies, interval), compaction });
  for (const series of late) series.hasLateSamples = false;
}
