/** Requests that go on after their response, and can be watched, throttled and cancelled. A restart forgets them. */
import { type Clock, deadline, preciseNow, sleep } from "../../../_internal/time.ts";
import { Failure, overLimit, toFailure } from "./_failure.ts";
import type { Json, Reader } from "./_reader.ts";
import { matchesAny } from "./_source.ts";

const MAX_RUNNING = 100;
/** The number of tasks that are remembered. */
const MAX_KEPT = 1_000;

export class Task {
  /** The counts so far, which the work keeps up to date. */
  status: Json = {};
  /** The most documents that it writes in a second. */
  rate = Infinity;
  isCancelled = false;
  outcome: { response: object } | { error: object } | undefined;
  finished: Promise<unknown> = Promise.resolve();
  readonly #clock: Clock;
  readonly #startMs: number;
  #pause = new AbortController();

  constructor(readonly id: number, readonly action: string, clock: Clock) {
    this.#clock = clock;
    this.#startMs = clock.now();
  }

  /** Waits as long as the rate demands for some documents, and returns the time. */
  async pace(documents: number): Promise<number> {
    if (this.rate === Infinity || this.isCancelled) return 0;
    const clock = this.#clock;
    const startMs = clock.monotonic();
    this.#pause = new AbortController();
    await sleep(1000 * documents / this.rate, { clock, signal: this.#pause.signal });
    return Math.round(clock.monotonic() - startMs);
  }

  adjust({ cancels, rate }: TaskRequest): void {
    this.isCancelled ||= cancels ?? false;
    if (rate !== undefined) this.rate = rate > 0 ? rate : Infinity;
    if (cancels || rate !== undefined) this.#pause.abort();
  }

  describe(node: string): TaskInfo {
    const task = {
      node,
      id: this.id,
      type: "transport",
      action: this.action,
      status: this.status,
      start_time_in_millis: this.#startMs,
      running_time_in_nanos: Math.round(1e6 * (preciseNow(this.#clock) - this.#startMs)),
      cancellable: true,
      cancelled: this.isCancelled,
      headers: {},
    };
    return { completed: this.outcome !== undefined, task, ...this.outcome };
  }
}

export interface TaskInfo {
  completed: boolean;
  task: Json & { node: string; id: number; action: string };
}

/** Selects a task, or all that are running, and says what to do with them. */
export interface TaskRequest {
  id?: number | undefined;
  actions?: string[] | undefined;
  cancels?: boolean | undefined;
  /** -1 ends the throttling. */
  rate?: number | undefined;
  waitMs?: number | undefined;
}

export class Tasks {
  readonly #all = new Map<number, Task>();
  readonly #node: string;
  readonly #clock: Clock;
  /** It starts with the time, so that an id from before a restart names no other task. */
  #lastId: number;

  constructor(place: number, clock: Clock) {
    this.#node = `node-${place}`;
    this.#clock = clock;
    this.#lastId = clock.now();
  }

  #running(): Task[] {
    return [...this.#all.values()].filter(({ outcome }) => outcome === undefined);
  }

  /** Returns the response of the work, or with `wait_for_completion=false` the id of its task. */
  async run<Result extends object>(
    action: string,
    parameters: Reader,
    work: (task: Task) => Promise<Result>,
  ): Promise<Result | { task: string }> {
    const waits = parameters.boolean("wait_for_completion") ?? true;
    if (!waits && this.#running().length >= MAX_RUNNING) throw overLimit(`of ${MAX_RUNNING} tasks`);
    const task = new Task(++this.#lastId, action, this.#clock);
    task.adjust({ rate: parameters.number("requests_per_second") });
    const oldest = this.#all.size >= MAX_KEPT &&
      [...this.#all.values()].find(({ outcome }) => outcome);
    if (oldest) this.#all.delete(oldest.id);
    this.#all.set(task.id, task);
    const result = work(task);
    task.finished = result.then(
      (response) => task.outcome = { response },
      (error) => task.outcome = { error: toFailure(error).error },
    );
    if (!waits) return { task: `${this.#node}:${task.id}` };
    return await result.finally(() => this.#all.delete(task.id));
  }

  async select(request: TaskRequest): Promise<TaskInfo[]> {
    const { id, actions = ["*"], waitMs } = request;
    const tasks = id === undefined
      ? this.#running().filter(({ action }) => matchesAny(actions, action))
      : [this.#all.get(id)].filter((task) => task !== undefined);
    for (const task of tasks) task.adjust(request);
    if (waitMs !== undefined) {
      await deadline(Promise.all(tasks.map(({ finished }) => finished)), waitMs, () => {
        throw new Failure(408, "timeout_exception", "Timed out waiting for completion of the task");
      }, this.#clock);
    }
    return tasks.map((task) => task.describe(this.#node));
  }

  /** Cancels the tasks, and waits for the batches that they are writing. */
  async close(): Promise<void> {
    const running = this.#running();
    for (const task of running) task.adjust({ cancels: true });
    await Promise.all(running.map(({ finished }) => finished));
  }
}
