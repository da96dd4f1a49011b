// The settings of the planner and the executor.
import { heapLimitBytes } from "../../../_internal/memory.ts";
import { memoize } from "../types/memoize.ts";

/** On a heap under 2 GiB it shrinks, so that sorts spill before they reach the default `maxQueryBytes`. */
const WORK_MIB = Math.min(64, Math.ceil(heapLimitBytes() / 32 / 2 ** 20));

/** The methods that PostgreSQL's settings `enable_NAME` discourage. */
export const PLANNER_METHODS = [
  "seqscan",
  "indexscan",
  "nestloop",
  "hashjoin",
  "mergejoin",
  "hashagg",
  "sort",
  "material",
] as const;
/** The rules that the engine's own settings `enable_NAME` turn off. */
export const PLANNER_RULES = [
  "pushdown",
  "decorrelation",
  "constant_folding",
  "join_reordering",
  "postgres_order",
] as const;
export const PLANNER_SWITCHES = [...PLANNER_METHODS, ...PLANNER_RULES];

export type PlannerSwitch = typeof PLANNER_SWITCHES[number];

const UNITS = ["B", "kB", "MB", "GB", "TB"];

/** A size such as `64MB`, in kilobytes without a unit; NaN if it is not one. -1 means no limit. */
export const sizeInBytes: (text: string) => number = memoize((text: string) => {
  const [, amount, unit = "kB"] = /^(\d+(?:\.\d*)?) *([kMGT]?B)?$/.exec(text.trim()) ?? [];
  return text === "-1"
    ? Infinity
    : Math.round(Number(amount) * 1024 ** (UNITS.indexOf(unit) - 1)) * 1024;
});

/** The form that SHOW prints, unless the size is invalid. */
export function normalSize(text: string, minBytes: number): string | undefined {
  const bytes = sizeInBytes(text);
  if (!(bytes >= minBytes && bytes < 2 ** 41)) return undefined;
  const power = UNITS.findLastIndex((_, i) => bytes % 1024 ** i === 0);
  return bytes === 0 ? "0" : bytes / 1024 ** power + UNITS[power]!;
}

/** Initial values, and the functions that check new ones. */
export const MEMORY_SETTINGS: Record<string, [string, (text: string) => string | undefined]> = {
  work_mem: [`${WORK_MIB}MB`, (text) => normalSize(text, 64 * 1024)],
  temp_file_limit: ["4GB", (text) => text === "-1" ? text : normalSize(text, 0)],
};
