/** The clauses that the builder collects, and from which the statement is written. */
import { DETACHED, type Executor } from "../execution/executor.ts";
import type { SelectionFields } from "../statements/mapper.ts";
import type { Order } from "../expressions.ts";
import type { Sql, SqlSource } from "../sql.ts";
import type { TableInfo } from "../table.ts";

/** One join. */
export interface Joined {
  readonly kind: "INNER JOIN" | "LEFT JOIN" | "RIGHT JOIN" | "FULL JOIN" | "CROSS JOIN";
  readonly source: TableInfo;
  readonly on: Sql | undefined;
  readonly lateral: boolean;
}

/** The clauses so far, and the session that runs them. */
export interface SelectState {
  readonly executor: Executor;
  readonly fields: SelectionFields | undefined;
  readonly source: TableInfo | undefined;
  readonly joins: readonly Joined[];
  readonly where: Sql | undefined;
  readonly groupBy: readonly Sql[];
  readonly having: Sql | undefined;
  readonly orderBy: readonly (Sql | Order)[];
  readonly limit: number | Sql | undefined;
  readonly offset: number | Sql | undefined;
  readonly distinct: boolean;
  readonly distinctOn: readonly Sql[];
  readonly primary: boolean;
  readonly lock: Sql | undefined;
  /** Whether soft-deleted rows are read, or the aliases of the tables of which they are. */
  readonly deleted: boolean | readonly string[];
  readonly with: readonly TableInfo[];
  readonly compounds: readonly (SetOperand & { readonly operator: string })[];
}

/** An operand of a set operation, with its clauses unless it is plain SQL. */
export interface SetOperand {
  readonly query: SqlSource;
  readonly state: SelectState | undefined;
}

/** A select without any clause. */
export const EMPTY: SelectState = {
  executor: DETACHED,
  fields: undefined,
  source: undefined,
  joins: [],
  where: undefined,
  groupBy: [],
  having: undefined,
  orderBy: [],
  limit: undefined,
  offset: undefined,
  distinct: false,
  distinctOn: [],
  primary: false,
  lock: undefined,
  deleted: false,
  with: [],
  compounds: [],
};
