import { checkOptions, checkValue, either, integer, oneOf } from "../../_internal/options.ts";
import { observed, observers } from "../../_internal/sync/observer.ts";
import { onAbort, WaitList } from "../../_internal/sync/wait_list.ts";
import { ConcurrencyError } from "./concurrency_error.ts";

/** Options of a {@linkcode TaskGroup}. */
export interface TaskGroupOptions {
  /** The most tasks that run at once. The others start in order. Default: no limit. */
  limit?: number | undefined;
  /** Cancels the group, which then fails with the signal's reason. */
  signal?: AbortSignal | undefined;
}

/** Work that should end soon after its signal aborts. */
export type Task<Result> = (signal: AbortSignal) => Result | PromiseLike<Result>;

const RULES = { limit: either(integer(1), oneOf(Infinity)), signal: "signal" } as const;

function ignore(): void {}

/**
 * Tasks that end together, like Go's `errgroup`. The first error cancels the others, and the end of an
 * `await using` block waits for them all and throws that error.
 *
 * @example
 * ```ts
 * import { TaskGroup } from "@groundwork/std/rpc/concurrency";
 * import { assertEquals } from "@std/assert";
 *
 * const squares: number[] = [];
 * {
 *   await using group = new TaskGroup({ limit: 2 });
 *   for (const n of [1, 2, 3]) group.spawn(() => squares.push(n * n));
 * }
 * assertEquals(squares, [1, 4, 9]);
 * ```
 */
export class TaskGroup implements AsyncDisposable {
  readonly #controller = new AbortController();
  readonly #signal = this.#controller.signal;
  readonly #limit: number;
  readonly #queue = new WaitList<void>();
  readonly #joiners = new WaitList<void>();
  readonly #unlisten: (() => void) | undefined;
  #running = 0;
  /** The tasks that count as running and start in a microtask. Later ones must not overtake them. */
  #admitted = 0;
  #failure: { error: unknown } | undefined;
  #isCancelled = false;
  #isFailureSeen = false;
  #isClosed = false;

  /** Makes an empty group. */
  constructor(options?: TaskGroupOptions) {
    const { limit = Infinity, signal } = options ? checkOptions("TaskGroup", options, RULES) : {};
    this.#limit = limit;
    if (signal?.aborted) this.#fail(signal.reason);
    else if (signal) this.#unlisten = onAbort(signal, () => this.#fail(signal.reason));
  }

  /**
   * Runs `body` with a new group, and waits for its tasks. Unlike the end of an `await using` block, it
   * sees an error of the body, and cancels the tasks then.
   */
  static async run<Result>(
    body: (group: TaskGroup) => Result | PromiseLike<Result>,
    options?: TaskGroupOptions,
  ): Promise<Result> {
    const group = new TaskGroup(options);
    let result: Result;
    try {
      result = await body(group);
    } catch (error) {
      group.#fail(error);
      await group[Symbol.asyncDispose]();
      throw error;
    }
    await group[Symbol.asyncDispose]();
    return result;
  }

  /** The signal that the tasks get. It aborts at the first error, and when the group is cancelled. */
  get signal(): AbortSignal {
    return this.#signal;
  }

  /**
   * Starts a task, at once if the limit allows. The promise of its result may be ignored. In a
   * cancelled group the task never starts. Reports of `explore()` and `leaks()` use the function's name.
   *
   * @throws {ConcurrencyError} With `closed` after the end of the group's block.
   */
  spawn<Result>(task: Task<Result>): Promise<Result> {
    if (typeof task !== "function") checkValue("TaskGroup.spawn()", "task", task, "function");
    if (this.#isClosed) throw new ConcurrencyError("closed", "Cannot spawn: the group has ended");
    if (observers.length > 0 && !this.#isCancelled) task = this.#observe(task);
    if (this.#running < this.#limit && this.#admitted === 0 && !this.#isCancelled) {
      this.#running++;
      return this.#start(task);
    }
    // Started by `then()`, it has its spawner's `AsyncLocalStorage`, not that of the task that ended.
    const queued = this.#queue.wait(undefined, this.#isCancelled ? this.#signal : undefined)
      .then(() => this.#resume(task));
    queued.catch(ignore);
    this.#admit();
    return queued;
  }

  #admit(): void {
    if (this.#running >= this.#limit || this.#queue.first === undefined) return;
    this.#running++;
    this.#admitted++;
    this.#queue.shift()!.resolve();
  }

  #resume<Result>(task: Task<Result>): Promise<Result> {
    this.#admitted--;
    if (!this.#isCancelled) return this.#start(task);
    this.#onEnd();
    throw this.#signal.reason;
  }

  #observe<Result>(task: Task<Result>): Task<Result> {
    const run = async () => await task(this.#signal);
    return observers.reduce((inner, observer) => observer.task(task.name, inner), run);
  }

  #start<Result>(task: Task<Result>): Promise<Result> {
    let result: Promise<Result>;
    try {
      result = Promise.resolve(task(this.#signal));
    } catch (error) {
      result = Promise.reject(error);
    }
    result.then(this.#onEnd, this.#onError);
    return result;
  }

  readonly #onEnd = (): void => {
    this.#running--;
    this.#admit();
    if (this.#running === 0) { for (let one; (one = this.#joiners.shift());) one.resolve(); }
  };

  readonly #onError = (error: unknown): void => {
    this.#fail(error);
    this.#onEnd();
  };

  #fail(error: unknown): void {
    const isCancellation = this.#isCancelled &&
      (error === this.#signal.reason || (error as Error | undefined)?.name === "AbortError");
    if (!isCancellation) this.#failure ??= { error };
    this.cancel(error);
  }

  /** Aborts the tasks' signal and drops those that have not started. That alone is not a failure. */
  cancel(reason?: unknown): void {
    if (this.#isCancelled) return;
    this.#isCancelled = true;
    this.#controller.abort(reason);
    for (let one; (one = this.#queue.shift());) one.reject(this.#signal.reason);
  }

  /** Waits until no task is left, and throws the first error. */
  async wait(): Promise<void> {
    await this.#join();
    this.#isFailureSeen = this.#failure !== undefined;
    if (this.#failure) throw this.#failure.error;
  }

  async #join(): Promise<void> {
    while (this.#running > 0) {
      await observed("join", this, this.#joiners.wait(undefined, undefined));
    }
  }

  /** Waits for the tasks, and throws the first error unless {@linkcode TaskGroup.wait} has thrown it. */
  async [Symbol.asyncDispose](): Promise<void> {
    while (this.#running > 0) await this.#join();
    this.#isClosed = true;
    this.#unlisten?.();
    if (this.#failure && !this.#isFailureSeen) throw this.#failure.error;
  }
}
