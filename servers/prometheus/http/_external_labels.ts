/** The series of this server as other servers see them: with its external labels. */
import {
  compareLabels,
  getLabel,
  type LabelList,
  Matcher,
  setLabel,
} from "../../series/internal.ts";
import type { Monitor } from "../monitor.ts";

export type ExternalLabels = readonly (readonly [name: string, value: string])[];

export function externalLabelsOf(monitor: Monitor | undefined): ExternalLabels {
  return Object.entries(monitor?.externalLabels ?? {});
}

/** Adds the external labels that a series does not have itself. */
export function withExternalLabels(labels: LabelList, external: ExternalLabels): LabelList {
  for (const [name, value] of external) {
    if (getLabel(labels, name) === "") labels = setLabel(labels, name, value);
  }
  return labels;
}

/** The matchers that the index can answer: not those on external labels, which it does not have. */
export function storedMatchers(matchers: readonly Matcher[], external: ExternalLabels): Matcher[] {
  const stored = matchers.filter(({ name }) => external.every(([other]) => other !== name));
  return stored.length > 0 ? stored : [new Matcher("__name__", "!=", "")];
}

export function byLabels(a: { labels: LabelList }, b: { labels: LabelList }): number {
  return compareLabels(a.labels, b.labels);
}
