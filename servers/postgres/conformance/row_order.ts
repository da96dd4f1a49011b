/**
 * Compares the order of rows on small tables that were never analyzed, where SQL leaves it open.
 */
import { EagerLoads } from "./row_order_eager_loads.ts";
import { LibraryQueries } from "./row_order_queries.ts";

/** Runs a statement, and returns its rows as lines. */
export type Ask = (sql: string) => Promise<string[]>;

export const KINDS = ["simple", "eagerLoad", "setOperation", "distinctValues", "listing"] as const;
type Kind = typeof KINDS[number];

function generatorOf(kind: Kind, seed: number): { setup: string[]; query(): string } {
  if (kind === "eagerLoad") {
    const loads = new EagerLoads(seed);
    return { setup: loads.setup(), query: () => loads.query() };
  }
  const queries = new LibraryQueries(seed);
  return { setup: queries.setup(), query: () => queries[kind]() };
}

/** The rows without their order, and with `hasList` also without that of the words in a row. */
function contentOf(rows: string[], hasList: boolean): string {
  return rows.map((row) => hasList ? row.match(/\w+/g)?.sort().join() : row).sort().join("\n");
}

export interface OrderReport {
  /** The number of queries with more than one row, a limit or a list. */
  compared: number;
  /** Those whose rows came in another order, and those that gave other rows although they have no limit. */
  reordered: string[];
  wrong: string[];
}

/**
 * Runs 25 queries of a kind for each seed on both sides. `inspect` is called for each that differs.
 */
export async function compareOrders(
  ours: Ask,
  theirs: Ask,
  kind: Kind,
  seeds: number[],
  inspect?: (sql: string) => Promise<void>,
): Promise<OrderReport> {
  const report: OrderReport = { compared: 0, reordered: [], wrong: [] };
  for (const seed of seeds) {
    const { setup, query } = generatorOf(kind, seed);
    for (const sql of setup) await Promise.all([ours(sql), theirs(sql)]);

    for (let i = 0; i < 25; i++) {
      const sql = query();
      const [own, expected] = await Promise.all([ours(sql), theirs(sql)]);
      const hasLimit = sql.includes(" limit ");
      const hasList = /_agg\(|array\(/.test(sql);
      if (expected.length > (hasLimit || hasList ? 0 : 1)) report.compared++;
      if (own.join() === expected.join()) continue;

      const isSameSet = hasLimit
        ? own.length === expected.length
        : contentOf(own, hasList) === contentOf(expected, hasList);
      report[isSameSet ? "reordered" : "wrong"].push(`seed ${seed}: ${sql}`);
      await inspect?.(sql);
    }
  }
  return report;
}
