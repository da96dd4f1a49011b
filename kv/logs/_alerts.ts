/** Evaluates alert rules, and tells their webhooks when an alert starts or ends. */
import { anySignal } from "../../_internal/any_signal.ts";
import { checkOptions, type OptionRules } from "../../_internal/options.ts";
import { timeoutSignal, type Timer } from "../../_internal/time.ts";
import { parseHttpUrl } from "../../web/api/internal.ts";
import { HttpClient } from "../../web/http_client/mod.ts";
import {
  type LabelList,
  labelsKey,
  type Notice,
  toLabelList,
  toLabelObject,
  webhookBody,
} from "../series/internal.ts";
import { parseMetricQuery, queryMetric } from "./_metric_query.ts";
import { STRING_RECORD } from "./_new_lines.ts";
import { LogsError } from "./errors.ts";
import type { LogAlertRule } from "./http/options.ts";
import type { AlertStatus } from "./protocol.ts";
import type { Contents } from "./storage/_contents.ts";

const RULES: OptionRules<LogAlertRule> = {
  name: "string",
  query: "string",
  webhook: "string",
  intervalMs: "positive",
  forMs: "nonNegative",
  labels: STRING_RECORD,
};
const POLICY = {
  required: ["name", "query", "webhook"],
  aliases: { expr: "query", alert: "name", url: "webhook" },
};
const WEBHOOK_TIMEOUT_MS = 10_000;
/** The changes that wait for a webhook which is down. Beyond, the oldest go. */
const MAX_UNSENT = 10_000;

interface Alert {
  readonly labels: LabelList;
  readonly sinceMs: number;
  value: number;
  isFiring: boolean;
}

class Rule {
  readonly alerts = new Map<string, Alert>();
  readonly webhook: URL;
  unsent: Notice[] = [];
  error: string | undefined;
  running: Promise<void> | undefined;

  constructor(readonly options: LogAlertRule, contents: Contents) {
    this.webhook = parseHttpUrl("webhook", options.webhook);
    try {
      parseMetricQuery(contents, options.query);
    } catch (error) {
      throw new LogsError(
        "bad_data",
        `Cannot use the alert "${options.name}": ${(error as Error).message}`,
      );
    }
  }

  #note({ labels, sinceMs, value }: Alert, isResolved: boolean, endMs: number): void {
    const annotations = ["query", this.options.query, "value", String(value)];
    this.unsent.push({
      labels,
      annotations,
      isResolved,
      startMs: sinceMs,
      endMs,
      generatorUrl: "",
    });
  }

  update(
    series: readonly { labels: Readonly<Record<string, string>>; values: readonly number[] }[],
    nowMs: number,
  ): void {
    const { name, forMs = 0, labels: extra } = this.options, ended = new Map(this.alerts);
    for (const one of series) {
      const labels = toLabelList({ ...one.labels, ...extra, alertname: name }),
        key = labelsKey(labels);
      const alert = this.alerts.get(key) ?? { labels, sinceMs: nowMs, value: 0, isFiring: false };
      this.alerts.set(key, alert);
      ended.delete(key);
      alert.value = one.values[0]!;
      if (alert.isFiring || nowMs - alert.sinceMs < forMs) continue;
      alert.isFiring = true;
      this.#note(alert, false, nowMs);
    }
    for (const [key, alert] of ended) {
      this.alerts.delete(key);
      if (alert.isFiring) this.#note(alert, true, nowMs);
    }
    this.unsent = this.unsent.slice(-MAX_UNSENT);
  }

  status(): AlertStatus {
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
    return { name, query, state, series, ...this.error !== undefined && { error: this.error } };
  }
}

export class Alerts {
  readonly #rules: Rule[];
  readonly #timers: Timer[];
  readonly #closing = new AbortController();
  #client: HttpClient | undefined;

  /** @throws If a rule is wrong. */
  constructor(
    readonly contents: Contents,
    rules: readonly LogAlertRule[],
    readonly externalUrl: string,
  ) {
    this.#rules = rules.map((rule) =>
      new Rule({ ...checkOptions("an alert rule", rule, RULES, POLICY) }, contents)
    );
    this.#timers = this.#rules.map((rule) =>
      contents.settings.clock.every(rule.options.intervalMs ?? 60_000, () => {
        rule.running ??= this.#run(rule).finally(() => rule.running = undefined);
      }).unref()
    );
  }

  async #run(rule: Rule): Promise<void> {
    const { signal } = this.#closing, errors: string[] = [];
    const note = (error: Error) => void errors.push(error.message);
    await queryMetric(this.contents, rule.options.query, { signal })
      .then(({ series }) => rule.update(series, this.contents.settings.clock.now()), note);
    if (rule.unsent.length > 0) await this.#send(rule).catch(note);
    if (signal.aborted) return;
    if (errors.length > 0 && rule.error === undefined) {
      this.contents.report("error", "cannot run an alert rule", {
        rule: rule.options.name,
        reason: errors[0],
      });
    }
    rule.error = errors[0];
  }

  async #send(rule: Rule): Promise<void> {
    using timeout = timeoutSignal(WEBHOOK_TIMEOUT_MS);
    using either = anySignal([timeout.signal, this.#closing.signal]);
    const url = new URL(rule.webhook),
      headers = new Headers({ "content-type": "application/json" });
    if (url.username || url.password) {
      headers.set("authorization", `Basic ${btoa(unescape(`${url.username}:${url.password}`))}`);
    }
    url.username = url.password = "";
    const body = JSON.stringify(webhookBody(rule.unsent, this.externalUrl));
    using response = await (this.#client ??= new HttpClient())
      .request(url, { method: "POST", headers, body, signal: either.signal });
    if (response.status >= 300) throw new Error(`the webhook responded with ${response.status}`);
    rule.unsent = [];
  }

  status(): AlertStatus[] {
    return this.#rules.map((rule) => rule.status());
  }

  async close(): Promise<void> {
    this.#closing.abort();
    for (const timer of this.#timers) timer.cancel();
    await Promise.all(this.#rules.map(({ running }) => running));
    await this.#client?.close();
  }
}
