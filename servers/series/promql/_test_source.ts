/** A source of series in arrays, for the tests of queries. */
import type { NativeHistogram } from "../histogram.ts";
import { isReset } from "../histogram_math.ts";
import { compareLabels, type LabelList, labelsKey } from "../labels.ts";
import { matchesAll } from "../matcher.ts";
import type { Samples } from "../samples.ts";
import type { Selection, SeriesReader, SeriesSource } from "../source.ts";
import type { NotedValue } from "./series_notation.ts";

/** Storage keeps a hint only for gauges. A counter that continues its chunk was not reset. */
function asStored(previous: NotedValue, histogram: NativeHistogram): NativeHistogram {
  if (histogram.resetHint === "gauge") return histogram;
  const continues = typeof previous === "object" && previous.resetHint !== "gauge" &&
    previous.schema === histogram.schema && histogram.resetHint !== "reset" &&
    !isReset(previous, { ...histogram, resetHint: "unknown" });
  return { ...histogram, resetHint: continues ? "not_reset" : "unknown" };
}

export class ArraySource implements SeriesSource {
  readonly #series = new Map<string, { labels: LabelList; samples: Map<number, NotedValue> }>();

  append(labels: LabelList, timeMs: number, value: NotedValue): void {
    const key = labelsKey(labels);
    if (!this.#series.has(key)) this.#series.set(key, { labels, samples: new Map() });
    const { samples } = this.#series.get(key)!;
    samples.set(
      timeMs,
      typeof value === "object" ? asStored([...samples.values()].at(-1), value) : value,
    );
  }

  reader(): SeriesReader {
    const select = ({ matchers, minMs, maxMs }: Selection) =>
      [...this.#series.values()].filter(({ labels }) => matchesAll(matchers, labels))
        .sort((a, b) => compareLabels(a.labels, b.labels))
        .map(({ labels, samples }) => ({
          labels,
          read(into: Samples) {
            for (const [timeMs, value] of [...samples].sort((a, b) => a[0] - b[0])) {
              if (timeMs < minMs || timeMs > maxMs || value === undefined) continue;
              if (value === "stale") into.pushStale(timeMs);
              else into.push(timeMs, value);
            }
          },
        }));
    return { select, [Symbol.dispose]() {} };
  }
}
