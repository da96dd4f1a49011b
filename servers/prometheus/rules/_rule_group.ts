import { messageOf } from "../../../_internal/message_of.ts";
import { systemClock } from "../../../_internal/time.ts";
import { labelsKey } from "../../series/internal.ts";
import type { Store } from "../storage/store.ts";
import { AlertingRule } from "./_alerting_rule.ts";
import { RecordingRule } from "./_recording_rule.ts";
import type { RuleContext } from "./_rule.ts";
import { type GroupDefinition, labelsOf, type RuleDefinition } from "./rule_file.ts";

export type AnyRule = RecordingRule | AlertingRule;

export function identityOf(definition: RuleDefinition): string {
  return labelsKey([
    definition.alert ? "alert" : "record",
    definition.name,
    ...labelsOf(definition),
  ]);
}

export function createRule(definition: RuleDefinition, store: Store): AnyRule {
  return new (definition.alert ? AlertingRule : RecordingRule)(definition, store);
}

/** Rules that are evaluated in order at the same time, so that each sees the results before it. */
export class RuleGroup {
  last: { timeMs: number; durationMs: number } | undefined;
  counts = { evaluations_total: 0, evaluation_failures_total: 0 };

  constructor(readonly definition: GroupDefinition, readonly rules: readonly AnyRule[]) {}

  /** A rule that fails does not stop the others. `onResult` also gets the error before this one. */
  async evaluate(
    context: RuleContext,
    timeMs: number,
    onResult: (rule: AnyRule, error: string, previous: string) => void,
  ): Promise<void> {
    const { queryOffsetMs, limit } = this.definition, groupStart = systemClock.monotonic();
    for (const rule of this.rules) {
      const start = systemClock.monotonic(), previous = rule.last?.error ?? "";
      const error = await rule.evaluate(context, { timeMs, dataMs: timeMs - queryOffsetMs, limit })
        .then(() => "", messageOf);
      if (context.signal?.aborted) return;
      rule.last = { timeMs, durationMs: systemClock.monotonic() - start, error };
      this.counts.evaluations_total++;
      if (error !== "") this.counts.evaluation_failures_total++;
      onResult(rule, error, previous);
    }
    this.last = { timeMs, durationMs: systemClock.monotonic() - groupStart };
  }
}
