/** Made-up alerts on which templates are tried, so that a fault shows before an alert fires. */
import { messageOf } from "../../_internal/message_of.ts";
import { TemplateError } from "../../parser/go_template/internal.ts";
import { type LabelList, toLabelList } from "../series/internal.ts";
import type { Render } from "./_message_template.ts";
import type { Notice } from "./notice.ts";

/** A template that fails for a sample. */
export interface TemplateFault {
  readonly place: string;
  readonly reason: string;
  /** False if it fails for the sample's values, such as a label that is missing, and so may work for a real alert. */
  readonly isCertain: boolean;
}

export const SAMPLE_LABELS: LabelList = toLabelList({
  alertname: "Sample",
  instance: "host.example:9100",
  job: "node",
  severity: "critical",
});
export const SAMPLE_WORLD = {
  timeMs: Date.UTC(2026, 0, 31, 12),
  externalUrl: "http://alerts.example",
};

const AGE_MS = 600_000;

export function faultOf(place: string, error: unknown): TemplateFault {
  const isCertain = !(error instanceof TemplateError && error.code === "bad_data");
  return { place, reason: messageOf(error), isCertain };
}

function sampleNotice(isResolved: boolean): Notice {
  const { timeMs, externalUrl } = SAMPLE_WORLD;
  return {
    labels: SAMPLE_LABELS,
    annotations: toLabelList({ summary: "A sample", description: "A sample of an alert." }),
    isResolved,
    startMs: timeMs - AGE_MS,
    endMs: timeMs,
    generatorUrl: `${externalUrl}/graph`,
  };
}

/** Renders a template of a notification for an alert that fires, and for its resolution if that is sent. */
export function tryRender(place: string, render: Render, sendsResolved: boolean): TemplateFault[] {
  const group = { key: "{}:{}", labels: SAMPLE_LABELS.slice(0, 2), receiver: "sample" };
  const faults = (sendsResolved ? [false, true] : [false]).flatMap((isResolved) => {
    try {
      render({ ...SAMPLE_WORLD, notices: [sampleNotice(isResolved)], group }, true);
      return [];
    } catch (error) {
      return [faultOf(place, error)];
    }
  });
  return faults.sort((one, other) => Number(other.isCertain) - Number(one.isCertain)).slice(0, 1);
}
