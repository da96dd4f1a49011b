/**
 * Counts work with V8's precise coverage, so the package needs no counters of its own. A loop within a
 * built-in function, such as the copying of an array, is counted only if it calls back. V8's optimizing
 * compilers must be off, since optimized functions without branches are not reported.
 */
import type { Profiler } from "node:inspector";
import { Session } from "node:inspector/promises";
import { isDeepStrictEqual } from "node:util";
import { getOrInsert } from "../../_internal/get_or_insert.ts";
import type { Sizes } from "./_suite.ts";

/** For each function that has run, how often its busiest block has. */
export type Work = Map<string, number>;

/** A function whose work has grown faster than the job. */
export interface Culprit {
  key: string;
  before: number;
  after: number;
}

type Counted = Profiler.FunctionCoverage;

const ROOT = new URL("../../", import.meta.url).href;
/** The functions of compiled statements have no lasting identity, and count as one. */
const GENERATED = "generated code";
/** Searching a tree or sorting it takes a few more steps at a larger size, and that is allowed for. */
const LOGARITHMIC_FACTOR = 3;

/**
 * The work of searching a tree follows how full its nodes are. A walk through one shows in `collect()`, or
 * in the loop of whoever asked for it.
 */
const TREE_SEARCHES =
  /^servers\/postgres\/(?:storage\/btree|storage\/node|catalog\/catalog)\.ts (?!collect )/;

export class WorkCounter {
  readonly #session = new Session();
  readonly #labels = new Map<string, string>();

  static async start(): Promise<WorkCounter> {
    const counter = new WorkCounter();
    counter.#session.connect();
    await counter.#session.post("Profiler.enable");
    await counter.#session.post("Profiler.startPreciseCoverage", {
      callCount: true,
      detailed: true,
    });
    return counter;
  }

  /** Returns the work since the last call. */
  async take(): Promise<Work> {
    const { result } = await this.#session.post("Profiler.takePreciseCoverage");
    const work: Work = new Map();
    for (const { url, functions } of result) {
      if (url !== "" && (!url.startsWith(ROOT) || url.startsWith(`${ROOT}bench/`))) continue;
      for (const one of functions) {
        const key = url === "" ? GENERATED : this.#labelOf(url, one, functions);
        work.set(key, (work.get(key) ?? 0) + Math.max(...one.ranges.map(({ count }) => count)));
      }
    }
    return work;
  }

  /** A function without a name goes by that of the one around it. */
  #labelOf(url: string, { ranges: [range] }: Counted, all: Counted[]): string {
    const { startOffset, endOffset } = range!;
    return getOrInsert(this.#labels, `${url} ${startOffset} ${endOffset}`, () => {
      const around = all.findLast(({ functionName, ranges: [outer] }) =>
        functionName && outer!.startOffset <= startOffset && outer!.endOffset >= endOffset
      );
      return `${url.slice(ROOT.length)} ${around?.functionName ?? ""} (${startOffset})`;
    });
  }
}

export function totalOf(work: Work): number {
  return work.values().reduce((sum, count) => sum + count, 0);
}

/**
 * Lists the functions whose work has grown faster than the job, the outermost loops first. They are judged
 * one by one, since a loop over all tables hides in the total until there are thousands of them.
 */
export function fastGrowing(small: Work, large: Work, sizes: Sizes, isLinear: boolean): Culprit[] {
  const limit = LOGARITHMIC_FACTOR * (isLinear ? sizes[1] / sizes[0] : 1);
  // Less than a step for each added item is no loop over them.
  const noise = (sizes[1] - sizes[0]) * (isLinear ? limit : 1);
  return Array.from(large, ([key, after]) => ({ key, before: small.get(key) ?? 0, after }))
    .filter(({ key }) => !TREE_SEARCHES.test(key))
    .filter(({ before, after }) => after > limit * before && after - before >= noise)
    .sort((a, b) => a.after - b.after);
}

/** Whether these functions, and no others, have grown by these factors, rounded to whole numbers. */
export function haveGrownBy(culprits: Culprit[], factors: Record<string, number>): boolean {
  const found = culprits.map(({ key, before, after }) => {
    const name = key.replace(/ \(\d+\)$/, "");
    return [name, Math.round(after / before)];
  });
  return isDeepStrictEqual(found.sort(), Object.entries(factors).sort());
}
