/** The last lines of a benchmark. */
import { formatTable } from "../_internal/cli/table.ts";

const WORST_ROWS = 5;

/** The peer's time over ours for some work. Above 1, groundwork is faster. */
export interface Ratios {
  readonly title: string;
  readonly cold: number;
  readonly warm: number;
}

/** Gives both geometric means, and the rows that are worst once warm. */
export function summarizeRatios(rows: readonly Ratios[]): string {
  const mean = (figure: "cold" | "warm") =>
    Math.exp(rows.reduce((sum, row) => sum + Math.log(row[figure]), 0) / rows.length).toFixed(2);
  const worst = rows.toSorted((a, b) => a.warm - b.warm).slice(0, WORST_ROWS)
    .map(({ title, cold, warm }) => [title, cold.toFixed(2), warm.toFixed(2)]);
  return `The geometric mean of ${rows.length} ratios is ${mean("cold")} cold and ` +
    `${mean("warm")} warm.\n${formatTable([["The worst rows", "cold", "warm"], ...worst])}`;
}
