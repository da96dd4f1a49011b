import { compareText } from "../../../_internal/go_text.ts";
import { METRIC_NAME } from "../../series/internal.ts";
import type { Cardinality, Ranked } from "../stats.ts";
import type { Head } from "./_head.ts";

export function cardinalityOf(head: Head, limit: number): Cardinality {
  const top = (all: Ranked[]) =>
    all.sort((a, b) => b.value - a.value || compareText(a.name, b.name)).slice(0, limit);
  const seriesOf = (label: string) =>
    Array.from(head.values(label), (name) => ({ name, value: head.count(label, name) }));
  const names = [...head.names()];
  const perLabel = (count: (label: string) => number) =>
    top(names.map((name) => ({ name, value: count(name) })));
  return {
    labelPairs: names.reduce((sum, name) => sum + head.valueCount(name), 0),
    seriesCountByMetricName: top(seriesOf(METRIC_NAME)),
    labelValueCountByLabelName: perLabel((label) => head.valueCount(label)),
    memoryInBytesByLabelName: perLabel((label) =>
      seriesOf(label).reduce((sum, { name, value }) => sum + name.length * value, 0)
    ),
    seriesCountByLabelValuePair: top(
      names.flatMap((label) =>
        top(seriesOf(label)).map(({ name, value }) => ({ name: `${label}=${name}`, value }))
      ),
    ),
  };
}
