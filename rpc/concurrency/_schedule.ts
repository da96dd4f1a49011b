/**
 * One run of a test. Operations take effect when they are called, as they do in production. The run
 * decides only when each `await` resumes and each timer fires, so every order that it tries is one that
 * slower or faster I/O could bring about.
 */
import { AsyncLocalStorage } from "node:async_hooks";
import { Guard } from "../../_internal/sync/lock_guard.ts";
import type { Observer } from "../../_internal/sync/observer.ts";
import { immediate, sleep, systemClock } from "../../_internal/time.ts";
import { CallSite, ResourceNames } from "./_call_site.ts";
import { VirtualTime, VirtualTimer } from "./_virtual_time.ts";

export interface Actor {
  readonly schedule: Schedule;
  /** The name of its task, if it is in one. */
  readonly name: string | undefined;
}

export interface Operation {
  readonly actor: Actor;
  readonly site: CallSite;
  readonly verb: string;
  /** The primitive; `undefined` for a marked promise. */
  readonly resource: object | undefined;
  readonly label: string;
  /** The virtual time at which it completed. */
  dueMs: number;
  resume: () => void;
}

export type Step = Operation | VirtualTimer;

export interface Failure {
  readonly code: "failed" | "deadlock" | "too_long";
  readonly error?: unknown;
}

export interface ScheduleSettings {
  readonly jitterMs: number;
  readonly maxSteps: number;
  /** The real time to wait for a marked promise. */
  readonly patienceMs: number;
  /** The real time without progress that is a deadlock. */
  readonly quietMs: number;
  /** The lines whose marked promises wait for the test itself, so that waiting for them is futile. */
  readonly dependent: Set<string>;
  /** Picks one of `count` alternatives: `steps`, or the cases of a `select()`. 0 is the natural one. */
  choose(count: number, steps?: readonly Step[]): number;
}

export const actors: AsyncLocalStorage<Actor> = new AsyncLocalStorage();

/** The actor that is running, unless its schedule is over. */
export function currentActor(): Actor | undefined {
  const actor = actors.getStore();
  return actor?.schedule.isOver ? undefined : actor;
}

export const scheduleObserver: Observer = {
  operation(verb, resource, promise) {
    const actor = actors.getStore();
    return actor ? actor.schedule.delay(actor, verb, resource, promise) : promise;
  },
  task(name, run) {
    const schedule = currentActor()?.schedule;
    if (schedule === undefined) return run;
    const actor = { schedule, name: schedule.nameTask(name) };
    return () => actors.run(actor, run);
  },
  choose: (count) => currentActor()?.schedule.choose(count),
};

export class Schedule {
  readonly time: VirtualTime = new VirtualTime(systemClock.now());
  readonly choices: number[] = [];
  /** The number of alternatives at each choice. */
  readonly widths: number[] = [];
  readonly steps: Step[] = [];
  readonly waiting: Set<Operation> = new Set();
  readonly holds: Map<Guard, Operation> = new Map();
  failure: Failure | undefined;
  isOver = false;
  readonly #settings: ScheduleSettings;
  readonly #names = new ResourceNames();
  readonly #ready: Operation[] = [];
  /** The marked promises that have completed, which become ready in the order in which they were marked. */
  readonly #completedMarks = new Set<Operation>();
  #taskCount = 0;
  #hasReturned = false;

  constructor(settings: ScheduleSettings) {
    this.#settings = settings;
  }

  nameTask(name: string): string {
    return `task ${++this.#taskCount}${name && ` (${name})`}`;
  }

  choose(count: number, steps?: readonly Step[]): number {
    if (count === 1) return 0;
    const choice = this.#settings.choose(count, steps) % count;
    this.choices.push(choice);
    this.widths.push(count);
    return choice;
  }

  fail(error: unknown): void {
    this.failure ??= { code: "failed", error };
  }

  /** Returns a promise that settles like the given one, once the schedule chooses it. */
  delay<Result>(
    actor: Actor,
    verb: string,
    resource: object | undefined,
    promise: PromiseLike<Result>,
  ): Promise<Result> {
    if (this.isOver) return Promise.resolve(promise);
    const label = resource ? `${verb} ${this.#names.of(resource)}` : verb;
    const site = new CallSite();
    const operation: Operation = { actor, site, verb, resource, label, dueMs: 0, resume() {} };
    this.waiting.add(operation);
    return new Promise((resolve, reject) => {
      const complete = (resume: () => void) => {
        Object.assign(operation, { resume, dueMs: this.time.nowMs });
        if (resource === undefined) return void this.#completedMarks.add(operation);
        this.waiting.delete(operation);
        this.#ready.push(operation);
      };
      promise.then((result) => {
        if (result instanceof Guard) this.holds.set(result, operation);
        complete(() => resolve(result));
      }, (error) => complete(() => reject(error)));
    });
  }

  /** Waits in real time for something that the schedule does not control. */
  async #until(isDone: () => boolean, timeoutMs: number): Promise<boolean> {
    // Counted in turns, so that a process that was not running has not been waiting.
    for (let waitedMs = 0; waitedMs < timeoutMs && !isDone(); waitedMs += 2) await sleep(1);
    return isDone();
  }

  /** Lets real I/O behind marked promises finish, so that its speed does not change the choices. */
  async #settleMarks(): Promise<void> {
    const { dependent, patienceMs } = this.#settings;
    const pending = () =>
      [...this.waiting].filter((one) =>
        !one.resource && !this.#completedMarks.has(one) && !dependent.has(String(one.site))
      );
    if (!await this.#until(() => pending().length === 0, patienceMs)) {
      for (const { site } of pending()) dependent.add(String(site));
    }
    for (const operation of this.#completedMarks.size > 0 ? this.waiting : []) {
      if (!this.#completedMarks.delete(operation)) continue;
      this.waiting.delete(operation);
      this.#ready.push(operation);
    }
  }

  /** Lists what may happen next. Nothing is overtaken by more than the jitter. */
  #enabled(): Step[] {
    const steps = [...this.#ready, ...this.time.heads()];
    const limitMs = steps.reduce((least, { dueMs }) => Math.min(least, dueMs), Infinity) +
      this.#settings.jitterMs;
    return steps.filter(({ dueMs }) => dueMs <= limitMs);
  }

  #take(step: Step): void {
    this.steps.push(step);
    if (!(step instanceof VirtualTimer)) {
      this.#ready.splice(this.#ready.indexOf(step), 1);
      return step.resume();
    }
    try {
      this.time.fire(step);
    } catch (error) {
      this.fail(error);
    }
  }

  async run(test: () => unknown): Promise<void> {
    actors.run({ schedule: this, name: undefined }, async () => await test())
      .then(() => this.#hasReturned = true, (error) => this.fail(error));
    const hasEnded = () => this.#hasReturned || this.failure !== undefined;
    const hasWork = () =>
      this.#ready.length + this.#completedMarks.size + this.time.timers.size > 0;
    while (true) {
      await new Promise<void>(immediate);
      if (hasEnded()) break;
      await this.#settleMarks();
      const steps = this.#enabled();
      if (this.steps.length >= this.#settings.maxSteps) this.failure = { code: "too_long" };
      else if (steps.length > 0) this.#take(steps[this.choose(steps.length, steps)]!);
      else if (!await this.#until(() => hasEnded() || hasWork(), this.#settings.quietMs)) {
        this.failure = { code: "deadlock" };
      }
    }
    this.isOver = true;
  }
}
