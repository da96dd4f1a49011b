import type { ExecutorContext } from "../executor/context.ts";
import type { Cursors } from "../executor/cursor.ts";
import type { Task } from "../state/wait.ts";
import type { Type, Value } from "../types/mod.ts";

/** The session as PL/pgSQL needs it. */
export interface PlpgsqlContext extends ExecutorContext {
  readonly cursors: Cursors;
  /** For each PL/pgSQL call in progress, from the outermost, a function that says where it is. */
  readonly frames: (() => string)[];
  checkDomain(type: Type, value: Value): void;
  /** Runs a task within which no procedure may end the transaction. */
  atomically<T>(task: Task<T>): Task<T>;
  endTransactionInRoutine(action: "commit" | "rollback"): Task;
}
