import { compareText, quote } from "../../_internal/go_text.ts";

/**
 * The labels of a series: name, value, name, value and so on, in the order of `compareText()` by
 * name. No value is empty, and all strings are well formed.
 */
export type LabelList = readonly string[];

export const METRIC_NAME = "__name__";
export const NO_LABELS: LabelList = [];

/** The value of a label. A missing one is empty. */
export function getLabel(labels: LabelList, name: string): string {
  for (let i = 0; i < labels.length; i += 2) if (labels[i] === name) return labels[i + 1]!;
  return "";
}

/** The labels with one added or replaced, or removed if the value is empty. */
export function setLabel(labels: LabelList, name: string, value: string): LabelList {
  let i = 0;
  while (i < labels.length && compareText(labels[i]!, name) < 0) i += 2;
  const removed = labels[i] === name ? 2 : 0;
  if (value === "") return labels.toSpliced(i, removed);
  return labels.toSpliced(i, removed, name.toWellFormed(), value.toWellFormed());
}

/** The labels whose names are among `names`, or else those whose names are not. */
export function filterLabels(
  labels: LabelList,
  names: readonly string[],
  keep: boolean,
): LabelList {
  const kept: string[] = [];
  for (let i = 0; i < labels.length; i += 2) {
    if (names.includes(labels[i]!) === keep) kept.push(labels[i]!, labels[i + 1]!);
  }
  return kept;
}

/** A string that is equal for equal labels alone: no label contains half of a surrogate pair. */
export function labelsKey(labels: LabelList): string {
  return labels.join("\ud800");
}

/** The order of series in blocks and in results. */
export function compareLabels(a: LabelList, b: LabelList): number {
  const length = Math.min(a.length, b.length);
  for (let i = 0; i < length; i++) if (a[i] !== b[i]) return compareText(a[i]!, b[i]!);
  return a.length - b.length;
}

/** Sorts the labels of an object, and leaves out the empty ones. It checks nothing. */
export function toLabelList(labels: Readonly<Record<string, string>>): LabelList {
  const list: string[] = [];
  for (const name of Object.keys(labels).sort(compareText)) {
    if (labels[name] !== "") list.push(name, labels[name]!);
  }
  return list;
}

/** The labels as an object, in which `__proto__` is a name like any other. */
export function toLabelObject(labels: LabelList): Record<string, string> {
  const entries: [string, string][] = [];
  for (let i = 0; i < labels.length; i += 2) entries.push([labels[i]!, labels[i + 1]!]);
  return Object.fromEntries(entries);
}

/** A label's name, in quotes if PromQL needs them. */
export function formatLabelName(name: string): string {
  return /^[a-zA-Z_]\w*$/.test(name) ? name : quote(name);
}

/** The labels as in Prometheus' messages: `{__name__="up", job="api"}`. */
export function formatLabels(labels: LabelList): string {
  const pairs: string[] = [];
  for (let i = 0; i < labels.length; i += 2) {
    pairs.push(`${formatLabelName(labels[i]!)}=${quote(labels[i + 1]!)}`);
  }
  return `{${pairs.join(", ")}}`;
}
