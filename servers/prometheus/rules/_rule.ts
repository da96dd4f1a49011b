/** The parts that recording and alerting rules share. */
import { formatApiTime, type LabelList, toLabelObject } from "../../series/internal.ts";
import type { QueryEngine, VectorSample } from "../../series/promql/internal.ts";
import type { CommonRuleStatus } from "../monitor_status.ts";
import { SeriesWriter } from "../scrape/series_writer.ts";
import type { Store } from "../storage/store.ts";
import { labelsOf, type RuleDefinition } from "./rule_file.ts";

/** The surroundings of rules, in a monitor or in a unit test. */
export interface RuleContext {
  readonly store: Store;
  readonly engine: QueryEngine;
  readonly externalLabels: LabelList;
  readonly externalUrl: string;
  readonly signal?: AbortSignal | undefined;
}

/** One evaluation of a group. Queries and samples have the time `dataMs`, which `query_offset` moves back. */
export interface Round {
  readonly timeMs: number;
  readonly dataMs: number;
  readonly limit: number;
}

/** Runs an instant query; a scalar becomes a sample without labels. */
export async function queryVector(
  { engine, store, signal }: RuleContext,
  query: string,
  timeMs: number,
): Promise<VectorSample[]> {
  const { type, result } = await engine.run(store, { query, startMs: timeMs, signal });
  if (type === "vector") return result;
  if (type === "scalar") return [{ labels: {}, ...result }];
  throw new Error("rule result is not a vector or scalar");
}

export abstract class Rule {
  /** A reload replaces it, if the name and the labels stay the same. */
  definition: RuleDefinition;
  readonly writer: SeriesWriter;
  last: { timeMs: number; durationMs: number; error: string } | undefined;

  constructor(definition: RuleDefinition, store: Store) {
    this.definition = definition;
    this.writer = new SeriesWriter(store);
  }

  /** @throws {Error} If the query fails, or not all of its result can be stored. */
  abstract evaluate(context: RuleContext, round: Round): Promise<void>;

  protected endRound(dataMs: number): void {
    const { problem } = this.writer.endRound(dataMs);
    if (problem !== "") throw new Error(problem);
  }

  protected commonStatus(): CommonRuleStatus {
    const { definition, last } = this;
    return {
      name: definition.name,
      query: definition.printedQuery,
      labels: toLabelObject(labelsOf(definition)),
      health: !last ? "unknown" : last.error ? "err" : "ok",
      ...last?.error && { lastError: last.error },
      evaluationTime: (last?.durationMs ?? 0) / 1000,
      lastEvaluation: formatApiTime(last?.timeMs),
    };
  }
}
