import type { WorkerState } from "./run_folder.ts";
import { type Lifting, recordTestsEnd, type Runner } from "./runner.ts";

const { process } = globalThis;

/** The place of one running worker. */
export interface Slot {
  readonly worker: string;
  /** Frees the place. Later calls do nothing. */
  release(): void;
  /** Is told of each message from the runner to the worker. */
  beforeMessage(message: unknown): void;
  afterExit(exitCode: number): void;
}

/**
 * The workers of a runner. The runners' own numbers for them are set too late or not at all, so
 * each process or thread takes the lowest free number, and with it the forks of its predecessor.
 */
export class Slots {
  /** Why the workers that the runner starts by itself are not reused, if they were to be. */
  reuseObstacle: string | undefined;
  readonly #runner: Runner;
  readonly #lifting: Lifting;
  readonly #taken = new Set<number>();
  readonly #firstGlobals = new Set(Object.keys(globalThis));
  #sinceMs: number | undefined;
  #generation = 0;

  constructor(runner: Runner, lifting: Lifting) {
    this.#runner = runner;
    this.#lifting = lifting;
  }

  /** Returns a place for a child with this command, if it is a worker. */
  takeFor(command: readonly string[]): Slot | undefined {
    if (!command.some(this.#runner.isWorker)) return undefined;
    const reason = this.reuseObstacle;
    if (reason !== undefined) this.#lifting.files.record({ type: "notReused", reason });
    return this.take();
  }

  /** Returns a place for a worker: the one with this number, if that is free. */
  take(wanted = 0): Slot {
    const [runner, lifting] = [this.#runner, this.#lifting];
    const { files, isolate } = lifting;
    if (this.#sinceMs === undefined) this.#noteGlobals();

    let number = wanted >= 0 && !this.#taken.has(wanted) ? wanted : 0;
    while (this.#taken.has(number)) number++;
    this.#taken.add(number);

    const worker = `${process.pid}.${number}`;
    this.#sinceMs ??= Date.now();
    if (isolate === "file" && !runner.keepsWorkers) this.#generation++;
    const state: WorkerState = { sinceMs: this.#sinceMs, generation: String(this.#generation) };
    files.write("workers", worker, state);
    files.record({ type: "worker", running: this.#taken.size, runner: process.pid });

    let isReleased = false;
    const release = (): void => {
      if (isReleased) return;
      isReleased = true;
      this.#taken.delete(number);
      files.remove("workers", worker);
      if (!runner.hasIdleWorkers?.(lifting.major)) recordTestsEnd(files);
    };
    const beforeMessage = (message: unknown): void => {
      runner.beforeMessage?.(message, slot, lifting);
      if (runner.isFarewell?.(message)) release();
    };
    const afterExit = (exitCode: number): void => {
      const hasCrashed = !isReleased;
      release();
      if (hasCrashed) runner.afterCrash?.(exitCode, lifting);
    };
    const slot = { worker, release, beforeMessage, afterExit };
    return slot;
  }

  /** Tests that run in the runner's own process can see what a global set-up has put there. */
  #noteGlobals(): void {
    const names = Object.keys(globalThis).filter((name) => !this.#firstGlobals.has(name));
    if (names.length > 0) this.#lifting.files.record({ type: "globals", names });
  }
}
