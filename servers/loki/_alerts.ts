/** Evaluates alert rules, and hands their alerts to the notifier. */
import { loadSettings, readText, Settings, toTree } from "../common/yaml/settings.ts";
import { messageOf } from "../../_internal/message_of.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import type { Timer } from "../../_internal/time.ts";
import { parseHttpUrl } from "../../web/api/internal.ts";
import { destinationOf, loadRouting, type Notice, Notifier, Template } from "../alerts/internal.ts";
import { Endpoint } from "../series/http/internal.ts";
import {
  getLabel,
  type LabelList,
  labelsKey,
  toLabelList,
  toLabelObject,
} from "../series/internal.ts";
import { parseMetricQuery, queryMetric } from "./_metric_query.ts";
import { STRING_RECORD } from "./_new_lines.ts";
import { LogsError } from "./errors.ts";
import type { LogAlertRule, LogApiOptions } from "./http/options.ts";
import type { AlertStatus, MetricResult } from "./protocol.ts";
import type { Contents } from "./storage/contents.ts";
import type { Store } from "./storage/store.ts";

const RULES: OptionRules<LogAlertRule> = {
  name: "string",
  query: "string",
  webhook: "string",
  intervalMs: "positive",
  forMs: "nonNegative",
  labels: STRING_RECORD,
  annotations: STRING_RECORD,
};
const POLICY = {
  required: ["name", "query"],
  aliases: { expr: "query", alert: "name", url: "webhook" },
};
const DEFAULT_INTERVAL_MS = 60_000;

/** Reads our `alerts`, and the `groups` of a rule file of Loki. */
function readRules(path: string): LogAlertRule[] {
  const origin = { name: path, folder: "." }, keys = ["for", "labels", "annotations"];
  const file = new Settings(toTree(readText(path), path), ["alerts", "groups"], origin);
  if (!file.has("alerts") && !file.has("groups")) file.fail("alerts", "expected a list");
  const read = (rule: Settings, group = rule): LogAlertRule => ({
    name: rule.text(group === rule ? "name" : "alert"),
    query: rule.text(group === rule ? "query" : "expr"),
    webhook: rule.has("webhook") ? rule.text("webhook") : undefined,
    intervalMs: group.durationMs("interval", DEFAULT_INTERVAL_MS),
    forMs: rule.durationMs("for"),
    labels: Object.fromEntries(rule.pairs("labels")),
    annotations: Object.fromEntries(rule.pairs("annotations")),
  });
  const own = file.children("alerts", ["name", "query", "webhook", "interval", ...keys]).map((it) =>
    read(it)
  );
  return own.concat(
    ...file.children("groups", ["name", "interval", "rules"]).map((group) =>
      group.children("rules", ["alert", "expr", ...keys]).map((rule) => read(rule, group))
    ),
  );
}

interface Alert {
  readonly labels: LabelList;
  readonly annotations: LabelList;
  readonly sinceMs: number;
  readonly value: number;
  readonly isFiring: boolean;
}

class Rule {
  alerts = new Map<string, Alert>();
  readonly #templates = new Map<string, Template>();
  error: string | undefined;
  running: Promise<void> | undefined;

  constructor(readonly options: LogAlertRule, contents: Contents) {
    const { name, query, annotations = {} } = options;
    try {
      parseMetricQuery(contents, query);
      for (const [key, it] of Object.entries(annotations)) {
        this.#templates.set(key, new Template(it));
      }
    } catch (error) {
      throw new LogsError("bad_data", `Cannot use the alert "${name}": ${messageOf(error)}`);
    }
  }

  /** Takes over those of the alerts from before a restart that are its own. */
  restore(notices: readonly Notice[]): void {
    const { name, query, labels: extra, annotations: own } = this.options;
    const wanted = Object.entries({ ...extra, alertname: name });
    for (const { labels, annotations, startMs, isOfRule } of notices) {
      const texts = toLabelObject(annotations);
      const hasLabels = wanted.every(([key, value]) => getLabel(labels, key) === value);
      if (!isOfRule || !hasLabels || (own?.query === undefined && texts.query !== query)) continue;
      const alert = {
        labels,
        annotations,
        sinceMs: startMs,
        value: Number(texts.value),
        isFiring: true,
      };
      this.alerts.set(labelsKey(labels), alert);
    }
  }

  /** Returns the alerts that fire, and those that have just ended. */
  async update({ series }: MetricResult, timeMs: number, externalUrl: string): Promise<Notice[]> {
    const { name, query, forMs = 0, intervalMs = 0, labels: extra } = this.options;
    const before = this.alerts, alerts = new Map<string, Alert>();
    for (const one of series) {
      const labels = toLabelList({ ...one.labels, ...extra, alertname: name }),
        value = one.values[0]!;
      const texts: Record<string, string> = { query, value: String(value) };
      for (const [key, template] of this.#templates) {
        texts[key] = await template.expand(labels, value, { timeMs, externalUrl });
      }
      const key = labelsKey(labels), sinceMs = before.get(key)?.sinceMs ?? timeMs;
      const isFiring = timeMs - sinceMs >= forMs;
      alerts.set(key, { labels, annotations: toLabelList(texts), sinceMs, value, isFiring });
    }
    this.alerts = alerts;
    const ttlMs = 4 * Math.max(intervalMs, DEFAULT_INTERVAL_MS);
    return [...new Map([...before, ...alerts])].filter(([, it]) => it.isFiring).map(([key, it]) => {
      const isResolved = !alerts.has(key), endMs = timeMs + (isResolved ? 0 : ttlMs);
      return { ...it, isResolved, startMs: it.sinceMs, endMs, generatorUrl: "" };
    });
  }

  status(error: string | undefined): AlertStatus {
    const { name, query } = this.options, alerts = [...this.alerts.values()];
    const state = alerts.some((it) => it.isFiring)
      ? "firing"
      : alerts.length > 0
      ? "pending"
      : "inactive";
    const series = alerts.map(({ labels, value, sinceMs }) => ({
      labels: toLabelObject(labels),
      value,
      sinceMs,
    }));
    return { name, query, state, series, ...error !== undefined && { error } };
  }
}

function postTo(option: string, text: string) {
  const url = parseHttpUrl(option, text);
  return { url: () => url, endpoint: new Endpoint() };
}

export class Alerts {
  readonly notifier: Notifier;
  readonly #contents: Contents;
  readonly #rules: Rule[];
  readonly #timers: Timer[];
  readonly #closing = new AbortController();

  /** @throws If a rule or a file is wrong. */
  constructor(store: Store, options: LogApiOptions) {
    const { alerts = [], alertmanager, alertmanagerUrls = [], externalUrl = "" } = options;
    const contents = this.#contents = store.contents, { clock, log } = store.settings;
    const load = <Result>(read: () => Result) => loadSettings(read, LogsError), keys: string[] = [];
    this.#rules = (typeof alerts === "string" ? load(() => readRules(alerts)) : alerts)
      .map((rule) => new Rule({ ...checkOptions("an alert rule", rule, RULES, POLICY) }, contents));
    const routing = alertmanager === undefined
      ? undefined
      : load(() => loadRouting(alertmanager, keys));
    if (keys.length > 0) contents.report("warn", "these keys have no effect here", { keys });
    const webhooks = this.#rules.flatMap((rule, i) => {
      if (rule.options.webhook === undefined) return [];
      const select = (notices: readonly Notice[], source: unknown) =>
        source === rule ? notices : [];
      const webhook = destinationOf(postTo("webhook", rule.options.webhook), Infinity);
      return [{ ...webhook, id: String(i), select }];
    });
    const others = alertmanagerUrls.map((url) => url.replace(/\/*$/, "/api/v2/alerts"))
      .map((url) => destinationOf(postTo("alertmanagerUrls", url)));
    this.notifier = new Notifier(
      clock,
      log,
      externalUrl,
      store.stateFile("silences.json"),
      store.stateFile("notifications.json"),
    );
    for (const rule of this.#rules) rule.restore(this.notifier.firing());
    this.notifier.apply(routing, [...webhooks, ...others]);
    this.#timers = this.#rules.map((rule) =>
      clock.every(rule.options.intervalMs ?? DEFAULT_INTERVAL_MS, () => {
        rule.running ??= this.#run(rule).finally(() => rule.running = undefined);
      }).unref()
    );
  }

  async #run(rule: Rule): Promise<void> {
    const { signal } = this.#closing, { clock, externalUrl } = this.notifier;
    try {
      const result = await queryMetric(this.#contents, rule.options.query, { signal });
      this.notifier.send(await rule.update(result, clock.now(), externalUrl), rule);
      rule.error = undefined;
    } catch (error) {
      if (signal.aborted) return;
      const details = { rule: rule.options.name, reason: messageOf(error) };
      if (!rule.error) this.#contents.report("error", "cannot run an alert rule", details);
      rule.error = details.reason;
    }
  }

  status(): AlertStatus[] {
    const { outboxes } = this.notifier;
    return this.#rules.map((rule, i) => rule.status(rule.error ?? outboxes.get(String(i))?.error));
  }

  async close(): Promise<void> {
    this.#closing.abort();
    for (const timer of this.#timers) timer.cancel();
    await Promise.all(this.#rules.map(({ running }) => running));
    await this.notifier.close();
  }
}
