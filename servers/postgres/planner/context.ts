import type { AnalyzerContext } from "../analyzer/context.ts";
import type { Table } from "../catalog/objects.ts";
import type { Expr } from "../plan/expr.ts";
import type { Row } from "../plan/rows.ts";
import type { DatabaseState } from "../state/database_state.ts";
import type { Transaction } from "../state/transaction.ts";
import type { PartitionBounds } from "./partition_bounds.ts";
import type { Statistics } from "./statistics.ts";

/** The session as the planner needs it. It analyzes the expressions of indexes. */
export interface PlannerContext extends AnalyzerContext {
  /** For each column, the value of the rows that were stored before it was added. */
  missingValues(table: Table): Row;
  /** The keys of a partitioned table over slots of its own, and the bounds of its partitions. */
  partitionMap(table: Table): { readonly keys: readonly Expr[]; readonly bounds: PartitionBounds };
  readonly database:
    & AnalyzerContext["database"]
    & Pick<DatabaseState, "activity" | "forest" | "next">
    & {
      readonly statistics: Statistics;
    };
  readonly transaction: AnalyzerContext["transaction"] & Pick<Transaction, "latest">;
}
