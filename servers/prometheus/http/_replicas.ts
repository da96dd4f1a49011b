/** Merges the series that several servers have found for one selector. */
import {
  compareLabels,
  filterLabels,
  type LabelList,
  Samples,
  type SelectedSeries,
} from "../../series/internal.ts";
import { copySample, mergeRuns } from "../storage/sample_edits.ts";
import { byLabels } from "./_external_labels.ts";

/** A sample of another replica fills a gap if it is this part of the usual interval from both ends. */
const GAP_SHARE = 0.6;

/** Splits a sorted list into the runs with equal labels. */
function runsOf<Item extends { labels: LabelList }>(items: readonly Item[]): Item[][] {
  const runs: Item[][] = [];
  for (const item of items) {
    const run = runs.at(-1);
    if (run && compareLabels(run[0]!.labels, item.labels) === 0) run.push(item);
    else runs.push([item]);
  }
  return runs;
}

function medianIntervalMs({ times, length }: Samples): number {
  if (length < 2) return Infinity;
  return times.slice(1, length).map((timeMs, i) => timeMs - times[i]!).sort()[length - 2 >> 1]!;
}

/** Adds the samples of `other` that are further than `distanceMs` from all that `into` has. */
function fill(into: Samples, other: Samples, distanceMs: number): void {
  const { length } = into;
  for (let i = 0, next = 0; i < other.length; i++) {
    const timeMs = other.times[i]!;
    while (next < length && into.times[next]! < timeMs - distanceMs) next++;
    if (next === length || into.times[next]! > timeMs + distanceMs) copySample(other, i, into);
  }
  mergeRuns(into, length);
}

function combine(
  labels: LabelList,
  [first, ...others]: readonly SelectedSeries[],
  areReplicas: boolean,
): SelectedSeries {
  return {
    labels,
    read(into) {
      first!.read(into);
      for (const series of others) {
        const other = new Samples();
        series.read(other);
        const intervalMs = areReplicas
          ? Math.min(medianIntervalMs(into), medianIntervalMs(other))
          : 0;
        fill(into, other, intervalMs === Infinity ? 0 : GAP_SHARE * intervalMs);
      }
    },
  };
}

/**
 * Series with equal labels are copies or parts of one, and give all their samples; at one time the
 * first server's counts. Series that differ in a replica label have measured the same thing at
 * different moments. Taking all their samples would double sums and counts over time, so the first
 * replica is read, and the others only fill its gaps.
 */
export function mergeSeries(
  series: readonly SelectedSeries[],
  replicaLabels: readonly string[],
): SelectedSeries[] {
  const distinct = runsOf(series.toSorted(byLabels))
    .map((run) => combine(filterLabels(run[0]!.labels, replicaLabels, false), run, false));
  if (replicaLabels.length === 0) return distinct;
  return runsOf(distinct.sort(byLabels)).map((run) => combine(run[0]!.labels, run, true));
}
