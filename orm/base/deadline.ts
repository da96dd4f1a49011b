/** Turns a call's `signal` and `timeoutMs` into the one signal that drivers watch. */
import { builtIn } from "../../_internal/built_in.ts";
import { checkOptions } from "../../_internal/options.ts";
import { abortable } from "../../_internal/sync/abortable.ts";
import { systemClock } from "../../_internal/time.ts";
import { BAD_QUERY, DEADLINE_RULES } from "./options.ts";
import { tokenPattern } from "../sql_text/statements.ts";
import { DatabaseError } from "../errors.ts";

/**
 * Limits on how long a query or a transaction may take, the wait for a connection included.
 *
 * PostgreSQL cancels the running statement, and the call fails with code `aborted`. If the server
 * does not confirm that and a write may have happened, the code is `unknown_outcome`. SQLite
 * finishes a statement that has started.
 *
 * @category Database
 */
export interface DeadlineOptions {
  /** Ends the call. Its reason becomes the error's `cause`. @default {none} */
  signal?: AbortSignal | undefined;
  /**
   * Aborts the call after this many milliseconds; 0 for no limit.
   *
   * @default {the database's `timeoutMs`}
   */
  timeoutMs?: number | undefined;
}

/** Checks the options of a call that takes no others. */
export function checkDeadline(
  owner: string,
  options: DeadlineOptions | undefined,
): DeadlineOptions | undefined {
  // A method that is passed to `map()` gets an index here, and a habit from `pg` gives it `[]`.
  if (options == null || typeof options === "number") return undefined;
  if (Array.isArray(options) && options.length === 0) return undefined;
  return checkOptions(owner, options, DEADLINE_RULES, BAD_QUERY);
}

/** Creates the reason of a signal whose time is up. */
export function timeoutReason(): DOMException {
  return new DOMException("The deadline has passed", "TimeoutError");
}

/** Creates the error of something that a signal ended, such as "The query". */
export function abortedError(subject: string, cause: unknown, query?: string): DatabaseError {
  const isLate = (cause as Error | undefined)?.name === "TimeoutError";
  const message = `${subject} was aborted${isLate ? ": it timed out" : ""}`;
  return new DatabaseError("aborted", message, { cause, query });
}

/** A deadline that is running. */
export interface Deadline {
  /** `undefined` if there is no limit. */
  readonly signal: AbortSignal | undefined;
  /** Stops its timer, and detaches it from the caller's signal. */
  stop(): void;
}

const noop = (): void => {};

/** Starts a deadline. `outer` is the signal of the transaction that the call belongs to. */
export function startDeadline(
  { signal, timeoutMs }: DeadlineOptions,
  outer?: AbortSignal,
): Deadline {
  if (!timeoutMs && !signal) return { signal: outer, stop: noop };

  const controller = new AbortController();
  // All the statements of a transaction may listen at once.
  builtIn("node:events")?.setMaxListeners(0, controller.signal);
  const timer = systemClock.after(timeoutMs || Infinity, () => controller.abort(timeoutReason()));

  const sources = [signal, outer];
  const abort = () => controller.abort(sources.find((source) => source?.aborted)!.reason);
  for (const source of sources) source?.addEventListener("abort", abort);
  if (signal?.aborted || outer?.aborted) abort();

  return {
    signal: controller.signal,
    stop() {
      timer.cancel();
      for (const source of sources) source?.removeEventListener("abort", abort);
    },
  };
}

/** Runs a function with a deadline's signal, unless that has aborted already. */
export function withDeadline<T>(
  options: DeadlineOptions,
  run: (signal: AbortSignal | undefined) => T | Promise<T>,
  outer?: AbortSignal,
): Promise<T> {
  if (options.timeoutMs || options.signal || outer) return withSignal(options, run, outer);

  try {
    return Promise.resolve(run(undefined));
  } catch (error) {
    return Promise.reject(error);
  }
}

async function withSignal<T>(
  options: DeadlineOptions,
  run: (signal: AbortSignal | undefined) => T | Promise<T>,
  outer?: AbortSignal,
): Promise<T> {
  const { signal, stop } = startDeadline(options, outer);
  try {
    if (signal?.aborted) throw abortedError("The wait for the database", signal.reason);
    return await run(signal);
  } finally {
    stop();
  }
}

/** Runs a transaction's wait for its session, which either of its signals ends. */
export function acquireWithin<T>(
  { signal, acquireSignal }: {
    signal?: AbortSignal | undefined;
    acquireSignal?: AbortSignal | undefined;
  },
  acquire: (signal: AbortSignal | undefined) => T | Promise<T>,
): T | Promise<T> {
  return acquireSignal ? withDeadline({ signal: acquireSignal }, acquire, signal) : acquire(signal);
}

/** Waits for a transaction's function, but no longer than until the signal aborts. */
export function untilAborted<T>(work: T | Promise<T>, signal?: AbortSignal): T | Promise<T> {
  if (signal === undefined) return work;
  return abortable(Promise.resolve(work), signal).catch((error) => {
    throw signal.aborted ? abortedError("The transaction", signal.reason) : error;
  });
}

interface StreamDeadline extends DeadlineOptions {
  /** The stream's statement, if it runs outside a transaction. */
  loneStatement?: string | undefined;
}

/** A write that has returned rows may have committed before its reader has seen them all. */
function interruptedStream(cause: unknown, query: string | undefined): DatabaseError {
  const tokens = query?.toLowerCase().match(tokenPattern("postgres"));
  if (!tokens?.includes("returning")) return abortedError("The stream", cause, query);

  const message = "The stream was aborted: its statement may have taken effect";
  return new DatabaseError("unknown_outcome", message, { cause, query });
}

/** Reads a stream, and closes it at its deadline even if the reader has stalled. */
export async function* streamWithDeadline<T>(
  options: StreamDeadline,
  open: (signal: AbortSignal | undefined) => AsyncIterableIterator<T>,
  outer?: AbortSignal,
): AsyncGenerator<T, void, void> {
  const { signal, stop } = startDeadline(options, outer);
  let batches: AsyncIterableIterator<T> | undefined;
  const close = () => batches?.return?.().catch(noop);
  signal?.addEventListener("abort", close);

  try {
    batches = open(signal);
    for await (const batch of batches) {
      yield batch;
      if (signal?.aborted) throw interruptedStream(signal.reason, options.loneStatement);
    }
  } finally {
    signal?.removeEventListener("abort", close);
    stop();
  }
}
