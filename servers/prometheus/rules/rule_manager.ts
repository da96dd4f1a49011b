/** Evaluates groups of rules on their schedules, over reloads and restarts. */
import { setMaxListeners } from "node:events";
import { logEntry } from "../../../_internal/log.ts";
import { messageOf } from "../../../_internal/message_of.ts";
import type { Notice } from "../../alerts/internal.ts";
import {
  formatApiTime,
  type LabelList,
  labelsKey,
  matchesAll,
  type MetricRow,
  toRows,
} from "../../series/internal.ts";
import { parseSelector } from "../../series/promql/internal.ts";
import type { Internals } from "../_internals.ts";
import type { RuleFilter, RuleGroupStatus } from "../monitor_status.ts";
import { Schedule } from "../scrape/schedule.ts";
import { AlertingRule } from "./_alerting_rule.ts";
import { lastRecordedMs, recordedAlerts } from "./_history.ts";
import { RecordingRule } from "./_recording_rule.ts";
import type { RuleContext } from "./_rule.ts";
import { type AnyRule, createRule, identityOf, RuleGroup } from "./_rule_group.ts";
import { type GroupDefinition, labelsOf } from "./rule_file.ts";

export interface RuleManagerOptions {
  readonly externalUrl: string;
  readonly catchUpMs: number;
  readonly outageToleranceMs: number;
  notify(notices: readonly Notice[]): void;
}

export interface RuleSettings {
  readonly groups: readonly GroupDefinition[];
  readonly externalLabels: LabelList;
  /** The longest of all jobs. */
  readonly scrapeIntervalMs: number;
}

function keyOf({ file, name }: GroupDefinition): string {
  return labelsKey([file, name]);
}

export class RuleManager {
  readonly #internals: Internals;
  readonly #options: RuleManagerOptions;
  /** For each recording rule with evaluations to make up, the time of its last result. */
  readonly #behind = new WeakMap<RecordingRule, number>();
  #groups: RuleGroup[] = [];
  #stop = new AbortController();
  #running: Promise<void>[] = [];
  #hasStarted = false;

  constructor(internals: Internals, options: RuleManagerOptions) {
    this.#internals = internals;
    this.#options = options;
  }

  /** Starts or replaces the groups. A rule that keeps its name and labels keeps its state. */
  async apply({ groups, externalLabels, scrapeIntervalMs }: RuleSettings): Promise<void> {
    await this.close();
    const { store, engine } = this.#internals, { signal } = this.#stop = new AbortController();
    // Each group listens, and Node.js warns from the eleventh on.
    setMaxListeners(0, signal);
    const context = {
      store,
      engine,
      signal,
      externalLabels,
      externalUrl: this.#options.externalUrl,
    };
    for (const rule of this.#replaceGroups(groups)) this.#retire(rule, context);
    if (!this.#hasStarted) await this.#restore(context, scrapeIntervalMs);
    this.#hasStarted = true;
    // One group after the other, since later ones may read the results of earlier ones.
    let turn = Promise.resolve();
    this.#running = this.#groups.map(async (group) => {
      const schedule = new Schedule(group.definition.intervalMs, keyOf(group.definition));
      if (group.rules.some((rule) => rule instanceof RecordingRule && this.#behind.has(rule))) {
        await (turn = turn.then(() => this.#catchUpToNow(group, schedule, context)));
      }
      await schedule.repeat(
        this.#internals.clock,
        signal,
        (timeMs, dueMs) => this.#evaluate(group, schedule, context, timeMs, dueMs),
      );
    });
  }

  async close(): Promise<void> {
    this.#stop.abort();
    await Promise.all(this.#running);
  }

  metrics(): MetricRow[] {
    return this.#groups.flatMap(({ definition: { file, name, intervalMs }, last, counts }) =>
      toRows("prometheus_rule_", {
        ...counts,
        group_interval_seconds: intervalMs / 1000,
        group_last_duration_seconds: (last?.durationMs ?? 0) / 1000,
      }, { rule_group: `${file};${name}` })
    );
  }

  status(filter: RuleFilter): RuleGroupStatus[] {
    const allows = (list: readonly string[] | undefined, it: string) =>
      !list?.length || list.includes(it);
    const selectors = filter.match?.map(parseSelector) ?? [];
    const isWanted = ({ definition }: AnyRule) =>
      allows(filter.ruleNames, definition.name) &&
      filter.type !== (definition.alert ? "record" : "alert") &&
      (selectors.length === 0 || selectors.some((it) => matchesAll(it, labelsOf(definition))));
    return this.#groups.flatMap(
      ({ definition: { name, file, intervalMs, limit }, rules, last }) => {
        const wanted = rules.filter(isWanted);
        if (!allows(filter.groupNames, name) || !allows(filter.files, file)) return [];
        if (wanted.length === 0) return [];
        return [{
          name,
          file,
          rules: wanted.map((rule) => rule.status(filter.excludeAlerts)),
          interval: intervalMs / 1000,
          limit,
          evaluationTime: (last?.durationMs ?? 0) / 1000,
          lastEvaluation: formatApiTime(last?.timeMs),
        }];
      },
    );
  }

  /** Returns the rules that are left over. A rule is looked for in its own group, then in any. */
  #replaceGroups(definitions: readonly GroupDefinition[]): Set<AnyRule> {
    const left = new Set(this.#groups.flatMap(({ rules }) => rules));
    const homes = new Map(this.#groups.map((group) => [keyOf(group.definition), group]));
    const identities = new Map(Array.from(left, (rule) => [rule, identityOf(rule.definition)]));
    const take = (among: Iterable<AnyRule>, identity: string) =>
      [...among].find((rule) => identities.get(rule) === identity && left.delete(rule));
    const kept = definitions.map((group) =>
      group.rules.map((rule) => take(homes.get(keyOf(group))?.rules ?? [], identityOf(rule)))
    );
    this.#groups = definitions.map((definition, i) => {
      const rules = definition.rules.map((it, j) => {
        const rule = kept[i]![j] ?? take(left, identityOf(it));
        return rule
          ? Object.assign(rule, { definition: it })
          : createRule(it, this.#internals.store);
      });
      const group = new RuleGroup(definition, rules);
      const { last, counts } = homes.get(keyOf(definition)) ?? group;
      return Object.assign(group, { last, counts });
    });
    return left;
  }

  #retire(rule: AnyRule, context: RuleContext): void {
    const nowMs = this.#internals.clock.now();
    if (rule instanceof AlertingRule) {
      rule.resolveAll(nowMs);
      this.#options.notify(rule.takeNotices(context, nowMs, 0));
    }
    try {
      rule.writer.retire(nowMs);
    } catch (error) {
      this.#warn("rule failed", rule, messageOf(error));
    }
  }

  /** Finds where each rule stood when the last monitor stopped. */
  async #restore(context: RuleContext, scrapeIntervalMs: number): Promise<void> {
    const { store, clock } = this.#internals, { catchUpMs, outageToleranceMs } = this.#options;
    const nowMs = clock.now(), alerting: [AlertingRule, GroupDefinition][] = [];
    for (const { rules, definition } of this.#groups) {
      for (const rule of rules) {
        if (rule instanceof AlertingRule) alerting.push([rule, definition]);
        else if (catchUpMs > 0) {
          const lastMs = await lastRecordedMs(store, rule.definition, nowMs);
          if (lastMs === undefined) continue;
          // A result that was deleted was not missed.
          const evaluatedMs = Math.max(lastMs, store.deletedEnds.of(rule.definition.name));
          this.#behind.set(rule, evaluatedMs + definition.queryOffsetMs);
        }
      }
    }
    if (alerting.length === 0 || outageToleranceMs === 0) return;
    for (
      const alert of await recordedAlerts(store, Math.max(nowMs - outageToleranceMs, 0), nowMs)
    ) {
      const { labels, isFiring, seenAtMs } = alert;
      const owners = alerting.filter(([rule]) => rule.mayOwn(labels));
      for (const [rule, { intervalMs, queryOffsetMs }] of owners) {
        // Nothing is known about the outage, so it does not count towards `for`.
        const outageMs = isFiring ? 0 : Math.max(nowMs - seenAtMs - queryOffsetMs, 0);
        const graceEndMs = nowMs + 2 * (scrapeIntervalMs + intervalMs) + queryOffsetMs;
        const saved = { labels, isFiring, graceEndMs, activeAtMs: alert.activeAtMs + outageMs };
        await rule.restore(context, saved, owners.length === 1, nowMs);
      }
    }
  }

  /** Catches up, and once more for the evaluations that have come due meanwhile. */
  async #catchUpToNow(group: RuleGroup, schedule: Schedule, context: RuleContext): Promise<void> {
    const { clock } = this.#internals, untilMs = schedule.floor(clock.now());
    await this.#catchUp(group, schedule, context, untilMs);
    if (schedule.floor(clock.now()) <= untilMs) return;
    this.#fallBehind(group, untilMs);
    await this.#catchUp(group, schedule, context, schedule.floor(clock.now()));
  }

  #fallBehind({ rules }: RuleGroup, lastMs: number): void {
    for (const rule of rules) {
      if (rule instanceof RecordingRule && !this.#behind.has(rule)) this.#behind.set(rule, lastMs);
    }
  }

  async #catchUp(group: RuleGroup, schedule: Schedule, context: RuleContext, untilMs: number) {
    const { intervalMs: stepMs, queryOffsetMs, limit } = group.definition;
    const reachMs = Math.min(this.#options.catchUpMs, context.store.settings.retentionMs - stepMs);
    for (const rule of group.rules) {
      if (!(rule instanceof RecordingRule) || !this.#behind.has(rule)) continue;
      const firstMs = schedule.floor(Math.max(this.#behind.get(rule)!, untilMs - reachMs)) + stepMs;
      const steps = { firstMs: firstMs - queryOffsetMs, lastMs: untilMs - queryOffsetMs, stepMs };
      try {
        if (firstMs <= untilMs) await rule.catchUp(context, steps, limit);
      } catch (error) {
        if (context.signal!.aborted) return;
        this.#warn("rule failed to catch up", rule, messageOf(error));
      }
      this.#behind.delete(rule);
    }
  }

  async #evaluate(
    group: RuleGroup,
    schedule: Schedule,
    context: RuleContext,
    timeMs: number,
    dueMs: number,
  ): Promise<void> {
    const { intervalMs } = schedule;
    if (dueMs < timeMs) {
      this.#fallBehind(group, dueMs - intervalMs);
      await this.#catchUp(group, schedule, context, timeMs - intervalMs);
    }
    await group.evaluate(context, timeMs, (rule, error, previous) => {
      if (error !== "" && previous === "") this.#warn("rule failed", rule, error);
      if (!(rule instanceof AlertingRule)) return;
      this.#options.notify(rule.takeNotices(context, timeMs, intervalMs));
    });
  }

  #warn(message: string, { definition }: AnyRule, reason: string): void {
    const { log, clock } = this.#internals;
    log(logEntry("warn", message, { rule: definition.name, reason }, clock));
  }
}
