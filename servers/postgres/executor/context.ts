import type { Scope } from "../analyzer/scope.ts";
import type { Home } from "../catalog/inherited_tuples.ts";
import type { Routine, Table } from "../catalog/objects.ts";
import type { ExternalContext } from "../external/context.ts";
import type { Plan } from "../plan/plan.ts";
import type { Row } from "../plan/rows.ts";
import type { PlannerContext } from "../planner/context.ts";
import type { SqlErrorFields } from "../sql_error.ts";
import type { StateContext } from "../state/context.ts";
import type { Settings } from "../state/settings.ts";
import type { RestartPoint, Transaction } from "../state/transaction.ts";
import type { Task } from "../state/wait.ts";
import type { Tuple } from "../storage/versions.ts";
import type { Utility } from "../syntax/statement_ast.ts";
import type { HostFunction } from "../table_source.ts";
import type * as t from "../types/mod.ts";
import type { Field, Type } from "../types/mod.ts";
import type { Compiler, Operator } from "./compiler.ts";
import type { Effects } from "./effects.ts";
import type { PlanCache } from "./plan_cache.ts";
import type { Result, ResultField } from "./result.ts";

/** A relation whose rows are not stored. */
export interface ComputedRelation {
  /** `isRead` tells for each column whether its values are needed. */
  all(isRead: readonly boolean[]): Row[];
  /** At least the rows that have one of the values in an indexed column, each once. */
  find(column: number, values: readonly t.Value[], isRead: readonly boolean[]): Row[];
}

/** The rows that one statement has changed. */
export type Transition = Record<"old" | "new", Row[]>;

/** The session as the executor needs it. */
export interface ExecutorContext extends StateContext, PlannerContext, ExternalContext {
  readonly database:
    & StateContext["database"]
    & PlannerContext["database"]
    & ExternalContext["database"]
    & { readonly plans: PlanCache; readonly lineage: number }
    & { readonly cluster: { readonly functions: ReadonlyMap<string, HostFunction> } };
  readonly client: StateContext["client"];
  readonly settings: Settings;
  readonly transaction: Transaction;
  /** Whether a transaction block is open, and whether it has failed. */
  readonly state: "idle" | "block" | "failed";
  /** For each trigger that is running, from the outermost, its transition tables. */
  readonly transitions: (Transition | undefined)[];
  /** The number of notices that have not been delivered. */
  readonly noticeCount: number;
  notice(severity: string, code: string, message: string, fields?: SqlErrorFields): void;
  /** Waits for a promise, unless the statement is interrupted first. */
  wait<T>(promise: PromiseLike<T>): Task<T>;
  /** Runs a task without suspending it. */
  complete<T>(task: Task<T>): T;
  /** Runs `work` with the role and the settings of a routine. */
  inRoutine<T>(routine: Routine, work: () => Task<T>): Task<T>;
  restartPoint(): RestartPoint;
  /** Returns to an earlier point and waits if `thrown` asks for that, and otherwise rethrows it. */
  restart(point: RestartPoint, thrown: unknown): Task;
  /** Compiles any node of a plan, and with it the subqueries in its expressions. */
  compileNode(compiler: Compiler, plan: Plan): Operator;
  /** Compiles a PL/pgSQL routine. */
  compileProgram(routine: Routine, inputs: readonly Field[], result: Type): RoutineBody;
  /** Moves a row to the partition of `root` that takes its new values. */
  moveRow(effects: Effects, root: Table, home: Home, values: Row): Task<Tuple | undefined>;
  /** Records the change of a row for replication slots. Call it only while the feed is recording. */
  recordRow(table: Table, old: Row | undefined, row: Row | undefined): void;
  /** Returns a function that computes the rows of a relation that is not stored. */
  systemRows(table: Table): ComputedRelation | undefined;
  /** The columns that a statement without a plan returns. */
  describeUtility(scope: Scope<this>, statement: Utility): readonly ResultField[] | undefined;
  runUtility(scope: Scope<this>, statement: Utility, params: Row): Task<Result>;
}

/** Runs a routine. It returns one value unless it returns a set. */
export type RoutineBody = (args: Row, rest?: RemainingRows) => Task<t.Value[]>;

/** With this, a routine may return only the start of a set, and leave here the way to the rest. */
export interface RemainingRows {
  /** Returns no values at the end. */
  fetch?: (() => Task<t.Value[]>) | undefined;
  close?: () => void;
}
