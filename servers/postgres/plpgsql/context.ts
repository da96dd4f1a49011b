import type { Parameters } from "../analyzer/scope.ts";
import type { ExecutorContext } from "../executor/context.ts";
import type { Cursors } from "../executor/cursor.ts";
import type { Prepared } from "../executor/prepared.ts";
import type { Task } from "../state/wait.ts";
import type { Type, Value } from "../types/mod.ts";

/** The session as PL/pgSQL needs it. */
export interface PlpgsqlContext extends ExecutorContext {
  readonly cursors: Cursors;
  /** The statements of a text, whose plans all sessions share. */
  statementsOf(text: string, parameters: Parameters): Prepared[];
  checkDomain(type: Type, value: Value): void;
  /** Runs a task within which no procedure may end the transaction. */
  atomically<T>(task: Task<T>): Task<T>;
  /** Whether the running routine could commit. */
  mayEndTransaction(): boolean;
  /**
   * `guardedBlocks` of the enclosing calls of `atomically()` are the routine's own blocks with
   * handlers.
   */
  endTransactionInRoutine(
    action: "commit" | "rollback",
    chain?: boolean,
    guardedBlocks?: number,
  ): Task;
}
