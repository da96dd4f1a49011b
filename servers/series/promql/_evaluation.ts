/** One run of a query: its limits, and the walk over its tree. */
import { turnIfDue } from "../../../_internal/event_loop.ts";
import { MAX_DURATION_MS } from "../../../_internal/go_text.ts";
import { TimeSeriesError } from "../errors.ts";
import { multiply } from "../histogram_math.ts";
import type { SeriesReader } from "../source.ts";
import { aggregate, countValues } from "./_aggregations.ts";
import { Annotations } from "./_annotations.ts";
import { childrenOf, type Expr, type Unary } from "./_ast.ts";
import { binary } from "./_binary.ts";
import { chooseBest, chooseFirst, chooseRatio } from "./_choices.ts";
import {
  claimHeap,
  type Column,
  type Columns,
  type Grid,
  type Holding,
  scalarColumn,
  tooManySamplesError,
} from "./_column.ts";
import type { Context, ReadCounts } from "./_context.ts";
import { callFunction, secondsOf } from "./_functions.ts";
import { FLOAT_OPERATIONS } from "./_operations.ts";
import { instantVector } from "./_selectors.ts";

const AGGREGATORS: Readonly<Record<string, typeof aggregate>> = {
  topk: chooseBest,
  bottomk: chooseBest,
  limitk: chooseFirst,
  limit_ratio: chooseRatio,
  count_values: countValues,
};

export interface EvaluationSettings {
  readonly startMs: number;
  readonly endMs: number;
  /** 0 for an instant query. */
  readonly stepMs: number;
  readonly lookbackMs: number;
  readonly defaultStepMs: number;
  readonly maxSamples: number;
  readonly signal: AbortSignal;
}

/** The error for a query whose signal has aborted. */
export function abortError({ reason }: AbortSignal, stage: string): TimeSeriesError {
  return reason?.name === "TimeoutError"
    ? new TimeSeriesError("timeout", `query timed out in ${stage}`, { cause: reason })
    : new TimeSeriesError("canceled", `query was canceled in ${stage}`, { cause: reason });
}

export class Evaluation implements Context {
  readonly annotations: Annotations = new Annotations();
  readonly findsResets: Set<Expr> = new Set();
  readonly reads: Map<Expr, ReadCounts> = new Map();
  readonly startMs: number;
  readonly endMs: number;
  readonly lookbackMs: number;
  readonly defaultStepMs: number;
  readonly signal: AbortSignal;
  peakSamples = 0;
  #heldSamples = 0;

  constructor(readonly reader: SeriesReader, readonly settings: EvaluationSettings) {
    this.startMs = settings.startMs;
    this.endMs = settings.endMs;
    this.lookbackMs = settings.lookbackMs;
    this.defaultStepMs = settings.defaultStepMs;
    this.signal = settings.signal;
  }

  columns(expr: Expr, grid: Grid): Columns {
    if (expr.type === "scalar") return this.#ofScalar(expr, grid);
    if (expr.kind === "selector") return instantVector(this, expr, grid);
    if (expr.kind === "call") return callFunction(this, expr, grid);
    if (expr.kind === "binary") return binary(this, expr, grid);
    if (expr.kind === "aggregation") return (AGGREGATORS[expr.name] ?? aggregate)(this, expr, grid);
    const { operator, operand } = expr as Unary;
    return operator === "-" ? this.#negated(operand, grid) : this.columns(operand, grid);
  }

  async *#ofScalar(expr: Expr, grid: Grid): Columns {
    yield scalarColumn(await this.scalar(expr, grid));
  }

  async *#negated(operand: Expr, grid: Grid): Columns {
    for await (const column of this.columns(operand, grid)) {
      yield column.transform((value) => typeof value === "number" ? -value : multiply(value, -1));
    }
  }

  async collect(expr: Expr, grid: Grid, holding: Holding): Promise<Column[]> {
    const columns: Column[] = [];
    for await (const column of this.columns(expr, grid)) {
      holding.add(grid.count);
      columns.push(column);
    }
    return columns;
  }

  async scalar(expr: Expr, grid: Grid): Promise<Float64Array> {
    using holding = this.hold();
    holding.add(grid.count);
    await this.pause(grid.count);
    if (expr.kind === "call" && expr.name === "time") return secondsOf(grid);
    if (expr.kind === "call" && expr.name === "scalar") {
      return this.#onlyFloats(expr.args[0]!, grid);
    }
    const [first, second] = childrenOf(expr);
    const left = first && await this.scalar(first, grid),
      right = second && await this.scalar(second, grid);
    const operate = this.#scalarOperation(expr);
    return new Float64Array(grid.count).map((_, i) => operate(left?.[i] ?? 0, right?.[i] ?? 0));
  }

  #scalarOperation(expr: Expr): (first: number, second: number) => number {
    if (expr.kind === "number") return () => expr.value;
    if (expr.kind === "binary") return FLOAT_OPERATIONS[expr.operator]!;
    if (expr.kind !== "call") {
      return (value) => expr.kind === "unary" && expr.operator === "-" ? -value : value;
    }
    if (expr.name === "min_of" || expr.name === "max_of") {
      return expr.name === "min_of" ? Math.min : Math.max;
    }
    const { startMs, endMs, stepMs } = this.settings;
    const times: Record<string, number> = {
      start: startMs,
      end: endMs,
      step: stepMs,
      range: endMs - startMs,
    };
    const value = expr.name === "pi" ? Math.PI : times[expr.name]! / 1000;
    return () => value;
  }

  /** At each step the value of the only series with a float, or else NaN. */
  async #onlyFloats(expr: Expr, grid: Grid): Promise<Float64Array> {
    const result = new Float64Array(grid.count).fill(NaN), isSeen = new Uint8Array(grid.count);
    for await (const { values, kinds } of this.columns(expr, grid)) {
      for (let i = 0; i < grid.count; i++) {
        if (kinds[i] !== 1) continue;
        result[i] = isSeen[i] ? NaN : values[i]!;
        isSeen[i] = 1;
      }
    }
    return result;
  }

  durationMs(expr: Expr | undefined, mayBeNegative = false): number {
    if (!expr) return 0;
    const fail = ({ start, end }: Expr, reason: string): never => {
      throw new TimeSeriesError("bad_data", `${start}:${end}: ${reason}`);
    };
    const seconds = (part: Expr): number => {
      const [first = 0, second = 0] = childrenOf(part).map(seconds);
      if (part.kind === "binary" && second === 0 && "/%".includes(part.operator)) {
        fail(part, `${part.operator === "/" ? "division" : "modulo"} by zero`);
      }
      return this.#scalarOperation(part)(first, second);
    };
    const durationMs = Math.round(seconds(expr) * 1000);
    if (!Number.isFinite(durationMs)) fail(expr, "duration is NaN or infinite");
    if (durationMs <= 0 && !mayBeNegative) fail(expr, "duration must be greater than 0");
    return Math.abs(durationMs) > MAX_DURATION_MS
      ? fail(expr, "duration is out of range")
      : durationMs;
  }

  hold(): Holding {
    let held = 0;
    return {
      add: (samples) => {
        held += samples;
        this.peakSamples = Math.max(this.peakSamples, this.#heldSamples += samples);
        if (this.#heldSamples > this.settings.maxSamples) throw tooManySamplesError();
        claimHeap(8 * samples);
      },
      [Symbol.dispose]: () => this.#heldSamples -= held,
    };
  }

  countsOf(selector: Expr): ReadCounts {
    return this.reads.get(selector) ??
      this.reads.set(selector, { series: 0, samples: 0 }).get(selector)!;
  }

  pause(samples: number): Promise<void> | undefined {
    if (this.signal.aborted) throw abortError(this.signal, "expression evaluation");
    return turnIfDue(1 + samples / 128);
  }
}
