/** Alerts for a webhook, as an Alertmanager would send them: version 4 of its format. */
import { Buffer } from "node:buffer";
import {
  formatApiTime,
  getLabel,
  type LabelList,
  labelsKey,
  toLabelObject,
} from "../series/internal.ts";

/** An alert that fires or has been resolved. */
export interface Notice {
  readonly labels: LabelList;
  readonly annotations: LabelList;
  readonly isResolved: boolean;
  readonly startMs: number;
  /** For a firing alert, the time at which a receiver may resolve it unless it is sent again. */
  readonly endMs: number;
  readonly generatorUrl: string;
  /** The time that its sender may take to repeat it after a restart. */
  readonly graceMs?: number;
  /** Whether a rule of this server has sent it. */
  readonly isOfRule?: boolean;
  /** Whether it is known only from before a restart, and has outlived its `endMs` by that grace. */
  readonly isStale?: boolean;
}

/** The alerts of one notification. */
export interface Message {
  readonly notices: readonly Notice[];
  readonly timeMs: number;
  readonly externalUrl: string;
  readonly group?: { readonly key: string; readonly labels: LabelList; readonly receiver: string };
}

/** Prometheus' fingerprint of labels: FNV-1a with 64 bits, and 255 after each string. */
export function fingerprintOf(labels: LabelList): string {
  let hash = 0xcbf2_9ce4_8422_2325n;
  for (const byte of labels.flatMap((text) => [...Buffer.from(text), 255])) {
    hash = BigInt.asUintN(64, (hash ^ BigInt(byte)) * 0x100_0000_01b3n);
  }
  return hash.toString(16).padStart(16, "0");
}

function commonOf(lists: readonly LabelList[]): Record<string, string> {
  const isShared = (_: string, i: number, first: LabelList) =>
    lists.every((list) => getLabel(list, first[i & ~1]!) === first[i | 1]);
  return toLabelObject(lists[0]!.filter(isShared));
}

/** An alert as an Alertmanager takes it. */
export function alertBody(notice: Notice) {
  return {
    labels: toLabelObject(notice.labels),
    annotations: toLabelObject(notice.annotations),
    startsAt: formatApiTime(notice.startMs),
    endsAt: formatApiTime(notice.endMs),
    ...notice.generatorUrl && { generatorURL: notice.generatorUrl },
  };
}

export function webhookBody({ notices, group, externalUrl }: Message) {
  return {
    version: "4",
    receiver: group?.receiver ?? "webhook",
    status: notices.every(({ isResolved }) => isResolved) ? "resolved" : "firing",
    alerts: notices.map((notice) => ({
      status: notice.isResolved ? "resolved" : "firing",
      ...alertBody(notice),
      endsAt: formatApiTime(notice.isResolved ? notice.endMs : undefined),
      generatorURL: notice.generatorUrl,
      fingerprint: fingerprintOf(notice.labels),
    })),
    groupKey: group?.key ?? "{}:{}",
    groupLabels: toLabelObject(group?.labels ?? []),
    commonLabels: commonOf(notices.map(({ labels }) => labels)),
    commonAnnotations: commonOf(notices.map(({ annotations }) => annotations)),
    externalURL: externalUrl,
    truncatedAlerts: 0,
  };
}

/** Longer than the time between two notices of an alert in any usual group. */
const FORGET_AFTER_MS = 3_600_000;

/** The last state of an alert that a webhook was told. */
export interface Repetition {
  readonly isResolved: boolean;
  readonly sentMs: number;
  readonly untilMs: number;
}

/** Rules repeat their alerts every minute. A webhook gets only the changes, and rare reminders. */
export class Repetitions {
  /** In the order in which they were last seen. */
  readonly #known = new Map<string, Repetition>();

  /** Goes on from before a restart. The time without rules does not count toward forgetting. */
  constructor(saved: readonly [string, Repetition][] = [], nowMs = 0) {
    for (const [key, one] of saved) {
      this.#known.set(key, { ...one, untilMs: Math.max(one.untilMs, nowMs + FORGET_AFTER_MS) });
    }
  }

  entries(): [string, Repetition][] {
    return [...this.#known];
  }

  filter(notices: readonly Notice[], nowMs: number, repeatMs: number): Notice[] {
    for (const [key, { untilMs }] of this.#known) {
      if (untilMs > nowMs) break;
      this.#known.delete(key);
    }
    return notices.filter(({ labels, isResolved, endMs }) => {
      const key = labelsKey(labels), last = this.#known.get(key);
      const isNews = last?.isResolved !== isResolved ||
        (!isResolved && nowMs - last.sentMs >= repeatMs);
      const untilMs = Math.max(endMs, nowMs + FORGET_AFTER_MS);
      this.#known.delete(key);
      this.#known.set(key, { isResolved, sentMs: isNews ? nowMs : last.sentMs, untilMs });
      return isNews;
    });
  }
}
