/** The state of rules before a restart, read from the series that they have written. */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import {
  type LabelList,
  labelsKey,
  Matcher,
  METRIC_NAME,
  Samples,
  type SeriesSource,
  setLabel,
} from "../../series/internal.ts";
import { ALERT_STATE, ALERTS, FOR_STATE } from "./_alerting_rule.ts";
import type { RuleDefinition } from "./rule_file.ts";

/** A stale marker has no value. */
interface Latest {
  readonly labels: LabelList;
  readonly timeMs: number;
  readonly value: number | undefined;
}

async function latestSamples(
  source: SeriesSource,
  labels: RuleDefinition["labels"],
  minMs: number,
  maxMs: number,
): Promise<Latest[]> {
  using reader = source.reader();
  const matchers = labels.map(([name, value]) => new Matcher(name, "=", value));
  const samples = new Samples(), found: Latest[] = [];
  for (const series of await reader.select({ matchers, minMs, maxMs, warn() {} })) {
    samples.clear();
    series.read(samples);
    const last = samples.length - 1;
    if (last < 0) continue;
    const value = samples.isStale(last) ? undefined : samples.values[last];
    found.push({ labels: series.labels, timeMs: samples.times[last]!, value });
    await turnIfDue(1 + (last >> 6));
  }
  return found;
}

const FIRST_WINDOW_MS = 10 * 60_000;

/** The time of a recording rule's last result, if it has ever had one. It looks at recent times first. */
export async function lastRecordedMs(
  source: SeriesSource,
  { name, labels }: RuleDefinition,
  nowMs: number,
): Promise<number | undefined> {
  for (let windowMs = FIRST_WINDOW_MS; windowMs < 16 * Math.abs(nowMs); windowMs *= 16) {
    const own = [[METRIC_NAME, name] as const, ...labels];
    const found = await latestSamples(source, own, nowMs - windowMs, nowMs);
    if (found.length > 0) return found.reduce((max, it) => Math.max(max, it.timeMs), -Infinity);
  }
}

export interface RecordedAlert {
  readonly labels: LabelList;
  readonly activeAtMs: number;
  readonly isFiring: boolean;
  /** The time of its last sample. */
  readonly seenAtMs: number;
}

/** The alerts whose last sample in a period is not a stale marker. */
export async function recordedAlerts(
  source: SeriesSource,
  minMs: number,
  maxMs: number,
): Promise<RecordedAlert[]> {
  const bare = (labels: LabelList) => setLabel(setLabel(labels, METRIC_NAME, ""), ALERT_STATE, "");
  const selector = [[METRIC_NAME, ALERTS], [ALERT_STATE, "firing"]] as const;
  const firingMs = new Map<string, number>();
  for (const { labels, timeMs, value } of await latestSamples(source, selector, minMs, maxMs)) {
    if (value !== undefined) firingMs.set(labelsKey(bare(labels)), timeMs);
  }
  return (await latestSamples(source, [[METRIC_NAME, FOR_STATE]], minMs, maxMs))
    .filter(({ value }) => value !== undefined && value >= 0 && value * 1000 <= maxMs)
    .map(({ labels, timeMs, value }) => ({
      labels: setLabel(labels, METRIC_NAME, ""),
      activeAtMs: value! * 1000,
      isFiring: firingMs.get(labelsKey(bare(labels))) === timeMs,
      seenAtMs: timeMs,
    }));
}
