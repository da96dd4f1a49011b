/**
 * The life of alerts: pending, firing, resolved. It is recorded in `ALERTS` and `ALERTS_FOR_STATE`.
 *
 * A restart reads the state back from these series. For two scrape intervals and two evaluation
 * intervals, a restored alert is not resolved for lack of data.
 */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { printExponent } from "../../../_internal/float_text.ts";
import { formatDecimal } from "../../../_internal/go_text.ts";
import { type Notice, queryLink } from "../../alerts/internal.ts";
import {
  formatApiTime,
  getLabel,
  type LabelList,
  labelsKey,
  METRIC_NAME,
  type NativeHistogram,
  NO_LABELS,
  setLabel,
  toLabelList,
  toLabelObject,
} from "../../series/internal.ts";
import type { ActiveAlert, AlertingRuleStatus } from "../monitor_status.ts";
import { queryVector, type Round, Rule, type RuleContext } from "./_rule.ts";
import type { AlertDefinition, Templates } from "./rule_file.ts";

export const ALERTS = "ALERTS", FOR_STATE = "ALERTS_FOR_STATE";
export const ALERT_NAME = "alertname", ALERT_STATE = "alertstate";
/** Firing alerts are sent this often, and resolved ones for this long, in case a receiver has missed them. */
const RESEND_MS = 60_000, RESOLVED_TTL_MS = 15 * 60_000;

/** An alert as the database remembers it from before a restart. */
export interface SavedAlert {
  readonly labels: LabelList;
  readonly activeAtMs: number;
  readonly isFiring: boolean;
  /** Until then its absence means nothing, because the data of the first scrapes may be missing. */
  readonly graceEndMs: number;
}

interface Result {
  readonly labels: LabelList;
  annotations: LabelList;
  value: number;
}

interface Alert extends Result {
  state: "pending" | "firing" | "resolved";
  readonly activeAtMs: number;
  firedAtMs: number;
  resolvedAtMs?: number;
  sentAtMs?: number | undefined;
  keptSinceMs?: number | undefined;
  /** Set while a restored alert waits for the query to confirm it. */
  graceEndMs?: number | undefined;
}

export class AlertingRule extends Rule {
  readonly #alerts = new Map<string, Alert>();
  /** Saved alerts that may be another rule's, and only count if the query returns them. */
  readonly #candidates = new Map<string, SavedAlert>();

  get #settings(): AlertDefinition {
    return this.definition.alert!;
  }

  /** Whether an alert with these labels can be one of its own. */
  mayOwn(labels: LabelList): boolean {
    return getLabel(labels, ALERT_NAME) === this.definition.name &&
      this.#settings.labels.every(([name, { isConstant, source }]) =>
        !isConstant || name === ALERT_NAME || getLabel(labels, name) === source
      );
  }

  async restore(context: RuleContext, saved: SavedAlert, isOwner: boolean, nowMs: number) {
    const { labels, graceEndMs } = saved, key = labelsKey(labels);
    if (!isOwner) return void this.#candidates.set(key, saved);
    const { annotations: templates } = this.#settings;
    const annotations = await expand(templates, NO_LABELS, labels, NaN, context, nowMs);
    const alert = this.#begin(
      { labels, annotations, value: NaN },
      saved.activeAtMs,
      saved.isFiring,
    );
    this.#alerts.set(key, { ...alert, graceEndMs });
  }

  override async evaluate(context: RuleContext, { timeMs, dataMs, limit }: Round): Promise<void> {
    const results = await this.#query(context, timeMs, dataMs);
    if (limit > 0 && results.size > limit) {
      this.#alerts.clear();
      throw new Error(`exceeded limit of ${limit} with ${results.size} alerts`);
    }
    for (const [key, result] of results) {
      const alert = this.#alerts.get(key), saved = this.#candidates.get(key);
      if (alert && alert.state !== "resolved") {
        Object.assign(alert, result, { keptSinceMs: undefined, graceEndMs: undefined });
      } else {this.#alerts.set(
          key,
          this.#begin(result, saved?.activeAtMs ?? timeMs, saved?.isFiring),
        );}
    }
    for (const [key, { graceEndMs }] of this.#candidates) {
      if (results.has(key) || timeMs >= graceEndMs) this.#candidates.delete(key);
    }
    for (const [key, alert] of this.#alerts) {
      if (results.has(key)) this.#hold(alert, timeMs);
      else if (!this.#lapse(alert, timeMs)) this.#alerts.delete(key);
    }
    for (const { labels, state, activeAtMs } of this.active()) {
      const write = (name: string, labels: LabelList, value: number) =>
        this.writer.write(this.writer.series(setLabel(labels, METRIC_NAME, name)), dataMs, value);
      write(ALERTS, setLabel(labels, ALERT_STATE, state), 1);
      write(FOR_STATE, labels, Math.floor(activeAtMs / 1000));
    }
    this.endRound(dataMs);
  }

  active(): Readonly<Alert>[] {
    return [...this.#alerts.values()].filter(({ state }) => state !== "resolved");
  }

  /** Resolves all alerts, because the rule has been removed. */
  resolveAll(timeMs: number): void {
    for (const alert of this.#alerts.values()) if (alert.state === "firing") resolve(alert, timeMs);
  }

  /** Returns the alerts that are due to be sent, and counts them as sent. */
  takeNotices(context: RuleContext, timeMs: number, intervalMs: number): Notice[] {
    const notices: Notice[] = [];
    const link = context.externalUrl && queryLink(this.definition.printedQuery, "table");
    for (const alert of this.#alerts.values()) {
      if (alert.state === "pending" || alert.graceEndMs !== undefined) continue;
      if (alert.sentAtMs !== undefined && timeMs - alert.sentAtMs < RESEND_MS) continue;
      alert.sentAtMs = timeMs;
      notices.push({
        labels: alert.labels,
        annotations: alert.annotations,
        isResolved: alert.state === "resolved",
        startMs: alert.firedAtMs,
        endMs: alert.resolvedAtMs ?? timeMs + 4 * Math.max(intervalMs, RESEND_MS),
        generatorUrl: context.externalUrl + link,
      });
    }
    return notices;
  }

  status(excludesAlerts = false): AlertingRuleStatus {
    const { forMs, keepFiringMs, annotations } = this.#settings, active = this.active();
    const isFiring = active.some(({ state }) => state === "firing");
    return {
      ...this.commonStatus(),
      type: "alerting",
      state: isFiring ? "firing" : active.length > 0 ? "pending" : "inactive",
      duration: forMs / 1000,
      keepFiringFor: keepFiringMs / 1000,
      annotations: Object.fromEntries(annotations.map(([name, { source }]) => [name, source])),
      alerts: excludesAlerts ? [] : active.map(statusOf),
    };
  }

  async #query(context: RuleContext, timeMs: number, dataMs: number) {
    const { name, query } = this.definition, settings = this.#settings;
    const results = new Map<string, Result>();
    for (const { labels: object, value } of await queryVector(context, query, dataMs)) {
      const given = toLabelList(object), base = setLabel(given, METRIC_NAME, "");
      const expanded = await expand(settings.labels, base, given, value, context, timeMs);
      const labels = setLabel(expanded, ALERT_NAME, name), key = labelsKey(labels);
      if (results.has(key)) {
        throw new Error(
          "vector contains metrics with the same labelset after applying alert labels",
        );
      }
      results.set(key, {
        labels,
        annotations: await expand(settings.annotations, NO_LABELS, given, value, context, timeMs),
        value: typeof value === "number" ? value : 0,
      });
      await turnIfDue(8);
    }
    context.signal?.throwIfAborted();
    return results;
  }

  #begin(result: Result, activeAtMs: number, isFiring = false): Alert {
    const firedAtMs = activeAtMs + this.#settings.forMs;
    return { ...result, state: isFiring ? "firing" : "pending", activeAtMs, firedAtMs };
  }

  /** Moves an alert on whose condition holds. A reload can have made `for` longer. */
  #hold(alert: Alert, timeMs: number): void {
    const state = timeMs - alert.activeAtMs >= this.#settings.forMs ? "firing" : "pending";
    if (state !== alert.state) {
      Object.assign(alert, { state, firedAtMs: timeMs, sentAtMs: undefined });
    }
  }

  /** Moves an alert on whose condition does not hold, and tells whether to keep it. */
  #lapse(alert: Alert, timeMs: number): boolean {
    if (timeMs < (alert.graceEndMs ?? -Infinity)) return true;
    alert.graceEndMs = undefined;
    if (alert.state === "pending") return false;
    if (alert.state === "resolved") return timeMs - alert.resolvedAtMs! <= RESOLVED_TTL_MS;
    alert.keptSinceMs ??= timeMs;
    if (timeMs - alert.keptSinceMs >= this.#settings.keepFiringMs) resolve(alert, timeMs);
    return true;
  }
}

function resolve(alert: Alert, resolvedAtMs: number): void {
  const changes = { state: "resolved", resolvedAtMs, sentAtMs: undefined, graceEndMs: undefined };
  Object.assign(alert, changes);
}

/** Adds the expanded templates to `base`. */
async function expand(
  templates: Templates,
  base: LabelList,
  labels: LabelList,
  value: number | NativeHistogram,
  context: RuleContext,
  timeMs: number,
): Promise<LabelList> {
  const onFailure = () => context.store.failures.counts.template_text_expansion_failures_total++;
  const query = (text: string) => queryVector(context, text, timeMs);
  const world = { ...context, timeMs, query, onFailure };
  for (const [name, template] of templates) {
    base = setLabel(base, name, await template.expand(labels, value, world));
  }
  return base;
}

function statusOf({ labels, annotations, state, activeAtMs, keptSinceMs, value }: Alert) {
  return {
    labels: toLabelObject(labels),
    annotations: toLabelObject(annotations),
    state: state as ActiveAlert["state"],
    activeAt: formatApiTime(activeAtMs),
    ...keptSinceMs !== undefined && { keepFiringSince: formatApiTime(keptSinceMs) },
    value: Number.isFinite(value) ? printExponent(value) : formatDecimal(value),
  } satisfies ActiveAlert;
}
