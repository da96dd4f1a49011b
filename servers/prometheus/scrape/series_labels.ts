/** From the labels that a target exposes to those that are stored. */
import { Buffer } from "node:buffer";
import { formatGeneral, parseFloat64 } from "../../../_internal/go_text.ts";
import { getLabel, type LabelList, METRIC_NAME, setLabel } from "../../series/internal.ts";
import type { Job } from "./job.ts";

/** A bucket's bound or a quantile as Prometheus 3 stores it, whichever way a client writes it: `1.0`. */
export function formatBound(value: number): string {
  return formatGeneral(value + 0).replace(/^-?\d+$/, "$&.0");
}

/** @param type The type of the family that the sample follows. */
export function withCanonicalBound(labels: LabelList, type: string): LabelList {
  if (type !== "histogram" && type !== "summary") return labels;
  const name = type === "summary" ? "quantile" : "le", bound = parseFloat64(getLabel(labels, name));
  return bound === undefined ? labels : setLabel(labels, name, formatBound(bound));
}

/** Unless the exposed labels are honoured, one that clashes gets the prefix `exported_`. */
export function withTargetLabels(
  exposed: LabelList,
  target: LabelList,
  honorsExposed: boolean,
): LabelList {
  let labels = exposed;
  const clashes: string[] = [];
  for (let i = 0; i < target.length; i += 2) {
    const name = target[i]!, clash = getLabel(exposed, name) !== "";
    if (clash && honorsExposed) continue;
    if (clash) clashes.push(name);
    labels = setLabel(labels, name, target[i + 1]!);
  }
  for (const name of clashes.sort((a, b) => a.length - b.length)) {
    let free = `exported_${name}`;
    while (getLabel(labels, free) !== "") free = `exported_${free}`;
    labels = setLabel(labels, free, getLabel(exposed, name));
  }
  return labels;
}

/** @throws {Error} If the labels lack a name or exceed a limit of the job. */
export function checkSeries(labels: LabelList, job: Job): void {
  const metric = getLabel(labels, METRIC_NAME), count = labels.length / 2;
  if (metric === "") throw new Error(`missing metric name (${METRIC_NAME} label)`);
  const exceeded = (key: string, detail: string, limit: number) =>
    new Error(`${key} exceeded (metric: ${metric.slice(0, 50)}, ${detail}, limit: ${limit})`);
  if (count > job.maxLabels) {
    throw exceeded("label_limit", `number of labels: ${count}`, job.maxLabels);
  }
  labels.forEach((text, i) => {
    const [part, limit] = i % 2 === 0 ? ["name", job.maxNameBytes] : ["value", job.maxValueBytes];
    if (limit === Infinity || Buffer.byteLength(text) <= limit) return;
    const detail = `label name: ${labels[i & ~1]!.slice(0, 50)}, length: ${
      Buffer.byteLength(text)
    }`;
    throw exceeded(`label_${part}_length_limit`, detail, limit);
  });
}
