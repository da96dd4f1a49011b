import { turnIfDue } from "../../../_internal/event_loop.ts";
import {
  type LabelList,
  labelsKey,
  METRIC_NAME,
  type NativeHistogram,
  setLabel,
  toLabelList,
} from "../../series/internal.ts";
import type { MatrixSeries } from "../../series/promql/internal.ts";
import type { RecordingRuleStatus } from "../monitor_status.ts";
import { queryVector, type Round, Rule, type RuleContext } from "./_rule.ts";

/** Evaluations at even steps, in the time of the data. */
export interface Steps {
  readonly firstMs: number;
  readonly lastMs: number;
  readonly stepMs: number;
}

type Sample = [labels: LabelList, timeMs: number, value: number | NativeHistogram];

const STEPS_PER_QUERY = 240;
/** These depend on the range of the query, which for a rule is a single time. */
const RANGE_DEPENDENT = /\b(?:start|end|step|range)\(\)/;

export class RecordingRule extends Rule {
  override async evaluate(context: RuleContext, { dataMs, limit }: Round): Promise<void> {
    const samples = await queryVector(context, this.definition.query, dataMs);
    const all = samples.map(({ labels }) => this.#labelsOf(labels));
    if (new Set(all.map(labelsKey)).size < all.length) {
      throw new Error("vector contains metrics with the same labelset after applying rule labels");
    }
    if (limit > 0 && all.length > limit) {
      throw new Error(`exceeded limit of ${limit} with ${all.length} series`);
    }
    const { writer } = this;
    samples.forEach(({ value }, i) => writer.write(writer.series(all[i]!), dataMs, value));
    this.endRound(dataMs);
  }

  /** Evaluates steps of the past with range queries. Results too old for the head go into blocks. */
  async catchUp(context: RuleContext, steps: Steps, limit: number): Promise<void> {
    await context.store.import(this.#replay(context, steps, limit), (sample) => sample);
  }

  status(): RecordingRuleStatus {
    return { ...this.commonStatus(), type: "recording" };
  }

  /** Writes the steps in order, and yields the samples that are too old for that. */
  async *#replay(context: RuleContext, steps: Steps, limit: number): AsyncGenerator<Sample> {
    const { engine, store, signal } = context, { query, printedQuery } = this.definition;
    const { writer } = this, { stepMs } = steps;
    const count = RANGE_DEPENDENT.test(printedQuery) ? 1 : STEPS_PER_QUERY;
    for (let startMs = steps.firstMs; startMs <= steps.lastMs; startMs += count * stepMs) {
      const endMs = Math.min(startMs + (count - 1) * stepMs, steps.lastMs);
      const matrix = count === 1
        ? (await queryVector(context, query, startMs))
          .map(({ labels, value }) => ({ labels, timesMs: [startMs], values: [value] }))
        : (await engine.run(store, { query, startMs, endMs, stepMs, signal }))
          .result as MatrixSeries[];
      const rows = matrix.map((it) => ({ ...it, labels: this.#labelsOf(it.labels), at: 0 }));
      for (let timeMs = startMs; timeMs <= endMs; timeMs += stepMs) {
        const present = rows.filter((row) => row.timesMs[row.at] === timeMs);
        for (const row of present) {
          const value = row.values[row.at++]!;
          if (limit > 0 && present.length > limit) continue;
          const refusal = writer.write(writer.series(row.labels), timeMs, value);
          if (refusal === "out_of_bounds") yield [row.labels, timeMs, value];
        }
        writer.endRound(timeMs);
        await turnIfDue(rows.length + 1);
      }
    }
  }

  #labelsOf(result: Record<string, string>): LabelList {
    const { name, labels } = this.definition;
    return labels.reduce(
      (all, [label, value]) => setLabel(all, label, value),
      setLabel(toLabelList(result), METRIC_NAME, name),
    );
  }
}
