import type { Catalog } from "../catalog/catalog.ts";
import type { CatalogContext } from "../catalog/context.ts";
import type { Routine, Table } from "../catalog/objects.ts";
import type { Implementation, Registry, SqlFunction } from "../functions/mod.ts";
import type { Expr } from "../plan/expr.ts";
import type { Sequences } from "../state/sequences.ts";
import type { Settings } from "../state/settings.ts";
import type { Transaction } from "../state/transaction.ts";
import type { Expression, Plannable, Query } from "../syntax/ast.ts";
import type { Type, Value } from "../types/mod.ts";
import type { Relation } from "./relations.ts";
import type { Scope } from "./scope.ts";

/** The entry points at which analysis is recursive: expressions and queries contain each other. */
export interface Analyzer {
  analyzeExpr(scope: Scope, node: Expression): Expr;
  analyzeQuery(scope: Scope, node: Query, keepUnknown?: boolean): Relation;
  analyzePlannable(scope: Scope, node: Plannable): Relation;
}

/** The session as the analyzer needs it. */
export interface AnalyzerContext extends CatalogContext {
  readonly analyzer: Analyzer;
  readonly database: { committedCatalog(): Catalog };
  readonly settings: Pick<Settings, "withDefaults" | "libraries">;
  readonly transaction: Pick<Transaction, "id" | "commandOf" | "lockerOf">;
  readonly sequences: Pick<Sequences, "asTable" | "next">;
  readonly cursors: { require(name: string): { currentRowId(name: string, table: Table): Value } };
  /** The innermost routine that is running. */
  readonly routine: Routine | undefined;
  /** Whether triggers, rules and foreign keys are switched off. */
  readonly isReplica: boolean;
  /** Counts a unit of work, and now and then checks for a timeout. */
  tick(): void;
  /** The built-in functions that need a session. */
  systemFunctions(): Registry;
  /** The built-in functions that stand for an operator or the like, and are in no registry. */
  derivedFunctions(name: string): SqlFunction[];
  /** A function of `pg_proc`, built in or not. It takes an array for a variadic parameter. */
  functionByOid(oid: number): SqlFunction & { routine?: Routine };
  /** A routine as overload resolution sees it. */
  routineFunction(routine: Routine): SqlFunction & { routine: Routine };
  /** Returns a function that passes on the values that meet a domain's own constraints. */
  domainCheck(type: Type): (value: Value) => Value;
  /** Whether a partition that is being detached still belongs to its parent. */
  seesPartition(partition: Table): boolean;
  /** Compiles a deep expression into one call. */
  sealExpr(scope: Scope<this>, expr: Expr): Expr;
  /** Returns a function that runs the statements which rules have produced, and yields the rows of one. */
  runInTurn(
    scope: Scope<this>,
    steps: Relation[],
    primary: Relation | undefined,
  ): Implementation<Iterable<Value>>;
}
