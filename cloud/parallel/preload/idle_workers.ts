import { statSync } from "node:fs";
import type { ReuseFailure, RunFolder } from "./run_folder.ts";
import type { Work } from "./vitest_messages.ts";
import type { WorkerProcess } from "./worker_process.ts";

/** Each such file runs twice and costs two new processes, so a suite that has many is faster in new processes. */
const MAX_MISFITS = 3;
const MAX_MISFIT_SHARE = 0.2;

interface Idle {
  readonly process: WorkerProcess;
  readonly key: string;
}

/** The processes that wait for their next file: at most one for each worker. */
export class IdleWorkers {
  readonly #files: RunFolder;
  readonly #idle = new Map<string, Idle>();
  #lastChanges = "";
  #changeCount = 0;
  #reuseCount = 0;
  /** The files that have failed only because their worker was reused. */
  #misfitCount = 0;

  constructor(files: RunFolder) {
    this.#files = files;
  }

  /** Why no worker is reused any more. */
  get obstacle(): string | undefined {
    const limit = Math.max(MAX_MISFITS, MAX_MISFIT_SHARE * this.#reuseCount);
    return this.#misfitCount < limit ? undefined : "too many files had failed in a reused worker";
  }

  /** Returns a text that is the same for two tasks if one process can run both. */
  keyOf({ config, environment, invalidates = [] }: Work, launch: unknown): string {
    // In watch mode, a process may remember the former code of a file.
    const times = invalidates.map((path) => statSync(path, { throwIfNoEntry: false })?.mtimeMs);
    const changes = JSON.stringify([invalidates, times]);
    if (invalidates.length > 0 && changes !== this.#lastChanges) {
      this.#lastChanges = changes;
      this.#changeCount++;
    }
    return JSON.stringify([config?.root, config?.name, environment, launch, this.#changeCount]);
  }

  /** Returns a worker's idle process if it has this key, and ends it otherwise. */
  take(worker: string, key: string | undefined): WorkerProcess | undefined {
    const idle = this.#idle.get(worker);
    this.#idle.delete(worker);
    const isReused = idle !== undefined && idle.key === key && idle.process.isFit;
    this.#files.record({ type: "file", isReused });
    if (idle !== undefined && key !== undefined && idle.key !== key) {
      const reason = "the next file had another project or other settings";
      this.#files.record({ type: "doubt", reason });
    }

    if (isReused) this.#reuseCount++;
    else idle?.process.retire();
    return isReused ? idle.process : undefined;
  }

  /** Takes a process that has finished its file, unless it is in doubt. Tells whether it has. */
  offer(worker: string, key: string, process: WorkerProcess): boolean {
    if (process.doubt !== undefined) this.#files.record({ type: "doubt", reason: process.doubt });
    if (!process.isFit) return false;

    process.listen(undefined);
    this.#idle.set(worker, { process, key });
    return true;
  }

  noteFailure(failure: ReuseFailure): void {
    if (failure.outcome === "passed") this.#misfitCount++;
    this.#files.record({ type: "reuseFailure", ...failure });
  }

  retireAll(): void {
    for (const { process } of this.#idle.values()) process.retire();
    this.#idle.clear();
  }
}
