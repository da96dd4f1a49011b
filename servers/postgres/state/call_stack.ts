// Deep recursion of routines. Resuming a task takes a JavaScript frame for each `yield*` within it, so every
// few calls the callee is handed to a loop further out, which runs it from a shallow stack.
import { tooDeep } from "../types/errors.ts";
import type { Scheduler } from "./scheduler.ts";
import type { Task } from "./wait.ts";

export const CALLS_PER_SEGMENT = 16;
const MAX_CALL_DEPTH = 2000;

/** A task yields this to the loop once it has pushed a segment. */
const HANDOVER = Promise.resolve();

interface Segment {
  task: Task<unknown>;
  /** Returns or throws as the task did. */
  outcome?(): unknown;
}

export class CallStack {
  /** The innermost loop. A yield does not reach it past a caller that cannot be suspended. */
  #loop: { segments: Segment[]; synchronousCallers: number } | undefined;

  constructor(readonly scheduler: Scheduler) {}

  /** Runs the body of a routine that is called at `depth`. */
  *segment<T>(task: Task<T>, depth: number): Task<T> {
    if (depth >= MAX_CALL_DEPTH) throw tooDeep();
    const segment: Segment = { task };
    if (this.#loop?.synchronousCallers === this.scheduler.synchronousCallers) {
      this.#loop.segments.push(segment);
      yield HANDOVER;
    } else yield* this.#run([segment]);
    return segment.outcome!() as T;
  }

  *#run(segments: Segment[]): Task {
    const outer = this.#loop;
    this.#loop = { segments, synchronousCallers: this.scheduler.synchronousCallers };
    try {
      for (let top; (top = segments.at(-1));) {
        const pause = advance(top);
        if (!pause) segments.pop();
        else if (pause !== HANDOVER) yield pause;
      }
    } finally {
      this.#loop = outer;
    }
  }
}

/** Runs a segment until it yields, or else records its outcome. */
function advance(segment: Segment): Promise<void> | undefined {
  try {
    const step = segment.task.next();
    if (!step.done) return step.value;
    segment.outcome = () => step.value;
  } catch (error) {
    segment.outcome = () => {
      throw error;
    };
  }
}
