// The calls in progress, which an error or a notice names in its CONTEXT.
import { SqlError } from "../sql_error.ts";
import type { StateContext } from "./context.ts";
import type { Task } from "./wait.ts";

/** Says where one call is, in one or two lines. */
type Frame = () => string;

const located = new WeakSet<SqlError>();

/** The lines of a context, from the innermost call; nothing outside routines. */
export function describeFrames(frames: readonly Frame[]): string | undefined {
  return frames.map((describe) => describe()).reverse().join("\n") || undefined;
}

/** Whether the innermost frame has yet to give its context to what has been thrown. */
export function needsContext({ scheduler }: StateContext, thrown: unknown): thrown is SqlError {
  return thrown instanceof SqlError && !located.has(thrown) && thrown !== scheduler.ended;
}

/**
 * Gives an error the lines of all frames at once, since a handler sees those of its callers too.
 * The error keeps them if it is thrown again.
 */
export function addContext({ frames }: StateContext, error: SqlError): void {
  const { fields } = error;
  fields.where = [fields.where, describeFrames(frames)].filter(Boolean).join("\n") || undefined;
  located.add(error);
}

export function* inFrame<T>(backend: StateContext, frame: Frame, task: Task<T>): Task<T> {
  backend.frames.push(frame);
  try {
    return yield* task;
  } catch (error) {
    if (needsContext(backend, error)) addContext(backend, error);
    throw error;
  } finally {
    backend.frames.pop();
  }
}
