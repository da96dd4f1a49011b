import { backoffMs } from "../backoff.ts";
import { type Waiter, WaitList } from "../sync/wait_list.ts";
import { microtask, systemClock, type Timer } from "../time.ts";

const BACKOFF = { baseMs: 50, maxMs: 1_000, jitter: 0.5 };
/** How many jobs of one kind use the store at once. */
const MAX_RUNNING = 256;

/** A feed or an outbox. While it waits for its turn, it costs no promise and no timer. */
export interface Job {
  /** Kept by {@linkcode Jobs}. */
  state: "idle" | "queued" | "running" | "paused";
  /** Its place in a list, kept by {@linkcode Jobs}. */
  place: Waiter<void, Job> | undefined;
  readonly hasWork: boolean;
  /** Does the next part of the work. */
  attempt(): Promise<void>;
  /** Takes the failure of its own attempt, or of many others before its turn. */
  fail(error: unknown): void;
}

function ignore(): void {}

/**
 * Runs a backend's feeds, or its outboxes, in turn. A job that fails is paused. During an outage, one
 * paused job at a time tries for all.
 */
export class Jobs {
  /** How many attempts have succeeded. */
  successes = 0;
  readonly #onOutcome: (failure?: { error: unknown }) => void;
  readonly #queued = new WaitList<void, Job>();
  readonly #paused = new WaitList<void, Job>();
  /** The jobs whose last attempt has failed. */
  readonly #failed = new WeakSet<Job>();
  #running = 0;
  #isStarting = false;
  #failuresInRow = 0;
  #probes = 0;
  #timer: Timer | undefined;
  /** Set by `close()`. */
  #drained: PromiseWithResolvers<void> | undefined;

  constructor(onOutcome: (failure?: { error: unknown }) => void) {
    this.#onOutcome = onOutcome;
  }

  /** Gives a job its turn, unless it is paused. */
  schedule(job: Job): void {
    if (job.state !== "idle") return;

    job.state = "queued";
    job.place = this.#queued.add(job, ignore, ignore);
    if (this.#isStarting) return;

    // Lets the calls of one turn share an attempt.
    this.#isStarting = true;
    microtask(() => {
      this.#isStarting = false;
      this.#startQueued();
    });
  }

  /** Gives a job its turn even if it is paused, since it has new work. */
  hurry(job: Job): void {
    this.unpause(job);
    this.schedule(job);
  }

  /** Takes a job out of those that are paused. */
  unpause(job: Job): void {
    if (job.state !== "paused") return;

    job.state = "idle";
    this.#paused.remove(job.place!);
    if (this.#paused.first === undefined) this.#cancelProbe();
  }

  /** Gives each job a last attempt. Returns a promise for their end, unless there is none. */
  close(): Promise<void> | undefined {
    this.#drained = Promise.withResolvers();
    this.#resume(Infinity);
    return this.#isDrained ? undefined : this.#drained.promise;
  }

  get #isDrained(): boolean {
    return this.#running === 0 && this.#queued.first === undefined;
  }

  #startQueued(): void {
    while (this.#running < MAX_RUNNING && this.#queued.first !== undefined) {
      void this.#run(this.#queued.shift()!.data);
    }
    if (this.#isDrained) this.#drained?.resolve();
  }

  async #run(job: Job): Promise<void> {
    const isLastTry = this.#drained !== undefined;
    job.state = "running";
    job.place = undefined;
    this.#running++;
    try {
      await job.attempt();
      this.#onSuccess(job);
    } catch (error) {
      if (job.hasWork) this.#onOutcome({ error });
      this.#onFailure(job, error, isLastTry);

      // Otherwise each round of attempts would wait for a timeout of its own.
      if (++this.#failuresInRow >= MAX_RUNNING && !this.#isStarting) this.#failQueued(error);
    }
    this.#running--;
    this.#startQueued();
  }

  #onSuccess(job: Job): void {
    this.successes++;
    this.#failuresInRow = 0;
    this.#onOutcome();
    job.state = "idle";
    if (job.hasWork) this.schedule(job);
    if (!this.#failed.delete(job) || this.#probes === 0) return;

    // A retry has succeeded, so the others follow soon.
    this.#probes = 0;
    this.#cancelProbe();
    this.#scheduleProbe();
  }

  #onFailure(job: Job, error: unknown, isLastTry: boolean): void {
    job.fail(error);
    job.state = "idle";
    if (isLastTry || !job.hasWork) return;
    if (this.#drained !== undefined) return this.schedule(job);

    this.#failed.add(job);
    job.state = "paused";
    job.place = this.#paused.add(job, ignore, ignore);
    this.#scheduleProbe();
  }

  #failQueued(error: unknown): void {
    while (this.#queued.first !== undefined) {
      this.#onFailure(this.#queued.shift()!.data, error, this.#drained !== undefined);
    }
  }

  #scheduleProbe(): void {
    if (this.#timer !== undefined || this.#paused.first === undefined) return;

    const { successes } = this;
    this.#timer = systemClock.after(backoffMs(this.#probes++, BACKOFF), () => {
      this.#timer = undefined;
      const isAnswering = this.successes > successes || this.#failuresInRow === 0;
      this.#resume(isAnswering ? 4 * MAX_RUNNING : 1);
      this.#scheduleProbe();
    });
  }

  #cancelProbe(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  #resume(count: number): void {
    while (count-- > 0 && this.#paused.first !== undefined) this.hurry(this.#paused.first.data);
  }
}
